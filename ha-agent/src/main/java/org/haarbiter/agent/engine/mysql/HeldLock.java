package org.haarbiter.agent.engine.mysql;

import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.words.Position;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;

/**
 * Finds a server-wide lock that a session holds on a primary, such as the {@code FLUSH TABLES WITH READ LOCK} of a hanging backup.
 * Nothing is broken then, but no write comes through. One thread.
 */
final class HeldLock {
    /** The time for which such a lock isn't reported: backups hold one for a moment. */
    private static final long USUAL_NANOS = 5_000_000_000L;

    private static final long AGAIN_NANOS = 1_000_000_000;

    /** Limits the query to a hundredth of the time: it is slow when thousands of clients are connected. */
    private static final long SHARE = 100;

    /** The query for the number of waiting statements, in {@code WAITING}, and the lock's holder, in {@code HOLDER}: 0 if unknown. */
    private final String sql;

    private @Nullable Position last;
    private long nextNanos;

    /** The time since which every probe has found a waiting statement; 0 if none waits. Clients give up, and try again. */
    private long sinceNanos;

    private @Nullable Problem problem;

    HeldLock(String sql) {
        this.sql = sql;
    }

    /**
     * Checks for a held lock on a server that takes writes, or would.
     *
     * @param applied the applied position, which changes with each write
     * @param unacknowledged true if commits wait for replicas; all other statements may wait behind them
     */
    void look(Line line, ServerProcess server, Position applied, boolean unacknowledged, long deadline)
            throws SqlProblem {
        long nanos = System.nanoTime();
        if (last == null || unacknowledged || !last.covers(applied)) {
            last = applied;
            nextNanos = nanos + AGAIN_NANOS;
            found(0, 0, nanos);
        } else if (nanos - nextNanos >= 0) {
            Rows found = line.run(server, sql, deadline).get(0);
            long end = System.nanoTime();
            found(found.number(0, "WAITING", 0), found.number(0, "HOLDER", 0), end);
            nextNanos = end + Math.max(AGAIN_NANOS, SHARE * (end - nanos));
        }
    }

    private void found(long waiting, long holder, long nanos) {
        if (waiting == 0) {
            sinceNanos = 0;
        } else if (sinceNanos == 0) {
            sinceNanos = Math.max(1, nanos);
        }
        problem = sinceNanos == 0 || nanos - sinceNanos < USUAL_NANOS
                ? null
                : Problem.critical(
                        ProblemCode.GLOBAL_LOCK_HELD,
                        "No write has completed for " + (nanos - sinceNanos) / 1_000_000_000
                                + " s, because a session holds a global lock.",
                        holder == 0 ? "Find the session with SHOW PROCESSLIST and KILL it." : "Run: KILL " + holder);
    }

    /** The problem of the held lock; null if there is nothing to report. */
    @Nullable
    Problem problem() {
        return problem;
    }
}
