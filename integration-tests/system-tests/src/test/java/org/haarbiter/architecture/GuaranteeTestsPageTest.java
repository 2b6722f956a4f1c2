package org.haarbiter.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.cluster.FaultScenarios;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The page that lists each guarantee with its test is complete, and names only what exists. */
class GuaranteeTestsPageTest {
    private static final String PAGE = "docs/reference/guarantee-tests.md";

    @ParameterizedTest
    @ValueSource(strings = {"guarantees.md", "design-notes.md"})
    void everySectionOfTheGuaranteesHasARow(String page) throws IOException {
        List<String> links = findAll("(?m)^## (?!Limitations)(.+)$", read("docs/explanation/" + page)).stream()
                .map(heading -> heading.toLowerCase(Locale.ROOT)
                        .replaceAll("[^a-z0-9 -]", "")
                        .replace(' ', '-'))
                .toList();
        assertThat(findAll(Pattern.quote(page) + "#([\\w-]+)", read(PAGE))).containsAll(links);
    }

    /** The last cell of each row. */
    static List<String> commandCells() throws IOException {
        return findAll("(?m)^\\| (?!guarantee |---).* \\| (.*) \\|$", read(PAGE));
    }

    @ParameterizedTest
    @MethodSource("commandCells")
    void commandExists(String cell) throws IOException {
        assertThat(cell).matches("`(scripts/bench\\.sh|system_test|unit_test) [^`]+`.*");
        String command = findAll("`([^`]+)`", cell).get(0);
        String[] words = command.split(" ", -1);
        switch (words[0]) {
            case "system_test" -> assertTestExists("integration-tests/system-tests", words[1]);
            case "unit_test" -> assertTestExists(words[1], words[2]);
            default -> {
                List<String> usage = findAll("(scripts/bench\\.sh " + words[1] + " .*(?:\n +\\[.*)*)", read(words[0]));
                assertThat(usage).as("the usage of " + words[1]).isNotEmpty();
                assertThat(findAll("(--[\\w-]+)", usage.get(0))).containsAll(findAll(" (--[\\w-]+)", command));
                // Throws for an unknown name.
                findAll("--scenario (\\S+)", command).forEach(FaultScenarios::named);
            }
        }
    }

    private static void assertTestExists(String module, String test) throws IOException {
        String[] names = test.split("#", -1);
        try (Stream<Path> files = Files.walk(Checkout.root().resolve(module).resolve("src/test/java"))) {
            List<Path> found =
                    files.filter(file -> file.endsWith(names[0] + ".java")).toList();
            assertThat(found).as(names[0] + " in " + module).hasSize(1);
            if (names.length > 1) {
                assertThat(findAll("(?m)^    void (\\w+)\\(", Files.readString(found.get(0))))
                        .contains(names[1]);
            }
        }
    }

    private static String read(String file) throws IOException {
        return Files.readString(Checkout.root().resolve(file));
    }

    private static List<String> findAll(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }
}
