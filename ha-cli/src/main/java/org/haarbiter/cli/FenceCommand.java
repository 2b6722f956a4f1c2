package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "fence",
        description = {
            "Takes a replica out of service: it refuses writes, receives nothing, and is neither a candidate nor in the read names, also"
                    + " after a restart, until hactl unfence. A primary is refused: let another member take over first."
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
