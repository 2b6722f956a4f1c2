package org.haarbiter.cli.command.groups;

import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;

@Command(
        name = "release",
        description =
                "Stops protecting groups and restores the settings of their servers. Shows the plan and prompts for confirmation."
                        + " Switches back to the original primary, and restarts replicas one at a time where needed. Also undoes an unfinished adoption."
                        + " Repeat the command to resume it.")
public final class ReleaseCommand extends TransitionCommand {

    @Override
    AdminCommand command(String group, boolean noSwitchover, String actor, String reason) {
        return new AdminCommand.Release(group, noSwitchover, actor, reason);
    }
}
