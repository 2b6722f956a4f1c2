package org.haarbiter.agent.engine.probe;

import org.haarbiter.common.model.ServerState;
import org.jspecify.annotations.Nullable;

/** Why a {@link ServerProbe} has no answer. The message is for operators. {@link ServerMonitor} decides what that says of the server. */
public final class ProbeException extends Exception {
    private static final long serialVersionUID = 1L;

    enum Kind {
        NOT_LISTENING,
        UNREACHABLE,
        CONNECTION_LOST,
        TIMEOUT,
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

    /** Nobody listens: the server starts, shuts down, or has ended. */
    public static ProbeException notListening(String message) {
        return new ProbeException(Kind.NOT_LISTENING, null, message);
    }

    /** Somebody listens, and no connection comes about. A server whose process exists counts as hung. */
    public static ProbeException unreachable(String message) {
        return new ProbeException(Kind.UNREACHABLE, null, message);
    }

    /** The connection has ended. That says nothing of a server whose process exists. */
    public static ProbeException connectionLost(String message) {
        return new ProbeException(Kind.CONNECTION_LOST, null, message);
    }

    /** No answer has come yet. The question stays outstanding. */
    public static ProbeException timeout(String message) {
        return new ProbeException(Kind.TIMEOUT, null, message);
    }

    /**
     * The server refuses the agent's login. The next attempt comes a second later.
     *
     * @param state what that says of the server
     */
    public static ProbeException loginRejected(ServerState state, String message) {
        return new ProbeException(Kind.LOGIN_REJECTED, state, message);
    }

    /**
     * The server has answered, and not as it must. The connection stays.
     *
     * @param state what that says of the server; null for nothing, so that the last state stands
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
