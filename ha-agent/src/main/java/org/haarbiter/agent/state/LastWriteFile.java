package org.haarbiter.agent.state;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.agent.engine.disk.StateFile;
import org.haarbiter.common.model.text.ErrorText;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * When the server last served writes, for the availability report. It is persisted, because after a power failure no
 * other process knows when the outage began. Times are by the wall clock, in ms. Thread-safe; one thread at a time
 * calls {@link #persist}.
 */
public final class LastWriteFile {
    private static final Logger LOG = LoggerFactory.getLogger(LastWriteFile.class);
    private static final String KEY = "writable-until";

    private final StateFile file;
    private boolean serving;
    private long lastMillis;
    private volatile long persistedMillis;

    /** Reads what an earlier agent has persisted. */
    public LastWriteFile(Path directory, long nowMillis) {
        this.file = new StateFile(directory, "last-write");
        try {
            StateFile.Values values = file.read();
            persistedMillis = values == null ? 0 : values.number(KEY);
        } catch (IOException e) {
            LOG.warn("cannot read {}, so the report may miss a part of this outage: {}", file, ErrorText.of(e));
        }
        lastMillis = Math.max(0, Math.min(persistedMillis, nowMillis));
    }

    /**
     * Records the server's state, and returns {@link
     * org.haarbiter.common.model.report.AgentStatus#writableUntilMillis}. Never blocks.
     */
    public synchronized long update(boolean servesWrites, boolean replicates, long nowMillis) {
        serving = servesWrites;
        lastMillis = servesWrites ? nowMillis : replicates ? 0 : lastMillis;
        return servesWrites ? 0 : lastMillis;
    }

    /**
     * Writes the file if it is outdated. Writes count as served until the next call, so that no outage is overstated.
     */
    public void persist(long intervalMillis) throws IOException {
        long millis;
        synchronized (this) {
            millis = serving ? lastMillis + intervalMillis : lastMillis;
        }
        if (millis != persistedMillis) {
            file.write(Map.of(KEY, millis));
            persistedMillis = millis;
        }
    }
}
