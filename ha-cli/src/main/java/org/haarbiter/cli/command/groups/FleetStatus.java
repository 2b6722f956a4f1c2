package org.haarbiter.cli.command.groups;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.client.Clusters;
import org.haarbiter.cli.command.base.CliSession;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;

/** The status of several clusters, printed as one fleet. */
final class FleetStatus {
    private final CliSession hactl;
    private final SortedMap<String, StatusView> statuses = new TreeMap<>();
    private final SortedMap<String, CliException> failures = new TreeMap<>();
    private final StringJoiner json = new StringJoiner(",", "{\"clusters\":{", "}}");

    private FleetStatus(CliSession hactl, Clusters clusters) throws CliException {
        this.hactl = hactl;
        for (Map.Entry<String, Clusters.QueryResult> entry :
                clusters.queryAll("/v1/status").entrySet()) {
            String name = entry.getKey();
            AdminClient client = clusters.clientNamed(name);
            String body = entry.getValue().body();
            CliException failure = entry.getValue().failure();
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
     * Queries and prints all clusters. A failing cluster does not hide the others.
     *
     * @param groupsOnly print all groups and nothing else
     * @return the exit code of the first cluster that failed
     */
    static int show(CliSession hactl, Clusters clusters, boolean groupsOnly) throws CliException {
        FleetStatus fleet = new FleetStatus(hactl, clusters);
        if (hactl.isMachineOutput() || groupsOnly) {
            fleet.failureProblems().forEach(problem -> hactl.context().err().println("hactl: " + problem));
        }
        if (hactl.isMachineOutput()) {
            hactl.print(fleet.json.toString());
        } else if (groupsOnly) {
            fleet.printGroups(true);
        } else {
            fleet.print();
        }
        return fleet.failures.values().stream()
                .mapToInt(CliException::exitCode)
                .findFirst()
                .orElse(ExitCode.OK);
    }

    private List<Problem> failureProblems() {
        List<Problem> problems = new ArrayList<>();
        failures.forEach((name, failure) -> problems.add(Problem.critical(
                        ProblemCode.ARBITER_CLUSTER_UNAVAILABLE,
                        "No leader of this arbiter cluster responded: " + failure.getMessage() + ". "
                                + (statuses.containsKey(name)
                                        ? "Its groups are shown from one master's local view."
                                        : "Its groups are not shown."),
                        "Run 'hactl --cluster " + name + " master list', and check its masters.")
                .withSubject(name)));
        return problems;
    }

    private void print() {
        PrintWriter out = hactl.context().out();
        List<Problem> problems = failureProblems();
        TreeMap<String, List<String>> rows = new TreeMap<>();
        failures.keySet().forEach(name -> rows.put(name, List.of(name, "unreachable", "-", "-", "-")));
        statuses.forEach((name, status) -> {
            problems.addAll(ProblemPrinter.within(name, StatusCommand.problems(status)));
            long activeMasters = status.masters().stream()
                    .filter(master -> List.of("leader", "follower").contains(master.state()))
                    .count();
            rows.put(
                    name,
                    List.of(
                            name,
                            TablePrinter.orDash(status.leader()),
                            activeMasters + "/" + status.masters().size(),
                            Integer.toString(status.groups().size()),
                            Long.toString(status.groups().stream()
                                    .filter(StatusCommand::isHealthy)
                                    .count())));
        });
        problems.addAll(0, findDuplicateAdoptions());
        hactl.problemPrinter().printSummary(problems, StatusCommand.MAX_PROBLEMS);
        out.print(hactl.printer()
                .table(List.of("CLUSTER", "LEADER", "MASTERS", "GROUPS", "OK"), List.copyOf(rows.values())));
        out.println();
        printGroups(statuses.values().stream()
                        .mapToInt(status -> status.groups().size())
                        .sum()
                <= StatusCommand.MAX_LISTED_GROUPS);
        statuses.forEach((name, status) -> StatusCommand.printRecentFailovers(out, status.groups(), name + "/"));
        statuses.values()
                .forEach(status -> status.groups()
                        .forEach(group -> StatusCommand.printScheduled(out, group.name(), group.scheduled())));
    }

    /** Finds groups that two clusters have adopted, which neither cluster can detect alone. */
    private List<Problem> findDuplicateAdoptions() {
        Map<String, String> owners = new TreeMap<>();
        List<Problem> problems = new ArrayList<>();
        statuses.forEach((name, status) -> status.groups().forEach(group -> {
            String other = group.epoch() == 0 ? null : owners.put(group.name(), name);
            if (other != null) {
                problems.add(Problem.critical(
                                ProblemCode.GROUP_ADOPTED_TWICE,
                                "The arbiter clusters " + other + " and " + name
                                        + " have both adopted a group of this name.",
                                "If it is one group, list the masters of only one arbiter cluster in its agents' settings.")
                        .withSubject(group.name()));
            }
        }));
        return problems;
    }

    private void printGroups(boolean includeHealthy) {
        List<List<String>> rows = new ArrayList<>();
        int healthyCount = 0;
        for (Map.Entry<String, StatusView> entry : statuses.entrySet()) {
            for (GroupSummary group : entry.getValue().groups()) {
                if (includeHealthy || !StatusCommand.isHealthy(group)) {
                    rows.add(prepend(entry.getKey(), GroupCommand.row(group)));
                } else {
                    healthyCount++;
                }
            }
        }
        PrintWriter out = hactl.context().out();
        if (!rows.isEmpty()) {
            out.print(hactl.printer().table(prepend("CLUSTER", GroupCommand.HEADERS), rows));
        } else if (healthyCount == 0) {
            out.println("No groups.");
        }
        StatusCommand.printHealthyCount(out, healthyCount, rows.isEmpty());
    }

    private static List<String> prepend(String first, List<String> rest) {
        List<String> row = new ArrayList<>(rest);
        row.add(0, first);
        return row;
    }
}
