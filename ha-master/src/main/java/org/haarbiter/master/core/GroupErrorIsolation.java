package org.haarbiter.master.core;

import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Prevents an exception in the rules of one group from stopping decisions for the others. Confined to the arbiter's
 * thread.
 */
final class GroupErrorIsolation {
    private final GroupTrackers trackers;
    private final TreeMap<String, RuntimeException> errors = new TreeMap<>();

    GroupErrorIsolation(GroupTrackers trackers) {
        this.trackers = trackers;
    }

    /**
     * Evaluates one group in isolation. Reports are untrusted, and one that makes a rule throw must not affect other
     * groups. The failed group is evaluated again after its agents have sent new reports.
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

    /** The errors since the last call, by group name. */
    SortedMap<String, RuntimeException> takeErrors() {
        TreeMap<String, RuntimeException> copy = new TreeMap<>(errors);
        errors.clear();
        return copy;
    }
}
