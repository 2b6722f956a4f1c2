package org.haarbiter.common.model.goal;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * The complete desired state of one member. A lost or repeated goal is harmless, because every goal is self-contained.
 *
 * @param term the master's Raft term; an agent rejects goals with a term below the highest it has seen
 * @param epoch the group's fencing token; an agent rejects goals with an epoch below the highest it has seen
 * @param target the desired role, with what that role needs
 * @param reason an explanation for the operator
 * @param otherMembers the addresses of the group's other members, by name, for the agent's periodic connectivity check
 * @param stamp the latest decision that this goal is based on; {@link EpochStamp#NONE} if the group is not adopted
 * @param task the work on the server's settings; null unless an adoption or a release is planned or in progress
 * @param errant what to do about errant transactions
 */
public record Goal(
        long term,
        long epoch,
        RoleGoal target,
        String reason,
        SortedMap<String, HostPort> otherMembers,
        EpochStamp stamp,
        @Nullable PreparationTask task,
        ErrantGoal errant) {
    public Goal {
        otherMembers = Collections.unmodifiableSortedMap(new TreeMap<>(otherMembers));
    }

    /** Creates a goal without other members, a stamp or a task. */
    public Goal(long term, long epoch, RoleGoal target, String reason) {
        this(term, epoch, target, reason, Collections.emptySortedMap(), EpochStamp.NONE, null, ErrantGoal.NONE);
    }

    /** The goal of a member whose group was released at this epoch. */
    public static Goal ofRelease(long term, long epoch, @Nullable PreparationTask task) {
        return new Goal(term, epoch, new RoleGoal.Observe(true), "the group is released").withTask(task);
    }

    public TargetRole role() {
        return target.role();
    }

    public @Nullable HostPort source() {
        return target.source();
    }

    public long leaseMillis() {
        return target.leaseMillis();
    }

    public PeerList peers() {
        return target.peers();
    }

    /** The number of acks that each commit must wait for; 0 unless this is the goal of a primary. */
    public int requiredAcks() {
        return target instanceof RoleGoal.Primary primary ? primary.requiredAcks() : 0;
    }

    /** True if this is the goal of a primary whose commits must wait for acks, and no drift has suspended that. */
    public boolean commitsWait() {
        return target instanceof RoleGoal.Primary primary && primary.requiredAcks() > 0 && !primary.driftPending();
    }

    /** See {@link RoleGoal.Replica#primaryPosition}; null for any other role. */
    public @Nullable String primaryPosition() {
        return target instanceof RoleGoal.Replica replica ? replica.primaryPosition() : null;
    }

    public boolean released() {
        return target instanceof RoleGoal.Observe observe && observe.released();
    }

    public boolean isAutomaticRebuild() {
        return target instanceof RoleGoal.Rebuild rebuild && rebuild.automatic();
    }

    /**
     * True unless this goal comes from an earlier leader than the agent's accepted goal. A higher epoch comes with a
     * lower term only from restored or empty masters that have adopted the group again.
     */
    public boolean supersedes(long acceptedTerm, long acceptedEpoch) {
        return term >= acceptedTerm || epoch > acceptedEpoch;
    }

    /** A copy with this role. */
    public Goal withTarget(RoleGoal newTarget) {
        return new Goal(term, epoch, newTarget, reason, otherMembers, stamp, task, errant);
    }

    /** A copy with these other members. */
    public Goal withOtherMembers(SortedMap<String, HostPort> members) {
        return new Goal(term, epoch, target, reason, members, stamp, task, errant);
    }

    /** A copy with this stamp. */
    public Goal withStamp(EpochStamp newStamp) {
        return new Goal(term, epoch, target, reason, otherMembers, newStamp, task, errant);
    }

    /** A copy with this work on errant transactions. */
    public Goal withErrant(ErrantGoal newErrant) {
        return newErrant.equals(errant)
                ? this
                : new Goal(term, epoch, target, reason, otherMembers, stamp, task, newErrant);
    }

    /** A copy with this task. */
    public Goal withTask(@Nullable PreparationTask newTask) {
        return new Goal(term, epoch, target, reason, otherMembers, stamp, newTask, errant);
    }

    /** A copy with this {@link #primaryPosition}; this goal unless it is a replica's. */
    public Goal withPrimaryPosition(@Nullable String position) {
        return target instanceof RoleGoal.Replica replica
                ? withTarget(new RoleGoal.Replica(
                        replica.source(),
                        replica.sendsAcks(),
                        replica.position(),
                        position,
                        replica.barrier(),
                        replica.peers(),
                        replica.needed()))
                : this;
    }

    /** True if the two differ at most in their {@link #primaryPosition}. */
    public boolean equalsIgnoringPosition(Goal other) {
        return equals(other.withPrimaryPosition(primaryPosition()));
    }
}
