package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Goal;
import org.jspecify.annotations.Nullable;

/** The number of replicas that the open server's commits wait for, as it was set or observed. One thread. */
final class AckTracker {
    private final HeartbeatTracker heartbeats;
    private int appliedAcks;
    private long appliedNanos;

    /** The first heartbeat that tells a leader that commits wait for fewer replicas than the goal says; 0 while they wait for enough. */
    private long shortfallSequence;

    /** The number of replicas that commits waited for when the heartbeat shortfallSequence was due. */
    private int shortfallAcks;

    AckTracker(HeartbeatTracker heartbeats) {
        this.heartbeats = heartbeats;
    }

    void recordRequiredAcks(int requiredAcks, long nowNanos) {
        appliedAcks = requiredAcks;
        appliedNanos = nowNanos;
    }

    /**
     * The number of acknowledgements that commits wait for, now and until the next answer.
     *
     * @param reflectsPromotion true if the probe shows the effect of opening the server
     * @param runningStep the step that is under way
     */
    int requiredAcks(Observation server, boolean reflectsPromotion, @Nullable Step runningStep) {
        int required = reflectsPromotion ? server.requiredAcks() : appliedAcks;
        return runningStep instanceof Step.SetRequiredAcks step ? Math.min(step.requiredAcks(), required) : required;
    }

    /**
     * True if commits wait for fewer replicas than the goal says, and no leader has answered since it could know that. Before commits
     * wait again, the log must record that they didn't, or a proof would rely on their waiting.
     */
    boolean hasUnreportedShortfall(Observation server, Goal goal) {
        if (!server.writable() || server.requiredAcks() >= goal.requiredAcks()) {
            shortfallSequence = 0;
            return false;
        }
        if (shortfallSequence == 0 || server.requiredAcks() < shortfallAcks) {
            shortfallSequence = heartbeats.sequence() + 1;
        }
        shortfallAcks = server.requiredAcks();
        return !heartbeats.hasResponse(shortfallSequence);
    }

    /** Notices whether somebody else has changed the number on the open server. Called while no step is under way. */
    void detectDrift(Observation server, Goal goal, long startNanos, RevertedSettings drifts) {
        if (startNanos <= appliedNanos) {
            return;
        }
        int required = server.requiredAcks();
        if (required != appliedAcks && appliedAcks == goal.requiredAcks()) {
            drifts.recordDrift(
                    "acknowledgers",
                    "The required acks were set to " + required + " outside the arbiter, which had set " + appliedAcks
                            + ".",
                    startNanos);
        }
        appliedAcks = required;
    }
}
