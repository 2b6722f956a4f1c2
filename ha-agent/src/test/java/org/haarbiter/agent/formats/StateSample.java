package org.haarbiter.agent.formats;

import java.nio.file.Path;
import org.haarbiter.agent.process.ServerProcess;

/**
 * One content of a file that outlasts an agent. Each step gets a directory of its own, which stands for all of the
 * agent's directories.
 *
 * @param name the file's name, followed by {@code @VARIANT} if it has several samples
 * @param write makes the production code write the file
 * @param read makes the production code read it, and asserts the values: most readers take a damaged file for an absent
 *     one
 */
public record StateSample(String name, Growth growth, FileStep write, FileStep read) {
    /** A server process, as the state files identify it. */
    public static final String INSTANCE = ServerProcess.BOOT_ID + "/4242/1700";

    /** What a later release may add to the file, because the released reader ignores it. */
    public enum Growth {
        NONE,
        /** Further {@code KEY=VALUE} lines, in any order. */
        KEYS,
        /** Further lines at the end. */
        LINES
    }

    /** Writes or reads the file. */
    public interface FileStep {
        void run(Path directory) throws Exception;
    }

    String fileName() {
        return name.replaceFirst("@.*", "");
    }
}
