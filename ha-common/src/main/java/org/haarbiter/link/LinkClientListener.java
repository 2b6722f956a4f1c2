package org.haarbiter.link;

import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.PeerAnswer;

/**
 * Receives the events of an agent's link to one master, or to another agent of its group. Called on the event-loop thread; must not
 * block. An exception closes the connection.
 */
public interface LinkClientListener {
    /** The other end has sent its first frame of this connection. A connect alone proves nothing and isn't told. */
    void connected(Endpoint remote);

    /** Delivers a master's checked answer. Called only between {@link #connected} and {@link #disconnected}. */
    void answer(Endpoint master, Answer answer);

    /** Delivers another agent's checked answer. Called only while the link is connected. */
    void answer(Endpoint peer, PeerAnswer answer);

    /** The connection is gone, and will be tried again. {@code reason} is for people. Follows only {@link #connected}. */
    void disconnected(Endpoint remote, String reason);
}
