package org.haarbiter.master.core.rules.acks;

import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries.LossRevealed;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.history.Divergence;
import org.haarbiter.master.core.state.history.Fork;
import org.jspecify.annotations.Nullable;

/**
 * Withdraws the lossless proof of a switch if the primary that it replaced returns with evidence against it, which
 * {@link UnreplicatedCommitsRule} did not get in time. Stateless.
 */
public final class RevealedLossRule {
    private RevealedLossRule() {}

    /** {@code Rule.LOSS_REVEALED}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.healthyPrimary();
        if (primary == null
                || !primary.data().isValid()
                || primary.data().missedMark() != null
                || !(group.phase() instanceof Phase.Steady)) {
            return new Skip("no steady primary can be compared with its predecessors");
        }
        for (Member member : group.members().values()) {
            // The agent reports the commits of a shutdown also while its server stays down.
            ReceivedReport lastReport = snapshot.reportOf(member.name());
            String writes = lastReport != null && mayRevealLoss(group, member) && !lastReport.mayBeClone(group)
                    ? lostWrites(group, lastReport, primary)
                    : null;
            if (writes != null) {
                String evidence = member.name() + " may have the only copy of " + writes;
                return new Fire(
                        new LossRevealed(
                                group.name(), group.epoch(), member.name(), evidence, snapshot.timestampMillis()),
                        evidence);
            }
        }
        return new Skip("no former primary contradicts a lossless proof");
    }

    /** As {@link #unreplicatedWrites}, but only what a switch may have lost by replacing this member. */
    public static @Nullable String lostWrites(Group group, ReceivedReport member, ReceivedReport primary) {
        Member logged = group.members().get(member.report().member());
        Fork fork = group.history()
                .writerHistory()
                .divergenceOf(member.report().member())
                .fork();
        // Any member may have purged errant transactions, and a primary its own unacknowledged commits.
        Position purged = member.purged();
        boolean hasImport = member.report().protocol() == group.protocol()
                && logged != null
                && fork != null
                && fork.writers().contains(logged.serverId())
                && !primary.received()
                        .canResumeFrom(purged.minus(purged.guaranteedPart(
                                fork.writers(), group.protocol().parse(""))));
        return hasImport || member.hasCancelledCommitsMissingFrom(primary) ? unreplicatedWrites(member, primary) : null;
    }

    private static boolean mayRevealLoss(Group group, Member member) {
        Divergence divergence = group.history().writerHistory().divergenceOf(member.name());
        return member.status() == MembershipStatus.OUT_OF_SYNC
                && member.donor() == null
                && divergence.mayHaveErrant()
                && !divergence.lossRevealed();
    }

    /**
     * Describes what a member has that no proof covers, although clients may have seen it succeed; null if the primary
     * lacks no such writes.
     */
    public static @Nullable String unreplicatedWrites(ReceivedReport member, ReceivedReport primary) {
        if (member.hasCancelledCommitsMissingFrom(primary)) {
            return "commits that a cancellation or a shutdown has completed without an ack";
        }
        return member.data().isValid()
                        && member.report().protocol() == primary.report().protocol()
                        && primary.missesPurgedFrom(member)
                ? "transactions that are in no binary log, as after the import of a dump"
                : null;
    }
}
