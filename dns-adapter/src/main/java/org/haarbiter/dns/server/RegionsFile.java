package org.haarbiter.dns.server;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The file that says which networks are in which region; read again when it has changed. {@link #reloadIfChanged} is for one thread. */
final class RegionsFile {

    /** The size limit of the file. A list of all networks of the Internet has about 20 MB; a file beyond the limit isn't such a list. */
    static final long MAX_BYTES = 64L * 1024 * 1024;

    private static final Logger LOG = LoggerFactory.getLogger(RegionsFile.class);

    /** The attributes that reveal a change. A replaced file has another key, even within one tick of the clock. */
    private record Version(
            FileTime modified, long bytes, @Nullable Object key) {}

    private final Path file;
    private final RegionNames regions;
    private @Nullable Version lastVersion;
    private volatile String failure = "";

    /**
     * Creates a reader of the file.
     *
     * @param file lines of {@code NETWORK REGION}
     * @param regions the regions that the file may name
     */
    RegionsFile(Path file, RegionNames regions) {
        this.file = file;
        this.regions = regions;
    }

    /**
     * Reads the file for the first time.
     *
     * @throws IOException naming the file and every mistake in it
     */
    RegionTable read() throws IOException {
        Version version = version();
        RegionTable table = parse(version);
        lastVersion = version;
        return table;
    }

    /**
     * Reads the file again if it has changed. The file's mistakes are logged once for each change.
     *
     * @param onChange gets the new table if the file is good; the trouble is then cleared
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
            LOG.info("regions file {}: read again, {} ranges of addresses", file, table.rangeCount());
        } catch (IOException e) {
            String message = String.valueOf(e.getMessage());
            if (!message.equals(failure)) {
                LOG.warn("{}\nThe regions that were read before are kept", message);
            }
            failure = message;
        }
    }

    /** The file's current problem; empty if there is none. Any thread. */
    String failure() {
        return failure;
    }

    private Version version() throws IOException {
        try {
            BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
            return new Version(attributes.lastModifiedTime(), attributes.size(), attributes.fileKey());
        } catch (IOException e) {
            throw new IOException("regions-file: " + file + ": can't be read: " + e, e);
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
            throw new IOException("regions-file: " + file + ": can't be read as UTF-8: " + e, e);
        }
    }
}
