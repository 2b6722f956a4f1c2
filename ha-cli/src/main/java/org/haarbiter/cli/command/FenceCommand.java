package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "fence",
        description = {
            "Takes a replica out of service until hactl unfence, even across restarts. It rejects writes, stops replicating, and is neither a candidate nor in the read"
                    + " names. A primary cannot be fenced: switch over first."
        })
final class FenceCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member's name.")
    private String member = "";

    @Override
    int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Fence(group, member, 0, user(), reason()));
        return ExitCode.OK;
    }
}
