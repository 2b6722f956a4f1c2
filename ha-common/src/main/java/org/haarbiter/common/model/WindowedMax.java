package org.haarbiter.common.model;

/** The longest of the times that were seen lately: within the last half to whole minute. One thread. */
public final class WindowedMax {
    private static final long WINDOW_NANOS = 30_000_000_000L;

    private boolean started;
    private long windowStartNanos;
    private long currentMax;
    private long previousMax;

    /** Adds a measured time, in any unit. */
    public void add(long value, long nowNanos) {
        rotate(nowNanos);
        currentMax = Math.max(currentMax, value);
    }

    /** The longest recent time; 0 if there was none lately. */
    public long max(long nowNanos) {
        rotate(nowNanos);
        return Math.max(currentMax, previousMax);
    }

    private void rotate(long nowNanos) {
        long elapsedNanos = nowNanos - windowStartNanos;
        if (!started || elapsedNanos >= WINDOW_NANOS) {
            previousMax = elapsedNanos >= 2 * WINDOW_NANOS ? 0 : currentMax;
            currentMax = 0;
            windowStartNanos = nowNanos;
            started = true;
        }
    }
}
