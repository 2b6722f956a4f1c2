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

/** A scenario file: input lines, each followed by the core's indented output. */
public final class ScenarioFile {
    private static final Path DIRECTORY = Path.of("src", "test", "resources", "scenarios");

    private final StringBuilder out = new StringBuilder();

    /** The scenario files of the module under test, sorted by name. */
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

    /** The concatenated scenario files of the module under test. */
    public static String readAll() throws IOException {
        StringBuilder text = new StringBuilder();
        for (Path file : files()) {
            text.append(Files.readString(file));
        }
        return text.toString();
    }

    /**
     * Fails if the file differs from the core's current output. {@code -Dscenarios.rewrite=true} regenerates the file
     * instead.
     *
     * @param runner takes the file's name and text, and returns the text with its outputs regenerated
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
     * Passes each input line to the script, which writes its output with {@link #print}.
     *
     * @return the text with its outputs regenerated
     * @throws IllegalArgumentException if a line is invalid; the message names the file and the line
     */
    public String run(String file, String text, Consumer<ScenarioLine> script) {
        if (!text.startsWith("# ")) {
            throw new IllegalArgumentException(
                    file + ":1: must begin with a comment that describes the scenario (# ...)");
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

    /** Records output of the core at the given time since the start of the scenario. */
    public void print(long millis, String text) {
        out.append("  ").append(millis).append(" ms  ").append(text).append('\n');
    }

    /** The name of a step or log entry in scenario files, for example candidate-selected for CandidateSelected. */
    public static String kind(Class<?> type) {
        return type.getSimpleName().replaceAll("(?<=[a-z])([A-Z])", "-$1").toLowerCase(Locale.ROOT);
    }
}
