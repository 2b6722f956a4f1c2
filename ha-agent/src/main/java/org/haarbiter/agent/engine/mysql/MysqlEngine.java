package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Progress;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.GtidSet;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The engine for MySQL 8.4 and newer, with GTIDs. The server must be configured to start fenced. */
public final class MysqlEngine extends SqlEngine {
    private static final Logger LOG = LoggerFactory.getLogger(MysqlEngine.class);

    private static final Traits TRAITS = new Traits("mysql", PositionKind.MYSQL_GTID, true);

    private static final long ASK_NANOS = 20_000_000;
    private static final long CUT_NANOS = 100_000_000;
    private static final long STOP_NANOS = 100_000_000;
    private static final long WAIT_STEP_MILLIS = 200;

    /**
     * The shortest acknowledgement timeout that counts as unlimited. A shorter one lets a commit through unacknowledged while an
     * operator still examines the outage.
     */
    private static final long WITHOUT_LIMIT_MILLIS = 3_600_000;

    private static final String READ_ONLY = "SET GLOBAL super_read_only=1";
    private static final String NOTHING = "DO 0";

    /**
     * The clause for the group's own channel. A member may also have an operator's channels: without this clause a statement means all
     * channels, or is refused.
     */
    private static final String OWN_CHANNEL = " FOR CHANNEL ''";

    private static final String CUT_INPUT = "STOP REPLICA IO_THREAD" + OWN_CHANNEL;
    private static final String START_APPLIER = "START REPLICA SQL_THREAD" + OWN_CHANNEL;
    private static final String START = "START REPLICA" + OWN_CHANNEL;
    private static final String STOP = "STOP REPLICA" + OWN_CHANNEL;
    private static final String FORGET_SOURCE = "RESET REPLICA ALL" + OWN_CHANNEL;

    /**
     * The options for reconnecting to a source. By default a server retries after a minute, and gives up after ten tries: the first
     * write would wait that long.
     */
    private static final String PATIENCE =
            "SOURCE_CONNECT_RETRY=1, SOURCE_RETRY_COUNT=100000, SOURCE_HEARTBEAT_PERIOD=0.2";

    private static final long LEAST_RETRIES = 1_000;

    /** The query for clients' sessions, for {@link WriteJam}. */
    static final String SESSIONS =
            "SELECT PROCESSLIST_ID AS ID, PROCESSLIST_USER AS USER, PROCESSLIST_COMMAND AS COMMAND,"
                    + " PROCESSLIST_TIME AS TIME, CONNECTION_TYPE<>'Socket' AS REMOTE FROM performance_schema.threads"
                    + " WHERE CONNECTION_TYPE IS NOT NULL AND PROCESSLIST_ID IS NOT NULL";

    /** The query for waiting statements and the lock's holder, for {@link HeldLock}. */
    static final String LOCKED = "SELECT (SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_STATE IN"
            + " ('Waiting for global read lock', 'Waiting for commit lock')) AS WAITING,"
            + " (SELECT MIN(T.PROCESSLIST_ID) FROM performance_schema.metadata_locks L JOIN performance_schema.threads T"
            + " ON T.THREAD_ID=L.OWNER_THREAD_ID WHERE L.OBJECT_TYPE IN ('GLOBAL', 'COMMIT') AND L.LOCK_TYPE='SHARED'"
            + " AND L.LOCK_STATUS='GRANTED') AS HOLDER";

    private static final String RETRIES = "SELECT CONNECTION_RETRY_INTERVAL, CONNECTION_RETRY_COUNT FROM"
            + " performance_schema.replication_connection_configuration WHERE CHANNEL_NAME=''";
    private static final String ALLOW_READS = "SET GLOBAL offline_mode=0";

    private static final String NO_ACKNOWLEDGEMENT = "SET GLOBAL rpl_semi_sync_source_enabled=0";

    private static final String LONGEST_TIMEOUT = "4294967295";

    private static final int OFFLINE = 3032;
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
    private volatile boolean recoversRelay;

    private volatile SemiSync semiSync = SemiSync.UNKNOWN;

    /** Starts watching; the server may come later. */
    public MysqlEngine(MysqlSettings settings) {
        super(settings);
    }

    @Override
    public Traits traits() {
        return TRAITS;
    }

    @Override
    String probeSql() {
        return "SELECT @@server_uuid, @@version, @@global.read_only, @@global.offline_mode, @@global.gtid_executed,"
                + " @@global.gtid_purged";
    }

    @Override
    Probe readProbe(Rows rows) {
        boolean open = rows.text(0, 2).equals("0") && rows.text(0, 3).equals("0");
        return new Probe(
                rows.text(0, 0),
                rows.text(0, 1),
                open,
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
                + (semiSync.source()
                        ? ", @@global.rpl_semi_sync_source_enabled AS SOURCE_ENABLED,"
                                + " @@global.rpl_semi_sync_source_wait_for_replica_count AS SOURCE_COUNT,"
                                + " @@global.rpl_semi_sync_source_timeout AS SOURCE_TIMEOUT,"
                                + " @@global.rpl_semi_sync_source_wait_no_replica AS SOURCE_WAITS,"
                                + " @@global.rpl_semi_sync_source_wait_point AS SOURCE_POINT"
                        : "")
                + (semiSync.replica() ? ", @@global.rpl_semi_sync_replica_enabled AS REPLICA_ENABLED" : "")
                + ";SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_source_status',"
                + "'Rpl_semi_sync_source_clients','Rpl_semi_sync_source_wait_sessions','Rpl_semi_sync_source_yes_tx',"
                + "'Rpl_semi_sync_source_no_times',"
                + "'Threads_connected','Connection_errors_max_connections')";
    }

    @Override
    Replication readReplication(List<Rows> results, Position applied) {
        Rows channel = results.get(0);
        Rows settings = results.get(1);
        Rows counters = results.get(2);
        boolean configured =
                !channel.isEmpty() && !channel.text(0, "HOST").isEmpty() && channel.number(0, "PORT", 0) > 0;
        Replication.Input input = Replication.Input.STOPPED;
        Position received = applied;
        if (configured) {
            input = switch (channel.text(0, "INPUT")) {
                case "ON" -> Replication.Input.RUNNING;
                case "CONNECTING" -> Replication.Input.TRYING;
                default -> Replication.Input.STOPPED;
            };
            received = plus(applied, channel.text(0, "RECEIVED_TRANSACTION_SET"));
        }
        boolean sourceSide = settings.text(0, "SOURCE_ENABLED").equals("1");
        boolean waits = sourceSide
                && settings.text(0, "SOURCE_WAITS").equals("1")
                && settings.text(0, "SOURCE_POINT").equals("AFTER_SYNC")
                && settings.number(0, "SOURCE_TIMEOUT", 0) >= WITHOUT_LIMIT_MILLIS
                && counters.named("Rpl_semi_sync_source_status").equals("ON")
                && !switchedOff.byOthers(counters.number("Rpl_semi_sync_source_no_times", -1));
        return new Replication(
                configured ? new Endpoint(channel.text(0, "HOST"), (int) channel.number(0, "PORT", 0)) : null,
                input,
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
                new Replication.SemiSyncState(
                        settings.text(0, "REPLICA_ENABLED").equals("1"),
                        sourceSide,
                        semiSync.source() ? (int) counters.number("Rpl_semi_sync_source_clients", -1) : -1,
                        waits ? (int) settings.number(0, "SOURCE_COUNT", 0) : 0,
                        counters.number("Rpl_semi_sync_source_wait_sessions", 0),
                        counters.number("Rpl_semi_sync_source_yes_tx", 0)),
                new Replication.Connections(
                        counters.number("Threads_connected", 0),
                        settings.number(0, "MAX_CONNECTIONS", Long.MAX_VALUE),
                        counters.number("Connection_errors_max_connections", 0)));
    }

    private static Position plus(Position applied, String received) {
        return ((GtidSet) applied).plus((GtidSet) PositionKind.MYSQL_GTID.parse(received));
    }

    @Override
    void attached(ServerProcess server, long deadline) throws SqlProblem {
        List<Rows> results = runStatus(server, SemiSync.SQL + ";SELECT @@global.relay_log_recovery", deadline);
        semiSync = SemiSync.of(results.get(0));
        recoversRelay = results.get(1).text(0, 0).equals("1");
    }

    @Override
    boolean restartDrops() {
        return recoversRelay;
    }

    /** Checks the semi-synchronous plugins again: somebody may load one while the server runs. */
    @Override
    void learn(ServerProcess server, long deadline) throws SqlProblem {
        semiSync = SemiSync.of(runBeside(server, SemiSync.SQL, deadline).get(0));
    }

    /**
     * Logs in with the replication account, so that the server caches its password's digest. The cache is emptied by a start and by any
     * change of an account, which may come by replication at any time. Without the digest a login costs 10,000 hash rounds, here 28 ms
     * instead of 2. A replica of a just promoted server is the first to use that account, and the first write waits for it.
     */
    @Override
    void keepLoginsQuick(long deadlineNanos) {
        String user = settings().replication().user();
        try (Session session = Session.connect(
                settings().socket(), user, settings().replication().password())) {
            session.login(deadlineNanos);
        } catch (SqlProblem | IOException e) {
            if (!(e instanceof SqlProblem problem && problem.code() == OFFLINE)) {
                LOG.info(
                        "{} can't log in here ({}): the first follower may take longer to attach",
                        user,
                        e.getMessage());
            }
        }
    }

    @Override
    String grant() {
        String account = quoted(settings().agent().user()) + "@'localhost'";
        return "GRANT " + String.join(", ", PRIVILEGES) + ", CLONE_ADMIN ON *.* TO " + account
                + "; GRANT SELECT ON performance_schema.* TO " + account
                + "; GRANT SELECT ON mysql.* TO " + account;
    }

    @Override
    List<Problem> check(Session session, long deadline) throws SqlProblem {
        List<Rows> results = session.run(
                "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('enforce_gtid_consistency',"
                        + "'sync_binlog','innodb_flush_log_at_trx_commit','relay_log_recovery',"
                        + "'sync_relay_log','skip_replica_start','rpl_semi_sync_source_wait_point');"
                        + "SELECT VARIABLE_NAME, VARIABLE_VALUE FROM performance_schema.persisted_variables WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','read_only','offline_mode','skip_replica_start');"
                        + "SELECT VARIABLE_NAME, VARIABLE_SOURCE FROM performance_schema.variables_info WHERE"
                        + " VARIABLE_NAME IN ('super_read_only','offline_mode')",
                deadline);
        List<Problem> problems = new ArrayList<>();
        Rows variables = results.get(0);
        must(problems, variables, "sync_binlog", "1", "A host crash loses acknowledged writes.");
        must(problems, variables, "innodb_flush_log_at_trx_commit", "1", "A host crash loses acknowledged writes.");
        must(
                problems,
                variables,
                "relay_log_recovery",
                "OFF",
                "A restart discards transactions that were acknowledged but not yet applied.");
        must(
                problems,
                variables,
                "sync_relay_log",
                "1",
                "A host crash loses transactions that this replica acknowledged.");
        must(
                problems,
                variables,
                "skip_replica_start",
                "ON",
                "The server would replicate from an old source after a restart.");
        Rows persisted = results.get(1);
        for (int i = 0; i < persisted.size(); i++) {
            if (persisted.text(i, 1).equals("OFF")) {
                problems.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        persisted.text(i, 0)
                                + " is persisted as OFF, which overrides the configuration file. The server would not start fenced.",
                        "Run: RESET PERSIST " + persisted.text(i, 0)));
            }
        }
        Rows sources = results.get(2);
        for (int i = 0; i < sources.size(); i++) {
            if (sources.text(i, 1).equals("COMPILED")) {
                problems.add(startsWritable(sources.text(i, 0)));
            }
        }
        return problems;
    }

    @Override
    void judge(CheckRunner checks) throws SqlProblem {
        checks.blocking("semi-sync plugins", (session, deadline, found) -> semiSync.judge(found));
        MysqlFitness.running(checks, settings().agent().user(), hasSource());
        checks.advisory(
                "events",
                (session, deadline, found) -> Events.judge(session, settings().manageEvents(), deadline, found));
    }

    @Override
    void judgeStart(CheckRunner checks) throws SqlProblem {
        MysqlFitness.started(checks, settings().agent().user());
    }

    @Override
    String startApplierSql() {
        return "START REPLICA";
    }

    // Commands.

    @Override
    public void fence(Duration limit, Patience patience) throws EngineException {
        ServerProcess target = fenceTarget();
        if (target == null) {
            return;
        }
        long start = System.nanoTime();
        // In this order: cutting the clients also cuts the replicas that acknowledge, and then waiting commits hold it
        // up.
        // A clone refuses a read-only server, at its end too, and a server that is cloned has no clients' data to
        // write.
        boolean readOnly = replacing() || attempt("refusing writes", true, target, READ_ONLY, start + ASK_NANOS);
        ResumableQuery offline = new ResumableQuery("SET GLOBAL offline_mode=1");
        boolean cut = insist("cutting the clients", false, target, offline, start + CUT_NANOS, patience);
        if (cut || target.look() != null) {
            if (!readOnly) {
                LOG.warn("clients are cut, and read-only waits for commits that nobody acknowledges");
            }
            return;
        }
        killUnlessClosed(
                target, "it didn't refuse its clients within " + (System.nanoTime() - start) / 1_000_000 + " ms");
    }

    @Override
    String refuseWritesSql() {
        return READ_ONLY;
    }

    @Override
    String allowWritesSql() {
        return "SET GLOBAL super_read_only=0, GLOBAL read_only=0";
    }

    @Override
    public @Nullable Observation seal(Duration limit) throws EngineException {
        requireData("cutting replication's input");
        long deadline = System.nanoTime() + limit.toNanos();
        ServerProcess server = server();
        Observation seen;
        try {
            // Read-only: a commit that waits for acknowledgements isn't part of the position, and may become so.
            seen = seen(server, cutInput(CUT_INPUT + ";" + READ_ONLY + ";" + lookSql(), deadline), 2);
        } catch (SqlProblem e) {
            if (notAReplica(e)) {
                refuseWrites("making its position final", deadline);
                return null;
            }
            killIfStranded(e);
            throw failed("cutting replication's input", e);
        }
        disturbedOthers();
        Replication now = lastReplication();
        if (now != null && now.source() != null && !now.applier() && now.applierErrno() == 0) {
            startApplier(deadline);
            return null;
        }
        return seen;
    }

    /**
     * Runs the statements that stop the input, and cuts readers if that is held up. A reader's table lock holds up the applier, and with
     * it the stop; no member could be promoted meanwhile. Readers may come back once this server follows a source again.
     */
    private List<Rows> cutInput(String sql, long deadline) throws EngineException, SqlProblem {
        long began = System.nanoTime();
        long readersNanos = began + Math.min(Standstill.READERS_NANOS, (deadline - began) / 2);
        // A lock wait timeout arrives just after this loop. Only that error shows a former primary's stranded commits.
        ResumableQuery query = new ResumableQuery(sql);
        do {
            try {
                return tryRun(query, Math.min(readersNanos, System.nanoTime() + ASK_NANOS));
            } catch (SqlProblem e) {
                if (e.kind() != SqlProblem.Kind.NO_ANSWER) {
                    throw e;
                }
            }
            abortConnectionAttempt();
        } while (System.nanoTime() - readersNanos < 0);
        attempt(
                "cutting readers, of whom one may hold up replication",
                false,
                server(),
                "SET GLOBAL offline_mode=1",
                System.nanoTime() + CUT_NANOS);
        // The offline mode spares administrative accounts, such as a backup's.
        return tryRunPastReaders(query, deadline);
    }

    /** Resets the receiver thread's connection while it is being opened. The thread would ignore a stop for up to {@code replica_net_timeout}. */
    private void abortConnectionAttempt() throws EngineException {
        Replication now = lastReplication();
        Endpoint source = now == null || now.input() != Replication.Input.TRYING ? null : now.source();
        if (source != null) {
            resetOutgoing(source.port(), server());
        }
    }

    private static boolean notAReplica(SqlProblem e) {
        return e.kind() == SqlProblem.Kind.REFUSED && (e.code() == NOT_CONFIGURED || e.code() == NO_SOURCE);
    }

    private void startApplier(long deadline) throws EngineException {
        try {
            tryRun(START_APPLIER, deadline);
        } catch (SqlProblem e) {
            if (!notAReplica(e)) {
                throw failed("applying what was received", e);
            }
        }
    }

    @Override
    void open(Promotion promotion, BooleanSupplier permitted, Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        if (promotion.acknowledgers() > 0 && !semiSync.source()) {
            throw notLoaded("opening writes with acknowledgements");
        }
        Replication before = lastReplication();
        if (!followed(before, promotion) || !hasApplied(promotion.upTo())) {
            startLogAndAwaitApplied(
                    followed(before, promotion) || commitsWait(before, deadline) ? NOTHING : NEW_BINARY_LOG,
                    promotion.upTo(),
                    deadline);
        }
        if (promotion.acknowledgers() == 0
                && semiSync.source()
                && (before == null || before.semiSync().sourceSide())) {
            runHeldUp("requiring no acknowledgement", NO_ACKNOWLEDGEMENT, deadline);
        }
        requirePermission(promotion, permitted, deadline);
        // Acknowledgements after catching up: its own applier would wait for some that never come. Before opening: no
        // commit may go through without. One statement sets its variables in their order, and none after one that
        // fails. A drained source has nothing more to send: clients needn't wait until the input is cut, 5 to 25 ms. It
        // goes with the opening, so that the agent's death leaves nobody open who acknowledges to another.
        run(
                "opening writes",
                (promotion.acknowledgers() > 0 ? requireSql(promotion.acknowledgers()) + ", " : "SET ")
                        + "GLOBAL super_read_only=0, GLOBAL read_only=0, GLOBAL offline_mode=0"
                        + (receives(before) ? ";" + CUT_INPUT : ""),
                deadline);
    }

    /**
     * True if commits still wait on a primary that was fenced. A new binary log would wait for them, and they wait for replicas that
     * can't attach until this server admits clients again.
     */
    private boolean commitsWait(@Nullable Replication before, long deadline) throws EngineException {
        return (before == null || before.source() == null)
                && freshReplication("looking for commits that wait", deadline)
                                .semiSync()
                                .waiting()
                        > 0;
    }

    /**
     * Starts a binary log and waits for the position, in one request. On a busy machine each separate request would cost another turn of
     * the server's and the agent's threads.
     */
    private void startLogAndAwaitApplied(String startLog, String upTo, long deadline) throws EngineException {
        if (upTo.isEmpty()) {
            run("starting a binary log", startLog, deadline);
            return;
        }
        String aim = "applying everything up to " + upTo;
        long began = System.nanoTime();
        String missing = "";
        Standstill standstill = new Standstill();
        boolean looked = false;
        while (true) {
            long left = (deadline - System.nanoTime()) / 1_000_000;
            long step = Math.max(1, Math.min(WAIT_STEP_MILLIS, left));
            List<Rows> answers = run(
                    aim,
                    (looked ? NOTHING : startLog)
                            + ";SELECT GTID_SUBTRACT(" + quoted(upTo) + ", @@global.gtid_executed);"
                            + "SELECT WAIT_FOR_EXECUTED_GTID_SET(" + quoted(upTo) + ", "
                            + String.format(Locale.ROOT, "%.3f", step / 1000.0) + ")",
                    deadline + WAIT_STEP_MILLIS * 1_000_000);
            missing = looked ? missing : answers.get(1).text(0, 0);
            if (answers.get(2).text(0, 0).equals("0")) {
                LOG.info(
                        "applied {} in {} ms",
                        missing.isEmpty() ? "everything before" : missing,
                        (System.nanoTime() - began) / 1_000_000);
                return;
            }
            Replication now = freshReplication(aim, deadline + WAIT_STEP_MILLIS * 1_000_000);
            if (now.applierErrno() != 0) {
                throw new EngineException(
                        aim + ": error " + now.applierErrno() + ": " + ApplierError.essence(now.applierError()));
            }
            if (!looked && now.semiSync().sourceSide()) {
                // Its applier's commits wait for acknowledgements of a replica that already has them: for ever.
                runHeldUp(aim, NO_ACKNOWLEDGEMENT, deadline);
            }
            if (!looked && now.source() != null) {
                if (!now.applier()) {
                    startApplier(deadline);
                }
                MysqlDelay.takeOff(this, now, deadline);
            }
            looked = true;
            if (System.nanoTime() - deadline >= 0) {
                throw new EngineException(aim + ": not reached in time");
            }
            if (standstill.lasts(answers.get(1).text(0, 0), System.nanoTime())) {
                cutSessions(deadline);
            }
        }
    }

    private static String requireSql(int acknowledgers) {
        return "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count=" + acknowledgers
                + ", GLOBAL rpl_semi_sync_source_timeout=" + LONGEST_TIMEOUT
                + ", GLOBAL rpl_semi_sync_source_wait_no_replica=1"
                + ", GLOBAL rpl_semi_sync_source_wait_point=AFTER_SYNC"
                + ", GLOBAL rpl_semi_sync_source_enabled=1";
    }

    @Override
    public void requireAcknowledgers(int before, int acknowledgers, Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        String aim = "requiring " + acknowledgers + " acknowledgements";
        expectAcknowledgers(aim, before, deadline);
        if (acknowledgers > 0) {
            if (!semiSync.source()) {
                throw notLoaded(aim);
            }
            run(aim, requireSql(acknowledgers), deadline);
        } else if (semiSync.source()) {
            runHeldUp(aim, NO_ACKNOWLEDGEMENT, deadline);
        }
        acknowledgersSet();
    }

    @Override
    public void settle(Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        String aim = "forgetting the old source";
        Replication now = freshReplication(aim, deadline);
        if (now.source() != null) {
            stopReplication(aim, deadline);
            run(aim, FORGET_SOURCE, deadline);
        }
        if (semiSync.replica() && now.semiSync().acknowledging()) {
            run(aim, "SET GLOBAL rpl_semi_sync_replica_enabled=0", deadline);
        }
        disturbedOthers();
        Events.enable(this, deadline);
    }

    /**
     * Stops both threads. A source that died while it was sending a transaction leaves the applier with the first half of
     * it: the applier then keeps the rows locked and waits 60 s for the rest before it stops. Killing its workers rolls
     * the half back at once. Only for a server that has applied everything it needs.
     */
    private void stopReplication(String aim, long deadline) throws EngineException {
        try {
            trySlow(STOP, Math.min(deadline, System.nanoTime() + STOP_NANOS));
            return;
        } catch (SqlProblem e) {
            if (e.kind() != SqlProblem.Kind.NO_ANSWER) {
                throw failed(aim, e);
            }
        }
        ServerProcess server = server();
        List<Rows> workers = ask(
                "looking for the applier's threads",
                server,
                "SELECT t.PROCESSLIST_ID FROM performance_schema.replication_applier_status_by_worker w"
                        + " JOIN performance_schema.threads t USING (THREAD_ID) WHERE w.CHANNEL_NAME=''",
                System.nanoTime() + STOP_NANOS);
        int killed = 0;
        if (workers != null) {
            for (int i = 0; i < workers.get(0).size(); i++) {
                String kill = "KILL " + workers.get(0).text(i, 0);
                killed += ask("ending a thread of the applier", server, kill, System.nanoTime() + STOP_NANOS) == null
                        ? 0
                        : 1;
            }
        }
        LOG.warn("the applier held half a transaction of the old source; {} of its threads killed", killed);
        try {
            trySlow(STOP, deadline);
        } catch (SqlProblem e) {
            throw killed > 0
                    ? failed(aim, e)
                    : new EngineException(
                            aim + ": the applier waits a minute for the rest of a transaction that its source began to"
                                    + " send before it died, and keeps its rows locked: the agent's account needs: "
                                    + grant(),
                            e);
        }
    }

    private EngineException notLoaded(String aim) {
        return new EngineException(aim + ": the plugin isn't loaded: " + semiSync.load());
    }

    @Override
    public void follow(Following following, Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        String aim = "following " + following.source();
        requireWhole(aim);
        if (following.acknowledges() && !semiSync.replica()) {
            throw notLoaded(aim + " with acknowledgements");
        }
        awaitEarlierStatement(aim, deadline);
        Replication now = refuseWrites(aim, deadline);
        String flag = semiSync.replica() && now.semiSync().acknowledging() != following.acknowledges()
                ? "SET GLOBAL rpl_semi_sync_replica_enabled=" + (following.acknowledges() ? 1 : 0) + ";"
                : "";
        boolean configured = following.source().equals(now.source()) && triesEachSecond(aim, deadline);
        if (now.input() == Replication.Input.TRYING && !(configured && flag.isEmpty())) {
            // A request of its own: in a longer one, the reset could hit the connection to the new source.
            try {
                cutInput(CUT_INPUT, deadline);
            } catch (SqlProblem e) {
                throw failed(aim, e);
            }
        }
        if (configured) {
            String start = flag.isEmpty()
                    ? now.input() == Replication.Input.STOPPED || !now.applier() ? START + ";" : ""
                    : flag + CUT_INPUT + ";" + START + ";";
            run(aim, start + ALLOW_READS, deadline);
        } else {
            repoint(following.source(), now, flag, aim, deadline);
        }
        if (!flag.isEmpty()) {
            disturbedOthers();
        }
        if (now.semiSync().sourceSide()) {
            // Last: it takes a second. Nobody waits any more for whom it would be a false yes: read-only is on.
            runHeldUp(aim, NO_ACKNOWLEDGEMENT, deadline);
        }
    }

    /** True if the channel retries its source every second. A channel that an operator set up mostly doesn't. */
    private boolean triesEachSecond(String aim, long deadline) throws EngineException {
        Rows channel = run(aim, RETRIES, deadline).get(0);
        return !channel.isEmpty()
                && channel.number(0, "CONNECTION_RETRY_INTERVAL", 0) == 1
                && channel.number(0, "CONNECTION_RETRY_COUNT", 0) >= LEAST_RETRIES;
    }

    // Surplus and rebuilding.

    @Override
    SurplusFile.@Nullable Contents surplus(String primaryPosition, Probe probe, Replication now, long deadline)
            throws EngineException {
        String aim = "saving the surplus transactions ";
        GtidSet surplus = ((GtidSet) now.received()).minus(PositionKind.MYSQL_GTID.parse(primaryPosition));
        if (surplus.isEmpty()) {
            return null;
        }
        GtidSet unapplied = surplus.minus(probe.applied());
        if (!unapplied.isEmpty()) {
            throw new EngineException(aim + surplus + ": " + unapplied + unapplied(now, "STOP REPLICA; RESET REPLICA"));
        }
        Rows purged =
                run(aim + surplus, "SELECT @@global.gtid_purged", deadline).get(0);
        GtidSet left = surplus.minus(PositionKind.MYSQL_GTID.parse(purged.text(0, 0)));
        if (!left.equals(surplus)) {
            throw new EngineException(aim + surplus + ": " + surplus.minus(left)
                    + " aren't in the binary logs any more: they were purged");
        }
        return new MysqlSurplus(surplus);
    }

    @Override
    boolean showsCertificate(Line line, ServerProcess server, long deadline) throws SqlProblem {
        Rows channel = line.run(
                        server,
                        "SELECT SSL_CERTIFICATE FROM performance_schema.replication_connection_configuration WHERE"
                                + " CHANNEL_NAME=''",
                        deadline)
                .get(0);
        return !channel.isEmpty() && !channel.text(0, 0).isEmpty();
    }

    @Override
    void replaceData(Endpoint donor, Progress progress, long deadline) throws EngineException {
        new MysqlClone(this, donor, progress, deadline).run();
    }

    /** Stops following for good. Only for a server whose data is about to be replaced. */
    void stopFollowing(String aim, long deadline) throws EngineException {
        try {
            stopReplication(aim, deadline);
        } catch (EngineException e) {
            if (!(e.getCause() instanceof SqlProblem problem) || !notAReplica(problem)) {
                throw e;
            }
        }
    }

    /** Forgets the donor's sources on all channels: their settings came with the donor's data. */
    static void forget(Session session, long deadline) throws SqlProblem {
        MysqlChannels dialect = new MysqlChannels();
        for (OtherChannels.Channel channel :
                dialect.channels(session.run(dialect.listSql(), deadline).get(0))) {
            String name = quoted(channel.name());
            session.run("STOP REPLICA FOR CHANNEL " + name + "; RESET REPLICA ALL FOR CHANNEL " + name, deadline);
        }
        try {
            session.run(STOP, deadline);
        } catch (SqlProblem e) {
            if (!notAReplica(e)) {
                throw e;
            }
        }
        session.run(FORGET_SOURCE, deadline);
    }

    /** Makes the server refuse writes, then probes its replication. */
    private Replication refuseWrites(String aim, long deadline) throws EngineException {
        try {
            return fresh(tryRun(READ_ONLY + ";" + lookSql(), deadline), 1);
        } catch (SqlProblem e) {
            killIfStranded(e);
            throw failed(aim + ": refusing writes", e);
        }
    }

    /**
     * Kills a server that unacknowledged commits keep from becoming read-only. Its clients must be cut already: otherwise the cause may
     * be a client's long statement.
     */
    private void killIfStranded(SqlProblem e) throws EngineException {
        ServerProcess server = server();
        Replication now = lastReplication();
        if (e.code() != LOCK_WAIT_TIMEOUT || now == null || !now.semiSync().sourceSide()) {
            return;
        }
        List<Rows> fenced = ask(
                "looking whether clients are cut",
                server,
                "SELECT @@global.offline_mode",
                System.nanoTime() + CUT_NANOS);
        if (fenced != null && fenced.get(0).text(0, 0).equals("1")) {
            kill(
                    server,
                    "its clients are gone and commits that nobody will acknowledge keep it from being read-only; it must"
                            + " start anew");
        }
    }

    private void repoint(Endpoint source, Replication now, String flag, String aim, long deadline)
            throws EngineException {
        // The account, too: with that of the settings the agents have tried beforehand whether they can log in there.
        String place = "CHANGE REPLICATION SOURCE TO SOURCE_HOST=" + quoted(source.host()) + ", SOURCE_PORT="
                + source.port() + ", SOURCE_USER="
                + quoted(settings().replication().user()) + ", SOURCE_PASSWORD="
                + quoted(settings().replication().password()) + ", " + PATIENCE
                + settings().replicationTls().always("SOURCE");
        if (now.source() != null) {
            // While the applier runs, the relay log with what isn't applied yet survives the change.
            String applier = now.applier() ? "" : START_APPLIER + ";";
            try {
                tryRunPastReaders(
                        new ResumableQuery(CUT_INPUT + ";" + applier + flag + place + OWN_CHANNEL + ";" + START + ";"
                                + ALLOW_READS),
                        deadline);
                return;
            } catch (SqlProblem e) {
                boolean other = e.code() == STOP_APPLIER_FIRST || e.code() == STOP_REPLICA_FIRST || notAReplica(e);
                if (e.kind() != SqlProblem.Kind.REFUSED || !other) {
                    throw failed(aim, e);
                }
                LOG.warn("{}: {}: stopping the applier as well", aim, e.getMessage());
            }
        }
        stopReplication(aim, deadline);
        run(
                aim,
                flag + place + settings().replicationTls().anew("SOURCE")
                        + ", SOURCE_AUTO_POSITION=1, REQUIRE_ROW_FORMAT=1, GTID_ONLY=1, GET_SOURCE_PUBLIC_KEY=1"
                        + OWN_CHANNEL + ";" + START + ";" + ALLOW_READS,
                deadline);
    }
}
