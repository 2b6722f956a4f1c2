package org.haarbiter.master.core.rules.selection;

import java.util.ArrayList;
import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.HighWaterMarks;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.acks.UnmanagedAcksRule;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Finds the members that have every acknowledged write, and explains when that cannot be proved.
 *
 * <p><b>The invariant:</b> every acknowledged write is on W of the R replicas of the sync set, or within the logged
 * minimum position, where W is the logged number of required acks. So among any R - W + 1 of them that are sealed, the
 * most advanced one has every acknowledged write if it has the minimum position, and the old primary can no longer
 * collect its acks. Every entry that changes R, W or the primary must keep it. A replica holds the write in its page
 * cache, so it counts only while its agent reports that its data is complete.
 * {@code integration-tests/models/lossless.m} is a model of that.
 */
public final class LosslessProof {
    private LosslessProof() {}

    /**
     * The reason why it cannot be proved that every acknowledged write is accounted for; null if it is proved.
     * Model rules: {@code SEAL_QUORUM}, {@code PROOF_NEEDS_ACKS}.
     */
    public static @Nullable String proofGap(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        if (group.requiredAcks() < 1) {
            return "commits are not known to have waited for acknowledgements";
        }
        long complete = countComplete(snapshot, sealed);
        if (complete < group.requiredSeals()) {
            return complete + " of the " + group.requiredSeals()
                    + " required replicas have reported all writes that they acknowledged"
                    + describeUncounted(snapshot, sealed);
        }
        String ahead = outOfSyncAndAhead(
                snapshot, sealed.stream().map(ReceivedReport::received).toList());
        return ahead != null
                ? ahead + " is out of sync, but may have acknowledged writes that no sealed replica has"
                : UnmanagedAcksRule.proofGap(snapshot);
    }

    private static String describeUncounted(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        List<String> causes = new ArrayList<>();
        for (Member replica : snapshot.adopted().syncSet()) {
            ReceivedReport last = snapshot.reportOf(replica.name());
            if (last == null || !sealed.contains(last)) {
                causes.add(replica.name()
                        + (snapshot.isInState(ServerState.RUNNING, replica.name())
                                ? " has not stopped replicating yet"
                                : " is unavailable"));
            } else if (!last.data().isComplete()) {
                causes.add(replica.name() + " may have lost some");
            }
        }
        return causes.isEmpty() ? "" : " (" + String.join(", ", causes) + ")";
    }

    /**
     * A member that does not count as a replica, yet has or had more of the primary's own writes than each of these
     * positions; null if there is none. It may have replicated under an outdated goal, for too short a time to be
     * noticed by {@link UnmanagedAcksRule}.
     */
    static @Nullable String outOfSyncAndAhead(GroupSnapshot snapshot, List<Position> sealed) {
        Group group = snapshot.adopted();
        if (!group.history().writerHistory().isKnown()) {
            return null;
        }
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport == null
                    || member.status() != MembershipStatus.OUT_OF_SYNC
                    || member.donor() != null
                    || member.addition() != null) {
                continue;
            }
            // A restart does not revoke a replica's acks.
            HighWaterMarks.Mark mark = lastReport.data().unreachedMark();
            Position earlier = snapshot.observations().switchProgress().beforeSelection(member.name());
            if (isAhead(group, lastReport.received(), earlier, sealed)
                    || (mark != null && isAhead(group, mark.received(), earlier, sealed))) {
                return member.name();
            }
        }
        return null;
    }

    private static boolean isAhead(Group group, Position position, @Nullable Position earlier, List<Position> sealed) {
        Position writes = group.acknowledgedPart(position);
        return (earlier == null || !earlier.covers(position))
                && !group.parsedMinPosition().covers(writes)
                && sealed.stream().noneMatch(other -> other.covers(writes));
    }

    /** Model rules: {@code COUNT_ONLY_COMPLETE}, {@code COUNT_ONLY_SYNC}. */
    static long countComplete(GroupSnapshot snapshot, List<ReceivedReport> sealed) {
        return snapshot.inSyncSet(sealed).stream()
                .filter(r -> r.data().isComplete()
                        && !RestoreCheck.mayBeRestored(snapshot, r, sealed)
                        && !r.mayBeClone(snapshot.adopted()))
                .count();
    }

    /**
     * True if the primary's own report proves that it has every write that it acknowledged. A restarted server may have
     * been restored from a snapshot, which neither its agent nor a restarted master can detect. So if commits waited
     * for replicas, these must prove it. Model rule: {@code RESTARTED_NEEDS_PROOF}.
     */
    private static boolean trustsOwnHistory(GroupSnapshot snapshot, ReceivedReport primary) {
        boolean needsOthers =
                needsReplicasProof(snapshot.adopted(), primary) || RestoreCheck.awaitsComparison(snapshot, primary);
        return primary.data().isComplete() && !needsOthers && !primary.mayBeClone(snapshot.adopted());
    }

    /** A primary's agent confirms a restart only if it has killed the server itself, and found all its data again. */
    static boolean needsReplicasProof(Group group, ReceivedReport primary) {
        MemberReport.DataStatus data = primary.report().data();
        boolean confirmed = !data.unconfirmedStart() && data.lostMillis() == 0;
        return group.isLosslessByAcks() && group.commitsWait() && primary.wasRestarted(group) && !confirmed;
    }

    /** True if the position has the acknowledged writes that members were seen to apply and have lost since. */
    private static boolean coversLostWrites(Group group, Position position, List<ReceivedReport> all) {
        for (ReceivedReport lastReport : all) {
            String name = lastReport.report().member();
            HighWaterMarks.Mark mark = lastReport.data().missedMark();
            // Crash recovery may remove a primary's unacknowledged commits. The replicas' marks cover the acknowledged
            // ones.
            boolean relevant = name.equals(group.primary())
                    ? !group.commitsWait()
                    : group.member(name).status() == MembershipStatus.IN_SYNC;
            if (mark == null || !relevant) {
                continue;
            }
            // A primary's commits begin to wait before the log records that.
            boolean keepsCommits = name.equals(group.primary()) && !mayHaveLostCommits(group, lastReport);
            boolean hadWaitingCommits = keepsCommits && !mark.unackedUpTo().isEmpty();
            boolean covered = hadWaitingCommits
                    ? withRolledBackCommits(group, position, all)
                            .covers(group.acknowledgedPart(group.protocol().parse(mark.unackedUpTo())))
                    : position.covers(group.acknowledgedPart(keepsCommits ? mark.completed() : mark.applied()));
            if (!covered) {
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
                        && hasAllKnownWrites(snapshot, primary, sealed)
                ? primary
                : null;
    }

    private static boolean hasAllKnownWrites(
            GroupSnapshot snapshot, ReceivedReport primary, List<ReceivedReport> sealed) {
        Group group = snapshot.adopted();
        if (group.protocol().resyncsAutomatically() && !primary.wasRestarted(group)) {
            // The selected process may have forgotten the history of the minimum position, but its offset continues.
            return primary.received().transactions()
                            >= group.parsedMinPosition().transactions()
                    && sealed.stream()
                            .noneMatch(
                                    replica -> PositionComparison.isAheadOfRunningPrimary(snapshot, replica, primary));
        }
        return PositionComparison.coversAll(snapshot, primary.received(), sealed)
                && primary.received().covers(group.parsedMinPosition());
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
        boolean positionsConclusive = group.protocol().gtidBased();
        List<ReceivedReport> complete = new ArrayList<>();
        for (Member member : group.members().values()) {
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            if (lastReport == null
                    || member.name().equals(group.primary())
                    || member.status() == MembershipStatus.IN_SYNC
                    || member.addition() != null
                    || !lastReport.data().isValid()
                    || lastReport.hasReusedGtids(group)
                    || !lastReport.isFenced(group.epoch())
                    || lastReport.report().sealedEpoch() != group.epoch()
                    || !(lastReport.data().isComplete() || positionsConclusive)
                    || !CandidateFilter.isEligibleAgain(snapshot, lastReport, sealing)
                    || !PositionComparison.coversAll(snapshot, lastReport.received(), sealed)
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
     * Once every member is back and sealed, the members that have all their transactions and all known acknowledged
     * writes, whether eligible or not. Without a lossless proof, an operator could not choose better. A member with a
     * pending rebuild is ignored, because ordering the rebuild discarded its data. So is an absent member, if
     * {@link #primaryAndQuorumAreBack}.
     */
    static List<ReceivedReport> mostAdvancedOfAll(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        if (group.protocol().resyncsAutomatically()) {
            return List.of();
        }
        List<ReceivedReport> all = new ArrayList<>();
        for (Member member : group.members().values()) {
            if (!hasOwnData(snapshot, member)) {
                continue;
            }
            ReceivedReport lastReport = snapshot.sealedReport(member.name());
            if (lastReport == null && primaryAndQuorumAreBack(snapshot)) {
                continue;
            }
            if (lastReport == null || lastReport.report().data().empty()) {
                return List.of();
            }
            if (lastReport.mayBeClone(group)) {
                return List.of();
            }
            // Up to its fork, it has nothing beyond the minimum position. The group has already continued without the
            // rest.
            if (!lastReport.hasReusedGtids(group)) {
                all.add(lastReport);
            }
        }
        List<ReceivedReport> covering = PositionComparison.covering(snapshot, all, all);
        return (covering.isEmpty() ? withAllAcknowledgedWrites(snapshot, all) : covering)
                .stream()
                        .filter(lastReport -> coversLostWrites(group, lastReport.received(), all)
                                && coversAbsentReplicas(snapshot, lastReport.received())
                                && withRolledBackCommits(group, lastReport.received(), all)
                                        .covers(group.parsedMinPosition()))
                        .toList();
    }

    /**
     * The position, and the waiting commits that the primary's crash recovery has removed, if the position has the rest
     * of that primary's data. No client saw those commits succeed, but MariaDB's positions include them.
     */
    private static Position withRolledBackCommits(Group group, Position position, List<ReceivedReport> all) {
        for (ReceivedReport member : all) {
            if (member.report().member().equals(group.primary())
                    && !mayHaveLostCommits(group, member)
                    && position.covers(member.received())) {
                return position.union(
                        group.protocol().parse(member.report().ackStatus().unackedUpTo()));
            }
        }
        return position;
    }

    /** True if the position has the writes that the replicas which are not back were last seen to apply. */
    private static boolean coversAbsentReplicas(GroupSnapshot snapshot, Position position) {
        Group group = snapshot.adopted();
        return group.replicas().stream()
                .filter(replica -> hasOwnData(snapshot, replica) && snapshot.sealedReport(replica.name()) == null)
                .map(replica -> snapshot.reportOf(replica.name()))
                .allMatch(last -> last == null
                        || last.report().protocol() != group.protocol()
                        || position.covers(group.acknowledgedPart(lastApplied(last))));
    }

    /** An agent that returns without its server reports no position. */
    private static Position lastApplied(ReceivedReport member) {
        HighWaterMarks.Mark mark = member.data().unreachedMark();
        return mark == null ? member.applied() : mark.applied().union(member.applied());
    }

    /** True if {@link #mostAdvancedOfAll} leaves no member out. */
    static boolean allAreBack(GroupSnapshot snapshot) {
        return snapshot.adopted().members().values().stream()
                .allMatch(member -> !hasOwnData(snapshot, member) || snapshot.sealedReport(member.name()) != null);
    }

    private static boolean hasOwnData(GroupSnapshot snapshot, Member member) {
        return member.addition() == null && !isDiscarded(snapshot, member);
    }

    /**
     * True if the primary's disk can stand in for the relay logs that a power loss has cut short. It has every
     * acknowledged write unless it was restored, and R - W + 1 replicas still reveal a restore from before their last
     * flush. Model rule: {@code DOUBT_NEEDS_PRIMARY}.
     */
    private static boolean primaryAndQuorumAreBack(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.sealedReport(group.primary());
        if (primary == null
                || !group.commitsWait()
                || snapshot.nowNanos() - primary.sinceNanos(MemberClock.STATE) < RestoreCheck.RESTART_WINDOW_NANOS
                || !hasOwnData(snapshot, group.primaryMember())
                || primary.hasReusedGtids(group)
                || mayHaveLostCommits(group, primary)) {
            return false;
        }
        long witnesses = group.syncSet().stream()
                .filter(replica -> hasOwnData(snapshot, replica))
                .map(replica -> snapshot.sealedReport(replica.name()))
                .filter(replica -> replica != null && !replica.data().lostAppliedTransactions())
                .count();
        return witnesses >= group.requiredSeals();
    }

    /** MariaDB's crash recovery removes waiting commits, so a position that has gone back is no evidence there. */
    private static boolean mayHaveLostCommits(Group group, ReceivedReport primary) {
        return (primary.data().lostAppliedTransactions() && !group.protocol().positionHasWaitingCommits())
                || primary.report().checks().unsafeSettings();
    }

    /**
     * An automatic rebuild is not an operator's decision to give the data up, so it counts only once the data is
     * incomplete.
     */
    private static boolean isDiscarded(GroupSnapshot snapshot, Member member) {
        ReceivedReport lastReport = snapshot.reportOf(member.name());
        return member.autoRebuild() == null
                ? member.donor() != null
                : lastReport != null && !lastReport.data().isValid();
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
        return group.protocol().resyncsAutomatically()
                && sealed.size() < group.replicas().size();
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
            } else if (lastReport.mayBeClone(group)) {
                text.append(
                        "; " + member + " reports from " + lastReport.report().address() + " and may be a clone");
            } else if (group.member(member).donor() != null) {
                // A rebuild erases the member's data on purpose.
                continue;
            } else if (lastReport.data().lostAppliedTransactions()) {
                text.append(
                        "; " + member + " has less data than it reported before, as after a restore from a snapshot");
            } else if (lastReport.data().missedMark() != null
                    && group.protocol().keepsRelayLog()) {
                text.append("; " + member + " has lost transactions from its relay log");
            } else if (member.equals(group.primary())
                    && LosslessProof.needsReplicasProof(group, lastReport)
                    && LosslessProof.proofGap(snapshot, sealed) != null) {
                text.append("; " + member + " was restarted, so its replicas must prove that its data is current");
            } else if (RestoreCheck.mayBeRestored(snapshot, lastReport, sealed)) {
                text.append("; " + member + " was restarted, and nothing shows yet that its data is current");
            }
        }
        // The remedy that follows already names this member.
        absent.remove(group.history().writerHistory().lastWritable());
        return text.isEmpty() || absent.isEmpty()
                ? text.toString()
                : text + ". Start the server and agent of " + String.join(", ", absent);
    }
}
