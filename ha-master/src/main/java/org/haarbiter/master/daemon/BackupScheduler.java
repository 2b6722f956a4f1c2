package org.haarbiter.master.daemon;

import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.haarbiter.common.api.Backup;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes backups periodically on its own thread and deletes the oldest. The newest file's name determines when the next
 * is due, so a restart neither delays a backup nor adds one. An empty state is never written: it would displace the
 * backups needed to restore it.
 */
final class BackupScheduler implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(BackupScheduler.class);
    private static final DateTimeFormatter FILE_NAME = DateTimeFormatter.ofPattern(
                    "'backup-'uuuuMMdd'T'HHmmss'Z.json'", Locale.ROOT)
            .withZone(ZoneOffset.UTC);
    private static final int CHECK_INTERVAL_SECONDS = 60;

    private final MasterSettings.Backups settings;
    private final Supplier<CompletableFuture<Backup>> source;
    private final LongConsumer lastBackupListener;
    private final Ticker ticker;
    private final ScheduledExecutorService executor =
            Executors.newSingleThreadScheduledExecutor(new DefaultThreadFactory("backup", true));

    /** The time of the last check that found the backups up to date. */
    private volatile long upToDateNanos;

    private volatile @Nullable Problem failure;

    /**
     * Creates the scheduler, which is idle until {@link #start}.
     *
     * @param source returns a backup of all committed entries; fails if this master has no quorum
     * @param lastBackupListener receives the time of the newest backup file, in Unix seconds
     */
    BackupScheduler(
            MasterSettings.Backups settings,
            Supplier<CompletableFuture<Backup>> source,
            LongConsumer lastBackupListener,
            Ticker ticker) {
        this.settings = settings;
        this.source = source;
        this.lastBackupListener = lastBackupListener;
        this.ticker = ticker;
        this.upToDateNanos = ticker.nanos();
    }

    void start() {
        if (settings.intervalSeconds() > 0) {
            int seconds = Math.min(CHECK_INTERVAL_SECONDS, settings.intervalSeconds());
            var _ = executor.scheduleWithFixedDelay(
                    () -> backUpIfDue(Instant.now()), seconds, seconds, TimeUnit.SECONDS);
        }
    }

    /** Writes a backup if one is due. Not thread-safe. */
    void backUpIfDue(Instant now) {
        try {
            Instant last = listBackups(now).stream().findFirst().orElse(Instant.EPOCH);
            lastBackupListener.accept(last.getEpochSecond());
            if (!now.isBefore(last.plusSeconds(settings.intervalSeconds()))) {
                Backup backup = source.get().get(CHECK_INTERVAL_SECONDS, TimeUnit.SECONDS);
                if (backup.index() > 0) {
                    write(backup, now);
                }
            }
            upToDateNanos = ticker.nanos();
            failure = null;
        } catch (ExecutionException | TimeoutException e) {
            LOG.info("the scheduled backup is postponed: {}", ErrorText.of(e));
        } catch (IOException | RuntimeException e) {
            Problem problem = Problem.warning(
                    ProblemCode.BACKUP_FAILED,
                    "The scheduled backup to " + settings.directory() + " failed: " + ErrorText.of(e) + ".",
                    "Free disk space, fix the directory's permissions, or set backup.directory.");
            failure = problem;
            LOG.warn("{}", problem);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private void write(Backup backup, Instant now) throws IOException {
        if (!Files.isDirectory(settings.directory())) {
            Files.createDirectories(
                    settings.directory(),
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        }
        BackupCodec.write(file(now), backup);
        lastBackupListener.accept(now.getEpochSecond());
        LOG.info("wrote the backup {}: {}", file(now), backup.summary());
        for (Instant old : listBackups(now).stream().skip(settings.keep()).toList()) {
            Files.deleteIfExists(file(old));
        }
    }

    private Path file(Instant time) {
        return settings.directory().resolve(FILE_NAME.format(time));
    }

    /**
     * The times of the scheduled backups, newest first. Files from the future, after a clock was set back, do not
     * count.
     */
    private List<Instant> listBackups(Instant now) throws IOException {
        if (!Files.isDirectory(settings.directory())) {
            return List.of();
        }
        try (Stream<Path> files = Files.list(settings.directory())) {
            return files.flatMap(BackupScheduler::timeOf)
                    .filter(time -> !time.isAfter(now))
                    .sorted(Comparator.reverseOrder())
                    .toList();
        }
    }

    private static Stream<Instant> timeOf(Path file) {
        try {
            return Stream.of(FILE_NAME.parse(file.toFile().getName(), Instant::from));
        } catch (DateTimeParseException e) {
            LOG.debug("{} is not a scheduled backup", file);
            return Stream.empty();
        }
    }

    /** The problem of a failed or overdue backup; null if there is none. Any thread; does not block. */
    @Nullable
    Problem problem() {
        Problem lastFailure = failure;
        long seconds = TimeUnit.NANOSECONDS.toSeconds(ticker.nanos() - upToDateNanos);
        if (lastFailure != null
                || settings.intervalSeconds() == 0
                || seconds < settings.intervalSeconds() + CHECK_INTERVAL_SECONDS) {
            return lastFailure;
        }
        return Problem.warning(
                ProblemCode.BACKUP_OVERDUE,
                "The scheduled backup to " + settings.directory() + " is overdue by more than "
                        + settings.intervalSeconds() + " s.",
                "Check that this master reaches a leader, and that the directory's disk responds.");
    }

    @Override
    public void close() {
        executor.shutdownNow();
    }
}
