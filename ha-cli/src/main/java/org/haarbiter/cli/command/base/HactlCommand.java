package org.haarbiter.cli.command.base;

import java.io.PrintWriter;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.CommandResult;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The base class of all commands, including those that need no masters. */
public abstract class HactlCommand {
    protected static final String ENROLLMENTS_PATH = "/v1/enrollments";

    @Spec
    private @Nullable CommandSpec spec;

    protected final CommandSpec spec() {
        CommandSpec commandSpec = spec;
        if (commandSpec == null) {
            throw new IllegalStateException("picocli has not initialized the command");
        }
        return commandSpec;
    }

    protected final CliSession hactl() {
        return (CliSession) spec().root().userObject();
    }

    protected final PrintWriter out() {
        return hactl().context().out();
    }

    /** Whether the command supports {@code -o html}. */
    public boolean supportsHtml() {
        return false;
    }

    /** Runs the command, and returns the exit code. */
    public abstract int run() throws CliException;

    /** The masters' response to a command, accepted or rejected; {@code body} is the raw API response. */
    public record CommandResponse(CommandResult result, String body) {}

    /** Sends a command. */
    protected static CommandResponse submit(AdminClient client, AdminCommand command) throws CliException {
        AdminClient.Response response = client.post("/v1/commands", AdminCommandBinder.write(command));
        return new CommandResponse(client.read(response.body(), CommandResult.class), response.body());
    }

    /** Sends a command and prints the result; throws if it is rejected. */
    protected final CommandResult submitAndPrint(AdminClient client, AdminCommand command) throws CliException {
        return submitAndPrint(client, command, "");
    }

    /**
     * Like {@link #submitAndPrint(AdminClient, AdminCommand)}, after a prompt.
     *
     * @param shownWarning a warning that the prompt has shown, and that the result need not repeat; empty for none
     */
    protected final CommandResult submitAndPrint(AdminClient client, AdminCommand command, String shownWarning)
            throws CliException {
        CommandResponse response = submit(client, command);
        CommandResult result = response.result();
        if (!result.accepted()) {
            throw new CliException(ExitCode.REJECTED, "rejected: " + result.message(), response.body());
        }
        if (hactl().isMachineOutput()) {
            hactl().print(response.body());
        } else {
            out().println(result.message().replace(shownWarning, "").stripTrailing());
        }
        out().flush();
        return result;
    }

    /** Returns the value of {@code --reason} without surrounding spaces; throws if it is null or blank. */
    protected static String requireReason(@Nullable String reason) throws CliException {
        if (reason == null || reason.isBlank()) {
            throw new CliException(
                    ExitCode.USAGE,
                    "--reason: " + (reason == null ? "missing" : "empty") + " (must give a reason for the audit log)");
        }
        return reason.strip();
    }

    /** Throws unless the value of {@code --wait-timeout} is 1 to {@code maxSeconds}. */
    protected static void checkWaitTimeout(int seconds, int maxSeconds) throws CliException {
        if (seconds < 1 || seconds > maxSeconds) {
            throw new CliException(
                    ExitCode.USAGE, "--wait-timeout: " + seconds + " (must be 1 to " + maxSeconds + " seconds)");
        }
    }
}
