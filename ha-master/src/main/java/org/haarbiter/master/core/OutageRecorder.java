package org.haarbiter.master.core;

import java.util.ArrayDeque;
import java.util.Locale;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.ReportEntries.OutageRecorded;
import org.jspecify.annotations.Nullable;

/**
 * Collects the periods without writes that no switch accounts for: those that end without one, and the time before a
 * switch that no master observed. Only the primary's agent knows when such a time began. Every master collects them,
 * because an outage often ends with an election. No decision depends on them. Confined to the arbiter's thread.
 */
final class OutageRecorder {
    /** Outages that are closer together count as one, so that a flapping server does not flood the audit log. */
    private static final long SETTLE_NANOS = Nanos.ofMillis(1_000);

    /** A smaller difference between an agent's and a master's start of an outage may be due to their clocks. */
    private static final long MIN_UNOBSERVED_MILLIS = 2_000;

    private static final int MAX_UNLOGGED = 16;

    /**
     * When an outage began.
     *
     * @param nanos the start that this master observed
     * @param lowerBound true if writes may have stopped earlier
     * @param agentMillis when the server last served writes, by its agent's wall clock; 0 if unknown
     * @param notBeforeNanos this master knows that the group served writes then, whatever the agent reports
     */
    record Start(long nanos, boolean lowerBound, long agentMillis, long notBeforeNanos) {}

    /** An outage. If it is {@code switched}, a switch accounts for the part that this master observed. */
    private record Outage(String primary, String cause, Start start, long endNanos, boolean switched) {
        Outage endedAt(long nanos, boolean bySwitch) {
            return new Outage(primary, cause, start, nanos, bySwitch);
        }
    }

    private final ArrayDeque<Outage> unlogged = new ArrayDeque<>();
    private @Nullable Outage current;
    private long lastAgentMillis;

    /** Records that the primary serves no writes. */
    void onDown(Group group, MemberReport primary, Start start, long nowNanos) {
        if (current != null || (isSwitching(group) && start.agentMillis() == lastAgentMillis)) {
            return;
        }
        lastAgentMillis = start.agentMillis();
        Outage last = unlogged.peekLast();
        current = last != null && !last.switched() && start.nanos() - last.endNanos() < SETTLE_NANOS
                ? unlogged.removeLast()
                : new Outage(primary.member(), cause(primary), start, 0, false);
        onApplied(group, nowNanos);
    }

    private static String cause(MemberReport primary) {
        if (primary.state() != ServerState.RUNNING) {
            return "the server of " + primary.member() + " was "
                    + primary.state().name().toLowerCase(Locale.ROOT)
                    + (primary.detail().isEmpty() ? "" : " (" + primary.detail() + ")");
        }
        return primary.member() + (primary.writable() ? " had blocked commits" : " was read-only");
    }

    /** Records that the primary serves writes. */
    void onUp(long nowNanos) {
        end(nowNanos, false);
    }

    /** Leaves the rest of the current outage to a switch that has started. */
    void onApplied(Group group, long nowNanos) {
        if (current != null && (isSwitching(group) || !current.primary().equals(group.primary()))) {
            end(nowNanos, isSwitching(group));
        }
    }

    private static boolean isSwitching(Group group) {
        return group.unfinishedSwitch() != null || group.isJustAdopted();
    }

    private void end(long nowNanos, boolean switched) {
        if (current != null) {
            if (unlogged.size() == MAX_UNLOGGED) {
                unlogged.removeFirst();
            }
            unlogged.addLast(current.endedAt(nowNanos, switched));
            current = null;
        }
    }

    /** Forgets the outages that have ended, because the leader has logged them. */
    void onLogged() {
        unlogged.clear();
    }

    /** Removes and returns the oldest outage that should be logged; null if there is none. */
    @Nullable
    OutageRecorded take(Group group, long nowNanos, long timestampMillis) {
        while (!unlogged.isEmpty() && nowNanos - unlogged.getFirst().endNanos() >= SETTLE_NANOS) {
            Outage outage = unlogged.removeFirst();
            OutageRecorded entry = toEntry(group, outage, nowNanos, timestampMillis);
            if (!outage.switched()
                    || entry.startMillis() < wallMillis(outage.start().nanos(), nowNanos, timestampMillis)) {
                return entry;
            }
        }
        return null;
    }

    /**
     * The outage that continues and has no switch, up to now; null if there is none.
     *
     * @param silence the start of the primary's silence, if that is long enough to count; otherwise null
     */
    @Nullable
    OutageRecorded ongoing(Group group, @Nullable Start silence, long nowNanos, long timestampMillis) {
        Outage outage = current == null && silence != null && !isSwitching(group)
                ? new Outage(group.primary(), group.primary() + " is unreachable", silence, 0, false)
                : current;
        return outage == null ? null : toEntry(group, outage.endedAt(nowNanos, false), nowNanos, timestampMillis);
    }

    private static OutageRecorded toEntry(Group group, Outage outage, long nowNanos, long timestampMillis) {
        Start start = outage.start();
        long observedMillis = wallMillis(start.nanos(), nowNanos, timestampMillis);
        long reportedMillis =
                Math.max(start.agentMillis(), wallMillis(start.notBeforeNanos(), nowNanos, timestampMillis));
        boolean beganEarlier = start.agentMillis() > 0 && observedMillis - reportedMillis >= MIN_UNOBSERVED_MILLIS;
        return new OutageRecorded(
                group.name(),
                outage.primary(),
                beganEarlier ? reportedMillis : observedMillis,
                wallMillis(outage.endNanos(), nowNanos, timestampMillis),
                start.lowerBound(),
                outage.switched() ? "no master observed this part of the outage before a switch" : outage.cause(),
                timestampMillis);
    }

    private static long wallMillis(long nanos, long nowNanos, long timestampMillis) {
        return timestampMillis - (nowNanos - nanos) / 1_000_000;
    }
}
