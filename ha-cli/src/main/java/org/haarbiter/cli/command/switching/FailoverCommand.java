package org.haarbiter.cli.command.switching;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(
        name = "failover",
        description = "Replaces the primary now, as if it had failed. Use it for a failure that the arbiter cannot"
                + " detect. The primary is fenced immediately, and a replica is promoted with the same safety"
                + " checks as in an automatic failover. Prompts for confirmation.")
public final class FailoverCommand extends SwitchToCommand {
    @Option(
            names = "--accept-data-loss",
            description = "Proceed even if it cannot be proved that no acknowledged write is lost.")
    private boolean acceptDataLoss;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Override
    protected int run(AdminClient client) throws CliException {
        checkReason();
        rejectWithPlan(acceptDataLoss, "--accept-data-loss");
        confirmation.require(
                hactl(),
                acceptDataLoss
                        ? "--accept-data-loss: acknowledged writes may be permanently lost."
                        : "The primary of " + group()
                                + " will be fenced immediately (if it is healthy, hactl"
                                + " switchover " + group() + " --reason ... is less disruptive).",
                group());
        return runSwitch(
                client,
                new AdminCommand.Failover(group(), candidate(), acceptDataLoss, expectedEpoch(), user(), reason()));
    }
}
