package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ReplyGate;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.transport.AddressCache;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a {@link ReplyGate} in front of a primary that only its lease stops. The loop's thread calls {@link #update}. The gate is
 * installed and removed on another thread, because the kernel may block; its queue gets one task for each promotion and each fence.
 */
final class ReplyGateHolder implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ReplyGateHolder.class);
    private static final long LOOKUP_TIMEOUT_NANOS = 500_000_000;
    private static final int RENEWALS_PER_TIMEOUT = 16;

    private final HostPort address;
    /** As long as a freshly renewed lease allows writes, so the gate closes before a successor is promoted. */
    private final long timeoutMillis;

    private final ExecutorService executor = new ThreadPoolExecutor(
            0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), DaemonThreads.factory("reply-gate"));
    private volatile @Nullable ReplyGate gate;
    /** Confined to the executor. */
    private String loggedFailure = "";

    // Guarded by this.
    private boolean wanted;
    private long renewedNanos;

    ReplyGateHolder(HostPort address, Timing timing) {
        this.address = address;
        this.timeoutMillis = timing.minLeaseMillis() - timing.fenceBudgetMillis();
    }

    /**
     * Passes on the agent's state. Does not block.
     *
     * @param writable see {@link org.haarbiter.agent.core.AgentCore#isWritableWithoutAcks}
     */
    synchronized void update(boolean writable, boolean hasLease, long nowNanos) {
        if (executor.isShutdown()) {
            return;
        }
        long sinceRenewalMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - renewedNanos);
        if (writable != wanted) {
            wanted = writable;
            renewedNanos = nowNanos;
            // The kernel's timer has a coarser clock.
            boolean mayHaveClosed = sinceRenewalMillis >= timeoutMillis - timeoutMillis / RENEWALS_PER_TIMEOUT;
            executor.execute(writable ? this::install : () -> remove(mayHaveClosed));
            return;
        }
        ReplyGate installed = gate;
        if (writable && hasLease && installed != null && sinceRenewalMillis >= timeoutMillis / RENEWALS_PER_TIMEOUT) {
            renewedNanos = nowNanos;
            try {
                installed.renew();
            } catch (IOException e) {
                // A gate that cannot be opened again would cut the clients off.
                executor.execute(() -> {
                    logFailure("cannot send a datagram to " + address + ": " + e);
                    remove(false);
                });
            }
        }
    }

    private void install() {
        try {
            InetAddress local = AddressCache.get(address, LOOKUP_TIMEOUT_NANOS).get(0);
            NetworkInterface device = NetworkInterface.getByInetAddress(local);
            // The gate does not hold local clients, and cannot recognize an address that is translated elsewhere.
            if (device != null && !device.isLoopback()) {
                gate = new ReplyGate(new InetSocketAddress(local, address.port()), timeoutMillis);
                LOG.info(
                        "added an nftables table that withholds the replies of {} after a pause of {} ms",
                        address,
                        timeoutMillis);
            }
        } catch (IOException e) {
            logFailure(String.valueOf(e.getMessage()));
        }
    }

    private void remove(boolean discardReplies) {
        ReplyGate installed = gate;
        gate = null;
        if (installed == null) {
            return;
        }
        if (discardReplies) {
            try (ConnectionReset connections = new ConnectionReset(address)) {
                if (connections.reset() < 0) {
                    logFailure("the agent cannot reset connections");
                }
            }
        }
        try {
            installed.close();
        } catch (IOException e) {
            LOG.warn("closing the socket of the nftables table: {}", e.toString());
        }
    }

    private void logFailure(String cause) {
        if (!cause.equals(loggedFailure)) {
            loggedFailure = cause;
            LOG.warn(
                    "after a long pause of this host, the server may acknowledge writes before it is fenced: {}",
                    cause);
        }
    }

    /** Removes the gate, so that a server that stays writable keeps its clients. Does not block. */
    @Override
    public synchronized void close() {
        if (wanted && !executor.isShutdown()) {
            executor.execute(() -> remove(false));
        }
        executor.shutdown();
    }
}
