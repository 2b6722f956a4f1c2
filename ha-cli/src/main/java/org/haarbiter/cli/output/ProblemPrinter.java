package org.haarbiter.cli.output;

import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;

/** Prints problems in the same form for every command: worst first, each with its remedy on a second line. */
public final class ProblemPrinter {
    private final PrintWriter out;
    private final TablePrinter printer;

    public ProblemPrinter(PrintWriter out, TablePrinter printer) {
        this.out = out;
        this.printer = printer;
    }

    /** Prefixes each subject with the name of its group or arbiter cluster, for a list that covers several of them. */
    public static List<Problem> within(String owner, List<Problem> problems) {
        return problems.stream()
                .map(problem -> problem.withSubject(
                        problem.subject().isEmpty() || problem.subject().equals(owner)
                                ? owner
                                : owner + "/" + problem.subject()))
                .toList();
    }

    /** The problems as one line, for an error message or a progress report. */
    public static String inline(List<Problem> problems) {
        return problems.stream()
                .sorted(Problem.WORST_FIRST)
                .map(Problem::toString)
                .collect(Collectors.joining(" "));
    }

    /** Prints all problems under a heading, followed by an empty line. Prints nothing if there are none. */
    public void print(List<Problem> problems) {
        print(problems, problems.size());
    }

    /** Prints the worst {@code limit} problems, and counts the others by code. */
    public void print(List<Problem> problems, int limit) {
        if (problems.isEmpty()) {
            return;
        }
        List<Problem> sorted = problems.stream().sorted(Problem.WORST_FIRST).toList();
        out.println(printer.bold("PROBLEMS"));
        sorted.stream().limit(limit).forEach(this::printOne);
        if (sorted.size() > limit) {
            Map<String, Long> counts = sorted.stream()
                    .skip(limit)
                    .collect(Collectors.groupingBy(
                            problem -> problem.code().name(), TreeMap::new, Collectors.counting()));
            out.println("  ... and " + (sorted.size() - limit) + " more: "
                    + counts.entrySet().stream()
                            .map(count -> count.getValue() + " " + count.getKey())
                            .collect(Collectors.joining(", "))
                    + ". Run 'hactl check' to list all.");
        }
        out.println();
    }

    private void printOne(Problem problem) {
        out.println("  " + printer.state(problem.severity().label()) + " "
                + printer.bold(problem.code().name())
                + (problem.subject().isEmpty() ? "" : " " + problem.subject()) + ": " + oneLine(problem.message()));
        if (!problem.remedy().isEmpty()) {
            out.println("      " + oneLine(problem.remedy()));
        }
    }

    /** A message may quote a multi-line server error, whose lines could be mistaken for further problems. */
    private static String oneLine(String text) {
        return text.replace('\n', ' ');
    }
}
