package org.haarbiter.agent.engine.mysql.checks;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.time.Deadline;

/**
 * Reports the programs that can write on a MariaDB server despite {@code read_only}, such as {@code pt-heartbeat} as
 * root. The server does not show whether a session writes. {@link #check} is confined to one thread.
 */
public final class PrivilegedSessions {
    /** Shorter sessions are commands, not programs. */
    private static final long MIN_AGE_NANOS = 4_000_000_000L;

    /**
     * An account counts as in use for this long after a statement. Two intervals that differ by less count as regular.
     */
    private static final long MIN_IDLE_NANOS = 10_000_000_000L;

    private static final int TABLE_ACCESS_DENIED = 1142;

    /**
     * The users with READ_ONLY ADMIN, each with an empty role for a direct grant, which is sorted first.
     * USER_PRIVILEGES omits roles, so their privilege is read from its bit. The outer SELECT shows the change log and a
     * reader of the server's log that this changes nothing.
     */
    private static final String ACCOUNTS_SQL =
            "SELECT * FROM (WITH RECURSIVE holder (User, Host, Role) AS (SELECT User, Host, User FROM mysql.global_priv"
                    + " WHERE JSON_VALUE(Priv, '$.is_role') IN ('1', 'true') AND CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & (1 << 33)"
                    + " UNION SELECT m.User, m.Host, h.Role FROM mysql.roles_mapping m JOIN holder h ON m.Role=h.User AND h.Host='')"
                    + " SELECT User, Role FROM holder WHERE Host<>'' OR User='PUBLIC'"
                    + " UNION SELECT SUBSTRING_INDEX(SUBSTRING(GRANTEE, 2), '''@''', 1), '' FROM information_schema.USER_PRIVILEGES"
                    + " WHERE PRIVILEGE_TYPE='READ_ONLY ADMIN') account ORDER BY Role, User";

    /**
     * The use of an account that has had a session at each check since {@code sinceNanos}. It outlasts a program's
     * reconnects.
     *
     * @param intervalNanos the time between the last two uses
     * @param regular true if the interval before that was as long, which tells a slow program from an operator's shell
     */
    record Usage(long sinceNanos, long queryId, long usedNanos, long intervalNanos, boolean regular) {
        static Usage first(long queryId, long nowNanos) {
            return new Usage(nowNanos, queryId, nowNanos, 0, false);
        }

        Usage after(long latestQueryId, long nowNanos) {
            // The ID falls when the newest session ends, or the server restarts.
            if (latestQueryId <= queryId) {
                return new Usage(sinceNanos, latestQueryId, usedNanos, intervalNanos, regular);
            }
            long latestNanos = nowNanos - usedNanos;
            return new Usage(
                    sinceNanos,
                    latestQueryId,
                    nowNanos,
                    latestNanos,
                    Math.abs(latestNanos - intervalNanos) < MIN_IDLE_NANOS);
        }

        boolean isContinuous(long nowNanos) {
            return usedNanos - sinceNanos >= MIN_AGE_NANOS
                    && nowNanos - usedNanos <= Math.max(MIN_IDLE_NANOS, regular ? 2 * intervalNanos : 0);
        }
    }

    private final MysqlSettings settings;
    private Map<String, Usage> usages = Map.of();

    /** The privileged users at the last check, so that a drain need not read the grant tables. */
    private volatile Set<String> users = Set.of("root");

    public PrivilegedSessions(MysqlSettings settings) {
        this.settings = settings;
    }

    /** The table and condition that select the privileged client sessions, to follow {@code FROM}. Thread-safe. */
    public String from() {
        return SqlDialect.MARIADB_CLIENT_SESSIONS + " AND USER<>"
                + SqlLiterals.quote(settings.agent().user()) + " AND USER IN ("
                + users.stream().map(SqlLiterals::quote).collect(Collectors.joining(",")) + ")";
    }

    /**
     * Reports the accounts that are in continuous use, and those that are privileged by a role. {@link AccountChecks}
     * reports direct grants.
     */
    public void check(MysqlConnection connection, Deadline deadline, ProblemCollector found) throws MysqlException {
        readUsers(connection, deadline, found);
        QueryResult rows = connection
                .run(
                        "SELECT ID, USER, HOST, QUERY_ID, @@global.read_only AS FENCED FROM" + from()
                                + " ORDER BY QUERY_ID DESC",
                        deadline)
                .get(0);
        long nowNanos = System.nanoTime();
        Map<String, Usage> current = new HashMap<>();
        List<String> sessions = new ArrayList<>();
        for (int i = 0; i < rows.size(); i++) {
            String user = rows.text(i, "USER");
            long queryId = rows.number(i, "QUERY_ID", 0);
            Usage usage =
                    usages.getOrDefault(user, Usage.first(queryId, nowNanos)).after(queryId, nowNanos);
            if (current.putIfAbsent(user, usage) == null && usage.isContinuous(nowNanos)) {
                sessions.add("session " + rows.text(i, "ID") + " of " + user + " from " + rows.text(i, "HOST"));
            }
        }
        usages = current;
        if (!sessions.isEmpty()) {
            Problem problem = Problem.warning(
                    ProblemCode.PRIVILEGED_SESSION,
                    "An account that can write on a fenced server is in continuous use: " + String.join(", ", sessions)
                            + ".",
                    "If a program such as pt-heartbeat writes with it, give that an account without READ_ONLY ADMIN. Otherwise a former primary diverges.");
            // On a replica it is usually a backup.
            found.addProblem(rows.text(0, "FENCED").equals("0") ? problem : problem.withSeverity(Severity.INFO));
        }
    }

    private void readUsers(MysqlConnection connection, Deadline deadline, ProblemCollector found)
            throws MysqlException {
        QueryResult rows;
        try {
            rows = connection.run(ACCOUNTS_SQL, deadline).get(0);
        } catch (MysqlException e) {
            if (e.code() != TABLE_ACCESS_DENIED) {
                throw e;
            }
            // AccountChecks reports the missing privilege.
            return;
        }
        Set<String> privileged = new TreeSet<>(Set.of("root"));
        Set<String> roles = new TreeSet<>();
        for (int i = 0; i < rows.size(); i++) {
            String user = rows.text(i, 0);
            String role = rows.text(i, 1);
            if (privileged.add(user) && !role.isEmpty() && roles.add(role)) {
                found.addProblem(Problem.warning(
                        ProblemCode.ACCOUNT_BYPASSES_FENCE,
                        SqlLiterals.quote(user) + " can write on a fenced server, through the role "
                                + SqlLiterals.quote(role) + ".",
                        "Run: REVOKE READ_ONLY ADMIN ON *.* FROM "
                                + (role.equals("PUBLIC") ? role : SqlLiterals.quote(role))));
            }
        }
        users = privileged;
    }
}
