package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BeforeStopTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    @Test
    void nextAgentReplacesSocketThatOnlyItsUserCanOpen(@TempDir Path state) throws IOException {
        Path socket = BeforeStopMain.socketIn(state);
        assertThatIOException().isThrownBy(() -> BeforeStopMain.request(socket, TIMEOUT));
        for (String response : new String[] {"First.", "Second."}) {
            try (BeforeStopListener listener = new BeforeStopListener()) {
                listener.start(state, () -> response);
                assertThat(BeforeStopMain.request(socket, TIMEOUT)).isEqualTo(response);
                assertThat(Files.getPosixFilePermissions(socket))
                        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "Job=, Job=,",
        "agent-db ;, agent-db/ ;,",
        "'active\nJob=', 'inactive\nJob=7',",
        "=active, =inactive, no active unit",
        "agent-db ;, agent-db2 ;, no active unit",
        "PartOf=mariadb, PartOf=mysql, PartOf of",
        "ha-agent@db, ha-agent@orders, After of",
        "User=, User=other-user, User of"
    })
    void unitMustRunBeforeThisAgentsServerStops(String original, String changed, @Nullable String expected)
            throws IOException {
        String unit = """
                ExecStop={ path=/bin/ha-agent ; argv[]=/bin/ha-agent before-stop /var/agent-db ; ignore_errors=yes }
                User=
                Id=ha-before-stop-db.service
                PartOf=mariadb.service
                After=network.target mariadb.service ha-agent@db.service
                ActiveState=active
                Job=
                """.replace(original, changed);
        String defect = BeforeStopCheck.findDefect(
                (properties, units) -> switch (units) {
                    case "ha-before-stop-*" -> "Id=ha-before-stop-other.service\nActiveState=active\n\n" + unit;
                    case "mariadb.service" -> "ActiveState=active\n";
                    default -> "ActiveState=inactive\n";
                },
                "ha-agent@db.service",
                Path.of("/var/agent-db"));
        if (expected == null) {
            assertThat(defect).isNull();
        } else {
            assertThat(defect).startsWith(expected);
        }
    }

    @Test
    void hungAgentDoesNotBlockStop(@TempDir Path state) {
        CompletableFuture<String> response = new CompletableFuture<>();
        try (BeforeStopListener listener = new BeforeStopListener()) {
            listener.start(state, response::join);
            assertThatIOException()
                    .isThrownBy(() -> BeforeStopMain.request(BeforeStopMain.socketIn(state), Duration.ofMillis(50)))
                    .withMessageContaining("timed out");
        } finally {
            response.complete("Too late.");
        }
    }
}
