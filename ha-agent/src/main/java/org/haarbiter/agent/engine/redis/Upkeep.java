package org.haarbiter.agent.engine.redis;

import java.io.File;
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
import org.haarbiter.agent.process.ConnectionReset;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Setup;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps ready what an emergency needs: open connections, settings that keep the arbiter's promises, a responsive disk, and a way to
 * reset connections. Has a thread of its own.
 */
final class Upkeep implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Upkeep.class);

    private static final long KEEP_NANOS = 5_000_000_000L;
    private static final long SAVE_NANOS = 1_000_000_000L;
    private static final long KEEP_LIMIT_NANOS = 50_000_000;
    private static final long CHECK_NANOS = 60_000_000_000L;
    private static final long CHECK_LIMIT_NANOS = 2_000_000_000L;

    /** A busy host makes a single run of the checks time out, which is not worth a problem. */
    private static final int INCOMPLETE_CHECKS_LIMIT = 2;

    /** Lists of clients take a thousandth of the server's time at most. */
    private static final long LIST_SHARE = 1_000;

    private static final String[] RESYNC_SETTINGS = {"CONFIG", "GET", "dir", "repl-diskless-load"};

    private final RedisSettings settings;
    private final Links links;
    private final Supplier<@Nullable Attached> attached;
    private final List<Line> lines;
    private final ConnectionReset reset;
    private final Keeping keeping;
    private final AtomicBoolean woken = new AtomicBoolean();
    private final @Nullable DiskCanary canary;
    private final AccountDigests accounts = new AccountDigests();
    private final ResyncSpaceCheck resyncSpace = new ResyncSpaceCheck();
    private final Thread thread;
    private volatile @Nullable Problem resyncDiskFull;
    private volatile Checks.Found checked = Checks.Found.NOTHING;
    private volatile @Nullable Path reportedDirectory;
    private volatile boolean canaryStarted;
    private volatile boolean answering;
    private volatile boolean adopted;

    /** The checks that have repeatedly failed; null if all ran. */
    private volatile @Nullable Problem checksFailed;

    /** The consecutive runs of the checks that were incomplete. */
    private int incompleteChecks;

    /** The server process to which all connections have been opened once. */
    private String connectedInstance = "";

    /** The time since which the server has waited for a {@code FAILOVER} to end; 0 if it doesn't wait. */
    private volatile long failoverNanos;

    /** True if the last probe found clients of a primary waiting for something. */
    private volatile boolean clientsWait;

    /** For how many seconds writes have waited for the end of a pause that somebody has given; 0 where none does. */
    private volatile long pausedSeconds;

    /** The earliest time for the next list of clients: a list of thousands takes the server milliseconds. */
    private long nextListNanos = System.nanoTime();

    private volatile boolean closed;

    /**
     * Creates the upkeep, which does nothing before {@link #start}.
     *
     * @param lines the connections to keep open: that for fencing, then that for other commands
     */
    Upkeep(
            RedisSettings settings,
            Links links,
            Supplier<@Nullable Attached> attached,
            List<Line> lines,
            ConnectionReset reset,
            Keeping keeping) {
        this.settings = settings;
        this.links = links;
        this.attached = attached;
        this.lines = lines;
        this.reset = reset;
        this.keeping = keeping;
        Path directory = settings.dataDirectory();
        this.canary = directory == null
                ? null
                : new DiskCanary(directory, settings.limits().diskMillis(), this::adopted);
        this.thread = new Thread(this::run, "keep-connections");
        thread.setDaemon(true);
    }

    void start() {
        thread.start();
    }

    /** Allows the changes that this class makes: aborting a {@code FAILOVER}, and writing the disk canary. */
    void markAdopted() {
        adopted = true;
    }

    boolean adopted() {
        return adopted;
    }

    /** The server's {@code dir} setting; null before the first checks of its process. */
    @Nullable
    Path reportedDirectory() {
        return reportedDirectory;
    }

    /** Drops the findings about the previous server process. */
    void forget() {
        checked = Checks.Found.NOTHING;
        checksFailed = null;
        reportedDirectory = null;
        pausedSeconds = 0;
    }

    /** Notes whether the server answered the newest probe. */
    void answers(boolean now) {
        boolean before = answering;
        answering = now;
        if ((now && !before) || keeping.mustBeSaved()) {
            woken.set(true);
            LockSupport.unpark(thread);
        }
    }

    /** Notes whether the newest probe found a {@code FAILOVER} that somebody has given. */
    void sawFailover(boolean now) {
        if (!now) {
            failoverNanos = 0;
        } else if (failoverNanos == 0) {
            failoverNanos = Math.max(1, System.nanoTime());
        }
    }

    /**
     * Aborts a FAILOVER that doesn't end. Without a limit of its own it goes on for ever if its target can't be reached, and all writes
     * wait.
     */
    private void endFailover(Attached server) throws RedisProblem {
        long since = failoverNanos;
        if (adopted && since != 0 && System.nanoTime() - since > KEEP_NANOS) {
            LOG.warn("ending a FAILOVER that somebody has given and that doesn't come to an end");
            Object said = lines.get(0)
                    .all(server, System.nanoTime() + CHECK_LIMIT_NANOS, Link.END_FAILOVER)
                    .get(0);
            LOG.info("FAILOVER ABORT: {}", Link.text(said));
        }
    }

    /** Notes whether the newest probe found clients waiting, while the server is a primary and no switch is being prepared. */
    void sawWaiting(boolean now) {
        clientsWait = now;
    }

    private void lookForPause(Attached server) throws RedisProblem {
        long start = System.nanoTime();
        if (!clientsWait) {
            pausedSeconds = 0;
        } else if (start - nextListNanos >= 0) {
            Object list = lines.get(0)
                    .all(server, start + CHECK_LIMIT_NANOS, Link.CLIENTS)
                    .get(0);
            pausedSeconds = PausedWrites.seconds(Link.text(list));
            long end = System.nanoTime();
            nextListNanos = end + LIST_SHARE * (end - start);
        }
    }

    /** Takes in a probe, to follow the attempts at a full resync. */
    void sawReplication(ServerInfo info) {
        resyncSpace.saw(info);
    }

    /** The problem of a replica whose disk is too full for the full resync that it needs; otherwise null. */
    @Nullable
    Problem resyncDiskFull() {
        return resyncSpace.pending() ? resyncDiskFull : null;
    }

    /** Runs here and not in the probe, because a query for free space can hang with the disk. */
    private void checkResyncSpace(Attached server) throws RedisProblem {
        if (!resyncSpace.pending()) {
            resyncDiskFull = null;
            return;
        }
        List<Object> said =
                lines.get(1).run(server, System.nanoTime() + CHECK_LIMIT_NANOS, RESYNC_SETTINGS, ServerInfo.COMMAND);
        Map<String, String> config = LiveSettings.map(said.get(0));
        String name = config.getOrDefault("dir", "");
        // The server may have other mounts than the agent. Only the same user may see them.
        File asServerSees = new File("/proc/" + server.process().pid() + "/root" + name);
        File directory = asServerSees.isDirectory() ? asServerSees : new File(name);
        resyncDiskFull = directory.isDirectory()
                ? resyncSpace.problem(ServerInfo.parse(Link.text(said.get(1))), config, directory.getUsableSpace())
                : null;
    }

    /** The server's problems. */
    List<Problem> problems() {
        List<Problem> all = new ArrayList<>(checked.problems());
        Problem failed = checksFailed;
        if (failed != null) {
            all.add(failed);
        }
        if (pausedSeconds > 0) {
            all.add(Problem.critical(
                    ProblemCode.REDIS_WRITES_PAUSED,
                    "Writes have been blocked for " + pausedSeconds + " s by a CLIENT PAUSE.",
                    "Run CLIENT UNPAUSE on this server."));
        }
        DiskCanary watching = canary;
        if (watching != null && canaryStarted) {
            Stream.of(watching.unavailable(), watching.asRoot())
                    .filter(Objects::nonNull)
                    .forEach(all::add);
        }
        Problem unavailable = reset.unavailable();
        if (unavailable != null) {
            all.add(unavailable);
        }
        return all;
    }

    /** The faults that would keep the server from being a primary. */
    List<Problem> obstacles() {
        return checked.obstacles();
    }

    /** True if any other member that could take over is better. */
    boolean lastChoice() {
        return checked.lastChoice();
    }

    /** The setup that should be the same as the primary's. */
    Setup setup() {
        return checked.setup();
    }

    /** The disk's current fault; null if there is none. Only a server that writes each change to its disk depends on the disk. */
    synchronized DiskCanary.@Nullable Trouble diskTrouble(ServerInfo info) {
        DiskCanary watching = canary;
        if (watching == null || !info.files().logEnabled()) {
            return null;
        }
        if (!canaryStarted) {
            canaryStarted = true;
            watching.start();
        }
        DiskCanary.Trouble trouble = watching.trouble();
        // A replica goes on in memory, and the source's writes don't wait for its disk.
        return trouble != null && !info.primary() && trouble.state() == ServerState.REFUSING ? null : trouble;
    }

    private void run() {
        String warm = "";
        long nextCheckNanos = System.nanoTime();
        while (!closed) {
            keeping.save();
            Attached server = attached.get();
            if (server != null && answering && server.process().end() == null) {
                boolean fresh = !warm.equals(server.instance());
                attempt("keeping connections open", () -> keepConnections(server));
                if (fresh) {
                    warmUp();
                    warm = server.instance();
                    incompleteChecks = 0;
                }
                attempt("aborting a FAILOVER", () -> endFailover(server));
                attempt("checking for paused writes", () -> lookForPause(server));
                if (fresh || incompleteChecks > 0 || System.nanoTime() - nextCheckNanos >= 0) {
                    check(server);
                    nextCheckNanos = System.nanoTime() + CHECK_NANOS;
                }
                attempt("checking the space for a full resync", () -> checkResyncSpace(server));
            }
            awaitNextRound();
        }
    }

    /** Waits for {@link #KEEP_NANOS} or a wake-up, and saves the server's progress meanwhile. */
    private void awaitNextRound() {
        long endNanos = System.nanoTime() + KEEP_NANOS;
        while (!closed && !woken.getAndSet(false) && endNanos - System.nanoTime() > 0) {
            LockSupport.parkNanos(this, Math.min(SAVE_NANOS, endNanos - System.nanoTime()));
            keeping.save();
        }
    }

    private void keepConnections(Attached server) throws RedisProblem {
        long timeoutNanos = connectedInstance.equals(server.instance()) ? KEEP_LIMIT_NANOS : 20 * KEEP_LIMIT_NANOS;
        for (Line line : lines) {
            line.keep(server, System.nanoTime() + timeoutNanos);
        }
        connectedInstance = server.instance();
    }

    /** Runs a task of which the next round makes another attempt. The probe reports a server that does not answer. */
    private static void attempt(String name, Checks.Task task) {
        try {
            task.run();
        } catch (RedisProblem e) {
            LOG.debug("{}: {}", name, e.getMessage());
        } catch (RuntimeException e) {
            LOG.error("{} failed", name, e);
        }
    }

    private void check(Attached server) {
        Checks checks = new Checks(settings, links, accounts, server.process().pid());
        Checks.Found found = checks.run(CHECK_LIMIT_NANOS);
        if (!server.equals(attached.get())) {
            return;
        }
        if (!checks.directory().isEmpty()) {
            reportedDirectory = Path.of(checks.directory());
        }
        incompleteChecks = found.failures().isEmpty() ? 0 : incompleteChecks + 1;
        checked = found.failures().isEmpty() ? found : found.orEarlier(checked);
        checksFailed = incompleteChecks < INCOMPLETE_CHECKS_LIMIT
                ? null
                : Problem.warning(
                        ProblemCode.REDIS_CHECK_FAILED,
                        Problem.sentence("The agent cannot check " + String.join("; ", found.failures())),
                        "Fix the cause that the error names. The agent retries every 5 s.");
    }

    /** Runs the paths of an emergency once without effect: a class that loads during a failover costs milliseconds. */
    private void warmUp() {
        reset.count();
    }

    @Override
    public void close() {
        closed = true;
        woken.set(true);
        LockSupport.unpark(thread);
        if (canary != null) {
            canary.close();
        }
        try {
            thread.join(2_000);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
