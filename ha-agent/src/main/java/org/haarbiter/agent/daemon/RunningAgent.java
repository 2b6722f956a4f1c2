package org.haarbiter.agent.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.haarbiter.agent.core.HandedOverLease;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RejectionMetrics;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateMetrics;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.HostNames;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One server's agent, built from its settings: the node and its listeners. Not thread-safe, except for
 * {@link #watchdog}.
 */
final class RunningAgent {
    private static final Logger LOG = LoggerFactory.getLogger(RunningAgent.class);

    /**
     * The maximum request burst from one address. Several load balancers behind one address may each poll about once
     * per second.
     */
    private static final int REQUEST_BURST = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    private final AgentSettings settings;
    private final WatchdogReporter watchdog;
    private final ServiceManager unit;
    private final WatchdogClient watchdogClient;
    private final HostLock lock;
    private final AgentNode node;
    private final MasterLinks masters;
    private final Engine engine;
    private final StatusPort metrics = new StatusPort("metrics", this::metricsRoutes);
    private final StatusPort health = new StatusPort("health", this::healthRoutes);
    private final BeforeStopListener beforeStop = new BeforeStopListener();

    /** Confined to the supervisor's thread. */
    private boolean restartRequested;

    /**
     * Creates and starts the agent, without its {@linkplain #listen listeners}.
     *
     * @param server see {@link ServiceManager#setTimeout}
     * @param connected links for these settings, which the agent takes over; null to create them
     * @throws IOException if another agent manages the server, or a port or the state directory cannot be used; all
     *     resources are then released
     * @throws SettingsException if a certificate cannot be used
     */
    RunningAgent(
            AgentSettings settings,
            ServiceManager unit,
            Object server,
            Consumer<String> statusSink,
            @Nullable MasterLinks connected)
            throws IOException {
        this.settings = settings;
        this.unit = unit;
        this.watchdogClient = new WatchdogClient(settings);
        this.watchdog = new WatchdogReporter(unit, watchdogClient, server, settings.timing(), statusSink);
        // An earlier agent exited before this process started, up to one heartbeat after its last renewal.
        long sinceRenewalMillis =
                ProcessTable.ageMillis((int) ProcessHandle.current().pid())
                        + settings.timing().heartbeatIntervalMillis();
        long renewalNanos = Ticker.SYSTEM.nanos() - TimeUnit.MILLISECONDS.toNanos(sinceRenewalMillis);
        this.lock = acquireLock(settings);
        MasterLinks links = connected;
        VirtualIpHolder virtualIps;
        try {
            // First, so that a failed start causes a fence: an earlier agent may have left the server writable.
            watchdogClient.start();
            unit.add(watchdogClient);
            links = connected == null ? MasterLinks.of(settings) : connected;
            // Before the engine resolves the name. No waiting, which would delay that fence.
            HostNames.requireLocal(settings.identity().agent());
            virtualIps = settings.virtualIps().isEmpty() ? null : new VirtualIpHolder(settings);
            OwnAddressFile.save(settings);
            engine = settings.server().open();
        } catch (IOException | RuntimeException e) {
            abortStart(links);
            throw e;
        }
        this.masters = links;
        try {
            this.node = new AgentNode(
                    settings.identity(),
                    engine,
                    settings.timing(),
                    settings.clientEvictionMillis(),
                    settings.stateDirectory(),
                    masters,
                    watchdog,
                    virtualIps);
        } catch (IOException e) {
            engine.close();
            abortStart(masters);
            throw e;
        }
        node.setLastRenewalBound(renewalNanos);
        node.announceMetrics(settings.advertisedMetrics());
    }

    /**
     * Completes the start. The first HTTP listener takes long to load, and the agent enforces its lease meanwhile.
     *
     * @throws IOException if a port cannot be used; the agent is then closed
     */
    void listen() throws IOException {
        try {
            metrics.moveTo(settings.metrics());
            health.moveTo(settings.health());
        } catch (IOException e) {
            watchdogClient.close(node.stopGracefully(true, false) && unit.isReady());
            close();
            throw e;
        }
        // An Elasticsearch cluster keeps serving when one of its nodes stops.
        if (!engine.capabilities().protocol().streamed()) {
            String listenError = beforeStop.start(
                    settings.stateDirectory(), () -> node.switchOverBefore(SwitchoverRequest.SERVER_STOP));
            String agentUnit = unit.name();
            if (agentUnit != null) {
                node.beforeStopCheck()
                        .start(agentUnit, settings.stateDirectory(), listenError, node.loop()::latestReport);
            }
        }
        LOG.info(
                "agent of member {} of group {} is up",
                settings.identity().member(),
                settings.identity().group());
    }

    /** After a failed reload the supervisor reverts the settings or fences the server, so the watchdog need not. */
    private void abortStart(@Nullable MasterLinks links) {
        if (links != null) {
            links.close();
        }
        disconnectWatchdog(unit.isReady());
        lock.close();
    }

    private void disconnectWatchdog(boolean serverIsSafe) {
        watchdogClient.close(serverIsSafe);
        unit.remove(watchdogClient);
    }

    /**
     * Prevents a second agent for the same server. The masters would treat it as an agent restart, while the displaced
     * agent would keep its last goal and make a former primary writable again.
     */
    private static HostLock acquireLock(AgentSettings settings) throws IOException {
        HostLock lock = HostLock.tryAcquire(lockName(settings));
        if (lock == null) {
            throw new IOException("another agent on this host already manages " + lockName(settings)
                    + ". Stop that agent first; 'ss -xap | grep @ha-arbiter' lists the agents' processes");
        }
        return lock;
    }

    static String lockName(AgentSettings settings) {
        return settings.identity().group() + "/" + settings.identity().member() + " at "
                + settings.identity().address();
    }

    /**
     * Applies changed settings to this agent, if they need no new one. Its lease and its connections are not affected.
     *
     * @return false if nothing was done, because the agent must be replaced
     * @throws IOException if a port cannot be used; that listener is then closed
     */
    boolean tryApply(AgentSettings changed) throws IOException {
        if (restartRequested || !changed.needsNoRestartFrom(settings)) {
            return false;
        }
        metrics.moveTo(changed.metrics());
        node.announceMetrics(changed.advertisedMetrics());
        health.moveTo(changed.health());
        return true;
    }

    /** True if a new agent with these links could take over now without a fence. */
    boolean canHandOverTo(MasterLinks successor) throws InterruptedException {
        return node.loop().canHandOver(successor.canReplace(masters));
    }

    /** True if this agent has a lease, and need not leave it to the successor's links to reach a leader. */
    boolean canGetRestartLease(MasterLinks successor) {
        return lease() != null && (masters.isLeaderResponding() || !successor.reachesMoreThan(masters));
    }

    /** See {@link AgentLoop#requestRestartLease}. The agent must then be replaced. */
    boolean requestRestartLease() throws InterruptedException {
        restartRequested = true;
        return node.loop().requestRestartLease(!unit.isHostStopping());
    }

    /** The lease that the next agent would inherit now; null for none. */
    @Nullable
    HandedOverLease lease() {
        return node.loop().handedOverLease();
    }

    /** See {@link AgentLoop#hasFencedBeforeStop}. */
    boolean hasFencedBeforeStop() {
        return node.loop().hasFencedBeforeStop();
    }

    private Function<Request, Reply> metricsRoutes() {
        CollectorRegistry registry = new CollectorRegistry();
        new AgentMetrics(node).register(registry);
        TlsContext tls = masters.tls();
        if (tls != null) {
            new CertificateMetrics(tls).register(registry);
        }
        new RejectionMetrics(this::connectionLimits).register(registry);
        return StatusRoutes.metrics(settings.identity(), registry, node.loop()::joinProgress);
    }

    private Function<Request, Reply> healthRoutes() {
        return StatusRoutes.health(node.healthChecks(settings.identity(), settings.timing()));
    }

    private List<ConnectionLimits> connectionLimits() {
        List<ConnectionLimits> limits = new ArrayList<>(engine.connectionLimits());
        limits.add(node.limits());
        Stream.of(metrics.listener, health.listener)
                .filter(Objects::nonNull)
                .forEach(listener -> limits.add(listener.limits()));
        return limits;
    }

    /** An optional listener, whose address may change while the agent runs. */
    private static final class StatusPort {
        private final String name;
        private final Supplier<Function<Request, Reply>> routes;
        private @Nullable HostPort address;
        private volatile @Nullable StatusListener listener;

        StatusPort(String name, Supplier<Function<Request, Reply>> routes) {
            this.name = name;
            this.routes = routes;
        }

        /**
         * Listens at this address, or at none if it is null. The old one is closed first, since they may share a port.
         */
        void moveTo(@Nullable HostPort newAddress) throws IOException {
            if (Objects.equals(address, newAddress)) {
                return;
            }
            close();
            if (newAddress != null) {
                StatusListener opened = new StatusListener(
                        name,
                        new InetSocketAddress(newAddress.host(), newAddress.port()),
                        REQUEST_BURST,
                        REQUESTS_PER_SECOND,
                        routes.get());
                listener = opened;
                address = newAddress;
                LOG.info("serving {} at http://{}:{}/", name, newAddress.host(), opened.port());
            }
        }

        void close() {
            StatusListener open = listener;
            listener = null;
            address = null;
            if (open != null) {
                open.close();
            }
        }
    }

    WatchdogReporter watchdog() {
        return watchdog;
    }

    /** True once the server has been probed. Thread-safe. */
    boolean hasProbed() {
        return node.loop().hasProbed();
    }

    /** The node; see its methods for their thread safety. */
    AgentNode node() {
        return node;
    }

    /** See {@link AgentNode#stopGracefully}; returns false if the caller must fence the server. */
    boolean stopGracefully(boolean reloading) {
        boolean safe = node.stopGracefully(!unit.isHostStopping(), reloading);
        disconnectWatchdog(safe);
        return safe;
    }

    /** Releases the agent's threads and ports. Blocks while its loop is hung. */
    void close() {
        beforeStop.close();
        node.close();
        metrics.close();
        health.close();
        disconnectWatchdog(false);
        lock.close();
    }

    /** Handles a hung agent as systemd handles a hung process: stops it and runs the stop hook. */
    void abandon() throws InterruptedException {
        node.loop().close();
        StopHook.fenceAndClose(settings);
        // Unlike a process, a thread cannot be killed, so its last command may have enabled writes since.
        node.loop().awaitCommand();
        StopHook.fenceAndClose(settings);
    }
}
