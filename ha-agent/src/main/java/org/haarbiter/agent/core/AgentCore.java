package org.haarbiter.agent.core;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.model.AckStatus;
import org.haarbiter.common.model.Eligibility;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.Leases;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.PeerLeaseRequest;
import org.haarbiter.common.model.PeerLeaseResponse;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ServerState;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.common.model.WatchdogStatus;
import org.jspecify.annotations.Nullable;

/**
 * The agent's decision logic. It takes the engine's observations and the leader's goal, and says which command the engine needs
 * next. Confined to one thread, except for {@link #hasLease}, {@link #leaseRemainingNanos} and {@link #graceNanos}. Times are
 * monotonic nanoseconds of this machine.
 */
public final class AgentCore {
    /** Marks a server that has lost something. It replaces the ID of the server process whose history was whole. */
    public static final String LOST = "lost";

    private final MemberIdentity identity;
    private final MemberReport.Identity reportIdentity;
    private final EngineCapabilities capabilities;
    private final ClockSample clock;
    private final long session;

    private final HeartbeatTracker heartbeats;
    private final WriteLease lease;
    private final FencingPolicy fencing;
    private final DataCompleteness completeness;
    private final Reconciler reconciler;
    private final PeerLeaseGrantor grantor;
    private final PeerLeaseRequester requester;
    private final LastReport lastReport = new LastReport();
    private final ProbeFreshness probes = new ProbeFreshness();

    /** The server as it was last seen; null while this agent has never reached it, so that nothing can be judged or commanded. */
    private @Nullable Observation lastObservation;

    /** The observation that says why the server was never reached; null before the first probe, and once the server was reached. */
    private @Nullable Observation failedObservation;

    private @Nullable Goal goal;
    private EpochStamp stamp;
    private String exitedInstance = "";
    private String exitEvidence = "";

    private String errantTransactions = "";

    /**
     * Creates the core of a new agent.
     *
     * @param session a number that is drawn anew at each start
     * @param storedStamp the newest stamp that an earlier agent of this member accepted; {@link EpochStamp#NONE} if the member was never adopted
     * @param leaseEndNanos the end of the lease that an earlier agent held when it stopped in good order;
     *     {@link Long#MIN_VALUE} if it isn't known
     * @param completeInstance the server process that an earlier agent knew to hold everything it ever acknowledged; empty for none,
     *     {@link #LOST} if the server has lost something
     */
    public AgentCore(
            MemberIdentity identity,
            EngineCapabilities capabilities,
            AgentTimeouts timeouts,
            long session,
            EpochStamp storedStamp,
            long leaseEndNanos,
            String completeInstance,
            long nowNanos) {
        long knownEpoch = storedStamp.epoch();
        this.stamp = storedStamp;
        this.identity = identity;
        this.reportIdentity = new MemberReport.Identity(
                identity.group(),
                identity.member(),
                identity.site(),
                capabilities.name(),
                capabilities.positionKind(),
                identity.address());
        this.capabilities = capabilities;
        this.clock = new ClockSample(timeouts);
        this.session = session;
        this.heartbeats = new HeartbeatTracker(session, AgentTimeouts.nanos(timeouts.leaseMillis()));
        this.lease = new WriteLease(timeouts);
        this.fencing = new FencingPolicy(timeouts, capabilities, lease, knownEpoch, leaseEndNanos, nowNanos);
        this.requester = new PeerLeaseRequester(identity, session, heartbeats, lease);
        this.completeness = new DataCompleteness(capabilities, knownEpoch, completeInstance);
        // The agent of a cluster cannot close the HTTP connections to its nodes.
        ClientEviction eviction = new ClientEviction(
                capabilities.positionKind().streamed() ? 0 : timeouts.clientEvictionMillis(), knownEpoch > 0);
        this.reconciler = new Reconciler(
                capabilities,
                timeouts,
                heartbeats,
                lease,
                fencing,
                completeness,
                eviction,
                leaseEndNanos != Long.MIN_VALUE);
        boolean commitsMayWait = capabilities.positionKind().maxRequiredAcks() > 0;
        long maxLeaseMillis =
                timeouts.leaseMillis() + (commitsMayWait ? Leases.fencingMillis(timeouts.leaseMillis()) : 0);
        this.grantor = new PeerLeaseGrantor(identity, timeouts, maxLeaseMillis, knownEpoch, nowNanos);
    }

    // The server.

    /**
     * Takes the result of the engine's probe of the server.
     *
     * @param startNanos when the probe began: later events may not show in it
     */
    public void onObservation(Observation observation, long startNanos) {
        if (observation.instance().isEmpty()) {
            // It names no process: there is none that could have been restarted, have ended, or be told anything.
            failedObservation = lastObservation == null ? observation : null;
            return;
        }
        Observation fresh = probes.merge(observation, startNanos, lastObservation);
        if (fresh != null) {
            onObservation(fresh, startNanos, ProbeFreshness.requestedNanos(fresh, startNanos));
        }
    }

    /**
     * Takes an observation of the server, from a probe or from a step.
     *
     * @param effectiveNanos the time up to which the effects of finished steps show in the observation
     */
    private void onObservation(Observation observation, long startNanos, long effectiveNanos) {
        Observation before = lastObservation;
        if (observation.instance().equals(exitedInstance) && observation.state() != ServerState.DEAD) {
            // The look began before the process was seen to end.
            return;
        }
        probes.recordProbe(observation, startNanos);
        if (observation.fullResponse()) {
            heartbeats.recordProbe(probes.fullResponseNanos());
        }
        if (before != null) {
            completeness.detectLoss(before, observation);
        }
        lastObservation = observation;
        failedObservation = null;
        if (before != null) {
            onChange(before, observation, startNanos);
        }
        fencing.onObservation(
                observation, before != null && !before.instance().equals(observation.instance()), startNanos);
        if (FencingPolicy.acceptsCommands(observation)) {
            reconciler.onObservation(before, observation, goal, probes.respondedNanos(), effectiveNanos);
            completeness.onObservation(before, observation, goal);
        }
    }

    private void onChange(Observation before, Observation after, long startNanos) {
        if (!before.instance().isEmpty()
                && !after.instance().isEmpty()
                && !before.instance().equals(after.instance())) {
            heartbeats.onProcessChanged();
            onProcessGone();
            reconciler.reset();
            completeness.onRestart();
        }
        if (before.isStandby() != after.isStandby()) {
            reconciler.onActiveAgentChanged();
            if (!after.isStandby()) {
                grantor.onTakeover(startNanos);
            }
        }
        if (after.state() == ServerState.DEAD && before.state() != ServerState.DEAD) {
            onProcessGone();
        }
    }

    /** Records that the previous server process can't write any more. */
    private void onProcessGone() {
        reconciler.onProcessExit();
        lease.reset();
    }

    /** Records that the server's process has ended or is ending. The process watch reports this before any probe could tell. */
    public void onProcessExit(String instance, String evidence) {
        Observation last = lastObservation;
        if (last == null || !last.instance().equals(instance) || exitedInstance.equals(instance)) {
            return;
        }
        exitedInstance = instance;
        exitEvidence = evidence;
        heartbeats.onProcessChanged();
        onProcessGone();
        lastObservation = last.withState(ServerState.DEAD, evidence, last.sourceLastSeenMillis());
    }

    /**
     * True once the server was probed; before that there is nothing to report. If the server wasn't reached, the masters are told why:
     * see {@link MemberReport#serverReached}.
     */
    public boolean hasProbed() {
        return lastObservation != null || failedObservation != null;
    }

    /** The reason why the server was never reached since this agent's start; null if it was reached, or wasn't probed yet. */
    public @Nullable String unreachableReason() {
        Observation last = failedObservation;
        return last == null ? null : last.detail();
    }

    /**
     * True if the server must be probed with the heartbeat that is due. While all is as it shall be, only every second heartbeat has a
     * probe. A probe costs more than a heartbeat, and the end of the process is noticed without a probe.
     */
    public boolean isProbeDue() {
        return !isSteady() || heartbeats.sequence() % 2 == 0;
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
            case FENCED, SEALED, DRAINED, KILLED, REBUILT, OBSERVE -> false;
        };
        return converged && reconciler.isSteady();
    }

    /** The state of the server's history that this member's next agent must know; empty if that agent may keep what it knows. */
    public String completenessMarker() {
        return completeness.marker(lastObservation);
    }

    /** Records that the data which only this server held was saved. The sentence is for the switch log. */
    public void recordErrantExport(String message) {
        errantTransactions = message;
    }

    /** The server's health, without the lease, which ends by the clock: see {@link #hasLease}. Null before the first probe. */
    public @Nullable ServerHealth health() {
        Observation server = lastObservation;
        return server == null ? null : ServerHealth.of(server, probes, goal, reconciler, completeness);
    }

    // The masters.

    /** True if something has changed since the last heartbeat that a leader may be waiting for. The next heartbeat should then go early. */
    public boolean hasUnreportedChange() {
        return lastReport.isOutdated(report(), isPositionAwaited(), probes.probeStartNanos());
    }

    /**
     * True if a switch waits for this server's position, or for what the server hears of its stream. The server must then be probed
     * again as soon as a probe has ended.
     */
    public boolean isPositionAwaited() {
        Goal currentGoal = goal;
        return currentGoal != null
                && ((currentGoal.role() == TargetRole.REPLICA
                                && !currentGoal.targetPosition().isEmpty())
                        || (currentGoal.role() == TargetRole.SEALED
                                && capabilities.positionKind().streamed()));
    }

    /** The next heartbeat, which must be sent at once. A heartbeat that is due goes to every master, an early one at least to the leader. */
    public Heartbeat heartbeat(long nowNanos) {
        long sequence = heartbeats.recordSent(nowNanos);
        MemberReport report = report();
        lastReport.update(report, probes.probeStartNanos());
        return new Heartbeat(session, sequence, heartbeats.probedAfterSequence(), report);
    }

    /**
     * Takes a leader's answer. An answer that is older than the last accepted answer, or meant for another session, changes nothing.
     *
     * @param nowNanos the present time; a probe that begins from now on shows what the server did after this answer
     */
    public void onResponse(HeartbeatResponse response, long nowNanos) {
        Goal newGoal = response.goal();
        Goal currentGoal = goal;
        if (!heartbeats.isAcceptable(response, currentGoal)) {
            return;
        }
        heartbeats.recordResponse(response, nowNanos);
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
            // The log has it.
            errantTransactions = "";
        }
        goal = newGoal;
        if (newGoal.stamp().isAfter(stamp)) {
            stamp = newGoal.stamp();
        }
        if (newGoal.role() == TargetRole.DRAINED || newGoal.role() == TargetRole.KILLED) {
            // Draining must end by when the permission does: the leader counts on it where it loses sight of this
            // member.
            return;
        }
        if (newGoal.role() != TargetRole.PRIMARY) {
            lease.revoke();
            return;
        }
        fencing.onPrimaryGoal(newGoal);
        long sentNanos = heartbeats.sentNanos(response.sequence());
        if (sentNanos != Long.MIN_VALUE) {
            lease.extend(newGoal.epoch(), sentNanos + AgentTimeouts.nanos(newGoal.leaseMillis()));
        }
    }

    /** The goal that is being converged to; null before the first. */
    public @Nullable Goal goal() {
        return goal;
    }

    // The group's other agents.

    /**
     * Takes evidence from outside the state directory that an earlier agent managed this server process. A writable server is then
     * fenced unless a leader confirms it in time. Evidence for another process than the current one is ignored.
     */
    public void markPreviouslyAdopted(String instance) {
        Observation server = lastObservation;
        if (server != null && server.instance().equals(instance)) {
            fencing.markPreviouslyAdopted();
        }
    }

    /**
     * Takes the time from which the lease of an earlier agent that crashed is counted. Without it, the lease is counted from the creation
     * of this core, which comes late after a slow startup. Has no effect if the earlier agent handed over its lease.
     */
    public void setLastRenewalBound(long nanos) {
        fencing.setLastRenewalBound(nanos);
    }

    /** The agent's disk holds this epoch now. */
    public void onEpochPersisted(long epoch) {
        grantor.onEpochPersisted(epoch);
    }

    /**
     * Answers another member's agent that asks for a lease. The answer must be sent at once.
     *
     * @param isAtHost tests whether the asking agent is known to be at a given host
     */
    public PeerLeaseResponse onPeerRequest(PeerLeaseRequest request, Predicate<String> isAtHost, long nowNanos) {
        Observation server = lastObservation;
        return server != null && server.isStandby()
                ? new PeerLeaseResponse(
                        identity.member(),
                        request.session(),
                        request.round(),
                        grantor.persistedEpoch(),
                        false,
                        "another agent of " + identity.member() + " speaks for it")
                : grantor.respond(request, isAtHost, goal, nowNanos);
    }

    /**
     * Makes a request to every peer for a lease, if the leader's lease is running out. Called with the heartbeat that is due.
     *
     * @return the request, which must be sent to all {@link Goal#peers} at once; null if no peer need be asked
     */
    public @Nullable PeerLeaseRequest peerRequest(long nowNanos) {
        Goal currentGoal = goal;
        Observation server = lastObservation;
        if (currentGoal == null || server == null || server.isStandby()) {
            return null;
        }
        boolean writable = reconciler.state().writableEpoch() == currentGoal.epoch()
                && FencingPolicy.acceptsCommands(server)
                && server.writable();
        return requester.startRound(currentGoal, writable, fencing.fenceGraceNanos(), nowNanos);
    }

    /** A peer has answered. */
    public void onPeerResponse(PeerLeaseResponse response) {
        Goal currentGoal = goal;
        long roundStartNanos = currentGoal == null ? Long.MIN_VALUE : requester.onResponse(response, currentGoal);
        if (currentGoal != null && roundStartNanos != Long.MIN_VALUE) {
            lease.extend(currentGoal.epoch(), roundStartNanos + AgentTimeouts.nanos(currentGoal.leaseMillis()));
        }
    }

    // The permission to write.

    /** True while writes may be opened under the epoch. Any thread. */
    public boolean hasLease(long epoch, long nowNanos) {
        return lease.allows(epoch, nowNanos);
    }

    /** How long {@link #hasLease} stays true for some epoch without a further answer, in ns; 0 if it isn't true now. Any thread. */
    public long leaseRemainingNanos(long nowNanos) {
        return lease.remainingNanos(nowNanos);
    }

    /**
     * How long the server may still be told to close before it must be killed, in ns; 0 if no time is left. No other member is promoted
     * before this server's lease ends. If its commits wait for acknowledgements, no other member is promoted before those stop. Any
     * thread.
     */
    public long graceNanos(long nowNanos) {
        return fencing.graceNanos(nowNanos);
    }

    /** The end of the lease under which the server may be left open at a stop; {@link Long#MIN_VALUE} if there is none. */
    public long leaseEndNanos() {
        return fencing.leaseEndNanos(goal);
    }

    // The commands.

    /**
     * The step that the engine shall take now; null for none. A {@link Step.Fence} may come while another step runs; every other
     * step comes only when none runs. Each step that is returned must be ended by {@link #onStepFinished}.
     *
     * @param timestampMillis the wall clock, only to notice that the machine was suspended
     */
    public @Nullable Step nextStep(long nowNanos, long timestampMillis) {
        if (clock.update(nowNanos, timestampMillis)) {
            lease.reset();
            // What was sent before is older than this clock says: an answer that lay waiting gives no permission.
            heartbeats.clearSent();
            requester.clearRounds();
        }
        Observation server = lastObservation;
        return server == null || (server.isStandby() && FencingPolicy.acceptsCommands(server))
                ? null
                : reconciler.nextStep(server, probes.fullResponseNanos(), goal, nowNanos);
    }

    /**
     * A step has ended. The engine should be looked at again right away, and a heartbeat sent.
     *
     * @param problem a sentence where it failed; null where it succeeded
     */
    public void onStepFinished(Step step, @Nullable String problem, long nowNanos) {
        Observation server = lastObservation;
        reconciler.onStepFinished(step, problem, server == null || server.state() == ServerState.DEAD, nowNanos);
    }

    /**
     * Records that a step has succeeded, and has probed the server after its work.
     *
     * @param startNanos when the step began; the probe counts as later than any answer that came before then
     */
    public void onStepFinished(Step step, Observation after, long startNanos, long nowNanos) {
        onStepFinished(step, null, nowNanos);
        Observation before = lastObservation;
        // The server may have been restarted, and looked at, since the step's work was done.
        if (before != null && before.instance().equals(after.instance())) {
            probes.recordStepProbe(nowNanos);
            onObservation(after.withAge(0), startNanos, nowNanos);
        }
    }

    /**
     * The fence that is needed before the agent stops in good order. Nobody watches over the server until another agent starts.
     *
     * @return the fence that must be up before the stop; null if the server can be left as it is. That holds if it takes no writes.
     *     It also holds if its lease outlasts a restart of its agent, and the masters had a lease's time to hear that it is open
     */
    public Step.@Nullable Fence fenceBeforeStop(long nowNanos) {
        Observation server = lastObservation;
        return server == null || server.state() == ServerState.DEAD || server.isStandby()
                ? null
                : reconciler.fenceBeforeStop(server, probes.fullResponseNanos(), goal, nowNanos);
    }

    /** The next time at which {@link #nextStep} may have a step although nothing has happened; {@link Long#MAX_VALUE} for never. */
    public long deadlineNanos(long nowNanos) {
        EnforcementState state = reconciler.state();
        long fenceNanos = state.writableEpoch() > 0 || state.enablingWrites() ? lease.fenceNanos() : Long.MAX_VALUE;
        long retryNanos = reconciler.retryNanos();
        // What has passed was looked at when it came: whoever waited for it would wait no more.
        long stepNanos = Math.min(
                fenceNanos > nowNanos ? fenceNanos : Long.MAX_VALUE,
                retryNanos > nowNanos ? retryNanos : Long.MAX_VALUE);
        return Math.min(stepNanos, grantor.endNanos(nowNanos));
    }

    /** The sighting that is reported to the masters. */
    public MemberReport report() {
        Observation server = lastObservation != null ? lastObservation : failedObservation;
        if (server == null) {
            server = Observation.ofState(ServerState.UNKNOWN, "not looked at yet", "");
        }
        List<Problem> problems = new ArrayList<>(server.problems());
        Problem failure = reconciler.failure();
        if (failure != null) {
            problems.add(failure);
        }
        problems.addAll(reconciler.drifts(clock.nanos()));
        problems.addAll(requester.rejections());
        Eligibility eligibility = server.eligibility().withRejectsReads(reconciler.rejectsReads(server));
        Goal currentGoal = goal;
        EnforcementState state = reconciler.state();
        // Also before a look has told that it began: what it holds is worth nothing any more.
        boolean rebuilding = server.rebuilding() || reconciler.isRebuilding(currentGoal);
        String detail =
                server.state() == ServerState.DEAD && server.detail().isEmpty() ? exitEvidence : server.detail();
        return new MemberReport(
                reportIdentity,
                server.server()
                        .withState(server.state(), detail)
                        .withWritable(server.writable() || state.writableEpoch() > 0),
                server.replication(),
                new MemberReport.Epochs(
                        heartbeats.term(),
                        currentGoal == null ? 0 : currentGoal.epoch(),
                        state.sealedEpoch(),
                        reconciler.reportedFencedEpoch(),
                        state.writableEpoch()),
                new AckStatus(
                        server.syncReplicas(),
                        reconciler.requiredAcks(server, probes.fullResponseNanos()),
                        server.waitingMillis(),
                        server.ackStatus().replicas()),
                new MemberReport.DataStatus(
                        completeness.isComplete() && !rebuilding,
                        rebuilding,
                        errantTransactions,
                        !completeness.startConfirmed()),
                identity.electable() && !rebuilding ? server.priority() : 0,
                grantor.peerLeaseStatus(currentGoal, stamp, clock.nanos()),
                WatchdogStatus.NONE,
                server.node(),
                reportIdentity.attributeProblems(problems),
                eligibility.blockers().isEmpty()
                        ? eligibility
                        : eligibility.withBlockers(reportIdentity.attributeProblems(eligibility.blockers())));
    }
}
