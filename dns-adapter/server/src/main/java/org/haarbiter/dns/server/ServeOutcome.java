package org.haarbiter.dns.server;

/**
 * The outcome of passing zone contents to the server.
 *
 * @param result the kind of outcome
 * @param detail the reason if the contents were rejected; otherwise empty
 */
public record ServeOutcome(Result result, String detail) {

    /** The kind of outcome. */
    public enum Result {
        /** The contents are now served. */
        SERVED,
        /** The contents were already being served. */
        UNCHANGED,
        /** The served contents differ and are at least as new; nothing was changed. */
        OLDER
    }
}
