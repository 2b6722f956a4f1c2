package org.haarbiter.common.model;

import org.jspecify.annotations.Nullable;

/**
 * The source that a server follows, and the data that it holds.
 *
 * @param source the server that this server is configured to follow; null for none
 * @param receiving the server's input from the source is connected and running
 * @param applying what was received is being applied without error
 * @param received everything the server holds, received or applied; in the engine's own form
 * @param applied everything the server has applied
 * @param lagMillis the server's lag, in ms; -1 where unknown
 * @param sourceLastSeenMillis how long ago the source was last heard through replication, in ms; -1 where unknown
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

    /** The same positions, with what is known of the replication's threads now. */
    public ReplicationStatus withThreads(boolean nowReceiving, boolean nowApplying, long lastSeenMillis) {
        return new ReplicationStatus(source, nowReceiving, nowApplying, received, applied, lagMillis, lastSeenMillis);
    }
}
