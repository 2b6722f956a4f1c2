package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.Verdict.Block;
import org.haarbiter.master.core.rules.Verdict.Fire;
import org.haarbiter.master.core.rules.Verdict.Skip;
import org.haarbiter.master.core.state.Durability;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.SwitchEntries.CandidateSelected;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/** Selects the member that becomes the primary. */
public final class CandidateSelector {
    private static final String RETURNED_PROOF =
            "the previous candidate never became writable, and this member has every acknowledged write";

    /** The replica to promote in a switchover without a named candidate; null if none is eligible. */
    public static @Nullable ReceivedReport bestReplica(GroupSnapshot snapshot) {
        return bestReplica(snapshot, replica -> EligibilityCheck.policyExclusion(snapshot, replica) == null);
    }

    /** The best eligible replica that matches the filter, in any site; null if there is none. */
    public static @Nullable ReceivedReport bestReplica(GroupSnapshot snapshot, Predicate<Member> filter) {
        List<ReceivedReport> eligible = new ArrayList<>();
        for (Member replica : snapshot.reachableReplicas()) {
            ReceivedReport lastReport = snapshot.reports().get(replica.name());
            if (lastReport != null
                    && filter.test(replica)
                    && EligibilityCheck.forbiddenReason(snapshot, replica) == null
                    && !snapshot.adopted().policy().promotion().forbids(replica.name())
                    && EligibilityCheck.promotionBlocker(snapshot, replica) == null
                    && lastReport.isReplicating()) {
                eligible.add(lastReport);
            }
        }
        if (eligible.isEmpty()) {
            return null;
        }
        // A switchover to a replica with more lag would probably be aborted.
        ReceivedReport best = CandidateRanking.best(snapshot, eligible);
        eligible.removeIf(replica -> !CandidateRanking.isPreferredTo(snapshot, replica, best)
                || replica.report().lagMillis() > snapshot.timeouts().waits().drainTimeoutMillis());
        return eligible.isEmpty() ? best : CandidateRanking.preferred(snapshot, eligible);
    }

    /** {@link Rule#SELECT_FAILOVER_CANDIDATE}. */
    static Verdict check(GroupSnapshot snapshot) {
        return snapshot.adopted().phase() instanceof Phase.Sealing sealing
                ? awaitSeals(snapshot, sealing)
                : new Skip("no switch is in progress");
    }

    /**
     * The input of a selection.
     *
     * @param sealed the replicas that are sealed at this epoch
     * @param candidates the most advanced of them that may be promoted
     * @param oldPrimary the old primary, if it may be promoted again
     * @param returnedMember a member that was out of sync and may be promoted
     * @param requiresOtherPrimary see {@link #requiresOtherPrimary}
     */
    private record Selection(
            Phase.Sealing sealing,
            List<ReceivedReport> sealed,
            List<ReceivedReport> candidates,
            @Nullable ReceivedReport oldPrimary,
            @Nullable ReceivedReport returnedMember,
            boolean requiresOtherPrimary) {}

    /** Step 1: waits for the replicas to be sealed. */
    private static Verdict awaitSeals(GroupSnapshot snapshot, Phase.Sealing original) {
        Group group = snapshot.adopted();
        // A target that an operator named gets the drain timeout. After that any candidate is accepted, because the
        // group has no writable primary. If data loss was accepted for the target, the switch waits as long as it is
        // running.
        String target = original.target();
        Phase.CatchUp catchUp = original.catchUp();
        long targetMillis = catchUp == null
                ? snapshot.timeouts().waits().drainTimeoutMillis()
                : group.policy().promotion().catchUpTimeoutMillis();
        boolean targetTimedOut = target != null
                && !(original.acceptDataLoss() && snapshot.isInState(ServerState.RUNNING, target))
                && snapshot.phaseNanos() >= Timeouts.nanos(targetMillis);
        Phase.Sealing sealing = targetTimedOut ? new Phase.Sealing(original.trigger(), null, false, catchUp) : original;
        if (catchUp == null
                && snapshot.timestamps().hookVeto() == null
                && snapshot.phaseNanos()
                        < Timeouts.nanos(snapshot.timeouts().hooks().failoverMillis())) {
            return new Block(
                    "waiting up to " + snapshot.timeouts().hooks().failoverMillis() + " ms for the pre-switch hook");
        }
        List<ReceivedReport> sealed = new ArrayList<>();
        List<String> unsealed = new ArrayList<>();
        for (Member replica : group.replicas()) {
            ReceivedReport lastReport = snapshot.reportOf(replica.name());
            if (lastReport != null && lastReport.report().sealedEpoch() == group.epoch()) {
                sealed.add(lastReport);
            } else if (snapshot.isInState(ServerState.RUNNING, replica.name())) {
                unsealed.add(replica.name());
            }
        }
        Verdict verdict = catchUp == null ? null : FailoverCatchUp.check(snapshot, sealing, catchUp, sealed);
        if (verdict != null) {
            return verdict;
        }
        // A write that Redis has confirmed to a waiting client may be on a single replica, which may be busy right now.
        int waitMillis = group.positionKind().resyncsAutomatically()
                ? Math.max(
                        snapshot.timeouts().replicaWaitMillis(),
                        snapshot.timeouts().waits().drainTimeoutMillis())
                : snapshot.timeouts().replicaWaitMillis();
        if (!unsealed.isEmpty() && snapshot.phaseNanos() < Timeouts.nanos(waitMillis)) {
            return new Block("waiting for " + String.join(", ", unsealed) + " to be sealed");
        }
        return selectAmongSealed(
                snapshot, sealing, sealed, requiresOtherPrimary(snapshot, sealing, !unsealed.isEmpty()));
    }

    /**
     * True while the old primary must not be promoted again, because the switch is meant to replace it and a replica
     * may just be slow. A replica that is trying to reconnect to its source can take seconds to seal.
     *
     * @param sealPending true if a running replica is not sealed yet
     */
    private static boolean requiresOtherPrimary(GroupSnapshot snapshot, Phase.Sealing sealing, boolean sealPending) {
        Timeouts timeouts = snapshot.timeouts();
        if (sealing.trigger() == Trigger.PRIMARY_ISOLATED) {
            return sealPending && snapshot.phaseNanos() < Timeouts.nanos(IsolatedPrimaryRule.CONFIRMATION_MILLIS);
        }
        int timeoutMillis = Math.max(
                timeouts.heartbeatTimeoutMillis(),
                sealPending ? timeouts.waits().drainTimeoutMillis() : 0);
        return sealing.trigger() == Trigger.MANUAL
                && sealing.target() == null
                && snapshot.phaseNanos() < Timeouts.nanos(timeoutMillis);
    }

    /**
     * Step 2: checks whether the old primary can still write. Required acks make that irrelevant; other groups wait
     * until it is fenced.
     */
    private static Verdict selectAmongSealed(
            GroupSnapshot snapshot, Phase.Sealing sealing, List<ReceivedReport> sealed, boolean requiresOtherPrimary) {
        Group group = snapshot.adopted();
        List<ReceivedReport> candidates = new ArrayList<>();
        ReceivedReport oldPrimary = requiresOtherPrimary ? null : LosslessProof.eligibleOldPrimary(snapshot, sealed);
        boolean preferOldPrimary = sealing.trigger() == Trigger.PRIMARY_RESTARTED;
        if (oldPrimary != null
                && CandidateFilter.isEligible(snapshot, oldPrimary, sealing)
                && (preferOldPrimary || sealing.target() != null)) {
            return select(
                    snapshot,
                    oldPrimary,
                    targetPosition(oldPrimary, sealing),
                    sealed,
                    "its data still contains every write it acknowledged");
        }
        for (ReceivedReport lastReport : LosslessProof.mostAdvanced(snapshot, sealed)) {
            if (CandidateFilter.isEligible(snapshot, lastReport, sealing)) {
                candidates.add(lastReport);
            }
        }
        String fenceProof = OldPrimaryFenceCheck.fenceProof(snapshot);
        ReceivedReport returnedMember = LosslessProof.returnedMember(snapshot, sealed, sealing);
        ReceivedReport requested =
                sealing.acceptDataLoss() ? OldPrimaryFenceCheck.sealedReport(snapshot, sealing.target()) : null;
        if (requested != null && fenceProof != null) {
            return select(
                    snapshot,
                    requested,
                    targetPosition(requested, sealing),
                    sealed,
                    "data loss accepted by an operator; " + fenceProof + describeLoss(snapshot, requested));
        }
        Selection selection =
                new Selection(sealing, sealed, candidates, oldPrimary, returnedMember, requiresOtherPrimary);
        if (group.isLosslessByAcks() && !sealing.acceptDataLoss()) {
            return selectByAcks(snapshot, selection, fenceProof);
        }
        if (fenceProof == null) {
            return new Block(group.primary() + " is not yet known to be fenced; "
                    + OldPrimaryFenceCheck.mayBeWritableReason(snapshot));
        }
        return selectByPositions(snapshot, selection, fenceProof);
    }

    /** Step 3 for a lossless MySQL or MariaDB group: selects a candidate for which the lossless proof holds. */
    private static Verdict selectByAcks(GroupSnapshot snapshot, Selection selection, @Nullable String fenceProof) {
        Group group = snapshot.adopted();
        Phase.Sealing sealing = selection.sealing();
        List<ReceivedReport> sealed = selection.sealed();
        ReceivedReport oldPrimary = selection.oldPrimary();
        List<ReceivedReport> candidates = selection.candidates();
        ReceivedReport returnedMember = selection.returnedMember();
        String proofGap = LosslessProof.proofGap(snapshot, sealed);
        List<ReceivedReport> proved = proofGap != null
                ? List.of()
                : LosslessProof.mostAdvanced(snapshot, sealed).stream()
                        .filter(c -> c.received().covers(group.parsedMinPosition()))
                        .toList();
        String proof = guarantee(snapshot, sealing) + ": " + LosslessProof.countComplete(snapshot, sealed) + " of "
                + group.replicas().size() + " replicas are sealed, commits required " + group.requiredAcks()
                + " ack(s), and it is the most advanced" + (fenceProof == null ? "" : "; " + fenceProof);
        Fire catchUp = FailoverCatchUp.start(snapshot, sealing, sealed, proved, proof);
        if (catchUp != null) {
            return catchUp;
        }
        List<ReceivedReport> complete =
                proved.stream().filter(candidates::contains).toList();
        if (!complete.isEmpty()) {
            ReceivedReport best = CandidateRanking.best(snapshot, complete);
            return select(snapshot, best, best.received(), sealed, proof);
        }
        if (returnedMember != null) {
            return select(snapshot, returnedMember, returnedMember.received(), sealed, RETURNED_PROOF);
        }
        if (oldPrimary != null && CandidateFilter.isEligibleAgain(snapshot, oldPrimary, sealing)) {
            return select(
                    snapshot,
                    oldPrimary,
                    oldPrimary.received(),
                    sealed,
                    "its data still contains every write it acknowledged");
        }
        ReceivedReport newest = LosslessProof.mostAdvancedOfAll(snapshot, sealing);
        if (newest != null) {
            return select(
                    snapshot,
                    newest,
                    newest.received(),
                    sealed,
                    "all servers of the group are back, and it is the most advanced: writes lost in the restarts"
                            + (group.primaryTerm().unmanagedAcks().isEmpty()
                                    ? " exist on no server"
                                    : " can exist only on "
                                            + group.primaryTerm().unmanagedAcks()),
                    Map.of(CandidateSelected.COMPARED_MEMBERS, "all"));
        }
        Block excluded = blockedByPolicy(snapshot, sealing, proved);
        if (excluded != null) {
            return excluded;
        }
        return new Block(
                "cannot prove that no write is lost: "
                        + (proofGap != null ? proofGap : noProvedCandidateReason(snapshot, sealed))
                        + describeRestores(snapshot, sealed),
                Remedy.manualRecovery(snapshot));
    }

    /** What the sealed replicas prove. After a log reset the primary may acknowledge writes that no replica has. */
    private static String guarantee(GroupSnapshot snapshot, Phase.Sealing sealing) {
        String primary = snapshot.adopted().primary();
        ReceivedReport lastReport = snapshot.reportOf(primary);
        boolean reset = sealing.trigger() == Trigger.PRIMARY_RESET
                || (lastReport != null && lastReport.report().rebuilding());
        return reset
                ? "writes that " + primary
                        + " acknowledged since its log was reset, closed or restored may be lost (after a reset,"
                        + " a rebuild exports them to a file); no earlier write is lost"
                : "lossless";
    }

    /**
     * Step 3 for all other groups: selects by position.
     *
     * @param fenceProof the evidence that the old primary is not writable
     */
    private static Verdict selectByPositions(GroupSnapshot snapshot, Selection selection, String fenceProof) {
        Group group = snapshot.adopted();
        Phase.Sealing sealing = selection.sealing();
        List<ReceivedReport> sealed = selection.sealed();
        ReceivedReport oldPrimary = selection.oldPrimary();
        List<ReceivedReport> candidates = selection.candidates();
        ReceivedReport returnedMember = selection.returnedMember();
        if (returnedMember != null && !sealing.acceptDataLoss()) {
            return select(
                    snapshot, returnedMember, returnedMember.received(), sealed, RETURNED_PROOF + "; " + fenceProof);
        }
        Verdict recovery =
                selection.requiresOtherPrimary() ? null : FullRestartRecovery.check(snapshot, sealing, sealed);
        if (recovery != null) {
            return recovery;
        }
        List<ReceivedReport> proved = provedByPosition(snapshot, sealing, sealed);
        String basis = sealing.acceptDataLoss()
                ? "data loss accepted by an operator; "
                : group.durability() == Durability.LOSSLESS
                        ? "lossless: it becomes writable once it has applied its stream to the end; "
                        : "most advanced replica, which may be missing the last writes; ";
        Fire catchUp = proved.isEmpty()
                ? null
                : FailoverCatchUp.start(
                        snapshot, sealing, sealed, proved, basis + fenceProof + describeLoss(snapshot, proved.get(0)));
        if (catchUp != null) {
            return catchUp;
        }
        if (!sealing.acceptDataLoss()) {
            candidates = candidates.stream()
                    .filter(candidate -> !LosslessProof.isUnconfirmedAfterLoss(snapshot, candidate))
                    .toList();
        }
        if (!sealing.acceptDataLoss() && !candidates.isEmpty() && LosslessProof.unsealedMayBeAhead(group, sealed)) {
            List<ReceivedReport> complete = candidates.stream()
                    .filter(candidate -> candidate.report().historyComplete())
                    .toList();
            if (complete.isEmpty()) {
                return awaitAllReplicas(snapshot, candidates.get(0).report().member());
            }
            candidates = complete;
        }
        if (group.durability() == Durability.LOSSLESS && !sealing.acceptDataLoss() && !candidates.isEmpty()) {
            List<ReceivedReport> atEndOfStream =
                    candidates.stream().filter(snapshot::hasReadEndOfStream).toList();
            if (atEndOfStream.isEmpty()) {
                return new Block(
                        "cannot prove that no write is lost: "
                                + candidates.get(0).report().member()
                                + " has not read the end position of its stream since "
                                + fenceProof,
                        Remedy.manualRecovery(snapshot));
            }
            candidates = atEndOfStream;
        }
        if (group.durability() == Durability.BOUNDED && !sealing.acceptDataLoss() && !candidates.isEmpty()) {
            List<ReceivedReport> withinLagLimit = candidates.stream()
                    .filter(candidate -> snapshot.lagLimitViolation(candidate) == null)
                    .toList();
            if (withinLagLimit.isEmpty()) {
                return oldPrimary != null && CandidateFilter.isEligibleAgain(snapshot, oldPrimary, sealing)
                        ? select(
                                snapshot,
                                oldPrimary,
                                oldPrimary.received(),
                                sealed,
                                "it is running again, and is the most advanced")
                        : new Block(
                                candidates.stream()
                                        .map(candidate -> String.valueOf(snapshot.lagLimitViolation(candidate)))
                                        .collect(Collectors.joining("; ")),
                                Remedy.manualRecovery(snapshot));
            }
            candidates = withinLagLimit;
        }
        if (candidates.isEmpty()) {
            Verdict verdict = withoutCandidate(snapshot, selection);
            Block excluded = blockedByPolicy(snapshot, sealing, proved);
            return verdict instanceof Block && excluded != null ? excluded : verdict;
        }
        ReceivedReport best = CandidateRanking.best(snapshot, candidates);
        return select(
                snapshot,
                best,
                targetPosition(best, sealing),
                sealed,
                basis + fenceProof + describeLoss(snapshot, best));
    }

    /** The most advanced replicas that pass the data checks of {@link #selectByPositions}, whether eligible or not. */
    private static List<ReceivedReport> provedByPosition(
            GroupSnapshot snapshot, Phase.Sealing sealing, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        return LosslessProof.mostAdvanced(snapshot, sealed).stream()
                .filter(replica -> sealing.acceptDataLoss()
                        || (!LosslessProof.isUnconfirmedAfterLoss(snapshot, replica)
                                && (replica.report().historyComplete()
                                        || !LosslessProof.unsealedMayBeAhead(group, sealed))
                                && (group.durability() != Durability.BOUNDED
                                        || snapshot.lagLimitViolation(replica) == null)))
                .toList();
    }

    /** Blocks if only the promotion policy prevents the selection of one of these members; otherwise null. */
    static @Nullable Block blockedByPolicy(
            GroupSnapshot snapshot, Phase.Sealing sealing, List<ReceivedReport> members) {
        List<ReceivedReport> excluded = CandidateFilter.excludedOnlyByPolicy(snapshot, members);
        if (excluded.isEmpty() || sealing.target() != null) {
            return null;
        }
        Member best = snapshot.adopted()
                .member(CandidateRanking.best(snapshot, excluded).report().member());
        return new Block(
                best.name() + " has the newest data, but " + EligibilityCheck.policyExclusion(snapshot, best),
                Remedy.overridePolicy(snapshot, excluded));
    }

    /** No replica can be promoted: selects the old primary if it has returned. */
    private static Verdict withoutCandidate(GroupSnapshot snapshot, Selection selection) {
        Group group = snapshot.adopted();
        Phase.Sealing sealing = selection.sealing();
        List<ReceivedReport> sealed = selection.sealed();
        ReceivedReport oldPrimary = selection.oldPrimary();
        if (selection.requiresOtherPrimary()) {
            return new Block("an operator requested a primary other than " + group.primary() + ", but "
                    + noCandidateReason(sealed));
        }

        // With no other member left, its history is the newest available, even if a restart has truncated it.
        boolean complete = oldPrimary != null;
        oldPrimary = complete ? oldPrimary : OldPrimaryFenceCheck.sealedReport(snapshot, group.primary());
        if (oldPrimary != null && !complete && LosslessProof.unsealedMayBeAhead(group, sealed)) {
            return awaitAllReplicas(snapshot, group.primary());
        }
        String lagViolation = oldPrimary == null || group.durability() != Durability.BOUNDED || sealing.acceptDataLoss()
                ? null
                : snapshot.lagLimitViolation(oldPrimary);
        if (lagViolation != null) {
            return new Block(lagViolation, Remedy.manualRecovery(snapshot));
        }
        return oldPrimary != null
                        && CandidateFilter.isEligibleAgain(snapshot, oldPrimary, sealing)
                        && (sealing.acceptDataLoss() || !LosslessProof.isUnconfirmedAfterLoss(snapshot, oldPrimary))
                        && LosslessProof.coversAll(snapshot, oldPrimary.received(), sealed)
                ? select(
                        snapshot,
                        oldPrimary,
                        oldPrimary.received(),
                        sealed,
                        "no replica could be promoted, and it is running again")
                : new Block(
                        noCandidateReason(sealed) + describeRestores(snapshot, sealed),
                        Remedy.manualRecovery(snapshot));
    }

    /**
     * The position that the candidate must apply before it becomes writable. Transactions that it cannot apply are
     * dropped if an operator has accepted data loss. An unavailable virtual IP does not prevent applying them.
     */
    private static Position targetPosition(ReceivedReport candidate, Phase.Sealing sealing) {
        MemberReport report = candidate.report();
        return sealing.acceptDataLoss()
                        && !report.applying()
                        && report.eligibility().blockers().stream()
                                .anyMatch(blocker -> blocker.code() != ProblemCode.VIRTUAL_IP_UNAVAILABLE)
                ? candidate.applied()
                : candidate.received();
    }

    private static Block awaitAllReplicas(GroupSnapshot snapshot, String member) {
        Group group = snapshot.adopted();
        return new Block(
                member
                        + " was restarted and lost its history, so its replicas would lose their data: waiting until all of "
                        + String.join(
                                ", ",
                                group.replicas().stream().map(Member::name).toList())
                        + " are sealed",
                Remedy.manualRecovery(snapshot));
    }

    /** Describes the old primary's writes that the candidate is known to be missing. */
    private static String describeLoss(GroupSnapshot snapshot, ReceivedReport candidate) {
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        if (primary == null) {
            return "";
        }
        Position missing = primary.received().minus(candidate.received());
        return missing.isEmpty() ? "" : "; lost at least " + missing.abbreviated();
    }

    /**
     * A message suffix that names the members that were or may have been restored, and the members to start; empty if
     * there was no restore.
     */
    static String describeRestores(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        StringBuilder text = new StringBuilder();
        List<String> absent = new ArrayList<>();
        for (String member : group.members().keySet()) {
            ReceivedReport lastReport = snapshot.reportOf(member);
            if (lastReport == null || !snapshot.isInState(ServerState.RUNNING, member)) {
                absent.add(member);
            } else if (LosslessProof.mayBeClone(snapshot, lastReport)) {
                text.append(
                        "; " + member + " reports from " + lastReport.report().address() + " and may be a clone");
            } else if (lastReport.lostAppliedTransactions()) {
                text.append(
                        "; " + member + " has less data than it reported before, as after a restore from a snapshot");
            } else if (lastReport.missedMark() != null && group.positionKind().keepsRelayLog()) {
                text.append("; " + member + " has lost transactions from its relay log");
            } else if (member.equals(group.primary())
                    && LosslessProof.needsReplicasProof(group, lastReport)
                    && LosslessProof.proofGap(snapshot, sealed) != null) {
                text.append("; " + member + " was restarted, so its replicas must prove that its data is current");
            } else if (LosslessProof.mayBeRestored(snapshot, lastReport, sealed)) {
                text.append("; " + member + " was restarted, and nothing shows yet that its data is current");
            }
        }
        // The remedy that follows already names this member.
        absent.remove(group.history().writerHistory().lastWritable());
        return text.isEmpty() || absent.isEmpty()
                ? text.toString()
                : text + ". Start the server and agent of " + String.join(", ", absent);
    }

    private static String noProvedCandidateReason(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Position minPosition = snapshot.adopted().parsedMinPosition();
        return !sealed.isEmpty()
                        && sealed.stream()
                                .noneMatch(replica -> replica.received().covers(minPosition))
                ? "no sealed replica has " + minPosition.abbreviated() + ", which may contain acknowledged writes"
                : noCandidateReason(sealed);
    }

    private static String noCandidateReason(List<ReceivedReport> sealed) {
        return sealed.isEmpty()
                ? "no replica is sealed"
                : "no sealed, electable and reachable replica has all transactions of the others";
    }

    static Fire select(
            GroupSnapshot snapshot,
            ReceivedReport candidate,
            Position targetPosition,
            List<ReceivedReport> sealed,
            String proof) {
        return select(snapshot, candidate, targetPosition, sealed, proof, Map.of());
    }

    private static Fire select(
            GroupSnapshot snapshot,
            ReceivedReport candidate,
            Position targetPosition,
            List<ReceivedReport> sealed,
            String proof,
            Map<String, String> proofEvidence) {
        Group group = snapshot.adopted();
        TreeSet<String> compatible = new TreeSet<>();
        // A primary's replicas cannot be ahead of it unless it has lost data. For any other candidate, only sealed
        // positions count. A restarted SQL server may have been restored unnoticed.
        boolean primaryKeepsAll = candidate.report().member().equals(group.primary())
                && targetPosition.covers(candidate.received())
                && !(group.positionKind().gtidBased() && LosslessProof.wasRestarted(group, candidate))
                && (candidate.report().historyComplete()
                        || candidate.report().eligibility().lostMillis() == 0);
        if (primaryKeepsAll || group.phase() instanceof Phase.Draining) {
            group.replicas().forEach(m -> compatible.add(m.name()));
        } else {
            sealed.stream()
                    .filter(r -> targetPosition.covers(group.committedPart(r.received())))
                    .forEach(r -> compatible.add(r.report().member()));
        }
        if (group.phase() instanceof Phase.Sealing sealing && sealing.catchUp() != null) {
            FailoverCatchUp.updateCompatible(group, sealing.catchUp(), targetPosition, compatible);
        }
        String reason = proof
                + CandidateRanking.describePreference(
                        snapshot, candidate.report().member());
        TreeMap<String, String> evidence = new TreeMap<>(snapshot.evidence());
        evidence.putAll(snapshot.timestamps().switchDurations());
        evidence.putAll(proofEvidence);
        return new Fire(
                new CandidateSelected(
                        group.name(),
                        group.epoch(),
                        candidate.report().member(),
                        candidate.report().instance(),
                        candidate.report().serverId(),
                        0,
                        targetPosition.toString(),
                        compatible,
                        reason,
                        evidence,
                        snapshot.timestampMillis()),
                candidate.report().member() + " is selected: " + reason);
    }
}
