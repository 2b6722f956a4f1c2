package org.haarbiter.common.api;

import java.util.List;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The write availability and capacity of groups. The report sums the outages in the audit log, with or without a
 * switch; see {@link OutageView}.
 *
 * @param cluster the arbiter cluster ID
 * @param respondingMaster the master whose audit log the report is based on
 * @param fromMillis the wall-clock start: the requested time, or the start of that master's audit log if that is later
 * @param toMillis the wall-clock end
 * @param incomplete true if that audit log starts over a minute after the requested time, so that outages may be
 *     missing
 * @param targetPercent the availability target, such as 99.99
 * @param groups sorted by name
 * @param sites sorted by name; a site counts the time during which it hosted a group's primary
 * @param outages newest first, at most 1,000
 * @param phases the switch phases, by name
 * @param problems the problems that were open when the report was created, most severe first, at most 1,000
 * @param capacity the usage when the report was created; the earliest exhaustion first, then the fullest
 */
public record ReportView(
        String cluster,
        String respondingMaster,
        long fromMillis,
        long toMillis,
        boolean incomplete,
        double targetPercent,
        List<Row> groups,
        List<Row> sites,
        List<Outage> outages,
        List<Phase> phases,
        List<OpenProblem> problems,
        List<Capacity> capacity) {
    /** The master's clock may differ, and the first log entry is never exactly at the requested time. */
    private static final long START_TOLERANCE_MILLIS = 60_000;

    public ReportView {
        groups = List.copyOf(groups);
        sites = List.copyOf(sites);
        outages = List.copyOf(outages);
        phases = List.copyOf(phases);
        problems = List.copyOf(problems);
        capacity = List.copyOf(capacity);
    }

    /** True if the report starts noticeably later than this wall-clock time. */
    public boolean startsAfter(long requestedFromMillis) {
        return fromMillis > requestedFromMillis + START_TOLERANCE_MILLIS;
    }

    /** Returns a copy that is {@link #incomplete} if it {@link #startsAfter} this wall-clock time. */
    public ReportView withRequestedStart(long requestedFromMillis) {
        return new ReportView(
                cluster,
                respondingMaster,
                fromMillis,
                toMillis,
                startsAfter(requestedFromMillis),
                targetPercent,
                groups,
                sites,
                outages,
                phases,
                problems,
                capacity);
    }

    /** Returns a copy with the parts that do not come from the audit log. */
    public ReportView withCurrentState(List<OpenProblem> openProblems, List<Capacity> forecasts) {
        return new ReportView(
                cluster,
                respondingMaster,
                fromMillis,
                toMillis,
                incomplete,
                targetPercent,
                groups,
                sites,
                outages,
                phases,
                openProblems,
                forecasts);
    }

    /**
     * One group or site.
     *
     * @param availability the fraction of the time with a writable primary, 0 to 1
     * @param observedMillis the observed time; for a site, the sum over its groups
     * @param downMillis the time without a writable primary
     * @param budgetMillis the error budget: the downtime that the target allows in the observed time
     * @param targetMet true if the downtime is within the error budget
     * @param failures the number of unplanned outages
     * @param switchovers the number of switchovers and aborted switches
     * @param maxMillis the duration of the longest single outage
     * @param lowerBound true if an outage may have been longer than stated, so that the availability may be lower
     */
    public record Row(
            String name,
            double availability,
            long observedMillis,
            long downMillis,
            long budgetMillis,
            boolean targetMet,
            int failures,
            int switchovers,
            long maxMillis,
            boolean lowerBound) {}

    /**
     * A write outage.
     *
     * @param epoch the epoch of the first switch of the outage; if that switch failed, another one ended the outage. 0
     *     if the outage had no switch
     * @param site the old primary's site
     * @param planned true if an operator requested the switch and the primary was healthy
     * @param drill true if a drill caused the outage
     * @param from the old primary; empty if the switch began before the report period
     * @param to the new primary; empty while there is none, and if the switch was aborted
     * @param outage the whole outage, even if it began before the report period; up to now if it is ongoing
     * @param ended true if the group is writable again
     * @param actor the rule or the operator; empty without a switch, and if it began before the report period
     * @param cause a description of the cause
     */
    public record Outage(
            String group,
            long epoch,
            String site,
            boolean planned,
            boolean drill,
            String from,
            String to,
            OutageView outage,
            boolean ended,
            String actor,
            String cause) {}

    /**
     * The durations of one switch phase, as measured by the leaders.
     *
     * @param count the number of switches in which it was measured
     */
    public record Phase(String name, int count, double medianMillis, double maxMillis) {}

    /**
     * A problem that {@code hactl status} shows.
     *
     * @param group empty for a problem of the masters or the fleet
     */
    public record OpenProblem(String group, Problem problem) {}

    /**
     * One resource of a group, on the member that uses the largest part of its limit.
     *
     * @param resource {@code disk}, {@code memory} or {@code connections}
     * @param used bytes or connections
     * @param limit the usage at which the resource is exhausted
     * @param historyDays the number of daily peaks that the forecast is based on
     * @param growthPerDay the trend, as a fraction of the limit per day; null if the history is too short
     * @param exhaustedAtMillis the wall-clock time at which the trend reaches the limit; null without steady growth, or
     *     if that is more than a year away
     */
    public record Capacity(
            String group,
            String member,
            String resource,
            long used,
            long limit,
            int historyDays,
            @Nullable Double growthPerDay,
            @Nullable Long exhaustedAtMillis) {
        /** The used fraction of the limit. */
        public double ratio() {
            return (double) used / limit;
        }
    }
}
