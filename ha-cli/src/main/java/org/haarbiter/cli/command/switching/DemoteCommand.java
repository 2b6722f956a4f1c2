package org.haarbiter.cli.command.switching;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "demote",
        description =
                "Switches over from the given primary to the best replica. Rejected if MEMBER is not the" + " primary.")
public final class DemoteCommand extends GroupSwitchCommand {
    @Parameters(index = "1", paramLabel = "MEMBER", description = "The current primary.")
    private String member = "";

    @Override
    protected int run(AdminClient client) throws CliException {
        return runSwitch(
                client,
                member,
                new AdminCommand.Demote(group(), member, user(), reason()),
                (before, primary) -> !primary.equals(member));
    }
}
