package org.haarbiter.common.transport;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks every 2 s that a link's host name still resolves to the address that the link is connected to. A failed lookup
 * changes nothing. An answer that lists only some of the host's addresses cannot be told from a move. Confined to the
 * link's thread.
 */
public final class HostNameRecheck {
    private static final Logger LOG = LoggerFactory.getLogger(HostNameRecheck.class);
    private static final long INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** Receives a move, on a resolver thread. */
    public interface Listener {
        /** The name resolves to {@code current}, and no longer to {@code old}. */
        void onMoved(InetAddress old, InetAddress current);
    }

    private final HostPort remote;
    private final Executor resolvers;
    private long startedNanos;

    /** Cleared by the lookup's thread. */
    private volatile boolean running;

    /**
     * Creates a check that is first due one interval after {@code nowNanos}, a monotonic time.
     *
     * @param remote the configured address; an IP address is never checked
     * @param resolvers runs the lookups, which block
     */
    public HostNameRecheck(HostPort remote, Executor resolvers, long nowNanos) {
        this.remote = remote;
        this.resolvers = resolvers;
        this.startedNanos = nowNanos;
    }

    /**
     * Starts a lookup if one is due and none is running. Does not block.
     *
     * @param connected the connection's remote address; null if it is closed
     */
    public void startIfDue(@Nullable SocketAddress connected, long nowNanos, Listener listener) {
        if (running
                || nowNanos - startedNanos < INTERVAL_NANOS
                || remote.numeric()
                || !(connected instanceof InetSocketAddress peer)) {
            return;
        }
        startedNanos = nowNanos;
        running = true;
        resolvers.execute(() -> {
            try {
                List<InetAddress> addresses = List.of(InetAddress.getAllByName(remote.host()));
                if (!addresses.contains(peer.getAddress())) {
                    listener.onMoved(peer.getAddress(), addresses.get(0));
                }
            } catch (UnknownHostException e) {
                LOG.debug("cannot resolve {}", remote.host(), e);
            } finally {
                running = false;
            }
        });
    }
}
