package org.haarbiter.master.core.state;

import static org.haarbiter.master.core.state.Entries.details;
import static org.haarbiter.master.core.state.Entries.event;

import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.master.core.reports.ReportState;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.Detection;
import org.haarbiter.master.core.state.audit.SwitchFacts;
import org.haarbiter.master.core.state.audit.WriteOutage;

/** The log entries of reports. No rule depends on them. */
public final class ReportEntries {
    private static final String ARBITER = "arbiter";

    /** The entries of this file that are an {@link LogEntry.AtAnyEpoch}. */
    sealed interface AtAnyEpoch extends LogEntry.AtAnyEpoch {}

    /**
     * A channel has accepted a scheduled report.
     *
     * @param firstDay the first day of the report's period, in days since 1970
     */
    @LogEntry.Kind("report-delivered")
    public record ReportDelivered(String schedule, String channel, long firstDay, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            SortedMap<String, Long> delivered = ClusterState.persistent(
                            state.reports().delivered())
                    .plus(ReportState.key(schedule, channel), firstDay);
            return state.withReports(
                    new ReportState(delivered, state.reports().usage()),
                    event(
                            index,
                            this,
                            0,
                            "report-delivered",
                            ARBITER,
                            "the " + schedule + " report from " + LocalDate.ofEpochDay(firstDay) + " is delivered by "
                                    + channel,
                            details("schedule", schedule, "channel", channel)));
        }
    }

    /** An operator has requested a report outside the schedules. It is only audited. */
    @LogEntry.Kind("report-requested")
    public record ReportRequested(String actor, String reason, long timestampMillis) implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            return state.withEvent(event(index, this, 0, "report-requested", actor, reason, details()));
        }
    }

    /** The groups' peak usage since the previous entry of this kind; one entry a day for the whole fleet. */
    @LogEntry.Kind("usage-recorded")
    public record UsageRecorded(SortedMap<String, ReportState.Peaks> groups, long timestampMillis)
            implements AtAnyEpoch {
        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            List<ReportState.DailyUsage> days = new ArrayList<>(state.reports().usage());
            // Later records come from a clock that was ahead.
            days.removeIf(day -> day.timestampMillis() >= timestampMillis);
            days.add(new ReportState.DailyUsage(timestampMillis, groups));
            return state.withReports(
                    new ReportState(
                            state.reports().delivered(),
                            days.subList(Math.max(0, days.size() - ReportState.MAX_USAGE_DAYS), days.size())),
                    event(
                            index,
                            this,
                            0,
                            "usage-recorded",
                            ARBITER,
                            "the peak usage of " + groups.size() + " groups is recorded for the capacity forecast",
                            details()));
        }
    }

    /**
     * A period without writes that no switch accounts for. The entry belongs to no group, so that it never delays a
     * decision. Times are by the wall clock.
     *
     * @param lowerBound true if writes may have stopped earlier
     */
    @LogEntry.Kind(OutageRecorded.KIND)
    public record OutageRecorded(
            String groupName,
            String primary,
            long startMillis,
            long endMillis,
            boolean lowerBound,
            String cause,
            long timestampMillis)
            implements AtAnyEpoch {
        /** The kind of the entry and of its audit event. */
        public static final String KIND = "write-outage";

        @Override
        public ClusterState applyTo(ClusterState state, long index) {
            Group current = state.group(groupName);
            return current == null ? state : state.withEvent(toEvent(index, current.epoch()));
        }

        /** The audit event, whose facts have the outage as one that was detected at its end. */
        public AuditEvent toEvent(long index, long epoch) {
            long millis = Math.max(0, endMillis - startMillis);
            WriteOutage outage = new WriteOutage(false, false, new Detection(millis, lowerBound), endMillis);
            return new AuditEvent(
                    index,
                    timestampMillis,
                    groupName,
                    epoch,
                    KIND,
                    ARBITER,
                    "no writes for " + (lowerBound ? "at least " : "") + DurationFormat.format(millis) + ": " + cause,
                    details("member", primary),
                    new SwitchFacts(outage, null, new TreeMap<>()));
        }
    }

    private ReportEntries() {}
}
