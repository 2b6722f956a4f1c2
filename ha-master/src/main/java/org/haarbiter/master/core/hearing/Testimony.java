package org.haarbiter.master.core.hearing;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Another master's statement about the members that the leader doesn't hear.
 *
 * @param asked the members that the master was asked about and can testify on. A master that began to listen a moment ago can
 *     testify only on members that it hears
 * @param heard the asked members that the master hears
 * @param hearing how many members of adopted groups the master hears in all
 */
public record Testimony(SortedSet<MemberName> asked, SortedSet<MemberName> heard, int hearing) {

    /** Copies the sets. */
    public Testimony {
        asked = Collections.unmodifiableSortedSet(new TreeSet<>(asked));
        heard = Collections.unmodifiableSortedSet(new TreeSet<>(heard));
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
