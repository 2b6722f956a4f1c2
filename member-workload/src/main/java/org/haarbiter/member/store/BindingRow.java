package org.haarbiter.member.store;

import java.sql.ResultSet;
import java.sql.SQLException;
import org.haarbiter.member.core.Account;

/** A row of the table {@code binding}, {@code owner} or {@code pending_release}. */
public record BindingRow(Account account, long member, String token) {
    /** Reads the columns platform, account, member_id and token, in this order. */
    static BindingRow read(ResultSet row) throws SQLException {
        return new BindingRow(new Account(row.getString(1), row.getString(2)), row.getLong(3), row.getString(4));
    }
}
