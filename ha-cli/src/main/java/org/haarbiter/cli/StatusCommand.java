package org.haarbiter.cli;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.ScheduledView;
import org.haarbiter.admin.StatusView;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;

@Command(
        name = "status",
        description = "The fleet at a glance: problems first, then masters and groups. Of more than "
                + StatusCommand.AT_A_GLANCE
                + " groups those that are well are only counted; hactl group list shows all.")
final class StatusCommand extends ArbiterCommand {
    /** The most groups that are all listed. So many lines fit on a large terminal, and the problems above them don't scroll away. */
    static final int AT_A_GLANCE = 50;

    @Override
    int run(AdminClient client) throws CliException {
        return show(client, "/v1/status", StatusView.class, status -> print(hactl(), status));
    }

    static void print(Hactl hactl, StatusView status) {
        PrintWriter out = hactl.surroundings().out();
        Paint paint = hactl.paint();
        List<String> problems = new ArrayList<>(status.problems());
        for (GroupSummary group : status.groups()) {
            group.problems().forEach(problem -> problems.add(group.name() + ": " + problem));
        }
        if (!problems.isEmpty()) {
            out.println(paint.bold("PROBLEMS"));
            problems.forEach(problem -> out.println("  ! " + paint.problem(problem)));
            out.println();
        }
        out.println("Arbiter " + status.cluster() + ": "
                + (status.leader().isEmpty() ? "no leader" : "leader " + status.leader()) + ", term " + status.term()
                + ", log index " + status.appliedIndex() + " (answered by " + status.answeredBy() + ")");
        out.println();
        List<List<String>> masters = new ArrayList<>();
        for (MasterView master : status.masters()) {
            masters.add(
                    List.of(master.name(), master.state(), Paint.orDash(master.raft()), Paint.orDash(master.admin())));
        }
        out.print(paint.table(List.of("MASTER", "STATE", "RAFT", "ADMIN"), masters));
        out.println();
        List<GroupSummary> shown = status.groups();
        if (shown.size() > AT_A_GLANCE) {
            shown = shown.stream().filter(group -> !group.state().equals("ok")).toList();
        }
        int well = status.groups().size() - shown.size();
        if (!shown.isEmpty() || well == 0) {
            out.print(GroupCommand.table(paint, shown));
        }
        if (well > 0) {
            out.println((shown.isEmpty() ? "All " : "The other ")
                    + (well == 1
                            ? "group is ok (hactl group list shows it)"
                            : well + " groups are ok (hactl group list shows them)"));
        }
        status.groups().forEach(group -> printScheduled(out, group.name(), group.scheduled()));
    }

    /** Prints one line on the scheduled switch; nothing if there is none. */
    static void printScheduled(PrintWriter out, String group, @Nullable ScheduledView scheduled) {
        if (scheduled != null) {
            out.println("Scheduled: switchover of " + group
                    + (scheduled.to().isEmpty() ? "" : " to " + scheduled.to()) + " at "
                    + Moments.shown(scheduled.atWallMillis()) + ", by " + scheduled.by() + ": " + scheduled.reason()
                    + " (hactl switchover " + group + " --cancel --reason ... ends it)");
        }
    }
}
