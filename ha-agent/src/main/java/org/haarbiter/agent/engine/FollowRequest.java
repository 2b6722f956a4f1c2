package org.haarbiter.agent.engine;

import org.haarbiter.common.model.HostPort;

/**
 * A request to replicate from a source.
 *
 * @param source the server to replicate from
 * @param sendsAcks true if the replica must acknowledge what it receives. If false, a MySQL or MariaDB replica sends no
 *     ack once the request has succeeded
 * @param reconnect true if an existing connection must be replaced, because the source's host name has moved or the TLS
 *     options have changed
 * @param evidence what the leader knows of the source
 * @param keepStopped the threads that must not be started if they are stopped without an error. With another source, a
 *     stopped applier's relay log is discarded, so this requires {@link #sourceHasAll}
 */
public record FollowRequest(
        HostPort source,
        boolean sendsAcks,
        boolean reconnect,
        SourceEvidence evidence,
        ReplicationThreads keepStopped) {
    /** When the leader has last seen the source as the writable primary. */
    public enum SourceEvidence {
        NONE,
        /** Perhaps before this server restarted or lost data. The same event may have hit the source. */
        EARLIER,
        /** While this server had its current process and data. */
        CURRENT
    }

    /** A request that starts both threads. */
    public FollowRequest(HostPort source, boolean sendsAcks, boolean reconnect, boolean sourceHasAll) {
        this(
                source,
                sendsAcks,
                reconnect,
                sourceHasAll ? SourceEvidence.CURRENT : SourceEvidence.NONE,
                ReplicationThreads.NONE);
    }

    /** A request for a writable source. */
    public FollowRequest(HostPort source, boolean sendsAcks, boolean reconnect) {
        this(source, sendsAcks, reconnect, true);
    }
    /** A request that keeps an existing connection to the source. */
    public FollowRequest(HostPort source, boolean sendsAcks) {
        this(source, sendsAcks, false);
    }

    /**
     * True if the source is known to have applied every acknowledged write. Until then the replica discards nothing
     * that it has received, because that may be the last other copy.
     */
    public boolean sourceHasAll() {
        return evidence != SourceEvidence.NONE;
    }
}
