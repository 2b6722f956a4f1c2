package org.haarbiter.master.raft;

import org.haarbiter.words.RecentLongest;

/**
 * The gaps between the leader's messages to this node, while there was a leader. On a crowded machine the messages are late. A node
 * that stood for election each time would depose leaders for nothing. Thread-safe.
 */
final class LeaderGaps {
    /** A silence must be so many times as long as the longest gap. */
    private static final int MARGIN = 2;

    /** The most that the usual timeout is stretched by: a dead leader must be replaced on a crowded machine, too. */
    static final int MOST = 4;

    private long term = -1;
    private long heardNanos;
    private final RecentLongest gaps = new RecentLongest();

    /** Records a message from the leader of the given term. */
    synchronized void heard(long ofTerm, long nowNanos) {
        // The time without a leader, before a new one, tells of no delay.
        if (ofTerm == term) {
            gaps.add(nowNanos - heardNanos, nowNanos);
        }
        term = ofTerm;
        heardNanos = nowNanos;
    }

    /**
     * The election timeout, in ms: how long the leader must be silent before this node stands for election.
     *
     * @param usualMillis the timeout when no message is late
     */
    synchronized int timeoutMillis(int usualMillis, long nowNanos) {
        long wanted = MARGIN * gaps.longest(nowNanos) / 1_000_000;
        // In steps, since each change begins the waiting anew.
        int halves = (int) Math.min(2 * MOST, (2 * wanted + usualMillis - 1) / usualMillis);
        return usualMillis * Math.max(2, halves) / 2;
    }
}
