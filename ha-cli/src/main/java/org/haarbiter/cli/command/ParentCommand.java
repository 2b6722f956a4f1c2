package org.haarbiter.cli.command;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** A command that only groups subcommands. Without a subcommand, it reports a usage error. */
abstract class ParentCommand implements Runnable {
    private final String usageHint;

    @Spec
    private @Nullable CommandSpec spec;

    /**
     * Creates the command.
     *
     * @param usageHint the error message for a missing subcommand, listing the choices
     */
    ParentCommand(String usageHint) {
        this.usageHint = usageHint;
    }

    @Override
    public void run() {
        CommandSpec commandSpec = spec;
        if (commandSpec != null) {
            throw new ParameterException(commandSpec.commandLine(), usageHint);
        }
    }
}
