package org.haarbiter.master.core;

import java.util.Collection;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.MemberClock;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.acks.UnmanagedAcksRule;
import org.haarbiter.master.core.rules.switchover.EvacuationRules;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/**
 * Decides when the evaluation of a group can be skipped. A leader cannot run all rules on thousands of groups at each
 * heartbeat.
 *
 * <p>A group backs off only while its primary is reachable and writable and no switch is in progress, requested or due.
 * A change ends the backoff immediately: a log entry, or a heartbeat that differs in more than its progress values.
 * Otherwise a backoff lasts at most as long as the group has been unchanged, and ends before any member can time out.
 * Conditions that depend only on time or progress values are thus detected at most one heartbeat timeout late.
 *
 * <p>A fully healthy group extends its backoff while all members are reachable and none lags. Its rules run every
 * {@value #MAX_BACKOFF_TIMEOUTS} heartbeat timeouts.
 *
 * <p>A backoff only delays a decision; no decision uses the result of an earlier evaluation. Confined to the arbiter's
 * thread.
 */
final class EvaluationBackoff {
    private static final int MAX_BACKOFF_TIMEOUTS = 4;

    /**
     * Above this lag, or half the maximum read lag if that is lower, the group is evaluated once per heartbeat timeout.
     */
    private static final int LAG_THRESHOLD_MILLIS = 1_000;

    /**
     * Backoff duration as a percentage of the time without changes. Varies by group so that backoffs do not end
     * together.
     */
    private final int backoffPercent;

    private final long heartbeatTimeoutNanos;
    private long lastChangeNanos = Long.MIN_VALUE;
    private long untilNanos = Long.MIN_VALUE;
    private long lastEvaluatedNanos = Long.MIN_VALUE;
    private int freshMembers;
    private boolean allFresh;

    /** The limit up to which the backoff can be extended without running the rules. */
    private long maxUntilNanos = Long.MIN_VALUE;

    EvaluationBackoff(String group, long heartbeatTimeoutNanos) {
        this.backoffPercent = 50 + Math.floorMod(group.hashCode() * 31, 51);
        this.heartbeatTimeoutNanos = heartbeatTimeoutNanos;
    }

    /** Records a change. The group is evaluated at the next opportunity, and frequently for a while. */
    void reset() {
        lastChangeNanos = Long.MIN_VALUE;
        untilNanos = Long.MIN_VALUE;
        maxUntilNanos = Long.MIN_VALUE;
    }

    /**
     * Extends an expired backoff if possible.
     *
     * @param members the latest reports of the group's members
     * @return false if the group must be evaluated
     */
    boolean tryExtend(Collection<ReceivedReport> members, RuleSettings settings, long nowNanos) {
        long until = maxUntilNanos;
        for (ReceivedReport lastReport : members) {
            boolean lagging =
                    lastReport.report().lagMillis() > Math.min(LAG_THRESHOLD_MILLIS, settings.readMaxLagMillis() / 2);
            until = Math.min(until, lagging ? nowNanos : lastReport.arrivedNanos() + heartbeatTimeoutNanos);
        }
        untilNanos = until > nowNanos ? until : untilNanos;
        return until > nowNanos;
    }

    boolean isActive(long nowNanos) {
        return nowNanos < untilNanos;
    }

    /**
     * True if the group is backing off and has not changed for a heartbeat timeout. Its members' goals are then
     * constant.
     */
    boolean isQuiet(long nowNanos) {
        return isActive(nowNanos) && nowNanos - lastChangeNanos >= heartbeatTimeoutNanos;
    }

    /** True if the group may back off and has not changed since before the given time. */
    boolean isQuietSince(long nanos) {
        return lastChangeNanos != Long.MIN_VALUE && lastChangeNanos < nanos;
    }

    /** True if the group is backing off and all its members are reachable. */
    boolean allMembersReachable(long nowNanos) {
        return isActive(nowNanos) && allFresh;
    }

    /** True unless the group has been backing off since before this time. */
    boolean wasEvaluatedSince(long nanos) {
        return untilNanos == Long.MIN_VALUE || lastEvaluatedNanos >= nanos;
    }

    /**
     * Records that the rules ran on this snapshot, and starts a backoff if possible. A resulting decision is a change
     * and ends it.
     *
     * @param allSkipped true if no rule fired or blocked
     */
    void onEvaluated(GroupSnapshot snapshot, boolean allSkipped) {
        long now = snapshot.nowNanos();
        lastEvaluatedNanos = now;
        Group group = snapshot.group();
        if (group == null || !mayBackOff(snapshot, group)) {
            reset();
            return;
        }
        int freshCount = 0;
        long until = Long.MAX_VALUE;
        for (String member : group.members().keySet()) {
            ReceivedReport lastReport = snapshot.reportOf(member);
            if (lastReport != null && snapshot.isFresh(member)) {
                freshCount++;
                until = Math.min(until, lastReport.arrivedNanos() + heartbeatTimeoutNanos);
            }
        }
        if (lastChangeNanos == Long.MIN_VALUE || freshCount != freshMembers) {
            lastChangeNanos = now;
        }
        freshMembers = freshCount;
        allFresh = freshCount == group.members().size();
        untilNanos = Math.min(until, now + (now - lastChangeNanos) / 100 * backoffPercent);
        maxUntilNanos = allSkipped && allFresh && isFullyHealthy(snapshot, group)
                ? now
                        + Math.min(now - lastChangeNanos, MAX_BACKOFF_TIMEOUTS * heartbeatTimeoutNanos)
                                / 100
                                * backoffPercent
                : Long.MIN_VALUE;
    }

    /**
     * True if every member is in sync and serving, and no deadline is near. False for clustered members, whose nodes
     * time out one by one.
     */
    private static boolean isFullyHealthy(GroupSnapshot snapshot, Group group) {
        return !group.protocol().streamed()
                && snapshot.reports().size() == group.members().size()
                && group.replicas().size() == group.members().size() - 1
                && group.dns().serving().healthy().size() == group.members().size()
                && snapshot.reports().values().stream()
                        .allMatch(lastReport -> lastReport.isReplicating()
                                || lastReport.report().writable())
                && !group.maintenance()
                        .hasDeadlineBy(snapshot.timestampMillis()
                                + (MAX_BACKOFF_TIMEOUTS + 1L)
                                        * snapshot.settings().heartbeatTimeoutMillis());
    }

    private static boolean mayBackOff(GroupSnapshot snapshot, Group group) {
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return group.phase() instanceof Phase.Steady
                && primary != null
                && snapshot.isInState(ServerState.RUNNING, group.primary())
                && primary.report().writableEpoch() == group.epoch()
                && primary.data().isValid()
                && !snapshot.primaryRestarted()
                && group.primaryTerm().unmanagedAcks().isEmpty()
                && (!group.commitsWait() || UnmanagedAcksRule.unidentifiedClients(snapshot) <= 0)
                && primary.sinceNanos(MemberClock.ACKS_SHORTFALL) == Long.MAX_VALUE
                && primary.report().requiredAcks() == group.requiredAcks()
                && !group.maintenance()
                        .hasDeadlineBy(
                                snapshot.timestampMillis() + snapshot.settings().heartbeatTimeoutMillis())
                && snapshot.state().runningTransition(group.name()) == null
                && group.members().values().stream().allMatch(member -> member.addition() == null)
                && !EvacuationRules.isMoveDesired(snapshot);
    }
}
