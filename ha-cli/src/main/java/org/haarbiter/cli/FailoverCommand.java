package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "failover",
        description = {
            "Replaces the primary now, as if it were lost, for a person who knows more than the rules: it is fenced at once, and a"
                    + " replica takes over by the proofs of an automatic failover. Asks first."
        })
final class FailoverCommand extends SwitchToCommand {
    @Option(
            names = "--accept-data-loss",
            description = "Go on where it can't be proved that no acknowledged write is lost.")
    private boolean acceptDataLoss;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask.")
    private boolean yes;

    @Override
    int run(AdminClient client) throws CliException {
        checkReason();
        String candidate = candidate();
        if (!yes) {
            confirm(
                    acceptDataLoss
                            ? "--accept-data-loss: writes that clients saw acknowledged may be lost for good."
                            : "The primary of " + group()
                                    + " is cut off from its clients at once (where it is well, hactl"
                                    + " switchover " + group() + " --reason ... does it more gently).",
                    group());
        }
        return runSwitch(
                client,
                candidate,
                new AdminCommand.Failover(group(), candidate, acceptDataLoss, 0, user(), reason()),
                (before, primary) -> candidate.isEmpty() ? !primary.equals(before) : primary.equals(candidate));
    }
}
