package org.haarbiter.member.stream;

import org.haarbiter.member.derived.DerivedStoreException;

/** The source of the data that a store cannot get from its stream. Thread-safe. */
public interface Backfill {
    /** The reason why messages cannot be consumed. */
    enum Gap {
        /** The store has consumed nothing, and the brokers no longer retain the first messages. */
        FIRST_MESSAGES_EXPIRED,
        /** The brokers no longer retain the store's next messages. */
        MESSAGES_EXPIRED,
        /** The topic ends before the store's position: it was recreated, or the brokers lost their data. */
        TOPIC_RESET
    }

    /** Whether the store is missing data from before its stream position, for example after it was recreated. */
    default boolean isPending() throws DerivedStoreException {
        return false;
    }

    /**
     * Returns normally if the consumer may skip a gap.
     *
     * @param detectedMillis a wall-clock time after all missing messages were sent
     * @throws DerivedStoreException with the reason, if it may not, or not yet
     */
    void requireCovered(Gap gap, long detectedMillis) throws DerivedStoreException;

    /**
     * For a store that has no other source than the stream.
     *
     * @param fromBeginning whether an operator has loaded the data from before the oldest retained message
     */
    static Backfill none(boolean fromBeginning) {
        return (gap, detectedMillis) -> {
            if (gap == Gap.FIRST_MESSAGES_EXPIRED && fromBeginning) {
                return;
            }
            throw new DerivedStoreException(
                    switch (gap) {
                        case FIRST_MESSAGES_EXPIRED ->
                            "the brokers no longer retain the first messages: load their data separately,"
                                    + " then run consume --from-beginning";
                        case MESSAGES_EXPIRED ->
                            "the brokers no longer retain the next messages: restore this search cluster from a"
                                    + " recent snapshot of another one, including the checkpoint index";
                        case TOPIC_RESET ->
                            "the topic ends before the store's position: the brokers have lost their data,"
                                    + " so configure a new topic for the stream";
                    });
        };
    }
}
