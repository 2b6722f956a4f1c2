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
public record Orders(
        SortedMap<String, Fenced> fenced, @Nullable Scheduled switchover) {
    /** No orders. */
    public static final Orders NONE = new Orders(new TreeMap<>(), null);

    /** Copies the members. */
    public Orders {
        fenced = Collections.unmodifiableSortedMap(new TreeMap<>(fenced));
    }

    /** An order that takes a member out of service: who gave it, why, and when by the leader's wall clock. */
    public record Fenced(String by, String reason, long wallMillis) {
        public String words() {
            return "taken out of service by " + by + ": " + reason;
        }
    }

    /**
     * A planned switch that is scheduled for later.
     *
     * @param to the member that is to take over; null for the best candidate
     * @param atWallMillis the time of the switch, by the wall clock of the master that leads then
     */
    public record Scheduled(@Nullable String to, long atWallMillis, String by, String reason) {
        /** How long after its time a scheduled switch may still be made. Then it is given up, since nobody expects it any more. */
        public static final long PATIENCE_MILLIS = 600_000;

        /** How far ahead a switch may be scheduled at most. */
        public static final long FURTHEST_MILLIS = 366 * 86_400_000L;

        public String words() {
            return "switchover" + (to == null ? "" : " to " + to) + " at " + Instant.ofEpochMilli(atWallMillis);
        }
    }

    Orders withFenced(String member, @Nullable Fenced order) {
        TreeMap<String, Fenced> changed = new TreeMap<>(fenced);
        changed.remove(member);
        if (order != null) {
            changed.put(member, order);
        }
        return new Orders(changed, switchover);
    }

    Orders withSwitchover(@Nullable Scheduled scheduled) {
        return new Orders(fenced, scheduled);
    }
}
