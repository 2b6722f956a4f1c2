package org.haarbiter.common.model;

/**
 * Identifies the latest decision about a group that a goal is based on. An agent persists and reports the stamp of its
 * goal, so that masters whose log was restored or lost can detect decisions that they are missing.
 *
 * @param groupId distinguishes the group from others of the same name. Chosen randomly at the first adoption, and kept
 *     when the group moves to another arbiter cluster or masters with an empty log adopt it again; 0 only in
 *     {@link #NONE}
 * @param epoch the group's epoch; 0 only in {@link #NONE}
 * @param revision counts the decisions about the group's primary, members and durability, from 1
 * @param token differs between two logs that reach the same epoch and revision by different decisions
 * @param primary the member that may be writable after this decision; empty until a switch has selected one
 */
public record EpochStamp(long groupId, long epoch, long revision, long token, String primary) {
    /** No decision is known. */
    public static final EpochStamp NONE = new EpochStamp(0, 0, 0, 0, "");

    /** True if this stamp has a higher epoch than the other, or the same epoch and a higher revision. */
    public boolean isAfter(EpochStamp other) {
        return epoch > other.epoch || (epoch == other.epoch && revision > other.revision);
    }
}
