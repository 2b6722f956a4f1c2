package org.haarbiter.common.model.goal;

import org.haarbiter.common.model.HostPort;

/**
 * Another member of the group, as sent to the primary's agent.
 *
 * @param member the member name
 * @param agent its agent's address for peer connections
 */
public record Peer(String member, HostPort agent) {}
