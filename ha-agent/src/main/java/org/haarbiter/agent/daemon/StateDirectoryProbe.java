package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.time.Ticker;
import org.jspecify.annotations.Nullable;

/**
 * Periodically writes a file in the state directory in the same way as the epoch file. A failover waits until the new
 * epoch is stored, so a full, read-only or hanging disk must be reported before that. Writes run on a thread of their
 * own. Thread-safe.
 */
final class StateDirectoryProbe implements AutoCloseable {
    static final Duration INTERVAL = Duration.ofSeconds(5);
    static final Duration TIMEOUT = Duration.ofSeconds(10);

    private static final long CLOSE_MILLIS = 1_000;

    /** One attempt to write, which may block forever. */
    @FunctionalInterface
    interface ProbeWriter {
        void write(Path directory) throws IOException;
    }

    private final Path directory;
    private final ProbeWriter writer;
    private final Duration interval;
    private final Ticker ticker;
    private final Thread thread = DaemonThreads.create("state-directory-probe", this::run);
    private volatile boolean closed;
    private volatile @Nullable Long writingSinceNanos;
    private volatile @Nullable Problem failure;

    /** Creates the probe. No write occurs before {@link #start}. */
    StateDirectoryProbe(Path directory, ProbeWriter writer, Duration interval, Ticker ticker) {
        this.directory = directory;
        this.writer = writer;
        this.interval = interval;
        this.ticker = ticker;
    }

    /** Creates, syncs, renames and deletes a small file. Overwriting an existing file would succeed on a full disk. */
    static void writeFile(Path directory) throws IOException {
        Path file = directory.resolve("write-probe");
        DurableFiles.replace(file, "probe\n");
        Files.deleteIfExists(file);
    }

    void start() {
        thread.start();
    }

    /**
     * The problem if the last write failed, or the current one has exceeded {@link #TIMEOUT}; otherwise null. Never
     * blocks.
     */
    @Nullable
    Problem problem() {
        Long since = writingSinceNanos;
        return since != null && ticker.nanos() - since >= TIMEOUT.toNanos()
                ? notWritable(
                        "a write has not completed within " + TIMEOUT.toSeconds() + " s", "Check the directory's disk.")
                : failure;
    }

    private void run() {
        while (!closed) {
            writingSinceNanos = ticker.nanos();
            try {
                writer.write(directory);
                failure = null;
            } catch (IOException e) {
                failure = notWritable(
                        ErrorText.of(e), "Free space on its disk, mount it read-write, or fix its permissions.");
            }
            writingSinceNanos = null;
            LockSupport.parkNanos(this, interval.toNanos());
        }
    }

    private Problem notWritable(String cause, String remedy) {
        return Problem.warning(
                ProblemCode.STATE_DIRECTORY_NOT_WRITABLE,
                "The agent cannot write to its state directory " + directory + ": " + cause
                        + ". A failover would wait for it.",
                remedy);
    }

    /** Waits at most one second for a write in progress. */
    @Override
    public void close() {
        closed = true;
        LockSupport.unpark(thread);
        DaemonThreads.join(thread, CLOSE_MILLIS);
    }
}
