package org.haarbiter.master.loop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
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
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.HeartbeatResponder;
import org.haarbiter.master.core.commands.CommandTable;
import org.haarbiter.master.core.observed.PeerLivenessReport;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.CommandOutcome;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.raft.LogListener;
import org.haarbiter.master.raft.NotLeaderException;
import org.haarbiter.master.raft.ReplicatedLog;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link Arbiter} over a {@link ReplicatedLog}. One thread owns the arbiter; everything else hands it events
 * through a bounded inbox. The log's own thread only applies entries to the state, which is immutable.
 *
 * <p>Who may be answered, and when, is {@link HeartbeatResponder}'s decision: this class sends what that says, and asks the quorum when it says
 * so.
 */
public final class MasterLoop implements LogListener, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MasterLoop.class);
    private static final int MAX_DEFERRED_COMMANDS = 100;
    private static final int INBOX_CAPACITY = 65_536;

    /** While the inbox never runs empty, leases are still renewed after every so many events. */
    private static final int MAX_EVENTS_PER_BATCH = 2_000;

    /** Sends an answer to the agent from which a heartbeat came; must not block. */
    @FunctionalInterface
    public interface ReplyPath {
        /** Sends the answer, or drops it: the next answer says it all again. */
        void send(HeartbeatResponse response);

        /** The heartbeat was looked at, or dropped. */
        default void onConsumed() {}
    }

    /** The other masters, by the names that the settings give them. Called on the loop's thread, must not block. */
    public interface PeerMasters {
        /** Asks a master which of these members it hears; fails if that master can't be reached. */
        CompletableFuture<PeerLivenessReport> queryLiveness(String master, SortedSet<MemberName> unreachable);

        /** Hands the lead to another master. If that fails, this master goes on leading, and logs the failure. */
        void transferLeadership(String master);
    }

    /** The listener through which the loop informs the rest of the master. Called on the loop's thread; must not block. */
    public interface Observer {
        /** The state has changed: the log has advanced, or a restart reads it again. */
        void onApplied(ClusterState before, ClusterState after);

        /** This master leads from here on, or no longer; the state is the newest that it was told of. */
        void onLeadershipChanged(boolean isLeader, long term, ClusterState state);

        /** Called at each tick of the loop; the observer may read the arbiter. */
        void onTick(Arbiter arbiter, long nowNanos);

        /** Questions of observers have held the loop for this long, in ns. No decision has waited longer for them. */
        default void onReadsServed(long nanos) {}

        /** A heartbeat wasn't believed. */
        void onHeartbeatRejected(Heartbeat heartbeat, Problem problem);

        /** The node can't go on; the process must stop. */
        void onFatalError(String message, Throwable cause);
    }

    /**
     * The loop's intervals.
     *
     * @param tickMillis how often every group is looked at, whether or not something was heard
     * @param confirmGapMillis the least time between two confirmations of leadership while a member in a switch waits
     * @param steadyGapMillis the least time between them while no such member waits: a lease is long, and fewer rounds spare every
     *     master's processor
     */
    public record Intervals(int tickMillis, int confirmGapMillis, int steadyGapMillis) {}

    /** A command's outcome, with the index of its entry in the log; 0 where there is none. */
    public record CommandResult(CommandOutcome outcome, long index) {}

    /** A command that came while a decision on its group was being committed. */
    private record DeferredCommand(AdminCommand command, CompletableFuture<CommandResult> future) {}

    private final Arbiter arbiter;
    private final HeartbeatResponder<ReplyPath> responder;
    private final StateCodec codec;
    private final Ticker ticker;
    private final LongSupplier wallClock;
    private final Intervals intervals;
    private final Observer observer;
    private final Masters masters;
    private final TreeSet<String> pendingQueries = new TreeSet<>();
    private final BlockingQueue<Runnable> inbox = new ArrayBlockingQueue<>(INBOX_CAPACITY);
    private final ReadQueue reads;
    private final Thread thread;

    private final List<DeferredCommand> deferred = new ArrayList<>();

    /** Groups that are to be looked at again before the next tick. */
    private final TreeMap<String, Long> nextEvaluations = new TreeMap<>();

    private @Nullable ReplicatedLog log;
    private @Nullable PeerMasters peerMasters;
    private long nextTickNanos;

    /** Entries were applied while groups wait for a turn. All groups are looked at once for all these entries, not once for each. */
    private boolean slotMayBeFree;

    private volatile long appliedIndex;
    private volatile ClusterState appliedState = ClusterState.empty();
    private volatile boolean closed;
    private final LongAdder droppedHeartbeats = new LongAdder();
    private final LongAdder logBytes = new LongAdder();
    private long heartbeats;

    /** Runs nothing before {@link #start}, and decides nothing before {@link #attach}. */
    public MasterLoop(
            Timeouts timeouts,
            Masters masters,
            Intervals intervals,
            StateCodec codec,
            Ticker ticker,
            LongSupplier wallClock,
            Observer observer) {
        this.arbiter = new Arbiter(timeouts, masters, ticker.nanos());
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
     * Hands a heartbeat to the loop, which takes it at the next {@link #wake} or tick. Any thread. If the loop can't keep up, the heartbeat is dropped and counted: the next heartbeat
     * says it all again.
     */
    public void submitHeartbeat(Heartbeat heartbeat, long arrivedNanos, ReplyPath replyPath) {
        if (!inbox.offer(() -> processHeartbeat(heartbeat, arrivedNanos, replyPath))) {
            droppedHeartbeats.increment();
            replyPath.onConsumed();
        }
    }

    /** Makes the loop take the heartbeats that wait. Any thread. One call for many heartbeats spares both threads much time. */
    public void wake() {
        LockSupport.unpark(thread);
    }

    private boolean offer(Runnable event) {
        boolean accepted = inbox.offer(event);
        wake();
        return accepted;
    }

    /**
     * What the loop has done since its start.
     *
     * @param heartbeats how many it has taken
     * @param droppedHeartbeats how many were dropped because it couldn't keep up
     * @param logBytes the length of all entries that were applied
     */
    public record Counters(long heartbeats, long droppedHeartbeats, long logBytes) {}

    /** The counts as they are now. On the loop's thread. */
    public Counters counters() {
        return new Counters(heartbeats, droppedHeartbeats.sum(), logBytes.sum());
    }

    /**
     * Every authoritative server shows the names of this epoch. Any thread.
     *
     * @param removedNames names that must not exist, and don't
     */
    public void onDnsVerified(String group, long epoch, SortedSet<String> removedNames) {
        enqueue(() -> {
            arbiter.onDnsVerified(group, epoch, removedNames, ticker.nanos());
            decide(group);
        });
    }

    /**
     * Asks the arbiter a question that the masters need for their work. It is answered on the arbiter's thread, before anything is
     * decided.
     */
    public <T> CompletableFuture<T> query(Function<Arbiter, T> read) {
        return query(read, this::offer);
    }

    /** Asks the arbiter a question for a mere observer. Such questions hold back no decision. */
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
     * Judges a person's command and, where it is accepted, commits it.
     *
     * @return the outcome once it is committed, or the refusal; fails with {@link NotLeaderException} on a follower
     */
    public CompletableFuture<CommandResult> submitCommand(AdminCommand command) {
        return runAsLeader((currentLog, future) -> {
            if (arbiter.hasPendingDecision(CommandTable.databaseGroup(command))
                    && deferred.size() < MAX_DEFERRED_COMMANDS) {
                deferred.add(new DeferredCommand(command, future));
            } else {
                executeCommand(command, currentLog, future);
            }
        });
    }

    private void executeCommand(
            AdminCommand command, ReplicatedLog currentLog, CompletableFuture<CommandResult> future) {
        CommandOutcome outcome = arbiter.submitCommand(command, ticker.nanos(), wallClock.getAsLong());
        LogEntry entry = outcome.entry();
        if (entry == null) {
            future.complete(new CommandResult(outcome, 0));
        } else {
            proposeAndComplete(future, currentLog, entry, index -> new CommandResult(outcome, index));
        }
    }

    /**
     * Judges the commands that waited for the group's decision, until another decision is under way. Refuses all held commands if this
     * master doesn't lead.
     */
    private void executeDeferred(String group) {
        for (DeferredCommand next : List.copyOf(deferred)) {
            ReplicatedLog currentLog = log;
            if (currentLog == null || !arbiter.isLeader()) {
                deferred.remove(next);
                next.future()
                        .completeExceptionally(new NotLeaderException(
                                "this master doesn't lead any more", currentLog == null ? null : currentLog.leader()));
            } else if (CommandTable.databaseGroup(next.command()).equals(group) && !arbiter.hasPendingDecision(group)) {
                deferred.remove(next);
                executeCommand(next.command(), currentLog, next.future());
            }
        }
    }

    /**
     * Commits an entry about something that was done outside the arbiter's rules, for the switch log. Any thread.
     *
     * @param entry makes the entry from the wall clock, in ms
     * @return the entry's index; fails with {@link NotLeaderException} on a follower
     */
    public CompletableFuture<Long> commit(LongFunction<LogEntry> entry) {
        return runAsLeader((currentLog, future) ->
                proposeAndComplete(future, currentLog, entry.apply(wallClock.getAsLong()), index -> index));
    }

    /** Runs the work on the loop's thread. The future fails if this master doesn't lead, or is overloaded. */
    private <T> CompletableFuture<T> runAsLeader(BiConsumer<ReplicatedLog, CompletableFuture<T>> work) {
        CompletableFuture<T> future = new CompletableFuture<>();
        boolean accepted = offer(() -> {
            ReplicatedLog currentLog = log;
            if (!arbiter.isLeader() || currentLog == null) {
                future.completeExceptionally(new NotLeaderException(
                        "this master doesn't lead", currentLog == null ? null : currentLog.leader()));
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
        return new RejectedExecutionException("the master is overloaded; ask again");
    }

    /** The state as this node has applied it. Any thread. */
    public ClusterState state() {
        return appliedState;
    }

    /** The index of the newest entry that this node has applied, itself or by a snapshot; 0 before the first. Any thread. */
    public long appliedIndex() {
        return appliedIndex;
    }

    private void enqueue(Runnable event) {
        try {
            if (!offer(event)) {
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
                        confirmLeadership();
                    }
                }
                if (slotMayBeFree) {
                    slotMayBeFree = false;
                    decideAll();
                }
                confirmLeadership();
                long now = ticker.nanos();
                new TreeMap<>(nextEvaluations).forEach((group, nanos) -> {
                    if (now >= nanos) {
                        decide(group);
                    }
                });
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
                                    "group {} couldn't be judged by what its members say, and is looked at anew",
                                    group,
                                    e));
                }
                reads.runSlice(inbox::isEmpty);
            } catch (InterruptedException e) {
                if (!closed) {
                    observer.onFatalError("the decision loop was interrupted", e);
                }
                return;
            } catch (RuntimeException e) {
                LOG.error("the decision loop failed", e);
                observer.onFatalError("the decision loop failed: " + e, e);
                return;
            }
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

    private void decideAll() {
        for (LogEntry entry : arbiter.decide(ticker.nanos(), wallClock.getAsLong())) {
            submit(entry);
        }
    }

    /**
     * Proposes changes of the serving members, of a pause and of the endpoints' health. No writes wait for these, so once a tick is
     * soon enough.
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
    }

    /** Asks the other masters about the members that this master doesn't hear. Hands the lead to a master that hears more. */
    private void queryPeers(long now) {
        PeerMasters peers = peerMasters;
        SortedSet<MemberName> unreachable = arbiter.liveness().membersToQuery(now);
        if (peers == null || unreachable.isEmpty()) {
            return;
        }
        for (String master : masters.others()) {
            if (!pendingQueries.add(master)) {
                continue; // it hasn't answered yet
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
            LOG.warn("master {} hears members that this one doesn't, and is to lead", betterLeader);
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
                LOG.warn("proposal {} failed: {}", entry.getClass().getSimpleName(), failure.toString());
            }
        });
    }

    private CompletableFuture<Long> propose(ReplicatedLog currentLog, LogEntry entry) {
        HeartbeatResponder<ReplyPath>.Proposal proposal = responder.onProposed(entry.group());
        CompletableFuture<Long> committed = currentLog.propose(codec.entry(entry), arbiter.term());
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
                .whenComplete((unused, failure) -> enqueue(() -> {
                    responder.onRoundEnded(round, failure == null);
                    sendResponses();
                }));
    }

    private void sendResponses() {
        responder.takeResponses().forEach(reply -> reply.path().send(reply.respond()));
    }

    @Override
    public void apply(long index, long term, byte[] bytes) {
        LogEntry entry;
        try {
            entry = codec.entry(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException("log entry " + index + " can't be read: " + e.getMessage(), e);
        }
        ClusterState before = appliedState;
        ClusterState after = entry.applyTo(before, index);
        String violation = Invariants.findViolation(before, after, entry);
        if (violation != null) {
            throw new IllegalStateException("log entry " + index + " breaks an invariant: " + violation);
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
            throw new UncheckedIOException("the snapshot can't be read: " + e.getMessage(), e);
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

    /** The group, where this node knows it. Any thread. */
    public @Nullable Group group(String name) {
        return appliedState.group(name);
    }

    /** The heartbeats last heard from the group's members, for tests that wait for them. */
    public CompletableFuture<TreeMap<String, ReceivedReport>> reportsOf(String group) {
        return query(a -> new TreeMap<>(a.reportsOf(group)));
    }

    /** Ends the thread. */
    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }
}
