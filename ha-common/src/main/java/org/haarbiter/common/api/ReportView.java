package org.haarbiter.common.api;

import java.util.List;

/**
 * The write availability of groups. {@code GET /v1/report?since=WALL_MILLIS&group=NAME&site=NAME}. The report adds up the outages
 * of the switches in the switch log; see {@link OutageView}.
 *
 * @param cluster the arbiter's identity
 * @param respondingMaster the master from whose switch log the report is made
 * @param fromMillis wall clock of the beginning: the requested time, or the beginning of that master's switch log if that is later
 * @param toMillis wall clock of the end
 * @param groups by name
 * @param sites by name; a site counts the time during which a group's primary was there
 * @param outages the newest first, at most 1,000
 * @param phases the phases of switches, by name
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
     * @param availability the share of the time in which writes were taken, 0 to 1
     * @param observedMillis the time that counts; for a site, the sum over its groups
     * @param downMillis the time without writes
     * @param failures the number of unplanned outages
     * @param switchovers the number of planned switches, and of switches that were given up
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
     * A time without writes.
     *
     * @param epoch the epoch of the switch that began with the outage; if that switch failed, another one ended the outage
     * @param site where the primary was
     * @param planned true if an operator wanted the switch, and the primary was healthy
     * @param from the primary before; empty if the switch began before the report's period
     * @param to the primary after; empty while there is none
     * @param outage the whole outage, even if it began before the report's period; up to now if it isn't over
     * @param ended writes are taken again
     * @param actor the rule or the operator; empty if the switch began before the report's period
     * @param cause the cause, as a sentence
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
     * A phase of switches, as leaders measured it.
     *
     * @param count the number of switches in which it was measured
     */
    public record Phase(String name, int count, double medianMillis, double maxMillis) {}
}
