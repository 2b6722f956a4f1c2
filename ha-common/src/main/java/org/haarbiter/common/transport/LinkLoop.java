package org.haarbiter.common.transport;

import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The one thread that all of an agent's {@link LinkClient}s and its other tasks share. Close them first, then this
 * loop.
 */
public final class LinkLoop implements AutoCloseable {
    private static final int RESOLVER_THREADS = 8;

    private final EventLoopGroup group;
    private final boolean ownsThread;

    /** DNS lookups can hang for many seconds and must not delay the connections to other masters. */
    private final ThreadPoolExecutor resolvers = new ThreadPoolExecutor(
            RESOLVER_THREADS,
            RESOLVER_THREADS,
            5,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            new DefaultThreadFactory("link-resolver", true));

    private final @Nullable InetSocketAddress localAddress;

    /** Creates a loop whose thread starts with the first client. */
    public LinkLoop() {
        this(null);
    }

    /**
     * Creates a loop whose connections use this local address, unless it is null. Its thread starts with the first
     * client.
     */
    public LinkLoop(@Nullable InetAddress localAddress) {
        this(
                localAddress == null ? null : new InetSocketAddress(localAddress, 0),
                new MultiThreadIoEventLoopGroup(
                        1, new DefaultThreadFactory("agent-loop", true), NioIoHandler.newFactory()),
                true);
    }

    private LinkLoop(@Nullable InetSocketAddress localAddress, EventLoopGroup group, boolean ownsThread) {
        this.localAddress = localAddress;
        this.group = group;
        this.ownsThread = ownsThread;
        resolvers.allowCoreThreadTimeOut(true);
    }

    /**
     * Another loop on this one's thread, for a benchmark with hundreds of agents. Closing it leaves the thread running.
     */
    public LinkLoop share() {
        return new LinkLoop(localAddress, group, false);
    }

    /** The event loop. A blocking task would stall the links to all masters. */
    public EventExecutor executor() {
        return group.next();
    }

    /** The local address that connections come from; null if the kernel chooses it. */
    @Nullable
    InetSocketAddress localAddress() {
        return localAddress;
    }

    EventLoopGroup group() {
        return group;
    }

    /** The executor for DNS lookups. Each client has at most two lookups in flight, which bounds the queue. */
    ThreadPoolExecutor resolvers() {
        return resolvers;
    }

    /**
     * The buffer allocator, which has no pool: a few frames a second don't justify one, and an agent has little memory.
     */
    ByteBufAllocator allocator() {
        return Allocator.UNPOOLED;
    }

    /** Stops the threads and waits for the event loop to terminate. */
    @Override
    public void close() {
        resolvers.shutdownNow();
        if (ownsThread) {
            group.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        }
    }

    private static final class Allocator {
        static final ByteBufAllocator UNPOOLED = new UnpooledByteBufAllocator(false);
    }
}
