package org.haarbiter.common.model;

/**
 * A lease request that a primary's agent sends to another agent of its group when the leader is unreachable.
 *
 * @param group the group
 * @param member the primary
 * @param session the requesting agent's session
 * @param round incremented each time the agent sends requests to all its peers
 * @param epoch the epoch in which the primary is writable
 * @param writable true if the primary is writable; false if the agent needs the lease to enable writes again
 * @param leaseMillis the lease duration, measured from the start of the round
 */
public record PeerLeaseRequest(
        String group, String member, long session, long round, long epoch, boolean writable, long leaseMillis) {}
