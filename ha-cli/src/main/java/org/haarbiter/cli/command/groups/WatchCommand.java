package org.haarbiter.cli.command.groups;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.time.LocalTime;
import java.time.ZoneId;
import java.time.temporal.ChronoUnit;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.StatusView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "watch",
        description = "Refreshes the status of all groups, or of one. Repeats hactl status or hactl group show until"
                + " interrupted, even while no master can be reached. On a terminal, each refresh replaces the"
                + " previous one.")
public final class WatchCommand extends ArbiterCommand {
    private static final String CLEAR_SCREEN = "\u001b[H\u001b[2J";

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "Show only this group, in detail.")
    private @Nullable String group;

    @Option(
            names = "--interval",
            paramLabel = "SECONDS",
            defaultValue = "2",
            description = "The refresh interval, 0.1 to 3600 (default: ${DEFAULT-VALUE}).")
    private double intervalSeconds;

    @Option(
            names = "--count",
            paramLabel = "N",
            defaultValue = "0",
            description =
                    "Exit after this many refreshes, with the exit code of the last; 0 for no limit (default: ${DEFAULT-VALUE}).")
    private int count;

    @Override
    protected int run(Clusters clusters) throws CliException {
        return clusters.spansMultiple() && group == null
                ? watch(() -> FleetStatus.show(hactl(), clusters, false))
                : super.run(clusters);
    }

    @Override
    protected int run(AdminClient client) throws CliException {
        return watch(() -> printStatus(client));
    }

    /** Prints one refresh and returns its exit code. */
    @FunctionalInterface
    private interface Screen {
        int print() throws CliException;
    }

    private int watch(Screen screen) throws CliException {
        if (!(intervalSeconds >= 0.1 && intervalSeconds <= 3_600)) {
            throw new CliException(ExitCode.USAGE, "--interval: " + intervalSeconds + " (must be 0.1 to 3600 seconds)");
        }
        if (count < 0) {
            throw new CliException(ExitCode.USAGE, "--count: " + count + " (must be 0 or more)");
        }
        int code = ExitCode.OK;
        for (int iteration = 0; count == 0 || iteration < count; iteration++) {
            if (iteration > 0) {
                MutatingCommand.sleep((long) (intervalSeconds * 1_000), "stopped watching");
            }
            printHeader(iteration == 0);
            code = screen.print();
            out().flush();
            if (out().checkError()) {
                return code; // the reader closed the pipe
            }
        }
        return code;
    }

    private void printHeader(boolean first) {
        if (!hactl().isMachineOutput()) {
            boolean terminal = hactl().context().terminal();
            out().print(terminal ? CLEAR_SCREEN : first ? "" : "\n");
            out().println("At " + LocalTime.now(ZoneId.systemDefault()).truncatedTo(ChronoUnit.SECONDS) + ", every "
                    + intervalSeconds + " s" + (terminal ? "; press Ctrl-C to exit" : ""));
            out().println();
        }
    }

    private int printStatus(AdminClient client) throws CliException {
        String groupName = group;
        try {
            return groupName == null
                    ? show(client, "/v1/status", StatusView.class, status -> StatusCommand.print(hactl(), status))
                    : show(
                            client,
                            "/v1/groups/" + urlEncode(groupName),
                            GroupView.class,
                            view -> GroupCommand.Show.print(hactl(), view, false));
        } catch (CliException e) {
            if (e.exitCode() != ExitCode.UNREACHABLE) {
                throw e;
            }
            hactl().context().err().println("hactl: " + e.getMessage());
            hactl().context().err().flush();
            return e.exitCode();
        }
    }
}
