package org.haarbiter.master.core;

import java.util.Collection;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.master.core.observed.GroupSnapshot;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.rules.EvacuationRules;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/**
 * Decides when a group needn't be judged. A leader can't run all rules on thousands of groups at each heartbeat.
 *
 * <p>A group rests only while its primary is heard of and open, and no switch is under way, wanted or due. News ends the rest at once: an
 * entry, or a heartbeat that differs in more than its figures. Otherwise a rest lasts at most as long as there has been no news. It
 * ends before any member can have fallen silent. So what time or figures alone bring about is seen at most one silence late.
 *
 * <p>A group in which nothing at all is amiss rests on while all its members are heard, and none lags. Its rules are run every {@value
 * #MAX_BACKOFF_TIMEOUTS} silences.
 *
 * <p>A rest only delays a decision. No decision rests on anything that was found before. Confined to the arbiter's thread.
 */
final class EvaluationBackoff {
    private static final int MAX_BACKOFF_TIMEOUTS = 4;

    /** A lag from which on the group is judged in each silence, in ms; or else half of what readers bear. */
    private static final int LAG_THRESHOLD_MILLIS = 1_000;

    /** The share of the time without news that a rest may last, in percent. Groups differ in it, so that their rests end apart. */
    private final int backoffPercent;

    private final long heartbeatTimeoutNanos;
    private long lastChangeNanos = Long.MIN_VALUE;
    private long untilNanos = Long.MIN_VALUE;
    private long lastEvaluatedNanos = Long.MIN_VALUE;
    private int freshMembers;
    private boolean allFresh;

    /** Until when the rest may go on without the rules being run. */
    private long maxUntilNanos = Long.MIN_VALUE;

    EvaluationBackoff(String group, long heartbeatTimeoutNanos) {
        this.backoffPercent = 50 + Math.floorMod(group.hashCode() * 31, 51);
        this.heartbeatTimeoutNanos = heartbeatTimeoutNanos;
    }

    /** Something has happened. The group is judged at the next chance, and often for a while. */
    void reset() {
        lastChangeNanos = Long.MIN_VALUE;
        untilNanos = Long.MIN_VALUE;
        maxUntilNanos = Long.MIN_VALUE;
    }

    /**
     * Lets a rest that has ended go on, if it may.
     *
     * @param members the latest reports of the group's members
     * @return false if the group is to be judged
     */
    boolean tryExtend(Collection<ReceivedReport> members, Timeouts timeouts, long nowNanos) {
        long until = maxUntilNanos;
        for (ReceivedReport lastReport : members) {
            boolean lagging =
                    lastReport.report().lagMillis() > Math.min(LAG_THRESHOLD_MILLIS, timeouts.readMaxLagMillis() / 2);
            until = Math.min(until, lagging ? nowNanos : lastReport.arrivedNanos() + heartbeatTimeoutNanos);
        }
        untilNanos = until > nowNanos ? until : untilNanos;
        return until > nowNanos;
    }

    boolean isActive(long nowNanos) {
        return nowNanos < untilNanos;
    }

    /** True if the group rests, and has had no news for a silence. Its members' goals are then the same from answer to answer. */
    boolean isQuiet(long nowNanos) {
        return isActive(nowNanos) && nowNanos - lastChangeNanos >= heartbeatTimeoutNanos;
    }

    /** True if the group may rest and has had no news since before the given time. */
    boolean isQuietSince(long nanos) {
        return lastChangeNanos != Long.MIN_VALUE && lastChangeNanos < nanos;
    }

    /** True if the group rests, and none of its members is silent. */
    boolean allMembersReachable(long nowNanos) {
        return isActive(nowNanos) && allFresh;
    }

    /** True unless the group has rested ever since before this time. */
    boolean wasEvaluatedSince(long nanos) {
        return untilNanos == Long.MIN_VALUE || lastEvaluatedNanos >= nanos;
    }

    /**
     * The rules were run on this view. A rest begins if it may; a decision that they made is news, and ends it.
     *
     * @param allSkipped true if no rule acts, or holds anything back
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

    /** True if no member waits to follow or to serve, and no order falls due. The nodes of a cluster fall silent one by one. */
    private static boolean isFullyHealthy(GroupSnapshot snapshot, Group group) {
        return !group.positionKind().streamed()
                && snapshot.reports().size() == group.members().size()
                && group.replicas().size() == group.members().size() - 1
                && group.dns().serving().healthy().size() == group.members().size()
                && snapshot.reports().values().stream()
                        .allMatch(lastReport -> lastReport.isReplicating()
                                || lastReport.report().writable())
                && !group.maintenance()
                        .hasDeadlineBy(snapshot.timestampMillis()
                                + (MAX_BACKOFF_TIMEOUTS + 1L)
                                        * snapshot.timeouts().heartbeatTimeoutMillis());
    }

    private static boolean mayBackOff(GroupSnapshot snapshot, Group group) {
        ReceivedReport primary = snapshot.reportOf(group.primary());
        return group.phase() instanceof Phase.Steady
                && primary != null
                && snapshot.isInState(ServerState.RUNNING, group.primary())
                && primary.report().writableEpoch() == group.epoch()
                && !primary.report().rebuilding()
                && !snapshot.primaryRestarted()
                && group.primaryTerm().unmanagedAcks().isEmpty()
                && primary.since().acksShortfallNanos() == Long.MAX_VALUE
                && primary.report().requiredAcks() == group.requiredAcks()
                && !group.maintenance()
                        .hasDeadlineBy(
                                snapshot.timestampMillis() + snapshot.timeouts().heartbeatTimeoutMillis())
                && !EvacuationRules.isMoveDesired(snapshot);
    }
}
