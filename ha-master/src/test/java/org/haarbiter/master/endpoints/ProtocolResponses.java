package org.haarbiter.master.endpoints;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2FrameStreamException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;

/** Builds responses to protocol checks, and passes them through the handlers that a master uses. */
final class ProtocolResponses {
    static final Outcome INCOMPLETE = Outcome.failure("incomplete");

    private ProtocolResponses() {}

    /** Returns the first outcome. Fails on any exception other than an HTTP/2 protocol error. */
    static Outcome read(CheckKind kind, byte[] response, int chunkBytes) {
        EndpointCheck check = new EndpointCheck(kind, 1, "", "", 0, "", "", false, false, 1_000, 500, 2, 3);
        List<Outcome> outcomes = new ArrayList<>();
        List<Throwable> bugs = new ArrayList<>();
        EmbeddedChannel channel = new EmbeddedChannel();
        channel.pipeline().addLast("tail", new ChannelInboundHandlerAdapter() {
            @Override
            public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
                if (cause instanceof Http2Exception || cause instanceof Http2FrameStreamException) {
                    outcomes.add(Outcome.failure(String.valueOf(cause.getMessage())));
                } else {
                    bugs.add(cause);
                }
            }
        });
        for (ChannelHandler handler : ProtocolCheck.handlers(check, "server:1", outcomes::add)) {
            channel.pipeline().addBefore("tail", null, handler);
        }
        for (int i = 0; i < response.length && outcomes.isEmpty() && channel.isOpen(); i += chunkBytes) {
            channel.writeInbound(Unpooled.wrappedBuffer(response, i, Math.min(chunkBytes, response.length - i)));
        }
        Outcome outcome = outcomes.isEmpty() ? INCOMPLETE : outcomes.get(0);
        if (!bugs.isEmpty()) {
            throw new AssertionError("a handler of " + kind + " failed", bugs.get(0));
        }
        channel.finishAndReleaseAll();
        return outcome;
    }

    /** A response of a healthy server. */
    static byte[] healthy(CheckKind kind) {
        return switch (kind) {
            case ZOOKEEPER -> zooKeeper("follower");
            case KAFKA -> kafkaMetadata(2, 1);
            case KAFKA_CONTROLLER -> kafkaQuorum(0);
            case ROCKETMQ_NAMESERVER -> rocketMq("\"code\":0", "{\"brokerAddrs\":{0:\"a\"}}");
            case ROCKETMQ_BROKER -> rocketMq("\"code\":0", "{\"table\":{\"brokerActive\":\"true\"}}");
            case ROCKETMQ_CONTROLLER ->
                rocketMq("\"code\":0,\"extFields\":{\"controllerLeaderId\":\"n1\",\"isLeader\":\"false\"}", "");
            case GRPC -> grpc("00000000020801", "0");
            case TCP, TLS, HTTP, HTTPS -> throw new IllegalArgumentException(kind.label());
        };
    }

    static byte[] zooKeeper(String mode) {
        return ascii("Zookeeper version: 3.9.6\nZxid: 0x0\nMode: " + mode + "\n");
    }

    static byte[] kafkaMetadata(int... brokers) {
        ByteBuf body = Unpooled.buffer().writeInt(0).writeInt(brokers.length);
        for (int broker : brokers) {
            body.writeInt(broker).writeShort(1).writeByte('h').writeInt(9092).writeShort(-1);
        }
        return kafka(body.writeShort(1).writeByte('c').writeInt(1).writeInt(0));
    }

    static byte[] kafkaQuorum(int error) {
        ByteBuf body =
                Unpooled.buffer().writeZero(3).writeByte(2).writeByte(19).writeBytes(ascii("__cluster_metadata"));
        return kafka(body.writeByte(2).writeInt(0).writeShort(error).writeInt(1).writeInt(7));
    }

    static byte[] kafka(ByteBuf body) {
        return ByteBufUtil.getBytes(
                Unpooled.buffer().writeInt(4 + body.readableBytes()).writeInt(1).writeBytes(body));
    }

    static byte[] rocketMq(String headerFields, String body) {
        String header = "{\"flag\":1," + headerFields + "}";
        return ByteBufUtil.getBytes(Unpooled.buffer()
                .writeInt(4 + header.length() + body.length())
                .writeInt(header.length())
                .writeBytes(ascii(header + body)));
    }

    /**
     * SETTINGS, then HEADERS with status 200, DATA and trailers on stream 3, which is the first one that Netty uses.
     */
    static byte[] grpc(String dataHex, String status) {
        ByteBuf frames = Unpooled.buffer();
        frame(frames, 4, 0, 0, new byte[0]);
        frame(frames, 1, 4, 3, new byte[] {(byte) 0x88});
        frame(frames, 0, 0, 3, HexFormat.of().parseHex(dataHex));
        frame(frames, 1, 5, 3, ascii("\0\13grpc-status" + (char) status.length() + status));
        return ByteBufUtil.getBytes(frames);
    }

    private static void frame(ByteBuf out, int type, int flags, int stream, byte[] payload) {
        out.writeMedium(payload.length)
                .writeByte(type)
                .writeByte(flags)
                .writeInt(stream)
                .writeBytes(payload);
    }

    static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }
}
