package org.haarbiter.agent.engine.probe;

import java.util.function.LongSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.Pulse;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Probes one server, of any engine. This class knows the server's process, keeps one question outstanding, says when silence means hung,
 * and keeps the last state. One thread calls {@link #observe}, {@link #attach} and {@link #told}; any thread may call the rest.
 *
 * @param <S> what the engine knows of one run of its server
 */
public final class Watched<S> {
    /** Each refused login is a line in the server's log, and some servers lock an account after a few. */
    private static final long LOGIN_RETRY_NANOS = 1_000_000_000;

    private enum Stage {
        IDLE,
        CONNECTING,
        ASKED
    }

    private final Endpoint address;
    private final Question<S> question;
    private final int hungMillis;
    private final int busyMillis;
    private final LongSupplier nanoClock;
    private final Openings openings = new Openings();
    private volatile @Nullable S server;
    private volatile @Nullable Observation last;

    // Only the probing thread uses these.
    private final Pulse pulse = new Pulse();
    private Stage stage = Stage.IDLE;
    private long owedSinceNanos;
    private int openingsAtQuestion;

    /** True if the connection was made to a process that hadn't ended. A later one leads to its successor, and is kept. */
    private boolean talksToAttached;

    private boolean hasAnswered;
    private @Nullable Unanswered refusedLogin;
    private long nextLoginNanos;

    /**
     * Knows no process yet.
     *
     * @param address of the server, for messages
     * @param hungMillis a server that is silent for so long is hung
     * @param busyMillis the same for a server that gets processor time meanwhile
     */
    public Watched(Endpoint address, Question<S> question, int hungMillis, int busyMillis) {
        this(address, question, hungMillis, busyMillis, System::nanoTime);
    }

    /** Uses the given monotonic clock, in nanoseconds, instead of {@link System#nanoTime}. The simulator passes its virtual clock. */
    public Watched(Endpoint address, Question<S> question, int hungMillis, int busyMillis, LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.address = address;
        this.question = question;
        this.hungMillis = hungMillis;
        this.busyMillis = busyMillis;
    }

    /** Probes the server, and returns by the deadline. An answer that comes later is read by the next call, which says how late. */
    public Observation observe(long deadlineNanos) {
        if (talksToAttached && !alive()) {
            drop();
            talksToAttached = false;
            refusedLogin = null;
        }
        Observation seen;
        Unanswered refused = refusedLogin;
        if (refused != null && nanoClock.getAsLong() - nextLoginNanos < 0) {
            seen = as(refused.state(), refused.sentence());
        } else {
            try {
                seen = ask(deadlineNanos);
            } catch (Unanswered e) {
                seen = judge(e);
            }
        }
        talksToAttached |= alive();
        last = seen;
        return seen;
    }

    private Observation ask(long deadlineNanos) throws Unanswered {
        long lateNanos = stage == Stage.ASKED ? nanoClock.getAsLong() - owedSinceNanos : 0;
        if (stage == Stage.IDLE) {
            stage = Stage.CONNECTING;
            owedSinceNanos = nanoClock.getAsLong();
            refusedLogin = null;
        }
        if (stage == Stage.CONNECTING) {
            question.connect(deadlineNanos);
            WatchedProcess process = process();
            owedSinceNanos = nanoClock.getAsLong();
            if (process != null) {
                pulse.asked(process, owedSinceNanos);
            }
            openingsAtQuestion = openings.count();
            question.send();
        }
        // Before the answer is read: after a fault of the engine's own the next probe asks anew.
        stage = Stage.IDLE;
        try {
            Observation seen = question.read(deadlineNanos);
            hasAnswered = true;
            return lateNanos == 0 ? seen : seen.late(lateNanos);
        } catch (Unanswered e) {
            stage = Stage.ASKED;
            throw e;
        }
    }

    private Observation judge(Unanswered e) {
        return switch (e.kind()) {
            case SILENT -> withoutAnswer(e);
            case ABSENT, UNREACHABLE, LOST -> {
                drop();
                yield withoutAnswer(e);
            }
            case LOGIN_REFUSED -> {
                drop();
                refusedLogin = e;
                nextLoginNanos = nanoClock.getAsLong() + LOGIN_RETRY_NANOS;
                yield as(e.state(), e.sentence());
            }
            case REFUSED -> {
                stage = Stage.IDLE;
                yield as(e.state(), e.sentence());
            }
        };
    }

    /** The server has said nothing, so its process decides. */
    private Observation withoutAnswer(Unanswered e) {
        WatchedProcess process = process();
        if (process == null) {
            return as(ServerState.UNKNOWN, "never reached: " + e.sentence());
        }
        String end = process.look();
        if (end != null) {
            question.recheck();
            return as(ServerState.DEAD, "server process " + process.pid() + " ended: " + end);
        }
        return switch (e.kind()) {
            case ABSENT ->
                hasAnswered
                        ? as(
                                ServerState.REFUSING,
                                "it has stopped listening (" + e.sentence() + "): it is shutting down")
                        : as(ServerState.STARTING, "process " + process.pid() + " doesn't listen yet");
            case UNREACHABLE -> as(ServerState.HUNG, e.sentence());
            case SILENT -> silent(process);
            case LOST, LOGIN_REFUSED, REFUSED -> as(null, e.sentence());
        };
    }

    private Observation silent(WatchedProcess process) {
        long now = nanoClock.getAsLong();
        long silentMillis = (now - owedSinceNanos) / 1_000_000;
        long limitMillis = pulse.limitMillis(process, hungMillis, busyMillis, now) + question.heldUpMillis();
        String sentence = "it hasn't answered for " + silentMillis + " ms";
        return silentMillis < limitMillis
                ? as(null, sentence)
                : as(
                        ServerState.HUNG,
                        sentence + " (must be less than " + limitMillis + "), and its process " + process.pid()
                                + " exists");
    }

    /** What was last known of this run, in another state, or with null in the same. */
    private Observation as(@Nullable ServerState state, String detail) {
        Observation before = last;
        if (before == null) {
            WatchedProcess process = process();
            return Observation.unseen(
                    state == null ? ServerState.UNKNOWN : state, detail, process == null ? "" : process.instance());
        }
        return before.inState(state == null ? before.state() : state, detail, question.sourceHeardMillis(before));
    }

    private void drop() {
        stage = Stage.IDLE;
        question.drop();
    }

    /** Takes this run for the server from now on, and forgets all about the run before. */
    public void attach(S run) {
        server = run;
        last = null;
        hasAnswered = false;
        openings.forget();
    }

    /** Notes that the answer to the outstanding question shows the server as open to writes, or as closed. */
    public void told(boolean writable) {
        openings.probed(writable, openingsAtQuestion);
    }

    /** The commands that may open writes, and whether the server is known to be closed. */
    public Openings openings() {
        return openings;
    }

    /** The run that was found last; null before the first. */
    public @Nullable S server() {
        return server;
    }

    /**
     * The run that was found last, whether it has ended or not.
     *
     * @param aim what the caller is about to do, such as "fencing"
     * @throws EngineException if no run was ever found
     */
    public S reached(String aim) throws EngineException {
        S known = server;
        if (known == null) {
            throw new EngineException(
                    aim + ": the server at " + address + " was never reached, so its process isn't known");
        }
        return known;
    }

    /**
     * The run that commands are for.
     *
     * @throws EngineException if no run was ever found, or its process has ended
     */
    public S living() throws EngineException {
        S known = server;
        if (known == null) {
            throw new EngineException("the server at " + address + " was never reached");
        }
        WatchedProcess process = question.process(known);
        String end = process.look();
        if (end != null) {
            throw new EngineException("the server process " + process.pid() + " has ended: " + end);
        }
        return known;
    }

    /** True if a run is known, and no end of it was seen. Costs no system call. */
    public boolean alive() {
        WatchedProcess process = process();
        return process != null && process.end() == null;
    }

    private @Nullable WatchedProcess process() {
        S known = server;
        return known == null ? null : question.process(known);
    }

    /** The newest observation of the present run; null before the first. */
    public @Nullable Observation last() {
        return last;
    }

    /** The newest observation if it shows this instance as running, be it that it refuses clients; otherwise null. A command can't judge that by itself. */
    public @Nullable Observation lastRunning(String instance) {
        Observation before = last;
        return before != null
                        && (before.state() == ServerState.RUNNING || before.state() == ServerState.REFUSING)
                        && before.instance().equals(instance)
                ? before
                : null;
    }
}
