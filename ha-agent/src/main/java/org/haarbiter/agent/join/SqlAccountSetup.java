package org.haarbiter.agent.join;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.ReplicationAccount;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SocketAccount;
import org.haarbiter.agent.engine.mysql.client.SqlAccounts;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.join.JoinException;
import org.haarbiter.common.settings.Credentials;

/**
 * Creates and drops the agent's account and its {@link SocketAccount}, in an administrator's session. What marks them
 * as the arbiter's is in the server's data, because a rebuild or a backup carries them to other hosts.
 *
 * @param systemUser the server's operating system user
 */
record SqlAccountSetup(SqlDialect dialect, String version, String systemUser, Query query, Change change) {
    private static final String JOIN_COMMENT = "created by ha-agent join";
    private static final String PLUGIN_COMMENT = "ha-agent join installed auth_socket";
    private static final int MYSQL_MAX_USER_LENGTH = 32;

    /** Runs a query. */
    interface Query {
        QueryResult run(String sql) throws JoinException;
    }

    /** Runs statements, also on a read-only server. */
    interface Change {
        void run(List<String> statements) throws JoinException;
    }

    void create(Credentials agent, HostChanges changes) throws IOException, JoinException {
        String socketUser = SocketAccount.user(dialect, agent.user(), systemUser);
        boolean mysql = dialect == SqlDialect.MYSQL;
        if (mysql && agent.user().replaceFirst("_agent$", "_repl_0123456789").length() > MYSQL_MAX_USER_LENGTH) {
            throw new JoinException("--account-prefix must have at most 16 characters on MySQL.");
        }
        rejectForeignAccounts(agent.user(), socketUser);
        boolean installsPlugin = mysql && !exists("information_schema.PLUGINS WHERE PLUGIN_NAME='auth_socket'");
        List<String> sql = SqlAccounts.createAgent(dialect, version, agent, JOIN_COMMENT);
        sql.add(SqlAccounts.setAgentPassword(dialect, agent));
        if (installsPlugin) {
            sql.add("INSTALL PLUGIN auth_socket SONAME 'auth_socket.so'");
        }
        sql.add("CREATE USER IF NOT EXISTS " + SqlAccounts.localAccount(socketUser)
                + (mysql
                        ? " IDENTIFIED WITH auth_socket AS " + SqlLiterals.quote(systemUser)
                        : " IDENTIFIED VIA unix_socket")
                + (installsPlugin ? " COMMENT " + SqlLiterals.quote(PLUGIN_COMMENT) : ""));
        sql.addAll(SqlAccounts.grantToSocketAccount(dialect, socketUser));
        changes.apply(
                "create the accounts " + agent.user() + "@localhost and, unless it exists, " + socketUser
                        + "@localhost; the procedure " + SqlAccounts.EVENTS_PROCEDURE
                        + (installsPlugin ? "; and the plugin auth_socket" : "") + "; all without a binary log entry",
                () -> change.run(sql));
    }

    private void rejectForeignAccounts(String agentUser, String socketUser) throws JoinException {
        boolean joinedBefore = exists("information_schema.ROUTINES WHERE ROUTINE_SCHEMA='mysql' AND ROUTINE_COMMENT="
                + SqlLiterals.quote(JOIN_COMMENT) + " AND DEFINER=" + SqlLiterals.quote(agentUser + "@localhost"));
        for (String user : dialect == SqlDialect.MYSQL ? List.of(agentUser, socketUser) : List.of(agentUser)) {
            if (!joinedBefore && exists("mysql.user WHERE User=" + SqlLiterals.quote(user))) {
                throw new JoinException("The account " + user + " exists, and is not from an earlier join."
                        + " Drop it, or join all members with another --account-prefix.");
            }
        }
        // MariaDB's installation creates this account with all privileges. Any other of its name must not gain some.
        if (dialect == SqlDialect.MARIADB
                && exists("mysql.user JOIN mysql.global_priv USING (User, Host)" + whereLocal(socketUser)
                        + " AND (Priv NOT LIKE '%\"unix_socket\"%' OR " + (joinedBefore ? "FALSE" : "Super_priv<>'Y'")
                        + ")")) {
            throw new JoinException("The account " + socketUser + "@localhost must have all privileges and be"
                    + " IDENTIFIED VIA unix_socket, or must not exist. The agent uses it to change its own accounts.");
        }
    }

    /** Keeps a replication account that a replica of this server, or this server itself, uses. */
    void drop(String agentUser, String replicationUser, HostChanges changes) throws IOException, JoinException {
        boolean mysql = dialect == SqlDialect.MYSQL;
        List<String> inUse =
                column("SELECT USER FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog Dump%'", "USER");
        inUse.addAll(
                mysql ? column("SHOW REPLICA STATUS", "Source_User") : column("SHOW ALL SLAVES STATUS", "Master_User"));
        List<String> managed = column("SELECT User AS name FROM mysql.user WHERE Host='%'", "name").stream()
                .filter(user -> ReplicationAccount.generationOf(replicationUser, user) >= 0)
                .toList();
        List<String> unused =
                managed.stream().filter(user -> !inUse.contains(user)).toList();
        String socketUser = SocketAccount.user(dialect, agentUser, systemUser);
        List<String> local = mysql
                        || exists("mysql.user" + whereLocal(socketUser)
                                + " AND Super_priv='N' AND Create_user_priv='Y' AND Repl_slave_priv='Y'")
                ? List.of(agentUser, socketUser)
                : List.of(agentUser);
        List<String> sql = SqlAccounts.drop(local, unused);
        boolean uninstallsPlugin = mysql
                && exists(
                        "mysql.user" + whereLocal(socketUser) + " AND User_attributes LIKE '%" + PLUGIN_COMMENT + "%'")
                && !exists("mysql.user WHERE plugin='auth_socket' AND User<>" + SqlLiterals.quote(socketUser));
        if (uninstallsPlugin) {
            sql.add("UNINSTALL PLUGIN auth_socket");
        }
        List<String> names = new ArrayList<>(local);
        names.addAll(unused);
        changes.apply(
                "drop the accounts " + String.join(", ", names) + ", the procedure " + SqlAccounts.EVENTS_PROCEDURE
                        + (uninstallsPlugin ? ", and the plugin auth_socket" : ""),
                () -> change.run(sql));
        managed.stream()
                .filter(inUse::contains)
                .forEach(user -> changes.note("  kept: the account " + user + ", because replication uses it"));
    }

    private static String whereLocal(String user) {
        return " WHERE Host='localhost' AND User=" + SqlLiterals.quote(user);
    }

    private boolean exists(String tableAndCondition) throws JoinException {
        return !query.run("SELECT 1 FROM " + tableAndCondition).isEmpty();
    }

    private List<String> column(String sql, String name) throws JoinException {
        QueryResult rows = query.run(sql);
        List<String> values = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            values.add(rows.text(i, name));
        }
        return values;
    }
}
