package org.haarbiter.agent.engine.mysql.workarounds;

import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/**
 * Detects a global lock that blocks all writes on an otherwise healthy primary, such as the {@code FLUSH TABLES WITH
 * READ LOCK} of a hung backup. Confined to one thread.
 */
final class GlobalLockDetector {
    /** How long a lock may be held before it is reported: backups hold one briefly. */
    private static final long REPORT_AFTER_NANOS = 5_000_000_000L;

    private static final long MIN_INTERVAL_NANOS = 1_000_000_000;

    /** Limits the query to 1% of the elapsed time: it is slow with thousands of connections. */
    private static final long INTERVAL_FACTOR = 100;

    /**
     * The query for the number of waiting statements, in {@code WAITING}, and the lock's holder, in {@code HOLDER}: 0
     * if unknown.
     */
    private final String sql;

    private @Nullable Position lastApplied;
    private long nextCheckNanos;

    /**
     * Since when every probe has found a waiting statement, not necessarily the same one, because clients retry; 0 if
     * none waits.
     */
    private long blockedSinceNanos;

    private @Nullable Problem problem;

    GlobalLockDetector(String sql) {
        this.sql = sql;
    }

    /**
     * Checks for a held lock on a server that should be writable.
     *
     * @param applied the applied position, which changes with each write
     * @param awaitingAcks true if commits wait for acks; other statements may then be queued behind them
     */
    void check(
            ReconnectingMysqlConnection connection,
            ServerProcess server,
            Position applied,
            boolean awaitingAcks,
            Deadline deadline)
            throws MysqlException {
        long nowNanos = System.nanoTime();
        if (lastApplied == null || awaitingAcks || !lastApplied.covers(applied)) {
            lastApplied = applied;
            nextCheckNanos = nowNanos + MIN_INTERVAL_NANOS;
            update(0, 0, nowNanos);
        } else if (nowNanos - nextCheckNanos >= 0) {
            QueryResult result = connection.run(server, sql, deadline).get(0);
            long endNanos = System.nanoTime();
            update(result.number(0, "WAITING", 0), result.number(0, "HOLDER", 0), endNanos);
            nextCheckNanos = endNanos + Math.max(MIN_INTERVAL_NANOS, INTERVAL_FACTOR * (endNanos - nowNanos));
        }
    }

    private void update(long waiting, long holder, long nowNanos) {
        if (waiting == 0) {
            blockedSinceNanos = 0;
        } else if (blockedSinceNanos == 0) {
            blockedSinceNanos = Math.max(1, nowNanos);
        }
        problem = blockedSinceNanos == 0 || nowNanos - blockedSinceNanos < REPORT_AFTER_NANOS
                ? null
                : Problem.critical(
                        ProblemCode.GLOBAL_LOCK_HELD,
                        "No write has completed for " + (nowNanos - blockedSinceNanos) / 1_000_000_000
                                + " s, because a session holds a global lock.",
                        holder == 0 ? "Find the session with SHOW PROCESSLIST and KILL it." : "Run: KILL " + holder);
    }

    /** The problem of the held lock; null if there is nothing to report. */
    @Nullable
    Problem problem() {
        return problem;
    }
}
