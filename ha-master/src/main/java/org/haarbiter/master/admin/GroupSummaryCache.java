package org.haarbiter.master.admin;

import java.util.HashMap;
import java.util.Map;
import org.haarbiter.common.api.GroupState;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.master.core.Arbiter;

/**
 * The lines of the groups in the picture of the fleet. Reading a group runs every rule, which a large fleet can't afford each second. So
 * the line of a group that was well, and has had no news, is kept until {@link #refresh}. Its lag and its names are always those of now.
 * Confined to the arbiter's thread.
 */
public final class GroupSummaryCache {
    /** How often the lines are to be renewed, in seconds. A problem that only positions or time bring about shows at most this late. */
    public static final int REFRESH_SECONDS = 10;

    /** Up to this many groups, each is read for each picture. That takes about 30 ms. */
    public static final int MAX_UNCACHED_GROUPS = 100;

    /** A line that has missed two renewals isn't used. */
    private static final long MAX_AGE_NANOS = 3_000_000_000L * REFRESH_SECONDS;

    private record CachedSummary(GroupSummary summary, long builtNanos) {}

    private final Map<String, CachedSummary> healthyGroups = new HashMap<>();

    /** True if lines are kept, and are to be renewed. Only a leader notices all news. */
    public static boolean isEnabled(Arbiter arbiter) {
        return arbiter.isLeader() && arbiter.state().groups().size() > MAX_UNCACHED_GROUPS;
    }

    /** The line of a group that the arbiter knows. */
    public GroupSummary get(Arbiter arbiter, MasterInfo masterInfo, String group, long nowNanos, long timestampMillis) {
        CachedSummary cached = isEnabled(arbiter) ? healthyGroups.get(group) : null;
        GroupSummary reused = cached != null
                        && nowNanos - cached.builtNanos() < MAX_AGE_NANOS
                        && arbiter.isQuietSince(group, cached.builtNanos())
                ? GroupViewBuilder.reuseSummary(cached.summary(), arbiter, masterInfo)
                : null;
        return reused == null ? refresh(arbiter, masterInfo, group, nowNanos, timestampMillis) : reused;
    }

    /** Reads a group anew. */
    public GroupSummary refresh(
            Arbiter arbiter, MasterInfo masterInfo, String group, long nowNanos, long timestampMillis) {
        GroupSummary summary = new GroupViewBuilder(arbiter, masterInfo, group, nowNanos, timestampMillis).summary();
        if (isEnabled(arbiter)
                && summary.state().equals(GroupState.OK.label())
                && summary.problems().isEmpty()) {
            healthyGroups.put(group, new CachedSummary(summary, nowNanos));
        } else {
            healthyGroups.remove(group);
        }
        return summary;
    }

    /** Drops the lines of groups that were forgotten, or have moved. */
    public void evictUnknown(Arbiter arbiter) {
        healthyGroups.keySet().removeIf(group -> !arbiter.isKnownGroup(group));
    }
}
