package org.haarbiter.agent.engine.mysql.checks;

import java.util.HashMap;
import java.util.Map;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;

/**
 * Reports a program that keeps using a MariaDB session for which {@code read_only} does not apply, such as {@code pt-heartbeat} as root.
 * The server does not show whether a session writes. Confined to one thread.
 */
public final class PrivilegedSessions {
    /** Shorter sessions are commands, not programs. */
    private static final long MIN_AGE_NANOS = 4_000_000_000L;

    /** Sessions that are idle for longer do not count. */
    private static final int MAX_IDLE_SECONDS = 10;

    private record Session(long firstSeenNanos, String queryId) {}

    private final MysqlSettings settings;
    private Map<String, Session> sessions = Map.of();

    public PrivilegedSessions(MysqlSettings settings) {
        this.settings = settings;
    }

    /** The table and condition that select the privileged client sessions, to follow {@code FROM}. */
    public static String from(MysqlSettings settings) {
        return SqlDialect.MARIADB_CLIENT_SESSIONS + " AND USER<>"
                + SqlLiterals.quote(settings.agent().user())
                + " AND USER IN (SELECT SUBSTRING_INDEX(SUBSTRING(GRANTEE, 2), '''@''', 1) FROM information_schema.USER_PRIVILEGES"
                + " WHERE PRIVILEGE_TYPE='READ_ONLY ADMIN')";
    }

    /** Reports the oldest session that has run another statement since the previous check. */
    public void check(MysqlConnection connection, long deadline, ProblemCollector found) throws MysqlException {
        QueryResult rows = connection
                .run(
                        "SELECT ID, USER, HOST, QUERY_ID, @@global.read_only AS FENCED FROM" + from(settings)
                                + " AND TIME<=" + MAX_IDLE_SECONDS + " ORDER BY ID",
                        deadline)
                .get(0);
        long nowNanos = System.nanoTime();
        Map<String, Session> current = new HashMap<>();
        Problem problem = null;
        for (int i = 0; i < rows.size(); i++) {
            String id = rows.text(i, "ID");
            String queryId = rows.text(i, "QUERY_ID");
            Session before = sessions.getOrDefault(id, new Session(nowNanos, queryId));
            current.put(id, new Session(before.firstSeenNanos(), queryId));
            if (problem == null
                    && !before.queryId().equals(queryId)
                    && nowNanos - before.firstSeenNanos() >= MIN_AGE_NANOS) {
                problem = Problem.warning(
                        ProblemCode.ACCOUNT_BYPASSES_FENCE,
                        "Session " + id + " of " + rows.text(i, "USER") + " from " + rows.text(i, "HOST")
                                + " is in continuous use, and can write on a fenced server. Such a write makes a former primary diverge.",
                        "If it belongs to a program such as pt-heartbeat, give that an account without READ_ONLY ADMIN.");
                // On a replica it is usually a backup.
                problem = rows.text(i, "FENCED").equals("0") ? problem : problem.withSeverity(Severity.INFO);
            }
        }
        sessions = current;
        if (problem != null) {
            found.addProblem(problem);
        }
    }
}
