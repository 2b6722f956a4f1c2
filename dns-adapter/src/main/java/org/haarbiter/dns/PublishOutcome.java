package org.haarbiter.dns;

/**
 * How an update ended.
 *
 * @param result the kind
 * @param detail a sentence for an operator: what the server said and what to do; empty when published
 * @param newerEpoch the epoch that the zone holds if the result is {@link Result#NEWER_EPOCH}; otherwise 0
 */
public record PublishOutcome(Result result, String detail, long newerEpoch) {

    /** An outcome other than {@link Result#NEWER_EPOCH}. */
    public PublishOutcome(Result result, String detail) {
        this(result, detail, 0);
    }

    /** The result of the update. */
    public enum Result {
        /** The server accepted the update. Only the read-back tells whether every server shows it. */
        PUBLISHED,
        /** The zone holds a newer epoch: the caller has been replaced, or its log was restored. Nothing changed. */
        NEWER_EPOCH,
        /** The server refused (key, policy, zone, clock): a retry won't succeed without an operator's help. */
        REJECTED,
        /** No verified answer came in time. The update may yet be applied; ask again. */
        UNKNOWN
    }
}
