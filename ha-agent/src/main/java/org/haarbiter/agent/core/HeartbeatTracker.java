package org.haarbiter.agent.core;

import java.util.ArrayDeque;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.jspecify.annotations.Nullable;

/** Tracks sent heartbeats and decides which responses to accept. Not thread-safe. */
final class HeartbeatTracker {
    /** The number of heartbeats retained for late responses; covers more than one lease duration in every profile. */
    private static final int MAX_TRACKED = 256;

    private record TimedSequence(long sequence, long nanos) {}

    private final long session;
    private final ArrayDeque<TimedSequence> sent = new ArrayDeque<>();

    /** The responses of the accepted term, with their arrival times. */
    private final ArrayDeque<TimedSequence> responses = new ArrayDeque<>();

    private long sequence;
    private long respondedSequence;
    private long term;
    private long probedAfterSequence;

    /**
     * The first heartbeat that reported the current process or its exit. Older heartbeats describe an obsolete state.
     */
    private long processSequence;

    /** The first heartbeat after the running server last lost transactions. */
    private long lossSequence;

    private final long leaseNanos;

    /** When the latest response was accepted. */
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

    /** Records that the next heartbeat is being sent, and returns its sequence. */
    long recordSent(long nowNanos) {
        sequence++;
        add(sent, new TimedSequence(sequence, nowNanos));
        return sequence;
    }

    long sequence() {
        return sequence;
    }

    /** When a heartbeat was sent; {@link Long#MIN_VALUE} if it is no longer tracked. */
    long sentNanos(long heartbeat) {
        for (TimedSequence entry : sent) {
            if (entry.sequence() == heartbeat) {
                return entry.nanos();
            }
        }
        return Long.MIN_VALUE;
    }

    /** Discards the heartbeats sent so far, so that their responses grant no lease. */
    void clearSent() {
        sent.clear();
    }

    /** True if the response is newer than the last accepted one and applies to this session and process. */
    boolean isAcceptable(HeartbeatResponse response, @Nullable Goal currentGoal) {
        Goal goal = response.goal();
        return response.session() == session
                && !response.isAdvisory()
                && response.sequence() >= processSequence
                && (goal.supersedes(term, currentGoal == null ? Long.MAX_VALUE : currentGoal.epoch())
                        || isFromRestoredMasters(response))
                && (goal.term() > term || response.sequence() >= respondedSequence)
                && (currentGoal == null || goal.epoch() >= currentGoal.epoch());
    }

    /**
     * True if the heartbeat was sent after a full lease duration without any response. A quorum has confirmed the
     * responder since then, so it is not a deposed leader: its term is lower because the masters were restored. The
     * wait prevents alternating between two live arbiter clusters.
     */
    private boolean isFromRestoredMasters(HeartbeatResponse response) {
        return sentNanos(response.sequence()) >= acceptedNanos + leaseNanos;
    }

    /**
     * Records an accepted response.
     *
     * @param nowNanos the current time; probes that start from now on reflect the server's state after this response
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

    /** Keeps later probes from counting as started after the latest response. */
    void ignoreLatestResponseForProbes() {
        responses.pollLast();
    }

    /** Records the start time of a probe that received a full response. */
    void recordProbe(long probeStartNanos) {
        TimedSequence response = responses.peek();
        while (response != null && response.nanos() <= probeStartNanos) {
            probedAfterSequence = response.sequence();
            responses.remove();
            response = responses.peek();
        }
    }

    /** The sequence of the latest response received before the latest probe started. */
    long probedAfterSequence() {
        return probedAfterSequence;
    }

    /** When the latest response was accepted. */
    long acceptedNanos() {
        return acceptedNanos;
    }

    /** When the heartbeat that the accepted goal responds to was sent; {@link Long#MIN_VALUE} if unknown. */
    long respondedSentNanos() {
        return sentNanos(respondedSequence);
    }

    /** True if the accepted goal responds to a heartbeat that was sent at or after this time. */
    boolean isGoalFrom(long nanos) {
        return respondedSentNanos() >= nanos;
    }

    /** The term of the leader whose goal was accepted last. */
    long term() {
        return term;
    }

    /** Records that the server process was replaced or has exited. */
    void onProcessChanged() {
        processSequence = sequence + 1;
    }

    /**
     * True if the accepted goal applies to the current process. A replica may have been marked out of sync when its
     * previous process exited. If it resumed replicating and acknowledging, no leader would query its position.
     */
    boolean isGoalForCurrentProcess() {
        return respondedSequence >= processSequence;
    }

    /** Records that the running server has lost transactions. */
    void onDataLost() {
        lossSequence = sequence + 1;
    }

    /** True if the accepted goal responds to a heartbeat from after the server's last restart and its last loss. */
    boolean isGoalForCurrentData() {
        return isGoalForCurrentProcess() && respondedSequence >= lossSequence;
    }

    /** True if a leader has responded to this heartbeat or a later one. */
    boolean hasResponse(long heartbeat) {
        return respondedSequence >= heartbeat;
    }
}
