package org.haarbiter.cli.command.changes;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "freeze",
        description = "Starts a change freeze. It rejects planned changes, switchovers and drills in all groups."
                + " Failovers, undos and recovery commands still work. Run it again to change the reason and the end"
                + " time.")
public final class FreezeCommand extends MutatingCommand {
    @Option(
            names = "--for",
            paramLabel = "DURATION",
            description = "End automatically after this duration: 90s, 15m, 12h, 7d (default: unlimited).")
    private @Nullable String duration;

    @Override
    protected int run(AdminClient client) throws CliException {
        long durationMillis = duration == null ? 0 : DurationParser.parsePositiveMillis("--for", duration);
        send(client, new AdminCommand.Freeze(durationMillis, user(), reason()));
        return ExitCode.OK;
    }
}
