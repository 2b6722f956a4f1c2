package org.haarbiter.master.core;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Standing;

/**
 * How often each member has come back to its group. One that comes and goes without end is no help, and each time is an entry in the log of every
 * master: whoever has the key of one agent could fill their disks. So it may do that some 30 times at once, and then each 20 s. Confined to the
 * arbiter's thread.
 */
final class Returns {
    private static final long EACH_NANOS = 20_000_000_000L;

    /** More than a host that is being repaired needs, or a test that kills a primary every few seconds. */
    private static final long AT_ONCE_NANOS = 30 * EACH_NANOS;

    /** Mostly long ago. */
    private final TreeMap<String, Long> againNanos = new TreeMap<>();

    /** The same for changes of the addresses of a cluster's nodes. */
    private final TreeMap<String, Long> movesNanos = new TreeMap<>();

    /** The log went on. */
    void compared(Group was, Group group, long nowNanos) {
        againNanos.keySet().retainAll(group.members().keySet());
        movesNanos.keySet().retainAll(group.members().keySet());
        group.serving().hosts().forEach((name, hosts) -> {
            if (!hosts.equals(was.serving().hosts().get(name))) {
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

    /** Who takes a copy first comes back with that. */
    private static boolean returns(Member before, Member now) {
        boolean copied = before.donor() != null;
        return (before.standing() == Standing.AWAY && now.standing() != Standing.AWAY && !copied)
                || (!before.electable() && now.electable())
                || (!copied && now.donor() != null);
    }

    /** From when on each member may come back; of who never has, nothing. Follows the log. */
    SortedMap<String, Long> againNanos() {
        return Collections.unmodifiableSortedMap(againNanos);
    }
}
