package org.haarbiter.cli.command.diagnosis;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.cli.CliException;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.common.api.GroupSummary;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.common.api.ReadinessView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.jspecify.annotations.Nullable;

/**
 * The result of {@code hactl check}.
 *
 * @param severity the worst severity of all problems, including those of the groups; null if there are none
 * @param problems the problems of the arbiter cluster and of the fleet as a whole, worst first
 * @param groups by name
 */
public record CheckReport(@Nullable Severity severity, List<Problem> problems, List<GroupResult> groups) {

    /**
     * The result for one group.
     *
     * @param severity the worst severity of the group's problems; null if there are none
     * @param candidates the replicas that are eligible for promotion
     * @param problems worst first
     */
    record GroupResult(String group, @Nullable Severity severity, List<String> candidates, List<Problem> problems) {
        static GroupResult of(GroupView view) {
            ReadinessView readiness = view.readiness();
            return new GroupResult(
                    view.name(),
                    worst(view.problems()),
                    readiness == null || !readiness.blocker().isEmpty() ? List.of() : readiness.candidates(),
                    view.problems());
        }

        /** A group whose own view could not be read. Its problems are taken from the fleet status. */
        static GroupResult unreadable(GroupSummary summary, CliException cause) {
            List<Problem> problems = new ArrayList<>(summary.problems());
            problems.add(Problem.warning(
                            ProblemCode.CHECK_INCOMPLETE,
                            "The group could not be read, so its candidates are unknown: " + cause.getMessage() + ".",
                            "Run 'hactl check " + summary.name() + "' again.")
                    .withSubject(summary.name()));
            problems.sort(Problem.WORST_FIRST);
            return new GroupResult(summary.name(), worst(problems), List.of(), problems);
        }
    }

    static CheckReport of(List<Problem> problems, List<GroupResult> groups) {
        return new CheckReport(worst(merge(problems, groups)), problems, groups);
    }

    /** The problems of the fleet and of all groups. The subject of a group's problem begins with the group's name. */
    List<Problem> allProblems() {
        return merge(problems, groups);
    }

    int exitCode() {
        if (severity == null) {
            return ExitCode.OK;
        }
        return switch (severity) {
            case ACKNOWLEDGED, INFO -> ExitCode.OK;
            case WARNING -> ExitCode.WARNING;
            case CRITICAL -> ExitCode.CRITICAL;
        };
    }

    private static List<Problem> merge(List<Problem> problems, List<GroupResult> groups) {
        List<Problem> all = new ArrayList<>(problems);
        groups.forEach(group -> all.addAll(ProblemPrinter.within(group.group(), group.problems())));
        return all;
    }

    private static @Nullable Severity worst(List<Problem> problems) {
        return problems.stream()
                .map(Problem::severity)
                .max(Comparator.naturalOrder())
                .orElse(null);
    }
}
