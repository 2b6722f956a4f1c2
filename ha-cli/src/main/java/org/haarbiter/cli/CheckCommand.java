package org.haarbiter.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.admin.GroupSummary;
import org.haarbiter.admin.GroupView;
import org.haarbiter.admin.ReadinessView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.admin.WhyView;
import org.haarbiter.words.OneLine;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
        name = "check",
        description = {
            "Whether groups are ready to fail over safely, by the masters: each thing that is missing, with what mends it.",
            "With --agent whether this host is ready for an agent. Ends with 1 where something is missing."
        })
final class CheckCommand extends ArbiterCommand {
    private static final List<Path> AGENTS =
            List.of(Path.of("/usr/sbin/ha-agent"), Path.of("/usr/lib/ha-arbiter/agent/bin/ha-agent"));

    @Parameters(paramLabel = "GROUP", arity = "0..1", description = "Only this group.")
    private @Nullable String group;

    @Option(
            names = "--agent",
            paramLabel = "FILE",
            description =
                    "An agent's settings, on its host: the server's settings, the account's privileges with the statement"
                            + " that grants what is missing, disk, ports, masters, certificates. Needs ha-agent there.")
    private @Nullable Path agent;

    /** The paths at which ha-agent is looked for. In a checkout it lies beside this hactl, whose launcher names the place. */
    private static List<Path> agents() {
        List<Path> agents = new ArrayList<>();
        String home = System.getProperty("org.haarbiter.home");
        if (home != null) {
            agents.add(Path.of(home, "scripts", "ha-agent"));
        }
        agents.addAll(AGENTS);
        return agents;
    }

    @Override
    boolean needsMasters() {
        return agent == null;
    }

    @Override
    int run(AdminClient client) throws CliException {
        String only = group;
        List<String> names = only != null
                ? List.of(only)
                : client.read(client.get("/v1/status"), StatusView.class).groups().stream()
                        .map(GroupSummary::name)
                        .toList();
        List<GroupReadiness> found = new ArrayList<>();
        for (String name : names) {
            String path = "/v1/groups/" + segment(name);
            found.add(GroupReadiness.of(
                    client.read(client.get(path), GroupView.class),
                    client.read(client.get(path + "/why"), WhyView.class)));
        }
        if (hactl().forMachines()) {
            hactl().print(client.write(found));
        } else {
            print(found);
        }
        return found.stream().allMatch(GroupReadiness::ready) ? ExitCode.OK : ExitCode.REFUSED;
    }

    private void print(List<GroupReadiness> found) {
        Paint paint = hactl().paint();
        for (GroupReadiness one : found) {
            out().println((one.ready() ? paint.state("ok") + "    " : paint.state("NOT") + "   ")
                    + one.group()
                    + (one.candidates().isEmpty()
                            ? ""
                            : ": " + String.join(", ", one.candidates())
                                    + (one.ready() ? " could take over now" : " could take over, but:")));
            one.missing().forEach(sentence -> out().println("      ! " + paint.problem(OneLine.of(sentence, 8))));
        }
        if (found.isEmpty()) {
            out().println("No groups.");
        }
    }

    @Override
    int runWithoutMasters() throws CliException {
        Path settings = agent;
        if (settings == null || group != null) {
            throw new CliException(ExitCode.USAGE, "--agent checks this host (not with GROUP)");
        }
        Path program = agents().stream()
                .filter(Files::isExecutable)
                .findFirst()
                .orElseThrow(
                        () -> new CliException(
                                ExitCode.USAGE,
                                "--agent: there is no " + AGENTS.get(0)
                                        + " (install ha-arbiter-agent here, or run 'ha-agent check --config FILE' where it is)"));
        try {
            int code = new ProcessBuilder(program.toString(), "check", "--config", settings.toString())
                    .inheritIO()
                    .start()
                    .waitFor();
            return code == 0 ? ExitCode.OK : code == 2 ? ExitCode.USAGE : ExitCode.REFUSED;
        } catch (IOException e) {
            throw new CliException(ExitCode.REFUSED, program + " can't be started: " + e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException(ExitCode.INCOMPLETE, "interrupted");
        }
    }

    /**
     * A group's readiness to fail over safely.
     *
     * @param candidates the members that could take over now
     * @param missing the missing conditions, each with its remedy
     */
    record GroupReadiness(String group, boolean ready, List<String> candidates, List<String> missing) {
        /** Copies the lists. */
        GroupReadiness {
            candidates = List.copyOf(candidates);
            missing = List.copyOf(missing);
        }

        static GroupReadiness of(GroupView view, WhyView why) {
            ReadinessView readiness = view.readiness();
            List<String> candidates =
                    readiness == null || !readiness.missing().isEmpty() ? List.of() : readiness.candidates();
            List<String> missing = new ArrayList<>(view.problems());
            if (readiness != null
                    && !readiness.missing().isEmpty()
                    && missing.stream().noneMatch(sentence -> sentence.contains(readiness.missing()))) {
                missing.add(readiness.missing());
            }
            // What a rule would refuse although every member is well.
            why.protections().stream()
                    .filter(sentence -> sentence.startsWith("not again yet") && !missing.contains(sentence))
                    .forEach(missing::add);
            return new GroupReadiness(view.name(), missing.isEmpty(), candidates, missing);
        }
    }
}
