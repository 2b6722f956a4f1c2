package org.haarbiter.agent.state;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.haarbiter.common.model.EpochStamp;

/** Persists the member's latest epoch and its stamp across agent restarts. Not thread-safe. */
public final class EpochFile {
    private static final String NAME = "epoch";
    private static final Pattern FORMAT = Pattern.compile(
            "(\\d{1,18}) (\\d{1,18}) ([0-9a-f]{1,16}) ([0-9a-f]{1,16})(?: (\\S+))?(?:\n([0-9a-f]{32}))?");

    private final Path file;

    /** The last release, in the same format. A separate file, because the other one marks the member as adopted. */
    private final Path releaseFile;

    /** Creates the directory if it does not exist. */
    public EpochFile(Path directory) throws IOException {
        Files.createDirectories(directory);
        this.file = directory.resolve(NAME);
        this.releaseFile = directory.resolve("released-epoch");
    }

    /** Reads the stamp; {@link EpochStamp#NONE} if the member was never given an epoch. */
    public EpochStamp read() throws IOException {
        if (Files.exists(file)) {
            return parse(file);
        }
        EpochStamp release = Files.exists(releaseFile) ? parse(releaseFile) : EpochStamp.NONE;
        return release.releasedAt(release.epoch(), release.signature());
    }

    private static EpochStamp parse(Path file) throws IOException {
        String text = Files.readString(file).strip();
        Matcher fields = FORMAT.matcher(text);
        if (!fields.matches()) {
            throw new IOException(
                    file + ": '" + text
                            + "' (must be EPOCH REVISION TOKEN GROUP-ID [PRIMARY], and a signature on a second line if any; remove the file if the member is new)");
        }
        return new EpochStamp(
                        Long.parseUnsignedLong(fields.group(4), 16),
                        Long.parseLong(fields.group(1)),
                        Long.parseLong(fields.group(2)),
                        Long.parseUnsignedLong(fields.group(3), 16),
                        Objects.requireNonNullElse(fields.group(5), ""))
                .withSignature(Objects.requireNonNullElse(fields.group(6), ""));
    }

    /** Writes the stamp and syncs it to disk. */
    public void write(EpochStamp stamp) throws IOException {
        store(file, stamp);
    }

    private static void store(Path file, EpochStamp stamp) throws IOException {
        String line = stamp.epoch() + " " + stamp.revision() + " " + Long.toHexString(stamp.token()) + " "
                + Long.toHexString(stamp.groupId()) + " " + stamp.primary();
        DurableFiles.replace(file, (line.strip() + "\n" + stamp.signature()).strip() + "\n");
    }

    /**
     * True if an agent with this state directory has accepted an epoch, so that its server may hold a lease. Also true
     * if that cannot be determined.
     */
    public static boolean exists(Path directory) {
        return !Files.notExists(directory.resolve(NAME));
    }

    /** Replaces the stamp with that of a release, so that the next agent and the stop hook do not fence the server. */
    public void writeRelease(EpochStamp released) throws IOException {
        store(
                releaseFile,
                new EpochStamp(released.groupId(), released.releasedEpoch(), 0, 0, "")
                        .withSignature(released.signature()));
        DurableFiles.delete(file);
    }
}
