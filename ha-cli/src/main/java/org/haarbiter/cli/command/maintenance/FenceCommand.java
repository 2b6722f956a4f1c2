package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "fence",
        description = "Takes a replica out of service. It rejects writes, stops replicating, is not promoted, and is"
                + " removed from the DNS names for readers. This lasts until hactl unfence, even across restarts."
                + " To fence a primary, switch over first.")
public final class FenceCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member's name.")
    private String member = "";

    @Override
    protected int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Fence(group, member, 0, user(), reason()));
        return ExitCode.OK;
    }
}
