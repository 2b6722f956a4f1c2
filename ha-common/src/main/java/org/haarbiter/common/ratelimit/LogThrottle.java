package org.haarbiter.common.ratelimit;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Keeps peers that fail again and again from filling the log. The same sentence about the same host is due once a minute, and
 * {@link #MAX_PER_MINUTE} in all. Bounded. For any thread.
 */
final class LogThrottle {
    private static final long WINDOW_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int MAX_ENTRIES = 1000;

    /** The most sentences a minute for all hosts together, since one peer may have many addresses. */
    static final int MAX_PER_MINUTE = 60;

    private record Key(String host, String message) {}

    private final Map<Key, Long> lastLoggedNanos = new LinkedHashMap<>();
    private long windowStartNanos;
    private int windowCount;

    /** True if the sentence should be logged now; {@code nowNanos} is monotonic. */
    synchronized boolean shouldLog(String host, String message, long nowNanos) {
        Key key = new Key(host, message);
        Long last = lastLoggedNanos.get(key);
        if (last != null && nowNanos - last < WINDOW_NANOS) {
            return false;
        }
        if (windowCount == 0 || nowNanos - windowStartNanos >= WINDOW_NANOS) {
            windowStartNanos = nowNanos;
            windowCount = 0;
        }
        if (windowCount >= MAX_PER_MINUTE) {
            return false;
        }
        windowCount++;
        lastLoggedNanos.remove(key);
        lastLoggedNanos.put(key, nowNanos);
        if (lastLoggedNanos.size() > MAX_ENTRIES) {
            Iterator<Key> oldest = lastLoggedNanos.keySet().iterator();
            oldest.next();
            oldest.remove();
        }
        return true;
    }
}
