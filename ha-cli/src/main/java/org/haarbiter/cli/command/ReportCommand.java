package org.haarbiter.cli.command;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.output.OutageFormat;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.ReportView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "report",
        description = "Reports write availability and outages. Lists the availability of each group and site, every"
                + " outage, and the duration of each switch phase. With -o html, writes a self-contained page.")
final class ReportCommand extends ArbiterCommand {

    /** One section of the report: a heading and a table, rendered as HTML or text. */
    private record ReportSection(String heading, List<String> columns, List<List<String>> rows) {}

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "Only this group.")
    private @Nullable String group;

    @Option(
            names = "--since",
            paramLabel = "DURATION",
            defaultValue = "30d",
            description = "How far back the report starts: 90s, 15m, 12h, 7d (default: ${DEFAULT-VALUE}).")
    private String since = "30d";

    @Option(
            names = "--site",
            paramLabel = "SITE",
            description = "Only the time in which groups had their primary at this site.")
    private @Nullable String site;

    @Override
    boolean supportsHtml() {
        return true;
    }

    @Override
    int run(AdminClient client) throws CliException {
        long from = Math.max(0, System.currentTimeMillis() - DurationParser.parseMillis("--since", since));
        return show(
                client,
                "/v1/report?since=" + from + (group == null ? "" : "&group=" + urlEncode(group))
                        + (site == null ? "" : "&site=" + urlEncode(site)),
                ReportView.class,
                report -> print(report, from));
    }

    private void print(ReportView report, long requestedFromMillis) {
        String intro = "Writes from " + TablePrinter.dateTime(report.fromMillis()) + " to "
                + TablePrinter.dateTime(report.toMillis()) + ", based on the audit log of " + report.respondingMaster();
        // Allow a minute of slack: the master's clock may differ, and the first log entry is never exactly at the
        // requested time.
        String note = report.fromMillis() > requestedFromMillis + 60_000
                ? "That audit log only reaches back to " + TablePrinter.dateTime(report.fromMillis()) + "."
                : "";
        List<ReportSection> sections = sections(report);
        if (hactl().isHtml()) {
            out().print(renderHtml("Availability of " + report.cluster(), intro, note, sections));
            return;
        }
        out().println(intro);
        if (!note.isEmpty()) {
            out().println(note);
        }
        for (ReportSection section : sections) {
            out().println();
            if (section.rows().isEmpty()) {
                out().println(section.heading() + ": none");
            } else {
                out().println(hactl().printer().bold(section.heading()));
                out().print(hactl().printer().table(section.columns(), section.rows()));
            }
        }
    }

    private static List<ReportSection> sections(ReportView report) {
        List<List<String>> outages = new ArrayList<>();
        for (ReportView.Outage outage : report.outages()) {
            List<String> times = OutageFormat.cells(outage.outage());
            outages.add(List.of(
                    TablePrinter.dateTime(outage.outage().startedAtMillis()),
                    outage.group(),
                    times.get(0) + (outage.ended() ? "" : ", ongoing"),
                    times.get(1),
                    times.get(2),
                    Long.toString(outage.epoch()),
                    TablePrinter.orDash(outage.site()),
                    outage.planned() ? "planned" : "failure",
                    TablePrinter.orDash(outage.from()),
                    TablePrinter.orDash(outage.to()),
                    TablePrinter.orDash(outage.actor()),
                    outage.cause()));
        }
        List<List<String>> phases = new ArrayList<>();
        for (ReportView.Phase phase : report.phases()) {
            phases.add(List.of(
                    phase.name(),
                    Integer.toString(phase.count()),
                    millis(phase.medianMillis()),
                    millis(phase.maxMillis())));
        }
        return List.of(
                availabilitySection("Groups", "GROUP", report.groups()),
                availabilitySection("Sites", "SITE", report.sites()),
                new ReportSection(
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
                        outages),
                new ReportSection("Time by phase", List.of("PHASE", "SWITCHES", "MEDIAN", "LONGEST"), phases));
    }

    private static ReportSection availabilitySection(String heading, String firstColumn, List<ReportView.Row> lines) {
        List<List<String>> rows = new ArrayList<>();
        for (ReportView.Row line : lines) {
            rows.add(List.of(
                    TablePrinter.orDash(line.name()),
                    OutageFormat.duration(line.downMillis(), line.lowerBound()),
                    percent(line.availability()),
                    nines(line.availability()),
                    TablePrinter.duration(line.maxMillis()),
                    Integer.toString(line.failures()),
                    Integer.toString(line.switchovers())));
        }
        return new ReportSection(
                heading,
                List.of(firstColumn, "DOWN", "AVAILABLE", "NINES", "LONGEST", "FAILURES", "SWITCHOVERS"),
                rows);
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

    private static String millis(double millis) {
        return String.format(Locale.ROOT, "%.1f ms", millis);
    }

    private static String renderHtml(String title, String intro, String note, List<ReportSection> sections) {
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
                """.formatted(escapeHtml(title)));
        page.append("<h1>").append(escapeHtml(title)).append("</h1>\n");
        page.append("<p>")
                .append(escapeHtml(intro))
                .append(". ")
                .append(escapeHtml(note))
                .append("</p>\n");
        for (ReportSection section : sections) {
            page.append("<h2>").append(escapeHtml(section.heading())).append("</h2>\n");
            if (section.rows().isEmpty()) {
                page.append("<p>None.</p>\n");
                continue;
            }
            page.append("<table>\n");
            appendRow(page, "th", section.columns());
            section.rows().forEach(row -> appendRow(page, "td", row));
            page.append("</table>\n");
        }
        return page.append("</body>\n</html>\n").toString();
    }

    private static void appendRow(StringBuilder page, String tag, List<String> cells) {
        page.append("<tr>");
        for (String text : cells) {
            page.append('<').append(tag).append('>').append(escapeHtml(text));
            page.append("</").append(tag).append('>');
        }
        page.append("</tr>\n");
    }

    private static String escapeHtml(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }
}
