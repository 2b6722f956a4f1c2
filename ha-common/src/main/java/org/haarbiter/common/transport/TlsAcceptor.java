package org.haarbiter.common.transport;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.PriorityBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * Accepts connections on a TLS port that is open to untrusted clients. A handshake is free to request but costs this
 * process a millisecond or more, so handshakes run on a dedicated thread and unauthenticated connections are limited.
 * An address becomes known once a client from it has authenticated. Known addresses have separate limits, which clients
 * elsewhere cannot exhaust. At a limit, the address with the most unauthenticated connections gives one up for a
 * newcomer. Memory use is bounded. Thread-safe.
 */
public final class TlsAcceptor implements AutoCloseable {
    /** The handshake burst allowed for an unknown address; the next constant is its sustained rate. */
    static final int UNKNOWN_BURST = 20;

    private static final int UNKNOWN_PER_SECOND = 10;

    /** The handshake burst allowed for a known address. Many agents may share one address and reconnect at once. */
    private static final int KNOWN_BURST = 2_000;

    private static final int KNOWN_PER_SECOND = 200;
    private static final int MAX_KNOWN_ADDRESSES = 10_000;

    /**
     * The limit on unauthenticated connections from unknown addresses: as many as the thread completes within one
     * handshake timeout.
     */
    private static final int MAX_PENDING_UNKNOWN = 64;

    /**
     * The limit on unauthenticated connections from known addresses. After a restart all agents connect at once;
     * rejected ones retry shortly.
     */
    private static final int MAX_PENDING_KNOWN = 256;

    private record PendingClient(String address, boolean known) {}

    /** One step of a handshake. Known addresses have priority; otherwise the order is by arrival. */
    private record HandshakeTask(Channel channel, boolean known, long sequence, Runnable work)
            implements Runnable, Comparable<HandshakeTask> {
        @Override
        public void run() {
            // Skip closed connections, or clients that connect and disconnect would delay others long afterwards.
            if (channel.isOpen()) {
                work.run();
            }
        }

        @Override
        public int compareTo(HandshakeTask other) {
            return known == other.known ? Long.compare(sequence, other.sequence) : known ? -1 : 1;
        }
    }

    private final ConnectionLimits limits;
    private final boolean tls;
    private final Ticker ticker;
    private final int maxPendingUnknown;
    private final int maxPerAddress;
    private final int maxPendingKnown;
    private final RateLimiter unknownLimiter = new RateLimiter(UNKNOWN_BURST, UNKNOWN_PER_SECOND);
    private final RateLimiter knownLimiter = new RateLimiter(KNOWN_BURST, KNOWN_PER_SECOND);
    private final EventLoopGroup acceptLoop;
    private final ThreadPoolExecutor handshakePool;
    private final AtomicLong handshakeSequence = new AtomicLong();

    // Guarded by this.
    private final LinkedHashSet<String> knownAddresses = new LinkedHashSet<>();
    private final Map<Channel, PendingClient> pending = new LinkedHashMap<>();
    private final Map<String, Integer> pendingByAddress = new HashMap<>();
    private int pendingUnknown;

    /**
     * Creates an acceptor without starting a thread.
     *
     * @param port the listener's name in logs and metrics
     * @param maxConnections the maximum number of connections; up to a quarter may be unauthenticated ones from unknown
     *     addresses
     * @param maxPerAddress the maximum number of connections from one address
     * @param tls false if clients need not use TLS; connections are then only counted until {@link #admitHandshake}
     */
    public TlsAcceptor(String port, int maxConnections, int maxPerAddress, boolean tls, Ticker ticker) {
        this.limits = new ConnectionLimits(port, maxConnections, maxPerAddress);
        this.tls = tls;
        this.ticker = ticker;
        this.maxPendingUnknown = Math.min(MAX_PENDING_UNKNOWN, maxConnections / 4);
        this.maxPerAddress = Math.max(1, maxPendingUnknown / 4);
        this.maxPendingKnown = Math.min(MAX_PENDING_KNOWN, maxConnections);
        this.acceptLoop = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory(port + "-accept", true), NioIoHandler.newFactory());
        this.handshakePool = new ThreadPoolExecutor(
                1,
                1,
                5,
                TimeUnit.SECONDS,
                new PriorityBlockingQueue<>(),
                new DefaultThreadFactory(port + "-handshake", true),
                // Only a closed pool rejects a task. That connection ends with its handshake timeout or its event loop.
                new ThreadPoolExecutor.DiscardPolicy());
        handshakePool.allowCoreThreadTimeOut(true);
    }

    /** The listener's rejection and connection counts. */
    public ConnectionLimits limits() {
        return limits;
    }

    /**
     * Creates a server bootstrap that hands admitted connections to {@code eventLoops}.
     *
     * @param initializer adds the handlers of each connection
     */
    public ServerBootstrap newBootstrap(EventLoopGroup eventLoops, Consumer<SocketChannel> initializer) {
        return new ServerBootstrap()
                .group(acceptLoop, eventLoops)
                .channel(NioServerSocketChannel.class)
                .handler(new ChannelInboundHandlerAdapter() {
                    @Override
                    public void channelRead(ChannelHandlerContext context, Object accepted) {
                        Channel channel = (Channel) accepted;
                        if (admit(channel)) {
                            context.fireChannelRead(channel);
                        } else {
                            channel.unsafe().closeForcibly();
                        }
                    }
                })
                .option(ChannelOption.SO_REUSEADDR, true)
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        initializer.accept(channel);
                    }
                });
    }

    /** The executor for an admitted connection's handshake, which keeps it off the event loops. */
    public Executor handshakeExecutor(Channel channel) {
        boolean isKnown = isKnown(channel);
        // All steps share one sequence number, so that under load the earliest handshakes finish instead of all being
        // late.
        long sequence = handshakeSequence.incrementAndGet();
        return work -> handshakePool.execute(new HandshakeTask(channel, isKnown, sequence, work));
    }

    /**
     * Adds TLS to an admitted connection.
     *
     * @param handler the TLS handler, whose tasks run on {@link #handshakePool}
     * @param timeoutMillis the handshake timeout, after which the connection is closed
     */
    public void addTls(Channel channel, SslHandler handler, int timeoutMillis) {
        // The handler's own timeout would close the engine; see HandshakeShield.
        handler.setHandshakeTimeoutMillis(0);
        HandshakeShield shield = new HandshakeShield();
        channel.pipeline().addLast(shield, handler);
        var timeout = channel.eventLoop()
                .schedule(
                        () -> shield.abort(channel, "no handshake within " + timeoutMillis + " ms"),
                        timeoutMillis,
                        TimeUnit.MILLISECONDS);
        handler.handshakeFuture().addListener(done -> {
            timeout.cancel(false);
            if (done.isSuccess()) {
                channel.pipeline().remove(shield);
            }
        });
    }

    /**
     * Hides a disconnect from the TLS handler until the handshake completes. The handler would close its engine, which
     * blocks while a handshake task runs and would delay the heartbeats of other connections.
     */
    private final class HandshakeShield extends ChannelInboundHandlerAdapter {
        private @Nullable ChannelHandlerContext context;

        @Override
        public void handlerAdded(ChannelHandlerContext ctx) {
            context = ctx;
        }

        void abort(Channel channel, String message) {
            HostPort remote = Frames.remoteAddress(channel);
            if (remote != null) {
                limits.recordRejection(ConnectionLimits.Reason.PROTOCOL, remote.host(), message, ticker.nanos());
            }
            if (context != null) {
                var _ = context.close();
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            // All handlers are removed next, which also releases them.
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable error) {
            var _ = ctx.close();
        }
    }

    private synchronized boolean isKnown(Channel channel) {
        PendingClient client = pending.get(channel);
        return client != null && client.known();
    }

    /** Records that the peer has authenticated: its connection is no longer pending, and its address is known. */
    public void onAuthenticated(Channel channel) {
        if (channel.remoteAddress() instanceof InetSocketAddress remote) {
            addKnownAddress(remote.getAddress());
        }
        removePending(channel);
    }

    /** Marks the address of a legitimate client as known. */
    public synchronized void addKnownAddress(InetAddress address) {
        // Move to the end, so that the least recently seen address is evicted first.
        knownAddresses.remove(address.getHostAddress());
        knownAddresses.add(address.getHostAddress());
        if (knownAddresses.size() > MAX_KNOWN_ADDRESSES) {
            Iterator<String> oldest = knownAddresses.iterator();
            oldest.next();
            oldest.remove();
        }
    }

    private boolean admit(Channel channel) {
        HostPort remote = Frames.remoteAddress(channel);
        if (remote == null) {
            return false;
        }
        String address = remote.host();
        long now = ticker.nanos();
        String problem = tls ? rejectionReason(address, now) : null;
        if (problem != null) {
            limits.recordRejection(ConnectionLimits.Reason.RATE, address, problem, now);
            return false;
        }
        if (!limits.tryAcquire(address, now)) {
            return false;
        }
        if (tls) {
            makeRoom(address, now);
            addPending(channel, address);
        }
        channel.closeFuture().addListener(closed -> {
            limits.release(address);
            removePending(channel);
        });
        return true;
    }

    /**
     * Applies the limits of handshakes to an admitted connection that begins one, on a port that also serves plaintext.
     * Returns false if the caller must close it.
     */
    public boolean admitHandshake(Channel channel, String address) {
        long now = ticker.nanos();
        String problem = rejectionReason(address, now);
        if (problem != null) {
            limits.recordRejection(ConnectionLimits.Reason.RATE, address, problem, now);
            return false;
        }
        makeRoom(address, now);
        addPending(channel, address);
        return true;
    }

    private synchronized @Nullable String rejectionReason(String address, long now) {
        boolean isKnown = knownAddresses.contains(address);
        int addressLimit = isKnown ? Math.max(maxPerAddress, maxPendingKnown / 4) : maxPerAddress;
        if (pendingByAddress.getOrDefault(address, 0) >= addressLimit) {
            return "the limit of " + addressLimit + " unauthenticated connections per address is reached";
        }
        if (isFull(isKnown) && displacedBy(address, isKnown) == null) {
            return "the limit of " + (isKnown ? maxPendingKnown : maxPendingUnknown)
                    + " unauthenticated connections is reached";
        }
        return (isKnown ? knownLimiter : unknownLimiter).tryAcquire(address, now)
                ? null
                : "more than " + (isKnown ? KNOWN_PER_SECOND : UNKNOWN_PER_SECOND) + " new connections per second";
    }

    private synchronized boolean isFull(boolean known) {
        return known ? pending.size() - pendingUnknown >= maxPendingKnown : pendingUnknown >= maxPendingUnknown;
    }

    /**
     * The newest connection of the address that has the most, if it would still have as many as the newcomer's. So no
     * address loses its oldest connection, and clients that all connect at once cannot keep displacing each other.
     */
    private synchronized @Nullable Channel displacedBy(String address, boolean known) {
        Channel displaced = null;
        int most = pendingByAddress.getOrDefault(address, 0) + 2;
        for (Map.Entry<Channel, PendingClient> entry : pending.entrySet()) {
            int count = pendingByAddress.getOrDefault(entry.getValue().address(), 0);
            if (entry.getValue().known() == known && count >= most) {
                displaced = entry.getKey();
                most = count;
            }
        }
        return displaced;
    }

    private synchronized void makeRoom(String address, long now) {
        boolean known = knownAddresses.contains(address);
        Channel displaced = isFull(known) ? displacedBy(address, known) : null;
        if (displaced != null) {
            limits.recordRejection(
                    ConnectionLimits.Reason.RATE,
                    Objects.requireNonNull(pending.get(displaced)).address(),
                    "an unauthenticated connection is closed to admit another address",
                    now);
            removePending(displaced);
            // Past the TLS handler; see HandshakeShield.
            displaced.eventLoop().execute(() -> displaced.unsafe().close(displaced.voidPromise()));
        }
    }

    private synchronized void addPending(Channel channel, String address) {
        PendingClient client = new PendingClient(address, knownAddresses.contains(address));
        pending.put(channel, client);
        pendingByAddress.merge(address, 1, Integer::sum);
        pendingUnknown += client.known() ? 0 : 1;
    }

    private synchronized void removePending(Channel channel) {
        PendingClient client = pending.remove(channel);
        if (client != null) {
            pendingByAddress.computeIfPresent(client.address(), (key, count) -> count == 1 ? null : count - 1);
            pendingUnknown -= client.known() ? 0 : 1;
        }
    }

    /** Stops the threads. Handshakes that are in progress do not complete. */
    @Override
    public void close() {
        acceptLoop.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        handshakePool.shutdown();
    }
}
