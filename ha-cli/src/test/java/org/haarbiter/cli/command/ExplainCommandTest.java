package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs without masters and without settings. */
class ExplainCommandTest {
    @TempDir
    private Path directory;

    private HactlResult hactl(String... arguments) {
        return HactlResult.run(directory, Map.of(), "", false, arguments);
    }

    @Test
    void printsOneEntryInAnyLetterCase() {
        HactlResult result = hactl("explain", "GROUP_ADOPTED_TWICE");

        assertThat(result.code()).as(result.err()).isZero();
        assertThat(result.out())
                .startsWith("GROUP_ADOPTED_TWICE\n\nTwo arbiter clusters")
                .containsOnlyOnce("\nImpact: ")
                .containsOnlyOnce("\nFix: ");
        assertThat(hactl("explain", "group_Adopted_twice")).isEqualTo(result);
        assertThat(hactl("explain", "group-adopted-twice")).isEqualTo(result);
    }

    @Test
    void suggestsSimilarCodes() {
        HactlResult typo = hactl("explain", "REBIULD_REQUIRED");

        assertThat(typo.code()).isEqualTo(ExitCode.NOT_FOUND);
        assertThat(typo.out()).isEmpty();
        assertThat(typo.err()).contains("'REBIULD_REQUIRED'", "Similar codes: REBUILD_REQUIRED");
        assertThat(hactl("explain", "disk").err()).contains("DISK_FULL");
        assertThat(hactl("explain", "xyzzy").err()).contains("'xyzzy'").doesNotContain("Similar");
        assertThat(hactl("explain", "").code()).isEqualTo(ExitCode.NOT_FOUND);
    }

    @Test
    void listsAndCompletesAllCodes() {
        String list = hactl("explain").out();
        String completion = hactl("completion").out();

        for (ProblemCode code : ProblemCode.values()) {
            assertThat(list).contains("  " + code + "\n");
            assertThat(completion).contains(code.name());
        }
    }

    @Test
    void printsJson() throws IOException {
        JsonNode entry = hactl("explain", "disk_full", "-o", "json").json();

        assertThat(entry.at("/code").asText()).isEqualTo("DISK_FULL");
        assertThat(entry.at("/description").asText()).contains("**Fix:**");
        assertThat(hactl("explain", "-o", "json").json().at("/codes"))
                .hasSize(ProblemCode.values().length)
                .contains(entry);
        assertThat(hactl("explain", "-o", "html").code()).isEqualTo(ExitCode.USAGE);
    }
}
