package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.MysqlGtidSet;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the server records the accepted errant transactions that it lacks. That step has its own retry delay and
 * failure, so that it neither delays nor hides the steps that a role needs. Not thread-safe.
 */
final class ErrantAcceptance {
    private static final long RETRY_NANOS = 1_000_000_000;

    private long notBeforeNanos = Long.MIN_VALUE;
    private @Nullable Problem failure;

    /**
     * The step that is due; null for none. Call it only if a fenced server is sealed.
     *
     * @param mayCommit true if this agent has enabled writes at the goal's epoch, and still has the lease
     */
    @Nullable
    Step dueStep(Observation server, Goal goal, boolean mayCommit, long nowNanos) {
        if (goal.errant().accept().isEmpty()) {
            failure = null;
            return null;
        }
        boolean primary = goal.role() == TargetRole.PRIMARY;
        // An empty transaction waits for acks like any other, and would then keep a fence from completing.
        boolean ready = primary
                ? mayCommit && server.writable() && server.syncReplicas() >= server.requiredAcks()
                : (goal.role() == TargetRole.REPLICA || goal.role() == TargetRole.FENCED) && !server.writable();
        boolean due = ready && server.hasValidData() && nowNanos >= notBeforeNanos;
        if (!due && failure == null) {
            return null;
        }
        MysqlGtidSet missing = MysqlGtidSet.parse(goal.errant().accept()).minus(MysqlGtidSet.parse(server.received()));
        if (missing.isEmpty()) {
            failure = null;
            return null;
        }
        return due ? new Step.AcceptErrant(goal.epoch(), missing.toString(), primary) : null;
    }

    void onFinished(@Nullable Problem problem, long nowNanos) {
        failure = problem;
        notBeforeNanos = nowNanos + RETRY_NANOS;
    }

    /** Why the last step failed; null if it did not, or is no longer needed. */
    @Nullable
    Problem failure() {
        return failure;
    }
}
