package org.haarbiter.member.store;

import java.sql.ResultSet;
import java.sql.SQLException;

/** A member at one of its versions. */
public record MemberVersion(long member, long version) {
    /** Reads the columns member_id and version, in this order. */
    static MemberVersion read(ResultSet row) throws SQLException {
        return new MemberVersion(row.getLong(1), row.getLong(2));
    }
}
