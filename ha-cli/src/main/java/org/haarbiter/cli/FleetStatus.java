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
            fleet.failures().forEach(sentence -> hactl.surroundings().err().println("hactl: " + sentence));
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

    private List<String> failures() {
        List<String> sentences = new ArrayList<>();
        failures.forEach((name, failure) -> sentences.add("cluster " + name + ": " + failure.getMessage()
                + (statuses.containsKey(name)
                        ? "; this is what one of its masters knows"
                        : "; its groups are missing here")));
        return sentences;
    }

    private void print() {
        PrintWriter out = hactl.surroundings().out();
        List<String> problems = failures();
        TreeMap<String, List<String>> rows = new TreeMap<>();
        failures.keySet().forEach(name -> rows.put(name, List.of(name, "unreachable", "-", "-", "-")));
        statuses.forEach((name, status) -> {
            StatusCommand.problems(status).forEach(problem -> problems.add("cluster " + name + ": " + problem));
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
        StatusCommand.printProblems(hactl, problems);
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
    private List<String> adoptedTwice() {
        Map<String, String> keepers = new TreeMap<>();
        List<String> sentences = new ArrayList<>();
        statuses.forEach((name, status) -> status.groups().forEach(group -> {
            String other = group.epoch() == 0 ? null : keepers.put(group.name(), name);
            if (other != null) {
                sentences.add(group.name() + ": clusters " + other + " and " + name
                        + " have both adopted a group of this name"
                        + " (if it is one group, leave the masters of only one in its agents' settings)");
            }
        }));
        return sentences;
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
