package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ShardStatus;
import org.jspecify.annotations.Nullable;

/** The switch phase of a group. Each phase is committed to the log before agents are told to act on it. */
public sealed interface Phase {

    /** One constant for each type of phase. Switch on it, so that a missing case fails to compile. */
    enum Kind {
        STEADY,
        DRILLING,
        SEALING,
        PREPARING,
        DRAINING,
        ELECTING,
        PROMOTING
    }

    /** The constant for this phase's type. */
    Kind kind();

    /** True if the old primary must not accept writes, and its successor has not been selected yet. */
    default boolean isSelectingCandidate() {
        return switch (kind()) {
            case SEALING, DRAINING, ELECTING -> true;
            case STEADY, DRILLING, PREPARING, PROMOTING -> false;
        };
    }

    /** True if no switch is in progress or being prepared. */
    default boolean isSteady() {
        return kind() == Kind.STEADY || kind() == Kind.DRILLING;
    }

    /** No switch is in progress. */
    record Steady() implements Phase {
        @Override
        public Kind kind() {
            return Kind.STEADY;
        }
    }

    /**
     * A drill is killing the primary's server. Otherwise the same as {@link Steady}, because the drill tests the normal
     * failover rules.
     */
    record Drilling() implements Phase {
        @Override
        public Kind kind() {
            return Kind.DRILLING;
        }
    }

    /**
     * The old primary is being fenced and the replicas sealed; the candidate is selected from their final positions.
     *
     * @param trigger the cause of the switch
     * @param target the only member that may be selected; null for the best candidate
     * @param acceptDataLoss an operator has accepted that acknowledged writes may be lost
     * @param catchUp the catch-up of preferred replicas; null unless one has started
     */
    record Sealing(
            Trigger trigger,
            @Nullable String target,
            boolean acceptDataLoss,
            @Nullable CatchUp catchUp) implements Phase {
        @Override
        public Kind kind() {
            return Kind.SEALING;
        }
    }

    /**
     * Preferred replicas fetch their missing transactions from a sealed replica, while no member is writable.
     *
     * @param donor the most advanced replica
     * @param position the donor's final position
     * @param replicas the members that may have replicated from a donor at this epoch
     * @param proof why a member with that position may be promoted. It is logged because the replicas are unsealed
     *     meanwhile, so it could not be repeated if one of them failed
     */
    record CatchUp(String donor, String position, SortedSet<String> replicas, Proof proof) {

        public CatchUp {
            replicas = Collections.unmodifiableSortedSet(new TreeSet<>(replicas));
        }
    }

    /**
     * A switchover is being prepared while the primary is still writable. The candidate catches up, and another replica
     * is repointed to it, so that the candidate's first commits do not wait for a replica to attach.
     *
     * @param candidate the only member that may be selected
     * @param repointedReplica the replica that is repointed to the candidate; null if the primary cannot spare one
     * @param trigger the cause of the switchover
     * @param actor who requested the switchover
     * @param reason why the switchover was requested
     * @param drill true if the switchover is a drill
     */
    record Preparing(
            String candidate,
            @Nullable String repointedReplica,
            Trigger trigger,
            String actor,
            String reason,
            boolean drill)
            implements Phase {
        @Override
        public Kind kind() {
            return Kind.PREPARING;
        }
    }

    /**
     * In a switchover, the primary rejects new writes and keeps replicating until the candidate has all transactions.
     *
     * @param candidate the only member that may be selected
     * @param repointedReplica the replica that already replicates from the candidate; null if there is none
     */
    record Draining(String candidate, @Nullable String repointedReplica) implements Phase {
        @Override
        public Kind kind() {
            return Kind.DRAINING;
        }
    }

    /**
     * A replica of a Redis Cluster shard asks its cluster to promote it. The group keeps its primary until a member
     * reports the outcome.
     *
     * @param role the kind of {@linkplain TargetRole#isElection election}
     * @param cluster see {@link org.haarbiter.common.model.report.ShardStatus#cluster}
     * @param startedAtMillis the leader's wall clock at the start
     */
    record Electing(String candidate, TargetRole role, String cluster, long startedAtMillis) implements Phase {
        @Override
        public Kind kind() {
            return Kind.ELECTING;
        }

        /**
         * A group of the same Redis Cluster whose election may still be running; null if there is none. Concurrent
         * elections compete for one epoch, and the loser may not retry for four node timeouts.
         */
        public @Nullable String competitor(ClusterState state) {
            for (Group other : state.groups().values()) {
                if (other.phase() instanceof Electing running
                        && running.cluster.equals(cluster)
                        && Math.abs(startedAtMillis - running.startedAtMillis) < ShardStatus.ELECTION_TIMEOUT_MILLIS) {
                    return other.name();
                }
            }
            return null;
        }
    }

    /**
     * The primary must enable writes at the group's epoch, and has not yet reported that it has.
     *
     * @param targetPosition the position it must have applied first
     */
    record Promoting(String targetPosition) implements Phase {
        @Override
        public Kind kind() {
            return Kind.PROMOTING;
        }
    }
}
