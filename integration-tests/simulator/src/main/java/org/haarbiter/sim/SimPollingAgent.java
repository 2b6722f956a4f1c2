package org.haarbiter.sim;

import java.util.Objects;
import java.util.function.Function;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Runs the production {@link AgentCore} for an engine whose server is modelled without the timing of its probes. The
 * agent reads the server's state every 20 ms, and a watchdog guards it.
 */
abstract class SimPollingAgent extends SimAgentProcess {
    private static final long TICK_NANOS = 20_000_000;

    final World world;
    private final SimProcess server;
    private final SeededRandom random;
    private final MemberIdentity identity;
    private final EngineCapabilities capabilities;
    private final Function<String, SimPollingAgent> peers;
    private @Nullable AgentCore core;
    private EpochStamp storedStamp = EpochStamp.NONE;
    private long nextHeartbeatNanos;

    SimPollingAgent(
            String group,
            SimProcess server,
            HostPort address,
            EngineCapabilities capabilities,
            Function<String, SimPollingAgent> peers,
            World world,
            SeededRandom random) {
        super(group, server.name, world.eventQueue, random);
        this.server = server;
        this.capabilities = capabilities;
        this.peers = peers;
        this.world = world;
        this.random = random;
        String site = Objects.requireNonNull(world.sites.get(member));
        this.identity = new MemberIdentity(group, member, site, address, new HostPort(member, 7401), true);
    }

    /** The server's state, or its last state if it has exited or hangs. */
    abstract Observation observe();

    /**
     * Does what the engine does for any step but a fence, on a responsive server. Returns the error; null on success.
     */
    abstract @Nullable String execute(Step step);

    /** Makes the server reject writes, and kills it if it does not respond. */
    abstract void fenceOrKill();

    void start() {
        markStarted();
        core = new AgentCore(
                identity, capabilities, SimAgent.TIMEOUTS, random.next(), storedStamp, Long.MIN_VALUE, "", clock());
        tick();
    }

    /** Ends the process, and runs the stop hook. */
    final void crash() {
        eventQueue.log("agent of " + member + " is killed");
        markExited();
        if (capabilities.protocol().usesLeases()) {
            fenceOrKill();
        }
    }

    final boolean hasLease(Step step) {
        return core().hasLease(step.epoch(), clock());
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
        Observation observation = observe();
        if (!server.isUp()) {
            core().onProcessExit(observation.instance(), "killed");
        } else if (server.isFrozen()) {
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
                agentCore.onStepFinished(started, run(started), clock());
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
                goal.peers().names().forEach(peer -> world.sendPeerRequest(this, peers.apply(peer), request));
            }
        }
    }

    private @Nullable String run(Step step) {
        eventQueue.log("step of " + member + ": " + step);
        if (step instanceof Step.Fence) {
            fenceOrKill();
            return null;
        }
        return !server.isUp() || server.isFrozen() ? "no response" : execute(step);
    }

    @Override
    final void onResponse(SimMaster master, HeartbeatResponse response) {
        core().onResponse(response, clock());
        advance();
    }

    @Override
    final PeerLeaseResponse onPeerRequest(PeerLeaseRequest request) {
        return core().onPeerRequest(request, host -> true, clock());
    }

    @Override
    final void onPeerResponse(PeerLeaseResponse response) {
        core().onPeerResponse(response);
    }
}
