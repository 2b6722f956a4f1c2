package org.haarbiter.agent.engine.mysql.rebuild;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import org.haarbiter.agent.engine.disk.StateFile;

/**
 * Remembers the server's own clone bandwidth limit while the agent overrides it. After a crash, the next clone would
 * otherwise take the override for the server's own limit. Limits are in MiB/s, 0 for none. Not thread-safe.
 */
final class CloneBandwidthRecord {
    private final StateFile file;

    CloneBandwidthRecord(Path stateDirectory) {
        this.file = new StateFile(stateDirectory, "clone-bandwidth");
    }

    /**
     * The server's own limit, given its current one. An override has ended if a restart or an operator has changed the
     * value.
     */
    long ownLimit(long currentLimit) throws IOException {
        try {
            StateFile.Values values = file.read();
            if (values == null) {
                return currentLimit;
            }
            long ownLimit = values.number("own-limit");
            return values.number("override") == currentLimit ? ownLimit : currentLimit;
        } catch (StateFile.DamagedException e) {
            throw new IOException(e.getMessage() + " (delete it)", e);
        }
    }

    /** Durably records an override. Call it before the server's limit is changed. */
    void write(long ownLimit, long override) throws IOException {
        file.write(Map.of("own-limit", ownLimit, "override", override));
    }

    /** Records that the server has its own limit again. */
    void remove() throws IOException {
        file.delete();
    }
}
