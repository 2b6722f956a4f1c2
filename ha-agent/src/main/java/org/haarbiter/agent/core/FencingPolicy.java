package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.StateCause;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the server must be fenced, and the deadline after which it is killed instead. Not thread-safe, except
 * for {@link #graceNanos}.
 */
final class FencingPolicy {
    /** The timeout for a new server process's first response. A cold server on an overloaded host has taken seconds. */
    private static final long FIRST_RESPONSE_NANOS = 10_000_000_000L;

    private static final String LOG_BROKEN = "its log was reset or closed, so its commits reach no replica";

    private final String member;
    private final AgentTimeouts timeouts;
    private final EngineCapabilities capabilities;
    private final WriteLease lease;
    private final long knownEpoch;

    /**
     * True if a previous agent accepted a goal: it left an epoch on disk, or a lease whose epoch it had not yet
     * persisted.
     */
    private boolean previouslyAdopted;

    private long confirmDeadlineNanos;

    /** What {@link #confirmDeadlineNanos} would be if the first probe took no time. */
    private final long earliestConfirmDeadlineNanos;

    private boolean inheritedLeaseShortened;
    private final boolean leaseHandedOver;

    /** How much earlier the unknown lease of a previous agent may end, if the server's commits wait for no acks. */
    private final long shorteningNanos;

    /** The latest time to fence under the lease of a crashed previous agent; {@link Long#MAX_VALUE} if unknown. */
    private long crashedLeaseEndNanos = Long.MAX_VALUE;

    /**
     * How long fencing may take after lease expiry, since no write is acknowledged to a client; 0 if commits require no
     * acks.
     */
    private volatile long fenceGraceNanos;

    /**
     * True while the previous agent's observation that commits wait for acks stands in for a probe that shows no
     * settings.
     */
    private boolean acksInherited;

    /**
     * The deadline for the first response of a process whose start this agent observed. {@link Long#MIN_VALUE} if the
     * process has responded or started earlier.
     */
    private long responseDeadlineNanos = Long.MIN_VALUE;

    private boolean nodeReached;

    /** See {@link #onNodeReached}. */
    private long lateConfirmDeadlineNanos = Long.MIN_VALUE;

    private volatile long fenceDeadlineNanos = Long.MIN_VALUE;

    /**
     * Creates the fencing state of a new agent; see {@link AgentCore}.
     *
     * @param leaseEndNanos the expiry of the previous agent's lease; {@link Long#MIN_VALUE} if unknown
     */
    FencingPolicy(
            String member,
            AgentTimeouts timeouts,
            EngineCapabilities capabilities,
            WriteLease lease,
            long knownEpoch,
            long leaseEndNanos,
            long nowNanos) {
        this.member = member;
        this.timeouts = timeouts;
        this.capabilities = capabilities;
        this.lease = lease;
        this.knownEpoch = knownEpoch;
        // A timeout counted from this agent's start would outlast a lease handed over by the previous agent.
        this.confirmDeadlineNanos = leaseEndNanos == Long.MIN_VALUE
                ? nowNanos + AgentTimeouts.nanos(timeouts.confirmTimeoutMillis())
                : leaseEndNanos - AgentTimeouts.nanos(timeouts.leaseSlackMillis());
        this.leaseHandedOver = leaseEndNanos != Long.MIN_VALUE;
        this.earliestConfirmDeadlineNanos = confirmDeadlineAfterRestart(nowNanos);
        this.shorteningNanos =
                leaseHandedOver ? 0 : AgentTimeouts.nanos(timeouts.leaseMillis() - timeouts.minLeaseMillis());
        this.previouslyAdopted = knownEpoch > 0 || leaseEndNanos != Long.MIN_VALUE;
    }

    /** Records that a previous agent accepted a goal, although the state directory does not show it. */
    void markPreviouslyAdopted() {
        previouslyAdopted = true;
    }

    /**
     * Gives up the part of an inherited restart lease that this agent does not need.
     *
     * @return false if an earlier call or a suspend has already done so
     */
    boolean shortenInheritedLease(long nowNanos) {
        if (inheritedLeaseShortened) {
            return false;
        }
        inheritedLeaseShortened = true;
        confirmDeadlineNanos = confirmDeadlineAfterRestart(nowNanos);
        return true;
    }

    /**
     * An inherited lease may have expired during a suspend, so a slow first probe then earns no more of it. The
     * suspended time is not subtracted, because a step of the wall clock looks the same and must not fence a primary.
     */
    void onSuspend() {
        inheritedLeaseShortened = true;
        confirmDeadlineNanos = earliestConfirmDeadlineNanos;
    }

    private long confirmDeadlineAfterRestart(long nowNanos) {
        long slackNanos = AgentTimeouts.nanos(timeouts.leaseSlackMillis());
        return leaseHandedOver
                ? WriteLease.endNanosAfterRestart(timeouts, inheritedEndNanos(), nowNanos) - slackNanos
                : confirmDeadlineNanos;
    }

    /** The expiry of the previous agent's lease, as far as this agent makes use of it. */
    private long inheritedEndNanos() {
        return confirmDeadlineNanos + AgentTimeouts.nanos(timeouts.leaseSlackMillis());
    }

    /** See {@link AgentCore#setLastRenewalBound}. */
    void setLastRenewalBound(long nanos) {
        if (!leaseHandedOver) {
            crashedLeaseEndNanos = nanos + AgentTimeouts.nanos(timeouts.confirmTimeoutMillis());
        }
    }

    /**
     * Processes the result of a probe.
     *
     * @param restarted true if the previous probe saw a different process
     */
    void onObservation(Observation server, boolean restarted, long startNanos) {
        acksInherited &= !server.showsAcksOff() && !restarted;
        if (server.state().acceptsCommands()) {
            responseDeadlineNanos = Long.MIN_VALUE;
        } else if (restarted || server.state() == ServerState.STARTING) {
            responseDeadlineNanos = startNanos + FIRST_RESPONSE_NANOS;
        }
    }

    /**
     * Records that the agent has reached a node of an Elasticsearch cluster. Only the first call has an effect.
     *
     * <p>An agent that is there in time keeps the deadline of the lease. One that arrives later cannot, and the cluster
     * has stayed writable without it. The masters do not rely on a cluster's lease while they hear from any of its
     * nodes, so that agent asks the leader before it fences.
     */
    void onNodeReached(long nowNanos) {
        if (!nodeReached && nowNanos >= unconfirmedFenceNanos()) {
            lateConfirmDeadlineNanos = nowNanos + AgentTimeouts.nanos(timeouts.confirmTimeoutMillis());
        }
        nodeReached = true;
    }

    /** Processes a goal that makes this server the primary. */
    void onPrimaryGoal(Goal goal) {
        acksInherited = false;
        fenceGraceNanos = goal.commitsWait() && capabilities.protocol().maxRequiredAcks() > 0
                ? AgentTimeouts.nanos(Leases.fencingMillis(goal.leaseMillis()))
                : 0;
    }

    /** See {@link AgentCore#inheritFenceGrace}. */
    void inheritFenceGrace(long nanos) {
        fenceGraceNanos = leaseHandedOver ? nanos : 0;
        acksInherited = fenceGraceNanos > 0;
    }

    long fenceGraceNanos() {
        return fenceGraceNanos;
    }

    /**
     * Returns the fence that is due; null for none.
     *
     * @param goal the goal; null until a leader has responded
     * @param runningStep the step in progress
     */
    Step.@Nullable Fence dueFence(
            Observation server,
            @Nullable Goal goal,
            EnforcementState state,
            @Nullable Step runningStep,
            long nowNanos) {
        if (goal != null && rejectsAgent(server) && server.writable() && isSecondWriter(goal)) {
            return new Step.Fence(
                    goal.epoch(), "it is writable, and " + goal.stamp().primary() + " is the primary");
        }
        return goal == null
                ? fenceIfUnconfirmed(ignoringRejectedLogin(server), state, nowNanos)
                : fenceForGoal(ignoringRejectedLogin(server), goal, state, runningStep, nowNanos);
    }

    /** Only a kill can fence such a server. That needs {@link #isSecondWriter}. */
    private static boolean rejectsAgent(Observation server) {
        return server.state() == ServerState.UNKNOWN && server.server().cause() == StateCause.LOGIN_REJECTED;
    }

    private static Observation ignoringRejectedLogin(Observation server) {
        return rejectsAgent(server) ? server.withWritable(false) : server;
    }

    /** True if the goal names another member as the primary. Thread-safe. */
    boolean isSecondWriter(Goal goal) {
        String primary = goal.stamp().primary();
        return goal.role() != TargetRole.OBSERVE && !primary.isEmpty() && !primary.equals(member);
    }

    /**
     * The fence for a writable server that no leader has confirmed in time after an agent restart; null if none is due.
     */
    private Step.@Nullable Fence fenceIfUnconfirmed(Observation server, EnforcementState state, long nowNanos) {
        // A server that requires acks acknowledges no commit once its replicas are sealed, so the leader gets the full
        // timeout.
        boolean timedOut = nowNanos
                >= (requiresAcks(server)
                        ? inheritedLease().fenceNanos()
                        : Math.max(unconfirmedFenceNanos(), lateConfirmDeadlineNanos));
        // A hung server may resume and write.
        boolean writable = server.state() != ServerState.DEAD && (server.writable() || state.leftWritable());
        return previouslyAdopted && writable && timedOut
                ? Step.Fence.provisional(
                        knownEpoch, "no leader has confirmed the server as primary since the agent started")
                : null;
    }

    /** When the previous agent's lease requires a fence, if the server's commits wait for no acks. */
    private long unconfirmedFenceNanos() {
        return Math.min(confirmDeadlineNanos, crashedLeaseEndNanos) - shorteningNanos;
    }

    private HandedOverLease inheritedLease() {
        return HandedOverLease.of(timeouts, inheritedEndNanos(), fenceGraceNanos);
    }

    /** See {@link AgentCore#mayNeedFence}. */
    boolean mayNeedFence(Observation server, @Nullable Goal goal, EnforcementState state) {
        if (!capabilities.protocol().usesLeases()) {
            return false;
        }
        boolean writable = server.state() != ServerState.DEAD && state.mayWrite(server);
        if (goal == null) {
            return previouslyAdopted && writable;
        }
        // A goal with a lease counts before its first step, so that the watchdog is ready when writes are enabled.
        return goal.role() == TargetRole.PRIMARY || (writable && goal.role() != TargetRole.OBSERVE);
    }

    /** False if this agent would not fence the server even if it were writable. */
    boolean guardsServer(@Nullable Goal goal) {
        return capabilities.protocol().usesLeases()
                && (goal == null ? previouslyAdopted : goal.role() != TargetRole.OBSERVE);
    }

    /** True if the primary's commits must wait for acks, but its log no longer carries them to the replicas. */
    boolean bypassesAcks(Observation server, Goal goal) {
        return !server.hasValidData() && requiresAcks(goal);
    }

    private boolean requiresAcks(Goal goal) {
        return goal.requiredAcks() > 0 && capabilities.protocol().maxRequiredAcks() > 0;
    }

    private boolean requiresAcks(Observation server) {
        return acksInherited
                || (server.requiredAcks() > 0 && capabilities.protocol().maxRequiredAcks() > 0);
    }

    private Step.@Nullable Fence fenceForGoal(
            Observation server, Goal goal, EnforcementState state, @Nullable Step runningStep, long nowNanos) {
        boolean writable = state.mayWrite(server);
        // A busy server that an earlier agent left writable may serve its clients without responding to this one.
        if (server.state() == ServerState.DEAD || (server.state() == ServerState.UNKNOWN && !writable)) {
            return null;
        }
        boolean expired = lease.remainingNanos(nowNanos) == 0;
        boolean starting = server.state() == ServerState.STARTING;
        boolean unfenced = !starting
                && (state.fencedEpoch() != goal.epoch() || (server.state().acceptsCommands() && server.writable()));
        return switch (goal.role()) {
            case PRIMARY ->
                writable && !lease.allows(goal.epoch(), nowNanos)
                        ? new Step.Fence(goal.epoch(), "the lease has expired", lease.wasEverHeld())
                        : writable ? fenceDespiteLease(server, goal) : null;
            // No client can write during a rebuild, and another fence would only disrupt it.
            case REBUILT ->
                unfenced && !(runningStep instanceof Step.Rebuild && !server.writable())
                        ? new Step.Fence(goal.epoch(), goal.reason())
                        : null;
            case FENCED -> unfenced ? new Step.Fence(goal.epoch(), goal.reason()) : null;
            case SEALED, REPLICA, ELECT, ELECT_FORCED, TAKE_OVER ->
                writable && !starting
                        ? new Step.Fence(goal.epoch(), "it is not the primary of epoch " + goal.epoch())
                        : null;
            case KILLED ->
                writable && expired
                        ? new Step.Fence(goal.epoch(), "the lease has expired and the server was not killed")
                        : null;
            // Epoch 0, because the server is then fenced but not drained: commits may still be waiting, and a replica
            // may already have their writes.
            case DRAINED -> {
                if (writable
                        && !server.hasValidData()
                        && capabilities.protocol().gtidBased()) {
                    yield new Step.Fence(0, LOG_BROKEN);
                }
                yield writable && expired ? new Step.Fence(0, "the lease expired during the drain") : null;
            }
            case OBSERVE -> null;
        };
    }

    /**
     * The fence for a primary that has a lease; null for none. The next promotion restores the server ID, and completes
     * stuck commits.
     */
    private Step.@Nullable Fence fenceDespiteLease(Observation server, Goal goal) {
        if (server.commitsStuck() && server.writable()) {
            return new Step.Fence(goal.epoch(), "its commits wait for an ack that the agent cannot send");
        }
        if (bypassesAcks(server, goal)) {
            return new Step.Fence(goal.epoch(), LOG_BROKEN);
        }
        String loggedId = ((RoleGoal.Primary) goal.target()).writerId();
        return server.writable() && !loggedId.isEmpty() && !server.serverId().equals(loggedId)
                ? new Step.Fence(
                        goal.epoch(), "its server ID was changed from " + loggedId + " to " + server.serverId())
                : null;
    }

    /**
     * Returns the fence required before the agent stops; null for none. The server is unsupervised until the next agent
     * starts.
     *
     * @param promotedNanos when this agent enabled writes (not when it found them enabled); {@link Long#MIN_VALUE} for
     *     never
     * @param restartNanos how much of the lease the next agent needs to start
     */
    Step.@Nullable Fence fenceBeforeStop(
            Observation observed,
            @Nullable Goal goal,
            EnforcementState state,
            @Nullable Step runningStep,
            long promotedNanos,
            long restartNanos,
            long nowNanos) {
        if (!capabilities.protocol().usesLeases()) {
            return null;
        }

        Observation server = ignoringRejectedLogin(observed);
        long leaseEnd = leaseEndNanos(goal);
        long leaseNanos = AgentTimeouts.nanos(timeouts.leaseMillis());
        boolean leaseExpiring = leaseEnd == Long.MIN_VALUE || leaseEnd - nowNanos < restartNanos;
        if (goal == null) {
            return previouslyAdopted && (server.writable() || state.leftWritable()) && leaseExpiring
                    ? Step.Fence.provisional(
                            knownEpoch,
                            "the agent is stopping again before a leader has confirmed the server as primary")
                    : null;
        }
        if (goal.role() == TargetRole.PRIMARY
                || goal.role() == TargetRole.DRAINED
                || goal.role() == TargetRole.KILLED) {
            // The leader logs a restart lease only for a server that it knows to be writable.
            boolean justPromoted =
                    promotedNanos != Long.MIN_VALUE && nowNanos - promotedNanos < leaseNanos && lease.restartId() == 0;
            if (runningStep instanceof Step.Promote || (state.mayWrite(server) && (leaseExpiring || justPromoted))) {
                return new Step.Fence(
                        goal.epoch(),
                        leaseExpiring
                                ? "the agent is stopping, and the remaining lease is too short for a restart"
                                : "the agent is stopping before the masters can know that the server is writable",
                        goal.role() == TargetRole.PRIMARY);
            }
        }
        return fenceForGoal(server, goal, state, runningStep, nowNanos);
    }

    /**
     * The expiry of the lease under which the server may stay writable when the agent stops; {@link Long#MIN_VALUE} if
     * there is none.
     */
    long leaseEndNanos(@Nullable Goal goal) {
        if (goal != null) {
            return lease.endNanos();
        }
        return previouslyAdopted ? inheritedEndNanos() - shorteningNanos : Long.MIN_VALUE;
    }

    /**
     * See {@link AgentCore#handoverLeaseEndNanos}. The next agent takes a lease as evidence that the server is
     * writable, and kills a server that it cannot fence.
     */
    long handoverLeaseEndNanos(Observation server, @Nullable Goal goal, EnforcementState state) {
        boolean responded = (server.state().acceptsCommands() && server.responded()) || rejectsAgent(server);
        return goal == null && responded && !state.mayWrite(ignoringRejectedLogin(server))
                ? Long.MIN_VALUE
                : leaseEndNanos(goal);
    }

    /**
     * Sets the deadline of a fence that is due or in progress. A fence that starts late gets no more time, because the
     * masters count on this deadline.
     *
     * @param requiredAcks the number of acks that the server's commits wait for
     */
    void updateDeadline(Observation server, @Nullable Goal goal, EnforcementState state, int requiredAcks) {
        fenceDeadlineNanos = computeDeadline(server, goal, state, requiredAcks);
    }

    private long computeDeadline(Observation server, @Nullable Goal goal, EnforcementState state, int requiredAcks) {
        if (goal == null) {
            // The server gets only the time that the previous agent had left.
            return requiresAcks(server)
                    ? inheritedLease().killWithAcksNanos()
                    : inheritedLease().killNanos() - shorteningNanos;
        }
        long leaseEnd = lease.newestEndNanos();
        if (leaseEnd == Long.MIN_VALUE) {
            // Servers start read-only, and no agent has enabled writes on this one.
            return state.mayWrite(server) ? Long.MIN_VALUE : responseDeadlineNanos;
        }
        return commitsWaitForAcks(server, state, requiredAcks)
                ? leaseEnd + fenceGraceNanos
                : leaseEnd - AgentTimeouts.nanos(timeouts.killMarginMillis());
    }

    /**
     * True if no write is acknowledged to a client before a replica has it. A promotion sets the required acks before
     * it enables writes.
     */
    boolean commitsWaitForAcks(Observation server, EnforcementState state, int requiredAcks) {
        if (acksInherited) {
            return true;
        }
        boolean writable = server.writable() || state.writableEpoch() > 0;
        return fenceGraceNanos > 0 && (!writable || requiredAcks > 0);
    }

    /** See {@link AgentCore#graceNanos}. Thread-safe. */
    long graceNanos(long nowNanos) {
        long deadline = fenceDeadlineNanos;
        return deadline == Long.MIN_VALUE ? 0 : Math.max(0, deadline - nowNanos);
    }
}
