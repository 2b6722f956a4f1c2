package org.haarbiter.common.model;

/**
 * The leader's message to an agent; followers send none. It is sent only after a quorum has confirmed the leadership,
 * in a round that began after the heartbeat arrived.
 *
 * @param session the agent's session
 * @param sequence the latest heartbeat that arrived before the confirmation began; leases are measured from its send
 *     time
 * @param goal the member's complete goal
 */
public record HeartbeatResponse(long session, long sequence, Goal goal) {}
