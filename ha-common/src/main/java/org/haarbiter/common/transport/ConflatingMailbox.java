package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import org.haarbiter.common.protocol.LinkFrame;
import org.jspecify.annotations.Nullable;

/**
 * A mailbox for one message, in which a new message replaces the pending one. Heartbeats and responses are
 * self-contained, so dropping an older one is harmless, and a peer that does not read cannot exhaust memory.
 *
 * <p>While a message is pending, either a flush is scheduled on the event loop or the channel is not writable. The
 * handler that sees it become writable calls {@link #flush}.
 */
final class ConflatingMailbox<T> {
    private final AtomicReference<@Nullable T> pending = new AtomicReference<>();
    private final Function<T, @Nullable LinkFrame> encoder;

    /**
     * Creates an empty mailbox. {@code encoder} runs on the event loop and returns null for a message that is too stale
     * to send.
     */
    ConflatingMailbox(Function<T, @Nullable LinkFrame> encoder) {
        this.encoder = encoder;
    }

    /**
     * Stores the message. Returns true if none was pending; the caller must then schedule a {@link #flush}.
     * Thread-safe.
     */
    boolean put(T message) {
        return pending.getAndSet(message) == null;
    }

    /** Sends the pending message if the channel is writable. Call on the channel's event loop. */
    void flush(Channel channel) {
        if (!channel.isWritable()) {
            return;
        }
        T message = pending.getAndSet(null);
        LinkFrame frame = message == null ? null : encoder.apply(message);
        if (frame != null) {
            Frames.send(channel, frame);
        }
    }
}
