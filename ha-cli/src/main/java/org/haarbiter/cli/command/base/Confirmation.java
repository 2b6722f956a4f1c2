package org.haarbiter.cli.command.base;

import java.io.IOException;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.text.ErrorText;
import picocli.CommandLine.Option;

/** The option {@code --yes} of a dangerous command, and the prompt that it replaces. */
public final class Confirmation {
    @Option(
            names = {"-y", "--yes"},
            description = "Do not prompt for confirmation.")
    private boolean yes;

    /** Whether the command was confirmed on the command line. */
    public boolean isGiven() {
        return yes;
    }

    /** Returns if {@code --yes} was given, or if the operator types {@code expected} at a terminal. */
    public void require(CliSession hactl, String question, String expected) throws CliException {
        if (yes) {
            return;
        }
        CliEnvironment context = hactl.context();
        if (!context.terminal()) {
            throw new CliException(
                    ExitCode.USAGE, question + " Cannot prompt without a terminal: add --yes to confirm.");
        }
        context.err().print(question + " Type " + expected + " to continue: ");
        context.err().flush();
        String line;
        try {
            line = context.in().readLine();
        } catch (IOException e) {
            throw new CliException(ExitCode.USAGE, "cannot read the confirmation: " + ErrorText.of(e));
        }
        if (line == null || !line.strip().equals(expected)) {
            throw new CliException(ExitCode.USAGE, "not confirmed; nothing was done");
        }
    }
}
