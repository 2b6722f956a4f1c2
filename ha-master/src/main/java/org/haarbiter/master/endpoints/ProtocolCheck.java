package org.haarbiter.master.endpoints;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.SimpleChannelInboundHandler;
import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;
import org.jspecify.annotations.Nullable;

/** One request in a server's own protocol, and the meaning of its response, which is untrusted. */
abstract class ProtocolCheck {
    /** Returns the request. */
    abstract ByteBuf request();

    /**
     * Evaluates the response. Called again with all bytes whenever more have arrived, so an incomplete response must be
     * cheap to recognize.
     *
     * @return null if the response is incomplete
     * @throws IndexOutOfBoundsException if a field extends beyond the end of its message
     */
    abstract @Nullable Outcome evaluate(ByteBuf received);

    /**
     * Returns the handlers for a protocol check. They send the request when they are added, in this order, to a
     * connected channel. They pass at most {@link EndpointCheck#BODY_LIMIT_BYTES} to a decoder.
     *
     * @param authority the server's name and port, for gRPC
     * @param onOutcome may be called repeatedly; the first outcome counts
     */
    static List<ChannelHandler> handlers(EndpointCheck check, String authority, Consumer<Outcome> onOutcome) {
        ChannelHandler limit = new ResponseLimit(onOutcome);
        return switch (check.kind()) {
            case ZOOKEEPER -> List.of(limit, new Exchange(new ZooKeeperCheck(), onOutcome));
            case KAFKA -> List.of(limit, new Exchange(KafkaCheck.broker(), onOutcome));
            case KAFKA_CONTROLLER -> List.of(limit, new Exchange(KafkaCheck.controller(), onOutcome));
            case ROCKETMQ_NAMESERVER -> List.of(limit, new Exchange(RocketMqCheck.nameServer(), onOutcome));
            case ROCKETMQ_BROKER -> List.of(limit, new Exchange(RocketMqCheck.broker(), onOutcome));
            case ROCKETMQ_CONTROLLER -> List.of(limit, new Exchange(RocketMqCheck.controller(), onOutcome));
            case GRPC -> List.of(limit, GrpcCheck.newCodec(), new GrpcCheck(check, authority, onOutcome));
            case TCP, TLS, HTTP, HTTPS -> throw new IllegalArgumentException(check.kind() + " is not a protocol check");
        };
    }

    /** Passes on the bytes up to the limit, which may suffice for an outcome, and fails the check if there are more. */
    private static final class ResponseLimit extends ChannelInboundHandlerAdapter {
        private final Consumer<Outcome> onOutcome;
        private int remainingBytes = EndpointCheck.BODY_LIMIT_BYTES;

        ResponseLimit(Consumer<Outcome> onOutcome) {
            this.onOutcome = onOutcome;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            ByteBuf chunk = (ByteBuf) message;
            boolean exceeded = chunk.readableBytes() > remainingBytes;
            int length = Math.min(chunk.readableBytes(), remainingBytes);
            remainingBytes -= length;
            context.fireChannelRead(chunk.writerIndex(chunk.readerIndex() + length));
            if (exceeded) {
                onOutcome.accept(
                        Outcome.failure("the response is longer than " + EndpointCheck.BODY_LIMIT_BYTES + " bytes"));
            }
        }
    }

    private static final class Exchange extends SimpleChannelInboundHandler<ByteBuf> {
        private final ProtocolCheck protocol;
        private final Consumer<Outcome> onOutcome;
        private final ByteBuf received = Unpooled.buffer(0, EndpointCheck.BODY_LIMIT_BYTES);
        private boolean done;

        Exchange(ProtocolCheck protocol, Consumer<Outcome> onOutcome) {
            this.protocol = protocol;
            this.onOutcome = onOutcome;
        }

        @Override
        public void handlerAdded(ChannelHandlerContext context) {
            context.writeAndFlush(protocol.request()).addListener(ChannelFutureListener.FIRE_EXCEPTION_ON_FAILURE);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, ByteBuf chunk) {
            if (done) {
                return;
            }
            received.writeBytes(chunk);
            Outcome outcome;
            try {
                outcome = protocol.evaluate(received.slice());
            } catch (IndexOutOfBoundsException e) {
                outcome = Outcome.failure("malformed response: a field extends beyond its end");
            }
            if (outcome != null) {
                done = true;
                onOutcome.accept(outcome);
            }
        }

        @Override
        public void handlerRemoved(ChannelHandlerContext context) {
            received.release();
        }
    }
}
