package org.haarbiter.link;

import io.netty.channel.Channel;
import java.util.concurrent.TimeUnit;
import org.haarbiter.time.Ticker;

/**
 * Limits how fast each sender's frames are read. A sender that exceeds the limit isn't disconnected: it would come back at once, and
 * a handshake costs more than a heartbeat. Its excess frames are dropped, and its connection isn't read for a moment. For any
 * thread.
 */
final class Pace {
    /** A frame counts as one more frame for each full block of this many bytes. */
    private static final int HEAVY_BYTES = 16 << 10;

    /**
     * A frame counts as one more frame for each full block of this many ranges in its positions. Ranges are read and compared one by
     * one.
     */
    private static final int HEAVY_RANGES = 100;

    private static final int PAUSE_MILLIS = 200;

    private final RequestRate rate;
    private final Ticker ticker;

    Pace(LinkSettings settings, Ticker ticker) {
        this.rate = new RequestRate(settings.framesAtOnce(), settings.framesPerSecond());
        this.ticker = ticker;
    }

    /**
     * True if a frame is to be read.
     *
     * @param who the sender, with {@code equals}
     * @param slowed runs when reading of the sender's connection is paused
     */
    boolean admits(Object who, int bytes, Channel channel, Runnable slowed) {
        if (rate.take(who, 1 + bytes / HEAVY_BYTES, ticker.nanos())) {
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
    void count(Object who, int ranges) {
        if (ranges >= HEAVY_RANGES) {
            boolean unused = rate.take(who, ranges / HEAVY_RANGES, ticker.nanos());
        }
    }
}
