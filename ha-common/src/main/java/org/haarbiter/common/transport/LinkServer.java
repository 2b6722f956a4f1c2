package org.haarbiter.common.transport;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.LruMap;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts link connections from agents, on a master or an agent. A peer that violates the protocol is disconnected and
 * logged at most once a minute. Call {@link #start} and {@link #close} from one thread.
 */
public final class LinkServer implements AutoCloseable {
    /**
     * The maximum number of connections per certificate. An agent has one, but lost ones linger briefly, and the agents
     * of a cluster's nodes may share a certificate.
     */
    private static final int MAX_PER_CERTIFICATE = 64;

    private static final Logger LOG = LoggerFactory.getLogger(LinkServer.class);
    private static final int BACKLOG = 4096;

    /** With this many connections or more, a thread pauses between read batches. */
    private static final int BATCHING_THRESHOLD = 200;

    private static final long BATCH_DELAY_NANOS = 5_000_000;

    /** The pause while the last full heartbeat is less than {@link #RECENT_CHANGE_NANOS} old. */
    private static final long SHORT_BATCH_DELAY_NANOS = 500_000;

    private static final long RECENT_CHANGE_NANOS = 100_000_000;

    private final HostPort bindAddress;
    private final @Nullable TlsContext tls;
    private final LinkSettings settings;
    private final Ticker ticker;
    private final LinkServerListener listener;
    private final EventLoopGroup eventLoops;
    private final boolean ownsEventLoops;
    private final AtomicLong ids = new AtomicLong();
    private final TlsAcceptor acceptor;

    private final LruMap<CertificateNames, InboundThrottle> throttles;

    /** Each thread's end-of-batch task. */
    private final ThreadLocal<BatchEnd> batchEnds = ThreadLocal.withInitial(BatchEnd::new);

    /** Decides which peers may connect. */
    private final PeerVerifier verifier;

    private final Map<CertificateNames, Integer> countByCertificate = new ConcurrentHashMap<>();
    private volatile @Nullable Channel serverChannel;

    /**
     * Creates a server without binding.
     *
     * @param bindAddress the listen address
     * @param tls null for an unencrypted link, which trusts the network; otherwise an agent may report only for the
     *     member that its certificate identifies
     * @param threads event-loop threads, 1 or more
     */
    public LinkServer(
            HostPort bindAddress,
            @Nullable TlsContext tls,
            LinkSettings settings,
            int threads,
            Ticker ticker,
            LinkServerListener listener) {
        this.bindAddress = bindAddress;
        this.tls = tls;
        this.settings = settings;
        this.ticker = ticker;
        this.listener = listener;
        this.acceptor = newAcceptor(tls, settings, ticker);
        this.throttles = new LruMap<>(2 * settings.maxConnections());
        this.eventLoops = new MultiThreadIoEventLoopGroup(
                threads, new DefaultThreadFactory("link-server", true), NioIoHandler.newFactory());
        this.ownsEventLoops = true;
        this.verifier = tls == null
                ? PeerVerifier.ACCEPT_ALL
                : names -> tls.rules().anyClusterAgent().verify(names);
    }

    /** Creates an unbound server on the event loop of an agent's links. Close this server before that loop. */
    public LinkServer(
            HostPort bindAddress,
            @Nullable TlsContext tls,
            LinkSettings settings,
            LinkLoop linkLoop,
            Ticker ticker,
            LinkServerListener listener) {
        this.bindAddress = bindAddress;
        this.tls = tls;
        this.settings = settings;
        this.ticker = ticker;
        this.listener = listener;
        this.acceptor = newAcceptor(tls, settings, ticker);
        this.throttles = new LruMap<>(2 * settings.maxConnections());
        this.eventLoops = linkLoop.group();
        this.ownsEventLoops = false;
        this.verifier = tls == null
                ? PeerVerifier.ACCEPT_ALL
                : names -> tls.rules().sameGroupAs(tls.ownNames()).verify(names);
    }

    private static TlsAcceptor newAcceptor(@Nullable TlsContext tls, LinkSettings settings, Ticker ticker) {
        return new TlsAcceptor(
                "agents", settings.maxConnections(), settings.maxConnectionsPerAddress(), tls != null, ticker);
    }

    /**
     * Binds and starts accepting.
     *
     * @throws IOException if the address cannot be bound; the message includes it
     */
    public void start() throws IOException {
        ChannelFuture bindFuture = acceptor.newBootstrap(eventLoops, this::accept)
                .option(ChannelOption.SO_BACKLOG, BACKLOG)
                .bind(new InetSocketAddress(bindAddress.host(), bindAddress.port()))
                .awaitUninterruptibly();
        Throwable failure = bindFuture.cause();
        if (failure != null) {
            close();
            throw new IOException(
                    "link: cannot listen on " + bindAddress + ": " + Frames.describe(failure)
                            + " (must be a local address and a free port)",
                    failure);
        }
        serverChannel = bindFuture.channel();
    }

    /** The connection limits, whose rejections are exported as metrics. */
    public ConnectionLimits limits() {
        return acceptor.limits();
    }

    /**
     * Marks a legitimate agent's address as known, so that unauthenticated clients elsewhere cannot lock that agent
     * out.
     */
    public void addKnownAddress(InetAddress address) {
        acceptor.addKnownAddress(address);
    }

    /** The executor for TLS handshakes. */
    Executor handshakeExecutor(Channel channel) {
        return acceptor.handshakeExecutor(channel);
    }

    /** The number of connections, including those in the TLS handshake. */
    public int connections() {
        return acceptor.limits().connections();
    }

    /** Closes all connections and the port, and waits for completion. */
    @Override
    public void close() {
        Channel channel = serverChannel;
        if (channel != null) {
            // Close the listener first: a connection accepted during event loop shutdown can keep the port bound.
            channel.close().awaitUninterruptibly();
        }
        if (ownsEventLoops) {
            eventLoops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        }
        acceptor.close();
    }

    private void accept(Channel channel) {
        HostPort remote = Frames.remoteAddress(channel);
        if (remote == null) {
            var _ = channel.close();
            return;
        }
        Frames.configure(channel);
        if (tls != null) {
            SslHandler handler = tls.server().newHandler(channel.alloc(), acceptor.handshakeExecutor(channel));
            acceptor.addTls(channel, handler, settings.connectMillis());
        }
        Handler handler = new Handler(
                new AgentConnection(ids.incrementAndGet(), remote, channel, new InboundThrottle(settings, ticker)));
        Frames.addCodec(channel.pipeline(), settings.maxFrameBytes(), handler::admit);
        channel.pipeline().addLast(handler);
    }

    /**
     * Counts a connection; returns false if its certificate has too many. Otherwise one stolen key could occupy all
     * connections, each with a full burst of heartbeats.
     */
    private boolean tryAcquire(CertificateNames names, Channel channel) {
        boolean withinLimit = countByCertificate.merge(names, 1, Integer::sum) <= MAX_PER_CERTIFICATE;
        channel.closeFuture()
                .addListener(closed ->
                        countByCertificate.computeIfPresent(names, (key, count) -> count == 1 ? null : count - 1));
        return withinLimit;
    }

    /**
     * Runs after a thread has read all ready connections. With many agents it then pauses briefly, so that the next
     * batch has several heartbeats. Waking a thread costs more than reading a heartbeat.
     */
    private final class BatchEnd implements Runnable {
        private boolean scheduled;
        private long lastChangeNanos = ticker.nanos();

        void schedule(Executor executor) {
            if (!scheduled) {
                scheduled = true;
                executor.execute(this);
            }
        }

        /** A full heartbeat may mean that a switch has begun, and each step of a switch waits for a batch. */
        void onFullHeartbeat() {
            lastChangeNanos = ticker.nanos();
        }

        @Override
        public void run() {
            scheduled = false;
            listener.onBatchEnd();
            if (connections() >= BATCHING_THRESHOLD) {
                LockSupport.parkNanos(
                        ticker.nanos() - lastChangeNanos < RECENT_CHANGE_NANOS
                                ? SHORT_BATCH_DELAY_NANOS
                                : BATCH_DELAY_NANOS);
            }
        }
    }

    private final class Handler extends SimpleChannelInboundHandler<LinkFrame> {
        private final AgentConnection agent;
        private final MessageDecoder decoder = new MessageDecoder();
        private final BatchEnd batchEnd = batchEnds.get();
        private boolean connected;
        private boolean frameReceived;

        Handler(AgentConnection agent) {
            super(LinkFrame.class);
            this.agent = agent;
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (tls == null) {
                onConnected(context);
            }
            context.fireChannelActive();
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                if (handshake.isSuccess() && tls != null) {
                    SSLSession session =
                            context.pipeline().get(SslHandler.class).engine().getSession();
                    CertificateNames names = CertificateNames.of(session);
                    String problem = verifier.verify(names);
                    if (problem == null && !tryAcquire(names, context.channel())) {
                        problem = names + " has " + MAX_PER_CERTIFICATE + " connections already";
                    }
                    if (problem != null) {
                        recordRejection(ConnectionLimits.Reason.PROTOCOL, problem + "; closed");
                        var _ = context.close();
                    } else if (tls.track(session, context.channel())) {
                        acceptor.onAuthenticated(context.channel());
                        agent.onAuthenticated(
                                names,
                                KeyIds.isInSerial(TlsContext.chain(session).get(0)),
                                tls.rules(),
                                throttles.getOrCreate(names, () -> new InboundThrottle(settings, ticker)));
                        onConnected(context);
                    }
                } else if (handshake.isSuccess()) {
                    throw new IllegalStateException("a handshake without TLS");
                } else {
                    exceptionCaught(context, handshake.cause());
                }
            }
            context.fireUserEventTriggered(event);
        }

        private void onConnected(ChannelHandlerContext context) {
            connected = true;
            var idleCheck = context.executor()
                    .scheduleWithFixedDelay(
                            () -> closeIfIdle(context),
                            settings.idleMillis(),
                            settings.idleMillis(),
                            TimeUnit.MILLISECONDS);
            context.channel().closeFuture().addListener(closed -> idleCheck.cancel(false));
            listener.onConnected(agent);
        }

        private void recordRejection(ConnectionLimits.Reason reason, String message) {
            acceptor.limits()
                    .recordRejection(
                            reason, agent.remote().host(), agent.names(), agent + ": " + message, ticker.nanos());
        }

        private void closeIfIdle(ChannelHandlerContext context) {
            if (!frameReceived) {
                recordRejection(
                        ConnectionLimits.Reason.PROTOCOL,
                        "nothing received for " + settings.idleMillis() + " ms; closed");
                var _ = context.close();
            }
            frameReceived = false;
        }

        /**
         * Whether the frame should be parsed. Drops frames that arrived with the end of a rejected peer's handshake.
         */
        boolean admit(ChannelHandlerContext context, int bytes) {
            return connected
                    && agent.throttle()
                            .admit(
                                    bytes,
                                    context.channel(),
                                    () -> recordRejection(
                                            ConnectionLimits.Reason.RATE,
                                            "more than " + settings.framesPerSecond()
                                                    + " messages per second; throttling"));
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, LinkFrame frame) throws WireException {
            if (!FormatVersion.isCompatiblePeer(frame.getFormatVersion())) {
                recordRejection(
                        ConnectionLimits.Reason.PROTOCOL,
                        FormatVersion.peerMismatch("the agent", frame.getFormatVersion()));
                // The pong carries this version to the agent. Closing now could discard it, so leave that to the agent
                // or the idle timeout.
                sendPong(context);
                return;
            }
            switch (frame.getBodyCase()) {
                case HEARTBEAT -> {
                    batchEnd.onFullHeartbeat();
                    agent.setFormatVersion(frame.getFormatVersion());
                    handleHeartbeat(context, decoder.heartbeat(frame.getHeartbeat()));
                }
                case DELTA_HEARTBEAT -> {
                    Heartbeat heartbeat = decoder.heartbeat(frame.getDeltaHeartbeat());
                    if (heartbeat != null) {
                        handleHeartbeat(context, heartbeat);
                    } else if (context.channel().isWritable()) {
                        // Its base was dropped by the throttle.
                        Frames.send(context.channel(), MessageEncoder.baseMissing());
                    }
                }
                case PEER_LEASE_REQUEST -> {
                    frameReceived = true;
                    PeerLeaseRequest request = MessageDecoder.request(frame.getPeerLeaseRequest());
                    agent.checkAgentOf(request.group(), request.member());
                    listener.onRequest(agent, request);
                }
                case PING -> {
                    frameReceived = true;
                    sendPong(context);
                }
                case RESPONSE, DELTA_RESPONSE, PEER_LEASE_RESPONSE, PONG, ROSTER, PASSWORD_TASK, BODY_NOT_SET ->
                    throw new WireException(
                            "frame: " + frame.getBodyCase() + " (must be a heartbeat, a request or a ping)");
            }
        }

        private void sendPong(ChannelHandlerContext context) {
            // Do not buffer unbounded pongs for a peer that does not read.
            if (context.channel().isWritable()) {
                Frames.send(context.channel(), MessageEncoder.pong());
            }
        }

        private void handleHeartbeat(ChannelHandlerContext context, Heartbeat heartbeat) throws WireException {
            frameReceived = true;
            agent.throttle().chargeRanges(decoder.ranges());
            agent.checkAgentOf(heartbeat.report().group(), heartbeat.report().member());
            listener.onHeartbeat(agent, heartbeat, ticker.nanos());
            batchEnd.schedule(context.executor());
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            agent.flush();
            context.fireChannelWritabilityChanged();
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            if (connected) {
                connected = false;
                listener.onDisconnected(agent);
            }
            context.fireChannelInactive();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            Throwable root = Frames.unwrap(error);
            if (root instanceof WireException || root instanceof SSLException) {
                recordRejection(ConnectionLimits.Reason.PROTOCOL, Frames.describe(error) + "; closed");
            } else if (root instanceof IOException) {
                LOG.debug("link: {}: {}", agent, Frames.describe(error));
            } else {
                LOG.error("link: {}: internal error; closed", agent, root);
            }
            var _ = context.close();
        }
    }
}
