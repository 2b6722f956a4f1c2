package org.haarbiter.master.core.rules.membership;

import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.acks.SyncSetPlanner;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.AckRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.PolicyEntries.SyncReplicasChanged;
import org.jspecify.annotations.Nullable;

/**
 * {@code Rule.UPDATE_SYNC_REPLICAS}: moves a steady group's sync set towards the choice of {@link SyncSetPlanner}, one
 * entry at a time. An instance evaluates one snapshot.
 *
 * <p>Adding a replica is always safe, because a failover then needs one more seal. Removing one takes two entries, as
 * {@link AckRole} explains.
 */
public final class SyncSetRule {
    private final GroupSnapshot snapshot;
    private final Group group;
    private final ReceivedReport primary;

    /** One kind of change; null if none is due. */
    private interface Change {
        @Nullable
        Fire propose(SyncSetRule rule);
    }

    private SyncSetRule(GroupSnapshot snapshot, ReceivedReport primary) {
        this.snapshot = snapshot;
        this.group = snapshot.adopted();
        this.primary = primary;
    }

    public static Verdict check(GroupSnapshot snapshot) {
        return check(snapshot, List.of(SyncSetRule::add, SyncSetRule::startLeaving, SyncSetRule::finishLeaving));
    }

    /** {@code Rule.ACKS_WHILE_PAUSED}. */
    public static Verdict checkWhilePaused(GroupSnapshot snapshot) {
        return snapshot.pause() == null
                ? new Skip("not paused")
                : check(snapshot, List.of(rule -> rule.isUnserved() ? rule.add() : null));
    }

    private static Verdict check(GroupSnapshot snapshot, List<Change> changes) {
        Group group = snapshot.adopted();
        if (!SyncSetPlanner.appliesTo(group)) {
            return new Skip("it applies only to a lossless MySQL or MariaDB group");
        }
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null || !snapshot.reportedInCurrentTerm(primary)) {
            return new Skip(group.primary() + " is not known to be writable");
        }
        SyncSetRule rule = new SyncSetRule(snapshot, primary);
        for (Change change : changes) {
            Fire fire = change.propose(rule);
            if (fire != null) {
                return fire;
            }
        }
        return new Skip(
                group.syncSet().isEmpty()
                        ? "no replica acknowledges commits"
                        : "commits are acknowledged by " + names(group.syncSet()));
    }

    private @Nullable Fire add() {
        List<Member> others = group.replicas().stream()
                .filter(replica -> replica.ackRole() != AckRole.SYNC)
                .toList();
        if (others.isEmpty()) {
            return null;
        }
        boolean unserved = isUnserved();
        List<Member> ready = others.stream()
                .filter(replica ->
                        isReady(replica) && (unserved || snapshot.rejoinBackoffReason(replica.name()) == null))
                .toList();
        List<Member> wanted = ready.stream()
                .filter(replica -> (isPreferred(replica) || usesLocalAcks()) && (unserved || hasApplied(replica)))
                .toList();
        if (!wanted.isEmpty()) {
            return change(wanted, AckRole.SYNC, "commits may now be acknowledged by " + names(wanted));
        }
        if (!ready.isEmpty() && unserved && areRemoteAcksLost()) {
            return change(
                    ready,
                    AckRole.SYNC,
                    "no replica outside site " + group.primaryMember().site()
                            + " acknowledges, so commits continue with " + names(ready)
                            + "; they are in one site until a remote replica is back");
        }
        List<Member> refetching = others.stream()
                .filter(replica -> replica.ackRole() == AckRole.ASYNC)
                .filter(replica -> {
                    ReceivedReport lastReport = snapshot.runningReport(replica.name());
                    return lastReport != null
                            && lastReport.needsAcksToRefetch(primary, group)
                            && snapshot.rejoinBackoffReason(replica.name()) == null;
                })
                .toList();
        return refetching.isEmpty()
                ? null
                : change(
                        refetching,
                        AckRole.LEAVING,
                        "acks are turned on for " + names(refetching) + ", to fetch writes that a restart has lost");
    }

    /** Never while {@link #add} would undo it: any ack is better than none. */
    private @Nullable Fire startLeaving() {
        List<Member> working = workingSyncReplicas();
        // An agent reports what it was told. Only the primary shows that the acks arrive.
        if (isUnserved()
                || primary.report().syncReplicas() < working.size()
                || Nanos.ofMillis(primary.report().waitingMillis())
                        >= snapshot.heartbeatTimeoutNanos(group.primary())) {
            return null;
        }
        boolean preferredWorks = working.stream()
                .anyMatch(replica -> isPreferred(replica) && !isCutOff(replica) && !isLinkUnstable(replica));
        List<Member> local = group.syncReplicas().stream()
                .filter(replica -> !isPreferred(replica))
                .toList();
        if (preferredWorks && !local.isEmpty()) {
            return change(
                    local,
                    AckRole.LEAVING,
                    "replicas outside site " + group.primaryMember().site()
                            + " acknowledge, so commits stop relying on " + names(local));
        }
        for (Member replica : group.syncReplicas()) {
            String fault = fault(replica);
            if (fault != null) {
                return change(
                        List.of(replica), AckRole.LEAVING, "commits stop relying on " + replica.name() + ": " + fault);
            }
        }
        return null;
    }

    /**
     * Why a replica should not acknowledge; null if it should. {@link MembershipRules} removes the ones that take no
     * commands.
     */
    private @Nullable String fault(Member replica) {
        ReceivedReport lastReport = snapshot.reportOf(replica.name());
        if (lastReport == null || group.isOutOfService(replica.name())) {
            return null;
        }
        if (snapshot.isInState(ServerState.BLOCKED, replica.name())) {
            long blockedNanos = snapshot.nowNanos() - lastReport.sinceNanos(MemberClock.STATE);
            return blockedNanos >= snapshot.settings().waits().standInDelayNanos()
                    ? lastReport.report().detail()
                    : null;
        }
        if (!snapshot.isInState(ServerState.RUNNING, replica.name())) {
            return null;
        }
        if (!SyncSetPlanner.isSuitable(snapshot, replica)) {
            return replica.electable() ? "it is a delayed replica" : "it is not electable";
        }
        // It may have been fenced until the latest decision.
        long stoppedNanos = snapshot.nowNanos()
                - Math.max(lastReport.sinceNanos(MemberClock.REPLICATING), lastReport.sinceNanos(MemberClock.ACK_ROLE));
        return !lastReport.isReplicating()
                        && hasCurrentGoal(lastReport)
                        && stoppedNanos >= snapshot.settings().waits().standInDelayNanos()
                ? "it has not replicated for " + stoppedNanos / 1_000_000 + " ms"
                : null;
    }

    /** Model rules: {@code LEAVE_CONFIRMED}, {@code LEAVE_KEEPS_HOLDERS}. */
    private @Nullable Fire finishLeaving() {
        for (Member replica : group.syncSet()) {
            ReceivedReport lastReport = snapshot.runningReport(replica.name());
            if (replica.ackRole() != AckRole.LEAVING
                    || lastReport == null
                    || lastReport.mayBeClone(group)
                    || lastReport.needsAcksToRefetch(primary, group)
                    || !lastReport.report().agentStatus().acksDisabled()
                    // Under an earlier goal, the agent may yet turn the acks on.
                    || !hasCurrentGoal(lastReport)) {
                continue;
            }
            if (MembershipRules.mayStopCounting(snapshot, replica, lastReport.sinceNanos(MemberClock.ACK_ROLE))) {
                return change(
                        List.of(replica),
                        AckRole.ASYNC,
                        replica.name() + " replicates asynchronously, and no failover needs it");
            }
        }
        return null;
    }

    private boolean hasCurrentGoal(ReceivedReport replica) {
        return group.stamp().equals(replica.report().agentStatus().stamp().withSignature(""));
    }

    private List<Member> workingSyncReplicas() {
        return group.syncReplicas().stream()
                .filter(replica -> {
                    ReceivedReport lastReport = snapshot.reportOf(replica.name());
                    return isReady(replica)
                            && !(primary.isStalled(snapshot.settings()) && isCutOff(replica))
                            && lastReport != null
                            && !lastReport.report().agentStatus().acksDisabled();
                })
                .toList();
    }

    /** True if no sync replica works, or commits are blocked although enough seem to. */
    private boolean isUnserved() {
        int working = workingSyncReplicas().size();
        return working == 0
                || (working >= group.requiredAcks()
                        && primary.blockedNanos(snapshot.nowNanos())
                                >= snapshot.settings().waits().standInDelayNanos());
    }

    private boolean isPreferred(Member replica) {
        return group.isRemote(replica) || !SyncSetPlanner.prefersRemote(snapshot);
    }

    /** True while local replicas stand in for the remote ones. */
    private boolean usesLocalAcks() {
        return group.syncReplicas().stream().anyMatch(replica -> !isPreferred(replica))
                && workingSyncReplicas().stream().noneMatch(this::isPreferred);
    }

    /**
     * True if waiting for a remote replica is pointless, or has taken too long. An unreachable agent alone does not
     * stop the acks.
     */
    private boolean areRemoteAcksLost() {
        boolean noneCanReturn = group.members().values().stream()
                .filter(member -> group.isRemote(member) && SyncSetPlanner.isSuitable(snapshot, member))
                .allMatch(member -> snapshot.isInState(ServerState.DEAD, member.name())
                        || (primary.isStalled(snapshot.settings()) && isCutOff(member)));
        long lostNanos = group.requiredAcks() == 0 ? snapshot.phaseNanos() : primary.blockedNanos(snapshot.nowNanos());
        return noneCanReturn || lostNanos >= snapshot.settings().waits().standInDelayNanos();
    }

    /**
     * True if there is evidence, besides the stall itself, that the member sends no acks: the leader hears nothing from
     * it, its probes get no response from the primary's host, or its server does not run normally.
     */
    private boolean isCutOff(Member member) {
        ReceivedReport lastReport = snapshot.runningReport(member.name());
        return lastReport == null
                || snapshot.isSilent(member.name())
                || lastReport.report().agentStatus().primaryUnreachableEpoch() == group.epoch();
    }

    /**
     * True if the replica has recently reconnected, or its probes of the primary's host have recently failed.
     * Stand-ins stay meanwhile, or each flap of the link would stall the commits again.
     */
    private boolean isLinkUnstable(Member replica) {
        ReceivedReport lastReport = snapshot.reportOf(replica.name());
        if (lastReport == null) {
            return false;
        }
        RuleSettings.Waits waits = snapshot.settings().waits();
        long startNanos = Math.max(lastReport.sinceNanos(MemberClock.FIRST_SEEN), snapshot.phaseSinceNanos());
        long changedNanos = Math.max(
                lastReport.sinceNanos(MemberClock.PRIMARY_UNREACHABLE), lastReport.sinceNanos(MemberClock.SOURCE));
        // Every replica connects after an adoption or a switch.
        return changedNanos > startNanos + waits.standInDelayNanos()
                && snapshot.nowNanos() - changedNanos < Nanos.ofMillis(waits.syncReplicaTimeoutMillis());
    }

    private boolean isReady(Member replica) {
        return SyncSetPlanner.isReady(snapshot, replica, primary);
    }

    /**
     * True if the replica's history is complete, and it has applied a position that the primary had after it began to
     * receive.
     */
    private boolean hasApplied(Member replica) {
        ReceivedReport lastReport = snapshot.reportOf(replica.name());
        return lastReport != null
                && lastReport.data().isComplete()
                && snapshot.positions().caughtUpNanos(lastReport.applied())
                        >= lastReport.sinceNanos(MemberClock.SOURCE);
    }

    private Fire change(List<Member> replicas, AckRole role, String cause) {
        TreeMap<String, AckRole> roles = new TreeMap<>();
        replicas.forEach(replica -> roles.put(replica.name(), role));
        return new Fire(
                new SyncReplicasChanged(group.name(), group.epoch(), roles, cause, snapshot.timestampMillis()), cause);
    }

    private static String names(List<Member> members) {
        return members.stream().map(Member::name).collect(Collectors.joining(", "));
    }
}
