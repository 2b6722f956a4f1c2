package org.haarbiter.cli;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.StatusView;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;

/** The status of several clusters, printed as one fleet. */
final class FleetStatus {
    private final Hactl hactl;
    private final SortedMap<String, StatusView> statuses = new TreeMap<>();
    private final SortedMap<String, CliException> failures = new TreeMap<>();
    private final StringJoiner json = new StringJoiner(",", "{\"clusters\":{", "}}");

    private FleetStatus(Hactl hactl, Clusters clusters) throws CliException {
        this.hactl = hactl;
        for (Map.Entry<String, Clusters.Said> each :
                clusters.askAll("/v1/status").entrySet()) {
            String name = each.getKey();
            AdminClient client = clusters.named("--cluster", name);
            String body = each.getValue().body();
            CliException failure = each.getValue().failure();
            if (failure != null) {
                failures.put(name, failure);
            }
            if (body != null) {
                statuses.put(name, client.read(body, StatusView.class));
            }
            // A cluster's name needs no escaping.
            json.add("\"" + name + "\":" + (body != null ? body : "null"));
        }
    }

    /**
     * Asks and prints. A cluster that fails doesn't hide the others.
     *
     * @param list print all groups and nothing else
     * @return the exit code of the first cluster that has failed
     */
    static int show(Hactl hactl, Clusters clusters, boolean list) throws CliException {
        FleetStatus fleet = new FleetStatus(hactl, clusters);
        if (hactl.forMachines() || list) {
            fleet.failures().forEach(problem -> hactl.surroundings().err().println("hactl: " + problem));
        }
        if (hactl.forMachines()) {
            hactl.print(fleet.json.toString());
        } else if (list) {
            fleet.printGroups(true);
        } else {
            fleet.print();
        }
        return fleet.failures.values().stream()
                .mapToInt(CliException::exitCode)
                .findFirst()
                .orElse(ExitCode.OK);
    }

    private List<Problem> failures() {
        List<Problem> problems = new ArrayList<>();
        failures.forEach((name, failure) -> problems.add(Problem.critical(
                        ProblemCode.ARBITER_CLUSTER_UNAVAILABLE,
                        "No leader of this arbiter cluster answered: " + failure.getMessage() + ". "
                                + (statuses.containsKey(name)
                                        ? "Its groups are shown as one of its masters knows them."
                                        : "Its groups are missing here."),
                        "Run 'hactl --cluster " + name + " master list', and check its masters.")
                .about(name)));
        return problems;
    }

    private void print() {
        PrintWriter out = hactl.surroundings().out();
        List<Problem> problems = failures();
        TreeMap<String, List<String>> rows = new TreeMap<>();
        failures.keySet().forEach(name -> rows.put(name, List.of(name, "unreachable", "-", "-", "-")));
        statuses.forEach((name, status) -> {
            problems.addAll(ProblemPrinter.within(name, StatusCommand.problems(status)));
            long there = status.masters().stream()
                    .filter(master -> List.of("leader", "follower").contains(master.state()))
                    .count();
            rows.put(
                    name,
                    List.of(
                            name,
                            Paint.orDash(status.leader()),
                            there + "/" + status.masters().size(),
                            Integer.toString(status.groups().size()),
                            Long.toString(status.groups().stream()
                                    .filter(StatusCommand::well)
                                    .count())));
        });
        problems.addAll(0, adoptedTwice());
        new ProblemPrinter(hactl).print(problems, StatusCommand.MAX_PROBLEMS);
        out.print(hactl.paint()
                .table(List.of("CLUSTER", "LEADER", "MASTERS", "GROUPS", "OK"), List.copyOf(rows.values())));
        out.println();
        printGroups(statuses.values().stream()
                        .mapToInt(status -> status.groups().size())
                        .sum()
                <= StatusCommand.AT_A_GLANCE);
        statuses.values()
                .forEach(status -> status.groups()
                        .forEach(group -> StatusCommand.printScheduled(out, group.name(), group.scheduled())));
    }

    /** No cluster can notice this by itself. */
    private List<Problem> adoptedTwice() {
        Map<String, String> keepers = new TreeMap<>();
        List<Problem> problems = new ArrayList<>();
        statuses.forEach((name, status) -> status.groups().forEach(group -> {
            String other = group.epoch() == 0 ? null : keepers.put(group.name(), name);
            if (other != null) {
                problems.add(Problem.critical(
                                ProblemCode.GROUP_ADOPTED_TWICE,
                                "The arbiter clusters " + other + " and " + name
                                        + " have both adopted a group of this name.",
                                "If it is one group, list the masters of only one arbiter cluster in its agents' settings.")
                        .about(group.name()));
            }
        }));
        return problems;
    }

    private void printGroups(boolean all) {
        List<List<String>> rows = new ArrayList<>();
        int well = 0;
        for (Map.Entry<String, StatusView> each : statuses.entrySet()) {
            for (GroupSummary group : each.getValue().groups()) {
                if (all || !StatusCommand.well(group)) {
                    rows.add(beginningWith(each.getKey(), GroupCommand.row(group)));
                } else {
                    well++;
                }
            }
        }
        PrintWriter out = hactl.surroundings().out();
        if (!rows.isEmpty()) {
            out.print(hactl.paint().table(beginningWith("CLUSTER", GroupCommand.HEADS), rows));
        } else if (well == 0) {
            out.println("No groups.");
        }
        StatusCommand.printWell(out, well, rows.isEmpty());
    }

    private static List<String> beginningWith(String first, List<String> rest) {
        List<String> row = new ArrayList<>(rest);
        row.add(0, first);
        return row;
    }
}
