package org.haarbiter.cli.command;

import static org.haarbiter.cli.client.AdminClient.urlEncode;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.client.AdminClient;
import org.haarbiter.cli.command.CheckReport.GroupResult;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "check",
        description = {
            "Lists every problem of the arbiter cluster and its groups, worst first, and the replicas that are eligible for promotion.",
            "With --agent, checks whether this host is ready for an agent.",
            "Exits with 0 if there are no problems or only info, 8 if the worst is a warning, and 9 if one is critical."
        })
final class CheckCommand extends ArbiterCommand {
    private static final List<Path> AGENT_PATHS =
            List.of(Path.of("/usr/sbin/ha-agent"), Path.of("/usr/lib/ha-arbiter/agent/bin/ha-agent"));

    /**
     * The problems of the fleet status that do not count for a single group. No database group depends on an endpoint group, and a
     * group reports a pause itself if the pause applies to it.
     */
    private static final Set<ProblemCode> FLEET_ONLY_CODES = Set.of(
            ProblemCode.FAILOVER_PAUSED,
            ProblemCode.ENDPOINT_UNHEALTHY,
            ProblemCode.ENDPOINT_UNCHECKED,
            ProblemCode.ENDPOINT_CHECKS_DISAGREE,
            ProblemCode.ENDPOINT_CAPACITY_EXCEEDED);

    @Parameters(
            paramLabel = "GROUP",
            arity = "0..1",
            description = "Only this group, and the arbiter cluster that it depends on.")
    private @Nullable String group;

    @Option(
            names = "--agent",
            paramLabel = "FILE",
            description =
                    "The settings file of an agent on this host. Checks the server's settings, the account's privileges (with the statement"
                            + " that grants missing ones), disk, ports, masters and certificates. Requires ha-agent on this host.")
    private @Nullable Path agentConfig;

    /** The paths to search for ha-agent. In a checkout it is next to hactl, whose launcher sets the home directory. */
    private static List<Path> agentPaths() {
        List<Path> paths = new ArrayList<>();
        String home = System.getProperty("org.haarbiter.home");
        if (home != null) {
            paths.add(Path.of(home, "scripts", "ha-agent"));
        }
        paths.addAll(AGENT_PATHS);
        return paths;
    }

    @Override
    boolean needsMasters() {
        return agentConfig == null;
    }

    @Override
    int run(AdminClient client) throws CliException {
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
        out().println(
                        problems.isEmpty()
                                ? "No problems."
                                : counts + ". Run 'hactl explain CODE' for causes and fixes.");
    }

    @Override
    int runWithoutMasters() throws CliException {
        Path settings = agentConfig;
        if (settings == null || group != null) {
            throw new CliException(ExitCode.USAGE, "--agent checks this host and cannot be combined with GROUP");
        }
        Path program = agentPaths().stream()
                .filter(Files::isExecutable)
                .findFirst()
                .orElseThrow(
                        () -> new CliException(
                                ExitCode.USAGE,
                                "--agent: there is no " + AGENT_PATHS.get(0)
                                        + " (install ha-arbiter-agent here, or run 'ha-agent check --config FILE' on the agent's host)"));
        try {
            int code = new ProcessBuilder(program.toString(), "check", "--config", settings.toString())
                    .inheritIO()
                    .start()
                    .waitFor();
            return switch (code) {
                case ExitCode.OK, ExitCode.USAGE, ExitCode.WARNING, ExitCode.CRITICAL -> code;
                default -> ExitCode.REJECTED;
            };
        } catch (IOException e) {
            throw new CliException(ExitCode.REJECTED, program + " cannot be started: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.INCOMPLETE, "interrupted");
        }
    }
}
