package org.haarbiter.cli.command.diagnosis;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.time.ZoneId;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.common.api.ReportView;
import org.haarbiter.common.report.ReportDocument;
import org.haarbiter.common.report.ReportHtml;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "report",
        description =
                "Reports write availability, outages and capacity. Lists the availability and error budget of each group"
                        + " and site, every outage and drill, the open problems, an experimental capacity forecast,"
                        + " and the duration of each switch"
                        + " phase. With -o html, writes a self-contained page with charts.")
public final class ReportCommand extends ArbiterCommand {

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
    public boolean supportsHtml() {
        return true;
    }

    @Override
    protected int run(AdminClient client) throws CliException {
        long from = Math.max(0, System.currentTimeMillis() - DurationParser.parseMillis("--since", since));
        return show(
                client,
                "/v1/report?since=" + from + (group == null ? "" : "&group=" + urlEncode(group))
                        + (site == null ? "" : "&site=" + urlEncode(site)),
                ReportView.class,
                report -> print(report, from));
    }

    private void print(ReportView report, long requestedFromMillis) {
        ReportDocument document = ReportDocument.of(report, requestedFromMillis, ZoneId.systemDefault());
        if (hactl().isHtml()) {
            out().print(ReportHtml.render(document));
            return;
        }
        document.summary().forEach(out()::println);
        for (ReportDocument.Section section : document.sections()) {
            out().println();
            if (section.rows().isEmpty()) {
                out().println(section.heading() + ": none");
            } else {
                out().println(hactl().printer().bold(section.heading()));
                out().print(hactl().printer().table(section.columns(), section.rows()));
            }
        }
    }
}
