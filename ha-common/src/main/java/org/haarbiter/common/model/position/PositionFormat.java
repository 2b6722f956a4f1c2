package org.haarbiter.common.model.position;

/** The syntax of an engine's positions. */
public enum PositionFormat {
    /** MySQL GTID sets: {@code uuid:1-5:7,uuid:tag:1-3}. */
    MYSQL_GTID("transactions"),
    /** MariaDB GTIDs, the newest of each domain and server: {@code 0-1-100,0-2-130,5-2-7}. */
    MARIADB_GTID("transactions"),
    /** Redis replication IDs and offsets: {@code ID:OFFSET,OLD-ID:OFFSET}. */
    REPLICATION_OFFSET("bytes"),
    /** The applied offsets of a message stream's partitions: {@code orders-0:1234,orders-1:99}. */
    STREAM_OFFSETS("messages");

    private final String unit;

    PositionFormat(String unit) {
        this.unit = unit;
    }

    /** The unit that {@link Position#transactions} counts. */
    public String unit() {
        return unit;
    }

    /**
     * Parses a position; an empty string is the empty history.
     *
     * @throws IllegalArgumentException with the text and the expected format
     */
    public Position parse(String text) {
        return switch (this) {
            case MYSQL_GTID -> MysqlGtidSet.parse(text);
            case MARIADB_GTID -> MariadbGtidSet.parse(text);
            case REPLICATION_OFFSET -> ReplicationOffset.parse(text);
            case STREAM_OFFSETS -> StreamOffsets.parse(text);
        };
    }
}
