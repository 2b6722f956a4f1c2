package org.haarbiter.common.model;

import java.util.Collections;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The complete desired state of one member. A lost or repeated goal is harmless, because every goal is self-contained.
 *
 * @param term the master's Raft term; an agent rejects goals with a term below the highest it has seen
 * @param epoch the group's fencing token; an agent rejects goals with an epoch below the highest it has seen
 * @param role the desired role
 * @param source the replication source of a {@link TargetRole#REPLICA}, or the primary that an election replaces; otherwise null
 * @param targetPosition the position that a {@link TargetRole#PRIMARY} must apply before it enables writes; empty for
 *     none. For a {@link TargetRole#REPLICA}, it means that a switch is waiting for this replica to catch up. For
 *     {@link TargetRole#SEALED}, it means that other replicas fetch this position from the member. For
 *     {@link TargetRole#REBUILT}, it is a position that the cloned data must contain and that cannot be reached
 *     otherwise
 * @param leaseMillis how long a primary may stay writable after it sent the acknowledged heartbeat, or how long an election
 *     may be started; 0 for other roles
 * @param requiredAcks the number of acks that each commit on a primary waits for; 0 for none
 * @param sendsAcks true if a replica acknowledges what it receives
 * @param primaryPosition the primary's last reported position; null if unknown. A replica that lost acknowledged
 *     transactions in a restart is complete again once it covers this position. A {@link TargetRole#FENCED} MySQL
 *     member whose server is down gets it once the primary is writable, to truncate its binary log. For
 *     {@link TargetRole#REBUILT} it omits GTIDs that the member may have for other transactions, until its data is replaced
 * @param peers the agents to keep links to. For a primary, the members that may extend its lease when no master does.
 *     For a replica, the primary if its host is to be probed
 * @param reason an explanation for the operator
 * @param otherMembers the addresses of the group's other members, by name, for the agent's periodic connectivity check
 * @param stamp the latest decision that this goal is based on; {@link EpochStamp#NONE} if the group is not adopted
 * @param task the work on the server's settings; null unless an adoption or a release is planned or in progress
 * @param released true if the agent must stop enforcing its role and forget the adoption; only with {@link TargetRole#OBSERVE}
 * @param rebuildMibPerSecond the bandwidth limit of an automatic rebuild, in MiB/s, which always has one; 0 for any other goal
 * @param keepsLog true if a {@link TargetRole#FENCED} MySQL member must not truncate its binary log, so that its start need not wait
 */
public record Goal(
        long term,
        long epoch,
        TargetRole role,
        @Nullable HostPort source,
        String targetPosition,
        long leaseMillis,
        int requiredAcks,
        boolean sendsAcks,
        @Nullable String primaryPosition,
        PeerList peers,
        String reason,
        SortedMap<String, HostPort> otherMembers,
        EpochStamp stamp,
        @Nullable PreparationTask task,
        boolean released,
        int rebuildMibPerSecond,
        boolean keepsLog) {

    /** The {@link #rebuildMibPerSecond} if the fleet has no limit: 1 TiB/s, the highest value that MySQL accepts. */
    public static final int UNLIMITED_MIB_PER_SECOND = 1 << 20;

    /** Copies the members. */
    public Goal {
        otherMembers = Collections.unmodifiableSortedMap(new TreeMap<>(otherMembers));
    }

    /** Creates a goal without other members or a stamp. */
    public Goal(
            long term,
            long epoch,
            TargetRole role,
            @Nullable HostPort source,
            String targetPosition,
            long leaseMillis,
            int requiredAcks,
            boolean sendsAcks,
            @Nullable String primaryPosition,
            PeerList peers,
            String reason) {
        this(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                Collections.emptySortedMap(),
                EpochStamp.NONE,
                null,
                false,
                0,
                false);
    }

    /** A copy with these other members. */
    public Goal withOtherMembers(SortedMap<String, HostPort> members) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                members,
                stamp,
                task,
                released,
                rebuildMibPerSecond,
                keepsLog);
    }

    /** A copy with this stamp. */
    public Goal withStamp(EpochStamp newStamp) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                otherMembers,
                newStamp,
                task,
                released,
                rebuildMibPerSecond,
                keepsLog);
    }

    /** A copy with this primary position. */
    public Goal withPrimaryPosition(@Nullable String position) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                position,
                peers,
                reason,
                otherMembers,
                stamp,
                task,
                released,
                rebuildMibPerSecond,
                keepsLog);
    }

    /** True if the two differ at most in the primary's position. */
    public boolean equalsIgnoringPosition(Goal other) {
        return term == other.term
                && epoch == other.epoch
                && role == other.role
                && Objects.equals(source, other.source)
                && targetPosition.equals(other.targetPosition)
                && leaseMillis == other.leaseMillis
                && requiredAcks == other.requiredAcks
                && sendsAcks == other.sendsAcks
                && Objects.equals(peers, other.peers)
                && reason.equals(other.reason)
                && Objects.equals(otherMembers, other.otherMembers)
                && stamp.equals(other.stamp)
                && Objects.equals(task, other.task)
                && released == other.released
                && rebuildMibPerSecond == other.rebuildMibPerSecond
                && keepsLog == other.keepsLog;
    }

    /**
     * True unless this goal comes from an earlier leader than the agent's accepted goal. A higher epoch comes with a
     * lower term only after the group has moved to another arbiter cluster, which has its own terms.
     */
    public boolean supersedes(long acceptedTerm, long acceptedEpoch) {
        return term >= acceptedTerm || epoch > acceptedEpoch;
    }

    /** A copy with this task. */
    public Goal withTask(@Nullable PreparationTask newTask) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                otherMembers,
                stamp,
                newTask,
                released,
                rebuildMibPerSecond,
                keepsLog);
    }

    /** A copy with this target position. */
    public Goal withTargetPosition(String position) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                position,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                otherMembers,
                stamp,
                task,
                released,
                rebuildMibPerSecond,
                keepsLog);
    }

    /** True if this goal is one attempt of an automatic rebuild. The leader sends another goal between two attempts. */
    public boolean isAutomaticRebuild() {
        return role == TargetRole.REBUILT && rebuildMibPerSecond > 0;
    }

    /** A copy with this {@link #rebuildMibPerSecond}. */
    public Goal withRebuildLimit(int mibPerSecond) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                otherMembers,
                stamp,
                task,
                released,
                mibPerSecond,
                keepsLog);
    }

    /** A copy with {@link #keepsLog} set. */
    public Goal keepingLog() {
        return new Goal(
                term,
                epoch,
                role,
                source,
                targetPosition,
                leaseMillis,
                requiredAcks,
                sendsAcks,
                primaryPosition,
                peers,
                reason,
                otherMembers,
                stamp,
                task,
                released,
                rebuildMibPerSecond,
                true);
    }

    /** The goal of a member whose group was released at this epoch. */
    public static Goal ofRelease(long term, long epoch, @Nullable PreparationTask task) {
        return new Goal(
                term,
                epoch,
                TargetRole.OBSERVE,
                null,
                "",
                0,
                0,
                false,
                null,
                PeerList.NONE,
                "the group is released",
                Collections.emptySortedMap(),
                EpochStamp.NONE,
                task,
                true,
                0,
                false);
    }
}
