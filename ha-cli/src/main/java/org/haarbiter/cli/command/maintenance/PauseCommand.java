package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "pause",
        description = "Suspends automatic failover. Pauses all automatic actions for a group, a site or all groups;"
                + " manual commands still work. Run it again to change the reason and the end time.")
public final class PauseCommand extends MutatingCommand {
    @ArgGroup(multiplicity = "1")
    private @Nullable PauseScope scope;

    @Option(
            names = "--for",
            paramLabel = "DURATION",
            description = "End automatically after this duration: 90s, 15m, 12h, 7d (default: until resumed).")
    private @Nullable String duration;

    @Override
    protected int run(AdminClient client) throws CliException {
        long durationMillis = duration == null ? 0 : DurationParser.parsePositiveMillis("--for", duration);
        PauseScope.Target target = PauseScope.resolve(scope, client);
        send(client, new AdminCommand.Pause(target.group(), target.site(), durationMillis, user(), reason()));
        return ExitCode.OK;
    }
}
