package org.haarbiter.common.http;

import com.google.protobuf.ByteString;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.function.IntFunction;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.TlsAcceptor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An HTTP or HTTPS listener. Only a complete request occupies a handler thread, so a client that is idle, or slow in
 * its handshake or request, cannot starve others.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close closes the channel
public final class HttpListener implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HttpListener.class);
    private static final int MAX_CONNECTIONS = 500;
    private static final int MAX_PER_ADDRESS = 100;

    private static final int MAX_LINE_BYTES = 8 << 10;
    private static final int MAX_BODY_BYTES = 64 << 10;

    /** Applies to the handshake, and again to the first request. */
    private static final int REQUEST_TIMEOUT_MILLIS = 5_000;

    private static final int IDLE_TIMEOUT_MILLIS = 30_000;

    /** The maximum number of requests per unauthenticated connection, for example for the console's files. */
    private static final int MAX_ANONYMOUS_REQUESTS = 20;

    private static final int ANONYMOUS_IDLE_MILLIS = 1_000;

    /** Allows 10 s for the handler, plus time for delivery to a remote client. */
    private static final int RESPONSE_TIMEOUT_MILLIS = 30_000;

    /**
     * A complete request.
     *
     * @param session the connection's TLS session; null for plaintext
     * @param authenticated set once the caller is known to have a role, which allows its connection to stay open
     */
    public record Request(
            String method,
            URI uri,
            HttpHeaders headers,
            ByteString body,
            InetSocketAddress remoteAddress,
            @Nullable SSLSession session,
            AtomicBoolean authenticated) {}

    /**
     * The response to a request.
     *
     * @param headers additional headers, or overrides of the default ones
     */
    public record Reply(int status, String contentType, ByteString body, SortedMap<String, String> headers) {
        /** Creates a text response with the default headers. */
        public Reply(int status, String contentType, String body) {
            this(status, contentType, ByteString.copyFromUtf8(body), new TreeMap<>());
        }

        /** A copy with this header added. */
        public Reply with(CharSequence name, String value) {
            TreeMap<String, String> merged = new TreeMap<>(headers);
            merged.put(name.toString(), value);
            return new Reply(status, contentType, body, merged);
        }
    }

    /**
     * The load that a listener accepts. A connection or request beyond it is closed without a response.
     *
     * @param threads the maximum number of requests that are handled at once, 1 or more
     * @param queuedRequests the maximum number of requests that wait for a thread, 1 or more
     * @param queueFactory creates the queue for those requests from its capacity
     */
    public record Capacity(
            int threads,
            int queuedRequests,
            int connections,
            int connectionsPerAddress,
            IntFunction<BlockingQueue<Runnable>> queueFactory) {
        /** Creates a capacity with a standard queue. */
        public Capacity(int threads, int queuedRequests, int connections, int connectionsPerAddress) {
            this(threads, queuedRequests, connections, connectionsPerAddress, ArrayBlockingQueue::new);
        }
    }

    private final String name;
    private final @Nullable TlsContext tls;
    private final Function<Request, Reply> handler;
    private final TlsAcceptor acceptor;
    private final EventLoopGroup eventLoops;
    private final ThreadPoolExecutor executor;
    private final Channel serverChannel;

    /**
     * Starts listening.
     *
     * @param name the listener's name in logs and metrics
     * @param address the address to bind; port 0 picks a free one, see {@link #port}
     * @param tls null for plaintext
     * @param maxThreads the maximum number of concurrent requests, 1 or more. The same number may queue; further ones
     *     are rejected
     * @param handler produces the responses; may block
     * @throws IOException if the address cannot be bound
     */
    public HttpListener(
            String name,
            InetSocketAddress address,
            @Nullable TlsContext tls,
            int maxThreads,
            Function<Request, Reply> handler)
            throws IOException {
        this(name, address, tls, new Capacity(maxThreads, maxThreads, MAX_CONNECTIONS, MAX_PER_ADDRESS), handler);
    }

    /** Starts listening with an explicit capacity. The other parameters are those of the first constructor. */
    public HttpListener(
            String name,
            InetSocketAddress address,
            @Nullable TlsContext tls,
            Capacity capacity,
            Function<Request, Reply> handler)
            throws IOException {
        this.name = name;
        this.tls = tls;
        this.eventLoops = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory(name + "-net", true), NioIoHandler.newFactory());
        this.executor = new ThreadPoolExecutor(
                capacity.threads(),
                capacity.threads(),
                60,
                TimeUnit.SECONDS,
                capacity.queueFactory().apply(capacity.queuedRequests()),
                new DefaultThreadFactory(name, true));
        this.handler = handler;
        this.acceptor = new TlsAcceptor(
                name, capacity.connections(), capacity.connectionsPerAddress(), tls != null, Ticker.SYSTEM);
        executor.allowCoreThreadTimeOut(true);
        ChannelFuture bindFuture = acceptor.newBootstrap(eventLoops, this::accept)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .bind(address)
                .awaitUninterruptibly();
        this.serverChannel = bindFuture.channel();
        if (!bindFuture.isSuccess()) {
            close();
            throw new IOException(ErrorText.of(bindFuture.cause()), bindFuture.cause());
        }
    }

    /** The bound port. */
    public int port() {
        return ((InetSocketAddress) serverChannel.localAddress()).getPort();
    }

    /** The connection limits, whose rejections are exported as metrics. */
    public ConnectionLimits limits() {
        return acceptor.limits();
    }

    private void accept(Channel channel) {
        if (tls != null) {
            SSLEngine engine = tls.newServerEngine();
            // Optional, because a client may authenticate with a token instead.
            engine.setWantClientAuth(true);
            acceptor.addTls(
                    channel, new SslHandler(engine, acceptor.handshakeExecutor(channel)), REQUEST_TIMEOUT_MILLIS);
        }
        channel.pipeline()
                .addLast(
                        new HttpServerCodec(MAX_LINE_BYTES, MAX_LINE_BYTES, MAX_LINE_BYTES),
                        new HttpObjectAggregator(MAX_BODY_BYTES),
                        new RequestHandler());
    }

    private final class RequestHandler extends SimpleChannelInboundHandler<FullHttpRequest> {
        private boolean busy;
        private @Nullable ScheduledFuture<?> timeout;

        private int requestCount;

        RequestHandler() {
            super(FullHttpRequest.class);
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (tls == null) {
                closeAfter(context, REQUEST_TIMEOUT_MILLIS);
            }
            context.fireChannelActive();
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
                closeAfter(context, REQUEST_TIMEOUT_MILLIS);
            }
            context.fireUserEventTriggered(event);
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            // The timer would keep the connection in memory, and no limit counts closed connections.
            if (timeout != null) {
                timeout.cancel(false);
            }
            context.fireChannelInactive();
        }

        private void closeAfter(ChannelHandlerContext context, int millis) {
            timeout = context.executor().schedule(() -> context.close(), millis, TimeUnit.MILLISECONDS);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, FullHttpRequest request) {
            if (timeout != null) {
                timeout.cancel(false);
            }
            if (busy || request.decoderResult().isFailure()) {
                recordRejection(context, busy ? "request sent before the previous response" : "malformed HTTP request");
                context.close();
                return;
            }
            busy = true;
            requestCount++;
            // A client that does not read the response must not hold the connection open.
            closeAfter(context, RESPONSE_TIMEOUT_MILLIS);
            try {
                SslHandler sslHandler = context.pipeline().get(SslHandler.class);
                URI uri = new URI(request.uri());
                if (uri.getPath() == null) {
                    throw new URISyntaxException(request.uri(), "no path");
                }
                Request decoded = new Request(
                        request.method().name(),
                        uri,
                        request.headers(),
                        ByteString.copyFrom(request.content().nioBuffer()),
                        (InetSocketAddress) context.channel().remoteAddress(),
                        sslHandler == null ? null : sslHandler.engine().getSession(),
                        new AtomicBoolean());
                boolean keepAlive = HttpUtil.isKeepAlive(request);
                boolean last = requestCount >= MAX_ANONYMOUS_REQUESTS;
                executor.execute(() -> respond(context, decoded, keepAlive, last));
            } catch (URISyntaxException e) {
                recordRejection(context, "invalid request path");
                Reply reply =
                        new Reply(400, "text/plain; charset=utf-8", "The URL is invalid: " + e.getReason() + ".\n");
                send(context, toHttpResponse(reply, false), false, 0);
            } catch (RejectedExecutionException e) {
                recordRejection(context, "too many concurrent requests");
                context.close();
            }
        }

        /**
         * Handles one request.
         *
         * @param last true if this is the last request allowed on an unauthenticated connection
         */
        private void respond(ChannelHandlerContext context, Request request, boolean keepAliveRequested, boolean last) {
            Reply reply = handler.apply(request);
            boolean authenticated = request.authenticated().get();
            if (authenticated) {
                acceptor.onAuthenticated(context.channel());
            }
            boolean trusted = authenticated || tls == null;
            boolean keepAlive = keepAliveRequested && (trusted || (reply.status() < 400 && !last));
            try {
                // Send on the event loop: the next request may arrive immediately and must see this one as finished.
                context.executor()
                        .execute(() -> send(
                                context,
                                toHttpResponse(reply, keepAlive),
                                keepAlive,
                                trusted ? IDLE_TIMEOUT_MILLIS : ANONYMOUS_IDLE_MILLIS));
            } catch (RejectedExecutionException e) {
                LOG.debug("{}: dropped a response because the listener is closed", name, e);
            }
        }

        private void send(ChannelHandlerContext context, FullHttpResponse response, boolean keepAlive, int idleMillis) {
            context.writeAndFlush(response).addListener((ChannelFutureListener) future -> {
                busy = false;
                if (timeout != null) {
                    timeout.cancel(false);
                }
                if (keepAlive && future.isSuccess()) {
                    closeAfter(context, idleMillis);
                } else {
                    context.close();
                }
            });
        }

        private void recordRejection(ChannelHandlerContext context, String message) {
            if (context.channel().remoteAddress() instanceof InetSocketAddress remote) {
                limits().recordRejection(
                                ConnectionLimits.Reason.PROTOCOL,
                                remote.getAddress().getHostAddress(),
                                message,
                                Ticker.SYSTEM.nanos());
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            Throwable cause = error.getCause() == null ? error : error.getCause();
            if (error instanceof IOException) {
                LOG.debug("{}: {}: {}", name, context.channel().remoteAddress(), ErrorText.of(error));
            } else {
                recordRejection(context, ErrorText.of(cause));
            }
            context.close();
        }
    }

    private static FullHttpResponse toHttpResponse(Reply reply, boolean keepAlive) {
        ByteString body = reply.body();
        FullHttpResponse response = new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1,
                HttpResponseStatus.valueOf(reply.status()),
                Unpooled.wrappedBuffer(body.asReadOnlyByteBuffer()));
        HttpHeaders headers = response.headers();
        headers.set(HttpHeaderNames.CONTENT_TYPE, reply.contentType());
        headers.set(HttpHeaderNames.CONTENT_LENGTH, body.size());
        headers.set(HttpHeaderNames.CACHE_CONTROL, "no-store");
        headers.set("X-Content-Type-Options", "nosniff");
        reply.headers().forEach(headers::set);
        if (reply.status() == HttpResponseStatus.UNAUTHORIZED.code()) {
            headers.set(HttpHeaderNames.WWW_AUTHENTICATE, "Bearer realm=\"ha-arbiter\"");
        }
        if (!keepAlive) {
            headers.set(HttpHeaderNames.CONNECTION, "close");
        }
        return response;
    }

    /** Stops listening and aborts responses in progress. */
    @Override
    public void close() {
        serverChannel.close().awaitUninterruptibly();
        eventLoops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        acceptor.close();
        executor.shutdownNow();
    }
}
