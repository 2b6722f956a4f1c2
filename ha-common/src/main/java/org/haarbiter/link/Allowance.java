package org.haarbiter.link;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.time.Ticker;

/**
 * Limits how fast one sender's frames are read, and how many of its messages may wait. A sender that exceeds the limit isn't
 * disconnected: it would come back at once, and a handshake costs more than a heartbeat. Its excess frames are dropped, and its
 * connection isn't read for a moment. For any thread.
 */
final class Allowance {
    /** A frame counts as one more frame for each full block of this many bytes. */
    private static final int HEAVY_BYTES = 16 << 10;

    /**
     * A frame counts as one more frame for each full block of this many ranges in its positions. Ranges are read and compared one by
     * one.
     */
    private static final int HEAVY_RANGES = 100;

    /** The most messages that may wait. An attacker's messages may take up to a megabyte each. */
    private static final int MOST_WAITING = 16;

    private static final int PAUSE_MILLIS = 200;

    private final RequestRate.Bucket bucket;
    private final Ticker ticker;
    private final AtomicInteger waiting = new AtomicInteger();

    Allowance(LinkSettings settings, Ticker ticker) {
        this.bucket = new RequestRate.Bucket(settings.framesAtOnce(), settings.framesPerSecond(), ticker.nanos());
        this.ticker = ticker;
    }

    /**
     * True if a frame is to be read.
     *
     * @param slowed runs when reading of the sender's connection is paused
     */
    boolean admits(int bytes, Channel channel, Runnable slowed) {
        if (bucket.take(1 + bytes / HEAVY_BYTES, ticker.nanos())) {
            return true;
        }
        if (channel.config().isAutoRead()) {
            slowed.run();
            channel.config().setAutoRead(false);
            var unused = channel.eventLoop()
                    .schedule(() -> channel.config().setAutoRead(true), PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        }
        return false;
    }

    /** Charges the sender for the ranges in the positions of a frame that was read. */
    void count(int ranges) {
        if (ranges >= HEAVY_RANGES) {
            boolean unused = bucket.take(ranges / HEAVY_RANGES, ticker.nanos());
        }
    }

    /** Counts one more message as waiting, until {@link #lookedAt}; false, and counts nothing, if too many wait. */
    boolean waits() {
        if (waiting.incrementAndGet() <= MOST_WAITING) {
            return true;
        }
        lookedAt();
        return false;
    }

    void lookedAt() {
        waiting.decrementAndGet();
    }
}
