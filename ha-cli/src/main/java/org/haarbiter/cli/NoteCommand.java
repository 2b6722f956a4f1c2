package org.haarbiter.cli;

import org.haarbiter.admin.Act;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "note",
        description = "Writes the reason into the switch log, for the post-mortem. It changes nothing else.")
final class NoteCommand extends ActCommand {
    @Parameters(paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Option(
            names = "--switch",
            paramLabel = "EPOCH",
            description = "The switch that the note is about; the newest without it.")
    private long epoch;

    @Override
    int run(AdminClient client) throws CliException {
        send(client, new Act.Note(group, epoch, user(), why()));
        return ExitCode.OK;
    }
}
