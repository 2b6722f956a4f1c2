package org.haarbiter.agent.core;

import java.util.ArrayDeque;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.HeartbeatResponse;
import org.jspecify.annotations.Nullable;

/** Tracks which heartbeats went out, and which of the answers count. One thread. */
final class HeartbeatTracker {
    /** The number of heartbeats that are remembered for late answers: more than a lease's worth at any profile. */
    private static final int MAX_TRACKED = 256;

    private record TimedSequence(long sequence, long nanos) {}

    private final long session;
    private final ArrayDeque<TimedSequence> sent = new ArrayDeque<>();

    /** The answers of the accepted term, each with the time by which it had come. */
    private final ArrayDeque<TimedSequence> responses = new ArrayDeque<>();

    private long sequence;
    private long respondedSequence;
    private long term;
    private long probedAfterSequence;

    /** The first heartbeat that reported the present process, or its death. Older heartbeats were about something else. */
    private long processSequence;

    private final long leaseNanos;

    /** When the newest answer was accepted. */
    private long acceptedNanos;

    HeartbeatTracker(long session, long leaseNanos) {
        this.leaseNanos = leaseNanos;
        this.session = session;
    }

    private static void add(ArrayDeque<TimedSequence> entries, TimedSequence entry) {
        entries.addLast(entry);
        if (entries.size() > MAX_TRACKED) {
            entries.removeFirst();
        }
    }

    /** The next heartbeat goes out now. */
    long recordSent(long nowNanos) {
        sequence++;
        add(sent, new TimedSequence(sequence, nowNanos));
        return sequence;
    }

    long sequence() {
        return sequence;
    }

    /** When a heartbeat went out; {@link Long#MIN_VALUE} where that isn't known any more. */
    long sentNanos(long heartbeat) {
        for (TimedSequence entry : sent) {
            if (entry.sequence() == heartbeat) {
                return entry.nanos();
            }
        }
        return Long.MIN_VALUE;
    }

    /** Forgets the heartbeats sent so far, so that their answers give no lease. */
    void clearSent() {
        sent.clear();
    }

    /** Whether an answer is newer than what was accepted before, and meant for this session and this process. */
    boolean isAcceptable(HeartbeatResponse response, @Nullable Goal currentGoal) {
        Goal goal = response.goal();
        return response.session() == session
                && response.sequence() >= processSequence
                && (goal.supersedes(term, currentGoal == null ? Long.MAX_VALUE : currentGoal.epoch())
                        || isFromRestoredMasters(response))
                && (goal.term() > term || response.sequence() >= respondedSequence)
                && (currentGoal == null || goal.epoch() >= currentGoal.epoch());
    }

    /**
     * True if the answered heartbeat was sent after a whole lease without any answer. A quorum has confirmed the sender since then, so it
     * is no deposed leader: its term is lower because the masters were restored. The wait keeps two live arbiter clusters from alternating.
     */
    private boolean isFromRestoredMasters(HeartbeatResponse response) {
        return sentNanos(response.sequence()) >= acceptedNanos + leaseNanos;
    }

    /**
     * Records an accepted answer.
     *
     * @param nowNanos the present time; a probe that begins from now on shows what the server did after this answer
     */
    void recordResponse(HeartbeatResponse response, long nowNanos) {
        if (response.goal().term() != term) {
            responses.clear();
            probedAfterSequence = 0;
        }
        term = response.goal().term();
        respondedSequence = response.sequence();
        acceptedNanos = nowNanos;
        add(responses, new TimedSequence(respondedSequence, nowNanos));
    }

    /** Records the start time of a probe that has seen the server at work. */
    void recordProbe(long probeStartNanos) {
        TimedSequence response = responses.peek();
        while (response != null && response.nanos() <= probeStartNanos) {
            probedAfterSequence = response.sequence();
            responses.remove();
            response = responses.peek();
        }
    }

    /** The newest answer that had come before the newest look began. */
    long probedAfterSequence() {
        return probedAfterSequence;
    }

    /** The term of the leader whose goal was accepted last. */
    long term() {
        return term;
    }

    /** The server has another process, or its process has ended. */
    void onProcessChanged() {
        processSequence = sequence + 1;
    }

    /**
     * True if the accepted goal was meant for the present process. A replica may have stopped counting when its previous process ended.
     * If it followed and acknowledged again, no leader would ask it for its position.
     */
    boolean isGoalForCurrentProcess() {
        return respondedSequence >= processSequence;
    }

    /** True if a leader has answered this heartbeat or a later one. */
    boolean hasResponse(long heartbeat) {
        return respondedSequence >= heartbeat;
    }
}
