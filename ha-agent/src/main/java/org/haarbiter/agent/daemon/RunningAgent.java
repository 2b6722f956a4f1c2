package org.haarbiter.agent.daemon;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.process.HostLock;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RejectionMetrics;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateMetrics;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.transport.HostNames;
import org.haarbiter.common.transport.LinkLoop;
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
    private final List<StatusListener> listeners = new ArrayList<>();

    /**
     * Creates and starts the agent.
     *
     * @param server see {@link ServiceManager#setMayNeedFence}
     * @throws IOException if another agent manages the server, or a port or the state directory cannot be used; all
     *     resources are then released
     * @throws SettingsException if a certificate cannot be used
     */
    RunningAgent(AgentSettings settings, ServiceManager unit, Object server, Consumer<String> statusSink)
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
        TlsContext tls;
        VirtualIpHolder virtualIps;
        Engine engine;
        try {
            // First, so that a failed start causes a fence: an earlier agent may have left the server writable.
            watchdogClient.start();
            unit.add(watchdogClient);
            tls = settings.tls() == null ? null : TlsContext.load(settings.tls());
            if (tls != null) {
                tls.warmUp();
            }
            // Before the engine resolves the name. No waiting, which would delay that fence.
            HostNames.requireLocal(settings.identity().agent());
            virtualIps = settings.virtualIps().isEmpty() ? null : new VirtualIpHolder(settings);
            OwnAddressFile.save(settings);
            engine = settings.server().open();
        } catch (IOException | RuntimeException e) {
            abortStart();
            throw e;
        }
        try {
            this.node = new AgentNode(
                    settings.identity(),
                    engine,
                    settings.timing(),
                    settings.clientEvictionMillis(),
                    settings.stateDirectory(),
                    settings.masters(),
                    tls,
                    watchdog,
                    virtualIps,
                    LinkLoop::new);
        } catch (IOException e) {
            engine.close();
            abortStart();
            throw e;
        }
        node.setLastRenewalBound(renewalNanos);
        try {
            openListeners(engine, tls);
        } catch (IOException e) {
            watchdogClient.close(node.stopGracefully() && unit.isReady());
            close();
            throw e;
        }
        LOG.info(
                "agent of member {} of group {} is up",
                settings.identity().member(),
                settings.identity().group());
    }

    /** After a failed reload the supervisor reverts the settings or fences the server, so the watchdog need not. */
    private void abortStart() {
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

    private void openListeners(Engine engine, @Nullable TlsContext tls) throws IOException {
        List<ConnectionLimits> connectionLimits = new CopyOnWriteArrayList<>(engine.connectionLimits());
        connectionLimits.add(node.limits());
        HostPort metrics = settings.metrics();
        if (metrics != null) {
            CollectorRegistry registry = new CollectorRegistry();
            new AgentMetrics(node).register(registry);
            if (tls != null) {
                new CertificateMetrics(tls).register(registry);
            }
            new RejectionMetrics(() -> connectionLimits).register(registry);
            StatusListener listener =
                    open("metrics", metrics, StatusRoutes.metrics(registry, node.loop()::joinProgress));
            connectionLimits.add(listener.limits());
            LOG.info("metrics at http://{}:{}/metrics", metrics.host(), listener.port());
        }
        HostPort health = settings.health();
        if (health != null) {
            StatusListener listener = open(
                    "health", health, StatusRoutes.health(node.healthChecks(settings.identity(), settings.timing())));
            connectionLimits.add(listener.limits());
            LOG.info("health for load balancers at http://{}:{}/", health.host(), listener.port());
        }
    }

    private StatusListener open(String name, HostPort address, Function<URI, Reply> handler) throws IOException {
        StatusListener listener = new StatusListener(
                name,
                new InetSocketAddress(address.host(), address.port()),
                REQUEST_BURST,
                REQUESTS_PER_SECOND,
                handler);
        listeners.add(listener);
        return listener;
    }

    WatchdogReporter watchdog() {
        return watchdog;
    }

    /** True once the server has been probed. Thread-safe. */
    boolean hasProbed() {
        return node.loop().hasProbed();
    }

    /** See {@link AgentNode#stopGracefully}; returns false if the caller must fence the server. */
    boolean stopGracefully() {
        boolean safe = node.stopGracefully();
        disconnectWatchdog(safe);
        return safe;
    }

    /** Releases the agent's threads and ports. Blocks while its loop is hung. */
    void close() {
        node.close();
        listeners.forEach(StatusListener::close);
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
