package org.haarbiter.sim;

import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.AgentTimeouts;
import org.haarbiter.agent.core.HostStatus;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.PrimaryProber;
import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.Peer;
import org.haarbiter.common.model.goal.PreparationTask;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PreparationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.SwitchoverRequest;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.jspecify.annotations.Nullable;

/**
 * A simulated agent, which runs the production {@link AgentCore} against a simulated server in the same way as the real
 * agent loop.
 */
final class SimAgent extends SimAgentProcess {
    static final long HEARTBEAT_NANOS = 100_000_000;
    /**
     * The observation of a server that the agent has never reached. An agent that starts while its server is down has
     * seen no process, so it cannot report an exit.
     */
    private static final Observation NEVER_REACHED = Observation.ofState(ServerState.UNKNOWN, "no listener", "");

    private static final long COMMAND_TIMEOUT = 2_000_000_000L;
    private static final long FENCE_TIMEOUT = 100_000_000;
    private static final long RECHECK_INTERVAL = 20_000_000;
    private static final long READ_ONLY_TIMEOUT = 1_000_000_000;
    private static final long PROBE_TIMEOUT = 150_000_000;
    static final AgentTimeouts TIMEOUTS = new AgentTimeouts(250, 50, 100, 300, 500, 750, 1_000, 10, 1_000, 1_000, 0);
    private static final AgentTimeouts EARLY_DETECTION_TIMEOUTS =
            new AgentTimeouts(250, 50, 100, 300, 500, 750, 1_000, 10, 1_000, 750, 100);

    final SimServer server;
    private final World world;
    private final SeededRandom random;

    /** The random stream for fence delays. It is separate so that it does not shift a seed's other draws. */
    private final SeededRandom fenceDelayRandom;

    private final MemberIdentity identity;
    private @Nullable AgentCore core;

    /** The probe of the running agent; null if the seed has no probe faults. */
    private @Nullable SimProbe probe;

    /** Called when a step starts, so that faults can be timed to it. */
    Consumer<Step> onStep = step -> {};

    /** Called with the donor when an automatic rebuild starts. */
    Consumer<SimServer> onRebuild = donor -> {};

    /** False if the server complies with every fence at once. */
    boolean slowFences = true;
    /** The watchdog that the agent reports. */
    WatchdogStatus watchdog = WatchdogStatus.NONE;

    /** Falsifies the heartbeats of a compromised agent. */
    UnaryOperator<Heartbeat> heartbeatFilter = UnaryOperator.identity();

    /** Falsifies its responses to peer lease requests. */
    UnaryOperator<PeerLeaseResponse> peerResponseFilter = UnaryOperator.identity();

    private @Nullable RunningStep lastRebuild;

    /** The latest step that may have changed whether the server is writable. */
    private @Nullable Step lastRoleChange;

    /** True if {@link #lastRoleChange} is a promotion that has succeeded. */
    private boolean promoted;

    /** The epoch on the agent's disk. */
    private EpochStamp storedStamp = EpochStamp.NONE;

    private long leaseExpiry = Long.MIN_VALUE;

    private long fenceGraceNanos;
    private long restartId;

    private String completeInstance = "";

    /**
     * Stored without the delay of a real agent. A crash within that delay can leave a sealed replica stopped until
     * commits need it.
     */
    private String replicationMarker = "";

    /** The server process that the adoption marker names; set only once the state directory is lost. */
    private String markedInstance = "";

    /**
     * Receives the masters' responses in place of a core. Set only if this object represents the connection of a
     * clone's agent.
     */
    @Nullable
    Consumer<HeartbeatResponse> cloneListener;

    /** True while the stop hook is pending. The service manager restarts the agent only after the hook has run. */
    boolean hookPending;

    /** The request in this agent's reports. */
    SwitchoverRequest switchoverRequest = SwitchoverRequest.NONE;

    private boolean storingEpoch;
    private long nextHeartbeat;
    private long wakeUpAt;
    private long probeWakeUpAt;
    private boolean probing;
    private boolean probeAgain;
    private long acceptedEpoch;
    private long epochAcceptedNanos;
    private String lastGoal = "";

    /** The master that responded last. Heartbeats triggered by a state change go only to this master. */
    private @Nullable SimMaster leader;

    SimAgent(SimServer server, String site, World world, SeededRandom random) {
        super(server.group.name, server.name, world.eventQueue, random);
        this.server = server;
        this.world = world;
        this.random = random;
        this.fenceDelayRandom = random.split("slowness");
        this.identity = new MemberIdentity(
                server.group.name, server.name, site, server.address, new HostPort(server.address.host(), 7401), true);
    }

    @Nullable
    Goal goal() {
        AgentCore agentCore = core;
        return agentCore == null ? null : agentCore.goal();
    }

    @Nullable
    MemberReport report() {
        AgentCore agentCore = core;
        return agentCore == null ? null : agentCore.report(HostStatus.NONE);
    }

    /** The epoch stamp persisted on the agent's disk. */
    EpochStamp storedStamp() {
        return storedStamp;
    }

    void start() {
        markStarted();
        probing = false;
        probeAgain = false;
        storingEpoch = false;
        leader = null;
        acceptedEpoch = 0;
        promoted = false;
        probe = world.config.probeFaults() ? new SimProbe(this, world, random.split("probe")) : null;
        server.onAgentStarted();
        AgentCore newCore = new AgentCore(
                identity,
                capabilities(),
                world.config.earlyDetection() ? EARLY_DETECTION_TIMEOUTS : TIMEOUTS,
                random.next(),
                storedStamp,
                leaseExpiry,
                completeInstance,
                clock());
        newCore.inheritFenceGrace(fenceGraceNanos);
        newCore.inheritRestartId(leaseExpiry == Long.MIN_VALUE ? 0 : restartId);
        newCore.inheritReplicationMarker(replicationMarker);
        leaseExpiry = Long.MIN_VALUE;
        core = newCore;
        int incarnation = incarnation();
        server.exitListener = instance -> eventQueue.schedule(
                random.millis(1, 4),
                () -> deliver(incarnation, () -> {
                    newCore.onProcessExit(instance, "its process is exiting");
                    advance(newCore);
                }));
        nextHeartbeat = clock();
        advance(newCore);
    }

    /** What the stop hook concludes from the marker. */
    boolean isStoppedByOperator() {
        return server.stoppedThreads().hasReceiver()
                && !server.writable
                && AgentCore.isReceiverStoppedExternally(replicationMarker, server.probe());
    }

    void deleteReplicationMarker() {
        replicationMarker = "";
    }

    /** Empties the state directory of a stopped agent. The marker in the server's data directory stays. */
    void loseState() {
        markedInstance = storedStamp.epoch() > 0 ? server.instance() : markedInstance;
        storedStamp = EpochStamp.NONE;
        leaseExpiry = Long.MIN_VALUE;
        completeInstance = "";
        server.relayLogGeneration++;
        replicationMarker = "";
    }

    /** True if the watchdog has its short timeout. */
    boolean mayNeedFence() {
        return core != null && core.mayNeedFence();
    }

    /** The remaining time of the running agent's lease, in nanoseconds. */
    long leaseNanos() {
        return core == null ? 0 : core.leaseRemainingNanos(clock());
    }

    /**
     * Creates the core of an agent on a clone of this host, with a copy of this agent's state. The clone is not
     * eligible for promotion.
     */
    AgentCore cloneAt(String host, long session) {
        return new AgentCore(
                new MemberIdentity(
                        identity.group(),
                        identity.member(),
                        identity.site(),
                        new HostPort(host, 3306),
                        new HostPort(host, 7401),
                        false),
                capabilities(),
                TIMEOUTS,
                session,
                storedStamp,
                Long.MIN_VALUE,
                completeInstance,
                eventQueue.now());
    }

    private EngineCapabilities capabilities() {
        ReplicationProtocol kind = server.group.kind;
        return new EngineCapabilities(kind.toString(), kind, kind == ReplicationProtocol.MYSQL);
    }

    /** See {@link AgentCore#ackExpiryMillis}; 0 for none. */
    long ackExpiryNanos() {
        return core == null ? 0 : core.ackExpiryMillis(watchdog, clock()) * 1_000_000;
    }

    void stop(String reason) {
        if (isUp() && core != null && !core.replicationMarker().isEmpty()) {
            replicationMarker = core.replicationMarker();
        }
        world.eventQueue.log("agent of " + server.name + " exited: " + reason);
        if (ackExpiryNanos() > 0) {
            server.limitAcksToConnection();
        }
        markExited();
        core = null;
    }

    /** Requests a restart lease. Returns true while a graceful stop should wait for it. */
    boolean prepareStop() {
        AgentCore agentCore = Objects.requireNonNull(core, "only a running agent can shut down");
        boolean waiting = agentCore.prepareStop(true);
        advance(agentCore);
        return waiting;
    }

    /** How long the lease that the stopped agent has left lasts, in ns; 0 unless it is a restart lease. */
    long restartLeaseNanos() {
        return restartId == 0 || leaseExpiry == Long.MIN_VALUE ? 0 : Math.max(0, leaseExpiry - clock());
    }

    /**
     * Stops the agent gracefully, and persists its lease.
     *
     * @return true if the caller must fence the server
     */
    boolean stopGracefully() {
        AgentCore agentCore = Objects.requireNonNull(core, "only a running agent can shut down");
        Step.Fence fence = agentCore.fenceBeforeStop(false, clock());
        if (agentCore.mayBeSyncReplica()) {
            server.limitAcksToConnection();
        }
        leaseExpiry = agentCore.handoverLeaseEndNanos();
        fenceGraceNanos = agentCore.handoverGraceNanos();
        restartId = agentCore.restartId();
        stop("graceful shutdown" + (fence == null ? "" : ", after a fence: " + fence.reason()));
        return fence != null;
    }

    @Override
    void onResponse(SimMaster master, HeartbeatResponse response) {
        leader = master;
        if (cloneListener != null) {
            cloneListener.accept(response);
        }
        AgentCore agentCore = core;
        if (agentCore == null) {
            return;
        }
        agentCore.onResponse(response, clock());
        Goal goal = agentCore.goal();
        if (goal != null) {
            if (goal.released()) {
                storedStamp = storedStamp.releasedAt(
                        response.goal().released() ? response.goal().epoch() : 0,
                        response.goal().stamp().signature());
            } else if (goal.epoch() < acceptedEpoch) {
                throw world.invariants.violation(
                        "2 epochs are monotonic",
                        server.name + "'s agent went from epoch " + acceptedEpoch + " to " + goal.epoch());
            }
            epochAcceptedNanos = goal.epoch() == acceptedEpoch ? epochAcceptedNanos : clock();
            acceptedEpoch = goal.epoch();
            if (server.followEpoch > 0 && goal.role() == TargetRole.REPLICA && server.follows(goal.source())) {
                server.followEpoch = goal.epoch();
            }
            if (goal.role() == TargetRole.PRIMARY) {
                server.markPrimary(goal.epoch());
            }
            server.inspected = goal.errant().inspect();
            world.invariants.onGoalAccepted(server, goal);
            String description = goal.role() + " epoch " + goal.epoch()
                    + (goal.source() == null ? "" : " of " + goal.source().host())
                    + (goal.requiredAcks() == 0 ? "" : " acks " + goal.requiredAcks());
            if (!description.equals(lastGoal)) {
                lastGoal = description;
                world.eventQueue.log("goal of " + server.name + ": " + description);
            }
        }
        advance(agentCore);
    }

    private void advance(AgentCore agentCore) {
        Step step = agentCore.nextStep(clock(), world.timestampMillis());
        while (step != null) {
            execute(agentCore, step);
            step = agentCore.nextStep(clock(), world.timestampMillis());
        }
        long now = clock();
        probePrimary(agentCore, now);
        boolean due = now >= nextHeartbeat;
        if (agentCore.hasProbed() && (due || agentCore.hasUnreportedChange())) {
            sendHeartbeat(agentCore, now, due);
        }
        if (due) {
            requestPeerLeases(agentCore, now);
            nextHeartbeat = now + HEARTBEAT_NANOS;
            if (agentCore.isProbeDue()) {
                startProbe(agentCore);
            }
            wakeAt(agentCore, nextHeartbeat);
        }
        if (agentCore.isPositionAwaited() && !probing) {
            startProbe(agentCore);
        }
        long deadline = agentCore.deadlineNanos(now);
        if (deadline > now && deadline < nextHeartbeat && deadline != wakeUpAt) {
            wakeUpAt = deadline;
            wakeAt(agentCore, deadline);
        }
        if (advertisedEpoch() != 0) {
            world.invariants.checkAdvertisedWriter(server);
        }
    }

    /**
     * The epoch in which the health check currently reports this server as writable to load balancers; 0 if it does
     * not.
     */
    long advertisedEpoch() {
        AgentCore agentCore = core;
        if (agentCore == null) {
            return 0;
        }
        ServerHealth health = agentCore.health();
        boolean advertised = health != null && !health.standby() && agentCore.hasLease(health.writableEpoch(), clock());
        return health != null && advertised ? health.writableEpoch() : 0;
    }

    private void probePrimary(AgentCore agentCore, long now) {
        PrimaryProber prober = agentCore.prober();
        PrimaryProber.Probe next = prober.nextProbe(now);
        String primary = prober.member();
        if (next != null) {
            world.sendProbe(this, server.group.agent(primary), next, () -> {
                if (next == PrimaryProber.Probe.PING) {
                    prober.onPong(primary, clock());
                } else {
                    prober.onHostResponse(primary, clock());
                }
                advance(agentCore);
            });
        }
        if (prober.dueNanos() != Long.MAX_VALUE && prober.dueNanos() != probeWakeUpAt) {
            probeWakeUpAt = prober.dueNanos();
            wakeAt(agentCore, probeWakeUpAt);
        }
    }

    private void wakeAt(AgentCore agentCore, long localNanos) {
        // Add 1 microsecond, so that clock rounding cannot wake the agent before the deadline.
        schedule(localNanos - clock() + 1_000, () -> advance(agentCore));
    }

    private void sendHeartbeat(AgentCore agentCore, long now, boolean due) {
        if (agentCore.hasUnconfirmedAcks(now)) {
            server.limitAcksToConnection();
        }
        Heartbeat heartbeat = agentCore.heartbeat(hostStatus(agentCore.goal()), now);
        if (promoted && probe != null) {
            world.invariants.checkReportAfterPromotion(server, heartbeat.report());
        }
        storeEpoch(agentCore, heartbeat.report().agentStatus().stamp());
        String instance = agentCore.completenessMarker();
        if (!instance.isEmpty()) {
            schedule(random.millis(0, 8), () -> completeInstance = instance);
        }
        SimMaster lastLeader = leader;
        boolean toLeader = !due && lastLeader != null && lastLeader.isUp();
        world.sendHeartbeat(this, toLeader ? List.of(lastLeader) : world.masters, heartbeatFilter.apply(heartbeat));
    }

    private HostStatus hostStatus(@Nullable Goal goal) {
        PreparationTask task = goal == null ? null : goal.task();
        // Simulated servers have no settings to change.
        PreparationStatus done = task == null
                ? null
                : new PreparationStatus(task.id(), task.purpose(), List.of(), "", List.of(), List.of(), 0);
        return new HostStatus(
                watchdog,
                List.of(),
                done,
                VirtualIpStatus.NONE,
                switchoverRequest,
                null,
                new TreeMap<>(),
                List.of(),
                List.of());
    }

    /** Persists an epoch after a simulated disk delay. The write is lost if the agent exits first. */
    private void storeEpoch(AgentCore agentCore, EpochStamp stamp) {
        if (!stamp.isAfter(storedStamp) || storingEpoch) {
            return;
        }
        if (stamp.epoch() == storedStamp.epoch()) {
            // No rule waits for a revision to be stored, so its delay is not simulated.
            storedStamp = stamp;
            return;
        }
        storingEpoch = true;
        schedule(random.percent(90) ? random.millis(0, 8) : random.millis(20, 300), () -> {
            storingEpoch = false;
            storedStamp = stamp;
            agentCore.onEpochPersisted(stamp.epoch());
            advance(agentCore);
        });
    }

    private void requestPeerLeases(AgentCore agentCore, long now) {
        Goal goal = agentCore.goal();
        PeerLeaseRequest request = agentCore.peerRequest(now);
        if (goal == null || request == null) {
            return;
        }
        world.count("peer-lease-requested");
        for (Peer peer : goal.peers().peers()) {
            world.sendPeerRequest(this, server.group.agent(peer.member()), request);
        }
    }

    @Override
    PeerLeaseResponse onPeerRequest(PeerLeaseRequest request) {
        AgentCore agentCore = Objects.requireNonNull(core, "only a running agent receives messages");
        PeerLeaseResponse response = agentCore.onPeerRequest(request, host -> true, clock());
        world.count(response.granted() ? "peer-lease-granted" : "peer-lease-rejected");
        advance(agentCore);
        return peerResponseFilter.apply(response);
    }

    @Override
    void onPeerResponse(PeerLeaseResponse response) {
        AgentCore agentCore = Objects.requireNonNull(core, "only a running agent receives messages");
        agentCore.onPeerResponse(response);
        advance(agentCore);
    }

    /** Starts a probe now, if the agent is running. */
    void probeNow() {
        AgentCore agentCore = core;
        if (agentCore != null && !isFrozen()) {
            startProbe(agentCore);
        }
    }

    private void startProbe(AgentCore agentCore) {
        if (probing) {
            probeAgain = true;
            return;
        }
        probing = true;
        long startNanos = clock();
        if (probe != null) {
            probe.observe(observation -> onProbeResult(agentCore, observation, startNanos));
            return;
        }
        schedule(random.millis(0, 2), () -> {
            if (server.isResponsive()) {
                Observation observation = server.probe();
                schedule(
                        random.percent(10) ? random.millis(5, 120) : random.millis(0, 3),
                        () -> onProbeResult(agentCore, observation, startNanos));
            } else if (server.isFrozen()) {
                schedule(
                        PROBE_TIMEOUT,
                        () -> onProbeResult(
                                agentCore, server.isResponsive() ? server.probe() : server.probeProcess(), startNanos));
            } else {
                onProbeResult(
                        agentCore,
                        server.isUp() || hasReachedServer(agentCore) ? server.probeProcess() : NEVER_REACHED,
                        startNanos);
            }
        });
    }

    private static boolean hasReachedServer(AgentCore agentCore) {
        return agentCore.hasProbed() && agentCore.unreachableReason() == null;
    }

    private void onProbeResult(AgentCore agentCore, Observation observation, long startNanos) {
        agentCore.onObservation(observation, startNanos);
        agentCore.markPreviouslyAdopted(markedInstance);
        probing = false;
        if (probeAgain) {
            probeAgain = false;
            startProbe(agentCore);
        }
        advance(agentCore);
    }

    // ---- steps

    /** A step in progress. It finishes exactly once: on completion, error or timeout, whichever comes first. */
    private final class RunningStep {
        final AgentCore core;
        final Step step;
        final int agentIncarnation = incarnation();
        final int serverIncarnation = server.incarnation();
        final long startNanos = clock();
        final @Nullable Goal goal = goal();
        final long epochNanos = epochAcceptedNanos;
        final long deadline;
        boolean finished;

        RunningStep(AgentCore core, Step step, long timeout) {
            this.core = core;
            this.step = step;
            this.deadline = clock() + timeout;
        }

        boolean isActive() {
            return !finished && isUp() && (step instanceof Step.Fence || clock() < deadline);
        }

        void finish(@Nullable String problem) {
            if (finished) {
                return;
            }
            finished = true;
            // Some engines return an observation with the step's result; others leave it to the next probe.
            boolean mayProbe = step instanceof Step.Seal || (probe != null && step instanceof Step.Drain);
            boolean probes = mayProbe && problem == null && server.isResponsive() && random.percent(70);
            Observation observation = !probes ? null : probe == null ? server.probe() : probe.observeInCommand();
            eventQueue.schedule(
                    random.millis(0, 1),
                    () -> deliver(agentIncarnation, () -> {
                        world.eventQueue.log("step of " + server.name + " finished: "
                                + step.getClass().getSimpleName() + " epoch " + step.epoch()
                                + (problem == null ? "" : ": " + problem));
                        promoted |= step instanceof Step.Promote && problem == null && step.equals(lastRoleChange);
                        if (observation == null) {
                            core.onStepFinished(step, problem, clock());
                            startProbe(core);
                        } else {
                            core.onStepFinished(step, observation, startNanos, clock());
                        }
                        advance(core);
                    }));
        }

        /** Delivers a statement to the server, unless the step has been aborted. */
        void sendStatement(Runnable action) {
            if (!server.isUp() || server.incarnation() != serverIncarnation) {
                finish("the server has exited");
                return;
            }
            if (server.starting) {
                finish("the server is starting");
                return;
            }
            server.deliver(serverIncarnation, () -> {
                if (isActive()) {
                    action.run();
                }
            });
        }
    }

    private void execute(AgentCore agentCore, Step step) {
        boolean fence = step instanceof Step.Fence;
        world.eventQueue.log("step of " + server.name + ": " + step.getClass().getSimpleName() + " epoch "
                + step.epoch() + (step instanceof Step.Fence f ? " (" + f.reason() + ")" : ""));
        if (step instanceof Step.SetRequiredAcks require) {
            server.minRequiredAcks = Math.min(server.minRequiredAcks, require.requiredAcks());
        } else if (!(step instanceof Step.FinishPromotion
                || step instanceof Step.DisconnectClients
                || step instanceof Step.AcceptErrant
                || step instanceof Step.ReleaseCommits)) {
            lastRoleChange = step;
            promoted = false;
        }
        onStep.accept(step);
        RunningStep running = new RunningStep(agentCore, step, fence ? FENCE_TIMEOUT : COMMAND_TIMEOUT);
        if (step instanceof Step.Rebuild) {
            lastRebuild = running;
        }
        schedule(random.millis(0, fence ? 10 : 15), () -> runStep(running));
        scheduleTimeout(running, fence);
    }

    private void scheduleTimeout(RunningStep running, boolean fence) {
        schedule(fence ? FENCE_TIMEOUT : COMMAND_TIMEOUT, () -> onTimeout(running, fence));
        if (!fence && !(running.step instanceof Step.Rebuild)) {
            monitorServer(running);
        }
    }

    private void onTimeout(RunningStep running, boolean fence) {
        if (running.finished) {
            return;
        }
        long gracePeriod = fence ? running.core.graceNanos(clock()) : 0;
        if (server.isUp()
                && server.incarnation() != running.serverIncarnation
                && !(running.step instanceof Step.Rebuild)) {
            running.finish("the server was restarted meanwhile");
        } else if (server.isUp() && gracePeriod > 0) {
            world.count("slow-fence");
            // Add 1 microsecond, so that clock rounding cannot reschedule this check forever at the same instant.
            schedule(Math.min(RECHECK_INTERVAL, gracePeriod) + 1_000, () -> onTimeout(running, true));
        } else if (fence) {
            server.crash("killed by its agent's fence");
            running.core.onServerKilled(clock());
            world.supervise(server);
            running.finish(null);
        } else {
            running.finish(server.isUp() ? "timed out" : "the server has exited");
        }
    }

    private void monitorServer(RunningStep running) {
        schedule(50_000_000, () -> {
            if (running.finished) {
                return;
            }
            if (!server.isUp() || server.incarnation() != running.serverIncarnation) {
                running.finish("the server has exited");
            } else {
                monitorServer(running);
            }
        });
    }

    private void runStep(RunningStep running) {
        Step step = running.step;
        long deadline = eventQueue.now() + COMMAND_TIMEOUT - 100_000_000;
        if (step instanceof Step.Fence fence) {
            if (!server.isUp()) {
                running.finish(null);
            } else {
                Runnable action = () -> running.sendStatement(() -> server.fence(fence.provisional(), running::finish));
                if (fenceDelayRandom.percent(8) && slowFences) {
                    server.schedule(fenceDelayRandom.millis(50, 4_500), action);
                } else {
                    action.run();
                }
            }
        } else if (step instanceof Step.Kill) {
            if (server.isUp()) {
                world.count("drill-killed");
                server.crash("killed by its agent for a drill");
                world.supervise(server);
            }
            running.finish(null);
        } else if (step instanceof Step.Drain) {
            running.sendStatement(() -> server.drain(running::isActive, deadline, running::finish));
        } else if (step instanceof Step.Seal seal) {
            running.sendStatement(() -> {
                if (seal.keepsCommits()) {
                    server.completeWaitingCommits();
                }
                makeReadOnly(running, () -> server.seal(running::finish));
            });
        } else if (step instanceof Step.Promote promote) {
            if (!promote.request().targetPosition().isEmpty()) {
                running.sendStatement(server::completeWaitingCommits);
            }
            running.sendStatement(() -> server.awaitApplied(
                    promote.request().targetPosition(),
                    deadline,
                    running::isActive,
                    problem -> onApplied(running, promote, problem)));
        } else if (step instanceof Step.ServeReplicas) {
            running.sendStatement(() -> server.serveReplicas(running::finish));
        } else if (step instanceof Step.FinishPromotion) {
            running.sendStatement(() -> server.finishPromotion(running::finish));
        } else if (step instanceof Step.DisconnectClients) {
            // Simulated clients keep no connections.
            running.sendStatement(() -> running.finish(null));
        } else if (step instanceof Step.Follow follow) {
            running.sendStatement(() -> makeReadOnly(running, () -> {
                server.followEpoch = follow.epoch();
                server.follow(follow.request(), running::finish);
            }));
        } else if (step instanceof Step.ReleaseCommits release) {
            running.sendStatement(() -> server.releaseCommits(release.replicated(), running::finish));
        } else if (step instanceof Step.AcceptErrant accept) {
            running.sendStatement(() -> server.recordAccepted(accept.gtids(), accept.primary(), running::finish));
        } else if (step instanceof Step.Rebuild rebuild) {
            running.sendStatement(() -> rebuild(running, rebuild));
        } else if (step instanceof Step.SetRequiredAcks require) {
            running.sendStatement(
                    () -> server.setRequiredAcks(require.previousAcks(), require.requiredAcks(), running::finish));
        }
    }

    /** True while this agent process runs a rebuild. */
    boolean isRebuilding() {
        return isUp() && lastRebuild != null && !lastRebuild.finished && lastRebuild.agentIncarnation == incarnation();
    }

    private void rebuild(RunningStep running, Step.Rebuild step) {
        SimServer donor = server.group.serverAt(step.donor());
        boolean automatic = step.maxMibPerSecond() > 0;
        if (step.exportErrant() && !server.canExportBeyond(step.savedBeyond())) {
            world.count("export-of-purged-failed");
            running.finish("the errant transactions have been purged");
            return;
        }
        if (automatic && donor != null) {
            if (!server.rebuilding && !world.healed && random.percent(15)) {
                running.finish("the errant transactions cannot be saved");
                return;
            }
            world.count("rebuild-automatic");
            world.invariants.checkErasable(server);
            onRebuild.accept(donor);
        }
        server.startRebuild();
        world.count("rebuild-started");
        schedule(random.millis(50, automatic ? 1_500 : 600), () -> {
            if (running.finished) {
                return;
            }
            if (donor == null || !donor.isResponsive() || !server.isUp()) {
                running.finish("the clone was interrupted");
                return;
            }
            world.count("rebuild-done");
            server.provision(donor);
            running.finish(null);
        });
    }

    /**
     * Makes the server read-only. Commits that wait for an ack block this, and the agent kills the server if they are
     * still waiting after one second.
     */
    private void makeReadOnly(RunningStep running, Runnable next) {
        if (!server.hasPendingCommits()) {
            next.run();
        } else {
            schedule(READ_ONLY_TIMEOUT, () -> {
                if (running.finished) {
                    return;
                }
                if (server.hasPendingCommits()) {
                    world.invariants.checkRestartNeeded(server, running.goal, running.startNanos - running.epochNanos);
                    world.count("killed-for-waiting-commits");
                    server.crash("killed by its agent: commits that wait for an ack block read-only mode");
                    running.core.onServerKilled(clock());
                    world.supervise(server);
                }
                running.finish("setting read-only timed out");
            });
        }
    }

    private void onApplied(RunningStep running, Step.Promote promote, @Nullable String problem) {
        if (problem != null) {
            running.finish(problem);
            return;
        }
        schedule(random.millis(0, 2), () -> {
            if (!running.core.hasLease(promote.epoch(), clock())) {
                running.finish("the lease expired before writes could be enabled");
                return;
            }
            running.sendStatement(() -> {
                server.enableWrites(promote.epoch(), promote.request().requiredAcks());
                running.finish(null);
            });
        });
    }
}
