package org.haarbiter.link;

/**
 * Limits the requests of each address, or of each certificate's owner: a burst, and a rate per second from then on. Remembers a
 * bounded number of senders, and first forgets the sender that was quiet longest. For any thread.
 */
public final class RequestRate {
    private static final int MOST = 10_000;
    private static final double NANOS_PER_SECOND = 1e9;

    /** The allowance of one sender. For any thread. */
    static final class Bucket {
        private final int burst;
        private final int perSecond;
        private double left;
        private long nanos;

        Bucket(int burst, int perSecond, long nowNanos) {
            this.burst = burst;
            this.perSecond = perSecond;
            this.left = burst;
            this.nanos = nowNanos;
        }

        /** True if the request may be served. A heavy one may overdraw the allowance, which later ones then wait for. */
        synchronized boolean take(int weight, long nowNanos) {
            long elapsed = Math.max(0, nowNanos - nanos);
            left = Math.min(burst, left + elapsed / NANOS_PER_SECOND * perSecond);
            nanos += elapsed;
            if (left < 1) {
                return false;
            }
            left -= weight;
            return true;
        }
    }

    private final int burst;
    private final int perSecond;
    private final LatelyUsed<String, Bucket> buckets = new LatelyUsed<>(MOST);

    /** Creates a limit; {@code burst} and {@code perSecond} are 1 or more. */
    public RequestRate(int burst, int perSecond) {
        this.burst = burst;
        this.perSecond = perSecond;
    }

    /** Counts one more request of this address; false if it exceeds the limit. {@code nowNanos} is monotonic. */
    public boolean take(String address, long nowNanos) {
        return buckets.of(address, () -> new Bucket(burst, perSecond, nowNanos)).take(1, nowNanos);
    }
}
