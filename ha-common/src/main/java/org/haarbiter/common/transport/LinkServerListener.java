package org.haarbiter.common.transport;

import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.protocol.WireException;

/**
 * Receives a master's events from its agents, or an agent's from the other agents of its group. Called on event-loop threads.
 * One connection's calls come one after the other, {@link #onConnected} first and {@link #onDisconnected} last. Calls for different
 * connections may come at the same time. Must not block. An exception closes the connection.
 */
public interface LinkServerListener {
    /** An agent is there, and past the TLS handshake. */
    void onConnected(AgentConnection agent);

    /**
     * Delivers a checked heartbeat. {@code arrivedNanos} is read from the server's ticker.
     *
     * @throws WireException if this process is no master
     */
    void onHeartbeat(AgentConnection connection, Heartbeat heartbeat, long arrivedNanos) throws WireException;

    /**
     * Delivers an agent's checked request for a lease.
     *
     * @throws WireException if this process doesn't take such requests
     */
    void onRequest(AgentConnection connection, PeerLeaseRequest request) throws WireException;

    /** The connection is gone; answers to it are dropped. */
    void onDisconnected(AgentConnection agent);

    /** The thread has passed on all heartbeats that had come. Whoever collects them for another thread wakes that thread now. */
    default void onBatchEnd() {}
}
