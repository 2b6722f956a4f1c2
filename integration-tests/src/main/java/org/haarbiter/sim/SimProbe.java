package org.haarbiter.sim;

import java.util.Objects;
import java.util.function.Consumer;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.probe.Question;
import org.haarbiter.agent.engine.probe.Unanswered;
import org.haarbiter.agent.engine.probe.Watched;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.sim.ProbeFaults.Fault;
import org.haarbiter.sim.ProbeFaults.Kind;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.PositionKind;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * One agent process's probe of its simulated server. The shipped {@link Watched} keeps the request outstanding, repeats old values, marks
 * late responses and decides when the server is hung. This class replaces the engine's connection.
 *
 * <p>A Redis probe is one request. A SQL probe is two: the first returns whether the server is writable and its applied position; the
 * second is sent when the first response is read, and returns the replication state. If the second fails, the response is partial, and
 * carries the replication state that was read last.
 */
final class SimProbe implements Question<WatchedProcess> {
    private static final int HUNG_MILLIS = 150;
    private static final int BUSY_MILLIS = 2_500;

    /** As in the agent, a probe waits until an idle server would count as hung. The extra millisecond covers clock rounding. */
    private static final long TIMEOUT_NANOS = (HUNG_MILLIS + 1) * 1_000_000L;

    private final SimAgent agent;
    private final SimServer server;
    private final World world;
    private final Chance chance;
    private final Watched<WatchedProcess> watched;

    /** The request that was sent and whose response was not read yet. */
    private @Nullable Request outstanding;

    /** Ends the probe that is waiting for a response. */
    private @Nullable Runnable waiting;

    /** The newest observation of this server process that included the replication state. */
    private @Nullable Observation lastComplete;

    private static final class Request {
        @Nullable
        Observation response;
    }

    /** One life of the server. It always uses CPU time unless it is frozen, so a slow server counts as busy. */
    private final class ServerRun implements WatchedProcess {
        private final int life = server.life();
        private final String instance = server.instance();

        @Override
        public int pid() {
            return life;
        }

        @Override
        public String instance() {
            return instance;
        }

        @Override
        public @Nullable String end() {
            return server.life() == life ? null : "it has exited";
        }

        @Override
        public @Nullable String look() {
            return end();
        }

        @Override
        public boolean stopped() {
            return server.frozen();
        }

        @Override
        public long processorMillis() {
            return agent.clock() / 1_000_000;
        }
    }

    SimProbe(SimAgent agent, World world, Chance chance) {
        this.agent = agent;
        this.server = agent.server;
        this.world = world;
        this.chance = chance;
        this.watched = new Watched<>(server.address, this, HUNG_MILLIS, BUSY_MILLIS, agent::clock);
    }

    /**
     * Runs one probe, and passes its result on in a later event. Nothing can block in virtual time, so {@link Watched} is called once to
     * send the request, and again when the response arrives or the probe times out.
     */
    void observe(Consumer<Observation> result) {
        long began = agent.clock();
        Observation immediate = watched.observe(began);
        if (outstanding == null) {
            deliver(immediate, 0, result);
            return;
        }
        Runnable end = () -> {
            waiting = null;
            deliver(watched.observe(agent.clock()), agent.clock() - began, result);
        };
        waiting = end;
        agent.after(TIMEOUT_NANOS, () -> {
            if (waiting == end) {
                end.run();
            }
        });
    }

    private void deliver(Observation seen, long waitedNanos, Consumer<Observation> result) {
        // Watched measured the lateness from its second call, but the core measures it from the start of the probe.
        long lateNanos = seen.answered() ? Math.max(0, seen.lateNanos() - waitedNanos) : seen.lateNanos();
        if (!seen.answered()) {
            world.count("probe-unanswered");
        } else if (lateNanos > 0) {
            world.count("probe-late");
        }
        // The rebuild marker is on the agent's disk, so it is current even if the response is not.
        Observation marked = combine(seen, seen, seen.told()).late(lateNanos);
        agent.after(chance.percent(10) ? chance.millis(5, 120) : chance.millis(0, 3), () -> result.accept(marked));
    }

    /** The observation that a command reads on its own connection; null if the next probe has to supply it. */
    @Nullable
    Observation observeInCommand() {
        Observation before = watched.lastRunning(server.instance());
        // The engine contract lets any command return no observation. That matters most while responses are partial.
        if (before == null || ((has(Kind.PARTIAL) || has(Kind.CONNECTION_LIMIT)) && chance.percent(60))) {
            return null;
        }
        lastComplete = server.look();
        return inState(lastComplete, before.state());
    }

    @Override
    public WatchedProcess process(WatchedProcess run) {
        return run;
    }

    @Override
    public void connect(long deadlineNanos) throws Unanswered {
        if (server.up() && !watched.alive()) {
            watched.attach(new ServerRun());
            lastComplete = null;
        }
        if (!server.up() || server.starting) {
            throw Unanswered.absent("connection refused");
        }
        if (redis() && has(Kind.CONNECTION_LIMIT)) {
            throw Unanswered.loginRefused(ServerState.REFUSING, "too many connections");
        }
    }

    @Override
    public void send() {
        Request request = new Request();
        outstanding = request;
        long delay = responseDelay();
        // A slow server may be slow before it reads its state, or after.
        long before = chance.percent(30) ? delay : 0;
        int agentLife = agent.life();
        server.after(chance.millis(0, 2) + before, () -> {
            Observation response = server.look();
            world.timeline.after(delay - before, () -> agent.arrive(agentLife, () -> received(request, response)));
        });
    }

    private long responseDelay() {
        Fault fault = server.probeFault;
        if (fault != null && has(Kind.STALLED)) {
            return fault.endNanos() - world.timeline.now();
        }
        return has(Kind.SLOW) ? chance.millis(80, 500) : 0;
    }

    private void received(Request request, Observation response) {
        request.response = response;
        if (outstanding == request && waiting != null) {
            waiting.run();
        }
    }

    @Override
    public Observation read(long deadlineNanos) throws Unanswered {
        Observation response = Objects.requireNonNull(outstanding).response;
        if (response == null) {
            throw Unanswered.silent("no response yet");
        }
        outstanding = null;
        if (redis()) {
            return response;
        }
        boolean rejected = has(Kind.CONNECTION_LIMIT);
        if (server.answers() && !rejected && !has(Kind.PARTIAL) && !(has(Kind.SLOW) && chance.percent(30))) {
            lastComplete = server.look();
            return combine(response, lastComplete, true);
        }
        world.count("probe-partial");
        Observation partial =
                combine(response, lastComplete == null ? withoutReplication(response) : lastComplete, false);
        return rejected ? inState(partial, ServerState.REFUSING) : partial;
    }

    /** What a SQL engine reports if it has never read the replication state of this process. */
    private static Observation withoutReplication(Observation response) {
        return new Observation(
                response.server(),
                new ReplicationStatus(null, false, false, response.applied(), response.applied(), -1, -1),
                new Acknowledgements(-1, 0, -1),
                false,
                response.problems());
    }

    /** Takes the server's status and applied position from {@code first}, and the replication state from {@code second}. */
    private Observation combine(Observation first, Observation second, boolean complete) {
        return new Observation(
                first.server(),
                new ReplicationStatus(
                        second.source(),
                        second.receiving(),
                        second.applying(),
                        second.received(),
                        first.applied(),
                        second.lagMillis(),
                        second.sourceHeardMillis()),
                second.acknowledgements(),
                second.acknowledging(),
                first.problems(),
                server.rebuilding,
                first.priority(),
                null,
                first.fitness(),
                complete,
                first.restartDrops(),
                0);
    }

    private static Observation inState(Observation seen, ServerState state) {
        return seen.inState(state, "", seen.sourceHeardMillis())
                .toldByServer(seen.told())
                .late(0);
    }

    private boolean has(Kind kind) {
        Fault fault = server.probeFault;
        return fault != null && fault.kind() == kind && world.timeline.now() < fault.endNanos() && !world.calm;
    }

    private boolean redis() {
        return server.group.kind == PositionKind.REPLICATION_OFFSET;
    }

    @Override
    public void drop() {
        outstanding = null;
    }

    @Override
    public void recheck() {
        // The simulated server reports its own exit to the agent.
    }

    @Override
    public long sourceHeardMillis(Observation last) {
        return -1;
    }
}
