package org.haarbiter.master.core;

import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Keeps a fault in the rules for one group from stopping the decisions on all others. Confined to the arbiter's thread. */
final class GroupErrorIsolation {
    private final GroupTrackers trackers;
    private final TreeMap<String, RuntimeException> errors = new TreeMap<>();

    GroupErrorIsolation(GroupTrackers trackers) {
        this.trackers = trackers;
    }

    /**
     * Judges one group in isolation. Members may report anything, and a report that makes a rule fail must not keep other groups from
     * being judged. The failed group is judged again once its agents have reported anew.
     */
    <T> @Nullable T runIsolated(String group, Supplier<@Nullable T> evaluation) {
        try {
            return evaluation.get();
        } catch (RuntimeException e) {
            errors.put(group, e);
            GroupTracker tracker = trackers.get(group);
            if (tracker != null) {
                tracker.clearReports();
            }
            return null;
        }
    }

    /** The faults since the last call, by group name. */
    SortedMap<String, RuntimeException> takeErrors() {
        TreeMap<String, RuntimeException> copy = new TreeMap<>(errors);
        errors.clear();
        return copy;
    }
}
