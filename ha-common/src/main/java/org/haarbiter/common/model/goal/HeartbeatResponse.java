package org.haarbiter.common.model.goal;

/**
 * The leader's message to an agent; followers send none. It is sent only after a quorum has confirmed the leadership,
 * in a round that began after the heartbeat arrived.
 *
 * @param session the agent's session
 * @param sequence the latest heartbeat that arrived before the confirmation began; leases are measured from its send
 *     time. {@link Long#MAX_VALUE} for an {@linkplain #advisory advisory} response
 * @param goal the member's complete goal
 */
public record HeartbeatResponse(long session, long sequence, Goal goal) {
    /**
     * A response to an agent that has not reached its server, such as after a reboot. It needs no confirmation, because
     * the agent does not enforce the goal: it only learns that another member has been the primary.
     */
    public static HeartbeatResponse advisory(long session, Goal goal) {
        return new HeartbeatResponse(session, Long.MAX_VALUE, goal);
    }

    public boolean isAdvisory() {
        return sequence == Long.MAX_VALUE;
    }
}
