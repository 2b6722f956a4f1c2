package org.haarbiter.master.audit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.zip.GZIPOutputStream;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.core.reports.ReportState;
import org.haarbiter.master.core.state.AcknowledgedWarnings;
import org.haarbiter.master.core.state.ChangeHistory;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Configuration;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AuditHistoryTest {
    private final StateCodec codec = new StateCodec();

    @TempDir
    Path directory;

    /** Event N has the timestamp N seconds. */
    private static AuditEvent event(long index) {
        return new AuditEvent(index, index * 1_000, "orders", 1, "paused", "alice", "", new TreeMap<>());
    }

    private String lines(long from, long to) {
        return LongStream.rangeClosed(from, to)
                .mapToObj(index -> codec.line(event(index)) + "\n")
                .collect(Collectors.joining());
    }

    private static ClusterState stateWith(long from, long to) {
        return new ClusterState(
                1,
                new TreeMap<>(),
                ChangeHistory.EMPTY,
                null,
                new TreeMap<>(),
                new TreeMap<>(),
                ReportState.EMPTY,
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                0,
                LongStream.rangeClosed(from, to)
                        .mapToObj(AuditHistoryTest::event)
                        .toList(),
                Enrollments.NONE,
                new TreeMap<>(),
                AcknowledgedWarnings.NONE,
                Configuration.NONE);
    }

    @Test
    void readsOlderEventsFromFilesWithoutDuplicates() throws IOException {
        Path file = directory.resolve("audit.jsonl");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(directory.resolve("audit.jsonl.2.gz")))) {
            out.write(lines(5, 9).getBytes(StandardCharsets.UTF_8));
        }
        Files.writeString(directory.resolve("audit.jsonl.1"), lines(10, 19) + "half a li\n");
        Files.writeString(file, lines(20, 2_030));
        Files.writeString(directory.resolve("audit.jsonl.3.gz"), "damaged");
        Files.writeString(directory.resolve("audit.jsonl.old"), "not ours");
        ClusterState state = stateWith(31, 2_030);
        AuditHistory history = new AuditHistory(file, codec);

        AuditHistory.Range all = history.readSince(0, state, Function.identity(), 100);
        assertThat(all.events()).extracting(AuditEvent::index).containsExactlyElementsOf(indexes(5, 2_030));
        assertThat(all.fromMillis()).isEqualTo(5_000);

        AuditHistory.Range partial = history.readSince(12_000, state, Function.identity(), 100);
        assertThat(partial.events()).extracting(AuditEvent::index).containsExactlyElementsOf(indexes(12, 2_030));
        assertThat(partial.fromMillis()).isEqualTo(12_000);

        AuditHistory.Range newest = history.readSince(0, state, Function.identity(), 3);
        assertThat(newest.events()).extracting(AuditEvent::index).containsExactlyElementsOf(indexes(28, 2_030));
        assertThat(newest.fromMillis())
                .as("dropped events are reported as truncated")
                .isEqualTo(28_000);
    }

    @Test
    void rereadsFilesOnlyWhenCacheAndStateLeaveGap() throws IOException {
        Path file = Files.writeString(directory.resolve("audit.jsonl"), lines(1, 2_030));
        AuditHistory history = new AuditHistory(file, codec);
        assertThat(history.readGroup("orders", stateWith(31, 2_030), 5_000)).hasSize(2_030);
        Files.delete(file);
        assertThat(history.readGroup("orders", stateWith(41, 2_040), 5_000))
                .extracting(AuditEvent::index)
                .containsExactlyElementsOf(indexes(1, 2_040));
        Files.writeString(file, lines(1, 4_100));
        assertThat(history.readGroup("orders", stateWith(2_101, 4_100), 5_000))
                .extracting(AuditEvent::index)
                .containsExactlyElementsOf(indexes(1, 4_100));
    }

    @Test
    void cachesTheNewestEventsOfAGroupWithALongHistory() throws IOException {
        Path file = Files.writeString(directory.resolve("audit.jsonl"), lines(1, 2_500));
        AuditHistory history = new AuditHistory(file, codec);
        assertThat(history.readGroup("orders", stateWith(501, 2_500), 100)).hasSize(2_100);

        Files.delete(file);
        assertThat(history.readGroup("orders", stateWith(511, 2_510), 100))
                .extracting(AuditEvent::index)
                .containsExactlyElementsOf(indexes(411, 2_510));
    }

    @Test
    void skipsFilesWhenStateIsComplete() throws IOException {
        AuditHistory.Range range = new AuditHistory(directory.resolve("none/audit.jsonl"), codec)
                .readSince(0, stateWith(1, 3), event -> event.index() == 2 ? event : null, 100);
        assertThat(range.events()).extracting(AuditEvent::index).containsExactly(2L);
        assertThat(range.fromMillis()).isEqualTo(1_000);
    }

    private static List<Long> indexes(long from, long to) {
        return LongStream.rangeClosed(from, to).boxed().toList();
    }
}
