package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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
