package org.haarbiter.cli.inspect;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.cli.output.ProblemPrinter;
import org.haarbiter.cli.output.TablePrinter;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.text.TextSanitizer;

/** Prints an inspection as text. What several servers have in common is printed once. */
public record InspectionPrinter(PrintWriter out, TablePrinter printer, InspectionReport report) {

    public void print() {
        out.println(printer.bold("TOPOLOGY") + " (" + report.engine() + ")");
        out.print(printer.table(
                List.of("SERVER", "ROLE", "VERSION", "WRITABLE", "SOURCE", "LAG", "ROUND TRIP"),
                report.servers().stream().map(this::row).toList()));
        section("ONLINE CHANGES", changes(ServerChange.Method.ONLINE));
        section("CHANGES FOR THE NEXT START (no restart now)", changes(ServerChange.Method.CONFIG_FILE));
        section("CHANGES THAT NEED A RESTART", changes(ServerChange.Method.RESTART));
        section(
                "ORDER OF ADOPTION",
                IntStream.range(0, report.steps().size())
                        .mapToObj(i -> (i + 1) + ". " + report.steps().get(i))
                        .toList());
        section("EFFECTS ON APPLICATIONS", report.effects());
        section("ADDED COMMIT LATENCY", commitWaits());
        section(
                "NOT CHECKED",
                perServer(server -> server.notChecked().stream().map(check -> check.check() + ": " + check.reason())));
        section("FILES WRITTEN", report.written());
        out.println();
        new ProblemPrinter(out, printer).print(mergedProblems());
        out.println((report.exitCode() == ExitCode.OK
                        ? "The checks that ran found no obstacle to an adoption."
                        : "Review the problems before an adoption.")
                + " No server was changed.");
    }

    private List<String> row(InspectionReport.Server server) {
        return List.of(
                server.address(),
                server.address().equals(report.primary()) ? "primary" : server.source() == null ? "-" : "replica",
                server.version(),
                server.writable() ? "yes" : "no",
                Objects.requireNonNullElse(server.source(), "-"),
                server.lagSeconds() == null ? "-" : server.lagSeconds() + " s",
                millis(server.roundTripMicros()));
    }

    private List<String> changes(ServerChange.Method method) {
        return subjects(server -> Stream.ofNullable(server.changes()).flatMap(List::stream)).entrySet().stream()
                .filter(entry -> entry.getKey().method() == method)
                .sorted(Comparator.comparingInt(entry -> entry.getKey().stage()))
                .flatMap(entry -> {
                    ServerChange change = entry.getKey();
                    return Stream.of(
                            (change.stage() > 0 ? "stage " + change.stage() + ": " : "") + change.setting() + ": "
                                    + orUnset(change.current()) + " -> " + orUnset(change.desired()) + " ("
                                    + names(entry.getValue()) + ")",
                            "    " + change.reason());
                })
                .filter(line -> !line.isBlank())
                .toList();
    }

    private List<String> commitWaits() {
        List<String> lines = new ArrayList<>();
        for (InspectionReport.CommitWait wait : report.commitWaits()) {
            lines.add(
                    wait.replica() == null
                            ? "Measured by the primary: its semi-sync commits have waited " + millis(wait.maxMicros())
                                    + " on average."
                            : "Round trip from the primary to " + wait.replica() + ": " + millis(wait.minMicros())
                                    + " to " + millis(wait.maxMicros()));
        }
        if (report.servers().size() > 1 && !lines.isEmpty()) {
            lines.add(
                    "The ranges are estimated from hactl's round trips to both servers, and are narrowest on the primary's host.");
        }
        return lines;
    }

    private List<Problem> mergedProblems() {
        return subjects(server -> report.problems().stream()
                        .filter(problem -> problem.subject().equals(server.address()))
                        .map(problem -> problem.withSubject("")))
                .entrySet()
                .stream()
                .map(entry -> entry.getKey().withSubject(names(entry.getValue())))
                .toList();
    }

    private List<String> perServer(Function<InspectionReport.Server, Stream<String>> lines) {
        return subjects(lines).entrySet().stream()
                .map(entry -> entry.getKey() + " (" + names(entry.getValue()) + ")")
                .toList();
    }

    /** The addresses of the servers that have each item. */
    private <T> Map<T, List<String>> subjects(Function<InspectionReport.Server, Stream<T>> items) {
        Map<T, List<String>> subjects = new LinkedHashMap<>();
        for (InspectionReport.Server server : report.servers()) {
            items.apply(server)
                    .distinct()
                    .forEach(item -> subjects.computeIfAbsent(item, key -> new ArrayList<>())
                            .add(server.address()));
        }
        return subjects;
    }

    private String names(List<String> addresses) {
        return addresses.size() > 1 && addresses.size() == report.servers().size()
                ? "all servers"
                : String.join(", ", addresses);
    }

    private void section(String title, List<String> lines) {
        if (!lines.isEmpty()) {
            out.println();
            out.println(printer.bold(title));
            lines.forEach(line -> out.println("  " + line));
        }
    }

    private static String orUnset(String value) {
        return value.isEmpty() ? "unset" : TextSanitizer.sanitize(value);
    }

    private static String millis(long micros) {
        return String.format(Locale.ROOT, "%.2f ms", micros / 1_000.0);
    }
}
