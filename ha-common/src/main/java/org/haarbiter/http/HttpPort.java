package org.haarbiter.http;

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
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSession;
import org.haarbiter.link.Entrance;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.Tls;
import org.haarbiter.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A port that speaks HTTP, or HTTPS with TLS. Only a complete request takes an answering thread. So a client that is silent, or
 * slow with its handshake or request, keeps no thread from others.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a write or close that fails ends the channel
public final class HttpPort implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(HttpPort.class);
    private static final String[] PROTOCOLS = {"TLSv1.3", "TLSv1.2"};
    private static final int CONNECTIONS = 500;
    private static final int OF_ADDRESS = 100;

    private static final int LINE_BYTES = 8 << 10;
    private static final int BODY_BYTES = 64 << 10;

    /** The time limit for a handshake, and again for the first request. */
    private static final int REQUEST_MILLIS = 5_000;

    private static final int IDLE_MILLIS = 30_000;

    /** The most answers that an unknown client gets on one connection, for example the files of the console. */
    private static final int MOST_ANSWERS = 20;

    private static final int STRANGERS_IDLE_MILLIS = 1_000;

    /** The time limit for an answer: making it may take 10 s, and delivery to a distant reader some more. */
    private static final int ANSWER_MILLIS = 30_000;

    /**
     * A whole request.
     *
     * @param session the connection's TLS session; null if the connection is plain
     * @param known set once the caller is known to have a role: its connection may then stay open
     */
    public record Request(
            String method,
            URI uri,
            HttpHeaders headers,
            ByteString body,
            InetSocketAddress from,
            @Nullable SSLSession session,
            AtomicBoolean known) {}

    /**
     * The reply to a request.
     *
     * @param headers additional headers, or other values for the usual ones
     */
    public record Reply(int status, String contentType, ByteString body, SortedMap<String, String> headers) {
        /** A text with the usual headers. */
        public Reply(int status, String contentType, String body) {
            this(status, contentType, ByteString.copyFromUtf8(body), new TreeMap<>());
        }

        /** A copy with this header added. */
        public Reply with(CharSequence name, String value) {
            TreeMap<String, String> more = new TreeMap<>(headers);
            more.put(name.toString(), value);
            return new Reply(status, contentType, body, more);
        }
    }

    private final String name;
    private final @Nullable Tls tls;
    private final Function<Request, Reply> answering;
    private final Entrance entrance;
    private final EventLoopGroup loops;
    private final ThreadPoolExecutor threads;
    private final Channel listening;

    /**
     * Listens at once.
     *
     * @param name the port's name in the log and in metrics
     * @param address the address to bind; port 0 picks a free one, see {@link #port}
     * @param tls null for plain text
     * @param mostThreads the most answers that are made at once, 1 or more. As many requests may wait; further ones are refused
     * @param answering makes the replies; may block
     * @throws IOException where the address can't be bound
     */
    public HttpPort(
            String name,
            InetSocketAddress address,
            @Nullable Tls tls,
            int mostThreads,
            Function<Request, Reply> answering)
            throws IOException {
        this.name = name;
        this.tls = tls;
        this.loops = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory(name + "-net", true), NioIoHandler.newFactory());
        this.threads = new ThreadPoolExecutor(
                mostThreads,
                mostThreads,
                60,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(mostThreads),
                new DefaultThreadFactory(name, true));
        this.answering = answering;
        this.entrance = new Entrance(name, CONNECTIONS, OF_ADDRESS, tls != null, Ticker.SYSTEM);
        threads.allowCoreThreadTimeOut(true);
        ChannelFuture bound = entrance.before(loops, this::accept)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .bind(address)
                .awaitUninterruptibly();
        this.listening = bound.channel();
        if (!bound.isSuccess()) {
            close();
            throw new IOException(String.valueOf(bound.cause().getMessage()), bound.cause());
        }
    }

    /** The number of the port that is bound. */
    public int port() {
        return ((InetSocketAddress) listening.localAddress()).getPort();
    }

    /** The port's refusals, for metrics. */
    public PortLimits limits() {
        return entrance.limits();
    }

    private void accept(Channel channel) {
        if (tls != null) {
            SSLEngine engine = tls.renewedServer().createSSLEngine();
            engine.setUseClientMode(false);
            engine.setEnabledProtocols(PROTOCOLS);
            // A token does as well.
            engine.setWantClientAuth(true);
            entrance.encrypt(channel, new SslHandler(engine, entrance.handshakes(channel)), REQUEST_MILLIS);
        }
        channel.pipeline()
                .addLast(
                        new HttpServerCodec(LINE_BYTES, LINE_BYTES, LINE_BYTES),
                        new HttpObjectAggregator(BODY_BYTES),
                        new Requests());
    }

    private final class Requests extends SimpleChannelInboundHandler<FullHttpRequest> {
        private boolean busy;
        private @Nullable ScheduledFuture<?> limit;

        private int requests;

        Requests() {
            super(FullHttpRequest.class);
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (tls == null) {
                closeAfter(context, REQUEST_MILLIS);
            }
            context.fireChannelActive();
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
                closeAfter(context, REQUEST_MILLIS);
            }
            context.fireUserEventTriggered(event);
        }

        private void closeAfter(ChannelHandlerContext context, int millis) {
            limit = context.executor().schedule(() -> context.close(), millis, TimeUnit.MILLISECONDS);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, FullHttpRequest request) {
            if (limit != null) {
                limit.cancel(false);
            }
            if (busy || request.decoderResult().isFailure()) {
                refused(context, busy ? "a request before the last one was answered" : "it sent no request of HTTP");
                context.close();
                return;
            }
            busy = true;
            requests++;
            // Who doesn't read an answer mustn't keep it here.
            closeAfter(context, ANSWER_MILLIS);
            try {
                SslHandler encrypting = context.pipeline().get(SslHandler.class);
                URI uri = new URI(request.uri());
                if (uri.getPath() == null) {
                    throw new URISyntaxException(request.uri(), "no path");
                }
                Request whole = new Request(
                        request.method().name(),
                        uri,
                        request.headers(),
                        ByteString.copyFrom(request.content().nioBuffer()),
                        (InetSocketAddress) context.channel().remoteAddress(),
                        encrypting == null ? null : encrypting.engine().getSession(),
                        new AtomicBoolean());
                boolean stays = HttpUtil.isKeepAlive(request);
                boolean last = requests >= MOST_ANSWERS;
                threads.execute(() -> answer(context, whole, stays, last));
            } catch (URISyntaxException e) {
                refused(context, "it asked for no path");
                context.close();
            } catch (RejectedExecutionException e) {
                refused(context, "more requests than can be answered");
                context.close();
            }
        }

        /**
         * Answers one request.
         *
         * @param last true if an unknown client gets no further answer on this connection
         */
        private void answer(ChannelHandlerContext context, Request request, boolean wantsToStay, boolean last) {
            Reply reply = answering.apply(request);
            boolean known = request.known().get();
            if (known) {
                entrance.proved(context.channel());
            }
            boolean trusted = known || tls == null;
            boolean stays = wantsToStay && (trusted || (reply.status() < 400 && !last));
            try {
                // There, since the next request may follow at once, and must find this one done.
                context.executor()
                        .execute(() -> send(
                                context, response(reply, stays), stays, trusted ? IDLE_MILLIS : STRANGERS_IDLE_MILLIS));
            } catch (RejectedExecutionException e) {
                LOG.debug("{}: an answer that nobody gets, since the port is closed", name, e);
            }
        }

        private void send(ChannelHandlerContext context, FullHttpResponse response, boolean stays, int idleMillis) {
            context.writeAndFlush(response).addListener((ChannelFutureListener) written -> {
                busy = false;
                if (limit != null) {
                    limit.cancel(false);
                }
                if (stays && written.isSuccess()) {
                    closeAfter(context, idleMillis);
                } else {
                    context.close();
                }
            });
        }

        private void refused(ChannelHandlerContext context, String sentence) {
            if (context.channel().remoteAddress() instanceof InetSocketAddress from) {
                limits().refused(
                                PortLimits.Reason.PROTOCOL,
                                from.getAddress().getHostAddress(),
                                sentence,
                                Ticker.SYSTEM.nanos());
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            Throwable cause = error.getCause() == null ? error : error.getCause();
            if (error instanceof IOException) {
                LOG.debug("{}: {}: {}", name, context.channel().remoteAddress(), error.toString());
            } else {
                refused(context, cause.toString());
            }
            context.close();
        }
    }

    private static FullHttpResponse response(Reply reply, boolean stays) {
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
        if (!stays) {
            headers.set(HttpHeaderNames.CONNECTION, "close");
        }
        return response;
    }

    /** Stops listening, and cuts off the answers that are under way. */
    @Override
    public void close() {
        listening.close().awaitUninterruptibly();
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        entrance.close();
        threads.shutdownNow();
    }
}
