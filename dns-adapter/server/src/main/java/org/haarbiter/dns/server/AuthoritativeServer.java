package org.haarbiter.dns.server;

import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.PooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.FixedRecvByteBufAllocator;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollDatagramChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDatagramChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.FastThreadLocal;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.transport.HostNames;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An authoritative DNS server over UDP and TCP. It serves only the contents passed to {@link #serve}, and returns
 * SERVFAIL for a zone until then and while {@link #markNotCaughtUp} is in effect. Contents are replaced only by a newer
 * serial.
 *
 * <p>Call {@link #start} and {@link #close} from one thread; the other methods are thread-safe.
 */
public final class AuthoritativeServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuthoritativeServer.class);

    /** Every second response over the rate limit is truncated instead of dropped, which is also BIND's default. */
    private static final int RATE_LIMIT_SLIP = 2;

    private static final int BACKLOG = 1_024;
    /** The number of datagrams received per system call, if the kernel supports batching. */
    private static final int DATAGRAMS_PER_BATCH = 64;

    private static final int BATCHES_PER_READ = 16;
    private static final int SOCKET_BUFFER_BYTES = 4 * 1024 * 1024;
    private static final int TCP_READ_BYTES = 2_048;
    private static final int REGIONS_CHECK_MILLIS = 2_000;
    private static final int MAX_MESSAGE_CHARS = 200;

    private final DnsServerSettings settings;
    private final Supplier<Staleness> staleness;
    private final Ticker ticker;
    private final DnsServerMetrics metrics = new DnsServerMetrics();
    private final DnsWarningLog warnings;
    private final RegionNames regions;
    private final @Nullable RegionsFile regionsFile;
    private final Cookies cookies;
    private final @Nullable ResponseRateLimiter rateLimiter;
    private final boolean epoll;
    private final EventLoopGroup loops;
    private final ScheduledExecutorService regionsReloader;
    private final ByteBufAllocator allocator;
    private final SharedContext context = new SharedContext();
    private final List<Channel> channels = new ArrayList<>();
    private final ConnectionLimits tcpLimits;
    private volatile Catalog catalog;

    /**
     * Creates the server without opening any socket.
     *
     * @param staleness called from any thread for each query of {@link ZoneContents#STATE_NAME}; must not block or
     *     throw
     */
    public AuthoritativeServer(DnsServerSettings settings, Supplier<Staleness> staleness) {
        this(settings, staleness, Ticker.SYSTEM, Epoll.isAvailable());
    }

    AuthoritativeServer(DnsServerSettings settings, Supplier<Staleness> staleness, Ticker ticker, boolean epoll) {
        this.settings = settings;
        this.staleness = staleness;
        this.ticker = ticker;
        this.epoll = epoll;
        this.tcpLimits = new ConnectionLimits(
                "dns", settings.tcp().maxConnections(), settings.tcp().maxConnectionsPerClient());
        this.warnings = new DnsWarningLog(LOG, ticker);
        this.regions = new RegionNames(settings.regions());
        this.regionsFile = settings.regionsFile() == null ? null : new RegionsFile(settings.regionsFile(), regions);
        this.cookies = new Cookies(cookieSecret(settings));
        DnsServerSettings.RateLimit rateLimit = settings.rateLimit();
        this.rateLimiter = rateLimit.responsesPerSecond() == 0
                ? null
                : new ResponseRateLimiter(rateLimit.responsesPerSecond(), RATE_LIMIT_SLIP);
        List<Catalog.Zone> zones = new ArrayList<>();
        for (String zone : settings.zones()) {
            zones.add(new Catalog.Zone(zone, null));
        }
        this.catalog = new Catalog(zones, RegionTable.EMPTY, "");
        this.loops = new MultiThreadIoEventLoopGroup(
                settings.threads(),
                new DefaultThreadFactory("dns-server", true),
                epoll ? EpollIoHandler.newFactory() : NioIoHandler.newFactory());
        // 1 MB chunks and one arena per thread: a batch and its responses need at most 200 KB.
        this.allocator = new PooledByteBufAllocator(true, 0, settings.threads(), 8_192, 7, 256, 64, true);
        this.regionsReloader =
                Executors.newSingleThreadScheduledExecutor(new DefaultThreadFactory("dns-regions", true));
    }

    private static byte[] cookieSecret(DnsServerSettings settings) {
        byte[] configured = settings.cookieSecretBytes();
        if (configured != null) {
            return configured;
        }
        byte[] generated = new byte[Cookies.SECRET_BYTES];
        new SecureRandom().nextBytes(generated);
        return generated;
    }

    /**
     * Reads the regions file, opens all sockets and starts serving.
     *
     * @throws IOException if the regions file is invalid or an address cannot be bound; no socket is left open
     */
    public void start() throws IOException {
        try {
            if (regionsFile != null) {
                RegionTable table = regionsFile.read();
                setRegions(table);
                regionsReloader.scheduleWithFixedDelay(
                        this::checkRegions, REGIONS_CHECK_MILLIS, REGIONS_CHECK_MILLIS, TimeUnit.MILLISECONDS);
            }
            for (HostPort endpoint : settings.listen()) {
                InetAddress address = HostNames.requireLocal(endpoint);
                listen(new InetSocketAddress(address, endpoint.port()));
            }
        } catch (IOException e) {
            close();
            throw e;
        }
        LOG.info(
                "dns server: {} ({}, {} threads)",
                settings,
                epoll ? "epoll" : "without epoll: " + ErrorText.of(Epoll.unavailabilityCause()),
                settings.threads());
    }

    private void listen(InetSocketAddress address) throws IOException {
        // With epoll, one socket per thread; the kernel distributes clients among them.
        int sockets = epoll ? settings.threads() : 1;
        for (int i = 0; i < sockets; i++) {
            Bootstrap udp = new Bootstrap()
                    .group(loops)
                    .channel(epoll ? EpollDatagramChannel.class : NioDatagramChannel.class)
                    // The default allocator does not pool buffers this large, so it would allocate and zero memory for
                    // each batch.
                    .option(ChannelOption.ALLOCATOR, allocator)
                    .option(ChannelOption.SO_RCVBUF, SOCKET_BUFFER_BYTES)
                    .option(ChannelOption.SO_SNDBUF, SOCKET_BUFFER_BYTES)
                    .option(ChannelOption.WRITE_BUFFER_WATER_MARK, new WriteBufferWaterMark(1 << 20, 2 << 20))
                    .option(
                            ChannelOption.RECVBUF_ALLOCATOR,
                            new FixedRecvByteBufAllocator(
                                            UdpHandler.MAX_QUERY_BYTES * (epoll ? DATAGRAMS_PER_BATCH : 1))
                                    .maxMessagesPerRead(BATCHES_PER_READ * (epoll ? 1 : DATAGRAMS_PER_BATCH)))
                    .handler(new UdpHandler(context));
            if (epoll) {
                udp.option(EpollChannelOption.MAX_DATAGRAM_PAYLOAD_SIZE, UdpHandler.MAX_QUERY_BYTES);
                udp.option(EpollChannelOption.SO_REUSEPORT, sockets > 1);
            }
            awaitBind(udp.bind(address), "UDP", address);
        }
        awaitBind(
                new ServerBootstrap()
                        .group(loops)
                        .channel(epoll ? EpollServerSocketChannel.class : NioServerSocketChannel.class)
                        .option(ChannelOption.SO_BACKLOG, BACKLOG)
                        .option(ChannelOption.SO_REUSEADDR, true)
                        .childOption(ChannelOption.TCP_NODELAY, true)
                        .childOption(ChannelOption.WRITE_BUFFER_WATER_MARK, TcpHandler.WATER_MARK)
                        .childOption(ChannelOption.RECVBUF_ALLOCATOR, new FixedRecvByteBufAllocator(TCP_READ_BYTES))
                        .childHandler(new ChannelInitializer<Channel>() {
                            @Override
                            protected void initChannel(Channel channel) {
                                accept(channel);
                            }
                        })
                        .bind(address),
                "TCP",
                address);
    }

    private void awaitBind(ChannelFuture future, String transport, InetSocketAddress address) throws IOException {
        future.awaitUninterruptibly();
        if (!future.isSuccess()) {
            throw new IOException(
                    "dns server: cannot listen on " + transport + " "
                            + address.getAddress().getHostAddress() + " port "
                            + address.getPort() + ": " + ErrorText.of(future.cause())
                            + " (must be a local address and a free port; a port below 1024 needs"
                            + " CAP_NET_BIND_SERVICE)",
                    future.cause());
        }
        channels.add(future.channel());
    }

    /** The TCP connection limits. */
    public ConnectionLimits tcpLimits() {
        return tcpLimits;
    }

    private void accept(Channel channel) {
        if (!(channel.remoteAddress() instanceof InetSocketAddress client)) {
            channel.close(); // already disconnected
            return;
        }
        String address = client.getAddress().getHostAddress();
        if (!tcpLimits.tryAcquire(address, ticker.nanos())) {
            metrics.tcpRejected.increment();
            channel.close();
            return;
        }
        channel.closeFuture().addListener(closed -> tcpLimits.release(address));
        ThreadState threadState = context.threadStates.get();
        channel.pipeline()
                .addLast(new LengthFieldBasedFrameDecoder(2 + TcpHandler.MAX_QUERY_BYTES, 0, 2, 0, 2))
                .addLast(new TcpHandler(context, ticker, threadState.responder, threadState.response, client));
    }

    /**
     * Starts serving these contents, unless the served contents are at least as new.
     *
     * @throws IllegalArgumentException if the zone or one of its regions is not configured
     */
    public synchronized ServeOutcome serve(ZoneContents contents) {
        Catalog.Zone zone = catalog.zone(contents.origin());
        if (zone == null) {
            throw new IllegalArgumentException(
                    "zone: " + contents.origin() + " (must be one of " + settings.zones() + ")");
        }
        ZoneSnapshot before = zone.snapshot;
        if (before != null && !ZoneContents.isNewer(contents.serial(), before.contents.serial())) {
            return staleOutcome(contents, before.contents);
        }
        ZoneSnapshot after = ZoneSnapshot.of(contents, regions, before);
        catalog = catalog.with(after);
        return new ServeOutcome(ServeOutcome.Result.SERVED, "");
    }

    private static ServeOutcome staleOutcome(ZoneContents contents, ZoneContents served) {
        if (contents.serial() == served.serial()
                && contents.hasSameApex(served)
                && contents.changedFrom(served).isEmpty()) {
            return new ServeOutcome(ServeOutcome.Result.UNCHANGED, "");
        }
        return new ServeOutcome(
                ServeOutcome.Result.OLDER,
                "zone " + contents.origin() + ": serial " + contents.serial() + " (must be newer than "
                        + served.serial() + ", which is served with different contents)");
    }

    /**
     * Makes the server return SERVFAIL with the given reason.
     *
     * @param message the reason for clients; not blank, truncated to 200 characters
     */
    public synchronized void markNotCaughtUp(String message) {
        if (message.isBlank()) {
            throw new IllegalArgumentException("message: blank (must give the reason)");
        }
        catalog = catalog.withNotReadyReason(message.substring(0, Math.min(MAX_MESSAGE_CHARS, message.length())));
    }

    /** Resumes serving the latest contents. */
    public synchronized void markCaughtUp() {
        catalog = catalog.withNotReadyReason("");
    }

    private synchronized void setRegions(RegionTable table) {
        catalog = catalog.with(table);
    }

    private void checkRegions() {
        if (regionsFile != null) {
            regionsFile.reloadIfChanged(this::setRegions);
        }
    }

    /** The counters since startup. */
    public DnsServerMetrics.Snapshot metrics() {
        return metrics.snapshot();
    }

    /** The served serial of each zone; zones without contents are omitted. */
    public SortedMap<String, Long> serials() {
        TreeMap<String, Long> serials = new TreeMap<>();
        for (Catalog.Zone zone : catalog.zones()) {
            if (zone.snapshot != null) {
                serials.put(zone.name, zone.snapshot.contents.serial());
            }
        }
        return serials;
    }

    /** The number of open TCP connections. */
    public int connections() {
        return tcpLimits.connections();
    }

    /** The region whose answers a query from this address gets; empty for the default answers. Any thread. */
    public String regionOf(InetAddress client) {
        byte[] address = client.getAddress();
        return regions.name(catalog.regions().regionOf(Cidr.high(address), Cidr.low(address)));
    }

    /** The error that prevented reloading the regions file, leaving the previous version in effect; empty if none. */
    public String regionsError() {
        return regionsFile == null ? "" : regionsFile.failure();
    }

    /** Stops serving and blocks until the ports are released. */
    @Override
    public void close() {
        for (Channel channel : channels) {
            // Close the listeners first: a connection accepted during thread shutdown can keep the port bound.
            channel.close().awaitUninterruptibly();
        }
        loops.shutdownGracefully(0, 2, TimeUnit.SECONDS).awaitUninterruptibly();
        regionsReloader.shutdown();
    }

    /** State shared by all connections of one thread, which handles one connection at a time. */
    private static final class ThreadState {
        final QueryResponder responder;
        final byte[] response = new byte[QueryResponder.MAX_BYTES];

        ThreadState(QueryResponder responder) {
            this.responder = responder;
        }
    }

    private final class SharedContext implements ServerContext {
        final FastThreadLocal<ThreadState> threadStates = new FastThreadLocal<>() {
            @Override
            protected ThreadState initialValue() {
                return new ThreadState(newResponder());
            }
        };

        private final AtomicLong unreadBytes = new AtomicLong();

        @Override
        public AtomicLong unreadBytes() {
            return unreadBytes;
        }

        @Override
        public QueryResponder newResponder() {
            return new QueryResponder(
                    metrics,
                    rateLimiter,
                    settings.rateLimit().exempt(),
                    settings.clientSubnetFrom(),
                    cookies,
                    settings.serverId(),
                    staleness,
                    catalog);
        }

        @Override
        public void refresh(QueryResponder responder) {
            responder.refresh(catalog, ticker.nanos(), System.currentTimeMillis() / 1_000);
        }

        @Override
        public DnsServerMetrics metrics() {
            return metrics;
        }

        @Override
        public DnsWarningLog warnings() {
            return warnings;
        }

        @Override
        public DnsServerSettings settings() {
            return settings;
        }
    }
}
