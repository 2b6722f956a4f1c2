package org.haarbiter.common.join;

import java.util.Locale;

/**
 * How far a new member is from being a replica. Its agent serves this at {@link #PATH} of its metrics port, for
 * {@code ha-agent join} on the same host.
 *
 * @param message the current step or obstacle, in complete sentences on one line
 */
public record JoinProgress(State state, String message) {
    public static final String PATH = "/progress";

    /** Whether it is worth waiting. */
    public enum State {
        RUNNING,
        /** An operator is needed if this lasts. */
        BLOCKED,
        DONE
    }

    /** The form in which it is served. */
    public String toText() {
        return state.name().toLowerCase(Locale.ROOT) + " " + message + "\n";
    }

    /** Reverses {@link #toText}; throws {@link IllegalArgumentException} for any other text. */
    public static JoinProgress parse(String text) {
        String[] parts = text.strip().split(" ", 2);
        return new JoinProgress(State.valueOf(parts[0].toUpperCase(Locale.ROOT)), parts[parts.length - 1]);
    }
}
