package org.haarbiter.agent.engine.probe;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.LongSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.CpuActivityMonitor;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.StateCause;
import org.jspecify.annotations.Nullable;

/**
 * Probes one server of any engine. Tracks the server's process, keeps at most one request outstanding, decides when an
 * unresponsive server is hung, and retains the last state. One thread calls {@link #observe}, {@link #attach} and
 * {@link #recordWritable}; the other methods are thread-safe.
 *
 * @param <S> the engine's information about one server process
 */
public final class ServerMonitor<S> {
    /** Each denied login adds a line to the server's log, and some servers lock an account after a few. */
    private static final long LOGIN_RETRY_NANOS = 1_000_000_000;

    /** A request that has timed out once is checked this many times per probe timeout. */
    private static final int CHECKS_PER_TIMEOUT = 4;

    /** MySQL closes the last connections by force after about 10 s, and MariaDB after 20 s. */
    private static final long MAX_CLOSING_NANOS = 30_000_000_000L;

    private enum Stage {
        IDLE,
        CONNECTING,
        AWAITING_RESPONSE
    }

    private final HostPort address;
    private final ServerProbe<S> probe;
    private final long checkIntervalNanos;
    private final int busyTimeoutMillis;
    private final LongSupplier nanoClock;
    private final WritabilityTracker writability = new WritabilityTracker();
    private volatile @Nullable S server;
    private volatile @Nullable Observation last;

    // Confined to the probe thread.
    private final CpuActivityMonitor cpuMonitor;
    private Stage stage = Stage.IDLE;
    private long pendingSinceNanos;
    private int generationAtRequest;
    /** True if a probe has timed out since {@link #pendingSinceNanos}. */
    private boolean timedOut;

    /**
     * True if the connection was made while the attached process was alive. A connection made later is to its
     * successor, and is kept.
     */
    private boolean connectedToAttached;

    /** The first request that was rejected as busy since the last response; {@link Long#MAX_VALUE} for none. */
    private long busySinceNanos = Long.MAX_VALUE;

    /** The first request that the current command has held up. No client has had a reply since. */
    private long commandSinceNanos;

    private boolean hasResponded;
    private long closingSinceNanos = Long.MAX_VALUE;

    /** True once the attached process has reached {@link ShutdownStage#CLOSED}. */
    private boolean closed;

    private @Nullable ProbeException loginFailure;
    private long nextLoginNanos;

    /**
     * Creates a monitor with no process attached.
     *
     * @param address the server's address, for messages
     * @param probeTimeoutMillis the server counts as hung after this time without a response
     * @param busyTimeoutMillis the same for a server that is using CPU time meanwhile, or
     *     {@linkplain ServerProbe#maySleep may sleep}
     * @param diskTimeoutMillis the same for a server that is waiting for a disk
     */
    public ServerMonitor(
            HostPort address,
            ServerProbe<S> probe,
            int probeTimeoutMillis,
            int busyTimeoutMillis,
            int diskTimeoutMillis) {
        this(address, probe, probeTimeoutMillis, busyTimeoutMillis, diskTimeoutMillis, System::nanoTime);
    }

    /**
     * Uses the given monotonic clock, in nanoseconds, instead of {@link System#nanoTime}. The simulator passes its
     * virtual clock.
     */
    public ServerMonitor(
            HostPort address,
            ServerProbe<S> probe,
            int probeTimeoutMillis,
            int busyTimeoutMillis,
            int diskTimeoutMillis,
            LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.address = address;
        this.probe = probe;
        this.checkIntervalNanos = probeTimeoutMillis * 1_000_000L / CHECKS_PER_TIMEOUT;
        this.busyTimeoutMillis = busyTimeoutMillis;
        this.cpuMonitor = new CpuActivityMonitor(probeTimeoutMillis, busyTimeoutMillis, diskTimeoutMillis);
    }

    /**
     * Probes the server, and returns by the deadline. A late response is read by the next call, which reports its age.
     */
    public Observation observe(long deadlineNanos) {
        if (connectedToAttached && !isAlive()) {
            disconnect();
            connectedToAttached = false;
            loginFailure = null;
        }
        Observation observation;
        ProbeException failure = loginFailure;
        if (failure != null && nanoClock.getAsLong() - nextLoginNanos < 0) {
            observation = afterRejectedLogin(failure);
        } else {
            try {
                observation = runProbe(deadlineNanos);
            } catch (ProbeException e) {
                observation = handleFailure(e);
            }
        }
        connectedToAttached |= isAlive();
        last = observation;
        return observation;
    }

    private Observation runProbe(long deadlineNanos) throws ProbeException {
        long lateNanos = stage == Stage.AWAITING_RESPONSE ? nanoClock.getAsLong() - pendingSinceNanos : 0;
        if (stage == Stage.IDLE) {
            stage = Stage.CONNECTING;
            startWaiting();
            loginFailure = null;
        }
        if (stage == Stage.CONNECTING) {
            probe.connect(deadlineNanos);
            startWaiting();
            generationAtRequest = writability.generation();
            probe.send();
        }
        // Reset before reading, so that after an internal error in the engine the next probe sends a new request.
        stage = Stage.IDLE;
        try {
            if (timedOut) {
                long now = nanoClock.getAsLong();
                probe.awaitResponse(now + Math.min(checkIntervalNanos, deadlineNanos - now));
            }
            Observation observation = probe.read(deadlineNanos);
            hasResponded = true;
            busySinceNanos = Long.MAX_VALUE;
            return lateNanos == 0 ? observation : observation.withAge(lateNanos);
        } catch (ProbeException e) {
            stage = Stage.AWAITING_RESPONSE;
            throw e;
        }
    }

    private void startWaiting() {
        pendingSinceNanos = nanoClock.getAsLong();
        timedOut = false;
        WatchedProcess process = process();
        if (process != null) {
            cpuMonitor.onRequest(process, pendingSinceNanos);
        }
    }

    private Observation handleFailure(ProbeException e) {
        return switch (e.kind()) {
            case TIMEOUT -> handleNoResponse(e);
            case BUSY -> handleBusy(e);
            case NOT_LISTENING, UNREACHABLE, CONNECTION_LOST -> {
                disconnect();
                yield handleNoResponse(e);
            }
            case LOGIN_REJECTED -> {
                disconnect();
                loginFailure = e;
                nextLoginNanos = nanoClock.getAsLong() + LOGIN_RETRY_NANOS;
                yield afterRejectedLogin(e);
            }
            case REJECTED -> {
                stage = Stage.IDLE;
                yield lastInState(e.state(), e.message());
            }
        };
    }

    /** A server that only says that it is busy serves no client, just like one that says nothing. */
    private Observation handleBusy(ProbeException e) {
        stage = Stage.IDLE;
        // Redis is silent at the start of each script (busy-reply-threshold), and then rejects requests promptly.
        if (busySinceNanos == Long.MAX_VALUE || timedOut) {
            commandSinceNanos = pendingSinceNanos;
        }
        busySinceNanos = Math.min(busySinceNanos, pendingSinceNanos);
        long now = nanoClock.getAsLong();
        Observation observation = (now - busySinceNanos) / 1_000_000 < busyTimeoutMillis
                ? lastInState(ServerState.BLOCKED, e.message())
                : lastInState(ServerState.HUNG, e.message() + " (the timeout is " + busyTimeoutMillis + " ms)");
        return observation.withPausedMillis((now - commandSinceNanos) / 1_000_000);
    }

    /**
     * Some engines identify a process only after a login, so a restarted server is known only by the exit of its
     * predecessor.
     */
    private Observation afterRejectedLogin(ProbeException e) {
        WatchedProcess process = process();
        if (process == null || process.pollExit() == null) {
            return lastInState(e.state(), e.message());
        }
        probe.recheckProcess();
        return exited(
                "a new process is running, but " + e.message(),
                Problem.warning(
                        ProblemCode.AGENT_LOGIN_REJECTED,
                        Problem.withPeriod(
                                "The server was restarted and is running, but rejects its agent: " + e.message()),
                        "Correct that cause. If it is the agent's account, another restart does not help."));
    }

    /** The last observation of a process that has exited, with what is known about logins now. */
    private Observation exited(String detail, @Nullable Problem loginProblem) {
        Observation dead = lastInState(ServerState.DEAD, detail);
        List<Problem> problems = new ArrayList<>(dead.problems());
        problems.removeIf(problem -> problem.code() == ProblemCode.AGENT_LOGIN_REJECTED);
        if (loginProblem != null) {
            problems.add(0, loginProblem);
        }
        return dead.withProblems(problems)
                .withCause(loginProblem == null ? StateCause.OTHER : StateCause.LOGIN_REJECTED);
    }

    private boolean rejectsAfterRestart(Observation observation) {
        return !isAlive()
                && observation.state() == ServerState.DEAD
                && observation.problems().stream()
                        .anyMatch(problem -> problem.code() == ProblemCode.AGENT_LOGIN_REJECTED);
    }

    /** Without a response, the state is derived from the server's process. */
    private Observation handleNoResponse(ProbeException e) {
        WatchedProcess process = process();
        Observation previous = last;
        if (e.kind() == ProbeException.Kind.TIMEOUT
                && previous != null
                && (process == null ? previous.state() == ServerState.INACCESSIBLE : rejectsAfterRestart(previous))) {
            // A server may be slow to reject a login. The masters must not take it for stopped meanwhile.
            return lastInState(null, previous.detail());
        }
        if (process == null) {
            return lastInState(Objects.requireNonNullElse(e.state(), ServerState.UNKNOWN), e.message());
        }
        String exitReason = process.pollExit();
        if (exitReason != null) {
            probe.recheckProcess();
            return exited(exitReason, null);
        }
        if (closed) {
            return closedByShutdown();
        }
        return switch (e.kind()) {
            case NOT_LISTENING ->
                hasResponded
                        ? handleShutdown(process, e)
                        : lastInState(ServerState.STARTING, "process " + process.pid() + " is not listening yet");
            case UNREACHABLE -> lastInState(ServerState.HUNG, e.message());
            case TIMEOUT -> handleTimeout(process);
            case CONNECTION_LOST, BUSY, LOGIN_REJECTED, REJECTED -> lastInState(null, e.message());
        };
    }

    /**
     * A shutdown acknowledges commits whose replicas have left, so no failover may seal the replicas while the server
     * has a connection. Without one, the rest of the shutdown concerns nobody.
     */
    private Observation handleShutdown(WatchedProcess process, ProbeException e) {
        ShutdownStage shutdown = probe.checkShutdown(Objects.requireNonNull(server));
        String exitReason = process.exitReason();
        if (exitReason != null) {
            return exited(exitReason, null);
        }
        long now = nanoClock.getAsLong();
        closingSinceNanos = shutdown == ShutdownStage.CLOSING ? Math.min(closingSinceNanos, now) : Long.MAX_VALUE;
        closed = shutdown == ShutdownStage.CLOSED;
        return switch (shutdown) {
            case LISTENING -> lastInState(ServerState.INACCESSIBLE, e.message());
            case UNKNOWN -> lastInState(ServerState.STOPPING, e.message());
            case CLOSING ->
                now - closingSinceNanos < MAX_CLOSING_NANOS
                        ? lastInState(ServerState.STOPPING, e.message())
                        : lastInState(ServerState.HUNG, "its shutdown does not close its connections");
            case CLOSED -> closedByShutdown();
        };
    }

    private Observation closedByShutdown() {
        return lastInState(ServerState.DEAD, "it is shutting down").withCause(StateCause.SHUTDOWN);
    }

    private Observation handleTimeout(WatchedProcess process) {
        long now = nanoClock.getAsLong();
        long elapsedMillis = (now - pendingSinceNanos) / 1_000_000;
        long timeoutMillis = cpuMonitor.timeoutMillis(process, probe.maySleep(), now) + probe.extraTimeoutMillis();
        String message = "pid " + process.pid() + " has not responded for " + elapsedMillis + " ms";
        // The first timeout proves nothing: the whole host, with this agent, may have been paused.
        boolean hung = timedOut && elapsedMillis >= timeoutMillis;
        timedOut = true;
        Observation observation = hung
                ? lastInState(ServerState.HUNG, message + " (the timeout is " + timeoutMillis + " ms)")
                : lastInState(null, message);
        return observation
                .withCause(cpuMonitor.cause())
                .withPausedMillis(
                        probe.isSerial() && stage == Stage.AWAITING_RESPONSE
                                ? elapsedMillis
                                : cpuMonitor.idleMillis(process, now));
    }

    /** The last observation of this process with the given state; null keeps the previous state. */
    private Observation lastInState(@Nullable ServerState state, String detail) {
        Observation previous = last;
        if (previous == null) {
            WatchedProcess process = process();
            return Observation.ofState(
                    state == null ? ServerState.UNKNOWN : state, detail, process == null ? "" : process.instance());
        }
        Observation repeated = previous.withState(
                state == null ? previous.state() : state, detail, probe.sourceLastSeenMillis(previous));
        return state == ServerState.DEAD ? repeated : repeated.withPausedMillis(0);
    }

    private void disconnect() {
        stage = Stage.IDLE;
        probe.disconnect();
    }

    /** Monitors this server process from now on, and discards all state of the previous one. */
    public void attach(S newServer) {
        server = newServer;
        last = null;
        hasResponded = false;
        busySinceNanos = Long.MAX_VALUE;
        closingSinceNanos = Long.MAX_VALUE;
        closed = false;
        writability.reset();
    }

    /** Records whether the response to the outstanding request shows the server as writable. */
    public void recordWritable(boolean writable) {
        writability.onProbe(writable, generationAtRequest);
    }

    /** Tracks the commands that may enable writes, and whether the server is known to be fenced. */
    public WritabilityTracker writability() {
        return writability;
    }

    /** The most recently attached server process; null before the first. */
    public @Nullable S server() {
        return server;
    }

    /**
     * Returns the most recently attached server process, even if it has exited.
     *
     * @param operation what the caller is about to do, such as "fencing"
     * @throws EngineException if no process was ever attached
     */
    public S requireKnown(String operation) throws EngineException {
        S current = server;
        if (current == null) {
            throw new EngineException(
                    operation + ": the server at " + address + " was never reached, so its process is unknown");
        }
        return current;
    }

    /**
     * Returns the server process that commands are sent to.
     *
     * @throws EngineException if no process was ever attached, or it has exited
     */
    public S requireAlive() throws EngineException {
        S current = server;
        if (current == null) {
            throw new EngineException("the server at " + address + " was never reached");
        }
        WatchedProcess process = probe.process(current);
        String exitReason = process.pollExit();
        if (exitReason != null) {
            throw new EngineException("the server has exited: " + exitReason);
        }
        return current;
    }

    /** True if a process is attached and no exit has been detected. Makes no system call. */
    public boolean isAlive() {
        WatchedProcess process = process();
        return process != null && process.exitReason() == null;
    }

    private @Nullable WatchedProcess process() {
        S current = server;
        return current == null ? null : probe.process(current);
    }

    /** The latest observation of the current process; null before the first. */
    public @Nullable Observation last() {
        return last;
    }

    /**
     * The latest observation if it shows this instance as accepting commands; otherwise null. A command
     * cannot determine that state itself.
     */
    public @Nullable Observation lastRunning(String instance) {
        Observation previous = last;
        return previous != null
                        && previous.state().acceptsCommands()
                        && previous.instance().equals(instance)
                ? previous
                : null;
    }
}
