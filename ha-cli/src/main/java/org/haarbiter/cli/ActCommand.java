package org.haarbiter.cli;

import org.haarbiter.admin.Act;
import org.haarbiter.admin.CommandResult;
import picocli.CommandLine.Option;

/** A manual act. It needs a reason, and is written to the switch log with the operator's name. */
abstract class ActCommand extends ArbiterCommand {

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
        return hactl().surroundings().user();
    }

    final String why() {
        return reason.strip();
    }

    /** Sends the act; a refusal ends the command. */
    final CommandResult send(AdminClient client, Act act) throws CliException {
        checkReason();
        Judged judged = judge(client, act);
        CommandResult result = judged.result();
        if (!result.accepted()) {
            throw new CliException(ExitCode.REFUSED, "refused: " + result.sentence(), judged.body());
        }
        if (hactl().forMachines()) {
            hactl().print(judged.body());
        } else {
            out().println(result.sentence());
        }
        out().flush();
        return result;
    }

    /**
     * Waits before the masters are asked again.
     *
     * @param ifInterrupted the message after an interrupt: it names the work that goes on although nobody waits for it
     */
    static void pause(long millis, String ifInterrupted) throws CliException {
        try {
            Thread.sleep(millis);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.INCOMPLETE, "interrupted; " + ifInterrupted);
        }
    }
}
