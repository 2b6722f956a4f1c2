package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests;
import com.alipay.sofa.jraft.rpc.RpcServer;
import com.alipay.sofa.jraft.rpc.impl.ConnectionClosedEventListener;
import com.google.protobuf.Message;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.GenerationRequest;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.transport.TlsAcceptor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Accepts requests from other masters, bound only to this node's address, and passes them to the Raft library. */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close ends the channel, which is reported
final class PeerServer implements RpcServer {
    private static final Logger LOG = LoggerFactory.getLogger(PeerServer.class);

    /**
     * The maximum number of connections. A cluster has only a few masters; further connections come from unknown
     * clients.
     */
    private static final int MAX_CONNECTIONS = 64;

    /** The maximum number of connections per address, so that one client cannot lock the other masters out. */
    private static final int MAX_PER_ADDRESS = 16;

    private static final int MAX_QUEUED_APPENDS = 4096;

    private final RaftSettings settings;
    private final EventLoopGroup group;
    private final ChannelGroup connections = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
    private final Map<RaftMessageKind, RpcProcessor<Object>> processors = new EnumMap<>(RaftMessageKind.class);
    private final List<ConnectionClosedEventListener> closeListeners = new CopyOnWriteArrayList<>();
    private final TlsAcceptor acceptor;
    private final GenerationGuard generations;

    /**
     * A single thread preserves the arrival order of appended entries. The library's design, one thread per pair of
     * peers, waits up to 15 s for that thread when a connection closes, while holding a lock that the thread may need.
     * During that time a follower cannot learn of a new leader.
     */
    private final ThreadPoolExecutor appendExecutor = new ThreadPoolExecutor(
            1,
            1,
            0,
            TimeUnit.SECONDS,
            new ArrayBlockingQueue<>(MAX_QUEUED_APPENDS),
            new DefaultThreadFactory("raft-append-in", true));

    private final LeaderContactMonitor leaderContact = new LeaderContactMonitor();
    private volatile Predicate<LogId> voteFilter = lastEntry -> true;
    private volatile BooleanSupplier grantsPreVotes = () -> false;
    private volatile boolean rejecting;
    private volatile @Nullable Channel serverChannel;

    PeerServer(RaftSettings settings, EventLoopGroup group, GenerationGuard generations) {
        this.generations = generations;
        this.settings = settings;
        this.group = group;
        this.acceptor =
                new TlsAcceptor("raft", MAX_CONNECTIONS, MAX_PER_ADDRESS, settings.tls() != null, Ticker.SYSTEM);
    }

    /**
     * Starts listening.
     *
     * @throws RaftStartException if the address cannot be bound
     */
    void bind() throws RaftStartException {
        InetAddress address;
        try {
            address = InetAddress.getByName(settings.self().host());
        } catch (UnknownHostException e) {
            throw new RaftStartException(
                    "this master's own address " + settings.self()
                            + ": the name cannot be resolved; correct it or the resolver",
                    e);
        }
        if (settings.tls() == null && !address.isLoopbackAddress()) {
            LOG.warn(
                    "Raft traffic on {} is in plain text: any client that reaches this port can change the masters' decisions; "
                            + "set TLS keys, or use a loopback address",
                    settings.self());
        }
        ServerBootstrap bootstrap = acceptor.newBootstrap(group, this::accept)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true);
        ChannelFuture bound = bootstrap
                .bind(new InetSocketAddress(address, settings.self().port()))
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            Throwable cause = bound.cause();
            String reason = cause instanceof BindException
                    ? "it is in use by another process, or is not an address of this machine"
                    : ErrorText.of(cause);
            throw new RaftStartException(
                    "cannot listen on this master's address " + settings.self() + ": " + reason
                            + "; stop the other process or correct the address",
                    cause);
        }
        serverChannel = bound.channel();
    }

    private void accept(SocketChannel socket) {
        if (rejecting) {
            socket.close();
            return;
        }
        connections.add(socket);
        PeerTls tls = settings.tls();
        if (tls != null) {
            SslHandler handler = tls.server().get().newHandler(socket.alloc(), acceptor.handshakeExecutor(socket));
            handler.engine().setNeedClientAuth(true);
            acceptor.addTls(socket, handler, PeerTransport.HANDSHAKE_TIMEOUT_MILLIS);
        }
        RaftFrameDecoder decoder = RaftFrameDecoder.forRequests(settings.groupId());
        socket.pipeline().addLast(decoder).addLast(RaftFrameEncoder.INSTANCE).addLast(new RequestHandler(socket));
        socket.eventLoop()
                .schedule(
                        () -> {
                            if (!decoder.greeted() && socket.isActive()) {
                                logRejection(socket, "it sent no greeting");
                                socket.close();
                            }
                        },
                        PeerTransport.HANDSHAKE_TIMEOUT_MILLIS,
                        TimeUnit.MILLISECONDS);
    }

    /** Denies votes and pre-votes to candidates whose last log entry the filter rejects. The filter must not block. */
    void filterVotes(Predicate<LogId> filter) {
        voteFilter = filter;
    }

    /**
     * Grants the pre-votes that pass the filter while the condition holds, which must not block. The library denies
     * them to a candidate that its log does not name as a member. A pre-vote changes no state, and the vote itself has
     * no such check.
     */
    void grantPreVotesWhile(BooleanSupplier condition) {
        grantsPreVotes = condition;
    }

    /** The gaps between the leader's messages. */
    LeaderContactMonitor leaderContact() {
        return leaderContact;
    }

    /** The listener's connection limits and rejection counts, for metrics. */
    ConnectionLimits limits() {
        return acceptor.limits();
    }

    /**
     * Marks this address as another master's, so that unauthenticated clients elsewhere cannot lock that master out.
     */
    void addKnownAddress(InetAddress address) {
        acceptor.addKnownAddress(address);
    }

    private static String host(Channel channel) {
        return channel.remoteAddress() instanceof InetSocketAddress address && address.getAddress() != null
                ? address.getAddress().getHostAddress()
                : "";
    }

    private void logRejection(Channel from, String reason) {
        acceptor.limits()
                .recordRejection(
                        ConnectionLimits.Reason.PROTOCOL,
                        host(from),
                        "a connection from " + from.remoteAddress() + " is closed: " + reason,
                        System.nanoTime());
    }

    void setRejecting(boolean reject) {
        rejecting = reject;
        if (reject) {
            connections.close();
        }
    }

    @Override
    @SuppressWarnings("unchecked") // a processor receives only messages of the class it declared
    public void registerProcessor(RpcProcessor<?> processor) {
        RaftMessageKind kind = RaftMessageKind.requestForClass(processor.interest());
        if (kind != null) {
            processors.put(kind, (RpcProcessor<Object>) processor);
        }
    }

    @Override
    public void registerConnectionClosedEventListener(ConnectionClosedEventListener listener) {
        closeListeners.add(listener);
    }

    @Override
    public boolean init(Void unused) {
        return isStarted();
    }

    @Override
    public void shutdown() {
        Channel current = serverChannel;
        if (current != null) {
            current.close().awaitUninterruptibly();
        }
        setRejecting(true);
        appendExecutor.shutdown();
        acceptor.close();
    }

    @Override
    public int boundPort() {
        return settings.self().port();
    }

    @Override
    public boolean isStarted() {
        Channel current = serverChannel;
        return current != null && current.isActive();
    }

    /** One accepted connection. */
    private final class RequestHandler extends SimpleChannelInboundHandler<RaftFrame> implements Connection {
        private final Channel channel;
        private final ConcurrentMap<String, Object> attributes = new ConcurrentHashMap<>();
        private boolean rejected;
        private long peerGeneration;

        RequestHandler(Channel channel) {
            super(RaftFrame.class);
            this.channel = channel;
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            PeerTls tls = settings.tls();
            if (tls != null && event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
                String problem = tls.problem(
                        context.pipeline().get(SslHandler.class).engine().getSession(), channel);
                if (problem != null) {
                    rejected = true;
                    logRejection(channel, problem);
                    context.close();
                } else {
                    acceptor.onAuthenticated(channel);
                }
            }
            context.fireUserEventTriggered(event);
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, RaftFrame frame) throws IOException {
            if (rejected) {
                // Drop frames that arrived together with the end of the rejected handshake.
                return;
            }
            Call call = new Call(this, frame.callId());
            if (frame.message() instanceof GenerationRequest generationRequest) {
                peerGeneration = generationRequest.getGeneration();
                call.sendResponse(generations.response());
                return;
            }
            RpcProcessor<Object> processor = processors.get(frame.kind());
            if (processor == null) {
                logRejection(channel, "it sent " + frame.kind());
                context.close();
                return;
            }
            if (!generations.admits(frame.kind(), peerGeneration)) {
                call.sendResponse(RpcRequests.ErrorResponse.newBuilder()
                        .setErrorCode(RaftError.EPERM.getNumber())
                        .setErrorMsg("master " + settings.self() + " is in generation " + generations.generation()
                                + ", not " + peerGeneration)
                        .build());
                return;
            }
            if (frame.message() instanceof RpcRequests.RequestVoteRequest vote) {
                boolean allowed = voteFilter.test(new LogId(vote.getLastLogIndex(), vote.getLastLogTerm()));
                if (!allowed || (vote.getPreVote() && grantsPreVotes.getAsBoolean())) {
                    // Term 0 leaves the candidate's term as it is.
                    call.sendResponse(RpcRequests.RequestVoteResponse.newBuilder()
                            .setTerm(0)
                            .setGranted(allowed)
                            .build());
                    return;
                }
            }
            try {
                Executor executor = frame.kind() == RaftMessageKind.APPEND ? appendExecutor : processor.executor();
                executor.execute(() -> {
                    if (frame.message() instanceof RpcRequests.AppendEntriesRequest append) {
                        // Record here, not on arrival, so that queueing in this node's own threads counts as delay too.
                        leaderContact.recordContact(append.getTerm(), System.nanoTime());
                    }
                    processor.handleRequest(call, frame.message());
                });
            } catch (RuntimeException e) {
                // The node is stopping or overloaded; the peer will retry.
                LOG.debug("rejected a {} request from {}", frame.kind(), channel.remoteAddress(), e);
                call.sendResponse(RpcRequests.ErrorResponse.newBuilder()
                        .setErrorCode(RaftError.EBUSY.getNumber())
                        .setErrorMsg("request rejected: " + ErrorText.of(e))
                        .build());
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            if (!appendExecutor.isShutdown()) {
                // The library may block here, and this thread serves every connection.
                appendExecutor.execute(() -> closeListeners.forEach(
                        listener -> listener.onClosed(String.valueOf(channel.remoteAddress()), this)));
            }
            context.fireChannelInactive();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            if (cause instanceof RaftFrameDecoder.VersionMismatchException) {
                logRejection(channel, ErrorText.of(cause));
                // Closing now could discard the reply, so the other master or the greeting timeout closes.
                channel.writeAndFlush(RaftFrame.versionReply(FormatVersion.CURRENT));
                return;
            }
            Throwable reason = cause.getCause() == null ? cause : cause.getCause();
            logRejection(channel, ErrorText.of(reason));
            context.close();
        }

        @Override
        public @Nullable Object getAttribute(String key) {
            return attributes.get(key);
        }

        @Override
        public void setAttribute(String key, Object value) {
            attributes.put(key, value);
        }

        @Override
        public @Nullable Object setAttributeIfAbsent(String key, Object value) {
            return attributes.putIfAbsent(key, value);
        }

        @Override
        public void close() {
            channel.close();
        }
    }

    /** A request that awaits its response. */
    private record Call(RequestHandler connection, long callId) implements RpcContext {

        @Override
        public void sendResponse(Object response) {
            RaftMessageKind kind = RaftMessageKind.of(response);
            if (kind == null || kind.isRequest()) {
                throw new IllegalArgumentException(response.getClass() + " is not a valid response between masters");
            }
            connection.channel.writeAndFlush(new RaftFrame(kind, callId, (Message) response));
        }

        @Override
        public Connection getConnection() {
            return connection;
        }

        @Override
        public String getRemoteAddress() {
            return String.valueOf(connection.channel.remoteAddress());
        }
    }
}
