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
import org.haarbiter.common.model.Goal;
import org.haarbiter.common.model.Heartbeat;
import org.haarbiter.common.model.HeartbeatResponse;
import org.haarbiter.common.model.MemberReport;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.TargetRole;
import org.haarbiter.master.core.observed.PerAgent;
import org.haarbiter.master.core.observed.Timeouts;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.jspecify.annotations.Nullable;

/**
 * Decides which heartbeats may be answered, and when. Every lease relies on this class: a leader that was replaced, and doesn't know
 * it yet, must renew no lease.
 *
 * <p>A heartbeat is answered only after a quorum has confirmed, later than the heartbeat arrived, that this master leads. Two things
 * prove that: a round in which the quorum is asked, and the commit of an entry proposed after the heartbeat arrived. One proof
 * serves many heartbeats, so its cost doesn't grow with the number of agents.
 *
 * <p>The master's loop and the simulator drive this class, each with a queue, a clock and a log of its own. After each event they
 * send {@link #takeResponses}, and ask {@link #maybeStartRound} whether a round is to begin. Confined to the arbiter's thread.
 *
 * @param <P> the way back to an agent
 */
public final class HeartbeatResponder<P> {

    /** An answer that may be sent now. Dropping it costs nothing: the next one says it all again. */
    public record Reply<P>(P path, HeartbeatResponse respond) {}

    /** A heartbeat that waits for its answer. */
    private record PendingHeartbeat<P>(AgentState<P> agent, long session, long sequence, long arrivedNanos, P path) {}

    /** One agent's heartbeats and answers. */
    private static final class AgentState<P> {
        final String group;
        final String member;
        final String name;

        @Nullable
        PendingHeartbeat<P> latest;

        /** The newest heartbeat that is to be answered, and that no round has been begun for. */
        @Nullable
        PendingHeartbeat<P> unanswered;

        /** The last answer of this master, while it leads. */
        @Nullable
        SentResponse lastSent;

        AgentState(MemberReport report) {
            this.group = report.group();
            this.member = report.member();
            this.name = report.agentName();
        }
    }

    /** The last answer that an agent got, with the arrival of the heartbeat that it answered. */
    private record SentResponse(long session, long arrivedNanos, Goal goal) {
        /** True if the agent would do something else, or look for something else, if it were answered now. */
        boolean differsFrom(PendingHeartbeat<?> pending, Goal currentGoal) {
            return session != pending.session()
                    || goal.epoch() != currentGoal.epoch()
                    || goal.role() != currentGoal.role()
                    || !Objects.equals(goal.source(), currentGoal.source())
                    || !goal.targetPosition().equals(currentGoal.targetPosition());
        }
    }

    /** An entry that is being committed, with the heartbeats that its commit answers. */
    public final class Proposal {
        private final String group;
        private final List<PendingHeartbeat<P>> heartbeats;

        private Proposal(String group, Collection<PendingHeartbeat<P>> heartbeats) {
            this.group = group;
            this.heartbeats = List.copyOf(heartbeats);
        }
    }

    /** A round in which a quorum is asked whether this master leads, with the heartbeats that had arrived before it began. */
    public final class ConfirmationRound {
        private final long term;
        private final List<PendingHeartbeat<P>> heartbeats;

        private ConfirmationRound(long term, Collection<PendingHeartbeat<P>> heartbeats) {
            this.term = term;
            this.heartbeats = List.copyOf(heartbeats);
        }

        /** The term in which this master believes to lead. */
        public long term() {
            return term;
        }
    }

    private final Arbiter arbiter;
    private final long switchGapNanos;
    private final long steadyGapNanos;

    /**
     * How long a replica of a quiet group may go without an answer. It holds no lease, and its goal stays the same. Sending an answer
     * costs the kernel four times as much as reading a heartbeat. An agent pings after two thirds of a silence at the earliest.
     */
    private final long replicaResponseGapNanos;

    /** The agents of each group. */
    private final LinkedHashMap<String, PerAgent<AgentState<P>>> agents = new LinkedHashMap<>();

    /** The agents that have an {@link AgentState#unanswered} heartbeat. */
    private final LinkedHashSet<AgentState<P>> unanswered = new LinkedHashSet<>();

    /** Those of them that {@link #maybeStartRound} hasn't looked at yet, unless their groups are quiet. */
    private LinkedHashSet<AgentState<P>> unchecked = new LinkedHashSet<>();

    /** The open proposals by group, in the order in which they were proposed and will be committed. */
    private final TreeMap<String, ArrayDeque<Proposal>> proposals = new TreeMap<>();

    /**
     * Heartbeats that a round confirmed while a decision on their group was being committed, by group and agent. An immediate answer
     * would carry the old goal. The commit answers an older heartbeat, so the agent would then take that answer for outdated. It would
     * learn the new goal only with its next heartbeat.
     */
    private final TreeMap<String, TreeMap<String, PendingHeartbeat<P>>> confirmed = new TreeMap<>();

    private final List<Reply<P>> responses = new ArrayList<>();
    private @Nullable ConfirmationRound activeRound;
    private boolean urgent;
    private long roundStartNanos = Long.MIN_VALUE / 2;

    /**
     * Creates an instance that answers no heartbeat until this master leads.
     *
     * @param switchGapNanos the least time between the beginnings of two rounds while an agent of a group in a switch waits for news
     * @param steadyGapNanos the least such time while no agent waits: a lease is long, and fewer rounds spare every master's processor
     */
    public HeartbeatResponder(Arbiter arbiter, long switchGapNanos, long steadyGapNanos) {
        this.arbiter = arbiter;
        this.switchGapNanos = switchGapNanos;
        this.steadyGapNanos = steadyGapNanos;
        this.replicaResponseGapNanos = Timeouts.nanos(arbiter.timeouts().heartbeatTimeoutMillis()) * 5 / 8;
    }

    /**
     * Records a heartbeat. Its group is to be decided on next.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted
     */
    public @Nullable Problem recordHeartbeat(Heartbeat heartbeat, long arrivedNanos, P path) {
        Problem rejection = arbiter.recordHeartbeat(heartbeat, arrivedNanos);
        if (rejection != null || !heartbeat.report().serverReached() || !arbiter.accepts(heartbeat)) {
            // An agent that doesn't reach its server could keep no promise that an answer would ask of it.
            return rejection;
        }
        MemberReport report = heartbeat.report();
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

    /** True if the agent has accepted a replica's goal of this leader, and was answered lately. */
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

    /** An entry about this group, or about the fleet where empty, is proposed right after this call. */
    public Proposal onProposed(String group) {
        Proposal proposal = new Proposal(group, latestHeartbeats(group));
        proposals.computeIfAbsent(group, g -> new ArrayDeque<>()).add(proposal);
        return proposal;
    }

    /** Records that a proposal has failed, or that its outcome is unknown. Such a proposal proves nothing. */
    public void onProposalFailed(Proposal proposal) {
        arbiter.onProposalEnded(proposal.group);
        ArrayDeque<Proposal> queue = proposals.get(proposal.group);
        if (queue != null) {
            queue.remove(proposal);
        }
        respondToConfirmed(proposal.group);
    }

    /**
     * Records that an entry about this group was committed; {@link Arbiter#onApplied} has the state after the entry. A leader commits only
     * its own proposals, in the order of proposal.
     */
    public void onCommitted(String group) {
        if (!arbiter.isLeader()) {
            return;
        }
        arbiter.onProposalEnded(group);
        // Another one may have been proposed since: its commit alone proves anything to those that came in between.
        ArrayDeque<Proposal> queue = proposals.get(group);
        Proposal proposal = queue == null ? null : queue.poll();
        if (proposal != null) {
            proposal.heartbeats.forEach(this::respond);
        }
        respondToConfirmed(group);
    }

    /** Answers the confirmed heartbeats after a moment has passed. A lease must not wait for a commit that doesn't come. */
    public void tick() {
        List.copyOf(confirmed.keySet()).forEach(this::respondToConfirmed);
    }

    /**
     * Decides whether a quorum is to be asked now if this master still leads.
     *
     * @return the round that begins right after this call, and must be passed to {@link #onRoundEnded}; null if no round is to begin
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
     * True if an agent of a group in a switch waits for its answer. No agent counts as waiting while a decision is being committed,
     * since the commit answers too. Each round that is spared leaves processor time for opening the group again.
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
     * A round is over.
     *
     * @param leadershipConfirmed a quorum has confirmed, after the round had begun, that this master leads in the round's term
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
        if (goal.role() == TargetRole.PRIMARY) {
            arbiter.recordLeaseGrant(pending.agent().group, pending.agent().member, goal, pending.arrivedNanos());
        }
        pending.agent().lastSent = new SentResponse(pending.session(), pending.arrivedNanos(), goal);
        // A commit may have answered it before its turn came.
        if (Objects.equals(pending, pending.agent().unanswered)) {
            unanswered.remove(pending.agent());
        }
        responses.add(new Reply<>(pending.path(), new HeartbeatResponse(pending.session(), pending.sequence(), goal)));
    }

    /** The answers that may be sent now. Each answer is handed out once. */
    public List<Reply<P>> takeResponses() {
        if (responses.isEmpty()) {
            return List.of();
        }
        List<Reply<P>> ready = List.copyOf(responses);
        responses.clear();
        return ready;
    }

    /** Records that this master leads from now on. Every agent that has sent a heartbeat waits for an answer. */
    public void onLeaderStarted(long term, long nowNanos) {
        clearPending();
        arbiter.onLeaderStarted(term, nowNanos);
        agents.keySet().forEach(group -> latestHeartbeats(group).forEach(this::enqueue));
    }

    /** This master leads no more. */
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
