package org.haarbiter.agent.engine.mysql.relaylog;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.agent.engine.disk.StateFile;

/**
 * A period in which a relay log has kept everything that the server wrote to it.
 *
 * @param id the value of {@link org.haarbiter.agent.engine.Observation#relayLogGeneration}
 * @param instance the latest server process that has used the relay log
 * @param cache identifies the page cache that this process writes to
 * @param synced true if no acknowledged transaction depends on that cache
 */
record RelayLogGeneration(String id, String instance, String cache, boolean synced) {
    /** Nothing is known, so every process begins a new generation. */
    static final RelayLogGeneration UNKNOWN = new RelayLogGeneration("", "", "", false);

    /** The generation in which this server process continues. Any doubt begins a new one, which has {@code newId}. */
    RelayLogGeneration continuedBy(String process, String currentCache, RelayLogSettings settings, String newId) {
        boolean survived = synced || cache.equals(currentCache);
        boolean kept = process.equals(instance) || (survived && !settings.droppedAtStart());
        return new RelayLogGeneration(kept ? id : newId, process, currentCache, synced && settings.synced());
    }

    RelayLogGeneration withId(String newId) {
        return new RelayLogGeneration(newId, instance, cache, synced);
    }

    RelayLogGeneration withSynced(boolean nowSynced) {
        return new RelayLogGeneration(id, instance, cache, nowSynced);
    }

    static StateFile file(Path stateDirectory) {
        return new StateFile(stateDirectory, "relay-log");
    }

    static RelayLogGeneration read(StateFile file) throws IOException {
        StateFile.Values values = file.read();
        return values == null
                ? UNKNOWN
                : new RelayLogGeneration(
                        values.text("generation"),
                        values.text("instance"),
                        values.text("cache"),
                        values.flag("synced"));
    }

    void write(StateFile file) throws IOException {
        file.write(Map.of("generation", id, "instance", instance, "cache", cache, "synced", synced));
    }
}
