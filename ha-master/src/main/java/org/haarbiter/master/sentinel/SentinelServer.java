package org.haarbiter.master.sentinel;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.codec.PrematureChannelClosureException;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.GlobalEventExecutor;
import io.netty.util.concurrent.ScheduledFuture;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.TlsAcceptor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The listener for Redis Sentinel clients. It responds to a query about groups only after a quorum has confirmed that
 * this master is up to date. Otherwise the client gets an error and tries another master.
 *
 * <p>A master with a certificate serves TLS and plaintext on this one port, unless its settings require TLS.
 */
public final class SentinelServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SentinelServer.class);
    /** All clients share one thread, on which {@link #publish} relies. */
    private static final int THREADS = 1;

    private static final int BACKLOG = 512;

    /**
     * The maximum number of connections: more than a fleet's clients on one master. Each connection costs a few
     * kilobytes.
     */
    private static final int MAX_CONNECTIONS = 20_000;

    private static final int MAX_PER_ADDRESS = 5_000;

    /** Divides both limits, because a TLS connection also holds its keys and up to one record of 16 KB on the heap. */
    private static final int TLS_CONNECTION_COST = 4;

    /** The first byte of a TLS connection (RFC 8446, 5.1). No command begins with it. */
    private static final byte TLS_HANDSHAKE_RECORD = 22;

    private static final int MAX_PIPELINED = 128;

    /** The command burst limit per address. A client queries when it connects and when it has lost its primary. */
    private static final int COMMAND_BURST = 2_000;

    private static final int COMMANDS_PER_SECOND = 1_000;
    private static final int THROTTLE_MILLIS = 100;
    private static final int WRITE_TIMEOUT_MILLIS = 10_000;

    /** With TLS, applies to the handshake and again to the login, because few connections may be unauthenticated. */
    private static final int LOGIN_TIMEOUT_MILLIS = 5_000;

    /** The maximum number of connections with an incomplete command. Nearly all commands arrive in one read. */
    private static final int MAX_PARTIAL_COMMANDS = 1_000;

    /**
     * The maximum unread bytes of all clients together. A reply for a thousand groups takes a few hundred kilobytes.
     */
    private static final int MAX_OUTPUT_BYTES = 32 << 20;

    /**
     * About 10 KB, which a socket accepts at once. Larger writes to all clients would exceed {@link #MAX_OUTPUT_BYTES}.
     */
    private static final int EVENTS_PER_WRITE = 100;

    private static final int MAX_QUEUED_EVENTS = 100_000;

    private record Event(String channel, String message) {}

    /** A query that waits for its group's failover. */
    private record HeldQuery(String group, Runnable answer) {}

    private final BlockingQueue<Event> events = new LinkedBlockingQueue<>(MAX_QUEUED_EVENTS);
    private final AtomicBoolean deliveryScheduled = new AtomicBoolean();
    private final HostPort bindAddress;
    private volatile SentinelCommandHandler.ServerInfo serverInfo;
    private final SentinelGroups groups;
    private final ReadIndexBarrier barrier;
    private final EventLoopGroup loops = new MultiThreadIoEventLoopGroup(
            THREADS, new DefaultThreadFactory("sentinel", true), NioIoHandler.newFactory());
    private final RouteFeed routes;
    private final ChannelGroup clients = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE);
    private final AtomicLong clientIds = new AtomicLong();
    private final @Nullable ClusterTrust trust;
    private final boolean requiresTls;
    private final TlsAcceptor acceptor;
    private final ConnectionLimits limits;

    /** The share of TLS connections, on a port that also serves plaintext. */
    private final ConnectionLimits tlsLimits = new ConnectionLimits(
            "sentinel-tls", MAX_CONNECTIONS / TLS_CONNECTION_COST, MAX_PER_ADDRESS / TLS_CONNECTION_COST);

    private final Semaphore partialCommandSlots = new Semaphore(MAX_PARTIAL_COMMANDS);

    /** Tracks replies that clients have not read yet. Confined to the listener's thread. */
    private final OutputBufferLimit outputLimit = new OutputBufferLimit(MAX_OUTPUT_BYTES);

    /** Limits the command rate per address, not per connection, because a client can easily reconnect. */
    private final RateLimiter rateLimiter = new RateLimiter(COMMAND_BURST, COMMANDS_PER_SECOND);

    /**
     * Creates the server without binding.
     *
     * @param tls the master's certificate; null for only plaintext. Clients need none
     * @param groups the Redis groups as this master knows them
     * @param readIndex starts a read-index request; see {@link ReadIndexBarrier}
     */
    public SentinelServer(
            SentinelSettings settings,
            @Nullable TlsContext tls,
            SentinelGroups groups,
            Supplier<CompletableFuture<Void>> readIndex) {
        this.bindAddress = settings.bindAddress();
        this.serverInfo = settings.serverInfo();
        this.trust = tls == null ? null : new ClusterTrust(settings.cluster(), tls);
        this.requiresTls = settings.requiresTls();
        int cost = requiresTls ? TLS_CONNECTION_COST : 1;
        this.acceptor =
                new TlsAcceptor("sentinel", MAX_CONNECTIONS / cost, MAX_PER_ADDRESS / cost, requiresTls, Ticker.SYSTEM);
        this.limits = acceptor.limits();
        this.groups = groups;
        this.barrier = new ReadIndexBarrier(readIndex);
        this.routes = new RouteFeed(settings, loops.next(), barrier::catchUp);
    }

    /** The routes for {@code ha-client}, which uses the same port. */
    public RouteFeed routes() {
        return routes;
    }

    /**
     * Starts accepting connections.
     *
     * @throws IOException naming the address, if it cannot be bound
     */
    public void start() throws IOException {
        ChannelFuture bound = acceptor.newBootstrap(loops, this::accept)
                .option(ChannelOption.SO_BACKLOG, BACKLOG)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childOption(ChannelOption.TCP_NODELAY, true)
                // Use heap buffers: the other listeners need direct memory, which untrusted clients must not exhaust.
                .childOption(ChannelOption.ALLOCATOR, new UnpooledByteBufAllocator(false))
                .bind(new InetSocketAddress(bindAddress.host(), bindAddress.port()))
                .awaitUninterruptibly();
        Throwable failure = bound.cause();
        if (failure != null) {
            close();
            throw new IOException(
                    "sentinel: cannot listen on " + bindAddress + ": " + ErrorText.of(failure)
                            + " (must be an address of this machine and a free port)",
                    failure);
        }
        clients.add(bound.channel());
    }

    private void accept(Channel channel) {
        if (!(channel.remoteAddress() instanceof InetSocketAddress remote)) {
            // The client has already disconnected.
            channel.close();
            return;
        }
        clients.add(channel);
        if (trust == null || requiresTls) {
            serve(channel, remote.getAddress(), trust);
        } else {
            channel.pipeline().addLast(new TlsDetector(remote.getAddress()));
        }
    }

    /** Adds a connection's handlers; those of TLS unless {@code presented} is null. */
    private void serve(Channel channel, InetAddress address, @Nullable ClusterTrust presented) {
        if (presented != null) {
            acceptor.addTls(
                    channel,
                    new SslHandler(presented.tls().newServerEngine(), acceptor.handshakeExecutor(channel)),
                    LOGIN_TIMEOUT_MILLIS);
        }
        channel.pipeline()
                .addLast(
                        new RespDecoder(partialCommandSlots),
                        new Client(
                                channel,
                                address,
                                presented,
                                new SentinelCommandHandler(serverInfo, clientIds.incrementAndGet(), groups)));
    }

    /** Chooses a connection's handlers by its first byte. */
    private final class TlsDetector extends ChannelInboundHandlerAdapter {
        private final InetAddress address;

        TlsDetector(InetAddress address) {
            this.address = address;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object message) {
            ByteBuf bytes = (ByteBuf) message;
            boolean tls = bytes.getByte(bytes.readerIndex()) == TLS_HANDSHAKE_RECORD;
            if (tls && !admitTls(context.channel())) {
                bytes.release();
                context.close();
                return;
            }
            serve(context.channel(), address, tls ? trust : null);
            context.pipeline().remove(this);
            context.pipeline().fireChannelRead(bytes);
        }

        private boolean admitTls(Channel channel) {
            String host = address.getHostAddress();
            if (!tlsLimits.tryAcquire(host, System.nanoTime())) {
                return false;
            }
            channel.closeFuture().addListener(closed -> tlsLimits.release(host));
            return acceptor.admitHandshake(channel, host);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            LOG.debug("sentinel: {}: {}", address, ErrorText.of(error));
            context.close();
        }
    }

    /** The listener's connection limits and rejection counts, for metrics. */
    public ConnectionLimits limits() {
        return limits;
    }

    /** The same for the TLS connections of a port that also serves plaintext. */
    public ConnectionLimits tlsLimits() {
        return tlsLimits;
    }

    /** Sends an event to all its subscribers. Any thread. */
    public void publish(String eventChannel, String message) {
        if (!events.offer(new Event(eventChannel, message))) {
            LOG.warn("sentinel: {} {} is not published, because too many events are waiting", eventChannel, message);
        }
        scheduleDelivery();
    }

    private void scheduleDelivery() {
        if (events.isEmpty() || !deliveryScheduled.compareAndSet(false, true)) {
            return;
        }
        try {
            // Unlike a task that is executed, a scheduled one lets the thread serve queries first.
            loops.schedule(this::deliverEvents, 0, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("sentinel: events are not published, because the listener is closed", e);
        }
    }

    /** The loss of a site has several events for each group, so each client gets many in one write. */
    private void deliverEvents() {
        deliveryScheduled.set(false);
        List<Event> batch = new ArrayList<>();
        events.drainTo(batch, EVENTS_PER_WRITE);
        for (Channel channel : clients) {
            Client client = channel.pipeline().get(Client.class);
            if (client != null) {
                client.deliver(batch);
            }
        }
        scheduleDelivery();
    }

    /** Closes all connections and frees the port; returns when that is done. */
    @Override
    public void close() {
        clients.close().awaitUninterruptibly();
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        acceptor.close();
    }

    private final class Client extends SimpleChannelInboundHandler<List<String>> implements RouteFeed.Watcher {
        private final Channel channel;
        private final InetAddress address;
        private final String host;

        /** Null on a plaintext connection. */
        private final @Nullable ClusterTrust presented;

        private final SentinelCommandHandler handler;
        private final ArrayDeque<List<String>> pending = new ArrayDeque<>();
        private boolean busy;
        private @Nullable HeldQuery held;
        private boolean throttled;
        private boolean rejected;
        private long lastCommandNanos;
        private @Nullable ScheduledFuture<?> writeTimeout;

        /** Set from the end of the TLS handshake until the client has logged in. */
        private @Nullable ScheduledFuture<?> loginTimeout;

        Client(Channel channel, InetAddress address, @Nullable ClusterTrust presented, SentinelCommandHandler handler) {
            this.channel = channel;
            this.address = address;
            this.host = address.getHostAddress();
            this.presented = presented;
            this.handler = handler;
        }

        @Override
        public boolean acceptInboundMessage(Object message) {
            return message instanceof List;
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (event instanceof SslHandshakeCompletionEvent handshake && handshake.isSuccess()) {
                loginTimeout = context.executor()
                        .schedule(() -> closeUnauthenticated(context), LOGIN_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            }
            context.fireUserEventTriggered(event);
        }

        private void closeUnauthenticated(ChannelHandlerContext context) {
            if (context.channel().isOpen()) {
                recordProtocolError("no login within " + LOGIN_TIMEOUT_MILLIS + " ms");
                context.close();
            }
        }

        private void recordProtocolError(String message) {
            limits.recordRejection(ConnectionLimits.Reason.PROTOCOL, host, message, System.nanoTime());
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, List<String> request) {
            lastCommandNanos = System.nanoTime();
            if (rejected) {
                return;
            }
            if (pending.size() >= MAX_PIPELINED) {
                reject("more than " + MAX_PIPELINED + " pipelined commands are pending");
                return;
            }
            pending.add(request);
            processPending(context);
        }

        /**
         * Also holds back the commands that were already read: one read can have 30,000, and answering them would delay
         * the routes.
         */
        private void throttle(ChannelHandlerContext context) {
            limits.recordRejection(
                    ConnectionLimits.Reason.RATE,
                    host,
                    "more than " + COMMANDS_PER_SECOND + " commands per second; the client is throttled",
                    System.nanoTime());
            throttled = true;
            channel.config().setAutoRead(false);
            context.executor()
                    .schedule(
                            () -> {
                                throttled = false;
                                channel.config().setAutoRead(channel.isWritable());
                                processPending(context);
                            },
                            THROTTLE_MILLIS,
                            TimeUnit.MILLISECONDS);
        }

        /** Processes pending requests sequentially, because a client matches replies to requests by order. */
        private void processPending(ChannelHandlerContext context) {
            while (!busy && !throttled && !rejected && !pending.isEmpty()) {
                List<String> request = pending.remove();
                if (!rateLimiter.tryAcquire(host, System.nanoTime())) {
                    // This command still runs, so that others behind the same address cannot starve a client.
                    throttle(context);
                }
                if (presented != null && request.equals(List.of("ARBITER", "TRUST"))) {
                    // Before the login, because the client sends its password only to a master that it has verified.
                    send(context, SentinelCommandHandler.Response.of(presented.message()));
                    continue;
                }
                if (handler.isAuthenticated() && RouteFeed.isCommand(request)) {
                    watch(context, request);
                    continue;
                }
                if (!handler.needsGroups(request)) {
                    send(context, handler.handle(request));
                    continue;
                }
                busy = true;
                String group = SentinelCommandHandler.primaryAskedFor(request);
                if (group != null && groups.isAboutToFailOver(group)) {
                    hold(context, group, request);
                } else {
                    answerFromGroups(context, request);
                }
            }
        }

        /** Answers the request once the group has a new primary, or after a short timeout. */
        private void hold(ChannelHandlerContext context, String group, List<String> request) {
            HeldQuery query = new HeldQuery(group, () -> answerFromGroups(context, request));
            held = query;
            context.executor().schedule(() -> release(query), SentinelGroups.MAX_HOLD_NANOS, TimeUnit.NANOSECONDS);
        }

        private void release(HeldQuery query) {
            if (query.equals(held)) {
                held = null;
                query.answer().run();
            }
        }

        private void answerFromGroups(ChannelHandlerContext context, List<String> request) {
            barrier.catchUp()
                    .whenComplete((ignored, failure) -> context.executor().execute(() -> {
                        busy = false;
                        send(
                                context,
                                failure == null
                                        ? handler.handle(request)
                                        : SentinelCommandHandler.Response.of(RespReply.error(
                                                "this master of HA Arbiter cannot reach a quorum, so its"
                                                        + " reply might be stale; try another master")));
                        processPending(context);
                    }));
        }

        private void watch(ChannelHandlerContext context, List<String> request) {
            // The feed would never learn that this connection is closed.
            if (!channel.isActive()) {
                return;
            }
            CompletableFuture<?> answered = routes.handle(this, request);
            if (!answered.isDone()) {
                busy = true;
                answered.whenComplete((ignored, failure) -> {
                    busy = false;
                    processPending(context);
                });
            }
        }

        @Override
        public long lastCommandNanos() {
            return lastCommandNanos;
        }

        @Override
        public InetAddress address() {
            return address;
        }

        @Override
        public boolean usesTls() {
            return presented != null;
        }

        @Override
        public void channelInactive(ChannelHandlerContext context) {
            routes.onClosed(this);
            context.fireChannelInactive();
        }

        private void send(ChannelHandlerContext context, SentinelCommandHandler.Response response) {
            if (loginTimeout != null && handler.isAuthenticated()) {
                loginTimeout.cancel(false);
                loginTimeout = null;
                acceptor.onAuthenticated(context.channel());
            }
            ChannelFuture sent = write(response.replies());
            if (response.closeAfter()) {
                sent.addListener(ChannelFutureListener.CLOSE);
            }
        }

        /** Stops reading from a client that does not read its replies, and disconnects it after a timeout. */
        @Override
        public void channelWritabilityChanged(ChannelHandlerContext context) {
            boolean writable = context.channel().isWritable();
            context.channel().config().setAutoRead(writable);
            if (writable && writeTimeout != null) {
                writeTimeout.cancel(false);
                writeTimeout = null;
            } else if (!writable && writeTimeout == null) {
                writeTimeout =
                        context.executor().schedule(() -> context.close(), WRITE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            }
            context.fireChannelWritabilityChanged();
        }

        void deliver(List<Event> batch) {
            HeldQuery query = held;
            if (query != null && !groups.isAboutToFailOver(query.group())) {
                release(query);
            }
            List<RespReply> messages = new ArrayList<>();
            batch.forEach(event -> messages.addAll(handler.messagesFor(event.channel(), event.message())));
            if (!messages.isEmpty()) {
                send(messages);
            }
        }

        @Override
        public void send(List<RespReply> messages) {
            if (!channel.isActive()) {
                return;
            }
            if (!channel.isWritable()) {
                LOG.warn("sentinel: disconnecting {}, which does not read its messages", channel.remoteAddress());
                channel.close();
                return;
            }
            write(messages);
        }

        private ChannelFuture write(List<RespReply> replies) {
            ByteBuf bytes = channel.alloc().buffer();
            replies.forEach(reply -> RespEncoder.write(reply, handler.version(), bytes));
            int size = bytes.readableBytes();
            ChannelFuture sent = channel.writeAndFlush(bytes);
            outputLimit.add(channel, size, sent);
            return sent;
        }

        private void reject(String message) {
            rejected = true;
            write(List.of(RespReply.error("Protocol error: " + message)));
            // Without waiting for a client that does not read.
            channel.close();
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable error) {
            if (error.getCause() instanceof SSLException cause) {
                recordProtocolError(
                        cause instanceof NotSslRecordException
                                ? "the client does not use TLS, which sentinel-tls requires"
                                : "TLS failed: " + ErrorText.of(cause));
                context.close();
                return;
            }
            if (error instanceof DecoderException) {
                recordProtocolError(ErrorText.of(error));
                reject(ErrorText.of(error));
                return;
            }
            // PrematureChannelClosureException: the client disconnected in the middle of a command.
            if (error instanceof IOException || error instanceof PrematureChannelClosureException) {
                LOG.debug("sentinel: {}: {}", context.channel().remoteAddress(), ErrorText.of(error));
            } else {
                LOG.error(
                        "sentinel: {}: internal error; closing the connection",
                        context.channel().remoteAddress(),
                        error);
            }
            context.close();
        }
    }

    /** Replaces the masters that new connections are told about. */
    public void setMasters(SentinelSettings newSettings) {
        serverInfo = newSettings.serverInfo();
    }
}
