package org.haarbiter.agent.engine.mysql;

import org.jspecify.annotations.Nullable;

/**
 * Detects that a server makes no progress in applying what it has received. Mostly a reader is in the way: it holds a table lock, or
 * has a transaction open on a table that the next change alters. One thread.
 */
final class Standstill {
    /** The time for which replication may wait for readers before they are cut. */
    static final long READERS_NANOS = 1_000_000_000;

    private static final long AGAIN_NANOS = 10_000_000_000L;

    private @Nullable String last;
    private long sinceNanos;

    /**
     * True if the server has made no progress for so long that readers should be cut.
     *
     * @param applied the position that the server has applied
     */
    boolean lasts(String applied, long nanos) {
        if (!applied.equals(last)) {
            last = applied;
            sinceNanos = nanos;
        }
        if (nanos - sinceNanos < READERS_NANOS) {
            return false;
        }
        // Some may come back, and are cut in their turn. But it may also be one large transaction, and nobody's fault.
        sinceNanos = nanos + AGAIN_NANOS - READERS_NANOS;
        return true;
    }
}
