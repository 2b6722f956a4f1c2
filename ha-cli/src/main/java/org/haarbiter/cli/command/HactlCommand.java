package org.haarbiter.cli.command;

import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.CommandResult;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** The base class of all commands, including those that need no masters. */
abstract class HactlCommand implements Callable<Integer> {

    @Spec
    private @Nullable CommandSpec spec;

    final Hactl hactl() {
        CommandSpec commandSpec = spec;
        if (commandSpec == null) {
            throw new IllegalStateException("picocli has not initialized the command");
        }
        return (Hactl) commandSpec.root().userObject();
    }

    /** The value of the parameter or option labelled GROUP; null if none was given. */
    final @Nullable String groupArgument() {
        for (ArgSpec argument : spec == null ? List.<ArgSpec>of() : spec.args()) {
            if (argument.paramLabel().equals("GROUP")
                    && !argument.originalStringValues().isEmpty()) {
                return argument.originalStringValues().get(0);
            }
        }
        return null;
    }

    final PrintWriter out() {
        return hactl().context().out();
    }

    static CliException htmlNotSupported() {
        return new CliException(
                ExitCode.USAGE, "--output: html (must be table, json or yaml: only hactl report writes HTML)");
    }

    /** Runs the command, and returns the exit code. */
    @Override
    public abstract Integer call() throws CliException;

    /** The masters' response to a command, accepted or rejected; {@code body} is the raw API response. */
    record CommandResponse(CommandResult result, String body) {}

    /** Sends a command. */
    static CommandResponse submit(AdminClient client, AdminCommand command) throws CliException {
        AdminClient.Response response = client.post("/v1/commands", AdminCommandBinder.write(command));
        return new CommandResponse(client.read(response.body(), CommandResult.class), response.body());
    }
}
