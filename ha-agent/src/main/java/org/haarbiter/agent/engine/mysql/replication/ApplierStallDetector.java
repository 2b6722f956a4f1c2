package org.haarbiter.agent.engine.mysql.replication;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * Detects a stalled applier. The usual cause is a reader that holds a table lock, or has a transaction open on a table
 * that the next event alters. Confined to one thread.
 */
public final class ApplierStallDetector {
    /** How long the applier may wait for readers before they are disconnected. */
    public static final Duration STALL_TIMEOUT = Duration.ofSeconds(1);

    private static final long REPEAT_INTERVAL_NANOS = 10_000_000_000L;

    private @Nullable String lastApplied;
    private long sinceNanos;

    /**
     * True if the applier has stalled for so long that readers should be disconnected.
     *
     * @param applied the server's applied position
     */
    public boolean isStalled(String applied, long nowNanos) {
        if (!applied.equals(lastApplied)) {
            lastApplied = applied;
            sinceNanos = nowNanos;
        }
        if (nowNanos - sinceNanos < STALL_TIMEOUT.toNanos()) {
            return false;
        }
        // Repeat later, because readers may reconnect. Not too soon: the cause may also be one large transaction.
        sinceNanos = nowNanos + REPEAT_INTERVAL_NANOS - STALL_TIMEOUT.toNanos();
        return true;
    }
}
