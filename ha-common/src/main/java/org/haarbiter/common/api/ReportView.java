package org.haarbiter.common.api;

import java.util.List;

/**
 * The write availability of groups. The report sums the
 * outages of the switches in the audit log; see {@link OutageView}.
 *
 * @param cluster the arbiter cluster ID
 * @param respondingMaster the master whose audit log the report is based on
 * @param fromMillis the wall-clock start: the requested time, or the start of that master's audit log if that is later
 * @param toMillis the wall-clock end
 * @param groups sorted by name
 * @param sites sorted by name; a site counts the time during which it hosted a group's primary
 * @param outages newest first, at most 1,000
 * @param phases the switch phases, by name
 */
public record ReportView(
        String cluster,
        String respondingMaster,
        long fromMillis,
        long toMillis,
        List<Row> groups,
        List<Row> sites,
        List<Outage> outages,
        List<Phase> phases) {
    /** Copies the lists. */
    public ReportView {
        groups = List.copyOf(groups);
        sites = List.copyOf(sites);
        outages = List.copyOf(outages);
        phases = List.copyOf(phases);
    }

    /**
     * One group or site.
     *
     * @param availability the fraction of the time with a writable primary, 0 to 1
     * @param observedMillis the observed time; for a site, the sum over its groups
     * @param downMillis the time without a writable primary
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
            int failures,
            int switchovers,
            long maxMillis,
            boolean lowerBound) {}

    /**
     * A write outage.
     *
     * @param epoch the epoch of the first switch of the outage; if that switch failed, another one ended the outage
     * @param site the old primary's site
     * @param planned true if an operator requested the switch and the primary was healthy
     * @param from the old primary; empty if the switch began before the report period
     * @param to the new primary; empty while there is none
     * @param outage the whole outage, even if it began before the report period; up to now if it is ongoing
     * @param ended true if the group is writable again
     * @param actor the rule or the operator; empty if the switch began before the report period
     * @param cause a description of the cause
     */
    public record Outage(
            String group,
            long epoch,
            String site,
            boolean planned,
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
}
