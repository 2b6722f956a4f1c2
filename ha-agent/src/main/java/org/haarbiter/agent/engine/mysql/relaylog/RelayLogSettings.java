package org.haarbiter.agent.engine.mysql.relaylog;

import org.haarbiter.agent.engine.mysql.client.QueryResult;

/**
 * The settings that decide what a relay log survives.
 *
 * @param basename the path of the files without their number; empty for MariaDB's default
 * @param synced true if the server flushes each transaction before its ack, and again when it applies it
 * @param droppedAtStart true if the server discards the relay log whenever it starts
 */
public record RelayLogSettings(String basename, boolean synced, boolean droppedAtStart) {
    /** The columns that {@link #of} reads. They are the same on MySQL and MariaDB. */
    public static final String COLUMNS =
            "@@global.datadir AS DATADIR, @@global.relay_log_basename AS RELAY_LOG_BASENAME,"
                    + " @@global.relay_log_recovery AS RELAY_LOG_RECOVERY, @@global.sync_relay_log=1 AND @@global.sync_binlog=1"
                    + " AND @@global.innodb_flush_log_at_trx_commit IN (1,3) AS RELAY_LOG_SYNCED";

    /**
     * Parses {@link #COLUMNS}. A path in the data directory becomes relative, because the agent may have that mounted
     * elsewhere.
     */
    public static RelayLogSettings of(QueryResult row) {
        String basename = row.text(0, "RELAY_LOG_BASENAME");
        String dataDirectory = row.text(0, "DATADIR");
        return new RelayLogSettings(
                basename.startsWith(dataDirectory) ? basename.substring(dataDirectory.length()) : basename,
                row.text(0, "RELAY_LOG_SYNCED").equals("1"),
                row.text(0, "RELAY_LOG_RECOVERY").equals("1"));
    }
}
