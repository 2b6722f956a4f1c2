package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.util.List;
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
final class ReplyGateHolder {
    private static final Logger LOG = LoggerFactory.getLogger(ReplyGateHolder.class);
    private static final long LOOKUP_TIMEOUT_NANOS = 500_000_000;
    private static final long CLOSE_TIMEOUT_MILLIS = 1_000;
    private static final int RENEWALS_PER_TIMEOUT = 16;

    private final HostPort address;
    private final List<InetAddress> virtualIps;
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
    private boolean mayHaveLeftover = true;

    ReplyGateHolder(HostPort address, List<InetAddress> virtualIps, Timing timing) {
        this.virtualIps = List.copyOf(virtualIps);
        this.address = address;
        this.timeoutMillis = timing.minLeaseMillis() - timing.fenceBudgetMillis();
    }

    /**
     * Passes on the agent's state. Does not block.
     *
     * @param writable see {@link org.haarbiter.agent.core.AgentCore#isWritableWithoutAcks}
     * @param mayNeedFence see {@link org.haarbiter.agent.core.AgentCore#mayNeedFence}
     */
    synchronized void update(boolean writable, boolean hasLease, boolean mayNeedFence, long nowNanos) {
        if (executor.isShutdown()) {
            return;
        }
        if (mayHaveLeftover && (writable || hasLease || !mayNeedFence)) {
            mayHaveLeftover = false;
            executor.execute(() -> removeTable(address, !hasLease));
        }
        if (writable != wanted) {
            boolean discardReplies = mayHaveClosed(nowNanos);
            wanted = writable;
            renewedNanos = nowNanos;
            executor.execute(writable ? this::install : () -> remove(discardReplies));
            return;
        }
        ReplyGate installed = gate;
        if (writable
                && hasLease
                && installed != null
                && millisSinceRenewal(nowNanos) >= timeoutMillis / RENEWALS_PER_TIMEOUT) {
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

    private long millisSinceRenewal(long nowNanos) {
        return TimeUnit.NANOSECONDS.toMillis(nowNanos - renewedNanos);
    }

    private boolean mayHaveClosed(long nowNanos) {
        // The kernel's timer has a coarser clock.
        return millisSinceRenewal(nowNanos) >= timeoutMillis - timeoutMillis / RENEWALS_PER_TIMEOUT;
    }

    private static InetSocketAddress resolve(HostPort address) throws IOException {
        return new InetSocketAddress(
                AddressCache.get(address, LOOKUP_TIMEOUT_NANOS).get(0), address.port());
    }

    private void install() {
        try {
            InetSocketAddress local = resolve(address);
            NetworkInterface device = NetworkInterface.getByInetAddress(local.getAddress());
            // The gate does not hold local clients, and cannot recognize an address that is translated elsewhere.
            if (device == null || device.isLoopback()) {
                return;
            }
            gate = new ReplyGate(local, virtualIps, timeoutMillis);
            LOG.info(
                    "added an nftables table that withholds the replies of {} after a pause of {} ms",
                    address,
                    timeoutMillis);
            try (ConnectionReset connections = new ConnectionReset(address)) {
                if (connections.unavailable() != null) {
                    logFailure("the agent cannot reset connections, and so cannot discard withheld replies");
                }
            }
        } catch (IOException e) {
            logFailure(String.valueOf(e.getMessage()));
        }
    }

    private void remove(boolean discardReplies) {
        if (endRenewals()) {
            removeTable(address, discardReplies);
        }
    }

    /** Returns false if there were none. */
    private boolean endRenewals() {
        ReplyGate installed = gate;
        gate = null;
        if (installed == null) {
            return false;
        }
        try {
            installed.close();
        } catch (IOException e) {
            LOG.warn("closing the socket that keeps the nftables table open: {}", e.toString());
        }
        return true;
    }

    /** Removes the gate that a failed agent has left, with the replies that it withholds. The server must be fenced. May block. */
    static void removeLeftover(HostPort address) {
        removeTable(address, true);
    }

    private static void removeTable(HostPort address, boolean discardReplies) {
        try {
            InetSocketAddress local = resolve(address);
            if (!ReplyGate.exists(local)) {
                return;
            }
            if (discardReplies) {
                try (ConnectionReset connections = new ConnectionReset(address)) {
                    connections.reset();
                }
            }
            ReplyGate.remove(local);
        } catch (IOException e) {
            LOG.warn("cannot remove the nftables table for {}, if there is one: {}", address, e.toString());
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

    /**
     * Removes the gate, so that a server that stays writable keeps its clients. One that may be withholding replies is left to the stop hook
     * or the next agent.
     */
    synchronized void close(long nowNanos) {
        if (wanted && !executor.isShutdown()) {
            executor.execute(mayHaveClosed(nowNanos) ? this::endRenewals : () -> remove(false));
        }
        executor.shutdown();
    }

    /** Waits up to a second after {@link #close}, because the gate would outlive the process. */
    void awaitClosed() {
        try {
            if (!executor.awaitTermination(CLOSE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)) {
                LOG.warn("the nftables table for {} may be left until the next agent starts", address);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
