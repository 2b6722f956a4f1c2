package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.haarbiter.common.model.Proof;
import org.jspecify.annotations.Nullable;

/**
 * The switches of a group for which a hook may still have to be run. They are kept in the state because a mass failure
 * would push their events out of the recent audit log. Immutable.
 *
 * @param switches the switches, oldest first; only the last can be in progress. Without hooks the list is empty, except
 *     during a switch and after a switchover that was aborted during its preparation
 */
public record PendingHooks(List<Switch> switches) {
    /** No switches. */
    public static final PendingHooks NONE = new PendingHooks(List.of());

    /**
     * The maximum number of switches kept; the oldest are dropped. More accumulate only if a hook was removed from the
     * settings, or keeps failing after aborted switchovers.
     */
    private static final int MAX_SWITCHES = 20;

    /**
     * A switch.
     *
     * @param index the index of the log entry that started the switch or its preparation
     * @param epoch the switch's epoch; during the preparation, the epoch that the switch will have
     * @param switchover true if the switch was prepared while the primary was still writable
     * @param started true if the switch is past its preparation
     * @param manual true if an operator requested an immediate switch
     * @param from the primary that is replaced
     * @param to the member that is promoted; empty until a candidate is selected
     * @param actor the rule or the operator that started the switch
     * @param reason the evidence, or the operator's reason
     * @param hookAfter true if the post-switch hook must run
     * @param end how the switch ended; null while it is in progress
     */
    public record Switch(
            long index,
            long epoch,
            boolean switchover,
            boolean started,
            boolean manual,
            String from,
            String to,
            String actor,
            String reason,
            boolean hookAfter,
            @Nullable End end) {

        Switch to(String candidate) {
            return new Switch(
                    index, epoch, switchover, started, manual, from, candidate, actor, reason, hookAfter, end);
        }

        Switch started(boolean runHookAfter) {
            return new Switch(index, epoch, switchover, true, manual, from, to, actor, reason, runHookAfter, end);
        }

        Switch withHookAfter() {
            return new Switch(index, epoch, switchover, started, manual, from, to, actor, reason, true, end);
        }

        Switch withEnd(End outcome) {
            return new Switch(index, epoch, switchover, started, manual, from, to, actor, reason, hookAfter, outcome);
        }

        /**
         * True if the pre-switch hook is due or running: until a switchover has started, or until a failover has ended.
         */
        public boolean isHookBeforeDue() {
            return end == null && !(switchover && started);
        }

        /** True if the post-switch hook has yet to succeed. */
        public boolean isHookAfterDue() {
            return end != null && hookAfter;
        }

        /** See {@link End#hookFailure}. */
        public String hookFailure() {
            return end == null ? "" : end.hookFailure();
        }

        /** True if no later switch has begun in a group that is at this epoch. */
        public boolean isCurrent(long groupEpoch) {
            // After an aborted preparation, the next switch gets the same epoch.
            return started ? epoch >= groupEpoch : epoch > groupEpoch;
        }
    }

    /**
     * How a switch ended.
     *
     * @param index the index of the log entry that ended the switch
     * @param completed true if the new primary is writable; false if the switch was aborted
     * @param reason the message of the last step
     * @param proof the proof of the new primary's selection; null if the switch was aborted
     * @param hookFailure the result of the post-switch hook's first run, if that has failed; otherwise empty
     */
    public record End(
            long index,
            boolean completed,
            String reason,
            @Nullable Proof proof,
            String hookFailure) {}

    public PendingHooks {
        switches = List.copyOf(switches);
    }

    /** The switch in progress; null if there is none. */
    public @Nullable Switch inProgress() {
        Switch last = switches.isEmpty() ? null : switches.getLast();
        return last == null || last.end() != null ? null : last;
    }

    /**
     * Adds a switch that starts, or whose preparation starts. A switch in progress is dropped without an end, because
     * the new one has its own hooks.
     */
    PendingHooks with(Switch next) {
        List<Switch> retained = new ArrayList<>(switches);
        retained.removeIf(item -> item.end() == null);
        retained.add(next);
        return new PendingHooks(retained.subList(Math.max(0, retained.size() - MAX_SWITCHES), retained.size()));
    }

    /** Starts the prepared switch, or the given switch if none was prepared. */
    PendingHooks withStarted(Switch unprepared) {
        Switch active = inProgress();
        boolean prepared = active != null && active.switchover() && !active.started() && unprepared.switchover();
        return with(active != null && prepared ? active.started(unprepared.hookAfter()) : unprepared);
    }

    PendingHooks withCandidate(String candidate) {
        return map(item -> item.end() == null ? item.to(candidate) : item);
    }

    /** Ends the switch in progress. It is kept as long as a hook may have to be run for it. */
    PendingHooks withEnded(End end) {
        if (inProgress() == null) {
            return this;
        }
        List<Switch> retained = new ArrayList<>(
                map(item -> item.end() == null ? item.withEnd(end) : item).switches());
        // The pre-switch hook may finish after an aborted preparation, and its effects may have to be undone.
        retained.removeIf(item -> !item.hookAfter() && (item.started() || end.completed()));
        return new PendingHooks(retained);
    }

    /** The latest switch whose post-switch hook has failed; null if there is none. */
    public @Nullable Switch lastFailed() {
        return switches.stream()
                .filter(item -> !item.hookFailure().isEmpty())
                .reduce((earlier, later) -> later)
                .orElse(null);
    }

    /**
     * Records that a hook has finished. A switch whose post-switch hook has failed is kept, until that hook succeeds or
     * the one of a later completed switch has run.
     *
     * @param index the index of the log entry that triggered the hook
     * @param failure the hook's result if it has failed; otherwise empty
     */
    PendingHooks withHookFinished(long index, String failure) {
        List<Switch> remaining = new ArrayList<>();
        for (Switch item : switches) {
            End end = item.end();
            if (end == null || end.index() != index) {
                remaining.add(item.index() == index && !item.started() ? item.withHookAfter() : item);
                continue;
            }
            remaining.removeIf(
                    earlier -> end.completed() && !earlier.hookFailure().isEmpty());
            if (!failure.isEmpty()) {
                remaining.add(item.withEnd(new End(index, end.completed(), end.reason(), end.proof(), failure)));
            }
        }
        return new PendingHooks(remaining);
    }

    /** Gives up the post-switch hooks that have failed. */
    PendingHooks withoutFailed() {
        return new PendingHooks(
                switches.stream().filter(item -> item.hookFailure().isEmpty()).toList());
    }

    private PendingHooks map(UnaryOperator<Switch> change) {
        return new PendingHooks(switches.stream().map(change).toList());
    }
}
