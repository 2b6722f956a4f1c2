package org.haarbiter.cli.command.switching;

import java.time.ZoneId;
import java.time.ZonedDateTime;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.TimeParser;
import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "switchover",
        description = "Moves the primary role to a replica without data loss. The primary must be healthy, and stays"
                + " writable while the candidate catches up. Then the primary is fenced, and the candidate becomes"
                + " writable once it has applied everything. If it does not catch up in time, the switchover is"
                + " aborted and the old primary is writable again.")
public final class SwitchoverCommand extends SwitchToCommand {
    @ArgGroup
    private @Nullable ScheduleOptions schedule;

    @Option(
            names = {"-y", "--yes"},
            description = "Has no effect: a switchover does not prompt.")
    @SuppressWarnings("UnusedVariable")
    private boolean yes;

    private static final class ScheduleOptions {
        @Option(
                names = "--at",
                required = true,
                paramLabel = "TIME",
                description = {
                    "Schedule the switchover for a local time, such as 03:30 or 2026-12-24T03:30. Replaces an earlier"
                            + " schedule; hactl status shows it."
                })
        private @Nullable String at;

        @Option(names = "--cancel", required = true, description = "Cancel the scheduled switchover.")
        private boolean cancel;
    }

    @Override
    protected int run(AdminClient client) throws CliException {
        String candidate = candidate();
        ScheduleOptions options = schedule;
        rejectWithPlan(options != null, "--at or --cancel");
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
        return runSwitch(client, new AdminCommand.Switchover(group(), candidate, expectedEpoch(), 0, user(), reason()));
    }
}
