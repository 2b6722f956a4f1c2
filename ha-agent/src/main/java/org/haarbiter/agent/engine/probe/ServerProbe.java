package org.haarbiter.agent.engine.probe;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.WatchedProcess;

/**
 * The engine-specific part of a probe: sends the request and interprets the response. {@link ServerMonitor} calls these
 * methods on the probe thread, except {@link #process}, which must be thread-safe. Deadlines use
 * {@link System#nanoTime}.
 *
 * @param <S> the engine's information about one server process
 */
public interface ServerProbe<S> {
    /** Returns the server's process. */
    WatchedProcess process(S server);

    /** Connects and logs in if necessary. After {@link ProbeException#timeout} it is called again and resumes. */
    default void connect(long deadlineNanos) throws ProbeException {}

    /** Sends the request. No other request is outstanding. */
    void send() throws ProbeException;

    /**
     * Waits for a late response, but leaves it to {@link #read}. With the default, {@link #read} waits instead.
     */
    default void awaitResponse(long deadlineNanos) throws ProbeException {}

    /**
     * Waits for the response and reads it. After {@link ProbeException#timeout} it is called again for the same
     * request. An engine that detects a new process, here or in {@link #connect}, calls {@link ServerMonitor#attach}.
     */
    Observation read(long deadlineNanos) throws ProbeException;

    /** Closes the connection and discards the outstanding request, if any. */
    void disconnect();

    /**
     * Called at each probe while a server that has responded refuses connections, until the result is
     * {@link ShutdownStage#CLOSED}. May disconnect its clients, or kill it.
     */
    default ShutdownStage checkShutdown(S server) {
        return ShutdownStage.UNKNOWN;
    }

    /** Triggers an immediate process check, so that an exit is reported without delay. */
    void recheckProcess();

    /**
     * The time since the last contact with the replication source, in ms; -1 if unknown.
     *
     * @param last the latest observation of this process
     */
    long sourceLastSeenMillis(Observation last);

    /**
     * True if a healthy server may leave a request unanswered without using CPU time, as Redis does in {@code MIGRATE}
     * and during {@code CLIENT PAUSE}. It then gets the busy timeout.
     */
    default boolean maySleep() {
        return true;
    }

    /**
     * True if the server serves all clients in turn, so that it executes no write while it leaves a request unanswered.
     */
    default boolean isSerial() {
        return false;
    }

    /** The current extension of the probe timeout, in ms, because the agent's own command is blocking the server. */
    default long extraTimeoutMillis() {
        return 0;
    }
}
