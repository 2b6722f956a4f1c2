package org.haarbiter.dns.server;

/**
 * The outcome of handing contents to the server.
 *
 * @param result the kind
 * @param detail a sentence if the contents were refused; else empty
 */
public record ServeOutcome(Result result, String detail) {

    /** The kind of outcome. */
    public enum Result {
        /** Queries are answered from the contents from now on. */
        SERVED,
        /** The contents are served already. */
        UNCHANGED,
        /** The served contents are as new or newer, and differ: nothing was changed. */
        OLDER
    }
}
