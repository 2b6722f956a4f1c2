package org.haarbiter.master.core.hearing;

import java.util.TreeMap;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.words.Position;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * Detects MySQL and MariaDB members that have less than they reported before, as after a restore from a snapshot. The member's agent
 * cannot detect that if its own state was restored too. Every master keeps the marks in memory, so they survive a change of leader, but
 * not a restart of that master. Confined to the arbiter's thread.
 */
public final class HighWaterMarks {
    /**
     * The most that a member has reported.
     *
     * @param instance the server process that reported it
     * @param received includes every write that the member was known to have acknowledged. A crash can lose the unapplied part
     * @param applied the part that a durable server keeps in a crash
     */
    public record Mark(String instance, Position received, Position applied) {}

    private final TreeMap<String, Mark> marks = new TreeMap<>();

    /** For each member that is below its mark: when this master first saw that, in monotonic nanoseconds. */
    private final TreeMap<String, Long> belowSinceNanos = new TreeMap<>();

    /**
     * Records a member's report.
     *
     * @param primary the latest report of the group's primary; null if there is none
     * @return the report, {@linkplain Heard#below marked} while the member is below its high-water mark
     */
    public Heard check(Group group, Heard report, @Nullable Heard primary) {
        Sighting s = report.sighting();
        String member = s.member();
        if (!group.positionKind().ofTransactions() || !group.members().containsKey(member) || s.rebuilding()) {
            forget(member);
            return report;
        }
        Mark mark = marks.get(member);
        if (s.state() == ServerState.RUNNING) {
            if (mark == null || reaches(report, mark) || isCurrent(group, report, primary)) {
                marks.put(member, new Mark(s.instance(), report.received(), report.applied()));
                belowSinceNanos.remove(member);
            } else {
                belowSinceNanos.putIfAbsent(member, report.arrivedNanos());
            }
        }
        return mark != null && belowSinceNanos.containsKey(member) ? report.below(mark) : report;
    }

    /** While a process runs, its agent tracks what it drops from its relay log, and repointing a replica does that legitimately. */
    private static boolean reaches(Heard report, Mark mark) {
        boolean sameProcess = report.sighting().instance().equals(mark.instance());
        return report.received().covers(sameProcess ? mark.applied() : mark.received());
    }

    /**
     * True if the member was promoted, or has everything that the primary had after the member fell below its mark. The rest of the mark,
     * such as errant transactions, is not part of the group's history and never comes back.
     */
    private boolean isCurrent(Group group, Heard report, @Nullable Heard primary) {
        Sighting s = report.sighting();
        if (s.member().equals(group.primary())) {
            return s.openEpoch() == group.epoch() && s.instance().equals(group.primaryInstance());
        }
        Long since = belowSinceNanos.get(s.member());
        return since != null
                && primary != null
                && primary.sighting().state() == ServerState.RUNNING
                && primary.sighting().openEpoch() == group.epoch()
                && primary.lookedNanos() >= since
                && report.received().covers(primary.received());
    }

    /** Forgets a member's mark. */
    public void forget(String member) {
        marks.remove(member);
        belowSinceNanos.remove(member);
    }
}
