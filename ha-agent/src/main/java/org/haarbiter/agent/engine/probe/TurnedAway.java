package org.haarbiter.agent.engine.probe;

import org.jspecify.annotations.Nullable;

/**
 * Tells from a server's counters whether it turns clients away for too many connections. One thread calls {@link #saw}; any may ask.
 */
public final class TurnedAway {
    /** A server at its limit has a free place now and then, and is no better for that. */
    private static final long LATELY_NANOS = 1_000_000_000;

    private final String setting;
    private long refused = -1;
    private volatile long refusedNanos;

    /**
     * Knows no counter yet.
     *
     * @param setting the name of the server's limit
     */
    public TurnedAway(String setting) {
        this.setting = setting;
    }

    /** Notes how many connections the server has refused since its start. */
    public void saw(long refusedSinceStart) {
        if (refused >= 0 && refusedSinceStart > refused) {
            refusedNanos = System.nanoTime();
        }
        refused = refusedSinceStart;
    }

    /** Forgets the counter: the server was restarted. */
    public void forget() {
        refused = -1;
        refusedNanos = 0;
    }

    /** A sentence if the server is full, or is nearly full and has refused a client in the last second; otherwise null. */
    public @Nullable String sentence(long connections, long limit) {
        long at = refusedNanos;
        boolean lately = at != 0 && System.nanoTime() - at < LATELY_NANOS && connections * 10 >= limit * 9;
        return connections >= limit || lately
                ? "it turns clients away: " + connections + " connections (" + setting + " is " + limit + ")"
                : null;
    }
}
