package org.haarbiter.cli;

import java.util.function.BiPredicate;
import org.haarbiter.admin.Act;
import picocli.CommandLine.Parameters;

/** A manual act that begins a switch of the group that is named first. */
abstract class SwitchCommand extends SwitchingCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    final String group() {
        return group;
    }

    /** Calls {@link SwitchingCommand#perform} for this command's group. */
    final int perform(AdminClient client, String member, Act act, BiPredicate<String, String> wanted)
            throws CliException {
        return perform(client, group, member, act, wanted);
    }
}
