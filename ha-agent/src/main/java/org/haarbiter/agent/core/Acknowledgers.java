package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.words.Goal;
import org.jspecify.annotations.Nullable;

/** The number of replicas that the open server's commits wait for, as it was set or observed. One thread. */
final class Acknowledgers {
    private final Dialogue dialogue;
    private int set;
    private long setNanos;

    /** The first heartbeat that tells a leader that commits wait for fewer replicas than the goal says; 0 while they wait for enough. */
    private long fewerSequence;

    /** The number of replicas that commits waited for when the heartbeat fewerSequence was due. */
    private int fewest;

    Acknowledgers(Dialogue dialogue) {
        this.dialogue = dialogue;
    }

    void set(int acknowledgers, long nowNanos) {
        set = acknowledgers;
        setNanos = nowNanos;
    }

    /**
     * The number of acknowledgements that commits wait for, now and until the next answer.
     *
     * @param shown true if the probe shows the effect of opening the server
     * @param running the step that is under way
     */
    int required(Observation server, boolean shown, @Nullable Step running) {
        int required = shown ? server.acknowledgersRequired() : set;
        return running instanceof Step.RequireAcknowledgers step ? Math.min(step.acknowledgers(), required) : required;
    }

    /**
     * True if commits wait for fewer replicas than the goal says, and no leader has answered since it could know that. Before commits
     * wait again, the log must record that they didn't, or a proof would rely on their waiting.
     */
    boolean fewerUntold(Observation server, Goal wish) {
        if (!server.writable() || server.acknowledgersRequired() >= wish.acknowledgers()) {
            fewerSequence = 0;
            return false;
        }
        if (fewerSequence == 0 || server.acknowledgersRequired() < fewest) {
            fewerSequence = dialogue.sequence() + 1;
        }
        fewest = server.acknowledgersRequired();
        return !dialogue.answered(fewerSequence);
    }

    /** Notices whether somebody else has changed the number on the open server. Called while no step is under way. */
    void noticeDrift(Observation now, Goal wish, long began, Drifts drifts) {
        if (began <= setNanos) {
            return;
        }
        int required = now.acknowledgersRequired();
        if (required != set && set == wish.acknowledgers()) {
            drifts.found(
                    "acknowledgers",
                    "The required acks were set to " + required + " outside the arbiter, which had set " + set + ".",
                    began);
        }
        set = required;
    }
}
