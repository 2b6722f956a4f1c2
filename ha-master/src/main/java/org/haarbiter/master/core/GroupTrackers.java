package org.haarbiter.master.core;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/** The trackers of all groups, in creation order. Confined to the arbiter's thread. */
final class GroupTrackers {
    /** Reports of members that are not in the log expire after this time without a heartbeat. */
    private static final long EXPIRY_NANOS = Nanos.ofMillis(600_000);

    private static final Comparator<GroupTracker> BY_PRIORITY =
            Comparator.comparingInt(GroupTrackers::priority).thenComparing(GroupTracker::name);

    private RuleSettings settings;
    private final LinkedHashMap<String, GroupTracker> trackers = new LinkedHashMap<>();

    GroupTrackers(RuleSettings settings) {
        this.settings = settings;
    }

    private static int priority(@Nullable GroupTracker tracker) {
        Group group = tracker == null ? null : tracker.group();
        return group == null ? Policy.DEFAULT_PRIORITY : group.policy().priority();
    }

    @Nullable
    GroupTracker get(String group) {
        return trackers.get(group);
    }

    /** The group's tracker, created if absent. */
    GroupTracker getOrCreate(String group) {
        GroupTracker tracker = trackers.get(group);
        if (tracker == null) {
            tracker = new GroupTracker(group, settings);
            trackers.put(group, tracker);
        }
        return tracker;
    }

    Collection<GroupTracker> all() {
        return trackers.values();
    }

    void remove(String group) {
        trackers.remove(group);
    }

    /**
     * Drops {@code UnconnectedAgents} and never-adopted groups after their heartbeats stop. They would otherwise be
     * listed until this master exits.
     */
    void expireIdle(ClusterState state, long listeningSinceNanos, long nowNanos) {
        long heartbeatTimeoutNanos = Nanos.ofMillis(settings.heartbeatTimeoutMillis());
        boolean listenedLongEnough = nowNanos - listeningSinceNanos >= EXPIRY_NANOS;
        trackers.values().removeIf(tracker -> {
            tracker.expireAgents(state, nowNanos - 2 * heartbeatTimeoutNanos);
            return tracker.group() == null && listenedLongEnough && tracker.isIdleSince(nowNanos - EXPIRY_NANOS);
        });
    }

    /** The groups that are not backing off, in priority order. */
    List<GroupTracker> dueForEvaluation(long nowNanos) {
        List<GroupTracker> due = new ArrayList<>();
        for (GroupTracker tracker : trackers.values()) {
            if (!tracker.backoff().isActive(nowNanos) && isKnown(tracker.name())) {
                due.add(tracker);
            }
        }
        due.sort(BY_PRIORITY);
        return due;
    }

    List<String> inPriorityOrder(List<String> groups) {
        List<String> sorted = new ArrayList<>(groups);
        sorted.sort(Comparator.comparingInt((String group) -> priority(get(group)))
                .thenComparing(Comparator.naturalOrder()));
        return sorted;
    }

    /** The groups that may have changed since this time: they are not backing off, or were evaluated since. */
    List<GroupTracker> activeSince(long nanos) {
        List<GroupTracker> active = new ArrayList<>();
        for (GroupTracker tracker : trackers.values()) {
            if (tracker.backoff().wasEvaluatedSince(nanos)) {
                active.add(tracker);
            }
        }
        return active;
    }

    /** Every group that is in the log or was reported by an agent. */
    SortedSet<String> groupNames(ClusterState state) {
        TreeSet<String> names = new TreeSet<>(state.groups().keySet());
        for (GroupTracker tracker : trackers.values()) {
            if (tracker.group() == null && tracker.hasReports()) {
                names.add(tracker.name());
            }
        }
        return Collections.unmodifiableSortedSet(names);
    }

    /** True if the group is among the {@link #groupNames}. */
    boolean isKnown(String group) {
        GroupTracker tracker = trackers.get(group);
        return tracker != null && (tracker.group() != null || tracker.hasReports());
    }

    void setSettings(RuleSettings changed) {
        settings = changed;
        trackers.values().forEach(tracker -> tracker.setSettings(changed));
    }
}
