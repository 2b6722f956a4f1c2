package org.haarbiter.words;

/** The longest of the times that were seen lately: within the last half to whole minute. One thread. */
public final class RecentLongest {
    private static final long WINDOW_NANOS = 30_000_000_000L;

    private boolean begun;
    private long windowNanos;
    private long longest;
    private long longestBefore;

    /** Adds a measured time, in any unit. */
    public void add(long time, long nowNanos) {
        turn(nowNanos);
        longest = Math.max(longest, time);
    }

    /** The longest recent time; 0 if there was none lately. */
    public long longest(long nowNanos) {
        turn(nowNanos);
        return Math.max(longest, longestBefore);
    }

    private void turn(long nowNanos) {
        long passed = nowNanos - windowNanos;
        if (!begun || passed >= WINDOW_NANOS) {
            longestBefore = passed >= 2 * WINDOW_NANOS ? 0 : longest;
            longest = 0;
            windowNanos = nowNanos;
            begun = true;
        }
    }
}
