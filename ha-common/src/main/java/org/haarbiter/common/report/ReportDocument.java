package org.haarbiter.common.report;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.report.ResourceUsage;

/**
 * A report as people read it: in a terminal, or through {@link ReportHtml}.
 *
 * @param summary a few complete sentences
 * @param charts only those that have bars
 */
public record ReportDocument(String title, List<String> summary, List<Chart> charts, List<Section> sections) {
    /** The number of bars in a chart, and of capacity rows unless more have a forecast. */
    private static final int MAX_BARS = 20;

    /** A heading and a table. */
    public record Section(String heading, List<String> columns, List<List<String>> rows) {}

    /** A horizontal bar chart. */
    public record Chart(String heading, List<Bar> bars) {}

    /**
     * One bar.
     *
     * @param ratio the length; 1 or more fills the bar
     * @param alarming true if it needs attention; the text must say so too
     */
    public record Bar(String label, double ratio, String text, boolean alarming) {}

    /**
     * Lays out a report.
     *
     * @param requestedFromMillis the requested start, which may be earlier than the report's
     * @param zone the time zone of all times
     */
    public static ReportDocument of(ReportView report, long requestedFromMillis, ZoneId zone) {
        DateTimeFormatter times =
                DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss", Locale.ROOT).withZone(zone);
        List<String> summary = new ArrayList<>();
        summary.add("Writes from " + format(times, report.fromMillis()) + " to " + format(times, report.toMillis())
                + " (" + zone + "), based on the audit log of " + report.respondingMaster() + ".");
        if (report.startsAfter(requestedFromMillis)) {
            summary.add("That audit log only reaches back to " + format(times, report.fromMillis()) + ".");
        }
        summary.add(verdict(report) + ".");
        long forecasts = report.capacity().stream()
                .filter(row -> row.exhaustedAtMillis() != null)
                .count();
        List<ReportView.Capacity> capacity =
                report.capacity().stream().limit(Math.max(MAX_BARS, forecasts)).toList();
        if (capacity.size() < report.capacity().size()) {
            summary.add("The capacity table omits " + (report.capacity().size() - capacity.size())
                    + " rows with less usage and no forecast; the JSON form has all.");
        }
        List<Chart> charts = new ArrayList<>(List.of(budgetChart(report), capacityChart(capacity, zone)));
        charts.removeIf(chart -> chart.bars().isEmpty());
        return new ReportDocument(
                "Availability of " + report.cluster(),
                summary,
                charts,
                List.of(
                        availabilitySection("Groups", "GROUP", report.groups()),
                        availabilitySection("Sites", "SITE", report.sites()),
                        outageSection(report, times),
                        drillSection(report, times),
                        problemSection(report),
                        capacitySection(capacity, zone),
                        phaseSection(report)));
    }

    /** A sentence without a full stop, such as {@code 11 of 12 groups met the target of 99.99 %}. */
    public static String verdict(ReportView report) {
        return report.groups().stream().filter(ReportView.Row::targetMet).count() + " of "
                + report.groups().size() + " groups met the target of " + report.targetPercent() + " %";
    }

    private static Chart budgetChart(ReportView report) {
        return new Chart(
                "Error budget used, worst groups first",
                report.groups().stream()
                        .sorted(Comparator.comparingDouble(ReportView.Row::availability))
                        .limit(MAX_BARS)
                        .map(row -> new Bar(
                                row.name(),
                                budgetUsed(row),
                                OutageFormat.duration(row.downMillis(), row.lowerBound()) + " of "
                                        + OutageFormat.duration(row.budgetMillis())
                                        + (row.targetMet() ? "" : ", target missed"),
                                !row.targetMet()))
                        .toList());
    }

    private static double budgetUsed(ReportView.Row row) {
        return (double) row.downMillis() / Math.max(1, row.budgetMillis());
    }

    private static Chart capacityChart(List<ReportView.Capacity> capacity, ZoneId zone) {
        return new Chart(
                "Capacity used, earliest exhaustion first",
                capacity.stream()
                        .limit(MAX_BARS)
                        .map(row -> new Bar(
                                row.group() + " " + row.resource(),
                                row.ratio(),
                                wholePercent(row.ratio())
                                        + (row.exhaustedAtMillis() == null
                                                ? ""
                                                : ", exhausted on " + forecast(row, zone)),
                                row.exhaustedAtMillis() != null))
                        .toList());
    }

    private static Section availabilitySection(String heading, String firstColumn, List<ReportView.Row> rows) {
        return new Section(
                heading,
                List.of(
                        firstColumn,
                        "DOWN",
                        "AVAILABLE",
                        "NINES",
                        "TARGET",
                        "BUDGET",
                        "USED",
                        "LONGEST",
                        "FAILURES",
                        "SWITCHOVERS"),
                rows.stream()
                        .map(row -> List.of(
                                orDash(row.name()),
                                OutageFormat.duration(row.downMillis(), row.lowerBound()),
                                percent(row.availability()),
                                nines(row.availability()),
                                row.targetMet() ? "met" : "missed",
                                OutageFormat.duration(row.budgetMillis()),
                                wholePercent(budgetUsed(row)),
                                OutageFormat.duration(row.maxMillis()),
                                Integer.toString(row.failures()),
                                Integer.toString(row.switchovers())))
                        .toList());
    }

    private static Section outageSection(ReportView report, DateTimeFormatter times) {
        List<List<String>> rows = new ArrayList<>();
        for (ReportView.Outage outage : report.outages()) {
            List<String> cells = OutageFormat.cells(outage.outage());
            rows.add(List.of(
                    format(times, outage.outage().startedAtMillis()),
                    outage.group(),
                    cells.get(0) + (outage.ended() ? "" : ", ongoing"),
                    cells.get(1),
                    cells.get(2),
                    outage.epoch() == 0 ? "-" : Long.toString(outage.epoch()),
                    orDash(outage.site()),
                    outage.drill() ? "drill" : outage.planned() ? "planned" : "failure",
                    orDash(outage.from()),
                    orDash(outage.to()),
                    orDash(outage.actor()),
                    outage.cause()));
        }
        return new Section(
                "Outages",
                List.of(
                        "TIME",
                        "GROUP",
                        "OUTAGE",
                        "DETECTION",
                        "DURATION",
                        "EPOCH",
                        "SITE",
                        "KIND",
                        "FROM",
                        "TO",
                        "ACTOR",
                        "REASON"),
                rows);
    }

    private static Section drillSection(ReportView report, DateTimeFormatter times) {
        return new Section(
                "Drills",
                List.of("TIME", "GROUP", "KIND", "RESULT", "OUTAGE"),
                report.outages().stream()
                        .filter(ReportView.Outage::drill)
                        .map(drill -> List.of(
                                format(times, drill.outage().startedAtMillis()),
                                drill.group(),
                                drill.planned() ? "switchover" : "kill",
                                !drill.ended() ? "in-progress" : drill.to().isEmpty() ? "aborted" : "completed",
                                OutageFormat.cells(drill.outage()).get(0)))
                        .toList());
    }

    private static Section problemSection(ReportView report) {
        List<List<String>> rows = new ArrayList<>();
        for (ReportView.OpenProblem open : report.problems()) {
            Problem problem = open.problem();
            rows.add(List.of(
                    problem.severity().name().toLowerCase(Locale.ROOT),
                    problem.code().name(),
                    orDash(open.group()),
                    orDash(problem.subject()),
                    problem.message()));
        }
        return new Section("Open problems", List.of("SEVERITY", "CODE", "GROUP", "SUBJECT", "MESSAGE"), rows);
    }

    private static Section capacitySection(List<ReportView.Capacity> capacity, ZoneId zone) {
        List<List<String>> rows = new ArrayList<>();
        for (ReportView.Capacity row : capacity) {
            Double growth = row.growthPerDay();
            rows.add(List.of(
                    row.group(),
                    row.resource(),
                    row.member(),
                    amount(row, row.used()),
                    amount(row, row.limit()),
                    wholePercent(row.ratio()),
                    row.historyDays() + " d",
                    growth == null ? "-" : String.format(Locale.ROOT, "%+.2f %%", growth * 100),
                    forecast(row, zone)));
        }
        return new Section(
                "Capacity",
                List.of("GROUP", "RESOURCE", "MEMBER", "USED", "LIMIT", "FULL", "HISTORY", "PER DAY", "EXHAUSTED"),
                rows);
    }

    private static String forecast(ReportView.Capacity row, ZoneId zone) {
        Long exhaustedAt = row.exhaustedAtMillis();
        if (exhaustedAt != null) {
            return Instant.ofEpochMilli(exhaustedAt).atZone(zone).toLocalDate().toString();
        }
        return row.growthPerDay() == null ? "too little history" : "not expected";
    }

    private static String amount(ReportView.Capacity row, long value) {
        if (row.resource().equals(ResourceUsage.Resource.CONNECTIONS.label())) {
            return Long.toString(value);
        }
        return value < 1 << 30
                ? String.format(Locale.ROOT, "%.1f MiB", (double) value / (1 << 20))
                : String.format(Locale.ROOT, "%.1f GiB", (double) value / (1 << 30));
    }

    private static Section phaseSection(ReportView report) {
        return new Section(
                "Time by phase",
                List.of("PHASE", "SWITCHES", "MEDIAN", "LONGEST"),
                report.phases().stream()
                        .map(phase -> List.of(
                                phase.name(),
                                Integer.toString(phase.count()),
                                String.format(Locale.ROOT, "%.1f ms", phase.medianMillis()),
                                String.format(Locale.ROOT, "%.1f ms", phase.maxMillis())))
                        .toList());
    }

    /** Formats an availability in percent. It is never rounded up: 100 % means that there was no downtime. */
    static String percent(double availability) {
        return availability >= 1
                ? "100 %"
                : String.format(Locale.ROOT, "%.5f %%", Math.floor(availability * 10_000_000) / 100_000);
    }

    /** The number of nines of an availability; 0.9995 has three. */
    static String nines(double availability) {
        // The epsilon compensates for rounding: in floating point, 1 - 0.999 is slightly more than 0.001.
        return availability >= 1 ? "all" : Integer.toString((int) Math.floor(-Math.log10(1 - availability) + 1e-9));
    }

    private static String wholePercent(double ratio) {
        return Math.round(ratio * 100) + " %";
    }

    private static String format(DateTimeFormatter times, long millis) {
        return times.format(Instant.ofEpochMilli(millis));
    }

    private static String orDash(String text) {
        return text.isEmpty() ? "-" : text;
    }
}
