package org.haarbiter.cli.command.groups;

import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "adopt",
        description =
                "Prepares the servers of observed groups and starts protecting them. Shows the plan and prompts for confirmation."
                        + " Then applies online changes, restarts replicas one at a time where needed, and switches over if the primary needs a restart."
                        + " Repeat the command to resume it.")
public final class AdoptCommand extends TransitionCommand {

    @Option(
            names = "--ignore-unmanaged-replicas",
            description =
                    "Proceed although replicas or binlog consumers without an agent are connected to the primary.")
    private boolean ignoreUnmanagedReplicas;

    @Override
    String planParameters() {
        return "&ignoreUnmanagedReplicas=" + ignoreUnmanagedReplicas;
    }

    @Override
    AdminCommand command(String group, boolean noSwitchover, String actor, String reason) {
        return new AdminCommand.Adopt(group, noSwitchover, ignoreUnmanagedReplicas, actor, reason);
    }
}
