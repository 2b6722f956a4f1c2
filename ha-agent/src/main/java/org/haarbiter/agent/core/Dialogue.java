package org.haarbiter.agent.core;

import java.util.ArrayDeque;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Goal;
import org.jspecify.annotations.Nullable;

/** Tracks which heartbeats went out, and which of the answers count. One thread. */
final class Dialogue {
    /** The number of heartbeats that are remembered for late answers: more than a lease's worth at any profile. */
    private static final int LIMIT = 256;

    private record Mark(long sequence, long nanos) {}

    private final long session;
    private final ArrayDeque<Mark> sent = new ArrayDeque<>();

    /** The answers of the accepted term, each with the time by which it had come. */
    private final ArrayDeque<Mark> answers = new ArrayDeque<>();

    private long sequence;
    private long answeredSequence;
    private long term;
    private long lookAnswered;

    /** The first heartbeat that reported the present process, or its death. Older heartbeats were about something else. */
    private long processSequence;

    private final long leaseNanos;

    /** When the newest answer was accepted. */
    private long acceptedNanos;

    Dialogue(long session, long leaseNanos) {
        this.leaseNanos = leaseNanos;
        this.session = session;
    }

    private static void add(ArrayDeque<Mark> marks, Mark mark) {
        marks.addLast(mark);
        if (marks.size() > LIMIT) {
            marks.removeFirst();
        }
    }

    /** The next heartbeat goes out now. */
    long beat(long nowNanos) {
        sequence++;
        add(sent, new Mark(sequence, nowNanos));
        return sequence;
    }

    long sequence() {
        return sequence;
    }

    /** When a heartbeat went out; {@link Long#MIN_VALUE} where that isn't known any more. */
    long sentNanos(long answered) {
        for (Mark mark : sent) {
            if (mark.sequence() == answered) {
                return mark.nanos();
            }
        }
        return Long.MIN_VALUE;
    }

    /** Forgets the heartbeats sent so far, so that their answers give no lease. */
    void forgetSent() {
        sent.clear();
    }

    /** Whether an answer is newer than what was accepted before, and meant for this session and this process. */
    boolean counts(Answer answer, @Nullable Goal present) {
        Goal wish = answer.goal();
        return answer.session() == session
                && answer.sequence() >= processSequence
                && (wish.supersedes(term, present == null ? Long.MAX_VALUE : present.epoch())
                        || fromRestoredMasters(answer))
                && (wish.term() > term || answer.sequence() >= answeredSequence)
                && (present == null || wish.epoch() >= present.epoch());
    }

    /**
     * True if the answered heartbeat was sent after a whole lease without any answer. A quorum has confirmed the sender since then, so it
     * is no deposed leader: its term is lower because the masters were restored. The wait keeps two live arbiter clusters from alternating.
     */
    private boolean fromRestoredMasters(Answer answer) {
        return sentNanos(answer.sequence()) >= acceptedNanos + leaseNanos;
    }

    /**
     * Records an accepted answer.
     *
     * @param nowNanos the present time; a probe that begins from now on shows what the server did after this answer
     */
    void accepted(Answer answer, long nowNanos) {
        if (answer.goal().term() != term) {
            answers.clear();
            lookAnswered = 0;
        }
        term = answer.goal().term();
        answeredSequence = answer.sequence();
        acceptedNanos = nowNanos;
        add(answers, new Mark(answeredSequence, nowNanos));
    }

    /** Records the start time of a probe that has seen the server at work. */
    void looked(long beganNanos) {
        Mark answer = answers.peek();
        while (answer != null && answer.nanos() <= beganNanos) {
            lookAnswered = answer.sequence();
            answers.remove();
            answer = answers.peek();
        }
    }

    /** The newest answer that had come before the newest look began. */
    long lookAnswered() {
        return lookAnswered;
    }

    /** The term of the leader whose goal was accepted last. */
    long term() {
        return term;
    }

    /** The server has another process, or its process has ended. */
    void processChanged() {
        processSequence = sequence + 1;
    }

    /**
     * True if the accepted goal was meant for the present process. A replica may have stopped counting when its previous process ended.
     * If it followed and acknowledged again, no leader would ask it for its position.
     */
    boolean aboutThisProcess() {
        return answeredSequence >= processSequence;
    }

    /** True if a leader has answered this heartbeat or a later one. */
    boolean answered(long heartbeat) {
        return answeredSequence >= heartbeat;
    }
}
