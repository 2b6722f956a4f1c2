package org.haarbiter.cli.command.changes;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "mark",
        description = "Posts a release marker. It appears in hactl changes and in the audit log. Nothing else is"
                + " changed.")
public final class MarkCommand extends MutatingCommand {
    @Parameters(paramLabel = "NAME", description = "The name of the release, at most 100 characters.")
    private String name = "";

    @Option(
            names = "--group",
            paramLabel = "GROUP",
            description = "The database group or endpoint group that the release concerns (default: all).")
    private @Nullable String group;

    @Override
    protected int run(AdminClient client) throws CliException {
        send(client, new AdminCommand.MarkRelease(name, group, user(), reason()));
        return ExitCode.OK;
    }
}
