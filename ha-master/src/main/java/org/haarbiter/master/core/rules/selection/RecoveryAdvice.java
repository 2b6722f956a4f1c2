package org.haarbiter.master.core.rules.selection;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.haarbiter.common.model.DurationFormat;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.EligibilityCheck;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Remedy;
import org.haarbiter.master.core.rules.verdict.Verdict.Block;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/** Chooses the remedy for a group that needs an operator to name its primary. Stateless. */
public final class RecoveryAdvice {
    private RecoveryAdvice() {}

    /**
     * The remedy when no lossless proof is possible: bring back the last writable server, which loses nothing, or
     * accept data loss. {@link Remedy#NONE} if neither is possible.
     */
    public static Remedy manualRecovery(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        String steadyPrimary = group.phase() instanceof Phase.Steady ? group.primary() : null;
        String member = mostAdvanced(snapshot, steadyPrimary);
        if (member != null && EligibilityCheck.unconfirmedAddress(snapshot, member) != null) {
            return Remedy.confirmAddress(snapshot, member);
        }
        Remedy promote = member == null ? Remedy.NONE : acceptDataLoss(snapshot, member);
        String lastWriter = group.history().writerHistory().lastWritable();
        boolean mayReturn = group.members().containsKey(lastWriter)
                && !group.isOutOfService(lastWriter)
                && !snapshot.isInState(ServerState.RUNNING, lastWriter);
        if (!mayReturn && EligibilityCheck.unconfirmedAddress(snapshot, lastWriter) != null) {
            Remedy confirm = Remedy.confirmAddress(snapshot, lastWriter);
            return new Remedy(promote.appendTo(confirm.text()), confirm.command());
        }
        return mayReturn && !snapshot.isInState(ServerState.STARTING, lastWriter)
                ? promote.precededBy("Bring " + lastWriter + " back.")
                : promote;
    }

    /** The remedy that promotes this running member without a proof, and says what that would lose. */
    static Remedy acceptDataLoss(GroupSnapshot snapshot, String member) {
        Group group = snapshot.adopted();
        ReceivedReport candidate = Objects.requireNonNull(snapshot.reportOf(member));
        List<String> losses = new ArrayList<>();
        List<String> absent = new ArrayList<>();
        Map<String, List<String>> membersByWrites = new LinkedHashMap<>();
        for (String other : group.establishedMembers()) {
            ReceivedReport last = snapshot.reportOf(other);
            if (!snapshot.isInState(ServerState.RUNNING, other)) {
                absent.add(other);
            }
            if (last != null
                    && last.report().protocol() == candidate.report().protocol()
                    && !candidate.received().covers(last.received())) {
                membersByWrites
                        .computeIfAbsent(
                                last.received().describeAheadOf(candidate.received()), writes -> new ArrayList<>())
                        .add(other);
            }
        }
        membersByWrites.forEach((writes, members) -> losses.add("the writes " + writes + " that "
                + String.join(" and ", members) + (members.size() == 1 ? " has" : " have") + " reported"));
        long lostMillis = candidate.report().data().lostMillis();
        if (!candidate.data().isComplete() && lostMillis > 0) {
            losses.add("the last " + DurationFormat.format(lostMillis) + " of writes before the restart of " + member);
        }
        if (!absent.isEmpty()) {
            losses.add("any write that only " + String.join(" or ", absent) + " has");
        }
        return Remedy.run(
                "As a last resort, to give up "
                        + (losses.isEmpty() ? "any write that " + member + " lacks" : String.join(", and ", losses)),
                "promote " + group.name() + " " + member + " --accept-data-loss");
    }

    /**
     * The remedy that promotes one of these members, whose positions satisfy the group's durability, although the
     * promotion policy excludes it. {@link RecoveryAdvice#manualRecovery} if there is no such member.
     */
    public static Remedy overridePolicy(GroupSnapshot snapshot, List<ReceivedReport> members) {
        List<ReceivedReport> excluded = CandidateFilter.excludedOnlyByPolicy(snapshot, members);
        return excluded.isEmpty()
                ? RecoveryAdvice.manualRecovery(snapshot)
                : Remedy.run(
                        "To override the promotion policy",
                        "promote " + snapshot.name() + " "
                                + CandidateRanking.best(snapshot, excluded)
                                        .report()
                                        .member());
    }

    /**
     * The command that names the primary of an unadopted group; {@link Remedy#NONE} while no member is running.
     *
     * @param purpose as in {@link Remedy#run}
     */
    public static Remedy manualAdoption(GroupSnapshot snapshot, String options, String purpose) {
        String member = mostAdvanced(snapshot, null);
        return member == null
                ? Remedy.NONE
                : Remedy.run(purpose, "promote " + snapshot.name() + " " + member + options);
    }

    /** The most advanced of the running members with complete data. */
    public static @Nullable String mostAdvanced(GroupSnapshot snapshot, @Nullable String excluded) {
        Group group = snapshot.group();
        List<ReceivedReport> candidates = new ArrayList<>();
        for (ReceivedReport lastReport : snapshot.reports().values()) {
            String member = lastReport.report().member();
            boolean eligible = snapshot.isInState(ServerState.RUNNING, member)
                    && lastReport.data().isValid()
                    && !member.equals(excluded)
                    && (group == null || (group.members().containsKey(member) && !group.isOutOfService(member)));
            if (eligible) {
                candidates.add(lastReport);
            }
        }
        // A member with reused GTIDs only seems to be ahead.
        if (group != null && !candidates.stream().allMatch(lastReport -> lastReport.hasReusedGtids(group))) {
            candidates.removeIf(lastReport -> lastReport.hasReusedGtids(group));
        }
        // With these engines, a restarted server's position is not comparable with the others'.
        boolean incomparable = group != null && group.protocol().resyncsAutomatically() && !candidates.isEmpty();
        ReceivedReport newest = null;
        for (ReceivedReport lastReport :
                incomparable ? PositionComparison.withLeastLoss(snapshot, candidates) : candidates) {
            newest = newest == null || isAhead(lastReport, newest) ? lastReport : newest;
        }
        return newest == null ? null : newest.report().member();
    }

    private static boolean isAhead(ReceivedReport member, ReceivedReport other) {
        return member.report().protocol() == other.report().protocol()
                && member.positionWithAncestors().covers(other.comparablePosition())
                && !other.positionWithAncestors().covers(member.comparablePosition());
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
                RecoveryAdvice.overridePolicy(snapshot, excluded));
    }
}
