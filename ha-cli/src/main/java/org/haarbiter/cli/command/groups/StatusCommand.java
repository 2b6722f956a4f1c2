package org.haarbiter.cli.command.groups;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.base.CliSession;
import org.haarbiter.cli.command.base.TimeParser;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.ScheduledView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.api.WhyView.CompletedSwitch;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.report.OutageFormat;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

@Command(
        name = "status",
        description =
                "Shows the problems, the masters, the groups and the last day's failovers. Lists the worst problems first, and a"
                        + " repeated one only once; hactl check lists all. With more than "
                        + StatusCommand.MAX_LISTED_GROUPS
                        + " groups, healthy ones are only counted; hactl group list shows all.")
public final class StatusCommand extends ArbiterCommand {
    /**
     * The maximum number of groups that are all listed. This many lines fit on a large terminal without the problems
     * scrolling away.
     */
    static final int MAX_LISTED_GROUPS = 50;

    /** The number of problems that are printed in full, unless more are urgent. The others are counted by code. */
    public static final int MAX_PROBLEMS = 10;

    /** Long enough for a failover at night to be seen on the next day. */
    private static final long RECENT_MILLIS = 24 * 3_600_000L;

    private static final int MAX_RECENT_FAILOVERS = 5;

    @Override
    protected int run(AdminClient client) throws CliException {
        return show(client, "/v1/status", StatusView.class, status -> print(hactl(), status));
    }

    @Override
    protected int run(Clusters clusters) throws CliException {
        return clusters.spansMultiple() ? FleetStatus.show(hactl(), clusters, false) : super.run(clusters);
    }

    static boolean isHealthy(GroupSummary group) {
        return group.state().equals("ok");
    }

    /** The cluster's problems, and then its groups'. */
    static List<Problem> problems(StatusView status) {
        List<Problem> problems = new ArrayList<>(status.problems());
        for (GroupSummary group : status.groups()) {
            problems.addAll(ProblemPrinter.within(group.name(), group.problems()));
        }
        return problems;
    }

    /** Prints the number of healthy groups that were not listed. */
    static void printHealthyCount(PrintWriter out, int healthyCount, boolean allHealthy) {
        if (healthyCount > 0) {
            out.println((allHealthy ? "All " : "The other ")
                    + (healthyCount == 1
                            ? "group is ok (hactl group list shows it)"
                            : healthyCount + " groups are ok (hactl group list shows them)"));
        }
    }

    static void print(CliSession hactl, StatusView status) {
        PrintWriter out = hactl.context().out();
        TablePrinter printer = hactl.printer();
        hactl.problemPrinter().printSummary(problems(status), MAX_PROBLEMS);
        out.println("Arbiter " + status.cluster() + ": "
                + (status.leader().isEmpty() ? "no leader" : "leader " + status.leader()) + ", term " + status.term()
                + ", log index " + status.appliedIndex() + " (reported by " + status.respondingMaster() + ")");
        out.println();
        List<List<String>> masters = new ArrayList<>();
        for (MasterView master : status.masters()) {
            masters.add(List.of(
                    master.name(),
                    master.state(),
                    TablePrinter.orDash(master.raft()),
                    TablePrinter.orDash(master.admin()),
                    TablePrinter.orDash(master.site())));
        }
        out.print(printer.table(List.of("MASTER", "STATE", "RAFT", "ADMIN", "SITE"), masters));
        out.println();
        List<GroupSummary> listed = status.groups();
        if (listed.size() > MAX_LISTED_GROUPS) {
            listed = listed.stream().filter(group -> !isHealthy(group)).toList();
        }
        int healthyCount = status.groups().size() - listed.size();
        if (!listed.isEmpty() || healthyCount == 0) {
            out.print(GroupCommand.table(printer, listed));
        }
        printHealthyCount(out, healthyCount, listed.isEmpty());
        printRecentFailovers(out, status.groups(), "");
        status.groups().forEach(group -> printScheduled(out, group.name(), group.scheduled()));
    }

    /**
     * Prints a line for each group whose last switch was a recent failover, newest first. The group itself may be ok
     * again.
     *
     * @param prefix precedes each group's name
     */
    static void printRecentFailovers(PrintWriter out, List<GroupSummary> groups, String prefix) {
        record Failover(String group, CompletedSwitch last) {}
        long nowMillis = System.currentTimeMillis();
        List<Failover> recent = new ArrayList<>();
        for (GroupSummary group : groups) {
            CompletedSwitch last = group.lastSuccessfulSwitch();
            if (last != null
                    && !last.kind().equals("switchover")
                    && nowMillis - last.timestampMillis() < RECENT_MILLIS) {
                recent.add(new Failover(prefix + group.name(), last));
            }
        }
        recent.sort(Comparator.comparingLong(failover -> -failover.last().timestampMillis()));
        for (Failover failover : recent.subList(0, Math.min(recent.size(), MAX_RECENT_FAILOVERS))) {
            CompletedSwitch last = failover.last();
            out.println("Failover of " + failover.group() + " "
                    + DurationFormat.format(Math.max(0, nowMillis - last.timestampMillis())) + " ago"
                    + (last.drill() ? " (drill)" : "") + ": " + last.to() + " took over from " + last.from() + " after "
                    + OutageFormat.summary(last.outage()));
        }
        if (recent.size() > MAX_RECENT_FAILOVERS) {
            out.println("... and " + (recent.size() - MAX_RECENT_FAILOVERS) + " more (hactl log shows them)");
        }
    }

    /** Prints one line on the scheduled switch; nothing if there is none. */
    static void printScheduled(PrintWriter out, String group, @Nullable ScheduledView scheduled) {
        if (scheduled != null) {
            out.println("Scheduled: switchover of " + group
                    + (scheduled.to().isEmpty() ? "" : " to " + scheduled.to()) + " at "
                    + TimeParser.format(scheduled.scheduledAtMillis()) + ", by " + scheduled.actor() + ": "
                    + scheduled.reason()
                    + " (hactl switchover " + group + " --cancel --reason ... cancels it)");
        }
    }
}
