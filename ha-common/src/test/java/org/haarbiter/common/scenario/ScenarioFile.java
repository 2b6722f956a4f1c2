package org.haarbiter.common.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** What a script writes: its inputs as they stand in the file, and under each what the core said to it, indented. */
public final class ScenarioFile {
    private static final Path DIRECTORY = Path.of("src", "test", "resources", "scenarios");

    private final StringBuilder out = new StringBuilder();

    /** The files of the module under test, by name. */
    public static List<Path> files() throws IOException {
        List<Path> files;
        try (Stream<Path> found = Files.list(DIRECTORY)) {
            files = found.sorted().toList();
        }
        assertThat(files).as("scenario files in %s", DIRECTORY).isNotEmpty();
        assertThat(files)
                .allMatch(file -> file.toString().endsWith(".txt"), "a scenario file (.txt); other files are not run");
        return files;
    }

    /** All transcripts of the module under test, one after the other. */
    public static String readAll() throws IOException {
        StringBuilder text = new StringBuilder();
        for (Path file : files()) {
            text.append(Files.readString(file));
        }
        return text.toString();
    }

    /**
     * Fails where the file doesn't say what the core says now; with -Dscenarios.rewrite=true writes the file anew instead.
     *
     * @param runner takes the file's name and text, returns the text with its outputs derived anew
     */
    public static void check(Path file, BinaryOperator<String> runner) throws IOException {
        String recorded = Files.readString(file);
        String actual = runner.apply(file.toString(), recorded);
        if (Boolean.getBoolean("scenarios.rewrite")) {
            Files.writeString(file, actual);
            return;
        }
        assertThat(recorded)
                .as("%s (-Dscenarios.rewrite=true regenerates it)", file)
                .isEqualTo(actual);
    }

    /**
     * Gives each input to the script, which answers by {@link #print}.
     *
     * @return the text with its outputs derived anew
     * @throws IllegalArgumentException naming file and line, for a line that isn't understood
     */
    public String run(String file, String text, Consumer<ScenarioLine> script) {
        if (!text.startsWith("# ")) {
            throw new IllegalArgumentException(file + ":1: must begin with a comment that describes the scenario (# ...)");
        }
        int lineNumber = 0;
        for (String line : text.lines().toList()) {
            lineNumber++;
            if (line.startsWith(" ")) {
                continue;
            }
            out.append(line).append('\n');
            if (!line.isBlank() && !line.startsWith("#")) {
                script.accept(ScenarioLine.of(file, lineNumber, line));
            }
        }
        return out.toString();
    }

    /** What the core says so many ms after the scenario's beginning. */
    public void print(long millis, String text) {
        out.append("  ").append(millis).append(" ms  ").append(text).append('\n');
    }

    /** How a transcript calls a step or an entry of the log: CandidateSelected is candidate-selected. */
    public static String kind(Class<?> type) {
        return type.getSimpleName().replaceAll("(?<=[a-z])([A-Z])", "-$1").toLowerCase(Locale.ROOT);
    }
}
