package org.haarbiter.agent.engine.mysql.relaylog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import org.haarbiter.common.time.Deadline;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RelayLogFlusherTest {
    private static final RelayLogSettings UNSYNCED = new RelayLogSettings("relay", false, false);
    private static final RelayLogSettings SYNCED = new RelayLogSettings("relay", true, false);

    @TempDir
    private Path directory = Path.of("");

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "a restart of the agent,           first,  other, false, false, true,  true",
        "a crash of the process,           second, same,  false, false, false, true",
        "relay_log_recovery,               second, same,  true,  true,  true,  false",
        "a power loss,                     second, other, false, false, false, false",
        "sync_relay_log=1 before it,       second, other, true,  false, false, true",
        "sync_relay_log=1 only afterwards, second, other, false, true,  false, false"
    })
    void generationLastsOnlyWithoutDoubt(
            String event,
            String process,
            String cache,
            boolean syncedBefore,
            boolean syncedNow,
            boolean dropped,
            boolean lasts) {
        RelayLogGeneration next = new RelayLogGeneration("old", "first", "same", syncedBefore)
                .continuedBy(process, cache, new RelayLogSettings("", syncedNow, dropped), "new");
        assertThat(next.id()).as(event).isEqualTo(lasts ? "old" : "new");
        assertThat(next.synced()).isEqualTo(syncedBefore && syncedNow);
    }

    @Test
    void nextAgentKeepsTheGenerationUnlessTheStateIsDamaged() throws Exception {
        String first = generationOfNewAgent();
        assertThat(generationOfNewAgent()).isEqualTo(first);
        Files.writeString(directory.resolve("relay-log"), "generation=" + first);
        assertThat(generationOfNewAgent()).isNotEqualTo(first);
    }

    private String generationOfNewAgent() {
        try (RelayLogFlusher flusher = newFlusher()) {
            flusher.onSettings("first", UNSYNCED);
            return flusher.generation();
        }
    }

    @Test
    void claimOfSyncedLogIsWithdrawnBeforeReplication() throws Exception {
        new RelayLogGeneration("old", "first", "lost", true).write(RelayLogGeneration.file(directory));
        try (RelayLogFlusher flusher = newFlusher()) {
            flusher.onSettings("second", UNSYNCED);
            flusher.beforeReplication(deadline());
            assertThat(flusher.generation()).isEqualTo("old");
            assertThat(RelayLogGeneration.read(RelayLogGeneration.file(directory))
                            .synced())
                    .isFalse();
        }
    }

    @Test
    void tornEventIsRemovedAndCostsTheGenerationOnlyAfterAPowerLoss() throws Exception {
        byte[] torn = ByteBuffer.allocate(70)
                .order(ByteOrder.LITTLE_ENDIAN)
                .put(new byte[] {(byte) 0xfe, 'b', 'i', 'n'})
                .putInt(13, 40)
                .putInt(53, 40)
                .array();
        Path previous = Files.write(directory.resolve("relay.999999"), torn);
        Path active = Files.write(directory.resolve("relay.1000000"), torn);
        new RelayLogGeneration("old", "first", "lost", true).write(RelayLogGeneration.file(directory));
        try (RelayLogFlusher flusher = newFlusher()) {
            flusher.onSettings("second", SYNCED);
            flusher.beforeReplication(deadline());
            String afterPowerLoss = flusher.generation();
            assertThat(afterPowerLoss).isNotEqualTo("old");

            Files.write(previous, torn);
            flusher.onSettings("third", SYNCED);
            flusher.beforeReplication(deadline());
            assertThat(flusher.generation()).isEqualTo(afterPowerLoss);
        }
        assertThat(previous).hasBinaryContent(Arrays.copyOf(torn, 44));
        assertThat(active).hasBinaryContent(torn);
    }

    @Test
    void flushFailsUnlessItFindsTheFiles() throws Exception {
        try (RelayLogFlusher flusher = newFlusher()) {
            flusher.onSettings("first", new RelayLogSettings("", false, false));
            Files.createFile(directory.resolve("mysqld-relay-bin-other.000001"));
            assertThatThrownBy(() -> flusher.flush(deadline())).hasMessageContaining("finds none in " + directory);
            Files.createFile(directory.resolve("mysqld-relay-bin.000001"));
            flusher.flush(deadline());
        }
    }

    private RelayLogFlusher newFlusher() {
        return new RelayLogFlusher(directory, directory, () -> true);
    }

    private static Deadline deadline() {
        return Deadline.after(Duration.ofSeconds(60));
    }
}
