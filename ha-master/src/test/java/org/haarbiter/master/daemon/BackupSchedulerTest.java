package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.protocol.FormatVersion;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupSchedulerTest {
    private static final Instant START = Instant.parse("2030-01-01T00:00:00Z");

    @TempDir
    private Path directory;

    private CompletableFuture<Backup> source = backupAt(7);
    private long minutes;
    private long newestSeconds;

    private static CompletableFuture<Backup> backupAt(long index) {
        return CompletableFuture.completedFuture(Backup.of(FormatVersion.CURRENT, "test", index, 0, 1, new byte[] {1}));
    }

    private BackupScheduler scheduler(Path target) {
        return new BackupScheduler(
                new MasterSettings.Backups(target, 3_600, 2),
                () -> source,
                seconds -> newestSeconds = seconds,
                () -> TimeUnit.MINUTES.toNanos(minutes));
    }

    private Optional<ProblemCode> checkAt(BackupScheduler scheduler, long minute) {
        minutes = minute;
        scheduler.backUpIfDue(START.plusSeconds(60 * minute));
        return Optional.ofNullable(scheduler.problem()).map(Problem::code);
    }

    private List<String> files() throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.toFile().getName()).sorted().toList();
        }
    }

    @Test
    void retainsNewestBackupsAcrossRestartsAndIgnoresOtherFiles() throws IOException {
        Files.writeString(directory.resolve("manual.json"), "");
        for (long minute : new long[] {0, 30, 60, 61, 120}) {
            try (BackupScheduler scheduler = scheduler(directory)) {
                assertThat(checkAt(scheduler, minute)).isEmpty();
            }
        }
        assertThat(files())
                .containsExactly("backup-20300101T010000Z.json", "backup-20300101T020000Z.json", "manual.json");
        assertThat(BackupCodec.read(directory.resolve(files().get(1))).index()).isEqualTo(7);
        assertThat(newestSeconds).isEqualTo(START.getEpochSecond() + 7_200);
    }

    @Test
    void skipsEmptyState() throws IOException {
        source = backupAt(0);
        try (BackupScheduler scheduler = scheduler(directory)) {
            assertThat(checkAt(scheduler, 600)).isEmpty();
        }
        assertThat(files()).isEmpty();
    }

    @Test
    void reportsFailedWriteUntilNextSuccess() throws IOException {
        Path blocked = Files.writeString(directory.resolve("backups"), "");
        try (BackupScheduler scheduler = scheduler(blocked)) {
            assertThat(checkAt(scheduler, 0)).contains(ProblemCode.BACKUP_FAILED);
            Files.delete(blocked);
            assertThat(checkAt(scheduler, 1)).isEmpty();
        }
    }

    @Test
    void reportsOverdueBackupAfterIntervalWithoutQuorum() {
        source = CompletableFuture.failedFuture(new IllegalStateException("no quorum"));
        try (BackupScheduler scheduler = scheduler(directory)) {
            assertThat(checkAt(scheduler, 59)).isEmpty();
            assertThat(checkAt(scheduler, 62)).contains(ProblemCode.BACKUP_OVERDUE);
            source = backupAt(8);
            assertThat(checkAt(scheduler, 63)).isEmpty();
        }
    }
}
