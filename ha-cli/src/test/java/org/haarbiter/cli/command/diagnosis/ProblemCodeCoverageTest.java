package org.haarbiter.cli.command.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A stable problem code needs a test that raises it. Many such tests need servers, so this one reads their sources. */
class ProblemCodeCoverageTest {
    private static final Path LIST = Path.of("src/test/resources/problem-code-tests.properties");
    private static final List<String> MODULES = List.of(
            "ha-common", "ha-agent", "ha-master", "ha-cli", "dns-adapter/providers", "integration-tests/system-tests");

    /** A comment, a problem that the test creates, or the start of an assertion that a problem is absent. */
    private static final Pattern NOT_AN_EXPECTATION = Pattern.compile("(?m)^\\s*(//|/?\\*).*"
            + "|(?<!isEqualTo\\()(new Problem|Problem\\.(info|warning|critical))\\(\\s*ProblemCode\\.\\w+"
            + "|(doesNotContain|noneMatch|!has\\w*)\\(.*|!= ProblemCode\\.\\w+");

    private final Properties testsByCode = new Properties();

    @BeforeEach
    void readList() throws IOException {
        try (Reader reader = Files.newBufferedReader(LIST)) {
            testsByCode.load(reader);
        }
    }

    @Test
    void everyStableCodeIsListed() {
        assertThat(testsByCode.stringPropertyNames())
                .as("the codes in %s", LIST)
                .containsExactlyInAnyOrderElementsOf(TroubleshootingGuide.entries().stream()
                        .filter(entry -> !entry.description().endsWith("This code is experimental."))
                        .map(TroubleshootingGuide.Entry::code)
                        .toList());
    }

    @Test
    void everyListedTestExpectsItsCode() throws IOException {
        List<Path> sources = new ArrayList<>();
        for (String module : MODULES) {
            try (Stream<Path> files = Files.walk(Path.of("..", module, "src", "test"))) {
                files.forEach(sources::add);
            }
        }

        List<String> untested = new ArrayList<>(testsByCode.stringPropertyNames());
        for (String code : testsByCode.stringPropertyNames()) {
            String test = testsByCode.getProperty(code);
            boolean scenario = test.endsWith(".txt");
            Path name = Path.of(scenario ? test : test + ".java");
            for (Path source :
                    sources.stream().filter(path -> path.endsWith(name)).toList()) {
                String text = Files.readString(source);
                if (scenario ? scenarioRaises(text, code) : classExpects(text, code)) {
                    untested.remove(code);
                }
            }
        }
        assertThat(untested)
                .as("codes whose test in %s does not expect them", LIST)
                .isEmpty();
    }

    @Test
    void sampleDataAndAbsenceDoNotCount() {
        assertThat(classExpects("assertThat(codes).contains(ProblemCode.A);", "A"))
                .isTrue();
        assertThat(classExpects("assertThat(codes).doesNotContain(ProblemCode.A);", "A"))
                .isFalse();
        assertThat(classExpects("report(Problem.info(ProblemCode.A, message, remedy));", "A"))
                .isFalse();
        assertThat(scenarioRaises("heartbeat db1 problem-code=A\n  0 ms  INFO db1: Text. [A]", "A"))
                .isFalse();
    }

    private static boolean scenarioRaises(String scenario, String code) {
        return scenario.contains("[" + code + "]") && !scenario.contains("=" + code);
    }

    private static boolean classExpects(String source, String code) {
        return Pattern.compile("\\b" + code + "\\b")
                .matcher(NOT_AN_EXPECTATION.matcher(source).replaceAll(""))
                .find();
    }
}
