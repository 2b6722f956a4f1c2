package org.haarbiter.words;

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
 * @param source the server that a {@link Role#REPLICA} follows; null otherwise
 * @param upTo the position a {@link Role#PRIMARY} must have applied before it opens writes; empty for none. With a
 *     {@link Role#REPLICA} it means that a planned switch waits until this replica holds what the primary does. With
 *     {@link Role#REBUILT} it means that a copy must hold this position, which can't be had in another way
 * @param leaseMillis how long a primary may write after it sent the heartbeat that was answered; 0 for other roles
 * @param acknowledgers how many acknowledgements each commit of a primary waits for; 0 for none
 * @param acknowledges a replica acknowledges what it receives
 * @param primaryPosition the primary's position as last seen; empty where unknown. A replica that lost acknowledged input at a
 *     restart is complete again once it covers this position
 * @param peers the members that may extend a primary's lease when no master does
 * @param reason the sentence an operator reads
 * @param others where the group's other members serve, by name: the agent tries once in a while whether a replica could follow them
 * @param stamp the newest decision that this goal is based on; {@link EpochStamp#NONE} if the group is not adopted
 */
public record Goal(
        long term,
        long epoch,
        Role role,
        @Nullable Endpoint source,
        String upTo,
        long leaseMillis,
        int acknowledgers,
        boolean acknowledges,
        String primaryPosition,
        PeerList peers,
        String reason,
        SortedMap<String, Endpoint> others,
        EpochStamp stamp) {

    /** Copies the members. */
    public Goal {
        others = Collections.unmodifiableSortedMap(new TreeMap<>(others));
    }

    /** A goal that names no other members. */
    public Goal(
            long term,
            long epoch,
            Role role,
            @Nullable Endpoint source,
            String upTo,
            long leaseMillis,
            int acknowledgers,
            boolean acknowledges,
            String primaryPosition,
            PeerList peers,
            String reason) {
        this(
                term,
                epoch,
                role,
                source,
                upTo,
                leaseMillis,
                acknowledgers,
                acknowledges,
                primaryPosition,
                peers,
                reason,
                Collections.emptySortedMap(),
                EpochStamp.NONE);
    }

    /** A copy with these other members. */
    public Goal withOthers(SortedMap<String, Endpoint> members) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                upTo,
                leaseMillis,
                acknowledgers,
                acknowledges,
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
                upTo,
                leaseMillis,
                acknowledgers,
                acknowledges,
                primaryPosition,
                peers,
                reason,
                others,
                newStamp);
    }

    /** A copy with another position of the primary. */
    public Goal withPrimaryPosition(String position) {
        return new Goal(
                term,
                epoch,
                role,
                source,
                upTo,
                leaseMillis,
                acknowledgers,
                acknowledges,
                position,
                peers,
                reason,
                others,
                stamp);
    }

    /** True if the two differ at most in the primary's position. */
    public boolean sameButForPosition(Goal other) {
        return term == other.term
                && epoch == other.epoch
                && role == other.role
                && Objects.equals(source, other.source)
                && upTo.equals(other.upTo)
                && leaseMillis == other.leaseMillis
                && acknowledgers == other.acknowledgers
                && acknowledges == other.acknowledges
                && Objects.equals(peers, other.peers)
                && reason.equals(other.reason)
                && Objects.equals(others, other.others)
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
