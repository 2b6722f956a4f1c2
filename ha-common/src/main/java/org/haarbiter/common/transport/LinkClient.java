package org.haarbiter.common.transport;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.ConnectTimeoutException;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireException;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An agent's link to one master or to another agent of its group. Connects, reconnects, and sends the latest message.
 * The public methods are thread-safe and never block.
 */
public final class LinkClient implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LinkClient.class);
    private static final int MIN_BACKOFF_MILLIS = 50;
    private static final int MAX_BACKOFF_MILLIS = 1000;

    /** A message for all links. The first link that is ready encodes the frame, and the others reuse it. */
    private static final class OutgoingMessage {
        private final Supplier<LinkFrame> frameSupplier;
        private final @Nullable Heartbeat heartbeat;
        private final long queuedNanos;
        private @Nullable LinkFrame frame;

        OutgoingMessage(Supplier<LinkFrame> frameSupplier, @Nullable Heartbeat heartbeat, long queuedNanos) {
            this.frameSupplier = frameSupplier;
            this.heartbeat = heartbeat;
            this.queuedNanos = queuedNanos;
        }

        synchronized LinkFrame frame() {
            LinkFrame cached = frame;
            if (cached == null) {
                cached = frameSupplier.get();
                frame = cached;
            }
            return cached;
        }
    }

    private final HostPort remote;
    private final String peerLabel;
    private final @Nullable TlsContext tls;
    private final PeerVerifier verifier;
    private final LinkSettings settings;
    private final LinkLoop linkLoop;
    private final EventLoop loop;
    private final Ticker ticker;
    private final LinkClientListener listener;
    private final InboundThrottle throttle;
    private final ConflatingMailbox<OutgoingMessage> mailbox = new ConflatingMailbox<>(this::frame);

    private final AtomicBoolean resolvingProbe = new AtomicBoolean();

    private volatile boolean connected;
    private volatile @Nullable String failure;

    /** The address at which the peer last responded; null if it never has. */
    private volatile @Nullable SocketAddress connectedAddress;

    // Confined to the event loop.
    private boolean closed;
    private @Nullable Channel readyChannel;
    private @Nullable Handler activeHandler;
    private @Nullable Channel channel;
    private @Nullable InetAddress address;
    private boolean resolving;
    private int backoffMillis = MIN_BACKOFF_MILLIS;
    private boolean mismatchLogged;

    /**
     * Creates a client without connecting.
     *
     * @param remote the peer's address
     * @param peerLabel the peer's name in messages: "master", or a specific agent
     * @param tls null for an unencrypted link
     * @param verifier verifies the peer's identity; used only with TLS
     * @param links shared by all clients of the process
     */
    public LinkClient(
            HostPort remote,
            String peerLabel,
            @Nullable TlsContext tls,
            PeerVerifier verifier,
            LinkSettings settings,
            LinkLoop links,
            Ticker ticker,
            LinkClientListener listener) {
        this.remote = remote;
        this.peerLabel = peerLabel;
        this.tls = tls;
        this.verifier = verifier;
        this.settings = settings;
        this.linkLoop = links;
        this.loop = links.group().next();
        this.ticker = ticker;
        this.listener = listener;
        this.throttle = new InboundThrottle(settings, ticker);
    }

    /** Connects, and keeps reconnecting until {@link #close}. Call once. */
    public void start() {
        loop.execute(this::connect);
    }

    /** The peer's address. */
    public HostPort remote() {
        return remote;
    }

    /** Whether the peer has sent a frame on the current connection. */
    public boolean connected() {
        return connected;
    }

    /** Why the link is down, for an operator; null while it is connected and before the first failure. */
    public @Nullable String failure() {
        return failure;
    }

    /**
     * Sends immediately if the link is up. Otherwise the latest heartbeat is kept and sent first on reconnect, unless
     * it is older than {@code readTimeoutMillis} by then.
     */
    public void send(Heartbeat heartbeat) {
        sendToAll(List.of(this), heartbeat);
    }

    /**
     * Sends a heartbeat on each link, as {@link #send(Heartbeat)} does. The links share one clock; the frame is encoded
     * once.
     */
    public static void sendToAll(Collection<LinkClient> masters, Heartbeat heartbeat) {
        sendToAll(masters, () -> MessageEncoder.frame(heartbeat), heartbeat);
    }

    /** Sends a request to other agents of the group, as {@link #send(Heartbeat)} does. */
    public static void sendToAll(Collection<LinkClient> peers, PeerLeaseRequest request) {
        sendToAll(peers, () -> MessageEncoder.frame(request), null);
    }

    private static void sendToAll(
            Collection<LinkClient> links, Supplier<LinkFrame> frameSupplier, @Nullable Heartbeat heartbeat) {
        OutgoingMessage outgoing = null;
        for (LinkClient link : links) {
            outgoing = outgoing == null ? new OutgoingMessage(frameSupplier, heartbeat, link.ticker.nanos()) : outgoing;
            link.send(outgoing);
        }
    }

    private void send(OutgoingMessage outgoing) {
        if (mailbox.put(outgoing)) {
            Frames.execute(loop, this::flush);
        }
    }

    /** Sends a ping, unless the link is down or congested. */
    public void ping() {
        Frames.execute(loop, () -> {
            Channel current = readyChannel;
            if (current != null && current.isWritable()) {
                Frames.send(current, MessageEncoder.ping());
            }
        });
    }

    /**
     * Tests whether the peer's host responds, with a separate TCP connection that carries no data. Does nothing unless
     * the link was up before, or while an earlier probe's host name is being resolved.
     *
     * @param target another address of that host; null for the link's own
     * @param onResponse runs on the event loop if the host accepts or refuses the connection within the connect timeout
     */
    public void probeHost(@Nullable HostPort target, Runnable onResponse) {
        SocketAddress linkAddress = connectedAddress;
        if (linkAddress != null && target == null) {
            probe(linkAddress, onResponse);
        } else if (linkAddress != null && target != null && resolvingProbe.compareAndSet(false, true)) {
            linkLoop.resolvers().execute(() -> {
                InetSocketAddress resolved = new InetSocketAddress(target.host(), target.port());
                resolvingProbe.set(false);
                if (!resolved.isUnresolved()) {
                    probe(resolved, onResponse);
                }
            });
        }
    }

    private void probe(SocketAddress target, Runnable onResponse) {
        Frames.execute(loop, () -> {
            ChannelFuture attempt = new Bootstrap()
                    .group(loop)
                    .channel(NioSocketChannel.class)
                    .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, settings.connectMillis())
                    // Close with a reset, which leaves no socket in TIME_WAIT.
                    .option(ChannelOption.SO_LINGER, 0)
                    .handler(new ChannelInboundHandlerAdapter())
                    .connect(target, linkLoop.localAddress());
            attempt.addListener(done -> {
                var _ = attempt.channel().close();
                Throwable cause = done.cause();
                if (cause == null
                        || (cause instanceof ConnectException && !(cause instanceof ConnectTimeoutException))) {
                    onResponse.run();
                }
            });
        });
    }

    /** Whether the peer has sent a frame on any connection. */
    public boolean wasConnected() {
        return connectedAddress != null;
    }

    /** Closes the link permanently. The listener may still receive {@code onDisconnected}. */
    @Override
    public void close() {
        Frames.execute(loop, () -> {
            closed = true;
            if (channel != null) {
                var _ = channel.close();
            }
        });
    }

    private @Nullable LinkFrame frame(OutgoingMessage outgoing) {
        // Drop a message queued before the agent stalled, so that it is not mistaken for current state.
        long ageNanos = ticker.nanos() - outgoing.queuedNanos;
        Handler connection = activeHandler;
        return connection == null || ageNanos > TimeUnit.MILLISECONDS.toNanos(settings.readTimeoutMillis())
                ? null
                : connection.frame(outgoing);
    }

    private void flush() {
        // A write that fails immediately closes the channel and clears the field.
        Channel current = readyChannel;
        if (current != null) {
            mailbox.flush(current);
        }
    }

    private void connect() {
        if (closed) {
            return;
        }
        byte[] literal = NetUtil.createByteArrayFromIpAddressString(remote.host());
        if (literal != null) {
            try {
                connect(InetAddress.getByAddress(literal));
            } catch (UnknownHostException e) {
                throw new IllegalStateException("an address has 4 or 16 bytes", e);
            }
            return;
        }
        boolean addressKnown = address != null;
        if (!resolving) {
            resolving = true;
            linkLoop.resolvers().execute(() -> resolve(addressKnown));
        }
        // Use the last known address while the DNS server is unresponsive.
        if (address != null) {
            connect(address);
        }
    }

    private void resolve(boolean addressKnown) {
        InetAddress resolved = null;
        String reason = "";
        try {
            resolved = InetAddress.getByName(remote.host());
        } catch (UnknownHostException e) {
            reason = "cannot resolve " + remote.host();
        }
        InetAddress result = resolved;
        String message = reason;
        Frames.execute(loop, () -> {
            resolving = false;
            if (result != null) {
                address = result;
            }
            if (!addressKnown && result != null) {
                connect(result);
            } else if (!addressKnown) {
                onFailure(message, false);
            }
        });
    }

    private void connect(InetAddress target) {
        if (closed) {
            return;
        }
        Handler handler = new Handler();
        ChannelFuture connectFuture = new Bootstrap()
                .group(loop)
                .channel(NioSocketChannel.class)
                .option(ChannelOption.ALLOCATOR, linkLoop.allocator())
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, settings.connectMillis())
                .handler(new ChannelInitializer<Channel>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        Frames.configure(channel);
                        if (tls != null) {
                            SslHandler handler = tls.clientHandler(channel.alloc(), remote);
                            handler.setHandshakeTimeoutMillis(settings.connectMillis());
                            channel.pipeline().addLast(handler);
                        }
                        Frames.addCodec(channel.pipeline(), settings.maxFrameBytes(), handler::admit);
                        channel.pipeline().addLast(handler);
                    }
                })
                .connect(new InetSocketAddress(target, remote.port()), linkLoop.localAddress());
        channel = connectFuture.channel();
        // Every attempt ends here: a channel that never connected closes without becoming inactive. The connect result
        // is already set, although its listeners may not have run yet.
        channel.closeFuture().addListener(done -> {
            Throwable cause = connectFuture.cause();
            if (cause != null) {
                handler.recordReason(Frames.describe(cause));
            }
            handler.onClosed();
        });
    }

    /**
     * Ends an attempt and schedules the next. A version mismatch is logged even after another failure, as when a master
     * is upgraded.
     */
    private void onFailure(String reason, boolean versionMismatch) {
        channel = null;
        readyChannel = null;
        activeHandler = null;
        boolean wasConnected = connected;
        connected = false;
        if ((failure == null || (versionMismatch && !mismatchLogged)) && !closed) {
            LOG.warn("link to {} {}: {}; retrying", peerLabel, remote, reason);
        }
        mismatchLogged = versionMismatch;
        failure = "link to " + peerLabel + " " + remote + ": " + reason
                + (versionMismatch ? "" : " (must be running and reachable from this host)");
        if (!closed) {
            // Add jitter, so that the agents of a restarted master do not all reconnect at once.
            int delay = backoffMillis / 2 + ThreadLocalRandom.current().nextInt(backoffMillis / 2 + 1);
            backoffMillis = Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS);
            var _ = loop.schedule(() -> connect(), delay, TimeUnit.MILLISECONDS);
        }
        if (wasConnected) {
            listener.onDisconnected(remote, reason);
        }
    }

    private final class Handler extends SimpleChannelInboundHandler<LinkFrame> {
        private final HostNameRecheck nameRecheck = new HostNameRecheck(remote, linkLoop.resolvers(), ticker.nanos());
        private @Nullable String reason;
        private int idleTicks;

        /** The last full heartbeat sent. */
        private @Nullable Heartbeat baseHeartbeat;

        /** The last full response received. */
        private @Nullable HeartbeatResponse baseResponse;

        private boolean established;
        private boolean frameReceived;
        private boolean timedOut;
        private boolean rejected;
        private boolean versionMismatch;

        Handler() {
            super(LinkFrame.class);
        }

        @Override
        public void channelActive(ChannelHandlerContext context) {
            if (tls == null) {
                onReady(context);
            }
            context.fireChannelActive();
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake) {
                if (handshake.isSuccess()) {
                    SSLSession session =
                            context.pipeline().get(SslHandler.class).engine().getSession();
                    String problem = verifier.verify(CertificateNames.of(session));
                    if (problem == null && tls != null && !tls.track(session, context.channel())) {
                        problem = "its certificate is rejected";
                    }
                    if (problem == null) {
                        onReady(context);
                    } else {
                        recordReason("TLS: " + problem);
                        rejected = true;
                        var _ = context.close();
                    }
                } else {
                    recordReason(Frames.describe(handshake.cause()));
                }
            }
            context.fireUserEventTriggered(event);
        }

        private void onReady(ChannelHandlerContext context) {
            readyChannel = context.channel();
            established = true;
            activeHandler = this;
            scheduleTick(context);
            Frames.send(context.channel(), MessageEncoder.ping());
            flush();
        }

        /**
         * Schedules the next tick. The ticks of all links are aligned, so that the thread wakes once for all of them.
         */
        private void scheduleTick(ChannelHandlerContext context) {
            long interval = TimeUnit.MILLISECONDS.toNanos(settings.pingMillis());
            long delay = interval - Math.floorMod(ticker.nanos(), interval);
            // Do not repeat a tick that fired slightly early.
            var _ = context.executor()
                    .schedule(
                            () -> tick(context), delay < interval / 4 ? delay + interval : delay, TimeUnit.NANOSECONDS);
        }

        /**
         * Measures the master's idle time in ticks. A clock would count a pause of this process, or a suspended
         * machine, against the master.
         */
        private void tick(ChannelHandlerContext context) {
            if (!context.channel().isActive()) {
                return;
            }
            recheckName(context);
            idleTicks++;
            if ((long) idleTicks * settings.pingMillis() >= settings.readTimeoutMillis()) {
                timedOut = true;
                recordReason("nothing received for " + settings.readTimeoutMillis() + " ms");
                var _ = context.close();
                return;
            }
            if (idleTicks >= 2 && context.channel().isWritable()) {
                Frames.send(context.channel(), MessageEncoder.ping());
            }
            scheduleTick(context);
        }

        /** A stale answer may have led to another master or agent, which would keep the connection alive. */
        private void recheckName(ChannelHandlerContext context) {
            nameRecheck.startIfDue(
                    context.channel().remoteAddress(),
                    ticker.nanos(),
                    (old, moved) -> Frames.execute(loop, () -> {
                        address = moved;
                        recordReason("its name no longer resolves to " + old.getHostAddress());
                        var _ = context.close();
                    }));
        }

        /** Encodes a message for this connection, as a delta if only the progress values have changed. */
        private LinkFrame frame(OutgoingMessage outgoing) {
            Heartbeat heartbeat = outgoing.heartbeat;
            LinkFrame delta =
                    heartbeat != null && baseHeartbeat != null ? MessageEncoder.delta(heartbeat, baseHeartbeat) : null;
            if (delta != null) {
                return delta;
            }
            baseHeartbeat = heartbeat;
            return outgoing.frame();
        }

        /**
         * Whether the frame should be parsed. Drops frames that arrived with the end of a rejected peer's handshake.
         */
        boolean admit(ChannelHandlerContext context, int bytes) {
            boolean admitted = !rejected
                    && throttle.admit(
                            bytes,
                            context.channel(),
                            () -> LOG.warn(
                                    "link to {} {}: more than {} responses per second; throttling",
                                    peerLabel,
                                    remote,
                                    settings.framesPerSecond()));
            // A dropped frame may be the base of the next delta.
            baseResponse = admitted ? baseResponse : null;
            return admitted;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, LinkFrame frame) throws WireException {
            if (!FormatVersion.isCompatiblePeer(frame.getFormatVersion())) {
                versionMismatch = true;
                throw new WireException(FormatVersion.peerMismatch("the other end", frame.getFormatVersion()));
            }
            idleTicks = 0;

            switch (frame.getBodyCase()) {
                case RESPONSE -> {
                    var response = MessageDecoder.response(frame.getResponse());
                    baseResponse = response;
                    onFrameReceived();
                    listener.onResponse(remote, response);
                }
                case DELTA_RESPONSE ->
                    listener.onResponse(remote, MessageDecoder.response(frame.getDeltaResponse(), baseResponse));
                case PEER_LEASE_RESPONSE -> {
                    var response = MessageDecoder.response(frame.getPeerLeaseResponse());
                    onFrameReceived();
                    listener.onResponse(remote, response);
                }
                case ROSTER -> {
                    try {
                        listener.onRoster(Roster.parse(frame.getRoster()));
                    } catch (IllegalArgumentException e) {
                        throw new WireException("roster: " + TextSanitizer.sanitize(String.valueOf(e.getMessage())));
                    }
                }
                case PASSWORD_TASK -> {
                    try {
                        listener.onPasswordTask(PasswordTask.parse(frame.getPasswordTask()));
                    } catch (IllegalArgumentException e) {
                        throw new WireException(String.valueOf(e.getMessage()));
                    }
                }
                case PONG -> {
                    baseHeartbeat = frame.getPong().getBaseMissing() ? null : baseHeartbeat;
                    onFrameReceived();
                    listener.onPong();
                }
                case HEARTBEAT, DELTA_HEARTBEAT, PEER_LEASE_REQUEST, PING, BODY_NOT_SET ->
                    throw new WireException("frame: " + frame.getBodyCase() + " (must be a response or a pong)");
            }
        }

        private void onFrameReceived() {
            frameReceived = true;
            if (!connected) {
                connected = true;
                connectedAddress = readyChannel == null ? connectedAddress : readyChannel.remoteAddress();
                backoffMillis = MIN_BACKOFF_MILLIS;
                if (failure != null) {
                    LOG.info("link to {} {}: connected again", peerLabel, remote);
                }
                failure = null;
                mismatchLogged = false;
                listener.onConnected(remote);
            }
        }

        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            flush();
            context.fireChannelWritabilityChanged();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            Throwable root = Frames.unwrap(error);
            recordReason(Frames.describe(error));
            if (!(root instanceof IOException || root instanceof WireException)) {
                LOG.error("link to {} {}: internal error; closed", peerLabel, remote, root);
            }
            var _ = context.close();
        }

        /**
         * Records why the connection is closing. Keeps the first reason, because later failures are its consequences.
         */
        private void recordReason(String message) {
            if (reason == null) {
                reason = message;
            }
        }

        /**
         * Reports the closed connection. A master sends an alert before it closes a rejected agent's connection, but
         * the kernel may discard it. In TLS 1.3 the handshake briefly appears successful to that agent.
         */
        private void onClosed() {
            String message = reason == null ? "the other end closed the connection" : reason;
            if (established && !frameReceived && !timedOut && !versionMismatch) {
                message += ", before it sent any data; "
                        + (tls == null ? "does it require TLS?" : "does it trust this agent's certificate?")
                        + " Check its log";
            }
            onFailure(message, versionMismatch);
        }
    }
}
