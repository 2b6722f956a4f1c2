package org.haarbiter.cli.command.switching;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "failback",
        description = "Moves the primaries back to an evacuated site. Ends the evacuation, and switches each"
                + " evacuated group over to its previous primary. Prompts for confirmation.")
public final class FailbackCommand extends RelocationCommand {
    @Option(names = "--stay", description = "Only end the evacuation; every group stays where it is.")
    private boolean stay;

    @Override
    protected int run(AdminClient client) throws CliException {
        if (stay) {
            send(client, AdminCommand.EndEvacuation::new);
            return ExitCode.OK;
        }
        return super.run(client);
    }

    @Override
    CommandFactory commandFactory() {
        return AdminCommand.Failback::new;
    }

    @Override
    String targetState() {
        return "here";
    }

    @Override
    String confirmationPrompt(long movable) {
        return movable + " group(s) will return to site " + site() + ".";
    }
}
