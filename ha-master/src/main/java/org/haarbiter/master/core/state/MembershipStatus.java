package org.haarbiter.master.core.state;

/** How a member stands to its group's present primary. The primary itself is named by the group. */
public enum MembershipStatus {
    /** The member follows the primary, and counts among the replicas that may acknowledge its commits. */
    IN_SYNC,
    /** The member is kept fenced and acknowledges nothing. It rejoins once its history is known to be part of the primary's. */
    OUT_OF_SYNC
}
