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
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.ExitListener;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ProgressListener;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.disk.RebuildMarker;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.probe.ProbeException;
import org.haarbiter.agent.engine.probe.RejectedConnections;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.SqlProcessLocator;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.AckStatus;
import org.haarbiter.common.model.ConfigSnapshot;
import org.haarbiter.common.model.ConnectivityFailure;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ReplicaConnections;
import org.haarbiter.common.model.ReplicationStatus;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ServerStatus;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;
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
    private static final int TOO_MANY_USER_CONNECTIONS = 1203;
    static final int MISSING_PRIVILEGE = 1227;

    /** The errors for a missing privilege: on a database, a table, a column, a procedure, and in general. */
    private static final Set<Integer> PRIVILEGE_ERRORS = Set.of(1044, 1142, 1143, 1370, MISSING_PRIVILEGE);

    static final int LOCK_WAIT_TIMEOUT = 1205;
    private static final long KILL_QUERY_TIMEOUT_NANOS = 100_000_000;

    private static final long FENCE_LOGIN_TIMEOUT_NANOS = 100_000_000;
    private static final long RETRY_DELAY_NANOS = 5_000_000;

    /** The interval at which a fence checks whether patience is left. */
    private static final long GRACE_POLL_NANOS = 50_000_000;

    private static final long HOUSEKEEPING_INTERVAL_NANOS = 5_000_000_000L;
    private static final long KEEPALIVE_TIMEOUT_NANOS = 50_000_000;
    private static final long SLOW_CHECK_TIMEOUT_NANOS = 5_000_000_000L;
    private static final long SLOW_CHECK_INTERVAL_NANOS = 60_000_000_000L;
    private static final long FREQUENT_CHECK_TIMEOUT_NANOS = 1_000_000_000;

    private static final long SCAN_INTERVAL_NANOS = 50_000_000;
    private static final long EXPECTED_STALL_MILLIS = 1_500;

    private final MysqlSettings settings;
    private final SqlProcessLocator locator;
    private final ExitHandler exitHandler;
    private final ConnectionReset connectionReset;
    private final DiskCanary canary;
    private final SecondaryDiskMonitor diskMonitor;
    private final RebuildMarker marker;
    private final ExternalTools tools;

    /** A rebuild is under way in this process. */
    private final AtomicBoolean rebuilding = new AtomicBoolean();

    private final LagEstimator lagEstimator = new LagEstimator();
    private final ReconnectingMysqlConnection statusConnection;
    private final ReconnectingMysqlConnection commandConnection;
    private final ReconnectingMysqlConnection slowConnection;
    private final ReconnectingMysqlConnection checkConnection;
    private final ReconnectingMysqlConnection firstFenceConnection;
    private final ReconnectingMysqlConnection secondFenceConnection;
    private final Thread housekeeper;
    private final SqlProbe serverProbe = new SqlProbe();
    private final ServerMonitor<ServerProcess> monitor;
    private volatile boolean closed;
    private volatile boolean responsive;
    private volatile boolean adopted;

    final SemiSyncDriftDetector driftDetector = new SemiSyncDriftDetector();

    private final UnmanagedChannels unmanagedChannels;

    /** Commands under way that keep the server from answering others. */
    private final AtomicInteger stallingCommands = new AtomicInteger();

    /** The newest replication state, which commands use too; null until this process has reported one. */
    private volatile @Nullable ReplicaStatus lastStatus;

    private final ReplicaConnectionReader replicaReader = new ReplicaConnectionReader(this instanceof MariadbEngine);

    /** The checks of each round of the keeper thread, and those that it runs once a minute. */
    private final CheckRunner frequentChecks;

    private final CheckRunner slowChecks;

    /** The problem of a login for the checks that the server rejected; null if the last one succeeded. */
    private volatile @Nullable Problem loginProblem;

    /** The setup that the masters compare with other members'. */
    private volatile ConfigSnapshot config = ConfigSnapshot.UNKNOWN;

    /** The setup that the previous check found; null before the first check. Only the keeper thread uses it. */
    private @Nullable ConfigSnapshot previousConfig;

    private volatile ProblemCollector frequentFindings = new ProblemCollector();
    private volatile ProblemCollector slowFindings = new ProblemCollector();
    private volatile @Nullable SourceDrift sourceDrift;

    // Only the observing thread uses these.
    private String attachedInstance = "";
    private final SourceErrorTracker sourceErrors = new SourceErrorTracker();
    private final BlockedWriteResolver writeResolver;
    private final BlockedCloneResolver cloneResolver;
    private final GlobalLockDetector lockDetector;

    /** The remedy for a stuck binary log sender; null for MySQL, which doesn't have that fault. */
    private final @Nullable StuckDumpThreadResolver dumpThreadResolver;

    private final RejectedConnections rejectedConnections = new RejectedConnections("max_connections");
    private final ApplierErrorTracker applierErrors = new ApplierErrorTracker();

    SqlEngine(MysqlSettings settings) {
        this.settings = settings;
        this.locator = new SqlProcessLocator(settings.socket(), settings.dataDirectory());
        this.statusConnection = new ReconnectingMysqlConnection(settings);
        this.commandConnection = new ReconnectingMysqlConnection(settings);
        this.slowConnection = new ReconnectingMysqlConnection(settings);
        this.checkConnection = new ReconnectingMysqlConnection(settings);
        this.frequentChecks = new CheckRunner(settings, FREQUENT_CHECK_TIMEOUT_NANOS, this::queryFailed);
        this.slowChecks = new CheckRunner(settings, SLOW_CHECK_TIMEOUT_NANOS, this::queryFailed);
        this.firstFenceConnection = new ReconnectingMysqlConnection(settings);
        this.secondFenceConnection = new ReconnectingMysqlConnection(settings);
        this.connectionReset = new ConnectionReset(settings.address());
        this.canary =
                new DiskCanary(settings.dataDirectory(), settings.timeouts().diskTimeoutMillis(), this::isAdopted);
        this.writeResolver = new BlockedWriteResolver(
                settings, this instanceof MariadbEngine ? MariadbEngine.SESSIONS_SQL : MysqlEngine.SESSIONS_SQL);
        this.lockDetector = new GlobalLockDetector(
                this instanceof MariadbEngine ? MariadbEngine.GLOBAL_LOCK_SQL : MysqlEngine.GLOBAL_LOCK_SQL);
        this.dumpThreadResolver = this instanceof MariadbEngine ? new StuckDumpThreadResolver(settings) : null;
        this.cloneResolver = new BlockedCloneResolver(
                settings, this instanceof MariadbEngine, connectionReset, writeResolver, driftDetector);
        this.diskMonitor = new SecondaryDiskMonitor(
                settings.dataDirectory(), settings.timeouts().diskTimeoutMillis(), this::isAdopted);
        this.marker = new RebuildMarker(settings.rebuild().stateDirectory());
        this.unmanagedChannels = new UnmanagedChannels(
                this instanceof MariadbEngine ? new MariadbChannels() : new MysqlChannels(), settings);
        this.tools = new ExternalTools(settings.rebuild().toolsDirectory(), this instanceof MariadbEngine);
        this.housekeeper = new Thread(this::runHousekeeping, "keep-sessions");
        this.exitHandler =
                new ExitHandler(settings.address(), settings.timeouts().processPollIntervalMillis(), connectionReset);
        this.monitor = new ServerMonitor<>(
                settings.address(),
                serverProbe,
                settings.timeouts().probeTimeoutMillis(),
                settings.timeouts().busyTimeoutMillis());
        housekeeper.setDaemon(true);
        canary.start();
        housekeeper.start();
    }

    // What the two servers say differently.

    /** The statement of every tick; its result goes to {@link #parseProbe}. */
    abstract String probeSql();

    abstract ProbeResult parseProbe(QueryResult rows);

    /** The statements whose results go to {@link #parseReplication}. */
    abstract String replicationSql();

    abstract ReplicaStatus parseReplication(List<QueryResult> results, Position applied);

    /** {@link Eligibility#lostMillis} of this run of the server. */
    long lostMillis() {
        return -1;
    }

    /** Learns the facts about a new server process that don't change while it runs. */
    abstract void onAttach(ServerProcess server, long deadlineNanos) throws MysqlException;

    /** {@link Observation#dropsUnappliedOnRestart} of this run of the server. */
    boolean dropsRelayLogOnRestart() {
        return false;
    }

    /** Looks for settings that void the arbiter's promises. */
    abstract List<Problem> checkDurability(MysqlConnection session, long deadlineNanos) throws MysqlException;

    /**
     * Judges the settings that can change while the server runs. Reports those that keep it from being a primary, or its replicas from
     * having all its data.
     */
    abstract void checkDynamicSettings(CheckRunner checks) throws MysqlException;

    /** Judges, in the same way, the settings that stay fixed until the server's next start. */
    abstract void checkStaticSettings(CheckRunner checks) throws MysqlException;

    /** The statement that starts a stopped applier. */
    abstract String startApplierSql();

    /**
     * Makes sure that replicas can log in without delay once this server is promoted. Called at the start of each process and every few
     * seconds.
     */
    void warmLoginCache(long deadlineNanos) {}

    /** Asks the server for facts that seldom change. Called every few seconds. */
    void refreshMetadata(ServerProcess server, long deadlineNanos) throws MysqlException {}

    /** Why no other member can be rebuilt from this one; null where nothing is known to stand against it. */
    @Nullable
    Problem backupProblem() {
        return null;
    }

    /** True if replicas here show their source a certificate that an operator gave them. */
    abstract boolean usesClientCertificate(
            ReconnectingMysqlConnection connection, ServerProcess server, long deadlineNanos) throws MysqlException;

    /** Closes the resources of the specific engine. */
    void onClose() {}

    /** The GRANT that gives the agent's account what it needs. */
    abstract String grantSql();

    /** The statement that makes the server refuse writes; it waits for commits that are under way. */
    abstract String readOnlySql();

    abstract String allowWritesSql();

    /**
     * The transactions in the binary logs that the primary lacks; null if there are none.
     *
     * @param probe the server's state, just probed
     * @param status the server's replication state, just probed
     */
    abstract ErrantTransactionExporter.@Nullable Selection errantTransactions(
            String primaryPosition, ProbeResult probe, ReplicaStatus status, long deadlineNanos) throws EngineException;

    /** The text that says why a rebuild must wait for received changes, and what to do if it would wait for ever. */
    static String unappliedMessage(ReplicaStatus status, String resetSql) {
        return status.applierRunning()
                ? " are received and not applied yet: ask again"
                : " are received, and nobody applies them: mend and start the applier, or drop them for good by "
                        + resetSql + "; the rebuild then goes on";
    }

    /** Does the work of {@link #rebuild}, one call at a time. Writes the marker before it destroys anything, and removes the marker last. */
    abstract void replaceData(HostPort donor, ProgressListener progress, long deadlineNanos) throws EngineException;

    /** Does the work of {@link #promote}, which has noted that writes may be open from now on. */
    abstract void enableWrites(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException;

    // Commands that may open writes.

    private interface Command {
        @Nullable
        Observation run() throws EngineException;
    }

    private @Nullable Observation trackWritability(Command action) throws EngineException {
        monitor.writability().beginEnablingWrites();
        try {
            return action.run();
        } finally {
            monitor.writability().endEnablingWrites();
        }
    }

    @Override
    public final void promote(PromoteRequest request, BooleanSupplier leaseValid, Duration timeout)
            throws EngineException {
        requireCompleteData("opening writes");
        trackWritability(() -> {
            enableWrites(request, leaseValid, timeout);
            writeResolver.onPromoted();
            onRequiredAcksSet();
            scheduleChannelRestart();
            return null;
        });
    }

    @Override
    public final @Nullable Observation drain(Duration timeout) throws EngineException {
        requireCompleteData("refusing new writes");
        // Where it fails, writes are open again.
        return trackWritability(() -> drainWrites(System.nanoTime() + timeout.toNanos()));
    }

    /**
     * Refuses new writes and reads the position in one request. Every client waits for both, so they take only one turn of the server's
     * and the agent's threads.
     */
    private @Nullable Observation drainWrites(long deadline) throws EngineException {
        String operation = "refusing new writes for a switch";
        ServerProcess server = server();
        try {
            return toObservation(
                    server,
                    tryRun("SET @was_open = NOT @@global.read_only;" + readOnlySql() + ";" + fullProbeSql(), deadline),
                    2);
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.NO_ANSWER) {
                queryOrNull(
                        "ending what holds it up",
                        server,
                        "KILL QUERY " + commandConnection.connectionId(),
                        System.nanoTime() + KILL_QUERY_TIMEOUT_NANOS);
            }
            // The server lets it wait no longer than a second.
            long recoveryDeadline = System.nanoTime() + 1_500_000_000L;
            // A session that was lost meanwhile doesn't know, and what was closed before must not be opened.
            if (run(operation, "SELECT @was_open", recoveryDeadline)
                    .get(0)
                    .text(0, 0)
                    .equals("1")) {
                // It may have come to pass after all.
                run(operation, allowWritesSql(), recoveryDeadline);
            }
            throw new EngineException(
                    operation + ": " + e.getMessage()
                            + (e.code() == LOCK_WAIT_TIMEOUT || e.kind() == MysqlException.Kind.NO_ANSWER
                                    ? ": a long statement, LOCK TABLES, or commits that wait for acknowledgement hold it"
                                            + " up; writes are open again"
                                    : ""),
                    e);
        }
    }

    // Surplus and rebuilding.

    @Override
    public final @Nullable ErrantTransactions exportErrantTransactions(
            String primaryPosition, Path directory, Duration timeout) throws EngineException {
        String operation = "saving the surplus transactions";
        long deadline = System.nanoTime() + timeout.toNanos();
        requireDataAllowingLogReset(operation);
        List<QueryResult> results =
                run(operation, fullProbeSql() + ";SELECT @@global.log_bin_basename; SHOW BINARY LOGS", deadline);
        ProbeResult probe = parseProbe(results.get(0));
        ReplicaStatus status = updateReplication(results, 0);
        if (probe.writable()) {
            throw new EngineException(operation + ": the server takes writes (must be fenced)");
        }
        QueryResult logNames = results.get(results.size() - 1);
        Path base =
                settings.dataDirectory().resolve(results.get(results.size() - 2).text(0, 0));
        List<Path> logs = new ArrayList<>();
        for (int i = 0; i < logNames.size(); i++) {
            logs.add(base.resolveSibling(logNames.text(i, 0)));
        }
        if (marker.isLogReset()) {
            return exportResetLogs(probe.serverId(), logs, directory, deadline);
        }
        if (status.receiver() != ReplicaStatus.ReceiverState.STOPPED) {
            throw new EngineException(
                    operation + ": the server still receives from " + status.source() + " (must be sealed)");
        }
        ErrantTransactionExporter.Selection selection = errantTransactions(primaryPosition, probe, status, deadline);
        return selection == null
                ? null
                : new ErrantTransactionExporter(tools, selection).export(probe.serverId(), logs, directory, deadline);
    }

    /** Saves everything that the server has logged since its log was reset; null if that is nothing. */
    private @Nullable ErrantTransactions exportResetLogs(
            String serverId, List<Path> logs, Path directory, long deadline) throws EngineException {
        Path newest = logs.get(logs.size() - 1);
        String lastWrite;
        try {
            lastWrite = Files.getLastModifiedTime(newest).toString();
        } catch (IOException e) {
            throw new EngineException("saving the transactions since the log reset: reading " + newest + ": " + e, e);
        }
        ErrantTransactions exported = new ErrantTransactionExporter(
                        tools, ResetLogTransactions.of(capabilities().positionKind(), lastWrite))
                .export(serverId, logs, directory, deadline);
        return exported.transactions() == 0 ? null : exported;
    }

    @Override
    public final void rebuild(HostPort donor, ProgressListener progress, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        if (donor.equals(settings.address())) {
            throw new EngineException("rebuilding from " + donor + ": that is this server itself");
        }
        if (!rebuilding.compareAndSet(false, true)) {
            throw new EngineException("rebuilding from " + donor + ": a rebuild of this server is under way already");
        }
        try {
            replaceData(donor, progress, deadline);
        } finally {
            rebuilding.set(false);
        }
    }

    /**
     * Throws if the server's data is incomplete. For commands that rely on the server's history, or would change the data of a running
     * rebuild.
     */
    final void requireCompleteData(String operation) throws EngineException {
        Problem problem = rebuildProblem();
        if (problem != null) {
            throw new EngineException(operation + ": refused: " + problem.message()
                    + (problem.remedy().isEmpty() ? "" : " " + problem.remedy()));
        }
    }

    /**
     * Throws if the server's data is incomplete, but accepts a server whose log was reset. For commands that such a server can bear:
     * commits that wait there would hold up its rebuild.
     */
    final void requireDataAllowingLogReset(String operation) throws EngineException {
        if (isRebuilding() || !marker.isLogReset()) {
            requireCompleteData(operation);
        }
    }

    /** A rebuild is under way in this process. */
    final boolean isRebuilding() {
        return rebuilding.get();
    }

    private @Nullable Problem rebuildProblem() {
        return marker.problem(isRebuilding());
    }

    final RebuildMarker marker() {
        return marker;
    }

    final ExternalTools tools() {
        return tools;
    }

    /** Whether a process serves the data directory; true also where that can't be seen. */
    final boolean isServerRunning() {
        try {
            return locator.findByDataDirectory() > 0;
        } catch (IOException e) {
            LOG.warn("looking whether the server runs: {}", e.toString());
            return true;
        }
    }

    /** Connects to the socket, unless that would make systemd start a server that is stopped or stopping. */
    private MysqlConnection connectSocket() throws IOException {
        ServerProcess current = monitor.server();
        if (current != null && current.pollExit() == null) {
            if (current.hasClosedInheritedListener()) {
                throw new ConnectException("process " + current.pid() + " no longer listens at " + settings.socket());
            }
        } else if (locator.listensWithoutServer()) {
            throw new ConnectException("another process listens at " + settings.socket()
                    + ", and no mysqld or mariadbd for it runs in the agent's pid namespace");
        }
        return MysqlConnection.connect(
                settings.socket(), settings.agent().user(), settings.agent().password());
    }

    /**
     * The pid of the server that a logged-in session leads to.
     *
     * @throws IOException if no process can be verified as that server
     */
    final int pidOf(MysqlConnection session, long deadlineNanos) throws IOException, MysqlException {
        int peerPid = session.peerPid();
        if (SqlProcessLocator.isServer(peerPid)) {
            return peerPid;
        }
        String pidFile =
                session.run("SELECT @@global.pid_file", deadlineNanos).get(0).text(0, 0);
        int pid = locator.findByPidFile(pidFile);
        if (pid < 0) {
            throw new IOException("the server's process cannot be identified: " + settings.socket()
                    + " was not created by a visible mysqld or mariadbd, and " + pidFile + " names none that works in "
                    + settings.dataDirectory()
                    + ". Check data-directory, and run the agent as the server's user and in its pid namespace");
        }
        return pid;
    }

    /** A new, separate session with the process that serves the socket now. */
    final MysqlConnection openSession(long deadlineNanos) throws MysqlException {
        MysqlConnection session;
        try {
            session = connectSocket();
        } catch (IOException e) {
            throw MysqlException.connectionLost(String.valueOf(e.getMessage()));
        }
        try {
            session.login(deadlineNanos);
            session.run(ReconnectingMysqlConnection.INIT_SQL, deadlineNanos);
            return session;
        } catch (MysqlException e) {
            session.close();
            throw e;
        }
    }

    // Other servers.

    /** The differences that a source's clients would notice on this server. */
    private record SourceDrift(HostPort source, List<Problem> problems) {}

    @Override
    public final @Nullable ConnectivityFailure checkConnectivity(HostPort server, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        if (server.equals(settings.address())) {
            return ConnectivityFailure.unreachable(
                    server + " is the replica's own address, too: each member needs its own");
        }
        ServerProcess localProcess = monitor.server();
        if (localProcess == null || localProcess.exitReason() != null) {
            return null;
        }
        boolean mariadb = this instanceof MariadbEngine;
        boolean usesCertificate;
        SqlServerIdentity identity;
        ConfigSnapshot localConfig;
        try (ReconnectingMysqlConnection connection = new ReconnectingMysqlConnection(settings)) {
            usesCertificate = usesClientCertificate(connection, localProcess, deadline);
            identity = SqlServerIdentity.of(connection
                    .run(localProcess, SqlServerIdentity.sql(mariadb), deadline)
                    .get(0));
            localConfig = SqlConfigReader.parse(connection.run(localProcess, SqlConfigReader.SQL, deadline));
        } catch (MysqlException e) {
            LOG.debug("looking how replication connects", e);
            return null;
        }
        MysqlConnectivityCheck check = new MysqlConnectivityCheck(settings, server, mariadb, deadline);
        ConnectivityFailure failure = check.run(identity, usesCertificate);
        ConfigSnapshot remoteConfig = check.remoteConfig();
        Observation observation = monitor.last();
        if (remoteConfig != null && observation != null && server.equals(observation.source())) {
            sourceDrift = new SourceDrift(server, localConfig.differences(remoteConfig, server.toString()));
        }
        return failure;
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
    final boolean isAdopted() {
        return adopted;
    }

    // Death.

    @Override
    public final void onExit(ExitListener exitListener) {
        exitHandler.onExit(exitListener);
    }

    // Looking.

    @Override
    public final Observation observe(Duration timeout) {
        Observation previous = monitor.last();
        Observation observation = monitor.observe(System.nanoTime() + timeout.toNanos());
        boolean wasResponsive = responsive;
        responsive = observation.state() == ServerState.RUNNING || observation.state() == ServerState.REFUSING;
        if (responsive && !wasResponsive) {
            LockSupport.unpark(housekeeper);
        }
        detectLogReset(previous, observation);
        return withRebuildProblem(observation);
    }

    private Observation withRebuildProblem(Observation observation) {
        Problem problem = rebuildProblem();
        return problem == null ? observation : observation.asRebuilding(problem);
    }

    /**
     * Detects that the log of a server that takes writes was reset. The server then gives used numbers to other transactions, which
     * replicas skip.
     */
    private void detectLogReset(@Nullable Observation before, Observation after) {
        if (before == null
                || !before.writable()
                || !after.writable()
                || !after.fullResponse()
                || !after.instance().equals(before.instance())
                || after.applied().equals(before.applied())
                || after.applied().length() > before.applied().length()
                || marker.content() != null) {
            return;
        }
        PositionKind kind = capabilities().positionKind();
        Position lost = kind.parse(before.applied()).lostIn(kind.parse(after.applied()));
        if (!lost.isEmpty()) {
            LOG.error(
                    "the server's log was reset while it took writes: it doesn't know {} any more", lost.abbreviated());
            try {
                marker.writeLogReset();
            } catch (IOException e) {
                LOG.error("this can't be written down", e);
            }
        }
    }

    /** The probe's own session. It asks {@link #probeSql}, which takes no lock. */
    private final class SqlProbe implements ServerProbe<ServerProcess> {
        private @Nullable MysqlConnection session;
        private long nextScanNanos = System.nanoTime();

        /** True once the process behind {@link #session} is known. */
        private boolean identified;

        private boolean serverWasAbsent;

        /** True if the process started while this agent was watching, and has not accepted a connection of the probe yet. */
        private boolean starting;

        @Override
        public WatchedProcess process(ServerProcess server) {
            return server;
        }

        @Override
        public void connect(long deadlineNanos) throws ProbeException {
            MysqlConnection current = session;
            if (current == null) {
                current = openSocket();
                session = current;
                identified = identifyBySocket(current);
            }
            if (!current.isReady()) {
                login(current, deadlineNanos);
            }
            if (!identified) {
                identifyByPidFile(current, deadlineNanos);
                identified = true;
            }
            starting = false;
        }

        private MysqlConnection openSocket() throws ProbeException {
            try {
                return connectSocket();
            } catch (ConnectException | NoSuchFileException e) {
                serverWasAbsent = true;
                findStartingServer();
                throw ProbeException.notListening(
                        monitor.server() != null
                                ? String.valueOf(e.getMessage())
                                : e instanceof NoSuchFileException
                                        ? "there is no socket " + settings.socket()
                                                + ": start the server, or check the socket setting"
                                        : e.getMessage() + ": start the server");
            } catch (IOException e) {
                throw ProbeException.unreachable(String.valueOf(e.getMessage()));
            }
        }

        /** Finds a server that doesn't listen yet by its data directory, so that it can be fenced. */
        private void findStartingServer() {
            ServerProcess current = monitor.server();
            if ((current != null && current.pollExit() == null) || System.nanoTime() - nextScanNanos < 0) {
                return;
            }
            exitHandler.recheck();
            nextScanNanos = System.nanoTime() + SCAN_INTERVAL_NANOS;
            try {
                int pid = locator.findByDataDirectory();
                if (pid > 0) {
                    ServerProcess found = ServerProcess.of(pid);
                    if (current == null || !found.instance().equals(current.instance())) {
                        starting = true;
                        attachProcess(found);
                    } else {
                        found.close();
                    }
                }
            } catch (IOException e) {
                LOG.debug("looking for a starting server", e);
            }
        }

        /** Identifies the process without a response from it, so that a hung server can be fenced. False if that needs a login. */
        private boolean identifyBySocket(MysqlConnection connection) throws ProbeException {
            ServerProcess current = monitor.server();
            try {
                int peerPid = connection.peerPid();
                if (current != null && current.pid() == peerPid && current.exitReason() == null) {
                    return true;
                }
                if (SqlProcessLocator.isServer(peerPid)) {
                    attachByPid(peerPid);
                    return true;
                }
                if (current != null && current.isIndirect() && current.pollExit() == null) {
                    return true;
                }
                SqlProcessLocator.Listener listener = locator.findBySocket();
                if (listener == null) {
                    return false;
                }
                attachByPid(listener.pid()).markIndirect(listener);
                return true;
            } catch (IOException e) {
                disconnect();
                throw ProbeException.rejected(ServerState.UNKNOWN, String.valueOf(e.getMessage()));
            }
        }

        private void identifyByPidFile(MysqlConnection connection, long deadlineNanos) throws ProbeException {
            try {
                attachByPid(pidOf(connection, deadlineNanos)).markIndirect(null);
            } catch (MysqlException e) {
                throw toProbeException(e);
            } catch (IOException e) {
                throw ProbeException.loginRejected(ServerState.UNKNOWN, String.valueOf(e.getMessage()));
            }
        }

        private ServerProcess attachByPid(int pid) throws IOException, ProbeException {
            ServerProcess current = monitor.server();
            ServerProcess found = ServerProcess.of(pid);
            if (current == null || !current.instance().equals(found.instance())) {
                // The death of the previous process must be reported before the watch moves on.
                exitHandler.recheck();
                starting = serverWasAbsent || current != null;
                attachProcess(found);
                return found;
            }
            found.close();
            if (current.exitReason() != null) {
                throw ProbeException.connectionLost("its socket takes connections until its memory is freed");
            }
            return current;
        }

        /** An activated socket queues connections during the server's startup and crash recovery, which must not count as hung. */
        private ProbeException greetingFailure(MysqlException e) {
            ServerProcess current = monitor.server();
            return starting
                            && e.kind() == MysqlException.Kind.NO_ANSWER
                            && current != null
                            && current.isIndirect()
                            && current.pollExit() == null
                            && !current.isStopped()
                    ? ProbeException.rejected(
                            ServerState.STARTING, "process " + current.pid() + " does not accept connections yet")
                    : toProbeException(e);
        }

        private void login(MysqlConnection connection, long deadlineNanos) throws ProbeException {
            try {
                connection.login(deadlineNanos);
                if (connection.serverVersion().contains("MariaDB") != SqlEngine.this instanceof MariadbEngine) {
                    throw MysqlException.rejected(
                            0,
                            settings.socket() + " leads to version " + connection.serverVersion() + " (must be "
                                    + capabilities().name() + "): check the engine setting");
                }
            } catch (MysqlException e) {
                starting &= connection.serverVersion().isEmpty();
                if (e.kind() != MysqlException.Kind.REFUSED) {
                    throw greetingFailure(e);
                }
                throw isTooManyConnections(e)
                        ? ProbeException.loginRejected(ServerState.REFUSING, connectionLimitMessage(e))
                        : ProbeException.loginRejected(
                                ServerState.UNKNOWN,
                                "the agent can't log in as " + settings.agent().user() + " (" + e.getMessage()
                                        + "): check user and password in " + settings.credentialsFile()
                                        + "; the account needs: " + grantSql());
            }
        }

        @Override
        public void send() throws ProbeException {
            try {
                Objects.requireNonNull(session).send(probeSql());
            } catch (MysqlException e) {
                throw toProbeException(e);
            }
        }

        @Override
        public Observation read(long deadlineNanos) throws ProbeException {
            ProbeResult probe;
            try {
                probe = parseProbe(
                        Objects.requireNonNull(session).await(deadlineNanos).get(0));
            } catch (MysqlException e) {
                throw toProbeException(e);
            }
            monitor.recordWritable(probe.writable());
            return observeRunning(probe, deadlineNanos);
        }

        private ProbeException toProbeException(MysqlException e) {
            return e.kind() == MysqlException.Kind.NO_ANSWER
                    ? ProbeException.timeout(String.valueOf(e.getMessage()))
                    : ProbeException.connectionLost("the agent's session ended: " + e.getMessage());
        }

        @Override
        public void disconnect() {
            MysqlConnection current = session;
            session = null;
            if (current != null) {
                current.close();
            }
        }

        @Override
        public void recheckProcess() {
            exitHandler.recheck();
        }

        @Override
        public long sourceLastSeenMillis(Observation last) {
            return last.source() == null ? -1 : lagEstimator.lastSeenMillis(System.nanoTime());
        }

        @Override
        public long extraTimeoutMillis() {
            return stallingCommands.get() > 0 ? EXPECTED_STALL_MILLIS : 0;
        }
    }

    private void attachProcess(ServerProcess process) {
        monitor.attach(process);
        lastStatus = null;
        onRequiredAcksSet();
        rejectedConnections.reset();
        loginProblem = null;
        config = ConfigSnapshot.UNKNOWN;
        frequentFindings = new ProblemCollector();
        slowFindings = new ProblemCollector();
        sourceDrift = null;
        exitHandler.processWatch(process);
    }

    private static boolean isTooManyConnections(MysqlException e) {
        return e.code() == TOO_MANY_CONNECTIONS || e.code() == TOO_MANY_USER_CONNECTIONS;
    }

    private static String connectionLimitMessage(MysqlException e) {
        return "it turns new connections away, the agent's too (" + e.getMessage() + "): raise "
                + (e.code() == TOO_MANY_CONNECTIONS ? "max_connections" : "max_user_connections");
    }

    private Observation observeRunning(ProbeResult probe, long deadline) {
        ServerProcess server = Objects.requireNonNull(monitor.server());
        List<Problem> problems = new ArrayList<>();
        String agentRejection = null;
        boolean statusFresh = false;
        ReplicaStatus status;
        try {
            if (!attachedInstance.equals(server.instance())) {
                onAttach(server, deadline);
                attachedInstance = server.instance();
            }
            cloneResolver.restoreSemiSync(statusConnection, server, deadline);
            status = parseReplication(statusConnection.run(server, replicationSql(), deadline), probe.applied());
            status = sourceErrors.adjust(status);
            lastStatus = status;
            statusFresh = true;
            lagEstimator.update(status, probe.applied(), System.nanoTime());
            replicaReader.refresh(statusConnection, server, status.semiSync().syncReplicas(), deadline);
            if (probe.writable()) {
                if (adopted) {
                    writeResolver.check(statusConnection, server, probe.applied(), status, deadline);
                    cloneResolver.check(statusConnection, server, status, lagEstimator.waitingMillis(), deadline);
                }
                lockDetector.check(
                        statusConnection,
                        server,
                        probe.applied(),
                        status.semiSync().waitingCommits() > 0,
                        deadline);
                addIfAny(problems, writeResolver.problem(status));
                addIfAny(problems, lockDetector.problem());
                if (dumpThreadResolver != null && adopted) {
                    dumpThreadResolver.check(statusConnection, server, status, deadline);
                    addIfAny(problems, dumpThreadResolver.problem());
                }
            } else {
                cloneResolver.releaseLock();
            }
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.LOST) {
                exitHandler.recheck();
            }
            status = lastStatus;
            // A full server may have let the agent in on the one connection that it keeps for administrators.
            if (isTooManyConnections(e)) {
                agentRejection = connectionLimitMessage(e);
            } else {
                problems.add(queryFailed("replication status", e));
            }
        }
        MysqlException rejection = replicaReader.lastError();
        if (rejection != null) {
            problems.add(queryFailed("replica connections", rejection));
        }
        addIfAny(problems, loginProblem);
        addIfAny(problems, canary.unavailable());
        addIfAny(problems, canary.rootProblem());
        addIfAny(problems, connectionReset.unavailable());
        addIfAny(problems, server.killProblem());
        addIfAny(problems, backupProblem());
        problems.addAll(unmanagedChannels.problems());
        if (status != null && status.receiverErrno() != 0) {
            // It counts the attempts, which would make another sentence of it each second.
            problems.add(Problem.warning(
                    ProblemCode.REPLICATION_ERROR,
                    "The receiver thread for " + status.source() + " reports error " + status.receiverErrno() + " ("
                            + status.receiverError().replaceFirst("[. ]*This was attempt \\d+/\\d+.*", "") + ").",
                    "Check that the source is running, is reachable and accepts the replication account."));
        }
        ProblemCollector frequentResults = frequentFindings;
        ProblemCollector slowResults = slowFindings;
        SourceDrift drift = sourceDrift;
        if (drift != null && status != null && drift.source().equals(status.source())) {
            problems.addAll(drift.problems());
        }
        problems.addAll(frequentResults.problems());
        problems.addAll(slowResults.problems());
        List<Problem> blockers = new ArrayList<>(frequentResults.blockers());
        blockers.addAll(slowResults.blockers());
        addIfAny(blockers, applierErrors.update(status, startApplierSql(), System.nanoTime()));
        ServerState state = ServerState.RUNNING;
        String detail = "";
        DiskCanary.DiskFailure failure = canary.failure() == null ? diskMonitor.failure() : canary.failure();
        String limitMessage = agentRejection != null || status == null ? agentRejection : checkConnectionLimit(status);
        if (failure != null) {
            state = failure.state();
            detail = failure.detail();
        } else if (limitMessage != null) {
            state = ServerState.REFUSING;
            detail = limitMessage;
        }
        long nowNanos = System.nanoTime();
        boolean hasSource = status != null && status.source() != null;
        Observation observation = observation(
                        state,
                        detail,
                        server.instance(),
                        probe,
                        status,
                        hasSource ? lagEstimator.lagMillis(nowNanos) : -1,
                        hasSource ? lagEstimator.lastSeenMillis(nowNanos) : -1,
                        status == null || status.semiSync().syncReplicas() < 0 ? -1 : lagEstimator.waitingMillis(),
                        problems,
                        Eligibility.UNKNOWN
                                .withBlockers(blockers)
                                .withRejectsReads(frequentResults.rejectsReads())
                                .withConfig(config))
                .withFullResponse(statusFresh);
        return frequentResults.isLastResort() || slowResults.isLastResort()
                ? observation.withPriority(Observation.LAST_PRIORITY)
                : observation;
    }

    private Observation observation(
            ServerState state,
            String detail,
            String instance,
            ProbeResult probe,
            @Nullable ReplicaStatus status,
            long lagMillis,
            long lastSeenMillis,
            long waitingMillis,
            List<Problem> problems,
            Eligibility eligibility) {
        return new Observation(
                        new ServerStatus(state, detail, instance, probe.serverId(), probe.version(), probe.writable()),
                        new ReplicationStatus(
                                status == null ? null : status.source(),
                                status != null && status.receiver() == ReplicaStatus.ReceiverState.RUNNING,
                                status != null && status.isApplying(),
                                status == null
                                        ? probe.applied().toString()
                                        : status.received().toString(),
                                probe.applied().toString(),
                                lagMillis,
                                lastSeenMillis),
                        new AckStatus(
                                status == null ? -1 : status.semiSync().syncReplicas(),
                                status == null ? 0 : status.semiSync().requiredAcks(),
                                waitingMillis,
                                status == null ? ReplicaConnections.UNKNOWN : replicaReader.last()),
                        status != null && status.semiSync().replicaEnabled(),
                        problems)
                .withEligibility(SourceErrorTracker.eligibility(probe, status, eligibility, lostMillis()))
                .withDropsUnappliedOnRestart(dropsRelayLogOnRestart());
    }

    private @Nullable String checkConnectionLimit(ReplicaStatus status) {
        rejectedConnections.update(status.connections().rejected());
        return rejectedConnections.message(
                status.connections().open(), status.connections().limit());
    }

    static void addIfAny(List<Problem> problems, @Nullable Problem problem) {
        if (problem != null) {
            problems.add(problem);
        }
    }

    // Sessions for the commands.

    private void runHousekeeping() {
        String warmedInstance = "";
        long nextCheckNanos = System.nanoTime();
        HostPort lastSource = null;
        while (!closed) {
            ServerProcess server = monitor.server();
            if (server != null && responsive && server.exitReason() == null) {
                boolean newProcess = !warmedInstance.equals(server.instance());
                long timeoutNanos = newProcess ? 20 * KEEPALIVE_TIMEOUT_NANOS : KEEPALIVE_TIMEOUT_NANOS;
                try {
                    for (ReconnectingMysqlConnection connection :
                            List.of(firstFenceConnection, secondFenceConnection, commandConnection)) {
                        connection.keepAlive(server, System.nanoTime() + timeoutNanos);
                    }
                    warmLoginCache(System.nanoTime() + SLOW_CHECK_TIMEOUT_NANOS);
                    refreshServerState(server);
                    if (newProcess) {
                        warmUp();
                        warmedInstance = server.instance();
                    }
                    checkDynamicSettings(server);
                    Observation observation = monitor.last();
                    HostPort currentSource = observation == null ? null : observation.source();
                    boolean sourceChanged = !Objects.equals(currentSource, lastSource);
                    lastSource = currentSource;
                    if (newProcess
                            || sourceChanged
                            || slowChecks.isIncomplete()
                            || System.nanoTime() - nextCheckNanos >= 0) {
                        runSlowChecks(server);
                        nextCheckNanos = System.nanoTime() + SLOW_CHECK_INTERVAL_NANOS;
                    }
                } catch (MysqlException e) {
                    LOG.debug("keeping sessions open", e);
                    if (e.kind() == MysqlException.Kind.LOST) {
                        exitHandler.recheck();
                    }
                }
            }
            LockSupport.parkNanos(this, HOUSEKEEPING_INTERVAL_NANOS);
        }
        frequentChecks.close();
        slowChecks.close();
    }

    /** Judges the server's settings. If the agent cannot log in, the earlier findings stay. */
    private void checkDynamicSettings(ServerProcess server) throws MysqlException {
        frequentChecks.startRound(server);
        try {
            checkDynamicSettings(frequentChecks);
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.LOST) {
                throw e;
            }
            // The slow checks report a rejected login.
            LOG.debug("judging the server's settings", e);
            return;
        }
        ProblemCollector found = frequentChecks.findings();
        diskMonitor.problems().forEach(found::addProblem);
        if (monitor.server() == server) {
            frequentFindings = found;
        }
    }

    private void refreshServerState(ServerProcess server) throws MysqlException {
        long deadline = System.nanoTime() + SLOW_CHECK_TIMEOUT_NANOS;
        try {
            refreshMetadata(server, deadline);
            if (!isRebuilding()) {
                unmanagedChannels.probe(server, adopted, deadline);
            }
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.LOST) {
                throw e;
            }
            // Mostly commits wait, or a privilege is missing. The checks that follow report that, and must still run.
            LOG.debug("looking at binary logs and channels", e);
        }
    }

    /** Notes that, from now on, commits wait for as many acknowledgements as this agent has set. */
    final void onRequiredAcksSet() {
        driftDetector.reset();
        cloneResolver.cancelRestore();
    }

    /** Notes that the group's own input was stopped, or acknowledging was switched: an operator's channels must be kept going. */
    final void scheduleChannelRestart() {
        if (unmanagedChannels.requestRestart()) {
            LockSupport.unpark(housekeeper);
        }
    }

    final UnmanagedChannels unmanagedChannels() {
        return unmanagedChannels;
    }

    /** Checks the settings on a session of its own: these statements are slower than the ones that everything else waits for. */
    private void runSlowChecks(ServerProcess server) throws MysqlException {
        boolean mariadb = this instanceof MariadbEngine;
        slowChecks.startRound(server);
        try {
            slowChecks.runAdvisory(
                    "durability settings",
                    (session, deadline, found) -> found.problems().addAll(checkDurability(session, deadline)));
            slowChecks.runAdvisory(
                    "security settings",
                    (session, deadline, found) ->
                            found.problems().addAll(SecurityChecks.run(settings, mariadb, session, deadline)));
            slowChecks.runAdvisory(
                    "init_file",
                    (session, deadline, found) -> InitFileCheck.check(
                            session.run(InitFileCheck.SQL, deadline).get(0), found.problems()));
            slowChecks.runAdvisory(
                    "directories",
                    (session, deadline, found) -> ServerDirectories.watch(
                            session.run(ServerDirectories.SQL, deadline).get(0), diskMonitor));
            checkStaticSettings(slowChecks);
            ConfigSnapshot snapshot = checkAccountsAndTables(mariadb);
            if (monitor.server() == server) {
                loginProblem = null;
                slowFindings = slowChecks.findings();
                if (snapshot != null) {
                    // Each agent looks at its own time: what has just changed, replicas may not have been asked for
                    // yet.
                    config = previousConfig == null ? snapshot : snapshot.settledSince(previousConfig);
                    previousConfig = snapshot;
                }
            }
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.REFUSED || isTooManyConnections(e)) {
                throw e;
            }
            LOG.debug("checking the server's settings", e);
            if (monitor.server() == server) {
                loginProblem = MysqlException.ACCOUNT_ERRORS.contains(e.code())
                        ? loginRejected(e)
                        : queryFailed("settings", e);
            }
        } finally {
            // Each round also tests that the agent can still log in.
            slowChecks.disconnect();
        }
    }

    /** Returns the setup that the masters compare; null if the accounts could not be read completely. */
    private @Nullable ConfigSnapshot checkAccountsAndTables(boolean mariadb) throws MysqlException {
        AccountChecks accounts = new AccountChecks(settings, mariadb);
        TableChecks tables = new TableChecks(settings.dataDirectory(), mariadb);
        boolean complete = slowChecks.runAdvisory("accounts", (session, deadline, found) -> {
            accounts.read(session.run(accounts.sql(), deadline).get(0), session.serverVersion());
            found.problems().addAll(accounts.problems());
        });
        if (complete && accounts.canSeeAccounts()) {
            complete = slowChecks.runAdvisory("roles", (session, deadline, found) -> {
                int knownCount = accounts.problems().size();
                accounts.readRoles(session.run(accounts.rolesSql(), deadline));
                accounts.problems().stream().skip(knownCount).forEach(found::addProblem);
            });
        }
        // Without SELECT ON mysql.* the check of the accounts has reported that privilege.
        if (!complete || accounts.canSeeAccounts()) {
            slowChecks.runAdvisory(
                    "tables",
                    (session, deadline, found) -> tables.check(session.run(tables.sql(), deadline), found.problems()));
        }
        return complete ? tables.addTo(accounts.configSnapshot()) : null;
    }

    private Problem loginRejected(MysqlException e) {
        return Problem.warning(
                ProblemCode.AGENT_LOGIN_REJECTED,
                "The server rejects new logins of the agent (" + e.getMessage()
                        + "). After a restart the agent could not enable writes.",
                e.code() == MysqlException.ACCESS_DENIED
                        ? "Correct " + settings.credentialsFile() + " and restart the agent."
                        : "On the primary, run: ALTER USER "
                                + quote(settings.agent().user())
                                + "@'localhost' PASSWORD EXPIRE NEVER ACCOUNT UNLOCK");
    }

    /** The settings that can't be changed while the server runs. */
    private static final Set<String> STATIC_VARIABLES =
            Set.of("relay_log_recovery", "skip_replica_start", "init_rpl_role");

    /** Adds a problem where a setting isn't as it must be. */
    static void checkVariable(
            List<Problem> problems, QueryResult variables, String name, String expected, String consequence) {
        String actual = variables.variable(name);
        String setting = name.toLowerCase(Locale.ROOT);
        if (!actual.isEmpty() && !actual.equalsIgnoreCase(expected)) {
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    setting + " is " + actual + " (must be " + expected + "). " + consequence,
                    STATIC_VARIABLES.contains(setting)
                            ? ProblemCollector.configRemedy(setting + "=" + expected)
                            : "Update the configuration file and run: SET GLOBAL " + setting + "=" + expected));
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
    private Problem queryFailed(String subject, MysqlException e) {
        String message = "The agent cannot read the server's " + subject + " (" + e.getMessage() + ").";
        return PRIVILEGE_ERRORS.contains(e.code())
                ? Problem.warning(ProblemCode.MISSING_PRIVILEGES, message, "Run: " + grantSql())
                : Problem.warning(
                        ProblemCode.SERVER_QUERY_FAILED, message, "If this persists, check the server's error log.");
    }

    /** Runs the paths of an emergency once without effect: a class that loads during a failover costs milliseconds. */
    private void warmUp() {
        connectionReset.count();
    }

    /**
     * Tries a statement once in an emergency; a failure is left to the next escalation step.
     *
     * @param step the step's name in the log
     */
    final boolean attempt(String step, boolean useFirst, ServerProcess server, String sql, long deadline) {
        return attempt(step, useFirst, server, new ResumableQuery(sql), deadline);
    }

    /** The same for a query that the caller may attempt again. */
    final boolean attempt(String step, boolean useFirst, ServerProcess server, ResumableQuery query, long deadline) {
        return attemptWithRetries(step, useFirst, server, query, deadline, GracePeriod.NONE);
    }

    /**
     * Tries a statement in an emergency, repeatedly while patience is left: a slow server on a crowded machine gets there.
     *
     * @param deadline the attempt lasts at least until then, whatever patience is left
     */
    final boolean attemptWithRetries(
            String step,
            boolean useFirst,
            ServerProcess server,
            ResumableQuery query,
            long deadline,
            GracePeriod gracePeriod) {
        long start = System.nanoTime();
        MysqlException error = runFenceQuery(useFirst, server, query, deadline);
        while (error != null && gracePeriod.remainingNanos() > 0 && server.pollExit() == null) {
            if (error.kind() != MysqlException.Kind.NO_ANSWER) {
                LockSupport.parkNanos(RETRY_DELAY_NANOS);
            }
            error = runFenceQuery(
                    useFirst,
                    server,
                    query,
                    System.nanoTime() + Math.min(GRACE_POLL_NANOS, gracePeriod.remainingNanos()));
        }
        long micros = (System.nanoTime() - start) / 1_000;
        if (error == null) {
            LOG.info("{}: done in {} us", step, micros);
        } else {
            LOG.warn("{}: {} after {} us", step, error.getMessage(), micros);
        }
        return error == null;
    }

    private @Nullable MysqlException runFenceQuery(
            boolean useFirst, ServerProcess server, ResumableQuery query, long deadline) {
        ReconnectingMysqlConnection connection = useFirst ? firstFenceConnection : secondFenceConnection;
        try {
            if (connection.isInUse()) {
                // By this agent's own work, which is no disobedience of the server's.
                try (ReconnectingMysqlConnection tempConnection = new ReconnectingMysqlConnection(settings)) {
                    tempConnection.run(server, query, deadline);
                    return null;
                }
            }
            try {
                connection.run(server, query, deadline);
            } catch (MysqlException e) {
                if (e.kind() != MysqlException.Kind.LOST || server.pollExit() != null) {
                    throw e;
                }
                connection.run(server, query, deadline);
            }
            return null;
        } catch (MysqlException e) {
            return e;
        }
    }

    /**
     * Checks the lease one last time before writes open, after ending any outstanding fence statement. Such a statement may still wait
     * in the server for unacknowledged commits. Opening releases those, and the statement would then close the server again.
     */
    final void requireLease(PromoteRequest request, BooleanSupplier leaseValid, long deadline) throws EngineException {
        String operation = "ending an earlier fence's statement";
        for (ReconnectingMysqlConnection connection : List.of(firstFenceConnection, secondFenceConnection)) {
            if (connection.isPending()) {
                run(operation, "KILL QUERY " + connection.connectionId(), deadline);
                try {
                    connection.drainPending(server(), deadline);
                } catch (MysqlException e) {
                    throw failure(operation, e);
                }
            }
        }
        // After that: a fence that began meanwhile has taken the permission away.
        if (!leaseValid.getAsBoolean()) {
            throw new EngineException(
                    "writes stay closed: the permission of epoch " + request.epoch() + " has run out");
        }
    }

    final @Nullable List<QueryResult> queryOrNull(String step, ServerProcess server, String sql, long deadline) {
        try {
            return secondFenceConnection.run(server, sql, deadline);
        } catch (MysqlException e) {
            LOG.warn("{}: {}", step, e.getMessage());
            return null;
        }
    }

    /**
     * Cuts clients' sessions on a server that makes no progress with what it must apply before it opens or follows another source. This
     * avoids offline_mode, which also cuts the server's new replicas and spares a backup's account.
     */
    final void disconnectReaders(long deadline) throws EngineException {
        // Not on the command session, which may be waiting for one of these clients.
        String step = "cutting clients, of whom one may hold up replication";
        try {
            LOG.warn("{}: {} sessions", step, writeResolver.disconnectAll(secondFenceConnection, server(), deadline));
        } catch (MysqlException e) {
            LOG.warn("{}: {}", step, e.getMessage());
        }
    }

    /**
     * As {@link #tryRun}, for statements that stop a replication thread. They wait for an applier that a reader's lock blocks, so the
     * clients are disconnected if no response has arrived after a second.
     */
    final List<QueryResult> tryRunEvictingReaders(ResumableQuery query, long deadline)
            throws EngineException, MysqlException {
        try {
            return tryRun(query, Math.min(deadline, System.nanoTime() + ApplierStallDetector.STALL_TIMEOUT_NANOS));
        } catch (MysqlException e) {
            if (e.kind() != MysqlException.Kind.NO_ANSWER || System.nanoTime() - deadline >= 0) {
                throw e;
            }
        }
        disconnectReaders(deadline);
        return tryRun(query, deadline);
    }

    /** As {@link #tryRunEvictingReaders}; the message of a failure begins with {@code operation}. */
    final void runEvictingReaders(String operation, String sql, long deadline) throws EngineException {
        try {
            tryRunEvictingReaders(new ResumableQuery(sql), deadline);
        } catch (MysqlException e) {
            throw failure(operation, e);
        }
    }

    /** Waits for a statement that an earlier command left running. A reader may block it, and with it every later command. */
    final void awaitPendingStatement(String operation, long deadline) throws EngineException {
        if (commandConnection.isPending()) {
            runEvictingReaders(operation, "DO 0", deadline);
        }
    }

    @Override
    public final int disconnectClients(Duration timeout) throws EngineException {
        try {
            return writeResolver.disconnectApplications(
                    commandConnection, server(), System.nanoTime() + timeout.toNanos());
        } catch (MysqlException e) {
            throw failure("disconnecting the clients of a former primary", e);
        }
    }

    @Override
    public final void kill() throws EngineException {
        kill(server(), "a drill");
    }

    /** Kills the server process that commands go to. */
    final ServerProcess server() throws EngineException {
        return monitor.requireAlive();
    }

    /** The process that a fence is for; null where it has ended. */
    final @Nullable ServerProcess fenceTarget() throws EngineException {
        ServerProcess current = monitor.requireKnown("fencing");
        if (current.pollExit() != null) {
            return null;
        }
        long deadline = System.nanoTime() + FENCE_LOGIN_TIMEOUT_NANOS;
        for (ReconnectingMysqlConnection connection : List.of(firstFenceConnection, secondFenceConnection)) {
            // Mostly they are open. Where this process has only just started, its own login mustn't pass for a server
            // that doesn't obey.
            try {
                connection.open(current, deadline);
            } catch (MysqlException e) {
                LOG.debug("opening a session for a fence", e);
            }
        }
        return current;
    }

    /**
     * Kills a server that may be taking writes, as a fence's last step. A server that was last seen closed, such as a starting one, is
     * spared. Slowness is no reason to kill it, and its fence is requested again.
     */
    final void killUnlessFenced(ServerProcess target, String reason) throws EngineException {
        monitor.writability().throwIfFenced(reason);
        kill(target, reason);
    }

    final void kill(ServerProcess target, String reason) throws EngineException {
        exitHandler.kill(target, reason);
    }

    final int resetConnections() {
        return connectionReset.reset();
    }

    /** Ends the connections that the server has opened to that port elsewhere; -1 where the agent can't. */
    final int resetOutgoing(int port, ServerProcess server) {
        int count = connectionReset.resetOutgoing(port, server);
        if (count > 0) {
            LOG.info("changing the server: {} of its connections to port {} are reset", count, port);
        }
        return count;
    }

    final boolean canResetConnections() {
        return connectionReset.unavailable() == null;
    }

    /** Runs statements of a command; failure is a sentence that begins with {@code operation}. */
    final List<QueryResult> run(String operation, String sql, long deadline) throws EngineException {
        ServerProcess server = server();
        try {
            return commandConnection.run(server, sql, deadline);
        } catch (MysqlException e) {
            throw failure(operation, e);
        }
    }

    /**
     * As {@link #run}, for a statement during which the server is known to answer nobody for up to a second: that doesn't
     * count as hung.
     */
    final void runExpectingStall(String operation, String sql, long deadline) throws EngineException {
        stallingCommands.incrementAndGet();
        try {
            run(operation, sql, deadline);
        } finally {
            stallingCommands.decrementAndGet();
        }
    }

    /** Throws where commits don't wait for so many acknowledgements. */
    final void verifyRequiredAcks(String operation, int expectedAcks, long deadline) throws EngineException {
        int actualAcks = queryReplication(operation, deadline).semiSync().requiredAcks();
        if (actualAcks != expectedAcks) {
            throw new EngineException(operation + ": commits wait for " + actualAcks + " (must be " + expectedAcks
                    + " still): somebody else has changed it");
        }
    }

    /** As {@link #run}, with the server's own error left to the caller. */
    final List<QueryResult> tryRun(String sql, long deadline) throws EngineException, MysqlException {
        return commandConnection.run(server(), sql, deadline);
    }

    /** The same for a query whose response the caller awaits in several intervals. */
    final List<QueryResult> tryRun(ResumableQuery query, long deadline) throws EngineException, MysqlException {
        return commandConnection.run(server(), query, deadline);
    }

    /** As {@link #tryRun}, on a session that may be held up for a minute: other commands don't wait for it. */
    final List<QueryResult> tryRunSlow(String sql, long deadline) throws EngineException, MysqlException {
        return slowConnection.run(server(), sql, deadline);
    }

    final EngineException failure(String operation, MysqlException e) {
        if (e.kind() == MysqlException.Kind.LOST) {
            exitHandler.recheck();
        }
        String remedy = e.code() == MISSING_PRIVILEGE ? "; the agent's account needs: " + grantSql() : "";
        return new EngineException(operation + ": " + e.getMessage() + remedy, e);
    }

    /** The statements of a whole probe, which a command can append to its own; {@link #updateReplication} and {@link #toObservation} read their results. */
    final String fullProbeSql() {
        return probeSql() + ";" + replicationSql();
    }

    /** Probes replication anew for a command. */
    final ReplicaStatus queryReplication(String operation, long deadline) throws EngineException {
        return updateReplication(run(operation, fullProbeSql(), deadline), 0);
    }

    /**
     * The replication state in the results of {@link #fullProbeSql}.
     *
     * @param offset the index of the first of those results
     */
    final ReplicaStatus updateReplication(List<QueryResult> results, int offset) {
        ReplicaStatus status = parseReplication(
                results.subList(offset + 1, results.size()),
                parseProbe(results.get(offset)).applied());
        lastStatus = status;
        return status;
    }

    /**
     * The observation that a command got from {@link #fullProbeSql}. A command can't judge the server's condition, so that comes from the
     * newest probe. Null if that probe was of another process, or found the server not running.
     */
    final @Nullable Observation toObservation(ServerProcess server, List<QueryResult> results, int offset) {
        Observation previous = monitor.lastRunning(server.instance());
        if (previous == null) {
            return null;
        }
        return withRebuildProblem(observation(
                        previous.state(),
                        previous.detail(),
                        previous.instance(),
                        parseProbe(results.get(offset)),
                        updateReplication(results, offset),
                        previous.lagMillis(),
                        previous.sourceLastSeenMillis(),
                        previous.waitingMillis(),
                        previous.problems(),
                        previous.eligibility())
                .withFullResponse(true));
    }

    /** True if the newest probe showed everything up to the position as applied. That stays true for the same process. */
    final boolean hasApplied(String target) {
        Observation observation = monitor.last();
        ServerProcess server = monitor.server();
        PositionKind kind = capabilities().positionKind();
        return observation != null
                && server != null
                && observation.instance().equals(server.instance())
                && kind.parse(observation.applied()).covers(kind.parse(target));
    }

    /**
     * True if enough replicas are attached already, such as the replica that goes ahead in a planned switch. The first write then waits
     * for no other replica, so {@link #NEW_BINARY_LOG} isn't needed.
     */
    static boolean hasEnoughSyncReplicas(@Nullable ReplicaStatus status, PromoteRequest request) {
        return status != null
                && request.requiredAcks() > 0
                && status.semiSync().syncReplicas() >= request.requiredAcks();
    }

    /** True if the server still receives, as it does from the drained primary in a planned switch. */
    static boolean isReceiving(@Nullable ReplicaStatus status) {
        return status != null && status.receiver() != ReplicaStatus.ReceiverState.STOPPED;
    }

    /** The newest replication state; null before the first probe. */
    final @Nullable ReplicaStatus lastReplication() {
        return lastStatus;
    }

    /** True if the newest probe found a source on the group's own channel. */
    final boolean hasSource() {
        ReplicaStatus status = lastStatus;
        return status != null && status.source() != null;
    }

    /** How long ago the source was heard, in ms; -1 where it never was. */
    final long sourceLastSeenMillis() {
        return lagEstimator.lastSeenMillis(System.nanoTime());
    }

    final List<QueryResult> runStatusQuery(ServerProcess server, String sql, long deadline) throws MysqlException {
        return statusConnection.run(server, sql, deadline);
    }

    /** Runs statements on a session that only the thread that judges settings waits for. */
    final List<QueryResult> runCheckQuery(ServerProcess server, String sql, long deadline) throws MysqlException {
        return checkConnection.run(server, sql, deadline);
    }

    final MysqlSettings settings() {
        return settings;
    }

    static String quote(String text) {
        return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'";
    }

    @Override
    public final void close() {
        closed = true;
        onClose();
        cloneResolver.close();
        exitHandler.close();
        LockSupport.unpark(housekeeper);
        canary.close();
        diskMonitor.close();
        for (ReconnectingMysqlConnection connection : List.of(
                statusConnection,
                commandConnection,
                slowConnection,
                checkConnection,
                firstFenceConnection,
                secondFenceConnection)) {
            connection.close();
        }
        unmanagedChannels.close();
        serverProbe.disconnect();
        connectionReset.close();
        try {
            housekeeper.join(2_000);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
