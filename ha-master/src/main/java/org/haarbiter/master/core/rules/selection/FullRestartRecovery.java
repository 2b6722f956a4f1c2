package org.haarbiter.master.core.rules.selection;

import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.Proof;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.HighWaterMarks;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;

/**
 * Selects a primary when the old primary was restarted and no member that kept running can be promoted, as after a
 * power failure. Restarted servers cannot be compared by position, because Redis starts a new history on restart.
 * Instead, each agent reports an upper bound on its server's data loss.
 */
final class FullRestartRecovery {

    /** The verdict on a full restart; null if this is not one, or the available information does not decide it. */
    static @Nullable Verdict check(GroupSnapshot snapshot, Phase.Sealing sealing, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        ReceivedReport oldPrimary = snapshot.sealedReport(group.primary());
        if (!group.protocol().resyncsAutomatically()
                || sealing.acceptDataLoss()
                || oldPrimary == null
                || oldPrimary.data().isComplete()
                || (sealed.stream().anyMatch(replica -> supersedes(snapshot, replica, oldPrimary))
                        && !isOnlyCandidateWithNewestData(snapshot, oldPrimary, sealed))) {
            return null;
        }
        boolean allSealed = sealed.size() == group.replicas().size();
        long lostMillis = oldPrimary.report().data().lostMillis();
        if (PositionComparison.wasRolledBack(snapshot, oldPrimary, sealed)) {
            return afterRollback(snapshot, sealing, oldPrimary, sealed);
        }
        if (lostMillis >= 0
                && isWithinLimit(group.policy(), lostMillis)
                && CandidateFilter.isEligibleAgain(snapshot, oldPrimary, sealing)) {
            if (RestoreCheck.awaitsComparison(snapshot, oldPrimary)) {
                return new Block(
                        "replicas would be overwritten with the data of " + group.primary()
                                + LosslessProof.describeRestores(snapshot, sealed),
                        RecoveryAdvice.manualRecovery(snapshot));
            }
            return lostMillis == 0 || allSealed || snapshot.phaseNanos() >= RestoreCheck.RESTART_WINDOW_NANOS
                    ? SelectionEntry.select(
                            snapshot,
                            oldPrimary,
                            oldPrimary.received(),
                            sealed,
                            ProofBuilder.restarted(
                                    snapshot, lostMillis, "it was restarted and " + describeLoss(lostMillis)))
                    : new Block(group.primary() + " was restarted and " + describeLoss(lostMillis)
                            + ": waiting another "
                            + (RestoreCheck.RESTART_WINDOW_NANOS - snapshot.phaseNanos()) / 1_000_000
                            + " ms for its replicas to return with newer data");
        }
        if (!allSealed) {
            return null;
        }
        List<ReceivedReport> nonEmpty = sealed.stream()
                .filter(lastReport -> !lastReport.report().data().empty())
                .toList();
        if (oldPrimary.report().data().empty()) {
            List<ReceivedReport> eligible = nonEmpty.stream()
                    .filter(lastReport -> isElectable(snapshot, lastReport))
                    .toList();
            String memberWithData = nonEmpty.isEmpty() ? memberThatMayHaveData(snapshot) : null;
            if (memberWithData != null) {
                return new Block(
                        group.primary() + " and all its replicas are empty, but " + memberWithData + " may have data",
                        RecoveryAdvice.manualRecovery(snapshot));
            }
            if (nonEmpty.isEmpty() && CandidateFilter.isEligibleAgain(snapshot, oldPrimary, sealing)) {
                return SelectionEntry.select(
                        snapshot,
                        oldPrimary,
                        oldPrimary.received(),
                        sealed,
                        ProofBuilder.unbounded(
                                snapshot,
                                Proof.Basis.LEAST_LOSS,
                                "all servers of the group were restarted and are empty, so nothing is left to lose"));
            }
            if (!eligible.isEmpty()) {
                ReceivedReport best =
                        CandidateRanking.best(snapshot, PositionComparison.withLeastLoss(snapshot, eligible));
                if (!CandidateFilter.isEligible(snapshot, best, sealing)) {
                    return RecoveryAdvice.blockedByPolicy(snapshot, sealing, List.of(best));
                }
                List<ReceivedReport> newest = PositionComparison.withLeastLoss(snapshot, nonEmpty);
                if (newest.stream().noneMatch(eligible::contains)) {
                    String name = newest.get(0).report().member();
                    return new Block(
                            name + " has newer data than " + best.report().member()
                                    + ", but cannot be promoted automatically: "
                                    + EligibilityCheck.ineligibleReason(snapshot, group.member(name)),
                            RecoveryAdvice.manualRecovery(snapshot));
                }
                ReceivedReport survivor = survivorPossiblyAhead(snapshot, best, eligible);
                if (survivor != null) {
                    return new Block(
                            group.primary() + " restarted with no data, and it is unknown whether "
                                    + best.report().member() + ", which was restarted, has all data of "
                                    + survivor.report().member(),
                            RecoveryAdvice.manualRecovery(snapshot));
                }
                String higher = aheadOfRestartedCandidate(snapshot, best, nonEmpty);
                if (higher != null) {
                    return new Block(
                            group.primary() + " restarted with no data, "
                                    + best.report().member()
                                    + " was restarted too, and " + higher
                                    + " has a higher replication offset",
                            snapshot.isInState(ServerState.RUNNING, higher)
                                    ? RecoveryAdvice.acceptDataLoss(snapshot, higher)
                                    : new Remedy("Bring " + higher + " back, or remove it.", ""));
                }
                ReceivedReport ahead = aheadOfLaggingCandidate(snapshot, best, nonEmpty);
                if (ahead != null) {
                    return new Block(
                            group.primary() + " restarted with no data, "
                                    + best.report().member()
                                    + " is beyond the lag limit, and "
                                    + ahead.report().member()
                                    + " has a higher replication offset",
                            RecoveryAdvice.acceptDataLoss(
                                    snapshot, ahead.report().member()));
                }
                return SelectionEntry.select(
                        snapshot,
                        best,
                        best.received(),
                        sealed,
                        ProofBuilder.unbounded(
                                snapshot,
                                Proof.Basis.LEAST_LOSS,
                                group.primary() + " restarted with no data, and "
                                        + best.report().member()
                                        + " has the newest data that survived the restarts; it "
                                        + describeLoss(best.report().data().lostMillis())));
            }
        }
        return lostMillis > 0
                ? new Block(
                        group.primary() + " was restarted and " + describeLoss(lostMillis) + " (the limit is "
                                + group.policy().maxLagMillis() + " ms)",
                        RecoveryAdvice.acceptDataLoss(snapshot, group.primary()))
                : null;
    }

    /** Selects a replica that has the data that a restored primary had before, once all replicas can be compared. */
    private static Verdict afterRollback(
            GroupSnapshot snapshot, Phase.Sealing sealing, ReceivedReport oldPrimary, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        String message = group.primary() + " restarted with older data, as after a restore from a snapshot";
        if (sealed.size() < group.replicas().size()) {
            return new Block(
                    message + ": waiting until all its replicas are sealed", RecoveryAdvice.manualRecovery(snapshot));
        }
        HighWaterMarks.Mark mark = oldPrimary.data().missedMark();
        boolean bounded = group.durability() == Durability.BOUNDED;
        Position needed = mark != null && bounded ? mark.received() : oldPrimary.comparablePosition();
        List<ReceivedReport> upToDate = sealed.stream()
                .filter(lastReport -> CandidateFilter.isEligible(snapshot, lastReport, sealing)
                        && !lastReport.report().data().empty()
                        && !lastReport.data().lostAppliedTransactions()
                        && !lastReport.isBehind(needed)
                        && (oldPrimary.report().data().prior().rolledBack()
                                || lastReport.comparablePosition().covers(oldPrimary.comparablePosition()))
                        && (!bounded || isWithinLimit(group.policy(), PositionComparison.lostMillis(lastReport)))
                        && sealed.stream()
                                .allMatch(other -> other.comparablePosition().transactions() <= 1
                                        || !lastReport.isBehind(other.comparablePosition())))
                .toList();
        if (upToDate.isEmpty()) {
            return new Block(
                    message + ", and no eligible replica is known to have the newest data",
                    RecoveryAdvice.manualRecovery(snapshot));
        }
        ReceivedReport best = CandidateRanking.best(snapshot, PositionComparison.withLeastLoss(snapshot, upToDate));
        return SelectionEntry.select(
                snapshot,
                best,
                best.received(),
                sealed,
                ProofBuilder.unbounded(
                        snapshot,
                        Proof.Basis.LEAST_LOSS,
                        message + ", and " + best.report().member() + " has the newest data"));
    }

    /** A member, in sync or not, that may have data, or a removed member that may; null if there is none. */
    private static @Nullable String memberThatMayHaveData(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.sealedReport(member.name());
            boolean awaitsCopy = member.addition() != null && member.donor() == null;
            if (!awaitsCopy
                    && (lastReport == null || !lastReport.report().data().empty())) {
                return member.name();
            }
        }
        for (String removed : group.history().membership().removed()) {
            ReceivedReport lastReport = snapshot.reportOf(removed);
            boolean mayReturn = lastReport == null && snapshot.phaseNanos() < RestoreCheck.RESTART_WINDOW_NANOS;
            if (mayReturn || (lastReport != null && !lastReport.report().data().empty())) {
                return removed + ", which was removed,";
            }
        }
        return null;
    }

    /**
     * With bounded durability, a replica that kept running and may be ahead of the restarted one; otherwise null. A
     * restart without loss does not show how far behind the server was.
     */
    private static @Nullable ReceivedReport survivorPossiblyAhead(
            GroupSnapshot snapshot, ReceivedReport restarted, List<ReceivedReport> eligible) {
        if (snapshot.adopted().durability() != Durability.BOUNDED
                || restarted.report().data().lostMillis() < 0) {
            return null;
        }
        return eligible.stream()
                .filter(other ->
                        other.data().isComplete() && other.report().data().lostMillis() < 0)
                .filter(other -> !restarted.received().covers(other.received()))
                .findFirst()
                .orElse(null);
    }

    /**
     * With bounded durability, a member that was passed over although it has a higher offset than a restarted candidate
     * whose loss may exceed the limit; otherwise null. A former primary may have the only copy of the later writes, and
     * so may a replica that is only suspected of a restore.
     */
    private static @Nullable String aheadOfRestartedCandidate(
            GroupSnapshot snapshot, ReceivedReport candidate, List<ReceivedReport> replicas) {
        Group group = snapshot.adopted();
        long lostMillis = candidate.report().data().lostMillis();
        if (group.durability() != Durability.BOUNDED
                || candidate.data().isComplete()
                || (lostMillis >= 0 && isWithinLimit(group.policy(), lostMillis))) {
            return null;
        }
        return group.members().values().stream()
                .filter(member -> member.addition() == null)
                .map(member -> snapshot.reportOf(member.name()))
                .filter(Objects::nonNull)
                .filter(other -> !other.report().data().empty() && offset(other) > offset(candidate))
                .filter(other -> group.member(other.report().member()).status() == MembershipStatus.OUT_OF_SYNC
                        || (!other.data().lostAppliedTransactions()
                                && PositionComparison.wasRolledBack(snapshot, other, replicas)))
                .max(Comparator.comparingLong(FullRestartRecovery::offset))
                .map(other -> other.report().member())
                .orElse(null);
    }

    /**
     * The replication offset of a member's data. A restart may reset the one that the server shows, and a server that
     * is still starting shows none, or 1 once it has loaded a key.
     */
    private static long offset(ReceivedReport member) {
        HighWaterMarks.Mark mark = member.data().unreachedMark();
        long shown = member.received().transactions();
        if (mark != null
                && shown <= 1
                && !member.hasPriorPosition()
                && member.report().state() != ServerState.RUNNING) {
            return mark.received().transactions();
        }
        return member.report().data().prior().rolledBack()
                ? shown
                : Math.max(shown, member.comparablePosition().transactions());
    }

    /**
     * A replica with a higher offset than a candidate that kept running beyond the lag limit; otherwise null. Such a
     * candidate lost nothing in a restart, but may have been disconnected for any length of time. Offsets are compared
     * as numbers, because a full resync hides which earlier replication IDs a history continues.
     */
    private static @Nullable ReceivedReport aheadOfLaggingCandidate(
            GroupSnapshot snapshot, ReceivedReport candidate, List<ReceivedReport> replicas) {
        if (!candidate.data().isComplete() || keptRunning(snapshot, candidate)) {
            return null;
        }
        return replicas.stream()
                .filter(other -> offset(other) > candidate.received().transactions())
                .findFirst()
                .orElse(null);
    }

    /** True if the replica's data must be used instead of the restarted primary's. */
    private static boolean supersedes(GroupSnapshot snapshot, ReceivedReport replica, ReceivedReport oldPrimary) {
        return isElectable(snapshot, replica)
                && keptRunning(snapshot, replica)
                && (oldPrimary.report().data().lostMillis() != 0
                        || CandidateFilter.excludedOnlyByPolicy(snapshot, List.of(replica))
                                .isEmpty());
    }

    /** True if the primary has lost nothing, and none of the most advanced replicas could be promoted instead. */
    private static boolean isOnlyCandidateWithNewestData(
            GroupSnapshot snapshot, ReceivedReport oldPrimary, List<ReceivedReport> sealed) {
        return oldPrimary.report().data().lostMillis() == 0
                && !PositionComparison.wasRolledBack(snapshot, oldPrimary, sealed)
                && !RestoreCheck.awaitsComparison(snapshot, oldPrimary)
                && PositionComparison.mostAdvanced(snapshot, sealed).stream()
                        .noneMatch(replica -> isElectable(snapshot, replica));
    }

    /** Ignores the promotion policy, which must not cause newer data to be overwritten. */
    private static boolean isElectable(GroupSnapshot snapshot, ReceivedReport replica) {
        Member member = snapshot.adopted().member(replica.report().member());
        return EligibilityCheck.ineligibleReasonIgnoringPolicy(snapshot, member) == null;
    }

    /** True if the candidate has everything that it ever acknowledged, and is within the policy's lag limits. */
    private static boolean keptRunning(GroupSnapshot snapshot, ReceivedReport candidate) {
        return candidate.data().isComplete()
                && (snapshot.adopted().durability() != Durability.BOUNDED
                        || snapshot.lossBound().lagLimitViolation(candidate) == null);
    }

    private static boolean isWithinLimit(Policy policy, long lostMillis) {
        return lostMillis == 0
                || policy.durability() == Durability.AVAILABLE
                || (policy.maxLagTransactions() == 0 && lostMillis <= policy.maxLagMillis());
    }

    private static String describeLoss(long lostMillis) {
        return lostMillis == 0
                ? "has lost no data"
                : lostMillis < 0
                        ? "may be missing the latest writes"
                        : "may be missing the last " + lostMillis + " ms of writes";
    }
}
