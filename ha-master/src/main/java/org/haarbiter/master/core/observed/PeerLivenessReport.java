package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Another master's liveness report on the members that the leader cannot reach.
 *
 * @param queried the queried members that the report covers. A master that has only just started listening covers only
 *     the members that it reaches
 * @param reachable the queried members that the master reaches
 * @param lostPrimaries the queried primaries that timed out while the master received every replica's heartbeats
 *     without a gap
 * @param reachableCount the total number of members of adopted groups that the master reaches
 */
public record PeerLivenessReport(
        SortedSet<MemberName> queried,
        SortedSet<MemberName> reachable,
        SortedSet<MemberName> lostPrimaries,
        int reachableCount) {

    public PeerLivenessReport {
        queried = Collections.unmodifiableSortedSet(new TreeSet<>(queried));
        reachable = Collections.unmodifiableSortedSet(new TreeSet<>(reachable));
        lostPrimaries = Collections.unmodifiableSortedSet(new TreeSet<>(lostPrimaries));
    }

    /** A member of a group. Ordered by group, then by member. */
    public record MemberName(String group, String member) implements Comparable<MemberName> {
        @Override
        public int compareTo(MemberName other) {
            int byGroup = group.compareTo(other.group);
            return byGroup != 0 ? byGroup : member.compareTo(other.member);
        }
    }
}
