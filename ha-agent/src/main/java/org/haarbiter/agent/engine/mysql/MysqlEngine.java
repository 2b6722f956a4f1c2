package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The engine for MySQL 8.4 and newer, with GTIDs. The server must be configured to start fenced. */
public final class MysqlEngine extends SqlEngine {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlEngine.class);

    private static final EngineCapabilities CAPABILITIES =
            new EngineCapabilities("mysql", PositionKind.MYSQL_GTID, true);

    private static final long QUERY_WAIT_NANOS = 20_000_000;
    private static final long DISCONNECT_TIMEOUT_NANOS = 100_000_000;
    private static final long STOP_TIMEOUT_NANOS = 100_000_000;
    private static final long WAIT_STEP_MILLIS = 200;

    /**
     * The shortest acknowledgement timeout that counts as unlimited. A shorter one lets a commit through unacknowledged while an
     * operator still examines the outage.
     */
    private static final long UNLIMITED_TIMEOUT_MILLIS = 3_600_000;

    private static final String READ_ONLY = "SET GLOBAL super_read_only=1";
    private static final String NO_OP = "DO 0";

    /**
     * The clause for the group's own channel. A member may also have an operator's channels: without this clause a statement means all
     * channels, or is refused.
     */
    private static final String DEFAULT_CHANNEL = " FOR CHANNEL ''";

    private static final String STOP_RECEIVER = "STOP REPLICA IO_THREAD" + DEFAULT_CHANNEL;
    private static final String START_APPLIER = "START REPLICA SQL_THREAD" + DEFAULT_CHANNEL;
    private static final String START_REPLICA = "START REPLICA" + DEFAULT_CHANNEL;
    private static final String STOP_REPLICA = "STOP REPLICA" + DEFAULT_CHANNEL;
    private static final String RESET_REPLICA = "RESET REPLICA ALL" + DEFAULT_CHANNEL;

    /**
     * The options for reconnecting to a source. By default a server retries after a minute, and gives up after ten tries: the first
     * write would wait that long.
     */
    private static final String RETRY_OPTIONS =
            "SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=100000, SOURCE_HEARTBEAT_PERIOD=0.2";

    private static final long MIN_RETRIES = 1_000;

    /** The query for clients' sessions, for {@link BlockedWriteResolver}. */
    static final String SESSIONS_SQL =
            "SELECT PROCESSLIST_ID AS ID, PROCESSLIST_USER AS USER, PROCESSLIST_COMMAND AS COMMAND,"
                    + " PROCESSLIST_TIME AS TIME, CONNECTION_TYPE<>'Socket' AS REMOTE FROM performance_schema.threads"
                    + " WHERE CONNECTION_TYPE IS NOT NULL AND PROCESSLIST_ID IS NOT NULL";

    /** The query for waiting statements and the lock's holder, for {@link GlobalLockDetector}. */
    static final String GLOBAL_LOCK_SQL =
            "SELECT (SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_STATE IN"
                    + " ('Waiting for global read lock', 'Waiting for commit lock')) AS WAITING,"
                    + " (SELECT MIN(T.PROCESSLIST_ID) FROM performance_schema.metadata_locks L JOIN performance_schema.threads T"
                    + " ON T.THREAD_ID=L.OWNER_THREAD_ID WHERE L.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND L.LOCK_TYPE='SHARED'"
                    + " AND L.LOCK_STATUS='GRANTED') AS HOLDER";

    private static final String RETRY_SETTINGS_SQL = "SELECT CONNECTION_RETRY_INTERVAL, CONNECTION_RETRY_COUNT FROM"
            + " performance_schema.replication_connection_configuration WHERE CHANNEL_NAME=''";
    private static final String ALLOW_READS = "SET GLOBAL offline_mode=0";

    private static final String DISABLE_SEMI_SYNC = "SET GLOBAL rpl_semi_sync_source_enabled=0";

    private static final String MAX_ACK_TIMEOUT = "4294967295";

    private static final int OFFLINE_MODE = 3032;
    private static final int NOT_CONFIGURED = 1200;
    private static final int NO_SOURCE = 13117;
    private static final int STOP_APPLIER_FIRST = 3081;
    private static final int STOP_REPLICA_FIRST = 3021;

    static final List<String> PRIVILEGES = List.of(
            "CONNECTION_ADMIN",
            "SYSTEM_VARIABLES_ADMIN",
            "REPLICATION_SLAVE_ADMIN",
            "REPLICATION CLIENT",
            "SERVICE_CONNECTION_ADMIN",
            "SYSTEM_USER",
            "RELOAD");

    /** True if, at each start, the server asks its source anew for the changes that it hasn't applied. */
    private volatile boolean relayLogRecovery;

    private volatile SemiSyncPlugins plugins = SemiSyncPlugins.UNKNOWN;

    /** Starts watching; the server may come later. */
    public MysqlEngine(MysqlSettings settings) {
        super(settings);
    }

    @Override
    public EngineCapabilities capabilities() {
        return CAPABILITIES;
    }

    @Override
    String probeSql() {
        return "SELECT @@server_uuid, @@version, @@global.read_only, @@global.offline_mode, @@global.gtid_executed,"
                + " @@global.gtid_purged";
    }

    @Override
    ProbeResult parseProbe(QueryResult rows) {
        boolean writable = rows.text(0, 2).equals("0") && rows.text(0, 3).equals("0");
        return new ProbeResult(
                rows.text(0, 0),
                rows.text(0, 1),
                writable,
                PositionKind.MYSQL_GTID.parse(rows.text(0, 4)),
                PositionKind.MYSQL_GTID.parse(rows.text(0, 5)).toString());
    }

    @Override
    String replicationSql() {
        return "SELECT c.HOST, c.PORT, s.SERVICE_STATE AS INPUT, s.COUNT_RECEIVED_HEARTBEATS,"
                + " s.LAST_HEARTBEAT_TIMESTAMP, s.RECEIVED_TRANSACTION_SET, s.LAST_ERROR_NUMBER, s.LAST_ERROR_MESSAGE,"
                + " a.SERVICE_STATE AS APPLIER,"
                + " (SELECT MAX(LAST_ERROR_NUMBER) FROM performance_schema.replication_applier_status_by_worker"
                + " WHERE CHANNEL_NAME='') AS APPLIER_ERRNO,"
                + " (SELECT MAX(LAST_ERROR_MESSAGE) FROM performance_schema.replication_applier_status_by_worker"
                + " WHERE CHANNEL_NAME='') AS APPLIER_ERROR"
                + " FROM performance_schema.replication_connection_configuration c"
                + " JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME)"
                + " JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)"
                + " WHERE c.CHANNEL_NAME='';"
                + "SELECT @@global.max_connections AS MAX_CONNECTIONS"
                + (plugins.sourceLoaded()
                        ? ", @@global.rpl_semi_sync_source_enabled AS SOURCE_ENABLED,"
                                + " @@global.rpl_semi_sync_source_wait_for_replica_count AS SOURCE_COUNT,"
                                + " @@global.rpl_semi_sync_source_timeout AS SOURCE_TIMEOUT,"
                                + " @@global.rpl_semi_sync_source_wait_no_replica AS SOURCE_WAITS,"
                                + " @@global.rpl_semi_sync_source_wait_point AS SOURCE_POINT"
                        : "")
                + (plugins.replicaLoaded() ? ", @@global.rpl_semi_sync_replica_enabled AS REPLICA_ENABLED" : "")
                + ";SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_source_status',"
                + "'Rpl_semi_sync_source_clients','Rpl_semi_sync_source_wait_sessions','Rpl_semi_sync_source_yes_tx',"
                + "'Rpl_semi_sync_source_no_times',"
                + "'Threads_connected','Connection_errors_max_connections')";
    }

    @Override
    ReplicaStatus parseReplication(List<QueryResult> results, Position applied) {
        QueryResult channel = results.get(0);
        QueryResult settings = results.get(1);
        QueryResult counters = results.get(2);
        boolean configured =
                !channel.isEmpty() && !channel.text(0, "HOST").isEmpty() && channel.number(0, "PORT", 0) > 0;
        ReplicaStatus.ReceiverState receiver = ReplicaStatus.ReceiverState.STOPPED;
        Position received = applied;
        if (configured) {
            receiver = switch (channel.text(0, "INPUT")) {
                case "ON" -> ReplicaStatus.ReceiverState.RUNNING;
                case "CONNECTING" -> ReplicaStatus.ReceiverState.TRYING;
                default -> ReplicaStatus.ReceiverState.STOPPED;
            };
            received = union(applied, channel.text(0, "RECEIVED_TRANSACTION_SET"));
        }
        boolean sourceEnabled = settings.text(0, "SOURCE_ENABLED").equals("1");
        boolean waitsForAcks = sourceEnabled
                && settings.text(0, "SOURCE_WAITS").equals("1")
                && settings.text(0, "SOURCE_POINT").equals("AFTER_SYNC")
                && settings.number(0, "SOURCE_TIMEOUT", 0) >= UNLIMITED_TIMEOUT_MILLIS
                && counters.variable("Rpl_semi_sync_source_status").equals("ON")
                && !driftDetector.wasDisabledExternally(counters.number("Rpl_semi_sync_source_no_times", -1));
        return new ReplicaStatus(
                configured ? new HostPort(channel.text(0, "HOST"), (int) channel.number(0, "PORT", 0)) : null,
                receiver,
                configured ? (int) channel.number(0, "LAST_ERROR_NUMBER", 0) : 0,
                configured ? channel.text(0, "LAST_ERROR_MESSAGE") : "",
                configured && channel.text(0, "APPLIER").equals("ON"),
                configured ? (int) channel.number(0, "APPLIER_ERRNO", 0) : 0,
                configured ? channel.text(0, "APPLIER_ERROR") : "",
                received,
                configured
                        ? channel.text(0, "COUNT_RECEIVED_HEARTBEATS") + " "
                                + channel.text(0, "LAST_HEARTBEAT_TIMESTAMP")
                        : "",
                new ReplicaStatus.SemiSyncState(
                        settings.text(0, "REPLICA_ENABLED").equals("1"),
                        sourceEnabled,
                        plugins.sourceLoaded() ? (int) counters.number("Rpl_semi_sync_source_clients", -1) : -1,
                        waitsForAcks ? (int) settings.number(0, "SOURCE_COUNT", 0) : 0,
                        counters.number("Rpl_semi_sync_source_wait_sessions", 0),
                        counters.number("Rpl_semi_sync_source_yes_tx", 0)),
                new ReplicaStatus.Connections(
                        counters.number("Threads_connected", 0),
                        settings.number(0, "MAX_CONNECTIONS", Long.MAX_VALUE),
                        counters.number("Connection_errors_max_connections", 0)));
    }

    private static Position union(Position applied, String received) {
        return ((MysqlGtidSet) applied).union((MysqlGtidSet) PositionKind.MYSQL_GTID.parse(received));
    }

    @Override
    void onAttach(ServerProcess server, long deadline) throws MysqlException {
        List<QueryResult> results =
                runStatusQuery(server, SemiSyncPlugins.SQL + ";SELECT @@global.relay_log_recovery", deadline);
        plugins = SemiSyncPlugins.of(results.get(0));
        relayLogRecovery = results.get(1).text(0, 0).equals("1");
    }

    @Override
    boolean dropsRelayLogOnRestart() {
        return relayLogRecovery;
    }

    /** Checks the semi-synchronous plugins again: somebody may load one while the server runs. */
    @Override
    void refreshMetadata(ServerProcess server, long deadline) throws MysqlException {
        plugins = SemiSyncPlugins.of(
                runCheckQuery(server, SemiSyncPlugins.SQL, deadline).get(0));
    }

    /**
     * Logs in with the replication account, so that the server caches its password's digest. The cache is emptied by a start and by any
     * change of an account, which may come by replication at any time. Without the digest a login costs 10,000 hash rounds, here 28 ms
     * instead of 2. A replica of a just promoted server is the first to use that account, and the first write waits for it.
     */
    @Override
    void warmLoginCache(long deadlineNanos) {
        String user = settings().replication().user();
        try (MysqlConnection session = MysqlConnection.connect(
                settings().socket(), user, settings().replication().password())) {
            session.login(deadlineNanos);
        } catch (MysqlException | IOException e) {
            if (!(e instanceof MysqlException cause && cause.code() == OFFLINE_MODE)) {
                LOG.info(
                        "{} can't log in here ({}): the first follower may take longer to attach",
                        user,
                        e.getMessage());
            }
        }
    }

    @Override
    String grantSql() {
        String account = quote(settings().agent().user()) + "@'localhost'";
        return "GRANT " + String.join(", ", PRIVILEGES) + ", CLONE_ADMIN ON *.* TO " + account
                + "; GRANT SELECT ON performance_schema.* TO " + account
                + "; GRANT SELECT ON mysql.* TO " + account;
    }

    @Override
    List<Problem> checkDurability(MysqlConnection session, long deadline) throws MysqlException {
        List<QueryResult> results = session.run(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('enforce_gtid_consistency',"
                        + "'sync_binlog','innodb_flush_log_at_trx_commit','relay_log_recovery',"
                        + "'sync_relay_log','skip_replica_start','rpl_semi_sync_source_wait_point');"
                        + "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','read_only','offline_mode','skip_replica_start');"
                        + "SELECT VARIABLE_NAME, VARIABLE_SOURCE FROM performance_schema.variables_info WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','offline_mode')",
                deadline);
        List<Problem> problems = new ArrayList<>();
        QueryResult variables = results.get(0);
        checkVariable(problems, variables, "sync_binlog", "1", "A host crash loses acknowledged writes.");
        checkVariable(
                problems, variables, "innodb_flush_log_at_trx_commit", "1", "A host crash loses acknowledged writes.");
        checkVariable(
                problems,
                variables,
                "relay_log_recovery",
                "OFF",
                "A restart discards transactions that were acknowledged but not yet applied.");
        checkVariable(
                problems,
                variables,
                "sync_relay_log",
                "1",
                "A host crash loses transactions that this replica acknowledged.");
        checkVariable(
                problems,
                variables,
                "skip_replica_start",
                "ON",
                "The server would replicate from an old source after a restart.");
        QueryResult persisted = results.get(1);
        for (int i = 0; i < persisted.size(); i++) {
            if (persisted.text(i, 1).equals("OFF")) {
                problems.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        persisted.text(i, 0)
                                + " is persisted as OFF, which overrides the configuration file. The server would not start fenced.",
                        "Run: RESET PERSIST " + persisted.text(i, 0)));
            }
        }
        QueryResult sources = results.get(2);
        for (int i = 0; i < sources.size(); i++) {
            if (sources.text(i, 1).equals("COMPILED")) {
                problems.add(startsWritable(sources.text(i, 0)));
            }
        }
        return problems;
    }

    @Override
    void checkDynamicSettings(CheckRunner checks) throws MysqlException {
        checks.runBlocking("semi-sync plugins", (session, deadline, found) -> plugins.check(found));
        MysqlEligibilityChecks.checkDynamicSettings(checks, settings().agent().user(), hasSource());
        checks.runAdvisory(
                "events",
                (session, deadline, found) ->
                        EventScheduler.checkEvents(session, settings().manageEvents(), deadline, found));
    }

    @Override
    void checkStaticSettings(CheckRunner checks) throws MysqlException {
        MysqlEligibilityChecks.checkStaticSettings(checks, settings().agent().user());
    }

    @Override
    String startApplierSql() {
        return "START REPLICA";
    }

    // Commands.

    @Override
    public void fence(Duration timeout, GracePeriod gracePeriod) throws EngineException {
        ServerProcess target = fenceTarget();
        if (target == null) {
            return;
        }
        long start = System.nanoTime();
        // In this order: cutting the clients also cuts the replicas that acknowledge, and then waiting commits hold it
        // up.
        // A clone refuses a read-only server, at its end too, and a server that is cloned has no clients' data to
        // write.
        boolean readOnly =
                isRebuilding() || attempt("refusing writes", true, target, READ_ONLY, start + QUERY_WAIT_NANOS);
        ResumableQuery offlineQuery = new ResumableQuery("SET GLOBAL offline_mode=1");
        boolean disconnected = attemptWithRetries(
                "cutting the clients", false, target, offlineQuery, start + DISCONNECT_TIMEOUT_NANOS, gracePeriod);
        if (disconnected || target.pollExit() != null) {
            if (!readOnly) {
                LOG.warn("clients are cut, and read-only waits for commits that nobody acknowledges");
            }
            return;
        }
        killUnlessFenced(
                target, "it didn't refuse its clients within " + (System.nanoTime() - start) / 1_000_000 + " ms");
    }

    @Override
    String readOnlySql() {
        return READ_ONLY;
    }

    @Override
    String allowWritesSql() {
        return "SET GLOBAL super_read_only=0, GLOBAL read_only=0";
    }

    @Override
    public @Nullable Observation seal(Duration timeout) throws EngineException {
        requireDataAllowingLogReset("cutting replication's input");
        long deadline = System.nanoTime() + timeout.toNanos();
        ServerProcess server = server();
        Observation observation;
        try {
            // Read-only: a commit that waits for acknowledgements isn't part of the position, and may become so.
            observation = toObservation(
                    server, stopReceiver(STOP_RECEIVER + ";" + READ_ONLY + ";" + fullProbeSql(), deadline), 2);
        } catch (MysqlException e) {
            if (isNotReplicaError(e)) {
                setReadOnly("making its position final", deadline);
                return null;
            }
            killIfCommitsStuck(e);
            throw failure("cutting replication's input", e);
        }
        scheduleChannelRestart();
        ReplicaStatus status = lastReplication();
        if (status != null && status.source() != null && !status.applierRunning() && status.applierErrno() == 0) {
            startApplier(deadline);
            return null;
        }
        return observation;
    }

    /**
     * Runs the statements that stop the input, and cuts readers if that is held up. A reader's table lock holds up the applier, and with
     * it the stop; no member could be promoted meanwhile. Readers may come back once this server follows a source again.
     */
    private List<QueryResult> stopReceiver(String sql, long deadline) throws EngineException, MysqlException {
        long startNanos = System.nanoTime();
        long readerDeadline =
                startNanos + Math.min(ApplierStallDetector.STALL_TIMEOUT_NANOS, (deadline - startNanos) / 2);
        // A lock wait timeout arrives just after this loop. Only that error shows a former primary's stranded commits.
        ResumableQuery query = new ResumableQuery(sql);
        do {
            try {
                return tryRun(query, Math.min(readerDeadline, System.nanoTime() + QUERY_WAIT_NANOS));
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.NO_ANSWER) {
                    throw e;
                }
            }
            abortConnectionAttempt();
        } while (System.nanoTime() - readerDeadline < 0);
        attempt(
                "cutting readers, of whom one may hold up replication",
                false,
                server(),
                "SET GLOBAL offline_mode=1",
                System.nanoTime() + DISCONNECT_TIMEOUT_NANOS);
        // The offline mode spares administrative accounts, such as a backup's.
        return tryRunEvictingReaders(query, deadline);
    }

    /** Resets the receiver thread's connection while it is being opened. The thread would ignore a stop for up to {@code replica_net_timeout}. */
    private void abortConnectionAttempt() throws EngineException {
        ReplicaStatus status = lastReplication();
        HostPort source =
                status == null || status.receiver() != ReplicaStatus.ReceiverState.TRYING ? null : status.source();
        if (source != null) {
            resetOutgoing(source.port(), server());
        }
    }

    private static boolean isNotReplicaError(MysqlException e) {
        return e.kind() == MysqlException.Kind.REFUSED && (e.code() == NOT_CONFIGURED || e.code() == NO_SOURCE);
    }

    private void startApplier(long deadline) throws EngineException {
        try {
            tryRun(START_APPLIER, deadline);
        } catch (MysqlException e) {
            if (!isNotReplicaError(e)) {
                throw failure("applying what was received", e);
            }
        }
    }

    @Override
    void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        if (request.requiredAcks() > 0 && !plugins.sourceLoaded()) {
            throw pluginMissing("opening writes with acknowledgements");
        }
        ReplicaStatus status = lastReplication();
        if (!hasEnoughSyncReplicas(status, request) || !hasApplied(request.targetPosition())) {
            startLogAndAwaitApplied(
                    hasEnoughSyncReplicas(status, request) || hasWaitingCommits(status, deadline)
                            ? NO_OP
                            : NEW_BINARY_LOG,
                    request.targetPosition(),
                    deadline);
        }
        if (request.requiredAcks() == 0
                && plugins.sourceLoaded()
                && (status == null || status.semiSync().sourceEnabled())) {
            runExpectingStall("requiring no acknowledgement", DISABLE_SEMI_SYNC, deadline);
        }
        requireLease(request, leaseValid, deadline);
        // Acknowledgements after catching up: its own applier would wait for some that never come. Before opening: no
        // commit may go through without. One statement sets its variables in their order, and none after one that
        // fails. A drained source has nothing more to send: clients needn't wait until the input is cut, 5 to 25 ms. It
        // goes with the opening, so that the agent's death leaves nobody open who acknowledges to another.
        run(
                "opening writes",
                (request.requiredAcks() > 0 ? requiredAcksSql(request.requiredAcks()) + ", " : "SET ")
                        + "GLOBAL super_read_only=0, GLOBAL read_only=0, GLOBAL offline_mode=0"
                        + (isReceiving(status) ? ";" + STOP_RECEIVER : ""),
                deadline);
    }

    /**
     * True if commits still wait on a primary that was fenced. A new binary log would wait for them, and they wait for replicas that
     * can't attach until this server admits clients again.
     */
    private boolean hasWaitingCommits(@Nullable ReplicaStatus status, long deadline) throws EngineException {
        return (status == null || status.source() == null)
                && queryReplication("looking for commits that wait", deadline)
                                .semiSync()
                                .waitingCommits()
                        > 0;
    }

    /**
     * Starts a binary log and waits for the position, in one request. On a busy machine each separate request would cost another turn of
     * the server's and the agent's threads.
     */
    private void startLogAndAwaitApplied(String startLogSql, String target, long deadline) throws EngineException {
        if (target.isEmpty()) {
            run("starting a binary log", startLogSql, deadline);
            return;
        }
        String operation = "applying everything up to " + target;
        long startNanos = System.nanoTime();
        String missing = "";
        ApplierStallDetector stallDetector = new ApplierStallDetector();
        boolean polled = false;
        while (true) {
            long remainingMillis = (deadline - System.nanoTime()) / 1_000_000;
            long stepMillis = Math.max(1, Math.min(WAIT_STEP_MILLIS, remainingMillis));
            List<QueryResult> results = run(
                    operation,
                    (polled ? NO_OP : startLogSql)
                            + ";SELECT GTID_SUBTRACT(" + quote(target) + ", @@global.gtid_executed);"
                            + "SELECT WAIT_FOR_EXECUTED_GTID_SET(" + quote(target) + ", "
                            + String.format(Locale.ROOT, "%.3f", stepMillis / 1000.0) + ")",
                    deadline + WAIT_STEP_MILLIS * 1_000_000);
            missing = polled ? missing : results.get(1).text(0, 0);
            if (results.get(2).text(0, 0).equals("0")) {
                LOG.info(
                        "applied {} in {} ms",
                        missing.isEmpty() ? "everything before" : missing,
                        (System.nanoTime() - startNanos) / 1_000_000);
                return;
            }
            ReplicaStatus status = queryReplication(operation, deadline + WAIT_STEP_MILLIS * 1_000_000);
            if (status.applierErrno() != 0) {
                throw new EngineException(operation + ": error " + status.applierErrno() + ": "
                        + ApplierErrorTracker.summarize(status.applierError()));
            }
            if (!polled && status.semiSync().sourceEnabled()) {
                // Its applier's commits wait for acknowledgements of a replica that already has them: for ever.
                runExpectingStall(operation, DISABLE_SEMI_SYNC, deadline);
            }
            if (!polled && status.source() != null) {
                if (!status.applierRunning()) {
                    startApplier(deadline);
                }
                MysqlDelay.remove(this, status, deadline);
            }
            polled = true;
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException(operation + ": not reached in time");
            }
            if (stallDetector.isStalled(results.get(1).text(0, 0), System.nanoTime())) {
                disconnectReaders(deadline);
            }
        }
    }

    private static String requiredAcksSql(int requiredAcks) {
        return "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=" + requiredAcks
                + ", GLOBAL rpl_semi_sync_source_timeout=" + MAX_ACK_TIMEOUT
                + ", GLOBAL rpl_semi_sync_source_wait_no_replica=1"
                + ", GLOBAL rpl_semi_sync_source_wait_point=AFTER_SYNC"
                + ", GLOBAL rpl_semi_sync_source_enabled=1";
    }

    @Override
    public void setRequiredAcks(int expectedAcks, int requiredAcks, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        String operation = "requiring " + requiredAcks + " acknowledgements";
        verifyRequiredAcks(operation, expectedAcks, deadline);
        if (requiredAcks > 0) {
            if (!plugins.sourceLoaded()) {
                throw pluginMissing(operation);
            }
            run(operation, requiredAcksSql(requiredAcks), deadline);
        } else if (plugins.sourceLoaded()) {
            runExpectingStall(operation, DISABLE_SEMI_SYNC, deadline);
        }
        onRequiredAcksSet();
    }

    @Override
    public void finishPromotion(Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        String operation = "forgetting the old source";
        ReplicaStatus status = queryReplication(operation, deadline);
        if (status.source() != null) {
            stopReplication(operation, deadline);
            run(operation, RESET_REPLICA, deadline);
        }
        if (plugins.replicaLoaded() && status.semiSync().replicaEnabled()) {
            run(operation, "SET GLOBAL rpl_semi_sync_replica_enabled=0", deadline);
        }
        scheduleChannelRestart();
        EventScheduler.enable(this, deadline);
    }

    /**
     * Stops both threads. A source that died while it was sending a transaction leaves the applier with the first half of
     * it: the applier then keeps the rows locked and waits 60 s for the rest before it stops. Killing its workers rolls
     * the half back at once. Only for a server that has applied everything it needs.
     */
    private void stopReplication(String operation, long deadline) throws EngineException {
        try {
            tryRunSlow(STOP_REPLICA, Math.min(deadline, System.nanoTime() + STOP_TIMEOUT_NANOS));
            return;
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.NO_ANSWER) {
                throw failure(operation, e);
            }
        }
        ServerProcess server = server();
        List<QueryResult> workers = queryOrNull(
                "looking for the applier's threads",
                server,
                "SELECT t.PROCESSLIST_ID FROM performance_schema.replication_applier_status_by_worker w"
                        + " JOIN performance_schema.threads t USING (THREAD_ID) WHERE w.CHANNEL_NAME=''",
                System.nanoTime() + STOP_TIMEOUT_NANOS);
        int killed = 0;
        if (workers != null) {
            for (int i = 0; i < workers.get(0).size(); i++) {
                String kill = "KILL " + workers.get(0).text(i, 0);
                killed += queryOrNull(
                                        "ending a thread of the applier",
                                        server,
                                        kill,
                                        System.nanoTime() + STOP_TIMEOUT_NANOS)
                                == null
                        ? 0
                        : 1;
            }
        }
        LOG.warn("the applier held half a transaction of the old source; {} of its threads killed", killed);
        try {
            tryRunSlow(STOP_REPLICA, deadline);
        } catch (MysqlException e) {
            throw killed > 0
                    ? failure(operation, e)
                    : new EngineException(
                            operation
                                    + ": the applier waits a minute for the rest of a transaction that its source began to"
                                    + " send before it died, and keeps its rows locked: the agent's account needs: "
                                    + grantSql(),
                            e);
        }
    }

    private EngineException pluginMissing(String operation) {
        return new EngineException(operation + ": the plugin isn't loaded: " + plugins.installSql());
    }

    @Override
    public void follow(FollowRequest request, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        String operation = "following " + request.source();
        requireCompleteData(operation);
        if (request.sendsAcks() && !plugins.replicaLoaded()) {
            throw pluginMissing(operation + " with acknowledgements");
        }
        awaitPendingStatement(operation, deadline);
        ReplicaStatus status = setReadOnly(operation, deadline);
        String semiSyncSql = plugins.replicaLoaded() && status.semiSync().replicaEnabled() != request.sendsAcks()
                ? "SET GLOBAL rpl_semi_sync_replica_enabled=" + (request.sendsAcks() ? 1 : 0) + ";"
                : "";
        boolean configured = request.source().equals(status.source()) && retriesEverySecond(operation, deadline);
        if (status.receiver() == ReplicaStatus.ReceiverState.TRYING && !(configured && semiSyncSql.isEmpty())) {
            // A request of its own: in a longer one, the reset could hit the connection to the new source.
            try {
                stopReceiver(STOP_RECEIVER, deadline);
            } catch (MysqlException e) {
                throw failure(operation, e);
            }
        }
        if (configured) {
            String startSql = semiSyncSql.isEmpty()
                    ? status.receiver() == ReplicaStatus.ReceiverState.STOPPED || !status.applierRunning()
                            ? START_REPLICA + ";"
                            : ""
                    : semiSyncSql + STOP_RECEIVER + ";" + START_REPLICA + ";";
            run(operation, startSql + ALLOW_READS, deadline);
        } else {
            repoint(request.source(), status, semiSyncSql, operation, deadline);
        }
        if (!semiSyncSql.isEmpty()) {
            scheduleChannelRestart();
        }
        if (status.semiSync().sourceEnabled()) {
            // Last: it takes a second. Nobody waits any more for whom it would be a false yes: read-only is on.
            runExpectingStall(operation, DISABLE_SEMI_SYNC, deadline);
        }
    }

    /** True if the channel retries its source every second. A channel that an operator set up mostly doesn't. */
    private boolean retriesEverySecond(String operation, long deadline) throws EngineException {
        QueryResult channel = run(operation, RETRY_SETTINGS_SQL, deadline).get(0);
        return !channel.isEmpty()
                && channel.number(0, "CONNECTION_RETRY_INTERVAL", 0) == 1
                && channel.number(0, "CONNECTION_RETRY_COUNT", 0) >= MIN_RETRIES;
    }

    // Surplus and rebuilding.

    @Override
    ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, long deadline) throws EngineException {
        String operation = "saving the surplus transactions ";
        MysqlGtidSet errant = ((MysqlGtidSet) status.received()).minus(PositionKind.MYSQL_GTID.parse(primaryPosition));
        if (errant.isEmpty()) {
            return null;
        }
        MysqlGtidSet unapplied = errant.minus(probe.applied());
        if (!unapplied.isEmpty()) {
            throw new EngineException(
                    operation + errant + ": " + unapplied + unappliedMessage(status, "STOP REPLICA; RESET REPLICA"));
        }
        QueryResult purged =
                run(operation + errant, "SELECT @@global.gtid_purged", deadline).get(0);
        MysqlGtidSet retained = errant.minus(PositionKind.MYSQL_GTID.parse(purged.text(0, 0)));
        if (!retained.equals(errant)) {
            throw new EngineException(operation + errant + ": " + errant.minus(retained)
                    + " aren't in the binary logs any more: they were purged");
        }
        return new MysqlErrantTransactions(errant);
    }

    @Override
    boolean usesClientCertificate(ReconnectingMysqlConnection connection, ServerProcess server, long deadline)
            throws MysqlException {
        QueryResult channel = connection
                .run(
                        server,
                        "SELECT SSL_CERTIFICATE FROM performance_schema.replication_connection_configuration WHERE"
                                + " CHANNEL_NAME=''",
                        deadline)
                .get(0);
        return !channel.isEmpty() && !channel.text(0, 0).isEmpty();
    }

    @Override
    void replaceData(HostPort donor, ProgressListener progress, long deadline) throws EngineException {
        new MysqlClone(this, donor, progress, deadline).run();
    }

    /** Stops following for good. Only for a server whose data is about to be replaced. */
    void stopReplicationIfAny(String operation, long deadline) throws EngineException {
        try {
            stopReplication(operation, deadline);
        } catch (EngineException e) {
            if (!(e.getCause() instanceof MysqlException cause) || !isNotReplicaError(cause)) {
                throw e;
            }
        }
    }

    /** Forgets the donor's sources on all channels: their settings came with the donor's data. */
    static void resetAllChannels(MysqlConnection session, long deadline) throws MysqlException {
        MysqlChannels dialect = new MysqlChannels();
        for (UnmanagedChannels.Channel channel :
                dialect.parseChannels(session.run(dialect.listSql(), deadline).get(0))) {
            String name = quote(channel.name());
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

    /** Makes the server refuse writes, then probes its replication. */
    private ReplicaStatus setReadOnly(String operation, long deadline) throws EngineException {
        try {
            return updateReplication(tryRun(READ_ONLY + ";" + fullProbeSql(), deadline), 1);
        } catch (MysqlException e) {
            killIfCommitsStuck(e);
            throw failure(operation + ": refusing writes", e);
        }
    }

    /**
     * Kills a server that unacknowledged commits keep from becoming read-only. Its clients must be cut already: otherwise the cause may
     * be a client's long statement.
     */
    private void killIfCommitsStuck(MysqlException e) throws EngineException {
        ServerProcess server = server();
        ReplicaStatus status = lastReplication();
        if (e.code() != LOCK_WAIT_TIMEOUT
                || status == null
                || !status.semiSync().sourceEnabled()) {
            return;
        }
        List<QueryResult> offlineMode = queryOrNull(
                "looking whether clients are cut",
                server,
                "SELECT @@global.offline_mode",
                System.nanoTime() + DISCONNECT_TIMEOUT_NANOS);
        if (offlineMode != null && offlineMode.get(0).text(0, 0).equals("1")) {
            kill(
                    server,
                    "its clients are gone and commits that nobody will acknowledge keep it from being read-only; it must"
                            + " start anew");
        }
    }

    private void repoint(HostPort source, ReplicaStatus status, String semiSyncSql, String operation, long deadline)
            throws EngineException {
        // The account, too: with that of the settings the agents have tried beforehand whether they can log in there.
        String changeSourceSql = "CHANGE REPLICATION SOURCE TO SOURCE_HOST=" + quote(source.host()) + ", SOURCE_PORT="
                + source.port() + ", SOURCE_USER="
                + quote(settings().replication().user()) + ", SOURCE_PASSWORD="
                + quote(settings().replication().password()) + ", " + RETRY_OPTIONS
                + settings().replicationTls().sourceOptions("SOURCE");
        if (status.source() != null) {
            // While the applier runs, the relay log with what isn't applied yet survives the change.
            String startApplierSql = status.applierRunning() ? "" : START_APPLIER + ";";
            try {
                tryRunEvictingReaders(
                        new ResumableQuery(STOP_RECEIVER + ";" + startApplierSql + semiSyncSql + changeSourceSql
                                + DEFAULT_CHANNEL + ";" + START_REPLICA + ";" + ALLOW_READS),
                        deadline);
                return;
            } catch (MysqlException e) {
                boolean needsFullStop =
                        e.code() == STOP_APPLIER_FIRST || e.code() == STOP_REPLICA_FIRST || isNotReplicaError(e);
                if (e.kind() != MysqlException.Kind.REFUSED || !needsFullStop) {
                    throw failure(operation, e);
                }
                LOG.warn("{}: {}: stopping the applier as well", operation, e.getMessage());
            }
        }
        stopReplication(operation, deadline);
        run(
                operation,
                semiSyncSql + changeSourceSql + settings().replicationTls().newChannelOptions("SOURCE")
                        + ", SOURCE_AUTO_POSITION=1, REQUIRE_ROW_FORMAT=1, GTID_ONLY=1, GET_SOURCE_PUBLIC_KEY=1"
                        + DEFAULT_CHANNEL + ";" + START_REPLICA + ";" + ALLOW_READS,
                deadline);
    }
}
