package org.haarbiter.master.endpoints;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http2.DefaultHttp2DataFrame;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersFrame;
import io.netty.handler.codec.http2.Http2ChannelDuplexHandler;
import io.netty.handler.codec.http2.Http2DataFrame;
import io.netty.handler.codec.http2.Http2FrameCodec;
import io.netty.handler.codec.http2.Http2FrameCodecBuilder;
import io.netty.handler.codec.http2.Http2FrameStream;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersFrame;
import io.netty.handler.codec.http2.Http2ResetFrame;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.util.ReferenceCountUtil;
import java.util.List;
import java.util.function.Consumer;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.haarbiter.master.endpoints.EndpointProbe.Outcome;

/**
 * Calls {@code grpc.health.v1.Health/Check}, as https://grpc.io/docs/guides/health-checking describes it. Follows
 * {@link #newCodec} in the pipeline.
 */
final class GrpcCheck extends Http2ChannelDuplexHandler {
    /** A message begins with a compression flag and its length. */
    private static final int PREFIX_BYTES = 5;

    /** A real response has 7 bytes. */
    private static final int MAX_RESPONSE_BYTES = 256;

    /** The only field of both messages: the request's service, and the response's status. */
    private static final int FIELD = 1;

    private static final List<String> STATUSES = List.of("UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN");
    private static final int SERVING = 1;

    private final EndpointCheck check;
    private final String authority;
    private final Consumer<Outcome> onOutcome;
    private final ByteBuf response =
            Unpooled.wrappedBuffer(new byte[MAX_RESPONSE_BYTES]).clear();

    GrpcCheck(EndpointCheck check, String authority, Consumer<Outcome> onOutcome) {
        this.check = check;
        this.authority = authority;
        this.onOutcome = onOutcome;
    }

    /** Returns an HTTP/2 codec that closes at once, because a frozen server never ends its stream. */
    static Http2FrameCodec newCodec() {
        return Http2FrameCodecBuilder.forClient()
                .initialSettings(
                        Http2Settings.defaultSettings().pushEnabled(false).maxConcurrentStreams(0))
                .gracefulShutdownTimeoutMillis(0)
                .build();
    }

    @Override
    protected void handlerAdded0(ChannelHandlerContext context) {
        Http2Headers headers = new DefaultHttp2Headers()
                .method("POST")
                .scheme(check.tls() ? "https" : "http")
                .authority(authority)
                .path("/grpc.health.v1.Health/Check")
                .set("content-type", "application/grpc")
                .set("te", "trailers")
                .set("user-agent", "ha-arbiter-check");
        byte[] message = UnknownFieldSet.newBuilder()
                .mergeLengthDelimitedField(FIELD, ByteString.copyFromUtf8(check.service()))
                .build()
                .toByteArray();
        ByteBuf body = Unpooled.buffer().writeByte(0).writeInt(message.length).writeBytes(message);
        Http2FrameStream stream = newStream();
        context.write(new DefaultHttp2HeadersFrame(headers).stream(stream))
                .addListener(ChannelFutureListener.FIRE_EXCEPTION_ON_FAILURE);
        context.writeAndFlush(new DefaultHttp2DataFrame(body, true).stream(stream))
                .addListener(ChannelFutureListener.FIRE_EXCEPTION_ON_FAILURE);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object frame) {
        try {
            if (frame instanceof Http2HeadersFrame headers) {
                onHeaders(headers);
            } else if (frame instanceof Http2DataFrame data) {
                onData(data);
            } else if (frame instanceof Http2ResetFrame reset) {
                onOutcome.accept(Outcome.failure("reset the stream with HTTP/2 error " + reset.errorCode()));
            }
        } finally {
            ReferenceCountUtil.release(frame);
        }
    }

    private void onHeaders(Http2HeadersFrame frame) {
        CharSequence status = frame.headers().status();
        if (status != null && !"200".contentEquals(status)) {
            onOutcome.accept(Outcome.failure("returned HTTP status " + status + " (expected 200)"));
        } else if (frame.isEndStream()) {
            String code = frame.headers().get("grpc-status", "none").toString();
            onOutcome.accept(
                    switch (code) {
                        case "0" -> readResponse();
                        case "5" -> Outcome.failure("does not know the service '" + check.service() + "'");
                        case "12" -> Outcome.failure("does not implement grpc.health.v1.Health");
                        default ->
                            Outcome.failure("returned gRPC status " + code + ": "
                                    + frame.headers().get("grpc-message", "no message"));
                    });
        }
    }

    private void onData(Http2DataFrame frame) {
        if (frame.isEndStream()) {
            onOutcome.accept(Outcome.failure("malformed response: it ends without a gRPC status"));
        } else if (frame.content().readableBytes() > response.writableBytes()) {
            onOutcome.accept(Outcome.failure("the message is longer than " + MAX_RESPONSE_BYTES + " bytes"));
        } else {
            response.writeBytes(frame.content());
        }
    }

    private Outcome readResponse() {
        int length = response.readableBytes() - PREFIX_BYTES;
        if (length < 0 || response.getByte(0) != 0 || response.getInt(1) != length) {
            return Outcome.failure("malformed response: expected one uncompressed message");
        }
        List<Long> values;
        try {
            values = UnknownFieldSet.parseFrom(ByteBufUtil.getBytes(response, PREFIX_BYTES, length))
                    .getField(FIELD)
                    .getVarintList();
        } catch (InvalidProtocolBufferException e) {
            return Outcome.failure("malformed response: " + e.getMessage());
        }
        long status = values.isEmpty() ? 0 : values.getLast();
        String detail = "reports " + (status >= 0 && status < STATUSES.size() ? STATUSES.get((int) status) : status);
        return status == SERVING ? Outcome.success(detail, ClusterView.NONE) : Outcome.failure(detail);
    }
}
