package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "ack",
        description = {
            "Acknowledges that a group has failed over by itself. It needn't wait any more before it does so again."
        })
final class AckCommand extends MutatingCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Ack(group, user(), reason()));
        return ExitCode.OK;
    }
}
