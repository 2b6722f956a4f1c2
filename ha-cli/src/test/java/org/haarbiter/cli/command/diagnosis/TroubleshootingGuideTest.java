package org.haarbiter.cli.command.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.cli.command.diagnosis.TroubleshootingGuide.Entry;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class TroubleshootingGuideTest {
    private static final List<String> CODES =
            Arrays.stream(ProblemCode.values()).map(ProblemCode::name).toList();

    @Test
    void everyCodeHasExactlyOneEntryAndEveryEntryHasACode() {
        assertThat(TroubleshootingGuide.entries()).extracting(Entry::code).containsExactlyInAnyOrderElementsOf(CODES);
    }

    @Test
    void everyEntryHasMeaningImpactAndFix() {
        Pattern complete = Pattern.compile("(?s)[^*].{20,}\\s\\*\\*Impact:\\*\\*.{5,}\\s\\*\\*Fix:\\*\\*.{5,}");

        assertThat(TroubleshootingGuide.entries().stream()
                        .filter(entry -> !complete.matcher(entry.description()).matches())
                        .map(Entry::code))
                .as("incomplete entries")
                .isEmpty();
    }

    @Test
    void entriesUseOnlyTerminalSafeMarkdown() {
        assertThat(TroubleshootingGuide.entries().stream()
                        .filter(entry -> entry.description()
                                .lines()
                                .anyMatch(line -> line.startsWith("|") || line.startsWith("```")))
                        .map(Entry::code))
                .as("entries with a table or a fenced block (use a list, or indent by four spaces)")
                .isEmpty();
    }

    @Test
    void everyCodeIsUsedByProductCode() throws IOException {
        Pattern reference = Pattern.compile("ProblemCode\\.([A-Z][A-Z0-9_]+)");
        Set<String> unused = new TreeSet<>(CODES);
        for (String module : List.of(
                "ha-common", "ha-agent", "dns-adapter/providers", "dns-adapter/server", "ha-master", "ha-cli")) {
            try (Stream<Path> files = Files.walk(Path.of("..", module, "src", "main", "java"))) {
                for (Path file : files.filter(Files::isRegularFile).toList()) {
                    reference.matcher(Files.readString(file)).results().forEach(use -> unused.remove(use.group(1)));
                }
            }
        }

        assertThat(unused).isEmpty();
    }

    @Test
    void consoleUsesOnlyExistingCodes() throws IOException {
        Pattern reference = Pattern.compile("code(?::| ===) '(\\w+)'");
        Set<String> used = new TreeSet<>();
        try (Stream<Path> files = Files.list(Path.of("../ha-master/src/main/resources/console"))) {
            for (Path file : files.toList()) {
                reference.matcher(Files.readString(file)).results().forEach(use -> used.add(use.group(1)));
            }
        }

        assertThat(used).isNotEmpty().isSubsetOf(CODES);
    }

    @Test
    void entryEndsAtNextHeading() {
        assertThat(TroubleshootingGuide.parse("""
                # Title
                ## Disks
                ### DISK_FULL

                First.

                ### Not a code
                Other text.
                ## Replicas
                ### LAG
                Second.
                """))
                .containsExactly(new Entry("DISK_FULL", "Disks", "First."), new Entry("LAG", "Replicas", "Second."));
    }

    @Test
    void proseIsWrappedButStatementsAreNot() {
        assertThat(TroubleshootingGuide.plainText("""
                **Fix:** see [DISK_FULL](#disk_full) and
                [security](security.md), and then run `GRANT SELECT ON *.* TO 'ha'@'localhost'`.
                - One item of a list that is long enough to need a second line when it is shown at 80 columns.
                - Another.

                    SET  GLOBAL read_only = ON
                """))
                .containsExactly(
                        "Fix: see DISK_FULL and security (security.md), and then run",
                        "`GRANT SELECT ON *.* TO 'ha'@'localhost'`.",
                        "- One item of a list that is long enough to need a second line when it is shown",
                        "  at 80 columns.",
                        "- Another.",
                        "",
                        "    SET  GLOBAL read_only = ON");
    }
}
