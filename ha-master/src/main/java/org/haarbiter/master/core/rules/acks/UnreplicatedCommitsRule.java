package org.haarbiter.master.core.rules.acks;

import java.util.List;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.verdict.Verdict;
import org.haarbiter.master.core.rules.verdict.Verdict.Fire;
import org.haarbiter.master.core.rules.verdict.Verdict.Skip;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.PolicyEntries.UnreplicatedCommits;

/**
 * Keeps the invariant of a lossless group when its primary completes commits without their acks, or without logging
 * them: every acknowledged write is on W in-sync replicas, or within the minimum position. No replica need have these,
 * so they enter the minimum position. Stateless.
 */
public final class UnreplicatedCommitsRule {
    private static final String NOTHING_KNOWN = "no commit is known to have succeeded without its ack";

    private UnreplicatedCommitsRule() {}

    /** {@code Rule.UNREPLICATED_COMMITS}. */
    public static Verdict check(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        // A candidate's report may still have the record of an earlier epoch, whose loss an operator has accepted.
        if (primary == null
                || !group.isLosslessByAcks()
                || (group.phase() instanceof Phase.Promoting && primary.report().writableEpoch() != group.epoch())) {
            return new Skip(NOTHING_KNOWN);
        }
        // The next candidate does not need the errant transactions of one that never wrote. The group's own writes and
        // the minimum position are protected already.
        if (hasUnloggedImport(snapshot)
                && group.primary().equals(group.history().writerHistory().lastWritable())
                && !group.committedPart(primary.purged()).covers(primary.purged())) {
            return require(
                    snapshot,
                    primary.purged(),
                    group.primary() + " has purged transactions that no replica has reported yet, as after the"
                            + " import of a dump or the purge of a binary log that was just written");
        }
        // A selection gives up the earlier commits that the candidate lacks. Any report may still name those, because a
        // leader may have no report from after the promotion.
        CancelledCommits commits = primary.report().ackStatus().cancelled();
        if (commits.upTo().isEmpty()
                || (commits.predate(group.primaryTerm().selectionEpoch()) && lacksCancelledCommits(primary))) {
            return new Skip(NOTHING_KNOWN);
        }
        Position cancelled = group.committedPart(primary.cancelledUpTo());
        if (group.parsedMinPosition().covers(cancelled)) {
            return new Skip("the minimum position has the commits that succeeded without their acks");
        }
        return require(
                snapshot,
                cancelled,
                "commits of " + group.primary()
                        + " may have succeeded without an ack, because of a cancellation or a shutdown");
    }

    /**
     * True if a lossless group has running replicas, and each lacks transactions that the primary has purged. W
     * replicas get whatever the primary logs long before a purge, so usually a dump has set MySQL's
     * {@code gtid_purged}.
     */
    public static boolean hasUnloggedImport(GroupSnapshot snapshot) {
        Group group = snapshot.adopted();
        ReceivedReport primary = snapshot.reportOf(group.primary());
        if (primary == null
                || primary.purged().isEmpty()
                || !group.isLosslessByAcks()
                || group.protocol() != ReplicationProtocol.MYSQL) {
            return false;
        }
        List<ReceivedReport> replicas = snapshot.runningReplicas();
        return !replicas.isEmpty()
                && replicas.stream()
                        .allMatch(replica ->
                                replica.report().protocol() == primary.report().protocol()
                                        && replica.missesPurgedFrom(primary));
    }

    /** False if the position is unknown, as it is to an agent that has started while its server is down. */
    private static boolean lacksCancelledCommits(ReceivedReport primary) {
        Position position = primary.logged().union(primary.applied());
        return !position.isEmpty() && !position.covers(primary.cancelledUpTo());
    }

    private static Fire require(GroupSnapshot snapshot, Position position, String cause) {
        Group group = snapshot.adopted();
        String evidence = cause + "; the next primary must have " + position.abbreviated();
        return new Fire(
                new UnreplicatedCommits(
                        group.name(), group.epoch(), position.toString(), evidence, snapshot.timestampMillis()),
                evidence);
    }
}
