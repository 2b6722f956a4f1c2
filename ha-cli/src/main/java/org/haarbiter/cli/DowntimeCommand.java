package org.haarbiter.cli;

import org.haarbiter.admin.Act;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "downtime",
        description = {
            "Says that somebody works on a replica: until then it isn't promoted, the read names don't lead to it, and what is wrong with"
                    + " it is shown as expected and raises no alert. Given again it changes reason and end."
        })
final class DowntimeCommand extends ActCommand {
    @Parameters(index = "0", paramLabel = "GROUP", description = "The group's name.")
    private String group = "";

    @Parameters(index = "1", paramLabel = "MEMBER", description = "The member; not the primary.")
    private String member = "";

    @ArgGroup(multiplicity = "1")
    private @Nullable Duration duration;

    /** The length of the downtime, or the order to end it. */
    static final class Duration {
        @Option(
                names = "--for",
                paramLabel = "DURATION",
                description = "It ends by itself after so long: 90s, 15m, 12h, 7d.")
        private @Nullable String given;

        @Option(names = "--end", description = "The work is done.")
        private boolean end;
    }

    @Override
    int run(AdminClient client) throws CliException {
        String given = duration == null ? null : duration.given;
        if (given == null || duration == null || duration.end) {
            send(client, new Act.EndDowntime(group, member, user(), why()));
            return ExitCode.OK;
        }
        long forMillis = Durations.millis("--for", given);
        if (forMillis == 0) {
            throw new CliException(ExitCode.USAGE, "--for: '" + given + "' (must be longer than nothing)");
        }
        send(client, new Act.StartDowntime(group, member, forMillis, user(), why()));
        return ExitCode.OK;
    }
}
