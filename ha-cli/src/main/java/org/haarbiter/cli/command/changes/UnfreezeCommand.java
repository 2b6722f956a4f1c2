package org.haarbiter.cli.command.changes;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;

@Command(name = "unfreeze", description = "Ends the change freeze.")
public final class UnfreezeCommand extends MutatingCommand {
    @Override
    protected int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Unfreeze(user(), reason()));
        return ExitCode.OK;
    }
}
