package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.disk.DurableFiles;

/**
 * Remembers the server's own clone bandwidth limit while the agent overrides it. After a crash, the next clone would otherwise take
 * the override for the server's own limit. Limits are in MiB/s, 0 for none. Not thread-safe.
 */
final class CloneBandwidthRecord {
    private static final Pattern CONTENT = Pattern.compile("(\\d{1,9}) (\\d{1,9})\n");

    private final Path directory;
    private final Path file;

    CloneBandwidthRecord(Path stateDirectory) {
        this.directory = stateDirectory;
        this.file = stateDirectory.resolve("clone-bandwidth");
    }

    /** The server's own limit, given its current one. An override has ended if a restart or an operator has changed the value. */
    long ownLimit(long currentLimit) throws IOException {
        if (!Files.exists(file)) {
            return currentLimit;
        }
        Matcher limits = CONTENT.matcher(Files.readString(file));
        if (!limits.matches()) {
            throw new IOException(file + " is damaged (must hold two numbers): delete it");
        }
        return Long.parseLong(limits.group(2)) == currentLimit ? Long.parseLong(limits.group(1)) : currentLimit;
    }

    /** Durably records an override. Call it before the server's limit is changed. */
    void write(long ownLimit, long override) throws IOException {
        Files.createDirectories(directory);
        DurableFiles.replace(file, ownLimit + " " + override + "\n");
    }

    /** Records that the server has its own limit again. */
    void remove() throws IOException {
        Files.deleteIfExists(file);
    }
}
