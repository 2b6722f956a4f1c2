package org.haarbiter.sim;

import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.goal.TargetRole;
import org.jspecify.annotations.Nullable;

/** The agent of a {@link SimClusterNode}. Each step does what {@code RedisClusterEngine} does. */
final class SimClusterAgent extends SimPollingAgent {
    final SimClusterNode node;
    private final ShardSimulation simulation;
    private long requestedEpoch;

    SimClusterAgent(SimClusterNode node, ShardSimulation simulation, SeededRandom random) {
        super(
                node.shard,
                node,
                node.address,
                new EngineCapabilities("redis-cluster", simulation.world.config.kind(), true),
                simulation::agent,
                simulation.world,
                random);
        this.node = node;
        this.simulation = simulation;
    }

    @Override
    void start() {
        requestedEpoch = 0;
        super.start();
    }

    @Override
    Observation observe() {
        return node.probe();
    }

    @Override
    @Nullable
    String execute(Step step) {
        if (step instanceof Step.Elect elect
                && !node.isPrimary()
                && (requestedEpoch != step.epoch() || elect.role() == TargetRole.TAKE_OVER)) {
            if (!elect.primary().equals(node.probe().source())) {
                return "the server replicates from another node";
            }
            if (elect.role() == TargetRole.ELECT_FORCED && node.probe().receiving()) {
                return "the server is still connected to its primary";
            }
            requestedEpoch = step.epoch();
            simulation.onElectionRequested(node, elect.role());
            node.failover(elect.role());
        }
        return null;
    }

    @Override
    void fenceOrKill() {
        throw world.invariants.violation(ShardSimulation.INTERFERENCE, member + " is fenced");
    }
}
