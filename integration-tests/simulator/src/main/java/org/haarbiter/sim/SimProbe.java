package org.haarbiter.sim;

import java.util.Objects;
import java.util.function.Consumer;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.probe.ProbeException;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.DataValidity;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.sim.ProbeFaults.Fault;
import org.haarbiter.sim.ProbeFaults.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Probes a simulated server for one agent process. This class replaces only the engine's connection: the production
 * {@link ServerMonitor} tracks the outstanding request, reuses old values, marks late responses and detects a hung
 * server.
 *
 * <p>A Redis probe is one request. A SQL probe is two. The first returns whether the server is writable, and its
 * applied position. The second is sent after the first response is read, and returns the replication state. If the
 * second fails, the response is partial and carries the last known replication state.
 */
final class SimProbe implements ServerProbe<WatchedProcess> {
    private static final int PROBE_TIMEOUT_MILLIS = 150;
    private static final int BUSY_TIMEOUT_MILLIS = 2_500;

    /**
     * As in the agent, a probe waits until an idle server would count as hung. The extra millisecond covers clock
     * rounding.
     */
    private static final long TIMEOUT_NANOS = (PROBE_TIMEOUT_MILLIS + 1) * 1_000_000L;

    private final SimAgent agent;
    private final SimServer server;
    private final World world;
    private final SeededRandom random;
    private final ServerMonitor<WatchedProcess> monitor;

    /** The request that was sent and whose response was not read yet. */
    private @Nullable Request outstanding;

    /** Completes the probe that is waiting for a response. */
    private @Nullable Runnable pendingCompletion;

    /** The newest observation of this server process that included the replication state. */
    private @Nullable Observation lastComplete;

    private static final class Request {
        @Nullable
        Observation response;
    }

    /**
     * One incarnation of the server process. It consumes CPU time unless it is frozen, so a slow server counts as busy.
     */
    private final class ServerProcess implements WatchedProcess {
        private final int incarnation = server.incarnation();
        private final String instance = server.instance();

        @Override
        public int pid() {
            return incarnation;
        }

        @Override
        public String instance() {
            return instance;
        }

        @Override
        public @Nullable String exitReason() {
            return server.incarnation() == incarnation ? null : "it has exited";
        }

        @Override
        public @Nullable String pollExit() {
            return exitReason();
        }

        @Override
        public boolean isStopped() {
            return server.isFrozen();
        }

        @Override
        public long cpuNanos() {
            return server.isFrozen() ? server.frozenSinceNanos() : world.eventQueue.now();
        }
    }

    SimProbe(SimAgent agent, World world, SeededRandom random) {
        this.agent = agent;
        this.server = agent.server;
        this.world = world;
        this.random = random;
        this.monitor = new ServerMonitor<>(
                server.address, this, PROBE_TIMEOUT_MILLIS, BUSY_TIMEOUT_MILLIS, BUSY_TIMEOUT_MILLIS, agent::clock);
    }

    /**
     * Runs one probe, and passes its result on in a later event. Nothing can block in virtual time, so
     * {@link ServerMonitor} is called once to send the request, and again when the response arrives or the probe times
     * out.
     */
    void observe(Consumer<Observation> callback) {
        long startNanos = agent.clock();
        Observation immediate = monitor.observe(startNanos);
        if (outstanding == null) {
            deliver(immediate, 0, callback);
            return;
        }
        Runnable completion = () -> {
            pendingCompletion = null;
            deliver(monitor.observe(agent.clock()), agent.clock() - startNanos, callback);
        };
        pendingCompletion = completion;
        agent.schedule(TIMEOUT_NANOS, () -> {
            if (completion.equals(pendingCompletion)) {
                completion.run();
            }
        });
    }

    private void deliver(Observation observation, long waitedNanos, Consumer<Observation> callback) {
        // ServerMonitor measures the age from its second call, but the agent core expects it from the start of the
        // probe.
        long lateNanos =
                observation.responded() ? Math.max(0, observation.ageNanos() - waitedNanos) : observation.ageNanos();
        if (!observation.responded()) {
            world.count("probe-unanswered");
        } else if (lateNanos > 0) {
            world.count("probe-late");
        }
        // The rebuild marker is on the agent's disk, so it is current even if the response is not.
        Observation marked =
                combine(observation, observation, observation.fullResponse()).withAge(lateNanos);
        agent.schedule(random.percent(10) ? random.millis(5, 120) : random.millis(0, 3), () -> callback.accept(marked));
    }

    /** The observation that a command reads on its own connection; null if the next probe has to supply it. */
    @Nullable
    Observation observeInCommand() {
        Observation previous = monitor.lastRunning(server.instance());
        // The engine contract lets any command return no observation. That matters most while responses are partial.
        if (previous == null || ((hasFault(Kind.PARTIAL) || hasFault(Kind.CONNECTION_LIMIT)) && random.percent(60))) {
            return null;
        }
        lastComplete = server.probe();
        return inState(lastComplete, previous.state());
    }

    @Override
    public WatchedProcess process(WatchedProcess run) {
        return run;
    }

    @Override
    public void connect(long deadlineNanos) throws ProbeException {
        if (server.isUp() && !monitor.isAlive()) {
            monitor.attach(new ServerProcess());
            lastComplete = null;
        }
        if (!server.isUp() || server.starting) {
            throw ProbeException.notListening("connection refused");
        }
        if (isRedis() && hasFault(Kind.CONNECTION_LIMIT)) {
            throw ProbeException.loginRejected(ServerState.INACCESSIBLE, "too many connections");
        }
    }

    @Override
    public void send() {
        Request request = new Request();
        outstanding = request;
        long delay = responseDelay();
        // A slow server may be slow before it reads its state, or after.
        long readDelay = random.percent(30) ? delay : 0;
        int agentIncarnation = agent.incarnation();
        server.schedule(random.millis(0, 2) + readDelay, () -> {
            Observation response = server.probe();
            world.eventQueue.schedule(
                    delay - readDelay, () -> agent.deliver(agentIncarnation, () -> onResponse(request, response)));
        });
    }

    private long responseDelay() {
        Fault fault = server.probeFault;
        if (fault != null && hasFault(Kind.STALLED)) {
            return fault.endNanos() - world.eventQueue.now();
        }
        // On a busy server, commits and commands complete between the two statements of a probe.
        return hasFault(Kind.SLOW) ? random.millis(80, 500) : server.commitNanos;
    }

    private void onResponse(Request request, Observation response) {
        request.response = response;
        if (outstanding == request && pendingCompletion != null) {
            pendingCompletion.run();
        }
    }

    @Override
    public Observation read(long deadlineNanos) throws ProbeException {
        Observation response = Objects.requireNonNull(outstanding).response;
        if (response == null) {
            throw ProbeException.timeout("no response yet");
        }
        outstanding = null;
        if (isRedis()) {
            return response;
        }
        boolean rejected = hasFault(Kind.CONNECTION_LIMIT);
        if (server.isResponsive()
                && !rejected
                && !hasFault(Kind.PARTIAL)
                && !(hasFault(Kind.SLOW) && random.percent(30))) {
            lastComplete = secondStatement(response);
            return combine(response, lastComplete, true);
        }
        world.count("probe-partial");
        Observation partial =
                combine(response, lastComplete == null ? withoutReplication(response) : lastComplete, false);
        return rejected ? inState(partial, ServerState.INACCESSIBLE) : partial;
    }

    /** The replication state now. It lacks the server's own commits, which only the first statement reads. */
    private Observation secondStatement(Observation first) {
        Observation now = server.probe();
        return first.writable() && now.source() == null
                ? new Observation(now.server(), first.replication(), now.ackStatus(), now.sendsAcks(), now.problems())
                : now;
    }

    /** What a SQL engine reports if it has never read the replication state of this process. */
    private static Observation withoutReplication(Observation response) {
        return new Observation(
                response.server(),
                new ReplicationStatus(null, false, false, response.applied(), response.applied(), -1, -1),
                new AckStatus(-1, -1, -1),
                false,
                response.problems());
    }

    /**
     * Takes the server's status, applied position and waiting commits from {@code first}, and the replication state
     * from {@code second}.
     */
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
                        second.sourceLastSeenMillis()),
                second.ackStatus()
                        .withWaiting(second.waitingMillis(), first.ackStatus().waitingCommits()),
                second.sendsAcks(),
                first.problems(),
                first.data().withValidity(server.rebuilding ? DataValidity.REBUILD_INTERRUPTED : DataValidity.VALID),
                first.priority(),
                null,
                first.checks(),
                complete,
                first.relayLogGeneration(),
                0,
                second.stoppedThreads(),
                false);
    }

    private static Observation inState(Observation observation, ServerState state) {
        return observation
                .withState(state, "", observation.sourceLastSeenMillis())
                .withFullResponse(observation.fullResponse())
                .withAge(0);
    }

    private boolean hasFault(Kind kind) {
        Fault fault = server.probeFault;
        return fault != null && fault.kind() == kind && world.eventQueue.now() < fault.endNanos() && !world.healed;
    }

    private boolean isRedis() {
        return server.group.kind == ReplicationProtocol.REDIS;
    }

    @Override
    public void disconnect() {
        outstanding = null;
    }

    @Override
    public boolean maySleep() {
        return false;
    }

    @Override
    public void recheckProcess() {
        // The simulated server reports its own exit to the agent.
    }

    @Override
    public long sourceLastSeenMillis(Observation last) {
        return -1;
    }
}
