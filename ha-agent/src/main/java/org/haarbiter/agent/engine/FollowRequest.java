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
 * @param sourceHasAll true if the source is known to have applied every acknowledged write. Until then the replica
 *     discards nothing that it has received, because that may be the last other copy
 * @param keepStopped the threads that must not be started if they are stopped without an error. With another source, a
 *     stopped applier's relay log is discarded, so this requires {@code sourceHasAll}
 */
public record FollowRequest(
        HostPort source, boolean sendsAcks, boolean reconnect, boolean sourceHasAll, ReplicationThreads keepStopped) {
    /** A request that starts both threads. */
    public FollowRequest(HostPort source, boolean sendsAcks, boolean reconnect, boolean sourceHasAll) {
        this(source, sendsAcks, reconnect, sourceHasAll, ReplicationThreads.NONE);
    }

    /** A request for a writable source. */
    public FollowRequest(HostPort source, boolean sendsAcks, boolean reconnect) {
        this(source, sendsAcks, reconnect, true);
    }
    /** A request that keeps an existing connection to the source. */
    public FollowRequest(HostPort source, boolean sendsAcks) {
        this(source, sendsAcks, false);
    }
}
