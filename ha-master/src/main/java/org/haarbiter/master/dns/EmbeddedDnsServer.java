package org.haarbiter.master.dns;

import java.io.IOException;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.dns.server.AuthoritativeServer;
import org.haarbiter.dns.server.ServeOutcome;
import org.haarbiter.dns.server.Staleness;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.StaticRecords;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The embedded DNS server. It serves this master's applied state, with or without a leader. After a start it returns
 * SERVFAIL until this master has applied everything committed by then and the agents have confirmed that the log is
 * current. Otherwise it could replace newer records in caches and secondaries with stale ones.
 */
public final class EmbeddedDnsServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(EmbeddedDnsServer.class);
    private static final long RETRY_MILLIS = 100;

    private final AuthoritativeServer server;
    private final ZoneBuilder zoneBuilder;
    private final Supplier<CompletableFuture<Void>> catchUp;
    private final LongFunction<CompletableFuture<Boolean>> awaitsAgents;
    private final ScheduledExecutorService retryExecutor =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("dns-catch-up"));
    private volatile SortedMap<String, Problem> problems;
    private long servedIndex = -1;

    /**
     * Creates the server without starting it.
     *
     * @param catchUp completes once {@link #onApplied} has seen every entry committed before; fails without a quorum
     * @param awaitsAgents see {@link org.haarbiter.master.core.Arbiter#awaitsAgents}
     * @param staleness returns the age of this master's state for clients that query it; called on any thread
     */
    public EmbeddedDnsServer(
            EmbeddedDnsSettings settings,
            GroupRecordPlanner planner,
            Supplier<CompletableFuture<Void>> catchUp,
            LongFunction<CompletableFuture<Boolean>> awaitsAgents,
            Supplier<Staleness> staleness) {
        this.server = new AuthoritativeServer(settings.server(), staleness);
        this.zoneBuilder = new ZoneBuilder(settings.zone(), settings.nameServers(), planner, settings.sitesByRegion());
        this.problems = zoneBuilder.problems();
        this.catchUp = catchUp;
        this.awaitsAgents = awaitsAgents;
        server.serve(zoneBuilder.build(ClusterState.empty()));
        server.markNotCaughtUp("this master has just started and has not caught up with the committed log");
    }

    /** Opens the ports. */
    public void start() throws IOException {
        server.start();
        requestCatchUp();
    }

    private void requestCatchUp() {
        catchUp.get().whenComplete((ignored, failure) -> {
            if (failure == null) {
                server.markNotCaughtUp(
                        "this master has started, and waits for the agents to confirm that its log is current");
                awaitAgents(Ticker.SYSTEM.nanos());
            } else {
                retry(this::requestCatchUp);
            }
        });
    }

    private void awaitAgents(long sinceNanos) {
        awaitsAgents.apply(Ticker.SYSTEM.nanos() - sinceNanos).whenComplete((waiting, failure) -> {
            if (failure == null && !waiting) {
                server.markCaughtUp();
                LOG.info("dns server: caught up, serving serial {}", server.serials());
            } else {
                retry(() -> awaitAgents(sinceNanos));
            }
        });
    }

    private void retry(Runnable attempt) {
        if (!retryExecutor.isShutdown()) {
            retryExecutor.schedule(attempt, RETRY_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    /** Serves the state that this master has applied. Called on one thread, in the order of the log. */
    public void onApplied(ClusterState state) {
        if (state.dnsIndex() == servedIndex) {
            return;
        }
        servedIndex = state.dnsIndex();
        ServeOutcome outcome = server.serve(zoneBuilder.build(state));
        problems = zoneBuilder.problems();
        if (outcome.result() == ServeOutcome.Result.OLDER) {
            LOG.error("dns server: {}", outcome.detail());
        }
    }

    /** Returns, by group, why its records cannot be served. Thread-safe. */
    public SortedMap<String, Problem> problems() {
        return problems;
    }

    /**
     * Returns why these records cannot be added to the zone; null if they can. Call it on the thread of
     * {@link #onApplied}.
     */
    public @Nullable String problem(StaticRecords records, ClusterState state) {
        return zoneBuilder.problem(records, state);
    }

    /** The DNS server itself, with its counters and the state of its secondaries. */
    public AuthoritativeServer server() {
        return server;
    }

    @Override
    public void close() {
        retryExecutor.shutdownNow();
        server.close();
    }
}
