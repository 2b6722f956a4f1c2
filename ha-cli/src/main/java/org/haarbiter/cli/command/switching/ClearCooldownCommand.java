package org.haarbiter.cli.command.switching;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "clear-cooldown",
        description =
                "Ends a group's failover cooldown. The cooldown delays the next automatic failover to prevent flapping.")
public final class ClearCooldownCommand extends MutatingCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Override
    protected int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.ClearCooldown(group, user(), reason()));
        return ExitCode.OK;
    }
}
