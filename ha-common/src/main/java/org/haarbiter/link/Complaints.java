package org.haarbiter.link;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Keeps peers that fail again and again from filling the log. The same sentence about the same host is due once a minute, and
 * {@link #MOST_A_MINUTE} in all. Bounded. For any thread.
 */
final class Complaints {
    private static final long QUIET_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final int MAX = 1000;

    /** The most sentences a minute for all hosts together, since one peer may have many addresses. */
    static final int MOST_A_MINUTE = 60;

    private record Complaint(String host, String sentence) {}

    private final Map<Complaint, Long> told = new LinkedHashMap<>();
    private long minuteNanos;
    private int ofMinute;

    /** True if the sentence should be logged now; {@code nowNanos} is monotonic. */
    synchronized boolean due(String host, String sentence, long nowNanos) {
        Complaint complaint = new Complaint(host, sentence);
        Long last = told.get(complaint);
        if (last != null && nowNanos - last < QUIET_NANOS) {
            return false;
        }
        if (ofMinute == 0 || nowNanos - minuteNanos >= QUIET_NANOS) {
            minuteNanos = nowNanos;
            ofMinute = 0;
        }
        if (ofMinute >= MOST_A_MINUTE) {
            return false;
        }
        ofMinute++;
        told.remove(complaint);
        told.put(complaint, nowNanos);
        if (told.size() > MAX) {
            Iterator<Complaint> oldest = told.keySet().iterator();
            oldest.next();
            oldest.remove();
        }
        return true;
    }
}
