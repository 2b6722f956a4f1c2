package org.haarbiter.master.core.hearing;

import java.util.TreeMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.words.Position;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Detects members that have less than they reported before, as after a restore from a snapshot. The member's agent cannot detect that if
 * its own state was restored too. Every master keeps the marks in memory, so they survive a change of leader. A master without a recent
 * mark of a restarted server marks its reports as {@linkplain Heard#unverified unverified}. Confined to the arbiter's thread.
 */
public final class HighWaterMarks {
    /**
     * The most that a member has reported.
     *
     * @param instance the server process that reported it
     * @param received includes every write that the member was known to have acknowledged. A crash can lose the unapplied part
     * @param applied the part that a durable server keeps in a crash
     * @param openEpoch the epoch under which the member was the writable primary; 0 if it wasn't
     * @param arrivedNanos when the report arrived, on the master's monotonic clock
     */
    public record Mark(String instance, Position received, Position applied, long openEpoch, long arrivedNanos) {}

    private static final class Tracked {
        private Mark mark;

        /** False if the mark itself may come from restored data. */
        private boolean verified;

        /** True if the mark's process was reported as exited, so that it acknowledged nothing later. */
        private boolean exited;

        /** When this master first saw the member below its mark; null while it isn't. */
        private @Nullable Long belowSinceNanos;

        Tracked(Mark mark) {
            this.mark = mark;
        }
    }

    private final TreeMap<String, Tracked> members = new TreeMap<>();
    private final long heartbeatTimeoutNanos;

    /** When a primary was last seen to advance. A mark that is much older says nothing about what its member acknowledged since. */
    private long writtenNanos = Long.MIN_VALUE;

    public HighWaterMarks(long heartbeatTimeoutNanos) {
        this.heartbeatTimeoutNanos = heartbeatTimeoutNanos;
    }

    /**
     * Records a member's report.
     *
     * @param primary the latest report of the group's primary; null if there is none
     * @return the report, {@linkplain Heard#below marked} while the member is below its high-water mark
     */
    public Heard check(@Nullable Group group, Heard report, @Nullable Heard primary) {
        Sighting s = report.sighting();
        String member = s.member();
        boolean confirmed = !s.contents().unconfirmedStart();
        if (group == null
                || s.positionKind() != group.positionKind()
                || !group.members().containsKey(member)
                || s.rebuilding()) {
            forget(member);
            // A restarted master hears agents before it has applied its log, and may decide on these reports.
            return confirmed ? report : report.asUnverified();
        }
        if (s.openEpoch() == group.epoch()) {
            writtenNanos = Math.max(writtenNanos, report.since().receivedNanos());
        }
        boolean exited = s.state() == ServerState.DEAD;
        Tracked known = members.get(member);
        if (known == null) {
            // The report of an exited server has the last position that its agent saw, if any.
            if (s.state() != ServerState.RUNNING
                    && !(exited && !report.received().isEmpty())) {
                return confirmed ? report : report.asUnverified();
            }
            known = new Tracked(markOf(report));
            members.put(member, known);
        }
        if (s.state() == ServerState.RUNNING) {
            compare(known, group, report, primary);
        } else if (exited
                && s.instance().equals(known.mark.instance())
                && known.belowSinceNanos == null
                && report.received().covers(known.mark.received())) {
            known.mark = markOf(report);
            known.verified |= confirmed;
            known.exited = true;
        }
        Heard checked = confirmed || known.verified ? report : report.asUnverified();
        return known.belowSinceNanos == null ? checked : checked.below(known.mark);
    }

    private void compare(Tracked known, Group group, Heard report, @Nullable Heard primary) {
        Sighting s = report.sighting();
        if (!reaches(report, known.mark) && !isCurrent(known, group, report, primary)) {
            known.verified = false;
            if (known.belowSinceNanos == null) {
                known.belowSinceNanos = report.arrivedNanos();
            }
            return;
        }
        boolean recent = known.exited
                || s.instance().equals(known.mark.instance())
                || writtenNanos <= known.mark.arrivedNanos() + heartbeatTimeoutNanos;
        known.verified = !s.contents().unconfirmedStart() || (known.verified && recent);
        known.belowSinceNanos = null;
        // A restarted Redis server's position replaces the mark only once the server is part of the group's history
        // again.
        if (!s.positionKind().copiedByFollowing() || s.historyComplete()) {
            known.mark = markOf(report);
            known.exited = false;
        }
    }

    private static Mark markOf(Heard report) {
        Sighting s = report.sighting();
        return new Mark(
                s.instance(),
                report.comparablePosition(),
                report.hasPriorPosition() ? report.comparablePosition() : report.applied(),
                s.openEpoch(),
                report.arrivedNanos());
    }

    private static boolean reaches(Heard report, Mark mark) {
        Sighting s = report.sighting();
        PositionKind kind = s.positionKind();
        boolean sameProcess = s.instance().equals(mark.instance());
        if (kind.ofTransactions() && sameProcess && mark.openEpoch() > 0 && s.openEpoch() == mark.openEpoch()) {
            // An operator may delete an unused GTID domain on a MariaDB primary.
            return mark.applied().forgottenBy(report.applied()).isEmpty();
        }
        if (!kind.copiedByFollowing()) {
            // While a process runs, its agent tracks what it drops from its relay log, and repointing a replica does
            // that
            // legitimately. What a stream's consumer has not applied is still in the stream.
            return report.received().covers(sameProcess || kind.streamed() ? mark.applied() : mark.received());
        }
        if (report.hasPriorPosition()) {
            return !s.fitness().prior().rolledBack() && !report.isBehind(mark.received());
        }
        // An empty server, or one that has loaded a file without an offset, has no position to compare.
        if (report.received().transactions() <= 1 || report.received().covers(mark.received())) {
            return true;
        }
        // A running server may begin an unrelated history, for example when it frees its backlog.
        return s.historyComplete() && !(sameProcess && mark.received().covers(report.received()));
    }

    /**
     * True if the member was promoted after its mark, or has everything that the primary had after the member fell below its mark. The
     * rest of the mark, such as errant transactions, is not part of the group's history and never comes back.
     */
    private static boolean isCurrent(Tracked known, Group group, Heard report, @Nullable Heard primary) {
        Sighting s = report.sighting();
        if (s.member().equals(group.primary())) {
            return s.openEpoch() == group.epoch()
                    && s.instance().equals(group.primaryInstance())
                    && known.mark.openEpoch() != group.epoch();
        }
        Long since = known.belowSinceNanos;
        return since != null
                && primary != null
                && primary.sighting().state() == ServerState.RUNNING
                && primary.sighting().openEpoch() == group.epoch()
                && primary.missedMark() == null
                && primary.lookedNanos() >= since
                && report.received().covers(primary.received());
    }

    /** Forgets a member's mark. */
    public void forget(String member) {
        members.remove(member);
    }
}
