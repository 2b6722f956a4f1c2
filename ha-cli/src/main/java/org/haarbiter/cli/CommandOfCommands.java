package org.haarbiter.cli;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** A command that only holds subcommands. Without a subcommand it asks for one. */
abstract class CommandOfCommands implements Runnable {
    private final String question;

    @Spec
    private @Nullable CommandSpec spec;

    /**
     * Creates the command.
     *
     * @param question the text that asks for a subcommand, and lists all choices
     */
    CommandOfCommands(String question) {
        this.question = question;
    }

    @Override
    public void run() {
        CommandSpec own = spec;
        if (own != null) {
            throw new ParameterException(own.commandLine(), question);
        }
    }
}
