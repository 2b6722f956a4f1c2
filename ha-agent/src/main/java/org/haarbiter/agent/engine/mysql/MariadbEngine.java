package org.haarbiter.agent.engine.mysql;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Following;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Progress;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.Tls;
import org.haarbiter.link.TlsSettings;
import org.haarbiter.words.DomainGtids;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The engine for MariaDB 10.11 and newer, with GTIDs. The server must be configured to start read-only. */
public final class MariadbEngine extends SqlEngine {
    private static final Logger LOG = LoggerFactory.getLogger(MariadbEngine.class);

    /** MariaDB's traits: a restart drops changes that were received and not yet applied, even acknowledged ones. */
    private static final Traits TRAITS = new Traits("mariadb", PositionKind.MARIADB_GTID, false);

    private static final long ASK_NANOS = 20_000_000;
    private static final long CUT_NANOS = 60_000_000;
    private static final long FENCE_NANOS = 100_000_000;

    /** A source that was heard more recently than this is expected to answer a replica that disconnects. */
    private static final long QUIET_MILLIS = 400;

    /** The first pause between two connection resets; it doubles each time. Each reset takes a processor from the server for 1 to 3 ms. */
    private static final long RESET_NANOS = 2_000_000;

    private static final long KILLED_NANOS = 50_000_000;
    private static final long WAIT_STEP_MILLIS = 200;
    private static final long WITHOUT_LIMIT_MILLIS = 3_600_000;
    private static final String LONGEST_TIMEOUT = "4294967295";

    private static final String ALLOW_WRITES = "SET GLOBAL read_only=0";

    private static final int NOT_CONFIGURED = 1200;

    /** The error for a missing or damaged file of replication settings, or a relay log that such a file names. */
    private static final int SETTINGS_UNREADABLE = 1201;

    static final List<String> PRIVILEGES = List.of(
            "BINLOG MONITOR",
            "SLAVE MONITOR",
            "READ_ONLY ADMIN",
            "REPLICATION MASTER ADMIN",
            "REPLICATION SLAVE ADMIN",
            "CONNECTION ADMIN",
            "PROCESS",
            "RELOAD");

    /**
     * The table and condition that select clients' sessions. POSITIONS below gives what was applied, and what each server wrote into the
     * binary log: the latter shows diverged histories.
     */
    private static final String CLIENTS = " information_schema.PROCESSLIST WHERE COMMAND NOT IN"
            + " ('Daemon','Slave_IO','Slave_SQL','Slave_worker','Binlog Dump','Connect')";

    /** The query for clients' sessions, for {@link WriteJam}. */
    static final String SESSIONS = "SELECT ID, USER, HOST LIKE '%:%' AS REMOTE, COMMAND, TIME FROM" + CLIENTS;

    /** The query for {@link HeldLock}. MariaDB doesn't show which session holds the lock. */
    static final String LOCKED = "SELECT COUNT(*) AS WAITING, 0 AS HOLDER FROM information_schema.PROCESSLIST"
            + " WHERE STATE='Waiting for backup lock' AND INFO NOT REGEXP '^(BACKUP|ALTER|CREATE|DROP|RENAME|TRUNCATE|OPTIMIZE) '";

    private static final String POSITIONS = "SELECT @@global.gtid_slave_pos, @@global.gtid_binlog_state";

    private volatile String purged = "";
    /** The position at which the last attempt to apply everything ended. Only the command thread uses it. */
    private String stuckAt = "";

    /** The applier's progress over all attempts to change the source; one attempt may be too short to tell. Command thread only. */
    private Standstill repointStandstill = new Standstill();

    private final MariadbRelay relay = new MariadbRelay();
    private final @Nullable Tls tls;
    private final @Nullable CopyPort copies;

    /** The agent may turn the event scheduler on and off, and does. */
    private volatile boolean schedules;

    private final MariadbScheduler scheduler;

    /**
     * Starts watching, and hands out copies where there is a port for them; the server may come later.
     *
     * @throws org.haarbiter.settings.SettingsException where the TLS files can't be used
     */
    public MariadbEngine(MysqlSettings settings) {
        super(settings);
        this.scheduler = new MariadbScheduler(settings.manageEvents());
        TlsSettings given = settings.rebuild().tls();
        this.tls = given == null ? null : Tls.load(given);
        this.copies = settings.rebuild().copyPort() > 0 ? new CopyPort(this, settings, tls) : null;
    }

    @Override
    @Nullable
    Problem copyProblem() {
        CopyPort port = copies;
        return port == null ? null : port.unavailable();
    }

    @Override
    public List<PortLimits> ports() {
        return copies == null ? List.of() : List.of(copies.limits());
    }

    @Override
    void closeMore() {
        if (copies != null) {
            copies.close();
        }
    }

    @Override
    public Traits traits() {
        return TRAITS;
    }

    @Override
    String probeSql() {
        return "SELECT @@server_id, @@version, @@global.read_only, @@global.gtid_slave_pos, @@global.gtid_binlog_state,"
                + " @@global.event_scheduler";
    }

    @Override
    Probe readProbe(Rows rows) {
        scheduler.probed(rows.text(0, 5));
        return new Probe(
                rows.text(0, 0),
                rows.text(0, 1),
                rows.text(0, 2).equals("0"),
                plus(parse(rows.text(0, 3)), parse(rows.text(0, 4))),
                purged);
    }

    /** Learns which GTIDs were purged: the oldest binary log begins with the newest GTIDs of the purged logs before it. */
    @Override
    void learn(ServerProcess server, long deadline) throws SqlProblem {
        // It waits for as long as commits wait for acknowledgements.
        Rows events = runBeside(server, "SHOW BINLOG EVENTS LIMIT 4", deadline).get(0);
        for (int i = 0; i < events.size(); i++) {
            if (events.text(i, "Event_type").equals("Gtid_list")) {
                purged =
                        parse(events.text(i, "Info").replaceAll("[\\[\\]]", "")).toString();
                return;
            }
        }
        purged = "";
    }

    private static DomainGtids parse(String text) {
        return (DomainGtids) PositionKind.MARIADB_GTID.parse(text);
    }

    private static DomainGtids plus(Position one, Position other) {
        return ((DomainGtids) one).plus((DomainGtids) other);
    }

    @Override
    String replicationSql() {
        return "SHOW SLAVE STATUS;"
                + "SELECT @@global.max_connections AS MAX_CONNECTIONS, @@global.rpl_semi_sync_master_enabled AS"
                + " SOURCE_ENABLED, @@global.rpl_semi_sync_master_timeout AS SOURCE_TIMEOUT,"
                + " @@global.rpl_semi_sync_master_wait_no_slave AS SOURCE_WAITS,"
                + " @@global.rpl_semi_sync_master_wait_point AS SOURCE_POINT,"
                + " @@global.rpl_semi_sync_slave_enabled AS REPLICA_ENABLED;"
                + "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_master_status',"
                + "'Rpl_semi_sync_master_clients','Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_master_yes_tx',"
                + "'Rpl_semi_sync_master_no_times',"
                + "'Slave_received_heartbeats','Threads_connected',"
                + "'Connection_errors_max_connections')";
    }

    @Override
    Replication readReplication(List<Rows> results, Position applied) {
        Rows channel = results.get(0);
        Rows settings = results.get(1);
        Rows counters = results.get(2);
        boolean configured = !channel.isEmpty()
                && !channel.text(0, "Master_Host").isEmpty()
                && channel.number(0, "Master_Port", 0) > 0;
        Replication.Input input = Replication.Input.STOPPED;
        boolean applier = configured && channel.text(0, "Slave_SQL_Running").equals("Yes");
        Position received = plus(applied, relay.received());
        if (configured) {
            input = switch (channel.text(0, "Slave_IO_Running")) {
                case "Yes" -> Replication.Input.RUNNING;
                case "No" -> Replication.Input.STOPPED;
                default -> Replication.Input.TRYING;
            };
            // With both threads stopped the relay log is worth nothing: the next start drops it.
            if (applier || input != Replication.Input.STOPPED) {
                received = plus(received, parse(channel.text(0, "Gtid_IO_Pos")));
            }
        }
        boolean sourceSide = settings.text(0, "SOURCE_ENABLED").equals("1");
        boolean waits = sourceSide
                && settings.text(0, "SOURCE_WAITS").equals("1")
                && settings.text(0, "SOURCE_POINT").equals("AFTER_SYNC")
                && settings.number(0, "SOURCE_TIMEOUT", 0) >= WITHOUT_LIMIT_MILLIS
                && counters.named("Rpl_semi_sync_master_status").equals("ON")
                && !switchedOff.byOthers(counters.number("Rpl_semi_sync_master_no_times", -1));
        return new Replication(
                configured
                        ? new Endpoint(channel.text(0, "Master_Host"), (int) channel.number(0, "Master_Port", 0))
                        : null,
                input,
                configured ? (int) channel.number(0, "Last_IO_Errno", 0) : 0,
                configured ? channel.text(0, "Last_IO_Error") : "",
                applier,
                configured ? (int) channel.number(0, "Last_SQL_Errno", 0) : 0,
                configured ? channel.text(0, "Last_SQL_Error") : "",
                received,
                configured
                        ? counters.named("Slave_received_heartbeats") + " " + channel.text(0, "Master_Log_File") + " "
                                + channel.text(0, "Read_Master_Log_Pos")
                        : "",
                new Replication.SemiSyncState(
                        settings.text(0, "REPLICA_ENABLED").equals("1"),
                        sourceSide,
                        (int) counters.number("Rpl_semi_sync_master_clients", -1),
                        waits ? 1 : 0,
                        counters.number("Rpl_semi_sync_master_wait_sessions", 0),
                        counters.number("Rpl_semi_sync_master_yes_tx", 0)),
                new Replication.Connections(
                        counters.number("Threads_connected", 0),
                        settings.number(0, "MAX_CONNECTIONS", Long.MAX_VALUE),
                        counters.number("Connection_errors_max_connections", 0)));
    }

    @Override
    void attached(ServerProcess server, long deadline) {
        relay.restarted();
        scheduler.restarted();
    }

    @Override
    long lostMillis() {
        return relay.lostMillis();
    }

    @Override
    String grant() {
        return "GRANT " + String.join(", ", PRIVILEGES) + " ON *.* TO "
                + quoted(settings().agent().user()) + "@'localhost'; GRANT SELECT ON mysql.* TO "
                + quoted(settings().agent().user())
                + "@'localhost'";
    }

    @Override
    List<Problem> check(Session session, long deadline) throws SqlProblem {
        List<Rows> results = session.run(
                "SELECT VARIABLE_NAME, GLOBAL_VALUE FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME IN"
                        + " ('GTID_STRICT_MODE','SYNC_BINLOG',"
                        + "'INNODB_FLUSH_LOG_AT_TRX_COMMIT','SYNC_RELAY_LOG',"
                        + "'RPL_SEMI_SYNC_MASTER_WAIT_POINT','INIT_RPL_ROLE');"
                        + "SELECT VARIABLE_NAME, GLOBAL_VALUE_ORIGIN FROM information_schema.SYSTEM_VARIABLES WHERE"
                        + " VARIABLE_NAME IN ('READ_ONLY');" + SqlSetup.UNSAVED,
                deadline);
        List<Problem> problems = new ArrayList<>();
        Rows variables = results.get(0);
        must(problems, variables, "GTID_STRICT_MODE", "ON", "Diverged histories go undetected.");
        must(problems, variables, "SYNC_BINLOG", "1", "A host crash loses acknowledged writes.");
        must(
                problems,
                variables,
                "INNODB_FLUSH_LOG_AT_TRX_COMMIT",
                "3",
                "After a crash the server discards the last writes that it acknowledged.");
        must(
                problems,
                variables,
                "SYNC_RELAY_LOG",
                "1",
                "A host crash loses transactions that this replica acknowledged.");
        must(
                problems,
                variables,
                "INIT_RPL_ROLE",
                "SLAVE",
                "After a crash the server keeps errant transactions and cannot rejoin.");
        if (results.get(1).named("READ_ONLY").equals("COMPILE-TIME")) {
            problems.add(startsWritable("read_only"));
        }
        addIfAny(problems, SqlSetup.unsaved(results.get(2).text(0, 0)));
        return problems;
    }

    @Override
    void judge(CheckRunner checks) throws SqlProblem {
        MariadbFitness.running(checks, hasSource());
        checks.advisory(
                "events",
                (session, deadline, found) -> Events.judge(session, settings().manageEvents(), deadline, found));
        if (schedules) {
            checks.advisory(
                    "event scheduler",
                    (session, deadline, found) -> scheduler.reconcile(session, adopted(), deadline, found));
        }
        Replication now = lastReplication();
        if (adopted() && now != null && now.source() != null && now.applierErrno() == OwnStatements.OUT_OF_ORDER) {
            checks.advisory("own transactions", (session, deadline, found) -> OwnStatements.pass(this, session));
        }
    }

    @Override
    void judgeStart(CheckRunner checks) throws SqlProblem {
        checks.blocking(
                "privileges for the agent",
                (session, deadline, found) -> schedules =
                        MariadbFitness.privileges(session, settings().agent().user(), deadline, found));
        MysqlFitness.startOptions(checks, "slave_skip_errors", "SHOW MASTER STATUS");
    }

    @Override
    String startApplierSql() {
        return "START SLAVE";
    }

    // Commands.

    @Override
    public void fence(Duration limit, Patience patience) throws EngineException {
        ServerProcess target = fenceTarget();
        if (target == null) {
            return;
        }
        long start = System.nanoTime();
        ResumableQuery refuseWrites = new ResumableQuery("SET GLOBAL read_only=1");
        boolean readOnly = attempt("refusing writes", true, target, refuseWrites, start + ASK_NANOS);
        // Whoever waits for an acknowledgement must not hear of it any more: their commits are let go in the next step.
        int reset = resetConnections();
        cutClients(target, start + CUT_NANOS);
        if (!readOnly) {
            readOnly = attempt("refusing writes", true, target, refuseWrites, start + FENCE_NANOS);
        }
        while (!readOnly && patience.leftNanos() > 0 && target.look() == null) {
            // It waits for what the clients are at, and some of them may not have been cut yet.
            long step = System.nanoTime() + CUT_NANOS;
            cutClients(target, step);
            readOnly = attempt("refusing writes", true, target, refuseWrites, step + ASK_NANOS);
            if (!readOnly) {
                // A server whose queue of connections is full refuses at once.
                LockSupport.parkNanos(Math.min(step - System.nanoTime(), patience.leftNanos()));
            }
        }
        if (schedules) {
            scheduler.suspending();
            attempt("stopping the event scheduler", false, target, "SET GLOBAL event_scheduler=0", start + FENCE_NANOS);
        }
        if (readOnly || target.look() != null) {
            LOG.info("fenced in {} us, {} connections reset", (System.nanoTime() - start) / 1_000, reset);
            return;
        }
        killUnlessClosed(
                target, "it didn't become read-only within " + (System.nanoTime() - start) / 1_000_000 + " ms");
    }

    private void cutClients(ServerProcess target, long deadline) {
        List<Rows> sessions = ask("looking who is connected", target, "SELECT DISTINCT USER FROM" + CLIENTS, deadline);
        if (sessions == null) {
            return;
        }
        Rows users = sessions.get(0);
        for (int i = 0; i < users.size(); i++) {
            String user = users.text(i, 0);
            if (!user.equals(settings().agent().user())
                    && !user.equals(settings().replication().user())
                    && !user.equals("system user")
                    && !user.equals("event_scheduler")
                    && !user.equals("unauthenticated user")
                    && !user.isEmpty()) {
                attempt("cutting the clients of " + user, false, target, "KILL USER " + quoted(user), deadline);
            }
        }
    }

    @Override
    String refuseWritesSql() {
        // An event whose definer may write on a read-only server would go on and do so.
        if (!schedules) {
            return "SET GLOBAL read_only=1";
        }
        scheduler.suspending();
        return "SET GLOBAL event_scheduler=0, GLOBAL read_only=1";
    }

    @Override
    String allowWritesSql() {
        return ALLOW_WRITES;
    }

    @Override
    public @Nullable Observation seal(Duration limit) throws EngineException {
        String aim = "cutting replication's input";
        requireData(aim);
        long deadline = System.nanoTime() + limit.toNanos();
        ServerProcess server = server();
        takeUpRelay(server, deadline);
        List<Rows> results = cutInput(aim, deadline);
        disturbedOthers();
        if (results.isEmpty()) {
            return null;
        }
        return !fresh(results, 1).applier()
                        && takenUpAgain(server, readProbe(results.get(1)).applied(), deadline)
                ? null
                : seen(server, results, 1);
    }

    /**
     * Restarts a stopped applier on the relay log; true if anything was left to apply. A normal start would drop the received changes,
     * acknowledged or not.
     */
    private boolean takenUpAgain(ServerProcess server, Position applied, long deadline) throws EngineException {
        String aim = "looking what was received";
        Rows status = run(aim, "SHOW SLAVE STATUS", deadline).get(0);
        if (status.isEmpty() || applied.covers(parse(status.text(0, "Gtid_IO_Pos")))) {
            return false;
        }
        // What follows goes into a new one, as after a restart.
        run("ending the relay log", "FLUSH RELAY LOGS", deadline);
        relay.goOn(this, server.instance(), status, deadline);
        return true;
    }

    /**
     * Stops the receiving thread. If the source's host doesn't answer, the statement takes 2 s: the replica connects once more to end
     * its session there. So that connection is reset until the statement returns. If the agent may not reset connections and the source
     * has become quiet, the thread is killed first.
     *
     * @return the statement's result, followed by the results of {@link #lookSql}; empty if the server has no source
     */
    List<Rows> cutInput(String aim, long deadline) throws EngineException {
        Replication now = lastReplication();
        long heard = sourceHeardMillis();
        if (!resets()
                && now != null
                && now.input() == Replication.Input.RUNNING
                && (heard < 0 || heard > QUIET_MILLIS)) {
            killInput(aim, deadline);
        }
        long began = System.nanoTime();
        // A reader's table lock holds up the applier, and with it whoever stops replication.
        long readersNanos = began + Math.min(Standstill.READERS_NANOS, Math.max(0, deadline - began) / 2);
        boolean cut = false;
        long pause = RESET_NANOS;
        long patience = resets() && now != null ? ASK_NANOS : Math.max(0, readersNanos - began);
        ResumableQuery stop = new ResumableQuery("STOP SLAVE IO_THREAD;" + lookSql());
        while (true) {
            try {
                return tryRun(stop, Math.min(deadline, System.nanoTime() + patience));
            } catch (SqlProblem e) {
                if (notAReplica(e)) {
                    return List.of();
                }
                if (e.kind() != SqlProblem.Kind.NO_ANSWER || System.nanoTime() - deadline >= 0) {
                    throw failed(aim, e);
                }
            }
            Endpoint source = now == null ? null : now.source();
            if (source != null) {
                resetOutgoing(source.port(), server());
            }
            if (!cut && System.nanoTime() - readersNanos >= 0) {
                cut = true;
                cutClients(server(), System.nanoTime() + CUT_NANOS);
            }
            patience = resets() && now != null ? pause : Math.max(0, deadline - System.nanoTime());
            pause = Math.min(2 * pause, ASK_NANOS);
        }
    }

    private void killInput(String aim, long deadline) throws EngineException {
        Rows threads = run(aim, "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND='Slave_IO'", deadline)
                .get(0);
        if (threads.size() > 1) {
            // One of them is a person's, to another source, and nothing shows which.
            return;
        }
        for (int i = 0; i < threads.size(); i++) {
            ask(
                    "ending the thread that receives",
                    server(),
                    "KILL " + threads.text(i, 0),
                    System.nanoTime() + ASK_NANOS);
        }
        if (!threads.isEmpty()) {
            // Nothing shows when the killed thread has come to where the next statement frees it at once.
            LockSupport.parkNanos(KILLED_NANOS);
        }
    }

    private static boolean notAReplica(SqlProblem e) {
        return e.kind() == SqlProblem.Kind.REFUSED && e.code() == NOT_CONFIGURED;
    }

    @Override
    void open(Promotion promotion, BooleanSupplier permitted, Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        requireAtMostOne(promotion.acknowledgers());
        Replication before = lastReplication();
        boolean followed = followed(before, promotion);
        if (!followed || !hasApplied(promotion.upTo())) {
            List<Rows> positions =
                    run("starting a binary log", (followed ? "DO 0" : NEW_BINARY_LOG) + ";" + POSITIONS, deadline);
            awaitApplied(positions.get(1), promotion.upTo(), new Standstill(), deadline);
        }
        if (receives(before)) {
            openAndStop(promotion, permitted, deadline);
            return;
        }
        // The applier first: the position shows its last transaction a moment before that one's commit has ended, which
        // would then wait for an acknowledgement that never comes. Before opening: no commit may go through without.
        run(
                "requiring " + promotion.acknowledgers() + " acknowledgements",
                (before == null || before.source() != null ? "STOP SLAVE;" : "")
                        + requireSql(promotion.acknowledgers()),
                deadline);
        requirePermission(promotion, permitted, deadline);
        run("opening writes", ALLOW_WRITES, deadline);
    }

    /**
     * Opens writes, then stops replication: a drained source has nothing more to send, so clients needn't wait for the stop. Both go in
     * one request, so that the agent's death can't leave an open server that acknowledges to another.
     */
    private void openAndStop(Promotion promotion, BooleanSupplier permitted, long deadline) throws EngineException {
        String aim = "opening writes";
        requirePermission(promotion, permitted, deadline);
        try {
            tryRun(
                    "STOP SLAVE SQL_THREAD;" + requireSql(promotion.acknowledgers()) + ";" + ALLOW_WRITES
                            + ";STOP SLAVE",
                    Math.min(deadline, System.nanoTime() + ASK_NANOS));
            return;
        } catch (SqlProblem e) {
            if (e.kind() != SqlProblem.Kind.NO_ANSWER) {
                throw failed(aim, e);
            }
        }
        // Mostly it is the source that doesn't answer.
        cutInput(aim, deadline);
        if (!readProbe(run(aim, probeSql(), deadline).get(0)).writable()) {
            throw new EngineException(aim + ": the server hasn't opened them");
        }
    }

    /**
     * As {@link #awaitApplied}, for a replica that is about to follow a server that has all those changes. A replica that makes no
     * progress between two attempts never will, as with a transaction whose rest didn't come. The new source sends the remainder again.
     *
     * @param newSource true if the source changes. Its commits may wait for this replica, so readers that block the applier are
     *     disconnected
     */
    private Rows appliedOrStuck(Rows positions, String upTo, boolean newSource, long deadline) throws EngineException {
        long half = System.nanoTime() + (deadline - System.nanoTime()) / 2;
        try {
            Rows applied = awaitApplied(positions, upTo, newSource ? repointStandstill : null, half);
            repointStandstill = new Standstill();
            stuckAt = "";
            return applied;
        } catch (EngineException e) {
            Rows now = run("looking how far it came", POSITIONS, deadline).get(0);
            String at = now.text(0, 0) + " of " + upTo;
            if (!at.equals(stuckAt)) {
                stuckAt = at;
                throw e;
            }
            LOG.warn("{}; the rest is dropped, since its source sends it again", e.getMessage());
            return now;
        }
    }

    /**
     * Waits until the server has applied everything up to the position.
     *
     * @param positions the result of {@link #POSITIONS} a moment ago
     * @return the result of that query now
     */
    private Rows awaitApplied(Rows positions, String upTo, @Nullable Standstill standstill, long deadline)
            throws EngineException {
        String aim = "applying everything up to " + upTo;
        boolean looked = false;
        boolean delayed = false;
        while (true) {
            // Its own writes of an earlier time are in the binary log only, and MASTER_GTID_WAIT doesn't look there.
            if (plus(parse(positions.text(0, 0)), parse(positions.text(0, 1))).covers(parse(upTo))) {
                if (delayed) {
                    MariadbDelay.countByGtid(this, deadline);
                }
                return positions;
            }
            long left = (deadline - System.nanoTime()) / 1_000_000;
            if (left <= 0) {
                throw new EngineException(aim + ": not reached in time; applied so far: " + positions.text(0, 0));
            }
            if (looked) {
                Replication now = freshReplication(aim, deadline);
                if (now.applierErrno() != 0) {
                    throw new EngineException(
                            aim + ": error " + now.applierErrno() + ": " + ApplierError.essence(now.applierError()));
                }
                if (now.semiSync().sourceSide()) {
                    // Its applier's commits wait for acknowledgements of a replica that already has them: for ever.
                    run(aim, "SET GLOBAL rpl_semi_sync_master_enabled=0", deadline);
                }
                DomainGtids applied = plus(parse(positions.text(0, 0)), parse(positions.text(0, 1)));
                if (!delayed && MariadbDelay.takeOff(this, applied, parse(upTo), deadline)) {
                    delayed = true;
                } else if (now.source() != null && !now.applier()) {
                    throw new EngineException(aim
                            + ": the applier is stopped, and with it what was received is lost; applied so far: "
                            + positions.text(0, 0));
                }
                if (standstill != null && standstill.lasts(positions.text(0, 0), System.nanoTime())) {
                    cutSessions(deadline);
                }
            }
            looked = true;
            positions = run(
                            aim,
                            "SELECT MASTER_GTID_WAIT("
                                    + quoted(parse(upTo).newest().toString()) + ", "
                                    + seconds(Math.min(WAIT_STEP_MILLIS, left) * 1_000_000)
                                    + ");" + POSITIONS,
                            deadline + WAIT_STEP_MILLIS * 1_000_000)
                    .get(1);
        }
    }

    private static void requireAtMostOne(int acknowledgers) throws EngineException {
        if (acknowledgers > 1) {
            throw new EngineException("requiring " + acknowledgers
                    + " acknowledgements: MariaDB can wait for one at most: lower the group's acknowledgers to 1");
        }
    }

    private static String requireSql(int acknowledgers) {
        return acknowledgers > 0
                ? "SET GLOBAL rpl_semi_sync_master_timeout=" + LONGEST_TIMEOUT
                        + ", GLOBAL rpl_semi_sync_master_wait_no_slave=1"
                        + ", GLOBAL rpl_semi_sync_master_wait_point=AFTER_SYNC"
                        + ", GLOBAL rpl_semi_sync_master_enabled=1"
                : "SET GLOBAL rpl_semi_sync_master_enabled=0";
    }

    @Override
    public void requireAcknowledgers(int before, int acknowledgers, Duration limit) throws EngineException {
        requireAtMostOne(acknowledgers);
        long deadline = System.nanoTime() + limit.toNanos();
        String aim = "requiring " + acknowledgers + " acknowledgements";
        expectAcknowledgers(aim, before, deadline);
        run(aim, requireSql(acknowledgers), deadline);
        acknowledgersSet();
    }

    @Override
    public void settle(Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        String aim = "forgetting the old source";
        Replication now = freshReplication(aim, deadline);
        if (now.source() != null) {
            run(aim, "STOP SLAVE; RESET SLAVE ALL", deadline);
        }
        if (now.semiSync().acknowledging()) {
            run(aim, "SET GLOBAL rpl_semi_sync_slave_enabled=0", deadline);
        }
        disturbedOthers();
        Events.enable(this, deadline);
    }

    @Override
    public void follow(Following following, Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        String aim = "following " + following.source();
        requireWhole(aim);
        awaitEarlierStatement(aim, deadline);
        takeUpRelay(server(), deadline);
        List<Rows> results =
                run(aim + ": refusing writes", "SET GLOBAL read_only=1;" + POSITIONS + ";" + lookSql(), deadline);
        Replication now = fresh(results, 2);
        String flag = now.semiSync().acknowledging() != following.acknowledges()
                ? "SET GLOBAL rpl_semi_sync_slave_enabled=" + (following.acknowledges() ? 1 : 0) + ";"
                : "";
        try {
            Rows connection = results.get(3);
            if (!connection.isEmpty() && connection.text(0, "Using_Gtid").equals("No")) {
                if (following.source().equals(now.source()) && now.applier()) {
                    applyByFiles(aim, deadline);
                }
                repoint(following.source(), now, results.get(1), flag, aim, deadline);
            } else {
                // A connection that a person set up mostly tries again after a minute only.
                boolean patient = connection.isEmpty() || connection.number(0, "Connect_Retry", 1) == 1;
                pointTo(following, now, patient, results.get(1), flag, aim, deadline);
            }
        } catch (EngineException e) {
            if (!(e.getCause() instanceof SqlProblem problem) || problem.code() != SETTINGS_UNREADABLE) {
                throw e;
            }
            // It was killed while it dropped its relay logs, and refuses every statement but this one. What they held
            // can't be read by anybody, and it asks its source again from what it has applied.
            LOG.warn("{}: {}; its replication settings are made anew", aim, problem.getMessage());
            run(aim, "RESET SLAVE ALL", deadline);
            List<Rows> anew = run(aim, POSITIONS + ";" + lookSql(), deadline);
            repoint(following.source(), fresh(anew, 1), anew.get(0), flag, aim, deadline);
        }
        if (!flag.isEmpty()) {
            disturbedOthers();
        }
        if (now.semiSync().sourceSide()) {
            run(aim, "SET GLOBAL rpl_semi_sync_master_enabled=0", deadline);
        }
    }

    /**
     * Starts applying the relay logs from before a restart. Call it before the first command that may start replication, or asks what
     * the server holds.
     */
    private void takeUpRelay(ServerProcess server, long deadline) throws EngineException {
        if (!relay.knows(server.instance())) {
            Rows positions = run("looking what is applied", POSITIONS, deadline).get(0);
            relay.takeUp(
                    this, server.instance(), plus(parse(positions.text(0, 0)), parse(positions.text(0, 1))), deadline);
        }
    }

    /**
     * Waits a moment until a connection that counts by files has applied what it received. No GTID shows those changes, and changing the
     * connection drops them. Only the source may have them too, and it may die. Changes that aren't applied in time are requested again.
     */
    private void applyByFiles(String aim, long deadline) throws EngineException {
        if (cutInput(aim, deadline).isEmpty()) {
            return;
        }
        Rows status = run(aim, "SHOW SLAVE STATUS", deadline).get(0);
        long half = (deadline - System.nanoTime()) / 2;
        run(
                aim,
                "SELECT MASTER_POS_WAIT(" + quoted(status.text(0, "Master_Log_File")) + ", "
                        + status.number(0, "Read_Master_Log_Pos", 0) + ", " + seconds(half) + ")",
                deadline);
    }

    private static String seconds(long nanos) {
        return String.format(Locale.ROOT, "%.3f", nanos / 1e9);
    }

    private void pointTo(
            Following following,
            Replication now,
            boolean patient,
            Rows positions,
            String flag,
            String aim,
            long deadline)
            throws EngineException {
        boolean there = following.source().equals(now.source());
        if (there && !patient && now.applier() && !MariadbDelay.delays(this, deadline)) {
            long half = (deadline - System.nanoTime()) / 2;
            // Nobody else may have what it would drop here at the second attempt.
            stuckAt = "";
            try {
                repoint(following.source(), now, positions, flag, aim, deadline - half);
            } catch (EngineException e) {
                if (e.getCause() != null) {
                    throw e;
                }
                // What it has received is worth more.
                LOG.warn("{}: after a break it goes on trying once in a long while: {}", aim, e.getMessage());
                run(aim, flag + "START SLAVE", deadline);
            }
        } else if (there) {
            boolean stopped = now.input() == Replication.Input.STOPPED;
            if (!flag.isEmpty() && !stopped) {
                cutInput(aim, deadline);
            }
            if (!flag.isEmpty() || stopped || !now.applier()) {
                // Also after error 1236, which the server doesn't retry: the source has caught up by now, or will have.
                run(aim, flag + "START SLAVE", deadline);
            }
        } else {
            repoint(following.source(), now, positions, flag, aim, deadline);
        }
    }

    // Surplus and rebuilding.

    @Override
    SurplusFile.@Nullable Contents surplus(String primaryPosition, Probe probe, Replication now, long deadline)
            throws EngineException {
        String aim = "saving the surplus transactions";
        DomainGtids primary = parse(primaryPosition);
        if (!probe.applied().covers(now.received()) && !primary.covers(now.received())) {
            throw new EngineException(aim + ": " + now.received().minus(probe.applied())
                    + unapplied(now, "STOP SLAVE; RESET SLAVE, and a restart of this agent"));
        }
        Rows positions = run(aim, POSITIONS, deadline).get(0);
        MariadbSurplus surplus = new MariadbSurplus(primary, parse(positions.text(0, 1)), parse(positions.text(0, 0)));
        return surplus.isEmpty() ? null : surplus;
    }

    @Override
    boolean showsCertificate(Line line, ServerProcess server, long deadline) throws SqlProblem {
        Rows connection = line.run(server, "SHOW SLAVE STATUS", deadline).get(0);
        return !connection.isEmpty() && !connection.text(0, "Master_SSL_Cert").isEmpty();
    }

    @Override
    void replaceData(Endpoint donor, Progress progress, long deadline) throws EngineException {
        new MariadbCopy(this, donor, tls, progress, deadline).run();
    }

    /**
     * Points the replica to another source.
     *
     * @param seen the replication state a moment ago
     * @param positions the result of {@link #POSITIONS} at the same moment
     */
    private void repoint(Endpoint source, Replication seen, Rows positions, String flag, String aim, long deadline)
            throws EngineException {
        Replication now = seen;
        boolean anew = now.source() == null;
        if (now.input() != Replication.Input.STOPPED) {
            List<Rows> cut = cutInput(aim, deadline);
            now = cut.isEmpty() ? now : fresh(cut, 1);
        }
        if (now.applier() && !MariadbDelay.delays(this, deadline)) {
            // Stopping the applier as well drops what it hasn't applied yet.
            positions = appliedOrStuck(positions, now.received().toString(), !source.equals(seen.source()), deadline);
        } else if (seen.input() != Replication.Input.STOPPED) {
            positions = run(aim, POSITIONS, deadline).get(0);
        }
        relay.dropped(plus(parse(positions.text(0, 0)), parse(positions.text(0, 1))));
        boolean wrote = !parse(positions.text(0, 0)).covers(parse(positions.text(0, 1)));
        runPastReaders(
                aim,
                (anew ? "" : "STOP SLAVE;") + flag + "CHANGE MASTER TO MASTER_HOST=" + quoted(source.host())
                        + ", MASTER_PORT=" + source.port()
                        // With this account the agents have tried beforehand whether they can log in there.
                        + ", MASTER_USER=" + quoted(settings().replication().user()) + ", MASTER_PASSWORD="
                        + quoted(settings().replication().password())
                        + settings().replicationTls().always("MASTER")
                        + (anew ? settings().replicationTls().anew("MASTER") : "")
                        + ", MASTER_CONNECT_RETRY=1, MASTER_HEARTBEAT_PERIOD=0.2, MASTER_USE_GTID=slave_pos"
                        + (wrote ? ", MASTER_DEMOTE_TO_SLAVE=1" : "") + "; START SLAVE",
                deadline);
    }
}
