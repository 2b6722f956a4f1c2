package org.haarbiter.cli.command.switching;

import java.util.function.BiPredicate;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Parameters;

/** A command that starts a switch of the group given as its first parameter. */
abstract class GroupSwitchCommand extends AwaitSwitchCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    final String group() {
        return group;
    }

    /** Calls {@link AwaitSwitchCommand#runSwitch} for this command's group. */
    final int runSwitch(
            AdminClient client, String member, AdminCommand command, BiPredicate<String, String> isExpectedPrimary)
            throws CliException {
        return runSwitch(client, group, member, command, isExpectedPrimary);
    }
}
