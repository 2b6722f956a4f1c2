package org.haarbiter.master.core.state;

/** A member's relation to its group's current primary. The primary itself is identified by the group. */
public enum MembershipStatus {
    /** The member replicates from the primary. Its {@link AckRole} says whether it acknowledges commits. */
    IN_SYNC,
    /**
     * The member is kept fenced and sends no acks. It rejoins once its history is known to be part of the primary's.
     */
    OUT_OF_SYNC
}
