package org.haarbiter.common.model.report;

import java.util.List;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/**
 * The state of an agent itself, as opposed to its server's.
 *
 * @param stamp the stamp of the latest goal that this agent has accepted or an earlier agent process has persisted
 * @param requestedLeaseMillis the shortest lease that the agent could safely work with now, in ms; 0 for the full lease
 * @param primaryUnreachableEpoch the epoch whose primary's host responds to none of this replica's probes; 0 if it
 *     responds or is not probed
 * @param commandFailure why the agent's last command to the server failed, as a sentence; empty if it did not, if it
 *     only disconnected clients, or if a promotion only ran out of time
 * @param acksDisabled true if the server replicates without acks, as the goal with this stamp says
 * @param kills the latest kills of the server, oldest first
 * @param switchoverRequest why the member should not be the primary
 * @param metrics where other hosts can read the agent's metrics; null if they cannot
 * @param writableUntilMillis when the server stopped serving writes, by its host's wall clock; 0 if it serves them, has
 *     replicated since, or the time is unknown. Only for the availability report
 * @param restartId identifies the {@linkplain org.haarbiter.common.model.Leases#restartMillis restart lease} that the
 *     agent requests or holds; 0 for none. An ID is never requested again
 */
public record AgentStatus(
        EpochStamp stamp,
        long requestedLeaseMillis,
        long primaryUnreachableEpoch,
        String commandFailure,
        boolean acksDisabled,
        List<ServerKill> kills,
        SwitchoverRequest switchoverRequest,
        @Nullable HostPort metrics,
        long writableUntilMillis,
        long restartId) {
    public AgentStatus {
        kills = List.copyOf(kills);
    }

    /** The status of an agent that has never killed its server, requests no switchover, and serves no metrics. */
    public AgentStatus(
            EpochStamp stamp,
            long requestedLeaseMillis,
            long primaryUnreachableEpoch,
            String commandFailure,
            boolean acksDisabled) {
        this(
                stamp,
                requestedLeaseMillis,
                primaryUnreachableEpoch,
                commandFailure,
                acksDisabled,
                List.of(),
                SwitchoverRequest.NONE,
                null,
                0,
                0);
    }

    /** A copy without {@link #metrics}. */
    public AgentStatus withoutMetrics() {
        return new AgentStatus(
                stamp,
                requestedLeaseMillis,
                primaryUnreachableEpoch,
                commandFailure,
                acksDisabled,
                kills,
                switchoverRequest,
                null,
                writableUntilMillis,
                restartId);
    }
}
