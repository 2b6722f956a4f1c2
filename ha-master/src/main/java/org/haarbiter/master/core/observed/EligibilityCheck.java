package org.haarbiter.master.core.observed;

import org.haarbiter.common.model.ConnectivityFailure;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/** Finds reasons against the promotion of a member, whatever data it holds. Stateless. */
public final class EligibilityCheck {
    /** An agent has tried the other members' servers once its own server has run for this long. It tries them twice a minute. */
    private static final long CONNECTIVITY_CHECK_NANOS = Timeouts.nanos(60_000);

    private EligibilityCheck() {}

    /**
     * True if no operator, no agent setting and no server setting forbids the member's promotion. The server's settings may have changed
     * since it joined.
     */
    public static boolean isElectable(GroupSnapshot snapshot, Member member) {
        return ineligibleReason(snapshot, member) == null;
    }

    /** The reason against a member's automatic promotion, whatever data it holds, with the remedy; null if there is none. */
    public static @Nullable String ineligibleReason(GroupSnapshot snapshot, Member member) {
        String forbidden = forbiddenReason(snapshot, member);
        return forbidden != null
                ? forbidden
                : mayRunWithoutReplicas(snapshot, member) ? null : promotionBlocker(snapshot, member);
    }

    /**
     * True if the member's only flaw is that it refuses the replicas' account, as every other possible candidate does. The member is
     * then better than no primary, since its writes may go on without acknowledgement.
     */
    private static boolean mayRunWithoutReplicas(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reports().get(member.name());
        return snapshot.adopted().policy().onNoSyncReplica() != NoSyncReplicaPolicy.BLOCK
                && lastReport != null
                && lastReport.report().eligibility().blockers().isEmpty()
                && allReplicasRejectAccount(snapshot);
    }

    /** Why a member couldn't do a primary's work, as its own agent or those of the others have found; null where nothing is known. */
    public static @Nullable String promotionBlocker(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reports().get(member.name());
        if (lastReport != null && !lastReport.report().eligibility().blockers().isEmpty()) {
            return lastReport.report().eligibility().blockers().get(0).text();
        }
        ConnectivityFailure failure = connectivityFailure(snapshot, member.name());
        return failure == null ? null : "no replica could follow it: " + failure.reason();
    }

    /** True unless a setting of the member's agent or server forbids its automatic promotion. */
    public static boolean isAllowedBySettings(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reports().get(member.name());
        // What the log has follows the settings while there is a primary: its peers are those that may be promoted.
        return lastReport == null
                ? member.electable()
                : lastReport.report().electable() && (member.electable() || snapshot.primaryExited());
    }

    /** The setting, order or unconfirmed address that forbids a member's automatic promotion; null if there is none. */
    public static @Nullable String forbiddenReason(GroupSnapshot snapshot, Member member) {
        String name = member.name();
        if (!isAllowedBySettings(snapshot, member)) {
            return "settings forbid its promotion (electable of its agent, replica-priority of Redis)";
        }
        if (snapshot.adopted().isOutOfService(name)) {
            return "it is out of service (hactl unfence " + snapshot.adopted().name() + " " + name
                    + " --reason ... ends it)";
        }
        if (snapshot.adopted().maintenance().downtimes().containsKey(name)) {
            return "it is under maintenance";
        }
        return unconfirmedAddress(snapshot, name);
    }

    /**
     * Why a member with a new address cannot be promoted, even by an operator; null if it has none. Replicas and DNS would go to the old
     * address, so the new primary would get neither clients nor acknowledgements.
     */
    public static @Nullable String unconfirmedAddress(GroupSnapshot snapshot, String name) {
        ReceivedReport lastReport = snapshot.reportOf(name);
        Member member = snapshot.adopted().members().get(name);
        return lastReport == null || member == null || !lastReport.hasMovedFrom(member)
                ? null
                : "its new address " + lastReport.report().address()
                        + " is not confirmed (run 'hactl member confirm-address " + snapshot.confirmScope(name)
                        + " --reason ...')";
    }

    /** The reason why no other member could follow the named member; null if some member could, or hasn't tried. */
    private static @Nullable ConnectivityFailure connectivityFailure(GroupSnapshot snapshot, String name) {
        ConnectivityFailure failure = null;
        for (String other : snapshot.adopted().members().keySet()) {
            ReceivedReport lastReport = snapshot.reports().get(other);
            if (other.equals(name) || lastReport == null || !snapshot.isFresh(other)) {
                continue;
            }
            if (other.equals(snapshot.adopted().primary()) && isCutOffFromPrimary(snapshot, name)) {
                // What matters then is whether the other replicas can connect to it.
                continue;
            }
            ConnectivityFailure otherFailure =
                    lastReport.report().eligibility().connectivityFailures().get(name);
            boolean checked = snapshot.isInState(ServerState.RUNNING, other)
                    && snapshot.nowNanos() - lastReport.since().stateNanos() >= CONNECTIVITY_CHECK_NANOS;
            if (otherFailure == null && checked) {
                return null;
            }
            failure = otherFailure == null ? failure : otherFailure;
        }
        return failure;
    }

    /**
     * True if the member is one of several replicas, and its agent cannot connect to the primary's server. Agents forget that result
     * when the primary's server exits, so every replica counts as cut off from then until the failover ends.
     */
    private static boolean isCutOffFromPrimary(GroupSnapshot snapshot, String name) {
        ReceivedReport lastReport = snapshot.reports().get(name);
        ConnectivityFailure failure = lastReport == null
                ? null
                : lastReport
                        .report()
                        .eligibility()
                        .connectivityFailures()
                        .get(snapshot.adopted().primary());
        boolean primaryFailed = snapshot.adopted().phase() instanceof Phase.Sealing
                || !snapshot.isInState(ServerState.RUNNING, snapshot.adopted().primary());
        boolean cutOff = failure == null ? primaryFailed : !failure.rejected();
        return cutOff && snapshot.adopted().replicas().size() > 1;
    }

    /**
     * True if every replica would refuse the others after taking over. Then the account that they log in with is at fault, not any
     * replica.
     */
    private static boolean allReplicasRejectAccount(GroupSnapshot snapshot) {
        return snapshot.reachableReplicas().stream().allMatch(replica -> {
            ConnectivityFailure failure = connectivityFailure(snapshot, replica.name());
            return failure != null && failure.rejected();
        });
    }

    /**
     * True if every follower runs, and the primary refuses the account that it logs in with. None of the followers comes back by itself
     * then.
     */
    public static boolean primaryRejectsReplicas(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        return !group.replicas().isEmpty()
                && group.replicas().stream().allMatch(replica -> {
                    ReceivedReport lastReport = snapshot.reports().get(replica.name());
                    ConnectivityFailure failure =
                            lastReport == null || !snapshot.isInState(ServerState.RUNNING, replica.name())
                                    ? null
                                    : lastReport
                                            .report()
                                            .eligibility()
                                            .connectivityFailures()
                                            .get(group.primary());
                    return failure != null && failure.rejected();
                });
    }
}
