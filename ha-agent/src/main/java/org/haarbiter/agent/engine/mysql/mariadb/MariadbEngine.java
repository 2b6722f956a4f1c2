package org.haarbiter.agent.engine.mysql.mariadb;

import static org.haarbiter.common.model.position.MariadbGtidSet.parse;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.mysql.FullProbe;
import org.haarbiter.agent.engine.mysql.ReplicationRows;
import org.haarbiter.agent.engine.mysql.SqlEngine;
import org.haarbiter.agent.engine.mysql.SqlQueries;
import org.haarbiter.agent.engine.mysql.checks.CheckRunner;
import org.haarbiter.agent.engine.mysql.checks.EventScheduler;
import org.haarbiter.agent.engine.mysql.checks.MariadbEligibilityChecks;
import org.haarbiter.agent.engine.mysql.checks.MysqlEligibilityChecks;
import org.haarbiter.agent.engine.mysql.checks.PrivilegedSessions;
import org.haarbiter.agent.engine.mysql.client.MariadbOfflineMode;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.QueryResult;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.ResumableQuery;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.client.SqlDialect;
import org.haarbiter.agent.engine.mysql.client.SqlLiterals;
import org.haarbiter.agent.engine.mysql.mariadb.MariadbQueries.Positions;
import org.haarbiter.agent.engine.mysql.rebuild.BackupServer;
import org.haarbiter.agent.engine.mysql.rebuild.ErrantTransactionExporter;
import org.haarbiter.agent.engine.mysql.rebuild.ExternalTools;
import org.haarbiter.agent.engine.mysql.rebuild.MariadbBackupRestore;
import org.haarbiter.agent.engine.mysql.rebuild.MariadbErrantTransactions;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;
import org.haarbiter.agent.engine.mysql.replication.ApplierErrorTracker;
import org.haarbiter.agent.engine.mysql.replication.ApplierStallDetector;
import org.haarbiter.agent.engine.mysql.replication.MariadbChannels;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.truncation.MariadbBinlogTail;
import org.haarbiter.agent.engine.mysql.workarounds.AgentReplica;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.time.Deadline;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The engine for MariaDB 10.11 to 11.8, with GTIDs. The server must be configured to start read-only. */
public final class MariadbEngine extends SqlEngine {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbEngine.class);

    private static final Duration QUERY_WAIT = Duration.ofMillis(20);
    private static final Duration DISCONNECT_TIMEOUT = Duration.ofMillis(60);

    private static final Duration FENCE_TIMEOUT = Duration.ofMillis(100);

    /** A source with more recent contact than this is expected to respond when the replica disconnects. */
    private static final long SOURCE_IDLE_MILLIS = 400;

    /**
     * The initial pause between connection resets; it doubles each time. Each reset takes 1 to 3 ms of CPU time from
     * the server.
     */
    private static final long INITIAL_RESET_PAUSE_NANOS = 2_000_000;

    private static final long POST_KILL_PAUSE_NANOS = 50_000_000;
    private static final Duration SESSION_END_WAIT = Duration.ofSeconds(2);
    private static final long STALLED_SHUTDOWN_NANOS = 5_000_000_000L;
    private static final Duration WAIT_STEP = Duration.ofMillis(200);
    private static final long UNLIMITED_TIMEOUT_MILLIS = 3_600_000;

    static final Query<SelectedRow> PROBE = Query.select(
            "@@global.server_id",
            "@@version",
            "@@global.read_only",
            "@@global.gtid_slave_pos",
            "@@global.gtid_binlog_state",
            "@@global.event_scheduler",
            "@@thread_handling",
            MariadbOfflineMode.IS_ON);

    private static final Query<Stopped> STOP =
            MariadbQueries.POSITIONS.and(PROBE, Stopped::new).after("STOP SLAVE");

    private record Stopped(Positions positions, SelectedRow probe) {}

    private static final String MAX_ACK_TIMEOUT = "4294967295";

    private static final String ALLOW_WRITES = "SET GLOBAL read_only=0";

    private static final int NOT_CONFIGURED = 1200;

    /** The error for a missing or corrupt replication metadata file, or a relay log that it refers to. */
    private static final int MASTER_INFO_ERROR = 1201;

    /** A further column for MariaDB 11.5 and newer: see {@link #waitCounterSuspect}. */
    private static final String WAITING_SESSIONS_COLUMN = " /*M!110500 , (SELECT COUNT(*) FROM"
            + " information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%') AS WAITING */";

    private final CancelledCommitTracker cancelledCommits;
    private final ServerIdReplacer serverIds;
    private final PrivilegedWriteGuard privilegedWrites;
    private final PrivilegedSessions privilegedSessions;

    /** True if semi-sync was enabled, but not in effect, at the last query of the status. */
    private volatile boolean semiSyncSuspended;

    /**
     * True if the status of this semi-sync primary may have been flushed. MariaDB 11.5's {@code FLUSH GLOBAL STATUS} zeroes the count of
     * waiting sessions even while one waits ({@code reset_stats} in {@code sql/semisync_master.cc}). Until a restart, the count then hides
     * every stalled commit. The process list shows them, but is too expensive for the probes of every server.
     */
    private volatile boolean waitCounterSuspect = true;

    /** True if the last probe or fence found the server in {@linkplain MariadbOfflineMode offline mode}. */
    private volatile boolean offline;

    private volatile String purged = "";
    /** The position at which the last attempt to apply everything ended. Only the command thread uses it. */
    private String stuckAt = "";

    /**
     * Tracks the applier across repoint attempts, because one attempt may be too short to detect a stall. Command
     * thread only.
     */
    private ApplierStallDetector repointStallDetector = new ApplierStallDetector();

    private final TableRebuildKiller tableRebuilds = new TableRebuildKiller(commands);

    /** True if the last {@link #stopApplier} timed out, so that its statement may still be waiting. Command thread only. */
    private boolean applierStopPending;

    private final MariadbDelay.ReceiverControl receiverControl = this::stopReceiver;
    private final MariadbRelayLogRecovery relayRecovery = new MariadbRelayLogRecovery();
    private final @Nullable TlsContext tls;
    private final @Nullable BackupServer backupServer;

    /** True if the agent has the privileges to control the event scheduler, and does so. */
    private volatile boolean controlsScheduler;

    private final MariadbScheduler scheduler;

    /**
     * Starts monitoring, and serves backups if a backup port is configured. The server need not be running yet.
     *
     * @throws org.haarbiter.common.settings.SettingsException if the TLS files are unusable
     */
    public MariadbEngine(MysqlSettings settings) {
        super(settings, SqlDialect.MARIADB, new MariadbChannels());
        this.cancelledCommits = new CancelledCommitTracker(settings.rebuild().stateDirectory());
        this.serverIds = new ServerIdReplacer(
                settings.rebuild().stateDirectory(), settings.agent().user());
        this.privilegedSessions = new PrivilegedSessions(settings);
        this.privilegedWrites = new PrivilegedWriteGuard(commands, settings, privilegedSessions);
        this.scheduler = new MariadbScheduler(runningEvents);
        TlsSettings tlsSettings = settings.rebuild().tls();
        this.tls = tlsSettings == null ? null : TlsContext.load(tlsSettings);
        this.backupServer = settings.rebuild().backupPort() > 0
                ? new BackupServer(rebuilds, preparer().unloggedGtids(), settings, tls)
                : null;
    }

    @Override
    public @Nullable Problem backupProblem() {
        BackupServer server = backupServer;
        return server == null ? null : server.unavailable();
    }

    @Override
    public List<ConnectionLimits> connectionLimits() {
        return backupServer == null ? List.of() : List.of(backupServer.limits());
    }

    @Override
    protected void onClose() {
        if (backupServer != null) {
            backupServer.close();
        }
    }

    @Override
    public Query<SelectedRow> probeQuery() {
        return PROBE;
    }

    @Override
    public ProbeResult onProbe(SelectedRow row) {
        scheduler.onProbe(row.text("@@global.event_scheduler"));
        boolean isOffline = row.isOn(MariadbOfflineMode.IS_ON);
        offline = isOffline;
        return new ProbeResult(
                row.text("@@global.server_id"),
                row.text("@@version"),
                row.isOff("@@global.read_only") && !isOffline,
                preparer()
                        .unloggedGtids()
                        .position(row.text("@@global.gtid_slave_pos"), row.text("@@global.gtid_binlog_state")),
                "",
                purged,
                row.text("@@thread_handling"));
    }

    @Override
    public void refreshMetadata(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline)
            throws MysqlException {
        purged = connection.run(server, MariadbQueries.PURGED_GTIDS, deadline);
    }

    private static MariadbGtidSet union(Position a, Position b) {
        return ((MariadbGtidSet) a).union(b);
    }

    @Override
    public Query<ReplicationRows> replicationQuery() {
        String settingsSql =
                "SELECT @@global.max_connections AS MAX_CONNECTIONS, @@global.rpl_semi_sync_master_enabled AS"
                        + " SOURCE_ENABLED, @@global.rpl_semi_sync_master_timeout AS SOURCE_TIMEOUT,"
                        + " @@global.rpl_semi_sync_master_wait_no_slave AS SOURCE_WAITS,"
                        + " @@global.rpl_semi_sync_master_wait_point AS SOURCE_POINT,"
                        + " @@global.rpl_semi_sync_slave_enabled AS REPLICA_ENABLED, " + RelayLogSettings.COLUMNS
                        + (waitCounterSuspect ? WAITING_SESSIONS_COLUMN : "");
        String countersSql = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_master_status',"
                + "'Rpl_semi_sync_master_clients','Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_master_yes_tx',"
                + "'Rpl_semi_sync_master_no_times','" + MariadbQueries.UNACKED_COMMITS_COUNTER
                + "','Binlog_bytes_written',"
                + "'Rpl_semi_sync_slave_status','Slave_received_heartbeats','Threads_connected',"
                + "'Connection_errors_max_connections','Uptime','Uptime_since_flush_status')";
        return ReplicationRows.query(MariadbChannelStatus.QUERY.sql(), settingsSql, countersSql)
                .and(MariadbQueries.LOG_STATE, ReplicationRows::withLogState);
    }

    @Override
    public ReplicaStatus onReplication(ReplicationRows rows, Position applied) {
        MariadbChannelStatus channel = new MariadbChannelStatus(rows.channel());
        QueryResult settings = rows.settings();
        QueryResult counters = rows.counters();
        trackCancelledCommits(MariadbQueries.UnackedCommits.of(counters, Objects.requireNonNull(rows.logState())));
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

    private void trackCancelledCommits(MariadbQueries.UnackedCommits unacked) {
        cancelledCommits.update(
                unacked.count() + stallResolver.agentReplica().acks(),
                () -> parse(unacked.logged()),
                local.isAdopted() && unacked.semiSyncEnabled(),
                unacked.writable());
    }

    @Override
    protected void afterProbe(Observation observation) {
        cancelledCommits.retryWrite();
        if (observation.waitingMillis() <= 0) {
            stallResolver.agentReplica().onProgress();
        } else if (local.isAdopted()) {
            killIfNoAckCanCome(observation);
        }
        if (observation.writable()
                && local.isAdopted()
                && serverIds.onWriter(observation.instance(), observation.serverId())) {
            housekeeper.wakeUp();
        }
    }

    /**
     * Kills a server whose stalled commits would wait forever. After {@code KILL SOFT} only an ack ends their wait. A shutdown accepts none,
     * and waits for every session without a limit ({@code close_connections} in {@code sql/mysqld.cc}). No client was told of these commits.
     */
    private void killIfNoAckCanCome(Observation observation) {
        AgentReplica agentReplica = stallResolver.agentReplica();
        ServerProcess server = local.monitor().server();
        if (server == null || server.killProblem() != null) {
            return;
        }
        try {
            if (observation.state() == ServerState.REJECTING
                    && (offline || stallResolver.hasKilledWaiter())
                    && serverProbe.notListeningNanos() >= STALLED_SHUTDOWN_NANOS) {
                local.kill(server, "its shutdown waits for commits that can no longer get an ack");
            } else if (observation.responded() && agentReplica.hasFailed()) {
                agentReplica.onKilled();
                starter.killForRestart(
                        server, "its commits wait for an ack that the agent has repeatedly failed to send");
            }
        } catch (EngineException e) {
            LOG.warn("cannot kill the server, whose commits would wait forever: {}", e.getMessage());
        }
    }

    @Override
    public String writerId(String instance, ProbeResult probe) {
        return serverIds.writerId(instance, probe.serverId(), probe.writable());
    }

    @Override
    protected void onDrainedShutdown(String instance) {
        serverIds.onWritesKept(instance);
        housekeeper.wakeUp();
    }

    @Override
    public void markReleased() {
        super.markReleased();
        serverIds.onReleased();
        housekeeper.wakeUp();
    }

    @Override
    public void storeState() {
        super.storeState();
        serverIds.store();
    }

    /** After a failed rotation, {@code log_bin} still shows 1. SHOW MASTER STATUS would block behind waiting commits. */
    @Override
    public String verifyLogSql() {
        return "SELECT BINLOG_GTID_POS('-', 4)";
    }

    @Override
    public String cancelledUpTo() {
        return cancelledCommits.position();
    }

    @Override
    public void onAttach(ReconnectingMysqlConnection connection, ServerProcess server, Deadline deadline) {
        relayRecovery.onRestart();
        cancelledCommits.onRestart();
        scheduler.onRestart();
    }

    @Override
    public long lostMillis() {
        return relayRecovery.lostMillis();
    }

    @Override
    public void checkDynamicSettings(CheckRunner checks) throws MysqlException {
        MariadbEligibilityChecks.checkDynamicSettings(checks, observer.hasSource());
        EventScheduler.check(checks, runningEvents);
        checks.runAdvisory("privileged sessions", privilegedSessions::check);
        if (controlsScheduler) {
            checks.runAdvisory(
                    "event scheduler",
                    (session, deadline, found) -> scheduler.reconcile(session, local.isAdopted(), deadline, found));
        }
        ReplicaStatus status = observer.lastReplication();
        if (local.isAdopted()
                && status != null
                && status.source() != null
                && status.applierErrno() == LocalGtidSkipper.OUT_OF_ORDER) {
            checks.runAdvisory(
                    "own transactions",
                    (session, deadline, found) ->
                            LocalGtidSkipper.skip(settings().dataDirectory(), rebuilds, session));
        }
    }

    @Override
    public void checkStaticSettings(CheckRunner checks) throws MysqlException {
        checks.runBlocking(
                "privileges for the agent",
                (session, deadline, found) -> controlsScheduler = MariadbEligibilityChecks.checkPrivileges(
                        session, settings().agent().user(), deadline, found));
        MysqlEligibilityChecks.checkStartOptions(checks, "slave_skip_errors", SqlDialect.MARIADB);
        ExternalTools.check(checks, settings().rebuild(), SqlDialect.MARIADB);
    }

    // Commands.

    @Override
    protected void fenceClients(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        ServerProcess target = fences.fenceTarget();
        if (target == null) {
            return;
        }
        Deadline start = Deadline.now();
        // It must stay pending for the whole fence, because it holds back new commits.
        ResumableQuery readOnlyQuery = new ResumableQuery("SET SESSION lock_wait_timeout=3600;SET GLOBAL read_only=1");
        boolean fenced = fences.attempt("disabling writes", true, target, readOnlyQuery, start.plus(QUERY_WAIT));
        int resetCount = local.resetConnections();
        ResumableQuery disconnect = new ResumableQuery(MariadbOfflineMode.disconnectSql(settings(), resetCount >= 0));
        if (fenced) {
            killClientSessions(target, start.plus(DISCONNECT_TIMEOUT));
        } else {
            fenced = disconnectOrGoOffline(target, disconnect, start.plus(FENCE_TIMEOUT))
                    || fences.attempt("disabling writes", true, target, readOnlyQuery, start.plus(FENCE_TIMEOUT));
        }
        while (!fenced && gracePeriod.remainingNanos() > 0 && target.pollExit() == null) {
            // Setting read_only waits for running client statements, and one of them may begin to wait for an ack.
            // Connections to a paused server are reset too: their statements would run when it resumes.
            resetCount += Math.max(0, local.resetConnections());
            Deadline graceEnd = Deadline.after(Duration.ofNanos(gracePeriod.remainingNanos()));
            Deadline stepDeadline = graceEnd.atMost(DISCONNECT_TIMEOUT);
            Deadline readOnlyDeadline = graceEnd.atMost(DISCONNECT_TIMEOUT.plus(QUERY_WAIT));
            fenced = disconnectOrGoOffline(target, disconnect, stepDeadline)
                    || fences.attempt("disabling writes", true, target, readOnlyQuery, readOnlyDeadline);
            if (!fenced) {
                // A server with a full listen queue refuses connections immediately; avoid a busy loop.
                LockSupport.parkNanos(Math.min(stepDeadline.remaining().toNanos(), gracePeriod.remainingNanos()));
            }
        }
        if (controlsScheduler) {
            // A server that is still writable must be killed on time.
            suspendScheduler(target, (fenced ? Deadline.now() : start).plus(FENCE_TIMEOUT));
        }
        if (fenced || target.pollExit() != null) {
            LOG.info("fenced in {} us, {} connections reset", (System.nanoTime() - start.nanos()) / 1_000, resetCount);
            return;
        }
        fences.killUnlessFenced(
                target,
                "it did not become read-only within " + (System.nanoTime() - start.nanos()) / 1_000_000 + " ms");
    }

    private void suspendScheduler(ServerProcess target, Deadline deadline) {
        boolean stopped;
        scheduler.beginSuspension();
        try {
            stopped = fences.attempt(
                    "stopping the event scheduler", false, target, "SET GLOBAL event_scheduler=0", deadline);
        } finally {
            scheduler.endSuspension();
        }
        if (!stopped) {
            // The next check stops it.
            housekeeper.wakeUp();
        }
    }

    /**
     * Kills the sessions that block read_only, but ends no wait for an ack.
     *
     * @return true if commits wait, so that the server is now fenced by offline mode
     */
    private boolean disconnectOrGoOffline(ServerProcess target, ResumableQuery disconnect, Deadline deadline) {
        List<QueryResult> results = fences.queryOrNull("disconnecting clients", target, disconnect, deadline);
        if (results == null || !MariadbOfflineMode.isOnAfterDisconnect(results)) {
            return false;
        }
        offline = true;
        LOG.warn("clients and replicas are locked out, but read_only is blocked by unacknowledged commits");
        return true;
    }

    /** Null if the server is not offline. A replica is not queried. */
    private MariadbOfflineMode.@Nullable Status offlineStatus(Deadline deadline) throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        if (!offline && status != null && !status.semiSync().sourceEnabled()) {
            return null;
        }
        MariadbOfflineMode.Status result =
                commands.run("checking for waiting commits", MariadbOfflineMode.STATUS, deadline);
        return result.offline() ? result : null;
    }

    /**
     * Makes an offline server that is no longer the primary read-only. If commits still wait, it is killed, so that its crash recovery rolls
     * them back. If that would not work they are committed, and become errant transactions unless the new primary has them.
     *
     * @throws EngineException also if it has killed the server
     */
    private void removeWaitingCommits(Deadline deadline) throws EngineException {
        MariadbOfflineMode.Status status = offlineStatus(deadline);
        if (status == null) {
            return;
        }
        if (status.hasWaitingCommit()) {
            ServerProcess server = local.process();
            String obstacle = recoveryObstacle(server, deadline);
            if (obstacle == null) {
                throw starter.killForWaitingCommits(server);
            }
            LOG.warn("completing the unacknowledged commits, so the member may need a rebuild: {}", obstacle);
        }
        completeWaitingCommits(deadline);
    }

    /** Why a kill would not remove the waiting commits; null if it would. */
    private @Nullable String recoveryObstacle(ServerProcess server, Deadline deadline) throws EngineException {
        if (server.killProblem() != null) {
            return "the agent cannot kill the server";
        }
        Set<String> sessions = awaitUnpreparedSessions(deadline);
        if (!sessions.isEmpty()) {
            return "crash recovery might not undo the statements of the sessions " + sessions;
        }
        // Recovery also removes a commit that is missing from the redo log, if innodb_flush_log_at_trx_commit is not 3.
        MariadbQueries.LastCommit lastCommit = commands.run(
                "locating the unacknowledged commits",
                MariadbQueries.LAST_COMMIT.after("FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS"),
                deadline);
        try {
            return MariadbBinlogTail.isRemovable(lastCommit.path(settings().dataDirectory()), lastCommit.offset())
                    ? null
                    : "crash recovery cannot undo DDL, XA or a write to a non-transactional table";
        } catch (IOException e) {
            return "the binary log cannot be read (" + ErrorText.of(e) + ")";
        }
    }

    /** Gives the disconnected sessions time to end, and returns the rest that are not prepared. */
    private Set<String> awaitUnpreparedSessions(Deadline deadline) throws EngineException {
        String operation = "listing the pending statements";
        Query<Set<String>> unprepared = MariadbPendingStatements.unpreparedSessions(settings());
        Deadline waitDeadline = deadline.half().atMost(SESSION_END_WAIT);
        Set<String> sessions = commands.run(operation, unprepared, deadline);
        while (!sessions.isEmpty() && !waitDeadline.hasPassed()) {
            LockSupport.parkNanos(POST_KILL_PAUSE_NANOS);
            // Later sessions are logins that offline mode is rejecting.
            sessions.retainAll(commands.run(operation, unprepared, deadline));
        }
        return sessions;
    }

    @Override
    public void completeWaitingCommits(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        if (offlineStatus(deadline) != null) {
            LOG.warn("completing any unacknowledged commits, because the failover may need this server's position");
            completeWaitingCommits(deadline);
        }
    }

    /** Commits what waits on an offline server without telling any client, and replaces offline mode with read_only. */
    private void completeWaitingCommits(Deadline deadline) throws EngineException {
        String operation = "completing the unacknowledged commits";
        commands.run(operation, MariadbOfflineMode.disconnectSql(settings(), false), deadline);
        trackCancelledCommits(commands.run(operation, MariadbQueries.UNACKED_COMMITS, deadline));
        cancelledCommits.onFenced();
        commands.run(operation, requiredAcksSql(0) + ";SET GLOBAL read_only=1;" + MariadbOfflineMode.DISABLE, deadline);
        // The counter must be read before the promotion, after which its increase would count as a cancellation.
        observer.queryReplication(operation, deadline);
    }

    /**
     * Prepares the promotion of a server that may be offline. Its commits keep waiting for the replicas, so that a later failover can still
     * remove them, except in these cases:
     *
     * <ul>
     *   <li>It was selected with a position that includes them. Every later primary must have that, so no crash recovery may remove them.
     *   <li>One of their sessions was killed and the agent cannot send an ack, so that {@link #releaseCommits} could not end its wait.
     *   <li>The server ID must be restored, which kills every session.
     * </ul>
     *
     * @return true if the server is still offline
     */
    private boolean keepWaitingCommits(PromoteRequest request, Deadline deadline) throws EngineException {
        MariadbOfflineMode.Status status = offlineStatus(deadline);
        if (status == null) {
            return false;
        }
        String serverId = commands.run("reading the server ID", MariadbQueries.SERVER_ID, deadline);
        if (request.targetPosition().isEmpty()
                && (!status.hasKilledCommit() || endOfLog(deadline) != null)
                && (request.writerId().isEmpty() || request.writerId().equals(serverId))) {
            if (status.hasKilledCommit()) {
                commands.run(
                        "revoking the cancellations of commits", MariadbOfflineMode.REVOKE_CANCELLATIONS, deadline);
            }
            return true;
        }
        completeWaitingCommits(deadline);
        return false;
    }

    private AgentReplica.@Nullable LogPosition endOfLog(Deadline deadline) throws EngineException {
        try {
            return stallResolver.agentReplica().endOfLog(commands.connection(), local.process(), deadline);
        } catch (MysqlException e) {
            throw commands.failure("locating the binary log", e);
        }
    }

    @Override
    protected boolean locksClientsOut() {
        return offline;
    }

    private void killClientSessions(ServerProcess target, Deadline deadline) {
        List<String> users =
                fences.queryOrNull("listing client sessions", target, MariadbQueries.CLIENT_USERS, deadline);
        if (users == null) {
            return;
        }
        for (String user : users) {
            if (!user.equals(settings().agent().user())
                    && !user.equals(settings().replication().user())
                    && !user.equals("system user")
                    && !user.equals("event_scheduler")
                    && !user.equals("unauthenticated user")
                    && !user.isEmpty()) {
                fences.attempt(
                        "killing the sessions of " + user,
                        false,
                        target,
                        "KILL USER " + SqlLiterals.quote(user),
                        deadline);
            }
        }
    }

    @Override
    protected @Nullable Observation drainWrites(ServerProcess server, Deadline deadline) throws EngineException {
        boolean privileged = privilegedWrites.hasActiveSession(deadline);
        Observation drained = drainWithScheduler(server, deadline);
        if (!privileged) {
            return drained;
        }
        privilegedWrites.block(server.instance(), deadline);
        return null;
    }

    private @Nullable Observation drainWithScheduler(ServerProcess server, Deadline deadline) throws EngineException {
        if (!controlsScheduler) {
            return super.drainWrites(server, deadline);
        }
        scheduler.beginSuspension();
        try {
            return super.drainWrites(server, deadline);
        } finally {
            scheduler.endSuspension();
        }
    }

    @Override
    protected String readOnlySql() {
        // An event whose definer can bypass read_only would keep writing.
        if (!controlsScheduler) {
            return "SET GLOBAL read_only=1";
        }
        // Twice, because a check that began earlier may turn it on while read_only waits for locks.
        return "SET GLOBAL event_scheduler=0, GLOBAL read_only=1, GLOBAL event_scheduler=0";
    }

    @Override
    protected String allowWritesSql() {
        return ALLOW_WRITES;
    }

    @Override
    protected @Nullable Observation sealGroupChannel(Duration timeout) throws EngineException {
        String operation = "stopping the receiver thread";
        rebuilds.requireDataAllowingLogReset(operation);
        Deadline deadline = Deadline.after(timeout);
        removeWaitingCommits(deadline);
        ServerProcess server = local.process();
        serverIds.apply(commands, server.instance(), deadline);
        recoverRelayLog(server, deadline);
        FullProbe stopped = stopReceiver(operation, deadline);
        housekeeper.scheduleChannelRestart();
        if (stopped == null) {
            return null;
        }
        return !observer.updateReplication(stopped).applierRunning()
                        && resumeRelayLog(server, onProbe(stopped.probe()).applied(), deadline)
                ? null
                : observer.toObservation(server, stopped);
    }

    /**
     * Restarts a stopped applier on the existing relay log; true if anything was left to apply. A normal start would
     * discard the received transactions, including acknowledged ones.
     */
    private boolean resumeRelayLog(ServerProcess server, Position applied, Deadline deadline) throws EngineException {
        String operation = "reading the received position";
        MariadbChannelStatus status = commands.run(operation, MariadbChannelStatus.QUERY, deadline);
        // A change of source empties the relay log and the file name, but Gtid_IO_Pos keeps its value until a thread
        // starts.
        if (!status.exists() || status.sourceLogFile().isEmpty() || applied.covers(status.received())) {
            return false;
        }
        // Later events go into a new relay log, as after a restart.
        commands.run("rotating the relay log", "FLUSH RELAY LOGS", deadline);
        relayRecovery.resume(commands, server.instance(), status, deadline);
        return true;
    }

    /**
     * Stops the receiver thread. If the source's host is unreachable, the statement takes 2 s, because the replica
     * reconnects to kill its session there. That connection is therefore reset until the statement returns. If the
     * agent cannot reset connections and the source is idle, the thread is killed first.
     *
     * @return the status after the stop; null if the server has no source
     */
    private @Nullable FullProbe stopReceiver(String operation, Deadline deadline) throws EngineException {
        ReplicaStatus status = observer.lastReplication();
        long lastSeenMillis = observer.sourceLastSeenMillis();
        if (!local.canResetConnections()
                && status != null
                && status.receiver() == ReplicaStatus.ReceiverState.RUNNING
                && (lastSeenMillis < 0 || lastSeenMillis > SOURCE_IDLE_MILLIS)) {
            killReceiver(operation, deadline);
        }
        // A reader's table lock blocks the applier, which in turn blocks STOP SLAVE.
        Deadline readerDeadline = deadline.half().atMost(ApplierStallDetector.STALL_TIMEOUT);
        boolean disconnected = false;
        long pauseNanos = INITIAL_RESET_PAUSE_NANOS;
        Duration wait = local.canResetConnections() && status != null ? QUERY_WAIT : readerDeadline.remaining();
        Query<FullProbe> query = observer.fullProbe().after("STOP SLAVE IO_THREAD");
        ResumableQuery stop = new ResumableQuery(query.sql());
        while (true) {
            try {
                return query.parse(commands.tryRun(stop, deadline.atMost(wait)));
            } catch (MysqlException e) {
                if (isNotReplicaError(e)) {
                    return null;
                }
                if (e.kind() != MysqlException.Kind.TIMEOUT || deadline.hasPassed()) {
                    throw commands.failure(operation, e);
                }
            }
            HostPort source = status == null ? null : status.source();
            if (source != null) {
                local.resetOutgoing(source.port(), local.process());
            }
            if (!disconnected && readerDeadline.hasPassed()) {
                disconnected = true;
                killClientSessions(local.process(), Deadline.after(DISCONNECT_TIMEOUT));
            }
            wait = local.canResetConnections() && status != null ? Duration.ofNanos(pauseNanos) : deadline.remaining();
            pauseNanos = Math.min(2 * pauseNanos, QUERY_WAIT.toNanos());
        }
    }

    private void killReceiver(String operation, Deadline deadline) throws EngineException {
        List<String> threads = commands.run(operation, MariadbQueries.RECEIVER_THREADS, deadline);
        if (threads.size() > 1) {
            // One of them belongs to an unmanaged channel, and they cannot be distinguished.
            return;
        }
        for (String thread : threads) {
            fences.queryOrNull(
                    "killing the receiver thread", local.process(), "KILL " + thread, Deadline.after(QUERY_WAIT));
        }
        if (!threads.isEmpty()) {
            // There is no way to observe when the killed thread is ready to be stopped without delay.
            LockSupport.parkNanos(POST_KILL_PAUSE_NANOS);
        }
    }

    private static boolean isNotReplicaError(MysqlException e) {
        return e.kind() == MysqlException.Kind.REJECTED && e.code() == NOT_CONFIGURED;
    }

    @Override
    protected void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        requireAtMostOne(request.requiredAcks());
        boolean commitsWait = keepWaitingCommits(request, deadline);
        String allowWrites = commitsWait ? ALLOW_WRITES + ";" + MariadbOfflineMode.DISABLE : ALLOW_WRITES;
        ReplicaStatus status = observer.lastReplication();
        cancelledCommits.onPromoted(observer::hasApplied);
        serverIds.prepareWrites(commands, local.process().instance(), request.writerId(), deadline);
        // A rotation would queue behind the waiting commits.
        boolean keepsLog = commitsWait || (status != null && status.hasEnoughSyncReplicas(request.requiredAcks()));
        if (!keepsLog || !observer.hasApplied(request.targetPosition())) {
            Positions positions = commands.run(
                    "rotating the binary log",
                    MariadbQueries.POSITIONS.after(keepsLog ? SqlQueries.NO_OP : SqlQueries.NEW_BINARY_LOG),
                    deadline);
            awaitApplied(positions, request.targetPosition(), new ApplierStallDetector(), false, deadline, deadline);
        }
        if (privilegedWrites.beforePromotion(local.process().instance(), deadline)) {
            housekeeper.wakeUp();
        }
        if (status != null && status.isReceiverStarted()) {
            enableWritesThenStop(request, allowWrites, leaseValid, deadline);
            return;
        }
        // Stop the applier first: its last transaction appears in the position just before the commit finishes, and
        // that commit would wait forever for an ack. Require acks before enabling writes, so that no commit succeeds
        // without them.
        commands.run(
                "setting required acks to " + request.requiredAcks(),
                (status == null || status.source() != null ? "STOP SLAVE;" : "")
                        + requiredAcksSql(request.requiredAcks()),
                deadline);
        fences.requireLease(request, leaseValid, deadline);
        commands.run("enabling writes", allowWrites, deadline);
    }

    /**
     * Enables writes, then stops replication: a drained source has nothing more to send, so clients need not wait for
     * the stop. Both go in one request, so that an agent crash cannot leave a writable server that still sends acks to
     * another.
     */
    private void enableWritesThenStop(
            PromoteRequest request, String allowWrites, BooleanSupplier leaseValid, Deadline deadline)
            throws EngineException {
        String operation = "enabling writes";
        fences.requireLease(request, leaseValid, deadline);
        try {
            commands.tryRun(
                    "STOP SLAVE SQL_THREAD;" + requiredAcksSql(request.requiredAcks()) + ";" + allowWrites
                            + ";STOP SLAVE",
                    deadline.atMost(QUERY_WAIT));
            return;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.TIMEOUT) {
                throw commands.failure(operation, e);
            }
        }
        // The usual cause is an unresponsive source.
        stopReceiver(operation, deadline);
        if (!onProbe(commands.run(operation, probeQuery(), deadline)).writable()) {
            throw new EngineException(operation + ": the server is still read-only");
        }
    }

    /**
     * As {@link #awaitApplied}, for a replica whose next source has all those transactions. A replica that makes no
     * progress between two attempts is treated as stuck, for example on a partially received transaction. The new
     * source resends the remainder.
     *
     * @param newSource true if the source changes. Its commits may wait for this replica, so readers that block the
     *     applier are disconnected, and a table rebuild is not awaited
     * @param mayDiscard see {@link FollowRequest#sourceHasAll}
     */
    private void awaitAppliedOrStall(
            Positions positions, String target, boolean newSource, boolean mayDiscard, Deadline deadline)
            throws EngineException {
        Deadline halfDeadline = deadline.half();
        try {
            Positions reached = awaitApplied(
                    positions, target, newSource ? repointStallDetector : null, newSource, halfDeadline, deadline);
            if (!mayDiscard && !hasApplied(reached, target)) {
                throw new EngineException(
                        "the applier is rebuilding a table, and is interrupted only once the new source is writable");
            }
            repointStallDetector = new ApplierStallDetector();
            stuckAt = "";
        } catch (EngineException e) {
            Positions latest = commands.run("reading the applied position", MariadbQueries.POSITIONS, deadline);
            String progress = latest.replicated() + " of " + target;
            if (!progress.equals(stuckAt) || !mayDiscard) {
                stuckAt = progress;
                throw e;
            }
            LOG.warn("{}; discarding the remainder, which the source will resend", e.getMessage());
        }
    }

    /**
     * Waits until the server has applied everything up to the position.
     *
     * @param positions as recently read
     * @param untilTableRebuild true to return early if the applier is rebuilding a table, which may take hours
     * @param waitDeadline when to stop waiting. A query that has begun by then has until {@code deadline}, because a timeout would end the session
     * @return the current positions
     */
    private Positions awaitApplied(
            Positions positions,
            String target,
            @Nullable ApplierStallDetector stallDetector,
            boolean untilTableRebuild,
            Deadline waitDeadline,
            Deadline deadline)
            throws EngineException {
        String operation = "applying everything up to " + target;
        boolean polled = false;
        boolean delayRemoved = false;
        while (true) {
            if (hasApplied(positions, target)) {
                if (delayRemoved) {
                    MariadbDelay.switchToGtid(commands, deadline);
                }
                return positions;
            }
            long remainingMillis = waitDeadline.remaining().toMillis();
            if (remainingMillis <= 0) {
                throw new EngineException(operation + ": timed out; applied so far: " + positions.replicated());
            }
            if (polled) {
                ReplicaStatus status = observer.queryReplication(operation, deadline);
                if (status.applierErrno() != 0) {
                    throw new EngineException(operation + ": error " + status.applierErrno() + ": "
                            + ApplierErrorTracker.summarize(status.applierError()));
                }
                if (status.semiSync().sourceEnabled()) {
                    // Otherwise the applier's commits wait forever for acks from a replica that already has them.
                    commands.run(operation, "SET GLOBAL rpl_semi_sync_master_enabled=0", deadline);
                }
                MariadbGtidSet applied = positions.union();
                if (!delayRemoved && MariadbDelay.remove(commands, receiverControl, applied, parse(target), deadline)) {
                    delayRemoved = true;
                } else if (status.source() != null && !status.applierRunning()) {
                    throw new EngineException(operation
                            + ": the applier thread is stopped, so the relay log is lost; applied so far: "
                            + positions.replicated());
                }
                if (untilTableRebuild && !delayRemoved && tableRebuilds.isRebuilding(deadline)) {
                    return positions;
                }
                if (stallDetector != null && stallDetector.isStalled(positions.replicated(), System.nanoTime())) {
                    evictor.disconnectReaders(deadline);
                }
            }
            polled = true;
            Duration step = Duration.ofMillis(Math.min(WAIT_STEP.toMillis(), remainingMillis));
            positions = commands.run(
                    operation,
                    MariadbQueries.POSITIONS.after(
                            MariadbQueries.gtidWaitSql(parse(target).newest(), step)),
                    deadline.notBefore(waitDeadline.plus(WAIT_STEP)));
        }
    }

    /** The server's own earlier writes are only in the binary log state, which MASTER_GTID_WAIT ignores. */
    private boolean hasApplied(Positions positions, String target) throws EngineException {
        return preparer()
                .unloggedGtids()
                .position(positions.replicated(), positions.logged())
                .covers(parse(target));
    }

    private static void requireAtMostOne(int requiredAcks) throws EngineException {
        if (requiredAcks > 1) {
            throw new EngineException("setting required acks to " + requiredAcks
                    + ": MariaDB supports at most one: lower the group's required acks to 1");
        }
    }

    private static String requiredAcksSql(int requiredAcks) {
        return requiredAcks > 0
                ? "SET GLOBAL rpl_semi_sync_master_timeout=" + MAX_ACK_TIMEOUT
                        + ", GLOBAL rpl_semi_sync_master_wait_no_slave=1"
                        + ", GLOBAL rpl_semi_sync_master_wait_point=AFTER_SYNC"
                        + ", GLOBAL rpl_semi_sync_master_enabled=1"
                : "SET GLOBAL rpl_semi_sync_master_enabled=0";
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        requireAtMostOne(requiredAcks);
        Deadline deadline = Deadline.after(timeout);
        String operation = "setting required acks to " + requiredAcks;
        recordOriginals();
        verifyRequiredAcks(operation, expectedAcks, deadline);
        commands.run(operation, requiredAcksSql(requiredAcks), deadline);
        stallResolver.onRequiredAcksSet();
    }

    /**
     * Cancels the wait of the first commit group. That frees the binary log for the next commit, whose ack covers the rest. The query ID
     * cannot match a later statement of the same session. A session that the agent has disconnected ignores that, so it gets an ack.
     */
    @Override
    public void releaseCommits(String replicated, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "releasing the commits up to " + replicated;
        // In this order, so that the position includes the waiting group, and everything that an ack would cover.
        AgentReplica.LogPosition end = endOfLog(deadline);
        record Stall(Optional<MariadbQueries.Waiter> waiter, Set<String> runningAppliers) {}
        Stall stall = commands.run(
                operation, MariadbQueries.WAITER.and(MariadbQueries.RUNNING_APPLIERS, Stall::new), deadline);
        MariadbQueries.Waiter waiter = stall.waiter().orElse(null);
        if (waiter == null || !parse(replicated).covers(parse(waiter.logged()))) {
            return;
        }
        try {
            // A parallel applier does not stop when its worker is killed, so it could not be restarted either.
            if (waiter.isKilled()
                    || (waiter.isParallelWorker()
                            && end != null
                            && stallResolver.agentReplica().mayConnect(deadline))) {
                stallResolver.agentReplica().acknowledge(end, commands.connection(), local.process(), deadline);
                return;
            }
            commands.tryRun("KILL QUERY ID " + waiter.queryId(), deadline);
        } catch (MysqlException e) {
            if (e.code() != MysqlException.NO_SUCH_QUERY) {
                throw commands.failure(operation, e);
            }
            return;
        }
        if (waiter.isApplier()) {
            restartKilledApplier(stall.runningAppliers(), deadline);
        }
    }

    /** An applier stops after a kill of its query. The process list does not show its channel, so this waits for one of these to stop. */
    private void restartKilledApplier(Set<String> wereRunning, Deadline deadline) throws EngineException {
        String operation = "restarting the applier whose commit was released";
        while (!deadline.hasPassed()) {
            Set<String> stopped = new TreeSet<>(wereRunning);
            stopped.removeAll(commands.run(operation, MariadbQueries.RUNNING_APPLIERS, deadline));
            for (String channel : stopped) {
                if (externalChannel.restartLater(channel)) {
                    housekeeper.wakeUp();
                } else {
                    commands.run(operation, "START SLAVE " + SqlLiterals.quote(channel) + " SQL_THREAD", deadline);
                }
            }
            if (!stopped.isEmpty()) {
                return;
            }
            LockSupport.parkNanos(QUERY_WAIT.toNanos());
        }
        throw new EngineException(operation + ": it has not stopped yet; start it if it does");
    }

    @Override
    protected void removeOldSource(Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "removing the old source";
        ReplicaStatus status = observer.queryReplication(operation, deadline);
        if (status.source() != null) {
            commands.run(operation, "STOP SLAVE; RESET SLAVE ALL", deadline);
        }
        if (status.semiSync().replicaEnabled()) {
            commands.run(operation, "SET GLOBAL rpl_semi_sync_slave_enabled=0", deadline);
        }
        housekeeper.scheduleChannelRestart();
        EventScheduler.enable(commands, runningEvents, deadline);
    }

    @Override
    protected void replicateFrom(FollowRequest request, Duration timeout) throws EngineException {
        Deadline deadline = Deadline.after(timeout);
        String operation = "replicating from " + request.source();
        rebuilds.requireCompleteData(operation);
        if (applierStopPending && commands.connection().isPending()) {
            tableRebuilds.kill(deadline);
        } else {
            applierStopPending = false;
        }
        removeWaitingCommits(deadline);
        evictor.awaitPendingStatement(operation, deadline);
        ServerProcess server = local.process();
        // The receiver does not wait, because the new primary's commits may need its acks.
        boolean defersApplier = privilegedWrites.awaitsReconnects()
                && observer.queryReplication(operation, deadline).source() == null;
        if (!defersApplier) {
            allowApplierWrites(server, deadline);
        }
        boolean newServerId = serverIds.apply(commands, server.instance(), deadline);
        if (newServerId) {
            stopReceiver(operation, deadline);
        }
        if (request.keepStopped() == ReplicationThreads.NONE) {
            // Otherwise an earlier request has started replication in this process.
            recoverRelayLog(server, deadline);
        }
        Query<Snapshot> readOnly = snapshotQuery().after("SET GLOBAL read_only=1");
        Snapshot snapshot = commands.run(operation + ": disabling writes", readOnly, deadline);
        ReplicaStatus status = observer.updateReplication(snapshot.server());
        boolean stopped = !status.isReceiverStarted() && !status.applierRunning();
        // A delayed replica's account changes only now, when a start would discard its relay log anyway.
        boolean replacesAccount = stopped
                && snapshot.channel().isDelayed()
                && settings().replicationAccount().isOutdated(snapshot.channel().user());
        ReplicationThreads kept = replacesAccount || newServerId
                ? ReplicationThreads.NONE
                : request.keepStopped().intersect(status.stoppedThreads());
        if (kept.hasReceiver() && request.source().equals(status.source())) {
            commands.run(operation, semiSyncSql(request, status) + SqlQueries.NO_OP, deadline);
            return;
        }
        boolean skipped = stopped
                && skipWritesOfFormerIds(
                        snapshot.positions(), onProbe(snapshot.server().probe()), deadline);
        // After an operator's STOP SLAVE, a plain start would discard the relay log, and the source may fail before it
        // has resent that.
        boolean resumed = stopped
                && !skipped
                && request.source().equals(status.source())
                && status.applierErrno() == 0
                && !MariadbDelay.isDelayed(commands, deadline)
                && resumeRelayLog(server, onProbe(snapshot.server().probe()).applied(), deadline);
        if (resumed) {
            // A long backlog is fetched again: the replica sends no acks meanwhile, and its position shows that loss.
            commands.run(
                    operation,
                    MariadbQueries.gtidWaitSql(
                            relayRecovery.received(), deadline.half().remaining()),
                    deadline);
            stopApplier(operation, deadline);
        }
        if (resumed) {
            // The data has changed, so the stop no longer protects a backup, and the operator may have ended it
            // meanwhile.
            kept = ReplicationThreads.NONE;
        } else if (defersApplier) {
            kept = ReplicationThreads.APPLIER;
        }
        if (skipped || resumed) {
            snapshot = commands.run(operation, readOnly, deadline);
            status = observer.updateReplication(snapshot.server());
        }
        String semiSyncSql = semiSyncSql(request, status);
        try {
            MariadbChannelStatus channel = snapshot.channel();
            if (replacesAccount || (channel.exists() && channel.usesFilePositions())) {
                if (request.source().equals(status.source()) && status.applierRunning()) {
                    awaitAppliedByFilePosition(operation, deadline);
                }
                repoint(request, status, kept, snapshot.positions(), semiSyncSql, operation, deadline);
            } else {
                // A manually configured channel usually reconnects only once a minute.
                boolean hasOptions = !channel.exists()
                        || (channel.connectRetrySeconds() == 1
                                && !settings().replicationAccount().isOutdated(channel.user())
                                && local.channelTls().isAppliedTo(channel.verifiesCertificate(), channel.caFile()));
                configureSource(
                        request, status, kept, hasOptions, snapshot.positions(), semiSyncSql, operation, deadline);
            }
        } catch (EngineException e) {
            if (!(e.getCause() instanceof MysqlException cause) || cause.code() != MASTER_INFO_ERROR) {
                throw e;
            }
            // The server was killed while deleting its relay logs, and rejects every replication statement except RESET
            // SLAVE ALL. The logs are unreadable anyway, so it resumes from its applied position.
            LOG.warn("{}: {}; recreating the replication settings", operation, cause.getMessage());
            commands.run(operation, "RESET SLAVE ALL", deadline);
            Snapshot refreshed = commands.run(operation, snapshotQuery(), deadline);
            repoint(
                    request,
                    observer.updateReplication(refreshed.server()),
                    kept,
                    refreshed.positions(),
                    semiSyncSql,
                    operation,
                    deadline);
        }
        cancelledCommits.clear();
        serverIds.onWritesKept(server.instance());
        if (!semiSyncSql.isEmpty()) {
            housekeeper.scheduleChannelRestart();
        }
        if (status.semiSync().sourceEnabled()) {
            commands.run(operation, "SET GLOBAL rpl_semi_sync_master_enabled=0", deadline);
        }
        if (defersApplier) {
            allowApplierWrites(server, deadline);
            commands.run(operation, "START SLAVE SQL_THREAD", deadline);
        }
    }

    /** The server's positions and status, from one request. */
    private record Snapshot(Positions positions, FullProbe server) {
        MariadbChannelStatus channel() {
            return new MariadbChannelStatus(server.replication().channel());
        }
    }

    private Query<Snapshot> snapshotQuery() {
        return MariadbQueries.POSITIONS.and(observer.fullProbe(), Snapshot::new);
    }

    private void allowApplierWrites(ServerProcess server, Deadline deadline) throws EngineException {
        if (privilegedWrites.beforeApplier(server.instance(), deadline)) {
            // A check may have reported the setting.
            housekeeper.wakeUp();
        }
    }

    /** The statement that turns the acks on or off, with a semicolon; empty if they are as requested. */
    private static String semiSyncSql(FollowRequest request, ReplicaStatus status) {
        return status.matchesAcks(request.sendsAcks())
                ? ""
                : "SET GLOBAL rpl_semi_sync_slave_enabled=" + (request.sendsAcks() ? 1 : 0) + ";";
    }

    /** The statement that starts the threads other than these. */
    private static String startSql(ReplicationThreads kept) {
        return switch (kept) {
            case NONE -> "START SLAVE";
            case RECEIVER -> "START SLAVE SQL_THREAD";
            case APPLIER -> "START SLAVE IO_THREAD";
            case BOTH -> SqlQueries.NO_OP;
        };
    }

    /**
     * Stops both replication threads, so that the next start discards the relay log. The applier first finishes its statement, so readers
     * that block it are disconnected, and a table rebuild is killed.
     *
     * @return the final positions
     */
    private Positions stopApplier(String operation, Deadline deadline) throws EngineException {
        ResumableQuery stop = new ResumableQuery(STOP.sql());
        ApplierStallDetector stallDetector = new ApplierStallDetector();
        boolean killed = false;
        applierStopPending = true;
        while (true) {
            if (stallDetector.isStalled("", System.nanoTime())) {
                evictor.disconnectReaders(deadline);
            }
            try {
                Stopped stopped = STOP.parse(commands.tryRun(stop, deadline.atMost(WAIT_STEP)));
                applierStopPending = false;
                if (killed) {
                    // A statement that completes despite the kill is in the binary log, but may be missing from
                    // gtid_slave_pos.
                    skipWritesOfFormerIds(stopped.positions(), onProbe(stopped.probe()), deadline);
                }
                return stopped.positions();
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.TIMEOUT || deadline.hasPassed()) {
                    throw commands.failure(operation, e);
                }
            }
            killed |= tableRebuilds.kill(deadline);
        }
    }

    /**
     * Makes a stopped server continue after what it wrote with an earlier {@code server_id}. {@code MASTER_DEMOTE_TO_SLAVE} skips only what
     * has the current one.
     *
     * @param positions as recently read
     * @return true if there were such writes
     */
    private boolean skipWritesOfFormerIds(Positions positions, ProbeResult probe, Deadline deadline)
            throws EngineException {
        MariadbGtidSet replicated = parse(positions.replicated());
        MariadbGtidSet start = positions.union().newest();
        MariadbGtidSet written = start.minus(replicated);
        if (written.equals(written.guaranteedPart(List.of(probe.serverId()), parse("")))) {
            return false;
        }
        commands.run(
                "skipping the server's own writes (all its replication connections must be stopped: STOP ALL SLAVES)",
                "SET GLOBAL gtid_slave_pos=" + SqlLiterals.quote(start.toString()),
                deadline);
        return true;
    }

    /**
     * Starts applying the relay logs from before a restart. Call it before the first command that may start replication
     * or that reads the server's position.
     */
    private void recoverRelayLog(ServerProcess server, Deadline deadline) throws EngineException {
        if (!relayRecovery.isRecovered(server.instance())) {
            Positions positions = commands.run("reading the applied position", MariadbQueries.POSITIONS, deadline);
            relayRecovery.recover(commands, server.instance(), positions.union(), deadline);
        }
    }

    /**
     * Briefly waits until a channel that uses file positions has applied its relay log. No GTID shows those
     * transactions, and reconfiguring the channel discards them. The only other server that has them may be the source,
     * which can fail. Transactions that are not applied in time are fetched again.
     */
    private void awaitAppliedByFilePosition(String operation, Deadline deadline) throws EngineException {
        if (stopReceiver(operation, deadline) == null) {
            return;
        }
        MariadbChannelStatus status = commands.run(operation, MariadbChannelStatus.QUERY, deadline);
        commands.run(
                operation,
                MariadbQueries.filePositionWaitSql(status, deadline.half().remaining()),
                deadline);
    }

    private void configureSource(
            FollowRequest request,
            ReplicaStatus status,
            ReplicationThreads kept,
            boolean hasOptions,
            Positions positions,
            String semiSyncSql,
            String operation,
            Deadline deadline)
            throws EngineException {
        boolean sameSource = request.source().equals(status.source());
        if (sameSource && !hasOptions && status.applierRunning() && !MariadbDelay.isDelayed(commands, deadline)) {
            // Prevent a second attempt from discarding the relay log: no other server may have its transactions.
            stuckAt = "";
            try {
                // Its wait for the applier ends halfway to the deadline, which leaves time to start again.
                repoint(request, status, kept, positions, semiSyncSql, operation, deadline);
            } catch (EngineException e) {
                if (e.getCause() != null) {
                    throw e;
                }
                // Keeping the received transactions matters more than the options.
                LOG.warn("{}: cannot change the channel's options: {}", operation, e.getMessage());
                commands.run(operation, semiSyncSql + "START SLAVE", deadline);
            }
        } else if (sameSource && kept.hasApplier() && status.isReceiverStarted()) {
            commands.run(operation, semiSyncSql + SqlQueries.NO_OP, deadline);
            if ((request.reconnect() || !semiSyncSql.isEmpty())
                    && !resetReceiver(request, operation, deadline)
                    && !semiSyncSql.isEmpty()) {
                stopReceiver(operation, deadline);
                commands.run(operation, startSql(kept), deadline);
            }
        } else if (sameSource) {
            boolean stopped = status.receiver() == ReplicaStatus.ReceiverState.STOPPED;
            boolean restart = request.reconnect() || !semiSyncSql.isEmpty();
            if (restart && !stopped) {
                stopReceiver(operation, deadline);
            }
            if (restart || stopped || !status.applierRunning()) {
                // Also after error 1236, which the server does not retry: the source has caught up by now, or soon
                // will.
                commands.run(operation, semiSyncSql + startSql(kept), deadline);
            }
        } else {
            repoint(request, status, kept, positions, semiSyncSql, operation, deadline);
        }
    }

    /**
     * Resets the receiver's connection, so that it reconnects and reads the semi-sync setting again. With the applier stopped, a restart of the
     * receiver would discard the relay log, and acknowledged transactions would be missing until they are fetched again.
     *
     * @return false if the receiver may not have the requested setting
     */
    private boolean resetReceiver(FollowRequest request, String operation, Deadline deadline) throws EngineException {
        if (local.resetOutgoing(request.source().port(), local.process()) <= 0) {
            return false;
        }
        Deadline halfDeadline = deadline.half();
        while (!observer.queryReplication(operation, deadline).matchesAcks(request.sendsAcks())) {
            if (halfDeadline.hasPassed()) {
                return false;
            }
            LockSupport.parkNanos(QUERY_WAIT.toNanos());
        }
        return true;
    }

    // Errant transactions and rebuilds.

    @Override
    protected ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, Deadline deadline) throws EngineException {
        String operation = "exporting the errant transactions";
        MariadbGtidSet primary = parse(primaryPosition);
        if (!probe.applied().covers(status.received()) && !primary.covers(status.received())) {
            throw new EngineException(operation + ": " + status.received().minus(probe.applied())
                    + unappliedMessage(status, "STOP SLAVE; RESET SLAVE, and a restart of this agent"));
        }
        Positions positions = commands.run(operation, MariadbQueries.POSITIONS, deadline);
        MariadbErrantTransactions errant =
                new MariadbErrantTransactions(primary, parse(positions.logged()), parse(positions.replicated()));
        if (errant.isEmpty()) {
            return null;
        }
        // A rebuild is about to discard them.
        serverIds.onWriter(local.process().instance(), probe.serverId());
        serverIds.store();
        return errant;
    }

    @Override
    protected void replaceData(HostPort donor, RebuildOptions options, ProgressListener progress, Deadline deadline)
            throws EngineException {
        new MariadbBackupRestore(rebuilds, preparer().unloggedGtids(), donor, options, tls, progress, deadline).run();
    }

    /**
     * Repoints the replica to another source.
     *
     * @param initialStatus a recent replication status
     * @param kept the threads that stay stopped
     * @param positions as read at the same time
     */
    private void repoint(
            FollowRequest request,
            ReplicaStatus initialStatus,
            ReplicationThreads kept,
            Positions positions,
            String semiSyncSql,
            String operation,
            Deadline deadline)
            throws EngineException {
        HostPort source = request.source();
        ReplicaStatus status = initialStatus;
        boolean newChannel = status.source() == null;
        if (status.receiver() != ReplicaStatus.ReceiverState.STOPPED) {
            FullProbe stopped = stopReceiver(operation, deadline);
            status = stopped == null ? status : observer.updateReplication(stopped);
        }
        if (status.applierRunning() && !MariadbDelay.isDelayed(commands, deadline)) {
            // Stopping the applier too would discard the unapplied relay log.
            awaitAppliedOrStall(
                    positions,
                    status.received().toString(),
                    !source.equals(initialStatus.source()),
                    request.sourceHasAll(),
                    deadline);
        }
        if (!newChannel) {
            positions = stopApplier(operation, deadline);
        }
        relayRecovery.onDropped(positions.union());
        evictor.runEvictingReaders(
                operation,
                semiSyncSql + "CHANGE MASTER TO MASTER_HOST="
                        + SqlLiterals.quote(source.host())
                        + ", MASTER_PORT=" + source.port()
                        // The agents' connectivity checks have tested the login with this account.
                        + ", MASTER_USER="
                        + SqlLiterals.quote(settings().replication().user()) + ", MASTER_PASSWORD="
                        + SqlLiterals.quote(settings().replication().password())
                        + local.channelTls().sourceOptions("MASTER")
                        + (newChannel ? settings().replicationTls().newChannelOptions("MASTER") : "")
                        + ", MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.2, MASTER_USE_GTID=slave_pos"
                        + (positions.hasLocalWrites() ? ", MASTER_DEMOTE_TO_SLAVE=1" : "") + ";" + startSql(kept),
                deadline);
    }
}
