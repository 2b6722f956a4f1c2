package org.haarbiter.master.core.rules.failover;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.IsolationCheck;
import org.haarbiter.master.core.rules.acks.UnmanagedAcksRule;
import org.haarbiter.master.core.rules.acks.UnreplicatedCommitsRule;
import org.haarbiter.master.core.rules.selection.CandidateFilter;
import org.haarbiter.master.core.rules.selection.RecoveryAdvice;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.history.ConsecutiveFailovers;
import org.haarbiter.master.core.state.policy.Durability;
import org.jspecify.annotations.Nullable;

/**
 * Whether a group could survive the loss of its primary now. The rules, {@code why}, {@code status}, metrics and the
 * Sentinel listener all use this one result.
 *
 * @param candidates the names of the replicas that could be promoted automatically
 * @param spareReplicas how many replicas may be lost before failover becomes impossible; negative if too few are left
 * @param blockers every reason why a failover could not succeed, without a subject; empty if it could. Excludes a pause
 *     and the {@link #cooldown}, because they do not stop a manual failover
 * @param remedy what an operator can do about the first blocker once the primary has failed. Unlike the blocker's own
 *     remedy, it may accept data loss
 * @param failoverMillis the {@link FailoverEstimate}, in ms; null if there is a blocker
 */
public record Readiness(
        List<String> candidates,
        int spareReplicas,
        List<Problem> blockers,
        Remedy remedy,
        @Nullable Long failoverMillis) {

    public Readiness {
        candidates = List.copyOf(candidates);
        blockers = List.copyOf(blockers);
    }

    /** The first blocker with its {@link #remedy}, as text; null if a failover could succeed. */
    public @Nullable String firstBlocker() {
        return blockers.isEmpty() ? null : remedy.appendTo(blockers.get(0).message());
    }

    /**
     * The cooldown that delays an automatic failover of an adopted group with this trigger, without a subject; null if
     * there is none.
     */
    public static @Nullable Problem cooldown(GroupSnapshot snapshot, Trigger trigger) {
        long remaining = snapshot.cooldownRemainingMillis(trigger);
        if (remaining == 0) {
            return null;
        }
        ConsecutiveFailovers failovers = snapshot.adopted().history().consecutiveFailovers();
        return Remedy.run("To clear the cooldown", "clear-cooldown " + snapshot.name())
                .problem(
                        ProblemCode.FAILOVER_COOLDOWN,
                        Severity.WARNING,
                        "Failover cooldown: " + DurationFormat.format(remaining) + " remaining after "
                                + (failovers.count() == 1
                                        ? "a failover."
                                        : failovers.count() + " consecutive failovers.")
                                + (failovers.suspected() ? " It applies only to a hung primary." : ""));
    }

    /** Evaluates an adopted group. A pure function of the snapshot. */
    public static Readiness of(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        boolean isolated = IsolationCheck.isIsolated(snapshot);
        // A replica is not at fault for receiving nothing from an isolated primary.
        boolean primaryWritable = snapshot.isPrimaryHealthy() && !isolated;
        List<String> candidates = new ArrayList<>();
        List<String> ineligible = new ArrayList<>();
        for (Member replica : group.replicas()) {
            String reason = ineligibleReason(snapshot, replica, primaryWritable, isolated);
            if (reason == null) {
                candidates.add(replica.name());
            } else {
                ineligible.add(reason);
            }
        }
        String reasons = ineligible.isEmpty() ? "none is in sync" : String.join("; ", ineligible);
        return of(snapshot, candidates, candidates.isEmpty() ? reasons : null);
    }

    /**
     * The reason why a failover to this member could not succeed, ignoring its eligibility for automatic promotion;
     * null if it could.
     */
    public static @Nullable String blockerFor(GroupSnapshot snapshot, String target) {
        Group group = snapshot.adopted();
        ReceivedReport lastReport = snapshot.reportOf(target);
        String lagViolation = lastReport == null || group.durability() != Durability.BOUNDED
                ? null
                : snapshot.lossBound().lagLimitViolation(lastReport);
        return of(snapshot, List.of(), lagViolation).firstBlocker();
    }

    /** The number of replicas that must be reachable for a failover. */
    private static int requiredReplicas(Group group) {
        return group.isLosslessByAcks() && group.requiredAcks() > 0 ? group.requiredSeals() : 1;
    }

    /**
     * The number of reachable replicas. The lossless proof counts only replicas that still have everything they
     * acknowledged. Once the primary has failed, a failover starts anyway, because a returning replica may complete the
     * proof.
     */
    private static int reachableReplicas(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        boolean needsCompleteHistory = group.isLosslessByAcks() && snapshot.isPrimaryHealthy();
        return (int) neededReplicas(snapshot).stream()
                .filter(lastReport -> !needsCompleteHistory || lastReport.data().isComplete())
                .count();
    }

    /** The running replicas that count towards the {@link #requiredReplicas}. */
    private static List<ReceivedReport> neededReplicas(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        return group.isLosslessByAcks() && group.requiredAcks() > 0
                ? snapshot.runningSyncReplicas()
                : snapshot.runningReplicas();
    }

    /**
     * Collects the blockers.
     *
     * @param noCandidateReason why no replica is eligible; null if one is
     */
    private static Readiness of(GroupSnapshot snapshot, List<String> candidates, @Nullable String noCandidateReason) {
        Group group = snapshot.adopted();
        int reachable = reachableReplicas(snapshot);
        int required = requiredReplicas(group);
        List<Problem> blockers = new ArrayList<>();
        if (group.isLosslessByAcks() && group.requiredAcks() == 0) {
            blockers.add(Problem.critical(
                    ProblemCode.SEMI_SYNC_NOT_ACTIVE,
                    "Commits of " + group.primary()
                            + " are not known to wait for acknowledgements, so a failover could lose writes.",
                    "Start a replica: commits wait for acknowledgements again once it has caught up. If one is already attached, check that"
                            + " semi-sync replication is installed."));
        }
        Problem unmanaged = UnmanagedAcksRule.problem(snapshot);
        if (unmanaged != null) {
            blockers.add(unmanaged);
        }
        if (receivingReplicaLacksImport(snapshot)) {
            blockers.add(Problem.critical(
                    ProblemCode.REPLICATION_GAP,
                    "No failover is lossless: " + group.primary() + " has transactions that are in no binary log and"
                            + " on no replica, as after the import of a dump that sets GTID_PURGED.",
                    "Rebuild one replica at a time, asynchronous ones first: run 'hactl fence " + group.name()
                            + " MEMBER --reason ...', then 'hactl rebuild " + group.name()
                            + " MEMBER --no-wait --reason ...' until it is accepted, then 'hactl unfence "
                            + group.name()
                            + " MEMBER --reason ...'."));
        }
        if (reachable < required) {
            String prefix = "Only " + reachable + " of the " + required + " replicas that a failover needs ";
            blockers.add(
                    reachable < neededReplicas(snapshot).size()
                            ? Problem.critical(
                                    ProblemCode.TOO_FEW_REPLICAS,
                                    prefix + "are known to have all writes that they acknowledged.",
                                    "Wait until the others have caught up.")
                            : Problem.critical(
                                    ProblemCode.TOO_FEW_REPLICAS,
                                    prefix + "are reachable.",
                                    "Start the other replicas or their agents."));
        }
        List<ReceivedReport> excluded = noCandidateReason == null ? List.of() : excludedByPolicy(snapshot);
        if (noCandidateReason != null) {
            blockers.add(
                    Problem.critical(
                            ProblemCode.NO_ELIGIBLE_CANDIDATE,
                            Problem.withPeriod("No replica could take over: " + noCandidateReason),
                            excluded.isEmpty()
                                    ? "Make at least one replica eligible."
                                    : "Make at least one replica eligible, or change the site policy or the promotion priorities with 'hactl group set'."));
        }
        Remedy remedy = blockers.isEmpty()
                ? Remedy.NONE
                : blockers.get(0).code() == ProblemCode.TOO_FEW_REPLICAS
                                || (unmanaged != null && snapshot.isPrimaryHealthy())
                        ? Remedy.of(blockers.get(0))
                        : RecoveryAdvice.overridePolicy(snapshot, blockers.size() == 1 ? excluded : List.of());
        return new Readiness(
                candidates,
                reachable - required,
                blockers,
                remedy,
                blockers.isEmpty() ? FailoverEstimate.millis(snapshot, candidates) : null);
    }

    /** Replicas that are not receiving may only be far behind, and have problems of their own. */
    private static boolean receivingReplicaLacksImport(GroupSnapshot snapshot) {
        ReceivedReport primary = snapshot.healthyPrimary();
        return primary != null
                && UnreplicatedCommitsRule.hasUnloggedImport(snapshot)
                && snapshot.runningReplicas().stream()
                        .anyMatch(replica -> replica.report().receiving()
                                && snapshot.probedAfter(primary.sinceNanos(MemberClock.PURGED), replica));
    }

    /** The replicas that could take over if an operator named them, but that the promotion policy excludes. */
    private static List<ReceivedReport> excludedByPolicy(GroupSnapshot snapshot) {
        List<ReceivedReport> replicas = snapshot.runningReplicas().stream()
                .filter(replica -> snapshot.adopted().durability() != Durability.BOUNDED
                        || snapshot.lossBound().lagLimitViolation(replica) == null)
                .toList();
        return CandidateFilter.excludedOnlyByPolicy(snapshot, replicas);
    }

    /** Why a replica is not eligible, including its name; null if it is. */
    private static @Nullable String ineligibleReason(
            GroupSnapshot snapshot, Member replica, boolean primaryWritable, boolean isolated) {
        String name = replica.name();
        ReceivedReport lastReport = snapshot.reportOf(name);
        if (lastReport == null || !snapshot.isInState(ServerState.RUNNING, name)) {
            return name + ": it is not known to be running";
        }
        String ineligibleReason = EligibilityCheck.ineligibleReason(snapshot, replica);
        if (ineligibleReason != null) {
            return name + ": " + ineligibleReason;
        }
        if (primaryWritable && !lastReport.isReplicating() && !snapshot.replicasAttaching()) {
            return lastReport.report().receiving()
                    ? name + ": its applier is stopped"
                    : name + ": it is not receiving data from "
                            + snapshot.adopted().primary();
        }
        Group group = snapshot.adopted();
        if (isolated && !lastReport.received().covers(group.parsedMinPosition())) {
            return name + ": it is missing transactions that " + group.primary() + " had when it became the primary";
        }
        return group.durability() == Durability.BOUNDED ? snapshot.lossBound().lagLimitViolation(lastReport) : null;
    }
}
