package org.haarbiter.common.model;

/**
 * The state of an agent itself, as opposed to its server's.
 *
 * @param stamp the stamp of the latest goal that this agent has accepted or an earlier agent process has persisted
 * @param requestedLeaseMillis the shortest lease that the agent could safely work with now, in ms; 0 for the full lease
 * @param primaryUnreachableEpoch the epoch whose primary's host responds to none of this replica's probes; 0 if it
 *     responds or is not probed
 * @param commandFailure why the agent's last command to the server failed, as a sentence; empty if it did not
 * @param acksDisabled true if the server replicates without acks, as the goal with this stamp says
 */
public record AgentStatus(
        EpochStamp stamp,
        long requestedLeaseMillis,
        long primaryUnreachableEpoch,
        String commandFailure,
        boolean acksDisabled) {}
