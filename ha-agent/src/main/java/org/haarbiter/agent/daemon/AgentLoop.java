package org.haarbiter.agent.daemon;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.PeerList;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link AgentCore} over an {@link Engine}. The thread that carries the links to the masters owns the core, too: on a
 * busy machine each turn of another thread would cost milliseconds of a failover. The engine's looks, commands and fences each
 * have a thread of their own, so that none waits for another.
 */
public final class AgentLoop implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AgentLoop.class);

    /** A step that goes on failing in the same way is logged this often. */
    private static final long LOG_REPEAT_NANOS = 10_000_000_000L;

    private static final Duration EXPORT_TIMEOUT = Duration.ofMinutes(10);

    /** The time limit of a rebuild. A copy of a large server takes hours; a copy that stands still ends by itself. */
    private static final Duration REBUILD_TIMEOUT = Duration.ofHours(24);

    /**
     * The time after which a fence counts as stuck, once its server must be killed. No fence takes so long: it waits one second for the
     * kernel.
     */
    private static final long FENCE_STUCK_NANOS = 3_000_000_000L;

    /** A failure that was logged. */
    private record Failure(Step step, String problem, long nanos) {}

    private final AgentCore core;
    private final Engine engine;
    private final Timing timing;
    private final Ticker ticker;
    private final LongSupplier wallClock;
    private final Masters masters;
    private final Peers peers;
    private final UnaryOperator<MemberReport> reportEnricher;
    private final ConcurrentHashMap<StepCount, LongAdder> stepCounts = new ConcurrentHashMap<>();
    private final ExecutorService probeExecutor;
    private final ExecutorService commandExecutor;
    private final ExecutorService fenceExecutor;
    private final ExecutorService rebuildExecutor;
    private final Path exportDirectory;
    private volatile @Nullable String rebuildProgress;
    private final EventExecutor eventLoop;
    private final WatchdogReporter watchdog;
    private volatile boolean probed;
    private volatile boolean closed;
    private volatile @Nullable Failure lastFailure;
    private volatile @Nullable MemberReport latestReport;
    private volatile @Nullable ServerHealth health;

    // Only the loop's thread uses these.
    private boolean probing;
    private boolean probeAgain;
    private @Nullable String loggedUnreachableReason;
    private long nextHeartbeatNanos;
    private long wakeNanos;
    private @Nullable Future<?> wakeTask;

    /** When the fence that is under way began; 0 while none is. */
    private long fenceStartNanos;

    /** The last time at which a server that is slow to close still had time left. */
    private long lastGraceNanos = Long.MIN_VALUE;

    /**
     * The loop's intervals and time limits.
     *
     * @param heartbeatIntervalMillis the time between heartbeats, and between probes of the server if {@link AgentCore#isProbeDue}
     * @param probeTimeoutMillis the longest a probe may take
     * @param commandTimeoutMillis the longest a command may take
     * @param fenceTimeoutMillis the longest a fence may take
     */
    public record Timing(
            int heartbeatIntervalMillis, int probeTimeoutMillis, int commandTimeoutMillis, int fenceTimeoutMillis) {
        /** The shortest command timeout, in ms: twice the time for which a SQL server lets the agent wait for a lock. */
        public static final int MIN_COMMAND_MILLIS = 2_000;
    }

    /** The masters, as receivers of heartbeats. Called on the loop's thread; must not block. */
    public interface Masters {
        /** A heartbeat that is due goes to every master: each may be the next leader. */
        void broadcast(Heartbeat heartbeat);

        /**
         * Sends the leader an early heartbeat, with news that it may be waiting for. The other masters get the news with the next heartbeat
         * that is due. In a switch each message takes processor time from the messages that open the group again.
         */
        void sendToLeader(Heartbeat heartbeat);
    }

    /** The other agents of the group. Called on the loop's thread; must not block. */
    public interface Peers {
        /** Keeps these peers reachable. Called with each heartbeat that is due. */
        void update(PeerList list);

        /** Sends the request to all peers. */
        void broadcast(PeerLeaseRequest request);
    }

    /**
     * Starts at once.
     *
     * @param reportEnricher adds what only the process knows (say, an unreachable master) to the sighting's problems
     * @param exportDirectory the directory in which the data that only this server held is saved before a rebuild
     * @param eventLoop the thread that owns the core, and calls {@code masters} and {@code reportEnricher}. Its queue is bounded: one probe,
     *     one command and one fence at a time, and the end of each server process
     * @param watchdog is told after each turn of that thread, unless a fence has been under way for too long. Then it is better
     *     that another process fences
     */
    public AgentLoop(
            AgentCore core,
            Engine engine,
            Timing timing,
            Ticker ticker,
            LongSupplier wallClock,
            Masters masters,
            Peers peers,
            UnaryOperator<MemberReport> reportEnricher,
            Path exportDirectory,
            EventExecutor eventLoop,
            WatchdogReporter watchdog) {
        this.core = core;
        this.engine = engine;
        this.timing = timing;
        this.ticker = ticker;
        this.wallClock = wallClock;
        this.masters = masters;
        this.peers = peers;
        this.reportEnricher = reportEnricher;
        this.eventLoop = eventLoop;
        this.watchdog = watchdog;
        this.probeExecutor = Executors.newSingleThreadExecutor(threadFactory("look"));
        this.commandExecutor = Executors.newSingleThreadExecutor(threadFactory("command"));
        this.fenceExecutor = Executors.newSingleThreadExecutor(threadFactory("fence"));
        this.rebuildExecutor = Executors.newSingleThreadExecutor(threadFactory("rebuild"));
        this.exportDirectory = exportDirectory;
        this.nextHeartbeatNanos = ticker.nanos();
        engine.onExit((instance, evidence) -> {
            post(() -> core.onProcessExit(instance, evidence));
            LOG.warn("server process ended: {} ({})", evidence, instance);
        });
        post(() -> {});
    }

    private static ThreadFactory threadFactory(String name) {
        return task -> {
            Thread thread = new Thread(task, "agent-" + name);
            thread.setDaemon(true);
            return thread;
        };
    }

    /** A leader's answer. On the loop's thread. */
    public void onResponse(HeartbeatResponse response) {
        run(() -> {
            core.onResponse(response, ticker.nanos());
            if (isManaged()) {
                engine.markAdopted();
            }
        });
    }

    /** True if the current goal lets the agent change its server. On the loop's thread. */
    boolean isManaged() {
        Goal goal = core.goal();
        return goal != null && goal.role() != TargetRole.OBSERVE;
    }

    /** Answers another agent that asks for a lease. On the loop's thread. */
    public PeerLeaseResponse onPeerRequest(PeerLeaseRequest request, Predicate<String> isAtHost) {
        PeerLeaseResponse response = core.onPeerRequest(request, isAtHost, ticker.nanos());
        run(() -> {});
        return response;
    }

    /** Another agent has answered. On the loop's thread. */
    public void onResponse(PeerLeaseResponse response) {
        run(() -> core.onPeerResponse(response));
    }

    /** The agent's disk holds this epoch. On the loop's thread. */
    void onEpochPersisted(long epoch) {
        core.onEpochPersisted(epoch);
    }

    /** The sighting that was last sent to a master; null before the first heartbeat. Any thread. */
    public @Nullable MemberReport latestReport() {
        return latestReport;
    }

    /** The server's health as of the loop's last turn; null before the first probe and once the loop is closed. Any thread. */
    public @Nullable ServerHealth health() {
        return health;
    }

    /** True if the server may take writes under this epoch now. Any thread. */
    public boolean hasLease(long epoch) {
        return core.hasLease(epoch, ticker.nanos());
    }

    private long graceNanos() {
        return core.graceNanos(ticker.nanos());
    }

    /** How long the server may go on taking writes without a further answer, in ns; 0 where it may not. Any thread. */
    public long leaseRemainingNanos() {
        return core.leaseRemainingNanos(ticker.nanos());
    }

    /** A kind of step and how it ended. */
    public record StepCount(String step, String outcome) {}

    /** How often each step was carried out since the start. Any thread. */
    public Map<StepCount, Long> stepCounts() {
        Map<StepCount, Long> counts = new LinkedHashMap<>();
        stepCounts.forEach((key, count) -> counts.put(key, count.sum()));
        return counts;
    }

    /** Runs the event on the loop's thread, and then whatever follows from it. Runs nothing once the loop is closed. Any thread. */
    void post(Runnable event) {
        try {
            eventLoop.execute(() -> run(event));
        } catch (RejectedExecutionException e) {
            if (!closed) {
                throw e;
            }
        }
    }

    private void run(Runnable event) {
        if (closed) {
            return;
        }
        try {
            event.run();
            advance();
            health = core.health();
            long now = ticker.nanos();
            lastGraceNanos = core.graceNanos(now) > 0 ? now : lastGraceNanos;
            if (fenceStartNanos == 0 || now - Math.max(fenceStartNanos, lastGraceNanos) < FENCE_STUCK_NANOS) {
                watchdog.recordProgress(now);
            }
        } catch (RuntimeException e) {
            if (closed && e instanceof RejectedExecutionException) {
                // Another thread has closed the loop in the middle of this turn.
                return;
            }
            LOG.error("a fault in the agent itself", e);
        }
        scheduleWakeup();
    }

    private void scheduleWakeup() {
        long now = ticker.nanos();
        long next = Math.min(Math.min(nextHeartbeatNanos, core.deadlineNanos(now)), watchdog.dueNanos(now));
        Future<?> scheduled = wakeTask;
        if (scheduled != null) {
            if (wakeNanos <= next) {
                return;
            }
            scheduled.cancel(false);
        }
        wakeNanos = next;
        wakeTask = eventLoop.schedule(this::wake, Math.max(0, next - now), TimeUnit.NANOSECONDS);
    }

    private void wake() {
        wakeTask = null;
        long lateNanos = ticker.nanos() - wakeNanos;
        run(() -> {});
        if (lateNanos > toNanos(timing.fenceTimeoutMillis())) {
            LOG.warn(
                    "the agent stood still for {} ms, longer than a fence may take: the host lacks processors or memory, or its disk hangs",
                    TimeUnit.NANOSECONDS.toMillis(lateNanos));
        }
    }

    private void advance() {
        Step step = core.nextStep(ticker.nanos(), wallClock.getAsLong());
        while (step != null) {
            execute(step);
            step = core.nextStep(ticker.nanos(), wallClock.getAsLong());
        }
        long now = ticker.nanos();
        boolean due = now >= nextHeartbeatNanos;
        if (core.hasProbed() && (due || core.hasUnreportedChange())) {
            sendHeartbeat(now, due);
        }
        if (due) {
            Goal goal = core.goal();
            peers.update(goal == null ? PeerList.NONE : goal.peers());
            PeerLeaseRequest request = core.peerRequest(now);
            if (request != null) {
                peers.broadcast(request);
            }
            nextHeartbeatNanos = Math.max(nextHeartbeatNanos + toNanos(timing.heartbeatIntervalMillis()), now);
            if (core.isProbeDue()) {
                probe();
            }
        }
        if (core.isPositionAwaited() && !probing) {
            probe();
        }
    }

    private void sendHeartbeat(long now, boolean due) {
        Heartbeat heartbeat = core.heartbeat(now);
        MemberReport report = reportEnricher.apply(heartbeat.report());
        String progress = rebuildProgress;
        if (progress != null) {
            List<Problem> problems = new ArrayList<>(report.problems());
            // The progress replaces the engine's own, less detailed report.
            problems.removeIf(problem -> problem.code() == ProblemCode.REBUILD_IN_PROGRESS);
            problems.add(
                    0,
                    Problem.warning(ProblemCode.REBUILD_IN_PROGRESS, progress, "")
                            .withSubject(report.member()));
            report = report.withProblems(problems);
        }
        latestReport = report;
        Heartbeat enriched =
                new Heartbeat(heartbeat.session(), heartbeat.sequence(), heartbeat.probedAfterSequence(), report);
        if (due) {
            masters.broadcast(enriched);
        } else {
            masters.sendToLeader(enriched);
        }
    }

    private void probe() {
        if (probing) {
            probeAgain = true;
            return;
        }
        probing = true;
        probeExecutor.execute(() -> {
            long startNanos = ticker.nanos();
            Observation observation = observe();
            post(() -> {
                probing = false;
                if (observation != null) {
                    core.onObservation(observation, startNanos);
                    logReachability();
                    probed = true;
                }
                if (probeAgain) {
                    probeAgain = false;
                    probe();
                }
            });
        });
    }

    /** Logs why the server isn't reached, or that it is reached now. An operator who has just started the agent reads the log first. */
    private void logReachability() {
        String reason = core.unreachableReason();
        if (reason != null && !reason.equals(loggedUnreachableReason)) {
            LOG.warn("the server isn't reached: {}", reason);
        } else if (reason == null && loggedUnreachableReason != null) {
            LOG.info("the server is reached");
        }
        loggedUnreachableReason = reason;
    }

    private @Nullable Observation observe() {
        try {
            return engine.observe(Duration.ofMillis(timing.probeTimeoutMillis()));
        } catch (RuntimeException e) {
            LOG.error("looking at the server failed", e);
            return null;
        }
    }

    private void execute(Step step) {
        // A step that fails is given again every 100 ms or so, for as long as its cause lasts.
        String loggedProblem = recentlyLoggedProblem(step);
        // It is repeated every second, and logged only when it finds clients.
        boolean routine = step instanceof Step.DisconnectClients;
        if (step instanceof Step.Fence) {
            fenceStartNanos = ticker.nanos();
        }
        executorFor(step).execute(() -> {
            String problem = null;
            Observation after = null;
            long startNanos = ticker.nanos();
            try {
                after = runStep(step);
            } catch (EngineException e) {
                problem = e.getMessage();
                if (Objects.equals(loggedProblem, problem)) {
                    LOG.debug("step {} failed again: {}", step, problem);
                } else {
                    LOG.warn("step {} failed: {}", step, problem);
                    lastFailure = new Failure(step, String.valueOf(problem), ticker.nanos());
                }
            } catch (RuntimeException e) {
                problem = "a fault in the agent itself while it carried out " + step + ": " + e;
                LOG.error("step {} failed", step, e);
            }
            long endNanos = ticker.nanos();
            String message = problem;
            Observation observation = after;
            stepCounts
                    .computeIfAbsent(
                            new StepCount(step.getClass().getSimpleName(), problem == null ? "succeeded" : "failed"),
                            key -> new LongAdder())
                    .increment();
            post(() -> {
                if (step instanceof Step.Fence) {
                    fenceStartNanos = 0;
                }
                if (observation == null) {
                    core.onStepFinished(step, message, ticker.nanos());
                    probe();
                } else {
                    core.onStepFinished(step, observation, startNanos, ticker.nanos());
                }
            });
            // Last: a line of the log takes as long as the command, and the group waits for what comes of that.
            if (problem == null && !routine) {
                LOG.info(
                        "step {} done in {} ms",
                        step.getClass().getSimpleName(),
                        String.format(Locale.ROOT, "%.1f", (endNanos - startNanos) / 1e6));
            }
        });
        if (loggedProblem == null && !routine) {
            LOG.info("step: {}", step);
        }
    }

    private ExecutorService executorFor(Step step) {
        return step instanceof Step.Fence
                ? fenceExecutor
                : step instanceof Step.Rebuild ? rebuildExecutor : commandExecutor;
    }

    /** The problem that was logged for this step a short while ago; null if no recent failure was logged, or it was another step's. */
    private @Nullable String recentlyLoggedProblem(Step step) {
        Failure last = lastFailure;
        return last != null && last.step().equals(step) && ticker.nanos() - last.nanos() < LOG_REPEAT_NANOS
                ? last.problem()
                : null;
    }

    /**
     * Has the engine carry out a step.
     *
     * @return the command's observation of the server after its work; null if a probe must tell
     */
    private @Nullable Observation runStep(Step step) throws EngineException {
        Duration timeout = Duration.ofMillis(timing.commandTimeoutMillis());
        if (step instanceof Step.Fence) {
            engine.fence(Duration.ofMillis(timing.fenceTimeoutMillis()), this::graceNanos);
        } else if (step instanceof Step.Drain) {
            return engine.drain(timeout);
        } else if (step instanceof Step.Kill) {
            engine.kill();
        } else if (step instanceof Step.Seal) {
            return engine.seal(timeout);
        } else if (step instanceof Step.Promote promote) {
            engine.promote(promote.request(), () -> !closed && core.hasLease(promote.epoch(), ticker.nanos()), timeout);
        } else if (step instanceof Step.FinishPromotion) {
            engine.finishPromotion(timeout);
        } else if (step instanceof Step.Follow follow) {
            engine.follow(follow.request(), timeout);
        } else if (step instanceof Step.DisconnectClients) {
            int clients = engine.disconnectClients(timeout);
            if (clients > 0) {
                LOG.info("disconnected {} clients of this former primary", clients);
            }
        } else if (step instanceof Step.Rebuild rebuild) {
            rebuild(rebuild);
        } else if (step instanceof Step.SetRequiredAcks setAcks) {
            engine.setRequiredAcks(setAcks.previousAcks(), setAcks.requiredAcks(), timeout);
        }
        return null;
    }

    private void rebuild(Step.Rebuild step) throws EngineException {
        try {
            if (step.exportErrant()) {
                rebuildProgress = "Rebuilding from " + step.donor() + ": saving errant transactions.";
                ErrantTransactions exported =
                        engine.exportErrantTransactions(step.primaryPosition(), exportDirectory, EXPORT_TIMEOUT);
                if (exported != null) {
                    String message = exported.transactions() + " "
                            + engine.capabilities().positionKind().unit() + " that the primary lacks ("
                            + exported.positions()
                            + ") are saved in " + exported.file();
                    LOG.warn("{}", message);
                    post(() -> core.recordErrantExport(message));
                }
            }
            engine.rebuild(
                    step.donor(),
                    (stage, done, total) -> rebuildProgress = "Rebuilding from " + step.donor() + ": " + stage + ", "
                            + (done >> 20) + (total < 0 ? "" : " of " + (total >> 20)) + " MB.",
                    REBUILD_TIMEOUT);
        } finally {
            rebuildProgress = null;
        }
    }

    private static long toNanos(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    /** True once the server was looked at. Any thread. */
    boolean hasProbed() {
        return probed;
    }

    /**
     * Ends the loop for a stop in good order. The server is fenced first if it has to be.
     *
     * @param timeout the time limit for the whole stop
     * @return the end of the lease under which the server is left open, or {@link Long#MIN_VALUE} if it holds none. Null if the
     *     server couldn't be left in good order
     */
    @Nullable
    Long stopGracefully(Duration timeout) {
        CompletableFuture<Long> leaseEnd = new CompletableFuture<>();
        CompletableFuture<Boolean> fenced = new CompletableFuture<>();
        long deadline = ticker.nanos() + timeout.toNanos();
        try {
            eventLoop.execute(() -> {
                try {
                    Step.Fence fence = closed ? null : core.fenceBeforeStop(ticker.nanos());
                    closed = true;
                    // Load balancers are told before the server is fenced.
                    health = null;
                    fenceExecutor.execute(() -> fenced.complete(fence == null || tryFence(fence)));
                    leaseEnd.complete(core.leaseEndNanos());
                } catch (RuntimeException e) {
                    leaseEnd.completeExceptionally(e);
                }
            });
            long leaseEndNanos = leaseEnd.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
            // Behind a fence that is under way, if one is.
            return fenced.get(Math.max(0, deadline - ticker.nanos()), TimeUnit.NANOSECONDS) ? leaseEndNanos : null;
        } catch (RejectedExecutionException | ExecutionException | TimeoutException e) {
            LOG.error("the server can't be left in good order", e);
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    private boolean tryFence(Step.Fence fence) {
        LOG.warn("fencing before the stop: {}", fence.reason());
        try {
            engine.fence(Duration.ofMillis(timing.fenceTimeoutMillis()), this::graceNanos);
            return true;
        } catch (EngineException e) {
            LOG.error("fencing before the stop: {}", e.getMessage());
            return false;
        }
    }

    /** Ends the engine's threads, not the loop's; the server stays as it is. */
    @Override
    public void close() {
        closed = true;
        health = null;
        probeExecutor.shutdownNow();
        commandExecutor.shutdownNow();
        fenceExecutor.shutdownNow();
        rebuildExecutor.shutdownNow();
    }

    /** Waits until the command that was under way at {@link #close} has ended, or its time is up. */
    void awaitCommand() throws InterruptedException {
        if (!commandExecutor.awaitTermination(timing.commandTimeoutMillis(), TimeUnit.MILLISECONDS)) {
            LOG.warn("a command is still under way after {} ms", timing.commandTimeoutMillis());
        }
    }
}
