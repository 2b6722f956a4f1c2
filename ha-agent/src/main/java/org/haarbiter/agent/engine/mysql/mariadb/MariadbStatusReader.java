package org.haarbiter.agent.engine.mysql.mariadb;

import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.mysql.ReplicationRows;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.StatusReader;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.prepare.UnloggedGtids;
import org.haarbiter.agent.engine.mysql.rebuild.BackupServer;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;
import org.haarbiter.agent.engine.mysql.replication.CancelledCommitTracker;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.SemiSyncDriftDetector;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;

/** Reads MariaDB's status, and passes each value on to the part of the engine that keeps it. Thread-safe. */
final class MariadbStatusReader implements StatusReader {
    static final Query<SelectedRow> PROBE = Query.select(
            "@@global.server_id",
            "@@version",
            "@@global.read_only",
            "@@global.gtid_slave_pos",
            "@@global.gtid_binlog_state",
            "@@global.event_scheduler",
            "@@thread_handling",
            MariadbOfflineMode.IS_ON);

    private static final long UNLIMITED_TIMEOUT_MILLIS = 3_600_000;

    /** A further column for MariaDB 11.5 and newer: see {@link #waitCounterSuspect}. */
    private static final String WAITING_SESSIONS_COLUMN = " /*M!110500 , (SELECT COUNT(*) FROM"
            + " information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%') AS WAITING */";

    static final List<String> COUNTERS = List.of("SHOW GLOBAL STATUS WHERE Variable_name IN"
            + " ('Rpl_semi_sync_master_status',"
            + "'Rpl_semi_sync_master_clients','Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_master_yes_tx',"
            + "'Rpl_semi_sync_master_no_times','" + MariadbQueries.UNACKED_COMMITS_COUNTER
            + "','Binlog_bytes_written','Binlog_snapshot_file','Binlog_snapshot_position',"
            + "'Rpl_semi_sync_slave_status','Slave_received_heartbeats','Threads_connected',"
            + "'Connection_errors_max_connections','Uptime','Uptime_since_flush_status')");

    /**
     * A superset of {@link #COUNTERS}, in the same order, for about 1 ms more of the server's time. With {@code WHERE},
     * the server also computes {@code Acl_column_grants}. That needs {@code LOCK_grant}, which a {@code CREATE USER} or
     * {@code GRANT} holds while it waits for an ack. {@code GLOBAL} sums over all sessions, so it is used only where a
     * session has a value of its own.
     */
    static final List<String> COUNTERS_BY_PATTERN = List.of(
            "SHOW GLOBAL STATUS LIKE 'Binlog%'",
            "SHOW STATUS LIKE '%connect%'",
            "SHOW STATUS LIKE 'Rpl_semi_sync%'",
            "SHOW STATUS LIKE 'Slave_received_heartbeats'",
            "SHOW GLOBAL STATUS LIKE 'Uptime%'");

    private final SemiSyncDriftDetector driftDetector;
    private final MariadbWaitingCommits waitingCommits;
    private final MariadbScheduler scheduler;
    private final MariadbRelayLogRecovery relayRecovery;
    private final ServerIdReplacer serverIds;
    private final UnloggedGtids unloggedGtids;
    private final @Nullable BackupServer backupServer;

    /** True if semi-sync was enabled, but not in effect, at the last query of the status. */
    private volatile boolean semiSyncSuspended;

    /**
     * True if the status of this semi-sync primary may have been flushed. MariaDB 11.5's {@code FLUSH GLOBAL STATUS}
     * zeroes the count of waiting sessions even while one waits ({@code reset_stats} in
     * {@code sql/semisync_master.cc}). Until a restart, the count then hides every stalled commit. The process list
     * shows them, but is too expensive for the probes of every server.
     */
    private volatile boolean waitCounterSuspect = true;

    /** False once a status has shown that semi-sync is off, until the server is writable. */
    private volatile boolean commitsMayWait = true;

    private volatile String purged = "";

    MariadbStatusReader(
            SqlComponents parts,
            MariadbWaitingCommits waitingCommits,
            MariadbScheduler scheduler,
            MariadbRelayLogRecovery relayRecovery,
            ServerIdReplacer serverIds,
            UnloggedGtids unloggedGtids,
            @Nullable BackupServer backupServer) {
        this.driftDetector = parts.driftDetector();
        this.waitingCommits = waitingCommits;
        this.scheduler = scheduler;
        this.relayRecovery = relayRecovery;
        this.serverIds = serverIds;
        this.unloggedGtids = unloggedGtids;
        this.backupServer = backupServer;
    }

    @Override
    public Query<SelectedRow> probeQuery() {
        return PROBE;
    }

    @Override
    public ProbeResult onProbe(SelectedRow row) {
        scheduler.onProbe(row.text("@@global.event_scheduler"));
        boolean isOffline = row.isOn(MariadbOfflineMode.IS_ON);
        waitingCommits.onProbe(isOffline);
        if (row.isOff("@@global.read_only")) {
            commitsMayWait = true;
        }
        return new ProbeResult(
                row.text("@@global.server_id"),
                row.text("@@version"),
                row.isOff("@@global.read_only") && !isOffline,
                unloggedGtids.position(row.text("@@global.gtid_slave_pos"), row.text("@@global.gtid_binlog_state")),
                "",
                purged,
                row.text("@@thread_handling"));
    }

    @Override
    public Query<ReplicationRows> replicationQuery() {
        String settingsSql =
                "SELECT @@global.max_connections AS MAX_CONNECTIONS, @@global.rpl_semi_sync_master_enabled AS"
                        + " SOURCE_ENABLED, @@global.rpl_semi_sync_master_timeout AS SOURCE_TIMEOUT,"
                        + " @@global.rpl_semi_sync_master_wait_no_slave AS SOURCE_WAITS,"
                        + " @@global.rpl_semi_sync_master_wait_point AS SOURCE_POINT,"
                        + " @@global.sync_binlog=1 AND @@global.innodb_flush_log_at_trx_commit=3 AS DURABLE,"
                        + " @@global.rpl_semi_sync_slave_enabled AS REPLICA_ENABLED, " + RelayLogSettings.COLUMNS
                        + (waitCounterSuspect ? WAITING_SESSIONS_COLUMN : "");
        return ReplicationRows.query(
                        MariadbChannelStatus.QUERY.sql(), settingsSql, commitsMayWait ? COUNTERS_BY_PATTERN : COUNTERS)
                .and(MariadbQueries.LOG_STATE, ReplicationRows::withLogState);
    }

    @Override
    public ReplicaStatus onReplication(ReplicationRows rows, Position applied) {
        MariadbChannelStatus channel = new MariadbChannelStatus(rows.channel());
        QueryResult settings = rows.settings();
        QueryResult counters = rows.counters();
        MariadbQueries.UnackedCommits unacked =
                MariadbQueries.UnackedCommits.of(counters, Objects.requireNonNull(rows.logState()));
        boolean configured = channel.exists() && !channel.sourceHost().isEmpty() && channel.sourcePort() > 0;
        ReplicaStatus.ReceiverState receiver = ReplicaStatus.ReceiverState.STOPPED;
        boolean applierRunning = configured && channel.applierRunning();
        Position received = union(applied, relayRecovery.received());
        if (configured) {
            receiver = channel.receiver();
            // With both threads stopped the relay log does not count: the next start discards it.
            if (applierRunning || receiver != ReplicaStatus.ReceiverState.STOPPED) {
                received = union(received, channel.received());
            }
        }
        boolean sourceEnabled = settings.text(0, "SOURCE_ENABLED").equals("1");
        commitsMayWait = sourceEnabled;
        boolean suspended = sourceEnabled
                && !counters.variable("Rpl_semi_sync_master_status").equals("ON");
        // RESET MASTER suspends semi-sync while it runs. The next probe reports the reset, which permits a failover.
        // A report of lower required acks would forbid it.
        boolean mayBeReset = suspended && !semiSyncSuspended;
        semiSyncSuspended = suspended;
        waitCounterSuspect =
                sourceEnabled && !counters.variable("Uptime").equals(counters.variable("Uptime_since_flush_status"));
        boolean waitsForAcks = sourceEnabled
                && settings.text(0, "SOURCE_WAITS").equals("1")
                && settings.text(0, "SOURCE_POINT").equals("AFTER_SYNC")
                && settings.number(0, "SOURCE_TIMEOUT", 0) >= UNLIMITED_TIMEOUT_MILLIS
                && (mayBeReset
                        || (!suspended
                                && !driftDetector.wasDisabledExternally(
                                        counters.number("Rpl_semi_sync_master_no_times", -1))));
        waitingCommits.onStatus(
                unacked,
                waitsForAcks && settings.text(0, "DURABLE").equals("1"),
                counters.variable("Binlog_snapshot_file"),
                counters.number("Binlog_snapshot_position", 0));
        return new ReplicaStatus(
                configured ? new HostPort(channel.sourceHost(), channel.sourcePort()) : null,
                receiver,
                configured ? channel.receiverErrno() : 0,
                configured ? channel.receiverError() : "",
                applierRunning,
                configured ? channel.applierErrno() : 0,
                configured ? channel.applierError() : "",
                received,
                configured ? counters.variable("Slave_received_heartbeats") : "",
                configured ? channel.sourceLogFile() + " " + channel.sourceLogOffset() : "",
                new ReplicaStatus.SemiSyncState(
                        settings.text(0, "REPLICA_ENABLED").equals("1"),
                        counters.variable("Rpl_semi_sync_slave_status").equals("ON"),
                        sourceEnabled,
                        (int) counters.number("Rpl_semi_sync_master_clients", -1),
                        waitsForAcks ? 1 : 0,
                        settings.number(0, "WAITING", counters.number("Rpl_semi_sync_master_wait_sessions", 0)),
                        counters.number("Rpl_semi_sync_master_yes_tx", 0),
                        counters.number("Binlog_bytes_written", 0)),
                new ReplicaStatus.Connections(
                        counters.number("Threads_connected", 0),
                        settings.number(0, "MAX_CONNECTIONS", Long.MAX_VALUE),
                        counters.number("Connection_errors_max_connections", 0)));
    }

    private static MariadbGtidSet union(Position a, Position b) {
        return ((MariadbGtidSet) a).union(b);
    }

    @Override
    public void onNewProcess() {
        relayRecovery.onRestart();
        waitingCommits.onRestart();
        scheduler.onRestart();
    }

    void refreshMetadata(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        waitingCommits.verifyUnackedCommits(connection, server, deadline);
        purged = connection.run(server, MariadbQueries.PURGED_GTIDS, deadline);
    }

    @Override
    public String verifyLogSql() {
        return MariadbQueries.VERIFY_LOG;
    }

    @Override
    public String writerId(String instance, ProbeResult probe) {
        return serverIds.writerId(instance, probe.serverId(), probe.writable());
    }

    @Override
    public CancelledCommitTracker cancelledCommits() {
        return waitingCommits.cancelledCommits();
    }

    @Override
    public String unackedUpTo() {
        return waitingCommits.unackedCommits().position();
    }

    @Override
    public long lostMillis() {
        return relayRecovery.lostMillis();
    }

    @Override
    public @Nullable Problem backupProblem() {
        BackupServer server = backupServer;
        return server == null ? null : server.unavailable();
    }
}
