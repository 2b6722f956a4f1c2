package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.haarbiter.agent.engine.disk.DurableFiles;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists which server process is known to have all data it ever acknowledged, so that an agent restarted during a
 * switch does not lose that information. Confined to the loop thread.
 */
final class CompletenessFile {
    private static final Logger LOG = LoggerFactory.getLogger(CompletenessFile.class);

    private final Path file;
    private String saved = "";

    /**
     * Uses a file in the given directory.
     *
     * @param directory the directory, which must exist
     */
    CompletenessFile(Path directory) {
        this.file = directory.resolve("data-complete");
    }

    /** Reads which server process had complete data; empty if none is known. */
    String read() throws IOException {
        if (Files.exists(file)) {
            saved = Files.readString(file).strip();
        }
        return saved;
    }

    /** Writes the value of {@link org.haarbiter.agent.core.AgentCore#completenessMarker} to the file, if the value is new. */
    void update(String marker, Executor writer) {
        if (marker.isEmpty() || marker.equals(saved)) {
            return;
        }
        saved = marker;
        try {
            writer.execute(() -> write(marker));
        } catch (RejectedExecutionException e) {
            LOG.debug("the agent is stopping", e);
        }
    }

    private void write(String marker) {
        try {
            // Synced, so that a record of data loss survives a host crash.
            DurableFiles.replace(file, marker + "\n");
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}, so the next agent will not know that the server's data is complete: {}",
                    file,
                    e.toString());
        }
    }
}
