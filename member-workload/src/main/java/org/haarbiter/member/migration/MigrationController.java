package org.haarbiter.member.migration;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.migration.core.MigrationException;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.ScanProgress;
import org.haarbiter.member.store.MigrationMetadata;
import org.jspecify.annotations.Nullable;

/**
 * Runs the operator's commands. Each may be killed anywhere, and may run concurrently with others. They throw
 * {@link MigrationException} if they are rejected, and {@link ShardException} if a database is unavailable.
 */
public final class MigrationController {
    private static final int HISTORY_LENGTH = 5;
    private static final long POLL_MILLIS = 10;
    private static final long CONFIRMATION_TIMEOUT_NANOS =
            TimeUnit.SECONDS.toNanos(3 * MigrationMetadata.LEASE_SECONDS);

    private final MigrationContext context;
    private final MigrationMetadata metadata;
    private final Consumer<ScanProgress> listener;

    /** Creates the controller. The listener receives a scan's progress after each page. */
    public MigrationController(MigrationContext context, Consumer<ScanProgress> listener) throws ShardException {
        this.context = context;
        this.metadata = context.metadata;
        this.listener = listener;
        if (!metadata.hasTables()) {
            throw new MigrationException(
                    "The migration's tables are missing. Run 'member schema' with these settings.");
        }
    }

    /** The status, with at most this many findings. Needs only the first shard, and changes nothing. */
    public MigrationStatus status(int limit) throws ShardException {
        MigrationState state = metadata.state();
        List<String> blockers = blockers(state);
        Long pending = null;
        try {
            pending = state.phase().legacyDecides()
                    ? context.legacy.countPending()
                    : state.phase().inProgress() ? context.shards.countPending() : 0;
        } catch (ShardException e) {
            blockers.add("Cannot reach " + e.getMessage());
        }
        Map<MigrationPhase, ScanProgress> scans = new EnumMap<>(MigrationPhase.class);
        for (MigrationPhase phase : MigrationPhase.values()) {
            if (phase.isReverse()
                    ? phase == state.phase()
                    : LegacyScanner.isRequired(phase) && phase.compareTo(state.phase()) <= 0) {
                metadata.progress(phase).ifPresent(progress -> scans.put(phase, progress));
            }
        }
        return new MigrationStatus(
                state,
                metadata.instances(),
                pending,
                scans,
                metadata.countOpenFindings(),
                metadata.openFindings(0, limit),
                metadata.history(HISTORY_LENGTH),
                blockers);
    }

    private List<String> blockers(MigrationState state) throws ShardException {
        List<String> blockers = new ArrayList<>();
        if (state.paused()) {
            blockers.add("The migration is paused. Run 'member migrate resume'.");
        }
        unfinishedScan(state).ifPresent(blockers::add);
        // A shifted read may have reported a difference while the cut-over was already running.
        boolean cutOver = state.phase() == MigrationPhase.CUT_OVER;
        long open = needsDecisions(state) || cutOver ? metadata.countOpenFindings() : 0;
        if (open > 0) {
            blockers.add("Findings need a decision (" + open + " open). Run "
                    + (cutOver ? "'member migrate back', then " : "")
                    + "'member migrate resolve' for each one that 'member migrate status' lists.");
        }
        return blockers;
    }

    private Optional<String> unfinishedScan(MigrationState state) throws ShardException {
        return LegacyScanner.isRequired(state.phase())
                        && metadata.progress(state.phase())
                                .filter(ScanProgress::done)
                                .isEmpty()
                ? Optional.of("The phase " + state.phase()
                        + " has not finished. If its command is no longer running, run 'member migrate resume'.")
                : Optional.empty();
    }

    private static boolean needsDecisions(MigrationState state) {
        return (LegacyScanner.isRequired(state.phase()) && !state.phase().isReverse())
                || state.phase() == MigrationPhase.SHIFT_READS;
    }

    /**
     * Takes one step forward, and runs the new phase's copy or comparison.
     *
     * @param percent the share of reads to shift; null for the default step
     * @param complete whether the operator has confirmed the last step, which ends the mirroring
     */
    public void next(String reason, @Nullable Integer percent, boolean complete)
            throws ShardException, InterruptedException {
        MigrationState state = metadata.state();
        if (complete && state.phase() == MigrationPhase.COMPLETE) {
            // The previous command may have been killed before it had dropped the tables, or a 'back' after it
            // had restored them for the next epoch.
            resume(reason);
            return;
        }
        MigrationState target = percent == null ? state.next() : state.shiftReads(percent);
        if (complete != (target.phase() == MigrationPhase.COMPLETE)) {
            throw new MigrationException(
                    complete
                            ? "--complete needs the phase cut-over, got " + state.phase() + "."
                            : "The next step stops updating the legacy database. Add --complete to take it.");
        }
        if (needsDecisions(state)) {
            new FindingResolver(context).closeObsolete();
        }
        // Abandoning a rollback needs nothing from the legacy database.
        List<String> blockers = state.phase().isReverse() ? List.of() : blockers(state);
        if (!blockers.isEmpty()) {
            throw new MigrationException(String.join(" ", blockers));
        }
        if (state.phase() == MigrationPhase.LEGACY && context.legacy.isFenced(state.epoch())) {
            throw new MigrationException("The legacy table migration_lock is empty, or belongs to an earlier migration"
                    + " to other shards. Create it again.");
        }
        awaitInstances(state);
        if (state.phase().isHold() || target.phase().isHold()) {
            passAuthority(state, MigrationState::next, reason);
            return;
        }
        metadata.resetProgress(target.phase());
        runPhase(advance(state, target, reason));
    }

    /** Takes one step back. Neither a pause nor findings prevent that, but an unfinished reverse scan does. */
    public void back(String reason) throws ShardException, InterruptedException {
        MigrationState state = metadata.state();
        MigrationState target = state.back();
        Optional<String> unfinished = state.phase().isReverse() ? unfinishedScan(state) : Optional.empty();
        if (unfinished.isPresent()) {
            throw new MigrationException(unfinished.get());
        }
        if (state.phase().isHold() || target.phase().isHold()) {
            passAuthority(state, MigrationState::back, reason);
        } else if (target.phase().isReverse()) {
            // Change nothing if the legacy database is gone or read-only.
            context.legacy.fence(0);
            metadata.resetProgress(target.phase());
            if (!advance(state, target, reason).paused()) {
                runPhase(target);
            }
        } else {
            Object _ = advance(state, target, reason);
        }
    }

    /** Steps through both holds. If that fails, releases the hold, so that writes continue. */
    private void passAuthority(MigrationState from, UnaryOperator<MigrationState> step, String reason)
            throws ShardException, InterruptedException {
        MigrationState state = from;
        if (!state.phase().isHold()) {
            // Do all that can be slow or fail while writes continue. A new epoch waits out the leases of instances that
            // have just died, and a fence at 0 only checks that its database takes writes.
            context.protocol.drainCompletely(state);
            state = advance(state, state.withPaused(state.paused()), reason);
            context.legacy.fence(0);
            context.shards.fence(0);
            context.protocol.drainCompletely(state);
        }
        try {
            do {
                MigrationState target = step.apply(state);
                context.protocol.advance(state, target, reason);
                state = target;
                awaitInstances(state);
            } while (state.phase().isHold());
        } catch (ShardException | MigrationException e) {
            if (state.phase().isHold() && metadata.state().equals(state)) {
                context.protocol.advance(state, state.releaseHold(), "released after an error: " + e.getMessage());
            }
            throw e;
        }
    }

    /** Stops the copy or comparison after its current page, and blocks {@link #next}. */
    public void pause(String reason) throws ShardException, InterruptedException {
        MigrationState state = metadata.state();
        if (!state.phase().inProgress() || state.phase().isHold()) {
            throw new MigrationException("The phase " + state.phase() + " cannot be paused.");
        }
        Object _ = advance(state, state.withPaused(true), reason);
    }

    /** Ends a pause or an abandoned hold, and continues the phase's work. A scan in another process stops. */
    public void resume(String reason) throws ShardException, InterruptedException {
        MigrationState state = metadata.state();
        runPhase(advance(state, state.phase().isHold() ? state.releaseHold() : state.withPaused(false), reason));
    }

    /** Records the legacy data's findings without copying it. */
    public void scan() throws ShardException, InterruptedException {
        MigrationState state = metadata.state();
        if (state.phase().compareTo(MigrationPhase.COPY) >= 0) {
            throw new MigrationException("The phase must be legacy or dual-write, got " + state.phase()
                    + ". The copy and the comparison include this scan.");
        }
        new LegacyScanner(context).run(state, listener);
        new FindingResolver(context).closeObsolete();
    }

    private void runPhase(MigrationState state) throws ShardException, InterruptedException {
        if (state.phase() == MigrationPhase.REVERSE_COPY) {
            context.shards.fenceDirectWrites(state.epoch());
        }
        if (LegacyScanner.isRequired(state.phase())) {
            new LegacyScanner(context).run(state, listener);
        } else if (state.phase() == MigrationPhase.COMPLETE) {
            context.shards.dropTables(state.epoch());
        }
    }

    private MigrationState advance(MigrationState from, MigrationState to, String reason)
            throws ShardException, InterruptedException {
        context.protocol.advance(from, to, reason);
        awaitInstances(to);
        return to;
    }

    /** Waits until each instance has confirmed the state or lost its lease, so that none reads a former authority. */
    private void awaitInstances(MigrationState state) throws ShardException, InterruptedException {
        long deadline = System.nanoTime() + CONFIRMATION_TIMEOUT_NANOS;
        while (true) {
            List<String> behind = metadata.instances().stream()
                    .filter(instance -> instance.epoch() < state.epoch())
                    .map(MigrationMetadata.Instance::name)
                    .toList();
            if (behind.isEmpty()) {
                return;
            }
            if (System.nanoTime() - deadline >= 0) {
                throw new MigrationException("The instances " + behind + " have not confirmed the phase "
                        + state.phase() + ". Check their logs, or stop them.");
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }
}
