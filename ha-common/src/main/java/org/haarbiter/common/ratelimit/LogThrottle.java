package org.haarbiter.common.ratelimit;

import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Keeps repeated failures from flooding the log. In each interval it allows one line per key and
 * {@value #MAX_LINES_PER_INTERVAL} lines in total. Its memory use is bounded. Thread-safe.
 *
 * @param <K> the key that identifies repetitions of a line; it must implement {@code equals} and {@code hashCode}
 */
public final class LogThrottle<K> {
    private static final int MAX_KEYS = 1000;

    /** The limit for all keys together, since one client can have many addresses. */
    static final int MAX_LINES_PER_INTERVAL = 60;

    private static final class LoggedLine {
        final long nanos;
        long suppressedSince;

        LoggedLine(long nanos) {
            this.nanos = nanos;
        }
    }

    private final long intervalNanos;
    private final Map<K, LoggedLine> lastLines = new LinkedHashMap<>();
    private long windowStartNanos;
    private int windowCount;

    /** Creates a throttle that allows one line per key in each {@code interval}. */
    public LogThrottle(Duration interval) {
        this.intervalNanos = interval.toNanos();
    }

    /**
     * Decides whether a line is logged.
     *
     * @param nowNanos monotonic time
     * @return empty if the line must be suppressed; otherwise the number of lines with this key that were suppressed
     *     since the last one
     */
    public synchronized OptionalLong tryAcquire(K key, long nowNanos) {
        LoggedLine last = lastLines.get(key);
        boolean repeated = last != null && nowNanos - last.nanos < intervalNanos;
        if (repeated || !tryAcquireTotal(nowNanos)) {
            if (last != null) {
                last.suppressedSince++;
            }
            return OptionalLong.empty();
        }
        lastLines.remove(key);
        lastLines.put(key, new LoggedLine(nowNanos));
        if (lastLines.size() > MAX_KEYS) {
            Iterator<K> oldest = lastLines.keySet().iterator();
            oldest.next();
            oldest.remove();
        }
        return OptionalLong.of(last == null ? 0 : last.suppressedSince);
    }

    private boolean tryAcquireTotal(long nowNanos) {
        if (windowCount == 0 || nowNanos - windowStartNanos >= intervalNanos) {
            windowStartNanos = nowNanos;
            windowCount = 0;
        }
        if (windowCount >= MAX_LINES_PER_INTERVAL) {
            return false;
        }
        windowCount++;
        return true;
    }
}
