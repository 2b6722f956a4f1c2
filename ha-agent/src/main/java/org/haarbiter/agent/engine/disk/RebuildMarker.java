package org.haarbiter.agent.engine.disk;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Marks the server's data as incomplete; survives crashes of the agent, the server and the host. After an interrupted
 * rebuild a server is empty, starts without errors and looks new. Thread-safe.
 */
public final class RebuildMarker {
    private static final Logger LOG = LoggerFactory.getLogger(RebuildMarker.class);

    /** The donor value for a log reset, when no rebuild has started. */
    private static final String LOG_RESET = "log-reset";

    /** The donor value for a primary that has stopped writing its log, when no rebuild has started. */
    private static final String LOG_CLOSED = "log-closed";

    /** The donor value for a log truncation that cannot be verified, when no rebuild has started. */
    private static final String UNVERIFIED_TRUNCATION = "unverified-truncation";

    private final Path directory;
    private final Path file;
    private volatile @Nullable Content content;
    private volatile @Nullable Content unwritten;

    /**
     * The marker's content.
     *
     * @param donor the donor's address; a placeholder if the file cannot be read
     * @param previousCloneId identifies the last clone that the server completed before this rebuild
     * @param epoch the epoch in which a MySQL clone began, as a decimal number; empty for other markers
     */
    public record Content(String donor, String previousCloneId, String epoch) {}

    /** Reads the marker left by a previous agent, if any. */
    public RebuildMarker(Path stateDirectory) {
        this.directory = stateDirectory;
        this.file = stateDirectory.resolve("rebuilding");
        this.content = read();
    }

    private @Nullable Content read() {
        try {
            List<String> lines = Files.readAllLines(file, StandardCharsets.UTF_8);
            return new Content(
                    lines.isEmpty() ? "?" : lines.get(0),
                    lines.size() < 2 ? "?" : lines.get(1),
                    lines.size() < 3 ? "" : lines.get(2));
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            // Fail safe: treat an unreadable marker as present.
            LOG.error("cannot read {}, so the server's data is treated as incomplete: {}", file, e.toString());
            return new Content("?", "?", "");
        }
    }

    /** The marker's content; null if there is no marker. */
    public @Nullable Content content() {
        return content;
    }

    /** True if the server still has its data, but diverged from the group when its log was reset. */
    public boolean isLogReset() {
        Content current = content;
        return current != null && current.donor().equals(LOG_RESET);
    }

    /** True if the server needs a rebuild, but none has started to replace its data. */
    public boolean hasOwnData() {
        Content current = content;
        return current != null
                && List.of(LOG_RESET, LOG_CLOSED, UNVERIFIED_TRUNCATION).contains(current.donor());
    }

    /**
     * Why the server's data cannot be trusted; null if it can.
     *
     * @param rebuilding true while this agent is rebuilding the server
     */
    public @Nullable Problem problem(boolean rebuilding) {
        if (rebuilding) {
            return Problem.warning(ProblemCode.REBUILD_IN_PROGRESS, "A rebuild of this server is in progress.", "");
        }
        Content current = content;
        if (isLogReset()) {
            return Problem.warning(
                    ProblemCode.REBUILD_REQUIRED,
                    "The server's log was reset while it was writable, so its transactions reuse existing transaction IDs (recorded in "
                            + file + ").",
                    "Replace its data with hactl rebuild.");
        }
        if (current != null && current.donor().equals(LOG_CLOSED)) {
            return Problem.critical(
                    ProblemCode.REBUILD_REQUIRED,
                    "The server turned its binary log off while it was writable, so its last commits may exist only in its tables (recorded in "
                            + file + ").",
                    "Fix the cause in its error log, and restart it. Copy any rows that the primary lacks, then replace its data with hactl rebuild.");
        }
        if (hasOwnData()) {
            return Problem.warning(
                    ProblemCode.TRUNCATION_UNVERIFIED,
                    "The truncation of the server's binary log cannot be verified, because the server was started with"
                            + " innodb_force_recovery, InnoDB reported corruption, or the agent's record is damaged (recorded in "
                            + file + ").",
                    "Replace its data with hactl rebuild.");
        }
        return current == null
                ? null
                : Problem.warning(
                        ProblemCode.REBUILD_INCOMPLETE,
                        "The server's data is incomplete: a rebuild from " + current.donor()
                                + " started and has not succeeded yet (recorded in " + file + ").",
                        "If the rebuild does not resume, run hactl rebuild again.");
    }

    /** Durably writes the marker for a rebuild from this donor. */
    public void write(HostPort donor, String previousCloneId) throws IOException {
        write(new Content(donor.toString(), previousCloneId, ""));
    }

    /** Durably writes the marker. */
    public synchronized void write(Content newContent) throws IOException {
        Files.createDirectories(directory);
        DurableFiles.replace(
                file, newContent.donor() + "\n" + newContent.previousCloneId() + "\n" + newContent.epoch() + "\n");
        content = newContent;
        unwritten = null;
    }

    /** Durably writes the marker for a server whose log was reset while it was writable. */
    public void writeLogReset() throws IOException {
        markOwnData(LOG_RESET);
    }

    /** Durably writes the marker for a server that may have committed without logging. */
    public void writeLogClosed() throws IOException {
        markOwnData(LOG_CLOSED);
    }

    /** The disk that stopped the server's log may be this one too, so the marker counts even if it cannot be written. */
    private synchronized void markOwnData(String cause) throws IOException {
        Content newContent = new Content(cause, "?", "");
        content = newContent;
        unwritten = newContent;
        write(newContent);
    }

    /** Writes a marker that so far exists only in memory, if the disk now allows it. Otherwise a reboot would lose it. */
    public void retryWrite() {
        if (unwritten == null) {
            return;
        }
        synchronized (this) {
            Content pending = unwritten;
            try {
                if (pending != null) {
                    write(pending);
                }
            } catch (IOException e) {
                LOG.debug("{} still cannot be written", file, e);
            }
        }
    }

    /** Durably writes the marker for a server that may have kept transactions that were removed from its log. */
    public void writeUnverifiedTruncation() throws IOException {
        write(new Content(UNVERIFIED_TRUNCATION, "?", ""));
    }

    /** Removes the marker: the data is complete. */
    public synchronized void remove() throws IOException {
        Files.deleteIfExists(file);
        DurableFiles.syncDirectory(directory);
        content = null;
        unwritten = null;
    }
}
