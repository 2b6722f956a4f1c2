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
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Surplus;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerList;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.Role;
import org.haarbiter.words.Sighting;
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
    private static final long AGAIN_NANOS = 10_000_000_000L;

    private static final Duration SURPLUS_LIMIT = Duration.ofMinutes(10);

    /** The time limit of a rebuild. A copy of a large server takes hours; a copy that stands still ends by itself. */
    private static final Duration REBUILD_LIMIT = Duration.ofHours(24);

    /**
     * The time after which a fence counts as stuck, once its server must be killed. No fence takes so long: it waits one second for the
     * kernel.
     */
    private static final long FENCE_STANDS_STILL_NANOS = 3_000_000_000L;

    /** A failure that was logged. */
    private record Failure(Step step, String problem, long nanos) {}

    private final AgentCore core;
    private final Engine engine;
    private final Timing timing;
    private final Ticker ticker;
    private final LongSupplier wallMillis;
    private final Masters masters;
    private final Peers peers;
    private final UnaryOperator<Sighting> lastWord;
    private final ConcurrentHashMap<StepCount, LongAdder> stepCounts = new ConcurrentHashMap<>();
    private final ExecutorService looks;
    private final ExecutorService commands;
    private final ExecutorService fences;
    private final ExecutorService rebuilds;
    private final Path surplusDirectory;
    private volatile @Nullable String progress;
    private final EventExecutor thread;
    private final Supervision supervision;
    private volatile boolean looked;
    private volatile boolean closed;
    private volatile @Nullable Failure failed;
    private volatile @Nullable Sighting latest;
    private volatile @Nullable ServerHealth health;

    // Only the loop's thread uses these.
    private boolean looking;
    private boolean lookAgain;
    private @Nullable String unreachedSaid;
    private long nextBeatNanos;
    private long wakeNanos;
    private @Nullable Future<?> waking;

    /** When the fence that is under way began; 0 while none is. */
    private long fencingNanos;

    /** The last time at which a server that is slow to close still had time left. */
    private long patientNanos = Long.MIN_VALUE;

    /**
     * The loop's intervals and time limits.
     *
     * @param heartbeatMillis the time between heartbeats, and between probes of the server if {@link AgentCore#lookDue}
     * @param lookMillis the longest a probe may take
     * @param commandMillis the longest a command may take
     * @param fenceMillis the longest a fence may take
     */
    public record Timing(int heartbeatMillis, int lookMillis, int commandMillis, int fenceMillis) {
        /** The shortest command timeout, in ms: twice the time for which a SQL server lets the agent wait for a lock. */
        public static final int MIN_COMMAND_MILLIS = 2_000;
    }

    /** The masters, as receivers of heartbeats. Called on the loop's thread; must not block. */
    public interface Masters {
        /** A heartbeat that is due goes to every master: each may be the next leader. */
        void tell(Heartbeat heartbeat);

        /**
         * Sends the leader an early heartbeat, with news that it may be waiting for. The other masters get the news with the next heartbeat
         * that is due. In a switch each message takes processor time from the messages that open the group again.
         */
        void tellLeader(Heartbeat heartbeat);
    }

    /** The other agents of the group. Called on the loop's thread; must not block. */
    public interface Peers {
        /** Keeps these peers reachable. Called with each heartbeat that is due. */
        void keep(PeerList list);

        /** Sends the request to all peers. */
        void ask(PeerRequest request);
    }

    /**
     * Starts at once.
     *
     * @param lastWord adds what only the process knows (say, an unreachable master) to the sighting's problems
     * @param surplusDirectory the directory in which the data that only this server held is saved before a rebuild
     * @param thread the thread that owns the core, and calls {@code masters} and {@code lastWord}. Its queue is bounded: one probe,
     *     one command and one fence at a time, and the end of each server process
     * @param supervision is told after each turn of that thread, unless a fence has been under way for too long. Then it is better
     *     that another process fences
     */
    public AgentLoop(
            AgentCore core,
            Engine engine,
            Timing timing,
            Ticker ticker,
            LongSupplier wallMillis,
            Masters masters,
            Peers peers,
            UnaryOperator<Sighting> lastWord,
            Path surplusDirectory,
            EventExecutor thread,
            Supervision supervision) {
        this.core = core;
        this.engine = engine;
        this.timing = timing;
        this.ticker = ticker;
        this.wallMillis = wallMillis;
        this.masters = masters;
        this.peers = peers;
        this.lastWord = lastWord;
        this.thread = thread;
        this.supervision = supervision;
        this.looks = Executors.newSingleThreadExecutor(named("look"));
        this.commands = Executors.newSingleThreadExecutor(named("command"));
        this.fences = Executors.newSingleThreadExecutor(named("fence"));
        this.rebuilds = Executors.newSingleThreadExecutor(named("rebuild"));
        this.surplusDirectory = surplusDirectory;
        this.nextBeatNanos = ticker.nanos();
        engine.onDeath((instance, evidence) -> {
            post(() -> core.died(instance, evidence));
            LOG.warn("server process ended: {} ({})", evidence, instance);
        });
        post(() -> {});
    }

    private static ThreadFactory named(String name) {
        return task -> {
            Thread thread = new Thread(task, "agent-" + name);
            thread.setDaemon(true);
            return thread;
        };
    }

    /** A leader's answer. On the loop's thread. */
    public void answered(Answer answer) {
        run(() -> {
            core.answered(answer, ticker.nanos());
            if (managed()) {
                engine.markAdopted();
            }
        });
    }

    /** True if the current goal lets the agent change its server. On the loop's thread. */
    boolean managed() {
        Goal goal = core.goal();
        return goal != null && goal.role() != Role.OBSERVE;
    }

    /** Answers another agent that asks for a lease. On the loop's thread. */
    public PeerAnswer asked(PeerRequest request, Predicate<String> at) {
        PeerAnswer answer = core.asked(request, at, ticker.nanos());
        run(() -> {});
        return answer;
    }

    /** Another agent has answered. On the loop's thread. */
    public void answered(PeerAnswer answer) {
        run(() -> core.peerAnswered(answer));
    }

    /** The agent's disk holds this epoch. On the loop's thread. */
    void remembered(long epoch) {
        core.remembered(epoch);
    }

    /** The sighting that was last sent to a master; null before the first heartbeat. Any thread. */
    public @Nullable Sighting latest() {
        return latest;
    }

    /** The server's health as of the loop's last turn; null before the first probe and once the loop is closed. Any thread. */
    public @Nullable ServerHealth health() {
        return health;
    }

    /** True if the server may take writes under this epoch now. Any thread. */
    public boolean permitted(long epoch) {
        return core.permitted(epoch, ticker.nanos());
    }

    private long patienceNanos() {
        return core.patienceNanos(ticker.nanos());
    }

    /** How long the server may go on taking writes without a further answer, in ns; 0 where it may not. Any thread. */
    public long permissionNanos() {
        return core.permissionNanos(ticker.nanos());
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
            thread.execute(() -> run(event));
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
            proceed();
            health = core.health();
            long now = ticker.nanos();
            patientNanos = core.patienceNanos(now) > 0 ? now : patientNanos;
            if (fencingNanos == 0 || now - Math.max(fencingNanos, patientNanos) < FENCE_STANDS_STILL_NANOS) {
                supervision.turned(now);
            }
        } catch (RuntimeException e) {
            if (closed && e instanceof RejectedExecutionException) {
                // Another thread has closed the loop in the middle of this turn.
                return;
            }
            LOG.error("a fault in the agent itself", e);
        }
        sleep();
    }

    private void sleep() {
        long now = ticker.nanos();
        long next = Math.min(Math.min(nextBeatNanos, core.deadlineNanos(now)), supervision.dueNanos(now));
        Future<?> before = waking;
        if (before != null) {
            if (wakeNanos <= next) {
                return;
            }
            before.cancel(false);
        }
        wakeNanos = next;
        waking = thread.schedule(this::wake, Math.max(0, next - now), TimeUnit.NANOSECONDS);
    }

    private void wake() {
        waking = null;
        long lateNanos = ticker.nanos() - wakeNanos;
        run(() -> {});
        if (lateNanos > millis(timing.fenceMillis())) {
            LOG.warn(
                    "the agent stood still for {} ms, longer than a fence may take: the host lacks processors or memory, or its disk hangs",
                    TimeUnit.NANOSECONDS.toMillis(lateNanos));
        }
    }

    private void proceed() {
        Step step = core.next(ticker.nanos(), wallMillis.getAsLong());
        while (step != null) {
            carryOut(step);
            step = core.next(ticker.nanos(), wallMillis.getAsLong());
        }
        long now = ticker.nanos();
        boolean due = now >= nextBeatNanos;
        if (core.looked() && (due || core.tellsMore())) {
            beat(now, due);
        }
        if (due) {
            Goal goal = core.goal();
            peers.keep(goal == null ? PeerList.NONE : goal.peers());
            PeerRequest request = core.peerRequest(now);
            if (request != null) {
                peers.ask(request);
            }
            nextBeatNanos = Math.max(nextBeatNanos + millis(timing.heartbeatMillis()), now);
            if (core.lookDue()) {
                look();
            }
        }
        if (core.awaited() && !looking) {
            look();
        }
    }

    private void beat(long now, boolean due) {
        Heartbeat heartbeat = core.heartbeat(now);
        Sighting whole = lastWord.apply(heartbeat.sighting());
        String copying = progress;
        if (copying != null) {
            List<Problem> problems = new ArrayList<>(whole.problems());
            // The progress replaces the engine's own, less detailed report.
            problems.removeIf(problem -> problem.code() == ProblemCode.REBUILD_IN_PROGRESS);
            problems.add(
                    0,
                    Problem.warning(ProblemCode.REBUILD_IN_PROGRESS, copying, "")
                            .about(whole.member()));
            whole = whole.withProblems(problems);
        }
        latest = whole;
        Heartbeat said = new Heartbeat(heartbeat.session(), heartbeat.sequence(), heartbeat.lookAnswered(), whole);
        if (due) {
            masters.tell(said);
        } else {
            masters.tellLeader(said);
        }
    }

    private void look() {
        if (looking) {
            lookAgain = true;
            return;
        }
        looking = true;
        looks.execute(() -> {
            long began = ticker.nanos();
            Observation observation = observe();
            post(() -> {
                looking = false;
                if (observation != null) {
                    core.observed(observation, began);
                    sayUnreached();
                    looked = true;
                }
                if (lookAgain) {
                    lookAgain = false;
                    look();
                }
            });
        });
    }

    /** Logs why the server isn't reached, or that it is reached now. An operator who has just started the agent reads the log first. */
    private void sayUnreached() {
        String why = core.unreachedBecause();
        if (why != null && !why.equals(unreachedSaid)) {
            LOG.warn("the server isn't reached: {}", why);
        } else if (why == null && unreachedSaid != null) {
            LOG.info("the server is reached");
        }
        unreachedSaid = why;
    }

    private @Nullable Observation observe() {
        try {
            return engine.observe(Duration.ofMillis(timing.lookMillis()));
        } catch (RuntimeException e) {
            LOG.error("looking at the server failed", e);
            return null;
        }
    }

    private void carryOut(Step step) {
        // A step that fails is given again every 100 ms or so, for as long as its cause lasts.
        String saidBefore = failureSaid(step);
        // It is repeated every second, and logged only when it finds clients.
        boolean routine = step instanceof Step.DisconnectClients;
        if (step instanceof Step.Fence) {
            fencingNanos = ticker.nanos();
        }
        threadOf(step).execute(() -> {
            String problem = null;
            Observation after = null;
            long began = ticker.nanos();
            try {
                after = command(step);
            } catch (EngineException e) {
                problem = e.getMessage();
                if (Objects.equals(saidBefore, problem)) {
                    LOG.debug("step {} failed again: {}", step, problem);
                } else {
                    LOG.warn("step {} failed: {}", step, problem);
                    failed = new Failure(step, String.valueOf(problem), ticker.nanos());
                }
            } catch (RuntimeException e) {
                problem = "a fault in the agent itself while it carried out " + step + ": " + e;
                LOG.error("step {} failed", step, e);
            }
            long ended = ticker.nanos();
            String sentence = problem;
            Observation seen = after;
            stepCounts
                    .computeIfAbsent(
                            new StepCount(step.getClass().getSimpleName(), problem == null ? "done" : "failed"),
                            key -> new LongAdder())
                    .increment();
            post(() -> {
                if (step instanceof Step.Fence) {
                    fencingNanos = 0;
                }
                if (seen == null) {
                    core.ended(step, sentence, ticker.nanos());
                    look();
                } else {
                    core.ended(step, seen, began, ticker.nanos());
                }
            });
            // Last: a line of the log takes as long as the command, and the group waits for what comes of that.
            if (problem == null && !routine) {
                LOG.info(
                        "step {} done in {} ms",
                        step.getClass().getSimpleName(),
                        String.format(Locale.ROOT, "%.1f", (ended - began) / 1e6));
            }
        });
        if (saidBefore == null && !routine) {
            LOG.info("step: {}", step);
        }
    }

    private ExecutorService threadOf(Step step) {
        return step instanceof Step.Fence ? fences : step instanceof Step.Rebuild ? rebuilds : commands;
    }

    /** The problem that was logged for this step a short while ago; null if no recent failure was logged, or it was another step's. */
    private @Nullable String failureSaid(Step step) {
        Failure last = failed;
        return last != null && last.step().equals(step) && ticker.nanos() - last.nanos() < AGAIN_NANOS
                ? last.problem()
                : null;
    }

    /**
     * Has the engine carry out a step.
     *
     * @return the command's observation of the server after its work; null if a probe must tell
     */
    private @Nullable Observation command(Step step) throws EngineException {
        Duration limit = Duration.ofMillis(timing.commandMillis());
        if (step instanceof Step.Fence) {
            engine.fence(Duration.ofMillis(timing.fenceMillis()), this::patienceNanos);
        } else if (step instanceof Step.Drain) {
            return engine.drain(limit);
        } else if (step instanceof Step.Kill) {
            engine.kill();
        } else if (step instanceof Step.Seal) {
            return engine.seal(limit);
        } else if (step instanceof Step.Promote promote) {
            engine.promote(
                    promote.promotion(), () -> !closed && core.permitted(promote.epoch(), ticker.nanos()), limit);
        } else if (step instanceof Step.Settle) {
            engine.settle(limit);
        } else if (step instanceof Step.Follow follow) {
            engine.follow(follow.following(), limit);
        } else if (step instanceof Step.DisconnectClients) {
            int clients = engine.disconnectClients(limit);
            if (clients > 0) {
                LOG.info("disconnected {} clients of this former primary", clients);
            }
        } else if (step instanceof Step.Rebuild rebuild) {
            rebuild(rebuild);
        } else if (step instanceof Step.RequireAcknowledgers require) {
            engine.requireAcknowledgers(require.before(), require.acknowledgers(), limit);
        }
        return null;
    }

    private void rebuild(Step.Rebuild step) throws EngineException {
        try {
            if (step.surplus()) {
                progress = "Rebuilding from " + step.donor() + ": saving errant transactions.";
                Surplus kept = engine.keepSurplus(step.primaryPosition(), surplusDirectory, SURPLUS_LIMIT);
                if (kept != null) {
                    String sentence = kept.transactions() + " "
                            + engine.traits().positionKind().unit() + " that the primary lacks (" + kept.positions()
                            + ") are saved in " + kept.file();
                    LOG.warn("{}", sentence);
                    post(() -> core.surplusKept(sentence));
                }
            }
            engine.rebuild(
                    step.donor(),
                    (stage, done, total) -> progress = "Rebuilding from " + step.donor() + ": " + stage + ", "
                            + (done >> 20) + (total < 0 ? "" : " of " + (total >> 20)) + " MB.",
                    REBUILD_LIMIT);
        } finally {
            progress = null;
        }
    }

    private static long millis(long millis) {
        return TimeUnit.MILLISECONDS.toNanos(millis);
    }

    /** True once the server was looked at. Any thread. */
    boolean looked() {
        return looked;
    }

    /**
     * Ends the loop for a stop in good order. The server is fenced first if it has to be.
     *
     * @param limit the time limit for the whole stop
     * @return the end of the lease under which the server is left open, or {@link Long#MIN_VALUE} if it holds none. Null if the
     *     server couldn't be left in good order
     */
    @Nullable
    Long leave(Duration limit) {
        CompletableFuture<Long> asked = new CompletableFuture<>();
        CompletableFuture<Boolean> fenced = new CompletableFuture<>();
        long end = ticker.nanos() + limit.toNanos();
        try {
            thread.execute(() -> {
                try {
                    Step.Fence fence = closed ? null : core.fenceBeforeStop(ticker.nanos());
                    closed = true;
                    // Load balancers are told before the server is fenced.
                    health = null;
                    fences.execute(() -> fenced.complete(fence == null || fencesNow(fence)));
                    asked.complete(core.heldUntilNanos());
                } catch (RuntimeException e) {
                    asked.completeExceptionally(e);
                }
            });
            long held = asked.get(limit.toNanos(), TimeUnit.NANOSECONDS);
            // Behind a fence that is under way, if one is.
            return fenced.get(Math.max(0, end - ticker.nanos()), TimeUnit.NANOSECONDS) ? held : null;
        } catch (RejectedExecutionException | ExecutionException | TimeoutException e) {
            LOG.error("the server can't be left in good order", e);
            return null;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return null;
        }
    }

    private boolean fencesNow(Step.Fence fence) {
        LOG.warn("fencing before the stop: {}", fence.why());
        try {
            engine.fence(Duration.ofMillis(timing.fenceMillis()), this::patienceNanos);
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
        looks.shutdownNow();
        commands.shutdownNow();
        fences.shutdownNow();
        rebuilds.shutdownNow();
    }

    /** Waits until the command that was under way at {@link #close} has ended, or its time is up. */
    void awaitCommand() throws InterruptedException {
        if (!commands.awaitTermination(timing.commandMillis(), TimeUnit.MILLISECONDS)) {
            LOG.warn("a command is still under way after {} ms", timing.commandMillis());
        }
    }
}
