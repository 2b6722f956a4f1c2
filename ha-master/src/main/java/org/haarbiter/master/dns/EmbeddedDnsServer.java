package org.haarbiter.master.dns;

import java.io.IOException;
import java.net.InetAddress;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.dns.server.AuthoritativeServer;
import org.haarbiter.dns.server.DnsServerSettings;
import org.haarbiter.dns.server.ServeOutcome;
import org.haarbiter.dns.server.Staleness;
import org.haarbiter.dns.server.ZoneContents;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.dns.StaticRecords;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The embedded DNS server. It serves this master's applied state, with or without a leader. After a start it returns
 * SERVFAIL until this master has applied everything committed by then and the agents have confirmed that the log is
 * current. Otherwise it could replace newer records in caches with stale ones.
 *
 * <p>The zone is built on the decision thread. Ports are opened and closed on a thread of its own, which retries after
 * a failure. They stay open while only the zone's contents change.
 */
public final class EmbeddedDnsServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EmbeddedDnsServer.class);
    private static final long RETRY_MILLIS = 100;

    private static final long REOPEN_MILLIS = 2_000;

    private final Supplier<CompletableFuture<Void>> catchUp;
    private final LongFunction<CompletableFuture<Boolean>> awaitsAgents;
    private final Supplier<Staleness> staleness;
    private final ScheduledExecutorService executor =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("dns-lifecycle"));

    private volatile SortedMap<String, Problem> problems = new TreeMap<>();
    private volatile @Nullable String zoneFailure;
    private volatile @Nullable String portFailure;

    /** 0 before {@link #start}. */
    private volatile int maxTcpConnections;

    // Confined to the decision thread.
    private @Nullable ZoneBuilder zoneBuilder;
    private @Nullable DnsServerSettings serverSettings;
    private long servedIndex = -1;

    /** What must be served; null for nothing. This field and {@code running} are written under the lock. */
    private volatile @Nullable Desired desired;

    private volatile @Nullable Running running;

    private record Desired(DnsServerSettings settings, ZoneContents contents) {}

    private record Running(DnsServerSettings settings, AuthoritativeServer server) {}

    /**
     * Creates a server that is off.
     *
     * @param catchUp completes once {@link #onApplied} has seen every entry committed before; fails without a quorum
     * @param awaitsAgents see {@link org.haarbiter.master.core.Arbiter#awaitsAgents}
     * @param staleness returns the age of this master's state for clients that query it; called on any thread
     */
    public EmbeddedDnsServer(
            Supplier<CompletableFuture<Void>> catchUp,
            LongFunction<CompletableFuture<Boolean>> awaitsAgents,
            Supplier<Staleness> staleness) {
        this.catchUp = catchUp;
        this.awaitsAgents = awaitsAgents;
        this.staleness = staleness;
    }

    /** From now on, opens the ports whenever the server is on. */
    public void start(int tcpConnections) {
        maxTcpConnections = Math.max(1, tcpConnections);
        var _ = executor.scheduleWithFixedDelay(this::reconcile, 0, REOPEN_MILLIS, TimeUnit.MILLISECONDS);
    }

    /**
     * Turns the server on, or changes its settings. If that changes the zone, the state must have a newer serial than
     * the last one.
     */
    public void turnOn(EmbeddedDnsSettings settings, GroupRecordPlanner planner, ClusterState state) {
        zoneBuilder = settings.zoneBuilder(planner);
        serverSettings = settings.server();
        servedIndex = -1;
        onApplied(state);
    }

    /** The region of a client's address; empty if it has none, or while the server does not run. Any thread. */
    public String regionOf(InetAddress client) {
        Running current = running;
        return current == null ? "" : current.server().regionOf(client);
    }

    /** Closes the ports, without waiting for that. */
    public void turnOff() {
        zoneBuilder = null;
        zoneFailure = null;
        problems = new TreeMap<>();
        setDesired(null);
    }

    /** Serves the state that this master has applied. Called on one thread, in the order of the log. */
    public void onApplied(ClusterState state) {
        ZoneBuilder builder = zoneBuilder;
        if (builder == null || serverSettings == null || state.dnsIndex() == servedIndex) {
            return;
        }
        servedIndex = state.dnsIndex();
        try {
            setDesired(new Desired(serverSettings, builder.build(state)));
            problems = builder.problems();
            zoneFailure = null;
        } catch (IllegalArgumentException e) {
            // The settings may conflict with records in the log. That must not stop the masters, nor leave old records
            // in service.
            LOG.error("dns server: cannot build the zone", e);
            zoneFailure = "dns server: the zone is invalid: " + ErrorText.of(e);
            setDesired(null);
        }
    }

    private synchronized void setDesired(@Nullable Desired next) {
        Desired before = desired;
        desired = next;
        serveDesired();
        if (!Objects.equals(before == null ? null : before.settings(), next == null ? null : next.settings())) {
            schedule(this::reconcile, 0);
        }
    }

    private synchronized void serveDesired() {
        Desired next = desired;
        Running current = running;
        if (next != null && current != null && current.settings().equals(next.settings())) {
            ServeOutcome outcome = current.server().serve(next.contents());
            if (outcome.result() == ServeOutcome.Result.OLDER) {
                LOG.error("dns server: {}", outcome.detail());
            }
        }
    }

    private void reconcile() {
        Desired next = desired;
        Running current = running;
        if (maxTcpConnections == 0
                || (current != null && next != null && current.settings().equals(next.settings()))) {
            return;
        }
        closePorts();
        if (next == null) {
            portFailure = null;
            return;
        }
        AuthoritativeServer server = new AuthoritativeServer(next.settings(), staleness);
        server.tcpLimits().restrictTo(maxTcpConnections);
        server.markNotCaughtUp("this master has just started and has not caught up with the committed log");
        try {
            server.start();
            synchronized (this) {
                running = new Running(next.settings(), server);
                serveDesired();
            }
        } catch (IOException | IllegalArgumentException e) {
            // A server that fails to start has closed itself.
            closePorts();
            if (!Objects.equals(ErrorText.of(e), portFailure)) {
                LOG.warn("{}; retrying", ErrorText.of(e));
            }
            portFailure = ErrorText.of(e);
            return;
        }
        portFailure = null;
        requestCatchUp(server);
    }

    private void closePorts() {
        Running current;
        synchronized (this) {
            current = running;
            running = null;
        }
        if (current != null) {
            current.server().close();
        }
    }

    private void requestCatchUp(AuthoritativeServer server) {
        var _ = catchUp.get().whenComplete((ignored, failure) -> {
            if (failure == null) {
                server.markNotCaughtUp(
                        "this master has started, and waits for the agents to confirm that its log is current");
                awaitAgents(server, Ticker.SYSTEM.nanos());
            } else {
                whileRunning(server, RETRY_MILLIS, () -> requestCatchUp(server));
            }
        });
    }

    private void awaitAgents(AuthoritativeServer server, long sinceNanos) {
        var _ = awaitsAgents.apply(Ticker.SYSTEM.nanos() - sinceNanos).whenComplete((waiting, failure) -> {
            if (failure == null && !waiting) {
                whileRunning(server, 0, () -> {
                    server.markCaughtUp();
                    LOG.info("dns server: caught up, serving serial {}", server.serials());
                });
            } else {
                whileRunning(server, RETRY_MILLIS, () -> awaitAgents(server, sinceNanos));
            }
        });
    }

    private void whileRunning(AuthoritativeServer server, long delayMillis, Runnable task) {
        schedule(
                () -> {
                    if (server.equals(server())) {
                        task.run();
                    }
                },
                delayMillis);
    }

    private synchronized void schedule(Runnable task, long delayMillis) {
        if (!executor.isShutdown()) {
            var _ = executor.schedule(task, delayMillis, TimeUnit.MILLISECONDS);
        }
    }

    /** Returns, by group, why its records cannot be served. Thread-safe. */
    public SortedMap<String, Problem> problems() {
        return problems;
    }

    /** Why the server is on, but does not run; null otherwise. Thread-safe. */
    public @Nullable String failure() {
        String zone = zoneFailure;
        return zone != null ? zone : portFailure;
    }

    /**
     * Returns why these records cannot be added to the zone; null if they can. Call it on the thread of
     * {@link #onApplied}.
     */
    public @Nullable String problem(StaticRecords records, ClusterState state) {
        return zoneBuilder == null
                ? "without the embedded DNS server, these masters manage only group records, not '" + records.key()
                        + "' (dns.provider: embedded)"
                : zoneBuilder.problem(records, state);
    }

    /** The DNS server itself, with its counters; null unless it runs. Thread-safe. */
    public @Nullable AuthoritativeServer server() {
        Running current = running;
        return current == null ? null : current.server();
    }

    /** Blocks until the ports are released. */
    @Override
    public void close() {
        synchronized (this) {
            executor.shutdownNow();
        }
        try {
            if (!executor.awaitTermination(10, TimeUnit.SECONDS)) {
                LOG.warn("dns server: its ports are still being opened or closed");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        closePorts();
    }
}
