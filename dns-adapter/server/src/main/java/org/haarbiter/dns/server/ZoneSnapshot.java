package org.haarbiter.dns.server;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A zone at one serial, encoded for answering as a hash table of its names. The next snapshot shares all buckets except
 * those of changed names. Immutable.
 */
final class ZoneSnapshot {

    final ZoneContents contents;
    final byte[] origin;
    final int originHash;
    /** The SOA record for negative answers; its TTL is the negative caching TTL (RFC 2308 5). */
    final EncodedAnswer negativeSoa;

    private final @Nullable ZoneNode[] buckets;
    private final int size;

    private ZoneSnapshot(ZoneContents contents, byte[] origin, @Nullable ZoneNode[] buckets, int size) {
        this.contents = contents;
        this.origin = origin;
        this.originHash = WireName.hash(origin);
        this.buckets = buckets;
        this.size = size;
        StartOfAuthority authority = contents.authority();
        this.negativeSoa = new EncodedAnswer(
                WireFormat.TYPE_SOA,
                Math.min(authority.ttlSeconds(), authority.minimumSeconds()),
                List.of(encodeSoa(contents)),
                null);
    }

    /**
     * Encodes the contents.
     *
     * @param previous the previous snapshot of the same zone, whose unchanged names are reused
     */
    static ZoneSnapshot of(ZoneContents contents, RegionNames regions, @Nullable ZoneSnapshot previous) {
        int names = contents.names().size();
        if (previous == null
                || !previous.contents.origin().equals(contents.origin())
                || names > 2 * previous.buckets.length) {
            return new TableBuilder(contents, regions, new @Nullable ZoneNode[capacity(names)], 0).buildFull();
        }
        return new TableBuilder(contents, regions, previous.buckets.clone(), previous.size)
                .buildIncremental(previous.contents);
    }

    /** The node with exactly this name, or null. The name must be in lower case and hashed by {@link WireName}. */
    @Nullable
    ZoneNode find(byte[] bytes, int from, int to, int hash) {
        for (ZoneNode node = buckets[index(hash)]; node != null; node = node.next) {
            if (node.hash == hash && node.nameEquals(bytes, from, to)) {
                return node;
            }
        }
        return null;
    }

    /** The wildcard node directly below this name, or null. */
    @Nullable
    ZoneNode wildcard(byte[] bytes, int from, int to, int hash) {
        int wildcardHash = WireName.wildcardHash(hash);
        for (ZoneNode node = buckets[index(wildcardHash)]; node != null; node = node.next) {
            byte[] name = node.name;
            if (node.hash == wildcardHash
                    && name.length == 2 + to - from
                    && name[0] == 1
                    && name[1] == '*'
                    && Arrays.equals(name, 2, name.length, bytes, from, to)) {
                return node;
            }
        }
        return null;
    }

    /** The number of names, including empty non-terminals. */
    int size() {
        return size;
    }

    private int index(int hash) {
        return index(hash, buckets.length);
    }

    private static int index(int hash, int length) {
        int mixed = hash * 0x9e37_79b9;
        return (mixed ^ (mixed >>> 15)) & (length - 1);
    }

    private static int capacity(int names) {
        return Math.max(64, Integer.highestOneBit(Math.max(1, names)) * 2);
    }

    static byte[] encodeSoa(ZoneContents contents) {
        StartOfAuthority authority = contents.authority();
        byte[] primary = WireName.of(WireName.absolute(authority.primary(), contents.origin()));
        byte[] mailbox = WireName.of(WireName.absolute(authority.mailbox(), contents.origin()));
        return ByteBuffer.allocate(primary.length + mailbox.length + 20)
                .put(primary)
                .put(mailbox)
                .putInt((int) contents.serial())
                .putInt(authority.refreshSeconds())
                .putInt(authority.retrySeconds())
                .putInt(authority.expireSeconds())
                .putInt(authority.minimumSeconds())
                .array();
    }

    /** Builds the hash table. */
    private static final class TableBuilder {
        private final ZoneContents contents;
        private final RegionNames regions;
        private final byte[] origin;
        private final @Nullable ZoneNode[] buckets;
        private int size;

        TableBuilder(ZoneContents contents, RegionNames regions, @Nullable ZoneNode[] buckets, int size) {
            this.contents = contents;
            this.regions = regions;
            this.origin = WireName.of(contents.origin());
            this.buckets = buckets;
            this.size = size;
        }

        ZoneSnapshot buildFull() {
            store(ZoneNode.of(origin, apex(), 0));
            byte[] state = WireName.of(WireName.absolute(ZoneContents.STATE_NAME, contents.origin()));
            store(ZoneNode.ofState(state));
            updateAncestors(state, 1);
            for (String name : contents.names().keySet()) {
                put(name);
            }
            return build();
        }

        ZoneSnapshot buildIncremental(ZoneContents from) {
            ZoneNode old = node(origin);
            store(ZoneNode.of(origin, apex(), old == null ? 0 : old.descendants));
            for (String name : contents.changedFrom(from)) {
                put(name);
            }
            return build();
        }

        private ZoneSnapshot build() {
            return new ZoneSnapshot(contents, origin, buckets, size);
        }

        private List<EncodedSet> apex() {
            int ttlSeconds = contents.authority().ttlSeconds();
            List<byte[]> servers = new ArrayList<>();
            for (String server : contents.nameServers()) {
                servers.add(WireName.of(WireName.absolute(server, contents.origin())));
            }
            List<EncodedSet> sets = encodeSets("@");
            sets.add(apexSet(WireFormat.TYPE_SOA, ttlSeconds, List.of(encodeSoa(contents))));
            sets.add(apexSet(WireFormat.TYPE_NS, ttlSeconds, servers));
            return sets;
        }

        private static EncodedSet apexSet(int type, int ttlSeconds, List<byte[]> data) {
            return new EncodedSet(
                    type, new EncodedAnswer(type, ttlSeconds, data, null), new @Nullable EncodedAnswer[0]);
        }

        private List<EncodedSet> encodeSets(String name) {
            List<EncodedSet> sets = new ArrayList<>();
            for (RecordSet set : contents.sets(name)) {
                sets.add(EncodedSet.of(set, contents.origin(), regions));
            }
            return sets;
        }

        /** Updates the name's node to match the contents. */
        private void put(String name) {
            if (name.equals("@")) {
                return; // always encoded with the apex
            }
            byte[] wire = WireName.of(WireName.absolute(name, contents.origin()));
            ZoneNode old = node(wire);
            boolean hadData = old != null && old.hasData();
            int descendants = old == null ? 0 : old.descendants;
            List<EncodedSet> sets = encodeSets(name);
            if (sets.isEmpty() && descendants == 0) {
                drop(wire);
            } else {
                store(ZoneNode.of(wire, sets, descendants));
            }
            if (hadData == sets.isEmpty()) {
                updateAncestors(wire, hadData ? -1 : 1);
            }
        }

        /**
         * Adjusts the descendant count of all ancestors by {@code delta}, creating and dropping empty non-terminals as
         * needed.
         */
        private void updateAncestors(byte[] wire, int delta) {
            for (int offset = 1 + wire[0]; wire.length - offset >= origin.length; offset += 1 + wire[offset]) {
                byte[] ancestor = Arrays.copyOfRange(wire, offset, wire.length);
                ZoneNode node = node(ancestor);
                ZoneNode updated = node == null
                        ? ZoneNode.of(ancestor, List.of(), delta)
                        : node.withDescendants(node.descendants + delta);
                if (updated.descendants == 0 && !updated.hasData() && ancestor.length > origin.length) {
                    drop(ancestor);
                } else {
                    store(updated);
                }
            }
        }

        private int index(int hash) {
            return ZoneSnapshot.index(hash, buckets.length);
        }

        private @Nullable ZoneNode node(byte[] wire) {
            int hash = WireName.hash(wire);
            for (ZoneNode node = buckets[index(hash)]; node != null; node = node.next) {
                if (node.hash == hash && node.nameEquals(wire, 0, wire.length)) {
                    return node;
                }
            }
            return null;
        }

        private void store(ZoneNode stored) {
            size += unlink(stored.name, stored.hash) ? 0 : 1;
            int index = index(stored.hash);
            buckets[index] = stored.withNext(buckets[index]);
        }

        private void drop(byte[] wire) {
            size -= unlink(wire, WireName.hash(wire)) ? 1 : 0;
        }

        /**
         * Removes a name from its bucket. Copies the remaining nodes, because they are shared with the previous
         * snapshot.
         */
        private boolean unlink(byte[] wire, int hash) {
            int index = index(hash);
            ZoneNode remaining = null;
            boolean found = false;
            for (ZoneNode node = buckets[index]; node != null; node = node.next) {
                if (node.hash == hash && node.nameEquals(wire, 0, wire.length)) {
                    found = true;
                } else {
                    remaining = node.withNext(remaining);
                }
            }
            buckets[index] = remaining;
            return found;
        }
    }
}
