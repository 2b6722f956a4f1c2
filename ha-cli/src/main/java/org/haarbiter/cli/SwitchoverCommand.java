package org.haarbiter.cli;

import java.time.ZoneId;
import java.time.ZonedDateTime;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "switchover",
        description = {
            "Moves the primary of a group that is well, and loses nothing: the candidate catches up while the primary writes on,"
                    + " then the primary refuses writes, and the candidate opens as soon as it holds all. Where it doesn't catch up"
                    + " in time the primary goes on."
        })
final class SwitchoverCommand extends SwitchToCommand {
    @ArgGroup
    private @Nullable ScheduleOptions schedule;

    private static final class ScheduleOptions {
        @Option(
                names = "--at",
                required = true,
                paramLabel = "TIME",
                description = {
                    "Make it then, whoever leads: 03:30, or 2026-12-24T03:30. hactl status shows it; one scheduled before is replaced."
                })
        private @Nullable String at;

        @Option(names = "--cancel", required = true, description = "Don't make the one that is scheduled.")
        private boolean cancel;
    }

    @Override
    int run(AdminClient client) throws CliException {
        String candidate = candidate();
        ScheduleOptions options = schedule;
        if (options != null && options.cancel) {
            send(client, new AdminCommand.CancelSwitchover(group(), user(), reason()));
            return ExitCode.OK;
        }
        String at = options == null ? null : options.at;
        if (at != null) {
            long timestampMillis = TimeParser.parseMillis("--at", at, ZonedDateTime.now(ZoneId.systemDefault()));
            send(client, new AdminCommand.Switchover(group(), candidate, 0, timestampMillis, user(), reason()));
            return ExitCode.OK;
        }
        return runSwitch(
                client,
                candidate,
                new AdminCommand.Switchover(group(), candidate, 0, 0, user(), reason()),
                (before, primary) -> candidate.isEmpty() ? !primary.equals(before) : primary.equals(candidate));
    }
}
