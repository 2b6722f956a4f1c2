package org.haarbiter.common.transport;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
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
 * An agent's link to one master, or to another agent of its group: connects, connects again, and sends the newest message. The
 * public methods are for any thread and never block.
 */
public final class LinkClient implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(LinkClient.class);
    private static final int MIN_BACKOFF_MILLIS = 50;
    private static final int MAX_BACKOFF_MILLIS = 1000;

    /** A message that goes out on all links. The first link that is ready makes its frame, and the other links reuse it. */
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

    private volatile boolean connected;
    private volatile @Nullable String failure;

    // The rest belongs to the event loop.
    private boolean closed;
    private @Nullable Channel readyChannel;
    private @Nullable Handler activeHandler;
    private @Nullable Channel channel;
    private @Nullable InetAddress address;
    private boolean resolving;
    private int backoffMillis = MIN_BACKOFF_MILLIS;
    private boolean mismatchLogged;

    /**
     * Doesn't connect yet.
     *
     * @param remote where the other end listens
     * @param peerLabel the other end, for people: "master", or which agent
     * @param tls null for an unencrypted link
     * @param verifier verifies the identity of the other end; used only with TLS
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

    /** Begins to connect, and goes on until {@link #close}. Call it once. */
    public void start() {
        loop.execute(this::connect);
    }

    /** Where this link leads. */
    public HostPort remote() {
        return remote;
    }

    /** True while the other end is there: it has sent a frame on the present connection. */
    public boolean connected() {
        return connected;
    }

    /** Why the link isn't connected, a sentence for an operator; null while it is connected, and before the first failure. */
    public @Nullable String failure() {
        return failure;
    }

    /**
     * Sends at once where the link is up. Otherwise the heartbeat waits, a newer one replaces it, and it goes out as
     * the first thing once the link is up, unless it is older than dead-millis by then.
     */
    public void send(Heartbeat heartbeat) {
        sendToAll(List.of(this), heartbeat);
    }

    /** Sends a heartbeat on each of these links, as {@link #send(Heartbeat)} does. The links share one clock; the frame is made once. */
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

    /** Gives up the connection for good. The listener may still hear {@code disconnected}. */
    @Override
    public void close() {
        Frames.execute(loop, () -> {
            closed = true;
            if (channel != null) {
                var unused = channel.close();
            }
        });
    }

    private @Nullable LinkFrame frame(OutgoingMessage outgoing) {
        // What an agent that stood still said before must not be heard as if it were said now.
        long ageNanos = ticker.nanos() - outgoing.queuedNanos;
        Handler connection = activeHandler;
        return connection == null || ageNanos > TimeUnit.MILLISECONDS.toNanos(settings.deadMillis())
                ? null
                : connection.frame(outgoing);
    }

    private void flush() {
        // A write that fails at once closes the channel, and then there is none any more.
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
        // The last known address will do while the name server doesn't answer.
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
            reason = "the name " + remote.host() + " isn't found";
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
        // The only end of every attempt: a channel that never connected doesn't become inactive, it only closes. By
        // then
        // the connect's own result is known, though its listeners may not have been called yet.
        channel.closeFuture().addListener(done -> {
            Throwable cause = connectFuture.cause();
            if (cause != null) {
                handler.recordReason(Frames.describe(cause));
            }
            handler.onClosed();
        });
    }

    /** Ends an attempt and schedules the next. A version mismatch is logged even after another failure, as when a master is upgraded. */
    private void onFailure(String reason, boolean versionMismatch) {
        channel = null;
        readyChannel = null;
        activeHandler = null;
        boolean wasConnected = connected;
        connected = false;
        if ((failure == null || (versionMismatch && !mismatchLogged)) && !closed) {
            LOG.warn("link to {} {}: {}; trying again", peerLabel, remote, reason);
        }
        mismatchLogged = versionMismatch;
        failure = "link to " + peerLabel + " " + remote + ": " + reason
                + (versionMismatch ? "" : " (must be a running process that this machine reaches)");
        if (!closed) {
            // Half of it by chance, so that the agents of a master that came back don't all arrive at once.
            int delay = backoffMillis / 2 + ThreadLocalRandom.current().nextInt(backoffMillis / 2 + 1);
            backoffMillis = Math.min(2 * backoffMillis, MAX_BACKOFF_MILLIS);
            var unused = loop.schedule(() -> connect(), delay, TimeUnit.MILLISECONDS);
        }
        if (wasConnected) {
            listener.onDisconnected(remote, reason);
        }
    }

    private final class Handler extends SimpleChannelInboundHandler<LinkFrame> {
        private @Nullable String reason;
        private int idleTicks;

        /** The heartbeat that was last sent whole. */
        private @Nullable Heartbeat baseHeartbeat;

        /** The answer that last came whole. */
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
                        problem = "its certificate is refused";
                    }
                    if (problem == null) {
                        onReady(context);
                    } else {
                        recordReason("TLS: " + problem);
                        rejected = true;
                        var unused = context.close();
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

        /** Schedules the next tick. All masters' ticks fall on the same moments, so that the thread wakes up once for all of them. */
        private void scheduleTick(ChannelHandlerContext context) {
            long interval = TimeUnit.MILLISECONDS.toNanos(settings.pingMillis());
            long delay = interval - Math.floorMod(ticker.nanos(), interval);
            // A tick that comes a little early isn't followed by the same one again.
            var unused = context.executor()
                    .schedule(
                            () -> tick(context), delay < interval / 4 ? delay + interval : delay, TimeUnit.NANOSECONDS);
        }

        /**
         * Measures the master's silence in ticks, not time. After a pause of this process (or a suspended machine) the clock would blame
         * the master, although this process didn't listen.
         */
        private void tick(ChannelHandlerContext context) {
            if (!context.channel().isActive()) {
                return;
            }
            idleTicks++;
            if ((long) idleTicks * settings.pingMillis() >= settings.deadMillis()) {
                timedOut = true;
                recordReason("nothing heard from it for " + settings.deadMillis() + " ms");
                var unused = context.close();
                return;
            }
            if (idleTicks >= 2 && context.channel().isWritable()) {
                Frames.send(context.channel(), MessageEncoder.ping());
            }
            scheduleTick(context);
        }

        /** The frame of a message on this connection: a brief one if the master knows all but its figures. */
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

        /** True if the frame is to be read. Drops frames that came in with the end of the handshake of a peer with the wrong identity. */
        boolean admit(ChannelHandlerContext context, int bytes) {
            boolean admitted = !rejected
                    && throttle.admit(
                            bytes,
                            context.channel(),
                            () -> LOG.warn(
                                    "link to {} {}: more than {} answers a second; it is read more slowly",
                                    peerLabel,
                                    remote,
                                    settings.framesPerSecond()));
            // A frame that is dropped may be the basis of the next.
            baseResponse = admitted ? baseResponse : null;
            return admitted;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, LinkFrame frame) throws WireException {
            if (frame.getFormatVersion() != FormatVersion.CURRENT) {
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
                case PONG -> {
                    baseHeartbeat = frame.getPong().getBaseMissing() ? null : baseHeartbeat;
                    onFrameReceived();
                }
                case HEARTBEAT, DELTA_HEARTBEAT, PEER_LEASE_REQUEST, PING, BODY_NOT_SET ->
                    throw new WireException("frame: " + frame.getBodyCase() + " (must be an answer or a pong)");
            }
        }

        private void onFrameReceived() {
            frameReceived = true;
            if (!connected) {
                connected = true;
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
                LOG.error("link to {} {}: a defect; closed", peerLabel, remote, root);
            }
            var unused = context.close();
        }

        /** Notes why the connection ends. The first reason counts: failures while the connection is being closed only follow from it. */
        private void recordReason(String message) {
            if (reason == null) {
                reason = message;
            }
        }

        /**
         * Reports the end of the connection. A master that refuses an agent says so before it closes, but the kernel may drop that message
         * with the connection. In TLS 1.3 the agent believes for a moment that its certificate was accepted.
         */
        private void onClosed() {
            String message = reason == null ? "the other end closed the connection" : reason;
            if (established && !frameReceived && !timedOut && !versionMismatch) {
                message += ", before it had said anything; "
                        + (tls == null ? "does it want TLS?" : "does it trust this agent's certificate?")
                        + " Its log says why";
            }
            onFailure(message, versionMismatch);
        }
    }
}
