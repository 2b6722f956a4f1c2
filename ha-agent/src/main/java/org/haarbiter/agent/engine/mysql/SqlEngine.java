package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.DeathListener;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Patience;
import org.haarbiter.agent.engine.Progress;
import org.haarbiter.agent.engine.Promotion;
import org.haarbiter.agent.engine.Surplus;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.disk.OtherDisks;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.engine.probe.Question;
import org.haarbiter.agent.engine.probe.TurnedAway;
import org.haarbiter.agent.engine.probe.Unanswered;
import org.haarbiter.agent.engine.probe.Watched;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.SqlProcessLocator;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicaConnections;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.haarbiter.words.Setup;
import org.haarbiter.words.Unreached;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The common part of the MySQL and MariaDB engines: finding, probing and killing the server. */
abstract sealed class SqlEngine implements Engine permits MysqlEngine, MariadbEngine {
    /**
     * The statement that starts a new binary log on a server that is about to be opened. The first write waits for a replica to attach,
     * and each replica's position is searched from the beginning of the log. With 32,000 transactions in the log, a replica had the next
     * one after 44 to 70 ms (MySQL 9.7). On MariaDB 10.11 it took 126 to 137 ms. From a new log it took 20 to 28 ms and 4 to 6 ms.
     */
    static final String NEW_BINARY_LOG = "FLUSH NO_WRITE_TO_BINLOG BINARY LOGS";

    private static final Logger LOG = LoggerFactory.getLogger(SqlEngine.class);

    private static final int TOO_MANY_CONNECTIONS = 1040;
    private static final int TOO_MANY_CONNECTIONS_OF_USER = 1203;
    static final int NO_PRIVILEGE = 1227;

    /** The errors for a missing privilege: on a database, a table, a column, a procedure, and in general. */
    private static final Set<Integer> NO_PRIVILEGES = Set.of(1044, 1142, 1143, 1370, NO_PRIVILEGE);

    static final int LOCK_WAIT_TIMEOUT = 1205;
    private static final long KILL_QUERY_NANOS = 100_000_000;

    private static final long FENCE_LOGIN_NANOS = 100_000_000;
    private static final long ASK_AGAIN_NANOS = 5_000_000;

    /** The interval at which a fence checks whether patience is left. */
    private static final long PATIENT_NANOS = 50_000_000;

    private static final long KEEP_NANOS = 5_000_000_000L;
    private static final long KEEP_LIMIT_NANOS = 50_000_000;
    private static final long CHECK_LIMIT_NANOS = 5_000_000_000L;
    private static final long CHECK_NANOS = 60_000_000_000L;
    private static final long JUDGE_NANOS = 1_000_000_000;

    private static final long SCAN_NANOS = 50_000_000;
    private static final long HELD_UP_MILLIS = 1_500;

    private final MysqlSettings settings;
    private final SqlProcessLocator locator;
    private final DeathWatch watch;
    private final ConnectionReset reset;
    private final DiskCanary canary;
    private final OtherDisks disks;
    private final RebuildMarker marker;
    private final Tools tools;

    /** A rebuild is under way in this process. */
    private final AtomicBoolean replacing = new AtomicBoolean();

    private final ReplicationClock clock = new ReplicationClock();
    private final Line status;
    private final Line command;
    private final Line slow;
    private final Line judging;
    private final Line fenceFirst;
    private final Line fenceSecond;
    private final Thread keeper;
    private final Asking asking = new Asking();
    private final Watched<ServerProcess> watched;
    private volatile boolean closed;
    private volatile boolean answering;
    private volatile boolean adopted;

    final SwitchedOff switchedOff = new SwitchedOff();

    private final OtherChannels others;

    /** Commands under way that keep the server from answering others. */
    private final AtomicInteger heldUp = new AtomicInteger();

    /** The newest replication state, which commands use too; null until this process has reported one. */
    private volatile @Nullable Replication replication;

    private final ReplicaConnectionReader replicas = new ReplicaConnectionReader(this instanceof MariadbEngine);

    /** The checks of each round of the keeper thread, and those that it runs once a minute. */
    private final CheckRunner frequentChecks;

    private final CheckRunner slowChecks;

    /** The problem of a login for the checks that the server rejected; null if the last one succeeded. */
    private volatile @Nullable Problem checkLogin;

    /** The setup that the masters compare with other members'. */
    private volatile Setup setup = Setup.UNKNOWN;

    /** The setup that the previous check found; null before the first check. Only the keeper thread uses it. */
    private @Nullable Setup setupBefore;

    private volatile Findings judged = new Findings();
    private volatile Findings judgedStart = new Findings();
    private volatile @Nullable Unlike unlikeSource;

    // Only the observing thread uses these.
    private String attachedInstance = "";
    private final SourceRefusal source = new SourceRefusal();
    private final WriteJam jam;
    private final CopyJam copyJam;
    private final HeldLock heldLock;

    /** The remedy for a stuck binary log sender; null for MySQL, which doesn't have that fault. */
    private final @Nullable SenderJam senderJam;

    private final TurnedAway turnedAway = new TurnedAway("max_connections");
    private final ApplierError applierError = new ApplierError();

    SqlEngine(MysqlSettings settings) {
        this.settings = settings;
        this.locator = new SqlProcessLocator(settings.socket(), settings.dataDirectory());
        this.status = new Line(settings);
        this.command = new Line(settings);
        this.slow = new Line(settings);
        this.judging = new Line(settings);
        this.frequentChecks = new CheckRunner(settings, JUDGE_NANOS, this::queryFailed);
        this.slowChecks = new CheckRunner(settings, CHECK_LIMIT_NANOS, this::queryFailed);
        this.fenceFirst = new Line(settings);
        this.fenceSecond = new Line(settings);
        this.reset = new ConnectionReset(settings.address());
        this.canary = new DiskCanary(settings.dataDirectory(), settings.limits().diskMillis(), this::adopted);
        this.jam =
                new WriteJam(settings, this instanceof MariadbEngine ? MariadbEngine.SESSIONS : MysqlEngine.SESSIONS);
        this.heldLock = new HeldLock(this instanceof MariadbEngine ? MariadbEngine.LOCKED : MysqlEngine.LOCKED);
        this.senderJam = this instanceof MariadbEngine ? new SenderJam(settings) : null;
        this.copyJam = new CopyJam(settings, this instanceof MariadbEngine, reset, jam, switchedOff);
        this.disks = new OtherDisks(settings.dataDirectory(), settings.limits().diskMillis(), this::adopted);
        this.marker = new RebuildMarker(settings.rebuild().stateDirectory());
        this.others = new OtherChannels(
                this instanceof MariadbEngine ? new MariadbChannels() : new MysqlChannels(), settings);
        this.tools = new Tools(settings.rebuild().toolsDirectory(), this instanceof MariadbEngine);
        this.keeper = new Thread(this::keepLines, "keep-sessions");
        this.watch = new DeathWatch(settings.address(), settings.limits().watchMillis(), reset);
        this.watched = new Watched<>(
                settings.address(),
                asking,
                settings.limits().hungMillis(),
                settings.limits().busyMillis());
        keeper.setDaemon(true);
        canary.start();
        keeper.start();
    }

    // What the two servers say differently.

    /** The statement of every tick; its result goes to {@link #readProbe}. */
    abstract String probeSql();

    abstract Probe readProbe(Rows rows);

    /** The statements whose results go to {@link #readReplication}. */
    abstract String replicationSql();

    abstract Replication readReplication(List<Rows> results, Position applied);

    /** {@link Fitness#lostMillis} of this run of the server. */
    long lostMillis() {
        return -1;
    }

    /** Learns the facts about a new server process that don't change while it runs. */
    abstract void attached(ServerProcess server, long deadlineNanos) throws SqlProblem;

    /** {@link Observation#restartDrops} of this run of the server. */
    boolean restartDrops() {
        return false;
    }

    /** Looks for settings that void the arbiter's promises. */
    abstract List<Problem> check(Session session, long deadlineNanos) throws SqlProblem;

    /**
     * Judges the settings that can change while the server runs. Reports those that keep it from being a primary, or its replicas from
     * having all its data.
     */
    abstract void judge(CheckRunner checks) throws SqlProblem;

    /** Judges, in the same way, the settings that stay fixed until the server's next start. */
    abstract void judgeStart(CheckRunner checks) throws SqlProblem;

    /** The statement that starts a stopped applier. */
    abstract String startApplierSql();

    /**
     * Makes sure that replicas can log in without delay once this server is promoted. Called at the start of each process and every few
     * seconds.
     */
    void keepLoginsQuick(long deadlineNanos) {}

    /** Asks the server for facts that seldom change. Called every few seconds. */
    void learn(ServerProcess server, long deadlineNanos) throws SqlProblem {}

    /** Why no other member can be rebuilt from this one; null where nothing is known to stand against it. */
    @Nullable
    Problem copyProblem() {
        return null;
    }

    /** True if replicas here show their source a certificate that an operator gave them. */
    abstract boolean showsCertificate(Line line, ServerProcess server, long deadlineNanos) throws SqlProblem;

    /** Closes the resources of the specific engine. */
    void closeMore() {}

    /** The GRANT that gives the agent's account what it needs. */
    abstract String grant();

    /** The statement that makes the server refuse writes; it waits for commits that are under way. */
    abstract String refuseWritesSql();

    abstract String allowWritesSql();

    /**
     * The transactions in the binary logs that the primary lacks; null if there are none.
     *
     * @param probe the server's state, just probed
     * @param now the server's replication state, just probed
     */
    abstract SurplusFile.@Nullable Contents surplus(
            String primaryPosition, Probe probe, Replication now, long deadlineNanos) throws EngineException;

    /** The text that says why a rebuild must wait for received changes, and what to do if it would wait for ever. */
    static String unapplied(Replication now, String stop) {
        return now.applier()
                ? " are received and not applied yet: ask again"
                : " are received, and nobody applies them: mend and start the applier, or drop them for good by " + stop
                        + "; the rebuild then goes on";
    }

    /** Does the work of {@link #rebuild}, one call at a time. Writes the marker before it destroys anything, and removes the marker last. */
    abstract void replaceData(Endpoint donor, Progress progress, long deadlineNanos) throws EngineException;

    /** Does the work of {@link #promote}, which has noted that writes may be open from now on. */
    abstract void open(Promotion promotion, BooleanSupplier permitted, Duration limit) throws EngineException;

    // Commands that may open writes.

    private interface Command {
        @Nullable
        Observation run() throws EngineException;
    }

    private @Nullable Observation mayOpen(Command command) throws EngineException {
        watched.openings().begin();
        try {
            return command.run();
        } finally {
            watched.openings().end();
        }
    }

    @Override
    public final void promote(Promotion promotion, BooleanSupplier permitted, Duration limit) throws EngineException {
        requireWhole("opening writes");
        mayOpen(() -> {
            open(promotion, permitted, limit);
            jam.promoted();
            acknowledgersSet();
            disturbedOthers();
            return null;
        });
    }

    @Override
    public final @Nullable Observation drain(Duration limit) throws EngineException {
        requireWhole("refusing new writes");
        // Where it fails, writes are open again.
        return mayOpen(() -> refuseNewWrites(System.nanoTime() + limit.toNanos()));
    }

    /**
     * Refuses new writes and reads the position in one request. Every client waits for both, so they take only one turn of the server's
     * and the agent's threads.
     */
    private @Nullable Observation refuseNewWrites(long deadline) throws EngineException {
        String aim = "refusing new writes for a switch";
        ServerProcess server = server();
        try {
            return seen(
                    server,
                    tryRun("SET @was_open = NOT @@global.read_only;" + refuseWritesSql() + ";" + lookSql(), deadline),
                    2);
        } catch (SqlProblem e) {
            if (e.kind() == SqlProblem.Kind.NO_ANSWER) {
                ask(
                        "ending what holds it up",
                        server,
                        "KILL QUERY " + command.connectionId(),
                        System.nanoTime() + KILL_QUERY_NANOS);
            }
            // The server lets it wait no longer than a second.
            long end = System.nanoTime() + 1_500_000_000L;
            // A session that was lost meanwhile doesn't know, and what was closed before must not be opened.
            if (run(aim, "SELECT @was_open", end).get(0).text(0, 0).equals("1")) {
                // It may have come to pass after all.
                run(aim, allowWritesSql(), end);
            }
            throw new EngineException(
                    aim + ": " + e.getMessage()
                            + (e.code() == LOCK_WAIT_TIMEOUT || e.kind() == SqlProblem.Kind.NO_ANSWER
                                    ? ": a long statement, LOCK TABLES, or commits that wait for acknowledgement hold it"
                                            + " up; writes are open again"
                                    : ""),
                    e);
        }
    }

    // Surplus and rebuilding.

    @Override
    public final @Nullable Surplus keepSurplus(String primaryPosition, Path directory, Duration limit)
            throws EngineException {
        String aim = "saving the surplus transactions";
        long deadline = System.nanoTime() + limit.toNanos();
        requireData(aim);
        List<Rows> results = run(aim, lookSql() + ";SELECT @@global.log_bin_basename; SHOW BINARY LOGS", deadline);
        Probe probe = readProbe(results.get(0));
        Replication now = fresh(results, 0);
        if (probe.writable()) {
            throw new EngineException(aim + ": the server takes writes (must be fenced)");
        }
        Rows names = results.get(results.size() - 1);
        Path base =
                settings.dataDirectory().resolve(results.get(results.size() - 2).text(0, 0));
        List<Path> logs = new ArrayList<>();
        for (int i = 0; i < names.size(); i++) {
            logs.add(base.resolveSibling(names.text(i, 0)));
        }
        if (marker.logReset()) {
            return keepResetLogs(probe.serverId(), logs, directory, deadline);
        }
        if (now.input() != Replication.Input.STOPPED) {
            throw new EngineException(aim + ": the server still receives from " + now.source() + " (must be sealed)");
        }
        SurplusFile.Contents contents = surplus(primaryPosition, probe, now, deadline);
        return contents == null
                ? null
                : new SurplusFile(tools, contents).keep(probe.serverId(), logs, directory, deadline);
    }

    /** Saves everything that the server has logged since its log was reset; null if that is nothing. */
    private @Nullable Surplus keepResetLogs(String serverId, List<Path> logs, Path directory, long deadline)
            throws EngineException {
        Path newest = logs.get(logs.size() - 1);
        String lastWrite;
        try {
            lastWrite = Files.getLastModifiedTime(newest).toString();
        } catch (IOException e) {
            throw new EngineException("saving the transactions since the log reset: reading " + newest + ": " + e, e);
        }
        Surplus kept = new SurplusFile(tools, ResetLogTransactions.of(traits().positionKind(), lastWrite))
                .keep(serverId, logs, directory, deadline);
        return kept.transactions() == 0 ? null : kept;
    }

    @Override
    public final void rebuild(Endpoint donor, Progress progress, Duration limit) throws EngineException {
        long deadline = System.nanoTime() + limit.toNanos();
        if (donor.equals(settings.address())) {
            throw new EngineException("rebuilding from " + donor + ": that is this server itself");
        }
        if (!replacing.compareAndSet(false, true)) {
            throw new EngineException("rebuilding from " + donor + ": a rebuild of this server is under way already");
        }
        try {
            replaceData(donor, progress, deadline);
        } finally {
            replacing.set(false);
        }
    }

    /**
     * Throws if the server's data is incomplete. For commands that rely on the server's history, or would change the data of a running
     * rebuild.
     */
    final void requireWhole(String aim) throws EngineException {
        Problem why = notWhole();
        if (why != null) {
            throw new EngineException(
                    aim + ": refused: " + why.message() + (why.remedy().isEmpty() ? "" : " " + why.remedy()));
        }
    }

    /**
     * Throws if the server's data is incomplete, but accepts a server whose log was reset. For commands that such a server can bear:
     * commits that wait there would hold up its rebuild.
     */
    final void requireData(String aim) throws EngineException {
        if (replacing() || !marker.logReset()) {
            requireWhole(aim);
        }
    }

    /** A rebuild is under way in this process. */
    final boolean replacing() {
        return replacing.get();
    }

    private @Nullable Problem notWhole() {
        return marker.problem(replacing());
    }

    final RebuildMarker marker() {
        return marker;
    }

    final Tools tools() {
        return tools;
    }

    /** Whether a process serves the data directory; true also where that can't be seen. */
    final boolean serverRuns() {
        try {
            return locator.byDataDirectory() > 0;
        } catch (IOException e) {
            LOG.warn("looking whether the server runs: {}", e.toString());
            return true;
        }
    }

    /** Connects to the socket, unless that would make systemd start a server that is stopped or stopping. */
    private Session connectSocket() throws IOException {
        ServerProcess known = watched.server();
        if (known != null && known.look() == null) {
            if (known.closedInheritedListener()) {
                throw new ConnectException("process " + known.pid() + " no longer listens at " + settings.socket());
            }
        } else if (locator.listensWithoutServer(known == null || known.over() ? -1 : known.pid())) {
            throw new ConnectException("another process listens at " + settings.socket()
                    + ", and no mysqld or mariadbd for it runs in the agent's pid namespace");
        }
        return Session.connect(
                settings.socket(), settings.agent().user(), settings.agent().password());
    }

    /**
     * The pid of the server that a logged-in session leads to.
     *
     * @throws IOException if no process can be verified as that server
     */
    final int pidOf(Session session, long deadlineNanos) throws IOException, SqlProblem {
        int peer = session.peerPid();
        if (SqlProcessLocator.isServer(peer)) {
            return peer;
        }
        String pidFile =
                session.run("SELECT @@global.pid_file", deadlineNanos).get(0).text(0, 0);
        int pid = locator.byPidFile(pidFile);
        if (pid < 0) {
            throw new IOException("the server's process cannot be identified: " + settings.socket()
                    + " was not created by a visible mysqld or mariadbd, and " + pidFile + " names none that works in "
                    + settings.dataDirectory()
                    + ". Check data-directory, and run the agent as the server's user and in its pid namespace");
        }
        return pid;
    }

    /** A new, separate session with the process that serves the socket now. */
    final Session console(long deadlineNanos) throws SqlProblem {
        Session session;
        try {
            session = connectSocket();
        } catch (IOException e) {
            throw SqlProblem.lost(String.valueOf(e.getMessage()));
        }
        try {
            session.login(deadlineNanos);
            session.run(Line.SET_UP, deadlineNanos);
            return session;
        } catch (SqlProblem e) {
            session.close();
            throw e;
        }
    }

    // Other servers.

    /** The differences that a source's clients would notice on this server. */
    private record Unlike(Endpoint source, List<Problem> problems) {}

    @Override
    public final @Nullable Unreached unreachable(Endpoint server, Duration limit) {
        long deadline = System.nanoTime() + limit.toNanos();
        if (server.equals(settings.address())) {
            return Unreached.away(server + " is the replica's own address, too: each member needs its own");
        }
        ServerProcess own = watched.server();
        if (own == null || own.end() != null) {
            return null;
        }
        boolean mariadb = this instanceof MariadbEngine;
        boolean certificate;
        ServerNames names;
        Setup here;
        try (Line line = new Line(settings)) {
            certificate = showsCertificate(line, own, deadline);
            names = ServerNames.of(
                    line.run(own, ServerNames.sql(mariadb), deadline).get(0));
            here = SqlSetup.of(line.run(own, SqlSetup.SQL, deadline));
        } catch (SqlProblem e) {
            LOG.debug("looking how replication connects", e);
            return null;
        }
        SourceTrial trial = new SourceTrial(settings, server, mariadb, deadline);
        Unreached why = trial.problem(names, certificate);
        Setup there = trial.setup();
        Observation seen = watched.last();
        if (there != null && seen != null && server.equals(seen.source())) {
            unlikeSource = new Unlike(server, here.differences(there, server.toString()));
        }
        return why;
    }

    @Override
    public final Path dataDirectory() {
        return settings.dataDirectory();
    }

    @Override
    public final void markAdopted() {
        adopted = true;
    }

    /** True if probes and housekeeping may change the server. */
    final boolean adopted() {
        return adopted;
    }

    // Death.

    @Override
    public final void onDeath(DeathListener deathListener) {
        watch.onDeath(deathListener);
    }

    // Looking.

    @Override
    public final Observation observe(Duration limit) {
        Observation earlier = watched.last();
        Observation seen = watched.observe(System.nanoTime() + limit.toNanos());
        boolean before = answering;
        answering = seen.state() == ServerState.RUNNING || seen.state() == ServerState.REFUSING;
        if (answering && !before) {
            LockSupport.unpark(keeper);
        }
        noticeReset(earlier, seen);
        return withWarning(seen);
    }

    private Observation withWarning(Observation seen) {
        Problem why = notWhole();
        return why == null ? seen : seen.whileRebuilding(why);
    }

    /**
     * Detects that the log of a server that takes writes was reset. The server then gives used numbers to other transactions, which
     * replicas skip.
     */
    private void noticeReset(@Nullable Observation before, Observation now) {
        if (before == null
                || !before.writable()
                || !now.writable()
                || !now.told()
                || !now.instance().equals(before.instance())
                || now.applied().equals(before.applied())
                || now.applied().length() > before.applied().length()
                || marker.note() != null) {
            return;
        }
        PositionKind kind = traits().positionKind();
        Position forgotten = kind.parse(before.applied()).forgottenBy(kind.parse(now.applied()));
        if (!forgotten.isEmpty()) {
            LOG.error(
                    "the server's log was reset while it took writes: it doesn't know {} any more", forgotten.words());
            try {
                marker.writeReset();
            } catch (IOException e) {
                LOG.error("this can't be written down", e);
            }
        }
    }

    /** The probe's own session. It asks {@link #probeSql}, which takes no lock. */
    private final class Asking implements Question<ServerProcess> {
        private @Nullable Session session;
        private long nextScanNanos = System.nanoTime();

        /** True once the process behind {@link #session} is known. */
        private boolean identified;

        private boolean sawNoServer;

        /** True if the process started while this agent was watching, and has not accepted a connection of the probe yet. */
        private boolean starting;

        @Override
        public WatchedProcess process(ServerProcess server) {
            return server;
        }

        @Override
        public void connect(long deadlineNanos) throws Unanswered {
            Session present = session;
            if (present == null) {
                present = open();
                session = present;
                identified = identifyBySocket(present);
            }
            if (!present.ready()) {
                login(present, deadlineNanos);
            }
            if (!identified) {
                identifyByPidFile(present, deadlineNanos);
                identified = true;
            }
            starting = false;
        }

        private Session open() throws Unanswered {
            try {
                return connectSocket();
            } catch (ConnectException | NoSuchFileException e) {
                sawNoServer = true;
                findStarting();
                throw Unanswered.absent(
                        watched.server() != null
                                ? String.valueOf(e.getMessage())
                                : e instanceof NoSuchFileException
                                        ? "there is no socket " + settings.socket()
                                                + ": start the server, or check the socket setting"
                                        : e.getMessage() + ": start the server");
            } catch (IOException e) {
                throw Unanswered.unreachable(String.valueOf(e.getMessage()));
            }
        }

        /** Finds a server that doesn't listen yet by its data directory, so that it can be fenced. */
        private void findStarting() {
            ServerProcess known = watched.server();
            if ((known != null && known.look() == null) || System.nanoTime() - nextScanNanos < 0) {
                return;
            }
            watch.recheck();
            nextScanNanos = System.nanoTime() + SCAN_NANOS;
            try {
                int pid = locator.byDataDirectory();
                if (pid > 0) {
                    ServerProcess found = ServerProcess.of(pid);
                    if (known == null || !found.instance().equals(known.instance())) {
                        starting = true;
                        become(found);
                    } else {
                        found.close();
                    }
                }
            } catch (IOException e) {
                LOG.debug("looking for a starting server", e);
            }
        }

        /** Identifies the process without a response from it, so that a hung server can be fenced. False if that needs a login. */
        private boolean identifyBySocket(Session fresh) throws Unanswered {
            ServerProcess known = watched.server();
            try {
                int peer = fresh.peerPid();
                if (known != null && known.pid() == peer && known.end() == null) {
                    return true;
                }
                if (SqlProcessLocator.isServer(peer)) {
                    adopt(peer);
                    return true;
                }
                if (known != null && known.indirect() && known.look() == null) {
                    return true;
                }
                SqlProcessLocator.Listener listener = locator.bySocket();
                if (listener == null) {
                    return false;
                }
                adopt(listener.pid()).reachedIndirectly(listener);
                return true;
            } catch (IOException e) {
                drop();
                throw Unanswered.refused(ServerState.UNKNOWN, String.valueOf(e.getMessage()));
            }
        }

        private void identifyByPidFile(Session fresh, long deadlineNanos) throws Unanswered {
            try {
                adopt(pidOf(fresh, deadlineNanos)).reachedIndirectly(null);
            } catch (SqlProblem e) {
                throw unanswered(e);
            } catch (IOException e) {
                throw Unanswered.loginRefused(ServerState.UNKNOWN, String.valueOf(e.getMessage()));
            }
        }

        private ServerProcess adopt(int pid) throws IOException, Unanswered {
            ServerProcess known = watched.server();
            ServerProcess found = ServerProcess.of(pid);
            if (known == null || !known.instance().equals(found.instance())) {
                // The death of the previous process must be reported before the watch moves on.
                watch.recheck();
                starting = sawNoServer || known != null;
                become(found);
                return found;
            }
            found.close();
            if (known.end() != null) {
                throw Unanswered.lost("its socket takes connections until its memory is freed");
            }
            return known;
        }

        /** An activated socket queues connections during the server's startup and crash recovery, which must not count as hung. */
        private Unanswered noGreeting(SqlProblem e) {
            ServerProcess known = watched.server();
            return starting
                            && e.kind() == SqlProblem.Kind.NO_ANSWER
                            && known != null
                            && known.indirect()
                            && known.look() == null
                            && !known.stopped()
                    ? Unanswered.refused(
                            ServerState.STARTING, "process " + known.pid() + " does not accept connections yet")
                    : unanswered(e);
        }

        private void login(Session fresh, long deadlineNanos) throws Unanswered {
            try {
                fresh.login(deadlineNanos);
                if (fresh.serverVersion().contains("MariaDB") != SqlEngine.this instanceof MariadbEngine) {
                    throw SqlProblem.refused(
                            0,
                            settings.socket() + " leads to version " + fresh.serverVersion() + " (must be "
                                    + traits().name() + "): check the engine setting");
                }
            } catch (SqlProblem e) {
                starting &= fresh.serverVersion().isEmpty();
                if (e.kind() != SqlProblem.Kind.REFUSED) {
                    throw noGreeting(e);
                }
                throw tooManyConnections(e)
                        ? Unanswered.loginRefused(ServerState.REFUSING, turnedAway(e))
                        : Unanswered.loginRefused(
                                ServerState.UNKNOWN,
                                "the agent can't log in as " + settings.agent().user() + " (" + e.getMessage()
                                        + "): check user and password in " + settings.credentialsFile()
                                        + "; the account needs: " + grant());
            }
        }

        @Override
        public void send() throws Unanswered {
            try {
                Objects.requireNonNull(session).send(probeSql());
            } catch (SqlProblem e) {
                throw unanswered(e);
            }
        }

        @Override
        public Observation read(long deadlineNanos) throws Unanswered {
            Probe answer;
            try {
                answer = readProbe(
                        Objects.requireNonNull(session).await(deadlineNanos).get(0));
            } catch (SqlProblem e) {
                throw unanswered(e);
            }
            watched.told(answer.writable());
            return running(answer, deadlineNanos);
        }

        private Unanswered unanswered(SqlProblem e) {
            return e.kind() == SqlProblem.Kind.NO_ANSWER
                    ? Unanswered.silent(String.valueOf(e.getMessage()))
                    : Unanswered.lost("the agent's session ended: " + e.getMessage());
        }

        @Override
        public void drop() {
            Session present = session;
            session = null;
            if (present != null) {
                present.close();
            }
        }

        @Override
        public void recheck() {
            watch.recheck();
        }

        @Override
        public long sourceHeardMillis(Observation last) {
            return last.source() == null ? -1 : clock.heardMillis(System.nanoTime());
        }

        @Override
        public long heldUpMillis() {
            return heldUp.get() > 0 ? HELD_UP_MILLIS : 0;
        }
    }

    private void become(ServerProcess found) {
        watched.attach(found);
        replication = null;
        acknowledgersSet();
        turnedAway.forget();
        checkLogin = null;
        setup = Setup.UNKNOWN;
        judged = new Findings();
        judgedStart = new Findings();
        unlikeSource = null;
        watch.watch(found);
    }

    private static boolean tooManyConnections(SqlProblem e) {
        return e.code() == TOO_MANY_CONNECTIONS || e.code() == TOO_MANY_CONNECTIONS_OF_USER;
    }

    private static String turnedAway(SqlProblem e) {
        return "it turns new connections away, the agent's too (" + e.getMessage() + "): raise "
                + (e.code() == TOO_MANY_CONNECTIONS ? "max_connections" : "max_user_connections");
    }

    private Observation running(Probe answer, long deadline) {
        ServerProcess server = Objects.requireNonNull(watched.server());
        List<Problem> problems = new ArrayList<>();
        String agentTurnedAway = null;
        boolean told = false;
        Replication now;
        try {
            if (!attachedInstance.equals(server.instance())) {
                attached(server, deadline);
                attachedInstance = server.instance();
            }
            copyJam.restore(status, server, deadline);
            now = readReplication(status.run(server, replicationSql(), deadline), answer.applied());
            now = source.judged(now);
            replication = now;
            told = true;
            clock.saw(now, answer.applied(), System.nanoTime());
            replicas.refresh(status, server, now.semiSync().acknowledgers(), deadline);
            if (answer.writable()) {
                if (adopted) {
                    jam.look(status, server, answer.applied(), now, deadline);
                    copyJam.look(status, server, now, clock.waitingMillis(), deadline);
                }
                heldLock.look(status, server, answer.applied(), now.semiSync().waiting() > 0, deadline);
                addIfAny(problems, jam.problem(now));
                addIfAny(problems, heldLock.problem());
                if (senderJam != null && adopted) {
                    senderJam.look(status, server, now, deadline);
                    addIfAny(problems, senderJam.problem());
                }
            } else {
                copyJam.release();
            }
        } catch (SqlProblem e) {
            if (e.kind() == SqlProblem.Kind.LOST) {
                watch.recheck();
            }
            now = replication;
            // A full server may have let the agent in on the one connection that it keeps for administrators.
            if (tooManyConnections(e)) {
                agentTurnedAway = turnedAway(e);
            } else {
                problems.add(queryFailed("replication status", e));
            }
        }
        SqlProblem rejection = replicas.rejection();
        if (rejection != null) {
            problems.add(queryFailed("replica connections", rejection));
        }
        addIfAny(problems, checkLogin);
        addIfAny(problems, canary.unavailable());
        addIfAny(problems, canary.asRoot());
        addIfAny(problems, reset.unavailable());
        addIfAny(problems, server.killProblem());
        addIfAny(problems, copyProblem());
        problems.addAll(others.problems());
        if (now != null && now.inputErrno() != 0) {
            // It counts the attempts, which would make another sentence of it each second.
            problems.add(Problem.warning(
                    ProblemCode.REPLICATION_ERROR,
                    "The receiver thread for " + now.source() + " reports error " + now.inputErrno() + " ("
                            + now.inputError().replaceFirst("[. ]*This was attempt \\d+/\\d+.*", "") + ").",
                    "Check that the source is running, is reachable and accepts the replication account."));
        }
        Findings settled = judged;
        Findings started = judgedStart;
        Unlike unlike = unlikeSource;
        if (unlike != null && now != null && unlike.source().equals(now.source())) {
            problems.addAll(unlike.problems());
        }
        problems.addAll(settled.problems());
        problems.addAll(started.problems());
        List<Problem> obstacles = new ArrayList<>(settled.obstacles());
        obstacles.addAll(started.obstacles());
        addIfAny(obstacles, applierError.lasting(now, startApplierSql(), System.nanoTime()));
        ServerState state = ServerState.RUNNING;
        String detail = "";
        DiskCanary.Trouble trouble = canary.trouble() == null ? disks.trouble() : canary.trouble();
        String full = agentTurnedAway != null || now == null ? agentTurnedAway : full(now);
        if (trouble != null) {
            state = trouble.state();
            detail = trouble.detail();
        } else if (full != null) {
            state = ServerState.REFUSING;
            detail = full;
        }
        long nanos = System.nanoTime();
        boolean follows = now != null && now.source() != null;
        Observation seen = observation(
                        state,
                        detail,
                        server.instance(),
                        answer,
                        now,
                        follows ? clock.lagMillis(nanos) : -1,
                        follows ? clock.heardMillis(nanos) : -1,
                        now == null || now.semiSync().acknowledgers() < 0 ? -1 : clock.waitingMillis(),
                        problems,
                        Fitness.UNKNOWN
                                .withObstacles(obstacles)
                                .withRefusesReaders(settled.areReadersRefused())
                                .withSetup(setup))
                .toldByServer(told);
        return settled.isLastChoice() || started.isLastChoice() ? seen.withPriority(Observation.LAST_PRIORITY) : seen;
    }

    private Observation observation(
            ServerState state,
            String detail,
            String instance,
            Probe answer,
            @Nullable Replication now,
            long lagMillis,
            long heardMillis,
            long waitingMillis,
            List<Problem> problems,
            Fitness fitness) {
        return new Observation(
                        new ServerStatus(
                                state, detail, instance, answer.serverId(), answer.version(), answer.writable()),
                        new ReplicationStatus(
                                now == null ? null : now.source(),
                                now != null && now.input() == Replication.Input.RUNNING,
                                now != null && now.applying(),
                                now == null
                                        ? answer.applied().toString()
                                        : now.received().toString(),
                                answer.applied().toString(),
                                lagMillis,
                                heardMillis),
                        new Acknowledgements(
                                now == null ? -1 : now.semiSync().acknowledgers(),
                                now == null ? 0 : now.semiSync().acknowledgersRequired(),
                                waitingMillis,
                                now == null ? ReplicaConnections.UNKNOWN : replicas.last()),
                        now != null && now.semiSync().acknowledging(),
                        problems)
                .withFitness(SourceRefusal.fitness(answer, now, fitness, lostMillis()))
                .droppingAtRestart(restartDrops());
    }

    private @Nullable String full(Replication now) {
        turnedAway.saw(now.connections().refused());
        return turnedAway.sentence(now.connections().open(), now.connections().limit());
    }

    static void addIfAny(List<Problem> problems, @Nullable Problem problem) {
        if (problem != null) {
            problems.add(problem);
        }
    }

    // Sessions for the commands.

    private void keepLines() {
        String warm = "";
        long nextCheckNanos = System.nanoTime();
        Endpoint source = null;
        while (!closed) {
            ServerProcess server = watched.server();
            if (server != null && answering && server.end() == null) {
                boolean fresh = !warm.equals(server.instance());
                long patience = fresh ? 20 * KEEP_LIMIT_NANOS : KEEP_LIMIT_NANOS;
                try {
                    for (Line line : List.of(fenceFirst, fenceSecond, command)) {
                        line.keep(server, System.nanoTime() + patience);
                    }
                    keepLoginsQuick(System.nanoTime() + CHECK_LIMIT_NANOS);
                    learnMore(server);
                    if (fresh) {
                        warmUp();
                        warm = server.instance();
                    }
                    judge(server);
                    Observation seen = watched.last();
                    Endpoint now = seen == null ? null : seen.source();
                    boolean another = !Objects.equals(now, source);
                    source = now;
                    if (fresh || another || slowChecks.incomplete() || System.nanoTime() - nextCheckNanos >= 0) {
                        checkSettings(server);
                        nextCheckNanos = System.nanoTime() + CHECK_NANOS;
                    }
                } catch (SqlProblem e) {
                    LOG.debug("keeping sessions open", e);
                    if (e.kind() == SqlProblem.Kind.LOST) {
                        watch.recheck();
                    }
                }
            }
            LockSupport.parkNanos(this, KEEP_NANOS);
        }
        frequentChecks.close();
        slowChecks.close();
    }

    /** Judges the server's settings. If the agent cannot log in, the earlier findings stay. */
    private void judge(ServerProcess server) throws SqlProblem {
        frequentChecks.begin(server);
        try {
            judge(frequentChecks);
        } catch (SqlProblem e) {
            if (e.kind() == SqlProblem.Kind.LOST) {
                throw e;
            }
            // The slow checks report a rejected login.
            LOG.debug("judging the server's settings", e);
            return;
        }
        Findings found = frequentChecks.findings();
        disks.problems().forEach(found::problem);
        if (watched.server() == server) {
            judged = found;
        }
    }

    private void learnMore(ServerProcess server) throws SqlProblem {
        long deadline = System.nanoTime() + CHECK_LIMIT_NANOS;
        try {
            learn(server, deadline);
            if (!replacing()) {
                others.look(server, adopted, deadline);
            }
        } catch (SqlProblem e) {
            if (e.kind() == SqlProblem.Kind.LOST) {
                throw e;
            }
            // Mostly commits wait, or a privilege is missing. The checks that follow report that, and must still run.
            LOG.debug("looking at binary logs and channels", e);
        }
    }

    /** Notes that, from now on, commits wait for as many acknowledgements as this agent has set. */
    final void acknowledgersSet() {
        switchedOff.forget();
        copyJam.forget();
    }

    /** Notes that the group's own input was stopped, or acknowledging was switched: an operator's channels must be kept going. */
    final void disturbedOthers() {
        if (others.disturb()) {
            LockSupport.unpark(keeper);
        }
    }

    final OtherChannels others() {
        return others;
    }

    /** Checks the settings on a session of its own: these statements are slower than the ones that everything else waits for. */
    private void checkSettings(ServerProcess server) throws SqlProblem {
        boolean mariadb = this instanceof MariadbEngine;
        slowChecks.begin(server);
        try {
            slowChecks.advisory(
                    "durability settings",
                    (session, deadline, found) -> found.problems().addAll(check(session, deadline)));
            slowChecks.advisory(
                    "security settings",
                    (session, deadline, found) ->
                            found.problems().addAll(Weaknesses.of(settings, mariadb, session, deadline)));
            slowChecks.advisory(
                    "init_file",
                    (session, deadline, found) ->
                            InitFile.judge(session.run(InitFile.SQL, deadline).get(0), found.problems()));
            slowChecks.advisory(
                    "directories",
                    (session, deadline, found) -> Directories.watch(
                            session.run(Directories.SQL, deadline).get(0), disks));
            judgeStart(slowChecks);
            Setup present = checkAccountsAndTables(mariadb);
            if (watched.server() == server) {
                checkLogin = null;
                judgedStart = slowChecks.findings();
                if (present != null) {
                    // Each agent looks at its own time: what has just changed, replicas may not have been asked for
                    // yet.
                    setup = setupBefore == null ? present : present.settledSince(setupBefore);
                    setupBefore = present;
                }
            }
        } catch (SqlProblem e) {
            if (e.kind() != SqlProblem.Kind.REFUSED || tooManyConnections(e)) {
                throw e;
            }
            LOG.debug("checking the server's settings", e);
            if (watched.server() == server) {
                checkLogin = SqlProblem.OF_ACCOUNTS.contains(e.code()) ? loginRejected(e) : queryFailed("settings", e);
            }
        } finally {
            // Each round also tests that the agent can still log in.
            slowChecks.disconnect();
        }
    }

    /** Returns the setup that the masters compare; null if the accounts could not be read completely. */
    private @Nullable Setup checkAccountsAndTables(boolean mariadb) throws SqlProblem {
        Accounts accounts = new Accounts(settings, mariadb);
        Tables tables = new Tables(settings.dataDirectory(), mariadb);
        boolean complete = slowChecks.advisory("accounts", (session, deadline, found) -> {
            accounts.read(session.run(accounts.sql(), deadline).get(0), session.serverVersion());
            found.problems().addAll(accounts.problems());
        });
        if (complete && accounts.seesOthers()) {
            complete = slowChecks.advisory("roles", (session, deadline, found) -> {
                int known = accounts.problems().size();
                accounts.readRoles(session.run(accounts.rolesSql(), deadline));
                accounts.problems().stream().skip(known).forEach(found::problem);
            });
        }
        // Without SELECT ON mysql.* the check of the accounts has reported that privilege.
        if (!complete || accounts.seesOthers()) {
            slowChecks.advisory(
                    "tables",
                    (session, deadline, found) -> tables.judge(session.run(tables.sql(), deadline), found.problems()));
        }
        return complete ? tables.addTo(accounts.setup()) : null;
    }

    private Problem loginRejected(SqlProblem e) {
        return Problem.warning(
                ProblemCode.AGENT_LOGIN_REJECTED,
                "The server rejects new logins of the agent (" + e.getMessage()
                        + "). After a restart the agent could not enable writes.",
                e.code() == SqlProblem.ACCESS_DENIED
                        ? "Correct " + settings.credentialsFile() + " and restart the agent."
                        : "On the primary, run: ALTER USER "
                                + quoted(settings.agent().user())
                                + "@'localhost' PASSWORD EXPIRE NEVER ACCOUNT UNLOCK");
    }

    /** The settings that can't be changed while the server runs. */
    private static final Set<String> OF_START = Set.of("relay_log_recovery", "skip_replica_start", "init_rpl_role");

    /** Adds a problem where a setting isn't as it must be. */
    static void must(List<Problem> problems, Rows variables, String name, String value, String otherwise) {
        String is = variables.named(name);
        String setting = name.toLowerCase(Locale.ROOT);
        if (!is.isEmpty() && !is.equalsIgnoreCase(value)) {
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    setting + " is " + is + " (must be " + value + "). " + otherwise,
                    OF_START.contains(setting)
                            ? Findings.configure(setting + "=" + value)
                            : "Update the configuration file and run: SET GLOBAL " + setting + "=" + value));
        }
    }

    /** The problem of a server whose configuration file does not turn on this fencing variable. */
    static Problem startsWritable(String variable) {
        return Problem.warning(
                ProblemCode.STARTS_WRITABLE,
                "The server does not start fenced, because " + variable + " is not configured.",
                "Add " + variable + "=ON to the configuration file.");
    }

    /** The problem of a failed status query. Only a missing privilege has a known remedy; other errors name their own cause. */
    private Problem queryFailed(String what, SqlProblem e) {
        String message = "The agent cannot read the server's " + what + " (" + e.getMessage() + ").";
        return NO_PRIVILEGES.contains(e.code())
                ? Problem.warning(ProblemCode.MISSING_PRIVILEGES, message, "Run: " + grant())
                : Problem.warning(
                        ProblemCode.SERVER_QUERY_FAILED, message, "If this persists, check the server's error log.");
    }

    /** Runs the paths of an emergency once without effect: a class that loads during a failover costs milliseconds. */
    private void warmUp() {
        reset.count();
    }

    /**
     * Tries a statement once in an emergency; a failure is left to the next escalation step.
     *
     * @param step the step's name in the log
     */
    final boolean attempt(String step, boolean first, ServerProcess server, String sql, long deadline) {
        return attempt(step, first, server, new ResumableQuery(sql), deadline);
    }

    /** The same for a query that the caller may attempt again. */
    final boolean attempt(String step, boolean first, ServerProcess server, ResumableQuery query, long deadline) {
        return insist(step, first, server, query, deadline, Patience.NONE);
    }

    /**
     * Tries a statement in an emergency, repeatedly while patience is left: a slow server on a crowded machine gets there.
     *
     * @param deadline the attempt lasts at least until then, whatever patience is left
     */
    final boolean insist(
            String step, boolean first, ServerProcess server, ResumableQuery query, long deadline, Patience patience) {
        long start = System.nanoTime();
        SqlProblem problem = tell(first, server, query, deadline);
        while (problem != null && patience.leftNanos() > 0 && server.look() == null) {
            if (problem.kind() != SqlProblem.Kind.NO_ANSWER) {
                LockSupport.parkNanos(ASK_AGAIN_NANOS);
            }
            problem = tell(first, server, query, System.nanoTime() + Math.min(PATIENT_NANOS, patience.leftNanos()));
        }
        long micros = (System.nanoTime() - start) / 1_000;
        if (problem == null) {
            LOG.info("{}: done in {} us", step, micros);
        } else {
            LOG.warn("{}: {} after {} us", step, problem.getMessage(), micros);
        }
        return problem == null;
    }

    private @Nullable SqlProblem tell(boolean first, ServerProcess server, ResumableQuery query, long deadline) {
        Line line = first ? fenceFirst : fenceSecond;
        try {
            if (line.taken()) {
                // By this agent's own work, which is no disobedience of the server's.
                try (Line another = new Line(settings)) {
                    another.run(server, query, deadline);
                    return null;
                }
            }
            try {
                line.run(server, query, deadline);
            } catch (SqlProblem e) {
                if (e.kind() != SqlProblem.Kind.LOST || server.look() != null) {
                    throw e;
                }
                line.run(server, query, deadline);
            }
            return null;
        } catch (SqlProblem e) {
            return e;
        }
    }

    /**
     * Checks the lease one last time before writes open, after ending any outstanding fence statement. Such a statement may still wait
     * in the server for unacknowledged commits. Opening releases those, and the statement would then close the server again.
     */
    final void requirePermission(Promotion promotion, BooleanSupplier permitted, long deadline) throws EngineException {
        String aim = "ending an earlier fence's statement";
        for (Line line : List.of(fenceFirst, fenceSecond)) {
            if (line.outstanding()) {
                run(aim, "KILL QUERY " + line.connectionId(), deadline);
                try {
                    line.settle(server(), deadline);
                } catch (SqlProblem e) {
                    throw failed(aim, e);
                }
            }
        }
        // After that: a fence that began meanwhile has taken the permission away.
        if (!permitted.getAsBoolean()) {
            throw new EngineException(
                    "writes stay closed: the permission of epoch " + promotion.epoch() + " has run out");
        }
    }

    final @Nullable List<Rows> ask(String step, ServerProcess server, String sql, long deadline) {
        try {
            return fenceSecond.run(server, sql, deadline);
        } catch (SqlProblem e) {
            LOG.warn("{}: {}", step, e.getMessage());
            return null;
        }
    }

    /**
     * Cuts clients' sessions on a server that makes no progress with what it must apply before it opens or follows another source. This
     * avoids offline_mode, which also cuts the server's new replicas and spares a backup's account.
     */
    final void cutSessions(long deadline) throws EngineException {
        // Not on the command session, which may be waiting for one of these clients.
        String step = "cutting clients, of whom one may hold up replication";
        try {
            LOG.warn("{}: {} sessions", step, jam.cutAll(fenceSecond, server(), deadline));
        } catch (SqlProblem e) {
            LOG.warn("{}: {}", step, e.getMessage());
        }
    }

    /**
     * As {@link #tryRun}, for statements that stop a replication thread. They wait for an applier that a reader's lock blocks, so the
     * clients are disconnected if no response has arrived after a second.
     */
    final List<Rows> tryRunPastReaders(ResumableQuery query, long deadline) throws EngineException, SqlProblem {
        try {
            return tryRun(query, Math.min(deadline, System.nanoTime() + Standstill.READERS_NANOS));
        } catch (SqlProblem e) {
            if (e.kind() != SqlProblem.Kind.NO_ANSWER || System.nanoTime() - deadline >= 0) {
                throw e;
            }
        }
        cutSessions(deadline);
        return tryRun(query, deadline);
    }

    /** As {@link #tryRunPastReaders}; the message of a failure begins with {@code aim}. */
    final void runPastReaders(String aim, String sql, long deadline) throws EngineException {
        try {
            tryRunPastReaders(new ResumableQuery(sql), deadline);
        } catch (SqlProblem e) {
            throw failed(aim, e);
        }
    }

    /** Waits for a statement that an earlier command left running. A reader may block it, and with it every later command. */
    final void awaitEarlierStatement(String aim, long deadline) throws EngineException {
        if (command.outstanding()) {
            runPastReaders(aim, "DO 0", deadline);
        }
    }

    @Override
    public final int disconnectClients(Duration limit) throws EngineException {
        try {
            return jam.cutApplications(command, server(), System.nanoTime() + limit.toNanos());
        } catch (SqlProblem e) {
            throw failed("disconnecting the clients of a former primary", e);
        }
    }

    @Override
    public final void kill() throws EngineException {
        kill(server(), "a drill");
    }

    /** Kills the server process that commands go to. */
    final ServerProcess server() throws EngineException {
        return watched.living();
    }

    /** The process that a fence is for; null where it has ended. */
    final @Nullable ServerProcess fenceTarget() throws EngineException {
        ServerProcess known = watched.reached("fencing");
        if (known.look() != null) {
            return null;
        }
        long deadline = System.nanoTime() + FENCE_LOGIN_NANOS;
        for (Line line : List.of(fenceFirst, fenceSecond)) {
            // Mostly they are open. Where this process has only just started, its own login mustn't pass for a server
            // that doesn't obey.
            try {
                line.open(known, deadline);
            } catch (SqlProblem e) {
                LOG.debug("opening a session for a fence", e);
            }
        }
        return known;
    }

    /**
     * Kills a server that may be taking writes, as a fence's last step. A server that was last seen closed, such as a starting one, is
     * spared. Slowness is no reason to kill it, and its fence is requested again.
     */
    final void killUnlessClosed(ServerProcess target, String why) throws EngineException {
        watched.openings().spareIfClosed(why);
        kill(target, why);
    }

    final void kill(ServerProcess target, String why) throws EngineException {
        watch.kill(target, why);
    }

    final int resetConnections() {
        return reset.reset();
    }

    /** Ends the connections that the server has opened to that port elsewhere; -1 where the agent can't. */
    final int resetOutgoing(int port, ServerProcess server) {
        int count = reset.resetOutgoing(port, server);
        if (count > 0) {
            LOG.info("changing the server: {} of its connections to port {} are reset", count, port);
        }
        return count;
    }

    final boolean resets() {
        return reset.unavailable() == null;
    }

    /** Runs statements of a command; failure is a sentence that begins with {@code aim}. */
    final List<Rows> run(String aim, String sql, long deadline) throws EngineException {
        ServerProcess server = server();
        try {
            return command.run(server, sql, deadline);
        } catch (SqlProblem e) {
            throw failed(aim, e);
        }
    }

    /**
     * As {@link #run}, for a statement during which the server is known to answer nobody for up to a second: that doesn't
     * count as hung.
     */
    final void runHeldUp(String aim, String sql, long deadline) throws EngineException {
        heldUp.incrementAndGet();
        try {
            run(aim, sql, deadline);
        } finally {
            heldUp.decrementAndGet();
        }
    }

    /** Throws where commits don't wait for so many acknowledgements. */
    final void expectAcknowledgers(String aim, int before, long deadline) throws EngineException {
        int now = freshReplication(aim, deadline).semiSync().acknowledgersRequired();
        if (now != before) {
            throw new EngineException(aim + ": commits wait for " + now + " (must be " + before
                    + " still): somebody else has changed it");
        }
    }

    /** As {@link #run}, with the server's own error left to the caller. */
    final List<Rows> tryRun(String sql, long deadline) throws EngineException, SqlProblem {
        return command.run(server(), sql, deadline);
    }

    /** The same for a query whose response the caller awaits in several intervals. */
    final List<Rows> tryRun(ResumableQuery query, long deadline) throws EngineException, SqlProblem {
        return command.run(server(), query, deadline);
    }

    /** As {@link #tryRun}, on a session that may be held up for a minute: other commands don't wait for it. */
    final List<Rows> trySlow(String sql, long deadline) throws EngineException, SqlProblem {
        return slow.run(server(), sql, deadline);
    }

    final EngineException failed(String aim, SqlProblem e) {
        if (e.kind() == SqlProblem.Kind.LOST) {
            watch.recheck();
        }
        String mend = e.code() == NO_PRIVILEGE ? "; the agent's account needs: " + grant() : "";
        return new EngineException(aim + ": " + e.getMessage() + mend, e);
    }

    /** The statements of a whole probe, which a command can append to its own; {@link #fresh} and {@link #seen} read their results. */
    final String lookSql() {
        return probeSql() + ";" + replicationSql();
    }

    /** Probes replication anew for a command. */
    final Replication freshReplication(String aim, long deadline) throws EngineException {
        return fresh(run(aim, lookSql(), deadline), 0);
    }

    /**
     * The replication state in the results of {@link #lookSql}.
     *
     * @param from the index of the first of those results
     */
    final Replication fresh(List<Rows> results, int from) {
        Replication now = readReplication(
                results.subList(from + 1, results.size()),
                readProbe(results.get(from)).applied());
        replication = now;
        return now;
    }

    /**
     * The observation that a command got from {@link #lookSql}. A command can't judge the server's condition, so that comes from the
     * newest probe. Null if that probe was of another process, or found the server not running.
     */
    final @Nullable Observation seen(ServerProcess server, List<Rows> results, int from) {
        Observation before = watched.lastRunning(server.instance());
        if (before == null) {
            return null;
        }
        return withWarning(observation(
                        before.state(),
                        before.detail(),
                        before.instance(),
                        readProbe(results.get(from)),
                        fresh(results, from),
                        before.lagMillis(),
                        before.sourceHeardMillis(),
                        before.waitingMillis(),
                        before.problems(),
                        before.fitness())
                .toldByServer(true));
    }

    /** True if the newest probe showed everything up to the position as applied. That stays true for the same process. */
    final boolean hasApplied(String upTo) {
        Observation seen = watched.last();
        ServerProcess server = watched.server();
        PositionKind kind = traits().positionKind();
        return seen != null
                && server != null
                && seen.instance().equals(server.instance())
                && kind.parse(seen.applied()).covers(kind.parse(upTo));
    }

    /**
     * True if enough replicas are attached already, such as the replica that goes ahead in a planned switch. The first write then waits
     * for no other replica, so {@link #NEW_BINARY_LOG} isn't needed.
     */
    static boolean followed(@Nullable Replication before, Promotion promotion) {
        return before != null
                && promotion.acknowledgers() > 0
                && before.semiSync().acknowledgers() >= promotion.acknowledgers();
    }

    /** True if the server still receives, as it does from the drained primary in a planned switch. */
    static boolean receives(@Nullable Replication before) {
        return before != null && before.input() != Replication.Input.STOPPED;
    }

    /** The newest replication state; null before the first probe. */
    final @Nullable Replication lastReplication() {
        return replication;
    }

    /** True if the newest probe found a source on the group's own channel. */
    final boolean hasSource() {
        Replication now = replication;
        return now != null && now.source() != null;
    }

    /** How long ago the source was heard, in ms; -1 where it never was. */
    final long sourceHeardMillis() {
        return clock.heardMillis(System.nanoTime());
    }

    final List<Rows> runStatus(ServerProcess server, String sql, long deadline) throws SqlProblem {
        return status.run(server, sql, deadline);
    }

    /** Runs statements on a session that only the thread that judges settings waits for. */
    final List<Rows> runBeside(ServerProcess server, String sql, long deadline) throws SqlProblem {
        return judging.run(server, sql, deadline);
    }

    final MysqlSettings settings() {
        return settings;
    }

    static String quoted(String text) {
        return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'";
    }

    @Override
    public final void close() {
        closed = true;
        closeMore();
        copyJam.close();
        watch.close();
        LockSupport.unpark(keeper);
        canary.close();
        disks.close();
        for (Line line : List.of(status, command, slow, judging, fenceFirst, fenceSecond)) {
            line.close();
        }
        others.close();
        asking.drop();
        reset.close();
        try {
            keeper.join(2_000);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
