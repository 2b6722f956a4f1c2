package org.haarbiter.master.endpoints;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.HttpClientCodec;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpStatusClass;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.ScheduledFuture;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import javax.net.ssl.SSLParameters;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointReport.ClusterView;
import org.jspecify.annotations.Nullable;

/**
 * One health check of one endpoint. It connects, exchanges data as the check requires, closes the connection, and only
 * then reports the outcome, exactly once. It follows no redirects. Confined to its event loop.
 */
final class EndpointProbe {
    private static final int MAX_HEADER_BYTES = 16 * 1024;
    private static final int MAX_LINE_BYTES = 4 * 1024;
    private static final int MAX_DETAIL_LENGTH = 160;
    private static final int CLOSE_NOTIFY_MILLIS = 100;
    private static final String TAIL = "tail";
    private static final int HTTP_PORT = 80;
    private static final int HTTPS_PORT = 443;

    /** The result of a check. */
    enum Result {
        /** The endpoint responded as expected. */
        SUCCESS,
        /** The endpoint did not respond as expected. */
        FAILURE,
        /** This master could not run the check, so the endpoint's health is unknown. */
        UNKNOWN
    }

    /** The result of a check, with details for operators, and what the endpoint reports about its cluster. */
    record Outcome(Result result, String detail, ClusterView cluster) {
        static Outcome success(String detail, ClusterView cluster) {
            return new Outcome(Result.SUCCESS, detail, cluster);
        }

        static Outcome failure(String detail) {
            return new Outcome(Result.FAILURE, detail, ClusterView.NONE);
        }
    }

    private final EventLoop loop;
    private final TlsClientContexts tls;
    private final Ticker ticker;
    private final String address;
    private final EndpointCheck check;
    private final Consumer<Outcome> onDone;

    private String step = "connecting";
    private long deadlineNanos;
    private boolean finished;
    private @Nullable Channel channel;
    private @Nullable ScheduledFuture<?> timeoutTask;

    /**
     * Prepares the check.
     *
     * @param onDone receives the outcome; called once, on the loop, after the connection is closed
     */
    EndpointProbe(
            EventLoop loop,
            TlsClientContexts tls,
            Ticker ticker,
            String address,
            EndpointCheck check,
            Consumer<Outcome> onDone) {
        this.loop = loop;
        this.tls = tls;
        this.ticker = ticker;
        this.address = address;
        this.check = check;
        this.onDone = onDone;
    }

    /**
     * Starts the check. Called once, on the loop.
     *
     * @throws IllegalStateException if TLS is unavailable on this master; no connection is opened then
     */
    void start() {
        SslContext context = check.usesTls() ? tls.context(check.verifyCertificate()) : null;
        deadlineNanos = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(check.timeoutMillis());
        timeoutTask = loop.schedule(this::onTimeout, check.timeoutMillis(), TimeUnit.MILLISECONDS);
        ChannelFuture connecting = new Bootstrap()
                .group(loop)
                .channel(NioSocketChannel.class)
                .option(ChannelOption.TCP_NODELAY, true)
                // timeoutTask covers all steps together.
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, 0)
                .handler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel socket) {
                        initPipeline(socket, context);
                    }
                })
                .connect(new InetSocketAddress(address, check.port()));
        channel = connecting.channel();
        connecting.addListener(connected -> {
            if (!connected.isSuccess()) {
                onFailure(connected.cause());
            } else if (check.kind() == CheckKind.TCP) {
                finish(Result.SUCCESS, "connected");
            } else if (!check.usesTls()) {
                sendRequest(connecting.channel());
            } else {
                step = "TLS handshake";
            }
        });
    }

    private void initPipeline(SocketChannel socket, @Nullable SslContext context) {
        if (context != null) {
            SslHandler handler = newSslHandler(socket, context);
            socket.pipeline().addLast(handler);
            handler.handshakeFuture().addListener(handshake -> {
                if (!handshake.isSuccess()) {
                    onFailure(handshake.cause());
                } else if (check.kind() == CheckKind.TLS) {
                    finish(Result.SUCCESS, handler.engine().getSession().getProtocol() + " handshake done");
                } else {
                    sendRequest(socket);
                }
            });
        }
        if (check.kind().isHttp()) {
            socket.pipeline()
                    .addLast(new HttpClientCodec(
                            new HttpDecoderConfig()
                                    .setMaxInitialLineLength(MAX_LINE_BYTES)
                                    .setMaxHeaderSize(MAX_HEADER_BYTES),
                            false,
                            false))
                    .addLast(new ResponseHandler());
        }
        socket.pipeline().addLast(TAIL, new TailHandler());
    }

    private SslHandler newSslHandler(SocketChannel socket, SslContext context) {
        SslHandler handler =
                context.newHandler(socket.alloc(), check.host().isEmpty() ? address : check.host(), check.port());
        SSLParameters parameters = handler.engine().getSSLParameters();
        // Host name verification is meaningless without a trusted CA.
        parameters.setEndpointIdentificationAlgorithm(check.verifyCertificate() ? "HTTPS" : "");
        if (check.kind() == CheckKind.GRPC) {
            parameters.setApplicationProtocols(new String[] {"h2"});
        }
        handler.engine().setSSLParameters(parameters);
        // timeoutTask covers all steps together. Do not wait long for close_notify.
        handler.setHandshakeTimeoutMillis(0);
        handler.setCloseNotifyFlushTimeoutMillis(CLOSE_NOTIFY_MILLIS);
        return handler;
    }

    private void sendRequest(Channel connection) {
        if (check.kind().isProtocol()) {
            step = "waiting for a " + check.kind().label() + " response";
            if (!finished) {
                for (ChannelHandler handler : ProtocolCheck.handlers(check, hostHeader(), this::finish)) {
                    connection.pipeline().addBefore(TAIL, null, handler);
                }
            }
            return;
        }
        step = "waiting for a response to GET " + check.path();
        DefaultFullHttpRequest request =
                new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, check.path(), Unpooled.EMPTY_BUFFER);
        request.headers()
                .set(HttpHeaderNames.HOST, hostHeader())
                .set(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)
                .set(HttpHeaderNames.ACCEPT, "*/*")
                .set(HttpHeaderNames.USER_AGENT, "ha-arbiter-check");
        connection.writeAndFlush(request).addListener(sent -> {
            if (!sent.isSuccess()) {
                onFailure(sent.cause());
            }
        });
    }

    private String hostHeader() {
        String literal = address.indexOf(':') < 0 ? address : "[" + address + "]";
        String host = check.host().isEmpty() ? literal : check.host();
        int defaultPort = check.usesTls() ? HTTPS_PORT : HTTP_PORT;
        return check.port() == defaultPort ? host : host + ":" + check.port();
    }

    /** Cancels the check immediately, with an unknown result. Called on the loop. */
    void cancel() {
        finish(Result.UNKNOWN, "cancelled, " + step);
    }

    private void onTimeout() {
        long overrunNanos = ticker.nanos() - deadlineNanos;
        if (overrunNanos > TimeUnit.MILLISECONDS.toNanos(check.timeoutMillis()) / 2) {
            // The timer fired late, so this master may have stalled rather than the endpoint.
            finish(Result.UNKNOWN, "this master stalled while " + step);
        } else {
            finish(Result.FAILURE, "timed out after " + check.timeoutMillis() + " ms, " + step);
        }
    }

    private void onFailure(@Nullable Throwable cause) {
        Throwable root = cause;
        while (root != null && root.getCause() != null) {
            root = root.getCause();
        }
        String text = ErrorText.of(root);
        // Local resource exhaustion must not count against the endpoint.
        boolean localFailure = root instanceof BindException || text.contains("Too many open files");
        finish(localFailure ? Result.UNKNOWN : Result.FAILURE, step + ": " + text);
    }

    private void finish(Result result, String detail) {
        finish(new Outcome(result, detail, ClusterView.NONE));
    }

    private void finish(Outcome raw) {
        if (finished) {
            return;
        }
        finished = true;
        if (timeoutTask != null) {
            timeoutTask.cancel(false);
        }
        String cleaned = raw.detail().strip().replaceAll("[\\p{Cc}\\p{Cf}]+", " ");
        Outcome outcome = new Outcome(
                raw.result(),
                cleaned.length() <= MAX_DETAIL_LENGTH ? cleaned : cleaned.substring(0, MAX_DETAIL_LENGTH - 3) + "...",
                raw.cluster());
        Channel openChannel = channel;
        if (openChannel == null) {
            onDone.accept(outcome);
        } else {
            openChannel.close().addListener(closed -> onDone.accept(outcome));
        }
    }

    /** Reads the HTTP response. */
    private final class ResponseHandler extends SimpleChannelInboundHandler<HttpObject> {
        private final byte[] expected = check.expectedBody().getBytes(StandardCharsets.UTF_8);
        private final ByteBuf body = Unpooled.buffer(0, EndpointCheck.BODY_LIMIT_BYTES);
        private int status;
        private int bodyBytes;
        private boolean informational;

        @Override
        protected void channelRead0(ChannelHandlerContext context, HttpObject message) {
            if (!message.decoderResult().isSuccess()) {
                step = "reading the response to GET " + check.path() + ", which is not valid HTTP";
                onFailure(message.decoderResult().cause());
                return;
            }
            if (message instanceof HttpResponse response) {
                onResponse(response);
            }
            if (!finished && !informational && message instanceof HttpContent content) {
                onContent(content);
            }
            informational &= !(message instanceof LastHttpContent);
        }

        private void onResponse(HttpResponse response) {
            status = response.status().code();
            informational = response.status().codeClass() == HttpStatusClass.INFORMATIONAL && status != 101;
            boolean statusMatches =
                    check.expectedStatus() == 0 ? status >= 200 && status <= 399 : status == check.expectedStatus();
            if (!informational && !statusMatches) {
                finish(
                        Result.FAILURE,
                        "returned status " + status + " (expected "
                                + (check.expectedStatus() == 0 ? "200 to 399" : check.expectedStatus()) + ")");
            }
            step = "reading the body of a response with status " + status;
        }

        private void onContent(HttpContent content) {
            ByteBuf chunk = content.content();
            bodyBytes += chunk.readableBytes();
            if (expected.length > 0) {
                body.writeBytes(chunk, Math.min(chunk.readableBytes(), body.maxWritableBytes()));
                if (containsExpected()) {
                    finish(Result.SUCCESS, "returned status " + status + " and the expected body");
                    return;
                }
            }
            if (bodyBytes >= EndpointCheck.BODY_LIMIT_BYTES || content instanceof LastHttpContent) {
                finish(
                        expected.length == 0 ? Result.SUCCESS : Result.FAILURE,
                        "returned status " + status
                                + (expected.length == 0
                                        ? ""
                                        : String.format(
                                                Locale.ROOT,
                                                ", without '%s' in the %sbody",
                                                check.expectedBody(),
                                                bodyBytes >= EndpointCheck.BODY_LIMIT_BYTES
                                                        ? "first " + EndpointCheck.BODY_LIMIT_BYTES + " bytes of the "
                                                        : "")));
            }
        }

        private boolean containsExpected() {
            return body.toString(StandardCharsets.ISO_8859_1)
                    .contains(new String(expected, StandardCharsets.ISO_8859_1));
        }

        @Override
        public void handlerRemoved(ChannelHandlerContext context) {
            body.release();
        }
    }

    /** The last handler, for events that no other handler has consumed. */
    private final class TailHandler extends ChannelInboundHandlerAdapter {
        @Override
        public void channelInactive(ChannelHandlerContext context) {
            finish(Result.FAILURE, "closed by the endpoint, " + step);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            onFailure(cause);
        }
    }
}
