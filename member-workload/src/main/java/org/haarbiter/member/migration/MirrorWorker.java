package org.haarbiter.member.migration;

import io.prometheus.client.Counter;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.LoggedRequest;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.store.MigrationMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The second write of the dual write. It mirrors this instance's requests at once, and sweeps the change log for those
 * that failed or belong to a dead instance. Clients never wait for it. Thread-safe.
 */
final class MirrorWorker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MirrorWorker.class);
    private static final Counter FAILURES = Counter.build(
                    "member_migration_mirror_failures_total", "The attempts to mirror changes that must be retried.")
            .register();
    private static final int BATCH_MILLIS = 100;
    private static final int SWEEP_MILLIS = 5_000;

    /** Longer than a command waits for the lease of an instance that died during the hold. */
    private static final long MAX_HOLD_NANOS = TimeUnit.SECONDS.toNanos(2 * MigrationMetadata.LEASE_SECONDS);

    private record Decided(long term, LoggedRequest request) {}

    private interface Task {
        /** Returns false if some changes were rejected. */
        boolean run(MigrationState state) throws ShardException;
    }

    private final MigrationContext context;
    private final MigrationStateTracker tracker;
    private final LongConsumer publisher;

    /** On overflow, the sweep finds the requests in the change log. */
    private final BlockingQueue<Decided> decided = new ArrayBlockingQueue<>(2_000);

    /** A sample of the members for which a read has found a mismatch. */
    private final BlockingQueue<Long> suspects = new ArrayBlockingQueue<>(200);

    private final ScheduledThreadPoolExecutor threads =
            new ScheduledThreadPoolExecutor(3, DaemonThreads.factory("migration-mirror"));

    /** Starts the worker. The publisher sends a member that has changed in the shards to the derived stores. */
    MirrorWorker(MigrationContext context, MigrationStateTracker tracker, LongConsumer publisher) {
        this.context = context;
        this.tracker = tracker;
        this.publisher = publisher;
        schedule("mirror the latest changes", BATCH_MILLIS, this::mirrorDecided);
        schedule("sweep the change log", SWEEP_MILLIS, this::sweep);
        schedule("release the hold", 1_000, this::releaseAbandonedHold);
    }

    void onDecided(MigrationState state, LoggedRequest request) {
        boolean _ = state.phase().inProgress() && decided.offer(new Decided(state.term(), request));
    }

    void onMismatch(long member) {
        boolean _ = suspects.offer(member);
    }

    private void schedule(String purpose, int intervalMillis, Task task) {
        Runnable attempt = () -> {
            MigrationStateTracker.Lease lease = tracker.lease();
            try {
                if (lease.isValid() && lease.state().phase().inProgress() && !task.run(lease.state())) {
                    FAILURES.inc();
                }
            } catch (StaleEpochException | MigrationException e) {
                LOG.info("did not {}: {}", purpose, e.getMessage());
            } catch (ShardException | RuntimeException e) {
                FAILURES.inc();
                LOG.warn("cannot {}; will retry: {}", purpose, ErrorText.of(e));
            }
        };
        var _ = threads.scheduleWithFixedDelay(attempt, intervalMillis, intervalMillis, TimeUnit.MILLISECONDS);
    }

    private boolean mirrorDecided(MigrationState state) throws ShardException {
        List<Decided> batch = new ArrayList<>();
        int _ = decided.drainTo(batch);
        List<LoggedRequest> requests = batch.stream()
                .filter(item -> item.term() == state.term())
                .map(Decided::request)
                .toList();
        boolean complete = requests.isEmpty() || context.protocol.mirror(state, requests);
        if (state.phase().legacyDecides()) {
            requests.forEach(request -> publisher.accept(request.member()));
        }
        return complete;
    }

    private boolean sweep(MigrationState state) throws ShardException {
        boolean complete = context.protocol.drain(state);
        Set<Long> members = new TreeSet<>();
        int _ = suspects.drainTo(members);
        if (state.phase() == MigrationPhase.SHIFT_READS && !members.isEmpty()) {
            List<MigrationFinding> differences = new MemberComparator(context).confirmDifferences(state, members);
            if (context.metadata.state().term() == state.term()) {
                context.metadata.addFindings(differences);
            }
        }
        context.legacy.purgeResults();
        return complete;
    }

    /** Otherwise a command that is killed during a cut-over would stop all writes until an operator notices. */
    private boolean releaseAbandonedHold(MigrationState state) throws ShardException {
        if (state.phase().isHold() && System.nanoTime() - tracker.lease().epochNanos() > MAX_HOLD_NANOS) {
            context.protocol.advance(state, state.releaseHold(), "released by the service: the command did not finish");
        }
        return true;
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
