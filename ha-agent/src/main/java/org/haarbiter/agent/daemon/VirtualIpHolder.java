package org.haarbiter.agent.daemon;

import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.daemon.VirtualIpPolicy.Action;
import org.haarbiter.agent.daemon.VirtualIpPolicy.Input;
import org.haarbiter.agent.process.AddressAnnouncer;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.VirtualIp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.transport.HostNames;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the group's virtual IP addresses on this host while its server is the primary, as {@link VirtualIpPolicy}
 * decides. It has its own thread, because a change of an address may block in the kernel. Thread-safe.
 */
final class VirtualIpHolder {
    private static final Logger LOG = LoggerFactory.getLogger(VirtualIpHolder.class);
    private static final long CHECK_INTERVAL_NANOS = SwitchoverRequest.VIRTUAL_IP_CHECK_MILLIS * 1_000_000L;
    private static final long SWITCHOVER_DELAY_NANOS = SwitchoverRequest.VIRTUAL_IP_DELAY_MILLIS * 1_000_000L;

    private static final long JOIN_TIMEOUT_MILLIS = 2_000;
    private static final String SUBNET_REMEDY =
            "Set virtual-ips to unused addresses in a subnet that all members share."
                    + " A member in another subnet must omit the setting.";

    private final AgentSettings settings;
    private final List<String> names;
    private final InetAddress ownAddress;
    private final Thread thread = DaemonThreads.create("virtual-ip", this::run);

    private volatile Input input = Input.NONE;
    private volatile boolean stopped;
    private volatile boolean fencedAtStop;
    private volatile boolean held;
    private volatile @Nullable Problem blocker;
    private volatile @Nullable Problem failure;
    private volatile @Nullable Problem conflict;
    private volatile SwitchoverRequest request = SwitchoverRequest.NONE;

    // Confined to the thread.
    private final VirtualIpPolicy policy;
    private final AddressAnnouncer announcer = new AddressAnnouncer();
    private List<VirtualIp> ips;
    private @Nullable IOException assignError;
    private @Nullable IOException announceError;

    /**
     * Creates a holder, which does nothing until {@link #start}.
     *
     * @throws IOException if an address cannot be used on this host
     */
    VirtualIpHolder(AgentSettings settings) throws IOException {
        this.settings = settings;
        this.names = settings.virtualIps().stream()
                .map(NetUtil::toAddressString)
                .sorted()
                .toList();
        this.ownAddress = HostNames.requireLocal(settings.identity().address());
        this.policy = new VirtualIpPolicy(settings.timing().leaseMillis());
        try {
            this.ips = locate(settings);
        } catch (IOException e) {
            throw new IOException(ErrorText.of(e) + ". " + SUBNET_REMEDY, e);
        }
    }

    List<InetAddress> addresses() {
        return settings.virtualIps();
    }

    private static List<VirtualIp> locate(AgentSettings settings) throws IOException {
        List<VirtualIp> located = new ArrayList<>();
        for (InetAddress address : settings.virtualIps()) {
            located.add(VirtualIp.locate(address));
        }
        return located;
    }

    /** Needs no resolver, because the addresses are numeric. */
    private static ConnectionReset openConnectionReset(AgentSettings settings) {
        return new ConnectionReset(new HostPort(
                settings.virtualIps().get(0).getHostAddress(),
                settings.identity().address().port()));
    }

    /** Removes the addresses that an agent has left behind. A failure is only logged, since the kernel expires them. */
    static void removeLeftovers(AgentSettings settings) {
        for (InetAddress address : settings.virtualIps()) {
            try (ConnectionReset connections = openConnectionReset(settings)) {
                VirtualIp ip = VirtualIp.locate(address);
                if (ip.isAssigned()) {
                    ip.remove(connections);
                    LOG.warn("the stop hook removed the virtual IP {}", ip);
                }
            } catch (IOException e) {
                LOG.warn("{}; the address expires with the lease", ErrorText.of(e));
            }
        }
    }

    /**
     * Checks the subnet, the carrier and the server's listener, which needs no privileges. Returns null if all are
     * suitable.
     */
    static @Nullable Problem checkHost(AgentSettings settings) {
        try (ConnectionReset connections = openConnectionReset(settings)) {
            return checkReachable(locate(settings), connections);
        } catch (IOException e) {
            return unavailable(e, SUBNET_REMEDY);
        }
    }

    private static @Nullable Problem checkReachable(List<VirtualIp> located, ConnectionReset connections) {
        for (VirtualIp ip : located) {
            if (!ip.hasCarrier()) {
                return Problem.critical(
                        ProblemCode.VIRTUAL_IP_UNAVAILABLE,
                        "Clients cannot reach the virtual IP " + ip + ": the interface is down or has no carrier.",
                        "Check the interface, its cable and its switch port.");
            }
            boolean ipv6 = ip.address() instanceof Inet6Address;
            if (connections.lacksWildcardListener(ipv6)) {
                return Problem.critical(
                        ProblemCode.VIRTUAL_IP_UNAVAILABLE,
                        "The server would refuse clients of the virtual IP " + ip + ": it does not listen on "
                                + (ipv6 ? "::" : "0.0.0.0") + ".",
                        "Set 'bind_address=*' (MySQL, MariaDB) or 'bind * -::*' (Redis), and restart the server.");
            }
        }
        return null;
    }

    private static Problem unavailable(IOException cause, String remedy) {
        return Problem.critical(
                ProblemCode.VIRTUAL_IP_UNAVAILABLE,
                "The virtual IP is unavailable: " + ErrorText.of(cause) + ".",
                remedy);
    }

    void start() {
        thread.start();
    }

    /** Passes on the agent's state. Does not block. */
    void update(Input latest) {
        if (!latest.equals(input)) {
            input = latest;
            LockSupport.unpark(thread);
        }
    }

    VirtualIpStatus status() {
        return new VirtualIpStatus(names, held, blocker != null || failure != null);
    }

    /**
     * Requests a switchover once the checks have failed for some seconds. A failed change of an address does not count:
     * a replica makes none, so it would be a candidate again at once, and the role could go back and forth.
     */
    SwitchoverRequest switchoverRequest() {
        return request;
    }

    /** Adds the problem of the addresses, if any. A member that could not serve their clients is not promoted. */
    void addProblems(List<Problem> blockers, List<Problem> problems) {
        Problem lasting = blocker;
        Problem failed = failure;
        Problem latest = failed != null ? failed : conflict;
        if (lasting != null) {
            blockers.add(lasting);
        } else if (latest != null) {
            problems.add(latest);
        }
    }

    private void run() {
        try (ConnectionReset connections = openConnectionReset(settings);
                VirtualIpConflictMonitor conflicts =
                        new VirtualIpConflictMonitor(ips, settings.timing().leaseMillis());
                announcer) {
            long checkNanos = Ticker.SYSTEM.nanos();
            long blockedSinceNanos = 0;
            boolean wasManaged = false;
            while (!stopped) {
                if (Ticker.SYSTEM.nanos() >= checkNanos) {
                    long now = Ticker.SYSTEM.nanos();
                    blockedSinceNanos = blocker == null ? now : blockedSinceNanos;
                    blocker = logIfNew(blocker, check(connections));
                    request = blocker != null && now - blockedSinceNanos >= SWITCHOVER_DELAY_NANOS
                            ? requestWhileBlocked()
                            : SwitchoverRequest.NONE;
                    conflict = logIfNew(conflict, conflicts.check(ips, held && blocker == null, now));
                    checkNanos = Ticker.SYSTEM.nanos() + CHECK_INTERVAL_NANOS;
                }
                Input current = input;
                // Before the adoption, the addresses may belong to another tool.
                if (current.managed() && !wasManaged && isAnyAssigned()) {
                    policy.onInherited(Ticker.SYSTEM.nanos());
                }
                wasManaged = current.managed();
                Action action = policy.next(current, Ticker.SYSTEM.nanos());
                switch (action) {
                    case ASSIGN -> assign(current);
                    case ANNOUNCE -> announce(current);
                    case REMOVE -> remove(connections);
                    case NONE ->
                        LockSupport.parkNanos(Math.min(checkNanos, policy.deadlineNanos()) - Ticker.SYSTEM.nanos());
                }
            }
            // The addresses must last as long as the lease that is handed over.
            if (held && !fencedAtStop && policy.next(input, Ticker.SYSTEM.nanos()) == Action.ASSIGN) {
                assign(input);
            }
            if (held && (fencedAtStop || !input.isPrimary(Ticker.SYSTEM.nanos()))) {
                remove(connections);
            }
        } catch (RuntimeException e) {
            LOG.error("internal error while managing the virtual IP", e);
            held = false;
            blocker = unavailable(new IOException("internal error: " + ErrorText.of(e), e), "Restart the agent.");
            request = SwitchoverRequest.VIRTUAL_IP_UNAVAILABLE;
        }
    }

    private SwitchoverRequest requestWhileBlocked() {
        try {
            // A network manager may remove the address together with the carrier.
            NetworkInterface device = NetworkInterface.getByInetAddress(ownAddress);
            if (device == null || !device.isUp()) {
                return SwitchoverRequest.NO_CARRIER;
            }
        } catch (SocketException e) {
            LOG.warn("cannot check the interface of {}: {}", ownAddress.getHostAddress(), e.getMessage());
        }
        return SwitchoverRequest.VIRTUAL_IP_UNAVAILABLE;
    }

    private @Nullable Problem check(ConnectionReset connections) {
        try {
            // An interface that was recreated has another index, and a bond may change its MAC address.
            ips = locate(settings);
        } catch (IOException e) {
            return unavailable(e, SUBNET_REMEDY);
        }
        try {
            ips.get(0).checkPermission();
            announcer.open();
        } catch (IOException e) {
            return unavailable(e, "Install the systemd drop-in ha-agent-virtual-ip.conf, and restart the agent.");
        }
        return checkReachable(ips, connections);
    }

    private boolean isAnyAssigned() {
        try {
            for (VirtualIp ip : ips) {
                if (ip.isAssigned()) {
                    return true;
                }
            }
            return false;
        } catch (IOException e) {
            LOG.warn("cannot list this host's addresses: {}", ErrorText.of(e));
            return true;
        }
    }

    private void assign(Input current) {
        assignError = null;
        boolean assigned = false;
        for (VirtualIp ip : ips) {
            // The clock is read just before each call, so that a thawed agent does not take the address back.
            int seconds = current.lifetimeSeconds(Ticker.SYSTEM.nanos());
            try {
                if (seconds > 0) {
                    ip.assign(seconds);
                    assigned = true;
                }
            } catch (IOException e) {
                assignError = e;
            }
        }
        boolean added = assigned && !held;
        held = assigned || (held && assignError == null);
        if (added) {
            // Clients are waiting, and writing a log line takes longer than an announcement.
            announce(current);
            LOG.info("added the virtual IP {}", ips);
        }
        updateFailure();
    }

    private void announce(Input current) {
        announceError = null;
        for (VirtualIp ip : ips) {
            try {
                if (held && current.isPrimary(Ticker.SYSTEM.nanos())) {
                    announcer.announce(ip);
                }
            } catch (IOException e) {
                announceError = e;
            }
        }
        updateFailure();
    }

    private void remove(ConnectionReset connections) {
        for (VirtualIp ip : ips) {
            try {
                ip.remove(connections);
                LOG.info("removed the virtual IP {}", ip);
            } catch (IOException e) {
                LOG.warn("{}; the address expires with the lease", ErrorText.of(e));
            }
        }
        held = false;
        assignError = null;
        announceError = null;
        failure = null;
    }

    private void updateFailure() {
        IOException error = assignError != null ? assignError : announceError;
        failure = logIfNew(failure, error == null ? null : unavailable(error, "Check the interface, or switch over."));
    }

    private static @Nullable Problem logIfNew(@Nullable Problem before, @Nullable Problem now) {
        if (now != null && !Objects.equals(before, now)) {
            LOG.error("{}", now);
        }
        return now;
    }

    /**
     * Stops renewing; does not block. A primary keeps the addresses for the rest of its lease, so that a restart of its
     * agent does not affect clients.
     *
     * @param fenced true if the server was fenced for the stop; the addresses are then removed
     */
    void stop(boolean fenced) {
        if (fenced) {
            fencedAtStop = true;
        }
        stopped = true;
        LockSupport.unpark(thread);
    }

    /** Waits until {@link #stop} has taken effect. */
    void awaitStop() {
        DaemonThreads.join(thread, JOIN_TIMEOUT_MILLIS);
    }
}
