package org.haarbiter.common.model;

import java.util.Collections;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The complete wanted state of one member. Losing or repeating a goal costs nothing: the next goal says it all again.
 *
 * @param term the master's Raft term; an agent accepts no goal whose term is older than the newest it has seen
 * @param epoch the group's fencing number; an agent accepts no goal whose epoch is older than the newest it has seen
 * @param role what the member shall be
 * @param source the server that a {@link TargetRole#REPLICA} follows; null otherwise
 * @param targetPosition the position a {@link TargetRole#PRIMARY} must have applied before it opens writes; empty for none. With a
 *     {@link TargetRole#REPLICA} it means that a planned switch waits until this replica holds what the primary does. With
 *     {@link TargetRole#REBUILT} it means that a copy must hold this position, which can't be had in another way
 * @param leaseMillis how long a primary may write after it sent the heartbeat that was answered; 0 for other roles
 * @param requiredAcks how many acknowledgements each commit of a primary waits for; 0 for none
 * @param sendsAcks a replica acknowledges what it receives
 * @param primaryPosition the primary's position as last seen; empty where unknown. A replica that lost acknowledged input at a
 *     restart is complete again once it covers this position
 * @param peers the members that may extend a primary's lease when no master does
 * @param reason the sentence an operator reads
 * @param otherMembers where the group's other members serve, by name: the agent tries once in a while whether a replica could follow them
 * @param stamp the newest decision that this goal is based on; {@link EpochStamp#NONE} if the group is not adopted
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
        String primaryPosition,
        PeerList peers,
        String reason,
        SortedMap<String, HostPort> otherMembers,
        EpochStamp stamp) {

    /** Copies the members. */
    public Goal {
        otherMembers = Collections.unmodifiableSortedMap(new TreeMap<>(otherMembers));
    }

    /** A goal that names no other members. */
    public Goal(
            long term,
            long epoch,
            TargetRole role,
            @Nullable HostPort source,
            String targetPosition,
            long leaseMillis,
            int requiredAcks,
            boolean sendsAcks,
            String primaryPosition,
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
                EpochStamp.NONE);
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
                stamp);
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
                newStamp);
    }

    /** A copy with another position of the primary. */
    public Goal withPrimaryPosition(String position) {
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
                stamp);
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
                && stamp.equals(other.stamp);
    }

    /**
     * True unless this goal is of a leader before the one whose goal an agent has. Within one cluster a newer epoch never comes with an
     * older term. It does when the group has moved to another cluster, which counts its own terms.
     */
    public boolean supersedes(long acceptedTerm, long acceptedEpoch) {
        return term >= acceptedTerm || epoch > acceptedEpoch;
    }
}
