package org.haarbiter.master.core.hearing;

import java.util.Objects;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * The latest report of a member. All times are on the master's monotonic clock, in nanoseconds.
 *
 * @param sighting the report of the member's agent
 * @param received the sighting's received position
 * @param applied the sighting's applied position
 * @param purged the part of the history that the server can't hand out to a replica any more
 * @param since when the things that the member says now were first heard
 * @param arrivedNanos when the report arrived
 * @param lookedNanos a time before the probe that the sighting reports, valid if the sighting's term is the present one; {@link
 *     Long#MIN_VALUE} while no such time is known
 * @param missedMark the member's high-water mark while the member has less than that; otherwise null
 * @param unverified the server may have started from a restored copy, and this master has no recent high-water mark to compare it with
 */
public record Heard(
        Sighting sighting,
        Position received,
        Position applied,
        Position purged,
        Since since,
        long arrivedNanos,
        long lookedNanos,
        HighWaterMarks.@Nullable Mark missedMark,
        boolean unverified) {
    /**
     * When the things that the member says now were first heard.
     *
     * @param purgedNanos when the present purged position was first heard
     * @param firstNanos when this master first heard of the member
     * @param stateNanos when the present state and instance were first heard
     * @param receivedNanos when the present received position was first heard
     * @param appliedNanos when the present applied position was first heard
     * @param shortNanos since when the server has fewer acknowledgers than its commits wait for; {@link Long#MAX_VALUE} while it has
     *     enough
     * @param attachedNanos since when the number of sync replicas and their connections are unchanged
     * @param requiredNanos when it was first heard that the server's commits wait for as many acknowledgements as now
     * @param followsNanos since when the server receives from its present source; {@link Long#MAX_VALUE} while it receives from none
     * @param closedNanos since when the server was heard to take no writes; {@link Long#MAX_VALUE} while it takes them. It
     *     counts anew from the end of a process, which may have been opened unheard
     * @param openedNanos since when the member reports being open under its present epoch; {@link Long#MAX_VALUE} while it isn't open
     */
    public record Since(
            long purgedNanos,
            long firstNanos,
            long stateNanos,
            long receivedNanos,
            long appliedNanos,
            long shortNanos,
            long attachedNanos,
            long requiredNanos,
            long followsNanos,
            long closedNanos,
            long openedNanos) {}

    /**
     * The transactions that this server, which follows nobody, has and an open primary lacks. Empty if the server's history is a part of
     * the primary's, as far as positions can tell.
     *
     * @throws IllegalArgumentException if their positions are of different kinds
     */
    public Position beyond(Heard primary) {
        Position more = received.minus(primary.received);
        return more.isEmpty() ? applied.contradicting(primary.applied) : more;
    }

    /** Combines a new sighting with the previous report. */
    public static Heard next(@Nullable Heard before, Sighting sighting, long arrivedNanos, long lookedNanos) {
        PositionKind kind = sighting.positionKind();
        if (before == null) {
            return new Heard(
                    sighting,
                    kind.parse(sighting.received()),
                    kind.parse(sighting.applied()),
                    kind.parse(sighting.fitness().purged()),
                    new Since(
                            arrivedNanos,
                            arrivedNanos,
                            arrivedNanos,
                            arrivedNanos,
                            arrivedNanos,
                            tooFew(sighting) ? arrivedNanos : Long.MAX_VALUE,
                            arrivedNanos,
                            arrivedNanos,
                            sighting.receiving() ? arrivedNanos : Long.MAX_VALUE,
                            sighting.writable() ? Long.MAX_VALUE : arrivedNanos,
                            sighting.openEpoch() > 0 ? arrivedNanos : Long.MAX_VALUE),
                    arrivedNanos,
                    lookedNanos,
                    null,
                    false);
        }
        Sighting last = before.sighting();
        boolean sameInstance = last.instance().equals(sighting.instance());
        boolean sameState = last.state() == sighting.state() && sameInstance;
        boolean ended = last.state() != ServerState.DEAD && (!sameInstance || sighting.state() == ServerState.DEAD);
        boolean sameRequired = last.acknowledgersRequired() == sighting.acknowledgersRequired() && sameInstance;
        boolean sameSource = sameInstance && Objects.equals(last.source(), sighting.source());
        boolean sameKind = last.positionKind() == kind;
        boolean samePurged =
                sameKind && last.fitness().purged().equals(sighting.fitness().purged());
        boolean sameReceived = sameKind && last.received().equals(sighting.received());
        boolean sameApplied = sameKind && last.applied().equals(sighting.applied());
        Position received = sameReceived ? before.received() : kind.parse(sighting.received());
        return new Heard(
                sighting,
                received,
                sighting.applied().equals(sighting.received())
                        ? received
                        : sameApplied ? before.applied() : kind.parse(sighting.applied()),
                samePurged ? before.purged() : kind.parse(sighting.fitness().purged()),
                new Since(
                        samePurged ? before.since().purgedNanos() : arrivedNanos,
                        before.since().firstNanos(),
                        sameState ? before.since().stateNanos() : arrivedNanos,
                        sameReceived ? before.since().receivedNanos() : arrivedNanos,
                        sameApplied && sameInstance ? before.since().appliedNanos() : arrivedNanos,
                        tooFew(sighting)
                                ? sameInstance ? Math.min(before.since().shortNanos(), arrivedNanos) : arrivedNanos
                                : Long.MAX_VALUE,
                        sameInstance
                                        && last.acknowledgers() == sighting.acknowledgers()
                                        && last.acknowledgements()
                                                .replicas()
                                                .equals(sighting.acknowledgements()
                                                        .replicas())
                                ? before.since().attachedNanos()
                                : arrivedNanos,
                        sameRequired ? before.since().requiredNanos() : arrivedNanos,
                        sighting.receiving()
                                ? sameSource ? Math.min(before.since().followsNanos(), arrivedNanos) : arrivedNanos
                                : Long.MAX_VALUE,
                        sighting.writable()
                                ? Long.MAX_VALUE
                                : ended ? arrivedNanos : Math.min(before.since().closedNanos(), arrivedNanos),
                        sighting.openEpoch() == 0
                                ? Long.MAX_VALUE
                                : sighting.openEpoch() == last.openEpoch()
                                        ? before.since().openedNanos()
                                        : arrivedNanos),
                arrivedNanos,
                lookedNanos,
                null,
                false);
    }

    /** This report for a member that has less than it once had. Its history is incomplete, whatever its agent reports. */
    Heard below(HighWaterMarks.Mark mark) {
        return new Heard(
                sighting.withIncompleteHistory(),
                received,
                applied,
                purged,
                since,
                arrivedNanos,
                lookedNanos,
                mark,
                unverified);
    }

    /** This report for a member whose data this master cannot verify. */
    Heard asUnverified() {
        return new Heard(sighting, received, applied, purged, since, arrivedNanos, lookedNanos, missedMark, true);
    }

    /** True if a restart has reset the server's position, and its agent knows the one before. */
    public boolean hasPriorPosition() {
        return !sighting.historyComplete()
                && !sighting.fitness().prior().position().isEmpty();
    }

    /** The position to compare with other members' after a restart. */
    public Position comparablePosition() {
        return hasPriorPosition()
                ? sighting.positionKind().parse(sighting.fitness().prior().position())
                : received;
    }

    /** True if the member's {@link #comparablePosition} is behind the given one by more than its agent's uncertainty. */
    public boolean isBehind(Position other) {
        return other.beyond(comparablePosition())
                > (hasPriorPosition() ? sighting.fitness().prior().slack() : 0);
    }

    /** True if the member is missing transactions that it had applied, as after a restore from an older snapshot. */
    public boolean lostAppliedTransactions() {
        return missedMark != null
                && (sighting.positionKind().copiedByFollowing() || !received.covers(missedMark.applied()));
    }

    /**
     * True if the member is no longer at its address in the log. The address of an Elasticsearch cluster is valid while any of its nodes
     * has it, whichever node reports.
     */
    public boolean addressDiffers(Member logged) {
        ClusterNode node = sighting.node();
        return !sighting.address().equals(logged.address())
                && (node == null || !(node.nodes().isEmpty() || node.nodes().containsValue(logged.address())));
    }

    /**
     * True if clients and replicas that are sent to this member would go to a stale address. Never true of an Elasticsearch cluster: its
     * DNS records follow its nodes, and the loss of one node must not disable a failover.
     */
    public boolean movedFrom(Member logged) {
        return sighting.node() == null && addressDiffers(logged);
    }

    private static boolean tooFew(Sighting sighting) {
        return sighting.acknowledgers() < sighting.acknowledgersRequired();
    }

    /** True if this member lacks some of what the other's server has purged. It then can't follow the other before it is rebuilt. */
    public boolean lacksPurgedOf(Heard other) {
        return !other.purged.isEmpty() && !received.reaches(other.purged);
    }

    /** True if the member was fenced or drained under this epoch, and takes no writes. */
    public boolean fenced(long epoch) {
        return sighting.fencedEpoch() == epoch && !sighting.writable();
    }

    /** The time since which the member reports being open under this epoch; {@link Long#MAX_VALUE} while it doesn't. */
    public long openedNanos(long epoch) {
        return sighting.openEpoch() == epoch ? since.openedNanos() : Long.MAX_VALUE;
    }

    /** True if the member is the open primary, and somebody else has made its commits wait for fewer acknowledgements than the log says. */
    public boolean waitsForFewer(Group group) {
        return sighting.member().equals(group.primary())
                && sighting.instance().equals(group.primaryInstance())
                && sighting.writable()
                && sighting.acknowledgersRequired() < group.acknowledgers();
    }

    /** True if the member receives from its source and applies what it receives. */
    public boolean replicates() {
        return sighting.receiving() && sighting.applying();
    }
}
