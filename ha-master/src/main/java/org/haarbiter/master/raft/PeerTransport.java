package org.haarbiter.master.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.entity.PeerId;
import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.NetUtil;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.FormatVersion;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's connections to the other masters: a server bound only to the node's address, and a link to every peer that
 * stays connected even when idle. A link opened on demand would miss that round of an election. One thread serves all
 * connections. Thread-safe.
 */
@SuppressWarnings("FutureReturnValueIgnored") // a failed write or close ends the channel, which is reported
final class PeerTransport implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(PeerTransport.class);

    static final int HANDSHAKE_TIMEOUT_MILLIS = 3000;
    private static final int QUIET_MILLIS = 0;
    private static final int CLOSE_TIMEOUT_MILLIS = 2000;

    private final RaftSettings settings;
    private final MultiThreadIoEventLoopGroup group;
    private final ExecutorService blockingExecutor;

    /** At most two lookups per link are pending, and one that hangs delays no other work. */
    private final ExecutorService resolvers =
            Executors.newCachedThreadPool(new DefaultThreadFactory("raft-resolver", true));

    private final PeerServer server;
    private final GenerationGuard generations;
    private final Map<HostPort, PeerLink> links = new ConcurrentHashMap<>();
    private final List<ReplicatorGroup> replicators = new CopyOnWriteArrayList<>();
    private volatile boolean nodeInitialized;
    private volatile boolean isolated;

    /** Creates a transport for a process without a log. */
    PeerTransport(RaftSettings settings) {
        this(settings, GenerationGuard.withoutLog());
    }

    PeerTransport(RaftSettings settings, GenerationGuard generations) {
        this.settings = settings;
        this.generations = generations;
        this.group = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory("raft-net", true), NioIoHandler.newFactory());
        this.blockingExecutor = Executors.newSingleThreadExecutor(new DefaultThreadFactory("raft-net-slow", true));
        this.server = new PeerServer(settings, group, generations);
    }

    RaftSettings settings() {
        return settings;
    }

    GenerationGuard generations() {
        return generations;
    }

    PeerServer server() {
        return server;
    }

    /** Keeps exactly these peers connected from now on. */
    void setPeers(Collection<HostPort> peers) {
        Set<HostPort> desired = Set.copyOf(peers);
        links.forEach((peer, link) -> {
            if (!desired.contains(peer) && links.remove(peer, link)) {
                link.close();
            }
        });
        for (HostPort peer : peers) {
            if (!peer.equals(settings.self())) {
                link(peer);
            }
        }
    }

    /** Returns the link to a peer, creating it if necessary. */
    PeerLink link(HostPort peer) {
        return links.computeIfAbsent(peer, key -> {
            PeerLink link = new PeerLink(this, key, loop());
            link.open();
            return link;
        });
    }

    PeerLink link(com.alipay.sofa.jraft.util.Endpoint peer) {
        return link(toHostPort(peer));
    }

    boolean isConnected(com.alipay.sofa.jraft.util.Endpoint peer) {
        PeerLink link = links.get(toHostPort(peer));
        return link != null && link.isReady();
    }

    int formatVersionOf(HostPort peer) {
        PeerLink link = links.get(peer);
        return link == null ? FormatVersion.NONE : link.peerFormatVersion();
    }

    List<HostPort> connectedPeers() {
        return links.entrySet().stream()
                .filter(link -> link.getValue().isReady())
                .map(Map.Entry::getKey)
                .toList();
    }

    void addReplicatorGroup(ReplicatorGroup group) {
        replicators.add(group);
    }

    /** The library hands out its replicator group before it has initialized it. */
    void onNodeInitialized() {
        nodeInitialized = true;
    }

    /** Resumes replication to a reconnected peer, on a thread that may wait for the node's lock. */
    void onPeerConnected(HostPort peer) {
        if (!nodeInitialized) {
            return;
        }
        PeerId id = peerId(peer);
        for (ReplicatorGroup group : replicators) {
            runBlocking(() -> group.checkReplicator(id, true));
        }
    }

    void resolve(Runnable lookup) {
        runOn(resolvers, lookup);
    }

    private void runBlocking(Runnable task) {
        runOn(blockingExecutor, task);
    }

    private void runOn(ExecutorService executor, Runnable task) {
        try {
            executor.execute(task);
        } catch (RejectedExecutionException e) {
            LOG.debug("the transport of {} is closed", settings.self(), e);
        }
    }

    private EventLoop loop() {
        return (EventLoop) group.next();
    }

    /** Closes all connections and rejects new ones until {@link #heal}. For fault tests and for a superseded master. */
    void isolate() {
        isolated = true;
        server.setRejecting(true);
        links.values().forEach(link -> link.drop("isolated"));
    }

    void heal() {
        isolated = false;
        server.setRejecting(false);
    }

    boolean isIsolated() {
        return isolated;
    }

    @Override
    public void close() {
        links.values().forEach(PeerLink::close);
        server.shutdown();
        resolvers.shutdownNow();
        blockingExecutor.shutdownNow();
        group.shutdownGracefully(QUIET_MILLIS, CLOSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
                .awaitUninterruptibly(CLOSE_TIMEOUT_MILLIS);
    }

    /** Parses an IP literal; null if the host is a name. */
    static @Nullable InetAddress literalAddress(String host) {
        byte[] bytes = NetUtil.createByteArrayFromIpAddressString(host);
        if (bytes == null) {
            return null;
        }
        try {
            return InetAddress.getByAddress(host, bytes);
        } catch (UnknownHostException e) {
            throw new IllegalArgumentException("'" + host + "' (must be an address)", e);
        }
    }

    static PeerId peerId(HostPort endpoint) {
        String host = endpoint.host().indexOf(':') >= 0 ? "[" + endpoint.host() + "]" : endpoint.host();
        return new PeerId(host, endpoint.port());
    }

    static HostPort toHostPort(com.alipay.sofa.jraft.util.Endpoint endpoint) {
        String host = endpoint.getIp();
        boolean bracketed = host.startsWith("[") && host.endsWith("]");
        return new HostPort(bracketed ? host.substring(1, host.length() - 1) : host, endpoint.getPort());
    }
}
