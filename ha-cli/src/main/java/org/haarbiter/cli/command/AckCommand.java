package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "ack",
        description = {"Acknowledges an automatic failover of a group, which clears its failover cooldown."})
final class AckCommand extends MutatingCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Ack(group, user(), reason()));
        return ExitCode.OK;
    }
}
