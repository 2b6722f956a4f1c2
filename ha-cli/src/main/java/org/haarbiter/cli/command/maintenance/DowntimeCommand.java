package org.haarbiter.cli.command.maintenance;

import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.DurationParser;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "downtime",
        description = "Marks a replica as under maintenance. It is not promoted automatically, it is removed from the"
                + " DNS names for readers, and its problems raise no alert. Run it again to change the reason and"
                + " the end time.")
public final class DowntimeCommand extends MutatingCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member; not the primary.")
    private String member = "";

    @ArgGroup(multiplicity = "1")
    private @Nullable DurationOptions duration;

    /** Either the duration of the downtime or the option to end it. */
    static final class DurationOptions {
        @Option(
                names = "--for",
                paramLabel = "DURATION",
                description = "End automatically after this duration: 90s, 15m, 12h, 7d.")
        private @Nullable String value;

        @Option(names = "--end", description = "End the downtime now.")
        private boolean end;
    }

    @Override
    protected int run(AdminClient client) throws CliException {
        String durationText = duration == null ? null : duration.value;
        if (durationText == null || duration == null || duration.end) {
            send(client, new AdminCommand.EndDowntime(group, member, user(), reason()));
            return ExitCode.OK;
        }
        long durationMillis = DurationParser.parsePositiveMillis("--for", durationText);
        send(client, new AdminCommand.StartDowntime(group, member, durationMillis, user(), reason()));
        return ExitCode.OK;
    }
}
