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
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Answering;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.hearing.Heard;
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.Testimony;
import org.haarbiter.master.core.hearing.Testimony.MemberName;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Entry;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.Masters;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.raft.LogListener;
import org.haarbiter.master.raft.NotLeaderException;
import org.haarbiter.master.raft.ReplicatedLog;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Problem;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs an {@link Arbiter} over a {@link ReplicatedLog}. One thread owns the arbiter; everything else hands it events
 * through a bounded inbox. The log's own thread only applies entries to the state, which is immutable.
 *
 * <p>Who may be answered, and when, is {@link Answering}'s decision: this class sends what that says, and asks the quorum when it says
 * so.
 */
public final class MasterLoop implements LogListener, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MasterLoop.class);
    private static final int HELD_LIMIT = 100;
    private static final int INBOX_LIMIT = 65_536;

    /** While the inbox never runs empty, leases are still renewed after every so many events. */
    private static final int EVENTS_IN_A_ROW = 2_000;

    /** Sends an answer to the agent from which a heartbeat came; must not block. */
    @FunctionalInterface
    public interface ReplyPath {
        /** Sends the answer, or drops it: the next answer says it all again. */
        void send(Answer answer);

        /** The heartbeat was looked at, or dropped. */
        default void heard() {}
    }

    /** The other masters, by the names that the settings give them. Called on the loop's thread, must not block. */
    public interface Witnesses {
        /** Asks a master which of these members it hears; fails if that master can't be reached. */
        CompletableFuture<Testimony> ask(String master, SortedSet<MemberName> unheard);

        /** Hands the lead to another master. If that fails, this master goes on leading, and logs the failure. */
        void handOver(String master);
    }

    /** The listener through which the loop informs the rest of the master. Called on the loop's thread; must not block. */
    public interface Observer {
        /** The state has changed: the log has advanced, or a restart reads it again. */
        void applied(ClusterState before, ClusterState after);

        /** This master leads from here on, or no longer; the state is the newest that it was told of. */
        void leading(boolean leading, long term, ClusterState state);

        /** Called at each tick of the loop; the observer may read the arbiter. */
        void tick(Arbiter arbiter, long nowNanos);

        /** Questions of observers have held the loop for this long, in ns. No decision has waited longer for them. */
        default void questioned(long nanos) {}

        /** A heartbeat wasn't believed. */
        void refused(Heartbeat heartbeat, Problem problem);

        /** The node can't go on; the process must stop. */
        void fault(String sentence, Throwable cause);
    }

    /**
     * The loop's intervals.
     *
     * @param tickMillis how often every group is looked at, whether or not something was heard
     * @param confirmGapMillis the least time between two confirmations of leadership while a member in a switch waits
     * @param steadyGapMillis the least time between them while no such member waits: a lease is long, and fewer rounds spare every
     *     master's processor
     */
    public record Pace(int tickMillis, int confirmGapMillis, int steadyGapMillis) {}

    /** A command's outcome, with the index of its entry in the log; 0 where there is none. */
    public record Judged(Outcome outcome, long index) {}

    /** A command that came while a decision on its group was being committed. */
    private record Held(Command command, CompletableFuture<Judged> done) {}

    private final Arbiter arbiter;
    private final Answering<ReplyPath> answering;
    private final StateCodec codec;
    private final Ticker ticker;
    private final LongSupplier wallMillis;
    private final Pace pace;
    private final Observer observer;
    private final Masters masters;
    private final TreeSet<String> asking = new TreeSet<>();
    private final BlockingQueue<Runnable> inbox = new ArrayBlockingQueue<>(INBOX_LIMIT);
    private final Questions questions;
    private final Thread thread;

    private final List<Held> held = new ArrayList<>();

    /** Groups that are to be looked at again before the next tick. */
    private final TreeMap<String, Long> due = new TreeMap<>();

    private @Nullable ReplicatedLog log;
    private @Nullable Witnesses witnesses;
    private long nextTickNanos;

    /** Entries were applied while groups wait for a turn. All groups are looked at once for all these entries, not once for each. */
    private boolean turnMayBeFree;

    private volatile long appliedIndex;
    private volatile ClusterState applied = ClusterState.empty();
    private volatile boolean closed;
    private final LongAdder droppedHeartbeats = new LongAdder();
    private final LongAdder logBytes = new LongAdder();
    private long heartbeats;

    /** Runs nothing before {@link #start}, and decides nothing before {@link #attach}. */
    public MasterLoop(
            Limits limits,
            Masters masters,
            Pace pace,
            StateCodec codec,
            Ticker ticker,
            LongSupplier wallMillis,
            Observer observer) {
        this.arbiter = new Arbiter(limits, masters, ticker.nanos());
        this.answering = new Answering<>(
                arbiter,
                TimeUnit.MILLISECONDS.toNanos(pace.confirmGapMillis()),
                TimeUnit.MILLISECONDS.toNanos(pace.steadyGapMillis()));
        this.masters = masters;
        this.pace = pace;
        this.codec = codec;
        this.ticker = ticker;
        this.wallMillis = wallMillis;
        this.observer = observer;
        this.questions = new Questions(ticker, observer::questioned);
        this.nextTickNanos = ticker.nanos();
        this.thread = new Thread(this::run, "master-loop");
    }

    /** Starts the thread. Called once. */
    public void start() {
        thread.start();
    }

    /** Attaches the log that the loop proposes to. The log may already have called back. */
    public void attach(ReplicatedLog replicatedLog, Witnesses otherMasters) {
        put(() -> {
            log = replicatedLog;
            witnesses = otherMasters;
        });
    }

    /**
     * Hands a heartbeat to the loop, which takes it at the next {@link #wake} or tick. Any thread. If the loop can't keep up, the heartbeat is dropped and counted: the next heartbeat
     * says it all again.
     */
    public void heard(Heartbeat heartbeat, long arrivedNanos, ReplyPath replyPath) {
        if (!inbox.offer(() -> hear(heartbeat, arrivedNanos, replyPath))) {
            droppedHeartbeats.increment();
            replyPath.heard();
        }
    }

    /** Makes the loop take the heartbeats that wait. Any thread. One call for many heartbeats spares both threads much time. */
    public void wake() {
        LockSupport.unpark(thread);
    }

    private boolean offer(Runnable event) {
        boolean taken = inbox.offer(event);
        wake();
        return taken;
    }

    /**
     * What the loop has done since its start.
     *
     * @param heartbeats how many it has taken
     * @param droppedHeartbeats how many were dropped because it couldn't keep up
     * @param logBytes the length of all entries that were applied
     */
    public record Counts(long heartbeats, long droppedHeartbeats, long logBytes) {}

    /** The counts as they are now. On the loop's thread. */
    public Counts counts() {
        return new Counts(heartbeats, droppedHeartbeats.sum(), logBytes.sum());
    }

    /**
     * Every authoritative server shows the names of this epoch. Any thread.
     *
     * @param gone names that must not exist, and don't
     */
    public void namesServed(String group, long epoch, SortedSet<String> gone) {
        put(() -> {
            arbiter.namesServed(group, epoch, gone, ticker.nanos());
            decide(group);
        });
    }

    /**
     * Asks the arbiter a question that the masters need for their work. It is answered on the arbiter's thread, before anything is
     * decided.
     */
    public <T> CompletableFuture<T> ask(Function<Arbiter, T> question) {
        return ask(question, this::offer);
    }

    /** Asks the arbiter a question for a mere observer. Such questions hold back no decision. */
    public <T> CompletableFuture<T> look(Function<Arbiter, T> question) {
        return ask(question, waiting -> questions.enter(waiting, this::offer));
    }

    private <T> CompletableFuture<T> ask(Function<Arbiter, T> question, Predicate<Runnable> queue) {
        CompletableFuture<T> answer = new CompletableFuture<>();
        boolean taken = queue.test(() -> {
            try {
                answer.complete(question.apply(arbiter));
            } catch (RuntimeException e) {
                answer.completeExceptionally(e);
            }
        });
        if (!taken) {
            answer.completeExceptionally(overloaded());
        }
        return answer;
    }

    /**
     * Judges a person's command and, where it is accepted, commits it.
     *
     * @return the outcome once it is committed, or the refusal; fails with {@link NotLeaderException} on a follower
     */
    public CompletableFuture<Judged> command(Command command) {
        return whenLeading((replicated, done) -> {
            if (arbiter.deciding(command.group()) && held.size() < HELD_LIMIT) {
                held.add(new Held(command, done));
            } else {
                judge(command, replicated, done);
            }
        });
    }

    private void judge(Command command, ReplicatedLog replicated, CompletableFuture<Judged> done) {
        Outcome outcome = arbiter.command(command, ticker.nanos(), wallMillis.getAsLong());
        Entry entry = outcome.entry();
        if (entry == null) {
            done.complete(new Judged(outcome, 0));
        } else {
            proposeFor(done, replicated, entry, index -> new Judged(outcome, index));
        }
    }

    /**
     * Judges the commands that waited for the group's decision, until another decision is under way. Refuses all held commands if this
     * master doesn't lead.
     */
    private void judgeHeld(String group) {
        for (Held next : List.copyOf(held)) {
            ReplicatedLog replicated = log;
            if (replicated == null || !arbiter.leading()) {
                held.remove(next);
                next.done()
                        .completeExceptionally(new NotLeaderException(
                                "this master doesn't lead any more", replicated == null ? null : replicated.leader()));
            } else if (next.command().group().equals(group) && !arbiter.deciding(group)) {
                held.remove(next);
                judge(next.command(), replicated, next.done());
            }
        }
    }

    /**
     * Commits an entry about something that was done outside the arbiter's rules, for the switch log. Any thread.
     *
     * @param entry makes the entry from the wall clock, in ms
     * @return the entry's index; fails with {@link NotLeaderException} on a follower
     */
    public CompletableFuture<Long> commit(LongFunction<Entry> entry) {
        return whenLeading((replicated, done) ->
                proposeFor(done, replicated, entry.apply(wallMillis.getAsLong()), index -> index));
    }

    /** Runs the work on the loop's thread. The future fails if this master doesn't lead, or is overloaded. */
    private <T> CompletableFuture<T> whenLeading(BiConsumer<ReplicatedLog, CompletableFuture<T>> work) {
        CompletableFuture<T> done = new CompletableFuture<>();
        boolean taken = offer(() -> {
            ReplicatedLog replicated = log;
            if (!arbiter.leading() || replicated == null) {
                done.completeExceptionally(new NotLeaderException(
                        "this master doesn't lead", replicated == null ? null : replicated.leader()));
                return;
            }
            work.accept(replicated, done);
        });
        if (!taken) {
            done.completeExceptionally(overloaded());
        }
        return done;
    }

    private <T> void proposeFor(
            CompletableFuture<T> done, ReplicatedLog replicated, Entry entry, LongFunction<T> committed) {
        propose(replicated, entry).whenComplete((index, failure) -> {
            if (failure == null) {
                done.complete(committed.apply(index));
            } else {
                done.completeExceptionally(failure);
            }
        });
    }

    private static RejectedExecutionException overloaded() {
        return new RejectedExecutionException("the master is overloaded; ask again");
    }

    /** The state as this node has applied it. Any thread. */
    public ClusterState state() {
        return applied;
    }

    /** The index of the newest entry that this node has applied, itself or by a snapshot; 0 before the first. Any thread. */
    public long appliedIndex() {
        return appliedIndex;
    }

    private void put(Runnable event) {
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
                    if (++events % EVENTS_IN_A_ROW == 0) {
                        confirm();
                    }
                }
                if (turnMayBeFree) {
                    turnMayBeFree = false;
                    decideAll();
                }
                confirm();
                long now = ticker.nanos();
                new TreeMap<>(due).forEach((group, nanos) -> {
                    if (now >= nanos) {
                        decide(group);
                    }
                });
                if (now >= nextTickNanos) {
                    nextTickNanos = now + TimeUnit.MILLISECONDS.toNanos(pace.tickMillis());
                    answering.tick();
                    sendAnswers();
                    decideAll();
                    lookWhoIsWell();
                    listenToOthers(now);
                    observer.tick(arbiter, now);
                    arbiter.takeFaults()
                            .forEach((group, e) -> LOG.error(
                                    "group {} couldn't be judged by what its members say, and is looked at anew",
                                    group,
                                    e));
                }
                questions.answer(inbox::isEmpty);
            } catch (InterruptedException e) {
                if (!closed) {
                    observer.fault("the decision loop was interrupted", e);
                }
                return;
            } catch (RuntimeException e) {
                LOG.error("the decision loop failed", e);
                observer.fault("the decision loop failed: " + e, e);
                return;
            }
        }
    }

    private void awaitWork() throws InterruptedException {
        long next = Math.min(nextTickNanos, questions.nextNanos(nextTickNanos));
        for (long nanos : due.values()) {
            next = Math.min(next, nanos);
        }
        if (inbox.isEmpty()) {
            LockSupport.parkNanos(next - ticker.nanos());
        }
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
    }

    private void hear(Heartbeat heartbeat, long arrivedNanos, ReplyPath replyPath) {
        replyPath.heard();
        heartbeats++;
        Problem refusal = answering.heard(heartbeat, arrivedNanos, replyPath);
        if (refusal != null) {
            observer.refused(heartbeat, refusal);
        } else if (arbiter.leading()) {
            decide(heartbeat.sighting().group());
        }
    }

    private void decide(String group) {
        Entry entry = arbiter.decide(group, ticker.nanos(), wallMillis.getAsLong());
        long again = arbiter.dueNanos(group);
        if (entry == null && again < Long.MAX_VALUE) {
            due.put(group, again);
        } else {
            due.remove(group);
        }
        if (entry != null) {
            submit(entry);
        }
    }

    private void decideAll() {
        for (Entry entry : arbiter.decide(ticker.nanos(), wallMillis.getAsLong())) {
            submit(entry);
        }
    }

    /**
     * Proposes changes of the serving members, of a pause and of the endpoints' health. No writes wait for these, so once a tick is
     * soon enough.
     */
    private void lookWhoIsWell() {
        Entry serving = arbiter.serving(ticker.nanos(), wallMillis.getAsLong());
        if (serving != null) {
            submit(serving);
        }
        Entry resumed = arbiter.endPause(wallMillis.getAsLong());
        if (resumed != null) {
            submit(resumed);
        }
        Entry judged = arbiter.judgeEndpoints(ticker.nanos(), wallMillis.getAsLong());
        if (judged != null) {
            submit(judged);
        }
    }

    /** Asks the other masters about the members that this master doesn't hear. Hands the lead to a master that hears more. */
    private void listenToOthers(long now) {
        Witnesses others = witnesses;
        SortedSet<MemberName> unheard = arbiter.listening().toAsk(now);
        if (others == null || unheard.isEmpty()) {
            return;
        }
        for (String master : masters.others()) {
            if (!asking.add(master)) {
                continue; // it hasn't answered yet
            }
            others.ask(master, unheard)
                    .whenComplete((testimony, failure) -> put(() -> {
                        asking.remove(master);
                        if (failure == null) {
                            arbiter.listening().testified(master, testimony, now, ticker.nanos());
                        }
                    }));
        }
        String better = arbiter.listening().betterLeader(now);
        if (better != null) {
            LOG.warn("master {} hears members that this one doesn't, and is to lead", better);
            others.handOver(better);
        }
    }

    private void submit(Entry entry) {
        ReplicatedLog replicated = log;
        if (replicated == null) {
            arbiter.proposalEnded(entry.group());
            return;
        }
        propose(replicated, entry).whenComplete((index, failure) -> {
            if (failure != null) {
                LOG.warn("proposal {} failed: {}", entry.getClass().getSimpleName(), failure.toString());
            }
        });
    }

    private CompletableFuture<Long> propose(ReplicatedLog replicated, Entry entry) {
        Answering<ReplyPath>.Proposal proposal = answering.proposed(entry.group());
        CompletableFuture<Long> committed = replicated.propose(codec.entry(entry), arbiter.term());
        committed.whenComplete((index, failure) -> {
            if (failure != null) {
                put(() -> {
                    answering.failed(proposal);
                    sendAnswers();
                    judgeHeld(entry.group());
                });
            }
        });
        return committed;
    }

    private void confirm() {
        ReplicatedLog replicated = log;
        Answering<ReplyPath>.Round round = replicated == null ? null : answering.confirm(ticker.nanos());
        if (replicated == null || round == null) {
            return;
        }
        replicated
                .confirmLeadership(round.term())
                .whenComplete((nothing, failure) -> put(() -> {
                    answering.ended(round, failure == null);
                    sendAnswers();
                }));
    }

    private void sendAnswers() {
        answering.takeAnswers().forEach(reply -> reply.path().send(reply.answer()));
    }

    @Override
    public void apply(long index, long term, byte[] bytes) {
        Entry entry;
        try {
            entry = codec.entry(bytes);
        } catch (IOException e) {
            throw new UncheckedIOException("log entry " + index + " can't be read: " + e.getMessage(), e);
        }
        ClusterState before = applied;
        ClusterState after = entry.applyTo(before, index);
        String broken = Invariants.broken(before, after, entry);
        if (broken != null) {
            throw new IllegalStateException("log entry " + index + " breaks an invariant: " + broken);
        }
        applied = after;
        appliedIndex = index;
        logBytes.add(bytes.length);
        put(() -> entryApplied(entry, before, after));
    }

    private void entryApplied(Entry entry, ClusterState before, ClusterState after) {
        arbiter.applied(after, ticker.nanos());
        observer.applied(before, after);
        if (!arbiter.leading()) {
            return;
        }
        String group = entry.group();
        answering.committed(group);
        sendAnswers();
        judgeHeld(group);
        decide(group);
        Group changed = after.group(group);
        turnMayBeFree |= arbiter.waitingForATurn() > 0 && (changed == null || changed.phase() instanceof Phase.Steady);
    }

    @Override
    public Supplier<byte[]> saveSnapshot() {
        ClusterState state = applied;
        return () -> codec.state(state);
    }

    @Override
    public void loadSnapshot(long upTo, byte[] snapshot) {
        ClusterState state;
        try {
            state = codec.state(snapshot);
        } catch (IOException e) {
            throw new UncheckedIOException("the snapshot can't be read: " + e.getMessage(), e);
        }
        ClusterState before = applied;
        applied = state;
        appliedIndex = upTo;
        put(() -> {
            arbiter.applied(state, ticker.nanos());
            observer.applied(before, state);
        });
    }

    @Override
    public void leaderStarted(long term) {
        put(() -> {
            answering.leaderStarted(term, ticker.nanos());
            LOG.info("leading in term {}", term);
            observer.leading(true, term, applied);
        });
    }

    @Override
    public void leaderStopped(long term) {
        put(() -> {
            answering.leaderStopped();
            judgeHeld("");
            LOG.info("no longer leading (term {})", term);
            observer.leading(false, term, applied);
        });
    }

    @Override
    public void fault(String sentence, Throwable cause) {
        observer.fault(sentence, cause);
    }

    /** The events that {@code after} has and {@code before} lacks, oldest first. */
    public static List<AuditEvent> newEvents(ClusterState before, ClusterState after) {
        long last = before.recent().isEmpty()
                ? 0
                : before.recent().get(before.recent().size() - 1).index();
        int first = after.recent().size();
        while (first > 0 && after.recent().get(first - 1).index() > last) {
            first--;
        }
        return after.recent().subList(first, after.recent().size());
    }

    /** The group, where this node knows it. Any thread. */
    public @Nullable Group group(String name) {
        return applied.group(name);
    }

    /** The heartbeats last heard from the group's members, for tests that wait for them. */
    public CompletableFuture<TreeMap<String, Heard>> heardOf(String group) {
        return ask(a -> new TreeMap<>(a.heardOf(group)));
    }

    /** Ends the thread. */
    @Override
    public void close() {
        closed = true;
        thread.interrupt();
    }
}
