package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/** The phase of a group between two steady states. Each phase is in the log before its effect is asked for. */
public sealed interface Phase {

    /** No switch is under way. */
    record Steady() implements Phase {}

    /**
     * A drill: the primary's server is to be killed. Everything else is as in {@link Steady}, since the drill is to prove the rules
     * that replace a lost primary.
     */
    record Drilling() implements Phase {}

    /**
     * The old primary is being fenced and the replicas sealed; the candidate is chosen from their final positions.
     *
     * @param trigger what set the switch off
     * @param target the only member that may be chosen; null for the best
     * @param acceptDataLoss a person has said that acknowledged writes may be lost
     */
    record Sealing(Trigger trigger, @Nullable String target, boolean acceptDataLoss) implements Phase {}

    /**
     * A planned switch is being prepared, while the primary still takes writes. The candidate catches up, and another replica
     * already follows it, so that the candidate's first commits don't wait for a replica.
     *
     * @param candidate the only member that may be chosen
     * @param repointedReplica the replica that goes over to the candidate; null if the primary can't spare a replica
     * @param actor who asked for the switch
     * @param reason why the switch was asked for
     * @param drill true if the switchover is a drill
     */
    record Preparing(String candidate, @Nullable String repointedReplica, String actor, String reason, boolean drill)
            implements Phase {}

    /**
     * A planned switch: the primary refuses new writes and still feeds its replicas, until one has everything.
     *
     * @param candidate the only member that may be chosen
     * @param repointedReplica the replica that follows the candidate already; null where none does
     */
    record Draining(String candidate, @Nullable String repointedReplica) implements Phase {}

    /**
     * The group's primary is to open writes under the group's epoch and hasn't said yet that it did.
     *
     * @param targetPosition the position it must have applied first
     */
    record Promoting(String targetPosition) implements Phase {}
}
