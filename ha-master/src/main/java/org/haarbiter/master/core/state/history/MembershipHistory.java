package org.haarbiter.master.core.state.history;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The members that operators have accepted into a group, or removed from it. Immutable.
 *
 * @param accepted the names that an admin has accepted, and that have not joined yet
 * @param removed the removed members. One that returns is fenced and sealed before it joins, like an out-of-sync member
 */
public record MembershipHistory(SortedSet<String> accepted, SortedSet<String> removed) {
    /** The history of a group from which no member was removed. */
    public static final MembershipHistory NONE = new MembershipHistory(new TreeSet<>(), new TreeSet<>());

    public MembershipHistory {
        accepted = Collections.unmodifiableSortedSet(new TreeSet<>(accepted));
        removed = Collections.unmodifiableSortedSet(new TreeSet<>(removed));
    }

    public MembershipHistory withAccepted(String member) {
        return new MembershipHistory(plus(accepted, member), removed);
    }

    public MembershipHistory withJoined(String member) {
        return new MembershipHistory(minus(accepted, member), minus(removed, member));
    }

    public MembershipHistory withRemoved(String member) {
        return new MembershipHistory(accepted, plus(removed, member));
    }

    private static SortedSet<String> plus(SortedSet<String> names, String name) {
        TreeSet<String> changed = new TreeSet<>(names);
        changed.add(name);
        return changed;
    }

    private static SortedSet<String> minus(SortedSet<String> names, String name) {
        TreeSet<String> changed = new TreeSet<>(names);
        changed.remove(name);
        return changed;
    }
}
