package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "ack",
        description = "Acknowledges a failover, which ends the cooldown. The cooldown delays the next automatic"
                + " failover of the group, to prevent flapping.")
final class AckCommand extends MutatingCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Ack(group, user(), reason()));
        return ExitCode.OK;
    }
}
