package org.haarbiter.sim;

import java.util.Objects;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.jspecify.annotations.Nullable;

/** Runs the production {@link AgentCore} for a {@link SimClusterNode} with leases. Each step does what {@code RedisClusterEngine} does. */
final class SimClusterAgent extends SimAgentProcess {
    private static final long TICK_NANOS = 20_000_000;

    final SimClusterNode node;
    private final ShardSimulation simulation;
    private final World world;
    private final SeededRandom random;
    private final MemberIdentity identity;
    private @Nullable AgentCore core;
    private EpochStamp storedStamp = EpochStamp.NONE;
    private long nextHeartbeatNanos;
    private long requestedEpoch;
    private long requestedNanos;

    SimClusterAgent(SimClusterNode node, String site, ShardSimulation simulation, SeededRandom random) {
        super(node.shard, node.name, node.eventQueue, random);
        this.node = node;
        this.simulation = simulation;
        this.world = simulation.world;
        this.random = random;
        this.identity =
                new MemberIdentity(node.shard, node.name, site, node.address, new HostPort(node.name, 7401), true);
    }

    void start() {
        markStarted();
        core = new AgentCore(
                identity,
                new EngineCapabilities("redis-cluster", ReplicationProtocol.LEASED_REDIS_CLUSTER, true),
                SimAgent.TIMEOUTS,
                random.next(),
                storedStamp,
                Long.MIN_VALUE,
                "",
                clock());
        requestedEpoch = 0;
        tick();
    }

    /** Ends the process. The stop hook fences the node, or kills it if it does not respond. */
    void crash() {
        markExited();
        fenceOrKill();
    }

    private AgentCore core() {
        return Objects.requireNonNull(core, "the agent has not started");
    }

    private void tick() {
        schedule(TICK_NANOS, this::tick);
        probe();
        advance();
    }

    private void probe() {
        Observation observation = node.probe();
        if (!node.isUp()) {
            core().onProcessExit(node.instance(), "killed");
        } else if (node.isFrozen()) {
            core().onObservation(observation.withState(ServerState.HUNG, "frozen", -1), clock());
        } else {
            core().onObservation(observation, clock());
        }
    }

    private void advance() {
        AgentCore agentCore = core();
        for (Step step = agentCore.nextStep(clock(), world.timestampMillis());
                step != null;
                step = agentCore.nextStep(clock(), world.timestampMillis())) {
            Step started = step;
            schedule(random.millis(0, 5), () -> {
                agentCore.onStepFinished(started, execute(started), clock());
                probe();
                advance();
            });
        }

        boolean due = clock() >= nextHeartbeatNanos;
        if (agentCore.hasProbed() && (due || agentCore.hasUnreportedChange())) {
            Heartbeat heartbeat = agentCore.heartbeat(HostStatus.NONE, clock());
            storedStamp = heartbeat.report().agentStatus().stamp();
            agentCore.onEpochPersisted(storedStamp.epoch());
            world.sendHeartbeat(this, world.masters, heartbeat);
        }
        if (due) {
            nextHeartbeatNanos = clock() + SimAgent.HEARTBEAT_NANOS;
            Goal goal = agentCore.goal();
            PeerLeaseRequest request = agentCore.peerRequest(clock());
            if (goal != null && request != null) {
                goal.peers().names().forEach(peer -> world.sendPeerRequest(this, simulation.agent(peer), request));
            }
        }
    }

    /** Returns the error; null on success. */
    private @Nullable String execute(Step step) {
        eventQueue.log("step of " + member + ": " + step);
        if (step instanceof Step.Fence) {
            fenceOrKill();
            return null;
        }
        if (!node.isUp() || node.isFrozen()) {
            return "no response";
        }
        if (step instanceof Step.Seal) {
            return null;
        }
        if (!core().hasLease(step.epoch(), clock())) {
            return "the lease has expired";
        }
        if (step instanceof Step.Promote) {
            node.fenced = false;
        } else if (step instanceof Step.Elect elect
                && (requestedEpoch != step.epoch()
                        || clock() - requestedNanos > SimClusterNode.ELECTION_NANOS
                        || elect.role() == TargetRole.TAKE_OVER)) {
            requestedEpoch = step.epoch();
            requestedNanos = clock();
            node.failover(elect.role());
        }
        return null;
    }

    private void fenceOrKill() {
        if (!node.isFrozen()) {
            node.fenced = true;
        } else if (!node.fenced) {
            simulation.kill(node);
        }
    }

    @Override
    void onResponse(SimMaster master, HeartbeatResponse response) {
        core().onResponse(response, clock());
        advance();
    }

    @Override
    PeerLeaseResponse onPeerRequest(PeerLeaseRequest request) {
        return core().onPeerRequest(request, host -> true, clock());
    }

    @Override
    void onPeerResponse(PeerLeaseResponse response) {
        core().onPeerResponse(response);
    }
}
