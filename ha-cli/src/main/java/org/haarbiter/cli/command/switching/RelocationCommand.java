package org.haarbiter.cli.command.switching;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.haarbiter.cli.CliEnvironment;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.Confirmation;
import org.haarbiter.cli.command.base.MutatingCommand;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.SiteSpec;
import org.haarbiter.common.api.SiteView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Makes the leader move all groups of a site, and shows the progress. */
abstract class RelocationCommand extends ArbiterCommand {
    private static final long POLL_MILLIS = 300;

    /** The number of consecutive polls after which blocked groups count as stuck rather than transiently blocked. */
    private static final int STUCK_POLLS = 10;

    @Parameters(paramLabel = "SITE", description = "The data centre, as named in the agents' settings.")
    private String site = "";

    @Option(
            names = "--dry-run",
            description = "Only show which groups would be moved, their targets, and which are blocked.")
    private boolean dryRun;

    @Option(
            names = "--parallel",
            paramLabel = "N",
            defaultValue = "4",
            description = "The maximum number of groups that move concurrently, 1 to 100 (default: ${DEFAULT-VALUE}).")
    private int parallel;

    @Option(names = "--stop", description = "Start no further moves; moves in progress are completed.")
    private boolean stop;

    @Option(
            names = "--reason",
            paramLabel = "TEXT",
            description = "The reason, recorded in the audit log. Required unless --dry-run is given.")
    private @Nullable String reason;

    @Mixin
    private Confirmation confirmation = new Confirmation();

    @Option(
            names = "--wait",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = {
                "Show each group as it moves, until all have moved (the default). Ctrl-C then stops further moves; with --no-wait they"
                        + " continue in the background."
            })
    private boolean wait;

    @Option(
            names = "--wait-timeout",
            paramLabel = "SECONDS",
            defaultValue = "3600",
            description = "The maximum time to wait (default: ${DEFAULT-VALUE}).")
    private int waitTimeoutSeconds;

    /** Set by the shutdown hook when Ctrl-C is pressed. */
    private volatile boolean interrupted;

    /** Creates an admin command for a site. */
    interface CommandFactory {
        AdminCommand create(SiteSpec site, String actor, String reason);
    }

    /** The factory for the command that moves the groups. */
    abstract CommandFactory commandFactory();

    /** The state of a group that has been moved. */
    abstract String targetState();

    /** The confirmation prompt shown before the move starts. */
    abstract String confirmationPrompt(long movable);

    final String site() {
        return site;
    }

    @Override
    protected int run(AdminClient client) throws CliException {
        checkWaitTimeout(waitTimeoutSeconds, 604_800);
        if (dryRun) {
            return show(client, path(), SiteView.class, this::print);
        }
        if (stop) {
            send(client, AdminCommand.StopEvacuation::new);
            return ExitCode.OK;
        }
        requireReason(reason);
        SiteView view = fetchSite(client);
        if (!hactl().isMachineOutput()) {
            print(view);
        }
        long movable = pendingMoves(view).stream()
                .filter(move -> move.problem().isEmpty())
                .count();
        confirmation.require(hactl(), confirmationPrompt(movable), site);
        send(client, commandFactory());
        return wait ? awaitCompletion(client, pendingMoves(view)) : ExitCode.OK;
    }

    private String path() {
        return "/v1/sites/" + urlEncode(site);
    }

    private SiteView fetchSite(AdminClient client) throws CliException {
        return client.read(client.get(path()), SiteView.class);
    }

    private List<SiteView.GroupMove> pendingMoves(SiteView view) {
        return view.groups().stream()
                .filter(move -> !move.state().equals(targetState()))
                .toList();
    }

    /** Sends the command and prints the masters' response. */
    final void send(AdminClient client, CommandFactory factory) throws CliException {
        SiteSpec target = new SiteSpec(site, parallel);
        submitAndPrint(client, factory.create(target, hactl().context().user(), requireReason(reason)));
    }

    private void print(SiteView view) {
        List<List<String>> rows = new ArrayList<>();
        for (SiteView.GroupMove move : pendingMoves(view)) {
            rows.add(List.of(
                    move.group(),
                    Integer.toString(move.priority()),
                    move.primary(),
                    TablePrinter.orDash(move.to()),
                    TablePrinter.orDash(move.problem())));
        }
        out().println(
                        rows.isEmpty()
                                ? "no group has to be moved"
                                : hactl().printer()
                                        .table(List.of("GROUP", "PRIORITY", "PRIMARY", "TARGET", "BLOCKED BY"), rows)
                                        .stripTrailing());
    }

    /** Shows the progress until all groups are moved, or the remaining ones are stuck. */
    private int awaitCompletion(AdminClient client, List<SiteView.GroupMove> planned) throws CliException {
        Thread onInterrupt = new Thread(this::stopMoving, "interrupted");
        Runtime.getRuntime().addShutdownHook(onInterrupt);
        try {
            return awaitCompletion(client, planned, System.nanoTime() + waitTimeoutSeconds * 1_000_000_000L);
        } finally {
            if (!interrupted) {
                Runtime.getRuntime().removeShutdownHook(onInterrupt);
            }
        }
    }

    /** Asks the masters to stop moving groups. Runs in the shutdown hook, when a signal ends the JVM. */
    private void stopMoving() {
        interrupted = true;
        CliEnvironment context = hactl().context();
        try {
            CommandResponse response = submit(
                    hactl().client(),
                    new AdminCommand.StopEvacuation(new SiteSpec(site, 0), context.user(), "interrupted"));
            context.err().println("hactl: interrupted: " + response.result().message());
        } catch (CliException e) {
            context.err()
                    .println("hactl: interrupted, but the moves continue: " + e.getMessage() + " (hactl evacuate "
                            + site + " --stop --reason ... stops them)");
        }
        context.err().flush();
    }

    private int awaitCompletion(AdminClient client, List<SiteView.GroupMove> planned, long deadline)
            throws CliException {
        TreeSet<String> moved = new TreeSet<>();
        int stuckPolls = 0;
        while (!interrupted) {
            SiteView view = fetchSite(client);
            List<SiteView.GroupMove> remaining = new ArrayList<>();
            for (SiteView.GroupMove move : view.groups()) {
                boolean wasPlanned = planned.stream()
                        .anyMatch(plannedMove -> plannedMove.group().equals(move.group()));
                if (!move.state().equals(targetState())) {
                    remaining.add(move);
                } else if (wasPlanned && moved.add(move.group()) && !hactl().isMachineOutput()) {
                    out().println("  " + moved.size() + "/" + planned.size() + "  " + move.group() + ": "
                            + move.primary() + " is writable");
                    out().flush();
                }
            }
            if (remaining.isEmpty()) {
                return ExitCode.OK;
            }
            boolean stopped =
                    view.evacuation() == null || view.evacuation().stage().endsWith("stopped");
            boolean moving = remaining.stream().anyMatch(move -> move.state().equals("moving"));
            stuckPolls = remaining.stream().allMatch(move -> !move.problem().isEmpty()) && !moving ? stuckPolls + 1 : 0;
            if ((stopped && !moving) || stuckPolls >= STUCK_POLLS || System.nanoTime() - deadline >= 0) {
                throw new CliException(ExitCode.INCOMPLETE, describeRemaining(remaining, stopped));
            }
            MutatingCommand.sleep(
                    POLL_MILLIS, "the moves continue (hactl evacuate " + site + " --stop --reason ... stops them)");
        }
        return ExitCode.INCOMPLETE;
    }

    private String describeRemaining(List<SiteView.GroupMove> remaining, boolean stopped) {
        List<String> descriptions = new ArrayList<>();
        remaining.forEach(
                move -> descriptions.add(move.group() + (move.problem().isEmpty() ? "" : " (" + move.problem() + ")")));
        return remaining.size() + " group(s) have not moved"
                + (stopped
                        ? " and will not, because the moves were stopped: "
                        : " yet; the masters will move them as soon as possible: ")
                + String.join("; ", descriptions);
    }
}
