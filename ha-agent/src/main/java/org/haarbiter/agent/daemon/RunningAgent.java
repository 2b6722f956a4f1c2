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
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.RefusalsCollector;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsCollector;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The agent of one server as its settings describe it: the node and its ports. For one thread, but for {@link #supervision}. */
final class RunningAgent {
    private static final Logger LOG = LoggerFactory.getLogger(RunningAgent.class);

    /** The largest burst of requests from one address. Several load balancers behind one address ask every second or so. */
    private static final int REQUESTS_AT_ONCE = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    private final AgentSettings settings;
    private final Supervision supervision;
    private final HostLock lock;
    private final AgentNode node;
    private final List<OpenPort> pages = new ArrayList<>();

    /**
     * Starts at once.
     *
     * @throws IOException if another agent manages the server, or a port or the state directory can't be used; nothing of the agent is left then
     * @throws SettingsException if a certificate can't be used
     */
    RunningAgent(AgentSettings settings, ServiceUnit unit, Consumer<String> status) throws IOException {
        this.settings = settings;
        this.supervision = new Supervision(unit, settings.timing(), status);
        // An earlier agent exited before this process started, up to one heartbeat after its last renewal.
        long sinceRenewalMillis =
                ProcessTable.ageMillis((int) ProcessHandle.current().pid())
                        + settings.timing().heartbeatMillis();
        long renewalNanos = Ticker.SYSTEM.nanos() - TimeUnit.MILLISECONDS.toNanos(sinceRenewalMillis);
        Tls tls = settings.tls() == null ? null : Tls.load(settings.tls());
        this.lock = lock(settings);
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
                    supervision);
        } catch (IOException e) {
            engine.close();
            lock.close();
            throw e;
        }
        node.lastRenewalBefore(renewalNanos);
        try {
            openPorts(engine, tls);
        } catch (IOException e) {
            leave();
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
    private static HostLock lock(AgentSettings settings) throws IOException {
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

    private void openPorts(Engine engine, @Nullable Tls tls) throws IOException {
        List<PortLimits> ports = new CopyOnWriteArrayList<>(engine.ports());
        ports.add(node.limits());
        Endpoint metrics = settings.metrics();
        if (metrics != null) {
            CollectorRegistry registry = new CollectorRegistry();
            new AgentMetrics(node).register(registry);
            if (tls != null) {
                new TlsCollector(tls).register(registry);
            }
            new RefusalsCollector(() -> ports).register(registry);
            OpenPort port = open("metrics", metrics, Pages.metrics(registry));
            ports.add(port.limits());
            LOG.info("metrics at http://{}:{}/metrics", metrics.host(), port.port());
        }
        Endpoint health = settings.health();
        if (health != null) {
            OpenPort port = open("health", health, Pages.health(node.health(settings.identity(), settings.timing())));
            ports.add(port.limits());
            LOG.info("health for load balancers at http://{}:{}/", health.host(), port.port());
        }
    }

    private OpenPort open(String name, Endpoint address, Function<URI, Reply> page) throws IOException {
        OpenPort port = new OpenPort(
                name,
                new InetSocketAddress(address.host(), address.port()),
                REQUESTS_AT_ONCE,
                REQUESTS_PER_SECOND,
                page);
        pages.add(port);
        return port;
    }

    Supervision supervision() {
        return supervision;
    }

    /** True once the server was looked at. Any thread. */
    boolean looked() {
        return node.loop().looked();
    }

    /** Ends its work in good order, as {@link AgentNode#leave} says; false if the server must be fenced by somebody else. */
    boolean leave() {
        return node.leave();
    }

    /** Frees its threads and ports. Waits for as long as its loop stands still. */
    void close() {
        node.close();
        pages.forEach(OpenPort::close);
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
