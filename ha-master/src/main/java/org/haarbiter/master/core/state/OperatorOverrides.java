package org.haarbiter.master.core.state;

import java.time.Instant;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The operators' orders for a group's members that still stand, or are yet to be carried out. Immutable.
 *
 * @param fenced the members that are out of service, each with its order
 * @param switchover the scheduled planned switch; null for none
 */
public record OperatorOverrides(
        SortedMap<String, Fenced> fenced, @Nullable Scheduled switchover) {
    /** No orders. */
    public static final OperatorOverrides NONE = new OperatorOverrides(new TreeMap<>(), null);

    /** Copies the members. */
    public OperatorOverrides {
        fenced = Collections.unmodifiableSortedMap(new TreeMap<>(fenced));
    }

    /** An order that takes a member out of service: who gave it, why, and when by the leader's wall clock. */
    public record Fenced(String actor, String reason, long timestampMillis) {
        public String describe() {
            return "taken out of service by " + actor + ": " + reason;
        }
    }

    /**
     * A planned switch that is scheduled for later.
     *
     * @param target the member that is to take over; null for the best candidate
     * @param atMillis the time of the switch, by the wall clock of the master that leads then
     */
    public record Scheduled(@Nullable String target, long atMillis, String actor, String reason) {
        /** How long after its time a scheduled switch may still be made. Then it is given up, since nobody expects it any more. */
        public static final long GRACE_MILLIS = 600_000;

        /** How far ahead a switch may be scheduled at most. */
        public static final long MAX_AHEAD_MILLIS = 366 * 86_400_000L;

        public String describe() {
            return "switchover" + (target == null ? "" : " to " + target) + " at " + Instant.ofEpochMilli(atMillis);
        }
    }

    OperatorOverrides withFenced(String member, @Nullable Fenced fence) {
        TreeMap<String, Fenced> changed = new TreeMap<>(fenced);
        changed.remove(member);
        if (fence != null) {
            changed.put(member, fence);
        }
        return new OperatorOverrides(changed, switchover);
    }

    OperatorOverrides withSwitchover(@Nullable Scheduled scheduled) {
        return new OperatorOverrides(fenced, scheduled);
    }
}
