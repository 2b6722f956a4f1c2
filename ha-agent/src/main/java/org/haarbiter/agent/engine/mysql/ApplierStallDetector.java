package org.haarbiter.agent.engine.mysql;

import org.jspecify.annotations.Nullable;

/**
 * Detects that a server makes no progress in applying what it has received. Mostly a reader is in the way: it holds a table lock, or
 * has a transaction open on a table that the next change alters. One thread.
 */
final class ApplierStallDetector {
    /** The time for which replication may wait for readers before they are cut. */
    static final long STALL_TIMEOUT_NANOS = 1_000_000_000;

    private static final long REPEAT_INTERVAL_NANOS = 10_000_000_000L;

    private @Nullable String lastApplied;
    private long sinceNanos;

    /**
     * True if the server has made no progress for so long that readers should be cut.
     *
     * @param applied the position that the server has applied
     */
    boolean isStalled(String applied, long nowNanos) {
        if (!applied.equals(lastApplied)) {
            lastApplied = applied;
            sinceNanos = nowNanos;
        }
        if (nowNanos - sinceNanos < STALL_TIMEOUT_NANOS) {
            return false;
        }
        // Some may come back, and are cut in their turn. But it may also be one large transaction, and nobody's fault.
        sinceNanos = nowNanos + REPEAT_INTERVAL_NANOS - STALL_TIMEOUT_NANOS;
        return true;
    }
}
