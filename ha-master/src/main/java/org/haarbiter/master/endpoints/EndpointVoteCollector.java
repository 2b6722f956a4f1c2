package org.haarbiter.master.endpoints;

import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.state.QuorumTopology;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * On the leader, collects the endpoint check results of every master, including itself, and passes them to the arbiter.
 * At most one request per master is in flight. {@link #tick} runs on the loop's thread; the rest is thread-safe.
 */
public final class EndpointVoteCollector {
    private static final Logger LOG = LoggerFactory.getLogger(EndpointVoteCollector.class);

    /**
     * The number of rounds per heartbeat timeout. A report is valid for two timeouts, so one or two lost responses do
     * not expire it.
     */
    private static final int ROUNDS_PER_TIMEOUT = 2;

    private QuorumTopology masters;
    private final long intervalNanos;
    private final Supplier<CompletableFuture<EndpointReport>> localReport;
    private final Function<String, CompletableFuture<EndpointReport>> peerReport;
    private final Consumer<Consumer<Arbiter>> arbiterThread;
    private final ConcurrentSkipListSet<String> inFlight = new ConcurrentSkipListSet<>();
    private long requestedNanos = Long.MIN_VALUE / 2;

    /**
     * Creates an idle collector.
     *
     * @param localReport returns this master's check results
     * @param peerReport returns the check results of the named master; fails if that master is unreachable
     * @param arbiterThread runs a task on the arbiter's thread
     */
    public EndpointVoteCollector(
            QuorumTopology masters,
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

    /** Starts a round if one is due. Called on the loop's thread; does not block. */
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
                        // The master counts as abstaining, which hactl endpoint show displays.
                        LOG.debug(
                                "master {} did not report its endpoint check results: {}",
                                master,
                                ErrorText.of(failure));
                    }
                });
    }

    /** Replaces the masters after one has joined or left. Call on the loop's thread. */
    public void setMasters(QuorumTopology newMasters) {
        masters = newMasters;
    }
}
