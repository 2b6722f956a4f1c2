package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.haarbiter.master.raft.RaftCluster.Member;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Damages the write-ahead log of a real node, and starts the node again. */
class WalRecoveryTest {
    private final List<String> values = new ArrayList<>();
    private RaftCluster cluster;
    private Member member;
    private Path wal;

    @BeforeEach
    void start(@TempDir Path root) throws Exception {
        cluster = RaftCluster.startNew(1, root, settings -> settings);
        member = cluster.awaitLeader();
        values.addAll(RaftCluster.proposeAll(member, "spans blocks".repeat(6_000), 1));
        values.addAll(RaftCluster.proposeAll(member, "small", 1));
        try (Stream<Path> files = Files.list(member.settings.dataDirectory().resolve("log"))) {
            wal = files.filter(file -> file.toString().endsWith(".log"))
                    .findFirst()
                    .orElseThrow();
        }
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    /** Writes one more entry and stops the node. Returns the WAL with that entry. */
    private byte[] stopAfter(String value) throws Exception {
        RaftCluster.proposeAll(member, value, 1);
        member.stop();
        return Files.readAllBytes(wal);
    }

    @ParameterizedTest
    @CsvSource({"300, 100, 0", "300, 100, 4096", "300, 3, 0", "300, 0, 0", "90000, 100, 0", "90000, 50000, 0"})
    void discardsZeroFilledLastWrite(int entryBytes, int writtenBytes, int padding) throws Exception {
        int sizeBefore = (int) Files.size(wal);
        byte[] bytes = stopAfter("x".repeat(entryBytes));
        Arrays.fill(bytes, sizeBefore + writtenBytes, bytes.length, (byte) 0);
        Files.write(wal, Arrays.copyOf(bytes, bytes.length + padding));

        member.start();

        cluster.awaitLeader();
        assertThat(member.state.values()).isEqualTo(values);
    }

    /** The cases are a zeroed header, a length that points beyond the file, and a zeroed payload. */
    @ParameterizedTest
    @CsvSource({"0, 7, 0", "5, 6, 16", "20, 200, 0"})
    void corruptionBeforeIntactEntryPreventsStart(int from, int to, byte value) throws Exception {
        int recordOffset = (int) Files.size(wal);
        RaftCluster.proposeAll(member, "x".repeat(300), 1);
        byte[] bytes = stopAfter("last");
        Arrays.fill(bytes, recordOffset + from, recordOffset + to, value);
        Files.write(wal, bytes);

        assertThatThrownBy(member::start)
                .isInstanceOf(RaftStartException.class)
                .hasMessageContaining(wal + " is damaged at byte " + recordOffset);
        assertThat(wal).hasBinaryContent(bytes);
    }

    @Test
    void flippedBitInCompleteLastEntryPreventsStart() throws Exception {
        byte[] bytes = stopAfter("committed");
        bytes[new String(bytes, ISO_8859_1).lastIndexOf("committed")] ^= 1;
        Files.write(wal, bytes);

        assertThatThrownBy(member::start).isInstanceOf(RaftStartException.class).hasMessageContaining("damaged");
    }
}
