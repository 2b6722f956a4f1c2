package org.haarbiter.dns.server;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * Handles one TCP connection (RFC 7766), which carries any number of length-prefixed queries. Stops reading from a
 * client that does not read its responses, and closes an idle connection.
 */
final class TcpHandler extends SimpleChannelInboundHandler<ByteBuf> {

    /** The maximum query size. Even a query with all options is shorter; a longer one closes the connection. */
    static final int MAX_QUERY_BYTES = 4_096;

    /** Reading pauses while more response bytes than this are waiting for the kernel. */
    static final WriteBufferWaterMark WATER_MARK = new WriteBufferWaterMark(1_024, 2_048);

    private static final long MAX_UNREAD_BYTES = 8 << 20;

    /** Netty's memory overhead per queued response. */
    private static final int ANSWER_OVERHEAD_BYTES = 256;

    private final ServerContext server;
    private final Ticker ticker;
    private final QueryResponder responder;
    private final InetSocketAddress client;
    private final byte[] query = new byte[MAX_QUERY_BYTES];
    private final byte[] response;
    private long lastActivityNanos;
    private long unreadBytes;
    private @Nullable ScheduledFuture<?> idleTimer;

    /**
     * Creates the handler of one connection.
     *
     * @param responder the responder of the connection's thread
     * @param response the response buffer of the connection's thread
     */
    TcpHandler(
            ServerContext server, Ticker ticker, QueryResponder responder, byte[] response, InetSocketAddress client) {
        super(ByteBuf.class);
        this.server = server;
        this.ticker = ticker;
        this.responder = responder;
        this.response = response;
        this.client = client;
    }

    @Override
    public void channelActive(ChannelHandlerContext context) {
        lastActivityNanos = ticker.nanos();
        closeWhenIdle(context, server.settings().tcp().idleTimeoutMillis());
        context.fireChannelActive();
    }

    /**
     * Closes the connection once it is idle. Idle time counts from the last complete query, so a client that trickles
     * bytes also times out.
     */
    private void closeWhenIdle(ChannelHandlerContext context, long delayMillis) {
        idleTimer = context.executor()
                .schedule(
                        () -> {
                            long remainingMillis = server.settings().tcp().idleTimeoutMillis()
                                    - TimeUnit.NANOSECONDS.toMillis(ticker.nanos() - lastActivityNanos);
                            if (remainingMillis > 0) {
                                closeWhenIdle(context, remainingMillis);
                            } else {
                                context.close();
                            }
                        },
                        delayMillis,
                        TimeUnit.MILLISECONDS);
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, ByteBuf message) {
        if (!context.channel().isActive()) {
            return; // received together with the query that caused the close
        }
        lastActivityNanos = ticker.nanos();
        server.metrics().tcpQueries.increment();
        server.refresh(responder);
        int bytes = message.readableBytes();
        message.readBytes(query, 0, bytes);
        byte[] address = client.getAddress().getAddress();
        int length = responder.respond(query, bytes, Cidr.high(address), Cidr.low(address), true, response);
        if (length > 0) {
            context.write(frame(context, response, length));
            countUnread(context, length);
        } else {
            context.close(); // the peer is not a DNS client
        }
    }

    /**
     * Counts unread responses against a limit shared by all connections. Queries that were already read are answered
     * even above the high water mark.
     */
    private void countUnread(ChannelHandlerContext context, int bytes) {
        if (!context.channel().isWritable()) {
            context.flush();
        }
        if (context.channel().isWritable()) {
            return;
        }
        unreadBytes += bytes + ANSWER_OVERHEAD_BYTES;
        if (server.unreadBytes().addAndGet(bytes + ANSWER_OVERHEAD_BYTES) > MAX_UNREAD_BYTES) {
            server.metrics().sendFailures.increment();
            server.warnings()
                    .warn(
                            DnsWarningLog.Kind.SEND_FAILURE,
                            () -> client + " sends queries without reading the responses; closed");
            context.close();
            releaseUnread();
        }
    }

    private void releaseUnread() {
        server.unreadBytes().addAndGet(-unreadBytes);
        unreadBytes = 0;
    }

    private static ByteBuf frame(ChannelHandlerContext context, byte[] bytes, int length) {
        return context.alloc()
                .directBuffer(2 + length, 2 + length)
                .writeShort(length)
                .writeBytes(bytes, 0, length);
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        context.flush();
        context.channel().config().setAutoRead(context.channel().isWritable());
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        if (context.channel().isWritable()) {
            releaseUnread();
        }
        context.channel().config().setAutoRead(context.channel().isWritable());
        context.fireChannelWritabilityChanged();
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        releaseUnread();
        ScheduledFuture<?> timer = idleTimer;
        if (timer != null) {
            timer.cancel(false);
        }
        context.fireChannelInactive();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
        if (error instanceof TooLongFrameException) {
            server.metrics().malformed.increment();
            server.warnings()
                    .warn(
                            DnsWarningLog.Kind.MALFORMED,
                            () -> "TCP query from " + client + " with more than " + MAX_QUERY_BYTES + " bytes; closed");
        } else if (!(error instanceof IOException)) {
            server.metrics().internalErrors.increment();
            server.warnings().internalError("TCP connection from " + client, error);
        }
        context.close();
    }
}
