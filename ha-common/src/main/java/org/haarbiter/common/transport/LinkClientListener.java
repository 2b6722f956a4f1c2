package org.haarbiter.common.transport;

import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PasswordTask;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.goal.HeartbeatResponse;

/**
 * Receives the events of an agent's link to one master or to another agent of its group. Called on the event loop; must
 * not block. An exception closes the connection.
 */
public interface LinkClientListener {
    /** Called when the peer sends its first frame on a connection. A TCP connect alone is not reported. */
    void onConnected(HostPort remote);

    /** Delivers a master's validated response. Called only between {@link #onConnected} and {@link #onDisconnected}. */
    void onResponse(HostPort master, HeartbeatResponse response);

    /** Delivers another agent's validated response. Called only while the link is connected. */
    void onResponse(HostPort peer, PeerLeaseResponse response);

    /**
     * Called only after {@link #onConnected}, when the connection is lost. The client reconnects. {@code reason} is for
     * display.
     */
    void onDisconnected(HostPort remote, String reason);

    /** Called for each response to a ping. */
    default void onPong() {}

    /** Delivers a roster, which may be outdated. Only a link to a master may act on it. */
    default void onRoster(Roster roster) {}

    /** Delivers a password task, which may be outdated. Only a link to a master may act on it. */
    default void onPasswordTask(PasswordTask task) {}
}
