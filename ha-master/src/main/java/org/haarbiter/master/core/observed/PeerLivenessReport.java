package org.haarbiter.master.core.observed;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Another master's statement about the members that the leader doesn't hear.
 *
 * @param queried the members that the master was asked about and can testify on. A master that began to listen a moment ago can
 *     testify only on members that it hears
 * @param reachable the asked members that the master hears
 * @param reachableCount how many members of adopted groups the master hears in all
 */
public record PeerLivenessReport(SortedSet<MemberName> queried, SortedSet<MemberName> reachable, int reachableCount) {

    /** Copies the sets. */
    public PeerLivenessReport {
        queried = Collections.unmodifiableSortedSet(new TreeSet<>(queried));
        reachable = Collections.unmodifiableSortedSet(new TreeSet<>(reachable));
    }

    /** A member of a group, in the order of groups. */
    public record MemberName(String group, String member) implements Comparable<MemberName> {
        @Override
        public int compareTo(MemberName other) {
            int byGroup = group.compareTo(other.group);
            return byGroup != 0 ? byGroup : member.compareTo(other.member);
        }
    }
}
