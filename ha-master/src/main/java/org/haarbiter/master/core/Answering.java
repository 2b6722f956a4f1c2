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
import org.haarbiter.master.core.hearing.Limits;
import org.haarbiter.master.core.hearing.PerAgent;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Problem;
import org.haarbiter.words.Role;
import org.haarbiter.words.Sighting;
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
 * send {@link #takeAnswers}, and ask {@link #confirm} whether a round is to begin. Confined to the arbiter's thread.
 *
 * @param <P> the way back to an agent
 */
public final class Answering<P> {

    /** An answer that may be sent now. Dropping it costs nothing: the next one says it all again. */
    public record Reply<P>(P path, Answer answer) {}

    /** A heartbeat that waits for its answer. */
    private record Awaiting<P>(Agent<P> agent, long session, long sequence, long arrivedNanos, P path) {}

    /** One agent's heartbeats and answers. */
    private static final class Agent<P> {
        final String group;
        final String member;
        final String name;

        @Nullable
        Awaiting<P> newest;

        /** The newest heartbeat that is to be answered, and that no round has been begun for. */
        @Nullable
        Awaiting<P> unanswered;

        /** The last answer of this master, while it leads. */
        @Nullable
        Told told;

        Agent(Sighting sighting) {
            this.group = sighting.group();
            this.member = sighting.member();
            this.name = sighting.agentName();
        }
    }

    /** The last answer that an agent got, with the arrival of the heartbeat that it answered. */
    private record Told(long session, long arrivedNanos, Goal goal) {
        /** True if the agent would do something else, or look for something else, if it were answered now. */
        boolean differs(Awaiting<?> awaiting, Goal now) {
            return session != awaiting.session()
                    || goal.epoch() != now.epoch()
                    || goal.role() != now.role()
                    || !Objects.equals(goal.source(), now.source())
                    || !goal.upTo().equals(now.upTo());
        }
    }

    /** An entry that is being committed, with the heartbeats that its commit answers. */
    public final class Proposal {
        private final String group;
        private final List<Awaiting<P>> before;

        private Proposal(String group, Collection<Awaiting<P>> before) {
            this.group = group;
            this.before = List.copyOf(before);
        }
    }

    /** A round in which a quorum is asked whether this master leads, with the heartbeats that had arrived before it began. */
    public final class Round {
        private final long term;
        private final List<Awaiting<P>> before;

        private Round(long term, Collection<Awaiting<P>> before) {
            this.term = term;
            this.before = List.copyOf(before);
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
    private final long sparedNanos;

    /** The agents of each group. */
    private final LinkedHashMap<String, PerAgent<Agent<P>>> agents = new LinkedHashMap<>();

    /** The agents that have an {@link Agent#unanswered} heartbeat. */
    private final LinkedHashSet<Agent<P>> unanswered = new LinkedHashSet<>();

    /** Those of them that {@link #confirm} hasn't looked at yet, unless their groups are quiet. */
    private LinkedHashSet<Agent<P>> unseen = new LinkedHashSet<>();

    /** The open proposals by group, in the order in which they were proposed and will be committed. */
    private final TreeMap<String, ArrayDeque<Proposal>> proposals = new TreeMap<>();

    /**
     * Heartbeats that a round confirmed while a decision on their group was being committed, by group and agent. An immediate answer
     * would carry the old goal. The commit answers an older heartbeat, so the agent would then take that answer for outdated. It would
     * learn the new goal only with its next heartbeat.
     */
    private final TreeMap<String, TreeMap<String, Awaiting<P>>> confirmed = new TreeMap<>();

    private final List<Reply<P>> answers = new ArrayList<>();
    private @Nullable Round underWay;
    private boolean urgent;
    private long begunNanos = Long.MIN_VALUE / 2;

    /**
     * Creates an instance that answers no heartbeat until this master leads.
     *
     * @param switchGapNanos the least time between the beginnings of two rounds while an agent of a group in a switch waits for news
     * @param steadyGapNanos the least such time while no agent waits: a lease is long, and fewer rounds spare every master's processor
     */
    public Answering(Arbiter arbiter, long switchGapNanos, long steadyGapNanos) {
        this.arbiter = arbiter;
        this.switchGapNanos = switchGapNanos;
        this.steadyGapNanos = steadyGapNanos;
        this.sparedNanos = Limits.nanos(arbiter.limits().silenceMillis()) * 5 / 8;
    }

    /**
     * Records a heartbeat. Its group is to be decided on next.
     *
     * @return the reason why the heartbeat is rejected; null if it is accepted
     */
    public @Nullable Problem heard(Heartbeat heartbeat, long arrivedNanos, P path) {
        Problem refusal = arbiter.heard(heartbeat, arrivedNanos);
        if (refusal != null || !heartbeat.sighting().reached() || !arbiter.accepts(heartbeat)) {
            // An agent that doesn't reach its server could keep no promise that an answer would ask of it.
            return refusal;
        }
        Sighting sighting = heartbeat.sighting();
        Agent<P> agent = agents.computeIfAbsent(sighting.group(), g -> new PerAgent<>(this::forget))
                .heard(sighting.member(), sighting.agentName(), () -> new Agent<>(sighting));
        Awaiting<P> awaiting = new Awaiting<>(agent, heartbeat.session(), heartbeat.sequence(), arrivedNanos, path);
        agent.newest = awaiting;
        if (!arbiter.leading()) {
            return null;
        }
        boolean quiet = arbiter.quiet(agent.group, arrivedNanos);
        if (!quiet) {
            unseen.add(agent);
        }
        if (!quiet || !spared(agent.told, sighting, arrivedNanos)) {
            await(awaiting);
        }
        return null;
    }

    /** True if the agent has accepted a replica's goal of this leader, and was answered lately. */
    private boolean spared(@Nullable Told told, Sighting sighting, long arrivedNanos) {
        return told != null
                && told.goal().role() == Role.REPLICA
                && told.goal().term() == sighting.acceptedTerm()
                && told.goal().epoch() == sighting.acceptedEpoch()
                && arrivedNanos - told.arrivedNanos() < sparedNanos;
    }

    private void await(Awaiting<P> awaiting) {
        awaiting.agent().unanswered = awaiting;
        unanswered.add(awaiting.agent());
    }

    /** The newest heartbeat of each agent of a group. */
    private List<Awaiting<P>> newest(String group) {
        PerAgent<Agent<P>> known = agents.get(group);
        return known == null ? List.of() : heartbeats(known.values(), agent -> agent.newest);
    }

    private List<Awaiting<P>> heartbeats(Collection<Agent<P>> of, Function<Agent<P>, @Nullable Awaiting<P>> which) {
        List<Awaiting<P>> heartbeats = new ArrayList<>(of.size());
        for (Agent<P> agent : of) {
            Awaiting<P> awaiting = which.apply(agent);
            if (awaiting != null) {
                heartbeats.add(awaiting);
            }
        }
        return heartbeats;
    }

    /** An entry about this group, or about the fleet where empty, is proposed right after this call. */
    public Proposal proposed(String group) {
        Proposal proposal = new Proposal(group, newest(group));
        proposals.computeIfAbsent(group, g -> new ArrayDeque<>()).add(proposal);
        return proposal;
    }

    /** Records that a proposal has failed, or that its outcome is unknown. Such a proposal proves nothing. */
    public void failed(Proposal proposal) {
        arbiter.proposalEnded(proposal.group);
        ArrayDeque<Proposal> open = proposals.get(proposal.group);
        if (open != null) {
            open.remove(proposal);
        }
        answerConfirmed(proposal.group);
    }

    /**
     * Records that an entry about this group was committed; {@link Arbiter#applied} has the state after the entry. A leader commits only
     * its own proposals, in the order of proposal.
     */
    public void committed(String group) {
        if (!arbiter.leading()) {
            return;
        }
        arbiter.proposalEnded(group);
        // Another one may have been proposed since: its commit alone proves anything to those that came in between.
        ArrayDeque<Proposal> open = proposals.get(group);
        Proposal proposal = open == null ? null : open.poll();
        if (proposal != null) {
            proposal.before.forEach(this::answer);
        }
        answerConfirmed(group);
    }

    /** Answers the confirmed heartbeats after a moment has passed. A lease must not wait for a commit that doesn't come. */
    public void tick() {
        List.copyOf(confirmed.keySet()).forEach(this::answerConfirmed);
    }

    /**
     * Decides whether a quorum is to be asked now if this master still leads.
     *
     * @return the round that begins right after this call, and must be passed to {@link #ended}; null if no round is to begin
     */
    public @Nullable Round confirm(long nowNanos) {
        if (!unseen.isEmpty()) {
            for (Awaiting<P> awaiting : heartbeats(unseen, agent -> agent.newest)) {
                urgent = urgent || hasNews(awaiting);
            }
            unseen = new LinkedHashSet<>();
        }
        if (underWay != null
                || unanswered.isEmpty()
                || !arbiter.leading()
                || nowNanos - begunNanos < (urgent ? switchGapNanos : steadyGapNanos)) {
            return null;
        }
        urgent = false;
        begunNanos = nowNanos;
        underWay = new Round(arbiter.term(), heartbeats(unanswered, agent -> agent.unanswered));
        unanswered.clear();
        return underWay;
    }

    /**
     * True if an agent of a group in a switch waits for its answer. No agent counts as waiting while a decision is being committed,
     * since the commit answers too. Each round that is spared leaves processor time for opening the group again.
     */
    private boolean hasNews(Awaiting<P> awaiting) {
        Group known = arbiter.state().group(awaiting.agent().group);
        if (arbiter.deciding(awaiting.agent().group) || (known != null && known.phase() instanceof Phase.Steady)) {
            return false;
        }
        Told before = awaiting.agent().told;
        Goal now = arbiter.goal(awaiting.agent().group, awaiting.agent().member);
        return now != null && (before == null || before.differs(awaiting, now));
    }

    /**
     * A round is over.
     *
     * @param leads a quorum has confirmed, after the round had begun, that this master leads in the round's term
     */
    public void ended(Round round, boolean leads) {
        if (round == underWay) {
            underWay = null;
        }
        if (!leads || !arbiter.leading() || arbiter.term() != round.term) {
            return;
        }
        for (Awaiting<P> awaiting : round.before) {
            if (arbiter.deciding(awaiting.agent().group)) {
                confirmed
                        .computeIfAbsent(awaiting.agent().group, g -> new TreeMap<>())
                        .put(awaiting.agent().name, awaiting);
            } else {
                answer(awaiting);
            }
        }
    }

    private void answerConfirmed(String group) {
        TreeMap<String, Awaiting<P>> waiting = confirmed.remove(group);
        if (waiting != null) {
            waiting.values().forEach(this::answer);
        }
    }

    private void answer(Awaiting<P> awaiting) {
        Agent<P> agent = awaiting.agent();
        Told last = agent.told;
        Goal goal = last != null && arbiter.quietSince(agent.group, last.arrivedNanos())
                ? arbiter.goalAgain(agent.group, agent.member, last.goal())
                : arbiter.goal(agent.group, agent.member);
        if (goal == null) {
            return;
        }
        if (goal.role() == Role.PRIMARY) {
            arbiter.granted(awaiting.agent().group, awaiting.agent().member, goal, awaiting.arrivedNanos());
        }
        awaiting.agent().told = new Told(awaiting.session(), awaiting.arrivedNanos(), goal);
        // A commit may have answered it before its turn came.
        if (Objects.equals(awaiting, awaiting.agent().unanswered)) {
            unanswered.remove(awaiting.agent());
        }
        answers.add(new Reply<>(awaiting.path(), new Answer(awaiting.session(), awaiting.sequence(), goal)));
    }

    /** The answers that may be sent now. Each answer is handed out once. */
    public List<Reply<P>> takeAnswers() {
        if (answers.isEmpty()) {
            return List.of();
        }
        List<Reply<P>> taken = List.copyOf(answers);
        answers.clear();
        return taken;
    }

    /** Records that this master leads from now on. Every agent that has sent a heartbeat waits for an answer. */
    public void leaderStarted(long term, long nowNanos) {
        forget();
        arbiter.leaderStarted(term, nowNanos);
        agents.keySet().forEach(group -> newest(group).forEach(this::await));
    }

    /** This master leads no more. */
    public void leaderStopped() {
        arbiter.leaderStopped();
        forget();
        agents.values().forEach(ofGroup -> ofGroup.values().forEach(agent -> agent.told = null));
    }

    private void forget(Agent<P> agent) {
        unanswered.remove(agent);
        unseen.remove(agent);
    }

    private void forget() {
        proposals.clear();
        confirmed.clear();
        unanswered.clear();
        unseen.clear();
        answers.clear();
    }
}
