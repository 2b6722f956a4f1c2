package org.haarbiter.agent.core;

import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.RoleGoal;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ConnectivityFailure;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ServerKill;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.StateCause;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.jspecify.annotations.Nullable;

/**
 * The agent's decision logic. Derives the engine's next command from the engine's observations and the leader's goal.
 * Confined to one thread, except for {@link #hasLease}, {@link #leaseRemainingNanos} and {@link #graceNanos}. Times are
 * local monotonic nanoseconds.
 */
public final class AgentCore {
    /** Marks a server that has lost data. Stored in place of the ID of the server process whose data was complete. */
    public static final String LOST = "lost";

    private final MemberIdentity identity;
    private final MemberReport.Identity reportIdentity;
    private final EngineCapabilities capabilities;
    private final ClockSample clock;
    private final long session;
    private final long startNanos;

    private final HeartbeatTracker heartbeats;
    private final WriteLease lease;
    private final FencingPolicy fencing;
    private final DataCompleteness completeness;
    private final Reconciler reconciler;
    private final PeerLeaseGrantor grantor;
    private final PeerLeaseRequester requester;
    private final PrimaryProber prober;
    private final AgentTimeouts timeouts;
    private final LastReport lastReport = new LastReport();
    private final ProbeFreshness probes = new ProbeFreshness();

    /**
     * The latest observation; null until this agent first reaches the server, so no decision or command is possible
     * before then.
     */
    private @Nullable Observation lastObservation;

    /**
     * Explains why the server has never been reached; null before the first probe and once the server has been reached.
     */
    private @Nullable Observation failedObservation;

    /** The agent's own error in its latest probe; null if that probe produced an observation. */
    private @Nullable Problem probeError;

    private @Nullable Goal goal;
    private EpochStamp stamp;
    private String exitedInstance = "";
    private String exitEvidence = "";
    private boolean exitedDuringFence;

    private String errantTransactions = "";
    private boolean stopping;

    /** The ID of the restart lease that this agent has requested; 0 for none. */
    private long requestedRestartId;

    private long enforcedLeaseMillis;
    private String logTruncation = "";
    private List<ServerKill> kills = List.of();
    private long writableUntilMillis;
    private @Nullable String rebuildProgress;

    /**
     * Creates the core of a new agent.
     *
     * @param session a random number chosen at each start
     * @param storedStamp the latest stamp accepted by a previous agent of this member; {@link EpochStamp#NONE} if the
     *     member was never adopted
     * @param leaseEndNanos the expiry of the lease that the previous agent held when it stopped gracefully;
     *     {@link Long#MIN_VALUE} if unknown
     * @param completenessMarker the previous agent's {@link #completenessMarker}; empty for none
     */
    public AgentCore(
            MemberIdentity identity,
            EngineCapabilities capabilities,
            AgentTimeouts timeouts,
            long session,
            EpochStamp storedStamp,
            long leaseEndNanos,
            String completenessMarker,
            long nowNanos) {
        long knownEpoch = storedStamp.epoch();
        this.stamp = storedStamp;
        this.identity = identity;
        this.reportIdentity = new MemberReport.Identity(
                identity.group(),
                identity.member(),
                identity.site(),
                capabilities.name(),
                capabilities.protocol(),
                identity.address());
        this.capabilities = capabilities;
        this.clock = new ClockSample(timeouts);
        this.session = session;
        this.startNanos = nowNanos;
        this.timeouts = timeouts;
        this.enforcedLeaseMillis = timeouts.minLeaseMillis();
        this.prober = new PrimaryProber(timeouts);
        this.heartbeats = new HeartbeatTracker(session, AgentTimeouts.nanos(timeouts.leaseMillis()));
        this.lease = new WriteLease(timeouts);
        this.fencing = new FencingPolicy(
                identity.member(),
                timeouts,
                capabilities,
                lease,
                knownEpoch,
                WriteLease.inheritedEndNanos(timeouts, leaseEndNanos, nowNanos),
                nowNanos);
        this.requester = new PeerLeaseRequester(identity, session, heartbeats, lease);
        this.completeness = new DataCompleteness(capabilities, knownEpoch, completenessMarker);
        // The agent of an Elasticsearch cluster cannot close the HTTP connections to its nodes.
        ClientEviction eviction = new ClientEviction(
                capabilities.protocol().streamed() ? 0 : timeouts.clientEvictionMillis(), knownEpoch > 0);
        this.reconciler = new Reconciler(
                capabilities,
                timeouts,
                heartbeats,
                lease,
                fencing,
                completeness,
                eviction,
                leaseEndNanos != Long.MIN_VALUE);
        boolean commitsMayWait = capabilities.protocol().maxRequiredAcks() > 0;
        long maxLeaseMillis =
                timeouts.leaseMillis() + (commitsMayWait ? Leases.fencingMillis(timeouts.leaseMillis()) : 0);
        this.grantor = new PeerLeaseGrantor(identity, timeouts, maxLeaseMillis, knownEpoch, nowNanos);
    }

    // The server.

    /** Reports a probe that has failed inside the agent. That says nothing about the server, so no state changes. */
    public void onProbeError(String error) {
        probeError = Problem.warning(
                ProblemCode.AGENT_COMMAND_FAILED,
                "The server's reported state is outdated, because of an internal error in the agent's probe: " + error
                        + ".",
                "Report this as a bug, with the agent's log.");
    }

    /**
     * Processes the result of a probe.
     *
     * @param startNanos when the probe started; it may not reflect later events
     */
    public void onObservation(Observation observation, long startNanos) {
        probeError = null;
        if (observation.instance().isEmpty()) {
            // The observation identifies no process, so there is no restart or exit to detect and no target for
            // commands.
            failedObservation = lastObservation == null ? observation : null;
            return;
        }
        Observation fresh = probes.merge(observation, startNanos, lastObservation);
        if (fresh != null) {
            onObservation(fresh, startNanos, ProbeFreshness.requestedNanos(fresh, startNanos));
        }
    }

    /**
     * Processes an observation from a probe or a step.
     *
     * @param effectiveNanos the observation reflects the steps that finished by this time
     */
    private void onObservation(Observation observation, long startNanos, long effectiveNanos) {
        Observation before = lastObservation;
        if (observation.instance().equals(exitedInstance) && observation.state() != ServerState.DEAD) {
            // The probe started before the process exit was detected.
            return;
        }
        probes.recordProbe(observation, startNanos);
        if (observation.fullResponse()) {
            heartbeats.recordProbe(probes.fullResponseNanos());
        }
        if (before != null && completeness.detectLoss(before, observation)) {
            heartbeats.onDataLost();
        }
        lastObservation = observation;
        failedObservation = null;
        if (before != null) {
            onChange(before, observation, startNanos);
        } else if (observation.isStandby()) {
            reconciler.onStartedOnStandby();
        }
        fencing.onObservation(
                observation, before != null && !before.instance().equals(observation.instance()), startNanos);
        if (observation.state().acceptsCommands()) {
            reconciler.onObservation(before, observation, goal, probes.respondedNanos(), effectiveNanos);
            completeness.onObservation(observation, goal, heartbeats.isGoalForCurrentData());
        }
    }

    private void onChange(Observation before, Observation after, long startNanos) {
        if (!before.instance().isEmpty()
                && !after.instance().isEmpty()
                && !before.instance().equals(after.instance())) {
            heartbeats.onProcessChanged();
            if (after.isInSameCluster(before)) {
                // The lease is the cluster's. Without it, a node that is elected as it joins would have it fenced.
                reconciler.onProcessExit();
            } else {
                onProcessExited();
            }
            reconciler.reset();
            completeness.onRestart(startNanos);
        }
        if (before.isStandby() != after.isStandby()) {
            reconciler.onActiveAgentChanged();
            if (!after.isStandby()) {
                grantor.onTakeover(startNanos);
            }
        }
        if (after.state() == ServerState.DEAD && before.state() != ServerState.DEAD) {
            exitedDuringFence = reconciler.isFencing();
            onProcessExited();
        }
    }

    /** Records that the previous server process can no longer write. */
    private void onProcessExited() {
        reconciler.onProcessExit();
        lease.reset();
    }

    /** Records that this agent has killed the process that it last observed. */
    public void onServerKilled(long nowNanos) {
        if (lastObservation != null) {
            completeness.onKilled(lastObservation, nowNanos);
        }
    }

    /** Records that the server process has exited or is exiting. The process watch detects this sooner than a probe. */
    public void onProcessExit(String instance, String evidence) {
        Observation last = lastObservation;
        if (last == null || !last.instance().equals(instance) || exitedInstance.equals(instance)) {
            return;
        }
        exitedInstance = instance;
        exitEvidence = evidence;
        if (last.state() != ServerState.DEAD) {
            exitedDuringFence = reconciler.isFencing();
        }
        heartbeats.onProcessChanged();
        onProcessExited();
        lastObservation = last.withState(ServerState.DEAD, evidence, last.sourceLastSeenMillis());
    }

    /**
     * True once the server has been probed; until then there is nothing to report. If the server was not reached, the
     * report gives the reason: see {@link MemberReport#serverReached}.
     */
    public boolean hasProbed() {
        return lastObservation != null || failedObservation != null;
    }

    /** Why this agent has never reached the server; null if it has, or before the first probe. */
    public @Nullable String unreachableReason() {
        Observation last = failedObservation;
        return last == null ? null : last.detail();
    }

    /**
     * True if the next periodic heartbeat requires a probe. In steady state only every second heartbeat does, because a
     * probe costs more than a heartbeat and a process exit is detected without one.
     */
    public boolean isProbeDue() {
        return !isSteady() || heartbeats.sequence() % 2 == 0;
    }

    /**
     * The interval at which the server must be probed in addition, so that stalled commits and a broken log are
     * detected early, in ns; 0 unless it is the writable primary and no step is running.
     */
    public long stallProbeIntervalNanos() {
        Goal currentGoal = goal;
        return currentGoal != null
                        && currentGoal.role() == TargetRole.PRIMARY
                        && !capabilities.protocol().streamed()
                        && capabilities.protocol().usesLeases()
                        && reconciler.state().writableEpoch() == currentGoal.epoch()
                        && reconciler.isIdle()
                ? timeouts.suspicionIntervalNanos()
                : 0;
    }

    /** True if the observation shows the same process in the same state as the last one, and no stall. */
    public boolean hasSameStatus(Observation observation) {
        Observation last = lastObservation;
        return last != null
                && last.server().equals(observation.server())
                && last.hasValidData() == observation.hasValidData()
                && Math.max(last.waitingMillis(), observation.waitingMillis()) <= 0
                && !observation.ackStatus().rejectsWrites(capabilities.protocol())
                && last.ackStatus()
                        .cancelledUpTo()
                        .equals(observation.ackStatus().cancelledUpTo());
    }

    private boolean isSteady() {
        Observation server = lastObservation;
        Goal currentGoal = goal;
        if (server == null || currentGoal == null || server.state() != ServerState.RUNNING) {
            return false;
        }
        if (server.isStandby()) {
            return true;
        }
        boolean converged = switch (currentGoal.role()) {
            case PRIMARY -> reconciler.state().writableEpoch() == currentGoal.epoch() && server.writable();
            case REPLICA -> Reconciler.replicatesFromSource(server, currentGoal) && completeness.isComplete();
            case FENCED, SEALED, DRAINED, KILLED, REBUILT, OBSERVE, ELECT, ELECT_FORCED, TAKE_OVER -> false;
        };
        return converged && reconciler.isSteady();
    }

    /**
     * The data completeness marker to persist for this member's next agent; empty to leave the stored marker unchanged.
     */
    public String completenessMarker() {
        return completeness.marker(lastObservation);
    }

    /**
     * The marker by which this member's next agent recognizes replication that an operator has stopped; empty to leave
     * the stored marker unchanged.
     */
    public String replicationMarker() {
        return reconciler.externalStops().marker();
    }

    /**
     * True if an operator has stopped the receiver of a replica whose agent has left this {@link #replicationMarker}.
     */
    public static boolean isReceiverStoppedExternally(String marker, Observation server) {
        return ExternalStopTracker.isReceiverStoppedExternally(marker, server);
    }

    /** Takes over the previous agent's {@link #replicationMarker}. Call it before the first probe. */
    public void inheritReplicationMarker(String marker) {
        reconciler.externalStops().inherit(marker);
    }

    /** Records that the server's errant transactions were exported. The message is for the audit log. */
    public void recordErrantExport(String message) {
        errantTransactions = message;
    }

    /** Records what a truncation of the server's log removed; empty for nothing. The message is for the audit log. */
    public void recordLogTruncation(String message) {
        logTruncation = message;
    }

    /** Sets the latest kills of the server, oldest first. They are for the audit log. */
    public void setKills(List<ServerKill> latest) {
        kills = latest;
    }

    /** Sets {@link AgentStatus#writableUntilMillis}, which is only reported. */
    public void setWritableUntilMillis(long millis) {
        writableUntilMillis = millis;
    }

    /** Sets the description of the running rebuild's progress, for operators; null for none. */
    public void setRebuildProgress(@Nullable String progress) {
        rebuildProgress = progress;
    }

    /** The server's health, excluding the time-dependent lease (see {@link #hasLease}); null before the first probe. */
    public @Nullable ServerHealth health() {
        Observation server = lastObservation;
        return server == null ? null : ServerHealth.of(server, probes, goal, reconciler, completeness);
    }

    // The masters.

    /**
     * True if state that a leader may be waiting for has changed since the last heartbeat. The next heartbeat should
     * then be sent early.
     */
    public boolean hasUnreportedChange() {
        MemberReport report = report(HostStatus.NONE);
        // The last switchover of a release waits for what the replicas have applied, not only received.
        boolean appliedAwaited = goal != null && goal.task() != null && isPositionAwaited();
        return lastReport.isOutdated(report, isPositionAwaited(), probes.probeStartNanos())
                || (appliedAwaited && lastReport.hasAppliedMore(report));
    }

    /**
     * True if a switch is waiting for this server's position or stream progress. The server must then be probed
     * continuously.
     */
    public boolean isPositionAwaited() {
        Goal currentGoal = goal;
        return currentGoal != null
                && ((currentGoal.target() instanceof RoleGoal.Replica replica
                                && !replica.position().isEmpty())
                        || (currentGoal.role() == TargetRole.SEALED
                                && capabilities.protocol().streamed()));
    }

    /**
     * Returns the next heartbeat, which must be sent immediately. Periodic heartbeats go to every master, early ones at
     * least to the leader.
     */
    public Heartbeat heartbeat(HostStatus host, long nowNanos) {
        long sequence = heartbeats.recordSent(nowNanos);
        MemberReport report = report(host);
        lastReport.update(report, probes.probeStartNanos());
        return new Heartbeat(session, sequence, heartbeats.probedAfterSequence(), report);
    }

    /**
     * Processes a leader's response. Ignores a response that is older than the last accepted one or belongs to another
     * session.
     *
     * @param nowNanos the current time; probes that start from now on reflect the server's state after this response
     */
    public void onResponse(HeartbeatResponse response, long nowNanos) {
        Goal newGoal = response.goal();
        Goal currentGoal = goal;
        if (!heartbeats.isAcceptable(response, currentGoal)) {
            return;
        }
        if (newGoal.released()) {
            onRelease(response, nowNanos);
            return;
        }
        heartbeats.recordResponse(response, nowNanos);
        if (reconciler.isSettingRequiredAcks()) {
            // Lower required acks are reported before the server has them. The leader expects a probe after its
            // response to contain the commits that the change completes.
            heartbeats.ignoreLatestResponseForProbes();
        }
        if (currentGoal == null || currentGoal.role() != newGoal.role() || currentGoal.epoch() != newGoal.epoch()) {
            reconciler.onGoalChanged(newGoal);
        }
        if (newGoal.role() == TargetRole.OBSERVE) {
            completeness.onObserveGoal();
        } else if (currentGoal == null && newGoal.role() != TargetRole.PRIMARY) {
            grantor.assumeEarlierGrant();
        }
        requester.onLeaderResponse();
        if (newGoal.role() == TargetRole.REPLICA) {
            // The export has been logged.
            errantTransactions = "";
        }
        goal = newGoal;
        prober.onGoal(newGoal, nowNanos);
        if (newGoal.stamp().replaces(stamp)) {
            stamp = newGoal.stamp();
        }
        if (newGoal.role() != TargetRole.PRIMARY) {
            // A switch must not wait for a restart lease, or a hung server would not be replaced.
            lease.applyRestartLease(newGoal.epoch(), 0);
        }
        if (newGoal.role() == TargetRole.DRAINED || newGoal.role() == TargetRole.KILLED) {
            // Keep the current lease. Draining must end by its expiry: the leader relies on that if this member becomes
            // unreachable.
            return;
        }
        if (newGoal.role() != TargetRole.PRIMARY && !newGoal.role().isElection()) {
            lease.revoke();
            return;
        }
        fencing.onPrimaryGoal(newGoal);
        long sentNanos = heartbeats.sentNanos(response.sequence());
        if (sentNanos != Long.MIN_VALUE) {
            lease.recordRenewal(nowNanos);
            lease.extend(newGoal.epoch(), sentNanos + AgentTimeouts.nanos(newGoal.leaseMillis()));
        }
        if (newGoal.target() instanceof RoleGoal.Primary primary) {
            if (sentNanos != Long.MIN_VALUE && requestedRestartId != 0 && primary.restartId() == requestedRestartId) {
                long restartNanos = AgentTimeouts.nanos(Leases.restartMillis(newGoal.leaseMillis()));
                lease.holdRestartLease(requestedRestartId, sentNanos + restartNanos);
            }
            lease.applyRestartLease(newGoal.epoch(), primary.restartId());
        }
    }

    /**
     * Stops enforcing a role, and leaves the server as it is. The agent then behaves as if it had never been adopted.
     */
    private void onRelease(HeartbeatResponse response, long nowNanos) {
        Goal release = response.goal();
        // A restored log may repeat a release that a later adoption has superseded. A running step, above all a fence,
        // would change the server after the masters have stopped managing it, so they must see its result first.
        if (release.epoch() < stamp.epoch() || !reconciler.isIdle()) {
            return;
        }
        heartbeats.recordResponse(response, nowNanos);
        goal = Goal.ofRelease(release.term(), 0, release.task());
        prober.onGoal(release, nowNanos);
        stamp = stamp.releasedAt(release.epoch(), release.stamp().signature());
        lease.reset();
        requester.onLeaderResponse();
        completeness.onReleased();
        reconciler.onReleased();
    }

    /**
     * How much longer the leader counts as responding to this primary, in ns; 0 for another role. The contact outlasts
     * one lost heartbeat. Like a lease, it counts from the sending of the heartbeat, so a response that a pause has
     * delayed proves nothing.
     */
    public long leaderContactNanos(int heartbeatIntervalMillis, long nowNanos) {
        long sentNanos = heartbeats.respondedSentNanos();
        return goal == null || goal.role() != TargetRole.PRIMARY || sentNanos == Long.MIN_VALUE
                ? 0
                : Math.max(0, sentNanos + AgentTimeouts.nanos(3L * heartbeatIntervalMillis) - nowNanos);
    }

    /**
     * See {@link org.haarbiter.agent.engine.Engine#setAckExpiry}; in ms. It replaces {@link AckLease} for an agent that
     * has failed, and must end before the leader drops the replica. That takes four leases without a heartbeat, and two
     * without a connection to the primary. Model assumption: {@code LOST_STAYS_AWAY}.
     *
     * @return 0 if the server is not adopted, or if the stop hook would run in time. The expiry shows as a long query
     */
    public long ackExpiryMillis(WatchdogStatus watchdog, long nowNanos) {
        // A hung replica's agent is killed after two leases, which is too late if it has lost the leader before.
        boolean hookSuffices = watchdog.kind().compareTo(WatchdogStatus.Kind.IN_TIME) >= 0
                && heartbeats.isGoalFrom(nowNanos - AgentTimeouts.nanos(timeouts.leaseMillis()));
        return mayBeSyncReplica() && !hookSuffices ? timeouts.leaseMillis() / 2 : 0;
    }

    /** True if the leader may count the server's acks, which must then not outlast this agent. */
    public boolean mayBeSyncReplica() {
        return capabilities.protocol().gtidBased()
                && fencing.guardsServer(goal)
                && observation().state() != ServerState.DEAD
                && !observation().writable()
                && (goal == null || goal.role() != TargetRole.PRIMARY);
    }

    /** True if an earlier agent has left acks on, and this one has no goal, which {@link AckLease} needs. */
    public boolean hasUnconfirmedAcks(long nowNanos) {
        return goal == null
                && mayBeSyncReplica()
                && observation().sendsAcks()
                && nowNanos - startNanos >= AgentTimeouts.nanos(timeouts.leaseMillis());
    }

    /** The current goal; null before the first. */
    public @Nullable Goal goal() {
        return goal;
    }

    // The group's other agents.

    /** The prober of the primary's host, whose probes the caller must send. */
    public PrimaryProber prober() {
        return prober;
    }

    /**
     * Records evidence from outside the state directory that a previous agent managed this server process. A writable
     * server is then fenced unless a leader confirms it in time. Evidence about any other process is ignored.
     */
    public void markPreviouslyAdopted(String instance) {
        Observation server = lastObservation;
        if (server != null && server.instance().equals(instance)) {
            fencing.markPreviouslyAdopted();
        }
    }

    /**
     * Sets the time from which the lease of a crashed previous agent is counted. By default it is counted from the
     * creation of this core, which is late after a slow startup. Has no effect if the previous agent handed over its
     * lease.
     */
    public void setLastRenewalBound(long nanos) {
        fencing.setLastRenewalBound(nanos);
    }

    /**
     * Makes a replica of this source reconnect: the source's host name has moved, or the account or the TLS options
     * have changed.
     */
    public void onSourceMoved(HostPort source) {
        reconciler.onSourceMoved(source);
    }

    /** Records that the epoch has been persisted to disk. */
    public void onEpochPersisted(long epoch) {
        grantor.onEpochPersisted(epoch);
    }

    /**
     * Handles a lease request from another member's agent. The response must be sent immediately.
     *
     * @param isAtHost tests whether the requesting agent is known to be at a given host
     */
    public PeerLeaseResponse onPeerRequest(PeerLeaseRequest request, Predicate<String> isAtHost, long nowNanos) {
        Observation server = lastObservation;
        // The goal has the address of one node of a primary cluster, and any of them may ask.
        boolean fromPrimaryCluster = capabilities.protocol().streamed()
                && goal != null
                && goal.stamp().primary().equals(request.member());
        return server != null && server.isStandby()
                ? new PeerLeaseResponse(
                        identity.member(),
                        request.session(),
                        request.round(),
                        grantor.persistedEpoch(),
                        false,
                        "another agent of " + identity.member() + " is the active agent")
                : grantor.respond(request, fromPrimaryCluster ? host -> true : isAtHost, goal, nowNanos);
    }

    /**
     * Creates a peer lease request if the lease from the leader is about to expire. Called with each periodic
     * heartbeat. An agent on standby needs the lease too, because its node may be elected at any time.
     *
     * @return the request, which must be sent to all {@link Goal#peers} immediately; null if none is needed
     */
    public @Nullable PeerLeaseRequest peerRequest(long nowNanos) {
        Goal currentGoal = goal;
        Observation server = lastObservation;
        if (currentGoal == null || server == null) {
            return null;
        }
        boolean writable = reconciler.state().writableEpoch() == currentGoal.epoch()
                && server.state().acceptsCommands()
                && server.writable();
        return requester.startRound(currentGoal, writable, fencing.fenceGraceNanos(), nowNanos);
    }

    /** Processes a peer's response to a lease request. */
    public void onPeerResponse(PeerLeaseResponse response) {
        Goal currentGoal = goal;
        long roundStartNanos = currentGoal == null ? Long.MIN_VALUE : requester.onResponse(response, currentGoal);
        if (currentGoal != null && roundStartNanos != Long.MIN_VALUE) {
            lease.extend(currentGoal.epoch(), roundStartNanos + AgentTimeouts.nanos(currentGoal.leaseMillis()));
        }
    }

    // The write lease.

    /**
     * Sets the shortest lease that a watchdog or the kernel enforces if this agent fails, in ms. No shorter one is
     * requested.
     */
    public void setEnforcedLeaseMillis(long millis) {
        enforcedLeaseMillis = millis;
    }

    /**
     * True if the server may accept writes that only this agent would stop, or is about to. Only then must a watchdog
     * replace a hung agent within the lease. Call before {@link #nextStep}.
     */
    public boolean mayNeedFence() {
        return fencing.mayNeedFence(observation(), goal, reconciler.state());
    }

    /** True if the server acknowledges no write once its replicas are sealed, with or without a fence. */
    public boolean commitsWaitForAcks() {
        Observation server = observation();
        return fencing.commitsWaitForAcks(
                server, reconciler.state(), reconciler.observedAcks(server, probes.fullResponseNanos()));
    }

    /**
     * True if this agent has enabled writes on a single server that nothing but a fence keeps from acknowledging them.
     */
    public boolean isWritableWithoutAcks() {
        return reconciler.state().writableEpoch() > 0
                && fencing.fenceGraceNanos() == 0
                && capabilities.protocol().usesLeases()
                && !capabilities.protocol().streamed();
    }

    /** What is known about a write that the server would acknowledge now, or whose reply is still on its way. */
    public enum WriteStatus {
        /** The server has a lease, or the arbiter does not guard it. */
        ALLOWED,
        /**
         * The server has exited or has shown that it is read-only. It may have executed earlier writes without a lease.
         */
        STOPPED,
        /** The server may be writable, and may have a successor. */
        UNCONFIRMED
    }

    public WriteStatus writeStatus(long nowNanos) {
        if (lease.remainingNanos(nowNanos) > 0 || (hasProbed() && !fencing.guardsServer(goal))) {
            return WriteStatus.ALLOWED;
        }
        Observation server = observation();
        // A failed probe shows no writable server either.
        boolean readOnly = server.state().acceptsCommands()
                && server.responded()
                && !reconciler.state().mayWrite(server);
        return readOnly || server.state() == ServerState.DEAD ? WriteStatus.STOPPED : WriteStatus.UNCONFIRMED;
    }

    /**
     * True if writes may be enabled even after a fence: by a running step, such as a drain that undoes itself, or by a
     * promotion that has timed out while the server still executes it.
     */
    public boolean mayUndoFence() {
        return reconciler.mayUndoFence();
    }

    /** True while the lease allows enabling writes in the epoch. Thread-safe. */
    public boolean hasLease(long epoch, long nowNanos) {
        return lease.allows(epoch, nowNanos);
    }

    /**
     * How long {@link #hasLease} remains true for some epoch without a renewal, in ns; 0 if there is no lease.
     * Thread-safe.
     */
    public long leaseRemainingNanos(long nowNanos) {
        return lease.remainingNanos(nowNanos);
    }

    /**
     * The time left to fence the server before it must be killed, in ns; 0 if none. No other member is promoted before
     * this server's lease expires or, if its commits require acks, before the acks stop. Thread-safe.
     */
    public long graceNanos(long nowNanos) {
        return fencing.graceNanos(nowNanos);
    }

    /** True if the goal names another member as the primary. Thread-safe. */
    public boolean isReplacedIn(@Nullable Goal latest) {
        return latest != null && fencing.isSecondWriter(latest);
    }

    /**
     * The expiry of the lease under which the server may stay writable when the agent stops; {@link Long#MIN_VALUE} if
     * there is none.
     */
    public long leaseEndNanos() {
        return fencing.leaseEndNanos(goal);
    }

    /** As {@link #leaseEndNanos}, for the next agent. Without a goal, none for a server that needs no fence. */
    public long handoverLeaseEndNanos() {
        return reconciler.handoverLeaseEndNanos(observation(), goal);
    }

    /**
     * How long after a handed-over lease a fence may take, in ns: 0 unless the server has shown that its commits wait
     * for acks.
     */
    public long handoverGraceNanos() {
        return reconciler.observedAcks(observation(), probes.fullResponseNanos()) > 0 ? fencing.fenceGraceNanos() : 0;
    }

    /** The deadlines that the next agent would inherit; null without a lease. */
    public @Nullable HandedOverLease handedOverLease() {
        long endNanos = lease.endNanos();
        return endNanos == Long.MIN_VALUE ? null : HandedOverLease.of(timeouts, endNanos, handoverGraceNanos());
    }

    /**
     * Sets the previous agent's {@link #handoverGraceNanos}. Call before the first event. Has no effect unless a lease
     * was handed over.
     */
    public void inheritFenceGrace(long nanos) {
        fencing.inheritFenceGrace(nanos);
    }

    /**
     * True if this process may replace the agent now: the server has no lease to lose, or a graceful stop would
     * interrupt no step, need no fence, and leave most of a lease to the next agent.
     *
     * @param successorConnected true if the next agent could renew the lease at once
     */
    public boolean canHandOver(boolean successorConnected, long nowNanos) {
        Goal currentGoal = goal;
        // An inherited lease may still be renewed during its grace period.
        long endNanos = leaseEndNanos() + (currentGoal == null ? fencing.fenceGraceNanos() : 0);
        if (!mayNeedFence() || endNanos <= nowNanos) {
            return true;
        }
        return successorConnected
                && currentGoal != null
                && lease.isFresh(currentGoal, nowNanos)
                && reconciler.isIdle()
                && fenceBeforeStop(true, nowNanos) == null;
    }

    // The commands.

    /**
     * Returns the step that the engine must run now; null for none. Only a {@link Step.Fence} may be returned while
     * another step is running. The caller must call {@link #onStepFinished} for every returned step.
     *
     * @param timestampMillis wall-clock time, used only to detect that the machine was suspended
     */
    public @Nullable Step nextStep(long nowNanos, long timestampMillis) {
        if (clock.update(nowNanos, timestampMillis)) {
            fencing.onSuspend();
            lease.discard();
            // Requests sent before the suspend are older than the monotonic clock shows, so queued responses must not
            // grant a lease.
            heartbeats.clearSent();
            requester.clearRounds();
        }
        // No heartbeat precedes the first probe, which takes seconds on a starved host, so it is part of the restart.
        if (hasProbed() && fencing.shortenInheritedLease(nowNanos)) {
            lease.holdRestartLease(lease.restartId(), leaseEndNanos());
        }
        Observation server = lastObservation;
        if (server != null && server.node() != null) {
            fencing.onNodeReached(nowNanos);
        }
        if (server != null && server.isStandby() && server.state().acceptsCommands()) {
            reconciler.onStandby();
            return null;
        }
        return server == null ? null : reconciler.nextStep(server, probes.fullResponseNanos(), goal, nowNanos);
    }

    /**
     * Records that a step has finished. The caller should probe the server and send a heartbeat immediately.
     *
     * @param problem the error message; null on success
     */
    public void onStepFinished(Step step, @Nullable String problem, long nowNanos) {
        Observation server = lastObservation;
        reconciler.onStepFinished(step, problem, server == null || server.state() == ServerState.DEAD, nowNanos);
    }

    /**
     * Records a successful step that ended with its own probe of the server.
     *
     * @param startNanos when the step started; the probe counts as later than any response received before then
     */
    public void onStepFinished(Step step, Observation after, long startNanos, long nowNanos) {
        onStepFinished(step, null, nowNanos);
        Observation before = lastObservation;
        // The server may have been restarted and probed since the step completed its work.
        if (before != null && before.instance().equals(after.instance())) {
            probes.recordStepProbe(nowNanos);
            onObservation(after.withAge(0), startNanos, nowNanos);
        }
    }

    /**
     * Requests the full lease, so that the next agent has time to start.
     *
     * @param mayRestart false if no agent will follow; otherwise a writable primary also requests a restart lease
     * @return true while the primary lacks what it has requested; a graceful stop should then wait briefly
     */
    public boolean prepareStop(boolean mayRestart) {
        stopping = true;
        Goal currentGoal = goal;
        if (currentGoal == null || currentGoal.role() != TargetRole.PRIMARY) {
            return false;
        }
        if (mayRestart && mayNeedFence() && reconciler.state().writableEpoch() == currentGoal.epoch()) {
            requestedRestartId = session | 1;
        }
        return currentGoal.leaseMillis() < timeouts.leaseMillis() || lacksRestartLease();
    }

    /** True if {@link #prepareStop} has requested a restart lease that this agent does not hold. */
    public boolean lacksRestartLease() {
        return requestedRestartId != 0 && lease.restartId() != requestedRestartId;
    }

    /** The ID of the restart lease that the next agent would inherit; 0 for none. */
    public long restartId() {
        return lease.restartId();
    }

    /** Sets the previous agent's {@link #restartId}. Call before the first event. */
    public void inheritRestartId(long id) {
        lease.holdRestartLease(id, leaseEndNanos());
    }

    /**
     * Returns the fence required before a graceful stop. The server is unsupervised until the next agent starts.
     *
     * @param reloading true if the next agent starts in this process, after {@link #canHandOver}. It starts quickly, so
     *     whatever lease the leader grants is long enough
     * @return the fence to complete before stopping; null if the server is not writable, or if its lease outlasts an
     *     agent restart and the masters have had one lease duration to learn that it is writable
     */
    public Step.@Nullable Fence fenceBeforeStop(boolean reloading, long nowNanos) {
        Observation server = lastObservation;
        Goal currentGoal = goal;
        long leaseMillis = reloading && currentGoal != null
                ? Math.min(currentGoal.leaseMillis(), timeouts.leaseMillis())
                : timeouts.leaseMillis();
        return server == null || server.state() == ServerState.DEAD || server.isStandby()
                ? null
                : reconciler.fenceBeforeStop(
                        server, probes.fullResponseNanos(), goal, AgentTimeouts.nanos(leaseMillis) / 2, nowNanos);
    }

    /**
     * The next time at which {@link #nextStep} may return a step without a new event; {@link Long#MAX_VALUE} for never.
     */
    public long deadlineNanos(long nowNanos) {
        EnforcementState state = reconciler.state();
        long fenceNanos = state.writableEpoch() > 0 || state.enablingWrites() ? lease.fenceNanos() : Long.MAX_VALUE;
        long retryNanos = reconciler.retryNanos();
        // Past deadlines have already been handled; returning one would make the caller spin.
        long stepNanos = Math.min(
                fenceNanos > nowNanos ? fenceNanos : Long.MAX_VALUE,
                retryNanos > nowNanos ? retryNanos : Long.MAX_VALUE);
        return Math.min(stepNanos, grantor.endNanos(nowNanos));
    }

    /** The observation that the next report describes. */
    public Observation observation() {
        Observation server = lastObservation != null ? lastObservation : failedObservation;
        return server != null ? server : Observation.ofState(ServerState.UNKNOWN, "not probed yet", "");
    }

    /** Builds the member report for the masters. */
    public MemberReport report(HostStatus host) {
        Observation server = observation();
        List<Problem> problems = new ArrayList<>(server.problems());
        if (rebuildProgress != null) {
            // The progress replaces the engine's own, less detailed report.
            problems.removeIf(problem -> problem.code() == ProblemCode.REBUILD_IN_PROGRESS);
            problems.add(0, Problem.warning(ProblemCode.REBUILD_IN_PROGRESS, rebuildProgress, ""));
        }
        Problem failure = reconciler.failure();
        if (failure != null) {
            problems.add(failure);
        }
        if (probeError != null) {
            problems.add(probeError);
        }
        problems.addAll(reconciler.drifts(clock.nanos()));
        problems.addAll(requester.rejections());
        problems.addAll(host.problems());
        Goal currentGoal = goal;
        EnforcementState state = reconciler.state();
        DataValidity validity = reconciler.validity(server, currentGoal);
        boolean valid = validity == DataValidity.VALID;
        boolean dead = server.state() == ServerState.DEAD;
        String detail = dead && server.detail().isEmpty() ? exitEvidence : server.detail();
        StateCause cause = server.server().cause();
        // The agent fences an unreadable server, but reports it like one that rejects its login. The masters would
        // take its empty position for that of a server without transactions, and promote a member that lacks them.
        Problem unreadable = server.unreadableReason();
        boolean readable = unreadable == null;
        ServerStatus status = unreadable == null || dead
                ? server.server().withState(server.state(), detail)
                : server.server().withState(ServerState.UNKNOWN, unreadable.message());
        return new MemberReport(
                reportIdentity,
                status.withCause(dead && exitedDuringFence && cause == StateCause.OTHER ? StateCause.FENCE : cause)
                        .withWritable(server.writable() || state.writableEpoch() > 0),
                server.replication(),
                new MemberReport.Epochs(
                        heartbeats.term(),
                        currentGoal == null ? 0 : currentGoal.epoch(),
                        readable ? state.sealedEpoch() : 0,
                        readable ? reconciler.reportedFencedEpoch() : 0,
                        state.writableEpoch()),
                new AckStatus(
                        server.syncReplicas(),
                        reconciler.requiredAcks(server, probes.fullResponseNanos()),
                        reconciler.waitingMillis(server, probes.fullResponseNanos()),
                        server.ackStatus().waitingCommits(),
                        reconciler.cancelledCommits(server, probes.fullResponseNanos()),
                        server.ackStatus().unackedUpTo(),
                        server.ackStatus().replicas()),
                new MemberReport.DataStatus(
                        completeness.isComplete() && valid && readable,
                        validity,
                        savedTransactions(),
                        !completeness.startConfirmed(),
                        server.data().empty(),
                        server.data().purged(),
                        completeness.lostMillis(server),
                        server.data().prior(),
                        server.data().contents()),
                identity.electable() && valid ? server.priority() : 0,
                grantor.peerLeaseStatus(currentGoal, clock.nanos()),
                new AgentStatus(
                        stamp,
                        stopping ? 0 : lease.desiredMillis(enforcedLeaseMillis, clock.nanos()),
                        prober.unreachableEpoch(),
                        reconciler.reportedFailure(),
                        reconciler.acksDisabled(server, currentGoal),
                        kills,
                        host.switchoverRequest(),
                        host.metrics(),
                        writableUntilMillis,
                        requestedRestartId != 0 ? requestedRestartId : lease.restartId()),
                host.watchdog(),
                server.node(),
                host.usage(),
                reportIdentity.attributeProblems(problems),
                checkResults(server, host),
                host.preparation(),
                host.virtualIps());
    }

    private CheckResults checkResults(Observation server, HostStatus host) {
        CheckResults checks = server.checks();
        List<Problem> blockers = new ArrayList<>(checks.blockers());
        blockers.addAll(host.blockers());
        SortedMap<String, ConnectivityFailure> connectivityFailures = new TreeMap<>(checks.connectivityFailures());
        connectivityFailures.putAll(host.connectivityFailures());
        return new CheckResults(
                reportIdentity.attributeProblems(blockers),
                connectivityFailures,
                checks.config(),
                reconciler.rejectsReads(server),
                checks.delayed(),
                checks.sentinelAttached(),
                checks.backupPortUnavailable(),
                server.hasProblem(ProblemCode.SEMI_SYNC_PLUGIN_MISSING),
                server.hasProblem(ProblemCode.UNSAFE_SERVER_SETTING),
                checks.receivingLargeTransaction(),
                checks.errant());
    }

    private String savedTransactions() {
        if (logTruncation.isEmpty()) {
            return errantTransactions;
        }
        return errantTransactions.isEmpty() ? logTruncation : logTruncation + "; " + errantTransactions;
    }
}
