package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Standing;

/**
 * Limits how often each member may come back to its group. A member that comes and goes endlessly is no help, and each return is an
 * entry in every master's log. The holder of one agent's key could thus fill the masters' disks. So a member may return some 30
 * times at once, and then every 20 s. Confined to the arbiter's thread.
 */
final class Returns {
    private static final long EACH_NANOS = 20_000_000_000L;

    /** The burst allowance. It is more than a host under repair needs, or a test that kills a primary every few seconds. */
    private static final long AT_ONCE_NANOS = 30 * EACH_NANOS;

    /** The time from which each member may come back again; mostly long ago. */
    private final TreeMap<String, Long> againNanos = new TreeMap<>();

    /** The time from which the addresses of each cluster's nodes may change again. */
    private final TreeMap<String, Long> movesNanos = new TreeMap<>();

    /** Counts returns and address changes after the log has advanced. */
    void compared(Group was, Group group, long nowNanos) {
        againNanos.keySet().retainAll(group.members().keySet());
        movesNanos.keySet().retainAll(group.members().keySet());
        group.names().serving().hosts().forEach((name, hosts) -> {
            if (!hosts.equals(was.names().serving().hosts().get(name))) {
                count(movesNanos, name, nowNanos);
            }
        });
        group.members().forEach((name, member) -> {
            Member before = was.members().get(name);
            if (before != null && returns(before, member)) {
                count(againNanos, name, nowNanos);
            }
        });
    }

    private static void count(TreeMap<String, Long> fromNanos, String member, long nowNanos) {
        fromNanos.merge(
                member, nowNanos + EACH_NANOS - AT_ONCE_NANOS, (last, first) -> Math.max(last + EACH_NANOS, first));
    }

    /** Whether the log may take other addresses of this member's nodes now. */
    boolean mayMove(String member, long nowNanos) {
        return movesNanos.getOrDefault(member, nowNanos) - nowNanos <= 0;
    }

    /** True if this change counts as a return. For a member that takes a copy first, the start of the copy is its return. */
    private static boolean returns(Member before, Member now) {
        boolean copied = before.donor() != null;
        return (before.standing() == Standing.AWAY && now.standing() != Standing.AWAY && !copied)
                || (!before.electable() && now.electable())
                || (!copied && now.donor() != null);
    }

    /** The time from which each member may come back; a member that never came back is missing. Follows the log. */
    SortedMap<String, Long> againNanos() {
        return Collections.unmodifiableSortedMap(againNanos);
    }
}
