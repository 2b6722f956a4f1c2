package org.haarbiter.agent.engine.mysql.mysqld;

import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.ALLOW_READS;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.DEFAULT_CHANNEL;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.GO_OFFLINE;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.READ_ONLY;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.RESET_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_APPLIER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_RECEIVER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.START_REPLICA;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_RECEIVER;
import static org.haarbiter.agent.engine.mysql.mysqld.MysqlQueries.STOP_REPLICA;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.LogTruncator;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.FullProbe;
import org.haarbiter.agent.engine.mysql.ReplicationRows;
import org.haarbiter.agent.engine.mysql.SqlEngine;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.StatusReader;
import org.haarbiter.agent.engine.mysql.checks.CheckRunner;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.MysqlEligibilityChecks;
import org.haarbiter.agent.engine.mysql.checks.SemiSyncPlugins;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.rebuild.ErrantTransactionExporter;
import org.haarbiter.agent.engine.mysql.rebuild.ExternalTools;
import org.haarbiter.agent.engine.mysql.rebuild.MysqlClone;
import org.haarbiter.agent.engine.mysql.rebuild.MysqlErrantTransactions;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;
import org.haarbiter.agent.engine.mysql.replication.ApplierErrorTracker;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.agent.engine.mysql.replication.MysqlChannels;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.UnmanagedChannels;
import org.haarbiter.agent.engine.mysql.truncation.BinlogTruncator;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The engine for MySQL 8.0.27 and newer, with GTIDs. The server must be configured to start fenced. */
public final class MysqlEngine extends SqlEngine implements StatusReader {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlEngine.class);

    private static final Duration EMPTY_COMMIT_WAIT = Duration.ofMillis(200);

    private static final Duration QUERY_WAIT = Duration.ofMillis(20);
    private static final Duration DISCONNECT_TIMEOUT = Duration.ofMillis(100);
    private static final Duration STOP_TIMEOUT = Duration.ofMillis(100);
    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration WAIT_STEP = Duration.ofMillis(200);

    /**
     * The shortest ack timeout that counts as unlimited. A shorter one lets commits succeed unacknowledged while an
     * operator is still investigating the outage.
     */
    private static final long UNLIMITED_TIMEOUT_MILLIS = 3_600_000;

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
     * The options for reconnecting to a source. By default a replica retries once a minute and stops after ten
     * attempts, and the first write would wait that long.
     */
    private static final String RETRY_OPTIONS =
            "SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=100000, SOURCE_HEARTBEAT_PERIOD=0.2";

    private static final long MIN_RETRIES = 1_000;

    private static final String DISABLE_SEMI_SYNC = "SET GLOBAL rpl_semi_sync_source_enabled=0";

    /** How long disabling semi-sync may take before the ack receiver thread is assumed to be asleep. */
    private static final Duration ACK_RECEIVER_EXIT = Duration.ofMillis(20);

    private static final String MAX_ACK_TIMEOUT = "4294967295";

    private static final Pattern OWNER_THREAD = Pattern.compile("#\\d+");

    private static final int OFFLINE_MODE = 3032;
    private static final int NOT_CONFIGURED = 1200;
    /** ER_REPLICA_FATAL_ERROR. A statement fails with it if the channel has no source. */
    private static final int FATAL_ERROR = 13117;

    private static final int RELAY_LOG_READ_FAILURE = 13121;
    private static final int STOP_APPLIER_FIRST = 3081;
    private static final int STOP_REPLICA_FIRST = 3021;

    /**
     * ER_RELAY_LOG_INIT and ER_REPLICA_RLI_INIT_REPOSITORY of a statement, and the applier's ER_REPLICA_RELAY_LOG_READ_FAILURE and
     * ER_SERVER_REPLICA_AM_INIT_REPOSITORY.
     */
    private static final Set<Integer> UNREADABLE_RELAY_LOG = Set.of(1380, 1872, RELAY_LOG_READ_FAILURE, 13124);
    /** The applier has no error number for a file that it cannot open. The texts are those of {@code Binlog_read_error}. */
    private static final Pattern DAMAGED_HEADER = Pattern.compile(
            "header from the binary log|bad magic number|Could not open log file|in the middle of event|Event too (small|big)");

    /** True once this process's relay log was discarded. If it is unreadable again, the cause is not a crash, and an operator must see it. */
    private volatile boolean relayLogDiscarded;

    private volatile SemiSyncPlugins plugins = SemiSyncPlugins.UNKNOWN;

    private final BinlogTruncator truncator;

    /** Starts monitoring. The server need not be running yet. */
    public MysqlEngine(MysqlSettings settings) {
        super(settings, SqlDialect.MYSQL, new MysqlChannels());
        this.truncator = new BinlogTruncator(
                settings.dataDirectory(), settings.rebuild().stateDirectory(), rebuilds.marker(), sql -> {
                    Deadline deadline = Deadline.after(QUERY_TIMEOUT);
                    try (MysqlConnection session = local.openSession(deadline)) {
                        return session.run(sql, deadline).get(0);
                    }
                });
    }

    @Override
    public LogTruncator logTruncator() {
        return truncator;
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
     * The server's own GTIDs in a value of {@code gtid_owned}, such as {@code UUID:7#12:8#15}. It assigns those when it
     * writes a commit to the binary log. An applier owns the others from the start of a transaction, and may roll it back.
     */
    private static String ownCommits(String owned, String serverUuid) {
        if (!owned.contains(serverUuid)) {
            return "";
        }
        return MysqlGtidSet.parse(OWNER_THREAD.matcher(owned).replaceAll(""))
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
        return ReplicationRows.query(channelSql, loaded.translate(settingsSql), loaded.translate(countersSql));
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
            applierErrno = RELAY_LOG_READ_FAILURE;
        }
        if (receiver == ReplicaStatus.ReceiverState.RUNNING && needsNewRelayLog(applierErrno)) {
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
    public void onAttach(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        relayLogDiscarded = false;
        refreshMetadata(connection, server, deadline);
    }

    /** Rechecks the semi-sync plugins, because an operator may load one at run time. */
    @Override
    public void refreshMetadata(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        plugins = connection.run(server, MysqlQueries.PLUGINS, deadline);
    }

    /**
     * Logs in with the replication account, so that the server caches its password hash. The cache is cleared by a
     * restart and by any account change, which can arrive through replication at any time. An uncached login costs
     * 10,000 hash rounds (measured: 28 ms instead of 2 ms). After a promotion, the first write waits for a replica to
     * log in with that account.
     */
    @Override
    public void warmLoginCache(Deadline deadline) {
        if (!settings().replicationAccount().hasPassword()) {
            return;
        }
        String user = settings().replication().user();
        try (MysqlConnection session = MysqlConnection.connect(
                settings().socket(), user, settings().replication().password())) {
            session.login(deadline);
        } catch (MysqlException | IOException e) {
            if (!(e instanceof MysqlException cause && cause.code() == OFFLINE_MODE)) {
                LOG.info(
                        "{} cannot log in to this server ({}): the first replica may take longer to connect",
                        user,
                        ErrorText.of(e));
            }
        }
    }

    @Override
    public void checkDynamicSettings(CheckRunner checks) throws MysqlException {
        checks.runBlocking("semi-sync plugins", (session, deadline, found) -> {
            plugins.check(found);
            plugins.checkUpgrade(session.serverVersion(), found);
        });
        MysqlEligibilityChecks.checkDynamicSettings(
                checks,
                settings().agent().user(),
                observer.hasSource(),
                !runningEvents.isManaged() || runningEvents.schedulerRuns());
        EventScheduler.check(checks, runningEvents);
    }

    @Override
    public void checkStaticSettings(CheckRunner checks) throws MysqlException {
        MysqlEligibilityChecks.checkStaticSettings(checks, settings().agent().user());
        ExternalTools.check(checks, settings().rebuild(), SqlDialect.MYSQL);
    }

    /**
     * Kills a deadlocked server. Reporting it as hung would not do: no failover may be possible, and a server that is already fenced is not
     * killed for that.
     */
    @Override
    protected void afterProbe(Observation observation) {
        if (observation.responded() && observer.isDeadlocked()) {
            try {
                ServerProcess server = local.process();
                if (server.killProblem() == null) {
                    starter.killForRestart(
                            server,
                            "it is deadlocked, as when an account statement waits for an ack and keeps the replicas from logging in");
                }
            } catch (EngineException e) {
                LOG.warn("cannot kill the deadlocked server: {}", e.getMessage());
            }
        }
    }

    // Commands.

    @Override
    protected void fenceClients(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        ServerProcess target = fences.fenceTarget();
        if (target == null) {
            return;
        }
        Deadline start = Deadline.now();
        // Set read-only first: offline mode also disconnects the semi-sync replicas, after which waiting commits block
        // it. Skip it during a rebuild: a clone fails on a read-only server, even in its last stage, and the recipient
        // has no client data to write.
        boolean readOnly = rebuilds.isRebuilding()
                || fences.attempt("disabling writes", true, target, READ_ONLY, start.plus(QUERY_WAIT));
        ResumableQuery offlineQuery = new ResumableQuery(GO_OFFLINE);
        boolean disconnected =
                fences.attempt("disconnecting clients", false, target, offlineQuery, start.plus(DISCONNECT_TIMEOUT));
        if (!disconnected && gracePeriod.remainingNanos() > 0) {
            // The clients of a hung server would otherwise wait until it is killed, long after its successor is
            // writable.
            local.resetConnections();
            disconnected = fences.attemptWithRetries(
                    "disconnecting clients", false, target, offlineQuery, Deadline.now(), gracePeriod);
        }
        if (disconnected || target.pollExit() != null) {
            if (!readOnly) {
                LOG.warn("clients are disconnected, but super_read_only is blocked by unacknowledged commits");
            }
            return;
        }
        fences.killUnlessFenced(
                target,
                "it did not enter offline mode within " + (System.nanoTime() - start.nanos()) / 1_000_000 + " ms");
    }

    @Override
    protected StatusReader statusReader() {
        return this;
    }

    @Override
    protected @Nullable Observation drainWrites(ServerProcess server, Deadline deadline) throws EngineException {
        return parts.drainer()
                .drain(server, READ_ONLY, "SET GLOBAL super_read_only=0, GLOBAL read_only=0", null, deadline);
    }

    @Override
    protected @Nullable Observation sealGroupChannel(Duration timeout) throws EngineException {
        truncator.verify();
        rebuilds.requireDataAllowingLogReset("stopping the receiver thread");
        Deadline deadline = Deadline.after(timeout);
        ServerProcess server = local.process();
        Observation observation;
        try {
            // Also set read-only: a commit that waits for an ack is not in the position yet, but could enter it later.
            Query<FullProbe> seal = observer.fullProbe().after(STOP_RECEIVER, READ_ONLY);
            observation = observer.toObservation(server, seal.parse(stopReceiver(seal.sql(), deadline)));
        } catch (MysqlException e) {
            if (isNotReplicaError(e)) {
                setReadOnly("sealing the server", deadline);
                return null;
            }
            killIfCommitsStuck(e);
            throw commands.failure("stopping the receiver thread", e);
        }
        housekeeper.scheduleChannelRestart();
        ReplicaStatus status = observer.lastReplication();
        if (status != null
                && status.source() != null
                && !status.applierRunning()
                && (status.applierErrno() == 0 || UNREADABLE_RELAY_LOG.contains(status.applierErrno()))) {
            startApplier(deadline);
            return null;
        }
        return observation;
    }

    /**
     * Runs the statements that stop the receiver, and disconnects readers if they block. A reader's table lock blocks
     * the applier and therefore the stop, and no member could be promoted meanwhile. Readers can reconnect once this
     * server replicates from a source again.
     */
    private List<QueryResult> stopReceiver(String sql, Deadline deadline) throws EngineException, MysqlException {
        Deadline readerDeadline = deadline.half().atMost(ApplierStallDetector.STALL_TIMEOUT);
        // A lock wait timeout arrives just after this loop. Only that error shows a former primary's stranded commits.
        ResumableQuery query = new ResumableQuery(sql);
        do {
            try {
                return commands.tryRun(query, readerDeadline.atMost(QUERY_WAIT));
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT) {
                    throw e;
                }
            }
            abortConnectionAttempt();
        } while (!readerDeadline.hasPassed());
        fences.attempt(
                "disconnecting readers that may block replication",
                false,
                local.process(),
                GO_OFFLINE,
                Deadline.after(DISCONNECT_TIMEOUT));
        // Offline mode exempts administrative accounts, such as a backup's.
        return evictor.tryRunEvictingReaders(query, deadline);
    }

    /** Resets the receiver thread's connection while it is being opened. The thread would ignore a stop for up to {@code replica_net_timeout}. */
    private void abortConnectionAttempt() throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        HostPort source =
                status == null || status.receiver() != ReplicaStatus.ReceiverState.CONNECTING ? null : status.source();
        if (source != null) {
            local.resetOutgoing(source.port(), local.process());
        }
    }

    private static boolean isNotReplicaError(MysqlException e) {
        return e.kind() == MysqlException.Kind.REJECTED && (e.code() == NOT_CONFIGURED || e.code() == FATAL_ERROR);
    }

    private void startApplier(Deadline deadline) throws EngineException {
        try {
            commands.tryRun(START_APPLIER, deadline);
        } catch (MysqlException e) {
            if (UNREADABLE_RELAY_LOG.contains(e.code())) {
                // The files stay until a primary can replace them, and the server's seal proves nothing.
                relayLog.distrust(deadline);
            } else if (!isNotReplicaError(e)) {
                throw commands.failure("starting the applier thread", e);
            }
        }
    }

    @Override
    protected void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        truncator.verify();
        Deadline deadline = Deadline.after(timeout);
        if (request.requiredAcks() > 0
                && !plugins.sourceLoaded()
                && !rereadPlugins(deadline).sourceLoaded()) {
            throw pluginMissing("enabling writes with semi-sync");
        }
        ReplicaStatus status = observer.lastReplication();
        boolean hasReplicas = status != null && status.hasEnoughSyncReplicas(request.requiredAcks());
        if (!hasReplicas || !observer.hasApplied(request.targetPosition())) {
            startLogAndAwaitApplied(
                    hasReplicas || hasWaitingCommits(status, deadline) ? SqlQueries.NO_OP : SqlQueries.NEW_BINARY_LOG,
                    request.targetPosition(),
                    deadline);
        }
        if (request.requiredAcks() == 0
                && plugins.sourceLoaded()
                && (status == null || status.semiSync().sourceEnabled())) {
            commands.runExpectingStall("disabling semi-sync", plugins.translate(DISABLE_SEMI_SYNC), deadline);
        }
        fences.requireLease(request, leaseValid, deadline);
        // Require acks after catching up, or the applier would wait forever for them, and before enabling writes, so
        // that no commit succeeds without them. A SET assigns its variables in order and stops at the first failure. A
        // drained source has nothing more to send, so clients need not wait the 5 to 25 ms for the receiver to stop.
        // The stop is in the same request, so that an agent crash cannot leave a writable server that still sends acks
        // to another.
        commands.run(
                "enabling writes",
                (request.requiredAcks() > 0 ? requiredAcksSql(request.requiredAcks()) + ", " : "SET ")
                        + "GLOBAL super_read_only=0, GLOBAL read_only=0, GLOBAL offline_mode=0"
                        + (status != null && status.isReceiverStarted() ? ";" + STOP_RECEIVER : ""),
                deadline);
    }

    /**
     * True if commits still wait for acks on a fenced primary. Rotating the binary log would wait for them, and they
     * wait for replicas that cannot connect until offline mode is off.
     */
    private boolean hasWaitingCommits(@Nullable ReplicaStatus status, Deadline deadline) throws EngineException {
        return (status == null || status.source() == null)
                && observer.queryReplication("checking for waiting commits", deadline)
                                .semiSync()
                                .waitingCommits()
                        > 0;
    }

    /**
     * Rotates the binary log and waits for the position in one request. On a busy host each extra request adds
     * scheduling delay for the server's and the agent's threads.
     */
    private void startLogAndAwaitApplied(String startLogSql, String target, Deadline deadline) throws EngineException {
        if (target.isEmpty()) {
            commands.run("rotating the binary log", startLogSql, deadline);
            return;
        }
        String operation = "applying everything up to " + target;
        long startNanos = System.nanoTime();
        String missing = "";
        ApplierStallDetector stallDetector = new ApplierStallDetector();
        boolean polled = false;
        while (true) {
            long remainingMillis = deadline.remaining().toMillis();
            long stepMillis = Math.max(1, Math.min(WAIT_STEP.toMillis(), remainingMillis));
            MysqlQueries.GtidWait wait = commands.run(
                    operation,
                    MysqlQueries.awaitGtids(target, stepMillis).after(polled ? SqlQueries.NO_OP : startLogSql),
                    deadline.plus(WAIT_STEP));
            missing = polled ? missing : wait.missing();
            if (wait.reached()) {
                LOG.info(
                        "applied {} in {} ms",
                        missing.isEmpty() ? "no outstanding transactions" : missing,
                        (System.nanoTime() - startNanos) / 1_000_000);
                return;
            }
            ReplicaStatus status = observer.queryReplication(operation, deadline.plus(WAIT_STEP));
            if (status.applierErrno() != 0) {
                throw new EngineException(operation + ": error " + status.applierErrno() + ": "
                        + ApplierErrorTracker.summarize(status.applierError()));
            }
            if (!polled && status.semiSync().sourceEnabled()) {
                // Otherwise the applier's commits wait forever for acks from a replica that already has them.
                commands.runExpectingStall(operation, plugins.translate(DISABLE_SEMI_SYNC), deadline);
            }
            if (!polled && status.source() != null) {
                if (!status.applierRunning()) {
                    startApplier(deadline);
                }
                MysqlDelay.remove(commands, status, deadline);
            }
            polled = true;
            if (deadline.hasPassed()) {
                throw new EngineException(operation + ": timed out");
            }
            if (stallDetector.isStalled(wait.missing(), System.nanoTime())) {
                evictor.disconnectReaders(deadline);
            }
        }
    }

    private String requiredAcksSql(int requiredAcks) {
        return plugins.translate("SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=" + requiredAcks
                + ", GLOBAL rpl_semi_sync_source_timeout=" + MAX_ACK_TIMEOUT
                + ", GLOBAL rpl_semi_sync_source_wait_no_replica=1"
                + ", GLOBAL rpl_semi_sync_source_wait_point=AFTER_SYNC"
                + ", GLOBAL rpl_semi_sync_source_enabled=1");
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "setting required acks to " + requiredAcks;
        recordOriginals();
        observer.verifyRequiredAcks(operation, expectedAcks, deadline);
        if (requiredAcks > 0) {
            if (!plugins.sourceLoaded() && !rereadPlugins(deadline).sourceLoaded()) {
                throw pluginMissing(operation);
            }
            commands.run(operation, requiredAcksSql(requiredAcks), deadline);
        } else if (plugins.sourceLoaded()) {
            disableSemiSyncOnPrimary(operation, deadline);
        }
        stallResolver.onRequiredAcksSet();
    }

    /** Commits an empty transaction, whose acks cover all earlier ones. It waits for them too, so it gets its own session. */
    @Override
    public void releaseCommits(String replicated, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "committing an empty transaction";
        ProbeResult probe = onProbe(commands.run(operation, probeQuery(), deadline));
        MysqlGtidSet logged = MysqlGtidSet.parse(probe.waitingCommits()).union(probe.applied());
        if (!probe.writable()) {
            return;
        }
        long number = 1
                + logged.guaranteedPart(List.of(probe.serverId()), MysqlGtidSet.parse(""))
                        .transactions();
        while (logged.contains(probe.serverId(), number)) {
            number++;
        }
        try (ReconnectingMysqlConnection session = new ReconnectingMysqlConnection(settings())) {
            session.open(local.process(), deadline);
            session.run(
                    local.process(),
                    "SET gtid_next='" + probe.serverId() + ":" + number + "';BEGIN;COMMIT",
                    deadline.atMost(EMPTY_COMMIT_WAIT));
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
        }
    }

    /**
     * Disables semi-sync without delaying clients. The statement blocks all new connections until the ack receiver
     * thread exits, and that thread polls the replicas' sockets with a timeout of 1 s. Ending one dump thread wakes it,
     * and the replica reconnects immediately. Measured on MySQL 8.0.33: 21 ms instead of 1,000 ms.
     */
    private void disableSemiSyncOnPrimary(String operation, Deadline deadline) throws EngineException {
        String disable = plugins.translate(DISABLE_SEMI_SYNC);
        try {
            // Also opens the second session, which cannot connect while the statement runs.
            List<String> dumpThreads = commands.tryRunSlow(MysqlQueries.SEMI_SYNC_DUMP_THREADS, deadline);
            try {
                commands.tryRun(disable, deadline.atMost(ACK_RECEIVER_EXIT));
                return;
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT || dumpThreads.isEmpty()) {
                    throw e;
                }
            }
            commands.tryRunSlow("KILL QUERY " + dumpThreads.get(0), deadline);
        } catch (MysqlException e) {
            LOG.info("{}: new connections may wait for up to 1 s: {}", operation, e.getMessage());
        }
        commands.runExpectingStall(operation, disable, deadline);
    }

    @Override
    protected void removeOldSource(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "removing the old source";
        ReplicaStatus status = observer.queryReplication(operation, deadline);
        if (status.source() != null) {
            stopReplication(operation, deadline);
            commands.run(operation, RESET_REPLICA, deadline);
        }
        if (plugins.replicaLoaded() && status.semiSync().replicaEnabled()) {
            commands.run(operation, plugins.translate("SET GLOBAL rpl_semi_sync_replica_enabled=0"), deadline);
        }
        housekeeper.scheduleChannelRestart();
        EventScheduler.enable(commands, runningEvents, deadline);
    }

    /**
     * Stops both replication threads. If the source failed while sending a transaction, the applier keeps its rows
     * locked and waits 60 s for the rest before it stops. Killing the workers rolls the partial transaction back
     * immediately. Only for a server that has applied everything it needs.
     */
    private void stopReplication(String operation, Deadline deadline) throws EngineException {
        try {
            commands.tryRunSlow(STOP_REPLICA, deadline.atMost(STOP_TIMEOUT));
            return;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
        }
        ServerProcess server = local.process();
        List<String> workers = fences.queryOrNull(
                "listing the applier workers", server, MysqlQueries.APPLIER_WORKERS, Deadline.after(STOP_TIMEOUT));
        int killed = 0;
        if (workers != null) {
            for (String worker : workers) {
                if (fences.attempt(
                        "killing an applier worker", false, server, "KILL " + worker, Deadline.after(STOP_TIMEOUT))) {
                    killed++;
                }
            }
        }
        LOG.warn("the applier held a partial transaction from the old source; killed {} workers", killed);
        try {
            commands.tryRunSlow(STOP_REPLICA, deadline);
        } catch (MysqlException e) {
            throw killed > 0
                    ? commands.failure(operation, e)
                    : new EngineException(
                            operation
                                    + ": the applier holds row locks and waits 60 s for the rest of a partial transaction from the"
                                    + " failed source; to kill its workers, the agent's account needs: "
                                    + local.grantSql(),
                            e);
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

    @Override
    protected void replicateFrom(FollowRequest request, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "replicating from " + request.source();
        truncator.verify();
        rebuilds.requireCompleteData(operation);
        if (request.sendsAcks()
                && !plugins.replicaLoaded()
                && !rereadPlugins(deadline).replicaLoaded()) {
            throw pluginMissing(operation + " with semi-sync");
        }
        evictor.awaitPendingStatement(operation, deadline);
        ReplicaStatus status = setReadOnly(operation, deadline);
        if (!needsNewRelayLog(status.applierErrno()) || !canRefetch(request, deadline)) {
            try {
                startReplication(request, status, operation, deadline);
                return;
            } catch (EngineException e) {
                if (!(e.getCause() instanceof MysqlException cause && needsNewRelayLog(cause.code()))
                        || !canRefetch(request, deadline)) {
                    throw e;
                }
            }
        }
        discardRelayLog(status, deadline);
        startReplication(
                new FollowRequest(request.source(), request.sendsAcks()),
                observer.queryReplication(operation, deadline),
                operation,
                deadline);
    }

    /** The goal may rest on the last report of a primary that has lost its power too, so the source must show that it is writable now. */
    private boolean canRefetch(FollowRequest request, Deadline deadline) {
        if (!request.sourceHasAll()) {
            return false;
        }
        Deadline halfDeadline = deadline.half();
        try (MysqlConnection source =
                local.openRemoteSession(request.source(), settings().replication(), halfDeadline)) {
            return source.run(MysqlQueries.IS_WRITABLE, halfDeadline);
        } catch (IOException | MysqlException e) {
            LOG.warn(
                    "keeping the unreadable relay log, because {} is unavailable: {}",
                    request.source(),
                    ErrorText.of(e));
            return false;
        }
    }

    private boolean needsNewRelayLog(int error) {
        return UNREADABLE_RELAY_LOG.contains(error) && !relayLogDiscarded;
    }

    /** Deletes a relay log that a crash has damaged. The source sends its transactions again. */
    private void discardRelayLog(ReplicaStatus status, Deadline deadline) throws EngineException {
        String operation = "discarding the unreadable relay log";
        commands.run(operation, STOP_REPLICA, deadline);
        if (status.isReceiverStarted()) {
            // The leader issues a new barrier when it sees the position go back, so it must first see the last ack.
            throw new EngineException(operation + ": the final position is not reported yet");
        }
        LOG.warn(operation);
        relayLog.distrust(deadline);
        commands.run(operation, "RESET REPLICA" + DEFAULT_CHANNEL, deadline);
        relayLogDiscarded = true;
    }

    private void startReplication(FollowRequest request, ReplicaStatus status, String operation, Deadline deadline)
            throws EngineException {
        String semiSyncSql = plugins.replicaLoaded() && !status.matchesAcks(request.sendsAcks())
                ? plugins.translate("SET GLOBAL rpl_semi_sync_replica_enabled=") + (request.sendsAcks() ? 1 : 0) + ";"
                : "";
        ReplicationThreads kept = request.keepStopped().intersect(status.stoppedThreads());
        // The options wait for the end of an external stop, because changing them would discard the relay log.
        boolean configured = request.source().equals(status.source())
                && (kept != ReplicationThreads.NONE || hasOptions(operation, deadline));
        if ((request.reconnect() && configured)
                || (status.receiver() == ReplicaStatus.ReceiverState.CONNECTING
                        && !(configured && semiSyncSql.isEmpty()))) {
            // A separate request: in a combined one, the reset could hit the connection to the new source.
            try {
                stopReceiver(STOP_RECEIVER, deadline);
            } catch (MysqlException e) {
                throw commands.failure(operation, e);
            }
        }
        if (configured) {
            String startSql = semiSyncSql.isEmpty()
                    ? request.reconnect()
                                    || status.receiver() == ReplicaStatus.ReceiverState.STOPPED
                                    || !status.applierRunning()
                            ? startSql(kept) + ";"
                            : ""
                    : semiSyncSql + STOP_RECEIVER + ";" + startSql(kept) + ";";
            commands.run(operation, startSql + ALLOW_READS, deadline);
        } else {
            repoint(request.source(), status, kept, semiSyncSql, operation, deadline);
        }
        if (!semiSyncSql.isEmpty()) {
            housekeeper.scheduleChannelRestart();
        }
        if (status.semiSync().sourceEnabled()) {
            // Last, because it takes a second. The server is read-only, so no waiting commit is falsely reported as
            // acknowledged.
            commands.runExpectingStall(operation, plugins.translate(DISABLE_SEMI_SYNC), deadline);
        }
    }

    /** The statement that starts the threads other than these. */
    private static String startSql(ReplicationThreads kept) {
        return switch (kept) {
            case NONE -> START_REPLICA;
            case RECEIVER -> START_APPLIER;
            case APPLIER -> START_RECEIVER;
            case BOTH -> SqlQueries.NO_OP;
        };
    }

    /** True if the channel has its account and TLS options, and retries its source every second. A manually configured channel usually does not. */
    private boolean hasOptions(String operation, Deadline deadline) throws EngineException {
        MysqlQueries.ConnectionOptions options = commands.run(operation, MysqlQueries.CONNECTION_OPTIONS, deadline)
                .orElse(null);
        return options != null
                && !settings().replicationAccount().isOutdated(options.user())
                && options.retrySeconds() == 1
                && options.retries() >= MIN_RETRIES
                && local.channelTls().isAppliedTo(options.verifiesCertificate(), options.caFile());
    }

    // Errant transactions and rebuilds.

    @Override
    protected ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, Deadline deadline) throws EngineException {
        String operation = "exporting the errant transactions ";
        MysqlGtidSet errant = ((MysqlGtidSet) status.received())
                .minus(MysqlGtidSet.parse(primaryPosition))
                .minus(truncator.savedTransactions());
        if (errant.isEmpty()) {
            return null;
        }
        MysqlGtidSet unapplied = errant.minus(probe.applied());
        if (!unapplied.isEmpty()) {
            throw new EngineException(
                    operation + errant + ": " + unapplied + unappliedMessage(status, "STOP REPLICA; RESET REPLICA"));
        }
        return new MysqlErrantTransactions(errant);
    }

    /** Offline mode rejects the replication account, and the agent's account may not read the logs. */
    @Override
    protected @Nullable ErrantTransactions runExport(List<Path> logs, Deadline deadline, Export export)
            throws EngineException {
        if (!ErrantTransactionExporter.needsServer(logs)) {
            return export.run();
        }
        String operation = "exporting the errant transactions through the server";
        try {
            commands.run(operation, READ_ONLY + ";" + ALLOW_READS, deadline);
            return export.run();
        } finally {
            commands.run(operation, GO_OFFLINE, Deadline.after(QUERY_TIMEOUT));
        }
    }

    @Override
    protected void replaceData(HostPort donor, RebuildOptions options, ProgressListener progress, Deadline deadline)
            throws EngineException {
        new MysqlClone(rebuilds, new CloneReplicationControl(), donor, options, progress, deadline).run();
        truncator.onRebuilt();
    }

    private final class CloneReplicationControl implements MysqlClone.ReplicationControl {
        @Override
        public void stopReplicationIfAny(String operation, Deadline deadline) throws EngineException {
            try {
                stopReplication(operation, deadline);
            } catch (EngineException e) {
                if (!(e.getCause() instanceof MysqlException cause) || !isNotReplicaError(cause)) {
                    throw e;
                }
            }
        }

        @Override
        public void resetAllChannels(MysqlConnection session, Deadline deadline) throws MysqlException {
            MysqlChannels dialect = new MysqlChannels();
            for (UnmanagedChannels.Channel channel : dialect.parseChannels(
                    session.run(dialect.listSql(), deadline).get(0))) {
                String name = SqlLiterals.quote(channel.name());
                session.run("STOP REPLICA FOR CHANNEL " + name + "; RESET REPLICA ALL FOR CHANNEL " + name, deadline);
            }
            try {
                session.run(STOP_REPLICA, deadline);
            } catch (MysqlException e) {
                if (!isNotReplicaError(e)) {
                    throw e;
                }
            }
            session.run(RESET_REPLICA, deadline);
        }
    }

    /** Makes the server read-only, then probes its replication status. */
    private ReplicaStatus setReadOnly(String operation, Deadline deadline) throws EngineException {
        try {
            return observer.updateReplication(
                    commands.tryRun(observer.fullProbe().after(READ_ONLY), deadline));
        } catch (MysqlException e) {
            killIfCommitsStuck(e);
            throw commands.failure(operation + ": disabling writes", e);
        }
    }

    /**
     * Kills a server that cannot become read-only because of unacknowledged commits. It does so only in offline mode;
     * otherwise the cause may be a client's long-running statement.
     */
    private void killIfCommitsStuck(MysqlException e) throws EngineException {
        ServerProcess server = local.process();
        ReplicaStatus status = observer.lastReplication();
        if (e.code() != MysqlException.LOCK_WAIT_TIMEOUT
                || status == null
                || !status.semiSync().sourceEnabled()) {
            return;
        }
        Boolean offline = fences.queryOrNull(
                "checking offline_mode", server, MysqlQueries.IS_OFFLINE, Deadline.after(DISCONNECT_TIMEOUT));
        if (offline != null && offline) {
            throw starter.killForWaitingCommits(server);
        }
    }

    private void repoint(
            HostPort source,
            ReplicaStatus status,
            ReplicationThreads kept,
            String semiSyncSql,
            String operation,
            Deadline deadline)
            throws EngineException {
        // Set the account too: the agents' connectivity checks have tested the login with the configured one.
        String changeSourceSql = "CHANGE REPLICATION SOURCE TO SOURCE_HOST=" + SqlLiterals.quote(source.host())
                + ", SOURCE_PORT="
                + source.port() + ", SOURCE_USER="
                + SqlLiterals.quote(settings().replication().user()) + ", SOURCE_PASSWORD="
                + SqlLiterals.quote(settings().replication().password()) + ", GET_SOURCE_PUBLIC_KEY=1, " + RETRY_OPTIONS
                + local.channelTls().sourceOptions("SOURCE");
        if (status.source() != null) {
            // While the applier runs, the unapplied relay log survives the change.
            String startApplierSql = status.applierRunning() || kept.hasApplier() ? "" : START_APPLIER + ";";
            try {
                evictor.tryRunEvictingReaders(
                        new ResumableQuery(STOP_RECEIVER + ";" + startApplierSql + semiSyncSql + changeSourceSql
                                + DEFAULT_CHANNEL + ";" + startSql(kept) + ";" + ALLOW_READS),
                        deadline);
                return;
            } catch (MysqlException e) {
                boolean needsFullStop =
                        e.code() == STOP_APPLIER_FIRST || e.code() == STOP_REPLICA_FIRST || isNotReplicaError(e);
                if (e.kind() != MysqlException.Kind.REJECTED || !needsFullStop) {
                    throw commands.failure(operation, e);
                }
                LOG.warn("{}: {}: stopping the applier as well", operation, e.getMessage());
            }
        }
        stopReplication(operation, deadline);
        // GTID_ONLY would save CPU time, but needs REQUIRE_ROW_FORMAT, with which pt-table-checksum stops the applier.
        commands.run(
                operation,
                semiSyncSql + changeSourceSql + settings().replicationTls().newChannelOptions("SOURCE")
                        + ", SOURCE_AUTO_POSITION=1"
                        + DEFAULT_CHANNEL + ";" + startSql(kept) + ";" + ALLOW_READS,
                deadline);
    }
}
