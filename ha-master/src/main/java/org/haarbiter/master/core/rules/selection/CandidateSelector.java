package org.haarbiter.master.core.rules.selection;

import java.util.List;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.Proof;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * Selects the primary in a failover. The first of the {@link #STEPS} that returns a verdict decides. Stateless.
 *
 * <p>With required acks, the selection keeps the invariant that {@link LosslessProof} states. Any other selection first
 * waits until the old primary is fenced.
 */
public final class CandidateSelector {
    private static final List<Step> STEPS = List.of(
            CandidateSelector::awaitHook,
            byPosition(SelectionByPosition::resumedPrimary),
            CandidateSelector::continueCatchUp,
            CandidateSelector::awaitSeals,
            CandidateSelector::keepOldPrimary,
            CandidateSelector::followOperator,
            byAcks(CandidateSelector::preferLastWriter),
            byAcks(SelectionByAcks::sealedQuorum),
            byPosition(SelectionByPosition::awaitFence),
            byPosition(selection -> OldPrimaryFenceCheck.awaitReturn(selection.snapshot(), selection.sealing())),
            CandidateSelector::returnedMember,
            byAcks(CandidateSelector::awaitLastWriter),
            byAcks(SelectionByAcks::oldPrimary),
            byAcks(SelectionByAcks::mostAdvancedOfAll),
            byPosition(SelectionByPosition::afterFullRestart),
            byPosition(SelectionByPosition::mostAdvancedReplica),
            byPosition(CandidateSelector::awaitLastWriter),
            byPosition(SelectionByPosition::oldPrimary));

    /** A step selects a candidate, blocks, or returns null to leave the decision to the next one. */
    private interface Step {
        @Nullable
        Verdict decide(Selection selection);
    }

    private CandidateSelector() {}

    private static Step byAcks(Step step) {
        return selection -> selection.isByAcks() ? step.decide(selection) : null;
    }

    private static Step byPosition(Step step) {
        return selection -> selection.isByAcks() ? null : step.decide(selection);
    }

    /** {@code Rule.SELECT_FAILOVER_CANDIDATE}. */
    public static Verdict check(GroupSnapshot snapshot) {
        if (!(snapshot.adopted().phase() instanceof Phase.Sealing sealing)) {
            return new Skip("no switch is in progress");
        }
        Selection selection = Selection.of(snapshot, sealing);
        for (Step step : STEPS) {
            Verdict verdict = step.decide(selection);
            if (verdict != null) {
                return verdict;
            }
        }
        return selection.isByAcks()
                ? SelectionByAcks.explainFailure(selection)
                : SelectionByPosition.explainFailure(selection);
    }

    private static @Nullable Verdict awaitHook(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        int hookMillis = snapshot.settings().hooks().failoverMillis();
        return selection.sealing().catchUp() == null
                        && snapshot.observations().switchProgress().hookVeto() == null
                        && snapshot.phaseNanos() < Nanos.ofMillis(hookMillis)
                ? new Block("waiting up to " + hookMillis + " ms for the pre-switch hook")
                : null;
    }

    private static @Nullable Verdict continueCatchUp(Selection selection) {
        Phase.CatchUp catchUp = selection.sealing().catchUp();
        return catchUp == null
                ? null
                : FailoverCatchUp.check(selection.snapshot(), selection.sealing(), catchUp, selection.sealed());
    }

    private static @Nullable Verdict awaitSeals(Selection selection) {
        RuleSettings settings = selection.snapshot().settings();
        // A write that Redis has confirmed to a waiting client may be on a single replica, which may be busy right now.
        int waitMillis = selection.group().protocol().resyncsAutomatically()
                ? Math.max(settings.replicaWaitMillis(), settings.waits().drainTimeoutMillis())
                : settings.replicaWaitMillis();
        return !selection.unsealed().isEmpty() && selection.snapshot().phaseNanos() < Nanos.ofMillis(waitMillis)
                ? new Block("waiting for " + String.join(", ", selection.unsealed()) + " to be sealed")
                : null;
    }

    /** A primary that was only restarted, or that an operator has named, is preferred to its replicas. */
    private static @Nullable Verdict keepOldPrimary(Selection selection) {
        Phase.Sealing sealing = selection.sealing();
        boolean preferred = sealing.trigger() == Trigger.PRIMARY_RESTARTED || sealing.target() != null;
        ReceivedReport oldPrimary = preferred ? selection.oldPrimary() : null;
        return oldPrimary != null && CandidateFilter.isEligible(selection.snapshot(), oldPrimary, sealing)
                ? selection.selectApplicable(oldPrimary, ProofBuilder.ownHistory(selection.snapshot()))
                : null;
    }

    /** The member for which an operator has accepted data loss, once the old primary is fenced. */
    private static @Nullable Verdict followOperator(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        ReceivedReport requested = selection.sealing().acceptDataLoss()
                ? snapshot.sealedReport(selection.sealing().target())
                : null;
        String fenceProof = requested == null ? null : selection.fenceProof();
        return requested == null || fenceProof == null
                ? null
                : selection.selectApplicable(
                        requested,
                        ProofBuilder.lagging(
                                snapshot,
                                Proof.Basis.OPERATOR,
                                requested,
                                "data loss accepted by an operator; " + fenceProof));
    }

    /**
     * Keeps a failed candidate from being selected again before the last writer, which could replace it, is sealed. A
     * MariaDB server with waiting commits is sealed only after some time without a candidate, so the two would
     * otherwise wait for each other forever.
     */
    private static @Nullable Verdict awaitLastWriter(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        Group group = selection.group();
        String writer = group.history().writerHistory().lastWritable();
        ReceivedReport writerReport = snapshot.reportOf(writer);
        ReceivedReport candidate = snapshot.reportOf(group.primary());
        return group.protocol().positionHasWaitingCommits()
                        && !selection.sealing().acceptDataLoss()
                        && writerReport != null
                        && candidate != null
                        && writerReport.report().sealedEpoch() != group.epoch()
                        && writer.equals(CandidateFilter.readyAlternative(snapshot, candidate))
                        && mayAwaitLastWriter(snapshot)
                ? new Block("waiting for " + writer + " to be sealed")
                : null;
    }

    private static boolean mayAwaitLastWriter(GroupSnapshot snapshot) {
        RuleSettings settings = snapshot.settings();
        // The agent's wait begins and ends with a response, and the seal itself takes time.
        long waitMillis = Leases.selectionWaitMillis(settings.leaseMillis())
                + settings.leaseMillis()
                + settings.waits().drainTimeoutMillis();
        return snapshot.phaseNanos() < Nanos.ofMillis(waitMillis);
    }

    /**
     * Prefers the last writer to candidates that cannot write yet, with the proofs of the later steps. Sealed replicas
     * keep applying meanwhile, whereas selecting one costs that member an epoch and often a restart. An unreachable
     * member is awaited for only one lease: another failure could undo the lossless proof before it is logged, and only
     * a promotion disconnects the readers that block an applier.
     */
    private static @Nullable Verdict preferLastWriter(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        Group group = selection.group();
        Trigger trigger = selection.sealing().trigger();
        if (!(trigger.isSuspicion() || trigger == Trigger.CANDIDATE_LOST)
                || !SelectionByAcks.hasOnlySlowCandidates(selection)) {
            return null;
        }
        String writer = trigger.isSuspicion()
                ? group.primary()
                : group.history().writerHistory().lastWritable();
        ReceivedReport running = snapshot.runningReport(writer);
        boolean isPrimary = writer.equals(group.primary());
        boolean preferable = running == null
                ? snapshot.phaseNanos() < Nanos.ofMillis(snapshot.settings().leaseMillis())
                : running.report().checks().blockers().isEmpty();
        if (!preferable || (isPrimary && trigger == Trigger.CANDIDATE_LOST)) {
            return null;
        }
        Verdict verdict = isPrimary ? SelectionByAcks.oldPrimary(selection) : returnedMember(selection);
        if (verdict != null) {
            return verdict;
        }
        boolean mayQualify = isPrimary
                ? !snapshot.primaryExited() && (running == null || !running.isFenced(group.epoch()))
                : running != null && running.report().sealedEpoch() != group.epoch();
        return mayQualify && mayAwaitLastWriter(snapshot)
                ? new Block("waiting for a replica to apply its backlog, or for " + writer + " to be ready first")
                : null;
    }

    /** A member that was left behind for a candidate that has failed. */
    private static @Nullable Verdict returnedMember(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        ReceivedReport returned = selection.sealing().acceptDataLoss()
                ? null
                : LosslessProof.returnedMember(snapshot, selection.sealed(), selection.sealing());
        if (returned == null) {
            return null;
        }
        String explanation =
                "the previous candidate never became writable, and this member has every acknowledged write"
                        + (selection.isByAcks() ? "" : "; " + selection.fenceProof());
        return selection.select(returned, ProofBuilder.complete(snapshot, Proof.Basis.UNUSED_CANDIDATE, explanation));
    }
}
