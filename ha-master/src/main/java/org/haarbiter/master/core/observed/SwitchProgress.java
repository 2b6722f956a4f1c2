package org.haarbiter.master.core.observed;

import java.util.Collection;
import java.util.TreeMap;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.master.core.state.Trigger;
import org.jspecify.annotations.Nullable;

/**
 * What this master has seen of a group's current switch, beyond the phase in the log. Times are in ns on its monotonic
 * clock. Only the group's tracker changes it. Confined to the arbiter's thread.
 *
 * <p><b>The invariant:</b> a phase counts from when this master applied it, which is never before its commit. So a
 * restart or a change of the leader can prolong a wait within a phase, but cannot shorten it.
 */
public final class SwitchProgress {
    private long phaseSinceNanos;
    private long abortedNanos = Long.MIN_VALUE;
    private int abandonedPromotions;
    private @Nullable String hookVeto;
    private final TreeMap<String, Position> beforeSelection = new TreeMap<>();

    /** When this master first saw the group's current epoch and phase. */
    public long phaseSinceNanos() {
        return phaseSinceNanos;
    }

    /** When a switchover was last aborted; {@link Long#MIN_VALUE} if the next one need not wait. */
    public long abortedNanos() {
        return abortedNanos;
    }

    /** The number of candidates that the current switch has given up. */
    public int abandonedPromotions() {
        return abandonedPromotions;
    }

    /** Why the pre-switch hook vetoes the current switchover; empty without a veto, null until the hook finishes. */
    public @Nullable String hookVeto() {
        return hookVeto;
    }

    /**
     * What an out-of-sync member had already been seen with when this master selected a primary; null if it is unknown.
     * That selection has put these writes into the minimum position, or has given them up.
     */
    public @Nullable Position beforeSelection(String member) {
        return beforeSelection.get(member);
    }

    /**
     * Records that this master's own selection was applied, so the new primary has no goal yet. Another master may
     * apply it after that primary's first writes.
     */
    public void onOwnSelection(Group group, Collection<ReceivedReport> reports) {
        for (ReceivedReport lastReport : reports) {
            String member = lastReport.report().member();
            HighWaterMarks.Mark mark = lastReport.data().unreachedMark();
            if (group.isLosslessByAcks() && isOutOfSync(group, member)) {
                beforeSelection.put(
                        member,
                        mark == null ? lastReport.received() : mark.received().union(lastReport.received()));
            }
        }
    }

    /** Forgets that position once the member has replicated again, because it may have received reused GTIDs. */
    public void onReport(@Nullable ReceivedReport previous, ReceivedReport latest) {
        String member = latest.report().member();
        if (beforeSelection.containsKey(member)
                && (latest.report().receiving()
                        || (previous != null
                                && previous.report().state() == ServerState.RUNNING
                                && !previous.received().covers(latest.received())))) {
            beforeSelection.remove(member);
        }
    }

    private static boolean isOutOfSync(Group group, String member) {
        Member found = group.members().get(member);
        return found != null && found.status() == MembershipStatus.OUT_OF_SYNC && found.donor() == null;
    }

    /**
     * Records the group's new state in the log.
     *
     * @param previous null if this master has had no state of the group
     * @param primary the latest report of the group's primary; null if there is none
     * @return whether a new phase or epoch has begun
     */
    public boolean onApplied(@Nullable Group previous, Group group, @Nullable ReceivedReport primary, long nowNanos) {
        // It may receive other transactions with the same GTIDs now.
        beforeSelection.keySet().removeIf(member -> !isOutOfSync(group, member));
        Phase before = previous == null ? null : previous.phase();
        Phase phase = group.phase();
        boolean sameEpoch = previous != null && previous.epoch() == group.epoch();
        if (sameEpoch && phase.equals(before)) {
            return false;
        }
        phaseSinceNanos = nowNanos;
        if (sameEpoch && before instanceof Phase.Sealing && phase instanceof Phase.Sealing) {
            // A catch-up has its own timeout, but belongs to the same failover.
            return false;
        }
        if (previous != null && isAbortedSwitchover(previous, group) && !hasYieldedToStop(previous, primary)) {
            abortedNanos = nowNanos;
        }
        if (phase instanceof Phase.Steady) {
            abandonedPromotions = 0;
        } else if (before instanceof Phase.Promoting && phase instanceof Phase.Sealing) {
            abandonedPromotions++;
        }
        if (phase instanceof Phase.Preparing || phase instanceof Phase.Sealing) {
            hookVeto = null;
        }
        return true;
    }

    private static boolean isAbortedSwitchover(Group previous, Group group) {
        Phase before = previous.phase();
        return (before instanceof Phase.Preparing
                        || before instanceof Phase.Draining
                        || before instanceof Phase.Electing)
                && group.primary().equals(previous.primary())
                && (group.phase() instanceof Phase.Steady || group.phase() instanceof Phase.Promoting);
    }

    /** A stop has not had its own attempt yet, and cannot wait for the retry delay. */
    private static boolean hasYieldedToStop(Group previous, @Nullable ReceivedReport primary) {
        return previous.phase() instanceof Phase.Preparing preparing
                && preparing.trigger() != Trigger.AGENT_REQUEST
                && primary != null
                && requestsStop(primary);
    }

    private static boolean requestsStop(ReceivedReport primary) {
        return primary.report().agentStatus().switchoverRequest().isStop();
    }

    /** Ends the retry delay of an earlier switchover if the primary now requests one for a stop, which cannot wait. */
    public void onPrimaryReport(@Nullable ReceivedReport previous, ReceivedReport latest) {
        if (previous != null && !requestsStop(previous) && requestsStop(latest)) {
            abortedNanos = Long.MIN_VALUE;
        }
    }

    /** Records the result of the pre-switch hook: its veto, or an empty string. */
    public void onHookFinished(String veto) {
        hookVeto = veto;
    }

    /** Forgets the result of a hook that ran in an earlier term. */
    public void onLeaderStarted() {
        hookVeto = null;
        // A snapshot may have skipped a member's return.
        beforeSelection.clear();
    }
}
