package org.haarbiter.cli.command.base;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import picocli.CommandLine.Option;

/** A command that changes state. It requires a reason and is recorded in the audit log with the operator's name. */
public abstract class MutatingCommand extends ArbiterCommand {
    private static final int UNPACED_REQUESTS = 500;
    private static final long PACE_MILLIS = 5;

    @Option(
            names = "--reason",
            required = true,
            paramLabel = "TEXT",
            description = "The reason, recorded in the audit log.")
    private String reason = "";

    protected final void checkReason() throws CliException {
        requireReason(reason);
    }

    protected final String user() {
        return hactl().context().user();
    }

    protected final String reason() {
        return reason.strip();
    }

    /** Sends the command and prints the result; throws if it is rejected. */
    protected final CommandResult send(AdminClient client, AdminCommand command) throws CliException {
        checkReason();
        return submitAndPrint(client, command);
    }

    /** Keeps a long series of requests below the admin port's rate limit. Call it before each, with its number. */
    protected static void pace(int request, String interruptMessage) throws CliException {
        if (request > UNPACED_REQUESTS) {
            sleep(PACE_MILLIS, interruptMessage);
        }
    }

    /**
     * Sleeps between polls of the masters.
     *
     * @param interruptMessage shown on an interrupt; describes the work that continues in the background
     */
    public static void sleep(long millis, String interruptMessage) throws CliException {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.INCOMPLETE, "interrupted; " + interruptMessage);
        }
    }
}
