package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.EpochStamp;

/** Persists the member's latest epoch and its stamp across agent restarts. Not thread-safe. */
final class EpochFile {
    private static final String NAME = "epoch";
    private static final Pattern FORMAT =
            Pattern.compile("(\\d{1,18}) (\\d{1,18}) ([0-9a-f]{1,16}) ([0-9a-f]{1,16})(?: (\\S+))?");

    private final Path file;

    /** Creates the directory if it does not exist. */
    EpochFile(Path directory) throws IOException {
        Files.createDirectories(directory);
        this.file = directory.resolve(NAME);
    }

    /** Reads the stamp; {@link EpochStamp#NONE} if the member was never given an epoch. */
    EpochStamp read() throws IOException {
        if (!Files.exists(file)) {
            return EpochStamp.NONE;
        }
        String text = Files.readString(file).strip();
        Matcher fields = FORMAT.matcher(text);
        if (!fields.matches()) {
            throw new IOException(file + ": '" + text
                    + "' (must be EPOCH REVISION TOKEN GROUP-ID [PRIMARY]; remove the file if the member is new)");
        }
        return new EpochStamp(
                Long.parseUnsignedLong(fields.group(4), 16),
                Long.parseLong(fields.group(1)),
                Long.parseLong(fields.group(2)),
                Long.parseUnsignedLong(fields.group(3), 16),
                Objects.requireNonNullElse(fields.group(5), ""));
    }

    /** Writes the stamp and syncs it to disk. */
    void write(EpochStamp stamp) throws IOException {
        String line = stamp.epoch() + " " + stamp.revision() + " " + Long.toHexString(stamp.token()) + " "
                + Long.toHexString(stamp.groupId()) + " " + stamp.primary();
        DurableFiles.replace(file, line.strip() + "\n");
    }

    /**
     * True if an agent with this state directory has accepted an epoch, so that its server may hold a lease. Also true
     * if that cannot be determined.
     */
    static boolean exists(Path directory) {
        return !Files.notExists(directory.resolve(NAME));
    }

    /** Deletes the stamp, so that the next agent and the stop hook treat the member as never adopted. */
    void delete() throws IOException {
        DurableFiles.delete(file);
    }
}
