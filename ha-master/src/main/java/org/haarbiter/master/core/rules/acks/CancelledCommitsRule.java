package org.haarbiter.master.core.rules.acks;

import org.haarbiter.common.model.position.Position;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries.CommitsCancelled;

/**
 * Keeps the invariant of a lossless group when its primary completes commits without their acks: every acknowledged
 * write is on W in-sync replicas, or within the minimum position. No replica need have these, so they enter the minimum
 * position. Stateless.
 */
public final class CancelledCommitsRule {
    private CancelledCommitsRule() {}

    /** {@code Rule.COMMITS_CANCELLED}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        // A candidate's report may still have the record of an earlier epoch, whose loss an operator has accepted.
        if (primary == null
                || primary.report().ackStatus().cancelledUpTo().isEmpty()
                || !group.isLosslessByAcks()
                || (group.phase() instanceof Phase.Promoting && primary.report().writableEpoch() != group.epoch())) {
            return new Skip("no commit is known to have succeeded without its ack");
        }
        Position cancelled = group.committedPart(primary.cancelledUpTo());
        if (group.parsedMinPosition().covers(cancelled)) {
            return new Skip("the minimum position has the commits that succeeded without their acks");
        }
        String evidence =
                "commits of " + group.primary() + " may have succeeded without an ack, because of a cancellation or a"
                        + " shutdown; the next primary must have " + cancelled.abbreviated();
        return new Fire(
                new CommitsCancelled(
                        group.name(), group.epoch(), cancelled.toString(), evidence, snapshot.timestampMillis()),
                evidence);
    }
}
