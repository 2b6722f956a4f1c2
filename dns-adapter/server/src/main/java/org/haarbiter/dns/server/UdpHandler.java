package org.haarbiter.dns.server;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.DatagramPacket;
import java.io.IOException;
import java.net.InetSocketAddress;
import org.haarbiter.common.model.text.ErrorText;

/** Handles UDP queries on one thread. Responses to a batch of datagrams are flushed together. */
final class UdpHandler extends ChannelInboundHandlerAdapter {

    /** The maximum query size. No real query is this long; a longer packet is truncated and treated as malformed. */
    static final int MAX_QUERY_BYTES = 1_500;

    private final ServerContext server;
    private final QueryResponder responder;
    private final byte[] query = new byte[MAX_QUERY_BYTES];
    private final byte[] response = new byte[QueryResponder.MAX_BYTES];
    private boolean inBatch;

    UdpHandler(ServerContext server) {
        this.server = server;
        this.responder = server.newResponder();
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        DatagramPacket packet = (DatagramPacket) message;
        try {
            if (!inBatch) {
                inBatch = true;
                server.refresh(responder);
            }
            respond(context, packet.content(), packet.sender());
        } finally {
            packet.release();
        }
    }

    private void respond(ChannelHandlerContext context, ByteBuf content, InetSocketAddress client) {
        server.metrics().udpQueries.increment();
        int bytes = Math.min(content.readableBytes(), MAX_QUERY_BYTES);
        content.getBytes(content.readerIndex(), query, 0, bytes);
        byte[] address = client.getAddress().getAddress();
        if (client.getPort() == 0) {
            server.metrics().unanswerable.increment(); // port 0 is spoofed and cannot be replied to
            return;
        }
        int length = responder.respond(query, bytes, Cidr.high(address), Cidr.low(address), false, response);
        if (length > 0) {
            send(context, client, response, length);
        }
    }

    private void send(ChannelHandlerContext context, InetSocketAddress client, byte[] bytes, int length) {
        if (!context.channel().isWritable()) {
            // Both the kernel buffer and the channel buffer are full; the client will retry.
            server.metrics().overloadDropped.increment();
            return;
        }
        ByteBuf buffer = context.alloc().directBuffer(length, length).writeBytes(bytes, 0, length);
        context.write(new DatagramPacket(buffer, client), context.voidPromise());
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) {
        inBatch = false;
        context.flush();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
        // Keep the socket open: one unreachable client must not affect the others.
        if (error instanceof IOException) {
            server.metrics().sendFailures.increment();
            server.warnings()
                    .warn(
                            DnsWarningLog.Kind.SEND_FAILURE,
                            () -> "UDP at " + context.channel().localAddress() + ": " + ErrorText.of(error));
        } else {
            server.metrics().internalErrors.increment();
            server.warnings().internalError("UDP at " + context.channel().localAddress(), error);
        }
    }
}
