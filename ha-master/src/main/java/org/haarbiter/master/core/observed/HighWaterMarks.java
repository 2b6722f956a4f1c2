package org.haarbiter.master.core.observed;

import java.util.TreeMap;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationOffset;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.MembershipStatus;
import org.jspecify.annotations.Nullable;

/**
 * Detects members that are behind their earlier reports, as after a restore from a snapshot. The member's agent cannot
 * detect that if its own state was restored too. Every master keeps the marks in memory, so they survive a leader
 * change. A master without a recent mark for a restarted server flags its start as not {@linkplain
 * DataState#startVerified verified}. Confined to the arbiter's thread.
 */
public final class HighWaterMarks {
    /**
     * The most advanced position that a member has reported.
     *
     * @param instance the server process that reported it
     * @param received includes every write that the member was known to have acknowledged. A crash can lose the
     *     unapplied part
     * @param applied the part that survives a crash of a durable server
     * @param completed the same without a MariaDB primary's commits that may have been in progress, which its crash
     *     recovery removes. It may lack the writes since the report before. Empty while no report has shown that
     *     any have completed
     * @param unackedUpTo the reported {@link org.haarbiter.common.model.report.AckStatus#unackedUpTo} if the member
     *     required acks and cannot have stopped that unreported: it has exited, or the log had yet to record those
     *     acks. Also while {@code completed} is empty. Otherwise empty
     * @param writableEpoch the epoch at which the member was the writable primary; 0 if it was not
     * @param arrivedNanos when the report arrived, on the master's monotonic clock
     */
    public record Mark(
            String instance,
            Position received,
            Position applied,
            Position completed,
            String unackedUpTo,
            long writableEpoch,
            long arrivedNanos) {}

    private static final class TrackedMember {
        private Mark mark;

        /** False if the mark itself may come from restored data. */
        private boolean verified;

        /** True if the mark's process was reported as exited, so that it acknowledged nothing later. */
        private boolean exited;

        /** True if the member has required no acks, and the log has not required any since it does again. */
        private boolean acksUnlogged;

        /** When this master first saw the member below its mark; null while it isn't. */
        private @Nullable Long belowSinceNanos;

        TrackedMember(Mark mark) {
            this.mark = mark;
        }
    }

    private final TreeMap<String, TrackedMember> members = new TreeMap<>();

    /**
     * A report with a position from each member that the log does not know, as on a restarted master that has yet to
     * apply its log. It becomes the member's first mark if the next position falls short of it.
     */
    private final TreeMap<String, ReceivedReport> earlyReports = new TreeMap<>();

    private final long heartbeatTimeoutNanos;

    /**
     * When a primary was last seen to advance. A mark that is much older says nothing about what its member
     * acknowledged since.
     */
    private long lastWriteNanos = Long.MIN_VALUE;

    public HighWaterMarks(long heartbeatTimeoutNanos) {
        this.heartbeatTimeoutNanos = heartbeatTimeoutNanos;
    }

    /**
     * Records a member's report.
     *
     * @param primary the latest report of the group's primary; null if there is none
     * @return the report, with the result in its {@link DataState}
     */
    public ReceivedReport check(@Nullable Group group, ReceivedReport received, @Nullable ReceivedReport primary) {
        MemberReport report = received.report();
        String member = report.member();
        boolean confirmed = !report.data().unconfirmedStart();
        if (group == null
                || report.protocol() != group.protocol()
                || !group.members().containsKey(member)
                || !received.data().isValid()) {
            members.remove(member);
            recordEarlyReport(group, received);
            // A restarted master receives heartbeats before it has applied its log, and may decide on these reports.
            return confirmed ? received : received.withData(received.data().unverified());
        }
        if (report.writableEpoch() == group.epoch()) {
            lastWriteNanos = Math.max(lastWriteNanos, received.sinceNanos(MemberClock.RECEIVED));
        }
        boolean exited = report.state() == ServerState.DEAD;
        TrackedMember tracked = members.get(member);
        if (tracked == null && hasPosition(received)) {
            ReceivedReport early = earlyReports.remove(member);
            tracked = track(group, early != null && isAhead(early, received) ? early : received);
        }
        if (tracked == null || isObsolete(tracked.mark, group, received)) {
            if (!hasPosition(received)) {
                return confirmed ? received : received.withData(received.data().unverified());
            }
            tracked = track(group, received);
        }
        if (report.state() == ServerState.RUNNING) {
            tracked.acksUnlogged = report.requiredAcks() == 0 || (tracked.acksUnlogged && !group.commitsWait());
            compare(tracked, group, received, primary);
        } else if (exited
                && report.instance().equals(tracked.mark.instance())
                && tracked.belowSinceNanos == null
                && received.received().covers(tracked.mark.received())) {
            tracked.mark = markOf(group, received, tracked.mark, true);
            tracked.verified |= confirmed;
            tracked.exited = true;
        }
        DataState data = confirmed || tracked.verified
                ? received.data()
                : received.data().unverified();
        if (tracked.belowSinceNanos != null) {
            boolean keptApplied = !report.protocol().resyncsAutomatically()
                    && received.received().covers(tracked.mark.applied());
            data = data.belowMark(tracked.mark, keptApplied);
        } else if (report.state() != ServerState.RUNNING) {
            data = data.awaiting(tracked.mark);
        }
        return received.withData(data);
    }

    /** Starts the member's mark afresh at this report. */
    private TrackedMember track(Group group, ReceivedReport received) {
        var tracked = new TrackedMember(markOf(group, received, null, false));
        members.put(received.report().member(), tracked);
        return tracked;
    }

    private void recordEarlyReport(@Nullable Group group, ReceivedReport received) {
        String member = received.report().member();
        if (!received.data().isValid()) {
            earlyReports.remove(member);
        } else if (hasPosition(received)) {
            // An agent outside a known group may have been removed from it, and been given other data since.
            earlyReports.merge(
                    member, received, (earlier, later) -> group == null && wentBack(earlier, later) ? earlier : later);
        }
    }

    /**
     * True if a managed server has restarted with less data. An operator may reset a server that is not managed. Only a
     * Redis server's position from before its restart counts: a resync cannot be recognized without the primary.
     */
    private static boolean wentBack(ReceivedReport earlier, ReceivedReport later) {
        MemberReport report = earlier.report();
        return (!report.protocol().resyncsAutomatically() || later.hasPriorPosition())
                && report.agentStatus().stamp().epoch() > 0
                && !report.instance().equals(later.report().instance())
                && isAhead(earlier, later);
    }

    /** True if an earlier report of a member shows data that a later one of the same engine does not. */
    private static boolean isAhead(ReceivedReport earlier, ReceivedReport later) {
        return earlier.report().protocol() == later.report().protocol()
                && !later.comparablePosition().covers(earlier.comparablePosition());
    }

    /** The report of an exited server has the last position that its agent saw, if any. */
    private static boolean hasPosition(ReceivedReport received) {
        ServerState state = received.report().state();
        return state == ServerState.RUNNING
                || (state == ServerState.DEAD && !received.received().isEmpty());
    }

    /**
     * True if a restarted Redis primary seems to be below its mark only because Redis has forgotten the mark's history:
     * this master has missed the reports since then. Such a mark neither shows nor rules out a restore.
     */
    private static boolean isObsolete(Mark mark, Group group, ReceivedReport received) {
        return received.hasPriorPosition()
                && received.report().member().equals(group.primary())
                && received.isBehind(mark.received())
                && (received.descendsFrom(mark.received(), group) || isFromBeforeSelection(mark, group, received));
    }

    /**
     * Redis can forget a history before any probe has seen it, so that nothing links the primary to its selection. But
     * its offset continues, and a restore to the time of such a mark would lower it.
     */
    private static boolean isFromBeforeSelection(Mark mark, Group group, ReceivedReport received) {
        return group.predatesSelection(mark.received())
                && !received.report().data().prior().rolledBack()
                && received.comparablePosition().transactions()
                        > Math.max(
                                mark.received().transactions(),
                                group.parsedMinPosition().transactions());
    }

    private void compare(
            TrackedMember tracked, Group group, ReceivedReport received, @Nullable ReceivedReport primary) {
        MemberReport report = received.report();
        if (!reachesMark(group, received, tracked.mark) && !isOnGroupHistory(tracked, group, received, primary)) {
            tracked.verified = false;
            if (tracked.belowSinceNanos == null) {
                tracked.belowSinceNanos = received.arrivedNanos();
            }
            return;
        }
        boolean recent = tracked.exited
                || report.instance().equals(tracked.mark.instance())
                || lastWriteNanos <= tracked.mark.arrivedNanos() + heartbeatTimeoutNanos;
        // Any Redis position reaches a mark that is within the slack, even a position of an unrelated history.
        Position marked = tracked.mark.received();
        boolean related = !received.hasPriorPosition()
                || marked.countAheadOf(received.comparablePosition()) < marked.transactions();
        tracked.verified = !report.data().unconfirmedStart() || (tracked.verified && recent && related);
        // A restarted Redis server's position replaces the mark only once the server is part of the group's history
        // again. That cannot wait for its agent: once the server is selected, no primary is left to show it.
        if (!report.protocol().resyncsAutomatically()
                || received.data().isComplete()
                || (!received.hasPriorPosition() && isOnGroupHistory(tracked, group, received, primary))) {
            tracked.mark = markOf(group, received, tracked.mark, tracked.acksUnlogged);
            tracked.exited = false;
        }
        tracked.belowSinceNanos = null;
    }

    private boolean isOnGroupHistory(
            TrackedMember tracked, Group group, ReceivedReport received, @Nullable ReceivedReport primary) {
        return wasResynced(received, tracked.mark, primary) || isCurrent(tracked, group, received, primary);
    }

    private Mark markOf(Group group, ReceivedReport received, @Nullable Mark previous, boolean keepsAcks) {
        MemberReport report = received.report();
        // Even for a complete replica: after another restart, its agent reports the same prior position again. A
        // promoted process has begun a history of its own, even if this master has yet to apply its selection.
        boolean promoted = report.writableEpoch() > 0
                || (report.member().equals(group.primary()) && !received.wasRestarted(group));
        String prior = promoted && received.data().isComplete()
                ? ""
                : report.data().prior().withoutAncestors();
        Position position =
                prior.isEmpty() ? received.received() : report.protocol().parse(prior);
        Position applied = prior.isEmpty() ? received.applied() : position;
        Position completed = completedPart(received, applied, previous);
        boolean usesBound = keepsAcks || completed.isEmpty();
        return new Mark(
                report.instance(),
                position,
                applied,
                completed,
                usesBound && report.requiredAcks() > 0 ? report.ackStatus().unackedUpTo() : "",
                report.writableEpoch(),
                received.arrivedNanos());
    }

    /** A commit has completed once a later report shows others after it, or a running server has long been idle. */
    private Position completedPart(ReceivedReport received, Position applied, @Nullable Mark previous) {
        MemberReport report = received.report();
        if (!report.protocol().positionHasWaitingCommits()) {
            return applied;
        }
        if (previous == null) {
            // A single report does not show which commits were still waiting for an ack.
            boolean mayWait = report.requiredAcks() != 0 || report.waitingMillis() > 0;
            return mayWait ? report.protocol().parse("") : applied;
        }
        if (!report.instance().equals(previous.instance())) {
            return applied;
        }
        if (report.waitingMillis() > 0) {
            // A second group is logged behind the one that waits.
            return previous.completed();
        }
        if (!previous.applied().covers(applied)) {
            return previous.applied();
        }
        boolean idle = report.state() == ServerState.RUNNING
                && received.arrivedNanos() - received.sinceNanos(MemberClock.APPLIED) >= heartbeatTimeoutNanos;
        return idle ? applied : previous.completed();
    }

    private static boolean reachesMark(Group group, ReceivedReport received, Mark mark) {
        MemberReport report = received.report();
        ReplicationProtocol kind = report.protocol();
        boolean sameProcess = report.instance().equals(mark.instance());
        if (kind.gtidBased()
                && sameProcess
                && mark.writableEpoch() > 0
                && report.writableEpoch() == mark.writableEpoch()) {
            // An operator may delete an unused GTID domain on a MariaDB primary.
            return mark.applied().lostIn(received.applied()).isEmpty();
        }
        if (!kind.resyncsAutomatically()) {
            // Where repointing a replica drops its relay log, the agent of a running process tracks the loss. Anything
            // that a stream consumer has not applied is still in the stream.
            boolean needsRelayLog =
                    kind.keepsRelayLog() && group.member(report.member()).status() == MembershipStatus.IN_SYNC;
            boolean appliedSuffices = (sameProcess && !needsRelayLog) || kind.streamed();
            return received.received().covers(appliedSuffices ? mark.applied() : mark.received());
        }
        if (received.hasPriorPosition()) {
            return !report.data().prior().rolledBack() && !received.isBehind(mark.received());
        }
        // An empty server, or one that has loaded a file without an offset, has no position to compare.
        if (received.received().transactions() <= 1 || received.received().covers(mark.received())) {
            return true;
        }
        // A running server may begin an unrelated history, for example when it frees its backlog. But the offset of a
        // primary falls only if its virtual machine is reverted.
        boolean offsetFell = mark.writableEpoch() > 0
                && report.member().equals(group.primary())
                && received.received().transactions() < mark.received().transactions();
        return received.data().isComplete()
                && !(sameProcess && (offsetFell || mark.received().covers(received.received())));
    }

    /**
     * True if a Redis replica is on the newest history of a primary that was not restored, at an offset beyond its
     * mark. A full resync replaces the history of the mark, so the positions cannot be compared, but the offset
     * continues.
     */
    private static boolean wasResynced(ReceivedReport received, Mark mark, @Nullable ReceivedReport primary) {
        Position position = received.received();
        return received.report().protocol().resyncsAutomatically()
                && primary != null
                && primary.report().protocol() == received.report().protocol()
                && !primary.report().member().equals(received.report().member())
                && primary.data().missedMark() == null
                && primary.data().startVerified()
                && !received.hasPriorPosition()
                && ReplicationOffset.newestHistory(position.toString())
                        .equals(ReplicationOffset.newestHistory(
                                primary.comparablePosition().toString()))
                && position.transactions() >= mark.received().transactions();
    }

    /**
     * True if the member was promoted after its mark, or has everything that the primary had after the member fell
     * below its mark. The rest of the mark, such as errant transactions, is not part of the group's history and never
     * comes back.
     */
    private boolean isCurrent(
            TrackedMember tracked, Group group, ReceivedReport received, @Nullable ReceivedReport primary) {
        MemberReport report = received.report();
        if (report.member().equals(group.primary())) {
            return report.writableEpoch() == group.epoch()
                    && report.instance().equals(group.primaryInstance())
                    && tracked.mark.writableEpoch() != group.epoch();
        }
        Long belowSince = tracked.belowSinceNanos;
        return belowSince != null
                && primary != null
                && primary.report().state() == ServerState.RUNNING
                && primary.report().writableEpoch() == group.epoch()
                && primary.data().missedMark() == null
                && CommitBarrier.since(belowSince, primary).isReachedBy(received);
    }

    /** Discards a member's mark. */
    public void forget(String member) {
        members.remove(member);
        earlyReports.remove(member);
    }
}
