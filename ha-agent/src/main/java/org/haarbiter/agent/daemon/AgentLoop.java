package org.haarbiter.agent.daemon;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.Future;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.HandedOverLease;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.PrimaryProber;
import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ErrantTransactions;
import org.haarbiter.agent.engine.GracePeriod;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.RebuildOptions;
import org.haarbiter.common.join.JoinProgress;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.text.EnumLabels;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link AgentCore} against an {@link Engine}. The core runs on the I/O thread of the master connections,
 * because on a busy host each thread handoff would add milliseconds to a failover. Probes, commands and fences each
 * have their own thread, so they never block each other.
 */
public final class AgentLoop implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AgentLoop.class);

    /** The log interval for a step that keeps failing with the same error. */
    private static final long LOG_REPEAT_NANOS = 10_000_000_000L;

    private static final Duration EXPORT_TIMEOUT = Duration.ofMinutes(10);

    /** Rebuilding a large server takes hours. A stalled transfer aborts automatically. */
    private static final Duration REBUILD_TIMEOUT = Duration.ofHours(24);

    /**
     * How long after the kill deadline a fence counts as stuck. A normal fence is faster: it waits one second for the
     * kernel.
     */
    private static final long FENCE_STUCK_NANOS = 3_000_000_000L;

    private static final long FULL_LEASE_POLL_MILLIS = 10;

    /** A failure that was logged. */
    private record Failure(Step step, String problem, long nanos) {}

    private final AgentCore core;
    private final Engine engine;
    private final Timing timing;
    private final CommandTimeouts commandTimeouts;
    private final Ticker ticker;
    private final LongSupplier wallClock;
    private final Masters masters;
    private final Peers peers;
    private final Supplier<HostStatus> hostStatus;
    private final ConcurrentHashMap<StepCount, LongAdder> stepCounts = new ConcurrentHashMap<>();
    private final ExecutorService probeExecutor;
    private final ExecutorService commandExecutor;
    private final ExecutorService fenceExecutor;
    private final ExecutorService rebuildExecutor;
    private final Path exportDirectory;
    private volatile @Nullable String rebuildProgress;

    /** The core's goal, for other threads. */
    private volatile @Nullable Goal latestGoal;

    private final EventExecutor eventLoop;
    private final WatchdogReporter watchdog;
    private final @Nullable VirtualIpHolder virtualIps;
    private final ReplyGateHolder replyGate;
    private final GracePeriod gracePeriod;
    private volatile boolean probed;
    private volatile boolean closed;
    private volatile @Nullable Failure lastFailure;
    private volatile @Nullable MemberReport latestReport;
    private volatile @Nullable ServerHealth health;
    private volatile @Nullable HandedOverLease handedOverLease;
    private volatile boolean fencedBeforeStop;

    // Confined to the loop thread.
    private boolean probing;
    private boolean inheritedAcksLimited;
    private boolean probeAgain;
    private @Nullable String loggedUnreachableReason;
    private long nextHeartbeatNanos;
    private long nextStallProbeNanos = Long.MAX_VALUE;
    private long wakeNanos;
    private @Nullable Future<?> wakeTask;

    /** The start time of the running fence; 0 if there is none. */
    private long fenceStartNanos;

    /** The last time at which a server that is slow to fence still had grace time left. */
    private long lastGraceNanos = Long.MIN_VALUE;

    /**
     * The loop's intervals and timeouts.
     *
     * @param heartbeatIntervalMillis the interval between heartbeats, and between probes if
     *     {@link AgentCore#isProbeDue}
     * @param probeTimeoutMillis the probe timeout
     * @param commandTimeoutMillis the timeout of a command's first attempt
     * @param fenceTimeoutMillis the fence timeout
     */
    public record Timing(
            int heartbeatIntervalMillis, int probeTimeoutMillis, int commandTimeoutMillis, int fenceTimeoutMillis) {
        /** The minimum command timeout, in ms: twice the agent's lock wait timeout on a SQL server. */
        public static final int MIN_COMMAND_MILLIS = 2_000;
    }

    /** Sends heartbeats to the masters. Called on the loop thread; must not block. */
    public interface Masters {
        /** Sends a periodic heartbeat to every master, since any of them may be the next leader. */
        void broadcast(Heartbeat heartbeat);

        /**
         * Sends an early heartbeat to the leader only. The other masters receive the change with the next periodic
         * heartbeat, because during a switch every extra message competes for CPU time with the promotion.
         */
        void sendToLeader(Heartbeat heartbeat);
    }

    /** The other agents of the group. Called on the loop's thread; must not block. */
    public interface Peers {
        /** Maintains connections to these peers. Called with each periodic heartbeat. */
        void update(PeerList list);

        /** Sends the request to all peers. */
        void broadcast(PeerLeaseRequest request);

        /** Pings a member's agent, which leads to {@link AgentLoop#onPong}. */
        void ping(String member);

        /**
         * Tests whether a member's host responds at this address, or at its agent's if null. If so, runs
         * {@code onResponse} on the loop's thread.
         */
        void probeHost(String member, @Nullable HostPort server, Runnable onResponse);
    }

    /**
     * Creates and starts the loop.
     *
     * @param hostStatus supplies the parts of the report that only the daemon knows, such as an unreachable master
     * @param exportDirectory where errant transactions are exported before a rebuild
     * @param eventLoop the thread that owns the core and calls {@code masters} and {@code hostStatus}. Its queue is
     *     bounded: one probe, one command and one fence at a time, plus each server process exit
     * @param watchdog notified after each loop iteration unless a fence is stuck, in which case another process should
     *     fence
     * @param virtualIps started and stopped with the loop; null for none
     * @param replyGate closed with the loop
     */
    AgentLoop(
            AgentCore core,
            Engine engine,
            Timing timing,
            Ticker ticker,
            LongSupplier wallClock,
            Masters masters,
            Peers peers,
            Supplier<HostStatus> hostStatus,
            Path exportDirectory,
            EventExecutor eventLoop,
            WatchdogReporter watchdog,
            @Nullable VirtualIpHolder virtualIps,
            ReplyGateHolder replyGate) {
        this.core = core;
        this.engine = engine;
        this.timing = timing;
        this.commandTimeouts = new CommandTimeouts(Duration.ofMillis(timing.commandTimeoutMillis()));
        this.ticker = ticker;
        this.wallClock = wallClock;
        this.masters = masters;
        this.peers = peers;
        this.hostStatus = hostStatus;
        this.eventLoop = eventLoop;
        this.watchdog = watchdog;
        this.virtualIps = virtualIps;
        this.replyGate = replyGate;
        GracePeriod untilDeadline = this::graceNanos;
        this.gracePeriod = untilDeadline.orElse(
                listeners -> !core.isReplacedIn(latestGoal) && replyGate.withholdReplies(listeners));
        this.probeExecutor = Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-probe"));
        this.commandExecutor = Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-command"));
        this.fenceExecutor = Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-fence"));
        this.rebuildExecutor = Executors.newSingleThreadExecutor(DaemonThreads.factory("agent-rebuild"));
        this.exportDirectory = exportDirectory;
        this.nextHeartbeatNanos = ticker.nanos();
        engine.onExit((instance, evidence) -> {
            postExit(instance, evidence);
            LOG.warn("server process exited: {} ({})", evidence, instance);
        });
        if (virtualIps != null) {
            virtualIps.start();
        }
        // Starts the loop. The core ignores this exit, but a real one then does not wait for the JVM to link the
        // lambda.
        postExit("", "");
    }

    private void postExit(String instance, String evidence) {
        post(() -> {
            core.onProcessExit(instance, evidence);
            // A shard's election waits for the open slots that the node has left in its file.
            if (!instance.isEmpty() && engine.capabilities().protocol().electsPrimary()) {
                probe();
            }
        });
    }

    /** Processes a leader's response. Call on the loop thread. */
    public void onResponse(HeartbeatResponse response) {
        run(() -> {
            core.onResponse(response, ticker.nanos());
            engine.markLeaderContact(
                    Duration.ofNanos(core.leaderContactNanos(timing.heartbeatIntervalMillis(), ticker.nanos())));
            Goal goal = core.goal();
            latestGoal = goal;
            if (goal != null && goal.role() == TargetRole.PRIMARY) {
                engine.markPrimary(goal.epoch());
            }
            engine.inspectErrantTransactions(goal == null ? "" : goal.errant().inspect());
            if (isManaged()) {
                engine.markAdopted();
            } else if (isReleased()) {
                engine.markReleased();
            }
        });
    }

    private boolean isReleased() {
        Goal goal = core.goal();
        return goal != null && goal.released();
    }

    /** True if the current goal allows the agent to modify its server. Call on the loop thread. */
    boolean isManaged() {
        Goal goal = core.goal();
        return goal != null && goal.role() != TargetRole.OBSERVE;
    }

    /** Handles another agent's lease request. Call on the loop thread. */
    public PeerLeaseResponse onPeerRequest(PeerLeaseRequest request, Predicate<String> isAtHost) {
        PeerLeaseResponse response = core.onPeerRequest(request, isAtHost, ticker.nanos());
        run(() -> {});
        return response;
    }

    /** Processes a peer's response to a lease request. Call on the loop thread. */
    public void onResponse(PeerLeaseResponse response) {
        run(() -> core.onPeerResponse(response));
    }

    /** Processes a pong from a member's agent. Call on the loop thread. */
    void onPong(String member) {
        core.prober().onPong(member, ticker.nanos());
        Future<?> scheduled = wakeTask;
        if (!closed && scheduled != null) {
            // The wake-up for a missing pong is no longer needed.
            scheduled.cancel(false);
            wakeTask = null;
            scheduleWakeup();
        }
    }

    /** Records that the epoch has been persisted. Call on the loop thread. */
    void onEpochPersisted(long epoch) {
        core.onEpochPersisted(epoch);
    }

    /** The last report sent to a master; null before the first heartbeat. Thread-safe. */
    public @Nullable MemberReport latestReport() {
        return latestReport;
    }

    /** The current goal; null before the first. Thread-safe. */
    @Nullable
    Goal latestGoal() {
        return latestGoal;
    }

    /**
     * The server's health as of the last loop iteration; null before the first probe and after the loop is closed.
     * Thread-safe.
     */
    public @Nullable ServerHealth health() {
        return health;
    }

    /** How far the member is from being a replica. Thread-safe. */
    JoinProgress joinProgress() {
        return JoinProgressDescriber.describe(latestGoal, latestReport, health);
    }

    /** True if the lease currently allows writes in this epoch. Thread-safe. */
    public boolean hasLease(long epoch) {
        return core.hasLease(epoch, ticker.nanos());
    }

    private long graceNanos() {
        return core.graceNanos(ticker.nanos());
    }

    /** How long the server may accept writes without a lease renewal, in ns; 0 if there is no lease. Thread-safe. */
    public long leaseRemainingNanos() {
        return core.leaseRemainingNanos(ticker.nanos());
    }

    /** The lease that the next agent would inherit now; null for none. Thread-safe. */
    @Nullable
    HandedOverLease handedOverLease() {
        return leaseRemainingNanos() == 0 ? null : handedOverLease;
    }

    /** A step type and its outcome. */
    public record StepCount(String step, String outcome) {}

    /** The number of executions of each step since startup. Thread-safe. */
    public Map<StepCount, Long> stepCounts() {
        Map<StepCount, Long> counts = new LinkedHashMap<>();
        stepCounts.forEach((key, count) -> counts.put(key, count.sum()));
        return counts;
    }

    /**
     * Runs the event on the loop thread, followed by any resulting steps. Does nothing once the loop is closed.
     * Thread-safe.
     */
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
            handedOverLease = core.handedOverLease();
            selectWatchdogTimeout(ticker.nanos());
            advance();
            health = core.health();
            long now = ticker.nanos();
            if (virtualIps != null) {
                virtualIps.update(virtualIpInput(now));
            }
            Goal goal = core.goal();
            replyGate.update(
                    core.isWritableWithoutAcks(),
                    core.writeStatus(now),
                    goal == null ? 0 : goal.leaseMillis(),
                    core.leaseRemainingNanos(now),
                    now);
            lastGraceNanos = core.graceNanos(now) > 0 ? now : lastGraceNanos;
            if (fenceStartNanos == 0 || now - Math.max(fenceStartNanos, lastGraceNanos) < FENCE_STUCK_NANOS) {
                watchdog.recordProgress(now);
            }
        } catch (RuntimeException e) {
            if (closed && e instanceof RejectedExecutionException) {
                // Another thread closed the loop during this iteration.
                return;
            }
            LOG.error("internal error in the agent", e);
        }
        scheduleWakeup();
    }

    private void selectWatchdogTimeout(long now) {
        // A starved agent must not be killed, and its server fenced, while most of a restart lease is left.
        boolean unhurried = core.restartId() != 0 && watchdog.allowsRelaxedTimeout(core.leaseEndNanos(), now);
        watchdog.selectTimeout(
                core.mayNeedFence() && !unhurried,
                core.commitsWaitForAcks(),
                core.goal() != null || unhurried,
                replyGate.isStrict(),
                now);
    }

    private VirtualIpPolicy.Input virtualIpInput(long now) {
        Goal goal = core.goal();
        ServerHealth server = health;
        MemberReport report = latestReport;
        boolean dead = server != null && server.state() == ServerState.DEAD;
        // As with DNS, clients are sent to a candidate before it is writable, so that they connect meanwhile.
        boolean primary =
                goal != null && goal.role() == TargetRole.PRIMARY && core.hasLease(goal.epoch(), now) && !dead;
        return new VirtualIpPolicy.Input(
                isManaged(),
                goal == null ? 0 : goal.epoch(),
                primary ? now + core.leaseRemainingNanos(now) : Long.MIN_VALUE,
                core.leaseEndNanos(),
                !dead && (report == null || report.writable()));
    }

    private void scheduleWakeup() {
        long now = ticker.nanos();
        long next = Math.min(Math.min(nextHeartbeatNanos, core.deadlineNanos(now)), watchdog.dueNanos(now));
        next = Math.min(next, Math.min(nextStallProbeNanos, core.prober().dueNanos()));
        next = Math.min(next, replyGate.dueNanos());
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
                    "the agent was paused for {} ms, longer than the fence timeout: the host is short of CPU or memory, or its disk is hung",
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
        probePrimary(now);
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
            superviseAcks(now);
            if (core.isProbeDue()) {
                probe();
            }
        }
        if (core.isPositionAwaited() && !probing) {
            probe();
        }
    }

    private void superviseAcks(long now) {
        engine.setAckExpiry(Duration.ofMillis(core.ackExpiryMillis(watchdog.status(), now)));
        if (!inheritedAcksLimited && core.hasUnconfirmedAcks(now)) {
            inheritedAcksLimited = true;
            // On this thread it precedes the step of a goal that arrives meanwhile.
            commandExecutor.execute(() -> StopHook.limitAcks(engine, Duration.ofMillis(timing.commandTimeoutMillis())));
        }
    }

    /**
     * Sends the probes that detect a silent failure of the primary: to its host, or to the local server if that is the
     * primary.
     */
    private void probePrimary(long now) {
        PrimaryProber prober = core.prober();
        PrimaryProber.Probe probe = prober.nextProbe(now);
        String member = prober.member();
        if (probe == PrimaryProber.Probe.PING) {
            peers.ping(member);
        } else if (probe != null) {
            Goal goal = core.goal();
            HostPort server = probe == PrimaryProber.Probe.CONNECT_SERVER && goal != null ? goal.source() : null;
            peers.probeHost(member, server, () -> prober.onHostResponse(member, ticker.nanos()));
        }
        long intervalNanos = Math.min(core.stallProbeIntervalNanos(), toNanos(timing.heartbeatIntervalMillis()));
        if (intervalNanos == 0) {
            nextStallProbeNanos = Long.MAX_VALUE;
        } else if (nextStallProbeNanos == Long.MAX_VALUE) {
            nextStallProbeNanos = now + intervalNanos;
        } else if (now >= nextStallProbeNanos) {
            nextStallProbeNanos = now + intervalNanos;
            if (!probing) {
                startProbe(true);
            }
        }
    }

    private void sendHeartbeat(long now, boolean due) {
        core.setRebuildProgress(rebuildProgress);
        Heartbeat heartbeat = core.heartbeat(hostStatus.get(), now);
        latestReport = heartbeat.report();
        if (due) {
            masters.broadcast(heartbeat);
        } else {
            masters.sendToLeader(heartbeat);
        }
    }

    private void probe() {
        if (probing) {
            probeAgain = true;
        } else {
            startProbe(false);
        }
    }

    /**
     * Starts a probe.
     *
     * @param stallCheck true to discard the result if the server's status is unchanged. The primary must not report
     *     newer positions than its replicas do, or under load no replica would ever be seen to have caught up
     */
    private void startProbe(boolean stallCheck) {
        probing = true;
        probeExecutor.execute(() -> {
            long startNanos = ticker.nanos();
            Observation observation = observe();
            post(() -> {
                probing = false;
                if (observation != null && !(stallCheck && core.hasSameStatus(observation))) {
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

    /** Logs changes in the server's reachability. An operator who has just started the agent checks the log first. */
    private void logReachability() {
        String reason = core.unreachableReason();
        if (reason != null && !reason.equals(loggedUnreachableReason)) {
            LOG.warn("cannot reach the server: {}", reason);
        } else if (reason == null && loggedUnreachableReason != null) {
            LOG.info("the server is reachable");
        }
        loggedUnreachableReason = reason;
    }

    private @Nullable Observation observe() {
        try {
            return engine.observe(Duration.ofMillis(timing.probeTimeoutMillis()));
        } catch (RuntimeException e) {
            LOG.error("server probe failed", e);
            String error = ErrorText.of(e);
            post(() -> core.onProbeError(error));
            return null;
        }
    }

    private void execute(Step step) {
        // A failing step is retried about every 100 ms for as long as the cause persists.
        String loggedProblem = recentlyLoggedProblem(step);
        // This step repeats every second, so it is logged only when it finds clients.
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
                    LOG.debug("step failed again: {}: {}", describe(step), problem);
                } else {
                    LOG.warn("step failed: {}: {}", describe(step), problem);
                    lastFailure = new Failure(step, String.valueOf(problem), ticker.nanos());
                }
            } catch (RuntimeException e) {
                problem = "internal error in the agent: " + describe(step) + ": " + ErrorText.of(e);
                LOG.error("step failed: {}", describe(step), e);
            }
            long endNanos = ticker.nanos();
            commandTimeouts.onFinished(step.kind(), problem != null, Duration.ofNanos(endNanos - startNanos));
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
            // Log last: writing a log line takes as long as the command, and the group is waiting for the result.
            if (problem == null && !routine) {
                long tenthsOfMillis = (endNanos - startNanos) / 100_000;
                LOG.info(
                        "step {} done in {}.{} ms",
                        EnumLabels.kebab(step.kind()),
                        tenthsOfMillis / 10,
                        tenthsOfMillis % 10);
            }
        });
        if (loggedProblem == null && !routine) {
            LOG.info("step: {}", describe(step));
        }
    }

    private static String describe(Step step) {
        String action = switch (step.kind()) {
            case FENCE -> "fence (" + ((Step.Fence) step).reason() + ")";
            case DRAIN -> "drain writes";
            case KILL -> "kill the server";
            case SEAL -> "seal replication";
            case SERVE_REPLICAS -> "let other replicas catch up";
            case PROMOTE -> "promote with " + ((Step.Promote) step).request().requiredAcks() + " required acks";
            case ELECT -> "request an election to replace " + ((Step.Elect) step).primary();
            case FINISH_PROMOTION -> "finish the promotion";
            case FOLLOW -> "replicate from " + ((Step.Follow) step).request().source();
            case DISCONNECT_CLIENTS -> "disconnect clients";
            case REBUILD -> "rebuild from " + ((Step.Rebuild) step).donor();
            case ACCEPT_ERRANT -> "record the accepted errant transactions " + ((Step.AcceptErrant) step).gtids();
            case RELEASE_COMMITS -> "release the commits whose acks were lost";
            case SET_REQUIRED_ACKS -> "set the required acks to " + ((Step.SetRequiredAcks) step).requiredAcks();
        };
        return action + " at epoch " + step.epoch();
    }

    private ExecutorService executorFor(Step step) {
        return switch (step.kind()) {
            case FENCE -> fenceExecutor;
            case REBUILD -> rebuildExecutor;
            case DRAIN,
                    KILL,
                    SEAL,
                    SERVE_REPLICAS,
                    PROMOTE,
                    ELECT,
                    FINISH_PROMOTION,
                    FOLLOW,
                    DISCONNECT_CLIENTS,
                    ACCEPT_ERRANT,
                    RELEASE_COMMITS,
                    SET_REQUIRED_ACKS -> commandExecutor;
        };
    }

    /** The error recently logged for this step; null if the last logged failure is old or belongs to another step. */
    private @Nullable String recentlyLoggedProblem(Step step) {
        Failure last = lastFailure;
        return last != null && last.step().equals(step) && ticker.nanos() - last.nanos() < LOG_REPEAT_NANOS
                ? last.problem()
                : null;
    }

    /**
     * Executes a step on the engine.
     *
     * @return the observation that the command made on completion; null if a separate probe is needed
     */
    private @Nullable Observation runStep(Step step) throws EngineException {
        Duration timeout = commandTimeouts.of(step.kind());
        BooleanSupplier leaseValid =
                () -> !closed && !watchdog.isShortTimeoutPending() && core.hasLease(step.epoch(), ticker.nanos());
        switch (step.kind()) {
            case FENCE -> fence((Step.Fence) step);
            case DRAIN -> {
                return engine.drain(timeout);
            }
            case KILL -> engine.kill();
            case SEAL -> {
                if (((Step.Seal) step).keepsCommits()) {
                    engine.completeWaitingCommits(timeout);
                }
                Observation sealed = engine.seal(timeout);
                if (((Step.Seal) step).resumesStream()) {
                    engine.resumeStream(timeout);
                }
                return sealed;
            }
            case SERVE_REPLICAS -> engine.serveReplicas(timeout);
            case PROMOTE -> engine.promote(((Step.Promote) step).request(), leaseValid, timeout);
            case ELECT -> {
                Step.Elect elect = (Step.Elect) step;
                engine.elect(elect.epoch(), elect.role(), elect.primary(), leaseValid, timeout);
            }
            case FINISH_PROMOTION -> engine.finishPromotion(timeout);
            case FOLLOW -> engine.follow(((Step.Follow) step).request(), timeout);
            case DISCONNECT_CLIENTS -> {
                int clients = engine.disconnectClients(timeout);
                if (clients > 0) {
                    LOG.info("disconnected {} clients of this former primary", clients);
                }
            }
            case REBUILD -> rebuild((Step.Rebuild) step);
            case ACCEPT_ERRANT -> {
                Step.AcceptErrant accept = (Step.AcceptErrant) step;
                if (accept.primary()) {
                    engine.commitEmptyTransactions(accept.gtids(), leaseValid, timeout);
                } else {
                    engine.skipPurgedTransactions(accept.gtids(), timeout);
                }
            }
            case RELEASE_COMMITS -> engine.releaseCommits(((Step.ReleaseCommits) step).replicated(), timeout);
            case SET_REQUIRED_ACKS -> {
                Step.SetRequiredAcks setAcks = (Step.SetRequiredAcks) step;
                engine.setRequiredAcks(setAcks.previousAcks(), setAcks.requiredAcks(), timeout);
            }
        }
        return null;
    }

    private void fence(Step.Fence step) throws EngineException {
        Duration timeout = Duration.ofMillis(timing.fenceTimeoutMillis());
        if (step.provisional()) {
            engine.fenceProvisionally(timeout, gracePeriod);
        } else {
            engine.fence(timeout, gracePeriod);
        }
    }

    private void rebuild(Step.Rebuild step) throws EngineException {
        // The leader counts a rebuild as running while this is reported.
        rebuildProgress = "Rebuilding from " + step.donor() + ".";
        try {
            if (step.exportErrant()) {
                rebuildProgress = "Rebuilding from " + step.donor() + ": saving errant transactions.";
                ErrantTransactions exported =
                        engine.exportErrantTransactions(step.savedBeyond(), exportDirectory, EXPORT_TIMEOUT);
                if (exported != null) {
                    String message = exported.transactions() + " "
                            + engine.capabilities().protocol().unit() + " missing on the primary ("
                            + exported.positions()
                            + ") are saved in " + exported.file();
                    LOG.warn("{}", message);
                    post(() -> core.recordErrantExport(message));
                }
            }
            engine.rebuild(
                    step.donor(),
                    new RebuildOptions(
                            step.epoch(),
                            step.maxMibPerSecond(),
                            () -> step.mayErase(latestGoal),
                            () -> step.isCurrent(latestGoal)),
                    (stage, done, total) -> rebuildProgress =
                            "Rebuilding from " + step.donor() + ": " + stage + describeSize(done, total) + ".",
                    REBUILD_TIMEOUT);
        } finally {
            rebuildProgress = null;
        }
    }

    /** Empty for a stage that copies nothing, such as a restart. */
    private static String describeSize(long doneBytes, long totalBytes) {
        if (totalBytes >= 0) {
            return ", " + (doneBytes >> 20) + " of " + (totalBytes >> 20) + " MB";
        }
        return doneBytes == 0 ? "" : ", " + (doneBytes >> 20) + " MB";
    }

    private static long toNanos(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    /** True once the server has been probed. Thread-safe. */
    boolean hasProbed() {
        return probed;
    }

    /**
     * Stops the loop gracefully, fencing the server first if necessary.
     *
     * @param mayRestart see {@link AgentCore#prepareStop}
     * @param reloading see {@link AgentCore#fenceBeforeStop}
     * @param timeout the timeout for the entire stop
     * @return the expiry of the lease under which the server stays writable, or {@link Long#MIN_VALUE} if it has none;
     *     null if the server could not be left in a safe state
     */
    @Nullable
    Long stopGracefully(boolean mayRestart, boolean reloading, Duration timeout) {
        CompletableFuture<Long> leaseEnd = new CompletableFuture<>();
        CompletableFuture<Boolean> fenced = new CompletableFuture<>();
        long deadline = ticker.nanos() + timeout.toNanos();
        try {
            awaitLease(mayRestart);
            eventLoop.execute(() -> {
                try {
                    Step.Fence fence = closed ? null : core.fenceBeforeStop(reloading, ticker.nanos());
                    AgentCore.WriteStatus writes =
                            fence == null ? core.writeStatus(ticker.nanos()) : AgentCore.WriteStatus.STOPPED;
                    boolean fenceIsFinal = fence != null && !core.mayUndoFence();
                    closed = true;
                    // Fail the load balancers' health checks before fencing.
                    health = null;
                    fenceExecutor.execute(() -> {
                        boolean safe = fence == null || tryFence(fence);
                        fencedBeforeStop = safe && fenceIsFinal;
                        if (virtualIps != null) {
                            virtualIps.stop(fence != null);
                            virtualIps.awaitStop();
                        }
                        fenced.complete(safe && replyGate.removeBeforeStop(writes, ticker.nanos()));
                    });
                    leaseEnd.complete(core.handoverLeaseEndNanos());
                } catch (RuntimeException e) {
                    leaseEnd.completeExceptionally(e);
                }
            });
            // A hung loop cannot fence, so the caller must do that before the lease expires.
            long leaseNanos = leaseRemainingNanos();
            long leaseEndNanos = leaseEnd.get(
                    leaseNanos == 0 ? timeout.toNanos() : Math.min(leaseNanos, timeout.toNanos()),
                    TimeUnit.NANOSECONDS);
            // The fence task is queued behind any running fence.
            return fenced.get(Math.max(0, deadline - ticker.nanos()), TimeUnit.NANOSECONDS) ? leaseEndNanos : null;
        } catch (RejectedExecutionException | ExecutionException | TimeoutException e) {
            LOG.error("cannot leave the server in a safe state", e);
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    /** True once {@link #stopGracefully} has fenced the server, and no step can undo that. Thread-safe. */
    boolean hasFencedBeforeStop() {
        return fencedBeforeStop;
    }

    /** See {@link AgentCore#canHandOver}; false if the loop does not respond in time. Thread-safe. */
    boolean canHandOver(boolean successorConnected) throws InterruptedException {
        return checkOnLoop(() -> core.canHandOver(successorConnected, ticker.nanos()));
    }

    /**
     * Calls {@link AgentCore#prepareStop}, whose request cannot be withdrawn. Thread-safe.
     *
     * @return false while a restart lease is missing, or if the loop does not respond in time
     */
    boolean requestRestartLease(boolean mayRestart) throws InterruptedException {
        return checkOnLoop(() -> !prepareStop(mayRestart) || !core.lacksRestartLease());
    }

    /** Evaluates a condition on the loop thread; false if that takes longer than a heartbeat interval. */
    private boolean checkOnLoop(BooleanSupplier condition) throws InterruptedException {
        Future<Boolean> result = eventLoop.submit(condition::getAsBoolean);
        return result.await(timing.heartbeatIntervalMillis()) && Boolean.TRUE.equals(result.getNow());
    }

    private boolean prepareStop(boolean mayRestart) {
        boolean waiting = core.prepareStop(mayRestart);
        if (waiting) {
            run(() -> {});
        }
        return waiting;
    }

    /** Waits up to three heartbeat intervals for the leader to grant the lease that the next agent needs. */
    private void awaitLease(boolean mayRestart) throws InterruptedException, ExecutionException {
        long deadline = ticker.nanos() + 3 * toNanos(timing.heartbeatIntervalMillis());
        while (!closed && ticker.nanos() - deadline < 0) {
            Future<Boolean> shortLease = eventLoop.submit(() -> prepareStop(mayRestart));
            if (!shortLease.await(deadline - ticker.nanos(), TimeUnit.NANOSECONDS) || !shortLease.get()) {
                return;
            }
            Thread.sleep(FULL_LEASE_POLL_MILLIS);
        }
    }

    private boolean tryFence(Step.Fence fence) {
        LOG.warn("fencing before the stop: {}", fence.reason());
        try {
            fence(fence);
            return true;
        } catch (EngineException e) {
            LOG.error("fencing before the stop: {}", e.getMessage());
            return false;
        }
    }

    /** Stops the engine's threads but not the loop thread. Does not change the server. */
    @Override
    public void close() {
        closed = true;
        health = null;
        probeExecutor.shutdownNow();
        commandExecutor.shutdownNow();
        fenceExecutor.shutdownNow();
        rebuildExecutor.shutdownNow();
        replyGate.close();
        if (virtualIps != null) {
            virtualIps.stop(false);
        }
    }

    /**
     * Gives the command that was running at {@link #stopGracefully} this time to finish. After that it is interrupted,
     * and sends no further statement.
     */
    void endCommands(Duration timeout) {
        try {
            commandExecutor.submit(() -> {}).get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException | ExecutionException | TimeoutException e) {
            LOG.warn("interrupting a command that is still running: {}", ErrorText.of(e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        commandExecutor.shutdownNow();
    }

    /** Waits for the command that was running at {@link #close}, for as long as one that enables writes may take. */
    void awaitCommand() throws InterruptedException {
        long millis = commandTimeouts.longest(Step.Kind.PROMOTE).toMillis();
        if (!commandExecutor.awaitTermination(millis, TimeUnit.MILLISECONDS)) {
            LOG.warn("a command is still running after {} ms", millis);
        }
    }
}
