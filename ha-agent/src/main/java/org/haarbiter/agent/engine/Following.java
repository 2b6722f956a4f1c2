package org.haarbiter.agent.engine;

import org.haarbiter.words.Endpoint;

/**
 * An order to follow a source.
 *
 * @param source the server to follow
 * @param acknowledges true if the replica is to acknowledge what it receives
 */
public record Following(Endpoint source, boolean acknowledges) {}
