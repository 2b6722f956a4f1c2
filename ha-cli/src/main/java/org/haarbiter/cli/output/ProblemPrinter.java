package org.haarbiter.cli.output;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.Severity;

/** Prints problems in the same form for every command: worst first, each with its remedy on a second line. */
public final class ProblemPrinter {
    private static final int MAX_SUBJECTS = 5;
    private static final int MAX_MESSAGES_PER_CODE = 2;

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
        if (!problems.isEmpty()) {
            out.println(printer.bold("PROBLEMS"));
            problems.stream().sorted(Problem.WORST_FIRST).forEach(problem -> printFolded(List.of(problem)));
            out.println();
        }
    }

    /**
     * Like {@link #print}, but a repeated problem takes one entry, and acknowledged warnings are only counted. So are
     * the entries beyond the limit, unless they are critical or failures, and information that shares one remedy.
     */
    public void printSummary(List<Problem> problems, int limit) {
        if (problems.isEmpty()) {
            return;
        }
        out.println(printer.bold("PROBLEMS"));
        List<Problem> omitted = new ArrayList<>();
        List<Problem> acknowledged = new ArrayList<>();
        List<List<Problem>> entries = fold(problems);
        List<List<Problem>> sharingRemedy = removeInfoSharingRemedy(entries);
        int printed = 0;
        for (List<Problem> entry : entries) {
            Problem first = entry.get(0);
            boolean urgent = first.severity() == Severity.CRITICAL
                    || (first.severity() == Severity.WARNING && first.code().isFailure());
            if (first.severity() == Severity.ACKNOWLEDGED) {
                acknowledged.addAll(entry);
            } else if (urgent || printed < limit) {
                printFolded(entry);
                printed++;
            } else {
                omitted.addAll(entry);
            }
        }
        for (List<Problem> same : sharingRemedy) {
            out.println("  " + printer.state(Severity.INFO.label()) + " " + countByCode(same) + ": "
                    + oneLine(same.get(0).remedy()));
        }
        printCounts("... and " + omitted.size() + " more", omitted);
        printCounts(acknowledged.size() + " acknowledged", acknowledged);
        out.println();
    }

    /** Groups the problems by severity and code, worst first. A few different messages stay apart. */
    private static List<List<Problem>> fold(List<Problem> problems) {
        List<List<Problem>> entries = new ArrayList<>();
        List<Problem> sorted = problems.stream().sorted(Problem.WORST_FIRST).toList();
        for (List<Problem> kind : groupBy(sorted, problem -> problem.severity() + " " + problem.code())) {
            Collection<List<Problem>> byMessage = groupBy(kind, Problem::message);
            entries.addAll(byMessage.size() <= MAX_MESSAGES_PER_CODE ? byMessage : List.of(kind));
        }
        return entries;
    }

    /** Takes out the entries for information that have the same remedy as another. Returns them by remedy. */
    private static List<List<Problem>> removeInfoSharingRemedy(List<List<Problem>> entries) {
        List<List<Problem>> removed = new ArrayList<>();
        Map<String, List<List<Problem>>> byRemedy = entries.stream()
                .filter(entry -> entry.get(0).severity() == Severity.INFO
                        && !entry.get(0).remedy().isEmpty())
                .collect(
                        Collectors.groupingBy(entry -> entry.get(0).remedy(), LinkedHashMap::new, Collectors.toList()));
        for (List<List<Problem>> same : byRemedy.values()) {
            if (same.size() > 1) {
                entries.removeAll(same);
                removed.add(same.stream().flatMap(List::stream).toList());
            }
        }
        return removed;
    }

    private static String countByCode(List<Problem> problems) {
        return groupBy(problems, problem -> problem.code().name()).stream()
                .map(same -> same.size() + " " + same.get(0).code())
                .collect(Collectors.joining(", "));
    }

    private static Collection<List<Problem>> groupBy(List<Problem> problems, Function<Problem, String> key) {
        return problems.stream()
                .collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()))
                .values();
    }

    private void printCounts(String heading, List<Problem> problems) {
        if (!problems.isEmpty()) {
            out.println("  " + heading + ": " + countByCode(problems) + ". Run 'hactl check' to list all.");
        }
    }

    /** Prints problems of one severity and code. If their texts differ, the first is the example. */
    private void printFolded(List<Problem> entry) {
        Problem first = entry.get(0);
        List<String> subjects = entry.stream()
                .map(Problem::subject)
                .filter(subject -> !subject.isEmpty())
                .distinct()
                .toList();
        String names = subjects.stream().limit(MAX_SUBJECTS).collect(Collectors.joining(", "))
                + (subjects.size() > MAX_SUBJECTS ? " and " + (subjects.size() - MAX_SUBJECTS) + " more" : "");
        boolean same = entry.stream().allMatch(problem -> problem.text().equals(first.text()));
        out.println("  " + printer.state(first.severity().label()) + " "
                + printer.bold(first.code().name()) + (names.isEmpty() ? "" : " " + names)
                + (same ? "" : " (the first of " + entry.size() + "; 'hactl check' lists all)") + ": "
                + oneLine(first.message()));
        if (!first.remedy().isEmpty()) {
            out.println("      " + oneLine(first.remedy()));
        }
    }

    /** A message may quote a multi-line server error, whose lines could be mistaken for further problems. */
    private static String oneLine(String text) {
        return text.replace('\n', ' ');
    }
}
