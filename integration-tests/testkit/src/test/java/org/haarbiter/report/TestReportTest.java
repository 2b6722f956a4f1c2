package org.haarbiter.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.haarbiter.report.TestReport.Prerequisite;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The samples have the form that Surefire 3.5.4 writes. */
class TestReportTest {
    private static final String NEEDS_ROOT = """
            <testcase name="cut"><skipped type="org.opentest4j.TestAbortedException">\
            <![CDATA[org.opentest4j.TestAbortedException: Assumption failed: needs root, to cut
            \tat org.junit.jupiter.api.Assumptions.assumeTrue]]></skipped></testcase>""";

    @TempDir
    private Path home = Path.of("");

    @BeforeEach
    void writeTwoPassingTests() throws IOException {
        Files.writeString(
                Files.createDirectory(home.resolve("scripts")).resolve("suites.txt"),
                "# a comment\nunit a\nengines b\nmember c\n");
        writeReport("unit", "QuickTest", 0.5, "<testcase name=\"a\"/><testcase name=\"b\"/>");
    }

    @Test
    void countsTestsOfAllSuitesAndListsSlowestClassFirst() throws IOException {
        writeReport("engines", "SlowIT", 61.2, "<testcase name=\"c\"><system-out>text</system-out></testcase>");

        TestReport report = report("[INFO] Running org.haarbiter.SlowIT\n");

        assertThat(report.succeeded()).isTrue();
        assertThat(report.text()).isEqualTo("""

                Slowest classes:
                    61.2 s  SlowIT
                     0.5 s  QuickTest

                3 passed, 0 failed, 0 skipped
                """);
    }

    @Test
    void listsEveryFailureWithReportAndRetainedLogs() throws IOException {
        writeReport("engines", "BrokenIT", 1, """
                <testcase name="lost"><failure message="&#10;expected: 0&#10; but was: 2" type="AssertionError"/></testcase>
                <testcase name=""><error type="java.io.IOException"/></testcase>""");
        Path keptDir = Files.createDirectory(home.resolve("kept"));

        TestReport report = report("logs are kept in %s if this fails\nlogs are kept in %s if this fails\n"
                .formatted(keptDir, home.resolve("deleted")));

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text())
                .contains(
                        "BrokenIT.lost: expected: 0 but was: 2",
                        "BrokenIT: java.io.IOException",
                        "target/tests/engines/TEST-BrokenIT.xml",
                        keptDir.toString())
                .doesNotContain("deleted")
                .endsWith("\n2 passed, 2 failed, 0 skipped\n");
    }

    @Test
    void skipIsExpectedIfPrerequisiteIsMissing() throws IOException {
        writeReport("engines", "CutIT", 1, NEEDS_ROOT);

        TestReport report = report("", Prerequisite.ROOT);

        assertThat(report.succeeded()).isTrue();
        assertThat(report.text())
                .contains("\n  CutIT.cut: needs root, to cut\n")
                .endsWith(" 0 failed, 1 skipped\n");
    }

    @Test
    void skipFailsRunIfOnlyAnotherPrerequisiteIsMissing() throws IOException {
        writeReport("engines", "CutIT", 1, NEEDS_ROOT);

        TestReport report = report("", Prerequisite.IPV6);

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).contains("UNEXPECTED CutIT.cut: needs root, to cut", "Unexpected skips: 1");
    }

    @Test
    void disabledTestFailsRun() throws IOException {
        writeReport("unit", "OffTest", 0, "<testcase name=\"a\"><skipped message=\"flaky\"/></testcase>");

        TestReport report = report("", Prerequisite.values());

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).contains("UNEXPECTED OffTest.a: flaky");
    }

    @Test
    void classSkippedInBeforeAllFailsRun() throws IOException {
        writeReport("unit", "AbortedTest", 0, "");

        TestReport report = report("", Prerequisite.values());

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).contains("UNEXPECTED AbortedTest: the whole class");
    }

    @Test
    void startedClassWithoutReportCountsAsFailed() throws IOException {
        TestReport report = report("[INFO] Running org.haarbiter.QuickTest\n[INFO] Running org.haarbiter.CrashIT\n");

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).contains("CrashIT: the class started").endsWith("2 passed, 1 failed, 0 skipped\n");
    }

    @Test
    void truncatedReportFailsRun() throws IOException {
        writeReport("unit", "CutOffTest", 0, "<testcase");

        TestReport report = report("");

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).contains("TEST-CutOffTest.xml is not a valid report");
    }

    @Test
    void errorOutsideTestsFailsRun() throws IOException {
        Files.writeString(output("unit").resolve("errors"), "The build failed.\n");

        TestReport report = report("");

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).endsWith("Errors:\n  The build failed.\n\n2 passed, 0 failed, 0 skipped\n");
    }

    @Test
    void runWithoutTestsFails() throws IOException {
        output("member");

        TestReport report = new TestReport(home, List.of("member"), Set.of());

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text()).contains("No test ran.");
    }

    @Test
    void omittedClassOfTierFailsRun() throws IOException {
        writeSource("QuickTest", "class QuickTest {}");
        writeSource("OmittedTest", "class OmittedTest {}");
        writeSource(
                "Contract",
                "@Tag(\"engines\")\nabstract class Contract<S extends Server> {\n    @Tag(\"gate\") void a() {}\n}");
        writeSource("EngineIT", "class EngineIT extends Contract<Redis> {}");
        writeSource("NewestIT", "@Tag(\"full-only\")\nclass NewestIT extends Contract<Redis> {}");
        writeSource("OtherIT", "@Tag(\"member\")\nclass OtherIT {}");
        writeReport("gate/unit", "QuickTest", 0.5, "<testcase name=\"a\"/>");
        output("gate/engines");

        TestReport gate = new TestReport(home, List.of("gate/unit", "gate/engines"), Set.of());

        assertThat(gate.succeeded()).isFalse();
        assertThat(gate.text()).contains(": EngineIT, OmittedTest\n");
        assertThat(report("").text()).contains(": EngineIT, NewestIT, OmittedTest\n");
    }

    @Test
    void tagCiMovesClassFromGateUnlessItHasBothTags() throws IOException {
        writeSource("SlowTest", "@Tag(\"ci\")\nclass SlowTest {}");
        writeSource("BothTest", "@Tag(\"gate\")\n@Tag(\"ci\")\nclass BothTest {}");
        writeSource("HostsIT", "@Tag(\"member\")\n@Tag(\"ci\")\nclass HostsIT {}");

        assertThat(textOf("gate/unit")).contains("did not run: BothTest\n");
        assertThat(textOf("gate/system")).doesNotContain("did not run");
        assertThat(textOf("ci/unit")).contains("did not run: BothTest, SlowTest\n");
        assertThat(textOf("ci/system")).contains("did not run: HostsIT\n");
    }

    @Test
    void listsWallAndCpuTimeOfEachJob() throws IOException {
        Files.writeString(output("unit").resolve("seconds"), "90 170\n");

        assertThat(textOf("unit")).contains("Wall and CPU time:\n      90 s    170 s  unit\n");
    }

    @Test
    void classInNoSuiteOrInTwoFailsEveryRun() throws IOException {
        writeSource("MisspeltIT", "@Tag(\"engine\")\nclass MisspeltIT {}");
        writeSource("TwiceIT", "@Tag(\"engines\")\n@Tag(\"member\")\nclass TwiceIT {}");

        TestReport report = new TestReport(home, List.of("unit"), Set.of());

        assertThat(report.succeeded()).isFalse();
        assertThat(report.text())
                .containsPattern("MisspeltIT must .* has \\[]")
                .containsPattern("TwiceIT must .* has \\[engines, member]");
    }

    private String textOf(String job) throws IOException {
        output(job);
        return new TestReport(home, List.of(job), Set.of()).text();
    }

    private Path output(String suite) throws IOException {
        return Files.createDirectories(home.resolve("target/tests").resolve(suite));
    }

    private void writeSource(String name, String text) throws IOException {
        Path directory = Files.createDirectories(module().resolve("src/test/java/org/haarbiter"));
        Files.writeString(directory.resolve(name + ".java"), text);
    }

    private TestReport report(String log, Prerequisite... missing) throws IOException {
        Files.writeString(output("engines").resolve("maven.log"), log);
        return new TestReport(home, List.of("unit", "engines"), Set.of(missing));
    }

    private void writeReport(String suite, String name, double seconds, String tests) throws IOException {
        Path directory = output(suite);
        Files.writeString(
                directory.resolve("TEST-" + name + ".xml"),
                "<testsuite name=\"org.haarbiter.%s\" time=\"%s\">%s</testsuite>".formatted(name, seconds, tests));
    }

    /** A submodule, as those of {@code integration-tests} are. */
    private Path module() throws IOException {
        Path module = Files.createDirectories(home.resolve("parent/module"));
        Files.writeString(module.resolve("pom.xml"), "<project/>");
        return module;
    }
}
