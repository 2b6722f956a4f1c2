package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Leases;

/**
 * Decides when a sync replica has been out of touch for so long that the leader may have dropped it from the sync set.
 * It keeps sending acks without masters as long as it receives from its source, because the leader drops no replica
 * that the primary still counts. Not thread-safe.
 */
final class AckLease {
    private final long leaseNanos;
    private final long responseTimeoutNanos;

    private long respondedNanos;
    private long contactNanos;
    private boolean expired;

    AckLease(int leaseMillis) {
        this.leaseNanos = AgentTimeouts.nanos(leaseMillis);
        this.responseTimeoutNanos = AgentTimeouts.nanos(Leases.ackLeaseMillis(leaseMillis));
    }

    /**
     * True if a goal is recent enough to turn acks on.
     *
     * @param sentNanos when the heartbeat that it responds to was sent; {@link Long#MIN_VALUE} if unknown
     */
    boolean isGoalCurrent(long sentNanos, long nowNanos) {
        return sentNanos > nowNanos - responseTimeoutNanos;
    }

    /**
     * True from the expiry until the next response.
     *
     * @param responseNanos when the latest response of a leader arrived
     */
    boolean hasExpired(Observation server, long responseNanos, long nowNanos) {
        if (responseNanos != respondedNanos) {
            respondedNanos = responseNanos;
            contactNanos = responseNanos;
            expired = false;
        }
        long lastSeenMillis = server.sourceLastSeenMillis();
        if (server.receiving() && AgentTimeouts.nanos(lastSeenMillis) < leaseNanos) {
            contactNanos = nowNanos - AgentTimeouts.nanos(Math.max(0, lastSeenMillis));
        }
        expired |= nowNanos - respondedNanos >= responseTimeoutNanos && nowNanos - contactNanos >= leaseNanos;
        return expired;
    }
}
