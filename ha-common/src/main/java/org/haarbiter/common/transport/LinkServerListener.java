package org.haarbiter.common.transport;

import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.protocol.WireException;

/**
 * Receives link events from agents, on a master or on another agent of the group. Called on event-loop threads; must
 * not block. The calls for one connection are sequential, from {@link #onConnected} to {@link #onDisconnected}; calls
 * for different connections may be concurrent. An exception closes the connection.
 */
public interface LinkServerListener {
    /** Called when an agent has connected and completed any TLS handshake. */
    void onConnected(AgentConnection agent);

    /**
     * Delivers a validated heartbeat. {@code arrivedNanos} comes from the server's ticker.
     *
     * @throws WireException if this process is not a master
     */
    void onHeartbeat(AgentConnection connection, Heartbeat heartbeat, long arrivedNanos) throws WireException;

    /**
     * Delivers a validated peer lease request.
     *
     * @throws WireException if this process does not accept such requests
     */
    void onRequest(AgentConnection connection, PeerLeaseRequest request) throws WireException;

    /** Called when the connection is closed; further responses to it are dropped. */
    void onDisconnected(AgentConnection agent);

    /**
     * Called after the thread has delivered all available heartbeats. A listener that queues them should wake its
     * consumer now.
     */
    default void onBatchEnd() {}
}
