package org.haarbiter.master.loop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.codec.RequiredFormat;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.HeartbeatResponder;
import org.haarbiter.master.core.commands.CommandTable;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.raft.LogListener;
import org.haarbiter.master.raft.NotLeaderException;
import org.haarbiter.master.raft.ReplicatedLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link Arbiter} over a {@link ReplicatedLog}. One thread owns the arbiter; other threads pass it events
 * through a bounded inbox. The log's thread only applies entries to the state, which is immutable.
 *
 * <p>{@link HeartbeatResponder} decides which heartbeats get a response, and when. This class sends those responses,
 * and confirms leadership with the quorum when the responder requests it.
 */
public final class MasterLoop implements LogListener, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MasterLoop.class);
    private static final int MAX_DEFERRED_COMMANDS = 100;
    private static final int INBOX_CAPACITY = 65_536;

    /** Under sustained load, leases are still renewed after this many events. */
    private static final int MAX_EVENTS_PER_BATCH = 2_000;

    /** Sends a response to the agent that sent a heartbeat; must not block. */
    @FunctionalInterface
    public interface ReplyPath {
        /** Sends the response, or drops it: the next response supersedes it. */
        void send(HeartbeatResponse response);

        /** Called when the heartbeat has been processed or dropped. */
        default void onConsumed() {}
    }

    /** The other masters, by their configured names. Called on the loop's thread; must not block. */
    public interface PeerMasters {
        /** Queries a master for which of these members it can reach; fails if that master is unreachable. */
        CompletableFuture<PeerLivenessReport> queryLiveness(String master, SortedSet<MemberName> unreachable);

        /** Transfers leadership to another master. On failure, this master logs it and remains the leader. */
        void transferLeadership(String master);
    }

    /**
     * The listener through which the loop informs the rest of the master. Called on the loop's thread; must not block.
     */
    public interface Observer {
        /** Called when the state has changed, by a new entry or by log replay after a restart. */
        void onApplied(ClusterState before, ClusterState after);

        /** Called when this master gains or loses leadership, with the latest applied state. */
        void onLeadershipChanged(boolean isLeader, long term, ClusterState state);

        /** Called at each tick of the loop; the observer may read the arbiter. */
        void onTick(Arbiter arbiter, long nowNanos);

        /**
         * Reports how long a slice of low-priority reads occupied the loop, in ns. No decision was delayed for longer.
         */
        default void onReadsServed(long nanos) {}

        /** Called when a heartbeat is rejected. */
        void onHeartbeatRejected(Heartbeat heartbeat, Problem problem);

        /** Called when the node cannot continue; the process must stop. */
        void onFatalError(String message, Throwable cause);
    }

    /**
     * The loop's intervals.
     *
     * @param tickMillis the interval at which every group is evaluated, even without heartbeats
     * @param confirmGapMillis the minimum time between leadership confirmations while a member in a switch is waiting
     * @param steadyGapMillis the minimum time between them otherwise; leases are long, and fewer rounds save CPU time
     *     on every master
     */
    public record Intervals(int tickMillis, int confirmGapMillis, int steadyGapMillis) {}

    /** A command's outcome, with the index of its entry in the log; 0 where there is none. */
    public record CommandReceipt(CommandOutcome outcome, long index) {}

    /** A command that arrived while a decision on its group was being committed. */
    private record DeferredCommand(AdminCommand command, CompletableFuture<CommandReceipt> future) {}

    private final Arbiter arbiter;
    private final HeartbeatResponder<ReplyPath> responder;
    private final StateCodec codec;
    private final Ticker ticker;
    private final LongSupplier wallClock;
    private final Intervals intervals;
    private final Observer observer;
    private QuorumTopology masters;
    private final TreeSet<String> pendingQueries = new TreeSet<>();
    private final BlockingQueue<Runnable> inbox = new ArrayBlockingQueue<>(INBOX_CAPACITY);

    /**
     * The events of the loop's own thread that found the inbox full, such as failed proposals. It would wait for itself
     * otherwise.
     */
    private final Queue<Runnable> overflow = new ArrayDeque<>();

    private final ReadQueue reads;
    private final Thread thread;

    private final List<DeferredCommand> deferred = new ArrayList<>();

    /** Groups to re-evaluate before the next tick, with their due times. */
    private final TreeMap<String, Long> nextEvaluations = new TreeMap<>();

    private @Nullable ReplicatedLog log;
    private @Nullable PeerMasters peerMasters;
    private long nextTickNanos;

    /**
     * Set when applied entries may have freed a slot for a queued switch. All groups are then evaluated once per batch,
     * not per entry.
     */
    private boolean slotMayBeFree;

    private volatile long appliedIndex;
    private volatile ClusterState appliedState = ClusterState.empty();
    private volatile boolean closed;
    private final LongAdder droppedHeartbeats = new LongAdder();
    private final LongAdder logBytes = new LongAdder();
    private long heartbeats;

    /** Runs nothing before {@link #start}, and decides nothing before {@link #attach}. */
    public MasterLoop(
            RuleSettings ruleSettings,
            QuorumTopology masters,
            Intervals intervals,
            StateCodec codec,
            Ticker ticker,
            LongSupplier wallClock,
            Observer observer) {
        this.arbiter = new Arbiter(ruleSettings, masters, ticker.nanos());
        this.responder = new HeartbeatResponder<>(
                arbiter,
                TimeUnit.MILLISECONDS.toNanos(intervals.confirmGapMillis()),
                TimeUnit.MILLISECONDS.toNanos(intervals.steadyGapMillis()));
        this.masters = masters;
        this.intervals = intervals;
        this.codec = codec;
        this.ticker = ticker;
        this.wallClock = wallClock;
        this.observer = observer;
        this.reads = new ReadQueue(ticker, observer::onReadsServed);
        this.nextTickNanos = ticker.nanos();
        this.thread = new Thread(this::run, "master-loop");
    }

    /** Starts the thread. Called once. */
    public void start() {
        thread.start();
    }

    /** Attaches the log that the loop proposes to. The log may already have called back. */
    public void attach(ReplicatedLog replicatedLog, PeerMasters otherMasters) {
        enqueue(() -> {
            log = replicatedLog;
            peerMasters = otherMasters;
        });
    }

    /**
     * Queues a heartbeat, which the loop processes at the next {@link #wake} or tick. Thread-safe. If the loop is
     * overloaded, the heartbeat is dropped and counted; the next one supersedes it.
     */
    public void submitHeartbeat(Heartbeat heartbeat, long arrivedNanos, ReplyPath replyPath) {
        if (!inbox.offer(() -> processHeartbeat(heartbeat, arrivedNanos, replyPath))) {
            droppedHeartbeats.increment();
            replyPath.onConsumed();
        }
    }

    /** Wakes the loop to process queued heartbeats. Thread-safe. One call per batch saves much time on both threads. */
    public void wake() {
        LockSupport.unpark(thread);
    }

    private boolean offer(Runnable event) {
        boolean accepted = inbox.offer(event);
        wake();
        return accepted;
    }

    /**
     * The loop's counters since it started.
     *
     * @param heartbeats the number of heartbeats processed
     * @param droppedHeartbeats the number dropped because of overload
     * @param logBytes the total size of all applied entries
     */
    public record Counters(long heartbeats, long droppedHeartbeats, long logBytes) {}

    /** Returns the current counters. Called on the loop's thread. */
    public Counters counters() {
        return new Counters(heartbeats, droppedHeartbeats.sum(), logBytes.sum());
    }

    /**
     * Reports that every authoritative server serves the DNS records of this epoch. Thread-safe.
     *
     * @param removedNames the names whose removal is verified
     */
    public void onDnsVerified(String group, long epoch, SortedSet<String> removedNames) {
        enqueue(() -> {
            arbiter.onDnsVerified(group, epoch, removedNames, ticker.nanos());
            decide(group);
        });
    }

    /**
     * Runs an internal query on the arbiter's thread. It has the priority of an event, so it runs before the next round
     * of decisions.
     */
    public <T> CompletableFuture<T> query(Function<Arbiter, T> read) {
        return query(read, this::offer);
    }

    /** Runs a client's read on the arbiter's thread, at a lower priority than decisions. */
    public <T> CompletableFuture<T> queryLowPriority(Function<Arbiter, T> read) {
        return query(read, task -> reads.offer(task, this::offer));
    }

    private <T> CompletableFuture<T> query(Function<Arbiter, T> read, Predicate<Runnable> queue) {
        CompletableFuture<T> response = new CompletableFuture<>();
        boolean accepted = queue.test(() -> {
            try {
                response.complete(read.apply(arbiter));
            } catch (RuntimeException e) {
                response.completeExceptionally(e);
            }
        });
        if (!accepted) {
            response.completeExceptionally(overloaded());
        }
        return response;
    }

    /**
     * Validates an operator's command and commits it if it is accepted.
     *
     * @return the outcome once it is committed, or the rejection; fails with {@link NotLeaderException} on a follower
     */
    public CompletableFuture<CommandReceipt> submitCommand(AdminCommand command) {
        return runAsLeader((currentLog, future) -> {
            if (arbiter.hasPendingDecision(CommandTable.databaseGroup(arbiter.state(), command))
                    && deferred.size() < MAX_DEFERRED_COMMANDS) {
                deferred.add(new DeferredCommand(command, future));
            } else {
                executeCommand(command, currentLog, future);
            }
        });
    }

    private void executeCommand(
            AdminCommand command, ReplicatedLog currentLog, CompletableFuture<CommandReceipt> future) {
        CommandOutcome outcome = arbiter.submitCommand(command, ticker.nanos(), wallClock.getAsLong());
        LogEntry entry = outcome.entry();
        if (entry == null) {
            future.complete(new CommandReceipt(outcome, 0));
        } else {
            proposeAndComplete(future, currentLog, entry, index -> {
                CommandOutcome applied = outcome.afterApplying(appliedState, index);
                return new CommandReceipt(applied, applied.entry() == null ? 0 : index);
            });
        }
    }

    /**
     * Executes the group's deferred commands until another decision is pending. Rejects all deferred commands if this
     * master is not the leader.
     */
    private void executeDeferred(String group) {
        for (DeferredCommand next : List.copyOf(deferred)) {
            ReplicatedLog currentLog = log;
            if (currentLog == null || !arbiter.isLeader()) {
                deferred.remove(next);
                next.future()
                        .completeExceptionally(new NotLeaderException(
                                "this master is no longer the leader",
                                currentLog == null ? null : currentLog.leader()));
            } else if (CommandTable.databaseGroup(arbiter.state(), next.command())
                            .equals(group)
                    && !arbiter.hasPendingDecision(group)) {
                deferred.remove(next);
                executeCommand(next.command(), currentLog, next.future());
            }
        }
    }

    /**
     * Commits an audit entry for an action taken outside the arbiter's rules. Thread-safe.
     *
     * @param entry creates the entry from the wall-clock time, in ms
     * @return the entry's index; fails with {@link NotLeaderException} on a follower
     */
    public CompletableFuture<Long> commit(LongFunction<LogEntry> entry) {
        return runAsLeader((currentLog, future) ->
                proposeAndComplete(future, currentLog, entry.apply(wallClock.getAsLong()), index -> index));
    }

    /** Runs the work on the loop's thread. The future fails if this master is not the leader or is overloaded. */
    private <T> CompletableFuture<T> runAsLeader(BiConsumer<ReplicatedLog, CompletableFuture<T>> work) {
        CompletableFuture<T> future = new CompletableFuture<>();
        boolean accepted = offer(() -> {
            ReplicatedLog currentLog = log;
            if (!arbiter.isLeader() || currentLog == null) {
                future.completeExceptionally(new NotLeaderException(
                        "this master is not the leader", currentLog == null ? null : currentLog.leader()));
                return;
            }
            work.accept(currentLog, future);
        });
        if (!accepted) {
            future.completeExceptionally(overloaded());
        }
        return future;
    }

    private <T> void proposeAndComplete(
            CompletableFuture<T> future, ReplicatedLog currentLog, LogEntry entry, LongFunction<T> toResult) {
        propose(currentLog, entry).whenComplete((index, failure) -> {
            if (failure == null) {
                future.complete(toResult.apply(index));
            } else {
                future.completeExceptionally(failure);
            }
        });
    }

    private static RejectedExecutionException overloaded() {
        return new RejectedExecutionException("the master is overloaded; retry later");
    }

    /** The state as this node has applied it. Any thread. */
    public ClusterState state() {
        return appliedState;
    }

    /** The index of the last applied entry, including those in a snapshot; 0 before the first. Thread-safe. */
    public long appliedIndex() {
        return appliedIndex;
    }

    private void enqueue(Runnable event) {
        try {
            if (offer(event)) {
                return;
            }
            if (Thread.currentThread().equals(thread)) {
                overflow.add(event);
            } else {
                inbox.put(event);
                wake();
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void run() {
        while (!closed) {
            try {
                awaitWork();
                int events = 0;
                for (Runnable event = inbox.poll(); event != null; event = inbox.poll()) {
                    event.run();
                    if (++events % MAX_EVENTS_PER_BATCH == 0) {
                        runOverflow();
                        confirmLeadership();
                    }
                }
                runOverflow();
                if (slotMayBeFree) {
                    slotMayBeFree = false;
                    decideAll();
                }
                confirmLeadership();
                long now = ticker.nanos();
                decideDue(now);
                if (now >= nextTickNanos) {
                    nextTickNanos = now + TimeUnit.MILLISECONDS.toNanos(intervals.tickMillis());
                    responder.tick();
                    sendResponses();
                    decideAll();
                    decideFleetChanges();
                    queryPeers(now);
                    observer.onTick(arbiter, now);
                    arbiter.takeErrors()
                            .forEach((group, e) -> LOG.error(
                                    "cannot evaluate group {} from its members' reports; it will be retried",
                                    group,
                                    e));
                }
                reads.runSlice(inbox::isEmpty);
            } catch (InterruptedException e) {
                if (!closed) {
                    observer.onFatalError("the decision loop was interrupted", e);
                }
                return;
            } catch (RuntimeException | Error e) {
                LOG.error("the decision loop failed", e);
                observer.onFatalError("the decision loop failed: " + ErrorText.of(e), e);
                return;
            }
        }
    }

    private void runOverflow() {
        for (int waiting = overflow.size(); waiting > 0; waiting--) {
            overflow.remove().run();
        }
    }

    private void awaitWork() throws InterruptedException {
        long next = Math.min(nextTickNanos, reads.nextNanos(nextTickNanos));
        for (long nanos : nextEvaluations.values()) {
            next = Math.min(next, nanos);
        }
        if (inbox.isEmpty()) {
            LockSupport.parkNanos(next - ticker.nanos());
        }
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    private void processHeartbeat(Heartbeat heartbeat, long arrivedNanos, ReplyPath replyPath) {
        replyPath.onConsumed();
        heartbeats++;
        Problem rejection = responder.recordHeartbeat(heartbeat, arrivedNanos, replyPath);
        if (rejection != null) {
            observer.onHeartbeatRejected(heartbeat, rejection);
        } else if (arbiter.isLeader()) {
            decide(heartbeat.report().group());
        }
    }

    private void decide(String group) {
        LogEntry entry = arbiter.decide(group, ticker.nanos(), wallClock.getAsLong());
        long nextNanos = arbiter.nextEvaluationNanos(group);
        if (entry == null && nextNanos < Long.MAX_VALUE) {
            nextEvaluations.put(group, nextNanos);
        } else {
            nextEvaluations.remove(group);
        }
        if (entry != null) {
            submit(entry);
        }
    }

    private void decideDue(long now) {
        List<String> due = new ArrayList<>();
        nextEvaluations.forEach((group, nanos) -> {
            if (now >= nanos) {
                due.add(group);
            }
        });
        arbiter.inPriorityOrder(due).forEach(this::decide);
    }

    private void decideAll() {
        for (LogEntry entry : arbiter.decide(ticker.nanos(), wallClock.getAsLong())) {
            submit(entry);
        }
    }

    /**
     * Proposes changes to the serving members, pause expiry, endpoint health and past outages. No writes wait for
     * these, so once per tick is enough.
     */
    private void decideFleetChanges() {
        LogEntry serving = arbiter.decideServing(ticker.nanos(), wallClock.getAsLong());
        if (serving != null) {
            submit(serving);
        }
        LogEntry resumed = arbiter.expirePause(wallClock.getAsLong());
        if (resumed != null) {
            submit(resumed);
        }
        LogEntry endpointChange = arbiter.evaluateEndpoints(ticker.nanos(), wallClock.getAsLong());
        if (endpointChange != null) {
            submit(endpointChange);
        }
        arbiter.takeOutages(ticker.nanos(), wallClock.getAsLong()).forEach(this::submit);
    }

    /**
     * Queries the other masters about unreachable members. Transfers leadership to a master that can reach more of
     * them.
     */
    private void queryPeers(long now) {
        PeerMasters peers = peerMasters;
        SortedSet<MemberName> unreachable = arbiter.liveness().membersToQuery(now);
        if (peers == null || unreachable.isEmpty()) {
            return;
        }
        for (String master : masters.others()) {
            if (!pendingQueries.add(master)) {
                continue; // the previous request is still pending
            }
            peers.queryLiveness(master, unreachable)
                    .whenComplete((livenessReport, failure) -> enqueue(() -> {
                        pendingQueries.remove(master);
                        if (failure == null) {
                            arbiter.liveness().recordPeerReport(master, livenessReport, now, ticker.nanos());
                        }
                    }));
        }
        String betterLeader = arbiter.liveness().betterLeader(now);
        if (betterLeader != null) {
            LOG.warn(
                    "transferring leadership to master {}, which reaches members that this master cannot",
                    betterLeader);
            peers.transferLeadership(betterLeader);
        }
    }

    private void submit(LogEntry entry) {
        ReplicatedLog currentLog = log;
        if (currentLog == null) {
            arbiter.onProposalEnded(entry.group());
            return;
        }
        propose(currentLog, entry).whenComplete((index, failure) -> {
            if (failure != null) {
                LOG.warn("proposal {} failed: {}", entry.unwrapped().getClass().getSimpleName(), ErrorText.of(failure));
            }
        });
    }

    private CompletableFuture<Long> propose(ReplicatedLog currentLog, LogEntry entry) {
        HeartbeatResponder<ReplyPath>.Proposal proposal = responder.onProposed(entry.group());
        int active = Math.max(FormatVersion.OLDEST, appliedState.formatVersion());
        // Only during an upgrade does an entry pay for the inspection.
        int required = active == FormatVersion.CURRENT ? active : RequiredFormat.of(entry);
        CompletableFuture<Long> committed = required > active
                ? CompletableFuture.failedFuture(new InactiveFormatException(required, active))
                : currentLog.propose(codec.entry(entry), arbiter.term());
        committed.whenComplete((index, failure) -> {
            if (failure != null) {
                enqueue(() -> {
                    responder.onProposalFailed(proposal);
                    sendResponses();
                    executeDeferred(entry.group());
                });
            }
        });
        return committed;
    }

    private void confirmLeadership() {
        ReplicatedLog currentLog = log;
        HeartbeatResponder<ReplyPath>.ConfirmationRound round =
                currentLog == null ? null : responder.maybeStartRound(ticker.nanos());
        if (currentLog == null || round == null) {
            return;
        }
        currentLog
                .confirmLeadership(round.term())
                .whenComplete((_, failure) -> enqueue(() -> {
                    responder.onRoundEnded(round, failure == null);
                    sendResponses();
                }));
    }

    private void sendResponses() {
        responder.takeResponses().forEach(reply -> reply.path().send(reply.response()));
    }

    @Override
    public void apply(long index, long term, byte[] bytes) {
        ClusterState before = appliedState;
        LogEntry entry;
        ClusterState after;
        try {
            entry = codec.entry(bytes);
            after = StateCodec.applyChecked(entry, before, index);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot apply log entry " + index + ": " + ErrorText.of(e), e);
        }
        appliedState = after;
        appliedIndex = index;
        logBytes.add(bytes.length);
        enqueue(() -> onEntryApplied(entry, before, after));
    }

    private void onEntryApplied(LogEntry entry, ClusterState before, ClusterState after) {
        arbiter.onApplied(after, ticker.nanos());
        observer.onApplied(before, after);
        if (!arbiter.isLeader()) {
            return;
        }
        String group = entry.group();
        responder.onCommitted(group);
        sendResponses();
        executeDeferred(group);
        decide(group);
        Group changed = after.group(group);
        slotMayBeFree |= arbiter.queuedSwitches() > 0 && (changed == null || changed.phase() instanceof Phase.Steady);
    }

    @Override
    public Supplier<byte[]> saveSnapshot() {
        ClusterState state = appliedState;
        return () -> codec.state(state);
    }

    @Override
    public void loadSnapshot(long lastIndex, byte[] snapshot) {
        ClusterState state;
        try {
            state = codec.state(snapshot);
        } catch (IOException e) {
            throw new UncheckedIOException("cannot read the snapshot: " + ErrorText.of(e), e);
        }
        ClusterState before = appliedState;
        appliedState = state;
        appliedIndex = lastIndex;
        enqueue(() -> {
            arbiter.onApplied(state, ticker.nanos());
            observer.onApplied(before, state);
        });
    }

    @Override
    public void onLeaderStart(long term) {
        enqueue(() -> {
            responder.onLeaderStarted(term, ticker.nanos());
            LOG.info("leading in term {}", term);
            observer.onLeadershipChanged(true, term, appliedState);
            // The failures reported during the election would otherwise be handled in the order of the next heartbeats.
            decideAll();
        });
    }

    @Override
    public void onLeaderStop(long term) {
        enqueue(() -> {
            responder.onLeaderStopped();
            executeDeferred("");
            LOG.info("no longer leading (term {})", term);
            observer.onLeadershipChanged(false, term, appliedState);
        });
    }

    @Override
    public void onFatalError(String message, Throwable cause) {
        observer.onFatalError(message, cause);
    }

    /** The events that {@code after} has and {@code before} lacks, oldest first. */
    public static List<AuditEvent> newEvents(ClusterState before, ClusterState after) {
        long lastIndex = before.recentEvents().isEmpty()
                ? 0
                : before.recentEvents().get(before.recentEvents().size() - 1).index();
        int first = after.recentEvents().size();
        while (first > 0 && after.recentEvents().get(first - 1).index() > lastIndex) {
            first--;
        }
        return after.recentEvents().subList(first, after.recentEvents().size());
    }

    /** Returns the group from the applied state; null if it is unknown. Thread-safe. */
    public @Nullable Group group(String name) {
        return appliedState.group(name);
    }

    /** Stops the thread. */
    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }

    /** Replaces the masters after one has joined or left. Call on the loop's thread. */
    public void setMasters(QuorumTopology newMasters) {
        masters = newMasters;
        arbiter.setMasters(newMasters);
    }

    /** Replaces the settings of the rules; see {@link Arbiter#setSettings}. Call on the loop's thread. */
    public void setRuleSettings(RuleSettings changed) {
        arbiter.setSettings(changed);
    }
}
