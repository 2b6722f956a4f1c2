package org.haarbiter.master.core.state;

import org.jspecify.annotations.Nullable;

/**
 * The invariants that must hold after every entry. Every master checks them after each apply, and so does the
 * simulator. The check is cheap because it examines only one group.
 */
public final class Invariants {
    private Invariants() {}

    /**
     * Compares the states before and after one entry.
     *
     * @return a description of the violation; null if there is none
     */
    public static @Nullable String findViolation(ClusterState before, ClusterState after, LogEntry entry) {
        if (entry instanceof ChangeEntries.ChangeRequested requested) {
            return findViolation(before, after, requested.entry());
        }
        if (entry.group().isEmpty()) {
            return null;
        }
        Group previous = before.group(entry.group());
        Group current = after.group(entry.group());
        if (current == null) {
            return previous == null || hasTombstone(after, previous)
                    ? null
                    : "group " + entry.group() + " disappeared without a tombstone";
        }
        String subject = "group " + current.name();
        GroupTombstone tombstone = before.tombstones().get(current.name());
        if (tombstone != null && current.epoch() <= tombstone.epoch()) {
            return subject + ": its epoch is " + current.epoch() + ", but a group of that name was deleted at epoch "
                    + tombstone.epoch();
        }
        if (!current.members().containsKey(current.primary())) {
            return subject + ": primary " + current.primary() + " is not a member";
        }
        if (current.dns().publishedEpoch() > current.epoch()) {
            return subject + ": DNS records of epoch " + current.dns().publishedEpoch() + " are published at epoch "
                    + current.epoch();
        }
        if (previous == null || previous.equals(current)) {
            return null;
        }
        if (entry instanceof LogEntry.AtEpoch atEpoch && atEpoch.epoch() != previous.epoch()) {
            return subject + ": an entry based on epoch " + atEpoch.epoch() + " changed it at epoch "
                    + previous.epoch();
        }
        if (current.epoch() < previous.epoch()
                || current.dns().publishedEpoch() < previous.dns().publishedEpoch()) {
            return subject + ": its epoch went from " + previous.epoch() + " to " + current.epoch()
                    + ", its published DNS epoch from " + previous.dns().publishedEpoch() + " to "
                    + current.dns().publishedEpoch();
        }
        boolean primaryChanged = !current.primary().equals(previous.primary())
                || !current.primaryInstance().equals(previous.primaryInstance());
        boolean selecting = previous.phase().isSelectingCandidate();
        boolean recovered = entry instanceof MemberEntries.GroupAdopted && current.epoch() > previous.epoch();
        if (primaryChanged
                && !recovered
                && (current.epoch() != previous.epoch()
                        || !selecting
                        || !(current.phase() instanceof Phase.Promoting))) {
            return subject + ": the primary went from " + previous.primary() + " to " + current.primary()
                    + " outside a candidate selection";
        }
        return null;
    }

    private static boolean hasTombstone(ClusterState after, Group deleted) {
        GroupTombstone tombstone = after.tombstones().get(deleted.name());
        return tombstone != null && tombstone.epoch() > deleted.epoch();
    }
}
