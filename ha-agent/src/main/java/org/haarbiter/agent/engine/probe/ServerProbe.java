package org.haarbiter.agent.engine.probe;

import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.process.WatchedProcess;

/**
 * An engine's part of a probe: how its server is asked, and what the answer means. {@link ServerMonitor} calls these methods from the probing
 * thread, but for {@link #process}, which any thread may call. Deadlines are by {@link System#nanoTime}.
 *
 * @param <S> what the engine knows of one run of its server
 */
public interface ServerProbe<S> {
    /** The process of a run. */
    WatchedProcess process(S server);

    /** Connects and logs in where that is needed. After {@link ProbeException#timeout} it is called again, and carries on. */
    default void connect(long deadlineNanos) throws ProbeException {}

    /** Sends the question. No other question is outstanding. */
    void send() throws ProbeException;

    /**
     * Waits for the answer, and reads it. After {@link ProbeException#timeout} it is called again for the same question. An engine that finds a
     * new process, here or in {@link #connect}, calls {@link ServerMonitor#attach}.
     */
    Observation read(long deadlineNanos) throws ProbeException;

    /** Gives up the connection and the outstanding question; there may be neither. */
    void disconnect();

    /** Has the watch over the process check now, so that a death is reported without delay. */
    void recheckProcess();

    /**
     * How long ago replication heard the source, in ms; -1 if that isn't known.
     *
     * @param last the newest observation of this run
     */
    long sourceLastSeenMillis(Observation last);

    /** How much longer than usual the server may be silent now, in ms, because the agent's own command holds it up. */
    default long extraTimeoutMillis() {
        return 0;
    }
}
