package org.haarbiter.agent.engine.mysql.relaylog;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The relay log files of the default channel, for one server process. Confined to one thread, except for
 * {@link #directory}.
 */
final class RelayLogFiles {
    private static final Logger LOG = LoggerFactory.getLogger(RelayLogFiles.class);
    /**
     * A file that MySQL has encrypted begins differently. MariaDB's encryption leaves the lengths of events readable.
     */
    private static final byte[] MAGIC = {(byte) 0xfe, 'b', 'i', 'n'};

    private static final int EVENT_HEADER_BYTES = 19;
    private static final int EVENT_LENGTH_OFFSET = 9;
    private static final int BUFFER_BYTES = 1 << 16;
    /** MariaDB finds its relay log through these files, and flushes them only every 10,000 events. */
    private static final List<String> MARIADB_METADATA = List.of("master.info", "relay-log.info");

    /** A flush has failed, after which Linux may drop the pages that it could not write. */
    static final class FlushException extends IOException {
        private static final long serialVersionUID = 1L;

        private FlushException(Path file, IOException cause) {
            super("flushing " + file + ": " + ErrorText.of(cause), cause);
        }
    }

    private record FileVersion(Path path, long size, FileTime modified) {}

    private final Path dataDirectory;
    private final Path directory;
    private final Pattern names;
    private Set<FileVersion> flushed = Set.of();

    RelayLogFiles(Path dataDirectory, RelayLogSettings settings) {
        Path base = dataDirectory.resolve(settings.basename());
        boolean named = !settings.basename().isEmpty();
        this.dataDirectory = dataDirectory;
        this.directory = named ? base.resolveSibling("") : dataDirectory;
        this.names = Pattern.compile(
                (named ? Pattern.quote(String.valueOf(base.getFileName())) : ".*-relay-bin") + "\\.\\d+");
    }

    Path directory() {
        return directory;
    }

    /**
     * Flushes the files that have changed since the last call.
     *
     * @return false if there is no relay log
     */
    boolean flush() throws IOException {
        List<FileVersion> files = list();
        boolean found = !files.isEmpty();
        for (String name : MARIADB_METADATA) {
            addIfPresent(files, dataDirectory.resolve(name));
        }
        if (!directory.equals(dataDirectory)) {
            // The server renames the index at a rotation. On the data's disk, the next commit makes that durable.
            addIfPresent(files, directory);
        }
        for (FileVersion file : files) {
            if (!flushed.contains(file)) {
                flush(file.path());
            }
        }
        flushed = Set.copyOf(files);
        return found;
    }

    private static void flush(Path file) throws IOException {
        // Read access is enough, so the agent's sandbox need not make the directory writable.
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
            try {
                channel.force(false);
            } catch (IOException e) {
                throw new FlushException(file, e);
            }
        } catch (NoSuchFileException e) {
            LOG.debug("the server has purged {}", file);
        }
    }

    /**
     * Removes an incomplete event from the end of the previous process's last file. The server would stop at that
     * event, and MariaDB would not even list the earlier ones. Each start of the server opens a new file, which is left
     * alone.
     *
     * @return true if there was such an event
     */
    boolean trimTornEvent() throws IOException, EngineException {
        List<FileVersion> files = list();
        if (files.size() < 2) {
            return false;
        }
        Path file = files.get(files.size() - 2).path();
        // The size is final only now that a later file is known to exist.
        long size = Files.size(file);
        long length = readableLength(file, size);
        if (length == size) {
            return false;
        }
        DurableFiles.requireServerFile(file, dataDirectory);
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE, LinkOption.NOFOLLOW_LINKS)) {
            channel.truncate(length);
        }
        LOG.warn("removed {} unreadable bytes from the end of {}", size - length, file);
        return true;
    }

    private static long readableLength(Path file, long size) throws IOException {
        try (InputStream in = new BufferedInputStream(Files.newInputStream(file), BUFFER_BYTES)) {
            if (!Arrays.equals(in.readNBytes(MAGIC.length), MAGIC)) {
                return size;
            }
            long offset = MAGIC.length;
            ByteBuffer header = ByteBuffer.allocate(EVENT_HEADER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
            while (in.readNBytes(header.array(), 0, EVENT_HEADER_BYTES) == EVENT_HEADER_BYTES) {
                long length = Integer.toUnsignedLong(header.getInt(EVENT_LENGTH_OFFSET));
                if (length < EVENT_HEADER_BYTES || offset + length > size) {
                    break;
                }
                in.skipNBytes(length - EVENT_HEADER_BYTES);
                offset += length;
            }
            return offset;
        }
    }

    /** The files in the order of their numbers. */
    private List<FileVersion> list() throws IOException {
        List<FileVersion> files = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            for (Path entry : entries) {
                if (names.matcher(String.valueOf(entry.getFileName())).matches()) {
                    addIfPresent(files, entry);
                }
            }
        } catch (DirectoryIteratorException e) {
            throw new IOException("listing " + directory + ": " + e.getMessage(), e);
        }
        files.sort(Comparator.comparingInt(
                        (FileVersion file) -> file.path().toString().length())
                .thenComparing(FileVersion::path));
        return files;
    }

    private static void addIfPresent(List<FileVersion> files, Path path) throws IOException {
        try {
            BasicFileAttributes attributes = Files.readAttributes(path, BasicFileAttributes.class);
            files.add(new FileVersion(path, attributes.size(), attributes.lastModifiedTime()));
        } catch (NoSuchFileException e) {
            LOG.trace("{} does not exist", path);
        }
    }
}
