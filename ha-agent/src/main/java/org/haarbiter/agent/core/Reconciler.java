package org.haarbiter.agent.core;

import java.util.List;
import java.util.Objects;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.FollowRequest.SourceEvidence;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.NeededThreads;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.PreparationTask.Action;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.CancelledCommits;
import org.haarbiter.common.model.report.DataValidity;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the steps issued to the engine and their effects on the server, and selects the next step. Not thread-safe.
 */
final class Reconciler {

    private final EngineCapabilities capabilities;
    private final AgentTimeouts timeouts;
    private final HeartbeatTracker heartbeats;
    private final WriteLease lease;
    private final FencingPolicy fencingPolicy;
    private final DataCompleteness completeness;
    private final AckTracker acks;
    private final AckLease ackLease;
    private final ClientEviction eviction;
    private final RevertedSettings drifts;
    private final ExternalStopTracker externalStops = new ExternalStopTracker();
    private final ErrantAcceptance errantAcceptance = new ErrantAcceptance();

    private EnforcementState state;
    private @Nullable Step runningStep;
    private boolean fencing;

    /** A finished seal, fence or drain. It takes effect once a probe that started later confirms it. */
    private @Nullable Step unconfirmed;

    private long confirmableNanos;

    /**
     * True if a partial response confirmed the fence or drain, and no response has included the server's position
     * since.
     */
    private boolean fencedPositionStale;

    /**
     * True from the start of a promotion, which may take effect even if it fails, until the server follows a source
     * again.
     */
    private boolean mayBePromoted;

    /** The epoch in which this agent has promoted the current process; 0 if it has not, or it has replicated since. */
    private long promotedEpoch;

    /** The position of the cancelled commits that the server lacked when its last promotion began; null if none. */
    private @Nullable String cancelledGivenUp;

    /** A source whose host name has moved, until the server has reconnected. */
    private @Nullable HostPort movedSource;

    /**
     * True if the name has moved since the last follow step was issued, which may have connected to the old address.
     */
    private boolean movedDuringStep;

    /** The latest request to follow; null unless it has succeeded, because a failed one may have done only part. */
    private @Nullable FollowRequest lastFollow;

    private @Nullable Step lastStep;
    private long retryNanos = Long.MIN_VALUE;
    private @Nullable Problem failure;
    private long stepStartNanos;

    /** True if the last step was a promotion that used up its time, which is at least a lease. */
    private boolean promotionTimedOut;

    /**
     * When this agent enabled writes. Unlike {@link EnforcementState#writableSinceNanos}, not set when it found them
     * enabled.
     */
    private long promotedNanos = Long.MIN_VALUE;

    private long rebuildNotBeforeNanos = Long.MIN_VALUE;

    /** The epoch of the latest rebuild. A rebuild in a different epoch skips the retry delay. */
    private long rebuiltEpoch;

    /**
     * True if the current automatic attempt has had its one rebuild. A retry needs a slot and a backoff, so it is left
     * to the leader.
     */
    private boolean rebuildAttempted;

    /** True if the latest rebuild succeeded, and the server has not been a primary or replica since. */
    private boolean rebuilt;

    /** True if {@link Step.ServeReplicas} has succeeded since the last seal. */
    private boolean servingReplicas;

    /** The epoch in which {@link #awaitsSelection} last began to wait, and the end of that wait. */
    private long selectionEpoch;

    private long selectionDeadlineNanos;

    /**
     * Creates a reconciler that has issued no step.
     *
     * @param leftWritable true if a previous agent may have left the server writable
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
        this.ackLease = new AckLease(timeouts.leaseMillis());
        this.drifts = new RevertedSettings(timeouts.leaseMillis());
        this.state = EnforcementState.initial(leftWritable);
    }

    // Current state.

    EnforcementState state() {
        return state;
    }

    /** True if the response to a request sent at the given time reflects that writes were enabled. */
    boolean reflectsWritesEnabled(long requestedNanos) {
        return requestedNanos > state.writableSinceNanos();
    }

    /** The required acks in effect from now until the next response. */
    int requiredAcks(Observation server, long fullResponseNanos) {
        return acks.requiredAcks(
                server, state.writableEpoch() == 0 || reflectsWritesEnabled(fullResponseNanos), runningStep);
    }

    /**
     * The commits' wait to report. Once writes are enabled, the time behind the fence does not count: that kept the
     * replicas out.
     */
    long waitingMillis(Observation server, long fullResponseNanos) {
        return state.writableEpoch() == 0 || reflectsWritesEnabled(fullResponseNanos)
                ? server.waitingMillis()
                : Math.min(server.waitingMillis(), 1);
    }

    /**
     * The cancelled commits to report. A promotion gives up those that the server lacks, but an earlier response still
     * has them. The leader would require them of every later primary.
     */
    CancelledCommits cancelledCommits(Observation server, long fullResponseNanos) {
        boolean outdated = server.ackStatus().cancelledUpTo().equals(cancelledGivenUp)
                && mayBePromoted
                && fullResponseNanos <= promotedNanos;
        return outdated ? CancelledCommits.NONE : server.ackStatus().cancelled();
    }

    /** Valid only before a promotion: later writes reuse the GTIDs of the commits that a crash recovery has removed. */
    private boolean lacksCancelledCommits(Observation server) {
        String cancelled = server.ackStatus().cancelledUpTo();
        ReplicationProtocol protocol = capabilities.protocol();
        return !cancelled.isEmpty() && !protocol.parse(server.applied()).covers(protocol.parse(cancelled));
    }

    /**
     * As {@link #requiredAcks}, but 0 until the server has shown its settings. A fence gets more time only if commits
     * do wait.
     */
    int observedAcks(Observation server, long fullResponseNanos) {
        return server.requiredAcks() < 0 ? 0 : requiredAcks(server, fullResponseNanos);
    }

    /**
     * The fenced epoch to report to the masters; 0 for none. The leader treats the position in the same report as
     * final, so a fence or drain is reported only with a position that was read after it.
     */
    long reportedFencedEpoch() {
        return fencedPositionStale ? 0 : state.fencedEpoch();
    }

    /** See {@link org.haarbiter.common.model.report.AgentStatus#acksDisabled}. Model rule: {@code LEAVE_CONFIRMED}. */
    boolean acksDisabled(Observation server, @Nullable Goal goal) {
        return lastFollow != null
                && !lastFollow.sendsAcks()
                && !server.sendsAcks()
                && goal != null
                && goal.target() instanceof RoleGoal.Replica replica
                && !replica.sendsAcks();
    }

    ExternalStopTracker externalStops() {
        return externalStops;
    }

    boolean isFencing() {
        return fencing;
    }

    /** The validity to report. A running or pending rebuild invalidates the data even before a probe shows that. */
    DataValidity validity(Observation server, @Nullable Goal goal) {
        if (runningStep instanceof Step.Rebuild) {
            return DataValidity.REBUILDING;
        }
        boolean pending = goal != null && goal.role() == TargetRole.REBUILT && !isRebuilt(goal);
        return pending && server.hasValidData() ? DataValidity.REBUILD_PENDING : server.validity();
    }

    /** True if no step is running and the last step did not fail. */
    boolean isSteady() {
        return isIdle() && failure == null;
    }

    /** True if no step is running or awaits its confirmation. */
    boolean isIdle() {
        return runningStep == null && !fencing && !eviction.isRunning() && unconfirmed == null;
    }

    boolean mayUndoFence() {
        return runningStep != null || state.enablingWrites();
    }

    boolean isSettingRequiredAcks() {
        return runningStep instanceof Step.SetRequiredAcks;
    }

    /** Why the last step failed; null if it did not, or is no longer needed. */
    @Nullable
    Problem failure() {
        Problem other = eviction.failure() != null ? eviction.failure() : errantAcceptance.failure();
        return failure != null ? failure : other;
    }

    /**
     * See {@link org.haarbiter.common.model.report.AgentStatus#commandFailure}. A failed disconnect of clients does not
     * count, because no goal waits for it.
     */
    String reportedFailure() {
        return failure == null || promotionTimedOut ? "" : failure.message();
    }

    /** True if no readers may be sent to the server: it rejects them, or they would be disconnected. */
    boolean rejectsReads(Observation server) {
        return server.checks().rejectsReads() || eviction.isActive();
    }

    /** Problems for the settings that were recently changed externally. */
    List<Problem> drifts(long nowNanos) {
        return drifts.problems(nowNanos);
    }

    // Events.

    /**
     * Processes an observation of a server that accepts commands.
     *
     * @param requestedNanos when the request was sent to the server
     * @param effectiveNanos the observation reflects the steps that finished by this time
     */
    void onObservation(
            @Nullable Observation before,
            Observation current,
            @Nullable Goal goal,
            long requestedNanos,
            long effectiveNanos) {
        Step step = unconfirmed;
        // A seal is confirmed only together with the server's position.
        boolean conclusive = step instanceof Step.Seal ? current.fullResponse() : current.responded();
        if (!conclusive
                && step != null
                && goal != null
                && (step.epoch() != goal.epoch() || (step instanceof Step.Seal && goal.role() == TargetRole.REPLICA))) {
            // The step is obsolete, and the next one may be needed to make the server respond.
            unconfirmed = null;
        }
        if (!current.responded()) {
            return;
        }
        boolean writable = goal != null && state.writableEpoch() > 0 && state.writableEpoch() == goal.epoch();
        state = state.afterProbe(current, requestedNanos);
        if (current.receiving() && requestedNanos > promotedNanos) {
            promotedEpoch = 0;
        }
        // A promotion that has passed its lease check may still enable writes after the fence.
        if (step != null
                && conclusive
                && effectiveNanos >= confirmableNanos
                && !(runningStep instanceof Step.Promote)) {
            unconfirmed = null;
            state = state.afterConfirmation(step, current);
            fencedPositionStale = true;
        }
        fencedPositionStale &= !current.fullResponse();
        if (current.fullResponse()) {
            drifts.onFullResponse(requestedNanos);
        }
        if (goal != null
                && before != null
                && isIdle()
                && !capabilities.protocol().electsPrimary()
                && before.instance().equals(current.instance())) {
            if (current.fullResponse() && state.writableEpoch() > 0 && state.writableEpoch() == goal.epoch()) {
                acks.detectDrift(current, goal, requestedNanos, drifts);
            }
            if (writable && goal.role() == TargetRole.PRIMARY && before.writable() && !current.writable()) {
                drifts.recordReadOnlyDrift(requestedNanos);
            }
            drifts.detectReplicaDrift(before, current, goal, requestedNanos);
        }
    }

    /** See {@link AgentCore#onSourceMoved}. */
    void onSourceMoved(HostPort source) {
        movedSource = source;
        movedDuringStep = true;
    }

    /** Records that the process has exited, so pending commands to it no longer matter. */
    void onProcessExit() {
        state = state.afterExit();
    }

    /**
     * Discards earlier steps after a process change, or after taking over an Elasticsearch cluster from another agent.
     */
    void reset() {
        state = state.reset();
        acks.reset();
        mayBePromoted = false;
        promotedEpoch = 0;
        lastFollow = null;
        externalStops.reset();
        unconfirmed = null;
        lastStep = null;
    }

    /**
     * Resets as after a restart, because the Elasticsearch cluster's active agent has changed and one agent does not
     * know another's steps.
     */
    void onActiveAgentChanged() {
        state = state.afterWritesDisabled();
        reset();
    }

    /** Records that the first probe has found a node that is not elected, and for which an inherited lease is moot. */
    void onStartedOnStandby() {
        state = EnforcementState.initial(false);
    }

    /** Records that the steps are left to the agent of another node, so that this agent retries none. */
    void onStandby() {
        failure = null;
    }

    /** Processes a goal change. A failure under the previous goal does not apply to the new one. */
    void onGoalChanged(Goal goal) {
        retryNanos = Long.MIN_VALUE;
        failure = null;
        rebuildAttempted &= goal.isAutomaticRebuild();
        rebuilt &= goal.role() != TargetRole.REPLICA && goal.role() != TargetRole.PRIMARY;
    }

    /** Forgets all steps and their effects, because the agent no longer enforces a role. */
    void onReleased() {
        reset();
        state = EnforcementState.initial(false);
        failure = null;
        eviction.cancel();
    }

    // Step selection.

    /** When a step may be retried; {@link Long#MAX_VALUE} for none. */
    long retryNanos() {
        return retryNanos == Long.MIN_VALUE ? Long.MAX_VALUE : retryNanos;
    }

    /** See {@link AgentCore#nextStep}. */
    @Nullable
    Step nextStep(Observation server, long fullResponseNanos, @Nullable Goal goal, long nowNanos) {
        if (!capabilities.protocol().usesLeases()) {
            // A fence would stop a primary that was elected while the masters were unreachable.
            return nextShardStep(server, goal, nowNanos);
        }

        if (goal != null) {
            // Disconnecting the clients of a SQL primary could cancel their waiting commits.
            boolean cutOff = goal.role() == TargetRole.PRIMARY
                    && !capabilities.protocol().gtidBased()
                    && state.fencedEpoch() == goal.epoch()
                    && !lease.allows(goal.epoch(), nowNanos);
            eviction.update(server, goal, cutOff, nowNanos);
        }
        Step fence = fencingPolicy.dueFence(server, goal, state, runningStep, nowNanos);
        if (fence != null || fencing) {
            fencingPolicy.updateDeadline(server, goal, state, observedAcks(server, fullResponseNanos));
        }
        if (fence != null) {
            if (fencing || isBackingOff(fence, nowNanos)) {
                return null;
            }
            fencing = true;
            return fence;
        }
        if (goal == null || !server.state().acceptsCommands() || !heartbeats.isGoalForCurrentProcess()) {
            return null;
        }
        if (!isIdle()) {
            // A rebuild can take hours, during which clients would read the old data.
            return runningStep instanceof Step.Rebuild && !fencing ? eviction.start(server, goal, nowNanos) : null;
        }
        if (goal.role() == TargetRole.REPLICA && capabilities.protocol().gtidBased()) {
            externalStops.update(server.instance(), goal.epoch());
        }
        Step step = desiredStep(server, fullResponseNanos, goal, nowNanos);
        clearObsoleteFailure(step, goal);
        if (step instanceof Step.Seal && awaitsSelection(server, goal, nowNanos)) {
            return null;
        }
        if (step == null || step instanceof Step.Follow) {
            // First, because the source rejects a replica that lacks purged transactions.
            boolean mayCommit = state.writableEpoch() == goal.epoch() && lease.allows(goal.epoch(), nowNanos);
            runningStep = errantAcceptance.dueStep(server, goal, mayCommit, nowNanos);
            if (runningStep != null) {
                return runningStep;
            }
        }
        if (step == null || isBackingOff(step, nowNanos)) {
            return eviction.start(server, goal, nowNanos);
        }
        state = state.beforeStep(step);
        if (step instanceof Step.Promote) {
            mayBePromoted = true;
            // An earlier attempt may have enabled writes. A new cancellation can then be ahead of the position.
            cancelledGivenUp = !server.writable() && lacksCancelledCommits(server)
                    ? server.ackStatus().cancelledUpTo()
                    : null;
        }
        acks.onStepStarted(step);
        rebuildAttempted |= step instanceof Step.Rebuild && goal.isAutomaticRebuild();
        ReplicationThreads stopped = externalStops.stopped(server, fullResponseNanos);
        ReplicationThreads kept = ReplicationThreads.NONE;
        if (step instanceof Step.Follow follow) {
            kept = stopped.intersect(follow.request().keepStopped());
            onFollowStarted(follow.request(), server, kept);
        } else {
            externalStops.reset();
        }
        if (kept != stopped) {
            drifts.recordStopEnded(kept, nowNanos);
        }
        stepStartNanos = nowNanos;
        runningStep = step;
        return step;
    }

    private void onFollowStarted(FollowRequest request, Observation server, ReplicationThreads kept) {
        promotedEpoch = 0;
        boolean sameSource = request.source().equals(server.source());
        if (!sameSource || !kept.hasReceiver()) {
            completeness.onFollow();
        }
        externalStops.onFollowStarted(
                kept, !sameSource || request.reconnect() || request.sendsAcks() != server.sendsAcks());
        lastFollow = null;
        movedDuringStep = false;
    }

    /** The next step for a server whose cluster elects the primary and repoints the replicas. */
    private @Nullable Step nextShardStep(Observation server, @Nullable Goal goal, long nowNanos) {
        if (goal == null
                || !heartbeats.isGoalForCurrentProcess()
                || !isIdle()
                || !server.state().acceptsCommands()) {
            return null;
        }
        if (goal.role() == TargetRole.PRIMARY && server.writable() && state.writableEpoch() != goal.epoch()) {
            onWritesEnabled(goal.epoch(), 0, nowNanos);
        }

        Step step = switch (goal.role()) {
            case SEALED -> state.sealedEpoch() == goal.epoch() ? null : new Step.Seal(goal.epoch());
            case KILLED -> new Step.Kill(goal.epoch());
            // Without a lease, the evidence for the election may be outdated.
            case ELECT, ELECT_FORCED, TAKE_OVER ->
                server.source() != null && lease.allows(goal.epoch(), nowNanos)
                        ? new Step.Elect(goal.epoch(), goal.role(), Objects.requireNonNull(goal.source()))
                        : null;
            case OBSERVE, PRIMARY, REPLICA, FENCED, DRAINED, REBUILT -> null;
        };
        clearObsoleteFailure(step, goal);
        if (step == null || isBackingOff(step, nowNanos)) {
            return null;
        }
        state = state.beforeStep(step);
        stepStartNanos = nowNanos;
        runningStep = step;
        return step;
    }

    /** See {@link AgentCore#fenceBeforeStop}. */
    Step.@Nullable Fence fenceBeforeStop(
            Observation server, long fullResponseNanos, @Nullable Goal goal, long restartNanos, long nowNanos) {
        fencingPolicy.updateDeadline(server, goal, state, observedAcks(server, fullResponseNanos));
        return fencingPolicy.fenceBeforeStop(server, goal, state, runningStep, promotedNanos, restartNanos, nowNanos);
    }

    /** See {@link AgentCore#handoverLeaseEndNanos}. */
    long handoverLeaseEndNanos(Observation server, @Nullable Goal goal) {
        return fencingPolicy.handoverLeaseEndNanos(server, goal, state);
    }

    /**
     * Clears the failure of a step that the goal no longer needs, such as one that timed out but took effect. No retry
     * would clear it. A rebuild's failure stays, because the leader reads it to end the attempt.
     */
    private void clearObsoleteFailure(@Nullable Step desired, Goal goal) {
        if (desired == null && goal.role() != TargetRole.REBUILT) {
            failure = null;
        }
    }

    private boolean isBackingOff(Step step, long nowNanos) {
        return lastStep != null && lastStep.getClass() == step.getClass() && nowNanos < retryNanos;
    }

    private @Nullable Step desiredStep(Observation server, long fullResponseNanos, Goal goal, long nowNanos) {
        return switch (goal.role()) {
            case OBSERVE, ELECT, ELECT_FORCED, TAKE_OVER -> null;
            // A fenced member is also sealed. Otherwise events from its old source and its own pending commits could
            // make it diverge from the new primary after its position was compared.
            case FENCED, SEALED ->
                state.sealedEpoch() == goal.epoch()
                        ? donorStep(goal)
                        : new Step.Seal(goal.epoch(), goal.role() == TargetRole.SEALED, keepsCommits(goal));
            case REBUILT -> rebuildStep(server, goal, (RoleGoal.Rebuild) goal.target(), nowNanos);
            case PRIMARY -> primaryStep(server, fullResponseNanos, goal, (RoleGoal.Primary) goal.target(), nowNanos);
            case DRAINED -> state.fencedEpoch() == goal.epoch() ? null : new Step.Drain(goal.epoch());
            case KILLED -> new Step.Kill(goal.epoch());
            case REPLICA -> replicaStep(server, fullResponseNanos, goal, (RoleGoal.Replica) goal.target(), nowNanos);
        };
    }

    private @Nullable Step replicaStep(
            Observation server, long fullResponseNanos, Goal goal, RoleGoal.Replica replica, long nowNanos) {
        if ((replica.sendsAcks() || server.sendsAcks())
                && capabilities.protocol().gtidBased()
                && ackLease.hasExpired(server, heartbeats.acceptedNanos(), nowNanos)) {
            return state.sealedEpoch() == goal.epoch() ? null : new Step.Seal(goal.epoch());
        }
        if (replica.sendsAcks()
                && !server.sendsAcks()
                && capabilities.protocol().gtidBased()
                && !ackLease.isGoalCurrent(heartbeats.respondedSentNanos(), nowNanos)) {
            // The acks may have expired while this agent hung, and the leader may have dropped the replica since.
            return null;
        }
        HostPort source = replica.source();
        boolean sameSource = source.equals(server.source());
        SourceEvidence evidence = sourceEvidence(replica);
        ReplicationThreads keep = externalStops.settled().intersect(mayStayStopped(replica, sameSource, nowNanos));
        ReplicationThreads kept = keep.intersect(externalStops.stopped(server, fullResponseNanos));
        if (!sameSource && evidence == SourceEvidence.NONE) {
            if (kept != ReplicationThreads.NONE) {
                // The change of source would discard the relay log.
                return null;
            }
            keep = ReplicationThreads.NONE;
        }
        boolean reconnect = source.equals(movedSource);
        boolean converged = !reconnect
                && lastFollow != null
                && lastFollow.source().equals(source)
                && lastFollow.sendsAcks() == replica.sendsAcks()
                && sameSource
                && (server.receiving() || kept.hasReceiver())
                && kept == server.stoppedThreads()
                && server.sendsAcks() == replica.sendsAcks()
                && !server.writable();
        return converged || isBeingRestarted(server, goal)
                ? null
                : new Step.Follow(
                        goal.epoch(), new FollowRequest(source, replica.sendsAcks(), reconnect, evidence, keep));
    }

    /** The primary's position comes from its last report, however old. Only a barrier comes from a later probe. */
    private SourceEvidence sourceEvidence(RoleGoal.Replica replica) {
        if (replica.primaryPosition() == null) {
            return SourceEvidence.NONE;
        }
        boolean probedSince = replica.barrier() != null && heartbeats.isGoalForCurrentData();
        return probedSince || (completeness.isComplete() && completeness.startConfirmed())
                ? SourceEvidence.CURRENT
                : SourceEvidence.EARLIER;
    }

    /** The threads that the group can do without. */
    private ReplicationThreads mayStayStopped(RoleGoal.Replica replica, boolean sameSource, long nowNanos) {
        if (replica.needed() == NeededThreads.BOTH) {
            return ReplicationThreads.NONE;
        }
        if (!replica.sendsAcks()) {
            return ReplicationThreads.BOTH;
        }
        // Without a leader, no other replica can take its place. A new primary's first commits need it at once.
        boolean withoutLeader = nowNanos - heartbeats.acceptedNanos() >= AgentTimeouts.nanos(timeouts.leaseMillis());
        return replica.needed() == NeededThreads.RECEIVER || withoutLeader || !sameSource
                ? ReplicationThreads.APPLIER
                : ReplicationThreads.BOTH;
    }

    /**
     * True if the server needs no further rebuild. One from an earlier epoch does not count: it may have copied
     * transactions that a failover discarded, and whose GTIDs were reused. Agents never rebuild an Elasticsearch
     * cluster: an operator restores it, and its position shows when it is complete.
     */
    private boolean isRebuilt(Goal goal) {
        return (rebuilt && rebuiltEpoch == goal.epoch())
                || capabilities.protocol().streamed();
    }

    /**
     * True if the seal of a former primary must wait, because it would kill the server to remove its waiting commits,
     * or complete them. Until another member is selected, the failover may end with this one, and a restarted server
     * could no longer prove automatically that it has every write. The wait ends if a leader shows that the failover is
     * blocked, because that may need the final position.
     */
    private boolean awaitsSelection(Observation server, Goal goal, long nowNanos) {
        // A partial response repeats what the server showed before its fence, or even as a replica before its
        // promotion.
        boolean outdatedRole = fencedPositionStale && mayBePromoted;
        boolean mayWait = server.waitingMillis() > 0
                || (fencedPositionStale
                        && (outdatedRole || server.source() == null)
                        && capabilities.protocol().gtidBased());
        if (!mayWait || (server.receiving() && !outdatedRole)) {
            return false;
        }
        if (!goal.stamp().primary().isEmpty()) {
            // The candidate becomes writable, or a new epoch begins.
            return keepsCommits(goal);
        }
        if (selectionEpoch != goal.epoch()) {
            selectionEpoch = goal.epoch();
            selectionDeadlineNanos = nowNanos + AgentTimeouts.nanos(Leases.selectionWaitMillis(timeouts.leaseMillis()));
        }
        return !heartbeats.isGoalFrom(selectionDeadlineNanos);
    }

    /**
     * True if the minimum position may include the server's waiting commits, and no writable primary is known to have
     * that position. If a restart removed them, no member might be left that can be promoted.
     */
    private boolean keepsCommits(Goal goal) {
        return capabilities.protocol().positionHasWaitingCommits()
                && (goal.target() instanceof RoleGoal.Fenced fenced
                        ? fenced.truncateTo() == null
                        : goal.role() == TargetRole.SEALED);
    }

    private @Nullable Step donorStep(Goal goal) {
        return goal.target() instanceof RoleGoal.Sealed sealed
                        && !sealed.position().isEmpty()
                        && !servingReplicas
                ? new Step.ServeReplicas(goal.epoch())
                : null;
    }

    /**
     * True if the replica's replication stops only because of a planned restart. MySQL may hang if it is started during
     * a shutdown.
     */
    private boolean isBeingRestarted(Observation server, Goal goal) {
        PreparationTask task = goal.task();
        return task != null
                && task.action() == Action.RESTART
                && task.instance().equals(server.instance())
                && state.sealedEpoch() == 0
                && Objects.equals(server.source(), goal.source());
    }

    static boolean replicatesFromSource(Observation server, Goal goal) {
        return server.receiving() && Objects.equals(server.source(), goal.source());
    }

    /**
     * The next step of a rebuild; null for none. The server is sealed first, so that its position is final, and then
     * rebuilt until a rebuild completes, because rows may be missing regardless of its position. An agent that restarts
     * after the rebuild but before the member joins rebuilds again. An automatic attempt is not repeated.
     */
    private @Nullable Step rebuildStep(Observation server, Goal goal, RoleGoal.Rebuild rebuild, long nowNanos) {
        if (server.hasValidData() && state.sealedEpoch() != goal.epoch()) {
            return new Step.Seal(goal.epoch());
        }
        Position received = capabilities.protocol().parse(server.received());
        boolean complete = isRebuilt(goal)
                && server.hasValidData()
                && capabilities.protocol().parse(rebuild.primaryPosition()).covers(received)
                && capabilities.protocol().parse(server.applied()).covers(received)
                && received.canResumeFrom(capabilities.protocol().parse(rebuild.position()));
        // A freshly rebuilt server may be ahead of the last primary position that the leader has received.
        boolean mustWait = goal.isAutomaticRebuild()
                ? rebuildAttempted
                : rebuiltEpoch == goal.epoch() && nowNanos < rebuildNotBeforeNanos;
        return complete || mustWait
                ? null
                : new Step.Rebuild(
                        goal.epoch(),
                        rebuild.source(),
                        // The GTIDs of a copy that is repeated are the group's, even beyond a fork.
                        isRebuilt(goal) ? rebuild.primaryPosition() : rebuild.savedBeyond(),
                        server.validity().hasOwnData(),
                        rebuild.maxMibPerSecond());
    }

    private @Nullable Step primaryStep(
            Observation server, long fullResponseNanos, Goal goal, RoleGoal.Primary primary, long nowNanos) {
        boolean writable = state.writableEpoch() == goal.epoch();
        if ((!writable || reflectsWritesEnabled(fullResponseNanos)) && acks.hasUnreportedShortfall(server, goal)) {
            return null;
        }
        if (fencingPolicy.bypassesAcks(server, goal)) {
            return null;
        }
        if (!writable) {
            // The first full response corrects an unknown number. A promotion would overwrite a drift before the log
            // has it.
            int keptAcks = server.requiredAcks() < 0 ? goal.requiredAcks() : server.requiredAcks();
            if (server.writable()
                    && primary.position().isEmpty()
                    && (keptAcks == goal.requiredAcks() || primary.driftPending())) {
                // A new agent on a writable primary, or the same primary in a new epoch: no promotion is needed. But
                // one that has failed after it enabled writes has left the rest of its work to FinishPromotion.
                state = state.afterPromotionFinished(state.enablingWrites() ? 0 : goal.epoch());
                onWritesEnabled(goal.epoch(), keptAcks, nowNanos);
                return null;
            }
            // A Redis position keeps only two histories. After two fences it no longer shows that it had the target.
            boolean reached =
                    promotedEpoch == goal.epoch() && !capabilities.protocol().gtidBased();
            String target = reached ? "" : primary.position();
            return lease.allows(goal.epoch(), nowNanos)
                    ? new Step.Promote(
                            goal.epoch(),
                            new PromoteRequest(goal.epoch(), target, goal.requiredAcks(), primary.writerId()))
                    : null;
        }
        if (!reflectsWritesEnabled(fullResponseNanos)) {
            return null;
        }
        if (server.requiredAcks() != goal.requiredAcks() && !primary.driftPending()) {
            return new Step.SetRequiredAcks(goal.epoch(), server.requiredAcks(), goal.requiredAcks());
        }
        if (acks.startRelease(server, primary.replicated(), nowNanos)) {
            return new Step.ReleaseCommits(goal.epoch(), primary.replicated());
        }
        // Delayed, because the first writes wait for replicas to attach, and finishing the promotion loads the server.
        boolean due = nowNanos >= state.writableSinceNanos() + AgentTimeouts.nanos(timeouts.retryMillis());
        return state.promotionFinishedEpoch() == goal.epoch() || !due ? null : new Step.FinishPromotion(goal.epoch());
    }

    private void onWritesEnabled(long epoch, int required, long nowNanos) {
        state = state.afterWritesEnabled(epoch, nowNanos);
        acks.recordRequiredAcks(required, nowNanos);
        completeness.onWritesEnabled();
    }

    /**
     * Records that a step has finished.
     *
     * @param problem the error message; null on success
     * @param exited true if the server process is known to have exited, or was never observed
     */
    void onStepFinished(Step step, @Nullable String problem, boolean exited, long nowNanos) {
        if (step instanceof Step.DisconnectClients) {
            // It runs beside a rebuild and between retries, and must not hide their failures or change their timing.
            eviction.onFinished(commandFailure(problem), nowNanos);
            return;
        }
        if (step instanceof Step.Fence) {
            fencing = false;
        } else {
            runningStep = null;
        }
        if (step instanceof Step.AcceptErrant) {
            errantAcceptance.onFinished(commandFailure(problem), nowNanos);
            return;
        }
        if (step instanceof Step.ReleaseCommits) {
            // The stall may end without it, and then no retry would clear a failure. Waiting commits are a problem of
            // their own.
            return;
        }
        if (step instanceof Step.Promote) {
            confirmableNanos = nowNanos;
        }
        if (step instanceof Step.Fence && capabilities.protocol().streamed()) {
            // Even a failed fence may have blocked the stream's consumer, which only Seal and Follow resume.
            state = state.withoutSeal();
            lastFollow = null;
        }
        // The step is retried after a delay if it has no visible effect.
        lastStep = step;
        retryNanos = nowNanos + AgentTimeouts.nanos(timeouts.retryMillis());
        if (step instanceof Step.Rebuild) {
            rebuildNotBeforeNanos = nowNanos + AgentTimeouts.nanos(timeouts.rebuildRetryMillis());
            rebuiltEpoch = step.epoch();
            rebuilt = problem == null;
        }
        failure = commandFailure(problem);
        promotionTimedOut = step instanceof Step.Promote
                && AgentTimeouts.isUsedUp(AgentTimeouts.nanos(timeouts.leaseMillis()), nowNanos - stepStartNanos);
        if (problem == null) {
            onStepSucceeded(step, exited, nowNanos);
        } else if (step instanceof Step.Follow) {
            externalStops.onFollowInterrupted();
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
        switch (step.kind()) {
            case PROMOTE -> {
                if (!exited) {
                    promotedNanos = nowNanos;
                    promotedEpoch = step.epoch();
                    onWritesEnabled(
                            step.epoch(), ((Step.Promote) step).request().requiredAcks(), nowNanos);
                }
            }
            case SET_REQUIRED_ACKS -> acks.recordRequiredAcks(((Step.SetRequiredAcks) step).requiredAcks(), nowNanos);
            case FOLLOW -> {
                lastFollow = ((Step.Follow) step).request();
                mayBePromoted = false;
                externalStops.onFollowSucceeded(nowNanos);
                movedSource = movedDuringStep ? movedSource : null;
            }
            case FINISH_PROMOTION -> state = state.afterPromotionFinished(step.epoch());
            case FENCE -> {
                state = state.afterFence(runningStep instanceof Step.Promote);
                awaitConfirmation(step, nowNanos);
            }
            case DRAIN -> {
                state = state.afterWritesDisabled();
                awaitConfirmation(step, nowNanos);
            }
            case SEAL -> {
                servingReplicas = false;
                awaitConfirmation(step, nowNanos);
            }
            case SERVE_REPLICAS -> servingReplicas = true;
            case KILL, ELECT, DISCONNECT_CLIENTS, REBUILD, RELEASE_COMMITS, ACCEPT_ERRANT -> {}
        }
    }

    private void awaitConfirmation(Step step, long nowNanos) {
        // A fence is repeated until it is confirmed. If each repetition reset this time, a slow server's responses
        // would always be too old.
        confirmableNanos = step.equals(unconfirmed) ? confirmableNanos : nowNanos;
        unconfirmed = step;
    }
}
