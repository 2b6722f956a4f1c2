package org.haarbiter.agent.daemon;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.haarbiter.agent.engine.disk.StateFile;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Persists which server process is known to have all data it ever acknowledged, so that an agent restarted during a
 * switch does not lose that information. Confined to the loop thread.
 */
final class CompletenessFile {
    private static final Logger LOG = LoggerFactory.getLogger(CompletenessFile.class);

    private final StateFile file;
    private String saved = "";

    CompletenessFile(Path directory) {
        this.file = new StateFile(directory, "data-complete");
    }

    /** Reads which server process had complete data; empty if none is known. */
    String read() throws IOException {
        try {
            StateFile.Values values = file.read();
            saved = values == null ? "" : values.text("marker");
        } catch (StateFile.DamagedException e) {
            LOG.warn("{}, so no server process is known to have complete data", e.getMessage());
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
            file.write(Map.of("marker", marker));
        } catch (IOException e) {
            LOG.warn(
                    "cannot write {}, so the next agent will not know that the server's data is complete: {}",
                    file,
                    e.toString());
        }
    }
}
