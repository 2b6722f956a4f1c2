package org.haarbiter.dns;

/**
 * How an update ended.
 *
 * @param result the kind
 * @param detail a sentence for an operator: what the server said and what to do; empty when published
 */
public record PublishOutcome(Result result, String detail) {

    /** The result of the update. */
    public enum Result {
        /** The server accepted the update. Only the read-back tells whether every server shows it. */
        PUBLISHED,
        /** The zone holds a newer epoch: the caller has been replaced. Nothing changed. */
        NEWER_EPOCH,
        /** The server refused (key, policy, zone, clock): a retry won't succeed without an operator's help. */
        REFUSED,
        /** No verified answer came in time. The update may yet be applied; ask again. */
        UNKNOWN
    }
}
