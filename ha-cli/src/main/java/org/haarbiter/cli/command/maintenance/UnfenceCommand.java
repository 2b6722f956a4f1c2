package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "unfence",
        description = "Returns a fenced member to service. It replicates from the primary as soon as it is known to"
                + " have no errant transactions.")
public final class UnfenceCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member's name.")
    private String member = "";

    @Override
    protected int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Unfence(group, member, user(), reason()));
        return ExitCode.OK;
    }
}
