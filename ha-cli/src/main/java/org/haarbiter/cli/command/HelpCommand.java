package org.haarbiter.cli.command;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.command.base.CliSession;
import org.haarbiter.cli.command.base.HactlCommand;
import org.haarbiter.cli.command.base.UsageErrors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;

@Command(name = "help", description = "Lists the commands, or describes one.")
final class HelpCommand extends HactlCommand {

    @Parameters(
            paramLabel = "COMMAND",
            description = "The command, followed by its subcommand if it has any: hactl help group show.")
    private List<String> names = new ArrayList<>();

    @Override
    public int run() throws CliException {
        out().print(help(hactl(), names));
        return ExitCode.OK;
    }

    /** The help of the command with this path below {@code hactl}; the overview if the path is empty. */
    static String help(CliSession hactl, List<String> path) throws CliException {
        CommandSpec command = new Hactl(hactl.context()).commandLine().getCommandSpec();
        for (String name : path) {
            CommandLine subcommand = command.subcommands().get(name);
            if (subcommand == null) {
                throw UsageErrors.unknownCommand(command, name);
            }
            command = subcommand.getCommandSpec();
        }
        return new HelpFormatter(hactl.printer()).format(command);
    }
}
