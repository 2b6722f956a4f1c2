package org.haarbiter.dns;

/**
 * The outcome of a DNS update.
 *
 * @param result the kind of outcome
 * @param detail a message for the operator, with the server's response and the remedy; empty if published
 * @param newerEpoch the zone's epoch if the result is {@link Result#NEWER_EPOCH}; otherwise 0
 */
public record PublishOutcome(Result result, String detail, long newerEpoch) {

    /** An outcome other than {@link Result#NEWER_EPOCH}. */
    public PublishOutcome(Result result, String detail) {
        this(result, detail, 0);
    }

    /** The result of the update. */
    public enum Result {
        /** The server accepted the update. Only the read-back confirms that every server serves it. */
        PUBLISHED,
        /** The zone holds a newer epoch: the caller has been replaced, or its log was restored. Nothing changed. */
        NEWER_EPOCH,
        /** The server rejected the update (key, policy, zone or clock). A retry fails until an operator intervenes. */
        REJECTED,
        /** No verified response arrived in time. The update may still be applied; retry. */
        UNKNOWN
    }
}
