package org.haarbiter.dns.server;

import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One name of a zone, possibly an empty non-terminal. Each object that a query dereferences may be a cache miss, so the
 * data it needs is inlined in as few objects as possible. Immutable.
 */
final class ZoneNode {

    private static final EncodedSet[] NONE = new EncodedSet[0];

    /** The absolute name, in lower case. */
    final byte[] name;

    final int hash;
    /** The first record set; most names have only one. Null if the name itself has no records. */
    final @Nullable EncodedSet firstSet;

    final EncodedSet[] otherSets;
    /** The number of descendant names that have records. */
    final int descendants;
    /** True for the {@code _ha-state} name, whose answer is generated for each query. */
    final boolean stateName;
    /** The next node in the same bucket of the table. */
    final @Nullable ZoneNode next;

    private ZoneNode(
            byte[] name,
            int hash,
            @Nullable EncodedSet firstSet,
            EncodedSet[] otherSets,
            int descendants,
            boolean stateName,
            @Nullable ZoneNode next) {
        this.name = name;
        this.hash = hash;
        this.firstSet = firstSet;
        this.otherSets = otherSets;
        this.descendants = descendants;
        this.stateName = stateName;
        this.next = next;
    }

    static ZoneNode of(byte[] name, List<EncodedSet> sets, int descendants) {
        return new ZoneNode(
                name,
                WireName.hash(name),
                sets.isEmpty() ? null : sets.get(0),
                sets.size() < 2 ? NONE : sets.subList(1, sets.size()).toArray(NONE),
                descendants,
                false,
                null);
    }

    static ZoneNode ofState(byte[] name) {
        return new ZoneNode(name, WireName.hash(name), null, NONE, 0, true, null);
    }

    ZoneNode withDescendants(int count) {
        return new ZoneNode(name, hash, firstSet, otherSets, count, stateName, next);
    }

    ZoneNode withNext(@Nullable ZoneNode newNext) {
        return new ZoneNode(name, hash, firstSet, otherSets, descendants, stateName, newNext);
    }

    boolean hasData() {
        return stateName || firstSet != null;
    }

    boolean nameEquals(byte[] other, int from, int to) {
        return Arrays.equals(name, 0, name.length, other, from, to);
    }
}
