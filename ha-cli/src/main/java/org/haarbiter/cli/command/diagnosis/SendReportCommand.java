package org.haarbiter.cli.command.diagnosis;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "send-report",
        description =
                "Sends a report by mail and webhook now. The leader uses the settings of its scheduled reports, and"
                        + " does not retry. The schedules are not affected. Exits with 0 if every destination accepted it.")
public final class SendReportCommand extends MutatingCommand {
    @Option(
            names = "--since",
            paramLabel = "DURATION",
            defaultValue = "1d",
            description = "How far back the report starts: 90s, 15m, 12h, 7d (default: ${DEFAULT-VALUE}).")
    private String since = "1d";

    @Override
    protected int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.SendReport(DurationParser.parseMillis("--since", since), user(), reason()));
        return ExitCode.OK;
    }
}
