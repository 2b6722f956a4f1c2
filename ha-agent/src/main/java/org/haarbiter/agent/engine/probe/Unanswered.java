package org.haarbiter.agent.engine.probe;

import org.haarbiter.words.ServerState;
import org.jspecify.annotations.Nullable;

/** Why a {@link Question} has no answer. The message is for operators. {@link Watched} decides what that says of the server. */
public final class Unanswered extends Exception {
    private static final long serialVersionUID = 1L;

    enum Kind {
        ABSENT,
        UNREACHABLE,
        LOST,
        SILENT,
        LOGIN_REFUSED,
        REFUSED
    }

    private final Kind kind;
    private final @Nullable ServerState state;

    private Unanswered(Kind kind, @Nullable ServerState state, String sentence) {
        super(sentence, null, false, false);
        this.kind = kind;
        this.state = state;
    }

    /** Nobody listens: the server starts, shuts down, or has ended. */
    public static Unanswered absent(String sentence) {
        return new Unanswered(Kind.ABSENT, null, sentence);
    }

    /** Somebody listens, and no connection comes about. A server whose process exists counts as hung. */
    public static Unanswered unreachable(String sentence) {
        return new Unanswered(Kind.UNREACHABLE, null, sentence);
    }

    /** The connection has ended. That says nothing of a server whose process exists. */
    public static Unanswered lost(String sentence) {
        return new Unanswered(Kind.LOST, null, sentence);
    }

    /** No answer has come yet. The question stays outstanding. */
    public static Unanswered silent(String sentence) {
        return new Unanswered(Kind.SILENT, null, sentence);
    }

    /**
     * The server refuses the agent's login. The next attempt comes a second later.
     *
     * @param state what that says of the server
     */
    public static Unanswered loginRefused(ServerState state, String sentence) {
        return new Unanswered(Kind.LOGIN_REFUSED, state, sentence);
    }

    /**
     * The server has answered, and not as it must. The connection stays.
     *
     * @param state what that says of the server; null for nothing, so that the last state stands
     */
    public static Unanswered refused(@Nullable ServerState state, String sentence) {
        return new Unanswered(Kind.REFUSED, state, sentence);
    }

    Kind kind() {
        return kind;
    }

    @Nullable
    ServerState state() {
        return state;
    }

    String sentence() {
        return String.valueOf(getMessage());
    }
}
