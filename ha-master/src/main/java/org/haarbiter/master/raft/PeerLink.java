package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.error.ConnectionFailureException;
import com.alipay.sofa.jraft.error.InvokeTimeoutException;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcUtils;
import com.google.protobuf.Message;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.ScheduledFuture;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.GenerationRequest;
import org.haarbiter.common.protocol.GenerationResponse;
import org.haarbiter.common.transport.HostNameRecheck;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The connection to one other master. It connects and reconnects in the background with a short backoff, and uses pings
 * to detect a powered-off peer. Callers never block. Its state is confined to one event loop.
 */
// A failed write or close ends the channel, which is reported. Channels are compared by identity.
@SuppressWarnings({"FutureReturnValueIgnored", "ReferenceEquality"})
final class PeerLink {
    private static final Logger LOG = LoggerFactory.getLogger(PeerLink.class);

    private static final int MIN_BACKOFF_MILLIS = 20;
    private static final int MAX_BACKOFF_MILLIS = 250;
    private static final int MAX_MISSED_PINGS = 3;
    private static final int MAX_QUEUED_BYTES = 8 << 20;

    private final PeerTransport transport;
    private final HostPort peer;
    private final EventLoop loop;
    private final HostNameRecheck nameRecheck;

    private final Map<Long, Call> calls = new LinkedHashMap<>();
    private final List<CompletableFuture<Void>> awaitingReady = new ArrayList<>();
    private long lastCallId;
    private int backoffMillis = MIN_BACKOFF_MILLIS;
    private boolean closed;
    private boolean connecting;
    private boolean failureLogged;
    private boolean mismatchLogged;
    private int missedPings;

    /** The generation last sent on the current connection. */
    private long sentGeneration;

    /**
     * True if the peer has responded on the current connection, so it accepted the greeting and, with TLS, the
     * certificate.
     */
    private boolean confirmed;

    private @Nullable Channel channel;
    private @Nullable ScheduledFuture<?> pingTask;
    private @Nullable ScheduledFuture<?> reconnectTask;

    /** The channel, set once greeting and handshake are done; read by any thread. */
    private volatile @Nullable Channel readyChannel;

    private volatile int peerFormatVersion = FormatVersion.NONE;

    PeerLink(PeerTransport transport, HostPort peer, EventLoop loop) {
        this.transport = transport;
        this.peer = peer;
        this.loop = loop;
        this.nameRecheck = new HostNameRecheck(peer, transport::resolve, System.nanoTime());
    }

    /** Starts connecting, and reconnects until {@link #close}. */
    void open() {
        int pingMillis = transport.settings().electionTimeoutMillis();
        loop.execute(() -> {
            pingTask = loop.scheduleWithFixedDelay(this::ping, pingMillis, pingMillis, TimeUnit.MILLISECONDS);
            connect();
        });
    }

    boolean isReady() {
        Channel current = readyChannel;
        return current != null && current.isActive() && current.isWritable();
    }

    /**
     * The format version that the peer has stated on the current connection, or {@link FormatVersion#NONE}. Any thread.
     */
    int peerFormatVersion() {
        return peerFormatVersion;
    }

    /** Completes when the peer has responded on this link; immediately if it already has. */
    CompletableFuture<Void> whenReady() {
        CompletableFuture<Void> future = new CompletableFuture<>();
        loop.execute(() -> {
            if (confirmed) {
                future.complete(null);
            } else {
                // A master that cannot be reached asks to be added again and again.
                awaitingReady.removeIf(CompletableFuture::isDone);
                awaitingReady.add(future);
            }
        });
        return future;
    }

    /** Closes the current connection and reconnects. */
    void drop(String reason) {
        loop.execute(() -> {
            if (channel != null) {
                LOG.debug("connection to master {} is dropped: {}", peer, reason);
                channel.close();
            }
        });
    }

    /** Closes the link permanently. */
    void close() {
        loop.execute(() -> {
            closed = true;
            if (pingTask != null) {
                pingTask.cancel(false);
            }
            if (reconnectTask != null) {
                reconnectTask.cancel(false);
            }
            if (channel != null) {
                channel.close();
            }
            failCalls("the link is closed");
        });
    }

    /**
     * Sends a request.
     *
     * @throws RemotingException immediately if the peer is not connected
     */
    void call(Object request, InvokeCallback callback, long timeoutMillis) throws RemotingException {
        RaftMessageKind kind = RaftMessageKind.of(request);
        if (kind == null || !kind.isRequest()) {
            throw new RemotingException(request.getClass() + " is not a valid message between masters");
        }
        Message message = (Message) request;
        if (message.getSerializedSize() > RaftFrame.MAX_BYTES - RaftFrame.HEADER_BYTES) {
            throw new RemotingException("a message of kind " + kind + " has " + message.getSerializedSize()
                    + " bytes (at most " + RaftFrame.MAX_BYTES + ")");
        }
        Channel target = readyChannel;
        if (target == null || !target.isActive()) {
            throw new ConnectionFailureException("master " + peer + " is not connected");
        }
        if (!target.isWritable()) {
            throw new RemotingException("the send buffer for master " + peer + " is full");
        }
        try {
            loop.execute(() -> send(target, kind, message, callback, timeoutMillis));
        } catch (RejectedExecutionException e) {
            throw new RemotingException("the transport is closed", e);
        }
    }

    /**
     * Sends a request as {@link #call} does. The future fails if the peer is not connected, times out, or responds with
     * an error.
     */
    <A> CompletableFuture<A> request(Message request, Class<A> responseType, Duration timeout) {
        CompletableFuture<A> response = new CompletableFuture<>();
        InvokeCallback callback = (result, failure) -> {
            if (failure == null && responseType.isInstance(result)) {
                response.complete(responseType.cast(result));
            } else {
                response.completeExceptionally(
                        failure != null ? failure : new IllegalStateException("master " + peer + ": " + result));
            }
        };
        try {
            call(request, callback, timeout.toMillis());
        } catch (RemotingException e) {
            response.completeExceptionally(e);
        }
        return response;
    }

    private void send(
            Channel target,
            RaftMessageKind kind,
            Message message,
            @Nullable InvokeCallback callback,
            long timeoutMillis) {
        if (target != readyChannel) {
            complete(callback, null, new ConnectionFailureException("the connection to master " + peer + " was lost"));
            return;
        }
        if (message instanceof GenerationRequest generationRequest) {
            sentGeneration = generationRequest.getGeneration();
        } else if (sentGeneration != transport.generations().generation()) {
            sendGeneration(target);
        }
        long callId = ++lastCallId;
        ScheduledFuture<?> deadline =
                loop.schedule(() -> expire(callId, timeoutMillis), timeoutMillis, TimeUnit.MILLISECONDS);
        calls.put(callId, new Call(kind, callback, deadline));
        target.writeAndFlush(new RaftFrame(kind, callId, message)).addListener(written -> {
            if (!written.isSuccess()) {
                Call call = calls.remove(callId);
                if (call != null) {
                    call.deadline.cancel(false);
                    complete(call.callback, null, new RemotingException("not sent to " + peer, written.cause()));
                }
            }
        });
    }

    private void expire(long callId, long timeoutMillis) {
        Call call = calls.remove(callId);
        if (call != null) {
            complete(
                    call.callback,
                    null,
                    new InvokeTimeoutException("no response from master " + peer + " in " + timeoutMillis + " ms"));
        }
    }

    private void onResponse(Channel from, RaftFrame frame) {
        missedPings = 0;
        if (!confirmed && from == readyChannel) {
            confirmed = true;
            backoffMillis = MIN_BACKOFF_MILLIS;
            failureLogged = false;
            mismatchLogged = false;
            LOG.info("master {} is connected", peer);
            List<CompletableFuture<Void>> waiting = List.copyOf(awaitingReady);
            awaitingReady.clear();
            waiting.forEach(future -> future.complete(null));
        }
        if (frame.message() instanceof GenerationResponse response) {
            peerFormatVersion = from == readyChannel ? response.getFormatVersion() : peerFormatVersion;
            transport.generations().onPeerResponse(peer, response);
        }
        Call call = calls.remove(frame.callId());
        if (call == null) {
            return; // the call has already timed out
        }
        call.deadline.cancel(false);
        if (!call.kind.acceptsResponse(frame.message())) {
            LOG.warn("master {} responded to {} with {}; closing the connection", peer, call.kind, frame.kind());
            complete(call.callback, null, new RemotingException("unexpected response from master " + peer));
            from.close();
            return;
        }
        complete(call.callback, frame.message(), null);
    }

    private void ping() {
        Channel current = readyChannel;
        if (current == null) {
            return;
        }
        // Count pings, not time: after a pause of this process the responses are still in the socket buffer.
        if (missedPings >= MAX_MISSED_PINGS) {
            LOG.info("master {} missed {} pings; reconnecting", peer, missedPings);
            current.close();
            return;
        }
        missedPings++;
        sendGeneration(current);
        recheckName(current);
    }

    /**
     * A stale answer may have led to another master, which responds to pings but rejects the Raft requests for this
     * one.
     */
    private void recheckName(Channel current) {
        nameRecheck.startIfDue(current.remoteAddress(), System.nanoTime(), (old, moved) -> {
            LOG.info("master {} has moved to {}; reconnecting", peer, moved.getHostAddress());
            current.close();
        });
    }

    private void sendGeneration(Channel target) {
        GenerationRequest request = GenerationRequest.newBuilder()
                .setGeneration(transport.generations().generation())
                .build();
        send(
                target,
                RaftMessageKind.GENERATION,
                request,
                null,
                transport.settings().electionTimeoutMillis());
    }

    private void connect() {
        if (closed || connecting || channel != null) {
            return;
        }
        if (transport.isIsolated()) {
            connectLater();
            return;
        }
        connecting = true;
        InetAddress literal = PeerTransport.literalAddress(peer.host());
        if (literal != null) {
            connectTo(literal);
            return;
        }
        // Resolve on a separate thread, so that an unresponsive name server blocks nothing else.
        transport.resolve(() -> {
            try {
                InetAddress address = InetAddress.getByName(peer.host());
                loop.execute(() -> connectTo(address));
            } catch (UnknownHostException e) {
                loop.execute(() -> onConnectFailure("its name cannot be resolved", e));
            }
        });
    }

    private void connectTo(InetAddress address) {
        transport.server().addKnownAddress(address);
        ChannelFuture attempt = new Bootstrap()
                .group(loop)
                .channel(NioSocketChannel.class)
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true)
                .option(
                        ChannelOption.CONNECT_TIMEOUT_MILLIS,
                        transport.settings().connectTimeoutMillis())
                .option(
                        ChannelOption.WRITE_BUFFER_WATER_MARK,
                        new WriteBufferWaterMark(MAX_QUEUED_BYTES / 2, MAX_QUEUED_BYTES))
                .handler(new ChannelInitializer<NioSocketChannel>() {
                    @Override
                    protected void initChannel(NioSocketChannel socket) {
                        PeerTls tls = transport.settings().tls();
                        if (tls != null) {
                            SslHandler handler =
                                    tls.client().get().newHandler(socket.alloc(), peer.host(), peer.port());
                            handler.setHandshakeTimeoutMillis(PeerTransport.HANDSHAKE_TIMEOUT_MILLIS);
                            socket.pipeline().addLast(handler);
                        }
                        socket.pipeline()
                                .addLast(RaftFrameDecoder.forResponses(
                                        transport.settings().groupId()))
                                .addLast(RaftFrameEncoder.INSTANCE)
                                .addLast(new ResponseHandler(tls == null));
                    }
                })
                .connect(new InetSocketAddress(address, peer.port()));
        attempt.addListener(connected -> {
            connecting = false;
            if (!connected.isSuccess()) {
                onConnectFailure("it is unreachable", connected.cause());
            } else if (closed || transport.isIsolated()) {
                attempt.channel().close();
            }
        });
    }

    private void onConnectFailure(String reason, @Nullable Throwable cause) {
        connecting = false;
        if (!failureLogged) {
            failureLogged = true;
            LOG.info("master {} is not connected: {} ({}); retrying", peer, reason, ErrorText.of(cause));
        }
        connectLater();
    }

    private void connectLater() {
        if (closed || loop.isShuttingDown()) {
            return;
        }
        reconnectTask = loop.schedule(this::connect, backoffMillis, TimeUnit.MILLISECONDS);
        backoffMillis = Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS);
    }

    private void onReady(Channel socket) {
        ByteBuf greeting = socket.alloc().buffer();
        byte[] text = (RaftFrameDecoder.GREETING + transport.settings().groupId()).getBytes(StandardCharsets.UTF_8);
        greeting.writeInt(text.length).writeBytes(text);
        socket.writeAndFlush(greeting);
        readyChannel = socket;
        missedPings = 0;
        ping();
        transport.onPeerConnected(peer);
    }

    private void onDisconnect(Channel closedChannel) {
        if (channel == closedChannel) {
            channel = null;
        }
        if (readyChannel == closedChannel) {
            readyChannel = null;
            peerFormatVersion = FormatVersion.NONE;
            if (confirmed) {
                confirmed = false;
                LOG.info("the connection to master {} ended", peer);
            } else if (!failureLogged && !closed) {
                failureLogged = true;
                LOG.warn(
                        "master {} closed the connection without responding: it is stopping, belongs to another cluster, or"
                                + " rejects this master's certificate; see its log",
                        peer);
            }
            failCalls("the connection was lost");
        }
        if (!closed) {
            connectLater();
        }
    }

    private void failCalls(String reason) {
        List<Call> pending = List.copyOf(calls.values());
        calls.clear();
        for (Call call : pending) {
            call.deadline.cancel(false);
            complete(call.callback, null, new RemotingException("master " + peer + ": " + reason));
        }
    }

    /** Runs the callback on its own executor, because the library takes the node's lock in the callback. */
    private void complete(@Nullable InvokeCallback callback, @Nullable Object response, @Nullable Throwable failure) {
        if (callback == null) {
            return;
        }
        Runnable completion = () -> callback.complete(response, failure);
        Executor executor = callback.executor();
        if (executor == null) {
            completion.run();
            return;
        }
        try {
            executor.execute(completion);
        } catch (RejectedExecutionException e) {
            LOG.debug(
                    "the node's executor is stopped or busy; handling a response from master {} on a fallback thread",
                    peer,
                    e);
            RpcUtils.runInThread(completion);
        }
    }

    private record Call(RaftMessageKind kind, @Nullable InvokeCallback callback, ScheduledFuture<?> deadline) {}

    private final class ResponseHandler extends SimpleChannelInboundHandler<RaftFrame> {
        private final boolean plaintext;

        ResponseHandler(boolean plaintext) {
            super(RaftFrame.class);
            this.plaintext = plaintext;
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            channel = context.channel();
            if (plaintext) {
                onReady(context.channel());
            }
            context.fireChannelActive();
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                String problem = handshakeProblem(context, handshake);
                if (problem == null) {
                    onReady(context.channel());
                } else {
                    if (!failureLogged) {
                        failureLogged = true;
                        LOG.warn("master {} is not connected: {}", peer, problem);
                    }
                    context.close();
                }
            }
            context.fireUserEventTriggered(event);
        }

        private @Nullable String handshakeProblem(
                ChannelHandlerContext context, SslHandshakeCompletionEvent handshake) {
            PeerTls tls = transport.settings().tls();
            return !handshake.isSuccess() || tls == null
                    ? "the TLS handshake failed: " + ErrorText.of(handshake.cause())
                    : tls.problem(
                            context.pipeline().get(SslHandler.class).engine().getSession(), context.channel());
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, RaftFrame frame) {
            OptionalInt version = frame.repliedVersion();
            if (version.isEmpty()) {
                onResponse(context.channel(), frame);
                return;
            }
            // Logged even after another failure: an upgraded master was unreachable first.
            if (!mismatchLogged) {
                mismatchLogged = true;
                failureLogged = true;
                LOG.warn("{}", FormatVersion.peerMismatch("master " + peer, version.getAsInt()));
            }
            context.close();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            onDisconnect(context.channel());
            context.fireChannelInactive();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (readyChannel == context.channel()) {
                LOG.warn("the connection to master {} is closed: {}", peer, ErrorText.of(cause));
            }
            context.close();
        }
    }
}
