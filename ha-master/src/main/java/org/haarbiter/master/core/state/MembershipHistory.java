package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The facts that a group must keep about its adoption, and about the members that operators have removed. Immutable.
 *
 * @param groupId see {@link org.haarbiter.common.model.EpochStamp#groupId}
 * @param firstEpoch the epoch at which the group was adopted: more than 1 if a group of the same name was forgotten before
 * @param removed the removed members. A member that comes back is fenced and sealed before it joins, as if it had been away
 * @param leaseEverGranted true if some member has taken writes under a lease since the adoption. Before that the primary may take
 *     writes without a lease, and goes on when it isn't heard
 * @param revisions the newest decisions about the group
 */
public record MembershipHistory(
        long groupId, long firstEpoch, SortedSet<String> removed, boolean leaseEverGranted, Revisions revisions) {
    /** The past of a group from which no member was removed. */
    public static final MembershipHistory NONE = new MembershipHistory(0, 1, new TreeSet<>(), true, Revisions.NONE);

    /** Copies the names. */
    public MembershipHistory {
        removed = Collections.unmodifiableSortedSet(new TreeSet<>(removed));
    }

    MembershipHistory withRemoved(String member, boolean isRemoved) {
        TreeSet<String> changed = new TreeSet<>(removed);
        if (isRemoved) {
            changed.add(member);
        } else {
            changed.remove(member);
        }
        return new MembershipHistory(groupId, firstEpoch, changed, leaseEverGranted, revisions);
    }

    MembershipHistory withLeaseGranted() {
        return new MembershipHistory(groupId, firstEpoch, removed, true, revisions);
    }

    MembershipHistory withRevision(AuditEvent event) {
        return new MembershipHistory(groupId, firstEpoch, removed, leaseEverGranted, revisions.next(event));
    }
}
