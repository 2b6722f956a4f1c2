package org.haarbiter.master.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.entity.LogId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LostEntryGuardTest {
    private Path file;

    @BeforeEach
    void acknowledge(@TempDir Path directory) throws Exception {
        file = Files.write(directory.resolve("last-entry"), LastEntryFile.initialContent());
        open(entry(5, 10)).close();
    }

    private static LogId entry(long term, long index) {
        return new LogId(index, term);
    }

    private LostEntryGuard open(LogId endOfLog) throws RaftStartException {
        LostEntryGuard guard = new LostEntryGuard(file, (message, cause) -> {
            throw new AssertionError(message, cause);
        });
        guard.onStored(endOfLog);
        return guard;
    }

    @Test
    void lossIsRememberedUntilTheLogIsAsRecentAgain() throws Exception {
        try (LostEntryGuard guard = open(entry(4, 8))) {
            assertThat(guard.beforeTruncation(entry(4, 7))).isTrue();
            guard.onStored(entry(5, 9));
        }
        try (LostEntryGuard guard = open(entry(5, 9))) {
            assertThat(guard.allowsVote(entry(5, 9))).isFalse();
            assertThat(guard.allowsVote(entry(4, 11))).isFalse();
            assertThat(guard.allowsVote(entry(5, 10))).isTrue();
            assertThat(guard.hasLostEntries()).isTrue();

            guard.onStored(entry(6, 9));
            assertThat(guard.hasLostEntries()).isFalse();
        }
    }

    @Test
    void entriesThatALeaderReplacesAreNotLost() throws Exception {
        try (LostEntryGuard guard = open(entry(5, 10))) {
            assertThat(guard.beforeTruncation(entry(4, 7))).isTrue();
        }
        try (LostEntryGuard guard = open(entry(4, 7))) {
            assertThat(guard.hasLostEntries()).isFalse();
        }
    }

    @Test
    void fileWithoutAnIntactPageIsRejected() throws IOException {
        Files.write(file, new byte[(int) Files.size(file)]);

        assertThatThrownBy(() -> open(entry(5, 10))).hasMessageContaining("both pages");
    }
}
