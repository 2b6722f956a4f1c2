package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.master.scenario.ScenarioState;
import org.haarbiter.master.scenario.ScenarioState.Advice;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * Operators paste the commands that remedies name. In every state of every master scenario, this test runs each command
 * that a problem, a verdict or a rejection names, and requires that the leader accepts it. Commands that are joined by
 * ", then" run in that order. A remedy that no scenario raises must be listed in {@link #OTHER_TESTS}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RemediesTest {
    private static final Path ROOT = Path.of("..");
    private static final Path OTHER_TESTS = Path.of("src/test/resources/remedies-without-scenario.txt");

    private static final Path CONDITIONS = Path.of("src/test/resources/remedies-with-condition.txt");

    /** Stands for an expression in a string concatenation. */
    private static final char VALUE = '\u00a7';

    /** Matches the source of a class that creates problems or verdicts. */
    private static final Pattern ADVISING_CLASS = Pattern.compile(
            "Problem\\.(info|warning|critical)\\(|new Problem\\(|\\bRemedy\\b|new (Verdict\\.)?(Block|Skip)\\(");

    /** Matches {@code Remedy.run}, whose last argument begins with the command's name. */
    private static final Pattern REMEDY_RUN = Pattern.compile(
            "(?:Remedy\\.|return )run\\(\\s*(?:\"([^\"]+)\")?[^;]*?,\\s+\"([a-z][a-z-]+(?: [a-z-]+)*)[ \"]");

    /** Matches the rest of a statement in which an agent creates a problem. */
    private static final Pattern AGENT_PROBLEM =
            Pattern.compile("ProblemCode\\.(\\w+),(?:\"[^\"]*\"|(?!ProblemCode)[^;\"])*+");

    /** The message of a problem that a scenario's agent reports with the setting {@code problem-code}. */
    private static final String REPORTED = "A problem.";

    /** Matches the commands that need more of a master than a scenario has. */
    private static final Pattern OUTSIDE_CORE = Pattern.compile("dns repair|send-report|master .*");

    /** Matches a formatted method. The groups are its indentation, name and body. */
    private static final Pattern METHOD =
            Pattern.compile("(?ms)^( {4}| {8})(?!.{0,16}record )(?:[\\w<>]+ )+(\\w+)\\([^;{]*\\{\n(.*?)^\\1}$");

    private static final Pattern CALL = Pattern.compile("(?<![.\\w])(\\w+)\\(");

    /** A command in a text of the product. */
    private record Use(String command, String text) {}

    /** One example of each kind of failure in each scenario. */
    private final Map<String, String> failures = new TreeMap<>();

    private final Set<Use> accepted = new HashSet<>();

    /** The commands under "Fix" in the reference by problem code, and those of agents by {@code agent CODE}. */
    private final Map<String, List<NamedCommand>> fixes = new HashMap<>();

    /** The agents' remedies whose commands are in {@link #fixes}. */
    private final Set<Use> ofAgents = new HashSet<>();

    /** Each key of {@link #fixes} with the name of a command that was accepted in a state with that problem. */
    private final Set<String> acceptedFixes = new HashSet<>();

    /** The rows of {@link #CONDITIONS}, and those that have applied. */
    private final List<List<String>> conditions = new ArrayList<>();

    private final Set<List<String>> usedConditions = new HashSet<>();

    /** The keys of {@link #fixes} that {@link #OTHER_TESTS} lists. */
    private final Set<String> testedElsewhere = new HashSet<>();

    /** The failure of each run of hactl in the current scenario, or an empty text. Each remedy is run once. */
    private final Map<String, String> results = new HashMap<>();

    @BeforeAll
    void runAllRemedies(@TempDir Path directory) throws IOException {
        conditions.addAll(rows(CONDITIONS));
        rows(OTHER_TESTS).forEach(row -> testedElsewhere.add(row.get(0)));
        for (String entry : Files.readString(ROOT.resolve("docs/reference/problem-codes.md"))
                .split("\n### ", -1)) {
            int fix = entry.indexOf("**Fix:**");
            if (fix >= 0) {
                fixes.put(
                        entry.substring(0, entry.indexOf('\n')),
                        NamedCommand.findAll(entry.substring(fix).replace('\n', ' ')));
            }
        }
        for (Path file : files("ha-agent/src/main/java")) {
            Matcher problem = AGENT_PROBLEM.matcher(Files.readString(file));
            while (problem.find()) {
                for (Use use : usesIn(problem.group())) {
                    ofAgents.add(use);
                    fixes.computeIfAbsent("agent " + problem.group(1), key -> new ArrayList<>())
                            .addAll(NamedCommand.findAll(use.text()));
                }
            }
        }
        try (RemedyRunner runner = new RemedyRunner(directory)) {
            for (Path file : files("ha-master/src/test/resources/scenarios")) {
                results.clear();
                ScenarioState.visit(file.getFileName().toString(), Files.readString(file), state -> {
                    for (Advice advice : state.advice()) {
                        runRemedy(runner, state, advice);
                        runFixes(runner, state, advice, String.valueOf(advice.code()));
                        if (advice.text().startsWith(REPORTED)) {
                            runFixes(runner, state, advice, "agent " + advice.code());
                        }
                    }
                });
            }
        }
    }

    private void runRemedy(RemedyRunner runner, ScenarioState state, Advice advice) {
        if (!advice.text().contains("hactl ")) {
            return;
        }
        for (List<NamedCommand> steps : sequences(NamedCommand.findAll(advice.text()))) {
            String failure = run(runner, state, advice, steps);
            if (failure != null) {
                if (conditions.stream()
                        .filter(row -> advice.text().contains(row.get(0)) && failure.contains(row.get(1)))
                        .findFirst()
                        .map(usedConditions::add)
                        .isPresent()) {
                    continue;
                }
                failures.putIfAbsent(
                        (advice.code() + advice.text() + failure).replaceAll("[0-9.]+", "")
                                + state.location().replaceAll(":.*", ""),
                        state.location() + ": " + advice.text() + "\n    " + failure + "\n");
                continue;
            }
            for (NamedCommand step : steps) {
                accepted.add(new Use(step.name(), advice.text()));
                acceptedFixes.add(advice.code() + " " + step.name());
            }
        }
    }

    /** A fix covers several states, so each of its commands must work in one of them. */
    private void runFixes(RemedyRunner runner, ScenarioState state, Advice advice, String key) {
        for (List<NamedCommand> steps : sequences(fixes.getOrDefault(key, List.of()))) {
            List<String> keys =
                    steps.stream().map(step -> key + " " + step.name()).toList();
            if (!testedElsewhere.contains(key)
                    && !acceptedFixes.containsAll(keys)
                    && run(runner, state, advice, steps) == null) {
                acceptedFixes.addAll(keys);
            }
        }
    }

    private static List<List<NamedCommand>> sequences(List<NamedCommand> commands) {
        List<List<NamedCommand>> sequences = new ArrayList<>();
        for (NamedCommand command : commands) {
            if (command.runnable() && !OUTSIDE_CORE.matcher(command.name()).matches()) {
                if (!command.followsPrevious() || sequences.isEmpty()) {
                    sequences.add(new ArrayList<>());
                }
                sequences.getLast().add(command);
            }
        }
        return sequences;
    }

    /** Returns the failure; null if the steps work. Where the reader chooses a member, one must work. */
    private @Nullable String run(RemedyRunner runner, ScenarioState state, Advice advice, List<NamedCommand> steps) {
        List<String> members = state.members();
        boolean concernsMember =
                members.contains(advice.subject()) && !steps.get(0).name().equals("promote");
        List<List<List<String>>> choices = (concernsMember || !steps.get(0).needsMember()
                        ? List.of(advice.subject())
                        : members)
                .stream()
                        .map(member -> steps.stream()
                                .map(step -> step.complete(ScenarioState.GROUP, member, advice.code()))
                                .toList())
                        .toList();
        if (steps.size() == 1 && choices.stream().anyMatch(lines -> runner.isKnownToWork(state, lines.get(0)))) {
            return null;
        }
        List<String> errors = new ArrayList<>();
        for (List<List<String>> lines : choices) {
            String error = results.computeIfAbsent(
                    lines + advice.text().replaceAll("[0-9.]+ m?s\\b", ""),
                    key -> Objects.requireNonNullElse(runner.run(state, toStop(lines.get(0), members), lines), ""));
            if (error.isEmpty()) {
                return null;
            }
            errors.add(error);
        }
        return errors.isEmpty() ? "no member has reported" : String.join("\n    ", errors);
    }

    /** Removing a member or a group is the advice for those that are gone for good. */
    private static List<String> toStop(List<String> line, List<String> members) {
        return switch (line.get(0) + " " + line.get(1)) {
            case "member remove" -> List.of(line.get(3));
            case "group forget" -> members;
            default -> List.of();
        };
    }

    @Test
    void everyNamedCommandIsAccepted() {
        assertThat(String.join("", failures.values())).isEmpty();
        assertThat(conditions).as("rows of %s", CONDITIONS).containsExactlyInAnyOrderElementsOf(usedConditions);
        assertThat(accepted).hasSizeGreaterThan(100);
    }

    @Test
    void everyRemedyIsRunByATest() throws IOException {
        Set<String> notRun = new TreeSet<>();
        fixes.forEach((code, commands) -> commands.stream()
                .filter(command -> !acceptedFixes.contains(code + " " + command.name()))
                .forEach(command -> notRun.add(code + " | " + command.name())));
        for (String module : List.of("ha-common", "ha-agent", "ha-master", "ha-cli")) {
            for (Path file : files(module + "/src/main/java")) {
                String source = Files.readString(file);
                if (ADVISING_CLASS.matcher(source).find()) {
                    usesIn(source).stream()
                            .filter(use -> !ofAgents.contains(use) && !wasAccepted(use))
                            .forEach(
                                    use -> notRun.add(file.getFileName() + " | " + use.command() + " | " + use.text()));
                }
            }
        }
        for (List<String> row : rows(OTHER_TESTS)) {
            boolean used =
                    notRun.removeIf(use -> use.startsWith(row.get(0) + " | " + row.get(1)) && use.contains(row.get(2)));
            if (!used || !(row.get(3).startsWith("-") || assertsAndRuns(row))) {
                notRun.add("This line does not apply: " + row);
            }
        }
        assertThat(String.join("\n", notRun))
                .as("commands that need a scenario, or a line in %s", OTHER_TESTS)
                .isEmpty();
    }

    private boolean wasAccepted(Use inSource) {
        Pattern pattern = Pattern.compile(Arrays.stream(inSource.text().split(String.valueOf(VALUE), -1))
                .map(Pattern::quote)
                .collect(Collectors.joining(".*"))
                .replaceFirst("^\\\\Q\\\\E\\.\\*", ""));
        return accepted.stream()
                .anyMatch(use -> use.command().equals(inSource.command())
                        && pattern.matcher(use.text()).find());
    }

    private static List<Use> usesIn(String source) {
        List<String> texts = new ArrayList<>(SuggestedCommandsTest.stringLiterals(source, VALUE));
        Matcher call = REMEDY_RUN.matcher(source);
        while (call.find()) {
            texts.add(Objects.requireNonNullElse(call.group(1), "") + VALUE + ", run 'hactl "
                    + call.group(2).strip() + " ");
        }
        List<Use> uses = new ArrayList<>();
        for (String text : texts) {
            NamedCommand.findAll(text).forEach(command -> uses.add(new Use(command.name(), text)));
        }
        return uses;
    }

    /** True if the row's test method names the problem, and has the command in a later statement. */
    private static boolean assertsAndRuns(List<String> row) throws IOException {
        String problem = row.size() > 4 ? row.get(4) : row.get(2).isEmpty() ? row.get(0) : row.get(2);
        String command = row.get(1);
        // As a command line, as separate arguments, or as what hactl sends.
        Pattern pattern = Pattern.compile(
                Pattern.quote(problem) + ".*?;\n.*?(\"" + command.replace(" ", "(\",\\s+\"| )")
                        + "[\" ]|new AdminCommand\\.(?i:"
                        + (command.equals("group set") ? "SetPolicy" : command.replaceAll("[ -]", "")) + ")\\()",
                Pattern.DOTALL);
        String[] test = row.get(3).split("#", 2);
        for (String module : List.of("ha-master", "ha-cli", "integration-tests/system-tests")) {
            for (Path file : files(module + "/src/test/java")) {
                if (test.length == 2 && file.endsWith(test[0] + ".java")) {
                    return pattern.matcher(withHelpers(Files.readString(file), test[1]))
                            .find();
                }
            }
        }
        return false;
    }

    /**
     * A method's body without comments, in which each statement is followed by the methods of the same file that it
     * calls. Empty if there is no such method.
     */
    private static String withHelpers(String source, String method) {
        Map<String, String> bodies = METHOD.matcher(source.replaceAll("(?m)^ *//.*\n", ""))
                .results()
                .collect(Collectors.toMap(match -> match.group(2), match -> match.group(3), String::concat));
        StringBuilder text = new StringBuilder();
        for (String statement : bodies.getOrDefault(method, "").split("(?<=;\n)", -1)) {
            text.append(statement);
            CALL.matcher(statement).results().forEach(call -> text.append(bodies.getOrDefault(call.group(1), "")));
        }
        return text.toString();
    }

    private static List<List<String>> rows(Path table) throws IOException {
        return Files.readAllLines(table).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .map(line -> List.of(line.split(" *\\| *", -1)))
                .toList();
    }

    private static List<Path> files(String directory) throws IOException {
        try (Stream<Path> files = Files.walk(ROOT.resolve(directory))) {
            return files.filter(Files::isRegularFile).sorted().toList();
        }
    }
}
