package org.haarbiter.common.model;

/**
 * A Redis Cluster node's view of itself and of its cluster.
 *
 * @param cluster the lowest node ID of the cluster, which is the same in all its shards
 * @param primaries the number of primaries that serve slots. An election needs the votes of more than half of them
 * @param configEpoch the node's configuration epoch. If two nodes claim the same slots, the higher epoch wins
 * @param servesSlots true if the node considers itself a primary, and has slots
 * @param migrating true if the node is importing or migrating a slot
 * @param currentEpoch the highest epoch that the node knows. Its election would use the next one
 * @param automaticFailover true if some node of any shard may start an election that no agent has requested
 */
public record ShardStatus(
        String cluster,
        int primaries,
        long configEpoch,
        boolean servesSlots,
        boolean migrating,
        long currentEpoch,
        boolean automaticFailover) {

    /** Redis Cluster abandons a requested election after this time. It is not configurable. */
    public static final long ELECTION_TIMEOUT_MILLIS = 5_000;
}
