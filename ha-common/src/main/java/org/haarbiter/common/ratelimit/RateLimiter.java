package org.haarbiter.common.ratelimit;

/**
 * Limits the requests per address or certificate identity to a burst and a sustained rate per second. Tracks a bounded
 * number of senders and evicts the least recently active. Thread-safe.
 *
 * <p>Bucket4j and Caffeine are not used, because every agent runs this code beside a database, which needs the memory.
 * With the agent's JVM flags on JDK 17, a test program with Bucket4j 8.14 buckets in a Caffeine 3.2 cache loaded 140
 * more classes than with this class. It needed 2.6 MB more resident memory with a CDS archive (10 GB for 4,000 agents),
 * and 4.2 MB more without one.
 */
public final class RateLimiter {
    private static final int MAX_SENDERS = 10_000;
    private static final double NANOS_PER_SECOND = 1e9;

    /** The token bucket of one sender. Thread-safe. */
    public static final class TokenBucket {
        private final int burst;
        private final int perSecond;
        private double tokens;
        private long refilledNanos;

        public TokenBucket(int burst, int perSecond, long nowNanos) {
            this.burst = burst;
            this.perSecond = perSecond;
            this.tokens = burst;
            this.refilledNanos = nowNanos;
        }

        /** Whether the request is admitted. A heavy request may overdraw the bucket, which delays later ones. */
        public synchronized boolean tryAcquire(int weight, long nowNanos) {
            long elapsed = Math.max(0, nowNanos - refilledNanos);
            tokens = Math.min(burst, tokens + elapsed / NANOS_PER_SECOND * perSecond);
            refilledNanos += elapsed;
            if (tokens < 1) {
                return false;
            }
            tokens -= weight;
            return true;
        }
    }

    private final int burst;
    private final int perSecond;
    private final LruMap<String, TokenBucket> buckets = new LruMap<>(MAX_SENDERS);

    /** Creates a limiter; {@code burst} and {@code perSecond} are 1 or more. */
    public RateLimiter(int burst, int perSecond) {
        this.burst = burst;
        this.perSecond = perSecond;
    }

    /** Counts a request from this address; returns false if it exceeds the limit. {@code nowNanos} is monotonic. */
    public boolean tryAcquire(String address, long nowNanos) {
        return buckets.getOrCreate(address, () -> new TokenBucket(burst, perSecond, nowNanos))
                .tryAcquire(1, nowNanos);
    }
}
