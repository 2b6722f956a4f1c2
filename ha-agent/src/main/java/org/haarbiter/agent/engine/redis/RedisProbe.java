package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.net.ConnectException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.probe.ProbeException;
import org.haarbiter.agent.engine.probe.RejectedConnections;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.UnixSocket;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.AckStatus;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ReplicationStatus;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.ServerStatus;
import org.haarbiter.common.model.ServerVersion;
import org.haarbiter.common.model.Severity;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import redis.clients.jedis.exceptions.JedisDataException;

/** Probes a Redis server and interprets the response. One thread probes; any thread may read the results. */
final class RedisProbe implements ServerProbe<RedisProcess> {
    static final String CLUSTER_REJECTION =
            "The server is a Redis Cluster node (cluster-enabled yes). Redis Cluster elects its own primaries and rejects REPLICAOF.";

    private static final Logger LOG = LoggerFactory.getLogger(RedisProbe.class);

    private static final int LINK_DOWN_SECONDS = 5;
    private static final Pattern PROGRAM = Pattern.compile("(redis|valkey).*server.*");
    private static final int ERROR_BYTES = 128;

    /** How long to wait for the error from a server at {@code maxclients}. Any other server sends nothing. */
    private static final long ERROR_WAIT_NANOS = 50_000_000;

    static final List<String[]> PROBE_COMMANDS = List.<String[]>of(ServerInfo.COMMAND, LiveSettings.COMMAND);

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final ExitHandler exitHandler;
    private final RedisHousekeeper housekeeper;
    private final PersistenceLossEstimator lossEstimator;
    private final SourceNames sourceNames;
    private final LastContactTracker lastContact = new LastContactTracker();
    private final RejectedConnections rejectedConnections = new RejectedConnections("maxclients");
    private volatile @Nullable ServerInfo latestInfo;
    private final ServerMonitor<RedisProcess> monitor;

    /** The failed replicated commands of the attached process. */
    private volatile ReplicationErrorCounter replicationErrors = new ReplicationErrorCounter();

    private volatile boolean replicaMayBePaused;

    private volatile @Nullable LiveSettings lastSettings;

    /** True if the last {@link RedisEngine#follow} requested acks. The server always sends them regardless. */
    private volatile boolean sendsAcks = true;

    /** How often a primary pings its replicas when it isn't drained. */
    private volatile int pingSeconds = 1;

    /** Confined to the probe thread. */
    private @Nullable RedisConnection probeConnection;

    RedisProbe(
            RedisSettings settings,
            RedisConnections connections,
            ExitHandler exitHandler,
            RedisHousekeeper housekeeper,
            PersistenceLossEstimator lossEstimator) {
        this.settings = settings;
        this.connections = connections;
        this.exitHandler = exitHandler;
        this.housekeeper = housekeeper;
        this.lossEstimator = lossEstimator;
        this.sourceNames = new SourceNames(settings.stateDirectory());
        this.monitor = new ServerMonitor<>(
                settings.address(),
                this,
                settings.timeouts().probeTimeoutMillis(),
                settings.timeouts().busyTimeoutMillis());
    }

    SourceNames sourceNames() {
        return sourceNames;
    }

    ServerMonitor<RedisProcess> monitor() {
        return monitor;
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
    public WatchedProcess process(RedisProcess server) {
        return server.process();
    }

    @Override
    public void connect(long deadlineNanos) throws ProbeException {
        RedisConnection connection = probeConnection;
        if (connection == null) {
            try {
                connection = connections.connect(deadlineNanos);
            } catch (ConnectException e) {
                throw ProbeException.notListening(
                        monitor.server() != null
                                ? String.valueOf(e.getMessage())
                                : "no server is listening at " + settings.address() + " (" + e.getMessage()
                                        + "): start the server");
            } catch (IOException e) {
                checkConnectionLimit(deadlineNanos);
                throw ProbeException.unreachable("cannot connect to " + settings.address() + ": " + e.getMessage());
            }
            probeConnection = connection;
        }
        if (!connection.isReady()) {
            login(connection, deadlineNanos);
        }
    }

    /**
     * Throws if the server is at {@code maxclients}. Its TLS port then closes connections before the handshake without
     * an error, but its Unix socket sends the error on connect.
     */
    private void checkConnectionLimit(long deadlineNanos) throws ProbeException {
        Path socket = settings.socket();
        if (socket == null || settings.tls() == null) {
            return;
        }
        try (UnixSocket peer = UnixSocket.connect(socket)) {
            byte[] bytes = new byte[ERROR_BYTES];
            long now = System.nanoTime();
            int count = peer.read(bytes, 0, bytes.length, now + Math.min(ERROR_WAIT_NANOS, deadlineNanos - now));
            String error = new String(bytes, 0, count, StandardCharsets.UTF_8).strip();
            if (error.startsWith("-ERR max number of clients")) {
                throw atConnectionLimit(error.substring(1));
            }
        } catch (IOException e) {
            LOG.debug("checking at {} whether the server is at maxclients: {}", socket, e.toString());
        }
    }

    static String versionRejection(String version) {
        return "Redis " + version + " is not supported (must be 7.0 or newer).";
    }

    private static ProbeException atConnectionLimit(String error) {
        return ProbeException.loginRejected(
                ServerState.REJECTING, "even the agent cannot connect (" + error + "): raise maxclients");
    }

    private void login(RedisConnection connection, long deadlineNanos) throws ProbeException {
        try {
            connection.login(deadlineNanos);
        } catch (RedisException e) {
            if (e.kind() != RedisException.Kind.REJECTED) {
                throw toProbeException(e);
            }
            // AUTH takes a user name since Redis 6, and the version cannot be queried without a login.
            if (String.valueOf(e.getMessage()).contains("wrong number of arguments")) {
                throw ProbeException.loginRejected(ServerState.UNKNOWN, versionRejection("5 or older"));
            }
            throw e.tooManyClients()
                    ? atConnectionLimit(String.valueOf(e.getMessage()))
                    : ProbeException.loginRejected(
                            ServerState.UNKNOWN,
                            "the agent cannot log in as " + settings.agent().user() + " (" + e.code()
                                    + "): check user and password in " + settings.credentialsFile()
                                    + ", or run ACL SETUSER "
                                    + settings.agent().user() + " on >PASSWORD");
        }
    }

    @Override
    public void send() throws ProbeException {
        try {
            Objects.requireNonNull(probeConnection).send(PROBE_COMMANDS);
        } catch (RedisException e) {
            throw toProbeException(e);
        }
    }

    @Override
    public Observation read(long deadlineNanos) throws ProbeException {
        List<Object> responses;
        try {
            RedisConnection connection = Objects.requireNonNull(probeConnection);
            responses = connection.await(deadlineNanos);
            if (responses.get(0) instanceof JedisDataException error
                    && String.valueOf(error.getMessage()).contains("ERR syntax error")) {
                // Before Redis 7, INFO takes at most one section. The version is needed to reject such a server.
                connection.send(List.of(new String[] {"INFO"}, LiveSettings.COMMAND));
                responses = connection.await(deadlineNanos);
            }
            RedisConnection.check(responses.get(0));
        } catch (RedisException e) {
            throw toProbeException(e);
        }
        ServerInfo info = ServerInfo.parse(RedisConnection.text(responses.get(0)));
        attachProcess(info);
        Observation observation = buildObservation(info, responses.get(1), true);
        monitor.recordWritable(observation.writable());
        return observation;
    }

    /** Identifies the process that sent this response. */
    private void attachProcess(ServerInfo info) throws ProbeException {
        RedisProcess known = monitor.server();
        if (known != null && known.runId().equals(info.instance().id()) && monitor.isAlive()) {
            return;
        }
        Path socket = settings.socket();
        try {
            int pid = info.instance().processId();
            if (socket != null) {
                try (UnixSocket peer = UnixSocket.connect(socket)) {
                    int creator = peer.peerPid();
                    // The socket's creator may be a proxy or a service manager.
                    if (isServer(creator, pid)) {
                        pid = creator;
                    }
                }
            }
            if (!isServer(pid, info.instance().processId())) {
                throw unidentifiedProcess(
                        "process " + pid + ", which INFO reports, is not a Redis or Valkey server on this host: run the"
                                + " agent in the server's pid namespace, or set 'socket' to the server's own Unix socket");
            }
            ServerProcess process = ServerProcess.of(pid);
            if (!isListening(process)) {
                process.close();
                throw unidentifiedProcess(
                        socket == null
                                ? "process " + pid + ", which INFO reports, does not listen at " + settings.address()
                                        + ": set 'socket' to the server's Unix socket"
                                : "the server at " + socket + " does not listen on port "
                                        + settings.address().port()
                                        + ": 'address' must use the server's own port, not a mapped one");
            }
            if (known != null && known.instance().equals(process.instance()) && !monitor.isAlive()) {
                process.close();
                throw ProbeException.connectionLost(
                        "the exiting server's sockets accept connections until its memory is freed");
            }
            attach(new RedisProcess(process, info.instance().id()));
        } catch (IOException e) {
            throw unidentifiedProcess("cannot identify the server's process: " + e.getMessage());
        }
    }

    /** A sandbox with PrivateUsers, like that of Debian's unit, hides the server's descriptors even from its own user. */
    private boolean isListening(ServerProcess process) throws IOException {
        return process.listensAt(settings.address().port(), "server");
    }

    private static boolean isServer(int pid, int reportedPid) throws IOException {
        return ProcessTable.isRunning(pid, PROGRAM) && ProcessTable.namespacePid(pid) == reportedPid;
    }

    private ProbeException unidentifiedProcess(String message) {
        disconnect();
        return ProbeException.rejected(ServerState.UNKNOWN, message);
    }

    private void attach(RedisProcess server) {
        monitor.attach(server);
        lastSettings = null;
        rejectedConnections.reset();
        replicationErrors = new ReplicationErrorCounter();
        housekeeper.reset();
        exitHandler.watch(server.process());
    }

    /**
     * Builds the observation of a server that has responded.
     *
     * @param onProbeThread true if called on the probe thread, which alone updates the trackers
     */
    private Observation buildObservation(ServerInfo info, Object configReply, boolean onProbeThread) {
        latestInfo = info;
        RedisProcess server = Objects.requireNonNull(monitor.server());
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
                    "Stop this agent. The arbiter manages only servers with 'cluster-enabled no'."));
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
            lastContact.update(info, System.nanoTime());
            replicationErrors.update(info);
            housekeeper.trackResync(info);
            rejectedConnections.update(info.clients().rejected());
        }
        boolean drained = config != null && config.isDrained();
        if (info.primary() && config != null && !drained && config.pingSeconds() == LiveSettings.NO_PINGS) {
            problems.add(Problem.warning(
                    ProblemCode.UNSAFE_SERVER_SETTING,
                    "repl-ping-replica-period is " + LiveSettings.NO_PINGS
                            + " (must be 1). An interrupted switchover left this value.",
                    "Run CONFIG SET repl-ping-replica-period 1 on this server."));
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
        DiskCanary.DiskFailure disk = housekeeper.diskFailure(info);
        if (info.loading()) {
            state = ServerState.STARTING;
            detail = info.syncing()
                    ? "the server is loading the full resync from " + info.source()
                    : "the server is loading its data from disk";
        } else if (disk != null) {
            state = disk.state();
            detail = disk.detail();
        } else if (rejection != null) {
            state = ServerState.REJECTING;
            detail = rejection;
        }
        String position = info.position();
        boolean writable = info.primary() ? !drained : !info.readOnly();
        boolean hasSource = info.source() != null;
        int maxLagSeconds = config == null || config.maxLagSeconds() == 0
                ? LiveSettings.DEFAULT_MAX_LAG_SECONDS
                : config.maxLagSeconds();
        return new Observation(
                new ServerStatus(
                        state,
                        detail,
                        server.instance(),
                        settings.address().toString(),
                        info.instance().version(),
                        writable && !info.loading()),
                new ReplicationStatus(
                        sourceNames.nameOf(info.source()),
                        hasSource && (info.link().up() || info.syncing()),
                        hasSource && info.link().up() && !info.syncing() && !info.loading(),
                        position,
                        position,
                        hasSource && info.link().up() ? 0 : -1,
                        hasSource ? lastContact.lastSeenMillis(System.nanoTime()) : -1),
                new AckStatus(
                        info.syncReplicaCount(maxLagSeconds),
                        config == null ? 0 : config.requiredAcks(),
                        0,
                        info.replicas(maxLagSeconds)),
                sendsAcks,
                problems,
                false,
                // Priority 0 means never promote, and is kept.
                info.role().priority() > 0 && (snapshotFailing || housekeeper.promoteLast() || failedCommands > 0)
                        ? Observation.LAST_PRIORITY
                        : info.role().priority(),
                null,
                new Eligibility(
                        blockers,
                        Collections.emptySortedMap(),
                        "",
                        lossEstimator.update(server.instance(), info, config, System.nanoTime()),
                        info.memory().keys() == 0 && !info.loading() && !info.syncing(),
                        false,
                        housekeeper.configSnapshot(),
                        lossEstimator.prior(server.instance())),
                !info.loading(),
                false,
                0);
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

    /** Why the server rejects clients or writes; null if it does not. */
    private @Nullable String rejectionReason(ServerInfo info, @Nullable LiveSettings config) {
        String maxClientsMessage = rejectedConnections.message(
                info.clients().connected(), info.clients().max());
        if (maxClientsMessage != null || !info.primary()) {
            return maxClientsMessage;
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
        if (monitor.lastRunning(server.instance()) == null
                || responses.get(0) instanceof JedisDataException
                || responses.get(1) instanceof JedisDataException) {
            return null;
        }
        return buildObservation(ServerInfo.parse(RedisConnection.text(responses.get(0))), responses.get(1), false);
    }

    private ProbeException toProbeException(RedisException e) {
        String message = String.valueOf(e.getMessage());
        return switch (e.kind()) {
            case CONNECTION_LOST -> ProbeException.connectionLost("the agent's connection was lost: " + message);
            case NO_RESPONSE -> {
                attachUnresponsiveProcess();
                yield ProbeException.timeout(message);
            }
            case REJECTED ->
                e.hasCode("BUSY")
                        ? ProbeException.rejected(
                                ServerState.REJECTING, "the server is busy with a script (" + message + ")")
                        : ProbeException.rejected(
                                ServerState.UNKNOWN,
                                AclRequirements.rejectionProblem(
                                                "INFO",
                                                "",
                                                message,
                                                settings.agent().user())
                                        .toString());
        };
    }

    /**
     * Uses the Unix socket to identify a process that accepts connections but has never responded, so that it can be
     * fenced.
     */
    private void attachUnresponsiveProcess() {
        Path socket = settings.socket();
        if (socket == null || monitor.isAlive()) {
            return;
        }
        RedisProcess before = monitor.server();
        try (UnixSocket peer = UnixSocket.connect(socket)) {
            ServerProcess process = ServerProcess.of(peer.peerPid());
            boolean same = before != null && before.instance().equals(process.instance());
            if (same || !ProcessTable.isRunning(process.pid(), PROGRAM) || !isListening(process)) {
                process.close();
            } else {
                attach(new RedisProcess(process, ""));
            }
        } catch (IOException e) {
            LOG.debug("cannot identify the process of an unresponsive server: {}", e.toString());
        }
    }

    @Override
    public void disconnect() {
        RedisConnection current = probeConnection;
        probeConnection = null;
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
        return last.source() == null ? -1 : lastContact.lastSeenMillis(System.nanoTime());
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
                    "Fix the cause given in the server's log, then run hactl fence and hactl rebuild."));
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
}
