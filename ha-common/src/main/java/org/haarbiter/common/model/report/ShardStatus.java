package org.haarbiter.common.model.report;

import java.util.List;

/**
 * A Redis Cluster node's view of itself and of its cluster.
 *
 * @param cluster the lowest node ID of the cluster, which is the same in all its shards
 * @param primaries the number of primaries that serve slots. An election needs the votes of more than half of them
 * @param configEpoch the node's configuration epoch. If two nodes claim the same slots, the higher epoch wins
 * @param servesSlots true if the node considers itself a primary, and has slots
 * @param openSlots the slots that the node is importing or migrating
 * @param primary the shard's primary, which may be this node
 * @param persistent true if the node has an append-only file. Otherwise it restarts empty or with old data
 */
public record ShardStatus(
        String cluster,
        int primaries,
        long configEpoch,
        boolean servesSlots,
        OpenSlots openSlots,
        Primary primary,
        boolean persistent) {

    /** Redis Cluster abandons a requested election after this time. It is not configurable. */
    public static final long ELECTION_TIMEOUT_MILLIS = 5_000;

    /**
     * A node's part in a resharding. Its replicas do not know it.
     *
     * @param peers the IDs of the nodes from which it imports a slot, or to which it migrates one; at most
     *     {@link #MAX_PEERS}
     * @param ruledOut true if the node has stopped responding, and is proved to have taken part in no resharding then.
     *     Otherwise one may have begun after its last response
     */
    public record OpenSlots(List<String> peers, boolean ruledOut) {
        public static final int MAX_PEERS = 32;
        public static final OpenSlots NONE = new OpenSlots(List.of(), false);

        public OpenSlots {
            peers = List.copyOf(peers);
        }
    }

    /**
     * A node's view of its shard's primary.
     *
     * @param id the primary's node ID
     * @param failed true if a majority of the primaries has found it unreachable. Redis Cluster alone would now replace
     *     it
     * @param nodeTimeoutMillis the reporting node's {@code cluster-node-timeout}
     */
    public record Primary(String id, boolean failed, long nodeTimeoutMillis) {}

    /** True if the node is importing or migrating a slot. */
    public boolean migrating() {
        return !openSlots.peers().isEmpty();
    }

    /** A copy with these open slots. */
    public ShardStatus withOpenSlots(OpenSlots slots) {
        return new ShardStatus(cluster, primaries, configEpoch, servesSlots, slots, primary, persistent);
    }
}
