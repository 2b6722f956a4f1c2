package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.EpochStamp;

/** Remembers, over restarts of the agent, the newest epoch that its member was given, with its stamp. For one thread. */
final class EpochFile {
    private static final String NAME = "epoch";
    private static final Pattern FORMAT =
            Pattern.compile("(\\d{1,18}) (\\d{1,18}) ([0-9a-f]{1,16}) ([0-9a-f]{1,16})(?: (\\S+))?");

    private final Path file;

    /** Makes the directory where it is missing. */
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

    /** Writes the stamp, and waits until it is on the disk. */
    void write(EpochStamp stamp) throws IOException {
        String line = stamp.epoch() + " " + stamp.revision() + " " + Long.toHexString(stamp.token()) + " "
                + Long.toHexString(stamp.groupId()) + " " + stamp.primary();
        DurableFiles.replace(file, line.strip() + "\n");
    }

    /** True if an agent with this state directory has accepted an epoch, so that its server may hold a lease; also if that is unknown. */
    static boolean exists(Path directory) {
        return !Files.notExists(directory.resolve(NAME));
    }
}
