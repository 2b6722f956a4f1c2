package org.haarbiter.common.transport;

import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseResponse;

/**
 * Receives the events of an agent's link to one master, or to another agent of its group. Called on the event-loop thread; must not
 * block. An exception closes the connection.
 */
public interface LinkClientListener {
    /** The other end has sent its first frame of this connection. A connect alone proves nothing and isn't told. */
    void onConnected(HostPort remote);

    /** Delivers a master's checked answer. Called only between {@link #onConnected} and {@link #onDisconnected}. */
    void onResponse(HostPort master, HeartbeatResponse response);

    /** Delivers another agent's checked answer. Called only while the link is connected. */
    void onResponse(HostPort peer, PeerLeaseResponse response);

    /** The connection is gone, and will be tried again. {@code reason} is for people. Follows only {@link #onConnected}. */
    void onDisconnected(HostPort remote, String reason);
}
