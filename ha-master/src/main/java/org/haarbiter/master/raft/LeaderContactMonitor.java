package org.haarbiter.master.raft;

import org.haarbiter.common.model.WindowedMax;

/**
 * Tracks the gaps between the leader's messages to this node within a term. On an overloaded host the messages arrive
 * late, and starting an election each time would depose healthy leaders. Thread-safe.
 */
final class LeaderContactMonitor {
    /** The timeout must be this multiple of the longest gap. */
    private static final int MARGIN = 2;

    /** The maximum factor on the base timeout: a failed leader must be replaced on an overloaded host, too. */
    static final int MAX_FACTOR = 4;

    private long term = -1;
    private long lastSeenNanos;
    private final WindowedMax gaps = new WindowedMax();

    /** Records a message from the leader of the given term. */
    synchronized void recordContact(long leaderTerm, long nowNanos) {
        // A gap between terms is time without a leader, not a delay.
        if (leaderTerm == term) {
            gaps.add(nowNanos - lastSeenNanos, nowNanos);
        }
        term = leaderTerm;
        lastSeenNanos = nowNanos;
    }

    /**
     * The time until the leader will have been silent for this long, in ns; zero or less if it has, or there has been
     * none.
     */
    synchronized long nanosUntilSilentFor(long silenceMillis, long nowNanos) {
        return term < 0 ? 0 : lastSeenNanos + silenceMillis * 1_000_000 - nowNanos;
    }

    /**
     * Returns the election timeout, in ms: how long this node waits for a message from the leader before it starts an
     * election.
     *
     * @param baseMillis the timeout when no message is late
     */
    synchronized int timeoutMillis(int baseMillis, long nowNanos) {
        long desiredMillis = MARGIN * gaps.max(nowNanos) / 1_000_000;
        // Round to steps, because each change restarts the timer.
        int halfSteps = (int) Math.min(2 * MAX_FACTOR, (2 * desiredMillis + baseMillis - 1) / baseMillis);
        return baseMillis * Math.max(2, halfSteps) / 2;
    }
}
