package org.haarbiter.master.core.observed;

import java.util.List;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/**
 * How long a group that can lose writes waits for a primary whose heartbeats have stopped. Times are in ns on the
 * leader's monotonic clock. Stateless.
 *
 * <p><b>The invariant:</b> a primary whose host pauses for no longer than {@link RuleSettings#maxPauseMillis} is not
 * replaced. The host's kernel answers the replicas' probes as soon as it resumes, whereas its next heartbeat may wait
 * for TCP's retransmission or for a new agent. So only a host that shows signs of life needs more time than that.
 */
public final class PauseAllowance {
    /**
     * The time from the kill of an agent to the first heartbeat of the next one. With the stop hook, it was measured at
     * 2.6 s.
     */
    private static final long AGENT_RESTART_MILLIS = 3_000;

    private PauseAllowance() {}

    /** The time until which no failover should start. */
    public static long failoverNanos(GroupSnapshot snapshot, ReceivedReport primary) {
        long nanos = primary.arrivedNanos() + heartbeatNanos(snapshot);
        if (snapshot.leases().isAgentRestarting()) {
            nanos = Math.max(
                    nanos, snapshot.leases().leaseEndNanos(snapshot.adopted().primary()));
        }
        return Math.min(nanos, silentHostNanos(snapshot, primary));
    }

    /** The time until which a failover must select no other member. */
    public static long selectionNanos(GroupSnapshot snapshot, ReceivedReport primary) {
        return Math.min(primary.arrivedNanos() + agentNanos(snapshot, primary), silentHostNanos(snapshot, primary));
    }

    /**
     * The longest gap between two heartbeats that a pause may cause. A watchdog cannot tell a paused host from a hung
     * agent, and kills the agent as it resumes, so that only the next one reports.
     */
    public static long agentNanos(GroupSnapshot snapshot, ReceivedReport primary) {
        return heartbeatNanos(snapshot)
                + (primary.report().watchdog().killsHungAgent() ? Nanos.ofMillis(AGENT_RESTART_MILLIS) : 0);
    }

    /** The same for an agent that survives the pause. */
    private static long heartbeatNanos(GroupSnapshot snapshot) {
        return pauseNanos(snapshot) + Nanos.ofMillis(snapshot.settings().heartbeatTimeoutMillis());
    }

    private static long pauseNanos(GroupSnapshot snapshot) {
        return Nanos.ofMillis(snapshot.settings().maxPauseMillis(snapshot.adopted()));
    }

    /**
     * When the primary's host has been silent for longer than the pause; {@link Long#MAX_VALUE} unless all running
     * replicas find it silent. They report that at least a suspicion timeout after the pause began, and its end
     * within two fifths of one. That timeout is at least a heartbeat interval in every profile.
     */
    public static long silentHostNanos(GroupSnapshot snapshot, ReceivedReport primary) {
        List<ReceivedReport> replicas = snapshot.runningReplicas();
        long sinceNanos = primary.arrivedNanos();
        for (ReceivedReport replica : replicas) {
            if (!findsHostSilent(snapshot.adopted(), replica, primary)) {
                return Long.MAX_VALUE;
            }
            sinceNanos = Math.max(sinceNanos, replica.sinceNanos(MemberClock.PRIMARY_UNREACHABLE));
        }
        long elapsedNanos = Nanos.ofMillis(snapshot.settings().waits().heartbeatIntervalMillis()) * 2 / 5;
        return replicas.isEmpty() ? Long.MAX_VALUE : sinceNanos - elapsedNanos + pauseNanos(snapshot);
    }

    /**
     * True if the primary's host has stopped answering the replica's probes since its last heartbeat. A later heartbeat
     * would show that it is only cut off from that replica.
     */
    public static boolean findsHostSilent(Group group, ReceivedReport replica, ReceivedReport primary) {
        long probedEpoch = group.phase() instanceof Phase.Sealing ? group.epoch() - 1 : group.epoch();
        return replica.report().agentStatus().primaryUnreachableEpoch() == probedEpoch
                && replica.sinceNanos(MemberClock.PRIMARY_UNREACHABLE) > primary.arrivedNanos();
    }
}
