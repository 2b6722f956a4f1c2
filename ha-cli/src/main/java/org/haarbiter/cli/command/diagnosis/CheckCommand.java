package org.haarbiter.cli.command.diagnosis;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.base.ArbiterCommand;
import org.haarbiter.cli.command.diagnosis.CheckReport.GroupResult;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

@Command(
        name = "check",
        description = {
            "Lists all problems, with an exit code for monitoring. Covers the arbiter cluster and its"
                    + " groups, and shows the replicas that are eligible for promotion. To check a host before its"
                    + " agent starts, run ha-agent check there.",
            "Exits with 0 if there are no problems or only info and acknowledged ones, 8 if the worst is a warning, and 9 if"
                    + " one is critical."
        })
public final class CheckCommand extends ArbiterCommand {
    /**
     * The problems of the fleet status that do not count for a single group. No database group depends on an endpoint
     * group, and a group reports a pause itself if the pause applies to it.
     */
    private static final Set<ProblemCode> FLEET_ONLY_CODES = Set.of(
            ProblemCode.FAILOVER_PAUSED,
            ProblemCode.ENDPOINT_UNHEALTHY,
            ProblemCode.ENDPOINT_UNCHECKED,
            ProblemCode.ENDPOINT_CHECKS_DISAGREE,
            ProblemCode.ENDPOINT_NO_LEADER,
            ProblemCode.ENDPOINT_MEMBERS_DIFFER,
            ProblemCode.ENDPOINT_CAPACITY_EXCEEDED);

    @Parameters(
            paramLabel = "GROUP",
            arity = "0..1",
            description = "Only this group, and the arbiter cluster that it depends on.")
    private @Nullable String group;

    @Override
    protected int run(AdminClient client) throws CliException {
        FetchResult status = fetch(client, "/v1/status");
        StatusView fleet = client.read(status.body(), StatusView.class);
        boolean local = status.exitCode() == ExitCode.NO_LEADER;
        String selectedGroup = group;
        CheckReport report = selectedGroup == null
                ? CheckReport.of(fleet.problems(), readAll(client, fleet.groups(), local))
                : CheckReport.of(
                        fleet.problems().stream()
                                .filter(problem -> !FLEET_ONLY_CODES.contains(problem.code()))
                                .toList(),
                        List.of(read(client, selectedGroup, local)));
        if (hactl().isMachineOutput()) {
            hactl().print(AdminClient.toJson(report));
        } else {
            print(report);
        }
        // One master's view may be stale, so without a leader the severity cannot be trusted.
        return local ? ExitCode.NO_LEADER : report.exitCode();
    }

    private static List<GroupResult> readAll(AdminClient client, List<GroupSummary> groups, boolean local) {
        List<GroupResult> results = new ArrayList<>();
        CliException clusterFailure = null;
        for (GroupSummary summary : groups) {
            try {
                results.add(
                        clusterFailure == null
                                ? read(client, summary.name(), local)
                                : GroupResult.unreadable(summary, clusterFailure));
            } catch (CliException e) {
                results.add(GroupResult.unreadable(summary, e));
                if (e.exitCode() == ExitCode.UNREACHABLE || e.exitCode() == ExitCode.NO_LEADER) {
                    // Every further group would wait for the same timeout.
                    clusterFailure = e;
                }
            }
        }
        return results;
    }

    private static GroupResult read(AdminClient client, String name, boolean local) throws CliException {
        String body = client.get("/v1/groups/" + urlEncode(name) + (local ? "?local=true" : ""));
        return GroupResult.of(client.read(body, GroupView.class));
    }

    private void print(CheckReport report) {
        List<Problem> problems = report.allProblems();
        hactl().problemPrinter().print(problems);
        List<List<String>> rows = new ArrayList<>();
        for (GroupResult result : report.groups()) {
            Severity worst = result.severity();
            rows.add(List.of(
                    result.group(),
                    worst == null ? "ok" : worst.label(),
                    TablePrinter.orDash(String.join(", ", result.candidates()))));
        }
        if (!rows.isEmpty()) {
            out().print(hactl().printer().table(List.of("GROUP", "RESULT", "CANDIDATES"), rows));
            out().println();
        }
        String counts = Stream.of(Severity.CRITICAL, Severity.WARNING, Severity.INFO)
                .map(severity -> problems.stream()
                                .filter(problem -> problem.severity() == severity)
                                .count()
                        + " " + severity.label())
                .collect(Collectors.joining(", "));
        long acknowledged = problems.stream()
                .filter(problem -> problem.severity() == Severity.ACKNOWLEDGED)
                .count();
        out().println(
                        problems.isEmpty()
                                ? "No problems."
                                : counts + (acknowledged == 0 ? "" : ", " + acknowledged + " acknowledged")
                                        + ". Run 'hactl explain CODE' for causes and fixes.");
    }
}
