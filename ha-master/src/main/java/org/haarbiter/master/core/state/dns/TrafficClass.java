package org.haarbiter.master.core.state.dns;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A class of a group's clients with its own DNS name, in addition to the group's write and read names, and a rule for
 * which members the name resolves to. Immutable.
 *
 * @param target which members the name resolves to
 * @param pinnedMembers with {@link Target#MEMBERS}, the members; empty otherwise
 * @param fallback with {@link Target#MEMBERS}, what the name resolves to while none of them is healthy;
 *     {@link Fallback#NONE} otherwise
 */
public record TrafficClass(Target target, SortedSet<String> pinnedMembers, Fallback fallback) {

    /** The maximum number of classes in a group, including removed classes that still have DNS records. */
    public static final int MAX_PER_GROUP = 16;

    /**
     * Marks a removed class, whose name must not exist. The class is deleted once its records are gone from every DNS
     * server.
     */
    public static final TrafficClass REMOVED = new TrafficClass(Target.NONE, new TreeSet<>(), Fallback.NONE);

    /** Which members a name resolves to. */
    public enum Target {
        /** The primary. */
        PRIMARY,
        /** The healthy replicas to which no class is pinned; the primary if there are none. */
        REPLICAS,
        /** The pinned members. No other name resolves to them. */
        MEMBERS,
        /** No member: the name must not exist. */
        NONE
    }

    /** What a pinned name resolves to while none of its members is healthy. */
    public enum Fallback {
        /** The name stays on its members, so its clients wait and do not affect other clients. */
        NONE,
        /** The healthy replicas to which no class is pinned. If there are none, the name stays on its members. */
        REPLICAS,
        /** The healthy replicas to which no class is pinned. If there are none, the primary. */
        ANY
    }

    /** Copies the members. Rejects an invalid rule. */
    public TrafficClass {
        pinnedMembers = Collections.unmodifiableSortedSet(new TreeSet<>(pinnedMembers));
        String problem = problem(target, pinnedMembers, fallback);
        if (problem != null) {
            throw new IllegalArgumentException(problem);
        }
    }

    /** The reason why this rule is invalid; null if it is valid. */
    public static @Nullable String problem(Target target, SortedSet<String> pinnedMembers, Fallback fallback) {
        if (target == Target.MEMBERS) {
            return pinnedMembers.isEmpty() ? "a pinned traffic class needs at least one member" : null;
        }
        return pinnedMembers.isEmpty() && fallback == Fallback.NONE
                ? null
                : "only a pinned traffic class can have members or a fallback";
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
                            case NONE -> ", no fallback";
                            case REPLICAS -> ", falls back to replicas";
                            case ANY -> ", falls back to replicas, then to the primary";
                        };
        };
    }
}
