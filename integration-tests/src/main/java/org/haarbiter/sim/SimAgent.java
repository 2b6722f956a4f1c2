package org.haarbiter.sim;

import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.haarbiter.agent.core.AgentCore;
import org.haarbiter.agent.core.AgentLimits;
import org.haarbiter.agent.core.Identity;
import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.Traits;
import org.haarbiter.words.Answer;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.EpochStamp;
import org.haarbiter.words.Goal;
import org.haarbiter.words.Heartbeat;
import org.haarbiter.words.Peer;
import org.haarbiter.words.PeerAnswer;
import org.haarbiter.words.PeerRequest;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.Sighting;
import org.jspecify.annotations.Nullable;

/** A simulated agent: the real core, driven as the agent's loop drives it, beside a simulated server. */
final class SimAgent extends SimProcess {
    static final long HEARTBEAT = 100_000_000;
    /**
     * The observation of a server that the agent has never reached. An agent that started beside a stopped server knows no process that
     * could have ended.
     */
    private static final Observation NEVER_REACHED = Observation.unseen(ServerState.UNKNOWN, "nobody listens", "");

    private static final long COMMAND_LIMIT = 2_000_000_000L;
    private static final long FENCE_ASKED = 100_000_000;
    private static final long LOOK_AGAIN = 20_000_000;
    private static final long READ_ONLY_LIMIT = 1_000_000_000;
    private static final long HUNG = 150_000_000;
    private static final AgentLimits LIMITS = new AgentLimits(250, 50, 100, 300, 500, 750, 1_000, 10, 1_000);

    final SimServer server;
    private final World world;
    private final Chance chance;

    /** The random source for how slowly the server is fenced. It is separate, so that other histories stay as they are. */
    private final Chance slowness;

    private final Identity identity;
    private @Nullable AgentCore core;

    /** The probe of the running agent; null if the seed has no probe faults. */
    private @Nullable SimProbe probe;

    /** Called when a step starts, so that faults can be timed to it. */
    Consumer<Step> onStep = step -> {};

    /** The newest step that may have changed whether the server is writable. */
    private @Nullable Step lastRoleChange;

    /** True if {@link #lastRoleChange} is a promotion that has succeeded. */
    private boolean promoted;

    /** The epoch on the agent's disk. */
    private EpochStamp stored = EpochStamp.NONE;

    private long heldUntil = Long.MIN_VALUE;

    private String wholeInstance = "";

    /** The server process that the adoption marker names; set only once the state directory is lost. */
    private String markedInstance = "";

    /** Receives the masters' answers instead of a core, if this object only stands for the connection of a clone's agent. */
    @Nullable
    Consumer<Answer> cloneListener;

    /** True while the stop hook is pending. The service manager restarts the agent only after the hook has run. */
    boolean hookPending;

    private boolean remembering;
    private long nextBeat;
    private long wokenAt;
    private boolean looking;
    private boolean lookAgain;
    private long acceptedEpoch;
    private String lastGoal = "";

    /** The master that answered last. Early heartbeats go to this master only. */
    private @Nullable SimMaster leader;

    SimAgent(SimServer server, String site, World world, Chance chance) {
        super("agent-" + server.name, world.timeline, chance);
        this.server = server;
        this.world = world;
        this.chance = chance;
        this.slowness = chance.split("slowness");
        this.identity = new Identity(
                server.group.name, server.name, site, server.address, new Endpoint(server.address.host(), 7401), true);
    }

    @Nullable
    Goal goal() {
        AgentCore present = core;
        return present == null ? null : present.goal();
    }

    @Nullable
    Sighting sighting() {
        AgentCore present = core;
        return present == null ? null : present.sighting();
    }

    /** The stamp on the agent's disk. */
    EpochStamp stored() {
        return stored;
    }

    void start() {
        begin();
        looking = false;
        lookAgain = false;
        remembering = false;
        leader = null;
        acceptedEpoch = 0;
        promoted = false;
        probe = world.shape.probeFaults() ? new SimProbe(this, world, chance.split("probe")) : null;
        server.meetsNewAgent();
        AgentCore born =
                new AgentCore(identity, traits(), LIMITS, chance.next(), stored, heldUntil, wholeInstance, clock());
        heldUntil = Long.MIN_VALUE;
        core = born;
        int inLife = life();
        server.deathWatch = instance -> timeline.after(
                chance.millis(1, 4),
                () -> arrive(inLife, () -> {
                    born.died(instance, "its process is exiting");
                    proceed(born);
                }));
        nextBeat = clock();
        proceed(born);
    }

    /** Empties the state directory of a stopped agent. The marker in the server's data directory stays. */
    void loseState() {
        markedInstance = stored.epoch() > 0 ? server.instance() : markedInstance;
        stored = EpochStamp.NONE;
        heldUntil = Long.MIN_VALUE;
        wholeInstance = "";
    }

    /** The rest of the running agent's lease, in ns. */
    long leaseNanos() {
        return core == null ? 0 : core.permissionNanos(clock());
    }

    /** The core of an agent on a clone of this machine, with a copy of this agent's state. It is never a candidate. */
    AgentCore cloneAt(String host, long session) {
        return new AgentCore(
                new Identity(
                        identity.group(),
                        identity.member(),
                        identity.site(),
                        new Endpoint(host, 3306),
                        new Endpoint(host, 7401),
                        false),
                traits(),
                LIMITS,
                session,
                stored,
                Long.MIN_VALUE,
                wholeInstance,
                timeline.now());
    }

    private Traits traits() {
        PositionKind kind = server.group.kind;
        return new Traits(kind.toString(), kind, kind == PositionKind.MYSQL_GTID);
    }

    void stop(String how) {
        world.timeline.note("agent of " + server.name + " ended: " + how);
        end();
        core = null;
    }

    /**
     * Stops the agent on request. The agent leaves its lease on its disk.
     *
     * @return true if the server has to be fenced first; the caller sees to that
     */
    boolean leave() {
        AgentCore present = Objects.requireNonNull(core, "only a running agent stops");
        Step.Fence fence = present.fenceBeforeStop(clock());
        heldUntil = present.heldUntilNanos();
        stop("in good order" + (fence == null ? "" : ", after a fence: " + fence.why()));
        return fence != null;
    }

    void answered(SimMaster master, Answer answer) {
        leader = master;
        if (cloneListener != null) {
            cloneListener.accept(answer);
        }
        AgentCore present = core;
        if (present == null) {
            return;
        }
        present.answered(answer, clock());
        Goal goal = present.goal();
        if (goal != null) {
            if (goal.epoch() < acceptedEpoch) {
                throw world.truth.violated(
                        "2 epochs only grow",
                        server.name + "'s agent went from epoch " + acceptedEpoch + " to " + goal.epoch());
            }
            acceptedEpoch = goal.epoch();
            world.truth.accepted(server, goal);
            String now = goal.role() + " epoch " + goal.epoch()
                    + (goal.source() == null ? "" : " of " + goal.source().host())
                    + (goal.acknowledgers() == 0 ? "" : " acks " + goal.acknowledgers());
            if (!now.equals(lastGoal)) {
                lastGoal = now;
                world.timeline.note("goal of " + server.name + ": " + now);
            }
        }
        proceed(present);
    }

    private void proceed(AgentCore present) {
        Step step = present.next(clock(), world.wallMillis());
        while (step != null) {
            carryOut(present, step);
            step = present.next(clock(), world.wallMillis());
        }
        long now = clock();
        boolean due = now >= nextBeat;
        if (present.looked() && (due || present.tellsMore())) {
            beat(present, now, due);
        }
        if (due) {
            askPeers(present, now);
            nextBeat = now + HEARTBEAT;
            if (present.lookDue()) {
                look(present);
            }
            wakeAt(present, nextBeat);
        }
        if (present.awaited() && !looking) {
            look(present);
        }
        long deadline = present.deadlineNanos(now);
        if (deadline > now && deadline < nextBeat && deadline != wokenAt) {
            wokenAt = deadline;
            wakeAt(present, deadline);
        }
        if (toldWritableEpoch() != 0) {
            world.truth.toldWritable(server);
        }
    }

    /** The epoch under which load balancers would be told now that this server takes writes; 0 where they wouldn't. */
    long toldWritableEpoch() {
        AgentCore present = core;
        if (present == null) {
            return 0;
        }
        ServerHealth health = present.health();
        boolean told = health != null && !health.standsBy() && present.permitted(health.openEpoch(), clock());
        return health != null && told ? health.openEpoch() : 0;
    }

    private void wakeAt(AgentCore present, long local) {
        // A little late rather than early: the clock's rounding must not make it miss the moment.
        after(local - clock() + 1_000, () -> proceed(present));
    }

    private void beat(AgentCore present, long now, boolean due) {
        Heartbeat heartbeat = present.heartbeat(now);
        if (promoted && probe != null) {
            world.truth.reportedAfterPromotion(server, heartbeat.sighting());
        }
        remember(present, heartbeat.sighting().peering().stamp());
        String whole = present.wholeHistory();
        if (!whole.isEmpty()) {
            after(chance.millis(0, 8), () -> wholeInstance = whole);
        }
        SimMaster answering = leader;
        boolean toLeader = !due && answering != null && answering.up();
        world.heartbeat(this, toLeader ? List.of(answering) : world.masters, heartbeat);
    }

    /** Writes an epoch to the agent's disk. That takes a while, and nothing is written if the agent ends meanwhile. */
    private void remember(AgentCore present, EpochStamp stamp) {
        if (!stamp.isAfter(stored) || remembering) {
            return;
        }
        if (stamp.epoch() == stored.epoch()) {
            // No rule waits for a revision to be stored, so its delay is not simulated.
            stored = stamp;
            return;
        }
        remembering = true;
        after(chance.percent(90) ? chance.millis(0, 8) : chance.millis(20, 300), () -> {
            remembering = false;
            stored = stamp;
            present.remembered(stamp.epoch());
            proceed(present);
        });
    }

    private void askPeers(AgentCore present, long now) {
        Goal goal = present.goal();
        PeerRequest request = present.peerRequest(now);
        if (goal == null || request == null) {
            return;
        }
        world.count("peers-asked");
        for (Peer peer : goal.peers().peers()) {
            world.request(this, server.group.agent(peer.member()), request);
        }
    }

    PeerAnswer asked(PeerRequest request) {
        AgentCore present = Objects.requireNonNull(core, "it arrives at a running agent only");
        PeerAnswer answer = present.asked(request, host -> true, clock());
        world.count(answer.granted() ? "peer-granted" : "peer-refused");
        proceed(present);
        return answer;
    }

    void peerAnswered(PeerAnswer answer) {
        AgentCore present = Objects.requireNonNull(core, "it arrives at a running agent only");
        present.peerAnswered(answer);
        proceed(present);
    }

    /** Starts a probe now, if the agent is running. */
    void probeNow() {
        AgentCore present = core;
        if (present != null && !frozen()) {
            look(present);
        }
    }

    private void look(AgentCore present) {
        if (looking) {
            lookAgain = true;
            return;
        }
        looking = true;
        long began = clock();
        if (probe != null) {
            probe.observe(seen -> looked(present, seen, began));
            return;
        }
        after(chance.millis(0, 2), () -> {
            if (server.answers()) {
                Observation seen = server.look();
                after(
                        chance.percent(10) ? chance.millis(5, 120) : chance.millis(0, 3),
                        () -> looked(present, seen, began));
            } else if (server.frozen()) {
                after(HUNG, () -> looked(present, server.answers() ? server.look() : server.lookFromOutside(), began));
            } else {
                looked(present, server.up() || reached(present) ? server.lookFromOutside() : NEVER_REACHED, began);
            }
        });
    }

    private static boolean reached(AgentCore present) {
        return present.looked() && present.unreachedBecause() == null;
    }

    private void looked(AgentCore present, Observation seen, long began) {
        present.observed(seen, began);
        present.adoptedEarlier(markedInstance);
        looking = false;
        if (lookAgain) {
            lookAgain = false;
            look(present);
        }
        proceed(present);
    }

    // ---- steps

    /** One command under way: ends once, whatever comes first. */
    private final class Running {
        final AgentCore core;
        final Step step;
        final int agentLife = life();
        final int serverLife = server.life();
        final long began = clock();
        final long deadline;
        boolean over;

        Running(AgentCore core, Step step, long limit) {
            this.core = core;
            this.step = step;
            this.deadline = clock() + limit;
        }

        boolean alive() {
            return !over && up() && (step instanceof Step.Fence || clock() < deadline);
        }

        void end(@Nullable String problem) {
            if (over) {
                return;
            }
            over = true;
            // Some engines look by themselves, others leave it to the next look.
            boolean mayProbe = step instanceof Step.Seal || (probe != null && step instanceof Step.Drain);
            boolean looks = mayProbe && problem == null && server.answers() && chance.percent(70);
            Observation after = !looks ? null : probe == null ? server.look() : probe.observeInCommand();
            timeline.after(
                    chance.millis(0, 1),
                    () -> arrive(agentLife, () -> {
                        world.timeline.note("step of " + server.name + " ended: "
                                + step.getClass().getSimpleName() + " epoch " + step.epoch()
                                + (problem == null ? "" : ": " + problem));
                        promoted |= step instanceof Step.Promote && problem == null && step.equals(lastRoleChange);
                        if (after == null) {
                            core.ended(step, problem, clock());
                            look(core);
                        } else {
                            core.ended(step, after, began, clock());
                        }
                        proceed(core);
                    }));
        }

        /** Delivers a statement to the server, unless the command was given up. */
        void statement(Runnable what) {
            if (!server.up() || server.life() != serverLife) {
                end("the server is gone");
                return;
            }
            if (server.starting) {
                end("the server is starting");
                return;
            }
            server.arrive(serverLife, () -> {
                if (alive()) {
                    what.run();
                }
            });
        }
    }

    private void carryOut(AgentCore present, Step step) {
        boolean fence = step instanceof Step.Fence;
        world.timeline.note("step of " + server.name + ": " + step.getClass().getSimpleName() + " epoch " + step.epoch()
                + (step instanceof Step.Fence f ? " (" + f.why() + ")" : ""));
        if (step instanceof Step.RequireAcknowledgers require) {
            server.lowestRequired = Math.min(server.lowestRequired, require.acknowledgers());
        } else if (!(step instanceof Step.Settle || step instanceof Step.DisconnectClients)) {
            lastRoleChange = step;
            promoted = false;
        }
        onStep.accept(step);
        Running running = new Running(present, step, fence ? FENCE_ASKED : COMMAND_LIMIT);
        after(chance.millis(0, fence ? 10 : 15), () -> command(running));
        watch(running, fence);
    }

    private void watch(Running running, boolean fence) {
        after(fence ? FENCE_ASKED : COMMAND_LIMIT, () -> timeUp(running, fence));
        if (!fence && !(running.step instanceof Step.Rebuild)) {
            watchLife(running);
        }
    }

    private void timeUp(Running running, boolean fence) {
        if (running.over) {
            return;
        }
        long patience = fence ? running.core.patienceNanos(clock()) : 0;
        if (server.up() && server.life() != running.serverLife && !(running.step instanceof Step.Rebuild)) {
            running.end("the server was restarted meanwhile");
        } else if (server.up() && patience > 0) {
            world.count("slow-to-close");
            // A little late rather than early: the rounding of the clocks must not make time stand still.
            after(Math.min(LOOK_AGAIN, patience) + 1_000, () -> timeUp(running, true));
        } else if (fence) {
            server.crash("killed by its agent's fence");
            world.supervise(server);
            running.end(null);
        } else {
            running.end(server.up() ? "no answer in time" : "the server is gone");
        }
    }

    private void watchLife(Running running) {
        after(50_000_000, () -> {
            if (running.over) {
                return;
            }
            if (!server.up() || server.life() != running.serverLife) {
                running.end("the server is gone");
            } else {
                watchLife(running);
            }
        });
    }

    private void command(Running running) {
        Step step = running.step;
        long limit = timeline.now() + COMMAND_LIMIT - 100_000_000;
        if (step instanceof Step.Fence) {
            if (!server.up()) {
                running.end(null);
            } else {
                Runnable order = () -> running.statement(() -> server.fence(running::end));
                if (slowness.percent(8)) {
                    server.after(slowness.millis(50, 4_500), order);
                } else {
                    order.run();
                }
            }
        } else if (step instanceof Step.Kill) {
            if (server.up()) {
                world.count("drill-killed");
                server.crash("killed by its agent for a drill");
                world.supervise(server);
            }
            running.end(null);
        } else if (step instanceof Step.Drain) {
            running.statement(() -> server.drain(running::alive, limit, running::end));
        } else if (step instanceof Step.Seal) {
            running.statement(() -> readOnly(running, () -> server.seal(running::end)));
        } else if (step instanceof Step.Promote promote) {
            running.statement(() -> server.awaitApplied(
                    promote.promotion().upTo(), limit, running::alive, problem -> applied(running, promote, problem)));
        } else if (step instanceof Step.Settle) {
            running.statement(() -> server.settle(running::end));
        } else if (step instanceof Step.DisconnectClients) {
            // Simulated clients keep no connections.
            running.statement(() -> running.end(null));
        } else if (step instanceof Step.Follow follow) {
            running.statement(() -> readOnly(
                    running,
                    () -> server.follow(
                            follow.following().source(), follow.following().acknowledges(), running::end)));
        } else if (step instanceof Step.Rebuild rebuild) {
            running.statement(() -> rebuild(running, rebuild));
        } else if (step instanceof Step.RequireAcknowledgers require) {
            running.statement(() -> server.require(require.before(), require.acknowledgers(), running::end));
        }
    }

    private void rebuild(Running running, Step.Rebuild step) {
        SimServer donor = server.group.at(step.donor());
        server.rebuildBegins();
        world.count("rebuild-began");
        after(chance.millis(50, 600), () -> {
            if (running.over) {
                return;
            }
            if (donor == null || !donor.answers() || !server.up()) {
                running.end("the copy broke off");
                return;
            }
            world.count("rebuild-done");
            server.provision(donor);
            running.end(null);
        });
    }

    /** Makes the server read-only. Waiting commits prevent that: then the agent kills the server after a second. */
    private void readOnly(Running running, Runnable then) {
        if (!server.stranded()) {
            then.run();
        } else {
            after(READ_ONLY_LIMIT, () -> {
                if (running.over) {
                    return;
                }
                if (server.stranded()) {
                    server.crash("killed by its agent: commits that nobody acknowledges keep it from being read-only");
                    world.supervise(server);
                }
                running.end("it wasn't read-only in time");
            });
        }
    }

    private void applied(Running running, Step.Promote promote, @Nullable String problem) {
        if (problem != null) {
            running.end(problem);
            return;
        }
        after(chance.millis(0, 2), () -> {
            if (!running.core.permitted(promote.epoch(), clock())) {
                running.end("the permission ran out before writes could open");
                return;
            }
            running.statement(() -> {
                server.open(promote.epoch(), promote.promotion().acknowledgers());
                running.end(null);
            });
        });
    }
}
