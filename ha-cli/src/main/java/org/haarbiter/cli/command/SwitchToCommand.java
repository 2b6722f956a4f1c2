package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** A switch whose candidate can be given either as a parameter or as an option, for consistency with other commands. */
abstract class SwitchToCommand extends GroupSwitchCommand {
    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "MEMBER",
            description = "The member to promote (default: the best electable replica).")
    private String member = "";

    @Option(names = "--to", paramLabel = "MEMBER", description = "The same as the MEMBER parameter.")
    private String to = "";

    /** The member to promote; empty for the best candidate. */
    final String candidate() throws CliException {
        if (!member.isEmpty() && !to.isEmpty() && !member.equals(to)) {
            throw new CliException(
                    ExitCode.USAGE, "--to: " + to + " (must be given once, and MEMBER is " + member + ")");
        }
        return member.isEmpty() ? to : member;
    }
}
