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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The agent of one server as its settings describe it: the node and its ports. For one thread, but for {@link #watchdog}. */
final class RunningAgent {
    private static final Logger LOG = LoggerFactory.getLogger(RunningAgent.class);

    /** The largest burst of requests from one address. Several load balancers behind one address ask every second or so. */
    private static final int REQUEST_BURST = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    private final AgentSettings settings;
    private final WatchdogReporter watchdog;
    private final HostLock lock;
    private final AgentNode node;
    private final List<StatusListener> listeners = new ArrayList<>();

    /**
     * Starts at once.
     *
     * @throws IOException if another agent manages the server, or a port or the state directory can't be used; nothing of the agent is left then
     * @throws SettingsException if a certificate can't be used
     */
    RunningAgent(AgentSettings settings, SystemdUnit unit, Consumer<String> statusSink) throws IOException {
        this.settings = settings;
        this.watchdog = new WatchdogReporter(unit, settings.timing(), statusSink);
        // An earlier agent exited before this process started, up to one heartbeat after its last renewal.
        long sinceRenewalMillis =
                ProcessTable.ageMillis((int) ProcessHandle.current().pid())
                        + settings.timing().heartbeatIntervalMillis();
        long renewalNanos = Ticker.SYSTEM.nanos() - TimeUnit.MILLISECONDS.toNanos(sinceRenewalMillis);
        TlsContext tls = settings.tls() == null ? null : TlsContext.load(settings.tls());
        this.lock = acquireLock(settings);
        Engine engine;
        try {
            engine = settings.server().open();
        } catch (RuntimeException e) {
            lock.close();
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
                    watchdog);
        } catch (IOException e) {
            engine.close();
            lock.close();
            throw e;
        }
        node.setLastRenewalBound(renewalNanos);
        try {
            openListeners(engine, tls);
        } catch (IOException e) {
            stopGracefully();
            close();
            throw e;
        }
        LOG.info(
                "agent of member {} of group {} is up",
                settings.identity().member(),
                settings.identity().group());
    }

    /**
     * The masters take a new agent beside the same server process for a restart. The displaced agent would keep its last goal, and make a
     * former primary writable again.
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
            StatusListener listener = open("metrics", metrics, StatusRoutes.metrics(registry));
            connectionLimits.add(listener.limits());
            LOG.info("metrics at http://{}:{}/metrics", metrics.host(), listener.listener());
        }
        HostPort health = settings.health();
        if (health != null) {
            StatusListener listener = open(
                    "health", health, StatusRoutes.health(node.healthChecks(settings.identity(), settings.timing())));
            connectionLimits.add(listener.limits());
            LOG.info("health for load balancers at http://{}:{}/", health.host(), listener.listener());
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

    /** True once the server was looked at. Any thread. */
    boolean hasProbed() {
        return node.loop().hasProbed();
    }

    /** Ends its work in good order, as {@link AgentNode#stopGracefully} says; false if the server must be fenced by somebody else. */
    boolean stopGracefully() {
        return node.stopGracefully();
    }

    /** Frees its threads and ports. Waits for as long as its loop stands still. */
    void close() {
        node.close();
        listeners.forEach(StatusListener::close);
        lock.close();
    }

    /** Does for an agent that stands still what systemd does for a process: ends its work, and runs the stop hook. */
    void abandon() throws InterruptedException {
        node.loop().close();
        StopHook.fenceAndClose(settings);
        // Unlike a process, a thread can't be killed: its last command may have opened the server since.
        node.loop().awaitCommand();
        StopHook.fenceAndClose(settings);
    }
}
