package org.haarbiter.master.admin;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.admin.ReportView;
import org.haarbiter.master.core.state.AuditEvent;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.SwitchStep;
import org.haarbiter.master.core.state.WriteOutage;
import org.jspecify.annotations.Nullable;

/** Reckons from the switch log how long groups took no writes. Pure; for one report. */
final class Availability {
    private static final String MICROS = "_micros";
    private static final int MOST_OUTAGES = 1_000;

    /** A group's time with its primary at a site. */
    private static final class Cell {
        long observed;
        long down;
        int failures;
        int planned;
        long longest;
        boolean lowerBound;

        void add(Cell other) {
            observed += other.observed;
            down += other.down;
            failures += other.failures;
            planned += other.planned;
            longest = Math.max(longest, other.longest);
            lowerBound |= other.lowerBound;
        }

        ReportView.Line line(String name) {
            double available = observed <= 0 ? 1 : 1 - Math.min(1, (double) down / observed);
            return new ReportView.Line(name, available, observed, down, failures, planned, longest, lowerBound);
        }
    }

    private final @Nullable String site;
    private final long from;
    private final long to;
    private final TreeMap<String, TreeMap<String, Cell>> cells = new TreeMap<>();
    private final List<ReportView.Outage> outages = new ArrayList<>();
    private final TreeMap<String, List<Double>> phases = new TreeMap<>();

    private Availability(@Nullable String site, long from, long to) {
        this.site = site;
        this.from = from;
        this.to = to;
    }

    /** The event without its evidence, which is most of an entry; null if the report doesn't need the event at all. */
    static @Nullable AuditEvent needed(AuditEvent event) {
        if (SwitchStep.of(event) == null) {
            return null;
        }
        TreeMap<String, String> details = new TreeMap<>(event.details());
        details.keySet().removeIf(name -> name.startsWith("saw_") || name.equals("evidence"));
        return new AuditEvent(
                event.index(),
                event.wallMillis(),
                event.group(),
                event.epoch(),
                event.kind(),
                event.by(),
                event.text(),
                details);
    }

    /**
     * Computes the report.
     *
     * @param events the events, oldest first; none that is {@link #needed} is missing since {@code from}
     * @param group the only group to report on; null for all
     * @param site counts only the time while the primary was in this site; null for all sites
     * @param from the period's start, wall clock in ms
     * @param to the period's end, wall clock in ms
     */
    static ReportView of(
            List<AuditEvent> events,
            ClusterState state,
            MasterFacts facts,
            @Nullable String group,
            @Nullable String site,
            long from,
            long to) {
        Availability report = new Availability(site, Math.min(from, to), to);
        for (Group one : state.groups().values()) {
            if (group == null || group.equals(one.name())) {
                report.group(
                        one,
                        events.stream()
                                .filter(e -> e.group().equals(one.name()) && SwitchStep.of(e) != null)
                                .toList());
            }
        }
        return report.view(facts);
    }

    private void group(Group group, List<AuditEvent> events) {
        long since = from;
        String primary = firstPrimary(group, events);
        AuditEvent started = null;
        String chosen = "";
        WriteOutage ongoing = null;
        TreeMap<Long, TreeMap<String, Double>> measured = new TreeMap<>();
        for (AuditEvent event : events) {
            // Of a later entry of the same switch the same again.
            event.details().forEach((name, value) -> {
                if (name.endsWith(MICROS)) {
                    measured.computeIfAbsent(event.epoch(), k -> new TreeMap<>())
                            .put(name.substring(0, name.length() - MICROS.length()), Long.parseLong(value) / 1_000.0);
                }
            });
            long at = event.wallMillis();
            switch (Objects.requireNonNull(SwitchStep.of(event))) {
                case GROUP_ADOPTED -> {
                    since = at;
                    primary = event.details().getOrDefault("primary", primary);
                }
                case SWITCH_STARTED -> {
                    // A failover that supersedes a switchover is the cause to report.
                    if (ongoing == null || ongoing.planned()) {
                        started = event;
                    }
                    ongoing = WriteOutage.of(event);
                    chosen = "";
                }
                case CANDIDATE_CHOSEN -> chosen = event.details().getOrDefault("candidate", "");
                case SWITCH_COMPLETED -> {
                    WriteOutage ended = ongoing != null ? ongoing : WriteOutage.of(event);
                    if (ended != null) {
                        // If the switch began before the period, the first known primary is the new one.
                        String next = started == null ? primary : chosen;
                        outage(group, started, event.epoch(), ended, primary, next, at, true);
                    }
                    if (!chosen.isEmpty() && !chosen.equals(primary)) {
                        cell(group, primary).observed += Math.max(0, at - Math.max(since, from));
                        since = at;
                        primary = chosen;
                    }
                    started = null;
                    ongoing = null;
                    chosen = "";
                }
                case SWITCH_ABANDONED -> chosen = "";
                case NAMES_PUBLISHED -> {
                    // Only measured.
                }
            }
        }
        // An adoption has some of a switch's phases, and nobody waits for them.
        events.stream()
                .filter(event -> SwitchStep.of(event) == SwitchStep.GROUP_ADOPTED)
                .forEach(event -> measured.remove(event.epoch()));
        measured.values()
                .forEach(one -> one.forEach((name, millis) ->
                        phases.computeIfAbsent(name, k -> new ArrayList<>()).add(millis)));
        WriteOutage unfinished = ongoing != null ? ongoing : group.switches().outage();
        if (unfinished != null) {
            outage(group, started, group.epoch(), unfinished, primary, "", to, false);
        }
        cell(group, primary).observed += Math.max(0, to - Math.max(since, from));
    }

    private static String firstPrimary(Group group, List<AuditEvent> events) {
        for (AuditEvent event : events) {
            String before = event.details().getOrDefault("from", "");
            if (!before.isEmpty()) {
                return before;
            }
        }
        return group.primary();
    }

    /**
     * Counts an outage.
     *
     * @param started null if the switch began before the period, whose events are the only ones read
     * @param lastEpoch the epoch to report in that case
     */
    private void outage(
            Group group,
            @Nullable AuditEvent started,
            long lastEpoch,
            WriteOutage outage,
            String primary,
            String next,
            long end,
            boolean over) {
        if (end < from) {
            return;
        }
        long millis = Math.min(outage.totalMillis(end), end - from);
        Cell cell = cell(group, primary);
        cell.down += millis;
        cell.longest = Math.max(cell.longest, millis);
        cell.lowerBound |= outage.isLowerBound(end);
        if (outage.planned()) {
            cell.planned++;
        } else {
            cell.failures++;
        }
        if (site == null || site.equals(siteOf(group, primary))) {
            outages.add(new ReportView.Outage(
                    group.name(),
                    started == null ? lastEpoch : started.epoch(),
                    siteOf(group, primary),
                    outage.planned(),
                    started == null ? "" : primary,
                    next,
                    SwitchLog.outageView(outage, end, null),
                    over,
                    started == null ? "" : started.by(),
                    started == null ? "the switch began before this period" : started.text()));
        }
    }

    private Cell cell(Group group, String primary) {
        return cells.computeIfAbsent(group.name(), k -> new TreeMap<>())
                .computeIfAbsent(siteOf(group, primary), k -> new Cell());
    }

    private static String siteOf(Group group, String member) {
        Member known = group.members().get(member);
        return known == null ? "" : known.site();
    }

    private ReportView view(MasterFacts facts) {
        List<ReportView.Line> groups = new ArrayList<>();
        TreeMap<String, Cell> sites = new TreeMap<>();
        cells.forEach((group, bySite) -> {
            Cell whole = new Cell();
            bySite.forEach((name, cell) -> {
                if (site == null || site.equals(name)) {
                    whole.add(cell);
                    sites.computeIfAbsent(name, k -> new Cell()).add(cell);
                }
            });
            if (whole.observed > 0) {
                groups.add(whole.line(group));
            }
        });
        outages.sort(
                Comparator.comparingLong((ReportView.Outage one) -> one.outage().startedAtMillis())
                        .reversed());
        List<ReportView.Phase> measured = new ArrayList<>();
        for (Map.Entry<String, List<Double>> phase : phases.entrySet()) {
            List<Double> sorted = new ArrayList<>(phase.getValue());
            Collections.sort(sorted);
            int count = sorted.size();
            double median = (sorted.get((count - 1) / 2) + sorted.get(count / 2)) / 2;
            measured.add(new ReportView.Phase(phase.getKey(), count, median, sorted.get(count - 1)));
        }
        return new ReportView(
                facts.cluster(),
                facts.name(),
                from,
                to,
                groups,
                sites.entrySet().stream()
                        .map(entry -> entry.getValue().line(entry.getKey()))
                        .toList(),
                outages.subList(0, Math.min(MOST_OUTAGES, outages.size())),
                measured);
    }
}
