package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;

/**
 * Limits how often each member may come back to its group. A member that comes and goes endlessly is no help, and each return is an
 * entry in every master's log. The holder of one agent's key could thus fill the masters' disks. So a member may return some 30
 * times at once, and then every 20 s. Confined to the arbiter's thread.
 */
final class RejoinBackoff {
    private static final long INTERVAL_NANOS = 20_000_000_000L;

    /** The burst allowance. It is more than a host under repair needs, or a test that kills a primary every few seconds. */
    private static final long BURST_NANOS = 30 * INTERVAL_NANOS;

    /** The time from which each member may come back again; mostly long ago. */
    private final TreeMap<String, Long> nextRejoinNanos = new TreeMap<>();

    /** The time from which the addresses of each cluster's nodes may change again. */
    private final TreeMap<String, Long> nextMoveNanos = new TreeMap<>();

    /** Counts returns and address changes after the log has advanced. */
    void trackChanges(Group previous, Group group, long nowNanos) {
        nextRejoinNanos.keySet().retainAll(group.members().keySet());
        nextMoveNanos.keySet().retainAll(group.members().keySet());
        group.dns().serving().hosts().forEach((name, hosts) -> {
            if (!hosts.equals(previous.dns().serving().hosts().get(name))) {
                charge(nextMoveNanos, name, nowNanos);
            }
        });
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
                (last, first) -> Math.max(last + INTERVAL_NANOS, first));
    }

    /** Whether the log may take other addresses of this member's nodes now. */
    boolean mayMove(String member, long nowNanos) {
        return nextMoveNanos.getOrDefault(member, nowNanos) - nowNanos <= 0;
    }

    /** True if this change counts as a return. For a member that takes a copy first, the start of the copy is its return. */
    private static boolean isRejoin(Member before, Member after) {
        boolean wasRebuilding = before.donor() != null;
        return (before.status() == MembershipStatus.OUT_OF_SYNC
                        && after.status() != MembershipStatus.OUT_OF_SYNC
                        && !wasRebuilding)
                || (!before.electable() && after.electable())
                || (!wasRebuilding && after.donor() != null);
    }

    /** The time from which each member may come back; a member that never came back is missing. Follows the log. */
    SortedMap<String, Long> nextRejoinNanos() {
        return Collections.unmodifiableSortedMap(nextRejoinNanos);
    }
}
