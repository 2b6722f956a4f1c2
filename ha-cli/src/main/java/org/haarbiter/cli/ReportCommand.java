package org.haarbiter.cli;

import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.admin.ReportView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "report",
        description = {
            "How available groups and sites were for writes, in nines; every outage; how long each part of switches took.",
            "With -o html one page that needs nothing else."
        })
final class ReportCommand extends ArbiterCommand {
    private static final DateTimeFormatter MOMENT = DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss", Locale.ROOT);

    /** One part of the report, as a page or as text: a table under its heading. */
    private record Part(String heading, List<String> columns, List<List<String>> rows) {}

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "Only this group.")
    private @Nullable String group;

    @Option(
            names = "--since",
            paramLabel = "DURATION",
            defaultValue = "30d",
            description = "From so long ago: 90s, 15m, 12h, 7d (default: ${DEFAULT-VALUE}).")
    private String since = "30d";

    @Option(
            names = "--site",
            paramLabel = "NAME",
            description = "Only the time in which groups had their primary at this site.")
    private @Nullable String site;

    @Override
    boolean writesHtml() {
        return true;
    }

    @Override
    int run(AdminClient client) throws CliException {
        long from = Math.max(0, System.currentTimeMillis() - Durations.millis("--since", since));
        return show(
                client,
                "/v1/report?since=" + from + (group == null ? "" : "&group=" + segment(group))
                        + (site == null ? "" : "&site=" + segment(site)),
                ReportView.class,
                report -> print(report, from));
    }

    private void print(ReportView report, long asked) {
        String head = "Writes from " + at(report.fromMillis()) + " to " + at(report.toMillis())
                + ", by the switch log of " + report.answeredBy();
        // The master's clock is another one, and the log's first entry is never at the very moment that is asked for.
        String note = report.fromMillis() > asked + 60_000
                ? "That switch log doesn't reach further back than " + at(report.fromMillis()) + "."
                : "";
        List<Part> parts = parts(report);
        if (hactl().html()) {
            out().print(page("Availability of " + report.cluster(), head, note, parts));
            return;
        }
        out().println(head);
        if (!note.isEmpty()) {
            out().println(note);
        }
        for (Part part : parts) {
            out().println();
            if (part.rows().isEmpty()) {
                out().println(part.heading() + ": none");
            } else {
                out().println(hactl().paint().bold(part.heading()));
                out().print(hactl().paint().table(part.columns(), part.rows()));
            }
        }
    }

    private static List<Part> parts(ReportView report) {
        List<List<String>> outages = new ArrayList<>();
        for (ReportView.Outage outage : report.outages()) {
            List<String> times = OutageFormat.cells(outage.outage());
            outages.add(List.of(
                    at(outage.outage().startedAtMillis()),
                    outage.group(),
                    times.get(0) + (outage.over() ? "" : ", ongoing"),
                    times.get(1),
                    times.get(2),
                    Long.toString(outage.epoch()),
                    Paint.orDash(outage.site()),
                    outage.planned() ? "planned" : "failure",
                    Paint.orDash(outage.from()),
                    Paint.orDash(outage.to()),
                    Paint.orDash(outage.by()),
                    outage.cause()));
        }
        List<List<String>> phases = new ArrayList<>();
        for (ReportView.Phase phase : report.phases()) {
            phases.add(List.of(
                    phase.name(),
                    Integer.toString(phase.count()),
                    millis(phase.medianMillis()),
                    millis(phase.longestMillis())));
        }
        return List.of(
                lines("Groups", "GROUP", report.groups()),
                lines("Sites", "SITE", report.sites()),
                new Part(
                        "Outages",
                        List.of(
                                "TIME",
                                "GROUP",
                                "OUTAGE",
                                "DETECTION",
                                "FAILOVER",
                                "EPOCH",
                                "SITE",
                                "KIND",
                                "FROM",
                                "TO",
                                "BY",
                                "WHY"),
                        outages),
                new Part("Time by phase", List.of("PHASE", "SWITCHES", "MEDIAN", "LONGEST"), phases));
    }

    private static Part lines(String heading, String first, List<ReportView.Line> lines) {
        List<List<String>> rows = new ArrayList<>();
        for (ReportView.Line line : lines) {
            rows.add(List.of(
                    Paint.orDash(line.name()),
                    OutageFormat.duration(line.downMillis(), line.lowerBound()),
                    percent(line.availability()),
                    nines(line.availability()),
                    Paint.duration(line.longestMillis()),
                    Integer.toString(line.failures()),
                    Integer.toString(line.planned())));
        }
        return new Part(
                heading, List.of(first, "DOWN", "AVAILABLE", "NINES", "LONGEST", "FAILURES", "PLANNED SWITCHES"), rows);
    }

    /** Formats an availability in percent. It is never rounded up: 100 % means that there was no downtime. */
    static String percent(double availability) {
        return availability >= 1
                ? "100 %"
                : String.format(Locale.ROOT, "%.5f %%", Math.floor(availability * 10_000_000) / 100_000);
    }

    /** The number of nines of an availability; 0.9995 has three. */
    static String nines(double availability) {
        // 1 - 0.999 is a little more than 0.001.
        return availability >= 1 ? "all" : Integer.toString((int) Math.floor(-Math.log10(1 - availability) + 1e-9));
    }

    private static String millis(double millis) {
        return String.format(Locale.ROOT, "%.1f ms", millis);
    }

    private static String at(long wallMillis) {
        return Instant.ofEpochMilli(wallMillis).atZone(ZoneId.systemDefault()).format(MOMENT);
    }

    private static String page(String title, String head, String note, List<Part> parts) {
        StringBuilder page = new StringBuilder("""
                <!DOCTYPE html>
                <html lang="en">
                <head>
                <meta charset="utf-8">
                <meta name="viewport" content="width=device-width">
                <title>%s</title>
                <style>
                body { font: 15px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 90rem; padding: 0 1rem; color: #1d2733 }
                table { border-collapse: collapse; margin: .5rem 0 2rem }
                th, td { text-align: left; padding: .3rem .9rem .3rem 0; border-bottom: 1px solid #d8dee6; vertical-align: top }
                th { font-size: 12px; color: #5b6878 }
                td { font-variant-numeric: tabular-nums }
                </style>
                </head>
                <body>
                """.formatted(escaped(title)));
        page.append("<h1>").append(escaped(title)).append("</h1>\n");
        page.append("<p>")
                .append(escaped(head))
                .append(". ")
                .append(escaped(note))
                .append("</p>\n");
        for (Part part : parts) {
            page.append("<h2>").append(escaped(part.heading())).append("</h2>\n");
            if (part.rows().isEmpty()) {
                page.append("<p>None.</p>\n");
                continue;
            }
            page.append("<table>\n");
            row(page, "th", part.columns());
            part.rows().forEach(row -> row(page, "td", row));
            page.append("</table>\n");
        }
        return page.append("</body>\n</html>\n").toString();
    }

    private static void row(StringBuilder page, String cell, List<String> texts) {
        page.append("<tr>");
        for (String text : texts) {
            page.append('<').append(cell).append('>').append(escaped(text));
            page.append("</").append(cell).append('>');
        }
        page.append("</tr>\n");
    }

    private static String escaped(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }
}
