package org.haarbiter.link;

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
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Accepts the connections of a TLS port that anybody can reach. Asking for a handshake costs nothing, but answering takes this
 * process a millisecond or more. So handshakes have a thread of their own, and strangers have little room. A stranger is a client
 * that hasn't proved its identity yet. An address from which a client has proved its identity is known from then on. Strangers
 * elsewhere don't take the room of known addresses. Bounded. For any thread.
 */
public final class Entrance implements AutoCloseable {
    /** The number of handshakes that an unknown address may begin at once; the next constant is its rate per second from then on. */
    static final int UNKNOWN_AT_ONCE = 20;

    private static final int UNKNOWN_PER_SECOND = 10;

    /** The number of handshakes that a known address may begin at once. Many agents may share one address, and all come back at once. */
    private static final int KNOWN_AT_ONCE = 2_000;

    private static final int KNOWN_PER_SECOND = 200;
    private static final int MOST_KNOWN = 10_000;

    /** The most unproven connections from unknown addresses. The handshake thread can finish so many within one handshake's time limit. */
    private static final int MOST_STRANGERS = 64;

    /**
     * The most unproven connections from known addresses. After a restart all agents come at once; an agent that is turned away comes
     * again a moment later.
     */
    private static final int MOST_RETURNING = 256;

    private record Stranger(String address, boolean known) {}

    /** A piece of a handshake. Pieces from known addresses go first; otherwise the order of arrival counts. */
    private record Piece(Channel channel, boolean known, long number, Runnable work)
            implements Runnable, Comparable<Piece> {
        @Override
        public void run() {
            // Who asks and goes would otherwise keep others waiting for long after.
            if (channel.isOpen()) {
                work.run();
            }
        }

        @Override
        public int compareTo(Piece other) {
            return known == other.known ? Long.compare(number, other.number) : known ? -1 : 1;
        }
    }

    private final PortLimits limits;
    private final boolean tls;
    private final Ticker ticker;
    private final int mostStrangers;
    private final int mostOfAddress;
    private final int mostReturning;
    private final RequestRate ofUnknown = new RequestRate(UNKNOWN_AT_ONCE, UNKNOWN_PER_SECOND);
    private final RequestRate ofKnown = new RequestRate(KNOWN_AT_ONCE, KNOWN_PER_SECOND);
    private final EventLoopGroup accepting;
    private final ThreadPoolExecutor handshakes;
    private final AtomicLong pieces = new AtomicLong();

    // The rest is guarded by this.
    private final LinkedHashSet<String> known = new LinkedHashSet<>();
    private final Map<Channel, Stranger> strangers = new HashMap<>();
    private final Map<String, Integer> ofAddress = new HashMap<>();
    private int ofUnknownAddresses;

    /**
     * Starts no thread yet.
     *
     * @param port the port's name in the log and in metrics
     * @param most the most connections in all; a quarter of them may be strangers'
     * @param mostOfAddress the most connections of one address
     * @param tls false if no client proves its identity: connections are then only counted
     */
    public Entrance(String port, int most, int mostOfAddress, boolean tls, Ticker ticker) {
        this.limits = new PortLimits(port, most, mostOfAddress);
        this.tls = tls;
        this.ticker = ticker;
        this.mostStrangers = Math.min(MOST_STRANGERS, most / 4);
        this.mostOfAddress = Math.max(1, mostStrangers / 4);
        this.mostReturning = Math.min(MOST_RETURNING, most);
        this.accepting = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory(port + "-accept", true), NioIoHandler.newFactory());
        this.handshakes = new ThreadPoolExecutor(
                1,
                1,
                5,
                TimeUnit.SECONDS,
                new PriorityBlockingQueue<>(),
                new DefaultThreadFactory(port + "-handshake", true));
        handshakes.allowCoreThreadTimeOut(true);
    }

    /** The port's refusals, and its number of connections. */
    public PortLimits limits() {
        return limits;
    }

    /**
     * Begins a server whose connections belong to {@code loops} once they are let in.
     *
     * @param accept gives each connection its handlers
     */
    public ServerBootstrap before(EventLoopGroup loops, Consumer<SocketChannel> accept) {
        return new ServerBootstrap()
                .group(accepting, loops)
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
                        accept.accept(channel);
                    }
                });
    }

    /** The executor for the handshake of an admitted connection. A handshake there keeps no other connection waiting. */
    public Executor handshakes(Channel channel) {
        boolean isKnown = isKnown(channel);
        // One for all its pieces: of many handshakes the first are done first, and not all of them late.
        long number = pieces.incrementAndGet();
        return work -> handshakes.execute(new Piece(channel, isKnown, number, work));
    }

    /**
     * Adds encryption to an admitted connection.
     *
     * @param handler the TLS handler, whose work {@link #handshakes} does
     * @param millis the time limit of the handshake, after which the connection is closed
     */
    public void encrypt(Channel channel, SslHandler handler, int millis) {
        // Its own limit would close the engine, see below.
        handler.setHandshakeTimeoutMillis(0);
        Unproven unproven = new Unproven();
        channel.pipeline().addLast(unproven, handler);
        var late = channel.eventLoop()
                .schedule(
                        () -> unproven.end(channel, "no handshake within " + millis + " ms"),
                        millis,
                        TimeUnit.MILLISECONDS);
        handler.handshakeFuture().addListener(done -> {
            late.cancel(false);
            if (done.isSuccess()) {
                channel.pipeline().remove(unproven);
            }
        });
    }

    /**
     * Hides the end of the connection from the TLS handler until the handshake is done. The TLS handler would close its engine, which
     * blocks while the handshake is worked on. The heartbeats of other connections would then wait too.
     */
    private final class Unproven extends ChannelInboundHandlerAdapter {
        private @Nullable ChannelHandlerContext context;

        @Override
        public void handlerAdded(ChannelHandlerContext added) {
            context = added;
        }

        void end(Channel channel, String sentence) {
            Endpoint remote = Frames.remote(channel);
            if (remote != null) {
                limits.refused(PortLimits.Reason.PROTOCOL, remote.host(), sentence, ticker.nanos());
            }
            if (context != null) {
                var unused = context.close();
            }
        }

        @Override
        public void channelInactive(ChannelHandlerContext ended) {
            // All handlers are removed next, which ends them as well.
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext failed, Throwable error) {
            var unused = failed.close();
        }
    }

    private synchronized boolean isKnown(Channel channel) {
        Stranger stranger = strangers.get(channel);
        return stranger != null && stranger.known();
    }

    /** Notes that the other end has proved its identity: it is no stranger any more, and its address is known. */
    public void proved(Channel channel) {
        if (channel.remoteAddress() instanceof InetSocketAddress remote) {
            know(remote.getAddress());
        }
        forget(channel);
    }

    /** Marks an address as known: a legitimate client is there. */
    public synchronized void know(InetAddress address) {
        // To the end, so that those that were quiet longest are the first to be forgotten.
        known.remove(address.getHostAddress());
        known.add(address.getHostAddress());
        if (known.size() > MOST_KNOWN) {
            Iterator<String> oldest = known.iterator();
            oldest.next();
            oldest.remove();
        }
    }

    private boolean admit(Channel channel) {
        Endpoint remote = Frames.remote(channel);
        if (remote == null) {
            return false;
        }
        String address = remote.host();
        long now = ticker.nanos();
        String problem = tls ? problem(address, now) : null;
        if (problem != null) {
            limits.refused(PortLimits.Reason.RATE, address, problem, now);
            return false;
        }
        if (!limits.opened(address, now)) {
            return false;
        }
        if (tls) {
            remember(channel, address);
        }
        channel.closeFuture().addListener(closed -> {
            limits.closed(address);
            forget(channel);
        });
        return true;
    }

    private synchronized @Nullable String problem(String address, long now) {
        boolean isKnown = known.contains(address);
        int own = isKnown ? Math.max(mostOfAddress, mostReturning / 4) : mostOfAddress;
        if (ofAddress.getOrDefault(address, 0) >= own) {
            return own + " connections of this address haven't proved yet who they are, the most there may be";
        }
        int all = isKnown ? mostReturning : mostStrangers;
        if ((isKnown ? strangers.size() - ofUnknownAddresses : ofUnknownAddresses) >= all) {
            return all + " connections haven't proved yet who they are, the most there may be";
        }
        return (isKnown ? ofKnown : ofUnknown).take(address, now)
                ? null
                : "more than " + (isKnown ? KNOWN_PER_SECOND : UNKNOWN_PER_SECOND) + " new connections a second";
    }

    private synchronized void remember(Channel channel, String address) {
        Stranger stranger = new Stranger(address, known.contains(address));
        strangers.put(channel, stranger);
        ofAddress.merge(address, 1, Integer::sum);
        ofUnknownAddresses += stranger.known() ? 0 : 1;
    }

    private synchronized void forget(Channel channel) {
        Stranger stranger = strangers.remove(channel);
        if (stranger != null) {
            ofAddress.computeIfPresent(stranger.address(), (same, count) -> count == 1 ? null : count - 1);
            ofUnknownAddresses -= stranger.known() ? 0 : 1;
        }
    }

    /** Ends the threads, after those of the connections. */
    @Override
    public void close() {
        accepting.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        handshakes.shutdown();
    }
}
