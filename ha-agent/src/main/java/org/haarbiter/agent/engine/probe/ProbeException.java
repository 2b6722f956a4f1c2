package org.haarbiter.agent.engine.probe;

import org.haarbiter.common.model.report.ServerState;
import org.jspecify.annotations.Nullable;

/**
 * A failed {@link ServerProbe}, with a message for operators. {@link ServerMonitor} derives the server's state from it.
 */
public final class ProbeException extends Exception {
    private static final long serialVersionUID = 1L;

    enum Kind {
        NOT_LISTENING,
        UNREACHABLE,
        CONNECTION_LOST,
        TIMEOUT,
        BUSY,
        LOGIN_REJECTED,
        REJECTED
    }

    private final Kind kind;
    private final @Nullable ServerState state;

    private ProbeException(Kind kind, @Nullable ServerState state, String message) {
        super(message, null, false, false);
        this.kind = kind;
        this.state = state;
    }

    /** The server is not listening: it is starting, is shutting down, or has exited. */
    public static ProbeException notListening(String message) {
        return new ProbeException(Kind.NOT_LISTENING, null, message);
    }

    /** The server is listening, but no connection can be established. It counts as hung if its process exists. */
    public static ProbeException unreachable(String message) {
        return new ProbeException(Kind.UNREACHABLE, null, message);
    }

    /** The connection was lost. This implies nothing about a server whose process exists. */
    public static ProbeException connectionLost(String message) {
        return new ProbeException(Kind.CONNECTION_LOST, null, message);
    }

    /** No response has arrived yet. The request stays outstanding. */
    public static ProbeException timeout(String message) {
        return new ProbeException(Kind.TIMEOUT, null, message);
    }

    /** The server rejects all requests until a client's command ends. The connection stays open. */
    public static ProbeException busy(String message) {
        return new ProbeException(Kind.BUSY, null, message);
    }

    /**
     * As {@link #timeout}, for a server that is listening but was never identified. It counts as rejecting its agent.
     */
    public static ProbeException loginPending(String message) {
        return new ProbeException(Kind.TIMEOUT, ServerState.INACCESSIBLE, message);
    }

    /**
     * The server denied the agent's login. The next attempt is one second later.
     *
     * @param state the server state that this implies
     */
    public static ProbeException loginRejected(ServerState state, String message) {
        return new ProbeException(Kind.LOGIN_REJECTED, state, message);
    }

    /**
     * The server returned an error or an unexpected response. The connection stays open.
     *
     * @param state the server state that this implies; null to keep the last state
     */
    public static ProbeException rejected(@Nullable ServerState state, String message) {
        return new ProbeException(Kind.REJECTED, state, message);
    }

    Kind kind() {
        return kind;
    }

    @Nullable
    ServerState state() {
        return state;
    }

    String message() {
        return String.valueOf(getMessage());
    }
}
