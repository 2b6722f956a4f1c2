package org.haarbiter.master.admin;

import java.util.HashMap;
import java.util.Map;
import org.haarbiter.common.api.GroupState;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.core.Arbiter;

/**
 * Caches group summaries for the fleet status. Building a summary evaluates every rule, which a large fleet cannot
 * afford every second. So the summary of a healthy, unchanged group is reused until {@link #refresh}. Its lag and DNS
 * state are always current. Confined to the arbiter's thread.
 */
public final class GroupSummaryCache {
    /**
     * The refresh interval, in seconds. A problem caused only by positions or elapsed time is reported at most this
     * late.
     */
    public static final int REFRESH_SECONDS = 10;

    /** Up to this many groups, every summary is rebuilt for each status snapshot. That takes about 30 ms. */
    public static final int MAX_UNCACHED_GROUPS = 100;

    /** A summary that has missed two refreshes is not used. */
    private static final long MAX_AGE_NANOS = 3_000_000_000L * REFRESH_SECONDS;

    private record CachedSummary(GroupSummary summary, long builtNanos) {}

    private final Map<String, CachedSummary> healthyGroups = new HashMap<>();

    /** True if summaries are cached and need refreshing. Only the leader observes every change. */
    public static boolean isEnabled(Arbiter arbiter) {
        return arbiter.isLeader() && arbiter.state().groups().size() > MAX_UNCACHED_GROUPS;
    }

    /** Returns the summary of a known group. */
    public GroupSummary get(Arbiter arbiter, MasterInfo masterInfo, String group, long nowNanos, long timestampMillis) {
        CachedSummary cached = isEnabled(arbiter) ? healthyGroups.get(group) : null;
        GroupSummary reused = cached != null
                        && nowNanos - cached.builtNanos() < MAX_AGE_NANOS
                        && arbiter.isQuietSince(group, cached.builtNanos())
                ? GroupViewBuilder.reuseSummary(cached.summary(), arbiter, masterInfo, nowNanos, timestampMillis)
                : null;
        return reused == null ? refresh(arbiter, masterInfo, group, nowNanos, timestampMillis) : reused;
    }

    /** Rebuilds a group's summary. */
    public GroupSummary refresh(
            Arbiter arbiter, MasterInfo masterInfo, String group, long nowNanos, long timestampMillis) {
        GroupSummary summary = new GroupViewBuilder(arbiter, masterInfo, group, nowNanos, timestampMillis).summary();
        if (isEnabled(arbiter)
                && summary.state().equals(GroupState.OK.label())
                // The masters' placement can give this problem to every group, permanently.
                && summary.problems().stream()
                        .allMatch(problem -> problem.code() == ProblemCode.SITE_LOSS_NOT_SURVIVED)) {
            healthyGroups.put(group, new CachedSummary(summary, nowNanos));
        } else {
            healthyGroups.remove(group);
        }
        return summary;
    }

    /** Evicts the summaries of groups that were deleted or moved. */
    public void evictUnknown(Arbiter arbiter) {
        healthyGroups.keySet().removeIf(group -> !arbiter.isKnownGroup(group));
    }
}
