package org.haarbiter.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.cli.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests hactl changes, undo, mark, freeze and unfreeze. */
@Tag("ci")
class ChangesCommandTest {
    private static final String REASON = "--reason=a test";

    @TempDir
    private Path directory;

    private SingleNodeArbiter arbiter;

    @BeforeEach
    void start() throws IOException {
        arbiter = new SingleNodeArbiter();
        arbiter.addGroup("orders", 1);
        arbiter.addGroup("items", 2);
        arbiter.converge();
    }

    @AfterEach
    void stop() {
        arbiter.close();
    }

    private String hactl(int exitCode, String... arguments) {
        HactlResult result = HactlResult.run(directory, Map.of("HA_MASTERS", arbiter.address()), "", false, arguments);
        assertThat(result.code()).as("%s%s", result.out(), result.err()).isEqualTo(exitCode);
        return (result.out() + result.err()).replaceAll("\\d{4}-\\d\\d-\\d\\d \\d\\d:\\d\\d:\\d\\d", "TIME");
    }

    @Test
    void listsAndUndoesChanges() {
        hactl(0, "group", "set", "orders", "--priority", "2", "--site-policy", "prefer-same", REASON);
        hactl(0, "mark", "shop-2.4", REASON);
        hactl(0, "pause", "items", REASON);
        assertThat(hactl(0, "changes", "orders")).isEqualTo("""
                2  TIME  mark-release by alice@desk: a test
                    release shop-2.4
                1  TIME  set-policy orders by alice@desk: a test
                    policy of orders
                      priority: 5 -> 2
                      promotion.site-policy: any -> prefer-same
                """);
        assertThat(hactl(0, "changes", "--limit", "1")).contains("pause: (none) -> unlimited", "older changes");
        assertThat(hactl(0, "changes", "--actor", "bob")).isEqualTo("No changes\n");

        assertThat(hactl(0, "undo", "1", "--dry-run", REASON)).contains("priority: 2 -> 5");
        assertThat(hactl(ExitCode.USAGE, "undo", "1", REASON)).contains("add --yes");
        assertThat(hactl(0, "undo", "1", "--yes", REASON)).contains("Plan to undo change 1", "undo of change 1: ");
        assertThat(hactl(0, "changes")).startsWith("4  TIME  undo 1 orders by alice@desk: a test");
        assertThat(hactl(ExitCode.REJECTED, "undo", "1", "--yes", REASON)).contains("already undone by change 4");
    }

    @Test
    void namesTheValuesOfAnEndpointGroupAsItsFileDoes() throws IOException {
        Path file = Files.writeString(directory.resolve("web.yaml"), """
                check: {kind: tls, port: 443, host: shop.example, certificate: trusted}
                endpoints: {a: {address: 127.0.0.1}}
                """);
        hactl(0, "endpoint", "set", "web", "--file", file.toString(), REASON);
        assertThat(hactl(0, "changes", "web"))
                .contains("check.port: (none) -> 443", "check.certificate: (none) -> trusted")
                .doesNotContain("verify-certificate", "expected-status");
    }

    @Test
    void undoOfASwitchoverWaitsForTheOldPrimary() {
        hactl(0, "switchover", "orders", "--to", "db-2", REASON);
        arbiter.converge();
        assertThat(hactl(0, "undo", "1", "--yes", REASON))
                .contains("primary: db-2 -> db-1", "Data loss: ", "db-1 is writable at epoch 3");
    }

    @Test
    void freezeIsShownAndRejectsASwitchover() {
        hactl(0, "freeze", "--for", "1h", "--reason=the sale");
        assertThat(hactl(0, "status")).containsPattern("CHANGES_FROZEN.* by alice@desk until .*: the sale");
        assertThat(hactl(ExitCode.REJECTED, "switchover", "orders", REASON)).contains("frozen");
        hactl(0, "unfreeze", REASON);
        assertThat(hactl(0, "status")).doesNotContain("CHANGES_FROZEN");
    }

    @Test
    void invalidArgumentsChangeNothing() {
        assertThat(hactl(ExitCode.NOT_FOUND, "undo", "7", REASON)).contains("no change 7");
        assertThat(hactl(ExitCode.USAGE, "undo", "0", REASON)).contains("must be 1 or more");
        assertThat(hactl(ExitCode.NOT_FOUND, "changes", "nothing")).contains("no group 'nothing'");
        assertThat(hactl(ExitCode.USAGE, "freeze", "--for", "0s", REASON)).contains("greater than 0");
        assertThat(hactl(ExitCode.REJECTED, "freeze", "--for", "400d", REASON)).contains("must be 1 to");
        assertThat(hactl(ExitCode.REJECTED, "mark", "v1", "--group", "nothing", REASON))
                .contains("no group 'nothing'");
        assertThat(hactl(ExitCode.USAGE, "mark", "v".repeat(101), REASON)).contains("at most 100");
        assertThat(hactl(0, "changes")).isEqualTo("No changes\n");
    }
}
