package org.haarbiter.master.endpoints;

import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.observed.EndpointReport;
import org.haarbiter.master.core.state.Masters;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * While this master leads, asks every master, itself included, for its findings about the endpoints, and tells the arbiter. Each
 * master gets one question at a time. {@link #tick} runs on the loop's thread; the rest is thread-safe.
 */
public final class EndpointVoteCollector {
    private static final Logger LOG = LoggerFactory.getLogger(EndpointVoteCollector.class);

    /** The number of rounds in one silence. A master's report counts for two silences: a lost answer or two must not make it expire. */
    private static final int ROUNDS_PER_TIMEOUT = 2;

    private final Masters masters;
    private final long intervalNanos;
    private final Supplier<CompletableFuture<EndpointReport>> localReport;
    private final Function<String, CompletableFuture<EndpointReport>> peerReport;
    private final Consumer<Consumer<Arbiter>> arbiterThread;
    private final ConcurrentSkipListSet<String> inFlight = new ConcurrentSkipListSet<>();
    private long requestedNanos = Long.MIN_VALUE / 2;

    /**
     * Asks no master yet.
     *
     * @param localReport gives this master's findings
     * @param peerReport gives the findings of the master with this name; fails if that master can't be reached
     * @param arbiterThread runs a task on the arbiter's thread
     */
    public EndpointVoteCollector(
            Masters masters,
            int heartbeatTimeoutMillis,
            Supplier<CompletableFuture<EndpointReport>> localReport,
            Function<String, CompletableFuture<EndpointReport>> peerReport,
            Consumer<Consumer<Arbiter>> arbiterThread) {
        this.masters = masters;
        this.intervalNanos = TimeUnit.MILLISECONDS.toNanos(heartbeatTimeoutMillis) / ROUNDS_PER_TIMEOUT;
        this.localReport = localReport;
        this.peerReport = peerReport;
        this.arbiterThread = arbiterThread;
    }

    /** Starts a round if one is due. On the loop's thread; returns at once. */
    public void tick(Arbiter arbiter, long nowNanos) {
        if (!arbiter.isLeader() || arbiter.state().endpoints().isEmpty() || nowNanos - requestedNanos < intervalNanos) {
            return;
        }
        requestedNanos = nowNanos;
        TreeSet<String> all = new TreeSet<>(masters.others());
        all.add(masters.self());
        for (String master : all) {
            if (inFlight.add(master)) {
                requestReport(master, nowNanos);
            }
        }
    }

    private void requestReport(String master, long nowNanos) {
        (master.equals(masters.self()) ? localReport.get() : peerReport.apply(master))
                .whenComplete((report, failure) -> {
                    inFlight.remove(master);
                    if (failure == null) {
                        arbiterThread.accept(arbiter -> arbiter.recordEndpointReport(master, report, nowNanos));
                    } else {
                        // It counts for neither side, and hactl endpoint show says so.
                        LOG.debug(
                                "master {} doesn't say what it finds of the endpoints: {}", master, failure.toString());
                    }
                });
    }
}
