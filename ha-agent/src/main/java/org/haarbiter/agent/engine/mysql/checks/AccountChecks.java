package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SocketAccount;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;

/**
 * Checks the accounts of a MySQL or MariaDB server. Accounts are replicated, but a replica misses any that were created
 * with binary logging off or before the replica was provisioned. Clients of such an account are denied access after a
 * switch, and a later {@code ALTER USER} stops replication.
 */
final class AccountChecks {
    /**
     * Loopback host names. Accounts on them may differ between servers, because no client reaches a new primary through
     * them.
     */
    private static final List<String> LOCAL_HOSTS = List.of("localhost", "127.0.0.1", "::1");

    private final String user;
    private final String replicationUser;

    /** Matches the other accounts that the agent maintains. */
    private final Predicate<String> isManaged;

    /** The accounts that the server or the distribution creates. */
    private static final List<String> SYSTEM_ACCOUNTS = List.of(
            "root", "mysql", "mysql.infoschema", "mysql.session", "mysql.sys", "mariadb.sys", "debian-sys-maint");

    /** The privileges that no application may have. */
    private final List<String> fenceBypassPrivileges;

    private final List<Problem> problems = new ArrayList<>();
    private String serverKind = "";
    private boolean canSeeAccounts;
    private final TreeMap<String, String> digests = new TreeMap<>();

    /** The loopback accounts: user name to host names. */
    private final TreeMap<String, String> localAccounts = new TreeMap<>();

    /** The installed components that clients' statements may need. */
    private final TreeMap<String, String> components = new TreeMap<>();

    private final SqlDialect dialect;

    /** An account, which the server formats as {@code 'name'@'host'}. */
    private record Grantee(String name, String host) {
        static Grantee of(String account) {
            int separator = account.lastIndexOf("'@'");
            return separator < 1
                    ? new Grantee(account, "")
                    : new Grantee(
                            account.substring(1, separator), account.substring(separator + 3, account.length() - 1));
        }

        @Override
        public String toString() {
            return name + "@" + host;
        }
    }

    AccountChecks(MysqlSettings settings, SqlDialect dialect) {
        this(
                settings.agent().user(),
                settings.replication().user(),
                dialect,
                name -> settings.replicationAccount().isManaged()
                        && (settings.replicationAccount().generationOf(name) >= 0
                                || name.equals(SocketAccount.user(
                                        dialect, settings.agent().user()))));
    }

    AccountChecks(String user, String replicationUser, SqlDialect dialect) {
        this(user, replicationUser, dialect, name -> false);
    }

    private AccountChecks(String user, String replicationUser, SqlDialect dialect, Predicate<String> isManaged) {
        this.isManaged = isManaged;
        this.dialect = dialect;
        this.user = user;
        this.replicationUser = replicationUser;
        this.fenceBypassPrivileges = dialect.fenceBypassPrivileges();
    }

    /**
     * The query for the accounts' privileges; pass its result to {@link #read}. The digest is independent of privilege
     * order.
     */
    String sql() {
        return "SELECT GRANTEE, HEX(BIT_XOR(CRC32(CONCAT_WS(' ', PRIVILEGE_TYPE, IS_GRANTABLE, TABLE_SCHEMA)))) AS digest,"
                + " GROUP_CONCAT(IF(TABLE_SCHEMA='' AND PRIVILEGE_TYPE IN ('"
                + String.join("','", fenceBypassPrivileges)
                + "'), PRIVILEGE_TYPE, NULL) SEPARATOR ', ') AS fence_bypass FROM"
                + " (SELECT GRANTEE, PRIVILEGE_TYPE, IS_GRANTABLE, '' AS TABLE_SCHEMA FROM information_schema.USER_PRIVILEGES"
                + " UNION ALL SELECT GRANTEE, PRIVILEGE_TYPE, IS_GRANTABLE, TABLE_SCHEMA FROM information_schema.SCHEMA_PRIVILEGES)"
                + " each_privilege GROUP BY GRANTEE ORDER BY GRANTEE";
    }

    /** Reads the accounts and their privileges. Reports a problem if the agent's account sees only itself. */
    void read(QueryResult rows, String version) {
        serverKind = ConfigSnapshot.sqlKind(version);
        for (int i = 0; i < rows.size(); i++) {
            String account = rows.text(i, 0);
            Grantee grantee = Grantee.of(account);
            String name = grantee.name();
            String host = grantee.host();
            canSeeAccounts |= !name.equals(user);
            // Installers create an anonymous account for the server's host name, which differs between servers.
            if (name.equals(user) || name.isEmpty() || SYSTEM_ACCOUNTS.contains(name) || isManaged.test(name)) {
                continue;
            }
            if (!rows.text(i, 2).isEmpty()) {
                problems.add(fenceBypassProblem(account, rows.text(i, 2)));
            }
            if (LOCAL_HOSTS.contains(host)) {
                localAccounts.merge(name, host, (first, second) -> first + "+" + second);
            } else if (!name.equals(replicationUser)) {
                digests.put(grantee.toString(), rows.text(i, 1));
            }
        }
        if (!canSeeAccounts) {
            problems.add(Problem.info(
                    ProblemCode.MISSING_PRIVILEGES,
                    "The agent cannot see which accounts bypass a fence or are missing on a replica.",
                    "Run: GRANT SELECT ON mysql.* TO " + SqlLiterals.quote(user) + "@'localhost'"));
        }
    }

    private Problem fenceBypassProblem(String account, String privileges) {
        String remedy = "Run: REVOKE " + privileges + " ON *.* FROM " + account;
        // No account can write while super_read_only is on, but one with SUPER can turn it off.
        return privileges.contains("READ_ONLY ADMIN")
                ? Problem.warning(
                        ProblemCode.ACCOUNT_BYPASSES_FENCE, account + " can write on a fenced server.", remedy)
                : Problem.info(ProblemCode.ACCOUNT_BYPASSES_FENCE, account + " can bypass a fence.", remedy);
    }

    /**
     * The queries for roles and authentication methods; valid only if {@link #canSeeAccounts}. Pass their results to
     * {@link #readRoles}. Recreating accounts from {@code SHOW GRANTS} loses default roles and the authentication
     * method. Passwords are not compared: their hashes must not leave the host, and the salt differs on each server.
     */
    String rolesSql() {
        return "SELECT GRANTEE, HEX(BIT_XOR(CRC32(WHAT))) FROM (SELECT GRANTEE, CONCAT_WS(' ', PRIVILEGE_TYPE, IS_GRANTABLE,"
                + " TABLE_SCHEMA, TABLE_NAME) AS WHAT FROM information_schema.TABLE_PRIVILEGES UNION ALL SELECT GRANTEE, CONCAT_WS(' ',"
                + " PRIVILEGE_TYPE, IS_GRANTABLE, TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME) FROM information_schema.COLUMN_PRIVILEGES"
                + (dialect == SqlDialect.MARIADB
                        // Routine privileges are omitted: a MariaDB replica grants them on a new routine to a different
                        // account than its source does.
                        ? unionSelect(grantee("User", "Host"), "Role, Admin_option", "roles_mapping")
                                + unionSelect(
                                        grantee("User", "Host"),
                                        "'default', JSON_VALUE(Priv, '$.default_role')",
                                        "global_priv")
                                + " WHERE JSON_VALUE(Priv, '$.default_role') > ''"
                                + unionSelect(
                                        grantee("User", "Host"),
                                        "'login', JSON_VALUE(Priv, '$.plugin'), IFNULL(JSON_VALUE(Priv, '$.ssl_type'), 0),"
                                                // A missing value, 0 and false are equivalent.
                                                + " IFNULL(JSON_VALUE(Priv, '$.account_locked') IN ('1', 'true'), 0)",
                                        "global_priv")
                        : unionSelect(grantee("User", "Host"), "Db, Routine_name, Proc_priv", "procs_priv")
                                + unionSelect(
                                        grantee("TO_USER", "TO_HOST"),
                                        "FROM_USER, FROM_HOST, WITH_ADMIN_OPTION",
                                        "role_edges")
                                + unionSelect(
                                        grantee("USER", "HOST"),
                                        "'default', DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST",
                                        "default_roles")
                                + unionSelect(
                                        grantee("User", "Host"), "'login', plugin, ssl_type, account_locked", "user"))
                + ") each_privilege GROUP BY GRANTEE;SELECT COUNT(*) FROM mysql.user WHERE User="
                + SqlLiterals.quote(replicationUser)
                + " AND max_questions + max_updates + max_connections + max_user_connections > 0"
                + (dialect == SqlDialect.MARIADB ? "" : ";SELECT component_urn FROM mysql.component");
    }

    private static String unionSelect(String grantee, String columns, String table) {
        return " UNION ALL SELECT " + grantee + ", CONCAT_WS(' ', " + columns + ") FROM mysql." + table;
    }

    private static String grantee(String user, String host) {
        return "CONCAT('''', " + user + ", '''@''', " + host + ", '''')";
    }

    /**
     * Reads the roles and authentication methods.
     *
     * @param results the results of {@link #rolesSql}
     */
    void readRoles(List<QueryResult> results) {
        QueryResult rows = results.get(0);
        for (int i = 0; i < rows.size(); i++) {
            String roleDigest = rows.text(i, 1);
            digests.computeIfPresent(Grantee.of(rows.text(i, 0)).toString(), (account, digest) -> digest + roleDigest);
        }
        if (!results.get(1).text(0, 0).equals("0")) {
            problems.add(Problem.warning(
                    ProblemCode.REPLICATION_ACCOUNT_LIMITED,
                    "The replication account has resource limits, so replicas may be rejected after a switch.",
                    "Run: ALTER USER " + SqlLiterals.quote(replicationUser)
                            + "@'%' WITH MAX_USER_CONNECTIONS 0 MAX_CONNECTIONS_PER_HOUR 0 MAX_QUERIES_PER_HOUR 0"));
        }
        for (QueryResult installed : results.subList(2, results.size())) {
            for (int i = 0; i < installed.size(); i++) {
                String name = installed.text(i, 0).replaceFirst("^file://", "");
                if (!name.startsWith("component_log_") && !name.equals("component_validate_password")) {
                    components.put(name, "");
                }
            }
        }
    }

    /** True if the agent's account can read the database {@code mysql}. */
    boolean canSeeAccounts() {
        return canSeeAccounts;
    }

    List<Problem> problems() {
        return problems;
    }

    /** The configuration that the masters compare with the primary's. */
    ConfigSnapshot configSnapshot() {
        if (!canSeeAccounts) {
            return ConfigSnapshot.UNKNOWN;
        }
        ConfigSnapshot config = ConfigSnapshot.ofAccounts(
                        serverKind, digests, all -> Integer.toHexString(all.hashCode()))
                .with(ConfigSnapshot.LOCAL_ACCOUNTS, ConfigSnapshot.formatList(localAccounts));
        return dialect == SqlDialect.MARIADB
                ? config
                : config.with(ConfigSnapshot.COMPONENTS, ConfigSnapshot.formatList(components));
    }
}
