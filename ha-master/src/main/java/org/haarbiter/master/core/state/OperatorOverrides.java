package org.haarbiter.master.core.state;

import java.time.Instant;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The operator commands on a group that are still in effect or pending. Immutable.
 *
 * @param fenced the members that are out of service, each with the details of the command
 * @param switchover the scheduled switchover; null for none
 * @param acksSuspended true while commits wait for no replica, because an adoption or a release restarts the only sync
 *     replica or is about to stop managing the group
 */
public record OperatorOverrides(
        SortedMap<String, Fenced> fenced, @Nullable Scheduled switchover, boolean acksSuspended) {
    /** No overrides. */
    public static final OperatorOverrides NONE = new OperatorOverrides(new TreeMap<>(), null, false);

    public OperatorOverrides {
        fenced = Collections.unmodifiableSortedMap(new TreeMap<>(fenced));
    }

    /** Who took a member out of service, why, and when by the leader's wall clock. */
    public record Fenced(String actor, String reason, long timestampMillis) {
        public String describe() {
            return "taken out of service by " + actor + ": " + reason;
        }
    }

    /**
     * A scheduled switchover.
     *
     * @param target the member to promote; null for the best candidate
     * @param atMillis the scheduled time, by the wall clock of the leader at that time
     */
    public record Scheduled(@Nullable String target, long atMillis, String actor, String reason) {
        /**
         * How late a scheduled switchover may still start. After that it is cancelled, because operators no longer
         * expect it.
         */
        public static final long GRACE_MILLIS = 600_000;

        /** The maximum time by which a switchover can be scheduled ahead. */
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
        return new OperatorOverrides(changed, switchover, acksSuspended);
    }

    OperatorOverrides withSwitchover(@Nullable Scheduled scheduled) {
        return new OperatorOverrides(fenced, scheduled, acksSuspended);
    }

    OperatorOverrides withAcksSuspended(boolean suspended) {
        return new OperatorOverrides(fenced, switchover, suspended);
    }
}
