package org.haarbiter.master.core.observed;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.NoSyncReplicaPolicy;
import org.haarbiter.master.core.state.policy.PromotionPolicy;
import org.haarbiter.master.core.state.policy.SitePolicy;
import org.jspecify.annotations.Nullable;

/** Finds promotion blockers that do not depend on a member's position. Stateless. */
public final class EligibilityCheck {
    /**
     * After its server has run for this long, an agent has checked connectivity to the other members. It checks twice a
     * minute.
     */
    private static final long CONNECTIVITY_CHECK_NANOS = Nanos.ofMillis(60_000);

    private EligibilityCheck() {}

    /**
     * True if no operator, no agent setting and no server setting forbids the member's promotion. The server's settings
     * may have changed since it joined.
     */
    public static boolean isElectable(GroupSnapshot snapshot, Member member) {
        return ineligibleReason(snapshot, member) == null;
    }

    /**
     * The reason against a member's automatic promotion, regardless of its position, with the remedy; null if there is
     * none.
     */
    public static @Nullable String ineligibleReason(GroupSnapshot snapshot, Member member) {
        String reason = ineligibleReasonIgnoringPolicy(snapshot, member);
        return reason != null ? reason : policyExclusion(snapshot, member);
    }

    /**
     * Why the group's promotion policy excludes the member; null if it does not. The current primary may always be
     * promoted again. An evacuation of its site suspends the site policy.
     */
    public static @Nullable String policyExclusion(GroupSnapshot snapshot, Member member) {
        Group group = snapshot.adopted();
        PromotionPolicy policy = group.policy().promotion();
        if (member.name().equals(group.primary())) {
            return null;
        }
        if (policy.forbids(member.name())) {
            return "its promotion priority is 0";
        }
        return policy.sitePolicy() == SitePolicy.SAME_ONLY
                        && !member.site().equals(group.homeSite())
                        && !snapshot.isAvoided(group.homeSite())
                ? "it is outside site '" + group.homeSite() + "', and the site policy is same-only"
                : null;
    }

    /** Like {@link #ineligibleReason}, but without the {@link #policyExclusion}. */
    public static @Nullable String ineligibleReasonIgnoringPolicy(GroupSnapshot snapshot, Member member) {
        String forbidden = forbiddenReason(snapshot, member);
        return forbidden != null
                ? forbidden
                : mayRunWithoutReplicas(snapshot, member) ? null : promotionBlocker(snapshot, member);
    }

    /**
     * True if the member's only blocker is that it rejects the replication account, as every other candidate does.
     * Promoting it is then better than having no primary, because the policy allows writes without acks.
     */
    private static boolean mayRunWithoutReplicas(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reports().get(member.name());
        return snapshot.adopted().policy().onNoSyncReplica() != NoSyncReplicaPolicy.BLOCK
                && lastReport != null
                && lastReport.report().checks().blockers().isEmpty()
                && allReplicasRejectAccount(snapshot);
    }

    /**
     * The reason why a member could not work as primary, according to its own agent or the other agents; null if none
     * is known.
     */
    public static @Nullable String promotionBlocker(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reports().get(member.name());
        if (lastReport != null && !lastReport.report().checks().blockers().isEmpty()) {
            return lastReport.report().checks().blockers().get(0).text();
        }
        // The agent of an asynchronous replica does not know that its group needs the plugins.
        if (lastReport != null
                && lastReport.report().checks().semiSyncMissing()
                && snapshot.adopted().durability() == Durability.LOSSLESS) {
            return "it lacks a semi-sync plugin";
        }
        ConnectivityFailure failure = connectivityFailure(snapshot, member.name());
        return failure == null ? null : "no replica could replicate from it: " + failure.reason();
    }

    /** True unless a setting of the member's agent or server forbids its automatic promotion. */
    public static boolean isAllowedBySettings(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reports().get(member.name());
        // While there is a primary, the logged flag tracks the setting: its lease peers are the electable members.
        return lastReport == null
                ? member.electable()
                : lastReport.report().electable() && (member.electable() || snapshot.primaryExited());
    }

    /**
     * The setting, operator override or unconfirmed address that forbids a member's automatic promotion; null if there
     * is none.
     */
    public static @Nullable String forbiddenReason(GroupSnapshot snapshot, Member member) {
        String name = member.name();
        if (!isAllowedBySettings(snapshot, member)) {
            return "settings forbid its promotion ('electable' in the agent's settings, or replica-priority in Redis)";
        }
        if (snapshot.adopted().isOutOfService(name)) {
            return "it is out of service (hactl unfence " + snapshot.adopted().name() + " " + name
                    + " --reason ... ends it)";
        }
        if (snapshot.adopted().maintenance().downtimes().containsKey(name)) {
            return "it is in downtime";
        }
        return unconfirmedAddress(snapshot, name);
    }

    /**
     * Why a member with a new address cannot be promoted, even by an operator; null if it has none. Replicas and DNS
     * would go to the old address, so the new primary would get neither clients nor acknowledgements.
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

    /**
     * The reason why no other member could replicate from the named member; null if one could, or none has reported a
     * failure.
     */
    private static @Nullable ConnectivityFailure connectivityFailure(GroupSnapshot snapshot, String name) {
        ConnectivityFailure failure = null;
        for (String other : snapshot.adopted().members().keySet()) {
            ReceivedReport lastReport = snapshot.reports().get(other);
            if (other.equals(name) || lastReport == null || !snapshot.isFresh(other)) {
                continue;
            }
            if (other.equals(snapshot.adopted().primary())
                    && (isCutOffFromPrimary(snapshot, name)
                            || lastReport.report().agentStatus().switchoverRequest() == SwitchoverRequest.NO_CARRIER)) {
                // What matters then is whether the other replicas can connect to it.
                continue;
            }
            ConnectivityFailure otherFailure =
                    lastReport.report().checks().connectivityFailures().get(name);
            boolean checked = snapshot.isInState(ServerState.RUNNING, other)
                    && snapshot.nowNanos() - lastReport.sinceNanos(MemberClock.STATE) >= CONNECTIVITY_CHECK_NANOS;
            if (otherFailure == null && checked) {
                return null;
            }
            failure = otherFailure == null ? failure : otherFailure;
        }
        return failure;
    }

    /**
     * True if the member is one of several replicas, and its agent cannot connect to the primary's server. Agents
     * discard that result when the primary's server exits, so every replica counts as cut off from then until the
     * failover ends.
     */
    private static boolean isCutOffFromPrimary(GroupSnapshot snapshot, String name) {
        ReceivedReport lastReport = snapshot.reports().get(name);
        ConnectivityFailure failure = lastReport == null
                ? null
                : lastReport
                        .report()
                        .checks()
                        .connectivityFailures()
                        .get(snapshot.adopted().primary());
        boolean primaryFailed = snapshot.adopted().phase() instanceof Phase.Sealing
                || !snapshot.isInState(ServerState.RUNNING, snapshot.adopted().primary());
        boolean cutOff = failure == null ? primaryFailed : !failure.rejected();
        return cutOff && snapshot.adopted().replicas().size() > 1;
    }

    /**
     * True if every replica would reject the others' logins after promotion. The replication account is then at fault,
     * not a replica.
     */
    private static boolean allReplicasRejectAccount(GroupSnapshot snapshot) {
        return snapshot.reachableReplicas().stream().allMatch(replica -> {
            ConnectivityFailure failure = connectivityFailure(snapshot, replica.name());
            return failure != null && failure.rejected();
        });
    }

    /**
     * True if every replica is running and the primary rejects its replication account. No replica will then reconnect
     * automatically.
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
                                            .checks()
                                            .connectivityFailures()
                                            .get(group.primary());
                    return failure != null && failure.rejected();
                });
    }

    /** The promotion blockers of the reachable replicas, as a message suffix; empty if there are none. */
    public static String describeIneligible(GroupSnapshot snapshot) {
        List<String> reasons = new ArrayList<>();
        for (Member replica : snapshot.reachableReplicas()) {
            String addressProblem = unconfirmedAddress(snapshot, replica.name());
            String reason = addressProblem != null ? addressProblem : promotionBlocker(snapshot, replica);
            reason = reason != null ? reason : policyExclusion(snapshot, replica);
            if (reason != null) {
                reasons.add(replica.name() + ": " + reason);
            }
        }
        return reasons.isEmpty() ? "" : " (" + String.join("; ", reasons) + ")";
    }
}
