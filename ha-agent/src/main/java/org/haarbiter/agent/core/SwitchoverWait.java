package org.haarbiter.agent.core;

import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long a planned stop waits for the switchover that it has requested. The wait includes the member's return
 * as a replica, because the new primary may need its acks, and an agent that has stopped could not repoint it. Safety
 * does not depend on the wait: a stop at any moment is like a crash. Times are local monotonic nanoseconds. Not
 * thread-safe.
 */
public final class SwitchoverWait {
    /** How a wait has ended. */
    public enum Outcome {
        /** The server is not a running primary. */
        NOT_NEEDED,
        /** The member replicates from a new primary. */
        SWITCHED,
        /** The member is no longer the primary, and is not a replica yet. */
        FENCED,
        /** The member is still the primary. */
        TIMED_OUT
    }

    private final SwitchoverRequest stop;
    private final long idleNanos;
    private final long deadlineNanos;
    private long idleDeadlineNanos;
    private boolean wasPrimary;

    /**
     * Starts a wait.
     *
     * @param idleMillis the timeout while no switchover is in progress: for its start, and for the return of a stopping
     *     server as a replica. The leader sends no rejection, because its reason may pass, as when the only candidate
     *     has just been restarted
     * @param maxMillis the timeout for the entire wait
     */
    public SwitchoverWait(SwitchoverRequest stop, long idleMillis, long maxMillis, long nowNanos) {
        this.stop = stop;
        this.idleNanos = AgentTimeouts.nanos(idleMillis);
        this.deadlineNanos = nowNanos + AgentTimeouts.nanos(maxMillis);
        this.idleDeadlineNanos = nowNanos + idleNanos;
    }

    /** Returns the outcome for the agent's latest goal and report; null while the stop must wait. */
    public @Nullable Outcome poll(@Nullable Goal goal, @Nullable MemberReport report, long nowNanos) {
        if (report == null || report.state() == ServerState.DEAD) {
            return Outcome.NOT_NEEDED;
        }
        if (goal != null && goal.role() == TargetRole.OBSERVE) {
            return Outcome.NOT_NEEDED;
        }
        boolean drained = goal != null && goal.role() == TargetRole.DRAINED;
        // An agent that has just started has no goal yet.
        boolean primary = goal == null ? report.writable() : drained || goal.role() == TargetRole.PRIMARY;
        wasPrimary |= primary;
        if (!wasPrimary) {
            return Outcome.NOT_NEEDED;
        }
        // Without its agent the server would keep running, but never acknowledge the new primary's commits.
        if (drained
                || (!primary && stop == SwitchoverRequest.AGENT_STOP)
                || (goal != null && goal.target() instanceof RoleGoal.Primary target && target.switchoverStarted())) {
            idleDeadlineNanos = nowNanos + idleNanos;
        }
        boolean timedOut = nowNanos - idleDeadlineNanos >= 0 || nowNanos - deadlineNanos >= 0;
        if (primary) {
            return timedOut ? Outcome.TIMED_OUT : null;
        }
        if (report.receiving()) {
            return Outcome.SWITCHED;
        }
        return timedOut ? Outcome.FENCED : null;
    }
}
