package org.haarbiter.common.model;

/**
 * Identifies the newest decision about a group that a goal is based on. An agent stores the stamp of its goal and reports it, so that
 * masters whose log was restored or lost can tell that the agent knows a decision that they do not.
 *
 * @param groupId tells the group from others of the same name. It is drawn at the first adoption, and kept when the group moves to another
 *     arbiter cluster or empty masters adopt it again; 0 only in {@link #NONE}
 * @param epoch the group's epoch; 0 only in {@link #NONE}
 * @param revision counts the decisions about the group's primary, members and durability, from 1
 * @param token differs between two logs that reach the same epoch and revision by different decisions
 * @param primary the member that may take writes after this decision; empty while a switch has not chosen one
 */
public record EpochStamp(long groupId, long epoch, long revision, long token, String primary) {
    /** No decision is known. */
    public static final EpochStamp NONE = new EpochStamp(0, 0, 0, 0, "");

    /** True if this stamp has a higher epoch than the other, or the same epoch and a higher revision. */
    public boolean isAfter(EpochStamp other) {
        return epoch > other.epoch || (epoch == other.epoch && revision > other.revision);
    }
}
