package org.haarbiter.member.migration;

import java.lang.management.ManagementFactory;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.LoggedRequest;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.read.MemberReader;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;

/**
 * A service instance's part in a migration: sends each write to the current authority. Writes throw
 * {@link WritesHeldException} if a hold outlasts their grace period, or if the state cannot be confirmed. Thread-safe.
 */
public final class MigrationRouter implements MemberWriter, AutoCloseable {
    /** Leaves most request threads to reads during a hold. */
    private static final int MAX_HELD_WRITES = 100;

    private static final long HOLD_POLL_NANOS = 10_000_000;

    private interface Request<T> {
        T run(MemberWriter writer) throws ShardException;
    }

    private final MigrationContext context;
    private final MemberWriter direct;
    private final long graceNanos;
    private final MigrationStateTracker tracker;
    private final MirrorWorker mirror;
    private final Semaphore heldWrites = new Semaphore(MAX_HELD_WRITES);

    /**
     * Starts following the state and mirroring changes.
     *
     * @param settings settings with a {@code migration} section
     * @param direct the writer for the shards once the migration is complete
     * @param publisher asynchronously sends a member from its shard to the derived stores
     */
    public MigrationRouter(MemberSettings settings, ShardStore shards, MemberWriter direct, LongConsumer publisher) {
        int graceMillis = settings.access().graceMillis();
        this.context = new MigrationContext(Objects.requireNonNull(settings.migration()), shards, graceMillis);
        this.direct = direct;
        this.graceNanos = TimeUnit.MILLISECONDS.toNanos(graceMillis);
        // The runtime's name is PID@HOST, which containers may share.
        String name = ManagementFactory.getRuntimeMXBean().getName() + " on " + settings.listen() + " ("
                + UUID.randomUUID().toString().substring(0, 8) + ")";
        this.tracker = new MigrationStateTracker(context.metadata, name);
        this.mirror = new MirrorWorker(context, tracker, publisher);
    }

    /** A reader that uses the legacy database, the given reader of the shards, or both, as the state requires. */
    public MemberReader reader(MemberReader shards) {
        return new MigrationReader(context.legacy, shards, tracker, mirror::onMismatch);
    }

    @Override
    public long create(long member, String token) throws ShardException {
        return write(
                writer -> writer.create(member, token),
                version -> version == 0 ? Optional.empty() : Optional.of(LoggedRequest.creation(member, token)));
    }

    @Override
    public BindResponse bind(long member, Account account, String token) throws ShardException {
        return write(
                writer -> writer.bind(member, account, token),
                response -> LoggedRequest.of(member, token, LoggedRequest.bindText(account), response));
    }

    @Override
    public BindResponse unbind(long member, Account account, String token) throws ShardException {
        return write(
                writer -> writer.unbind(member, account, token),
                response -> LoggedRequest.of(member, token, LoggedRequest.unbindText(account), response));
    }

    private <T> T write(Request<T> request, Function<T, Optional<LoggedRequest>> logEntry) throws ShardException {
        long deadline = System.nanoTime() + graceNanos;
        while (true) {
            MigrationStateTracker.Lease lease = tracker.lease();
            if (!lease.allowsWrites()) {
                throw new WritesHeldException("this instance cannot confirm the state of the migration");
            }
            MigrationState state = lease.state();
            MemberWriter writer = context.protocol.writer(state);
            if (writer == null) {
                awaitChange(state, deadline, "writes are held while the migration switches databases");
                continue;
            }
            try {
                T result = state.phase() == MigrationPhase.COMPLETE ? runDirectly(request, state) : request.run(writer);
                logEntry.apply(result).ifPresent(entry -> mirror.onDecided(state, entry));
                return result;
            } catch (StaleEpochException e) {
                awaitChange(state, deadline, String.valueOf(e.getMessage()));
            }
        }
    }

    /**
     * After a rollback, direct writes stay fenced until the command that completes the migration again has finished.
     * Meanwhile requests are logged with the next epoch: the shards remain the authority in it, and an interrupted
     * {@code back} may already have raised their fences to it.
     */
    private <T> T runDirectly(Request<T> request, MigrationState state) throws ShardException {
        try {
            return request.run(direct);
        } catch (StaleEpochException fenced) {
            try {
                return request.run(context.shards.writer(state.epoch() + 1));
            } catch (StaleEpochException dropped) {
                // The command may have finished between the two attempts.
                return request.run(direct);
            }
        }
    }

    private void awaitChange(MigrationState state, long deadlineNanos, String reason) {
        if (!heldWrites.tryAcquire()) {
            throw new WritesHeldException(reason);
        }
        try {
            while (tracker.lease().state().equals(state)) {
                if (System.nanoTime() - deadlineNanos >= 0) {
                    throw new WritesHeldException(reason);
                }
                LockSupport.parkNanos(HOLD_POLL_NANOS);
            }
        } finally {
            heldWrites.release();
        }
    }

    @Override
    public void close() {
        mirror.close();
        tracker.close();
        context.close();
    }
}
