package org.haarbiter.cli.command.switching;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "promote",
        description = "Makes a member the primary. Performs a switchover if the current primary is healthy, otherwise"
                + " a failover. In a group that the arbiter has not adopted yet, it designates the primary.")
public final class PromoteCommand extends GroupSwitchCommand {

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member to promote.")
    private String member = "";

    @Option(
            names = "--accept-data-loss",
            description =
                    "Proceed even if it cannot be proved that no acknowledged write is lost. Prompts for confirmation.")
    private boolean acceptDataLoss;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        if (acceptDataLoss) {
            confirmation.require(hactl(), "--accept-data-loss: acknowledged writes may be permanently lost.", group());
        }
        return runSwitch(
                client,
                member,
                new AdminCommand.Promote(group(), member, acceptDataLoss, 0, user(), reason()),
                (before, primary) -> primary.equals(member));
    }
}
