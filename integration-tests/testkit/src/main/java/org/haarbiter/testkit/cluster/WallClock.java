package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.haarbiter.testkit.ServerBinaries;

/** The wall clock of one process, which can be set; its monotonic clock stays the machine's. */
final class WallClock {
    private final Path file;

    /** Creates a clock that shows the right time at first. */
    WallClock(Path file) throws IOException {
        this.file = file.toAbsolutePath();
        set(0);
    }

    /** The environment variables that the process needs for this clock. */
    List<String> environment() {
        return List.of(
                "LD_PRELOAD=" + ServerBinaries.faketime(),
                "FAKETIME_TIMESTAMP_FILE=" + file,
                "FAKETIME_NO_CACHE=1",
                "FAKETIME_DONT_FAKE_MONOTONIC=1",
                // With this on, waits with a time limit end early on newer C libraries.
                "FAKETIME_FORCE_MONOTONIC_FIX=0");
    }

    /** Sets the clock the given number of seconds ahead of the right time; a negative number sets it back. */
    void set(long seconds) throws IOException {
        // Moved there: the process reads it at any time.
        Path tempFile = file.resolveSibling(file.getFileName() + ".new");
        Files.writeString(tempFile, (seconds < 0 ? "" : "+") + seconds + "\n");
        Files.move(tempFile, file, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.ATOMIC_MOVE);
    }
}
