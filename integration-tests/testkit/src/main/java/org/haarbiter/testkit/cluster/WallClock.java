package org.haarbiter.testkit.cluster;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.ServerBinaries;

/** An adjustable wall clock for one process, based on libfaketime. The monotonic clock is not affected. */
final class WallClock {
    private final Path file;

    /** Creates a clock with an initial offset of zero. */
    WallClock(Path file) throws IOException {
        this.file = file.toAbsolutePath();
        set(0);
    }

    /** The environment variables that the process needs for this clock. */
    List<String> environment() throws IOException {
        return List.of(
                "LD_PRELOAD=" + ServerBinaries.faketime() + ":" + FlushDelay.CONFIGURED.preload(),
                "FAKETIME_TIMESTAMP_FILE=" + file,
                "FAKETIME_NO_CACHE=1",
                "FAKETIME_DONT_FAKE_MONOTONIC=1",
                // With this workaround enabled, timed waits return early on newer C libraries.
                "FAKETIME_FORCE_MONOTONIC_FIX=0");
    }

    /** Sets the clock's offset from real time, in seconds; a negative offset sets the clock back. */
    void set(long seconds) throws IOException {
        // Replace the file atomically, because the process may read it at any time.
        Path tempFile = file.resolveSibling(file.getFileName() + ".new");
        Files.writeString(tempFile, (seconds < 0 ? "" : "+") + seconds + "\n");
        Files.move(tempFile, file, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.ATOMIC_MOVE);
    }
}
