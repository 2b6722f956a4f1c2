package org.haarbiter.member.store;

import java.sql.ResultSet;
import java.sql.SQLException;

/** A member ID and a version of that member. */
public record MemberVersion(long member, long version) {
    /** Reads the columns member_id and version, in this order. */
    static MemberVersion read(ResultSet row) throws SQLException {
        return new MemberVersion(row.getLong(1), row.getLong(2));
    }
}
