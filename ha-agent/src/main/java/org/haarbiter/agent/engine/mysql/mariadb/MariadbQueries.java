package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;

/** The queries of MariaDB's commands, each with the type of its result. */
final class MariadbQueries {
    static final String READ_ONLY = "SET GLOBAL read_only=1";
    static final String ALLOW_WRITES = "SET GLOBAL read_only=0";

    /**
     * After a failed rotation, {@code log_bin} still shows 1. SHOW MASTER STATUS would block behind waiting commits.
     */
    static final String VERIFY_LOG = "SELECT BINLOG_GTID_POS('-', 4)";

    static final Query<String> SERVER_ID = Query.value("SELECT @@global.server_id");

    /** A server in offline mode rejects a replica's login instead. */
    static final Query<Boolean> IS_WRITABLE =
            Query.value("SELECT @@global.read_only").map("0"::equals);

    static final Query<Long> CONNECTION_ID =
            Query.value("SELECT CONNECTION_ID()").map(Long::valueOf);

    static final Query<List<String>> CLIENT_USERS =
            Query.column("SELECT DISTINCT USER FROM" + SqlDialect.MARIADB_CLIENT_SESSIONS);

    /** The connection IDs of the receiver threads of all channels. */
    static final Query<List<String>> RECEIVER_THREADS =
            Query.column("SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'");

    /** The names of the channels whose appliers run. The group's channel has the empty name. */
    static final Query<Set<String>> RUNNING_APPLIERS = Query.of("SHOW ALL SLAVES STATUS", channels -> {
        Set<String> names = new TreeSet<>();
        for (int row = 0; row < channels.size(); row++) {
            if (channels.text(row, "Slave_SQL_Running").equals("Yes")) {
                names.add(channels.text(row, "Connection_name"));
            }
        }
        return names;
    });

    static final Query<Positions> POSITIONS = Query.select("@@global.gtid_slave_pos", "@@global.gtid_binlog_state")
            .map(row -> new Positions(row.text("@@global.gtid_slave_pos"), row.text("@@global.gtid_binlog_state")));

    /**
     * The server's two GTID positions, as it prints them.
     *
     * @param replicated what the applier has applied
     * @param logged each server's last GTID in the binary log, which reveals own writes and diverged histories
     */
    record Positions(String replicated, String logged) {
        MariadbGtidSet union() {
            return parse(replicated).union(parse(logged));
        }

        boolean hasLocalWrites() {
            return !parse(replicated).covers(parse(logged));
        }
    }

    /**
     * The oldest binary log starts with the newest GTIDs of the purged logs before it. The statement blocks while
     * commits wait for acks.
     */
    static final Query<String> PURGED_GTIDS = Query.of("SHOW BINLOG EVENTS LIMIT 4", events -> {
        int row = events.column("Event_type").indexOf("Gtid_list");
        return row < 0
                ? ""
                : parse(events.text(row, "Info").replaceAll("[\\[\\]]", "")).toString();
    });

    static final Query<SelectedRow> LOG_STATE =
            Query.select("@@global.gtid_binlog_state", "@@global.rpl_semi_sync_master_enabled", "@@global.read_only");

    static final String UNACKED_COMMITS_COUNTER = "Rpl_semi_sync_master_no_tx";

    static final Query<UnackedCommits> UNACKED_COMMITS = Query.of(
                    "SHOW GLOBAL STATUS LIKE '" + UNACKED_COMMITS_COUNTER + "'", counters -> counters)
            .and(LOG_STATE, UnackedCommits::of);

    /**
     * The commits that the server has completed without an ack.
     *
     * @param logged the state of the binary log. It is read after the count, so that it contains those commits
     */
    record UnackedCommits(long count, String logged, boolean semiSyncEnabled, boolean writable) {
        static UnackedCommits of(QueryResult counters, SelectedRow logState) {
            return new UnackedCommits(
                    counters.number(UNACKED_COMMITS_COUNTER, 0),
                    logState.text("@@global.gtid_binlog_state"),
                    logState.isOn("@@global.rpl_semi_sync_master_enabled"),
                    logState.isOff("@@global.read_only"));
        }
    }

    /** Empty if no commit waits for an ack. */
    static final Query<Optional<Waiter>> WAITER = Query.of(
                    "SELECT QUERY_ID, COMMAND FROM information_schema.PROCESSLIST"
                            + " WHERE STATE LIKE 'Waiting for semi-sync ACK%'",
                    sessions -> sessions)
            .and(LOG_STATE, Waiter::of);

    /**
     * The session that waits for the ack of the first commit group.
     *
     * @param logged the state of the binary log. It is read after the session, so that it contains that group
     */
    record Waiter(String queryId, String command, String logged) {
        private static Optional<Waiter> of(QueryResult sessions, SelectedRow logState) {
            return sessions.isEmpty()
                    ? Optional.empty()
                    : Optional.of(new Waiter(
                            sessions.text(0, "QUERY_ID"),
                            sessions.text(0, "COMMAND"),
                            logState.text("@@global.gtid_binlog_state")));
        }

        boolean isKilled() {
            return command.equals("Killed");
        }

        boolean isApplier() {
            return command.startsWith("Slave_");
        }

        boolean isParallelWorker() {
            return command.equals("Slave_worker");
        }
    }

    static final Query<LastCommit> LAST_COMMIT = SqlQueries.LOG_BASENAME.and(
            Query.of("SHOW STATUS LIKE 'Binlog_snapshot_%'", status -> status),
            (basename, status) -> new LastCommit(
                    basename, status.variable("Binlog_snapshot_file"), status.number("Binlog_snapshot_position", 0)));

    /** Where the last completed commit ends in the binary log. The waiting commits follow it. */
    record LastCommit(String basename, String file, long offset) {
        Path path(Path dataDirectory) {
            return dataDirectory.resolve(basename).resolveSibling(file);
        }
    }

    private MariadbQueries() {}

    /**
     * True if the binary log has every commit before the boundary. A restored server can create another file of the
     * same name, so the offset must be the end of a transaction that the boundary's position includes. The server reads
     * the file up to there.
     */
    static Query<Boolean> logReaches(UnackedCommitTracker.Boundary boundary) {
        String gtidsAt = "BINLOG_GTID_POS(" + SqlLiterals.quote(boundary.file()) + ", ";
        String atStart = gtidsAt + "4)";
        String atOffset = gtidsAt + boundary.offset() + ")";
        return Query.select(atStart, atOffset).map(row -> {
            MariadbGtidSet completed = parse(row.text(atOffset));
            return !completed.isEmpty()
                    && !completed.equals(parse(row.text(atStart)))
                    && parse(boundary.position()).covers(completed);
        });
    }

    /** The statement that waits until the applier has reached these GTIDs. Its timeout is no error. */
    static String gtidWaitSql(Position gtids, Duration timeout) {
        return "SELECT MASTER_GTID_WAIT(" + SqlLiterals.quote(gtids.toString()) + ", " + formatSeconds(timeout) + ")";
    }

    /** The same for the file position that the receiver has reached. */
    static String filePositionWaitSql(MariadbChannelStatus channel, Duration timeout) {
        return "SELECT MASTER_POS_WAIT(" + SqlLiterals.quote(channel.sourceLogFile()) + ", " + channel.sourceLogOffset()
                + ", " + formatSeconds(timeout) + ")";
    }

    private static String formatSeconds(Duration time) {
        return time.toMillis() + "e-3";
    }
}
