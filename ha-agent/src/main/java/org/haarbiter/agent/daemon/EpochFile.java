package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.haarbiter.agent.engine.disk.Durable;

/** Remembers, over restarts of the agent, the newest epoch that its member was given. For one thread. */
final class EpochFile {
    private static final String NAME = "epoch";

    private final Path file;

    /** Makes the directory where it is missing. */
    EpochFile(Path directory) throws IOException {
        Files.createDirectories(directory);
        this.file = directory.resolve(NAME);
    }

    /** Reads the epoch; 0 if the member was never given an epoch. */
    long read() throws IOException {
        if (!Files.exists(file)) {
            return 0;
        }
        String text = Files.readString(file).strip();
        try {
            return Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw new IOException(
                    file + ": '" + text + "' (must be a number; remove the file if the member is new)", e);
        }
    }

    /** Writes the epoch, and waits until it is on the disk. */
    void write(long epoch) throws IOException {
        Durable.replace(file, epoch + "\n");
    }

    /** True if an agent with this state directory has accepted an epoch, so that its server may hold a lease; also if that is unknown. */
    static boolean exists(Path directory) {
        return !Files.notExists(directory.resolve(NAME));
    }
}
