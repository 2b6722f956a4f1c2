package org.haarbiter.common.model;

import java.util.regex.Pattern;

/**
 * Identifies the latest decision about a group that a goal is based on. An agent persists and reports the stamp of its
 * goal, so that masters whose log was restored or lost can detect decisions that they are missing.
 *
 * @param groupId distinguishes the group from others of the same name. Chosen randomly at the first adoption, and kept
 *     when masters with an empty log adopt the group again; 0 only in
 *     {@link #NONE}
 * @param epoch the group's epoch; 0 only in {@link #NONE} and after a release
 * @param revision counts the decisions about the group's primary, members and durability, from 1
 * @param token differs between two logs that reach the same epoch and revision by different decisions
 * @param primary the member that may be writable after this decision; empty until a switch has selected one
 * @param releasedEpoch the epoch at which the group was released; 0 unless that is the latest decision
 * @param signature proves that the masters gave this stamp to this member; matches {@link #SIGNATURE}. Agents only
 *     store it
 */
public record EpochStamp(
        long groupId, long epoch, long revision, long token, String primary, long releasedEpoch, String signature) {

    /** 128 bits in hexadecimal, or nothing if the masters have no secret. */
    public static final Pattern SIGNATURE = Pattern.compile("([0-9a-f]{32})?");
    /** No decision is known. */
    public static final EpochStamp NONE = new EpochStamp(0, 0, 0, 0, "");

    /** Creates the unsigned stamp of a managed group. */
    public EpochStamp(long groupId, long epoch, long revision, long token, String primary) {
        this(groupId, epoch, revision, token, primary, 0, "");
    }

    /** A copy with this signature. */
    public EpochStamp withSignature(String newSignature) {
        return new EpochStamp(groupId, epoch, revision, token, primary, releasedEpoch, newSignature);
    }

    /**
     * The stamp that replaces this one when the group is released. It has no epoch, because the member is no longer
     * managed, but still shows masters with an older log that their primary may be outdated.
     */
    public EpochStamp releasedAt(long releaseEpoch, String releaseSignature) {
        if (groupId == 0) {
            return NONE;
        }
        return releaseEpoch < releasedEpoch
                ? this
                : new EpochStamp(groupId, 0, 0, 0, "", releaseEpoch, releaseSignature);
    }

    /** True if this stamp has a higher epoch than the other, or the same epoch and a higher revision. */
    public boolean isAfter(EpochStamp other) {
        return epoch > other.epoch || (epoch == other.epoch && revision > other.revision);
    }

    /** True if this is the other stamp with a new signature, as after the masters got another secret. */
    public boolean isSignedAgain(EpochStamp other) {
        return !signature.isEmpty() && !signature.equals(other.signature) && equals(other.withSignature(signature));
    }

    /** True if an agent that has the other stamp must store this one instead. */
    public boolean replaces(EpochStamp other) {
        return isAfter(other) || isSignedAgain(other);
    }

    /** The decision, for operators. */
    public String describe() {
        if (releasedEpoch > 0) {
            return "'hactl release' at epoch " + releasedEpoch;
        }
        return "epoch " + epoch + (primary.isEmpty() ? ", during a switch" : ", primary " + primary);
    }
}
