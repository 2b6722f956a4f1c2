package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the server must be fenced, and by when it must be closed or else be killed. One thread, except for
 * {@link #graceNanos}.
 */
final class FencingPolicy {
    /** The time that a new server process gets for its first answer. A cold server on a crowded host has needed seconds. */
    private static final long FIRST_RESPONSE_NANOS = 10_000_000_000L;

    private final AgentTimeouts timeouts;
    private final EngineCapabilities capabilities;
    private final WriteLease lease;
    private final long knownEpoch;

    /**
     * True if an earlier agent accepted a goal: it left an epoch on disk, or a lease before it had written down of which epoch that was.
     */
    private boolean previouslyAdopted;

    private final long confirmDeadlineNanos;
    private final boolean leaseHandedOver;

    /** When the lease of an earlier agent that crashed needs a fence at the latest; {@link Long#MAX_VALUE} if that is not known. */
    private long crashedLeaseEndNanos = Long.MAX_VALUE;

    /** How long closing may take after the lease ends, since no client hears of the server's writes; 0 if commits don't wait. */
    private long fenceGraceNanos;

    /**
     * The deadline for the first answer of a process whose start this agent has seen. {@link Long#MIN_VALUE} if the process has
     * answered, or is older.
     */
    private long responseDeadlineNanos = Long.MIN_VALUE;

    private volatile long fenceDeadlineNanos = Long.MIN_VALUE;

    /**
     * Creates the fencing state of a new agent; see {@link AgentCore}.
     *
     * @param leaseEndNanos the end of an earlier agent's lease; {@link Long#MIN_VALUE} if it isn't known
     */
    FencingPolicy(
            AgentTimeouts timeouts,
            EngineCapabilities capabilities,
            WriteLease lease,
            long knownEpoch,
            long leaseEndNanos,
            long nowNanos) {
        this.timeouts = timeouts;
        this.capabilities = capabilities;
        this.lease = lease;
        this.knownEpoch = knownEpoch;
        // Counted from this agent's start it would outlast a lease that was given to the one before.
        this.confirmDeadlineNanos = leaseEndNanos == Long.MIN_VALUE
                ? nowNanos + AgentTimeouts.nanos(timeouts.confirmTimeoutMillis())
                : leaseEndNanos - AgentTimeouts.nanos(timeouts.leaseSlackMillis());
        this.leaseHandedOver = leaseEndNanos != Long.MIN_VALUE;
        this.previouslyAdopted = knownEpoch > 0 || leaseEndNanos != Long.MIN_VALUE;
    }

    /** Notes that an earlier agent accepted a goal, although the state directory does not show it. */
    void markPreviouslyAdopted() {
        previouslyAdopted = true;
    }

    /** See {@link AgentCore#setLastRenewalBound}. */
    void setLastRenewalBound(long nanos) {
        if (!leaseHandedOver) {
            crashedLeaseEndNanos = nanos + AgentTimeouts.nanos(timeouts.confirmTimeoutMillis());
        }
    }

    /** True if the server takes commands. An open connection still works while the server refuses new connections. */
    static boolean acceptsCommands(Observation server) {
        return server.state() == ServerState.RUNNING || server.state() == ServerState.REJECTING;
    }

    /**
     * Takes the result of a probe.
     *
     * @param restarted true if the previous probe saw another process
     */
    void onObservation(Observation server, boolean restarted, long startNanos) {
        if (acceptsCommands(server)) {
            responseDeadlineNanos = Long.MIN_VALUE;
        } else if (restarted || server.state() == ServerState.STARTING) {
            responseDeadlineNanos = startNanos + FIRST_RESPONSE_NANOS;
        }
    }

    /** Takes a goal in which the masters want this server as the primary. */
    void onPrimaryGoal(Goal goal) {
        boolean commitsWait =
                goal.requiredAcks() > 0 && capabilities.positionKind().maxRequiredAcks() > 0;
        fenceGraceNanos = commitsWait ? AgentTimeouts.nanos(Leases.fencingMillis(goal.leaseMillis())) : 0;
    }

    long fenceGraceNanos() {
        return fenceGraceNanos;
    }

    /**
     * The fence that is due; null for none.
     *
     * @param goal the goal; null before a leader has answered
     * @param runningStep the step that is under way
     */
    Step.@Nullable Fence dueFence(
            Observation server,
            @Nullable Goal goal,
            EnforcementState state,
            @Nullable Step runningStep,
            long nowNanos) {
        return goal == null
                ? fenceIfUnconfirmed(server, state, nowNanos)
                : fenceForGoal(server, goal, state, runningStep, nowNanos);
    }

    /** The fence for a restarted agent's open server that no leader has confirmed in time; null if none is due. */
    private Step.@Nullable Fence fenceIfUnconfirmed(Observation server, EnforcementState state, long nowNanos) {
        // A server whose commits wait for replicas acknowledges nothing once those are sealed, so its leader gets the
        // full time.
        boolean commitsWait =
                server.requiredAcks() > 0 && capabilities.positionKind().maxRequiredAcks() > 0;
        boolean timedOut = nowNanos >= confirmDeadlineNanos || (!commitsWait && nowNanos >= crashedLeaseEndNanos);
        // One that hangs may go on and write.
        boolean writable = server.state() != ServerState.DEAD && (server.writable() || state.leftWritable());
        return previouslyAdopted && writable && timedOut
                ? new Step.Fence(
                        knownEpoch, "no leader has confirmed since the agent's start that its server may write")
                : null;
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
        boolean unfenced =
                !starting && (state.fencedEpoch() != goal.epoch() || (acceptsCommands(server) && server.writable()));
        return switch (goal.role()) {
            case PRIMARY ->
                writable && !lease.allows(goal.epoch(), nowNanos)
                        ? new Step.Fence(goal.epoch(), "the permission to write has run out")
                        : null;
            // Nobody can write while its data is replaced, and a fence on top of another would only disturb.
            case REBUILT ->
                unfenced && !(runningStep instanceof Step.Rebuild && !server.writable())
                        ? new Step.Fence(goal.epoch(), goal.reason())
                        : null;
            case FENCED -> unfenced ? new Step.Fence(goal.epoch(), goal.reason()) : null;
            case SEALED, REPLICA ->
                writable && !starting
                        ? new Step.Fence(goal.epoch(), "it is not the primary of epoch " + goal.epoch())
                        : null;
            case KILLED ->
                writable && expired
                        ? new Step.Fence(goal.epoch(), "the permission to write has run out, and it wasn't killed")
                        : null;
            // Under no epoch: it is fenced then, but not drained, since its commits may still wait, and what they
            // wrote may be with a replica already.
            case DRAINED ->
                writable && expired
                        ? new Step.Fence(0, "the permission to write has run out while it is drained")
                        : null;
            case OBSERVE -> null;
        };
    }

    /**
     * The fence that is needed before the agent stops; null for none. Nobody watches over the server until the next agent starts.
     *
     * @param promotedNanos when this agent opened writes, not when it found them open; {@link Long#MIN_VALUE} for never
     */
    Step.@Nullable Fence fenceBeforeStop(
            Observation server,
            @Nullable Goal goal,
            EnforcementState state,
            @Nullable Step runningStep,
            long promotedNanos,
            long nowNanos) {
        long leaseEnd = leaseEndNanos(goal);
        long leaseNanos = AgentTimeouts.nanos(timeouts.leaseMillis());
        boolean leaseExpiring = leaseEnd == Long.MIN_VALUE || leaseEnd - nowNanos < leaseNanos / 2;
        if (goal == null) {
            return previouslyAdopted && (server.writable() || state.leftWritable()) && leaseExpiring
                    ? new Step.Fence(knownEpoch, "its agent stops again before a leader has confirmed it")
                    : null;
        }
        if (goal.role() == TargetRole.PRIMARY
                || goal.role() == TargetRole.DRAINED
                || goal.role() == TargetRole.KILLED) {
            boolean justPromoted = promotedNanos != Long.MIN_VALUE && nowNanos - promotedNanos < leaseNanos;
            if (runningStep instanceof Step.Promote || (state.mayWrite(server) && (leaseExpiring || justPromoted))) {
                return new Step.Fence(
                        goal.epoch(),
                        leaseExpiring
                                ? "its agent stops, and what is left of its permission doesn't outlast that"
                                : "its agent stops before the masters can know that it is open");
            }
        }
        return fenceForGoal(server, goal, state, runningStep, nowNanos);
    }

    /** The end of the lease under which the server may be left open at a stop; {@link Long#MIN_VALUE} if there is none. */
    long leaseEndNanos(@Nullable Goal goal) {
        if (goal != null) {
            return lease.endNanos();
        }
        return previouslyAdopted
                ? confirmDeadlineNanos + AgentTimeouts.nanos(timeouts.leaseSlackMillis())
                : Long.MIN_VALUE;
    }

    /**
     * Sets the deadline of a fence that is due or under way.
     *
     * @param requiredAcks the number of acknowledgements that the server's commits wait for
     */
    void updateDeadline(Observation server, @Nullable Goal goal, EnforcementState state, int requiredAcks) {
        fenceDeadlineNanos = computeDeadline(server, goal, state, requiredAcks);
    }

    private long computeDeadline(Observation server, @Nullable Goal goal, EnforcementState state, int requiredAcks) {
        if (goal == null) {
            // What was left to the agent before is what this one gives it.
            return confirmDeadlineNanos
                    + AgentTimeouts.nanos(timeouts.leaseSlackMillis() - timeouts.killMarginMillis());
        }
        long leaseEnd = lease.newestEndNanos();
        if (leaseEnd == Long.MIN_VALUE) {
            // Servers start closed, and nobody has opened this one.
            return state.mayWrite(server) ? Long.MIN_VALUE : responseDeadlineNanos;
        }
        if (goal.role() != TargetRole.PRIMARY && server.state() == ServerState.HUNG) {
            return Long.MIN_VALUE;
        }
        return commitsWaitForAcks(server, state, requiredAcks)
                ? leaseEnd + fenceGraceNanos
                : leaseEnd - AgentTimeouts.nanos(timeouts.killMarginMillis());
    }

    /**
     * True if no client hears of a write that no replica has. A server that is being opened is told to wait for replicas before it
     * opens.
     */
    private boolean commitsWaitForAcks(Observation server, EnforcementState state, int requiredAcks) {
        boolean writable = server.writable() || state.writableEpoch() > 0;
        return fenceGraceNanos > 0 && (!writable || requiredAcks > 0);
    }

    /** As {@link AgentCore#graceNanos} says. Any thread. */
    long graceNanos(long nowNanos) {
        long deadline = fenceDeadlineNanos;
        return deadline == Long.MIN_VALUE ? 0 : Math.max(0, deadline - nowNanos);
    }
}
