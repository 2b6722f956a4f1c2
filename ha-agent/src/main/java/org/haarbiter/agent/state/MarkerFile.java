package org.haarbiter.agent.state;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Persists what the core knows about a server process, for the next agent. Confined to the loop thread. */
public final class MarkerFile {
    private static final Logger LOG = LoggerFactory.getLogger(MarkerFile.class);

    private final StateFile file;
    private String saved = "";

    private MarkerFile(Path directory, String name) {
        this.file = new StateFile(directory, name);
    }

    /** The file of {@link org.haarbiter.agent.core.AgentCore#completenessMarker}. */
    public static MarkerFile completeness(Path stateDirectory) {
        return new MarkerFile(stateDirectory, "data-complete");
    }

    /** The file of {@link org.haarbiter.agent.core.AgentCore#replicationMarker}. */
    public static MarkerFile replication(Path stateDirectory) {
        return new MarkerFile(stateDirectory, "replication-started");
    }

    public void delete() throws IOException {
        file.delete();
        saved = "";
    }

    /** Reads the marker; empty if there is none. */
    public String read() throws IOException {
        try {
            StateFile.Values values = file.read();
            saved = values == null ? "" : values.text("marker");
        } catch (StateFile.DamagedException e) {
            LOG.warn("{}, so it is ignored", e.getMessage());
        }
        return saved;
    }

    /** Writes the marker to the file, unless it is empty or unchanged. */
    public void update(String marker, Executor writer) {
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
            LOG.warn("cannot write {}, so the next agent will find an outdated marker: {}", file, ErrorText.of(e));
        }
    }
}
