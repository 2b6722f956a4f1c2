package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "pause",
        description = "Suspends automatic failover. Pauses all automatic actions for a group, a site or all groups;"
                + " manual commands still work. Run it again to change the reason and the end time.")
final class PauseCommand extends MutatingCommand {
    @ArgGroup(multiplicity = "1")
    private @Nullable PauseScope scope;

    @Option(
            names = "--for",
            paramLabel = "DURATION",
            description = "End automatically after this duration: 90s, 15m, 12h, 7d (default: until resumed).")
    private @Nullable String duration;

    @Override
    int run(AdminClient client) throws CliException {
        String durationText = duration;
        long durationMillis = durationText == null ? 0 : DurationParser.parseMillis("--for", durationText);
        if (durationText != null && durationMillis == 0) {
            throw new CliException(ExitCode.USAGE, "--for: '" + durationText + "' (must be greater than 0)");
        }
        PauseScope.Target target = PauseScope.resolve(scope, client);
        send(client, new AdminCommand.Pause(target.group(), target.site(), durationMillis, user(), reason()));
        return ExitCode.OK;
    }
}
