package org.haarbiter.common.model.position;

import org.jspecify.annotations.Nullable;

/** How an engine's positions are formatted and compared. Rules depend on this, never on the engine name. */
public enum PositionKind {
    /** MySQL GTID sets: {@code uuid:1-5:7,uuid:tag:1-3}. */
    MYSQL_GTID,
    /** MariaDB GTIDs, the newest of each domain and server: {@code 0-1-100,0-2-130,5-2-7}. */
    MARIADB_GTID,
    /** Redis replication IDs and offsets: {@code ID:OFFSET,OLD-ID:OFFSET}. */
    REPLICATION_OFFSET,
    /** The applied offsets of a message stream's partitions: {@code orders-0:1234,orders-1:99}. */
    STREAM_OFFSETS,
    /** As {@link #REPLICATION_OFFSET}, in one shard of a Redis Cluster. */
    SHARD_OFFSET,
    /** As {@link #SHARD_OFFSET}, where nodes accept writes only under a lease and hold elections only on request. */
    LEASED_SHARD_OFFSET;

    /**
     * Whether the servers elect their primary themselves, as in Redis Cluster. The arbiter then records the outcome and can request an
     * election, but never repoints a server.
     */
    public boolean electsPrimary() {
        return this == SHARD_OFFSET || this == LEASED_SHARD_OFFSET;
    }

    /** Whether a server accepts writes only under a lease, and its agent fences it otherwise. */
    public boolean usesLeases() {
        return this != SHARD_OFFSET;
    }

    /**
     * The maximum number of acks that a commit can wait for. MariaDB semi-sync supports only one. 0 if the server never
     * waits for acks, as with Redis and Elasticsearch clusters.
     */
    public int maxRequiredAcks() {
        return switch (this) {
            case MYSQL_GTID -> 64;
            case MARIADB_GTID -> 1;
            case REPLICATION_OFFSET, STREAM_OFFSETS, SHARD_OFFSET, LEASED_SHARD_OFFSET -> 0;
        };
    }

    /**
     * Whether a primary can be made to reject writes while too few replicas are attached, as with Redis
     * {@code min-replicas-to-write}.
     */
    public boolean supportsMinReplicas() {
        return this == REPLICATION_OFFSET;
    }

    /**
     * Whether members consume writes from a message stream that outlives the primary, instead of replicating from each
     * other. A member that has applied the whole stream is missing nothing.
     */
    public boolean streamed() {
        return this == STREAM_OFFSETS;
    }

    /**
     * Whether a replica keeps its unapplied transactions when it is stopped or repointed, as in MySQL. A statement such
     * as {@code RESET REPLICA} still discards them.
     */
    public boolean keepsRelayLog() {
        return this == MYSQL_GTID;
    }

    /**
     * Whether a replica fetches the transactions that it once wrote itself and has lost, as after a restore. MySQL skips
     * everything with its own server ID. So does MariaDB, unless it sends acks (seen in 10.11), and its position then
     * hides the gap.
     */
    public boolean refetchesOwnWritesWithAcks() {
        return this == MARIADB_GTID;
    }

    /** Why groups of this kind cannot be lossless; null if they can. */
    public @Nullable String losslessUnsupportedReason() {
        return maxRequiredAcks() == 0 && !streamed()
                ? "the server acknowledges writes without waiting for replicas, so its group cannot be lossless (must be bounded"
                        + " or available)"
                : null;
    }

    /**
     * Describes what this number of required acks means for clients, as a sentence fragment.
     *
     * @param count 0 or more
     */
    public String describeAcks(int count) {
        if (maxRequiredAcks() > 0) {
            return "commits wait for " + count + (count == 1 ? " acknowledgement" : " acknowledgements");
        }
        return count == 0 || streamed()
                ? "writes need no replica"
                : "writes are rejected with fewer than " + count + (count == 1 ? " replica" : " replicas")
                        + " attached";
    }

    /** The unit that {@link Position#transactions} counts. */
    public String unit() {
        return switch (this) {
            case MYSQL_GTID, MARIADB_GTID -> "transactions";
            case REPLICATION_OFFSET, SHARD_OFFSET, LEASED_SHARD_OFFSET -> "bytes";
            case STREAM_OFFSETS -> "messages";
        };
    }

    /**
     * Whether a replica that shares no history with its source automatically discards its data in a full resync, as
     * Redis does. Its data must be saved first.
     */
    public boolean resyncsAutomatically() {
        return this == REPLICATION_OFFSET || electsPrimary();
    }

    /**
     * Parses a position in the engine's format; an empty string is the empty history.
     *
     * @throws IllegalArgumentException with the text and the expected format
     */
    public Position parse(String text) {
        return switch (this) {
            case MYSQL_GTID -> MysqlGtidSet.parse(text);
            case MARIADB_GTID -> MariadbGtidSet.parse(text);
            case REPLICATION_OFFSET, SHARD_OFFSET, LEASED_SHARD_OFFSET -> ReplicationOffset.parse(text);
            case STREAM_OFFSETS -> StreamOffsets.parse(text);
        };
    }

    /**
     * Whether positions identify transactions, as in MySQL and MariaDB. Such positions describe a server's data even
     * after a restart.
     */
    public boolean gtidBased() {
        return !resyncsAutomatically() && !streamed();
    }
}
