package org.haarbiter.cli.command;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.common.api.AdminCommand;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "note",
        description = "Adds a note about a switch to the audit log. The text of the note is given with --reason."
                + " Nothing else is changed.")
final class NoteCommand extends MutatingCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(
            names = "--switch",
            paramLabel = "EPOCH",
            description = "The switch that the note is about (default: the latest).")
    private long epoch;

    @Override
    int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.Note(group, epoch, user(), reason()));
        return ExitCode.OK;
    }
}
