package org.haarbiter.agent.engine.mysql.client;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.settings.Credentials;
import org.jspecify.annotations.Nullable;

/**
 * The statements that create and drop the agent's account and the replication account. Each list is for one session,
 * can be repeated, and writes nothing to the binary log, so it must be run on every member. The caller turns MySQL's
 * {@code super_read_only} off meanwhile. A rebuild copies the donor's accounts, so both passwords must be the same in
 * the whole group.
 */
public final class SqlAccounts {
    private static final String NO_BINARY_LOG = "SET SESSION sql_log_bin=0";

    private SqlAccounts() {}

    /** Creates both accounts with their privileges. An existing account keeps its password. */
    public static List<String> create(
            SqlDialect dialect, String serverVersion, Credentials agent, Credentials replication) {
        String local = agentAccount(agent.user());
        String remote = replicationAccount(replication.user());
        boolean mysql = dialect == SqlDialect.MYSQL;
        List<String> sql =
                new ArrayList<>(List.of(NO_BINARY_LOG, createUser(local, agent), createUser(remote, replication)));
        sql.addAll(List.of(dialect.grantSql(agent.user()).split("; ", -1)));
        // For scheduled events, and for the variables and plugins that an adoption changes.
        sql.add("GRANT EVENT, " + dialect.definerPrivilege(serverVersion)
                + (mysql ? ", PERSIST_RO_VARIABLES_ADMIN" : ", SUPER, BINLOG ADMIN") + " ON *.* TO " + local);
        if (mysql) {
            sql.add("GRANT INSERT, DELETE ON mysql.plugin TO " + local);
        }
        // A replica's agent reads its source's binary log position and the status of its events.
        sql.add("GRANT REPLICATION SLAVE, REPLICATION CLIENT, EVENT" + (mysql ? ", BACKUP_ADMIN" : "") + " ON *.* TO "
                + remote);
        return sql;
    }

    /**
     * Reverses {@link #create}.
     *
     * @param replicationUser null to keep the replication account
     */
    public static List<String> drop(String agentUser, @Nullable String replicationUser) {
        return List.of(
                NO_BINARY_LOG,
                "DROP USER IF EXISTS " + agentAccount(agentUser)
                        + (replicationUser == null ? "" : ", " + replicationAccount(replicationUser)));
    }

    private static String createUser(String account, Credentials credentials) {
        return "CREATE USER IF NOT EXISTS " + account + " IDENTIFIED BY " + SqlLiterals.quote(credentials.password())
                + " PASSWORD EXPIRE NEVER";
    }

    private static String agentAccount(String user) {
        return SqlLiterals.quote(user) + "@'localhost'";
    }

    private static String replicationAccount(String user) {
        return SqlLiterals.quote(user) + "@'%'";
    }
}
