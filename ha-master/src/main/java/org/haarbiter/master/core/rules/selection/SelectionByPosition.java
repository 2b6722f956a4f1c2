package org.haarbiter.master.core.rules.selection;

import java.util.List;
import java.util.function.BiPredicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.Proof.Basis;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.PauseAllowance;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.haarbiter.master.core.state.policy.Durability;
import org.jspecify.annotations.Nullable;

/**
 * The steps of {@link CandidateSelector} for a group without required acks, and after an operator has accepted data
 * loss. Stateless.
 */
final class SelectionByPosition {
    /** What a replica's data must satisfy, unless an operator has accepted data loss. */
    private static final List<Requirement> REQUIREMENTS = List.of(
            new Requirement(SelectionByPosition::isConfirmed, (selection, rejected) -> null),
            new Requirement(
                    SelectionByPosition::overwritesNoNewerData,
                    (selection, rejected) -> awaitAllReplicas(selection, rejected.get(0))),
            new Requirement(SelectionByPosition::hasReadStream, SelectionByPosition::awaitStream),
            new Requirement(SelectionByPosition::isWithinLagLimits, SelectionByPosition::beyondLagLimits));

    /**
     * A condition on a replica's data.
     *
     * @param ifNone the verdict if none of the candidates satisfies it; null to try the old primary
     */
    private record Requirement(BiPredicate<Selection, ReceivedReport> test, Fallback ifNone) {}

    private interface Fallback {
        @Nullable
        Verdict decide(Selection selection, List<ReceivedReport> rejected);
    }

    private SelectionByPosition() {}

    /**
     * Calls the failover off if the old primary was only paused: the same process responds again, and has every write
     * that it acknowledged. After a failure during another switch, it is kept only if no replica has all of them.
     */
    static @Nullable Verdict resumedPrimary(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        Group group = selection.group();
        Phase.Sealing sealing = selection.sealing();
        ReceivedReport primary = snapshot.runningReport(group.primary());
        if (primary == null
                || group.durability() == Durability.LOSSLESS
                || primary.wasRestarted(group)
                || !primary.data().isComplete()
                || !primary.data().isValid()
                || !CandidateFilter.isEligibleAgain(snapshot, primary, sealing)
                || !(sealing.trigger().isSuspicion()
                        || hasCarrierAgain(sealing, primary)
                        || hasOnlyCopy(selection, primary))) {
            return null;
        }
        if (primary.isFenced(group.epoch())) {
            return snapshot.runningReplicas().stream()
                            .anyMatch(replica -> PositionComparison.isAheadOfRunningPrimary(snapshot, replica, primary))
                    ? null
                    : selection.select(
                            primary,
                            ProofBuilder.complete(
                                    snapshot,
                                    Basis.OWN_HISTORY,
                                    "it responds again, and has every write that it acknowledged"));
        }
        // It may not be receiving the leader's responses.
        return snapshot.phaseNanos() < PauseAllowance.agentNanos(snapshot, primary)
                ? new Block(group.primary()
                        + " responds again; waiting for it to be fenced, so that it can stay the primary")
                : null;
    }

    /** In a group that can lose writes, only a lost carrier has this trigger. */
    private static boolean hasCarrierAgain(Phase.Sealing sealing, ReceivedReport primary) {
        return sealing.trigger() == Trigger.PRIMARY_ISOLATED
                && primary.report().agentStatus().switchoverRequest() == SwitchoverRequest.NONE;
    }

    private static boolean hasOnlyCopy(Selection selection, ReceivedReport primary) {
        Trigger trigger = selection.sealing().trigger();
        return (trigger == Trigger.CANDIDATE_LOST || trigger == Trigger.DRAIN_LOST)
                && selection.oldPrimary() != null
                && selection.unsealed().isEmpty()
                && selection.sealed().stream()
                        .noneMatch(replica -> PositionComparison.coversAll(
                                selection.snapshot(), replica.received(), List.of(primary)));
    }

    /** Every later step relies on this one. Model rule: {@code WAIT_FOR_LEASE}. */
    static @Nullable Verdict awaitFence(Selection selection) {
        return selection.fenceProof() != null
                ? null
                : new Block(selection.group().primary() + " is not yet known to be fenced; "
                        + OldPrimaryFenceCheck.mayBeWritableReason(selection.snapshot()));
    }

    static @Nullable Verdict afterFullRestart(Selection selection) {
        return selection.requiresOtherPrimary()
                ? null
                : FullRestartRecovery.check(selection.snapshot(), selection.sealing(), selection.sealed());
    }

    /** The most advanced replica that satisfies the {@link #REQUIREMENTS}, or a catch-up from it. */
    static @Nullable Verdict mostAdvancedReplica(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        List<ReceivedReport> proved = proved(selection);
        Fire catchUp = proved.isEmpty()
                ? null
                : FailoverCatchUp.start(
                        snapshot, selection.sealing(), selection.sealed(), proved, proof(selection, proved.get(0)));
        if (catchUp != null) {
            return catchUp;
        }
        List<ReceivedReport> candidates =
                selection.eligible(PositionComparison.mostAdvanced(snapshot, selection.sealed()));
        if (candidates.isEmpty()) {
            return null;
        }
        for (Requirement requirement : REQUIREMENTS) {
            List<ReceivedReport> remaining = satisfying(selection, requirement, candidates);
            if (remaining.isEmpty()) {
                return requirement.ifNone().decide(selection, candidates);
            }
            candidates = remaining;
        }
        ReceivedReport best = CandidateRanking.best(snapshot, candidates);
        return selection.selectApplicable(best, proof(selection, best));
    }

    /** The most advanced replicas that satisfy all requirements, whether eligible or not. */
    private static List<ReceivedReport> proved(Selection selection) {
        List<ReceivedReport> replicas = PositionComparison.mostAdvanced(selection.snapshot(), selection.sealed());
        for (Requirement requirement : REQUIREMENTS) {
            replicas = satisfying(selection, requirement, replicas);
        }
        return replicas;
    }

    private static List<ReceivedReport> satisfying(
            Selection selection, Requirement requirement, List<ReceivedReport> replicas) {
        return replicas.stream()
                .filter(replica -> selection.sealing().acceptDataLoss()
                        || requirement.test().test(selection, replica))
                .toList();
    }

    private static boolean isConfirmed(Selection selection, ReceivedReport replica) {
        return !RestoreCheck.isUnconfirmedAfterLoss(selection.snapshot(), replica);
    }

    private static boolean overwritesNoNewerData(Selection selection, ReceivedReport replica) {
        return replica.data().isComplete() || !LosslessProof.unsealedMayBeAhead(selection.group(), selection.sealed());
    }

    private static boolean hasReadStream(Selection selection, ReceivedReport replica) {
        return selection.group().durability() != Durability.LOSSLESS
                || selection.snapshot().lossBound().hasReadEndOfStream(replica);
    }

    private static boolean isWithinLagLimits(Selection selection, ReceivedReport replica) {
        return selection.group().durability() != Durability.BOUNDED
                || selection.snapshot().lossBound().lagLimitViolation(replica) == null;
    }

    private static Block awaitAllReplicas(Selection selection, ReceivedReport restarted) {
        String replicas =
                selection.group().replicas().stream().map(Member::name).collect(Collectors.joining(", "));
        return needsOperator(
                selection,
                restarted.report().member()
                        + " was restarted and lost its history, so its replicas would lose their data: waiting until all of "
                        + replicas + " are sealed");
    }

    private static Block awaitStream(Selection selection, List<ReceivedReport> rejected) {
        return needsOperator(
                selection,
                "cannot prove that no write is lost: "
                        + rejected.get(0).report().member() + " has not read the end position of its stream since "
                        + selection.fenceProof());
    }

    private static Verdict beyondLagLimits(Selection selection, List<ReceivedReport> rejected) {
        GroupSnapshot snapshot = selection.snapshot();
        ReceivedReport oldPrimary = selection.oldPrimary();
        return oldPrimary != null && CandidateFilter.isEligibleAgain(snapshot, oldPrimary, selection.sealing())
                ? selection.select(
                        oldPrimary,
                        ProofBuilder.complete(
                                snapshot, Basis.OWN_HISTORY, "it is running again, and is the most advanced"))
                : needsOperator(
                        selection,
                        rejected.stream()
                                .map(replica ->
                                        String.valueOf(snapshot.lossBound().lagLimitViolation(replica)))
                                .collect(Collectors.joining("; ")));
    }

    private static Proof proof(Selection selection, ReceivedReport candidate) {
        GroupSnapshot snapshot = selection.snapshot();
        String fenceProof = selection.fenceProof();
        if (selection.sealing().acceptDataLoss()) {
            return ProofBuilder.lagging(
                    snapshot, Basis.OPERATOR, candidate, "data loss accepted by an operator; " + fenceProof);
        }
        return selection.group().durability() == Durability.LOSSLESS
                ? ProofBuilder.lossless(
                        snapshot,
                        Basis.END_OF_STREAM,
                        "it becomes writable once it has applied its stream to the end; " + fenceProof)
                : ProofBuilder.lagging(
                        snapshot,
                        Basis.MOST_ADVANCED,
                        candidate,
                        "most advanced replica, which may be missing the last writes; " + fenceProof);
    }

    /**
     * The old primary, if it is back. With no other member left, its history is the newest available, even if a restart
     * has truncated it.
     */
    static @Nullable Verdict oldPrimary(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        ReceivedReport oldPrimary = returnedPrimary(selection);
        boolean acceptDataLoss = selection.sealing().acceptDataLoss();
        if (oldPrimary == null
                || objection(selection, oldPrimary) != null
                || !CandidateFilter.isEligibleAgain(snapshot, oldPrimary, selection.sealing())
                || !(acceptDataLoss || isConfirmed(selection, oldPrimary))
                || !PositionComparison.coversAll(snapshot, oldPrimary.received(), selection.sealed())) {
            return null;
        }
        String explanation = "no replica could be promoted, and it is running again";
        return selection.select(
                oldPrimary,
                selection.oldPrimary() != null
                        ? ProofBuilder.complete(snapshot, Basis.OWN_HISTORY, explanation)
                        : ProofBuilder.lagging(
                                snapshot, acceptDataLoss ? Basis.OPERATOR : Basis.LEAST_LOSS, oldPrimary, explanation));
    }

    /** The old primary if it is fenced and may be promoted again, whatever it has lost; otherwise null. */
    private static @Nullable ReceivedReport returnedPrimary(Selection selection) {
        ReceivedReport complete = selection.oldPrimary();
        return complete != null || selection.requiresOtherPrimary()
                ? complete
                : selection.snapshot().sealedReport(selection.group().primary());
    }

    /** Why the old primary's data forbids its promotion; null if it does not. */
    private static @Nullable Block objection(Selection selection, ReceivedReport oldPrimary) {
        if (selection.oldPrimary() == null && LosslessProof.unsealedMayBeAhead(selection.group(), selection.sealed())) {
            return awaitAllReplicas(selection, oldPrimary);
        }
        String lagViolation = selection.group().durability() != Durability.BOUNDED
                        || selection.sealing().acceptDataLoss()
                ? null
                : selection.snapshot().lossBound().lagLimitViolation(oldPrimary);
        return lagViolation == null ? null : needsOperator(selection, lagViolation);
    }

    /** Why no step has selected a candidate. */
    static Block explainFailure(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        Block excluded = RecoveryAdvice.blockedByPolicy(snapshot, selection.sealing(), proved(selection));
        if (excluded != null) {
            return excluded;
        }
        if (selection.requiresOtherPrimary()) {
            return new Block("an operator requested a primary other than "
                    + selection.group().primary() + ", but " + selection.noCandidateReason());
        }
        ReceivedReport oldPrimary = returnedPrimary(selection);
        Block objection = oldPrimary == null ? null : objection(selection, oldPrimary);
        return objection != null
                ? objection
                : needsOperator(
                        selection,
                        selection.noCandidateReason() + LosslessProof.describeRestores(snapshot, selection.sealed()));
    }

    private static Block needsOperator(Selection selection, String reason) {
        return new Block(reason, RecoveryAdvice.manualRecovery(selection.snapshot()));
    }
}
