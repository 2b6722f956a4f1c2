package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;

/**
 * Rate-limits how often each member may rejoin its group. A flapping member is of no use, and each rejoin is an entry
 * in every master's log, so an attacker with one agent's key could fill the masters' disks. A member may rejoin about
 * 30 times in a burst, then once every 20 s. Confined to the arbiter's thread.
 */
final class RejoinBackoff {
    private static final long INTERVAL_NANOS = 20_000_000_000L;

    /**
     * The burst allowance. It is more than a host under repair needs, or a test that kills a primary every few seconds.
     */
    private static final long BURST_NANOS = 30 * INTERVAL_NANOS;

    /** The earliest time at which each member may rejoin; usually in the past. */
    private final TreeMap<String, Long> nextRejoinNanos = new TreeMap<>();

    /** The earliest time at which the node addresses of each clustered member may change again. */
    private final TreeMap<String, Long> nextMoveNanos = new TreeMap<>();

    /** Counts rejoins and address changes after log entries were applied. */
    void trackChanges(Group previous, Group group, long nowNanos) {
        nextRejoinNanos.keySet().retainAll(group.members().keySet());
        nextMoveNanos.keySet().retainAll(group.members().keySet());
        group.dns().serving().hosts().forEach((name, hosts) -> {
            if (!hosts.equals(previous.dns().serving().hosts().get(name))) {
                charge(nextMoveNanos, name, nowNanos);
            }
        });
        if (!previous.primary().equals(group.primary())) {
            // The rejoin of a replaced primary is free, or repeated pauses would keep members out when a real failure
            // needs them.
            nextRejoinNanos.computeIfPresent(previous.primary(), (name, nanos) -> nanos - INTERVAL_NANOS);
        }
        group.members().forEach((name, member) -> {
            Member before = previous.members().get(name);
            if (before != null && isRejoin(before, member)) {
                charge(nextRejoinNanos, name, nowNanos);
            }
        });
    }

    private static void charge(TreeMap<String, Long> allowedFromNanos, String member, long nowNanos) {
        allowedFromNanos.merge(
                member,
                nowNanos + INTERVAL_NANOS - BURST_NANOS,
                // A replica that commits need joins the sync set despite its backoff, which must not add up.
                (last, first) -> Math.max(Math.min(last, nowNanos) + INTERVAL_NANOS, first));
    }

    /** Whether a change of this member's node addresses may be logged now. */
    boolean mayMove(String member, long nowNanos) {
        return nextMoveNanos.getOrDefault(member, nowNanos) - nowNanos <= 0;
    }

    /** True if this change counts as a rejoin. For a member that is rebuilt first, the start of the rebuild counts. */
    private static boolean isRejoin(Member before, Member after) {
        boolean wasRebuilding = before.donor() != null;
        return (before.status() == MembershipStatus.OUT_OF_SYNC
                        && after.status() != MembershipStatus.OUT_OF_SYNC
                        && !wasRebuilding)
                || (!before.electable() && after.electable())
                || (before.status() == MembershipStatus.IN_SYNC
                        && before.ackRole() != after.ackRole()
                        && after.ackRole() == AckRole.SYNC)
                || (before.ackRole() == AckRole.ASYNC && after.ackRole() == AckRole.LEAVING)
                || (!wasRebuilding && after.donor() != null);
    }

    /** The earliest time at which each member may rejoin; no entry for a member that never rejoined. A live view. */
    SortedMap<String, Long> nextRejoinNanos() {
        return Collections.unmodifiableSortedMap(nextRejoinNanos);
    }
}
