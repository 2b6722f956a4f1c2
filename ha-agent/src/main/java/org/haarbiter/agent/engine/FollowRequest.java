package org.haarbiter.agent.engine;

import org.haarbiter.common.model.HostPort;

/**
 * A request to replicate from a source.
 *
 * @param source the server to replicate from
 * @param sendsAcks true if the replica must acknowledge what it receives
 */
public record FollowRequest(HostPort source, boolean sendsAcks) {}
