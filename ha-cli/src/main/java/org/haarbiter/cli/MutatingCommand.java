package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import picocli.CommandLine.Option;

/** A manual act. It needs a reason, and is written to the switch log with the operator's name. */
abstract class MutatingCommand extends ArbiterCommand {

    @Option(
            names = "--reason",
            required = true,
            paramLabel = "TEXT",
            description = "Why; it is written into the switch log.")
    private String reason = "";

    final void checkReason() throws CliException {
        if (reason.isBlank()) {
            throw new CliException(ExitCode.USAGE, "--reason: empty (must say why, for the switch log)");
        }
    }

    final String user() {
        return hactl().context().user();
    }

    final String reason() {
        return reason.strip();
    }

    /** Sends the act; a refusal ends the command. */
    final CommandResult send(AdminClient client, AdminCommand command) throws CliException {
        checkReason();
        CommandResponse response = submit(client, command);
        CommandResult result = response.result();
        if (!result.accepted()) {
            throw new CliException(ExitCode.REJECTED, "refused: " + result.message(), response.body());
        }
        if (hactl().isMachineOutput()) {
            hactl().print(response.body());
        } else {
            out().println(result.message());
        }
        out().flush();
        return result;
    }

    /**
     * Waits before the masters are asked again.
     *
     * @param interruptMessage the message after an interrupt: it names the work that goes on although nobody waits for it
     */
    static void sleep(long millis, String interruptMessage) throws CliException {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.INCOMPLETE, "interrupted; " + interruptMessage);
        }
    }
}
