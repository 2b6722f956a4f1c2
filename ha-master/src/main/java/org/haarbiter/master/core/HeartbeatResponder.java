package org.haarbiter.master.core;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.goal.Goal;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.master.core.observed.Nanos;
import org.haarbiter.master.core.observed.PerAgent;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Decides which heartbeats get a response, and when. Lease safety depends on this class: a deposed leader that has not
 * noticed yet must not renew a lease.
 *
 * <p>A response is sent only after a quorum has confirmed this master's leadership, later than the heartbeat arrived.
 * Either a confirmation round or the commit of an entry proposed after the arrival proves that. One confirmation covers
 * many heartbeats, so its cost does not grow with the number of agents.
 *
 * <p>The master's loop and the simulator drive this class, each with its own queue, clock and log. After each event
 * they send {@link #takeResponses} and call {@link #maybeStartRound}. Confined to the arbiter's thread.
 * Model rule: {@code CONFIRM_LEADERSHIP}.
 *
 * @param <P> the return path to an agent
 */
public final class HeartbeatResponder<P> {

    /** A response that is ready to send. Dropping it is harmless: the next one repeats the full goal. */
    public record Reply<P>(P path, HeartbeatResponse response) {}

    /** A heartbeat that awaits its response. */
    private record PendingHeartbeat<P>(AgentState<P> agent, long session, long sequence, long arrivedNanos, P path) {}

    /** One agent's heartbeats and responses. */
    private static final class AgentState<P> {
        final String group;
        final String member;
        final String name;

        @Nullable
        PendingHeartbeat<P> latest;

        /** The latest heartbeat that needs a response and is not part of a round yet. */
        @Nullable
        PendingHeartbeat<P> unanswered;

        /** The last response sent in the current leadership. */
        @Nullable
        SentResponse lastSent;

        AgentState(MemberReport report) {
            this.group = report.group();
            this.member = report.member();
            this.name = report.agentName();
        }
    }

    /** The last response to an agent, with the arrival time of the corresponding heartbeat. */
    private record SentResponse(long session, long arrivedNanos, Goal goal) {
        /** True if a response sent now would change what the agent does or waits for. */
        boolean differsFrom(PendingHeartbeat<?> pending, Goal currentGoal) {
            return session != pending.session()
                    || goal.epoch() != currentGoal.epoch()
                    || goal.role() != currentGoal.role()
                    || !Objects.equals(goal.source(), currentGoal.source())
                    || !goal.target().position().equals(currentGoal.target().position());
        }
    }

    /** An entry that is being committed, with the heartbeats that its commit confirms. */
    public final class Proposal {
        private final String group;
        private final List<PendingHeartbeat<P>> heartbeats;

        private Proposal(String group, Collection<PendingHeartbeat<P>> heartbeats) {
            this.group = group;
            this.heartbeats = List.copyOf(heartbeats);
        }
    }

    /**
     * A round in which a quorum confirms this master's leadership, with the heartbeats that arrived before it started.
     */
    public final class ConfirmationRound {
        private final long term;
        private final List<PendingHeartbeat<P>> heartbeats;

        private ConfirmationRound(long term, Collection<PendingHeartbeat<P>> heartbeats) {
            this.term = term;
            this.heartbeats = List.copyOf(heartbeats);
        }

        /** The term whose leadership is being confirmed. */
        public long term() {
            return term;
        }
    }

    private final Arbiter arbiter;
    private final long switchGapNanos;
    private final long steadyGapNanos;

    /**
     * How long a replica of a quiet group may go without a response. It holds no lease, and its goal is constant.
     * Sending a response costs the kernel four times as much as reading a heartbeat. An agent pings after two thirds of
     * the heartbeat timeout at the earliest.
     */
    private final long replicaResponseGapNanos;

    /** The agents of each group. */
    private final LinkedHashMap<String, PerAgent<AgentState<P>>> agents = new LinkedHashMap<>();

    /** The agents that have an {@link AgentState#unanswered} heartbeat. */
    private final LinkedHashSet<AgentState<P>> unanswered = new LinkedHashSet<>();

    /** The agents of non-quiet groups whose latest heartbeat {@link #maybeStartRound} has not checked yet. */
    private LinkedHashSet<AgentState<P>> unchecked = new LinkedHashSet<>();

    /** The open proposals by group, in the order in which they were proposed and will be committed. */
    private final TreeMap<String, ArrayDeque<Proposal>> proposals = new TreeMap<>();

    /**
     * Heartbeats that a round confirmed while a decision on their group was being committed, by group and agent. An
     * immediate response would carry the old goal. The commit responds to an older heartbeat, so the agent would then
     * discard that response as stale and learn the new goal only with its next heartbeat.
     */
    private final TreeMap<String, TreeMap<String, PendingHeartbeat<P>>> confirmed = new TreeMap<>();

    private final List<Reply<P>> responses = new ArrayList<>();
    private @Nullable ConfirmationRound activeRound;
    private boolean urgent;
    private long roundStartNanos = Long.MIN_VALUE / 2;

    /**
     * Creates an instance that sends no responses until this master is the leader.
     *
     * @param switchGapNanos minimum time between round starts while an agent of a switching group waits for a new goal
     * @param steadyGapNanos minimum time between round starts otherwise; leases are long, and fewer rounds save CPU on
     *     every master
     */
    public HeartbeatResponder(Arbiter arbiter, long switchGapNanos, long steadyGapNanos) {
        this.arbiter = arbiter;
        this.switchGapNanos = switchGapNanos;
        this.steadyGapNanos = steadyGapNanos;
        this.replicaResponseGapNanos = Nanos.ofMillis(arbiter.settings().heartbeatTimeoutMillis()) * 5 / 8;
    }

    /**
     * Records a heartbeat. The caller evaluates its group next.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted
     */
    public @Nullable Problem recordHeartbeat(Heartbeat heartbeat, long arrivedNanos, P path) {
        Problem rejection = arbiter.recordHeartbeat(heartbeat, arrivedNanos);
        MemberReport report = heartbeat.report();
        if (rejection == null && !report.serverReached()) {
            // An agent that is not connected to its server could not enforce a goal.
            Goal goal = arbiter.advisoryGoal(report.group(), report.member());
            if (goal != null) {
                responses.add(new Reply<>(path, HeartbeatResponse.advisory(heartbeat.session(), goal)));
            }
            return null;
        }
        if (rejection != null || !arbiter.accepts(heartbeat)) {
            return rejection;
        }
        AgentState<P> agent = agents.computeIfAbsent(report.group(), g -> new PerAgent<>(this::clearPending))
                .touch(report.member(), report.agentName(), () -> new AgentState<>(report));
        PendingHeartbeat<P> pending =
                new PendingHeartbeat<>(agent, heartbeat.session(), heartbeat.sequence(), arrivedNanos, path);
        agent.latest = pending;
        if (!arbiter.isLeader()) {
            return null;
        }
        boolean quiet = arbiter.isQuiet(agent.group, arrivedNanos);
        if (!quiet) {
            unchecked.add(agent);
        }
        if (!quiet || !maySkipResponse(agent.lastSent, report, arrivedNanos)) {
            enqueue(pending);
        }
        return null;
    }

    /** True if the agent has accepted a replica goal from this leader and received a response recently. */
    private boolean maySkipResponse(@Nullable SentResponse lastSent, MemberReport report, long arrivedNanos) {
        return lastSent != null
                && lastSent.goal().role() == TargetRole.REPLICA
                && lastSent.goal().term() == report.acceptedTerm()
                && lastSent.goal().epoch() == report.acceptedEpoch()
                && arrivedNanos - lastSent.arrivedNanos() < replicaResponseGapNanos;
    }

    private void enqueue(PendingHeartbeat<P> pending) {
        pending.agent().unanswered = pending;
        unanswered.add(pending.agent());
    }

    /** The newest heartbeat of each agent of a group. */
    private List<PendingHeartbeat<P>> latestHeartbeats(String group) {
        PerAgent<AgentState<P>> groupAgents = agents.get(group);
        return groupAgents == null ? List.of() : heartbeats(groupAgents.values(), agent -> agent.latest);
    }

    private List<PendingHeartbeat<P>> heartbeats(
            Collection<AgentState<P>> source, Function<AgentState<P>, @Nullable PendingHeartbeat<P>> selector) {
        List<PendingHeartbeat<P>> heartbeats = new ArrayList<>(source.size());
        for (AgentState<P> agent : source) {
            PendingHeartbeat<P> pending = selector.apply(agent);
            if (pending != null) {
                heartbeats.add(pending);
            }
        }
        return heartbeats;
    }

    /** Call immediately before proposing an entry for this group. An empty name means the fleet. */
    public Proposal onProposed(String group) {
        Proposal proposal = new Proposal(group, latestHeartbeats(group));
        proposals.computeIfAbsent(group, g -> new ArrayDeque<>()).add(proposal);
        return proposal;
    }

    /** Records that a proposal failed or has an unknown outcome. It does not confirm leadership. */
    public void onProposalFailed(Proposal proposal) {
        arbiter.onProposalEnded(proposal.group);
        ArrayDeque<Proposal> queue = proposals.get(proposal.group);
        if (queue != null) {
            queue.remove(proposal);
        }
        respondToConfirmed(proposal.group);
    }

    /**
     * Records that an entry for this group was committed. {@link Arbiter#onApplied} must already have the resulting
     * state. A leader commits only its own proposals, in order.
     */
    public void onCommitted(String group) {
        if (!arbiter.isLeader()) {
            return;
        }
        arbiter.onProposalEnded(group);
        // Only the oldest proposal is committed. Heartbeats that arrived after it need the commit of a later one.
        ArrayDeque<Proposal> queue = proposals.get(group);
        Proposal proposal = queue == null ? null : queue.poll();
        if (proposal != null) {
            proposal.heartbeats.forEach(this::respond);
        }
        respondToConfirmed(group);
    }

    /** Periodically responds to the confirmed heartbeats, so that a stalled commit does not delay lease renewal. */
    public void tick() {
        List.copyOf(confirmed.keySet()).forEach(this::respondToConfirmed);
    }

    /**
     * Decides whether to start a leadership confirmation round now.
     *
     * @return the round, which the caller must start immediately and later pass to {@link #onRoundEnded}; null if none
     *     is due
     */
    public @Nullable ConfirmationRound maybeStartRound(long nowNanos) {
        if (!unchecked.isEmpty()) {
            for (PendingHeartbeat<P> pending : heartbeats(unchecked, agent -> agent.latest)) {
                urgent = urgent || hasNewGoal(pending);
            }
            unchecked = new LinkedHashSet<>();
        }
        if (activeRound != null
                || unanswered.isEmpty()
                || !arbiter.isLeader()
                || nowNanos - roundStartNanos < (urgent ? switchGapNanos : steadyGapNanos)) {
            return null;
        }
        urgent = false;
        roundStartNanos = nowNanos;
        activeRound = new ConfirmationRound(arbiter.term(), heartbeats(unanswered, agent -> agent.unanswered));
        unanswered.clear();
        return activeRound;
    }

    /**
     * True if an agent of a switching group is waiting for a new goal. False while a decision is being committed,
     * because the commit triggers a response too. Each round saved leaves CPU time for completing the switch.
     */
    private boolean hasNewGoal(PendingHeartbeat<P> pending) {
        Group group = arbiter.state().group(pending.agent().group);
        if (arbiter.hasPendingDecision(pending.agent().group)
                || (group != null && group.phase() instanceof Phase.Steady)) {
            return false;
        }
        SentResponse lastSent = pending.agent().lastSent;
        Goal goal = arbiter.goal(pending.agent().group, pending.agent().member);
        return goal != null && (lastSent == null || lastSent.differsFrom(pending, goal));
    }

    /**
     * Records the result of a round.
     *
     * @param leadershipConfirmed whether a quorum confirmed, after the round started, that this master leads in the
     *     round's term
     */
    public void onRoundEnded(ConfirmationRound round, boolean leadershipConfirmed) {
        if (round == activeRound) {
            activeRound = null;
        }
        if (!leadershipConfirmed || !arbiter.isLeader() || arbiter.term() != round.term) {
            return;
        }
        for (PendingHeartbeat<P> pending : round.heartbeats) {
            if (arbiter.hasPendingDecision(pending.agent().group)) {
                confirmed
                        .computeIfAbsent(pending.agent().group, g -> new TreeMap<>())
                        .put(pending.agent().name, pending);
            } else {
                respond(pending);
            }
        }
    }

    private void respondToConfirmed(String group) {
        TreeMap<String, PendingHeartbeat<P>> waiting = confirmed.remove(group);
        if (waiting != null) {
            waiting.values().forEach(this::respond);
        }
    }

    private void respond(PendingHeartbeat<P> pending) {
        AgentState<P> agent = pending.agent();
        SentResponse lastSent = agent.lastSent;
        Goal goal = lastSent != null && arbiter.isQuietSince(agent.group, lastSent.arrivedNanos())
                ? arbiter.refreshGoal(agent.group, agent.member, lastSent.goal())
                : arbiter.goal(agent.group, agent.member);
        if (goal == null) {
            return;
        }
        if (goal.leaseMillis() > 0) {
            arbiter.recordLeaseGrant(pending.agent().group, pending.agent().member, goal, pending.arrivedNanos());
        }
        pending.agent().lastSent = new SentResponse(pending.session(), pending.arrivedNanos(), goal);
        // A commit may have confirmed the heartbeat before a round included it.
        if (Objects.equals(pending, pending.agent().unanswered)) {
            unanswered.remove(pending.agent());
        }
        responses.add(new Reply<>(pending.path(), new HeartbeatResponse(pending.session(), pending.sequence(), goal)));
    }

    /** The responses that are ready to send. Each is returned once. */
    public List<Reply<P>> takeResponses() {
        if (responses.isEmpty()) {
            return List.of();
        }
        List<Reply<P>> ready = List.copyOf(responses);
        responses.clear();
        return ready;
    }

    /** Called when this master becomes the leader. Queues a response for every agent that has sent a heartbeat. */
    public void onLeaderStarted(long term, long nowNanos) {
        clearPending();
        arbiter.onLeaderStarted(term, nowNanos);
        agents.keySet().forEach(group -> latestHeartbeats(group).forEach(this::enqueue));
    }

    /** Called when this master loses leadership. */
    public void onLeaderStopped() {
        arbiter.onLeaderStopped();
        clearPending();
        agents.values().forEach(groupAgents -> groupAgents.values().forEach(agent -> agent.lastSent = null));
    }

    private void clearPending(AgentState<P> agent) {
        unanswered.remove(agent);
        unchecked.remove(agent);
    }

    private void clearPending() {
        proposals.clear();
        confirmed.clear();
        unanswered.clear();
        unchecked.clear();
        responses.clear();
    }
}
