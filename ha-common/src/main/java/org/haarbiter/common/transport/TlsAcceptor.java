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
import java.util.LinkedHashSet;
import java.util.Map;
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
 * Accepts the connections of a TLS port that anybody can reach. Asking for a handshake costs nothing, but answering takes this
 * process a millisecond or more. So handshakes have a thread of their own, and strangers have little room. A stranger is a client
 * that hasn't proved its identity yet. An address from which a client has proved its identity is known from then on. Strangers
 * elsewhere don't take the room of known addresses. Bounded. For any thread.
 */
public final class TlsAcceptor implements AutoCloseable {
    /** The number of handshakes that an unknown address may begin at once; the next constant is its rate per second from then on. */
    static final int UNKNOWN_BURST = 20;

    private static final int UNKNOWN_PER_SECOND = 10;

    /** The number of handshakes that a known address may begin at once. Many agents may share one address, and all come back at once. */
    private static final int KNOWN_BURST = 2_000;

    private static final int KNOWN_PER_SECOND = 200;
    private static final int MAX_KNOWN_ADDRESSES = 10_000;

    /** The most unproven connections from unknown addresses. The handshake thread can finish so many within one handshake's time limit. */
    private static final int MAX_PENDING_UNKNOWN = 64;

    /**
     * The most unproven connections from known addresses. After a restart all agents come at once; an agent that is turned away comes
     * again a moment later.
     */
    private static final int MAX_PENDING_KNOWN = 256;

    private record PendingClient(String address, boolean known) {}

    /** A piece of a handshake. Pieces from known addresses go first; otherwise the order of arrival counts. */
    private record HandshakeTask(Channel channel, boolean known, long sequence, Runnable work)
            implements Runnable, Comparable<HandshakeTask> {
        @Override
        public void run() {
            // Who asks and goes would otherwise keep others waiting for long after.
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

    // The rest is guarded by this.
    private final LinkedHashSet<String> knownAddresses = new LinkedHashSet<>();
    private final Map<Channel, PendingClient> pending = new HashMap<>();
    private final Map<String, Integer> pendingByAddress = new HashMap<>();
    private int pendingUnknown;

    /**
     * Starts no thread yet.
     *
     * @param port the port's name in the log and in metrics
     * @param maxConnections the most connections in all; a quarter of them may be strangers'
     * @param maxPerAddress the most connections of one address
     * @param tls false if no client proves its identity: connections are then only counted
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
                new DefaultThreadFactory(port + "-handshake", true));
        handshakePool.allowCoreThreadTimeOut(true);
    }

    /** The port's refusals, and its number of connections. */
    public ConnectionLimits limits() {
        return limits;
    }

    /**
     * Begins a server whose connections belong to {@code eventLoops} once they are let in.
     *
     * @param initializer gives each connection its handlers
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

    /** The executor for the handshake of an admitted connection. A handshake there keeps no other connection waiting. */
    public Executor handshakeExecutor(Channel channel) {
        boolean isKnown = isKnown(channel);
        // One for all its pieces: of many handshakes the first are done first, and not all of them late.
        long sequence = handshakeSequence.incrementAndGet();
        return work -> handshakePool.execute(new HandshakeTask(channel, isKnown, sequence, work));
    }

    /**
     * Adds encryption to an admitted connection.
     *
     * @param handler the TLS handler, whose work {@link #handshakePool} does
     * @param timeoutMillis the time limit of the handshake, after which the connection is closed
     */
    public void addTls(Channel channel, SslHandler handler, int timeoutMillis) {
        // Its own limit would close the engine, see below.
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
     * Hides the end of the connection from the TLS handler until the handshake is done. The TLS handler would close its engine, which
     * blocks while the handshake is worked on. The heartbeats of other connections would then wait too.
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
                var unused = context.close();
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext ctx) {
            // All handlers are removed next, which ends them as well.
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable error) {
            var unused = ctx.close();
        }
    }

    private synchronized boolean isKnown(Channel channel) {
        PendingClient client = pending.get(channel);
        return client != null && client.known();
    }

    /** Notes that the other end has proved its identity: it is no stranger any more, and its address is known. */
    public void onAuthenticated(Channel channel) {
        if (channel.remoteAddress() instanceof InetSocketAddress remote) {
            addKnownAddress(remote.getAddress());
        }
        removePending(channel);
    }

    /** Marks an address as known: a legitimate client is there. */
    public synchronized void addKnownAddress(InetAddress address) {
        // To the end, so that those that were quiet longest are the first to be forgotten.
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
            addPending(channel, address);
        }
        channel.closeFuture().addListener(closed -> {
            limits.release(address);
            removePending(channel);
        });
        return true;
    }

    private synchronized @Nullable String rejectionReason(String address, long now) {
        boolean isKnown = knownAddresses.contains(address);
        int addressLimit = isKnown ? Math.max(maxPerAddress, maxPendingKnown / 4) : maxPerAddress;
        if (pendingByAddress.getOrDefault(address, 0) >= addressLimit) {
            return addressLimit + " connections of this address haven't proved yet who they are, the most there may be";
        }
        int totalLimit = isKnown ? maxPendingKnown : maxPendingUnknown;
        if ((isKnown ? pending.size() - pendingUnknown : pendingUnknown) >= totalLimit) {
            return totalLimit + " connections haven't proved yet who they are, the most there may be";
        }
        return (isKnown ? knownLimiter : unknownLimiter).tryAcquire(address, now)
                ? null
                : "more than " + (isKnown ? KNOWN_PER_SECOND : UNKNOWN_PER_SECOND) + " new connections a second";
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

    /** Ends the threads, after those of the connections. */
    @Override
    public void close() {
        acceptLoop.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        handshakePool.shutdown();
    }
}
