package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A group's record of its adoption, and of the members that operators have removed. Immutable.
 *
 * @param groupId see {@link org.haarbiter.common.model.EpochStamp#groupId}
 * @param firstEpoch the epoch at which the group was adopted; more than 1 if a group of the same name was deleted
 *     before
 * @param removed the removed members. One that returns is fenced and sealed before it joins, like an out-of-sync member
 * @param leaseEverGranted true if a member has been writable under a lease since the adoption. Until then the primary
 *     may be writable without a lease, and stays so when it becomes unreachable
 * @param revisions the latest decisions about the group
 */
public record MembershipHistory(
        long groupId, long firstEpoch, SortedSet<String> removed, boolean leaseEverGranted, Revisions revisions) {
    /** The history of a group from which no member was removed. */
    public static final MembershipHistory NONE = new MembershipHistory(0, 1, new TreeSet<>(), true, Revisions.NONE);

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
