package org.haarbiter.agent.engine.redis;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.probe.RejectedConnections;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.DataContents;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.ErrantInspection;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.StateCause;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.exceptions.JedisDataException;

/** Probes a Redis server and interprets the response. One thread probes; any thread may read the results. */
final class RedisProbe extends RedisServerProbe {
    static final String CLUSTER_REJECTION =
            "The server is a Redis Cluster node (cluster-enabled yes). Redis Cluster elects its own primaries and rejects REPLICAOF.";

    private static final int LINK_DOWN_SECONDS = 5;

    static final List<String[]> PROBE_COMMANDS = List.<String[]>of(ServerInfo.COMMAND, LiveSettings.COMMAND);

    private final RedisSettings settings;
    private final RedisHousekeeper housekeeper;
    private final PersistenceLossEstimator lossEstimator;
    private final SourceNames sourceNames;
    private final RejectedConnections rejectedConnections = new RejectedConnections("maxclients");
    private volatile @Nullable ServerInfo latestInfo;

    /** The failed replicated commands of the attached process. */
    private volatile ReplicationErrorCounter replicationErrors = new ReplicationErrorCounter();

    private volatile ReplicationBufferCheck bufferCheck = new ReplicationBufferCheck();

    private volatile boolean replicaMayBePaused;

    private volatile @Nullable LiveSettings lastSettings;

    /** True if the last {@link RedisEngine#follow} requested acks. The server always sends them regardless. */
    private volatile boolean sendsAcks = true;

    /** How often a primary pings its replicas when it isn't drained. */
    private volatile int pingSeconds = 1;

    RedisProbe(
            RedisSettings settings,
            RedisConnections connections,
            ExitHandler exitHandler,
            RedisHousekeeper housekeeper,
            PersistenceLossEstimator lossEstimator) {
        super(settings, connections, exitHandler, PROBE_COMMANDS);
        this.settings = settings;
        this.housekeeper = housekeeper;
        this.lossEstimator = lossEstimator;
        this.sourceNames = new SourceNames(settings.stateDirectory());
    }

    SourceNames sourceNames() {
        return sourceNames;
    }

    /**
     * True if the latest probe found a replica with a blocked command, which may be a replicated command blocked by a
     * pause.
     */
    boolean replicaMayBePaused() {
        return replicaMayBePaused;
    }

    /** Records that a full resync has replaced the server's data. */
    void onFullResync() {
        replicationErrors.onFullResync();
    }

    void setSendsAcks(boolean enabled) {
        sendsAcks = enabled;
    }

    int pingSeconds() {
        return pingSeconds;
    }

    @Override
    void onAttached() {
        lastSettings = null;
        rejectedConnections.reset();
        replicationErrors = new ReplicationErrorCounter();
        bufferCheck = new ReplicationBufferCheck();
        housekeeper.reset();
    }

    @Override
    Observation interpret(ServerInfo info, List<Object> responses) {
        return buildObservation(info, responses.get(1), true);
    }

    /**
     * Builds the observation of a server that has responded.
     *
     * @param onProbeThread true if called on the probe thread, which alone updates the trackers
     */
    private Observation buildObservation(ServerInfo info, Object configReply, boolean onProbeThread) {
        latestInfo = info;
        RedisProcess server = Objects.requireNonNull(monitor().server());
        String version = info.instance().version();
        if (!ServerVersion.isAtLeast(version, 7, 0, 0)) {
            return Observation.ofUnsupportedVersion(
                    new ServerStatus(
                            ServerState.RUNNING,
                            "",
                            server.instance(),
                            settings.address().toString(),
                            version,
                            info.primary()),
                    versionRejection(version));
        }
        List<Problem> problems = new ArrayList<>();
        List<Problem> blockers = new ArrayList<>();
        if (info.instance().clustered()) {
            // Not left to the periodic checks: the masters must know this from the first report.
            blockers.add(Problem.critical(
                    ProblemCode.SERVER_MODE_UNSUPPORTED,
                    CLUSTER_REJECTION,
                    "Set 'engine: redis-cluster' in the agent's settings."));
        }
        LiveSettings config;
        if (configReply instanceof JedisDataException error) {
            config = lastSettings;
            blockers.add(AclRequirements.rejectionProblem(
                    "CONFIG",
                    "GET",
                    String.valueOf(error.getMessage()),
                    settings.agent().user()));
        } else {
            config = LiveSettings.parse(configReply);
            lastSettings = config;
            if (config.pingSeconds() != LiveSettings.NO_PINGS && config.pingSeconds() > 0) {
                pingSeconds = config.pingSeconds();
            }
        }
        if (onProbeThread) {
            lastContact().update(info, System.nanoTime());
            replicationErrors.update(info);
            bufferCheck.update(info, System.nanoTime());
            housekeeper.onProbe(info);
            rejectedConnections.update(info.clients().rejected());
        }
        boolean drained = config != null && config.isDrained();
        if (info.primary() && config != null && !drained && config.pingSeconds() == LiveSettings.NO_PINGS) {
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "repl-ping-replica-period is " + LiveSettings.NO_PINGS
                            + " (must be 1). An interrupted switchover or fence left this value.",
                    "Run CONFIG SET repl-ping-replica-period 1 and CLIENT UNPAUSE on this server."));
        }
        Problem diskFull = housekeeper.resyncDiskFull();
        if (diskFull != null) {
            problems.add(diskFull);
        } else if (info.source() != null
                && !info.link().up()
                && !info.syncing()
                && info.link().downSeconds() >= LINK_DOWN_SECONDS) {
            problems.add(Problem.warning(
                    ProblemCode.REPLICATION_ERROR,
                    "The replication link to " + sourceNames.nameOf(info.source()) + " has been down for "
                            + info.link().downSeconds() + " s.",
                    "Read the cause in the server's log."));
        }
        ReplicationBuffers buffers = ReplicationBuffers.of(LiveSettings.toMap(configReply));
        if (buffers != null) {
            problems.addAll(bufferCheck.problems(info, buffers));
        }
        boolean snapshotFailing = !info.primary() && stopsOnFailedSnapshot(info, config);
        long failedCommands = replicationErrors.unresolved(info);
        problems.addAll(stateProblems(info, config, failedCommands, housekeeper.isAdopted()));
        replicaMayBePaused = !info.primary() && info.clients().blocked() > 0;
        housekeeper.setFailingOver(info.role().failingOver());
        housekeeper.setClientsBlocked(
                info.primary() && !drained && info.clients().blocked() > 0);
        problems.addAll(housekeeper.problems());
        Problem killProblem = server.process().killProblem();
        if (killProblem != null) {
            problems.add(killProblem);
        }
        for (Problem blocker : housekeeper.blockers()) {
            if (!blockers.contains(blocker)) {
                blockers.add(blocker);
            }
        }
        ServerState state = ServerState.RUNNING;
        String detail = "";
        String rejection = rejectionReason(info, config);
        DiskCanary.DiskFailure disk = housekeeper.diskFailure(info, stopsOnFailedSnapshot(info, config));
        if (info.loading()) {
            state = ServerState.STARTING;
            detail = info.syncing()
                    ? "the server is loading the full resync from " + info.source()
                    : "the server is loading its data from disk";
        } else if (disk != null) {
            state = disk.state(info.primary());
            detail = disk.detail();
        } else if (rejection != null) {
            state = ServerState.BLOCKED;
            detail = rejection;
        }
        String position = info.position();
        boolean writable = info.primary() ? !drained : !info.readOnly();
        boolean hasSource = info.source() != null;
        int maxLagSeconds = config == null || config.maxLagSeconds() == 0
                ? LiveSettings.DEFAULT_MAX_LAG_SECONDS
                : config.maxLagSeconds();
        Observation observation = new Observation(
                new ServerStatus(
                                state,
                                detail,
                                server.instance(),
                                settings.address().toString(),
                                info.instance().version(),
                                writable && !info.loading())
                        .withCause(disk == null ? StateCause.OTHER : StateCause.DISK),
                new ReplicationStatus(
                        sourceNames.nameOf(info.source()),
                        hasSource && (info.link().up() || info.syncing()),
                        hasSource && info.link().up() && !info.syncing() && !info.loading(),
                        position,
                        position,
                        hasSource && info.link().up() ? 0 : -1,
                        hasSource ? lastContact().lastSeenMillis(System.nanoTime()) : -1),
                new AckStatus(
                        info.syncReplicaCount(maxLagSeconds),
                        config == null ? 0 : config.requiredAcks(),
                        0,
                        "",
                        CancelledCommits.NONE,
                        "",
                        info.replicas(maxLagSeconds)),
                sendsAcks,
                problems,
                new ObservedData(
                        DataValidity.VALID,
                        isEmpty(info),
                        "",
                        lossEstimator.update(server.instance(), info, config, System.nanoTime()),
                        lossEstimator.prior(server.instance()),
                        isEmpty(info) ? DataContents.NONE : DataContents.SOME),
                // Priority 0 means never promote, and is kept.
                info.role().priority() > 0 && (snapshotFailing || housekeeper.promoteLast() || failedCommands > 0)
                        ? Observation.LAST_PRIORITY
                        : info.role().priority(),
                null,
                new CheckResults(
                        blockers,
                        Collections.emptySortedMap(),
                        housekeeper.configSnapshot(),
                        false,
                        false,
                        housekeeper.sentinelAttached(),
                        false,
                        false,
                        false,
                        false,
                        ErrantInspection.NONE),
                !info.loading(),
                "",
                0,
                ReplicationThreads.NONE,
                false);
        String limitMessage = rejectedConnections.message(
                info.clients().connected(), info.clients().max());
        return limitMessage == null ? observation : observation.atConnectionLimit(limitMessage);
    }

    /** True if a failed snapshot would make this server reject writes as a primary. */
    private static boolean stopsOnFailedSnapshot(ServerInfo info, @Nullable LiveSettings config) {
        return info.persistence().saveFailed()
                && config != null
                && config.stopsOnSaveError()
                && !config.savePoints().isEmpty();
    }

    /** The latest INFO response; null before the first. Thread-safe. */
    @Nullable
    ServerInfo latestInfo() {
        return latestInfo;
    }

    /** The settings in the latest response; null before the first. Thread-safe. */
    @Nullable
    LiveSettings latestSettings() {
        return lastSettings;
    }

    /** Why the server rejects writes; null if it does not. */
    private @Nullable String rejectionReason(ServerInfo info, @Nullable LiveSettings config) {
        if (!info.primary()) {
            return null;
        }
        if (stopsOnFailedSnapshot(info, config)) {
            return "the server rejects writes (MISCONF): the last snapshot failed; see its log (disk full or"
                    + " permission denied in its directory)";
        }
        return info.persistence().aofEnabled() && info.persistence().aofFailed()
                ? "the server rejects writes (MISCONF): it cannot write its append-only file; see its log"
                : null;
    }

    /**
     * Builds an observation from a command's {@link #PROBE_COMMANDS} responses. A command cannot determine the server's
     * state, so that comes from the latest probe. Null if that probe saw a different process, or found the server not
     * running.
     */
    @Nullable
    Observation toObservation(RedisProcess server, List<Object> responses) {
        if (monitor().lastRunning(server.instance()) == null
                || responses.get(0) instanceof JedisDataException
                || responses.get(1) instanceof JedisDataException) {
            return null;
        }
        return buildObservation(ServerInfo.parse(RedisConnection.text(responses.get(0))), responses.get(1), false);
    }

    /** The problems that one response shows, as a modifiable list. */
    static List<Problem> stateProblems(
            ServerInfo info, @Nullable LiveSettings config, long failedCommands, boolean adopted) {
        List<Problem> problems = new ArrayList<>();
        if (info.outOfMemory()) {
            problems.add(Problem.warning(
                            ProblemCode.REDIS_OUT_OF_MEMORY,
                            (info.primary() ? "The server rejects" : "Once promoted, the server would reject")
                                    + " writes (OOM): it uses " + (info.memory().usedBytes() >> 20)
                                    + " MB, maxmemory is "
                                    + (info.memory().maxBytes() >> 20) + " MB, and "
                                    + info.memory().policy() + " evicts no key.",
                            "Raise maxmemory, or delete keys.")
                    .withSeverity(info.primary() ? Severity.CRITICAL : Severity.WARNING));
        }
        if (!info.primary() && stopsOnFailedSnapshot(info, config)) {
            problems.add(
                    Problem.warning(
                            ProblemCode.REDIS_SNAPSHOT_FAILING,
                            "The last snapshot failed. The server is promoted last, because it would reject writes (MISCONF).",
                            "Read the cause in the server's log, free space or fix the directory's permissions, then run BGSAVE."));
        }
        if (failedCommands > 0) {
            problems.add(Problem.warning(
                    ProblemCode.REDIS_REPLICA_DIVERGED,
                    "Replicated commands failed on this server (" + failedCommands
                            + "), so its data differs from the primary's. It is promoted last.",
                    "Fix the cause given in the server's log, then rebuild the member."));
        }
        if (info.role().failingOver()) {
            problems.add(Problem.critical(
                    ProblemCode.REDIS_WRITES_PAUSED,
                    "Writes are blocked by a FAILOVER command from another client."
                            + (adopted ? " The agent aborts it within seconds." : ""),
                    adopted ? "" : "If it does not finish, run FAILOVER ABORT on this server."));
        }
        return problems;
    }

    private static boolean isEmpty(ServerInfo info) {
        return info.memory().keys() == 0 && !info.loading() && !info.syncing();
    }
}
