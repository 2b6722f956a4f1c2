package org.haarbiter.master.audit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.LongStream;
import java.util.zip.GZIPOutputStream;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each event appears in the audit log exactly once, even if the file is rotated. */
class AuditFileTest {
    private static final long MAX_BYTES = 20_000;

    private final StateCodec codec = new StateCodec();

    private static List<AuditEvent> events(long lastIndex) {
        List<AuditEvent> events = new ArrayList<>();
        for (long index = 1; index <= lastIndex; index++) {
            events.add(new AuditEvent(index, 0, "members", 1, "paused", "alice", "it is " + index, new TreeMap<>()));
        }
        return events;
    }

    private void write(Path file, long lastIndex) throws IOException {
        try (AuditFile audit = new AuditFile(file, MAX_BYTES, codec)) {
            audit.offer(events(lastIndex));
        }
    }

    private List<Long> indexes(Path file) throws IOException {
        List<Long> indexes = new ArrayList<>();
        for (String line : Files.readAllLines(file)) {
            indexes.add(codec.line(line).index());
        }
        return indexes;
    }

    @Test
    void resumesAfterLastLineOnRestart(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        write(file, 3);
        write(file, 5);
        assertThat(indexes(file)).containsExactly(1L, 2L, 3L, 4L, 5L);
    }

    @Test
    void eventOfATornLineIsWrittenAgainOnALineOfItsOwn(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        write(file, 3);
        List<String> lines = Files.readAllLines(file);
        Files.writeString(file, lines.get(0) + "\n" + lines.get(1).substring(0, 20) + "\0".repeat(100));

        write(file, 3);

        assertThat(Files.readAllLines(file)).hasSize(4).containsSubsequence(lines);
    }

    @Test
    void removesWorldReadPermission(@TempDir Path directory) throws IOException {
        Path file = Files.createFile(directory.resolve("audit.jsonl"));
        Path rotated = Files.createFile(directory.resolve("audit.jsonl.1"));
        for (Path each : List.of(file, rotated)) {
            Files.setPosixFilePermissions(each, PosixFilePermissions.fromString("rw-r--r--"));
        }
        write(file, 1);
        for (Path each : List.of(file, rotated)) {
            assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(each)))
                    .isEqualTo("rw-r-----");
        }
    }

    @Test
    void resumesAfterCompressedFileAndSkipsDamagedOne(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        write(file, 3);
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(directory.resolve("audit.jsonl.2.gz")))) {
            Files.copy(file, out);
        }
        Files.move(file, directory.resolve("audit.jsonl.1.gz"));
        write(file, 4);
        assertThat(indexes(file)).containsExactly(4L);
    }

    @Test
    void resumesAfterRotatedFileOnRestart(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        write(file, 3);
        Files.move(file, directory.resolve("audit.jsonl.1"));
        write(file, 3);
        assertThat(file).isEmptyFile();
        write(file, 5);
        assertThat(indexes(file)).containsExactly(4L, 5L);
    }

    @Test
    void writesToNewFileAfterRotation(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        write(file, 3);
        try (AuditFile audit = new AuditFile(file, MAX_BYTES, codec)) {
            Files.move(file, directory.resolve("audit.jsonl.1"));
            audit.offer(events(4));
        }
        assertThat(indexes(file)).containsExactly(4L);
    }

    @Test
    void keepsTheNewestEventsWithinItsSizeLimit(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        for (int last = 5; last <= 400; last += 5) {
            write(file, last);
        }

        List<Long> kept = new ArrayList<>();
        long bytes = 0;
        for (AuditSegment segment : AuditSegment.list(file)) {
            kept.addAll(indexes(segment.path()));
            bytes += Files.size(segment.path());
        }
        assertThat(bytes).isBetween(MAX_BYTES * 7 / 10, MAX_BYTES);
        assertThat(kept)
                .containsExactlyElementsOf(
                        LongStream.rangeClosed(401 - kept.size(), 400).boxed().toList());
    }

    @Test
    void continuesAnInterruptedRotation(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        Files.writeString(directory.resolve("audit.jsonl.1.gz"), "newer");
        Files.writeString(directory.resolve("audit.jsonl.3"), "older");

        write(file, 30);

        assertThat(file).isEmptyFile();
        assertThat(indexes(directory.resolve("audit.jsonl.1"))).hasSize(30);
        assertThat(directory.resolve("audit.jsonl.2.gz")).hasContent("newer");
        assertThat(directory.resolve("audit.jsonl.3")).hasContent("older");
    }

    @Test
    void reportsAFileThatCannotBeWritten(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("audit.jsonl");
        try (AuditFile audit = new AuditFile(file, MAX_BYTES, codec)) {
            Files.deleteIfExists(file);
            Files.createDirectory(file);
            audit.offer(events(1));
            Eventually.await("the failure", Duration.ofSeconds(30)).until(() -> audit.problem() != null);
            assertThat(audit.problem()).extracting(Problem::code).isEqualTo(ProblemCode.AUDIT_LOG_UNWRITABLE);
        }
    }
}
