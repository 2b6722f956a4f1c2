package org.haarbiter.agent.engine.redis;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationOffset;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.PriorPosition;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects that Redis has started from an older append-only file (AOF). The file holds no replication offset, so this
 * class records the offset with the file's size and generation in the state directory. A file that is older than the
 * record was restored. If the record was restored with it, the masters find the recorded offset behind the other
 * members'. {@link #save} runs on one thread; the other methods on any.
 */
final class AofRollbackDetector {
    private static final Logger LOG = LoggerFactory.getLogger(AofRollbackDetector.class);

    /** A write takes at most this many times its AOF size in the replication stream, including the GETACK of a WAIT. */
    private static final long STREAM_BYTES_PER_AOF_BYTE = 3;

    /** Pings advance the offset without a write. The record is saved again once they have added this many bytes. */
    private static final long MAX_UNSAVED_BYTES = 512;

    /** With {@code appendfsync everysec}, a power failure can lose what was appended within this time. */
    private static final long UNFLUSHED_NANOS = 2_000_000_000L;

    /** Each rewrite gives the base file the next number. */
    private static final Pattern BASE_FILE = Pattern.compile(".*\\.(\\d{1,18})\\.base\\.(rdb|aof)");

    private static final long UNKNOWN = -1;

    /**
     * The record of one server process.
     *
     * @param position the position that the AOF reaches; empty if the AOF is off or incomplete
     * @param bytes the size of the AOF at that position
     * @param flushedBytes the part of that size that survives a power failure
     * @param generation the number of the AOF's base file, or {@link #UNKNOWN}
     * @param prior the position before this process started, as reported to the masters
     */
    private record Progress(
            String instance, String position, long bytes, long flushedBytes, long generation, PriorPosition prior) {}

    private record Sample(long bytes, long nanos) {}

    private final StateFile file;
    private final Supplier<@Nullable Path> dataDirectory;
    private final ArrayDeque<Sample> unflushed = new ArrayDeque<>();
    private @Nullable Progress progress;
    private @Nullable Progress saved;
    private long baseBytes = UNKNOWN;
    private boolean seenFenced;

    /** Counts the changes of the base file, so that a generation that was read before a change is not used after it. */
    private long baseChanges;

    private long generationReadAt = UNKNOWN;
    private boolean saveFailed;

    /** @param dataDirectory supplies the server's working directory; null while it is unknown */
    AofRollbackDetector(Path stateDirectory, Supplier<@Nullable Path> dataDirectory) {
        this.file = new StateFile(stateDirectory, "aof-progress");
        this.dataDirectory = dataDirectory;
        this.progress = read(file);
        this.saved = progress;
    }

    /**
     * Processes a probe of a server that has loaded its data. The first probe after a restart lists the data directory.
     *
     * @param appendfsync the server's setting; null while the AOF does not hold all its data
     * @param caughtUp true if the server has replicated since its start, or has been writable for a while
     * @param nanos the probe's time, from {@link System#nanoTime}
     */
    synchronized void observe(
            String instance, ServerInfo info, @Nullable String appendfsync, boolean caughtUp, long nanos) {
        Progress before = progress;
        long bytes = info.persistence().aofBytes();
        boolean restarted = before == null || !before.instance().equals(instance);
        PriorPosition prior = before == null ? PriorPosition.NONE : before.prior();
        long generation = before == null ? UNKNOWN : before.generation();
        long flushed = before == null ? 0 : before.flushedBytes();
        if (restarted
                || (before != null && bytes < before.bytes())
                || info.persistence().aofBaseBytes() != baseBytes) {
            baseBytes = info.persistence().aofBaseBytes();
            baseChanges++;
            unflushed.clear();
            flushed = 0;
            generation = UNKNOWN;
        }
        if (restarted) {
            seenFenced = false;
            if (before != null
                    && !before.position().isEmpty()
                    && info.persistence().aofEnabled()
                    && info.memory().keys() > 0) {
                generation = readGeneration();
                if (generation != UNKNOWN) {
                    // A second read could find restored files, and record them as this process's own.
                    generationReadAt = baseChanges;
                }
                prior = compare(before, bytes, generation);
            } else {
                prior = PriorPosition.NONE;
            }
        }
        if (caughtUp || info.syncing() || (seenFenced && !info.rejectsWrites())) {
            prior = PriorPosition.NONE;
        }
        seenFenced |= info.rejectsWrites();
        unflushed.addLast(new Sample(bytes, nanos));
        while (nanos - unflushed.getFirst().nanos() >= UNFLUSHED_NANOS) {
            flushed = unflushed.removeFirst().bytes();
        }
        String position = appendfsync == null || !prior.position().isEmpty()
                ? prior.position()
                : ReplicationOffset.withAncestors(info.position(), before == null ? "" : before.position());
        progress = appendfsync == null
                ? new Progress(instance, position, 0, 0, UNKNOWN, prior)
                : new Progress(
                        instance,
                        position,
                        bytes,
                        appendfsync.equals("always") ? bytes : appendfsync.equals("everysec") ? flushed : 0,
                        generation,
                        prior);
    }

    private static PriorPosition compare(Progress before, long bytes, long generation) {
        boolean known = generation != UNKNOWN && before.generation() != UNKNOWN;
        if (known && generation > before.generation()) {
            // The AOF was rewritten after the record, so the sizes are not comparable. A server that stayed fenced has
            // not advanced.
            return before.prior();
        }
        boolean older = (known && generation < before.generation()) || bytes < before.flushedBytes();
        if (older) {
            LOG.warn(
                    "The server has loaded an older append-only file than it had before its restart: {} bytes of generation {},"
                            + " after {} bytes of generation {}. It is not promoted automatically.",
                    bytes,
                    generation,
                    before.bytes(),
                    before.generation());
        }
        // The record is up to a second old, and a power failure can cut that second's writes from the AOF although
        // other members have them. They are estimated as half of the two seconds that were unflushed at the record.
        long lostBytes = before.flushedBytes() == 0 ? 0 : (before.bytes() - before.flushedBytes()) / 2;
        long slack = 2 * MAX_UNSAVED_BYTES + STREAM_BYTES_PER_AOF_BYTE * Math.max(lostBytes, bytes - before.bytes());
        return new PriorPosition(
                before.position(),
                Math.max(slack, before.prior().slack()),
                older || before.prior().rolledBack());
    }

    /** The position before this server process started, if known. */
    synchronized PriorPosition prior(String instance) {
        return progress != null && progress.instance().equals(instance) ? progress.prior() : PriorPosition.NONE;
    }

    /**
     * The highest base file number in the data directory's subdirectories. A backup of the AOF there never has a higher
     * one.
     */
    private long readGeneration() {
        Path directory = dataDirectory.get();
        long highest = UNKNOWN;
        if (directory == null) {
            return highest;
        }
        try (DirectoryStream<Path> children =
                Files.newDirectoryStream(directory, child -> Files.isDirectory(child) && Files.isReadable(child))) {
            for (Path child : children) {
                try (DirectoryStream<Path> files = Files.newDirectoryStream(child)) {
                    for (Path entry : files) {
                        Matcher name = BASE_FILE.matcher(String.valueOf(entry.getFileName()));
                        highest = name.matches() ? Math.max(highest, Long.parseLong(name.group(1))) : highest;
                    }
                }
            }
            return highest;
        } catch (IOException | DirectoryIteratorException e) {
            LOG.warn(
                    "Cannot list {}, so a restored append-only file is detected only if it is smaller: {}",
                    directory,
                    ErrorText.of(e));
            return UNKNOWN;
        }
    }

    /** Saves the record if it has changed by more than pings. May wait for the disk. */
    void save() {
        Progress current = withGeneration();
        if (current == null || (saved == null ? current.position().isEmpty() : !differs(current, saved))) {
            return;
        }
        try {
            file.write(Map.of(
                    "instance",
                    current.instance(),
                    "position",
                    current.position(),
                    "bytes",
                    current.bytes(),
                    "flushed-bytes",
                    current.flushedBytes(),
                    "generation",
                    current.generation(),
                    "prior-position",
                    current.prior().position(),
                    "prior-slack",
                    current.prior().slack(),
                    "prior-rolled-back",
                    current.prior().rolledBack()));
            saved = current;
            saveFailed = false;
        } catch (IOException e) {
            if (!saveFailed) {
                LOG.warn("Cannot write {}, so a restored append-only file may go unnoticed: {}", file, ErrorText.of(e));
            }
            saveFailed = true;
        }
    }

    /**
     * The record, after reading the generation of a new base file. The directory is listed without the lock, which
     * probes need.
     */
    private @Nullable Progress withGeneration() {
        long readAt;
        synchronized (this) {
            if (progress == null || progress.bytes() == 0 || baseBytes == UNKNOWN || generationReadAt == baseChanges) {
                return progress;
            }
            readAt = baseChanges;
        }
        long generation = readGeneration();
        synchronized (this) {
            Progress current = progress;
            if (current != null && readAt == baseChanges) {
                generationReadAt = readAt;
                progress = new Progress(
                        current.instance(),
                        current.position(),
                        current.bytes(),
                        current.flushedBytes(),
                        generation,
                        current.prior());
            }
            return progress;
        }
    }

    private static boolean differs(Progress current, Progress saved) {
        Progress ignoringPosition = new Progress(
                current.instance(),
                saved.position(),
                current.bytes(),
                current.flushedBytes(),
                current.generation(),
                current.prior());
        return !ignoringPosition.equals(saved)
                || !ReplicationOffset.newestHistory(current.position())
                        .equals(ReplicationOffset.newestHistory(saved.position()))
                || parse(current.position()).countAheadOf(parse(saved.position())) > MAX_UNSAVED_BYTES;
    }

    private static Position parse(String position) {
        return ReplicationProtocol.REDIS.parse(position);
    }

    private static @Nullable Progress read(StateFile file) {
        try {
            StateFile.Values values = file.read();
            return values == null
                    ? null
                    : new Progress(
                            values.text("instance"),
                            parse(values.text("position")).toString(),
                            values.number("bytes"),
                            values.number("flushed-bytes"),
                            values.number("generation"),
                            new PriorPosition(
                                    parse(values.text("prior-position")).toString(),
                                    values.number("prior-slack"),
                                    values.flag("prior-rolled-back")));
        } catch (IOException | IllegalArgumentException e) {
            LOG.warn("Cannot read {}, so a restored append-only file may go unnoticed: {}", file, ErrorText.of(e));
            return null;
        }
    }
}
