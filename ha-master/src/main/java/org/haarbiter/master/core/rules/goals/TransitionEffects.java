package org.haarbiter.master.core.rules.goals;

import java.util.Map;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.master.core.observed.EpochReports;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Addition;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Transition;
import org.jspecify.annotations.Nullable;

/** How an adoption or a release affects the other rules and the goals. Stateless. */
public final class TransitionEffects {

    private TransitionEffects() {}

    /** True if the primary of the adopted group may be writable without a lease. */
    public static boolean isDetaching(ClusterState state, String group) {
        Transition transition = state.runningTransition(group);
        return transition != null && transition.stage() == Transition.Stage.DETACHING;
    }

    /**
     * True if an operator has released the group, and no agent knows of a later adoption that a restored log would be
     * missing.
     */
    public static boolean isReleased(GroupSnapshot snapshot) {
        Transition transition = snapshot.state().transitions().get(snapshot.name());
        return transition != null && transition.purpose() == Purpose.RELEASE && !wasAdoptedSince(snapshot);
    }

    /** True if an agent of a group that is not adopted knows an epoch that this log has not issued. */
    public static boolean wasAdoptedSince(GroupSnapshot snapshot) {
        return snapshot.isAlreadyManaged()
                && EpochReports.newest(snapshot.epochs().stamps()).epoch()
                        > snapshot.state().lastEpochOf(snapshot.name());
    }

    /**
     * True if a former primary must not replicate before an adoption has restarted it. It may not log what it
     * replicates, and the gap in its binary log would break the replicas that use it as their source later.
     */
    public static boolean mustRestartFirst(GroupSnapshot snapshot, MemberReport member) {
        Transition transition = snapshot.state().runningTransition(snapshot.name());
        PreparationStatus status = member.preparation();
        return transition != null
                && transition.purpose() == Purpose.ADOPTION
                && member.member().equals(transition.originalPrimary())
                // Commits that have no other sync replica must not wait for the restart.
                && snapshot.reachableReplicas().size() >= snapshot.adopted().requiredAcks()
                && (status == null || !status.error().isEmpty() || status.needs(Method.RESTART));
    }

    /**
     * True if every replica must get all transactions from the drained primary, because a release has restored the
     * candidate's original settings, with which it may not log what it replicates.
     */
    public static boolean drainsToAllReplicas(GroupSnapshot snapshot, String candidate) {
        Transition transition = snapshot.state().runningTransition(snapshot.name());
        ReceivedReport report = snapshot.reportOf(candidate);
        return transition != null
                && transition.purpose() == Purpose.RELEASE
                && (transition.restarted().contains(candidate)
                        || (report != null
                                && !report.report().checks().blockers().isEmpty()));
    }

    /**
     * For the plan of an adoption, a replica in another site than the primary also measures the round trip that commits
     * will wait for.
     */
    private static PreparationTask previewTask(
            Purpose purpose, MemberReport member, Map<String, ReceivedReport> reports) {
        HostPort primaryAgent = null;
        if (purpose == Purpose.ADOPTION && member.protocol().maxRequiredAcks() > 0) {
            for (ReceivedReport lastReport : reports.values()) {
                MemberReport other = lastReport.report();
                if (other.source() == null
                        && member.source() != null
                        && !other.site().equals(member.site())) {
                    primaryAgent = other.peerLeaseStatus().agent();
                }
            }
        }
        return new PreparationTask(0, purpose, PreparationTask.Action.PLAN, 0, "", primaryAgent);
    }

    /**
     * Adds the effects of an adoption, a release or the member's addition to its goal.
     *
     * @param preview the purpose whose plan an operator wants to see; null for none
     */
    public static Goal adjust(
            Goal goal,
            ClusterState state,
            MemberReport member,
            Map<String, ReceivedReport> reports,
            @Nullable Purpose preview) {
        Transition transition = state.transitions().get(member.group());
        Group group = state.group(member.group());
        Member logged = group == null ? null : group.members().get(member.member());
        Addition addition = logged == null ? null : logged.addition();
        if (addition != null) {
            ReceivedReport server = reports.get(member.member());
            ReceivedReport primary = group == null ? null : reports.get(group.primary());
            boolean gotOwnData = group != null
                    && server != null
                    && primary != null
                    && AdditionRules.hasForeignData(group, server, primary);
            // Only a fenced server is restarted, and none is changed during its copy.
            return !gotOwnData && !member.writable() && member.data().validity() == DataValidity.VALID
                    ? goal.withTask(addition.task())
                    : goal;
        }
        PreparationTask task = preview == null ? null : previewTask(preview, member, reports);
        if (transition == null) {
            return goal.withTask(task);
        }
        if (transition.isRunning()) {
            task = transition.taskOf(member.member());
        }
        if (group == null) {
            GroupTombstone tombstone = state.tombstones().get(member.group());
            return tombstone != null && (tombstone.released() != null || transition.purpose() == Purpose.RELEASE)
                    ? Goal.ofRelease(goal.term(), tombstone.epoch(), task)
                    : goal.withTask(task);
        }
        if (transition.stage() == Transition.Stage.DETACHING) {
            // A fenced primary keeps its role until it is writable again. The replicas keep theirs, and can still grant
            // a peer lease.
            return goal.role() == TargetRole.PRIMARY && member.writable()
                    ? Goal.ofRelease(goal.term(), goal.epoch(), task)
                    : goal;
        }
        ReceivedReport primary = reports.get(group.primary());
        if (transition.isRunning(Purpose.RELEASE)
                && group.phase() instanceof Phase.Draining
                && goal.target() instanceof RoleGoal.Replica replica
                && primary != null) {
            // The switchover may wait for this replica too, so its agent must report each new position at once.
            return goal.withTarget(replica.withPosition(primary.report().received()))
                    .withTask(task);
        }
        return task == null ? goal : goal.withTask(task);
    }
}
