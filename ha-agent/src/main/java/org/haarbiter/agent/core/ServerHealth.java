package org.haarbiter.agent.core;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * The server's health as of the last iteration of the agent loop. Use {@link AgentCore#hasLease} to check whether the
 * server may still accept writes. Immutable.
 *
 * @param state the observed state of the process
 * @param detail the evidence for the state; empty while healthy
 * @param role the role in the current goal; null if there is no goal
 * @param epoch the epoch of that goal; 0 if there is none
 * @param writableEpoch the epoch in which the agent enabled writes, if a probe has confirmed it. Otherwise 0, and also
 *     0 as soon as a fence is due or running
 * @param observedPrimary true if the group is not adopted, and the server is writable and has no source
 * @param replicating true if the server receives and applies from the desired source; from any source if the group is
 *     not adopted
 * @param rejectsReads true if the server, as a replica, rejects read-only clients
 * @param lagMillis the replication lag, in ms; -1 if unknown
 * @param probedNanos the start time of the probe behind these values, on the agent's monotonic clock
 * @param standby true if another agent is the active agent of the server's Elasticsearch cluster
 */
public record ServerHealth(
        ServerState state,
        String detail,
        @Nullable TargetRole role,
        long epoch,
        long writableEpoch,
        boolean observedPrimary,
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
        // A load balancer must keep working before adoption and after a release. A new member of an adopted group has
        // an epoch.
        boolean observed = running && goal != null && goal.role() == TargetRole.OBSERVE && goal.epoch() == 0;
        boolean managedReplica = running
                && goal != null
                && goal.role() == TargetRole.REPLICA
                && Reconciler.replicatesFromSource(server, goal)
                && completeness.isCaughtUp(goal);
        return new ServerHealth(
                server.state(),
                server.detail(),
                goal == null ? null : goal.role(),
                goal == null ? 0 : goal.epoch(),
                writable ? state.writableEpoch() : 0,
                observed && server.writable() && server.source() == null,
                (managedReplica || (observed && server.receiving()))
                        && server.applying()
                        && completeness.hasItsData(server),
                reconciler.rejectsReads(server),
                server.lagMillis(),
                probes.probeStartNanos(),
                server.isStandby());
    }
}
