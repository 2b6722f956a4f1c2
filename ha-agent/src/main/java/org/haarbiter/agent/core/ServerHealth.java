package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.TargetRole;
import org.jspecify.annotations.Nullable;

/**
 * The server's health, as the agent's loop saw it at its last turn. {@link AgentCore#hasLease} says, by the clock, whether the
 * server may still take writes. Immutable.
 *
 * @param state the state of the process, as far as the agent can tell
 * @param detail the evidence for the state; empty while all is well
 * @param role the role that the masters want for the server; null if they haven't said
 * @param epoch the epoch of that goal; 0 if there is none
 * @param writableEpoch the epoch under which the agent opened writes, if the server was seen to take writes since. Otherwise 0, and
 *     also 0 as soon as a fence is due or under way
 * @param replicating true if the server receives and applies from the source that the masters want
 * @param rejectsReads true if the server, as a replica, refuses clients that only read
 * @param lagMillis the server's lag, in ms; -1 if unknown
 * @param probedNanos the start of the probe that these values are from, on the agent's monotonic clock
 * @param standby true if another agent speaks for the cluster of which the server is a node
 */
public record ServerHealth(
        ServerState state,
        String detail,
        @Nullable TargetRole role,
        long epoch,
        long writableEpoch,
        boolean replicating,
        boolean rejectsReads,
        long lagMillis,
        long probedNanos,
        boolean standby) {

    static ServerHealth of(
            Observation server,
            ProbeFreshness probes,
            @Nullable Goal goal,
            Reconciler reconciler,
            DataCompleteness completeness) {
        boolean running = server.state() == ServerState.RUNNING;
        EnforcementState state = reconciler.state();
        boolean writable = running
                && goal != null
                && goal.role() == TargetRole.PRIMARY
                && state.writableEpoch() == goal.epoch()
                && state.writableEpoch() > state.fencedEpoch()
                && server.writable()
                && reconciler.reflectsWritesEnabled(probes.respondedNanos())
                && !reconciler.isFencing();
        return new ServerHealth(
                server.state(),
                server.detail(),
                goal == null ? null : goal.role(),
                goal == null ? 0 : goal.epoch(),
                writable ? state.writableEpoch() : 0,
                running
                        && goal != null
                        && goal.role() == TargetRole.REPLICA
                        && Reconciler.replicatesFromSource(server, goal)
                        && server.applying()
                        && (completeness.caughtUp() || goal.primaryPosition().isEmpty())
                        && !server.rebuilding(),
                reconciler.rejectsReads(server),
                server.lagMillis(),
                probes.probeStartNanos(),
                server.isStandby());
    }
}
