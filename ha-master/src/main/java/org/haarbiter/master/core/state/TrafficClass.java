package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Clients of a group that have a DNS name of their own, beside the group's write and read names, and a rule for which members it
 * leads to. Immutable.
 *
 * @param target which members the name leads to
 * @param pinnedMembers with {@link Target#MEMBERS}, the members; empty otherwise
 * @param fallback with {@link Target#MEMBERS}, where the name leads while none of them is well; {@link Fallback#NONE} otherwise
 */
public record TrafficClass(Target target, SortedSet<String> pinnedMembers, Fallback fallback) {

    /** The maximum number of classes in a group, including removed classes whose names are still in the DNS. */
    public static final int MAX_PER_GROUP = 16;

    /** Marks a removed class, whose name must not exist. The class is forgotten once no DNS server shows its name. */
    public static final TrafficClass REMOVED = new TrafficClass(Target.NONE, new TreeSet<>(), Fallback.NONE);

    /** Which members a name leads to. */
    public enum Target {
        /** The member that takes writes. */
        PRIMARY,
        /** The healthy replicas to which no class is pinned; the primary where there is none. */
        REPLICAS,
        /** The pinned members. No other name leads to them. */
        MEMBERS,
        /** No member: the name must not exist. */
        NONE
    }

    /** Where a pinned name leads while none of its members is well. */
    public enum Fallback {
        /** The name stays on its members: its clients wait, and hurt no other clients. */
        NONE,
        /** The name leads to the healthy replicas to which no class is pinned. If there is none, it stays on its members. */
        REPLICAS,
        /** The name leads to the healthy replicas to which no class is pinned. If there is none, it leads to the primary. */
        ANY
    }

    /** Copies the members. Refuses a rule without meaning. */
    public TrafficClass {
        pinnedMembers = Collections.unmodifiableSortedSet(new TreeSet<>(pinnedMembers));
        String problem = problem(target, pinnedMembers, fallback);
        if (problem != null) {
            throw new IllegalArgumentException(problem);
        }
    }

    /** Why a class can't have this rule; null where it can. */
    public static @Nullable String problem(Target target, SortedSet<String> pinnedMembers, Fallback fallback) {
        if (target == Target.MEMBERS) {
            return pinnedMembers.isEmpty() ? "a pinned name needs a member at least" : null;
        }
        return pinnedMembers.isEmpty() && fallback == Fallback.NONE
                ? null
                : "only a name that is pinned to members can name any, and fall back from them";
    }

    /** The rule as text for operators. */
    public String describe() {
        return switch (target) {
            case PRIMARY -> "follows the primary";
            case REPLICAS -> "follows the replicas";
            case NONE -> "removed";
            case MEMBERS ->
                "pinned to " + String.join(", ", pinnedMembers)
                        + switch (fallback) {
                            case NONE -> ", falls back to nobody";
                            case REPLICAS -> ", falls back to replicas";
                            case ANY -> ", falls back to replicas, then to the primary";
                        };
        };
    }
}
