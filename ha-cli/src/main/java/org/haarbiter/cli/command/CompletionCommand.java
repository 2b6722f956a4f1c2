package org.haarbiter.cli.command;

import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.command.base.HactlCommand;
import picocli.AutoComplete;
import picocli.CommandLine.Command;

/** Prints a script for bash and zsh; sourcing it completes commands and options. */
@Command(
        name = "completion",
        description = "Prints a completion script for bash and zsh. Load it with: source <(hactl completion)")
final class CompletionCommand extends HactlCommand {
    @Override
    public int run() {
        out().print(AutoComplete.bash("hactl", new Hactl(hactl().context()).commandLine()));
        return ExitCode.OK;
    }
}
