package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.haarbiter.agent.core.AgentCore.WriteStatus;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ReplyGate;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.transport.AddressCache;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a {@link ReplyGate} in front of a primary that only its lease stops. The loop's thread calls {@link #update}.
 * The gate is installed and removed on another thread, because the kernel may block; its queue gets a task for each
 * promotion, fence and change of the lease, and holds at most one periodic check.
 *
 * <p>The gate of a paused host closes before the lease ends. The agent releases withheld replies only while writes are
 * allowed. It discards them once the server is fenced, by a reset of all connections, unless a lease follows at once.
 * A gate outlives the agent only after an exit that counts as a failure, so that the stop hook runs.
 */
final class ReplyGateHolder {
    private static final Logger LOG = LoggerFactory.getLogger(ReplyGateHolder.class);
    private static final long LOOKUP_TIMEOUT_NANOS = 500_000_000;
    private static final int RENEWALS_PER_SHORT_TIMEOUT = 4;
    private static final long SHUT_TIMEOUT_MILLIS = 200;
    private static final long CHECK_INTERVAL_NANOS = 5_000_000_000L;

    private final HostPort address;
    private final List<InetAddress> virtualIps;
    private final Timing timing;
    private final long renewalIntervalNanos;

    /** How long a fenced server's replies wait for a lease. Their discarding also closes the replication links. */
    private final long discardDelayNanos;

    private final ExecutorService executor = new ThreadPoolExecutor(
            0, 1, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), DaemonThreads.factory("reply-gate"));
    private volatile @Nullable ReplyGate gate;
    /** Confined to the executor. */
    private String loggedFailure = "";

    // Guarded by this.
    private boolean wanted;
    private ReplyGate.Timeouts timeouts;
    private long watchdogLeaseMillis;
    private long renewedNanos;
    private boolean longTimeout = true;
    private long dueNanos = Long.MAX_VALUE;

    /**
     * True if the server may have a closed gate that is not renewed: an earlier agent's, or one from before a fence.
     */
    private boolean mayHaveLeftover = true;

    /** When the replies behind that gate are discarded; {@link Long#MAX_VALUE} until the server is fenced. */
    private long discardNanos = Long.MAX_VALUE;

    /** True once {@link #withholdReplies} has shut that gate. */
    private boolean shut;

    /** The number of such gates that have been released. */
    private long releases;

    private long checkedNanos;
    private Future<?> check = CompletableFuture.completedFuture(null);

    ReplyGateHolder(HostPort address, List<InetAddress> virtualIps, Timing timing) {
        this.virtualIps = List.copyOf(virtualIps);
        this.address = address;
        this.timing = timing;
        this.timeouts = timeoutsFor(timing.leaseMillis());
        this.renewalIntervalNanos =
                TimeUnit.MILLISECONDS.toNanos(timing.fenceBudgetMillis()) / RENEWALS_PER_SHORT_TIMEOUT;
        this.discardDelayNanos = TimeUnit.MILLISECONDS.toNanos(2L * timing.heartbeatIntervalMillis());
    }

    /**
     * A lease that is renewed on time outlasts the long timeout. The fence starts one short timeout before the lease
     * ends.
     */
    private ReplyGate.Timeouts timeoutsFor(long leaseMillis) {
        long budgetMillis = timing.fenceBudgetMillis();
        return new ReplyGate.Timeouts(
                leaseMillis - Math.max(budgetMillis, 2L * timing.heartbeatIntervalMillis()),
                budgetMillis,
                leaseMillis < Math.max(timing.minLeaseMillis(), watchdogLeaseMillis));
    }

    /**
     * The shortest lease that is enforced if the agent fails, in ms. Under a lease that is too short for the watchdog,
     * the gate is strict.
     *
     * @param watchdogMillis how long the watchdog needs to fence the server; 0 if there is none
     */
    synchronized long enforcedLeaseMillis(long watchdogMillis) {
        watchdogLeaseMillis = Math.min(timing.leaseMillis(), watchdogMillis + timing.heartbeatIntervalMillis());
        return wanted && gate != null
                ? timing.shortestLeaseMillis()
                : Math.max(timing.minLeaseMillis(), watchdogLeaseMillis);
    }

    /** True if the kernel enforces the lease for other hosts, so that a watchdog is not needed in time. */
    synchronized boolean isStrict() {
        ReplyGate installed = gate;
        return wanted && installed != null && installed.timeouts().strict();
    }

    /**
     * Passes on the agent's state. Does not block.
     *
     * @param writable see {@link org.haarbiter.agent.core.AgentCore#isWritableWithoutAcks}
     * @param leaseMillis the duration of the lease in the latest goal
     * @param leaseNanos see {@link org.haarbiter.agent.core.AgentCore#leaseRemainingNanos}
     */
    synchronized void update(boolean writable, WriteStatus writes, long leaseMillis, long leaseNanos, long nowNanos) {
        dueNanos = Long.MAX_VALUE;
        if (executor.isShutdown()) {
            return;
        }
        boolean allowed = writes == WriteStatus.ALLOWED;
        if (wanted && !writable && !allowed && mayHaveClosed(nowNanos)) {
            abandonGate();
        }
        if (mayHaveLeftover && !releaseLeftover(writes, nowNanos)) {
            return;
        }
        ReplyGate.Timeouts desired = allowed && leaseMillis > 0 ? timeoutsFor(leaseMillis) : timeouts;
        if (writable != wanted || (writable && !desired.equals(timeouts))) {
            wanted = writable;
            timeouts = desired;
            renewedNanos = nowNanos;
            checkedNanos = nowNanos;
            longTimeout = true;
            executor.execute(writable ? () -> install(desired) : this::remove);
            return;
        }
        if (!writable || !allowed) {
            return;
        }
        if (nowNanos - checkedNanos >= CHECK_INTERVAL_NANOS && check.isDone()) {
            checkedNanos = nowNanos;
            check = executor.submit(() -> installIfMissing(desired));
        }
        // With less of the lease left, the long timeout could outlast it.
        long minLongLeaseMillis = timeouts.longMillis() + timing.heartbeatIntervalMillis() / 2 - timeouts.shortMillis();
        renew(leaseNanos >= TimeUnit.MILLISECONDS.toNanos(minLongLeaseMillis), nowNanos);
    }

    private void abandonGate() {
        wanted = false;
        mayHaveLeftover = true;
        executor.execute(this::endRenewals);
    }

    /** Removes the gate once it is known what must become of the replies behind it. Returns false until then. */
    private boolean releaseLeftover(WriteStatus writes, long nowNanos) {
        discardNanos =
                writes == WriteStatus.STOPPED ? Math.min(discardNanos, nowNanos + discardDelayNanos) : Long.MAX_VALUE;
        if (writes != WriteStatus.ALLOWED && nowNanos < discardNanos) {
            dueNanos = discardNanos;
            return false;
        }
        mayHaveLeftover = false;
        discardNanos = Long.MAX_VALUE;
        shut = false;
        releases++;
        executor.execute(() -> removeLeftover(address, writes == WriteStatus.STOPPED));
        return true;
    }

    /** See {@link org.haarbiter.agent.engine.GracePeriod#withholdReplies}. {@link #update} ends that. Thread-safe. */
    boolean withholdReplies(List<InetSocketAddress> listeners) {
        Future<Boolean> result;
        synchronized (this) {
            if (executor.isShutdown()) {
                return shut;
            }
            long generation = releases;
            if (shut) {
                // A slow check must not cause a kill. A reload of the firewall may have deleted the table.
                if (check.isDone()) {
                    check = executor.submit(
                            () -> onShut(findTable(address) != null || shut(address, listeners), generation));
                }
                return true;
            }
            abandonGate();
            result = executor.submit(() -> onShut(shut(address, listeners), generation));
        }
        try {
            return result.get(SHUT_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            LOG.warn("cannot withhold the replies of {}: {}", address, ErrorText.of(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    private synchronized boolean onShut(boolean success, long generation) {
        shut = success && generation == releases;
        return success;
    }

    /** Closes the server's gate until an agent removes it; false if the server cannot have one. May block. */
    static boolean shut(HostPort address, List<InetSocketAddress> listeners) {
        try (ConnectionReset connections = new ConnectionReset(address)) {
            InetSocketAddress local = resolve(address);
            if (listeners.isEmpty()
                    || !listeners.stream().allMatch(listener -> canDiscard(local, listener))
                    || !canGate(local)
                    || connections.unavailable() != null) {
                return false;
            }
            ReplyGate.shut(local, listeners);
            LOG.warn("withholding the replies of {} until it is fenced or confirmed as the primary", address);
            return true;
        } catch (IOException e) {
            LOG.warn("cannot withhold the replies of {}: {}", address, ErrorText.of(e));
            return false;
        }
    }

    /** False if the reset of the server's connections would miss those that other hosts have with this listener. */
    private static boolean canDiscard(InetSocketAddress local, InetSocketAddress listener) {
        return listener.equals(local)
                || listener.getAddress().isLoopbackAddress()
                || (listener.getAddress().isAnyLocalAddress() && listener.getPort() == local.getPort());
    }

    private void renew(boolean useLongTimeout, long nowNanos) {
        ReplyGate installed = gate;
        if (installed == null) {
            return;
        }
        if (useLongTimeout != longTimeout || nowNanos - renewedNanos >= renewalIntervalNanos) {
            longTimeout = useLongTimeout;
            renewedNanos = nowNanos;
            try {
                installed.renew(longTimeout);
            } catch (IOException e) {
                // A gate that cannot be opened again would cut the clients off.
                executor.execute(() -> {
                    if (installed.equals(gate)) {
                        logFailure("cannot send a datagram to " + address + ": " + ErrorText.of(e));
                        remove();
                    }
                });
            }
        }
        dueNanos = longTimeout ? Long.MAX_VALUE : renewedNanos + renewalIntervalNanos;
    }

    /** When the next {@link #update} is due; {@link Long#MAX_VALUE} if one for each heartbeat is enough. */
    synchronized long dueNanos() {
        return dueNanos;
    }

    private boolean mayHaveClosed(long nowNanos) {
        long timeoutMillis = longTimeout ? timeouts.longMillis() : timeouts.shortMillis();
        // The kernel's timer has a coarser clock.
        return nowNanos - renewedNanos >= TimeUnit.MILLISECONDS.toNanos(timeoutMillis) - renewalIntervalNanos;
    }

    private static InetSocketAddress resolve(HostPort address) throws IOException {
        return new InetSocketAddress(
                AddressCache.get(address, LOOKUP_TIMEOUT_NANOS).get(0), address.port());
    }

    /** The gate does not hold local clients, and cannot recognize an address that is translated elsewhere. */
    private static boolean canGate(InetSocketAddress local) throws IOException {
        NetworkInterface device = NetworkInterface.getByInetAddress(local.getAddress());
        return device != null && !device.isLoopback();
    }

    private void install(ReplyGate.Timeouts desired) {
        try {
            InetSocketAddress local = resolve(address);
            if (!canGate(local)) {
                return;
            }
            ReplyGate installed = new ReplyGate(local, virtualIps, desired);
            endRenewals();
            gate = installed;
            installed.renew(true);
            LOG.info(
                    "added an nftables table that withholds the replies of {} after a pause of {} ms",
                    address,
                    desired.longMillis());
            try (ConnectionReset connections = new ConnectionReset(address)) {
                if (connections.unavailable() != null) {
                    logFailure("the agent cannot reset connections, and so cannot discard withheld replies");
                }
            }
        } catch (IOException e) {
            logFailure(ErrorText.of(e));
            remove();
        }
    }

    /** A reload of the firewall usually deletes all tables, and the cause of a failed installation may have passed. */
    private void installIfMissing(ReplyGate.Timeouts desired) {
        ReplyGate installed = gate;
        if (installed != null && ReplyGate.isAbsent(installed.server())) {
            LOG.warn(
                    "the nftables table for {} was deleted or replaced, probably by a reload of the firewall", address);
            endRenewals();
        }
        if (gate == null) {
            install(desired);
        }
    }

    private void remove() {
        remove(false);
    }

    /** Returns false if the gate is still there. */
    private boolean remove(boolean discardReplies) {
        ReplyGate installed = gate;
        endRenewals();
        return installed == null || removeTable(address, installed.server(), discardReplies);
    }

    private void endRenewals() {
        ReplyGate installed = gate;
        gate = null;
        if (installed == null) {
            return;
        }
        try {
            installed.close();
        } catch (IOException e) {
            LOG.warn("closing the socket that keeps the nftables table open: {}", ErrorText.of(e));
        }
    }

    /**
     * Removes the gate that a failed agent has left, if any. May block.
     *
     * @param discardReplies true if the server has been fenced; false if it may acknowledge writes
     * @return false if the gate is known to be still there
     */
    static boolean removeLeftover(HostPort address, boolean discardReplies) {
        InetSocketAddress local = findTable(address);
        return local == null || removeTable(address, local, discardReplies);
    }

    /** The address under which the server has a gate; null if none is found. */
    private static @Nullable InetSocketAddress findTable(HostPort address) {
        try {
            InetSocketAddress local = resolve(address);
            return ReplyGate.exists(local) ? local : null;
        } catch (IOException e) {
            LOG.warn("cannot look for an nftables table for {}: {}", address, ErrorText.of(e));
            return null;
        }
    }

    private static boolean removeTable(HostPort address, InetSocketAddress local, boolean discardReplies) {
        if (discardReplies) {
            try (ConnectionReset connections = new ConnectionReset(address)) {
                connections.reset();
            }
        }
        try {
            ReplyGate.remove(local);
            return true;
        } catch (IOException e) {
            LOG.warn("cannot remove the nftables table for {}: {}", address, ErrorText.of(e));
            return false;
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
     * Removes the gate for a graceful stop, after which nothing would open it. Blocks. Call after the last
     * {@link #update}.
     *
     * @return false if a gate is left. The stop must then fail, so that the stop hook fences the server and removes the
     *     gate
     */
    boolean removeBeforeStop(WriteStatus writes, long nowNanos) {
        Future<Boolean> removed;
        synchronized (this) {
            if (executor.isShutdown()) {
                return false;
            }
            boolean discardReplies =
                    writes == WriteStatus.STOPPED && (mayHaveLeftover || (wanted && mayHaveClosed(nowNanos)));
            boolean keep = writes == WriteStatus.UNCONFIRMED && (mayHaveLeftover || wanted);
            removed = executor.submit(() -> keep
                    ? gate == null && findTable(address) == null
                    : remove(discardReplies) && removeLeftover(address, discardReplies));
        }
        try {
            if (removed.get()) {
                return true;
            }
            LOG.error("the nftables table for {} is left to the stop hook", address);
        } catch (ExecutionException e) {
            LOG.error("cannot remove the nftables table for {}: {}", address, ErrorText.of(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        return false;
    }

    /** Leaves any gate to the stop hook or the next agent. */
    synchronized void close() {
        if (wanted && !executor.isShutdown()) {
            executor.execute(this::endRenewals);
        }
        executor.shutdown();
    }
}
