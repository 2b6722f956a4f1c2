package org.haarbiter.cli.command.base;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;

/** A command that only groups subcommands. Without a subcommand, it reports a usage error. */
public abstract class ParentCommand extends HactlCommand {

    @Override
    public final int run() throws CliException {
        throw new CliException(
                ExitCode.USAGE,
                "missing command after '" + spec().name() + "' (must be one of "
                        + String.join(", ", spec().subcommands().keySet()) + ")");
    }
}
