package org.haarbiter.agent.engine.mysql.rebuild;

import org.haarbiter.common.model.position.MariadbGtidSet;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/**
 * Detects a binary log reset from the positions of a writable server. Comparing consecutive probes is not enough:
 * between a reset and the next commit, MariaDB's position looks as if a domain had been deleted, which is harmless.
 * Confined to the probe thread.
 */
final class BinlogResetDetector {
    private String instance = "";

    /** Everything that this server process has reported since it became writable. */
    private @Nullable Position reported;

    /** Returns the GTIDs that the server process has lost since it became writable; null if there are none. */
    @Nullable
    Position onWritable(String serverInstance, Position applied) {
        Position before = serverInstance.equals(instance) ? reported : null;
        instance = serverInstance;
        reported = before instanceof MariadbGtidSet old && applied instanceof MariadbGtidSet now
                ? old.union(now)
                : applied;
        Position lost = before == null ? null : before.lostIn(applied);
        return lost == null || lost.isEmpty() ? null : lost;
    }

    /** Discards the history: a rebuild or a restore may replace the log of a read-only server. */
    void onReadOnly() {
        reported = null;
    }
}
