package org.haarbiter.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.haarbiter.admin.Act;
import org.haarbiter.admin.SiteChange;
import org.haarbiter.admin.SiteView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Has the leader move all groups of a site, and shows the progress. */
abstract class RelocationCommand extends ArbiterCommand {
    private static final long LOOK_MILLIS = 300;

    /** The number of polls after which blocked groups count as stuck: their problem won't pass by itself in a moment. */
    private static final int STUCK_LOOKS = 10;

    @Parameters(paramLabel = "SITE", description = "The data centre, as the agents' settings call it.")
    private String site = "";

    @Option(names = "--dry-run", description = "Only say which groups would be moved, where to, and which can't be.")
    private boolean dryRun;

    @Option(
            names = "--parallel",
            paramLabel = "N",
            defaultValue = "4",
            description = "How many groups may be on the move at the same time, 1 to 100 (default: ${DEFAULT-VALUE}).")
    private int parallel;

    @Option(names = "--stop", description = "Move no further group; what is under way is finished.")
    private boolean stop;

    @Option(
            names = "--reason",
            paramLabel = "TEXT",
            description = "Why; it is written into the switch log. Needed unless --dry-run is given.")
    private @Nullable String reason;

    @Option(
            names = {"-y", "--yes"},
            description = "Don't ask.")
    private boolean yes;

    @Option(
            names = "--wait",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = {
                "Show each group as it is moved, until all are (the default). Ctrl-C then stops the moving; without waiting it goes"
                        + " on by itself."
            })
    private boolean wait;

    @Option(
            names = "--wait-limit",
            paramLabel = "SECONDS",
            defaultValue = "3600",
            description = "The longest to wait for that (default: ${DEFAULT-VALUE}).")
    private int waitLimitSeconds;

    /** True once Ctrl-C was pressed; the shutdown hook reports that. */
    private volatile boolean interrupted;

    /** Builds an act about a data centre from its parts. */
    interface Kind {
        Act of(SiteChange site, String by, String reason);
    }

    /** The act that moves the groups. */
    abstract Kind kind();

    /** The state of a group that has been moved. */
    abstract String after();

    /** The question that the operator must confirm before the move begins. */
    abstract String question(SiteView view, long movable);

    final String site() {
        return site;
    }

    @Override
    int run(AdminClient client) throws CliException {
        if (waitLimitSeconds < 1 || waitLimitSeconds > 604_800) {
            throw new CliException(
                    ExitCode.USAGE, "--wait-limit: " + waitLimitSeconds + " (must be 1 to 604800 seconds)");
        }
        if (dryRun) {
            return show(client, path(), SiteView.class, this::print);
        }
        if (stop) {
            send(client, Act.StopEvacuation::new);
            return ExitCode.OK;
        }
        checkReason();
        SiteView view = look(client);
        if (!hactl().forMachines()) {
            print(view);
        }
        if (!yes) {
            long movable = waiting(view).stream()
                    .filter(move -> move.problem().isEmpty())
                    .count();
            confirm(question(view, movable), site);
        }
        send(client, kind());
        return wait ? follow(client, waiting(view)) : ExitCode.OK;
    }

    private void checkReason() throws CliException {
        if (reason == null || reason.isBlank()) {
            throw new CliException(ExitCode.USAGE, "--reason: missing (must say why, for the switch log)");
        }
    }

    private String path() {
        return "/v1/sites/" + segment(site);
    }

    private SiteView look(AdminClient client) throws CliException {
        return client.read(client.get(path()), SiteView.class);
    }

    private List<SiteView.GroupMove> waiting(SiteView view) {
        return view.groups().stream()
                .filter(move -> !move.state().equals(after()))
                .toList();
    }

    /** Sends the act, and prints the masters' answer. */
    final void send(AdminClient client, Kind kind) throws CliException {
        checkReason();
        String why = reason == null ? "" : reason.strip();
        Judged judged = judge(
                client,
                kind.of(new SiteChange(site, parallel), hactl().surroundings().user(), why));
        if (!judged.result().accepted()) {
            throw new CliException(
                    ExitCode.REFUSED, "refused: " + judged.result().sentence(), judged.body());
        }
        if (hactl().forMachines()) {
            hactl().print(judged.body());
        } else {
            out().println(judged.result().sentence());
        }
        out().flush();
    }

    private void print(SiteView view) {
        List<List<String>> rows = new ArrayList<>();
        for (SiteView.GroupMove move : waiting(view)) {
            rows.add(List.of(
                    move.group(),
                    Integer.toString(move.priority()),
                    move.primary(),
                    Paint.orDash(move.to()),
                    Paint.orDash(move.problem())));
        }
        out().println(
                        rows.isEmpty()
                                ? "no group has to be moved"
                                : hactl().paint()
                                        .table(
                                                List.of("GROUP", "PRIORITY", "PRIMARY", "GOES TO", "CAN'T BE MOVED"),
                                                rows)
                                        .stripTrailing());
    }

    /** Shows the progress until all groups are moved, or the remaining groups can't be. */
    private int follow(AdminClient client, List<SiteView.GroupMove> wanted) throws CliException {
        Thread onInterrupt = new Thread(this::stopMoving, "interrupted");
        Runtime.getRuntime().addShutdownHook(onInterrupt);
        try {
            return follow(client, wanted, System.nanoTime() + waitLimitSeconds * 1_000_000_000L);
        } finally {
            if (!interrupted) {
                Runtime.getRuntime().removeShutdownHook(onInterrupt);
            }
        }
    }

    /** Asks the masters to stop moving groups. Runs in the shutdown hook, when a signal ends the JVM. */
    private void stopMoving() {
        interrupted = true;
        Surroundings surroundings = hactl().surroundings();
        try {
            Judged judged = judge(
                    hactl().client(),
                    new Act.StopEvacuation(new SiteChange(site, 0), surroundings.user(), "interrupted"));
            surroundings.err().println("hactl: interrupted: " + judged.result().sentence());
        } catch (CliException e) {
            surroundings
                    .err()
                    .println("hactl: interrupted, and the moving goes on: " + e.getMessage() + " (hactl evacuate "
                            + site + " --stop --reason ... ends it)");
        }
        surroundings.err().flush();
    }

    private int follow(AdminClient client, List<SiteView.GroupMove> wanted, long deadline) throws CliException {
        TreeSet<String> moved = new TreeSet<>();
        int stuck = 0;
        while (!interrupted) {
            SiteView view = look(client);
            List<SiteView.GroupMove> left = new ArrayList<>();
            for (SiteView.GroupMove move : view.groups()) {
                boolean asked = wanted.stream().anyMatch(w -> w.group().equals(move.group()));
                if (!move.state().equals(after())) {
                    left.add(move);
                } else if (asked && moved.add(move.group()) && !hactl().forMachines()) {
                    out().println("  " + moved.size() + "/" + wanted.size() + "  " + move.group() + ": "
                            + move.primary() + " takes writes");
                    out().flush();
                }
            }
            if (left.isEmpty()) {
                return ExitCode.OK;
            }
            boolean stopped =
                    view.evacuation() == null || view.evacuation().stage().endsWith("stopped");
            boolean moving = left.stream().anyMatch(move -> move.state().equals("moving"));
            stuck = left.stream().allMatch(move -> !move.problem().isEmpty()) && !moving ? stuck + 1 : 0;
            if ((stopped && !moving) || stuck >= STUCK_LOOKS || System.nanoTime() - deadline >= 0) {
                throw new CliException(ExitCode.INCOMPLETE, rest(left, stopped));
            }
            ActCommand.pause(
                    LOOK_MILLIS, "the masters go on (hactl evacuate " + site + " --stop --reason ... ends it)");
        }
        return ExitCode.INCOMPLETE;
    }

    private String rest(List<SiteView.GroupMove> left, boolean stopped) {
        List<String> each = new ArrayList<>();
        left.forEach(move -> each.add(move.group() + (move.problem().isEmpty() ? "" : " (" + move.problem() + ")")));
        return left.size() + " group(s) aren't moved"
                + (stopped
                        ? ", and won't be, since the moving was stopped: "
                        : " yet; the masters do it as soon as they can: ")
                + String.join("; ", each);
    }
}
