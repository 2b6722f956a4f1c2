package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.cli.ExitCode;
import org.haarbiter.common.os.BuildVersion;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Help, version and parser errors, none of which needs a master or a settings file. */
@Tag("ci")
class CommandLineTest {
    @TempDir
    private Path directory;

    private HactlResult hactl(String line) {
        return HactlResult.run(directory, Map.of(), "", false, line.isEmpty() ? new String[0] : line.split(" ", -1));
    }

    @Test
    void overviewGroupsCommandsAheadOfOptions() {
        HactlResult result = hactl("--help");

        assertThat(result.code()).isZero();
        assertThat(result.out())
                .startsWith("Usage: hactl COMMAND [OPTIONS]\n")
                .containsSubsequence(
                        "Monitoring:\n  status ",
                        "Changing the primary:",
                        "  switchover ",
                        "Global options:",
                        "--masters",
                        "Exit codes:",
                        "3  no master can be reached")
                .isEqualTo(hactl("help").out());
        assertThat(result.out().lines()).allMatch(line -> line.length() <= 80);
    }

    @Test
    void helpOfSubcommandOmitsGlobalOptions() {
        assertThat(hactl("help group show").out())
                .startsWith("Usage: hactl group show GROUP [OPTIONS]\n")
                .contains("--positions")
                .doesNotContain("--masters")
                .isEqualTo(hactl("group show --help").out());
        assertThat(hactl("help group").out()).contains("Commands:\n  list ");
    }

    @Test
    void versionWorksWithoutConfiguration() throws IOException {
        HactlResult expected = new HactlResult(ExitCode.OK, "hactl " + BuildVersion.VERSION + "\n", "");

        assertThat(hactl("version")).isEqualTo(expected);
        assertThat(hactl("--version")).isEqualTo(expected);
        assertThat(hactl("version -o json").json().at("/client").asText()).isEqualTo(BuildVersion.VERSION);
    }

    @Test
    void buildWritesVersionNumber() {
        assertThat(BuildVersion.VERSION).matches("\\d+\\.\\d+\\.\\d+\\S*");
    }

    @Test
    void completionCoversSubcommands() {
        assertThat(hactl("completion").out()).contains("complete", "transfer-leader");
    }

    @ParameterizedTest
    @CsvSource(delimiterString = " => ", quoteCharacter = '"', textBlock = """
            --no-color => missing command (see 'hactl help')
            statsu => unknown command 'statsu' (did you mean 'status'? see 'hactl help')
            nonsense log => unknown command 'nonsense' (see 'hactl help')
            group shwo orders => unknown command 'shwo' (did you mean 'show'? see 'hactl help group')
            help group shwo => unknown command 'shwo' (did you mean 'show'? see 'hactl help group')
            member => missing command after 'member' (must be one of accept, remove, confirm-address)
            clear-cooldown orders --reson=x => unknown option '--reson' (did you mean '--reason'? see 'hactl help clear-cooldown')
            status --frobnicate => unknown option '--frobnicate' (see 'hactl help status')
            why a b => unexpected argument 'b' (usage: hactl why GROUP [OPTIONS])
            status @/ => unexpected argument '@/' (usage: hactl status [OPTIONS])
            group show => missing GROUP (usage: hactl group show GROUP [OPTIONS])
            clear-cooldown orders => missing --reason TEXT (usage: hactl clear-cooldown GROUP --reason TEXT [OPTIONS])
            resume --reason=x => missing GROUP or --site SITE or --fleet (usage: hactl resume (GROUP | --site
            resume orders --fleet --reason=x => give only one of GROUP, --site SITE, --fleet (usage:
            switchover --reason=x => missing GROUP or --plan FILE (usage:
            log --limit 1 --limit 2 => --limit is given more than once
            log --limit many => --limit: 'many' (must be a whole number)
            status --timeout soon => --timeout: 'soon' (must be a number)
            """)
    void usageErrorIsOneLineAndOneJsonObject(String line, String message) throws IOException {
        HactlResult text = hactl(line);
        assertThat(text.code()).isEqualTo(ExitCode.USAGE);
        assertThat(text.out()).isEmpty();
        assertThat(text.err()).startsWith("hactl: " + message).hasLineCount(1);

        HactlResult machine = hactl(line + " -o json");
        JsonNode error = machine.json();
        assertThat(machine.code()).isEqualTo(ExitCode.USAGE);
        assertThat(machine.err()).isEqualTo(text.err());
        assertThat(error.at("/error").asText()).isEqualTo("bad-request");
        assertThat(error.at("/message").asText()).startsWith(message);
    }

    @Test
    void optionWithoutValueIsReportedWithItsLabel() {
        assertThat(hactl("log --limit").err())
                .isEqualTo("hactl: missing --limit N (usage: hactl log [GROUP] [OPTIONS])\n");
    }

    @Test
    void invalidOutputFormatNamesTheValidOnes() {
        assertThat(hactl("status -o xml").err())
                .isEqualTo("hactl: --output: 'xml' (must be one of table, json, yaml, html)\n");
    }
}
