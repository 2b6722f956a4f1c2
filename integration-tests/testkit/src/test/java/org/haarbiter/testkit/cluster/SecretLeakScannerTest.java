package org.haarbiter.testkit.cluster;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The scanner that runs after every test cluster detects leaked secrets. */
class SecretLeakScannerTest {
    @TempDir
    Path workDir;

    @Test
    void passwordInLogIsFoundAndRedacted() throws IOException {
        Path agent = Files.createDirectories(workDir.resolve("agent-a"));
        Files.writeString(agent.resolve("credentials.yaml"), "user: ha_agent\npassword: of-this-one-alone\n");
        Files.writeString(agent.resolve("log"), "all is well\n");
        assertThatCode(() -> SecretLeakScanner.assertNoLeaks(workDir)).doesNotThrowAnyException();

        Files.writeString(agent.resolve("log"), "all is well\nno answer to SOURCE_PASSWORD='of-this-one-alone'\n");
        assertThatThrownBy(() -> SecretLeakScanner.assertNoLeaks(workDir))
                .hasMessageContaining("agent-a/log:2: 'no answer to SOURCE_PASSWORD='***")
                .hasMessageNotContaining("of-this-one-alone");
    }

    @Test
    void passwordInAuditLogOrResponseIsFound() throws IOException {
        String text = "{\"text\":\"" + TestAccount.REPLICATION.password() + "\"}\n";
        Files.writeString(Files.createDirectories(workDir.resolve("m1")).resolve("audit.jsonl"), text);
        assertThatThrownBy(() -> SecretLeakScanner.assertNoLeaks(workDir)).hasMessageContaining("audit.jsonl:1");
        assertThatThrownBy(() -> SecretLeakScanner.assertNoLeaks("hactl status", text))
                .hasMessageContaining("hactl status:1");
    }
}
