package org.haarbiter.master.core.rules;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.HighWaterMarks;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/** Finds the members that have every acknowledged write, and explains when that cannot be proved. */
final class LosslessProof {
    private LosslessProof() {}

    /** The reason why it cannot be proved that every acknowledged write is accounted for; null if it is proved. */
    static @Nullable String proofGap(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        if (group.requiredAcks() < 1) {
            return "commits are not known to have waited for acknowledgements";
        }
        long complete = countComplete(snapshot, sealed);
        if (complete < group.requiredSeals()) {
            return complete + " of the " + group.requiredSeals()
                    + " required replicas are sealed with a complete history";
        }
        String ahead = outOfSyncAndAhead(snapshot, sealed);
        return ahead != null
                ? ahead + " is out of sync, but may have acknowledged writes that no sealed replica has"
                : UnmanagedAcksRule.proofGap(snapshot);
    }

    /**
     * A member that does not count as a replica, yet has more of the primary's own writes than every sealed replica; null if there is
     * none. It may have replicated under an outdated goal, for too short a time to be noticed by {@link UnmanagedAcksRule}.
     */
    private static @Nullable String outOfSyncAndAhead(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        if (!group.history().writerHistory().isKnown()) {
            return null;
        }
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport == null || member.status() != MembershipStatus.OUT_OF_SYNC || member.donor() != null) {
                continue;
            }
            Position writes = group.acknowledgedPart(lastReport.received());
            if (!group.parsedMinPosition().covers(writes)
                    && sealed.stream().noneMatch(replica -> replica.received().covers(writes))) {
                return member.name();
            }
        }
        return null;
    }

    static long countComplete(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        return sealed.stream()
                .filter(r ->
                        r.report().historyComplete() && !mayBeRestored(snapshot, r, sealed) && !mayBeClone(snapshot, r))
                .count();
    }

    /**
     * True if only the member's own report shows that its restart was not a restore. That is harmless if it, or a
     * sealed replica, has everything that the primary was last known to have.
     */
    static boolean mayBeRestored(GroupSnapshot snapshot, ReceivedReport lastReport, List<ReceivedReport> sealed) {
        if (!lastReport.unverified()) {
            return false;
        }
        Position lastPosition = lastPrimaryPosition(snapshot);
        return lastPosition == null
                || (lastReport.isBehind(lastPosition)
                        && sealed.stream().noneMatch(other -> other.received().covers(lastPosition)));
    }

    /**
     * True if a newly started server reports from another address than the member's. The original may still be running out of the masters'
     * reach, so sealing or fencing this server proves nothing.
     */
    static boolean mayBeClone(GroupSnapshot snapshot, ReceivedReport lastReport) {
        Member member = snapshot.adopted().members().get(lastReport.report().member());
        return member != null
                && lastReport.report().data().unconfirmedStart()
                && !lastReport.report().address().equals(member.address());
    }

    private static @Nullable Position lastPrimaryPosition(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        Position lastPosition = primary == null
                        || wasRestarted(group, primary)
                        || primary.received().isEmpty()
                        || primary.missedMark() != null
                ? snapshot.positions().newest()
                : primary.received();
        return lastPosition == null ? null : group.committedPart(lastPosition);
    }

    /**
     * True if a member that may have been restored must wait until it can be compared with the other replicas. After
     * {@link FullRestartRecovery#RESTART_WINDOW_NANOS} one other member is enough. Applies to groups whose commits do
     * not wait for replicas.
     */
    static boolean awaitsComparison(GroupSnapshot snapshot, ReceivedReport lastReport) {
        if (!mayBeRestored(snapshot, lastReport, List.of())) {
            return false;
        }
        Group group = snapshot.adopted();
        List<String> returned = group.members().keySet().stream()
                .filter(member -> !member.equals(lastReport.report().member())
                        && OldPrimaryFenceCheck.sealedReport(snapshot, member) != null)
                .toList();
        boolean allReplicas = group.replicas().stream()
                .map(Member::name)
                .allMatch(name -> name.equals(lastReport.report().member()) || returned.contains(name));
        return !allReplicas && (returned.isEmpty() || snapshot.phaseNanos() < FullRestartRecovery.RESTART_WINDOW_NANOS);
    }

    /**
     * True if the primary's own report proves that it has every write that it acknowledged. A restarted server may have been restored from
     * a snapshot, which neither its agent nor a restarted master can detect. So if commits waited for replicas, these must prove it.
     */
    private static boolean trustsOwnHistory(GroupSnapshot snapshot, ReceivedReport primary) {
        boolean needsOthers = needsReplicasProof(snapshot.adopted(), primary) || awaitsComparison(snapshot, primary);
        return primary.report().historyComplete() && !needsOthers && !mayBeClone(snapshot, primary);
    }

    static boolean needsReplicasProof(Group group, ReceivedReport primary) {
        return group.isLosslessByAcks() && group.commitsWait() && wasRestarted(group, primary);
    }

    static boolean wasRestarted(Group group, ReceivedReport primary) {
        return !primary.report().instance().equals(group.primaryInstance());
    }

    /** True if the member has or may have lost transactions that it had applied, and a member that may still have them has not reported. */
    static boolean isUnconfirmedAfterLoss(GroupSnapshot snapshot, ReceivedReport lastReport) {
        if (awaitsComparison(snapshot, lastReport)) {
            return true;
        }
        return lastReport.lostAppliedTransactions()
                && !snapshot.adopted().members().keySet().stream().allMatch(member -> {
                    ReceivedReport other = OldPrimaryFenceCheck.sealedReport(snapshot, member);
                    return other != null && coversAll(snapshot, lastReport.received(), List.of(other));
                });
    }

    /** True if the position has the acknowledged writes that members were seen to apply and have lost since. */
    private static boolean coversLostWrites(Group group, Position position, List<ReceivedReport> all) {
        for (ReceivedReport lastReport : all) {
            String name = lastReport.report().member();
            HighWaterMarks.Mark mark = lastReport.missedMark();
            // Crash recovery may remove a primary's unacknowledged commits. The replicas' marks cover the acknowledged
            // ones.
            boolean relevant = name.equals(group.primary())
                    ? !group.commitsWait()
                    : group.member(name).status() == MembershipStatus.IN_SYNC;
            if (mark != null && relevant && !position.covers(group.acknowledgedPart(mark.applied()))) {
                return false;
            }
        }
        return true;
    }

    /**
     * The old primary, if it is back, fenced, and has all transactions of the sealed replicas. A restart may have lost
     * acknowledged writes. In that case enough replicas must be sealed, because one of them acknowledged each write
     * too.
     */
    static @Nullable ReceivedReport eligibleOldPrimary(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return primary != null
                        && primary.isFenced(group.epoch())
                        && (trustsOwnHistory(snapshot, primary)
                                || (group.isLosslessByAcks() && proofGap(snapshot, sealed) == null))
                        && coversAll(snapshot, primary.received(), sealed)
                        && primary.received().covers(group.parsedMinPosition())
                ? primary
                : null;
    }

    /**
     * An out-of-sync member that may be promoted because the abandoned candidate wrote nothing that it is missing. The
     * last writable member is preferred. Null if there is none. For the primary itself see {@link #eligibleOldPrimary}.
     */
    static @Nullable ReceivedReport returnedMember(
            GroupSnapshot snapshot, List<ReceivedReport> sealed, Phase.Sealing sealing) {
        Group group = snapshot.adopted();
        ReceivedReport lastCandidate = snapshot.reportOf(group.primary());
        // Even after a restart, the position of a MySQL or MariaDB server shows whether it has all required
        // transactions.
        boolean positionsConclusive = group.positionKind().gtidBased();
        List<ReceivedReport> complete = new ArrayList<>();
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport == null
                    || member.name().equals(group.primary())
                    || member.status() == MembershipStatus.IN_SYNC
                    || lastReport.report().rebuilding()
                    || lastReport.hasReusedGtids(group)
                    || !lastReport.isFenced(group.epoch())
                    || lastReport.report().sealedEpoch() != group.epoch()
                    || !(lastReport.report().historyComplete() || positionsConclusive)
                    || !CandidateFilter.isEligibleAgain(snapshot, lastReport, sealing)
                    || !coversAll(snapshot, lastReport.received(), sealed)
                    || !lastReport.received().covers(group.parsedMinPosition())) {
                continue;
            }
            boolean lastWriter =
                    member.name().equals(group.history().writerHistory().lastWritable());
            // The candidate may have become writable without reporting it. Any such writes are in its own history or on
            // a replica.
            boolean coversCandidate = lastCandidate != null
                    && lastCandidate.isFenced(group.epoch())
                    && trustsOwnHistory(snapshot, lastCandidate)
                    && lastReport.received().covers(group.committedPart(lastCandidate.received()));
            if (coversCandidate || (lastWriter && group.isLosslessByAcks() && proofGap(snapshot, sealed) == null)) {
                if (lastWriter) {
                    return lastReport;
                }
                complete.add(lastReport);
            }
        }
        return complete.isEmpty() ? null : CandidateRanking.best(snapshot, complete);
    }

    /**
     * Once every member is back and sealed, the member that has all their transactions and all known acknowledged
     * writes; null if there is none. Without a lossless proof, an operator could not choose better. A member with a
     * pending rebuild is ignored, because ordering the rebuild discarded its data.
     */
    static @Nullable ReceivedReport mostAdvancedOfAll(GroupSnapshot snapshot, Phase.Sealing sealing) {
        Group group = snapshot.adopted();
        if (group.positionKind().resyncsAutomatically()) {
            return null;
        }
        List<ReceivedReport> all = new ArrayList<>();
        for (Member member : group.members().values()) {
            if (isDiscarded(snapshot, member)) {
                continue;
            }
            ReceivedReport lastReport = OldPrimaryFenceCheck.sealedReport(snapshot, member.name());
            if (lastReport == null || lastReport.report().eligibility().empty()) {
                return null;
            }
            if (mayBeClone(snapshot, lastReport)) {
                return null;
            }
            // Up to its fork, it has nothing beyond the minimum position. The group has already continued without the
            // rest.
            if (!lastReport.hasReusedGtids(group)) {
                all.add(lastReport);
            }
        }
        List<ReceivedReport> covering = covering(snapshot, all, all);
        List<ReceivedReport> newest = (covering.isEmpty() ? withAllAcknowledgedWrites(snapshot, all) : covering)
                .stream()
                        .filter(lastReport -> CandidateFilter.isEligible(snapshot, lastReport, sealing)
                                && coversLostWrites(group, lastReport.received(), all)
                                && lastReport.received().covers(group.parsedMinPosition()))
                        .toList();
        return newest.isEmpty() ? null : CandidateRanking.best(snapshot, newest);
    }

    /** An automatic rebuild is not an operator's decision to give the data up, so it counts only once the data is incomplete. */
    private static boolean isDiscarded(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reportOf(member.name());
        return member.autoRebuild() == null
                ? member.donor() != null
                : lastReport != null && lastReport.report().rebuilding();
    }

    /**
     * For diverged histories: the replicas, and other members without errant transactions, that have every write that
     * may have been acknowledged. An old primary may have unacknowledged commits in addition to its successor's writes.
     */
    private static List<ReceivedReport> withAllAcknowledgedWrites(GroupSnapshot snapshot, List<ReceivedReport> all) {
        Group group = snapshot.adopted();
        return all.stream()
                .filter(lastReport -> group.member(lastReport.report().member()).status() == MembershipStatus.IN_SYNC
                        || group.acknowledgedPart(lastReport.received()).covers(lastReport.received()))
                .filter(lastReport -> all.stream()
                        .allMatch(other -> lastReport.received().covers(group.acknowledgedPart(other.received()))))
                .toList();
    }

    /**
     * True if unreachable replicas may have data that a reachable one lost in a restart. Promoting that one would
     * overwrite them.
     */
    static boolean unsealedMayBeAhead(Group group, List<ReceivedReport> sealed) {
        return group.positionKind().resyncsAutomatically()
                && sealed.size() < group.replicas().size();
    }

    /** The sealed members that have all transactions of the others. */
    static List<ReceivedReport> mostAdvanced(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        if (!snapshot.adopted().positionKind().resyncsAutomatically()) {
            return covering(snapshot, sealed, sealed);
        }
        List<ReceivedReport> complete = sealed.stream()
                .filter(lastReport -> lastReport.report().historyComplete())
                .toList();
        List<ReceivedReport> onCurrentHistory = onCurrentHistory(snapshot, sealed);
        List<ReceivedReport> newest = covering(snapshot, onCurrentHistory, onCurrentHistory).stream()
                .filter(lastReport ->
                        lastReport.report().historyComplete() || coversAll(snapshot, lastReport.received(), sealed))
                .toList();
        return newest.isEmpty() ? covering(snapshot, complete, complete) : newest;
    }

    private static List<ReceivedReport> covering(
            GroupSnapshot snapshot, List<ReceivedReport> candidates, List<ReceivedReport> others) {
        return candidates.stream()
                .filter(lastReport -> coversAll(snapshot, lastReport.received(), others))
                .toList();
    }

    /**
     * The sealed members that share the current history. A Redis server that was restarted, or missed two history
     * changes, does not know that it belongs to the current history, and cannot be compared with the servers that do.
     */
    static List<ReceivedReport> onCurrentHistory(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        Position minPosition = group.parsedMinPosition();
        Position newest = snapshot.positions().newest();
        List<ReceivedReport> onCurrentHistory = sealed.stream()
                .filter(r -> shareHistory(minPosition, r.received())
                        || (newest != null && shareHistory(newest, r.received())))
                .toList();
        return onCurrentHistory.isEmpty() ? sealed : onCurrentHistory;
    }

    static boolean shareHistory(Position position, Position other) {
        return position.minus(other).transactions() < position.transactions();
    }

    /** True if the position covers every write of the other members that may have been acknowledged to clients. */
    static boolean coversAll(GroupSnapshot snapshot, Position position, List<ReceivedReport> others) {
        return others.stream()
                .allMatch(other -> position.covers(snapshot.adopted().committedPart(other.received())));
    }
}
