package org.haarbiter.link;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Limits the requests of each address, or of each certificate's owner: a burst, and a rate per second from then on. Remembers a
 * bounded number of senders, and first forgets the sender that was quiet longest. For any thread.
 */
public final class RequestRate {
    private static final int MOST = 10_000;
    private static final double NANOS_PER_SECOND = 1e9;

    private static final class Bucket {
        double left;
        long nanos;
    }

    private final int burst;
    private final int perSecond;
    private final Map<Object, Bucket> buckets = new LinkedHashMap<>(16, 0.75f, true);

    /** Creates a limit; {@code burst} and {@code perSecond} are 1 or more. */
    public RequestRate(int burst, int perSecond) {
        this.burst = burst;
        this.perSecond = perSecond;
    }

    /** Counts one more request of this address; false if it exceeds the limit. {@code nowNanos} is monotonic. */
    public boolean take(String address, long nowNanos) {
        return take(address, 1, nowNanos);
    }

    /**
     * Counts a request that weighs as much as several; false if it exceeds the limit.
     *
     * @param who the address or the names, with {@code equals}
     * @param weight 1 or more. If less allowance is left, the request is still taken, and more time must pass before the next
     */
    synchronized boolean take(Object who, int weight, long nowNanos) {
        Bucket bucket = buckets.get(who);
        if (bucket == null) {
            bucket = new Bucket();
            bucket.left = burst;
            bucket.nanos = nowNanos;
            buckets.put(who, bucket);
            if (buckets.size() > MOST) {
                Iterator<Bucket> oldest = buckets.values().iterator();
                oldest.next();
                oldest.remove();
            }
        }
        long elapsed = Math.max(0, nowNanos - bucket.nanos);
        bucket.left = Math.min(burst, bucket.left + elapsed / NANOS_PER_SECOND * perSecond);
        bucket.nanos += elapsed;
        if (bucket.left < 1) {
            return false;
        }
        bucket.left -= weight;
        return true;
    }
}
