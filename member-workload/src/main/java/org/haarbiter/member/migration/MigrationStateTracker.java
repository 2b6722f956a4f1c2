package org.haarbiter.member.migration;

import io.prometheus.client.Gauge;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.store.MigrationMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Follows the migration's state for one service instance, and holds its lease. Thread-safe. */
final class MigrationStateTracker implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MigrationStateTracker.class);
    private static final Gauge CONFIRMED = Gauge.build(
                    "member_migration_state_confirmed", "0 while writes are stopped because the state is unknown.")
            .register();
    private static final long POLL_MILLIS = 50;
    private static final long RENEWAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long LEASE_NANOS = TimeUnit.SECONDS.toNanos(MigrationMetadata.LEASE_SECONDS);

    /**
     * The last known state. Times are {@link System#nanoTime} values.
     *
     * @param known false until the state was read once
     * @param renewedNanos when the last successful renewal began
     * @param epochNanos when this instance first saw the state
     * @param termNanos when it first saw the state's term
     */
    record Lease(MigrationState state, boolean known, long renewedNanos, long epochNanos, long termNanos) {
        /** Whether the migration is at most one step beyond this state. */
        boolean isValid() {
            return known && System.nanoTime() - renewedNanos < LEASE_NANOS;
        }

        /** Before and after the migration, writes must not depend on the first shard. The fences suffice. */
        boolean allowsWrites() {
            return isValid() || (known && !state.phase().inProgress());
        }
    }

    private final MigrationMetadata metadata;
    private final String name;
    private final ScheduledThreadPoolExecutor poller =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("migration-state"));
    private volatile Lease lease = new Lease(MigrationState.INITIAL, false, 0, 0, 0);

    /** Confined to the polling thread, like {@link #failing}. */
    private long confirmedEpoch = -1;

    private boolean failing;

    /** Tries to read the state once, and then polls it. */
    MigrationStateTracker(MigrationMetadata metadata, String name) {
        this.metadata = metadata;
        this.name = name;
        poll();
        var _ = poller.scheduleWithFixedDelay(this::poll, POLL_MILLIS, POLL_MILLIS, TimeUnit.MILLISECONDS);
    }

    Lease lease() {
        return lease;
    }

    private void poll() {
        try {
            do {
                refresh();
            } while (confirmedEpoch != lease.state().epoch());
            failing = false;
        } catch (ShardException | RuntimeException e) {
            if (!failing) {
                LOG.warn("cannot confirm the migration's state; will retry: {}", ErrorText.of(e));
            }
            failing = true;
        }
        CONFIRMED.set(lease.allowsWrites() ? 1 : 0);
    }

    private void refresh() throws ShardException {
        Lease old = lease;
        long startNanos = System.nanoTime();
        boolean renews = !old.known()
                || confirmedEpoch != old.state().epoch()
                || startNanos - old.renewedNanos() > RENEWAL_NANOS;
        // Write before reading: a command then either sees this instance, or this instance sees the command's state.
        if (renews) {
            metadata.confirm(name, old.state().epoch());
            confirmedEpoch = old.state().epoch();
        }
        MigrationState state = metadata.state();
        long now = System.nanoTime();
        boolean changed = state.epoch() != old.state().epoch();
        lease = new Lease(
                state,
                true,
                renews ? startNanos : old.renewedNanos(),
                changed ? now : old.epochNanos(),
                state.term() != old.state().term() ? now : old.termNanos());
        if (changed) {
            LOG.info("migration epoch {}: {}", state.epoch(), MigrationStatus.describe(state));
        }
    }

    @Override
    public void close() {
        poller.shutdownNow();
    }
}
