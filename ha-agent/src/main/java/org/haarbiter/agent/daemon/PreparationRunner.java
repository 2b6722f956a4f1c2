package org.haarbiter.agent.daemon;

import io.netty.util.NetUtil;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.agent.engine.inspect.RoundTripTimer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the goal's {@link PreparationTask} on a thread of its own, and keeps its result fresh. Without a task it does
 * nothing, and starts no thread. The methods do not block, and are confined to the loop thread.
 */
final class PreparationRunner implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(PreparationRunner.class);
    private static final long REFRESH_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final Duration PLAN_TIMEOUT = Duration.ofSeconds(20);
    private static final Duration CHANGE_TIMEOUT = Duration.ofMinutes(1);
    private static final int ROUND_TRIP_SAMPLES = 5;
    private static final int CONNECT_TIMEOUT_MILLIS = 1_000;
    /** A server with a large buffer pool takes minutes to stop. */
    private static final Duration RESTART_TIMEOUT = Duration.ofMinutes(30);

    /** The status of a task, and the server process that was running before it was read. */
    private record Result(PreparationTask task, String instance, PreparationStatus status) {}

    /** The content of the file that records a restart in progress. */
    record Restart(Purpose purpose, boolean resumeReplication) {
        static Path file(Path stateDirectory) {
            return stateDirectory.resolve("restart-in-progress");
        }

        static Restart read(Path file) throws IOException {
            String[] fields = Files.readString(file).strip().split(" ", 2);
            return new Restart(Purpose.valueOf(fields[0]), Boolean.parseBoolean(fields[1]));
        }

        void write(Path file) throws IOException {
            DurableFiles.replace(file, purpose + " " + resumeReplication + "\n");
        }
    }

    private final Supplier<@Nullable ServerPreparer> preparers;
    private final Consumer<HostPort> reconnect;
    /**
     * Exists during a restart. An agent that finds its server stopped gets no goal, so it must know that it has to
     * start it.
     */
    private final Path restartFile;

    private final Ticker ticker;
    private final ExecutorService executor =
            Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-preparation"));

    private volatile boolean busy;
    private volatile long dueNanos;
    private volatile @Nullable Result result;
    private volatile String instance = "";
    /** True if the last goal has a role for the agent to enforce. */
    private volatile boolean enforcesRole;

    // Confined to the loop thread.
    private @Nullable PreparationTask current;
    private @Nullable PreparationTask submitted;
    private boolean restartInterrupted;

    // Confined to the executor's thread.
    private @Nullable PreparationTask completed;
    private @Nullable PreparationTask failedRestart;
    private @Nullable PreparationTask begunAddition;
    private @Nullable PreparationTask restartedAddition;
    private String lastError = "";

    /** The consumer makes a replica of a source reconnect. It is called on the runner's thread. */
    PreparationRunner(
            Supplier<@Nullable ServerPreparer> preparers,
            Consumer<HostPort> reconnect,
            Path stateDirectory,
            Ticker ticker) {
        this.reconnect = reconnect;
        this.preparers = preparers;
        this.restartFile = Restart.file(stateDirectory);
        this.ticker = ticker;
        this.restartInterrupted = Files.exists(restartFile);
    }

    /** Starts the work that is due. Called with each heartbeat. */
    void update(@Nullable Goal goal, MemberReport report) {
        instance = report.instance();
        if (goal != null) {
            enforcesRole = goal.role() != TargetRole.OBSERVE;
        }
        ClusterNode node = report.node();
        PreparationTask task = goal == null || (node != null && !node.elected()) ? null : goal.task();
        current = task;
        if (restartInterrupted) {
            restartInterrupted = false;
            submit(() -> resumeRestart(report));
        } else if (goal == null || task == null) {
            submitted = null;
            result = null;
        } else if (!busy && (!task.equals(submitted) || ticker.nanos() - dueNanos >= 0)) {
            submitted = task;
            submit(() -> run(task, goal, report));
        }
    }

    /** The result of the current task for this server process; null if there is none yet. */
    @Nullable
    PreparationStatus status(String serverInstance) {
        Result last = result;
        return last != null && last.task().equals(current) && last.instance().equals(serverInstance)
                ? last.status()
                : null;
    }

    private void submit(Runnable work) {
        busy = true;
        executor.execute(() -> {
            try {
                work.run();
            } finally {
                busy = false;
            }
        });
    }

    private void run(PreparationTask task, Goal goal, MemberReport report) {
        ServerPreparer preparer = preparers.get();
        List<ServerChange> changes = List.of();
        List<String> replicas = List.of();
        String planned = instance;
        String error = "";
        try {
            if (preparer != null) {
                preparer.setOtherServers(goal.otherMembers().values());
                if (!task.equals(completed) || task.action() == Action.PREPARE) {
                    execute(preparer, task, goal, report);
                    completed = task;
                }
                planned = instance;
                changes = preparer.plan(task.purpose(), PLAN_TIMEOUT);
                boolean listsReplicas = task.purpose() == Purpose.ADOPTION
                        ? task.id() == 0
                        : goal.role() == TargetRole.OBSERVE && isPrimary(report);
                replicas = listsReplicas ? preparer.connectedReplicas(PLAN_TIMEOUT) : List.of();
                if (task.action() == Action.APPLY_ONLINE
                        && task.stage() != ServerChange.VERIFICATION_STAGE
                        && changes.stream()
                                .anyMatch(
                                        change -> change.method() == Method.ONLINE && change.stage() <= task.stage())) {
                    completed = null;
                }
            }
        } catch (EngineException e) {
            error = String.valueOf(e.getMessage());
        } catch (IOException e) {
            error = "cannot update " + restartFile + ": " + ErrorText.of(e);
        } catch (RuntimeException e) {
            error = "internal error in the agent: " + ErrorText.of(e);
            LOG.error("{} failed", describe(task), e);
        }
        if (!error.isEmpty() && !error.equals(lastError)) {
            LOG.warn("{} failed: {}", describe(task), error);
        }
        lastError = error;
        result = new Result(
                task,
                planned,
                new PreparationStatus(
                        task.id(),
                        task.purpose(),
                        changes,
                        error,
                        resolve(report.source()),
                        replicas,
                        roundTripMicros(task.primaryAgent())));
        dueNanos = ticker.nanos() + (error.isEmpty() ? REFRESH_NANOS : RETRY_NANOS);
    }

    private void execute(ServerPreparer preparer, PreparationTask task, Goal goal, MemberReport report)
            throws EngineException, IOException {
        if (task.action() != Action.PLAN && !task.equals(completed) && lastError.isEmpty()) {
            LOG.info("starting {}", describe(task));
        }
        switch (task.action()) {
            case PLAN -> {}
            case APPLY_ONLINE -> {
                if (task.stage() == ServerChange.VERIFICATION_STAGE) {
                    preparer.changeVerification(
                            task.purpose(),
                            () -> Optional.ofNullable(goal.source()).ifPresent(reconnect),
                            CHANGE_TIMEOUT);
                } else {
                    preparer.applyOnline(task.purpose(), task.stage(), CHANGE_TIMEOUT);
                }
            }
            case CONFIGURE -> preparer.configure(task.purpose(), CHANGE_TIMEOUT);
            case RESTART -> {
                if (task.instance().equals(report.instance()) || task.equals(failedRestart)) {
                    restart(preparer, task, goal.role(), report);
                }
            }
            case PREPARE -> prepare(preparer, task, goal.role(), report);
            case FINISH -> preparer.finishRelease();
        }
    }

    /** Repeated until the member has joined, because a copy replaces the plugins that the server has installed. */
    private void prepare(ServerPreparer preparer, PreparationTask task, TargetRole role, MemberReport report)
            throws EngineException, IOException {
        if (!task.equals(begunAddition)) {
            preparer.beginAddition(PLAN_TIMEOUT);
            begunAddition = task;
        }
        List<ServerChange> changes = new ArrayList<>(preparer.plan(Purpose.ADOPTION, PLAN_TIMEOUT));
        boolean verifies = changes.removeIf(change -> change.stage() == ServerChange.VERIFICATION_STAGE);
        int lastStage = changes.stream().mapToInt(ServerChange::stage).max().orElse(0);
        if (lastStage > 0) {
            preparer.applyOnline(Purpose.ADOPTION, lastStage, CHANGE_TIMEOUT);
        }
        if (changes.stream().anyMatch(change -> change.method() == Method.RESTART)) {
            if (task.equals(restartedAddition)) {
                throw new EngineException(
                        "The server was restarted, but still lacks settings. Check that it reads the arbiter's configuration file last, and restart the agent.");
            }
            restart(preparer, task, role, report);
            restartedAddition = task;
        } else if (changes.stream().anyMatch(change -> change.method() == Method.CONFIG_FILE)) {
            preparer.configure(Purpose.ADOPTION, CHANGE_TIMEOUT);
        }
        if (verifies) {
            preparer.changeVerification(Purpose.ADOPTION, () -> {}, CHANGE_TIMEOUT);
        }
    }

    private void restart(ServerPreparer preparer, PreparationTask task, TargetRole role, MemberReport report)
            throws EngineException, IOException {
        if (task.equals(failedRestart)) {
            // Each attempt disconnects the server's clients, so only an operator starts another.
            throw new EngineException(lastError);
        }

        if (isPrimary(report)
                || (role != TargetRole.OBSERVE && role != TargetRole.REPLICA && role != TargetRole.FENCED)) {
            throw new EngineException("the server is not restarted, because it is or may become the primary");
        }
        if (task.purpose() == Purpose.ADOPTION) {
            preparer.configure(Purpose.ADOPTION, CHANGE_TIMEOUT);
        }
        Restart restart = new Restart(task.purpose(), role == TargetRole.OBSERVE);
        restart.write(restartFile);
        failedRestart = task;
        restartAndForget(preparer, restart);
        failedRestart = null;
    }

    private void restartAndForget(ServerPreparer preparer, Restart restart) throws EngineException, IOException {
        try {
            preparer.restart(restart.purpose(), () -> restart.resumeReplication() && !enforcesRole, RESTART_TIMEOUT);
        } finally {
            if (!executor.isShutdown()) {
                DurableFiles.delete(restartFile);
            }
        }
    }

    /** Repeats the restart that the previous agent began, unless the server is back in service. */
    private void resumeRestart(MemberReport report) {
        ServerPreparer preparer = preparers.get();
        try {
            if (preparer == null || isPrimary(report) || report.receiving()) {
                DurableFiles.delete(restartFile);
                return;
            }
            Restart restart = Restart.read(restartFile);
            LOG.info("completing the restart that the previous agent began");
            restartAndForget(preparer, restart);
        } catch (EngineException | IOException | RuntimeException e) {
            LOG.error(
                    "cannot complete the restart recorded in {}; start the server and its replication manually",
                    restartFile,
                    e);
        }
    }

    private static boolean isPrimary(MemberReport report) {
        return report.writable() && report.source() == null;
    }

    private static List<HostPort> resolve(@Nullable HostPort source) {
        if (source == null) {
            return List.of();
        }
        try {
            return Arrays.stream(InetAddress.getAllByName(source.host()))
                    .map(address -> new HostPort(NetUtil.toAddressString(address), source.port()))
                    .toList();
        } catch (UnknownHostException e) {
            // The masters then report that the source is not the primary's address.
            LOG.debug("cannot resolve the replication source {}", source, e);
            return List.of();
        }
    }

    /**
     * Times TCP handshakes, which the other host's kernel answers; 0 if that fails. The server's own port would not do:
     * it counts each as an aborted connection, and finally blocks this host.
     */
    static long roundTripMicros(@Nullable HostPort agent) {
        if (agent == null) {
            return 0;
        }
        InetSocketAddress address = new InetSocketAddress(agent.host(), agent.port());
        try {
            return Math.max(1, RoundTripTimer.minMicros(ROUND_TRIP_SAMPLES, () -> {
                try (Socket socket = new Socket()) {
                    socket.connect(address, CONNECT_TIMEOUT_MILLIS);
                }
            }));
        } catch (IOException e) {
            // The plan then says that the round trip is unknown.
            LOG.debug("cannot measure the round trip to {}", agent, e);
            return 0;
        }
    }

    private static String describe(PreparationTask task) {
        return (task.purpose() + " task " + task.action())
                .toLowerCase(Locale.ROOT)
                .replace('_', '-');
    }

    /** Interrupts the running task. Thread-safe. */
    @Override
    public void close() {
        executor.shutdownNow();
    }
}
