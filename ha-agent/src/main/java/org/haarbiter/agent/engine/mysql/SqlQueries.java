package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
import java.util.List;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;

/** The statements and queries that are the same on MySQL and MariaDB. */
public final class SqlQueries {
    /**
     * Rotates the binary log on a server that is about to become writable. The first write waits for a replica to
     * connect, and the source scans the log from its start for each replica's position. With 32,000 transactions in the
     * log, a replica received the next one after 44 to 70 ms on MySQL 9.7 and 126 to 137 ms on MariaDB 10.11. With a
     * new log it took 20 to 28 ms and 4 to 6 ms.
     */
    public static final String NEW_BINARY_LOG = "FLUSH NO_WRITE_TO_BINLOG BINARY LOGS";

    /** Takes the place of a statement that is not needed. */
    public static final String NO_OP = "DO 0";

    /** The path of the binary logs without their number. */
    public static final Query<String> LOG_BASENAME = Query.value("SELECT @@global.log_bin_basename");

    public static final Query<BinaryLogs> BINARY_LOGS =
            LOG_BASENAME.and(Query.of("SHOW BINARY LOGS", logs -> logs.column("Log_name")), BinaryLogs::new);

    /** The server's binary logs, oldest first. */
    public record BinaryLogs(String basename, List<String> names) {
        /** The files. A relative basename starts at the data directory. */
        public List<Path> paths(Path dataDirectory) {
            Path base = dataDirectory.resolve(basename);
            return names.stream().map(base::resolveSibling).toList();
        }
    }

    static final Query<String> DATA_DIRECTORY = Query.value("SELECT @@global.datadir");

    static final Query<Boolean> LOG_BIN = Query.value("SELECT @@global.log_bin").map("1"::equals);

    static final Query<RelayLogSettings> RELAY_LOG_SETTINGS =
            Query.of("SELECT " + RelayLogSettings.COLUMNS, RelayLogSettings::of);

    static final String SAVE_WRITABLE = "SET @was_writable = NOT @@global.read_only";

    /** What {@link #SAVE_WRITABLE} has found; false in another session. */
    static final Query<Boolean> WAS_WRITABLE =
            Query.value("SELECT @was_writable").map("1"::equals);

    private SqlQueries() {}
}
