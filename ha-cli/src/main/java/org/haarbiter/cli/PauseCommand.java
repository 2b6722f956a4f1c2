package org.haarbiter.cli;

import org.haarbiter.common.api.AdminCommand;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(
        name = "pause",
        description = {
            "Stops everything automatic, for a group, a site or the whole fleet. Commands still work. Given again it changes reason and end."
        })
final class PauseCommand extends MutatingCommand {
    @ArgGroup(multiplicity = "1")
    private @Nullable PauseScope scope;

    @Option(
            names = "--for",
            paramLabel = "DURATION",
            description = "It ends by itself after so long: 90s, 15m, 12h, 7d (if not given: until it is resumed).")
    private @Nullable String duration;

    @Override
    int run(AdminClient client) throws CliException {
        String durationText = duration;
        long durationMillis = durationText == null ? 0 : DurationParser.parseMillis("--for", durationText);
        if (durationText != null && durationMillis == 0) {
            throw new CliException(ExitCode.USAGE, "--for: '" + durationText + "' (must be longer than nothing)");
        }
        PauseScope.Target target = PauseScope.resolve(scope, client);
        send(client, new AdminCommand.Pause(target.group(), target.site(), durationMillis, user(), reason()));
        return ExitCode.OK;
    }
}
