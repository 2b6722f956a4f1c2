package org.haarbiter.agent.engine.redis;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.haarbiter.agent.engine.disk.DiskCanary;
import org.haarbiter.agent.engine.disk.ErrantDirectory;
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ConfigSnapshot;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the prerequisites of a fence or failover ready: open connections, safe settings, a responsive disk, and the
 * ability to reset connections. Runs on its own thread.
 */
final class RedisHousekeeper implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(RedisHousekeeper.class);

    private static final long INTERVAL_NANOS = 5_000_000_000L;
    private static final long SAVE_INTERVAL_NANOS = 1_000_000_000L;
    private static final long PING_TIMEOUT_NANOS = 50_000_000;
    private static final long CHECK_INTERVAL_NANOS = 60_000_000_000L;
    private static final long CHECK_TIMEOUT_NANOS = 2_000_000_000L;

    /** A busy host can make a single run of the checks time out, which is not worth reporting. */
    private static final int INCOMPLETE_CHECKS_THRESHOLD = 2;

    /** Limits CLIENT LIST to at most 1/1000 of the server's time. */
    private static final long LIST_BACKOFF_FACTOR = 1_000;

    private static final String[] RESYNC_SETTINGS = {"CONFIG", "GET", "dir", "repl-diskless-load"};

    private final RedisSettings settings;
    private final RedisConnections connections;
    private final Supplier<@Nullable RedisProcess> currentProcess;
    private final List<ReconnectingRedisConnection> keptAlive;
    private final ConnectionReset connectionReset;
    private final PersistenceLossEstimator lossEstimator;
    private final AtomicBoolean checkRequested = new AtomicBoolean();
    private final AtomicBoolean woken = new AtomicBoolean();
    private final @Nullable DiskCanary canary;
    private final AccountDigests accountDigests = new AccountDigests();
    private final ResyncSpaceCheck resyncSpace = new ResyncSpaceCheck();
    private final ExportSpaceCheck exportSpace = new ExportSpaceCheck();
    private final Thread thread;
    private volatile @Nullable ServerInfo latestInfo;
    private volatile @Nullable Problem resyncDiskFull;
    private volatile RedisConfigChecks.Result lastResult = RedisConfigChecks.Result.EMPTY;
    private volatile @Nullable Path reportedDirectory;
    private volatile boolean canaryStarted;
    private volatile boolean responding;
    private volatile boolean adopted;

    /** The checks that have repeatedly failed; null if all ran. */
    private volatile @Nullable Problem checksFailed;

    /** The consecutive runs of the checks that were incomplete. */
    private int incompleteChecks;

    /** The server process to which all connections have been opened once. */
    private String connectedInstance = "";

    /** When a pending {@code FAILOVER} was first seen; 0 if there is none. */
    private volatile long failoverSinceNanos;

    /** True if the last probe found blocked clients on a primary. */
    private volatile boolean clientsBlocked;

    /** How long writes have been blocked by another client's pause, in seconds; 0 if none is blocked. */
    private volatile long pausedSeconds;

    /** The earliest time for the next CLIENT LIST, which takes milliseconds with thousands of clients. */
    private long nextListNanos = System.nanoTime();

    private volatile boolean closed;

    /**
     * Creates the housekeeper, which does nothing before {@link #start}.
     *
     * @param keptAlive the connections to keep open: first the fence connection, then the command connection
     */
    RedisHousekeeper(
            RedisSettings settings,
            RedisConnections connections,
            Supplier<@Nullable RedisProcess> currentProcess,
            List<ReconnectingRedisConnection> keptAlive,
            ConnectionReset connectionReset,
            PersistenceLossEstimator lossEstimator) {
        this.settings = settings;
        this.connections = connections;
        this.currentProcess = currentProcess;
        this.keptAlive = keptAlive;
        this.connectionReset = connectionReset;
        this.lossEstimator = lossEstimator;
        Path directory = settings.dataDirectory();
        this.canary = directory == null
                ? null
                : new DiskCanary(directory, settings.timeouts().diskTimeoutMillis(), this::isAdopted);
        this.thread = DaemonThreads.create("redis-housekeeper", this::run);
    }

    void start() {
        thread.start();
    }

    /** Allows the changes that this class makes: aborting a {@code FAILOVER}, and writing the disk canary. */
    void markAdopted() {
        adopted = true;
    }

    void markReleased() {
        adopted = false;
    }

    /** Runs the checks soon, because the server's settings have changed. */
    void recheck() {
        checkRequested.set(true);
        woken.set(true);
        LockSupport.unpark(thread);
    }

    boolean isAdopted() {
        return adopted;
    }

    /** The server's {@code dir} setting; null before the first checks of its process. */
    @Nullable
    Path reportedDirectory() {
        return reportedDirectory;
    }

    /** Discards the results for the previous server process. */
    void reset() {
        lastResult = RedisConfigChecks.Result.EMPTY;
        checksFailed = null;
        reportedDirectory = null;
        pausedSeconds = 0;
    }

    /** Records whether the server responded to the latest probe. */
    void setResponding(boolean responded) {
        boolean before = responding;
        responding = responded;
        if ((responded && !before) || lossEstimator.pollSaveUrgent()) {
            woken.set(true);
            LockSupport.unpark(thread);
        }
    }

    /** Records whether the latest probe found a {@code FAILOVER} started by another client. */
    void setFailingOver(boolean failingOver) {
        if (!failingOver) {
            failoverSinceNanos = 0;
        } else if (failoverSinceNanos == 0) {
            failoverSinceNanos = Math.max(1, System.nanoTime());
        }
    }

    /**
     * Aborts a stuck FAILOVER. Without a timeout it never ends if its target is unreachable, and it blocks all writes.
     */
    private void abortStuckFailover(RedisProcess server) throws RedisException {
        long since = failoverSinceNanos;
        if (adopted && since != 0 && System.nanoTime() - since > INTERVAL_NANOS) {
            LOG.warn("aborting a stuck FAILOVER that another client started");
            Object reply = keptAlive
                    .get(0)
                    .exchange(server, System.nanoTime() + CHECK_TIMEOUT_NANOS, RedisConnection.FAILOVER_ABORT)
                    .get(0);
            LOG.info("FAILOVER ABORT: {}", RedisConnection.text(reply));
        }
    }

    /** Records whether the latest probe found blocked clients on a primary that is not being drained. */
    void setClientsBlocked(boolean blocked) {
        clientsBlocked = blocked;
    }

    private void checkPausedWrites(RedisProcess server) throws RedisException {
        long start = System.nanoTime();
        if (!clientsBlocked) {
            pausedSeconds = 0;
        } else if (start - nextListNanos >= 0) {
            Object clients = keptAlive
                    .get(0)
                    .exchange(server, start + CHECK_TIMEOUT_NANOS, RedisConnection.CLIENT_LIST)
                    .get(0);
            pausedSeconds = PausedWrites.maxWaitSeconds(RedisConnection.text(clients));
            long end = System.nanoTime();
            nextListNanos = end + LIST_BACKOFF_FACTOR * (end - start);
        }
    }

    /** Processes a probe, for the checks of disk space. */
    void onProbe(ServerInfo info) {
        latestInfo = info;
        resyncSpace.update(info);
    }

    /** The problem of a replica whose disk is too full for the full resync that it needs; otherwise null. */
    @Nullable
    Problem resyncDiskFull() {
        return resyncSpace.isPending() ? resyncDiskFull : null;
    }

    /** Runs here and not in the probe, because a query for free space can hang with the disk. */
    private void checkResyncSpace(RedisProcess server) throws RedisException {
        if (!resyncSpace.isPending()) {
            resyncDiskFull = null;
            return;
        }
        List<Object> replies = keptAlive
                .get(1)
                .run(server, System.nanoTime() + CHECK_TIMEOUT_NANOS, RESYNC_SETTINGS, ServerInfo.COMMAND);
        Map<String, String> config = LiveSettings.toMap(replies.get(0));
        String name = config.getOrDefault("dir", "");
        File directory = locate(server, name);
        resyncDiskFull = directory.isDirectory()
                ? resyncSpace.problem(
                        ServerInfo.parse(RedisConnection.text(replies.get(1))), config, directory.getUsableSpace())
                : null;
    }

    /** The server may have different mounts than the agent. Only the same user can access them. */
    private static File locate(RedisProcess server, String directory) {
        File serverPath = new File("/proc/" + server.process().pid() + "/root" + directory);
        return serverPath.isDirectory() ? serverPath : new File(directory);
    }

    private void checkExportSpace(RedisProcess server) {
        ServerInfo info = latestInfo;
        Path name = reportedDirectory;
        Path state = settings.stateDirectory();
        if (info == null || name == null) {
            return;
        }
        File directory = locate(server, name.toString());
        ErrantDirectory errant = ErrantDirectory.measure(ErrantDirectory.in(state));
        try {
            Object device = Files.getAttribute(Files.exists(errant.path()) ? errant.path() : state, "unix:dev");
            boolean sameDisk = device.equals(Files.getAttribute(directory.toPath(), "unix:dev"));
            exportSpace.update(info, name, directory.getUsableSpace(), errant, sameDisk);
        } catch (IOException e) {
            LOG.debug("cannot determine the space for a snapshot in {}", name, e);
        }
    }

    /** The server's problems. */
    List<Problem> problems() {
        List<Problem> all = new ArrayList<>(lastResult.problems());
        Problem spaceProblem = exportSpace.problem();
        if (spaceProblem != null) {
            all.add(spaceProblem);
        }
        Problem checkProblem = checksFailed;
        if (checkProblem != null) {
            all.add(checkProblem);
        }
        if (pausedSeconds > 0) {
            all.add(Problem.critical(
                    ProblemCode.REDIS_WRITES_PAUSED,
                    "Writes have been blocked for " + pausedSeconds + " s by a CLIENT PAUSE.",
                    "Run CLIENT UNPAUSE on this server."));
        }
        DiskCanary activeCanary = canary;
        if (activeCanary != null && canaryStarted) {
            Stream.of(activeCanary.unavailable(), activeCanary.rootProblem())
                    .filter(Objects::nonNull)
                    .forEach(all::add);
        }
        Problem unavailable = connectionReset.unavailable();
        if (unavailable != null) {
            all.add(unavailable);
        }
        return all;
    }

    /** The promotion blockers. */
    List<Problem> blockers() {
        return lastResult.blockers();
    }

    /** True if any other eligible member is preferable. */
    boolean promoteLast() {
        return lastResult.promoteLast();
    }

    boolean sentinelAttached() {
        return lastResult.sentinelAttached();
    }

    /** The configuration that should match the primary's. */
    ConfigSnapshot configSnapshot() {
        return lastResult.configSnapshot();
    }

    /**
     * The current disk failure; null if there is none. Without an append-only file, a server depends on the disk only
     * once a snapshot has failed.
     *
     * @param stoppedBySnapshot true if the server rejects writes because of a failed snapshot, or would as a primary
     */
    synchronized DiskCanary.@Nullable DiskFailure diskFailure(ServerInfo info, boolean stoppedBySnapshot) {
        DiskCanary activeCanary = canary;
        if (activeCanary == null || !(info.persistence().aofEnabled() || stoppedBySnapshot)) {
            return null;
        }
        if (!canaryStarted) {
            canaryStarted = true;
            activeCanary.start();
        }
        if (!info.persistence().aofEnabled()) {
            return activeCanary.persistentError();
        }
        DiskCanary.DiskFailure failure = activeCanary.failure();
        // A replica keeps working in memory, and the source's writes do not wait for its disk.
        return failure != null && !info.primary() && failure.kind() == DiskCanary.DiskFailure.Kind.REJECTS_WRITES
                ? null
                : failure;
    }

    private void run() {
        String warmedInstance = "";
        long nextCheckNanos = System.nanoTime();
        while (!closed) {
            lossEstimator.save();
            RedisProcess server = currentProcess.get();
            if (server != null && responding && server.process().exitReason() == null) {
                boolean newProcess = !warmedInstance.equals(server.instance());
                attempt("keeping connections open", () -> keepConnectionsAlive(server));
                if (newProcess) {
                    warmUp();
                    warmedInstance = server.instance();
                    incompleteChecks = 0;
                }
                attempt("aborting a FAILOVER", () -> abortStuckFailover(server));
                attempt("checking for paused writes", () -> checkPausedWrites(server));
                if (checkRequested.getAndSet(false)
                        || newProcess
                        || incompleteChecks > 0
                        || System.nanoTime() - nextCheckNanos >= 0) {
                    check(server);
                    nextCheckNanos = System.nanoTime() + CHECK_INTERVAL_NANOS;
                }
                attempt("checking the space for a full resync", () -> checkResyncSpace(server));
                attempt("checking the space for a snapshot", () -> checkExportSpace(server));
            }
            awaitNextRound();
        }
    }

    /** Waits for {@link #INTERVAL_NANOS} or a wake-up, and saves the server's progress meanwhile. */
    private void awaitNextRound() {
        long endNanos = System.nanoTime() + INTERVAL_NANOS;
        while (!closed && !woken.getAndSet(false) && endNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(this, Math.min(SAVE_INTERVAL_NANOS, endNanos - System.nanoTime()));
            lossEstimator.save();
        }
    }

    private void keepConnectionsAlive(RedisProcess server) throws RedisException {
        long timeoutNanos = connectedInstance.equals(server.instance()) ? PING_TIMEOUT_NANOS : 20 * PING_TIMEOUT_NANOS;
        for (ReconnectingRedisConnection connection : keptAlive) {
            connection.keepAlive(server, System.nanoTime() + timeoutNanos);
        }
        connectedInstance = server.instance();
    }

    /** Runs a task that the next round retries on failure. The probe reports an unresponsive server. */
    private static void attempt(String name, RedisConfigChecks.Task task) {
        try {
            task.run();
        } catch (RedisException e) {
            LOG.debug("{}: {}", name, e.getMessage());
        } catch (RuntimeException e) {
            LOG.error("{} failed", name, e);
        }
    }

    private void check(RedisProcess server) {
        RedisConfigChecks checks = new RedisConfigChecks(
                settings, connections, accountDigests, server.process().pid());
        RedisConfigChecks.Result result = checks.run(CHECK_TIMEOUT_NANOS);
        if (!server.equals(currentProcess.get())) {
            return;
        }
        if (!checks.directory().isEmpty()) {
            reportedDirectory = Path.of(checks.directory());
        }
        incompleteChecks = result.failures().isEmpty() ? 0 : incompleteChecks + 1;
        lastResult = result.failures().isEmpty() ? result : result.mergeWith(lastResult);
        checksFailed = incompleteChecks < INCOMPLETE_CHECKS_THRESHOLD
                ? null
                : Problem.warning(
                        ProblemCode.SERVER_QUERY_FAILED,
                        Problem.withPeriod("The agent cannot check " + String.join("; ", result.failures())),
                        "Fix the cause given in the error. The agent retries every 5 s.");
    }

    /** Runs the emergency code paths once without effect, since class loading during a failover costs milliseconds. */
    private void warmUp() {
        connectionReset.count();
    }

    @Override
    public void close() {
        closed = true;
        woken.set(true);
        LockSupport.unpark(thread);
        if (canary != null) {
            canary.close();
        }
        DaemonThreads.join(thread, 2_000);
    }
}
