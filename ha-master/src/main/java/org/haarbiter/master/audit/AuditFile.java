package org.haarbiter.master.audit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Appends the audit log to a file, one JSON object per line, each event once. After a restart it continues from the
 * last index in the file, or in FILE.1 if it has just been rotated. The authoritative log is in the replicated
 * state; the file is for operators and log collectors. A separate thread writes, so that a slow disk delays no
 * decision. A failed write is retried with the next event.
 */
public final class AuditFile implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AuditFile.class);
    private static final int TAIL_BYTES = 1 << 20;
    private static final long RETRY_MILLIS = 5_000;

    /** The size limit is divided into this many files, so that a rotation deletes only a small part of the log. */
    private static final int SEGMENTS = 10;

    /** Not world-readable: the file reveals operator actions and the topology. */
    private static final FileAttribute<Set<PosixFilePermission>> FILE_PERMISSIONS =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-r-----"));

    private final Path file;
    private final long maxBytes;
    private final StateCodec codec;
    private final Thread thread;
    private final Object lock = new Object();
    private @Nullable List<AuditEvent> pending;
    private boolean closed;
    private long lastIndex;
    private volatile @Nullable Problem problem;

    /**
     * Opens or creates the file.
     *
     * @param maxBytes the size of the file and its rotated files together, beyond which the oldest are deleted
     * @throws IOException if it cannot be read or created
     */
    public AuditFile(Path file, long maxBytes, StateCodec codec) throws IOException {
        this.file = file;
        this.maxBytes = maxBytes;
        this.codec = codec;
        if (!Files.exists(file)) {
            Files.createDirectories(file.toAbsolutePath().getParent());
            Files.createFile(file, FILE_PERMISSIONS);
        }
        // A rotation leaves the current file empty.
        List<AuditSegment> segments = AuditSegment.list(file);
        segments.forEach(segment -> OwnerOnlyFile.removeWorldAccess(segment.path()));
        long last = lastIndexIn(segments.getLast(), codec);
        for (int i = segments.size() - 2; i >= 0 && last == 0; i--) {
            try {
                last = lastIndexIn(segments.get(i), codec);
            } catch (IOException e) {
                LOG.warn(
                        "cannot read {}, so events may be written again: {}",
                        segments.get(i).path(),
                        ErrorText.of(e));
            }
        }
        this.lastIndex = last;
        this.thread = DaemonThreads.create("audit-file", this::run);
        thread.start();
    }

    /** Passes the state's recent events, oldest first, to the writer thread. Does not block. */
    public void offer(List<AuditEvent> events) {
        synchronized (lock) {
            pending = events;
            lock.notifyAll();
        }
    }

    /** Returns why the file cannot be written, without a subject; null if it can. */
    public @Nullable Problem problem() {
        return problem;
    }

    private void run() {
        try {
            while (true) {
                List<AuditEvent> events;
                synchronized (lock) {
                    while (pending == null && !closed) {
                        lock.wait();
                    }
                    if (pending == null) {
                        return;
                    }
                    events = pending;
                    pending = null;
                }
                if (!append(events)) {
                    synchronized (lock) {
                        if (pending == null) {
                            pending = events;
                        }
                        if (closed) {
                            return;
                        }
                        lock.wait(RETRY_MILLIS);
                    }
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    private boolean append(List<AuditEvent> events) {
        List<AuditEvent> newEvents = new ArrayList<>();
        for (AuditEvent event : events) {
            if (event.index() > lastIndex) {
                newEvents.add(event);
            }
        }
        if (newEvents.isEmpty()) {
            return true;
        }
        StringBuilder lines = new StringBuilder();
        newEvents.forEach(event -> lines.append(codec.line(event)).append('\n'));
        try (FileChannel channel = FileChannel.open(
                file,
                Set.of(StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE),
                FILE_PERMISSIONS)) {
            long end = channel.size();
            ByteBuffer last = ByteBuffer.allocate(1);
            if (end > 0 && channel.read(last, end - 1) == 1 && last.get(0) != '\n') {
                // A power failure has torn the last line. It must not make the next one unreadable.
                lines.insert(0, '\n');
            }
            ByteBuffer bytes = ByteBuffer.wrap(lines.toString().getBytes(StandardCharsets.UTF_8));
            try {
                channel.position(end);
                while (bytes.hasRemaining()) {
                    channel.write(bytes);
                }
                channel.force(false);
            } catch (IOException e) {
                // Remove any partial line; the next attempt rewrites it.
                channel.truncate(end);
                throw e;
            }
            lastIndex = newEvents.getLast().index();
            if (channel.size() >= maxBytes / SEGMENTS) {
                rotate();
            }
            problem = null;
            return true;
        } catch (IOException e) {
            Problem unwritable = Problem.warning(
                    ProblemCode.AUDIT_LOG_UNWRITABLE,
                    "The audit log " + file + " cannot be written: " + ErrorText.of(e) + ".",
                    "Free disk space or fix the file's permissions.");
            problem = unwritable;
            LOG.error("{}", unwritable);
            return false;
        }
    }

    /**
     * Begins a new file, and deletes the oldest ones to make room for it. After a failure or a crash, the next call
     * continues.
     */
    private void rotate() throws IOException {
        ArrayDeque<AuditSegment> segments = new ArrayDeque<>(AuditSegment.list(file));
        long bytes = maxBytes / SEGMENTS;
        for (AuditSegment segment : segments) {
            bytes += Files.size(segment.path());
        }
        while (bytes > maxBytes && segments.size() > 1) {
            Path oldest = segments.removeFirst().path();
            bytes -= Files.size(oldest);
            Files.delete(oldest);
            LOG.warn("deleted {}, because the audit log has reached audit-max-megabytes", oldest);
        }
        Set<Integer> numbers = segments.stream().map(AuditSegment::number).collect(Collectors.toSet());
        int free = 1;
        while (numbers.contains(free)) {
            free++;
        }
        for (AuditSegment segment : segments) {
            if (segment.number() < free) {
                Files.move(segment.path(), segment.rotated().path());
            }
        }
        Files.createFile(file, FILE_PERMISSIONS);
    }

    private static long lastIndexIn(AuditSegment segment, StateCodec codec) throws IOException {
        Path file = segment.path();
        try (InputStream in = segment.open()) {
            if (!segment.gzipped()) {
                in.skipNBytes(Math.max(0, Files.size(file) - TAIL_BYTES));
            }
            byte[] tail = new byte[0];
            for (byte[] chunk = in.readNBytes(TAIL_BYTES); chunk.length > 0; chunk = in.readNBytes(TAIL_BYTES)) {
                int kept = Math.min(tail.length, TAIL_BYTES - chunk.length);
                tail = ByteBuffer.allocate(kept + chunk.length)
                        .put(tail, tail.length - kept, kept)
                        .put(chunk)
                        .array();
            }
            String[] lines = new String(tail, StandardCharsets.UTF_8).split("\n", -1);
            for (int i = lines.length - 1; i >= 0; i--) {
                if (!lines[i].isBlank()) {
                    try {
                        return codec.line(lines[i]).index();
                    } catch (IOException e) {
                        LOG.warn("audit log {}: ignoring an unreadable line at the end: {}", file, ErrorText.of(e));
                    }
                }
            }
        }
        return 0;
    }

    /** Flushes pending events and stops the writer thread. */
    @Override
    public void close() {
        synchronized (lock) {
            closed = true;
            lock.notifyAll();
        }
        DaemonThreads.join(thread, RETRY_MILLIS);
    }
}
