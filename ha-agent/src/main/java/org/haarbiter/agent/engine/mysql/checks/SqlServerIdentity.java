package org.haarbiter.agent.engine.mysql.checks;

import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.jspecify.annotations.Nullable;

/**
 * The identifiers that distinguish servers in replication.
 *
 * @param serverId {@code server_id}, which must differ between servers
 * @param uuid {@code server_uuid}; empty on MariaDB, which has none
 * @param location host, port and data directory: equal only for the same server
 */
record SqlServerIdentity(String serverId, String uuid, String location) {

    /** The query whose result {@link #of} reads. */
    static String sql(SqlDialect dialect) {
        return "SELECT @@global.server_id, " + dialect.serverUuidSql()
                + ", CONCAT(@@hostname, ' ', @@port, ' ', @@datadir)";
    }

    static SqlServerIdentity of(QueryResult row) {
        return new SqlServerIdentity(row.text(0, 0), row.text(0, 1), row.text(0, 2));
    }

    /** Why the two servers cannot replicate from each other, with the remedy; null if they can. */
    @Nullable
    String conflictWith(SqlServerIdentity other) {
        if (!uuid.isEmpty() && uuid.equals(other.uuid)) {
            return "both have the same server_uuid: stop one, delete auto.cnf in its data directory, and start it";
        }
        return serverId.equals(other.serverId)
                ? "both have server_id " + serverId
                        + ": SET GLOBAL server_id=N on a replica, and in its configuration file"
                : null;
    }
}
