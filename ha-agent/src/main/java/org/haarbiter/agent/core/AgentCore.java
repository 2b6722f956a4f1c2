package org.haarbiter.agent.core;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.Answer;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Guard;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Leases;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.Problem;
import org.haarbiter.words.Role;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/**
 * The agent's decision logic. It takes the engine's observations and the leader's goal, and says which command the engine needs
 * next. Confined to one thread, except for {@link #permitted}, {@link #permissionNanos} and {@link #patienceNanos}. Times are
 * monotonic nanoseconds of this machine.
 */
public final class AgentCore {
    /** Marks a server that has lost something. It replaces the ID of the server process whose history was whole. */
    public static final String LOST = "lost";

    private final Identity identity;
    private final Sighting.Speaker speaker;
    private final Traits traits;
    private final Clocks clocks;
    private final long session;

    private final Dialogue dialogue;
    private final WriteLease lease;
    private final Fences fences;
    private final History history;
    private final Steps steps;
    private final Promises promises;
    private final Peers peers;
    private final Told told = new Told();
    private final Probes probes = new Probes();

    /** The server as it was last seen; null while this agent has never reached it, so that nothing can be judged or commanded. */
    private @Nullable Observation seen;

    /** The observation that says why the server was never reached; null before the first probe, and once the server was reached. */
    private @Nullable Observation unreached;

    private @Nullable Goal goal;
    private EpochStamp stamp;
    private String deadInstance = "";
    private String deathEvidence = "";

    private String surplus = "";

    /**
     * Creates the core of a new agent.
     *
     * @param session a number that is drawn anew at each start
     * @param stored the newest stamp that an earlier agent of this member accepted; {@link EpochStamp#NONE} if the member was never adopted
     * @param heldUntilNanos the end of the lease that an earlier agent held when it stopped in good order;
     *     {@link Long#MIN_VALUE} if it isn't known
     * @param wholeInstance the server process that an earlier agent knew to hold everything it ever acknowledged; empty for none,
     *     {@link #LOST} if the server has lost something
     */
    public AgentCore(
            Identity identity,
            Traits traits,
            AgentLimits limits,
            long session,
            EpochStamp stored,
            long heldUntilNanos,
            String wholeInstance,
            long nowNanos) {
        long knownEpoch = stored.epoch();
        this.stamp = stored;
        this.identity = identity;
        this.speaker = new Sighting.Speaker(
                identity.group(),
                identity.member(),
                identity.site(),
                traits.name(),
                traits.positionKind(),
                identity.address());
        this.traits = traits;
        this.clocks = new Clocks(limits);
        this.session = session;
        this.dialogue = new Dialogue(session, AgentLimits.nanos(limits.leaseMillis()));
        this.lease = new WriteLease(limits);
        this.fences = new Fences(limits, traits, lease, knownEpoch, heldUntilNanos, nowNanos);
        this.peers = new Peers(identity, session, dialogue, lease);
        this.history = new History(traits, knownEpoch, wholeInstance);
        // The agent of a cluster cannot close the HTTP connections to its nodes.
        ClientEviction eviction = new ClientEviction(
                traits.positionKind().streamed() ? 0 : limits.clientEvictionMillis(), knownEpoch > 0);
        this.steps =
                new Steps(traits, limits, dialogue, lease, fences, history, eviction, heldUntilNanos != Long.MIN_VALUE);
        boolean commitsMayWait = traits.positionKind().acknowledgersLimit() > 0;
        long longest = limits.leaseMillis() + (commitsMayWait ? Leases.closingMillis(limits.leaseMillis()) : 0);
        this.promises = new Promises(identity, limits, longest, knownEpoch, nowNanos);
    }

    // The server.

    /**
     * Takes the result of the engine's probe of the server.
     *
     * @param began when the probe began: later events may not show in it
     */
    public void observed(Observation observation, long began) {
        if (observation.instance().isEmpty()) {
            // It names no process: there is none that could have been restarted, have ended, or be told anything.
            unreached = seen == null ? observation : null;
            return;
        }
        Observation news = probes.news(observation, began, seen);
        if (news != null) {
            observed(news, began, Probes.askedNanos(news, began));
        }
    }

    /**
     * Takes an observation of the server, from a probe or from a step.
     *
     * @param shows the time up to which the effects of finished steps show in the observation
     */
    private void observed(Observation observation, long began, long shows) {
        Observation before = seen;
        if (observation.instance().equals(deadInstance) && observation.state() != ServerState.DEAD) {
            // The look began before the process was seen to end.
            return;
        }
        probes.took(observation, began);
        if (observation.told()) {
            dialogue.looked(probes.toldNanos());
        }
        if (before != null) {
            history.compare(before, observation);
        }
        seen = observation;
        unreached = null;
        if (before != null) {
            changed(before, observation, began);
        }
        fences.seen(observation, before != null && !before.instance().equals(observation.instance()), began);
        if (Fences.takesCommands(observation)) {
            steps.seen(before, observation, goal, probes.answeredNanos(), shows);
            history.seen(before, observation, goal);
        }
    }

    private void changed(Observation before, Observation now, long began) {
        if (!before.instance().isEmpty()
                && !now.instance().isEmpty()
                && !before.instance().equals(now.instance())) {
            dialogue.processChanged();
            closed();
            steps.forget();
            history.restarted();
        }
        if (before.standsBy() != now.standsBy()) {
            steps.speakerChanged();
            if (!now.standsBy()) {
                promises.takenOver(began);
            }
        }
        if (now.state() == ServerState.DEAD && before.state() != ServerState.DEAD) {
            closed();
        }
    }

    /** Records that the previous server process can't write any more. */
    private void closed() {
        steps.dead();
        lease.forget();
    }

    /** Records that the server's process has ended or is ending. The process watch reports this before any probe could tell. */
    public void died(String instance, String evidence) {
        Observation last = seen;
        if (last == null || !last.instance().equals(instance) || deadInstance.equals(instance)) {
            return;
        }
        deadInstance = instance;
        deathEvidence = evidence;
        dialogue.processChanged();
        closed();
        seen = last.inState(ServerState.DEAD, evidence, last.sourceHeardMillis());
    }

    /**
     * True once the server was probed; before that there is nothing to report. If the server wasn't reached, the masters are told why:
     * see {@link Sighting#reached}.
     */
    public boolean looked() {
        return seen != null || unreached != null;
    }

    /** The reason why the server was never reached since this agent's start; null if it was reached, or wasn't probed yet. */
    public @Nullable String unreachedBecause() {
        Observation last = unreached;
        return last == null ? null : last.detail();
    }

    /**
     * True if the server must be probed with the heartbeat that is due. While all is as it shall be, only every second heartbeat has a
     * probe. A probe costs more than a heartbeat, and the end of the process is noticed without a probe.
     */
    public boolean lookDue() {
        return !atRest() || dialogue.sequence() % 2 == 0;
    }

    private boolean atRest() {
        Observation server = seen;
        Goal wish = goal;
        if (server == null || wish == null || server.state() != ServerState.RUNNING) {
            return false;
        }
        if (server.standsBy()) {
            return true;
        }
        boolean there = switch (wish.role()) {
            case PRIMARY -> steps.hold().openEpoch() == wish.epoch() && server.writable();
            case REPLICA -> Steps.follows(server, wish) && history.complete();
            case FENCED, SEALED, DRAINED, KILLED, REBUILT, OBSERVE -> false;
        };
        return there && steps.rest();
    }

    /** The state of the server's history that this member's next agent must know; empty if that agent may keep what it knows. */
    public String wholeHistory() {
        return history.told(seen);
    }

    /** Records that the data which only this server held was saved. The sentence is for the switch log. */
    public void surplusKept(String sentence) {
        surplus = sentence;
    }

    /** The server's health, without the lease, which ends by the clock: see {@link #permitted}. Null before the first probe. */
    public @Nullable ServerHealth health() {
        Observation server = seen;
        return server == null ? null : ServerHealth.of(server, probes, goal, steps, history);
    }

    // The masters.

    /** True if something has changed since the last heartbeat that a leader may be waiting for. The next heartbeat should then go early. */
    public boolean tellsMore() {
        return told.lacks(sighting(), awaited(), probes.beganNanos());
    }

    /**
     * True if a switch waits for this server's position, or for what the server hears of its stream. The server must then be probed
     * again as soon as a probe has ended.
     */
    public boolean awaited() {
        Goal wish = goal;
        return wish != null
                && ((wish.role() == Role.REPLICA && !wish.upTo().isEmpty())
                        || (wish.role() == Role.SEALED && traits.positionKind().streamed()));
    }

    /** The next heartbeat, which must be sent at once. A heartbeat that is due goes to every master, an early one at least to the leader. */
    public Heartbeat heartbeat(long nowNanos) {
        long sequence = dialogue.beat(nowNanos);
        Sighting now = sighting();
        told.tell(now, probes.beganNanos());
        return new Heartbeat(session, sequence, dialogue.lookAnswered(), now);
    }

    /**
     * Takes a leader's answer. An answer that is older than the last accepted answer, or meant for another session, changes nothing.
     *
     * @param nowNanos the present time; a probe that begins from now on shows what the server did after this answer
     */
    public void answered(Answer answer, long nowNanos) {
        Goal wish = answer.goal();
        Goal present = goal;
        if (!dialogue.counts(answer, present)) {
            return;
        }
        dialogue.accepted(answer, nowNanos);
        if (present == null || present.role() != wish.role() || present.epoch() != wish.epoch()) {
            steps.goalChanged(wish);
        }
        if (wish.role() == Role.OBSERVE) {
            history.toldToObserve();
        } else if (present == null && wish.role() != Role.PRIMARY) {
            promises.memberBeforeStart();
        }
        peers.leaderAnswered();
        if (wish.role() == Role.REPLICA) {
            // The log has it.
            surplus = "";
        }
        goal = wish;
        if (wish.stamp().isAfter(stamp)) {
            stamp = wish.stamp();
        }
        if (wish.role() == Role.DRAINED || wish.role() == Role.KILLED) {
            // Draining must end by when the permission does: the leader counts on it where it loses sight of this
            // member.
            return;
        }
        if (wish.role() != Role.PRIMARY) {
            lease.end();
            return;
        }
        fences.primary(wish);
        long sentNanos = dialogue.sentNanos(answer.sequence());
        if (sentNanos != Long.MIN_VALUE) {
            lease.extend(wish.epoch(), sentNanos + AgentLimits.nanos(wish.leaseMillis()));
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
    public void adoptedEarlier(String instance) {
        Observation server = seen;
        if (server != null && server.instance().equals(instance)) {
            fences.adoptedEarlier();
        }
    }

    /**
     * Takes the time from which the lease of an earlier agent that crashed is counted. Without it, the lease is counted from the creation
     * of this core, which comes late after a slow startup. Has no effect if the earlier agent handed over its lease.
     */
    public void lastRenewalBefore(long nanos) {
        fences.lastRenewalBefore(nanos);
    }

    /** The agent's disk holds this epoch now. */
    public void remembered(long epoch) {
        promises.remembered(epoch);
    }

    /**
     * Answers another member's agent that asks for a lease. The answer must be sent at once.
     *
     * @param at tests whether the asking agent is known to be at a given host
     */
    public PeerAnswer asked(PeerRequest request, Predicate<String> at, long nowNanos) {
        Observation server = seen;
        return server != null && server.standsBy()
                ? new PeerAnswer(
                        identity.member(),
                        request.session(),
                        request.round(),
                        promises.rememberedEpoch(),
                        false,
                        "another agent of " + identity.member() + " speaks for it")
                : promises.answer(request, at, goal, nowNanos);
    }

    /**
     * Makes a request to every peer for a lease, if the leader's lease is running out. Called with the heartbeat that is due.
     *
     * @return the request, which must be sent to all {@link Goal#peers} at once; null if no peer need be asked
     */
    public @Nullable PeerRequest peerRequest(long nowNanos) {
        Goal wish = goal;
        Observation server = seen;
        if (wish == null || server == null || server.standsBy()) {
            return null;
        }
        boolean open = steps.hold().openEpoch() == wish.epoch() && Fences.takesCommands(server) && server.writable();
        return peers.request(wish, open, fences.closingNanos(), nowNanos);
    }

    /** A peer has answered. */
    public void peerAnswered(PeerAnswer answer) {
        Goal wish = goal;
        long began = wish == null ? Long.MIN_VALUE : peers.answered(answer, wish);
        if (wish != null && began != Long.MIN_VALUE) {
            lease.extend(wish.epoch(), began + AgentLimits.nanos(wish.leaseMillis()));
        }
    }

    // The permission to write.

    /** True while writes may be opened under the epoch. Any thread. */
    public boolean permitted(long epoch, long nowNanos) {
        return lease.allows(epoch, nowNanos);
    }

    /** How long {@link #permitted} stays true for some epoch without a further answer, in ns; 0 if it isn't true now. Any thread. */
    public long permissionNanos(long nowNanos) {
        return lease.leftNanos(nowNanos);
    }

    /**
     * How long the server may still be told to close before it must be killed, in ns; 0 if no time is left. No other member is promoted
     * before this server's lease ends. If its commits wait for acknowledgements, no other member is promoted before those stop. Any
     * thread.
     */
    public long patienceNanos(long nowNanos) {
        return fences.patienceNanos(nowNanos);
    }

    /** The end of the lease under which the server may be left open at a stop; {@link Long#MIN_VALUE} if there is none. */
    public long heldUntilNanos() {
        return fences.heldUntilNanos(goal);
    }

    // The commands.

    /**
     * The step that the engine shall take now; null for none. A {@link Step.Fence} may come while another step runs; every other
     * step comes only when none runs. Each step that is returned must be ended by {@link #ended}.
     *
     * @param wallMillis the wall clock, only to notice that the machine was suspended
     */
    public @Nullable Step next(long nowNanos, long wallMillis) {
        if (clocks.turn(nowNanos, wallMillis)) {
            lease.forget();
            // What was sent before is older than this clock says: an answer that lay waiting gives no permission.
            dialogue.forgetSent();
            peers.forgetAsked();
        }
        Observation server = seen;
        return server == null || (server.standsBy() && Fences.takesCommands(server))
                ? null
                : steps.next(server, probes.toldNanos(), goal, nowNanos);
    }

    /**
     * A step has ended. The engine should be looked at again right away, and a heartbeat sent.
     *
     * @param problem a sentence where it failed; null where it succeeded
     */
    public void ended(Step step, @Nullable String problem, long nowNanos) {
        Observation server = seen;
        steps.ended(step, problem, server == null || server.state() == ServerState.DEAD, nowNanos);
    }

    /**
     * Records that a step has succeeded, and has probed the server after its work.
     *
     * @param began when the step began; the probe counts as later than any answer that came before then
     */
    public void ended(Step step, Observation after, long began, long nowNanos) {
        ended(step, null, nowNanos);
        Observation before = seen;
        // The server may have been restarted, and looked at, since the step's work was done.
        if (before != null && before.instance().equals(after.instance())) {
            probes.shown(nowNanos);
            observed(after.late(0), began, nowNanos);
        }
    }

    /**
     * The fence that is needed before the agent stops in good order. Nobody watches over the server until another agent starts.
     *
     * @return the fence that must be up before the stop; null if the server can be left as it is. That holds if it takes no writes.
     *     It also holds if its lease outlasts a restart of its agent, and the masters had a lease's time to hear that it is open
     */
    public Step.@Nullable Fence fenceBeforeStop(long nowNanos) {
        Observation server = seen;
        return server == null || server.state() == ServerState.DEAD || server.standsBy()
                ? null
                : steps.beforeStop(server, probes.toldNanos(), goal, nowNanos);
    }

    /** The next time at which {@link #next} may have a step although nothing has happened; {@link Long#MAX_VALUE} for never. */
    public long deadlineNanos(long nowNanos) {
        Hold hold = steps.hold();
        long fence = hold.openEpoch() > 0 || hold.opening() ? lease.fenceNanos() : Long.MAX_VALUE;
        long retry = steps.retryNanos();
        // What has passed was looked at when it came: whoever waited for it would wait no more.
        long step = Math.min(fence > nowNanos ? fence : Long.MAX_VALUE, retry > nowNanos ? retry : Long.MAX_VALUE);
        return Math.min(step, promises.endNanos(nowNanos));
    }

    /** The sighting that is reported to the masters. */
    public Sighting sighting() {
        Observation server = seen != null ? seen : unreached;
        if (server == null) {
            server = Observation.unseen(ServerState.UNKNOWN, "not looked at yet", "");
        }
        List<Problem> problems = new ArrayList<>(server.problems());
        Problem failure = steps.failure();
        if (failure != null) {
            problems.add(failure);
        }
        problems.addAll(steps.drifts(clocks.nanos()));
        problems.addAll(peers.refusals());
        Fitness fitness = server.fitness().withRefusesReaders(steps.refusesReaders(server));
        Goal wish = goal;
        Hold hold = steps.hold();
        // Also before a look has told that it began: what it holds is worth nothing any more.
        boolean rebuilding = server.rebuilding() || steps.rebuilding(wish);
        String detail =
                server.state() == ServerState.DEAD && server.detail().isEmpty() ? deathEvidence : server.detail();
        return new Sighting(
                speaker,
                server.server().in(server.state(), detail).withWritable(server.writable() || hold.openEpoch() > 0),
                server.replication(),
                new Sighting.Epochs(
                        dialogue.term(),
                        wish == null ? 0 : wish.epoch(),
                        hold.sealedEpoch(),
                        steps.reportedFencedEpoch(),
                        hold.openEpoch()),
                new Acknowledgements(
                        server.acknowledgers(),
                        steps.acknowledgersRequired(server, probes.toldNanos()),
                        server.waitingMillis(),
                        server.acknowledgements().replicas()),
                new Sighting.Contents(
                        history.complete() && !rebuilding, rebuilding, surplus, !history.startConfirmed()),
                identity.electable() && !rebuilding ? server.priority() : 0,
                promises.peering(wish, stamp, clocks.nanos()),
                Guard.NONE,
                server.node(),
                speaker.attribute(problems),
                fitness.obstacles().isEmpty()
                        ? fitness
                        : fitness.withObstacles(speaker.attribute(fitness.obstacles())));
    }
}
