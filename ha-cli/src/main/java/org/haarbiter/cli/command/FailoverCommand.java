package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "failover",
        description = {
            "Forces a failover now, as if the primary had failed. Use it when you know more than the rules do: the primary is fenced immediately, and a"
                    + " replica is promoted with the same safety checks as in an automatic failover. Prompts for confirmation."
        })
final class FailoverCommand extends SwitchToCommand {
    @Option(
            names = "--accept-data-loss",
            description = "Proceed even if it cannot be proved that no acknowledged write is lost.")
    private boolean acceptDataLoss;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not prompt for confirmation.")
    private boolean yes;

    @Override
    int run(AdminClient client) throws CliException {
        checkReason();
        String candidate = candidate();
        if (!yes) {
            confirm(
                    acceptDataLoss
                            ? "--accept-data-loss: acknowledged writes may be permanently lost."
                            : "The primary of " + group()
                                    + " will be fenced immediately (if it is healthy, hactl"
                                    + " switchover " + group() + " --reason ... is less disruptive).",
                    group());
        }
        return runSwitch(
                client,
                candidate,
                new AdminCommand.Failover(group(), candidate, acceptDataLoss, 0, user(), reason()),
                (before, primary) -> candidate.isEmpty() ? !primary.equals(before) : primary.equals(candidate));
    }
}
