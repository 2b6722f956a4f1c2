package org.haarbiter.agent.engine.redis;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * Measures the highest sustained growth of a server's replication stream. A replica's stream grows as its primary's
 * does. A short burst does not count, and a peak is kept for a while, so that advice based on it does not flap. Not
 * thread-safe.
 */
final class WriteRateMeter {
    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A rate is sustained if this many consecutive windows reach it. */
    private static final int WINDOWS = 3;

    private static final long HOLD_NANOS = TimeUnit.MINUTES.toNanos(15);

    private final long[] rates = new long[WINDOWS];
    private int next;
    private long windowStartNanos;

    /** The offset at the start of the current window; -1 if none has begun. */
    private long windowStartOffset = -1;

    private long peak;
    private long peakNanos;

    /** Processes a probe of the server. */
    void update(ServerInfo info, long nowNanos) {
        long offset = info.history().offset();
        long elapsedNanos = nowNanos - windowStartNanos;
        if (nowNanos - peakNanos > HOLD_NANOS) {
            peak = sustained();
            peakNanos = nowNanos;
        }
        // A full resync moves the offset by any amount.
        if (!info.primary() && !info.link().up()) {
            Arrays.fill(rates, 0);
            windowStartOffset = -1;
        } else if (windowStartOffset < 0 || elapsedNanos >= WINDOW_NANOS) {
            rates[next] = windowStartOffset < 0 ? 0 : (long) ((offset - windowStartOffset) * 1e9 / elapsedNanos);
            next = (next + 1) % WINDOWS;
            windowStartOffset = offset;
            windowStartNanos = nowNanos;
            if (sustained() >= peak) {
                peak = sustained();
                peakNanos = nowNanos;
            }
        }
    }

    private long sustained() {
        return Math.max(0, Arrays.stream(rates).min().orElseThrow());
    }

    /** The highest recent rate, in bytes per second. */
    long bytesPerSecond() {
        return peak;
    }
}
