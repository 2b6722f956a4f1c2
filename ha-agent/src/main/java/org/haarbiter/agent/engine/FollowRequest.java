package org.haarbiter.agent.engine;

import org.haarbiter.common.model.HostPort;

/**
 * An order to follow a source.
 *
 * @param source the server to follow
 * @param sendsAcks true if the replica is to acknowledge what it receives
 */
public record FollowRequest(HostPort source, boolean sendsAcks) {}
