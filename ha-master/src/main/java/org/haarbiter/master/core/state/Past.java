package org.haarbiter.master.core.state;

import java.util.Collections;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * The facts that a group must keep about its adoption, and about the members that operators have removed. Immutable.
 *
 * @param groupId see {@link org.haarbiter.words.EpochStamp#groupId}
 * @param firstEpoch the epoch at which the group was adopted: more than 1 if a group of the same name was forgotten before
 * @param removed the removed members. A member that comes back is fenced and sealed before it joins, as if it had been away
 * @param permitted true if some member has taken writes under a lease since the adoption. Before that the primary may take
 *     writes without a lease, and goes on when it isn't heard
 * @param revisions the newest decisions about the group
 */
public record Past(long groupId, long firstEpoch, SortedSet<String> removed, boolean permitted, Revisions revisions) {
    /** The past of a group from which no member was removed. */
    public static final Past NONE = new Past(0, 1, new TreeSet<>(), true, Revisions.NONE);

    /** Copies the names. */
    public Past {
        removed = Collections.unmodifiableSortedSet(new TreeSet<>(removed));
    }

    Past with(String member, boolean isRemoved) {
        TreeSet<String> changed = new TreeSet<>(removed);
        if (isRemoved) {
            changed.add(member);
        } else {
            changed.remove(member);
        }
        return new Past(groupId, firstEpoch, changed, permitted, revisions);
    }

    Past withPermission() {
        return new Past(groupId, firstEpoch, removed, true, revisions);
    }

    Past revisedBy(AuditEvent event) {
        return new Past(groupId, firstEpoch, removed, permitted, revisions.next(event));
    }
}
