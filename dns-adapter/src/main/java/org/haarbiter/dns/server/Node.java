package org.haarbiter.dns.server;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One name of a zone, or a name that exists only because others are below it. A query visits objects all over the memory, and each
 * may be slow to fetch. So its path has few objects, which keep the needed data in fields of their own. Immutable; any thread.
 */
final class Node {

    private static final EncodedSet[] NONE = new EncodedSet[0];

    /** The absolute name, in lower case. */
    final byte[] name;

    final int hash;
    /** The first record set; most names have only one. Null if the name itself has no records. */
    final @Nullable EncodedSet first;

    final EncodedSet[] others;
    /** How many names with records stand below this one. */
    final int below;
    /** True for the state name, whose answer is generated for each query. */
    final boolean state;
    /** The next node in the same bucket of the table. */
    final @Nullable Node next;

    private Node(
            byte[] name,
            int hash,
            @Nullable EncodedSet first,
            EncodedSet[] others,
            int below,
            boolean state,
            @Nullable Node next) {
        this.name = name;
        this.hash = hash;
        this.first = first;
        this.others = others;
        this.below = below;
        this.state = state;
        this.next = next;
    }

    static Node of(byte[] name, List<EncodedSet> sets, int below) {
        return new Node(
                name,
                WireName.hash(name),
                sets.isEmpty() ? null : sets.get(0),
                sets.size() < 2 ? NONE : sets.subList(1, sets.size()).toArray(NONE),
                below,
                false,
                null);
    }

    static Node ofState(byte[] name) {
        return new Node(name, WireName.hash(name), null, NONE, 0, true, null);
    }

    Node withBelow(int newBelow) {
        return new Node(name, hash, first, others, newBelow, state, next);
    }

    Node withNext(@Nullable Node newNext) {
        return new Node(name, hash, first, others, below, state, newNext);
    }

    boolean hasData() {
        return state || first != null;
    }

    boolean is(byte[] other, int from, int to) {
        return Arrays.equals(name, 0, name.length, other, from, to);
    }
}
