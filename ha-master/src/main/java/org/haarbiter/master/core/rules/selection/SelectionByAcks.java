package org.haarbiter.master.core.rules.selection;

import java.util.List;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.state.Group;
import org.jspecify.annotations.Nullable;

/** The steps of {@link CandidateSelector} for a lossless MySQL or MariaDB group. Stateless. */
final class SelectionByAcks {
    private SelectionByAcks() {}

    /** The most advanced replica, or a catch-up from it, once the lossless proof holds. */
    static @Nullable Verdict sealedQuorum(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        Group group = selection.group();
        List<ReceivedReport> proved = proved(selection);
        if (proved.isEmpty()) {
            return null;
        }
        String fenceProof = selection.fenceProof();
        String evidence = LosslessProof.countComplete(snapshot, selection.sealed()) + " of "
                + group.syncSet().size() + " replicas are sealed, commits required " + group.requiredAcks()
                + " ack(s), and it is the most advanced" + (fenceProof == null ? "" : "; " + fenceProof);
        Proof proof = ProofBuilder.lossless(snapshot, Proof.Basis.SEALED_QUORUM, evidence);
        List<ReceivedReport> candidates = selection.eligible(proved);
        boolean mayCatchUp = true;
        if (candidates.isEmpty()) {
            // What only an asynchronous replica has was never acknowledged. It is left behind, unless it can pass that
            // on at once.
            List<ReceivedReport> others =
                    selection.eligible(covering(selection, snapshot.inSyncSet(selection.sealed())));
            candidates = PositionComparison.covering(snapshot, others, others);
            mayCatchUp = candidates.isEmpty() || proved.stream().allMatch(donor -> isReadyDonor(snapshot, donor));
        }
        Fire catchUp = mayCatchUp
                ? FailoverCatchUp.start(snapshot, selection.sealing(), selection.sealed(), proved, proof)
                : null;
        return catchUp != null || candidates.isEmpty()
                ? catchUp
                : selection.select(CandidateRanking.best(snapshot, candidates), proof);
    }

    /** True if the lossless proof holds, but each of its candidates is still working on a long backlog. */
    static boolean hasOnlySlowCandidates(Selection selection) {
        if (selection.sealed().stream().noneMatch(replica -> replica.backlog().isSlow())) {
            return false;
        }
        List<ReceivedReport> candidates = selection.eligible(proved(selection));
        return !candidates.isEmpty()
                && candidates.stream()
                        .allMatch(replica -> replica.report().applying()
                                // Only its promotion ends a replication delay.
                                && !replica.report().checks().delayed()
                                && replica.backlog().isSlow());
    }

    private static boolean isReadyDonor(GroupSnapshot snapshot, ReceivedReport donor) {
        ReceivedReport primary = snapshot.reportOf(snapshot.adopted().primary());
        Position newest = snapshot.positions().newest();
        return primary != null
                && newest != null
                && donor.report().applying()
                && (donor.applied().covers(newest)
                        || snapshot.positions().isRecent(donor.applied(), primary, snapshot.settings()));
    }

    /**
     * The replicas that have every acknowledged write, whether eligible or not. Model rules: {@code MOST_ADVANCED},
     * {@code MIN_POSITION}.
     */
    private static List<ReceivedReport> proved(Selection selection) {
        if (LosslessProof.proofGap(selection.snapshot(), selection.sealed()) != null) {
            return List.of();
        }
        return covering(selection, selection.sealed());
    }

    private static List<ReceivedReport> covering(Selection selection, List<ReceivedReport> others) {
        Position minPosition = requiredPosition(selection);
        return PositionComparison.covering(selection.snapshot(), selection.sealed(), others).stream()
                .filter(replica -> replica.received().covers(minPosition))
                .toList();
    }

    /**
     * The minimum position and the {@linkplain Group#waitingPosition waiting position}, unless the primary is back
     * without the latter.
     */
    private static Position requiredPosition(Selection selection) {
        Group group = selection.group();
        Position waiting = group.protocol().parse(group.waitingPosition());
        ReceivedReport primary = selection.snapshot().reportOf(group.primary());
        boolean removed = primary != null
                && primary.isFenced(group.epoch())
                && !primary.received().covers(waiting);
        return removed ? group.parsedMinPosition() : group.parsedMinPosition().union(waiting);
    }

    /** The old primary, if it is back with every acknowledged write. */
    static @Nullable Verdict oldPrimary(Selection selection) {
        ReceivedReport oldPrimary = selection.oldPrimary();
        return oldPrimary != null
                        && CandidateFilter.isEligibleAgain(selection.snapshot(), oldPrimary, selection.sealing())
                ? selection.select(oldPrimary, ProofBuilder.ownHistory(selection.snapshot()))
                : null;
    }

    /** The most advanced member, once all are back, or the old primary and enough replicas. */
    static @Nullable Verdict mostAdvancedOfAll(Selection selection) {
        List<ReceivedReport> newest = selection.eligible(LosslessProof.mostAdvancedOfAll(selection.snapshot()));
        if (newest.isEmpty()) {
            return null;
        }
        String outside = selection.group().primaryTerm().unmanagedAcks();
        boolean all = LosslessProof.allAreBack(selection.snapshot());
        String explanation = (all ? "all servers of the group" : "the old primary and enough replicas")
                + " are back, and it has every write that survived on any of them"
                + (outside.isEmpty() ? "" : "; other writes can exist only on " + outside);
        return selection.select(
                CandidateRanking.best(selection.snapshot(), newest),
                ProofBuilder.unbounded(
                        selection.snapshot(), all ? Proof.Basis.ALL_MEMBERS : Proof.Basis.LEAST_LOSS, explanation));
    }

    /** Why no step has selected a candidate. */
    static Block explainFailure(Selection selection) {
        GroupSnapshot snapshot = selection.snapshot();
        List<ReceivedReport> proved = proved(selection);
        Block excluded = RecoveryAdvice.blockedByPolicy(
                snapshot, selection.sealing(), proved.isEmpty() ? promotableOfAll(snapshot) : proved);
        if (excluded != null) {
            return excluded;
        }
        String proofGap = LosslessProof.proofGap(snapshot, selection.sealed());
        return new Block(
                "cannot prove that no write is lost: "
                        + (proofGap != null ? proofGap : noProvedCandidateReason(selection))
                        + LosslessProof.describeRestores(snapshot, selection.sealed()),
                RecoveryAdvice.manualRecovery(snapshot));
    }

    /** Those of the most advanced members that {@code hactl promote} accepts without {@code --accept-data-loss}. */
    private static List<ReceivedReport> promotableOfAll(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        return LosslessProof.mostAdvancedOfAll(snapshot).stream()
                .filter(member -> group.isInSyncOrLastWriter(member.report().member()))
                .toList();
    }

    private static String noProvedCandidateReason(Selection selection) {
        Position minPosition = requiredPosition(selection);
        return !selection.sealed().isEmpty()
                        && selection.sealed().stream()
                                .noneMatch(replica -> replica.received().covers(minPosition))
                ? "no sealed replica has " + minPosition.abbreviated() + ", which may contain acknowledged writes"
                : selection.noCandidateReason();
    }
}
