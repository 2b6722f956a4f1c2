package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.EventLoop;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.EncoderException;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.RejectedExecutionException;
import javax.net.ssl.SSLException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.protocol.LinkFrame;
import org.jspecify.annotations.Nullable;

/** Helpers that both ends of the link share. */
final class Frames {
    /**
     * The limits of the write buffer. They are small, so that a slow reader is noticed soon. It then gets the newest
     * message next, not hundreds of old ones.
     */
    static final WriteBufferWaterMark WATER_MARK = new WriteBufferWaterMark(8 << 10, 32 << 10);
    /** The size of the kernel's send buffer, in bytes. It is small too, so that a slow reader is noticed soon. */
    static final int SEND_BUFFER_BYTES = 128 << 10;

    private Frames() {}

    static void configure(Channel channel) {
        channel.config().setOption(ChannelOption.TCP_NODELAY, true);
        channel.config().setOption(ChannelOption.SO_KEEPALIVE, true);
        channel.config().setOption(ChannelOption.SO_SNDBUF, SEND_BUFFER_BYTES);
        channel.config().setWriteBufferWaterMark(WATER_MARK);
    }

    static void addCodec(ChannelPipeline pipeline, int maxBytes, FrameDecoder.FrameFilter filter) {
        pipeline.addLast(new FrameDecoder(maxBytes, filter), FrameEncoder.INSTANCE);
    }

    /** Writes and flushes; a write that fails goes to {@code exceptionCaught}, which closes the connection. */
    static void send(Channel channel, LinkFrame frame) {
        var _ = channel.writeAndFlush(frame, channel.voidPromise());
    }

    /** Runs a task on the event loop. Silently drops it if the loop is shutting down. */
    static void execute(EventLoop loop, Runnable task) {
        try {
            loop.execute(task);
        } catch (RejectedExecutionException e) {
            if (!loop.isShuttingDown()) {
                throw e;
            }
        }
    }

    /** Returns the cause of Netty's codec exceptions. */
    static Throwable unwrap(Throwable error) {
        Throwable cause = error.getCause();
        return cause != null && (error instanceof DecoderException || error instanceof EncoderException)
                ? unwrap(cause)
                : error;
    }

    /** A human-readable description of the error. */
    static String describe(Throwable error) {
        Throwable root = unwrap(error);
        if (root instanceof ClosedChannelException) {
            return "the connection was closed";
        }
        String text = ErrorText.of(root);
        if (!(root instanceof SSLException)) {
            return text;
        }
        Throwable deepest = root;
        for (Throwable cause = root.getCause(); cause != null; cause = cause.getCause()) {
            deepest = cause;
        }
        return "TLS: " + TextSanitizer.redactTlsRecord(text)
                + (text.contains(ErrorText.of(deepest)) ? "" : ": " + ErrorText.of(deepest));
    }

    /** The peer's address; null if the socket is already closed. */
    static @Nullable HostPort remoteAddress(Channel channel) {
        SocketAddress address = channel.remoteAddress();
        return address instanceof InetSocketAddress inet
                ? new HostPort(inet.getAddress().getHostAddress(), inet.getPort())
                : null;
    }
}
