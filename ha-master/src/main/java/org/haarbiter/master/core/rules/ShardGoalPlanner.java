package org.haarbiter.master.core.rules;

import java.util.Map;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerList;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/** Computes the goals of the members of a Redis Cluster shard. Stateless. */
final class ShardGoalPlanner {
    private ShardGoalPlanner() {}

    /** The goal of a shard's member, other than a primary with leases. */
    static Goal goal(
            Group group, ReceivedReport lastReport, Map<String, ReceivedReport> reports, long term, Timeouts timeouts) {
        String name = lastReport.report().member();
        if (!group.members().containsKey(name)) {
            return goal(group, term, TargetRole.OBSERVE, 0, "the member is not part of the group yet");
        }
        if (name.equals(group.primary())) {
            return group.phase() instanceof Phase.Drilling
                            && lastReport.report().instance().equals(group.primaryInstance())
                    ? goal(group, term, TargetRole.KILLED, 0, "a drill is in progress")
                    : goal(
                            group,
                            term,
                            TargetRole.PRIMARY,
                            timeouts.leaseMillis(),
                            "primary of epoch " + group.epoch());
        }

        if (group.phase() instanceof Phase.Electing electing
                && electing.candidate().equals(name)) {
            ReceivedReport primary = reports.get(group.primary());
            boolean stillDown = primary != null
                    && ShardElections.isDown(primary)
                    && lastReport.arrivedNanos() - primary.arrivedNanos()
                            < Timeouts.nanos(timeouts.heartbeatTimeoutMillis());
            if (electing.role() != TargetRole.ELECT_FORCED
                    || stillDown
                    || group.positionKind().usesLeases()) {
                return goal(group, term, electing.role(), timeouts.leaseMillis(), "it replaces " + group.primary());
            }
        }
        return group.phase() instanceof Phase.Sealing
                ? goal(group, term, TargetRole.SEALED, 0, "a switch is in progress")
                : goal(group, term, TargetRole.REPLICA, 0, "replica of " + group.primary());
    }

    private static Goal goal(Group group, long term, TargetRole role, long leaseMillis, String reason) {
        HostPort source = role == TargetRole.REPLICA || role.isElection()
                ? group.primaryMember().address()
                : null;
        return new Goal(term, group.epoch(), role, source, "", leaseMillis, 0, false, null, PeerList.NONE, reason);
    }
}
