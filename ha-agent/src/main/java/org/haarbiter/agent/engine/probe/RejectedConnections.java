package org.haarbiter.agent.engine.probe;

import org.jspecify.annotations.Nullable;

/**
 * Detects from a server's counters that it rejects clients because of its connection limit. One thread calls
 * {@link #update}; any thread may read.
 */
public final class RejectedConnections {
    /** A server at its limit occasionally has a free slot, which does not mean that it has recovered. */
    private static final long RECENT_WINDOW_NANOS = 1_000_000_000;

    private final String setting;
    private long lastCount = -1;
    private volatile long lastRejectionNanos;

    /**
     * Creates a detector with no counter value yet.
     *
     * @param setting the name of the server's connection limit
     */
    public RejectedConnections(String setting) {
        this.setting = setting;
    }

    /** Records how many connections the server has rejected since it started. */
    public void update(long totalRejected) {
        if (lastCount >= 0 && totalRejected > lastCount) {
            lastRejectionNanos = System.nanoTime();
        }
        lastCount = totalRejected;
    }

    /** Discards the counter after a server restart. */
    public void reset() {
        lastCount = -1;
        lastRejectionNanos = 0;
    }

    /**
     * A message if the server is at its limit, or is near it and has rejected a client in the last second; otherwise
     * null.
     */
    public @Nullable String message(long connections, long limit) {
        long rejectionNanos = lastRejectionNanos;
        boolean recentlyRejected = rejectionNanos != 0
                && System.nanoTime() - rejectionNanos < RECENT_WINDOW_NANOS
                && connections * 10 >= limit * 9;
        return connections >= limit || recentlyRejected ? "it has reached " + setting + " (" + limit + ")" : null;
    }
}
