package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The switches of a group for which a hook may still have to be run. They are part of the state, since a storm of switches
 * would push their lines out of the switch log kept beside it. Immutable.
 *
 * @param switches the switches, oldest first; only the last can be under way. Without hooks the list is empty, except during a
 *     switch and after a planned switch that was given up before it began
 * @param outage the outage that a switch has begun and no writable primary has ended yet; null if there is none
 */
public record PendingHooks(List<Switch> switches, @Nullable WriteOutage outage) {
    /** No switches. */
    public static final PendingHooks NONE = new PendingHooks(List.of(), null);

    /** The most switches that are kept; the oldest are dropped. More pile up only if a hook was taken out of the settings. */
    private static final int MAX_SWITCHES = 20;

    /**
     * A switch.
     *
     * @param index the index of the log entry with which the switch, or its preparation, began
     * @param epoch the switch's epoch; during the preparation, the epoch that the switch will have
     * @param switchover true if the switch was prepared while the primary still took writes
     * @param started true if the switch is past its preparation
     * @param manual true if an operator wanted the switch at once
     * @param from the primary that is replaced
     * @param to the member that takes over; empty while no candidate is chosen
     * @param actor the rule or the operator that started the switch
     * @param reason the evidence, or the operator's reason
     * @param hookAfter true if a hook is to be run once the switch is over
     * @param end how the switch ended; null while it is under way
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
         * True if the hook before this switch is due or running. That holds until a planned switch has begun, or until an unplanned
         * switch is over.
         */
        public boolean isHookBeforeDue() {
            return end == null && !(switchover && started);
        }

        /** True if the hook after this switch is due or running. */
        public boolean isHookAfterDue() {
            return end != null && hookAfter;
        }
    }

    /**
     * How a switch ended.
     *
     * @param index the index of the log entry that ended the switch
     * @param completed true if the new primary takes writes; false if the switch was given up
     * @param reason the last step's sentence
     */
    public record End(long index, boolean completed, String reason) {}

    /** Copies the list. */
    public PendingHooks {
        switches = List.copyOf(switches);
    }

    /** The switch that is under way; null if there is none. */
    public @Nullable Switch inProgress() {
        Switch last = switches.isEmpty() ? null : switches.get(switches.size() - 1);
        return last == null || last.end() != null ? null : last;
    }

    /**
     * Adds a switch that begins, or whose preparation begins. A switch that was under way is dropped without an end: the new switch
     * has hooks of its own.
     */
    PendingHooks with(Switch next) {
        List<Switch> retained = new ArrayList<>(switches);
        retained.removeIf(item -> item.end() == null);
        retained.add(next);
        return new PendingHooks(retained.subList(Math.max(0, retained.size() - MAX_SWITCHES), retained.size()), outage);
    }

    /** Begins the prepared switch, or the given switch if none was prepared. */
    PendingHooks withStarted(Switch unprepared) {
        Switch active = inProgress();
        boolean prepared = active != null && active.switchover() && !active.started() && unprepared.switchover();
        return with(active != null && prepared ? active.started(unprepared.hookAfter()) : unprepared);
    }

    PendingHooks withOutage(@Nullable WriteOutage newOutage) {
        return new PendingHooks(switches, newOutage);
    }

    PendingHooks withCandidate(String candidate) {
        return map(item -> item.end() == null ? item.to(candidate) : item);
    }

    /** Ends the switch that is under way. The switch is kept for as long as a hook may have to be run for it. */
    PendingHooks withEnded(End end) {
        if (inProgress() == null) {
            return this;
        }
        List<Switch> retained = new ArrayList<>(
                map(item -> item.end() == null ? item.withEnd(end) : item).switches());
        // The hook before a preparation may end after it, and what it did may have to be undone.
        retained.removeIf(item -> !item.hookAfter() && (item.started() || end.completed()));
        return new PendingHooks(retained, outage);
    }

    /**
     * Records that a hook has been run.
     *
     * @param index the index of the log entry that made the hook due
     */
    PendingHooks withHookFinished(long index) {
        List<Switch> remaining = new ArrayList<>(switches);
        remaining.removeIf(item -> item.end() != null && item.end().index() == index);
        return new PendingHooks(remaining, outage)
                .map(item -> item.index() == index && !item.started() ? item.withHookAfter() : item);
    }

    private PendingHooks map(UnaryOperator<Switch> change) {
        return new PendingHooks(switches.stream().map(change).toList(), outage);
    }
}
