package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * A group's record of its adoption, and of the members that operators have accepted or removed. Immutable.
 *
 * @param groupId see {@link org.haarbiter.common.model.EpochStamp#groupId}
 * @param secretId identifies the secret with which the members' stamps are signed; empty for none
 * @param firstEpoch the epoch at which the group was adopted; more than 1 if a group of the same name was deleted
 *     before
 * @param accepted the names that an admin has accepted, and that have not joined yet
 * @param removed the removed members. One that returns is fenced and sealed before it joins, like an out-of-sync member
 * @param leaseEverGranted true if a member has been writable under a lease since the adoption. Until then the primary
 *     may be writable without a lease, and stays so when it becomes unreachable
 * @param revisions the latest decisions about the group
 */
public record MembershipHistory(
        long groupId,
        String secretId,
        long firstEpoch,
        SortedSet<String> accepted,
        SortedSet<String> removed,
        boolean leaseEverGranted,
        Revisions revisions) {
    /** The history of a group from which no member was removed. */
    public static final MembershipHistory NONE =
            new MembershipHistory(0, "", 1, new TreeSet<>(), new TreeSet<>(), true, Revisions.NONE);

    public MembershipHistory {
        accepted = Collections.unmodifiableSortedSet(new TreeSet<>(accepted));
        removed = Collections.unmodifiableSortedSet(new TreeSet<>(removed));
    }

    MembershipHistory withAccepted(String member) {
        return new MembershipHistory(
                groupId, secretId, firstEpoch, plus(accepted, member), removed, leaseEverGranted, revisions);
    }

    MembershipHistory withJoined(String member) {
        return new MembershipHistory(
                groupId,
                secretId,
                firstEpoch,
                minus(accepted, member),
                minus(removed, member),
                leaseEverGranted,
                revisions);
    }

    MembershipHistory withRemoved(String member) {
        return new MembershipHistory(
                groupId, secretId, firstEpoch, accepted, plus(removed, member), leaseEverGranted, revisions);
    }

    private static SortedSet<String> plus(SortedSet<String> names, String name) {
        TreeSet<String> changed = new TreeSet<>(names);
        changed.add(name);
        return changed;
    }

    private static SortedSet<String> minus(SortedSet<String> names, String name) {
        TreeSet<String> changed = new TreeSet<>(names);
        changed.remove(name);
        return changed;
    }

    MembershipHistory withSecretId(String newSecretId) {
        return new MembershipHistory(groupId, newSecretId, firstEpoch, accepted, removed, leaseEverGranted, revisions);
    }

    MembershipHistory withLeaseGranted() {
        return new MembershipHistory(groupId, secretId, firstEpoch, accepted, removed, true, revisions);
    }

    MembershipHistory withRevision(AuditEvent event) {
        return new MembershipHistory(
                groupId, secretId, firstEpoch, accepted, removed, leaseEverGranted, revisions.next(event));
    }
}
