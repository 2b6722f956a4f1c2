package org.haarbiter.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.testkit.Checkout;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@code scripts/test.sh} with the real {@code suites.txt}, and with stubs for Maven, the report and the servers.
 */
@Tag("ci")
class TestScriptTest {
    private static final String SUITES = "--resume --suite unit --suite tutorials --suite failover";

    @TempDir
    private Path workDir = Path.of("");

    @BeforeEach
    void createCheckout() throws Exception {
        shell("""
                mkdir -p bin checkout/{scripts/bin,docs/tutorials,src}
                cp "$SOURCE"/scripts/{test.sh,test-results.sh,prepare.sh,suites.txt} checkout/scripts
                stub() { printf '#!/bin/sh\\n%s\\n' "$2" >"$1"; chmod +x "$1"; }
                for name in install-servers bin/archive-classes build-docs check-scripts containers; do stub checkout/scripts/$name.sh :; done
                stub bin/java '[ "$1" = --version ] || [ ! -e ~/failing ]'
                stub bin/redis-server 'cat ~/version'
                cat >>checkout/scripts/prepare.sh <<'EOF'
                need_build_tools() { :; }
                maven_package() { :; }
                run_java() { :; }
                maven_tests() { echo "$1" >>~/jobs; [ ! -e ~/editing ] || touch src/New.java; }
                EOF
                """);
    }

    @Test
    void changedFileRepeatsOnlySuitesThatDependOnIt() throws Exception {
        assertThat(jobsRun(SUITES)).containsExactly("unit", "tutorials", "failover");
        shell("echo text >checkout/docs/glossary.md");
        assertThat(jobsRun(SUITES)).containsExactly("unit");
        shell("echo text >checkout/docs/tutorials/protect-redis.md");
        assertThat(jobsRun(SUITES)).containsExactly("unit", "tutorials");
        shell("echo text >checkout/unlisted");
        assertThat(jobsRun(SUITES)).containsExactly("unit", "tutorials", "failover");
    }

    @Test
    void changedTestClassRepeatsOnlyItsSuiteUnlessAnotherFileNamesIt() throws Exception {
        shell("echo '@Tag(\"failover\") class CrashIT {}' >checkout/src/CrashIT.java");
        assertThat(jobsRun(SUITES)).hasSize(3);
        shell("echo // >>checkout/src/CrashIT.java");
        assertThat(jobsRun(SUITES)).containsExactly("unit", "failover");

        shell("echo 'class Helper extends CrashIT {}' >checkout/src/Helper.java");
        assertThat(jobsRun(SUITES)).hasSize(3);
        shell("echo // >>checkout/src/CrashIT.java");
        assertThat(jobsRun(SUITES)).hasSize(3);
    }

    @Test
    void gateReusesResultsOnlyWithResumeAndSameServers() throws Exception {
        assertThat(jobsRun("")).hasSize(3);
        shell("rm -r checkout/target");
        assertThat(jobsRun("--resume")).isEmpty();
        assertThat(workDir.resolve("checkout/target/tests/gate/unit/seconds")).exists();
        assertThat(jobsRun("")).hasSize(3);
        shell("echo 8.0 >version");
        assertThat(jobsRun("--resume")).hasSize(3);
    }

    @Test
    void failureDiscardsEarlierPass() throws Exception {
        assertThat(jobsRun("--suite failover")).hasSize(1);
        shell("touch failing; ! checkout/scripts/test.sh --jobs 1 --suite failover && rm failing");
        assertThat(jobsRun("--suite failover --resume")).hasSize(1);
    }

    @Test
    void resultIsNotSavedIfInputChangesDuringRun() throws Exception {
        shell("touch editing");
        assertThat(jobsRun("--suite failover")).hasSize(1);
        shell("rm editing checkout/src/New.java");
        assertThat(jobsRun("--suite failover --resume")).hasSize(1);
    }

    /** A renamed page or a misspelt suite would leave a stale result valid. */
    @Test
    void inputsNameExistingPathsAndSuites() throws IOException {
        List<String> lines = Files.readAllLines(Checkout.root().resolve("scripts/suites.txt"));
        for (String rule : lines.stream().filter(line -> line.startsWith("/")).toList()) {
            List<String> words = List.of(rule.split(" +", -1));
            Path prefix = Checkout.root().resolve(words.get(0).substring(1));
            try (Stream<Path> files = Files.list(prefix.resolveSibling(""))) {
                assertThat(files).as(rule).anyMatch(file -> file.toString().startsWith(prefix.toString()));
            }
            assertThat(words.subList(1, words.size()))
                    .allMatch(job -> job.matches("\\*|(gate|ci)/(system|engines)")
                            || lines.stream().anyMatch(line -> line.startsWith(job + " ")));
        }
    }

    private List<String> jobsRun(String options) throws Exception {
        shell(": >jobs; checkout/scripts/test.sh --jobs 1 " + options);
        return Files.readAllLines(workDir.resolve("jobs"));
    }

    private void shell(String script) throws Exception {
        Path log = workDir.resolve("log");
        ProcessBuilder builder = new ProcessBuilder("bash", "-ec", script)
                .directory(workDir.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        builder.environment().clear();
        builder.environment().put("HOME", workDir.toString());
        builder.environment().put("PATH", workDir.resolve("bin") + ":/usr/bin:/bin");
        builder.environment().put("SOURCE", Checkout.root().toString());
        Process process = builder.start();
        try {
            assertThat(process.waitFor(2, TimeUnit.MINUTES)).as(script).isTrue();
            assertThat(process.exitValue()).as(Files.readString(log)).isZero();
        } finally {
            process.destroy();
        }
    }
}
