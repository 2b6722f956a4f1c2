package org.haarbiter.master.core.state;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The switches of a group for which a hook may still have to be run. They are part of the state, since a storm of switches
 * would push their lines out of the switch log kept beside it. Immutable.
 *
 * @param list the switches, oldest first; only the last can be under way. Without hooks the list is empty, except during a
 *     switch and after a planned switch that was given up before it began
 * @param outage the outage that a switch has begun and no writable primary has ended yet; null if there is none
 */
public record Switches(List<Switch> list, @Nullable WriteOutage outage) {
    /** No switches. */
    public static final Switches NONE = new Switches(List.of(), null);

    /** The most switches that are kept; the oldest are dropped. More pile up only if a hook was taken out of the settings. */
    private static final int LIMIT = 20;

    /**
     * A switch.
     *
     * @param index the index of the log entry with which the switch, or its preparation, began
     * @param epoch the switch's epoch; during the preparation, the epoch that the switch will have
     * @param planned true if the switch was prepared while the primary still took writes
     * @param begun true if the switch is past its preparation
     * @param byHand true if an operator wanted the switch at once
     * @param from the primary that is replaced
     * @param to the member that takes over; empty while no candidate is chosen
     * @param by the rule or the operator that started the switch
     * @param reason the evidence, or the operator's reason
     * @param hookAfter true if a hook is to be run once the switch is over
     * @param end how the switch ended; null while it is under way
     */
    public record Switch(
            long index,
            long epoch,
            boolean planned,
            boolean begun,
            boolean byHand,
            String from,
            String to,
            String by,
            String reason,
            boolean hookAfter,
            @Nullable End end) {

        Switch to(String candidate) {
            return new Switch(index, epoch, planned, begun, byHand, from, candidate, by, reason, hookAfter, end);
        }

        Switch begun(boolean hook) {
            return new Switch(index, epoch, planned, true, byHand, from, to, by, reason, hook, end);
        }

        Switch withHookAfter() {
            return new Switch(index, epoch, planned, begun, byHand, from, to, by, reason, true, end);
        }

        Switch ended(End how) {
            return new Switch(index, epoch, planned, begun, byHand, from, to, by, reason, hookAfter, how);
        }

        /**
         * True if the hook before this switch is due or running. That holds until a planned switch has begun, or until an unplanned
         * switch is over.
         */
        public boolean hookBeforeDue() {
            return end == null && !(planned && begun);
        }

        /** True if the hook after this switch is due or running. */
        public boolean hookAfterDue() {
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
    public Switches {
        list = List.copyOf(list);
    }

    /** The switch that is under way; null if there is none. */
    public @Nullable Switch underWay() {
        Switch last = list.isEmpty() ? null : list.get(list.size() - 1);
        return last == null || last.end() != null ? null : last;
    }

    /**
     * Adds a switch that begins, or whose preparation begins. A switch that was under way is dropped without an end: the new switch
     * has hooks of its own.
     */
    Switches with(Switch next) {
        List<Switch> kept = new ArrayList<>(list);
        kept.removeIf(one -> one.end() == null);
        kept.add(next);
        return new Switches(kept.subList(Math.max(0, kept.size() - LIMIT), kept.size()), outage);
    }

    /** Begins the prepared switch, or the given switch if none was prepared. */
    Switches begun(Switch unprepared) {
        Switch open = underWay();
        boolean prepared = open != null && open.planned() && !open.begun() && unprepared.planned();
        return with(open != null && prepared ? open.begun(unprepared.hookAfter()) : unprepared);
    }

    Switches withOutage(@Nullable WriteOutage other) {
        return new Switches(list, other);
    }

    Switches chosen(String candidate) {
        return changed(one -> one.end() == null ? one.to(candidate) : one);
    }

    /** Ends the switch that is under way. The switch is kept for as long as a hook may have to be run for it. */
    Switches ended(End end) {
        if (underWay() == null) {
            return this;
        }
        List<Switch> kept = new ArrayList<>(
                changed(one -> one.end() == null ? one.ended(end) : one).list());
        // The hook before a preparation may end after it, and what it did may have to be undone.
        kept.removeIf(one -> !one.hookAfter() && (one.begun() || end.completed()));
        return new Switches(kept, outage);
    }

    /**
     * Records that a hook has been run.
     *
     * @param index the index of the log entry that made the hook due
     */
    Switches hookRan(long index) {
        List<Switch> left = new ArrayList<>(list);
        left.removeIf(one -> one.end() != null && one.end().index() == index);
        return new Switches(left, outage)
                .changed(one -> one.index() == index && !one.begun() ? one.withHookAfter() : one);
    }

    private Switches changed(UnaryOperator<Switch> change) {
        return new Switches(list.stream().map(change).toList(), outage);
    }
}
