package org.haarbiter.common.model;

/** The maximum of the durations recorded in the last 30 to 60 seconds. Not thread-safe. */
public final class WindowedMax {
    private static final long WINDOW_NANOS = 30_000_000_000L;

    private boolean started;
    private long windowStartNanos;
    private long currentMax;
    private long previousMax;

    /** Records a duration, in any unit. */
    public void add(long value, long nowNanos) {
        rotate(nowNanos);
        currentMax = Math.max(currentMax, value);
    }

    /** The maximum in the window; 0 if the window is empty. */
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
