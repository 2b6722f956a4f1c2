package org.haarbiter.common.model.report;

import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * A server's replication source and positions.
 *
 * @param source the configured replication source; null for none
 * @param receiving true if the receiver thread is connected and running
 * @param applying true if the applier thread is running without error
 * @param received everything that the server has received or applied, in the engine's format
 * @param applied everything that the server has applied
 * @param lagMillis the replication lag in ms; -1 if unknown
 * @param sourceLastSeenMillis the time since the last replication traffic from the source, in ms; -1 if unknown
 */
public record ReplicationStatus(
        @Nullable HostPort source,
        boolean receiving,
        boolean applying,
        String received,
        String applied,
        long lagMillis,
        long sourceLastSeenMillis) {
    /** Nothing is known. */
    public static final ReplicationStatus UNKNOWN = new ReplicationStatus(null, false, false, "", "", -1, -1);

    /** A copy with the same positions and this state of the replication threads. */
    public ReplicationStatus withThreads(boolean nowReceiving, boolean nowApplying, long lastSeenMillis) {
        return new ReplicationStatus(source, nowReceiving, nowApplying, received, applied, lagMillis, lastSeenMillis);
    }
}
