package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;

/**
 * Limits one sender's frame rate and number of pending messages. A sender over the limit is not disconnected, because
 * it would reconnect immediately and a handshake costs more than a heartbeat. Instead its excess frames are dropped and
 * reading is paused briefly. Thread-safe.
 */
final class InboundThrottle {
    /** A frame costs one extra token per this many bytes. */
    private static final int BYTES_PER_TOKEN = 16 << 10;

    /**
     * A frame costs one extra token per this many ranges in its positions, because ranges are parsed and compared
     * individually.
     */
    private static final int RANGES_PER_TOKEN = 100;

    /** The maximum number of pending messages. An attacker's messages may occupy up to a megabyte each. */
    private static final int MAX_PENDING = 16;

    private static final int PAUSE_MILLIS = 200;

    private final RateLimiter.TokenBucket bucket;
    private final Ticker ticker;
    private final AtomicInteger pending = new AtomicInteger();

    InboundThrottle(LinkSettings settings, Ticker ticker) {
        this.bucket = new RateLimiter.TokenBucket(settings.frameBurst(), settings.framesPerSecond(), ticker.nanos());
        this.ticker = ticker;
    }

    /**
     * Whether a frame should be parsed.
     *
     * @param onPause runs when reading from the sender's connection is paused
     */
    boolean admit(int bytes, Channel channel, Runnable onPause) {
        if (bucket.tryAcquire(1 + bytes / BYTES_PER_TOKEN, ticker.nanos())) {
            return true;
        }
        if (channel.config().isAutoRead()) {
            onPause.run();
            channel.config().setAutoRead(false);
            var _ = channel.eventLoop()
                    .schedule(() -> channel.config().setAutoRead(true), PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
        return false;
    }

    /** Charges the sender for the ranges in the positions of a frame that was read. */
    void chargeRanges(int ranges) {
        if (ranges >= RANGES_PER_TOKEN) {
            boolean _ = bucket.tryAcquire(ranges / RANGES_PER_TOKEN, ticker.nanos());
        }
    }

    /**
     * Counts a message as pending until {@link #onProcessed}. Returns false without counting it if too many are
     * pending.
     */
    boolean tryAddPending() {
        if (pending.incrementAndGet() <= MAX_PENDING) {
            return true;
        }
        onProcessed();
        return false;
    }

    void onProcessed() {
        pending.decrementAndGet();
    }
}
