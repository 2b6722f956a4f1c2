package org.haarbiter.common.model;

/**
 * A request for a lease, which the agent of a primary that hears no leader sends to another agent of its group.
 *
 * @param group the group
 * @param member the primary
 * @param session the asking agent's session
 * @param round grows by one each time that the agent asks all of its peers; the agent counts the lease from the round's beginning
 * @param epoch the epoch under which the primary writes
 * @param writable true if the primary's server takes writes; false if the agent asks in order to open it again
 * @param leaseMillis how long the lease shall last from the beginning of the round
 */
public record PeerLeaseRequest(
        String group, String member, long session, long round, long epoch, boolean writable, long leaseMillis) {}
