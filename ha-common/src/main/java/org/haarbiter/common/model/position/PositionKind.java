package org.haarbiter.common.model.position;

import org.jspecify.annotations.Nullable;

/** How the positions of an engine are written and compared. Rules look at this, never at an engine's name. */
public enum PositionKind {
    /** MySQL GTID sets: {@code uuid:1-5:7,uuid:tag:1-3}. */
    MYSQL_GTID,
    /** MariaDB GTIDs, the newest of each domain and server: {@code 0-1-100,0-2-130,5-2-7}. */
    MARIADB_GTID,
    /** Redis replication IDs and offsets: {@code ID:OFFSET,OLD-ID:OFFSET}. */
    REPLICATION_OFFSET,
    /** How far the partitions of a message stream were applied: {@code orders-0:1234,orders-1:99}. */
    STREAM_OFFSETS;

    /**
     * The most acknowledgements a commit can be made to wait for; MariaDB's semi-sync knows only one. 0 where the server acknowledges
     * without waiting for any, as Redis and Elasticsearch clusters do.
     */
    public int maxRequiredAcks() {
        return switch (this) {
            case MYSQL_GTID -> 64;
            case MARIADB_GTID -> 1;
            case REPLICATION_OFFSET, STREAM_OFFSETS -> 0;
        };
    }

    /**
     * True if a primary of this kind can be made to refuse writes while too few replicas are attached, as Redis does by
     * {@code min-replicas-to-write}.
     */
    public boolean supportsMinReplicas() {
        return this == REPLICATION_OFFSET;
    }

    /**
     * True if members get the primary's writes from a message stream that outlives the primary, and not from the primary itself.
     * A member that has applied the whole stream lacks nothing, and no member follows another.
     */
    public boolean streamed() {
        return this == STREAM_OFFSETS;
    }

    /** The reason why no group of such servers can be lossless; null if a group can be. */
    public @Nullable String losslessUnsupportedReason() {
        return maxRequiredAcks() == 0 && !streamed()
                ? "the server acknowledges writes without waiting for replicas, so its group can't be lossless (must be bounded"
                        + " or available)"
                : null;
    }

    /**
     * The meaning of this number of acknowledgers to a client, as part of a sentence.
     *
     * @param count 0 or more
     */
    public String describeAcks(int count) {
        if (maxRequiredAcks() > 0) {
            return "commits wait for " + count + (count == 1 ? " acknowledgement" : " acknowledgements");
        }
        return count == 0 || streamed()
                ? "writes need no replica"
                : "writes are refused with fewer than " + count + (count == 1 ? " replica" : " replicas") + " attached";
    }

    /** The unit that {@link Position#transactions} counts. */
    public String unit() {
        return switch (this) {
            case MYSQL_GTID, MARIADB_GTID -> "transactions";
            case REPLICATION_OFFSET -> "bytes";
            case STREAM_OFFSETS -> "messages";
        };
    }

    /**
     * True if a server that follows a source without a common history discards its own data and copies the source's by itself. Redis
     * does so. The server's data must be saved before.
     */
    public boolean resyncsAutomatically() {
        return this == REPLICATION_OFFSET;
    }

    /**
     * Reads a position as the engine prints it; an empty text is the position before everything.
     *
     * @throws IllegalArgumentException naming the text and what was expected
     */
    public Position parse(String text) {
        return switch (this) {
            case MYSQL_GTID -> MysqlGtidSet.parse(text);
            case MARIADB_GTID -> MariadbGtidSet.parse(text);
            case REPLICATION_OFFSET -> ReplicationOffset.parse(text);
            case STREAM_OFFSETS -> StreamOffsets.parse(text);
        };
    }

    /** True if positions name transactions, as in MySQL and MariaDB. Such positions show what a server holds, also after a restart. */
    public boolean gtidBased() {
        return !resyncsAutomatically() && !streamed();
    }
}
