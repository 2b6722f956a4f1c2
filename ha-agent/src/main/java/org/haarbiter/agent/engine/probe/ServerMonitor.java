package org.haarbiter.agent.engine.probe;

import java.util.function.LongSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.CpuActivityMonitor;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * Probes one server, of any engine. This class knows the server's process, keeps one question outstanding, says when silence means hung,
 * and keeps the last state. One thread calls {@link #observe}, {@link #attach} and {@link #recordWritable}; any thread may call the rest.
 *
 * @param <S> what the engine knows of one run of its server
 */
public final class ServerMonitor<S> {
    /** Each refused login is a line in the server's log, and some servers lock an account after a few. */
    private static final long LOGIN_RETRY_NANOS = 1_000_000_000;

    private enum Stage {
        IDLE,
        CONNECTING,
        AWAITING_RESPONSE
    }

    private final HostPort address;
    private final ServerProbe<S> probe;
    private final int probeTimeoutMillis;
    private final int busyTimeoutMillis;
    private final LongSupplier nanoClock;
    private final WritabilityTracker writability = new WritabilityTracker();
    private volatile @Nullable S server;
    private volatile @Nullable Observation last;

    // Only the probing thread uses these.
    private final CpuActivityMonitor cpuMonitor = new CpuActivityMonitor();
    private Stage stage = Stage.IDLE;
    private long pendingSinceNanos;
    private int generationAtRequest;

    /** True if the connection was made to a process that hadn't ended. A later one leads to its successor, and is kept. */
    private boolean connectedToAttached;

    private boolean hasResponded;
    private @Nullable ProbeException loginFailure;
    private long nextLoginNanos;

    /**
     * Knows no process yet.
     *
     * @param address of the server, for messages
     * @param probeTimeoutMillis a server that is silent for so long is hung
     * @param busyTimeoutMillis the same for a server that gets processor time meanwhile
     */
    public ServerMonitor(HostPort address, ServerProbe<S> probe, int probeTimeoutMillis, int busyTimeoutMillis) {
        this(address, probe, probeTimeoutMillis, busyTimeoutMillis, System::nanoTime);
    }

    /** Uses the given monotonic clock, in nanoseconds, instead of {@link System#nanoTime}. The simulator passes its virtual clock. */
    public ServerMonitor(
            HostPort address,
            ServerProbe<S> probe,
            int probeTimeoutMillis,
            int busyTimeoutMillis,
            LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.address = address;
        this.probe = probe;
        this.probeTimeoutMillis = probeTimeoutMillis;
        this.busyTimeoutMillis = busyTimeoutMillis;
    }

    /** Probes the server, and returns by the deadline. An answer that comes later is read by the next call, which says how late. */
    public Observation observe(long deadlineNanos) {
        if (connectedToAttached && !isAlive()) {
            disconnect();
            connectedToAttached = false;
            loginFailure = null;
        }
        Observation observation;
        ProbeException failure = loginFailure;
        if (failure != null && nanoClock.getAsLong() - nextLoginNanos < 0) {
            observation = lastInState(failure.state(), failure.message());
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
            pendingSinceNanos = nanoClock.getAsLong();
            loginFailure = null;
        }
        if (stage == Stage.CONNECTING) {
            probe.connect(deadlineNanos);
            WatchedProcess process = process();
            pendingSinceNanos = nanoClock.getAsLong();
            if (process != null) {
                cpuMonitor.onRequest(process, pendingSinceNanos);
            }
            generationAtRequest = writability.generation();
            probe.send();
        }
        // Before the answer is read: after a fault of the engine's own the next probe asks anew.
        stage = Stage.IDLE;
        try {
            Observation observation = probe.read(deadlineNanos);
            hasResponded = true;
            return lateNanos == 0 ? observation : observation.withAge(lateNanos);
        } catch (ProbeException e) {
            stage = Stage.AWAITING_RESPONSE;
            throw e;
        }
    }

    private Observation handleFailure(ProbeException e) {
        return switch (e.kind()) {
            case TIMEOUT -> handleNoResponse(e);
            case NOT_LISTENING, UNREACHABLE, CONNECTION_LOST -> {
                disconnect();
                yield handleNoResponse(e);
            }
            case LOGIN_REJECTED -> {
                disconnect();
                loginFailure = e;
                nextLoginNanos = nanoClock.getAsLong() + LOGIN_RETRY_NANOS;
                yield lastInState(e.state(), e.message());
            }
            case REJECTED -> {
                stage = Stage.IDLE;
                yield lastInState(e.state(), e.message());
            }
        };
    }

    /** The server has said nothing, so its process decides. */
    private Observation handleNoResponse(ProbeException e) {
        WatchedProcess process = process();
        if (process == null) {
            return lastInState(ServerState.UNKNOWN, "never reached: " + e.message());
        }
        String exitReason = process.pollExit();
        if (exitReason != null) {
            probe.recheckProcess();
            return lastInState(ServerState.DEAD, "server process " + process.pid() + " ended: " + exitReason);
        }
        return switch (e.kind()) {
            case NOT_LISTENING ->
                hasResponded
                        ? lastInState(
                                ServerState.REJECTING,
                                "it has stopped listening (" + e.message() + "): it is shutting down")
                        : lastInState(ServerState.STARTING, "process " + process.pid() + " doesn't listen yet");
            case UNREACHABLE -> lastInState(ServerState.HUNG, e.message());
            case TIMEOUT -> handleTimeout(process);
            case CONNECTION_LOST, LOGIN_REJECTED, REJECTED -> lastInState(null, e.message());
        };
    }

    private Observation handleTimeout(WatchedProcess process) {
        long now = nanoClock.getAsLong();
        long elapsedMillis = (now - pendingSinceNanos) / 1_000_000;
        long timeoutMillis = cpuMonitor.timeoutMillis(process, probeTimeoutMillis, busyTimeoutMillis, now)
                + probe.extraTimeoutMillis();
        String message = "it hasn't answered for " + elapsedMillis + " ms";
        return elapsedMillis < timeoutMillis
                ? lastInState(null, message)
                : lastInState(
                        ServerState.HUNG,
                        message + " (must be less than " + timeoutMillis + "), and its process " + process.pid()
                                + " exists");
    }

    /** What was last known of this run, in another state, or with null in the same. */
    private Observation lastInState(@Nullable ServerState state, String detail) {
        Observation previous = last;
        if (previous == null) {
            WatchedProcess process = process();
            return Observation.ofState(
                    state == null ? ServerState.UNKNOWN : state, detail, process == null ? "" : process.instance());
        }
        return previous.withState(
                state == null ? previous.state() : state, detail, probe.sourceLastSeenMillis(previous));
    }

    private void disconnect() {
        stage = Stage.IDLE;
        probe.disconnect();
    }

    /** Takes this run for the server from now on, and forgets all about the run before. */
    public void attach(S newServer) {
        server = newServer;
        last = null;
        hasResponded = false;
        writability.reset();
    }

    /** Notes that the answer to the outstanding question shows the server as open to writes, or as closed. */
    public void recordWritable(boolean writable) {
        writability.onProbe(writable, generationAtRequest);
    }

    /** The commands that may open writes, and whether the server is known to be closed. */
    public WritabilityTracker writability() {
        return writability;
    }

    /** The run that was found last; null before the first. */
    public @Nullable S server() {
        return server;
    }

    /**
     * The run that was found last, whether it has ended or not.
     *
     * @param operation what the caller is about to do, such as "fencing"
     * @throws EngineException if no run was ever found
     */
    public S requireKnown(String operation) throws EngineException {
        S current = server;
        if (current == null) {
            throw new EngineException(
                    operation + ": the server at " + address + " was never reached, so its process isn't known");
        }
        return current;
    }

    /**
     * The run that commands are for.
     *
     * @throws EngineException if no run was ever found, or its process has ended
     */
    public S requireAlive() throws EngineException {
        S current = server;
        if (current == null) {
            throw new EngineException("the server at " + address + " was never reached");
        }
        WatchedProcess process = probe.process(current);
        String exitReason = process.pollExit();
        if (exitReason != null) {
            throw new EngineException("the server process " + process.pid() + " has ended: " + exitReason);
        }
        return current;
    }

    /** True if a run is known, and no end of it was seen. Costs no system call. */
    public boolean isAlive() {
        WatchedProcess process = process();
        return process != null && process.exitReason() == null;
    }

    private @Nullable WatchedProcess process() {
        S current = server;
        return current == null ? null : probe.process(current);
    }

    /** The newest observation of the present run; null before the first. */
    public @Nullable Observation last() {
        return last;
    }

    /** The newest observation if it shows this instance as running, be it that it refuses clients; otherwise null. A command can't judge that by itself. */
    public @Nullable Observation lastRunning(String instance) {
        Observation previous = last;
        return previous != null
                        && (previous.state() == ServerState.RUNNING || previous.state() == ServerState.REJECTING)
                        && previous.instance().equals(instance)
                ? previous
                : null;
    }
}
