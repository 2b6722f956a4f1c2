package org.haarbiter.agent.daemon;

import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.common.join.JoinProgress;
import org.haarbiter.common.join.JoinProgress.State;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.jspecify.annotations.Nullable;

/** Derives the {@link JoinProgress} from an agent's latest goal and report. Stateless. */
final class JoinProgressDescriber {
    private JoinProgressDescriber() {}

    /** Each argument is null until the agent has one. */
    static JoinProgress describe(@Nullable Goal goal, @Nullable MemberReport report, @Nullable ServerHealth health) {
        if (goal == null || report == null || health == null) {
            return new JoinProgress(State.RUNNING, "Waiting for the masters' first instruction.");
        }
        if (health.replicating() && goal.role() == TargetRole.REPLICA) {
            return new JoinProgress(State.DONE, "This server is a " + goal.reason() + ", and has caught up.");
        }
        if (health.writableEpoch() > 0) {
            return new JoinProgress(State.DONE, "This server is the primary.");
        }
        for (Problem problem : report.problems()) {
            if (problem.code() == ProblemCode.REBUILD_IN_PROGRESS) {
                return new JoinProgress(State.RUNNING, problem.message());
            }
        }
        PreparationStatus preparation = report.preparation();
        if (preparation != null && !preparation.error().isEmpty()) {
            return new JoinProgress(
                    State.BLOCKED,
                    Problem.withPeriod("The server cannot get the group's settings yet: " + preparation.error()));
        }
        if (!report.agentStatus().commandFailure().isEmpty()) {
            return new JoinProgress(State.BLOCKED, report.agentStatus().commandFailure());
        }
        return goal.role() == TargetRole.REPLICA
                ? new JoinProgress(State.RUNNING, "Catching up as a " + goal.reason() + ".")
                : new JoinProgress(
                        goal.role() == TargetRole.OBSERVE ? State.BLOCKED : State.RUNNING,
                        Problem.withPeriod("Not a replica yet: " + goal.reason()));
    }
}
