package org.haarbiter.master.core.reports;

import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.report.ResourceUsage;
import org.pcollections.TreePMap;

/**
 * What the next leader needs to continue the reports.
 *
 * @param delivered the first day of the last delivered period, in days since 1970, by {@link #key}
 * @param usage the daily peaks, oldest first, at most {@link #MAX_USAGE_DAYS}
 */
public record ReportState(SortedMap<String, Long> delivered, List<DailyUsage> usage) {
    /** Whole weeks, so that every weekday has the same weight in a forecast. */
    public static final int MAX_USAGE_DAYS = 28;

    /** The state before the first entry. */
    public static final ReportState EMPTY = new ReportState(new TreeMap<>(), List.of());

    public ReportState {
        delivered = TreePMap.from(delivered);
        usage = List.copyOf(usage);
    }

    /** The key of a schedule and a channel in {@link #delivered}. */
    public static String key(String schedule, String channel) {
        return schedule + "/" + channel;
    }

    /**
     * The peaks since the previous record.
     *
     * @param timestampMillis the leader's wall clock at the end of that time
     * @param groups the peaks by group
     */
    public record DailyUsage(long timestampMillis, SortedMap<String, Peaks> groups) {
        public DailyUsage {
            groups = TreePMap.from(groups);
        }
    }

    /** The highest usage of any member of a group, from 0 to {@link #FULL}; -1 if it is unknown. */
    public record Peaks(int disk, int memory, int connections) {
        /** The value of an exhausted resource. */
        public static final int FULL = 10_000;

        /** No peak is known. */
        public static final Peaks UNKNOWN = new Peaks(-1, -1, -1);

        /** The peak of one resource. */
        public int of(ResourceUsage.Resource resource) {
            return switch (resource) {
                case DISK -> disk;
                case MEMORY -> memory;
                case CONNECTIONS -> connections;
            };
        }

        /** The peaks including this usage. */
        public Peaks including(ResourceUsage usage) {
            int peak = Math.max(of(usage.resource()), (int) Math.round(usage.ratio() * FULL));
            return switch (usage.resource()) {
                case DISK -> new Peaks(peak, memory, connections);
                case MEMORY -> new Peaks(disk, peak, connections);
                case CONNECTIONS -> new Peaks(disk, memory, peak);
            };
        }
    }
}
