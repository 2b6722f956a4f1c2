package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;

/**
 * Limits how fast one sender's frames are read, and how many of its messages may wait. A sender that exceeds the limit isn't
 * disconnected: it would come back at once, and a handshake costs more than a heartbeat. Its excess frames are dropped, and its
 * connection isn't read for a moment. For any thread.
 */
final class InboundThrottle {
    /** A frame counts as one more frame for each full block of this many bytes. */
    private static final int BYTES_PER_TOKEN = 16 << 10;

    /**
     * A frame counts as one more frame for each full block of this many ranges in its positions. Ranges are read and compared one by
     * one.
     */
    private static final int RANGES_PER_TOKEN = 100;

    /** The most messages that may wait. An attacker's messages may take up to a megabyte each. */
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
     * True if a frame is to be read.
     *
     * @param onPause runs when reading of the sender's connection is paused
     */
    boolean admit(int bytes, Channel channel, Runnable onPause) {
        if (bucket.tryAcquire(1 + bytes / BYTES_PER_TOKEN, ticker.nanos())) {
            return true;
        }
        if (channel.config().isAutoRead()) {
            onPause.run();
            channel.config().setAutoRead(false);
            var unused = channel.eventLoop()
                    .schedule(() -> channel.config().setAutoRead(true), PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
        return false;
    }

    /** Charges the sender for the ranges in the positions of a frame that was read. */
    void chargeRanges(int ranges) {
        if (ranges >= RANGES_PER_TOKEN) {
            boolean unused = bucket.tryAcquire(ranges / RANGES_PER_TOKEN, ticker.nanos());
        }
    }

    /** Counts one more message as waiting, until {@link #onProcessed}; false, and counts nothing, if too many wait. */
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
