package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.report.ServerState;
import org.jspecify.annotations.Nullable;

/** Tracks the required acks of the writable server, as last set or observed. Not thread-safe. */
final class AckTracker {
    private static final long FIRST_RELEASE_DELAY_NANOS = 1_000_000_000;

    private final HeartbeatTracker heartbeats;
    private int appliedAcks;
    private long appliedNanos;

    /** The fewest acks that a step has requested, with or without success, until a response shows that few. */
    private int requestedAcks = Integer.MAX_VALUE;

    /**
     * Sequence of the first heartbeat that reports fewer required acks than the goal specifies; 0 if there is no
     * shortfall.
     */
    private long shortfallSequence;

    /** The required acks when heartbeat {@code shortfallSequence} was due. */
    private int shortfallAcks;

    private long releaseDelayNanos = FIRST_RELEASE_DELAY_NANOS;
    private long nextReleaseNanos = Long.MIN_VALUE;

    AckTracker(HeartbeatTracker heartbeats) {
        this.heartbeats = heartbeats;
    }

    void onStepStarted(Step step) {
        if (step instanceof Step.SetRequiredAcks set) {
            requestedAcks = Math.min(requestedAcks, set.requiredAcks());
        } else if (step instanceof Step.Promote promote) {
            requestedAcks = Math.min(requestedAcks, promote.request().requiredAcks());
        }
    }

    /** Forgets the requests to an earlier process. */
    void reset() {
        requestedAcks = Integer.MAX_VALUE;
    }

    void recordRequiredAcks(int requiredAcks, long nowNanos) {
        appliedAcks = requiredAcks;
        appliedNanos = nowNanos;
        // A later shortfall is a new one.
        shortfallSequence = 0;
    }

    /**
     * Returns the required acks in effect from now until the next response. For a server that has exited, returns the
     * fewest that it may have had since its last response.
     *
     * @param reflectsPromotion true if the probe reflects that writes were enabled
     * @param runningStep the step in progress
     */
    int requiredAcks(Observation server, boolean reflectsPromotion, @Nullable Step runningStep) {
        int required = reflectsPromotion ? server.requiredAcks() : appliedAcks;
        if (server.state() == ServerState.DEAD) {
            return Math.min(requestedAcks, required);
        }
        return runningStep instanceof Step.SetRequiredAcks step ? Math.min(step.requiredAcks(), required) : required;
    }

    /**
     * True if the required acks are below the goal's and no leader has responded to a heartbeat that reports this. The
     * log must record the shortfall before the acks are raised again, or the lossless proof would rely on acks that
     * were not required.
     */
    boolean hasUnreportedShortfall(Observation server, Goal goal) {
        if (!server.writable() || !server.ackStatus().requiresFewerThan(goal.requiredAcks())) {
            shortfallSequence = 0;
            return false;
        }
        if (shortfallSequence == 0 || server.requiredAcks() < shortfallAcks) {
            shortfallSequence = heartbeats.sequence() + 1;
        }
        shortfallAcks = server.requiredAcks();
        return !heartbeats.hasResponse(shortfallSequence);
    }

    /**
     * True if a {@link Step.ReleaseCommits} must start now. The delay doubles while the same stall lasts, because each
     * attempt on MySQL may leave one more session waiting.
     */
    boolean startRelease(Observation server, String replicated, long nowNanos) {
        if (server.waitingMillis() == 0) {
            releaseDelayNanos = FIRST_RELEASE_DELAY_NANOS;
            nextReleaseNanos = Long.MIN_VALUE;
            return false;
        }
        if (replicated.isEmpty() || nowNanos < nextReleaseNanos) {
            return false;
        }
        nextReleaseNanos = nowNanos + releaseDelayNanos;
        releaseDelayNanos *= 2;
        return true;
    }

    /** Detects an external change to the writable server's required acks. Called only while no step is running. */
    void detectDrift(Observation server, Goal goal, long startNanos, RevertedSettings drifts) {
        if (startNanos <= appliedNanos) {
            return;
        }
        int required = server.requiredAcks();
        if (required != appliedAcks && appliedAcks == goal.requiredAcks()) {
            drifts.recordDrift(
                    "acks-required",
                    "The required acks were set to " + required + " outside the arbiter, which had set " + appliedAcks
                            + ".",
                    startNanos);
        }
        appliedAcks = required;
        requestedAcks = required <= requestedAcks ? Integer.MAX_VALUE : requestedAcks;
    }
}
