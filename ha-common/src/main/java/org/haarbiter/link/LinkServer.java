package org.haarbiter.link;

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
import org.haarbiter.time.Ticker;
import org.haarbiter.wire.FormatVersion;
import org.haarbiter.wire.LinkFrame;
import org.haarbiter.wire.LinkReader;
import org.haarbiter.wire.LinkWriter;
import org.haarbiter.wire.WireException;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerRequest;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The accepting end of the link, at a master and at an agent: accepts agents. A peer that breaks the rules is closed, and named in one warning a minute.
 * {@link #start} and {@link #close} are for one thread.
 */
public final class LinkServer implements AutoCloseable {
    /**
     * The most connections with one certificate. An agent has one connection, and its lost ones linger for a moment. The agents of a
     * cluster's nodes may share a certificate.
     */
    private static final int MOST_OF_CERTIFICATE = 64;

    private static final Logger LOG = LoggerFactory.getLogger(LinkServer.class);
    private static final int BACKLOG = 4096;

    /** The number of connections from which on a thread rests between two rounds. */
    private static final int MANY = 200;

    private static final long REST_NANOS = 5_000_000;

    /** The rest while a whole heartbeat came less than {@link #NEWS_NANOS} ago. */
    private static final long SHORT_REST_NANOS = 500_000;

    private static final long NEWS_NANOS = 100_000_000;

    private final Endpoint bind;
    private final @Nullable Tls tls;
    private final LinkSettings settings;
    private final Ticker ticker;
    private final LinkServerListener listener;
    private final EventLoopGroup loops;
    private final boolean ownLoops;
    private final AtomicLong ids = new AtomicLong();
    private final Entrance entrance;

    private final LatelyUsed<CertificateNames, Allowance> allowances;

    /** The end of the reading round of each thread. */
    private final ThreadLocal<RoundEnd> roundEnds = ThreadLocal.withInitial(RoundEnd::new);

    /** The check of which peers may speak here at all. */
    private final PeerCheck callers;

    private final Map<CertificateNames, Integer> connected = new ConcurrentHashMap<>();
    private volatile @Nullable Channel listening;

    /**
     * Doesn't bind yet.
     *
     * @param bind where to listen
     * @param tls null for an unencrypted link, where the network alone says who is an agent; otherwise an agent is heard only
     *     for the member that its certificate names
     * @param threads event-loop threads, 1 or more
     */
    public LinkServer(
            Endpoint bind,
            @Nullable Tls tls,
            LinkSettings settings,
            int threads,
            Ticker ticker,
            LinkServerListener listener) {
        this.bind = bind;
        this.tls = tls;
        this.settings = settings;
        this.ticker = ticker;
        this.listener = listener;
        this.entrance = entrance(tls, settings, ticker);
        this.allowances = new LatelyUsed<>(2 * settings.maxConnections());
        this.loops = new MultiThreadIoEventLoopGroup(
                threads, new DefaultThreadFactory("link-server", true), NioIoHandler.newFactory());
        this.ownLoops = true;
        this.callers = tls == null
                ? PeerCheck.ANYBODY
                : names -> tls.rules().anyAgentHere().problem(names);
    }

    /** Creates a server that shares the thread of an agent's links. That thread is closed after this server. Doesn't bind yet. */
    public LinkServer(
            Endpoint bind,
            @Nullable Tls tls,
            LinkSettings settings,
            LinkLoop links,
            Ticker ticker,
            LinkServerListener listener) {
        this.bind = bind;
        this.tls = tls;
        this.settings = settings;
        this.ticker = ticker;
        this.listener = listener;
        this.entrance = entrance(tls, settings, ticker);
        this.allowances = new LatelyUsed<>(2 * settings.maxConnections());
        this.loops = links.group();
        this.ownLoops = false;
        this.callers = tls == null
                ? PeerCheck.ANYBODY
                : names -> tls.rules().siblingOf(tls.own()).problem(names);
    }

    private static Entrance entrance(@Nullable Tls tls, LinkSettings settings, Ticker ticker) {
        return new Entrance(
                "agents", settings.maxConnections(), settings.maxConnectionsPerAddress(), tls != null, ticker);
    }

    /**
     * Begins to accept.
     *
     * @throws IOException naming the address, where it can't be bound
     */
    public void start() throws IOException {
        ChannelFuture bound = entrance.before(loops, this::accept)
                .option(ChannelOption.SO_BACKLOG, BACKLOG)
                .bind(new InetSocketAddress(bind.host(), bind.port()))
                .awaitUninterruptibly();
        Throwable failure = bound.cause();
        if (failure != null) {
            close();
            throw new IOException(
                    "link: can't listen on " + bind + ": " + Frames.sentence(failure)
                            + " (must be an address of this machine and a port nobody uses)",
                    failure);
        }
        listening = bound.channel();
    }

    /** The port's refusals, for metrics. */
    public PortLimits limits() {
        return entrance.limits();
    }

    /** Marks the address of a legitimate agent as known: strangers elsewhere can't keep that agent from connecting. */
    public void expect(InetAddress address) {
        entrance.know(address);
    }

    /** The executor that does the work of handshakes. */
    Executor handshakes(Channel channel) {
        return entrance.handshakes(channel);
    }

    /** How many agents are connected, TLS handshakes included. */
    public int connections() {
        return entrance.limits().connections();
    }

    /** Closes all connections and frees the port; returns when that is done. */
    @Override
    public void close() {
        Channel known = listening;
        if (known != null) {
            // First, by itself: a connection that is accepted while its thread ends can keep the port from being freed.
            known.close().awaitUninterruptibly();
        }
        if (ownLoops) {
            loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        }
        entrance.close();
    }

    private void accept(Channel channel) {
        Endpoint remote = Frames.remote(channel);
        if (remote == null) {
            var unused = channel.close();
            return;
        }
        Frames.configure(channel);
        if (tls != null) {
            SslHandler handler = tls.server().newHandler(channel.alloc(), entrance.handshakes(channel));
            entrance.encrypt(channel, handler, settings.connectMillis());
        }
        Handler handler = new Handler(
                new AgentConnection(ids.incrementAndGet(), remote, channel, new Allowance(settings, ticker)));
        Frames.addTo(channel.pipeline(), settings.frameBytes(), handler::admits);
        channel.pipeline().addLast(handler);
    }

    /**
     * Counts a connection; false if its certificate has too many. Without this limit one stolen key could take all connections, each
     * with a full burst of heartbeats.
     */
    private boolean mayConnect(CertificateNames names, Channel channel) {
        boolean fits = connected.merge(names, 1, Integer::sum) <= MOST_OF_CERTIFICATE;
        channel.closeFuture()
                .addListener(
                        closed -> connected.computeIfPresent(names, (same, count) -> count == 1 ? null : count - 1));
        return fits;
    }

    /**
     * Runs after a thread has read all connections that had something. With many agents it then rests a moment, so that the next round
     * finds several heartbeats. Waking a thread takes longer than reading a heartbeat does.
     */
    private final class RoundEnd implements Runnable {
        private boolean awaited;
        private long newsNanos = ticker.nanos();

        void await(Executor thread) {
            if (!awaited) {
                awaited = true;
                thread.execute(this);
            }
        }

        /** A whole heartbeat came: a switch may have begun, and each of its steps waits for a round. */
        void news() {
            newsNanos = ticker.nanos();
        }

        @Override
        public void run() {
            awaited = false;
            listener.roundEnded();
            if (connections() >= MANY) {
                LockSupport.parkNanos(ticker.nanos() - newsNanos < NEWS_NANOS ? SHORT_REST_NANOS : REST_NANOS);
            }
        }
    }

    private final class Handler extends SimpleChannelInboundHandler<LinkFrame> {
        private final AgentConnection agent;
        private final LinkReader reader = new LinkReader();
        private final RoundEnd roundEnd = roundEnds.get();
        private boolean connected;
        private boolean heard;

        Handler(AgentConnection agent) {
            super(LinkFrame.class);
            this.agent = agent;
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (tls == null) {
                connected(context);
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
                    String problem = callers.problem(names);
                    if (problem == null && !mayConnect(names, context.channel())) {
                        problem = names + " has " + MOST_OF_CERTIFICATE + " connections already";
                    }
                    if (problem != null) {
                        refused(PortLimits.Reason.PROTOCOL, problem + "; closed");
                        var unused = context.close();
                    } else if (tls.guard(session, context.channel())) {
                        entrance.proved(context.channel());
                        agent.proven(names, tls.rules(), allowances.of(names, () -> new Allowance(settings, ticker)));
                        connected(context);
                    }
                } else if (handshake.isSuccess()) {
                    throw new IllegalStateException("a handshake without TLS");
                } else {
                    exceptionCaught(context, handshake.cause());
                }
            }
            context.fireUserEventTriggered(event);
        }

        private void connected(ChannelHandlerContext context) {
            connected = true;
            var idle = context.executor()
                    .scheduleWithFixedDelay(
                            () -> closeIdle(context),
                            settings.idleMillis(),
                            settings.idleMillis(),
                            TimeUnit.MILLISECONDS);
            context.channel().closeFuture().addListener(closed -> idle.cancel(false));
            listener.connected(agent);
        }

        private void refused(PortLimits.Reason reason, String sentence) {
            entrance.limits()
                    .refused(reason, agent.remote().host(), agent.names(), agent + ": " + sentence, ticker.nanos());
        }

        private void closeIdle(ChannelHandlerContext context) {
            if (!heard) {
                refused(PortLimits.Reason.PROTOCOL, "nothing heard for " + settings.idleMillis() + " ms; closed");
                var unused = context.close();
            }
            heard = false;
        }

        /** True if the frame is to be read. Drops frames that came in with the end of a handshake whose peer wasn't accepted. */
        boolean admits(ChannelHandlerContext context, int bytes) {
            return connected
                    && agent.allowance()
                            .admits(
                                    bytes,
                                    context.channel(),
                                    () -> refused(
                                            PortLimits.Reason.RATE,
                                            "more than " + settings.framesPerSecond()
                                                    + " messages a second; it is read more slowly"));
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, LinkFrame frame) throws WireException {
            if (frame.getFormatVersion() != FormatVersion.CURRENT) {
                refused(PortLimits.Reason.PROTOCOL, FormatVersion.peerMismatch("the agent", frame.getFormatVersion()));
                // The pong tells the agent this version. Closing now could discard it, so the agent or the idle timeout
                // closes.
                pong(context);
                return;
            }
            switch (frame.getBodyCase()) {
                case HEARTBEAT -> {
                    roundEnd.news();
                    heard(context, reader.heartbeat(frame.getHeartbeat()));
                }
                case BRIEF -> {
                    Heartbeat heartbeat = reader.heartbeat(frame.getBrief());
                    if (heartbeat != null) {
                        heard(context, heartbeat);
                    } else if (context.channel().isWritable()) {
                        // Its basis was dropped, as one of too many frames.
                        Frames.send(context.channel(), LinkWriter.lacksBasis());
                    }
                }
                case PEER_REQUEST -> {
                    heard = true;
                    PeerRequest request = LinkReader.request(frame.getPeerRequest());
                    agent.mustSpeakFor(request.group(), request.member());
                    listener.request(agent, request);
                }
                case PING -> {
                    heard = true;
                    pong(context);
                }
                case ANSWER, BRIEF_ANSWER, PEER_ANSWER, PONG, BODY_NOT_SET ->
                    throw new WireException(
                            "frame: " + frame.getBodyCase() + " (must be a heartbeat, a request or a ping)");
            }
        }

        private void pong(ChannelHandlerContext context) {
            // A peer that pings and doesn't read gets no more pongs than fit.
            if (context.channel().isWritable()) {
                Frames.send(context.channel(), LinkWriter.pong());
            }
        }

        private void heard(ChannelHandlerContext context, Heartbeat heartbeat) throws WireException {
            heard = true;
            agent.allowance().count(reader.ranges());
            agent.mustSpeakFor(
                    heartbeat.sighting().group(), heartbeat.sighting().member());
            listener.heartbeat(agent, heartbeat, ticker.nanos());
            roundEnd.await(context.executor());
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
                listener.disconnected(agent);
            }
            context.fireChannelInactive();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            Throwable root = Frames.root(error);
            if (root instanceof WireException || root instanceof SSLException) {
                refused(PortLimits.Reason.PROTOCOL, Frames.sentence(error) + "; closed");
            } else if (root instanceof IOException) {
                LOG.debug("link: {}: {}", agent, Frames.sentence(error));
            } else {
                LOG.error("link: {}: a defect; closed", agent, root);
            }
            var unused = context.close();
        }
    }
}
