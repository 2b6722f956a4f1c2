package org.haarbiter.master.report;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.master.core.reports.ReportState;
import org.haarbiter.master.core.state.ClusterState;

/**
 * Each group's current resource usage, and its peaks since the last daily record. This is soft state. Every master
 * collects it from the heartbeats that it receives, so a new leader knows the day's peaks. Thread-safe; does not block.
 */
public final class CapacityTracker {
    /** How often the owner should call {@link #sample} for each group. Agents report peaks, so none is missed. */
    public static final int SAMPLE_INTERVAL_SECONDS = 10;

    private record MemberUsage(String member, ResourceUsage usage) {}

    private final Map<String, List<MemberUsage>> fullest = new ConcurrentHashMap<>();
    private final Map<String, ReportState.Peaks> peaks = new ConcurrentHashMap<>();

    /** Records the usage in the current reports of a group's members. */
    public void sample(String group, Collection<MemberReport> reports) {
        Map<ResourceUsage.Resource, MemberUsage> found = new EnumMap<>(ResourceUsage.Resource.class);
        for (MemberReport report : reports) {
            for (ResourceUsage usage : report.usage()) {
                found.merge(
                        usage.resource(),
                        new MemberUsage(report.member(), usage),
                        (first, next) -> next.usage().ratio() > first.usage().ratio() ? next : first);
                add(group, usage);
            }
        }
        fullest.put(group, List.copyOf(found.values()));
    }

    void add(String group, ResourceUsage usage) {
        peaks.compute(
                group,
                (name, before) -> Objects.requireNonNullElse(before, ReportState.Peaks.UNKNOWN)
                        .including(usage));
    }

    /** Discards the groups that are not adopted. */
    public void evictUnknown(ClusterState state) {
        fullest.keySet().removeIf(group -> state.group(group) == null);
        peaks.keySet().removeIf(group -> state.group(group) == null);
    }

    SortedMap<String, ReportState.Peaks> peaks() {
        return new TreeMap<>(peaks);
    }

    void resetPeaks() {
        peaks.clear();
    }

    /**
     * A forecast for each group and resource that is currently reported, in the order of {@link ReportView#capacity}.
     */
    public List<ReportView.Capacity> forecasts(ReportState history, long nowMillis) {
        List<ReportView.Capacity> rows = new ArrayList<>();
        new TreeMap<>(fullest)
                .forEach((group, usages) -> usages.forEach(current -> rows.add(
                        CapacityForecast.of(group, current.member(), current.usage(), history.usage(), nowMillis))));
        rows.sort(Comparator.comparingLong((ReportView.Capacity row) ->
                        Objects.requireNonNullElse(row.exhaustedAtMillis(), Long.MAX_VALUE))
                .thenComparingDouble(row -> -row.ratio()));
        return rows;
    }
}
