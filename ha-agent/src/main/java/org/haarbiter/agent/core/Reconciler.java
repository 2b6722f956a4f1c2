package org.haarbiter.agent.core;

import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.common.model.position.Position;
import org.jspecify.annotations.Nullable;

/** The steps that the engine was told to take, what they have done to the server, and which comes next. One thread. */
final class Reconciler {
    private final EngineCapabilities capabilities;
    private final AgentTimeouts timeouts;
    private final HeartbeatTracker heartbeats;
    private final WriteLease lease;
    private final FencingPolicy fencingPolicy;
    private final DataCompleteness completeness;
    private final AckTracker acks;
    private final ClientEviction eviction;
    private final RevertedSettings drifts = new RevertedSettings();

    private EnforcementState state;
    private @Nullable Step runningStep;
    private boolean fencing;

    /** A seal, fence or drain that has returned; it counts once an observation that began later confirms it. */
    private @Nullable Step unconfirmed;

    private long confirmableNanos;

    /** True if a partial response confirmed the fence or drain, and no response has included the server's position since. */
    private boolean fencedPositionStale;

    private @Nullable Step lastFollow;

    private @Nullable Step lastStep;
    private long retryNanos = Long.MIN_VALUE;
    private @Nullable Problem failure;

    /** When this agent itself opened writes; unlike {@link EnforcementState#writableSinceNanos} not when it found them open. */
    private long promotedNanos = Long.MIN_VALUE;

    private long rebuildNotBeforeNanos = Long.MIN_VALUE;

    /** The epoch of the newest rebuild. A rebuild that another epoch asks for needn't wait. */
    private long rebuiltEpoch;

    /** True if the server has been rebuilt since it last worked as a part of the group. */
    private boolean rebuilt;

    /**
     * Starts without any step taken.
     *
     * @param leftWritable true if an earlier agent may have left the server open
     */
    Reconciler(
            EngineCapabilities capabilities,
            AgentTimeouts timeouts,
            HeartbeatTracker heartbeats,
            WriteLease lease,
            FencingPolicy fencingPolicy,
            DataCompleteness completeness,
            ClientEviction eviction,
            boolean leftWritable) {
        this.capabilities = capabilities;
        this.timeouts = timeouts;
        this.heartbeats = heartbeats;
        this.lease = lease;
        this.fencingPolicy = fencingPolicy;
        this.completeness = completeness;
        this.eviction = eviction;
        this.acks = new AckTracker(heartbeats);
        this.state = EnforcementState.initial(leftWritable);
    }

    // What was done.

    EnforcementState state() {
        return state;
    }

    /** True if the answer to a question of the given time shows the effect of opening the server. */
    boolean reflectsWritesEnabled(long requestedNanos) {
        return requestedNanos > state.writableSinceNanos();
    }

    /** How many acknowledgements commits wait for, and will until the next answer. */
    int requiredAcks(Observation server, long fullResponseNanos) {
        return acks.requiredAcks(
                server, state.writableEpoch() == 0 || reflectsWritesEnabled(fullResponseNanos), runningStep);
    }

    /**
     * The fenced epoch to report to the masters; 0 for none. The leader takes the position in the same report as final, so a fence or
     * drain is reported only with a position that was read after it.
     */
    long reportedFencedEpoch() {
        return fencedPositionStale ? 0 : state.fencedEpoch();
    }

    boolean isFencing() {
        return fencing;
    }

    /** True if the server is being rebuilt, or is to be rebuilt. However good its position looks, an operator doesn't trust its data. */
    boolean isRebuilding(@Nullable Goal goal) {
        return runningStep instanceof Step.Rebuild
                || (goal != null && goal.role() == TargetRole.REBUILT && !isRebuilt());
    }

    /** True if no step is under way, and the last step hasn't failed. */
    boolean isSteady() {
        return isIdle() && failure == null;
    }

    private boolean isIdle() {
        return runningStep == null && !fencing && unconfirmed == null;
    }

    /** Why the last step failed; null where it didn't. */
    @Nullable
    Problem failure() {
        return failure != null ? failure : eviction.failure();
    }

    /** True if no readers may be sent to the server: it rejects them, or they would be disconnected. */
    boolean rejectsReads(Observation server) {
        return server.eligibility().rejectsReads() || eviction.isActive();
    }

    /** The settings that somebody else has changed lately. */
    List<Problem> drifts(long nowNanos) {
        return drifts.problems(nowNanos);
    }

    // What was seen.

    /**
     * Takes an observation of a server that takes commands.
     *
     * @param requestedNanos when the server was asked
     * @param effectiveNanos the time up to which the effects of finished steps show in the observation
     */
    void onObservation(
            @Nullable Observation before,
            Observation current,
            @Nullable Goal goal,
            long requestedNanos,
            long effectiveNanos) {
        Step step = unconfirmed;
        // A seal is worth as much as the position that comes with it.
        boolean conclusive = step instanceof Step.Seal ? current.fullResponse() : current.responded();
        if (!conclusive
                && step != null
                && goal != null
                && (step.epoch() != goal.epoch() || (step instanceof Step.Seal && goal.role() == TargetRole.REPLICA))) {
            // Nobody waits for this step any more, and the next one may be what makes the server answer.
            unconfirmed = null;
        }
        if (!current.responded()) {
            return;
        }
        boolean writable = goal != null && state.writableEpoch() > 0 && state.writableEpoch() == goal.epoch();
        state = state.afterProbe(current, requestedNanos);
        // An order to open writes that had its lease may still be carried out after the fence.
        if (step != null
                && conclusive
                && effectiveNanos >= confirmableNanos
                && !(runningStep instanceof Step.Promote)) {
            unconfirmed = null;
            state = state.afterConfirmation(step, current);
            fencedPositionStale = true;
        }
        fencedPositionStale &= !current.fullResponse();
        if (goal != null && before != null && isIdle() && before.instance().equals(current.instance())) {
            if (current.fullResponse() && state.writableEpoch() > 0 && state.writableEpoch() == goal.epoch()) {
                acks.detectDrift(current, goal, requestedNanos, drifts);
            }
            if (writable && goal.role() == TargetRole.PRIMARY && before.writable() && !current.writable()) {
                drifts.recordReadOnlyDrift(requestedNanos);
            }
            drifts.detectReplicaDrift(before, current, goal, requestedNanos);
        }
    }

    /** Records that the process has ended, so that no order to it counts any more. */
    void onProcessExit() {
        state = state.afterExit();
    }

    /** Forgets the earlier steps, since there is a new process, or a cluster that another agent spoke for. */
    void reset() {
        state = state.reset();
        lastFollow = null;
        unconfirmed = null;
        lastStep = null;
    }

    /**
     * Starts over as after a restart, since the agent that speaks for the cluster has changed. One agent doesn't know what another has
     * done to the cluster.
     */
    void onActiveAgentChanged() {
        state = state.afterWritesDisabled();
        reset();
    }

    /** Takes a changed goal. A failure under the previous goal says nothing about the new goal. */
    void onGoalChanged(Goal goal) {
        retryNanos = Long.MIN_VALUE;
        failure = null;
        rebuilt &= goal.role() != TargetRole.REPLICA && goal.role() != TargetRole.PRIMARY;
    }

    // What comes next.

    /** When a step may be taken again; {@link Long#MAX_VALUE} for none. */
    long retryNanos() {
        return retryNanos == Long.MIN_VALUE ? Long.MAX_VALUE : retryNanos;
    }

    /** As {@link AgentCore#nextStep} says. */
    @Nullable
    Step nextStep(Observation server, long fullResponseNanos, @Nullable Goal goal, long nowNanos) {
        if (goal != null) {
            eviction.update(server, goal, nowNanos);
        }
        Step fence = fencingPolicy.dueFence(server, goal, state, runningStep, nowNanos);
        if (fence != null || fencing) {
            fencingPolicy.updateDeadline(server, goal, state, requiredAcks(server, fullResponseNanos));
        }
        if (fence != null) {
            if (fencing || isBackingOff(fence, nowNanos)) {
                return null;
            }
            fencing = true;
            return fence;
        }
        if (goal == null
                || !isIdle()
                || !FencingPolicy.acceptsCommands(server)
                || !heartbeats.isGoalForCurrentProcess()) {
            return null;
        }
        Step step = desiredStep(server, fullResponseNanos, goal, nowNanos);
        if (step == null || isBackingOff(step, nowNanos)) {
            runningStep = eviction.start(server, goal, nowNanos);
            return runningStep;
        }
        state = state.beforeStep(step);
        if (step instanceof Step.Follow) {
            completeness.onFollow();
        }
        runningStep = step;
        return step;
    }

    /** As {@link AgentCore#fenceBeforeStop} says. */
    Step.@Nullable Fence fenceBeforeStop(
            Observation server, long fullResponseNanos, @Nullable Goal goal, long nowNanos) {
        fencingPolicy.updateDeadline(server, goal, state, requiredAcks(server, fullResponseNanos));
        return fencingPolicy.fenceBeforeStop(server, goal, state, runningStep, promotedNanos, nowNanos);
    }

    private boolean isBackingOff(Step step, long nowNanos) {
        return lastStep != null && lastStep.getClass() == step.getClass() && nowNanos < retryNanos;
    }

    private @Nullable Step desiredStep(Observation server, long fullResponseNanos, Goal goal, long nowNanos) {
        return switch (goal.role()) {
            case OBSERVE -> null;
            // Whoever is fenced is sealed, too: what an older source still sends, and its own commits that still
            // wait, would part it from the new one after its position was compared.
            case FENCED, SEALED -> state.sealedEpoch() == goal.epoch() ? null : new Step.Seal(goal.epoch());
            case REBUILT -> rebuildStep(server, goal, nowNanos);
            case PRIMARY -> primaryStep(server, fullResponseNanos, goal, nowNanos);
            case DRAINED -> state.fencedEpoch() == goal.epoch() ? null : new Step.Drain(goal.epoch());
            case KILLED -> new Step.Kill(goal.epoch());
            case REPLICA -> {
                Step.Follow follow = new Step.Follow(
                        goal.epoch(), new FollowRequest(Objects.requireNonNull(goal.source()), goal.sendsAcks()));
                boolean converged = lastFollow instanceof Step.Follow before
                        && before.request().equals(follow.request())
                        && replicatesFromSource(server, goal)
                        && server.sendsAcks() == goal.sendsAcks()
                        && !server.writable();
                yield converged ? null : follow;
            }
        };
    }

    /**
     * True if the server needs no further copy. No agent copies a cluster: an operator restores it, and its position tells when it is
     * whole.
     */
    private boolean isRebuilt() {
        return rebuilt || capabilities.positionKind().streamed();
    }

    static boolean replicatesFromSource(Observation server, Goal goal) {
        return server.receiving() && Objects.equals(server.source(), goal.source());
    }

    /** False once a copy has begun to replace the server's data. A server whose log was reset still has its data. */
    private static boolean hasOwnData(Observation server) {
        return !server.rebuilding()
                || server.problems().stream()
                        .limit(1)
                        .anyMatch(problem -> problem.code() == ProblemCode.REBUILD_REQUIRED);
    }

    /**
     * The next step of a rebuild; null for none. The server is sealed first, so that its position is final, then rebuilt until a copy is
     * whole. Rows may be missing whatever its position says. An agent that restarts after the copy, but before the member joins, copies
     * once more.
     */
    private @Nullable Step rebuildStep(Observation server, Goal goal, long nowNanos) {
        if (!server.rebuilding() && state.sealedEpoch() != goal.epoch()) {
            return new Step.Seal(goal.epoch());
        }
        Position received = capabilities.positionKind().parse(server.received());
        boolean complete = isRebuilt()
                && !server.rebuilding()
                && capabilities.positionKind().parse(goal.primaryPosition()).covers(received)
                && capabilities.positionKind().parse(server.applied()).covers(received)
                && received.canResumeFrom(capabilities.positionKind().parse(goal.targetPosition()));
        // A copy is newer than what the leader has heard of the primary yet.
        return complete || (rebuiltEpoch == goal.epoch() && nowNanos < rebuildNotBeforeNanos)
                ? null
                : new Step.Rebuild(
                        goal.epoch(),
                        Objects.requireNonNull(goal.source()),
                        goal.primaryPosition(),
                        hasOwnData(server));
    }

    private @Nullable Step primaryStep(Observation server, long fullResponseNanos, Goal goal, long nowNanos) {
        boolean writable = state.writableEpoch() == goal.epoch();
        if ((!writable || reflectsWritesEnabled(fullResponseNanos)) && acks.hasUnreportedShortfall(server, goal)) {
            return null;
        }
        if (!writable) {
            if (server.writable() && goal.targetPosition().isEmpty() && server.requiredAcks() == goal.requiredAcks()) {
                // A new agent beside an open primary, or the same primary under a new epoch: nothing has to move.
                onWritesEnabled(goal.epoch(), goal.requiredAcks(), nowNanos);
                state = state.afterPromotionFinished(goal.epoch());
                return null;
            }
            return lease.allows(goal.epoch(), nowNanos)
                    ? new Step.Promote(
                            goal.epoch(), new PromoteRequest(goal.epoch(), goal.targetPosition(), goal.requiredAcks()))
                    : null;
        }
        if (!reflectsWritesEnabled(fullResponseNanos)) {
            return null;
        }
        if (server.requiredAcks() != goal.requiredAcks()) {
            return new Step.SetRequiredAcks(goal.epoch(), server.requiredAcks(), goal.requiredAcks());
        }
        // Not at once: the first writes wait for followers to attach, and settling takes the server's time.
        boolean due = nowNanos >= state.writableSinceNanos() + AgentTimeouts.nanos(timeouts.retryMillis());
        return state.promotionFinishedEpoch() == goal.epoch() || !due ? null : new Step.FinishPromotion(goal.epoch());
    }

    private void onWritesEnabled(long epoch, int required, long nowNanos) {
        state = state.afterWritesEnabled(epoch, nowNanos);
        acks.recordRequiredAcks(required, nowNanos);
        completeness.onWritesEnabled();
    }

    /**
     * A step has ended.
     *
     * @param problem a sentence where it failed; null where it succeeded
     * @param exited the server's process is known to have ended, or was never seen
     */
    void onStepFinished(Step step, @Nullable String problem, boolean exited, long nowNanos) {
        if (step instanceof Step.Fence) {
            fencing = false;
        } else {
            runningStep = null;
        }
        if (step instanceof Step.DisconnectClients) {
            // It runs between the retries of other steps, and must not hide their failures or change their timing.
            eviction.onFinished(commandFailure(problem), nowNanos);
            return;
        }
        if (step instanceof Step.Promote) {
            confirmableNanos = nowNanos;
        }
        // Given again after a while if its effect doesn't show.
        lastStep = step;
        retryNanos = nowNanos + AgentTimeouts.nanos(timeouts.retryMillis());
        if (step instanceof Step.Rebuild) {
            rebuildNotBeforeNanos = nowNanos + AgentTimeouts.nanos(timeouts.rebuildRetryMillis());
            rebuiltEpoch = step.epoch();
        }
        failure = commandFailure(problem);
        if (problem == null) {
            onStepSucceeded(step, exited, nowNanos);
        }
    }

    private static @Nullable Problem commandFailure(@Nullable String problem) {
        return problem == null
                ? null
                : Problem.warning(
                        ProblemCode.AGENT_COMMAND_FAILED,
                        "A command to the server failed: " + problem + ".",
                        "Fix the cause. The agent retries automatically.");
    }

    private void onStepSucceeded(Step step, boolean exited, long nowNanos) {
        if (step instanceof Step.Promote promote) {
            if (!exited) {
                promotedNanos = nowNanos;
                onWritesEnabled(promote.epoch(), promote.request().requiredAcks(), nowNanos);
            }
        } else if (step instanceof Step.SetRequiredAcks setAcks) {
            acks.recordRequiredAcks(setAcks.requiredAcks(), nowNanos);
        } else if (step instanceof Step.Follow) {
            lastFollow = step;
        } else if (step instanceof Step.Rebuild) {
            rebuilt = true;
        } else if (step instanceof Step.FinishPromotion) {
            state = state.afterPromotionFinished(step.epoch());
        } else if (step instanceof Step.Fence) {
            state = state.afterFence(runningStep instanceof Step.Promote);
            awaitConfirmation(step, nowNanos);
        } else if (step instanceof Step.Drain) {
            state = state.afterWritesDisabled();
            awaitConfirmation(step, nowNanos);
        } else if (step instanceof Step.Seal) {
            awaitConfirmation(step, nowNanos);
        }
    }

    private void awaitConfirmation(Step step, long nowNanos) {
        // A fence is repeated until it is confirmed. Counted from each, a slow server's answers would all be too old.
        confirmableNanos = step.equals(unconfirmed) ? confirmableNanos : nowNanos;
        unconfirmed = step;
    }
}
