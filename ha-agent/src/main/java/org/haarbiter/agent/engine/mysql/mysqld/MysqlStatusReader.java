package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.FATAL_ERROR;

import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.mysql.ReplicationRows;
import org.haarbiter.agent.engine.mysql.SqlComponents;
import org.haarbiter.agent.engine.mysql.StatusReader;
import org.haarbiter.agent.engine.mysql.checks.SemiSyncPlugins;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;
import org.haarbiter.agent.engine.mysql.replication.CancelledCommitTracker;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.workarounds.SemiSyncDriftDetector;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.time.Deadline;

/** Reads MySQL's status, and keeps track of its semi-sync plugins, which determine the variables. Thread-safe. */
final class MysqlStatusReader implements StatusReader {
    /** A commit moves from gtid_owned to gtid_executed, and the server reads them in this order, so none is missed. */
    private static final Query<SelectedRow> PROBE = Query.select(
            "@@server_uuid",
            "@@version",
            "@@global.read_only",
            "@@global.offline_mode",
            "@@global.gtid_owned",
            "@@global.gtid_executed",
            "@@global.gtid_purged",
            "@@thread_handling");

    /**
     * The shortest ack timeout that counts as unlimited. A shorter one lets commits succeed unacknowledged while an
     * operator is still investigating the outage.
     */
    private static final long UNLIMITED_TIMEOUT_MILLIS = 3_600_000;

    /**
     * The applier has no error number for a file that it cannot open. The texts are those of {@code Binlog_read_error}.
     */
    private static final Pattern DAMAGED_HEADER = Pattern.compile(
            "header from the binary log|bad magic number|Could not open log file|in the middle of event|Event too (small|big)");

    private final CommandRunner commands;
    private final SemiSyncDriftDetector driftDetector;
    private final MysqlRelayLogRepair relayLogRepair;
    private final CancelledCommitTracker cancelledCommits;

    private volatile SemiSyncPlugins plugins = SemiSyncPlugins.UNKNOWN;

    MysqlStatusReader(SqlComponents parts, MysqlRelayLogRepair relayLogRepair) {
        this.commands = parts.commands();
        this.driftDetector = parts.driftDetector();
        this.relayLogRepair = relayLogRepair;
        this.cancelledCommits = new CancelledCommitTracker(
                parts.local().settings().rebuild().stateDirectory(), ReplicationProtocol.MYSQL);
    }

    @Override
    public CancelledCommitTracker cancelledCommits() {
        return cancelledCommits;
    }

    @Override
    public Query<SelectedRow> probeQuery() {
        return PROBE;
    }

    @Override
    public ProbeResult onProbe(SelectedRow row) {
        boolean writable = row.isOff("@@global.read_only") && row.isOff("@@global.offline_mode");
        return new ProbeResult(
                row.text("@@server_uuid"),
                row.text("@@version"),
                writable,
                MysqlGtidSet.parse(row.text("@@global.gtid_executed")),
                ownCommits(row.text("@@global.gtid_owned"), row.text("@@server_uuid")),
                MysqlGtidSet.parse(row.text("@@global.gtid_purged")).toString(),
                row.text("@@thread_handling"));
    }

    /**
     * The server's own GTIDs in a value of {@code gtid_owned}. It assigns those when it writes a commit to the binary
     * log. An applier owns the others from the start of a transaction, and may roll it back.
     */
    private static String ownCommits(String owned, String serverUuid) {
        if (!owned.contains(serverUuid)) {
            return "";
        }
        return MysqlQueries.parseOwnedGtids(owned)
                .guaranteedPart(List.of(serverUuid), MysqlGtidSet.parse(""))
                .toString();
    }

    @Override
    public Query<ReplicationRows> replicationQuery() {
        SemiSyncPlugins loaded = plugins;
        String channelSql = "SELECT c.HOST, c.PORT, s.SERVICE_STATE AS INPUT, s.COUNT_RECEIVED_HEARTBEATS,"
                + " s.LAST_HEARTBEAT_TIMESTAMP, s.RECEIVED_TRANSACTION_SET, s.LAST_ERROR_NUMBER, s.LAST_ERROR_MESSAGE,"
                // The receiver's bytes show its progress within a transaction, without the locks of SHOW REPLICA
                // STATUS.
                + " IF(s.QUEUEING_TRANSACTION='', '', (SELECT MAX(t.VARIABLE_VALUE)"
                + " FROM performance_schema.status_by_thread t"
                + " WHERE t.THREAD_ID=s.THREAD_ID AND t.VARIABLE_NAME='Bytes_received')) AS RECEIVED_BYTES,"
                + " a.SERVICE_STATE AS APPLIER,"
                + " (SELECT MAX(LAST_ERROR_NUMBER) FROM performance_schema.replication_applier_status_by_worker"
                + " WHERE CHANNEL_NAME='') AS APPLIER_ERRNO,"
                + " (SELECT MAX(LAST_ERROR_MESSAGE) FROM performance_schema.replication_applier_status_by_worker"
                + " WHERE CHANNEL_NAME='') AS APPLIER_ERROR,"
                + " k.LAST_ERROR_NUMBER AS COORDINATOR_ERRNO, k.LAST_ERROR_MESSAGE AS COORDINATOR_ERROR"
                + " FROM performance_schema.replication_connection_configuration c"
                + " JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME)"
                + " JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)"
                + " LEFT JOIN performance_schema.replication_applier_status_by_coordinator k USING (CHANNEL_NAME)"
                + " WHERE c.CHANNEL_NAME=''";
        String settingsSql = "SELECT @@global.max_connections AS MAX_CONNECTIONS, " + RelayLogSettings.COLUMNS
                + (loaded.sourceLoaded()
                        ? ", @@global.rpl_semi_sync_source_enabled AS SOURCE_ENABLED,"
                                + " @@global.rpl_semi_sync_source_wait_for_replica_count AS SOURCE_COUNT,"
                                + " @@global.rpl_semi_sync_source_timeout AS SOURCE_TIMEOUT,"
                                + " @@global.rpl_semi_sync_source_wait_no_replica AS SOURCE_WAITS,"
                                + " @@global.rpl_semi_sync_source_wait_point AS SOURCE_POINT"
                        : "")
                + (loaded.replicaLoaded() ? ", @@global.rpl_semi_sync_replica_enabled AS REPLICA_ENABLED" : "");
        String countersSql = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_source_status',"
                + "'Rpl_semi_sync_source_clients','Rpl_semi_sync_source_wait_sessions','Rpl_semi_sync_source_yes_tx',"
                + "'Rpl_semi_sync_source_no_times','Rpl_semi_sync_replica_status',"
                + "'Threads_connected','Connection_errors_max_connections')";
        return ReplicationRows.query(channelSql, loaded.translate(settingsSql), List.of(loaded.translate(countersSql)));
    }

    @Override
    public ReplicaStatus onReplication(ReplicationRows rows, Position applied) {
        QueryResult channel = rows.channel();
        QueryResult settings = rows.settings();
        QueryResult counters = rows.counters();
        boolean configured =
                !channel.isEmpty() && !channel.text(0, "HOST").isEmpty() && channel.number(0, "PORT", 0) > 0;
        ReplicaStatus.ReceiverState receiver = ReplicaStatus.ReceiverState.STOPPED;
        Position received = applied;
        if (configured) {
            receiver = switch (channel.text(0, "INPUT")) {
                case "ON" -> ReplicaStatus.ReceiverState.RUNNING;
                case "CONNECTING" -> ReplicaStatus.ReceiverState.CONNECTING;
                default -> ReplicaStatus.ReceiverState.STOPPED;
            };
            received = applied.union(MysqlGtidSet.parse(channel.text(0, "RECEIVED_TRANSACTION_SET")));
        }
        boolean sourceEnabled = settings.text(0, "SOURCE_ENABLED").equals("1");
        boolean waitsForAcks = sourceEnabled
                && settings.text(0, "SOURCE_WAITS").equals("1")
                && settings.text(0, "SOURCE_POINT").equals("AFTER_SYNC")
                && settings.number(0, "SOURCE_TIMEOUT", 0) >= UNLIMITED_TIMEOUT_MILLIS
                && counters.variable(plugins.translate("Rpl_semi_sync_source_status"))
                        .equals("ON")
                && !driftDetector.wasDisabledExternally(
                        counters.number(plugins.translate("Rpl_semi_sync_source_no_times"), -1));
        // The coordinator reads the relay log. After a worker's error, its own only refers to that.
        String failed = configured && channel.number(0, "APPLIER_ERRNO", 0) == 0 ? "COORDINATOR" : "APPLIER";
        int applierErrno = configured ? (int) channel.number(0, failed + "_ERRNO", 0) : 0;
        String applierError = configured ? channel.text(0, failed + "_ERROR") : "";
        if (applierErrno == FATAL_ERROR && DAMAGED_HEADER.matcher(applierError).find()) {
            applierErrno = MysqlFollowPlanner.RELAY_LOG_READ_FAILURE;
        }
        if (receiver == ReplicaStatus.ReceiverState.RUNNING && relayLogRepair.isNeeded(applierErrno)) {
            // What it receives can never be applied. The core then repeats the command to follow, which repairs that.
            receiver = ReplicaStatus.ReceiverState.CONNECTING;
        }
        return new ReplicaStatus(
                configured ? new HostPort(channel.text(0, "HOST"), (int) channel.number(0, "PORT", 0)) : null,
                receiver,
                configured ? (int) channel.number(0, "LAST_ERROR_NUMBER", 0) : 0,
                configured ? channel.text(0, "LAST_ERROR_MESSAGE") : "",
                configured && channel.text(0, "APPLIER").equals("ON"),
                applierErrno,
                applierError,
                received,
                configured
                        ? channel.text(0, "COUNT_RECEIVED_HEARTBEATS") + " "
                                + channel.text(0, "LAST_HEARTBEAT_TIMESTAMP")
                        : "",
                configured ? channel.text(0, "RECEIVED_BYTES") : "",
                new ReplicaStatus.SemiSyncState(
                        settings.text(0, "REPLICA_ENABLED").equals("1"),
                        counters.variable(plugins.translate("Rpl_semi_sync_replica_status"))
                                .equals("ON"),
                        sourceEnabled,
                        plugins.sourceLoaded()
                                ? (int) counters.number(plugins.translate("Rpl_semi_sync_source_clients"), -1)
                                : -1,
                        waitsForAcks ? (int) settings.number(0, "SOURCE_COUNT", 0) : 0,
                        counters.number(plugins.translate("Rpl_semi_sync_source_wait_sessions"), 0),
                        counters.number(plugins.translate("Rpl_semi_sync_source_yes_tx"), 0),
                        0),
                new ReplicaStatus.Connections(
                        counters.number("Threads_connected", 0),
                        settings.number(0, "MAX_CONNECTIONS", Long.MAX_VALUE),
                        counters.number("Connection_errors_max_connections", 0)));
    }

    @Override
    public void onNewProcess() {
        relayLogRepair.onRestart();
    }

    @Override
    public void onAttach(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        refreshMetadata(connection, server, deadline);
    }

    /** Rechecks the semi-sync plugins, because an operator may load one at run time. */
    void refreshMetadata(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        plugins = connection.run(server, MysqlQueries.PLUGINS, deadline);
    }

    /** The plugins as last read. */
    SemiSyncPlugins plugins() {
        return plugins;
    }

    void requireSourcePlugin(String operation, Deadline deadline) throws EngineException {
        if (!plugins.sourceLoaded() && !rereadPlugins(deadline).sourceLoaded()) {
            throw pluginMissing(operation);
        }
    }

    void requireReplicaPlugin(String operation, Deadline deadline) throws EngineException {
        if (!plugins.replicaLoaded() && !rereadPlugins(deadline).replicaLoaded()) {
            throw pluginMissing(operation);
        }
    }

    /** Reads the plugins again: one may have been installed since the last housekeeping round. */
    private SemiSyncPlugins rereadPlugins(Deadline deadline) throws EngineException {
        SemiSyncPlugins loaded = commands.run("checking the semi-sync plugins", MysqlQueries.PLUGINS, deadline);
        plugins = loaded;
        return loaded;
    }

    private EngineException pluginMissing(String operation) {
        return new EngineException(operation + ": the semi-sync plugin is not loaded: " + plugins.installSql());
    }
}
