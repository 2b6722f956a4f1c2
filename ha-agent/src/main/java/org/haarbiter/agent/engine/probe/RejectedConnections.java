package org.haarbiter.agent.engine.probe;

import org.jspecify.annotations.Nullable;

/**
 * Tells from a server's counters whether it turns clients away for too many connections. One thread calls {@link #update}; any may ask.
 */
public final class RejectedConnections {
    /** A server at its limit has a free place now and then, and is no better for that. */
    private static final long RECENT_WINDOW_NANOS = 1_000_000_000;

    private final String setting;
    private long lastCount = -1;
    private volatile long lastRejectionNanos;

    /**
     * Knows no counter yet.
     *
     * @param setting the name of the server's limit
     */
    public RejectedConnections(String setting) {
        this.setting = setting;
    }

    /** Notes how many connections the server has refused since its start. */
    public void update(long totalRejected) {
        if (lastCount >= 0 && totalRejected > lastCount) {
            lastRejectionNanos = System.nanoTime();
        }
        lastCount = totalRejected;
    }

    /** Forgets the counter: the server was restarted. */
    public void reset() {
        lastCount = -1;
        lastRejectionNanos = 0;
    }

    /** A sentence if the server is full, or is nearly full and has refused a client in the last second; otherwise null. */
    public @Nullable String message(long connections, long limit) {
        long rejectionNanos = lastRejectionNanos;
        boolean recentlyRejected = rejectionNanos != 0
                && System.nanoTime() - rejectionNanos < RECENT_WINDOW_NANOS
                && connections * 10 >= limit * 9;
        return connections >= limit || recentlyRejected
                ? "it turns clients away: " + connections + " connections (" + setting + " is " + limit + ")"
                : null;
    }
}
