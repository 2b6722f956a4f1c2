package org.haarbiter.master.core.observed;

import java.util.Objects;
import org.haarbiter.common.model.ClusterNode;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.PositionKind;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.jspecify.annotations.Nullable;

/**
 * The latest report of a member. All times are on the master's monotonic clock, in nanoseconds.
 *
 * @param report the report of the member's agent
 * @param received the sighting's received position
 * @param applied the sighting's applied position
 * @param purged the part of the history that the server can't hand out to a replica any more
 * @param since when the things that the member says now were first heard
 * @param arrivedNanos when the report arrived
 * @param probedNanos a time before the probe that the sighting reports, valid if the sighting's term is the present one; {@link
 *     Long#MIN_VALUE} while no such time is known
 * @param missedMark the member's high-water mark while the member has less than that; otherwise null
 * @param unverified the server may have started from a restored copy, and this master has no recent high-water mark to compare it with
 */
public record ReceivedReport(
        MemberReport report,
        Position received,
        Position applied,
        Position purged,
        Since since,
        long arrivedNanos,
        long probedNanos,
        HighWaterMarks.@Nullable Mark missedMark,
        boolean unverified) {
    /**
     * When the things that the member says now were first heard.
     *
     * @param purgedNanos when the present purged position was first heard
     * @param firstSeenNanos when this master first heard of the member
     * @param stateNanos when the present state and instance were first heard
     * @param receivedNanos when the present received position was first heard
     * @param appliedNanos when the present applied position was first heard
     * @param acksShortfallNanos since when the server has fewer acknowledgers than its commits wait for; {@link Long#MAX_VALUE} while it has
     *     enough
     * @param syncReplicasNanos since when the number of sync replicas and their connections are unchanged
     * @param requiredAcksNanos when it was first heard that the server's commits wait for as many acknowledgements as now
     * @param sourceNanos since when the server receives from its present source; {@link Long#MAX_VALUE} while it receives from none
     * @param fencedNanos since when the server was heard to take no writes; {@link Long#MAX_VALUE} while it takes them. It
     *     counts anew from the end of a process, which may have been opened unheard
     * @param writableNanos since when the member reports being open under its present epoch; {@link Long#MAX_VALUE} while it isn't open
     */
    public record Since(
            long purgedNanos,
            long firstSeenNanos,
            long stateNanos,
            long receivedNanos,
            long appliedNanos,
            long acksShortfallNanos,
            long syncReplicasNanos,
            long requiredAcksNanos,
            long sourceNanos,
            long fencedNanos,
            long writableNanos) {}

    /**
     * The transactions that this server, which follows nobody, has and an open primary lacks. Empty if the server's history is a part of
     * the primary's, as far as positions can tell.
     *
     * @throws IllegalArgumentException if their positions are of different kinds
     */
    public Position errantRelativeTo(ReceivedReport primary) {
        Position extra = received.minus(primary.received);
        return extra.isEmpty() ? applied.conflictsWith(primary.applied) : extra;
    }

    /** Combines a new sighting with the previous report. */
    public static ReceivedReport next(
            @Nullable ReceivedReport previous, MemberReport report, long arrivedNanos, long probedNanos) {
        PositionKind kind = report.positionKind();
        if (previous == null) {
            return new ReceivedReport(
                    report,
                    kind.parse(report.received()),
                    kind.parse(report.applied()),
                    kind.parse(report.eligibility().purged()),
                    new Since(
                            arrivedNanos,
                            arrivedNanos,
                            arrivedNanos,
                            arrivedNanos,
                            arrivedNanos,
                            hasTooFewSyncReplicas(report) ? arrivedNanos : Long.MAX_VALUE,
                            arrivedNanos,
                            arrivedNanos,
                            report.receiving() ? arrivedNanos : Long.MAX_VALUE,
                            report.writable() ? Long.MAX_VALUE : arrivedNanos,
                            report.writableEpoch() > 0 ? arrivedNanos : Long.MAX_VALUE),
                    arrivedNanos,
                    probedNanos,
                    null,
                    false);
        }
        MemberReport previousReport = previous.report();
        boolean sameInstance = previousReport.instance().equals(report.instance());
        boolean sameState = previousReport.state() == report.state() && sameInstance;
        boolean exited =
                previousReport.state() != ServerState.DEAD && (!sameInstance || report.state() == ServerState.DEAD);
        boolean sameRequired = previousReport.requiredAcks() == report.requiredAcks() && sameInstance;
        boolean sameSource = sameInstance && Objects.equals(previousReport.source(), report.source());
        boolean sameKind = previousReport.positionKind() == kind;
        boolean samePurged = sameKind
                && previousReport
                        .eligibility()
                        .purged()
                        .equals(report.eligibility().purged());
        boolean sameReceived = sameKind && previousReport.received().equals(report.received());
        boolean sameApplied = sameKind && previousReport.applied().equals(report.applied());
        Position received = sameReceived ? previous.received() : kind.parse(report.received());
        return new ReceivedReport(
                report,
                received,
                report.applied().equals(report.received())
                        ? received
                        : sameApplied ? previous.applied() : kind.parse(report.applied()),
                samePurged ? previous.purged() : kind.parse(report.eligibility().purged()),
                new Since(
                        samePurged ? previous.since().purgedNanos() : arrivedNanos,
                        previous.since().firstSeenNanos(),
                        sameState ? previous.since().stateNanos() : arrivedNanos,
                        sameReceived ? previous.since().receivedNanos() : arrivedNanos,
                        sameApplied && sameInstance ? previous.since().appliedNanos() : arrivedNanos,
                        hasTooFewSyncReplicas(report)
                                ? sameInstance
                                        ? Math.min(previous.since().acksShortfallNanos(), arrivedNanos)
                                        : arrivedNanos
                                : Long.MAX_VALUE,
                        sameInstance
                                        && previousReport.syncReplicas() == report.syncReplicas()
                                        && previousReport
                                                .ackStatus()
                                                .replicas()
                                                .equals(report.ackStatus().replicas())
                                ? previous.since().syncReplicasNanos()
                                : arrivedNanos,
                        sameRequired ? previous.since().requiredAcksNanos() : arrivedNanos,
                        report.receiving()
                                ? sameSource ? Math.min(previous.since().sourceNanos(), arrivedNanos) : arrivedNanos
                                : Long.MAX_VALUE,
                        report.writable()
                                ? Long.MAX_VALUE
                                : exited
                                        ? arrivedNanos
                                        : Math.min(previous.since().fencedNanos(), arrivedNanos),
                        report.writableEpoch() == 0
                                ? Long.MAX_VALUE
                                : report.writableEpoch() == previousReport.writableEpoch()
                                        ? previous.since().writableNanos()
                                        : arrivedNanos),
                arrivedNanos,
                probedNanos,
                null,
                false);
    }

    /** This report for a member that has less than it once had. Its history is incomplete, whatever its agent reports. */
    ReceivedReport belowMark(HighWaterMarks.Mark mark) {
        return new ReceivedReport(
                report.withIncompleteHistory(),
                received,
                applied,
                purged,
                since,
                arrivedNanos,
                probedNanos,
                mark,
                unverified);
    }

    /** This report for a member whose data this master cannot verify. */
    ReceivedReport asUnverified() {
        return new ReceivedReport(
                report, received, applied, purged, since, arrivedNanos, probedNanos, missedMark, true);
    }

    /** True if a restart has reset the server's position, and its agent knows the one before. */
    public boolean hasPriorPosition() {
        return !report.historyComplete()
                && !report.eligibility().prior().position().isEmpty();
    }

    /** The position to compare with other members' after a restart. */
    public Position comparablePosition() {
        return hasPriorPosition()
                ? report.positionKind().parse(report.eligibility().prior().position())
                : received;
    }

    /** True if the member's {@link #comparablePosition} is behind the given one by more than its agent's uncertainty. */
    public boolean isBehind(Position other) {
        return other.countAheadOf(comparablePosition())
                > (hasPriorPosition() ? report.eligibility().prior().slack() : 0);
    }

    /** True if the member is missing transactions that it had applied, as after a restore from an older snapshot. */
    public boolean lostAppliedTransactions() {
        return missedMark != null
                && (report.positionKind().resyncsAutomatically() || !received.covers(missedMark.applied()));
    }

    /**
     * True if the member is no longer at its address in the log. The address of an Elasticsearch cluster is valid while any of its nodes
     * has it, whichever node reports.
     */
    public boolean addressDiffers(Member logged) {
        ClusterNode node = report.node();
        return !report.address().equals(logged.address())
                && (node == null || !(node.nodes().isEmpty() || node.nodes().containsValue(logged.address())));
    }

    /**
     * True if clients and replicas that are sent to this member would go to a stale address. Never true of an Elasticsearch cluster: its
     * DNS records follow its nodes, and the loss of one node must not disable a failover.
     */
    public boolean hasMovedFrom(Member logged) {
        return report.node() == null && addressDiffers(logged);
    }

    private static boolean hasTooFewSyncReplicas(MemberReport report) {
        return report.syncReplicas() < report.requiredAcks();
    }

    /** True if this member lacks some of what the other's server has purged. It then can't follow the other before it is rebuilt. */
    public boolean missesPurgedFrom(ReceivedReport other) {
        return !other.purged.isEmpty() && !received.canResumeFrom(other.purged);
    }

    /** True if the member was fenced or drained under this epoch, and takes no writes. */
    public boolean isFenced(long epoch) {
        return report.fencedEpoch() == epoch && !report.writable();
    }

    /** The time since which the member reports being open under this epoch; {@link Long#MAX_VALUE} while it doesn't. */
    public long writableSinceNanos(long epoch) {
        return report.writableEpoch() == epoch ? since.writableNanos() : Long.MAX_VALUE;
    }

    /** True if the member is the open primary, and somebody else has made its commits wait for fewer acknowledgements than the log says. */
    public boolean hasAcksDrift(Group group) {
        return report.member().equals(group.primary())
                && report.instance().equals(group.primaryInstance())
                && report.writable()
                && report.requiredAcks() < group.requiredAcks();
    }

    /** True if the member receives from its source and applies what it receives. */
    public boolean isReplicating() {
        return report.receiving() && report.applying();
    }
}
