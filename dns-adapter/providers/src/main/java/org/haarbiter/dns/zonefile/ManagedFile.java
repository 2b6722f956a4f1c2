package org.haarbiter.dns.zonefile;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.dns.zonefile.ZoneFileSettings.Format;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Name;

/**
 * A file with an arbiter-managed block between two marker lines. Lines outside the block are preserved. Each change
 * replaces the file atomically. Thread-safe.
 */
final class ManagedFile {

    private static final long MAX_BYTES = 64L << 20;
    private static final long POLL_NANOS = 2_000_000;
    private static final Set<PosixFilePermission> READABLE_BY_ALL = PosixFilePermissions.fromString("rw-r--r--");

    /** One in-process lock per configured file, because file locks do not exclude threads of the same process. */
    private static final ConcurrentHashMap<Path, ReentrantLock> THREAD_LOCKS = new ConcurrentHashMap<>();

    private final Path configuredPath;
    private final Format format;
    private final Name zone;
    private final @Nullable String soa;
    private final Clock clock;
    private final String beginMarker;
    private final String endMarker;

    ManagedFile(ZoneFileSettings settings, Name zone, Clock clock) {
        this.configuredPath = settings.file().toAbsolutePath();
        this.format = settings.format();
        this.zone = zone;
        this.soa = settings.soa();
        this.clock = clock;
        String commentPrefix = format == Format.ZONE ? ";" : "#";
        this.beginMarker = commentPrefix + " BEGIN HA Arbiter " + zone;
        this.endMarker = commentPrefix + " END HA Arbiter " + zone;
    }

    /** The lines of the file, split at the markers. */
    private record Content(List<String> before, List<String> block, List<String> after) {}

    /** A change to the block, applied under the lock. It returns true if the block must be written. */
    interface Change {
        boolean apply(ManagedBlock block);
    }

    /** Reads the current block; empty if the file or the block does not exist. */
    ManagedBlock read() throws IOException {
        return ManagedBlock.parse(format, zone, readContent(realPath()).block());
    }

    /**
     * Reads, changes and writes the file under a lock that excludes all other processes that use this class.
     *
     * @return whether the file was written
     */
    boolean update(Change change, long deadlineNanos) throws IOException {
        Path file = realPath();
        ReentrantLock threadLock = THREAD_LOCKS.computeIfAbsent(file, path -> new ReentrantLock());
        try {
            if (!threadLock.tryLock(Math.max(0, deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS)) {
                throw new IOException("another thread of this process is still writing it");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("this process is stopping", e);
        }
        try (FileChannel channel = FileChannel.open(
                        siblingFile(file, "lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                FileLock lock = lock(channel, deadlineNanos)) {
            Content content = readContent(file);
            ManagedBlock block = ManagedBlock.parse(format, zone, content.block());
            boolean changed = change.apply(block);
            if (changed && lock.isValid()) {
                write(file, content, block);
            }
            return changed;
        } finally {
            threadLock.unlock();
        }
    }

    private static FileLock lock(FileChannel channel, long deadlineNanos) throws IOException {
        while (true) {
            FileLock lock = channel.tryLock();
            if (lock != null) {
                return lock;
            }
            if (deadlineNanos - System.nanoTime() <= 0) {
                throw new IOException("another process is still writing it");
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Resolves symbolic links, because a rename onto a link would leave the link's target unchanged. */
    private Path realPath() throws IOException {
        if (Files.exists(configuredPath)) {
            return configuredPath.toRealPath();
        }
        return directory(configuredPath).toRealPath().resolve(configuredPath.getFileName());
    }

    /**
     * The path of a helper file in the same directory. It is a dotfile, so programs that load the entire directory skip
     * it.
     */
    private static Path siblingFile(Path file, String suffix) {
        return file.resolveSibling("." + file.getFileName() + "." + suffix);
    }

    private Content readContent(Path file) throws IOException {
        List<String> lines;
        try {
            if (Files.size(file) > MAX_BYTES) {
                throw new IOException("it has " + Files.size(file) + " bytes (must have at most " + MAX_BYTES + ")");
            }
            // ISO-8859-1 maps bytes one to one, so unmanaged lines are written back unchanged.
            lines = Files.readAllLines(file, StandardCharsets.ISO_8859_1);
        } catch (NoSuchFileException e) {
            lines = List.of();
        }
        int from = find(lines, beginMarker);
        int to = find(lines, endMarker);
        if (from < 0 && to < 0) {
            return new Content(lines, List.of(), List.of());
        }
        if (from < 0 || to < from) {
            throw new IOException("it must have one line '" + beginMarker + "' and after it one line '" + endMarker
                    + "'. Fix the markers, or delete them and the lines between: the next update recreates the block");
        }
        return new Content(lines.subList(0, from), lines.subList(from + 1, to), lines.subList(to + 1, lines.size()));
    }

    private static int find(List<String> lines, String marker) {
        for (int i = 0; i < lines.size(); i++) {
            if (lines.get(i).equals(marker) || lines.get(i).startsWith(marker + " ")) {
                return i;
            }
        }
        return -1;
    }

    private void write(Path file, Content content, ManagedBlock block) throws IOException {
        List<String> lines = new ArrayList<>(content.before());
        lines.add(beginMarker + " (written by the masters; manual edits in this block are overwritten)");
        lines.addAll(block.lines(soa, clock));
        lines.add(endMarker);
        lines.addAll(content.after());
        Path tempFile = siblingFile(file, "new");
        try {
            Files.deleteIfExists(tempFile); // left over from a crash
            try (FileChannel channel =
                    FileChannel.open(tempFile, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
                copyOwnerAndPermissions(file, tempFile);
                ByteBuffer bytes =
                        ByteBuffer.wrap((String.join("\n", lines) + "\n").getBytes(StandardCharsets.ISO_8859_1));
                while (bytes.hasRemaining()) {
                    channel.write(bytes);
                }
                channel.force(true);
            }
            Files.move(tempFile, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } finally {
            Files.deleteIfExists(tempFile);
        }
        try (FileChannel directory = FileChannel.open(directory(file), StandardOpenOption.READ)) {
            directory.force(true);
        }
    }

    private static Path directory(Path file) {
        Path directory = file.getParent();
        if (directory == null) {
            throw new IllegalStateException(file + " has no parent directory");
        }
        return directory;
    }

    /** Gives the new file the old file's owner, group and permissions, so that all its readers keep their access. */
    private static void copyOwnerAndPermissions(Path file, Path tempFile) throws IOException {
        PosixFileAttributeView view = Files.getFileAttributeView(tempFile, PosixFileAttributeView.class);
        if (!Files.exists(file)) {
            // Ignore the umask: the DNS server that reads the file runs as another user.
            view.setPermissions(READABLE_BY_ALL);
            return;
        }
        PosixFileAttributes original = Files.readAttributes(file, PosixFileAttributes.class);
        PosixFileAttributes current = view.readAttributes();
        try {
            if (!current.group().equals(original.group())) {
                view.setGroup(original.group());
            }
            if (!current.owner().equals(original.owner())) {
                view.setOwner(original.owner());
            }
        } catch (IOException e) {
            throw new IOException(
                    "it is owned by " + original.owner().getName() + ":"
                            + original.group().getName()
                            + ", and this process, " + current.owner().getName()
                            + ", cannot create a replacement with that owner (chown it to "
                            + current.owner().getName()
                            + ", and add ha-master's user to its group)",
                    e);
        }
        view.setPermissions(original.permissions());
    }

    /** Describes the exception for an operator, without Java exception names. */
    String describe(IOException e) {
        if (e instanceof AccessDeniedException) {
            return configuredPath + ": permission denied for " + ErrorText.of(e)
                    + " (ha-master's user must be able to write the file and its directory)";
        }
        if (e instanceof NoSuchFileException) {
            return configuredPath + ": its directory does not exist (create it, writable by ha-master's user)";
        }
        return configuredPath + ": " + ErrorText.of(e);
    }

    /** Checks whether the file can be written, without writing it. Returns the error, or null if none is found. */
    @Nullable
    String checkWritable() {
        try {
            Path directory = directory(realPath());
            if (!Files.isDirectory(directory)) {
                return describe(new NoSuchFileException(directory.toString()));
            }
            if (!Files.isWritable(directory)) {
                return describe(new AccessDeniedException(directory.toString()));
            }
            read();
            return null;
        } catch (IOException e) {
            return describe(e);
        }
    }
}
