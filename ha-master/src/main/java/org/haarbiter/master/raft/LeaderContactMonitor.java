package org.haarbiter.master.raft;

import org.haarbiter.common.model.WindowedMax;

/**
 * The gaps between the leader's messages to this node, while there was a leader. On a crowded machine the messages are late. A node
 * that stood for election each time would depose leaders for nothing. Thread-safe.
 */
final class LeaderContactMonitor {
    /** A silence must be so many times as long as the longest gap. */
    private static final int MARGIN = 2;

    /** The most that the usual timeout is stretched by: a dead leader must be replaced on a crowded machine, too. */
    static final int MAX_FACTOR = 4;

    private long term = -1;
    private long lastSeenNanos;
    private final WindowedMax gaps = new WindowedMax();

    /** Records a message from the leader of the given term. */
    synchronized void recordContact(long leaderTerm, long nowNanos) {
        // The time without a leader, before a new one, tells of no delay.
        if (leaderTerm == term) {
            gaps.add(nowNanos - lastSeenNanos, nowNanos);
        }
        term = leaderTerm;
        lastSeenNanos = nowNanos;
    }

    /**
     * The election timeout, in ms: how long the leader must be silent before this node stands for election.
     *
     * @param baseMillis the timeout when no message is late
     */
    synchronized int timeoutMillis(int baseMillis, long nowNanos) {
        long desiredMillis = MARGIN * gaps.max(nowNanos) / 1_000_000;
        // In steps, since each change begins the waiting anew.
        int halfSteps = (int) Math.min(2 * MAX_FACTOR, (2 * desiredMillis + baseMillis - 1) / baseMillis);
        return baseMillis * Math.max(2, halfSteps) / 2;
    }
}
