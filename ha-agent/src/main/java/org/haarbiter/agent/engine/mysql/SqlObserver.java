package org.haarbiter.agent.engine.mysql;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.HostUsage;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.disk.SecondaryDiskMonitor;
import org.haarbiter.agent.engine.mysql.checks.ConfigChecker;
import org.haarbiter.agent.engine.mysql.checks.DatabaseScanner;
import org.haarbiter.agent.engine.mysql.checks.ProblemCollector;
import org.haarbiter.agent.engine.mysql.checks.SourceChecker;
import org.haarbiter.agent.engine.mysql.client.CommandRunner;
import org.haarbiter.agent.engine.mysql.client.ConnectionReserve;
import org.haarbiter.agent.engine.mysql.client.LocalServer;
import org.haarbiter.agent.engine.mysql.client.MysqlConnection;
import org.haarbiter.agent.engine.mysql.client.MysqlException;
import org.haarbiter.agent.engine.mysql.client.MysqlSettings;
import org.haarbiter.agent.engine.mysql.client.Query;
import org.haarbiter.agent.engine.mysql.client.ReconnectingMysqlConnection;
import org.haarbiter.agent.engine.mysql.client.SelectedRow;
import org.haarbiter.agent.engine.mysql.rebuild.RebuildCoordinator;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogFlusher;
import org.haarbiter.agent.engine.mysql.relaylog.RelayLogSettings;
import org.haarbiter.agent.engine.mysql.replication.ApplierErrorTracker;
import org.haarbiter.agent.engine.mysql.replication.ExternalChannel;
import org.haarbiter.agent.engine.mysql.replication.LagEstimator;
import org.haarbiter.agent.engine.mysql.replication.ProbeResult;
import org.haarbiter.agent.engine.mysql.replication.ReplicaConnectionReader;
import org.haarbiter.agent.engine.mysql.replication.ReplicaStatus;
import org.haarbiter.agent.engine.mysql.replication.SourceErrorTracker;
import org.haarbiter.agent.engine.mysql.replication.UnmanagedChannels;
import org.haarbiter.agent.engine.mysql.workarounds.CommitDeadlockDetector;
import org.haarbiter.agent.engine.mysql.workarounds.StallResolver;
import org.haarbiter.agent.engine.probe.RejectedConnections;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.report.ReplicaConnections;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.time.Deadline;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Builds the observations of a running server from its replication status and the results of the checks. The probe
 * thread calls {@link #reset} and {@link #observeRunning}; any thread may call the other methods.
 */
public final class SqlObserver implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(SqlObserver.class);

    private static final int UNKNOWN_VARIABLE = 1193;

    /** A constant, so that the JVM does not link it during a failover. */
    private static final BiFunction<SelectedRow, ReplicationRows, FullProbe> TO_FULL_PROBE = FullProbe::new;

    private static final Problem LOG_CLOSED = Problem.critical(
            ProblemCode.UNSAFE_SERVER_SETTING,
            "The server has turned its binary log off after an error, so no replica can replicate from it.",
            "Fix the cause in its error log, and restart it.");

    private final LocalServer local;
    private final ServerMonitor<ServerProcess> monitor;
    private final Supplier<StatusReader> reader;
    private final CommandRunner commands;
    private final RebuildCoordinator rebuilds;
    private final StallResolver stallResolver;
    private final ConfigChecker configChecker;
    private final SourceChecker sourceChecker;
    private final UnmanagedChannels unmanagedChannels;
    private final ExternalChannel externalChannel;
    private final RelayLogFlusher relayLog;
    private final DiskCanary canary;
    private final SecondaryDiskMonitor diskMonitor;
    private final ReconnectingMysqlConnection statusConnection;
    private final ReplicaConnectionReader replicaReader;
    private final LagEstimator lagEstimator = new LagEstimator();
    private final DatabaseScanner databases;

    /** The newest replication state, which commands use too; null until this process has reported one. */
    private volatile @Nullable ReplicaStatus lastStatus;

    private volatile boolean acksRequested;

    // Confined to the probe thread.
    private String attachedInstance = "";
    private boolean wasWritable;
    private boolean logClosed;
    private boolean deadlocked;
    private final CommitDeadlockDetector deadlockDetector;
    private final ConnectionReserve reserve;
    private final SourceErrorTracker sourceErrors = new SourceErrorTracker();
    private final RejectedConnections rejectedConnections = new RejectedConnections("max_connections");
    private final ApplierErrorTracker applierErrors = new ApplierErrorTracker();

    /** Starts the disk canary. The observer closes the disk monitor. */
    SqlObserver(
            LocalServer local,
            Supplier<StatusReader> reader,
            CommandRunner commands,
            RebuildCoordinator rebuilds,
            StallResolver stallResolver,
            ConfigChecker configChecker,
            SourceChecker sourceChecker,
            UnmanagedChannels unmanagedChannels,
            ExternalChannel externalChannel,
            RelayLogFlusher relayLog,
            SecondaryDiskMonitor diskMonitor) {
        MysqlSettings settings = local.settings();
        this.local = local;
        this.monitor = local.monitor();
        this.reader = reader;
        this.commands = commands;
        this.rebuilds = rebuilds;
        this.stallResolver = stallResolver;
        this.configChecker = configChecker;
        this.sourceChecker = sourceChecker;
        this.unmanagedChannels = unmanagedChannels;
        this.externalChannel = externalChannel;
        this.relayLog = relayLog;
        this.diskMonitor = diskMonitor;
        this.statusConnection = new ReconnectingMysqlConnection(settings);
        this.replicaReader = new ReplicaConnectionReader(local.dialect());
        this.deadlockDetector = new CommitDeadlockDetector(local);
        this.reserve = new ConnectionReserve(settings.replicationAccount().namePrefix());
        this.databases = new DatabaseScanner(settings.dataDirectory());
        this.canary =
                new DiskCanary(settings.dataDirectory(), settings.timeouts().diskTimeoutMillis(), local::isAdopted);
        canary.start();
    }

    /**
     * Records whether the server is told to send acks. While it is, only the setting is observed, because a receiver
     * also shows no acks while it connects. Otherwise both are observed, so that acks never count as off too early.
     */
    void onAcksRequested(boolean sendsAcks) {
        acksRequested = sendsAcks;
    }

    boolean areAcksRequested() {
        return acksRequested;
    }

    /** See {@link CommitDeadlockDetector#expectAcks}. */
    void beforePromotion(int requiredAcks) {
        deadlockDetector.expectAcks(requiredAcks);
    }

    /** See {@link org.haarbiter.agent.engine.Engine#measureUsage}. The connections are those of the last probe. */
    List<ResourceUsage> measureUsage() throws EngineException {
        List<ResourceUsage> usage = new ArrayList<>();
        HostUsage.addDisk(usage, local.settings().dataDirectory());
        HostUsage.addMemory(usage);
        ReplicaStatus status = lastStatus;
        if (status != null) {
            HostUsage.addConnections(
                    usage, status.connections().open(), status.connections().limit());
        }
        return usage;
    }

    /** Discards what is known about the previous server process. */
    void reset() {
        lastStatus = null;
        wasWritable = false;
        logClosed = false;
        deadlocked = false;
        deadlockDetector.expectAcks(0);
        deadlockDetector.reset();
        stallResolver.onRequiredAcksSet();
        rejectedConnections.reset();
        reserve.reset();
        configChecker.reset();
        sourceChecker.reset();
        reader.get().onNewProcess();
    }

    /**
     * Queries the replication status of a server that has responded to the probe, and applies the workarounds for
     * stalls.
     *
     * @param probeSession the probe's own session, which is idle meanwhile
     */
    Observation observeRunning(ProbeResult probe, MysqlConnection probeSession, Deadline deadline) {
        ServerProcess server = Objects.requireNonNull(monitor.server());
        List<Problem> problems = new ArrayList<>();
        String agentRejection = null;
        boolean statusFresh = false;
        // A status from before the request may show a setting that only limits the acks to this connection.
        boolean requestedBefore = acksRequested;
        lagEstimator.setWritable(probe.writable());
        ReplicaStatus status;
        try {
            statusConnection.drainPending(server, deadline);
            deadlockDetector.reset();
            if (!attachedInstance.equals(server.instance())) {
                reader.get().onAttach(statusConnection, server, deadline);
                attachedInstance = server.instance();
            }
            stallResolver.restoreSemiSync(statusConnection, server, deadline);
            ReplicationRows rows = statusConnection.run(server, reader.get().replicationQuery(), deadline);
            relayLog.onSettings(server.instance(), RelayLogSettings.of(rows.settings()));
            status = reader.get().onReplication(rows, probe.applied());
            status = sourceErrors.adjust(status);
            lastStatus = status;
            statusFresh = true;
            relayLog.setReceiving(status.receiver() == ReplicaStatus.ReceiverState.RUNNING);
            deadlockDetector.onStatus(probe);
            lagEstimator.update(status, probe.applied(), System.nanoTime());
            if (probe.writable()) {
                stallResolver.guardCommits(statusConnection, server, status, lagEstimator.waitingMillis(), deadline);
            }
            updateReserve(server, probe, status, deadline);
            verifyLog(server, probe.writable(), deadline);
            replicaReader.refresh(statusConnection, server, status.semiSync().syncReplicas(), deadline);
            if (!databases.isLocated(server.instance())) {
                databases.locate(
                        server.instance(), Path.of(statusConnection.run(server, SqlQueries.DATA_DIRECTORY, deadline)));
            }
            if (probe.writable()) {
                stallResolver.onWritable(
                        statusConnection,
                        server,
                        probe.applied(),
                        status,
                        lagEstimator.waitingMillis(),
                        problems,
                        deadline);
            } else {
                stallResolver.onReadOnly();
            }
        } catch (MysqlException e) {
            if (e.kind() == MysqlException.Kind.CONNECTION_LOST) {
                local.exitHandler().recheck();
            }
            if (e.code() == UNKNOWN_VARIABLE) {
                // A plugin was uninstalled.
                attachedInstance = "";
            }
            status = lastStatus;
            // At its connection limit, the server may have accepted the probe on the one connection reserved for
            // administrators.
            if (e.isTooManyConnections()) {
                agentRejection = e.connectionLimitMessage();
                reserveForAgent(probeSession, e, deadline);
            } else {
                problems.add(configChecker.queryFailed("replication status", e));
            }
        }
        MysqlException rejection = replicaReader.lastError();
        if (rejection != null) {
            problems.add(configChecker.queryFailed("replica connections", rejection));
        }
        ProblemCollector.addIfAny(problems, configChecker.loginProblem());
        ProblemCollector.addIfAny(problems, reserve.problem());
        ProblemCollector.addIfAny(
                problems, canary.unavailable() == null && hasSource() ? relayLog.problem() : canary.unavailable());
        ProblemCollector.addIfAny(problems, canary.rootProblem());
        ProblemCollector.addIfAny(problems, local.connectionReset().unavailable());
        ProblemCollector.addIfAny(problems, server.killProblem());
        Problem backupProblem = reader.get().backupProblem();
        ProblemCollector.addIfAny(problems, backupProblem);
        problems.addAll(unmanagedChannels.problems());
        ProblemCollector.addIfAny(problems, externalChannel.problem());
        if (probe.writable() && !hasSource()) {
            unmanagedChannels.current().forEach(channel -> problems.add(UnmanagedChannels.leftBehindProblem(channel)));
        }
        if (status != null
                && status.receiverErrno() != 0
                && !ReplicaStatus.PLACEHOLDER_SOURCE.equals(status.source())) {
            // Strip the attempt counter, which would change the message every second.
            problems.add(Problem.warning(
                    ProblemCode.REPLICATION_ERROR,
                    "The receiver thread for " + status.source() + " reports error " + status.receiverErrno() + " ("
                            + status.receiverError().replaceFirst("[. ]*This was attempt \\d+/\\d+.*", "") + ").",
                    "Check that the source is running, is reachable and accepts the replication account."));
        }
        if (lagEstimator.isReceivingLargeTransaction()) {
            problems.add(Problem.info(
                    ProblemCode.RECEIVING_LARGE_TRANSACTION, "The replica is receiving a large transaction.", ""));
        }
        ProblemCollector frequentResults = configChecker.frequentResults();
        ProblemCollector slowResults = configChecker.slowResults();
        if (status != null) {
            problems.addAll(sourceChecker.driftFrom(status.source()));
        }
        problems.addAll(frequentResults.problems());
        problems.addAll(slowResults.problems());
        List<Problem> blockers = new ArrayList<>(frequentResults.blockers());
        blockers.addAll(slowResults.blockers());
        if (logClosed) {
            blockers.add(LOG_CLOSED);
        }
        ProblemCollector.addIfAny(
                blockers, applierErrors.update(status, local.dialect().startApplierSql(), System.nanoTime()));
        ServerState state = ServerState.RUNNING;
        String detail = "";
        DiskCanary.DiskFailure failure = canary.failure() == null ? diskMonitor.failure() : canary.failure();
        if (failure != null) {
            state = failure.state(probe.writable());
            detail = failure.detail();
        } else if (agentRejection != null) {
            state = ServerState.INACCESSIBLE;
            detail = agentRejection;
        }
        long nowNanos = System.nanoTime();
        deadlocked = local.isAdopted()
                && deadlockDetector.isDeadlocked(
                        probe,
                        statusConnection.isPending() && failure == null,
                        status == null ? 0 : status.semiSync().requiredAcks(),
                        replicaReader.ports(),
                        nowNanos);
        boolean hasSource = status != null && status.source() != null;
        databases.update(server.instance(), !hasSource && !local.isAdopted(), nowNanos);
        Observation observation = observation(
                        state,
                        detail,
                        server.instance(),
                        probe,
                        status,
                        requestedBefore && acksRequested,
                        hasSource ? lagEstimator.lagMillis(nowNanos) : -1,
                        hasSource ? lagEstimator.lastSeenMillis(nowNanos) : -1,
                        status == null || status.semiSync().syncReplicas() < 0 ? -1 : waitingMillis(probe, status),
                        problems,
                        new CheckResults(
                                blockers,
                                Collections.emptySortedMap(),
                                configChecker.config(),
                                frequentResults.rejectsReads(),
                                frequentResults.isDelayed(),
                                false,
                                backupProblem != null,
                                false,
                                false,
                                lagEstimator.isReceivingLargeTransaction(),
                                ErrantInspection.NONE))
                .withFullResponse(statusFresh);
        if (failure != null) {
            observation = observation.withCause(StateCause.DISK);
        }
        String limitMessage = agentRejection != null || status == null ? null : checkConnectionLimit(status);
        if (limitMessage != null) {
            observation = observation.atConnectionLimit(limitMessage);
        }
        return frequentResults.isLastResort() || slowResults.isLastResort()
                ? observation.withPriority(Observation.LAST_PRIORITY)
                : observation;
    }

    /**
     * True if the last response to a probe completed the evidence of {@link CommitDeadlockDetector}. Probe thread only.
     */
    public boolean isDeadlocked() {
        return deadlocked;
    }

    /** See {@link ReplicaConnectionReader#ports}. Probe thread only. */
    @Nullable
    Set<Integer> syncReplicaPorts() {
        return replicaReader.ports();
    }

    /** On a fenced server a waiting commit counts from the first probe, because a seal would kill the server. */
    private long waitingMillis(ProbeResult probe, ReplicaStatus status) {
        return Math.max(
                lagEstimator.waitingMillis(),
                !probe.writable() && status.semiSync().waitingCommits() > 0 ? 1 : 0);
    }

    private void verifyLog(ServerProcess server, boolean writable, Deadline deadline) throws MysqlException {
        String sql = reader.get().verifyLogSql();
        try {
            if (sql != null && !logClosed) {
                statusConnection.run(server, sql, deadline);
            }
        } catch (MysqlException e) {
            if (e.code() != MysqlException.NO_BINARY_LOGGING) {
                throw e;
            }
            logClosed = statusConnection.run(server, SqlQueries.LOG_BIN, deadline);
        }
        if (logClosed && (writable || wasWritable) && local.isAdopted()) {
            rebuilds.onLogClosed();
        }
        wasWritable = writable;
    }

    private Observation observation(
            ServerState state,
            String detail,
            String instance,
            ProbeResult probe,
            @Nullable ReplicaStatus status,
            boolean acksExpected,
            long lagMillis,
            long lastSeenMillis,
            long waitingMillis,
            List<Problem> problems,
            CheckResults checks) {
        return new Observation(
                new ServerStatus(
                        state,
                        detail,
                        instance,
                        reader.get().writerId(instance, probe),
                        probe.version(),
                        probe.writable()),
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
                        status == null ? -1 : status.semiSync().requiredAcks(),
                        waitingMillis,
                        probe.waitingCommits(),
                        reader.get().cancelledCommits().recorded(),
                        reader.get().unackedUpTo(),
                        status == null ? ReplicaConnections.UNKNOWN : replicaReader.last()),
                status != null && (acksExpected ? status.semiSync().replicaEnabled() : status.maySendAcks()),
                problems,
                new ObservedData(
                        DataValidity.VALID,
                        probe.applied().isEmpty()
                                && (status == null || status.received().isEmpty()),
                        probe.purged(),
                        reader.get().lostMillis(),
                        PriorPosition.NONE,
                        databases.contents()),
                Observation.DEFAULT_PRIORITY,
                null,
                SourceErrorTracker.withPurgeBlocker(checks, status),
                state == ServerState.RUNNING,
                relayLog.generation(),
                0,
                status == null ? ReplicationThreads.NONE : status.stoppedThreads(),
                false);
    }

    private @Nullable String checkConnectionLimit(ReplicaStatus status) {
        rejectedConnections.update(status.connections().rejected());
        return rejectedConnections.message(
                status.connections().open(),
                reserve.clientLimit(status.connections().limit()));
    }

    private void updateReserve(ServerProcess server, ProbeResult probe, ReplicaStatus status, Deadline deadline)
            throws MysqlException {
        // A released server may still have a reserve.
        boolean commitsBlocked = local.isAdopted()
                && probe.writable()
                && status.semiSync().requiredAcks() > 0
                && (lagEstimator.waitingMillis() > 0
                        || status.semiSync().syncReplicas() < status.semiSync().requiredAcks());
        reserve.update(
                sql -> statusConnection.run(server, sql, deadline),
                commitsBlocked,
                status.connections().open(),
                status.connections().limit());
    }

    private void reserveForAgent(MysqlConnection probeSession, MysqlException rejection, Deadline deadline) {
        try {
            if (local.isAdopted() && rejection.code() == MysqlException.TOO_MANY_CONNECTIONS) {
                reserve.onAgentRejected(sql -> probeSession.run(sql, deadline));
            }
        } catch (MysqlException e) {
            LOG.warn("cannot reserve connections for the agent: {}", e.getMessage());
        }
    }

    /**
     * Both status queries, which a command can append to its own statements. Pass the result to
     * {@link #updateReplication} or {@link #toObservation}.
     */
    public Query<FullProbe> fullProbe() {
        return reader.get().probeQuery().and(reader.get().replicationQuery(), TO_FULL_PROBE);
    }

    /** Queries the current replication status for a command. */
    public ReplicaStatus queryReplication(String operation, Deadline deadline) throws EngineException {
        return updateReplication(commands.run(operation, fullProbe(), deadline));
    }

    /** Throws unless commits wait for the expected number of acks. */
    public void verifyRequiredAcks(String operation, int expectedAcks, Deadline deadline) throws EngineException {
        int actualAcks = queryReplication(operation, deadline).semiSync().requiredAcks();
        if (actualAcks != expectedAcks) {
            throw new EngineException(operation + ": commits wait for " + actualAcks + " acks (expected " + expectedAcks
                    + "): the setting was changed externally");
        }
    }

    /** Records and returns the replication state that a command has just read. */
    public ReplicaStatus updateReplication(FullProbe result) {
        ReplicaStatus status = reader.get()
                .onReplication(
                        result.replication(),
                        reader.get().onProbe(result.probe()).applied());
        lastStatus = status;
        return status;
    }

    /**
     * Builds an observation from a command's {@link #fullProbe}. A command cannot determine the server's
     * health, so that comes from the latest probe. Null if that probe was of another process, or found the server not
     * running.
     */
    public @Nullable Observation toObservation(ServerProcess server, FullProbe result) {
        Observation previous = monitor.lastRunning(server.instance());
        if (previous == null || !relayLog.isAttachedTo(server.instance())) {
            return null;
        }
        return rebuilds.withRebuildProblem(observation(
                        previous.state(),
                        previous.detail(),
                        previous.instance(),
                        reader.get().onProbe(result.probe()),
                        updateReplication(result),
                        acksRequested,
                        previous.lagMillis(),
                        previous.sourceLastSeenMillis(),
                        previous.waitingMillis(),
                        previous.problems(),
                        previous.checks())
                .withFullResponse(true));
    }

    /**
     * True if the newest probe showed everything up to the position as applied. That stays true for the same process.
     */
    public boolean hasApplied(String target) {
        Observation observation = monitor.last();
        ServerProcess server = monitor.server();
        ReplicationProtocol kind = local.dialect().capabilities().protocol();
        return observation != null
                && server != null
                && observation.instance().equals(server.instance())
                && kind.parse(observation.applied()).covers(kind.parse(target));
    }

    /**
     * False only if the newest probe shows that the server lacks part of the position. The position of a writable
     * server shows nothing: it is read before the rest of the probe, which can name later commits.
     */
    public boolean mayHaveApplied(String target) {
        return isWritable() || hasApplied(target);
    }

    /** True if the newest probe found the server writable. */
    public boolean isWritable() {
        Observation observation = monitor.last();
        return observation != null && observation.writable();
    }

    /** The newest replication state; null before the first probe. */
    public @Nullable ReplicaStatus lastReplication() {
        return lastStatus;
    }

    /** True if the newest probe found a source on the group's own channel. */
    public boolean hasSource() {
        ReplicaStatus status = lastStatus;
        return status != null && status.source() != null;
    }

    /** The time since the last contact with the source, in ms; -1 if there was none. */
    public long sourceLastSeenMillis() {
        return lagEstimator.lastSeenMillis(System.nanoTime());
    }

    @Override
    public void close() {
        canary.close();
        diskMonitor.close();
        statusConnection.close();
    }
}
