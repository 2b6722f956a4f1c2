package org.haarbiter.master.core.rules.shards;

import java.util.Map;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PeerList;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/** Computes the goals of the members of a Redis Cluster shard. Stateless. */
public final class ShardGoalPlanner {
    private ShardGoalPlanner() {}

    public static Goal goal(
            Group group,
            ReceivedReport lastReport,
            Map<String, ReceivedReport> reports,
            long term,
            RuleSettings settings) {
        String name = lastReport.report().member();
        if (!group.members().containsKey(name)) {
            return goal(group, term, new RoleGoal.Observe(false), "the member is not part of the group yet");
        }
        if (name.equals(group.primary())) {
            return group.phase() instanceof Phase.Drilling
                            && lastReport.report().instance().equals(group.primaryInstance())
                    ? goal(group, term, new RoleGoal.Kill(), "a drill is in progress")
                    : goal(
                            group,
                            term,
                            new RoleGoal.Primary(
                                    "",
                                    settings.leaseMillis(),
                                    0,
                                    false,
                                    PeerList.NONE,
                                    "",
                                    "",
                                    group.phase() instanceof Phase.Preparing
                                            || group.phase() instanceof Phase.Draining
                                            || (group.phase() instanceof Phase.Electing election
                                                    && election.role() == TargetRole.ELECT),
                                    0),
                            "primary of epoch " + group.epoch());
        }

        HostPort source = group.primaryMember().address();
        if (group.phase() instanceof Phase.Electing electing
                && electing.candidate().equals(name)) {
            ReceivedReport primary = reports.get(group.primary());
            boolean stillDown = primary != null
                    && ShardElections.isDown(primary)
                    && lastReport.arrivedNanos() - primary.arrivedNanos()
                            < Nanos.ofMillis(settings.heartbeatTimeoutMillis());
            if (electing.role() != TargetRole.ELECT_FORCED || stillDown) {
                return goal(
                        group,
                        term,
                        new RoleGoal.Elect(electing.role(), source, settings.leaseMillis()),
                        "it replaces " + group.primary());
            }
        }
        return group.phase() instanceof Phase.Sealing
                ? goal(group, term, new RoleGoal.Sealed(""), "a switch is in progress")
                : goal(
                        group,
                        term,
                        new RoleGoal.Replica(source, false, "", null, null, PeerList.NONE),
                        "replica of " + group.primary());
    }

    private static Goal goal(Group group, long term, RoleGoal target, String reason) {
        return new Goal(term, group.epoch(), target, reason);
    }
}
