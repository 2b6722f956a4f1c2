package org.haarbiter.common.model.position;

import org.jspecify.annotations.Nullable;

/** How an engine replicates. Rules depend on these traits, never on the engine's name. No trait has a default. */
public enum ReplicationProtocol {
    /** MySQL with GTIDs. */
    MYSQL(ReplicationModel.SEMI_SYNC, PositionFormat.MYSQL_GTID, 64, true),
    /** MariaDB with GTIDs. Its semi-sync replication supports only one ack. */
    MARIADB(ReplicationModel.SEMI_SYNC, PositionFormat.MARIADB_GTID, 1, false),
    /** Redis or Valkey, without Redis Cluster. */
    REDIS(ReplicationModel.ASYNC, PositionFormat.REPLICATION_OFFSET, 0, false),
    /** Elasticsearch clusters that are fed from one stream. */
    STREAM(ReplicationModel.STREAM, PositionFormat.STREAM_OFFSETS, 0, false),
    /** One shard of a Redis Cluster. */
    REDIS_CLUSTER(ReplicationModel.SELF_ELECTING, PositionFormat.REPLICATION_OFFSET, 0, false);

    private final ReplicationModel model;
    private final PositionFormat format;
    private final int maxRequiredAcks;
    private final boolean keepsRelayLog;

    ReplicationProtocol(ReplicationModel model, PositionFormat format, int maxRequiredAcks, boolean keepsRelayLog) {
        this.model = model;
        this.format = format;
        this.maxRequiredAcks = maxRequiredAcks;
        this.keepsRelayLog = keepsRelayLog;
    }

    /** True for {@link ReplicationModel#SEMI_SYNC}, whose positions are GTIDs. */
    public boolean gtidBased() {
        return model == ReplicationModel.SEMI_SYNC;
    }

    /** True for {@link ReplicationModel#STREAM}. */
    public boolean streamed() {
        return model == ReplicationModel.STREAM;
    }

    /** True for {@link ReplicationModel#SELF_ELECTING}. */
    public boolean electsPrimary() {
        return model == ReplicationModel.SELF_ELECTING;
    }

    /**
     * Whether a replica discards its data in a full resync if it shares no history with its source. The data must be
     * saved first.
     */
    public boolean resyncsAutomatically() {
        return switch (model) {
            case ASYNC, SELF_ELECTING -> true;
            case SEMI_SYNC, STREAM -> false;
        };
    }

    /**
     * Whether a primary can be made to reject writes while too few replicas are attached, as with
     * {@code min-replicas-to-write}.
     */
    public boolean supportsMinReplicas() {
        return model == ReplicationModel.ASYNC;
    }

    /** Whether a server accepts writes only under a lease, and its agent fences it otherwise. */
    public boolean usesLeases() {
        return !electsPrimary();
    }

    /** The maximum number of acks that a commit can wait for; 0 if the server never waits. */
    public int maxRequiredAcks() {
        return maxRequiredAcks;
    }

    /**
     * Whether a replica keeps its unapplied transactions when it is stopped or repointed, as in MySQL. A statement such
     * as {@code RESET REPLICA} still discards them.
     */
    public boolean keepsRelayLog() {
        return keepsRelayLog;
    }

    /**
     * Whether a primary's position includes the commits that wait for an ack. The minimum position may then include
     * them too.
     */
    public boolean positionHasWaitingCommits() {
        return switch (this) {
            case MARIADB -> true;
            case MYSQL, REDIS, STREAM, REDIS_CLUSTER -> false;
        };
    }

    /**
     * Whether a replica fetches the transactions that it once wrote itself and has lost, as after a restore. MySQL
     * skips everything with its own server ID. So does MariaDB, unless it sends acks (seen in 10.11), and its position
     * then hides the gap.
     */
    public boolean refetchesOwnWritesWithAcks() {
        return switch (this) {
            case MARIADB -> true;
            case MYSQL, REDIS, STREAM, REDIS_CLUSTER -> false;
        };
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

    public String unit() {
        return format.unit();
    }

    /** See {@link PositionFormat#parse}. */
    public Position parse(String text) {
        return format.parse(text);
    }
}
