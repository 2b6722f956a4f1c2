package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.common.api.OutageView;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.ReportEntries;
import org.haarbiter.master.core.state.UnfinishedSwitch;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.audit.Detection;
import org.haarbiter.master.core.state.audit.SwitchStep;
import org.haarbiter.master.core.state.audit.WriteOutage;
import org.jspecify.annotations.Nullable;

/** Computes write downtime per group from the audit log. Pure; one instance per report. */
final class AvailabilityReport {
    private static final int MAX_OUTAGES = 1_000;

    /** A group's time with its primary at a site. */
    private static final class Totals {
        long observedMillis;
        long downMillis;
        int failovers;
        int switchovers;
        long longestMillis;
        boolean lowerBound;

        void add(Totals other) {
            observedMillis += other.observedMillis;
            downMillis += other.downMillis;
            failovers += other.failovers;
            switchovers += other.switchovers;
            longestMillis = Math.max(longestMillis, other.longestMillis);
            lowerBound |= other.lowerBound;
        }

        ReportView.Row toLine(String name, double targetPercent) {
            long budgetMillis = Math.round(observedMillis * (100 - targetPercent) / 100);
            double availability = observedMillis <= 0 ? 1 : 1 - Math.min(1, (double) downMillis / observedMillis);
            return new ReportView.Row(
                    name,
                    availability,
                    observedMillis,
                    downMillis,
                    budgetMillis,
                    downMillis <= budgetMillis,
                    failovers,
                    switchovers,
                    longestMillis,
                    lowerBound);
        }
    }

    /** A period without writes that was recorded apart from the switches, by the wall clock. */
    private record Gap(long startMillis, long endMillis, boolean lowerBound, AuditEvent event, boolean ended) {
        static Gap of(AuditEvent event, boolean ended) {
            WriteOutage outage = Objects.requireNonNull(event.switchFacts().outage());
            return new Gap(
                    outage.startedAtMillis(),
                    outage.switchedAtMillis(),
                    outage.detection().lowerBound(),
                    event,
                    ended);
        }

        Gap between(long newStartMillis, long newEndMillis) {
            return new Gap(newStartMillis, newEndMillis, lowerBound, event, ended);
        }
    }

    /** The current group's gaps that no switch has accounted for yet. They do not overlap. */
    private final List<Gap> gaps = new ArrayList<>();

    private final @Nullable String site;
    private final long fromMillis;
    private final long toMillis;
    private final long nowMillis;
    private final TreeMap<String, TreeMap<String, Totals>> totalsByGroup = new TreeMap<>();
    private final List<ReportView.Outage> outages = new ArrayList<>();
    private final TreeMap<String, List<Double>> phases = new TreeMap<>();

    private AvailabilityReport(@Nullable String site, long fromMillis, long toMillis, long nowMillis) {
        this.site = site;
        this.fromMillis = fromMillis;
        this.toMillis = toMillis;
        this.nowMillis = nowMillis;
    }

    /**
     * Returns the event without its evidence, which makes up most of an entry; null if the report does not need the
     * event.
     */
    static @Nullable AuditEvent stripEvidence(AuditEvent event) {
        if (SwitchStep.of(event) == null && !isGap(event)) {
            return null;
        }
        TreeMap<String, String> details = new TreeMap<>(event.details());
        details.keySet().removeIf(name -> name.startsWith("reported_") || name.equals("evidence"));
        return new AuditEvent(
                event.index(),
                event.timestampMillis(),
                event.group(),
                event.epoch(),
                event.kind(),
                event.actor(),
                event.message(),
                details,
                event.facts());
    }

    static boolean isGap(AuditEvent event) {
        return event.kind().equals(ReportEntries.OutageRecorded.KIND);
    }

    /**
     * Computes the report.
     *
     * @param events the events, oldest first; must include every event since the period's start that
     *     {@link #stripEvidence} retains
     * @param group the only group to report on; null for all
     * @param site counts only the time while the primary was in this site; null for all sites
     * @param period the period, which may have ended before the last event
     */
    static ReportView of(
            List<AuditEvent> events,
            ClusterState state,
            MasterInfo masterInfo,
            @Nullable String group,
            @Nullable String site,
            Views.ReportPeriod period) {
        AvailabilityReport report = new AvailabilityReport(
                site, Math.min(period.fromMillis(), period.toMillis()), period.toMillis(), period.nowMillis());
        for (Group each : state.groups().values()) {
            if (group == null || group.equals(each.name())) {
                List<AuditEvent> own = events.stream()
                        .filter(e -> e.group().equals(each.name()))
                        .toList();
                own.stream().filter(AvailabilityReport::isGap).forEach(e -> report.addGap(Gap.of(e, true)));
                period.ongoing().stream()
                        .filter(e -> e.group().equals(each.name()))
                        .forEach(e -> report.addGap(Gap.of(e, false)));
                report.addGroup(
                        each, own.stream().filter(e -> SwitchStep.of(e) != null).toList());
                report.countGaps(each);
            }
        }
        return report.build(masterInfo, period.targetPercent());
    }

    /** Two leaders may have recorded the same outage. */
    private void addGap(Gap gap) {
        Gap merged = gap;
        while (!gaps.isEmpty()
                && gaps.getLast().endMillis() >= merged.startMillis()
                && gaps.getLast().startMillis() <= merged.endMillis()) {
            Gap last = gaps.remove(gaps.size() - 1);
            merged = merged.between(
                    Math.min(last.startMillis(), merged.startMillis()), Math.max(last.endMillis(), merged.endMillis()));
        }
        gaps.add(merged);
    }

    /** Extends a failover's outage by the gap that leads up to it, and removes the outage's time from the gaps. */
    private WriteOutage absorbGaps(WriteOutage logged, long endMillis) {
        WriteOutage outage = logged;
        for (Gap gap : gaps) {
            outage = outage.precededBy(gap.startMillis(), gap.endMillis());
        }
        long startMillis = outage.startedAtMillis();
        List<Gap> remaining = new ArrayList<>();
        for (Gap gap : gaps) {
            if (gap.startMillis() < startMillis) {
                remaining.add(gap.between(gap.startMillis(), Math.min(gap.endMillis(), startMillis)));
            }
            if (gap.endMillis() > endMillis) {
                remaining.add(gap.between(Math.max(gap.startMillis(), endMillis), gap.endMillis()));
            }
        }
        gaps.clear();
        gaps.addAll(remaining);
        return outage;
    }

    private void countGaps(Group group) {
        for (Gap gap : gaps) {
            String primary = gap.event().details().getOrDefault("member", "");
            long millis = gap.endMillis() - gap.startMillis();
            WriteOutage outage =
                    new WriteOutage(false, false, new Detection(millis, gap.lowerBound()), gap.endMillis());
            if (count(group, primary, outage, gap.endMillis())) {
                outages.add(new ReportView.Outage(
                        group.name(),
                        0,
                        siteOf(group, primary),
                        false,
                        false,
                        primary,
                        gap.ended() ? primary : "",
                        new OutageView(gap.startMillis(), millis, null, null, gap.lowerBound(), null),
                        gap.ended(),
                        "",
                        gap.event().message()));
            }
        }
        gaps.clear();
    }

    private void addGroup(Group group, List<AuditEvent> events) {
        long sinceMillis = fromMillis;
        String primary = firstPrimary(group, events);
        AuditEvent startEvent = null;
        String candidate = "";
        WriteOutage ongoing = null;
        TreeMap<Long, TreeMap<String, Double>> phasesByEpoch = new TreeMap<>();
        for (AuditEvent event : events) {
            // A later entry of the same switch repeats the durations, so key them by epoch.
            if (event.timestampMillis() <= toMillis) {
                event.switchFacts()
                        .phaseMicros()
                        .forEach((name, micros) -> phasesByEpoch
                                .computeIfAbsent(event.epoch(), k -> new TreeMap<>())
                                .put(name, micros / 1_000.0));
            }
            long atMillis = event.timestampMillis();
            switch (Objects.requireNonNull(SwitchStep.of(event))) {
                case GROUP_ADOPTED -> {
                    // An earlier event shows that the group was adopted before. Its outages count, so its time must
                    // too.
                    if (event.index() > events.get(0).index()) {
                        addObserved(group, primary, sinceMillis, atMillis);
                    }
                    sinceMillis = atMillis;
                    primary = event.details().getOrDefault("primary", primary);
                }
                case SWITCH_STARTED -> {
                    // A failover that supersedes a switchover is the cause to report.
                    if (ongoing == null || ongoing.switchover()) {
                        startEvent = event;
                    }
                    ongoing = event.switchFacts().outage();
                    candidate = "";
                }
                case CANDIDATE_SELECTED -> candidate = event.details().getOrDefault("candidate", "");
                case SWITCH_COMPLETED -> {
                    WriteOutage finished =
                            ongoing != null ? ongoing : event.switchFacts().outage();
                    if (finished != null) {
                        // If the switch began before the period, the first known primary is the new one.
                        String newPrimary = startEvent == null ? primary : candidate;
                        Gap blocked = gaps.stream()
                                .filter(gap -> gap.endMillis() > atMillis
                                        && SwitchHistory.continuesSwitch(gap.startMillis(), atMillis))
                                .findFirst()
                                .orElse(null);
                        addOutage(
                                group,
                                startEvent,
                                event.epoch(),
                                finished,
                                primary,
                                newPrimary,
                                blocked == null ? atMillis : blocked.endMillis(),
                                blocked == null || blocked.ended());
                    }
                    if (!candidate.isEmpty() && !candidate.equals(primary)) {
                        addObserved(group, primary, sinceMillis, atMillis);
                        sinceMillis = atMillis;
                        primary = candidate;
                    }
                    startEvent = null;
                    ongoing = null;
                    candidate = "";
                }
                case SWITCH_ABORTED -> candidate = "";
                case DNS_PUBLISHED -> {
                    // Only its phase durations are used.
                }
            }
        }
        // An adoption records some switch phases, but no client waits for them.
        events.stream()
                .filter(event -> SwitchStep.of(event) == SwitchStep.GROUP_ADOPTED)
                .forEach(event -> phasesByEpoch.remove(event.epoch()));
        phasesByEpoch
                .values()
                .forEach(phaseMillis -> phaseMillis.forEach((name, millis) ->
                        phases.computeIfAbsent(name, k -> new ArrayList<>()).add(millis)));
        UnfinishedSwitch current = group.unfinishedSwitch();
        WriteOutage unfinished = ongoing != null || current == null ? ongoing : current.outage();
        if (unfinished != null) {
            addOutage(group, startEvent, group.epoch(), unfinished, primary, "", nowMillis, false);
        }
        addObserved(group, primary, sinceMillis, toMillis);
    }

    private void addObserved(Group group, String primary, long sinceMillis, long untilMillis) {
        totalsFor(group, primary).observedMillis +=
                Math.max(0, Math.min(untilMillis, toMillis) - Math.max(sinceMillis, fromMillis));
    }

    private static String firstPrimary(Group group, List<AuditEvent> events) {
        for (AuditEvent event : events) {
            String oldPrimary = event.details().getOrDefault("from", "");
            if (!oldPrimary.isEmpty()) {
                return oldPrimary;
            }
        }
        return group.primary();
    }

    /**
     * Counts an outage.
     *
     * @param startEvent null if the switch began before the period; earlier events are not read
     * @param lastEpoch the epoch to report in that case
     */
    private void addOutage(
            Group group,
            @Nullable AuditEvent startEvent,
            long lastEpoch,
            WriteOutage logged,
            String primary,
            String newPrimary,
            long endMillis,
            boolean finished) {
        WriteOutage outage = absorbGaps(logged, endMillis);
        if (count(group, primary, outage, endMillis)) {
            outages.add(new ReportView.Outage(
                    group.name(),
                    startEvent == null ? lastEpoch : startEvent.epoch(),
                    siteOf(group, primary),
                    outage.switchover(),
                    outage.drill(),
                    startEvent == null ? "" : primary,
                    newPrimary,
                    SwitchHistory.outageView(outage, endMillis, null),
                    finished,
                    startEvent == null ? "" : startEvent.actor(),
                    startEvent == null ? "the switch began before this period" : startEvent.message()));
        }
    }

    /**
     * Adds the part of an outage that is within the period to the totals. Returns true if the report lists the outage.
     */
    private boolean count(Group group, String primary, WriteOutage outage, long endMillis) {
        long afterPeriodMillis = Math.max(0, endMillis - toMillis);
        long millis = Math.min(outage.totalMillis(endMillis), endMillis - fromMillis) - afterPeriodMillis;
        if (endMillis < fromMillis || (afterPeriodMillis > 0 && millis <= 0)) {
            return false;
        }
        Totals totals = totalsFor(group, primary);
        totals.downMillis += millis;
        totals.longestMillis = Math.max(totals.longestMillis, millis);
        totals.lowerBound |= outage.isLowerBound(endMillis);
        if (outage.switchover()) {
            totals.switchovers++;
        } else {
            totals.failovers++;
        }
        return site == null || site.equals(siteOf(group, primary));
    }

    private Totals totalsFor(Group group, String primary) {
        return totalsByGroup
                .computeIfAbsent(group.name(), k -> new TreeMap<>())
                .computeIfAbsent(siteOf(group, primary), k -> new Totals());
    }

    private static String siteOf(Group group, String member) {
        Member found = group.members().get(member);
        return found == null ? "" : found.site();
    }

    private ReportView build(MasterInfo masterInfo, double targetPercent) {
        List<ReportView.Row> groups = new ArrayList<>();
        TreeMap<String, Totals> sites = new TreeMap<>();
        totalsByGroup.forEach((group, bySite) -> {
            Totals groupTotals = new Totals();
            bySite.forEach((name, totals) -> {
                if (site == null || site.equals(name)) {
                    groupTotals.add(totals);
                    sites.computeIfAbsent(name, k -> new Totals()).add(totals);
                }
            });
            if (groupTotals.observedMillis > 0) {
                groups.add(groupTotals.toLine(group, targetPercent));
            }
        });
        outages.sort(Comparator.comparingLong(
                        (ReportView.Outage outage) -> outage.outage().startedAtMillis())
                .reversed());
        List<ReportView.Phase> phaseStats = new ArrayList<>();
        for (Map.Entry<String, List<Double>> phase : phases.entrySet()) {
            List<Double> sorted = new ArrayList<>(phase.getValue());
            Collections.sort(sorted);
            int count = sorted.size();
            double median = (sorted.get((count - 1) / 2) + sorted.get(count / 2)) / 2;
            phaseStats.add(new ReportView.Phase(phase.getKey(), count, median, sorted.get(count - 1)));
        }
        return new ReportView(
                masterInfo.cluster(),
                masterInfo.name(),
                fromMillis,
                toMillis,
                false,
                targetPercent,
                groups,
                sites.entrySet().stream()
                        .map(entry -> entry.getValue().toLine(entry.getKey(), targetPercent))
                        .toList(),
                outages.subList(0, Math.min(MAX_OUTAGES, outages.size())),
                phaseStats,
                List.of(),
                List.of());
    }
}
