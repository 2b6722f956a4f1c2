package org.haarbiter.dns.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.function.Consumer;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file that maps networks to regions, reloaded when it changes. Call {@link #reloadIfChanged} from one thread only.
 */
final class RegionsFile {

    /**
     * The maximum file size. A list of all Internet networks is about 20 MB, so a file above this limit is not a
     * network list.
     */
    static final long MAX_BYTES = 64L * 1024 * 1024;

    private static final Logger LOG = LoggerFactory.getLogger(RegionsFile.class);

    /** The attributes used to detect a change. A replaced file has a different key, even within one clock tick. */
    private record Version(
            FileTime modified, long bytes, @Nullable Object key) {}

    private final Path file;
    private final RegionNames regions;
    private @Nullable Version lastVersion;
    private volatile String failure = "";

    /**
     * Creates a reader for the file.
     *
     * @param file lines of {@code NETWORK REGION}
     * @param regions the regions that the file may reference
     */
    RegionsFile(Path file, RegionNames regions) {
        this.file = file;
        this.regions = regions;
    }

    /**
     * Reads the file for the first time.
     *
     * @throws IOException if the file is unreadable or invalid; the message has the path and every error
     */
    RegionTable read() throws IOException {
        Version version = version();
        RegionTable table = parse(version);
        lastVersion = version;
        return table;
    }

    /**
     * Reloads the file if it has changed. Errors are logged once per change.
     *
     * @param onChange receives the new table if the file is valid; the failure is then cleared
     */
    void reloadIfChanged(Consumer<RegionTable> onChange) {
        try {
            Version version = version();
            if (version.equals(lastVersion)) {
                return;
            }
            lastVersion = version;
            RegionTable table = parse(version);
            onChange.accept(table);
            failure = "";
            LOG.info("regions file {}: reloaded, {} address ranges", file, table.rangeCount());
        } catch (IOException e) {
            String message = ErrorText.of(e);
            if (!message.equals(failure)) {
                LOG.warn("{}\nThe previously loaded regions remain in effect", message);
            }
            failure = message;
        }
    }

    /** The current load error; empty if there is none. Thread-safe. */
    String failure() {
        return failure;
    }

    private Version version() throws IOException {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return new Version(attributes.lastModifiedTime(), attributes.size(), attributes.fileKey());
        } catch (IOException e) {
            throw new IOException("regions-file: " + file + ": cannot be read: " + ErrorText.of(e), e);
        }
    }

    private RegionTable parse(Version version) throws IOException {
        if (version.bytes() > MAX_BYTES) {
            throw new IOException(
                    "regions-file: " + file + ": " + version.bytes() + " bytes (must be at most " + MAX_BYTES + ")");
        }
        try {
            return RegionTable.parse(Files.readAllLines(file), regions);
        } catch (IllegalArgumentException e) {
            throw new IOException("regions-file: " + file + ": " + e.getMessage(), e);
        } catch (IOException e) {
            throw new IOException("regions-file: " + file + ": cannot be read as UTF-8: " + ErrorText.of(e), e);
        }
    }
}
