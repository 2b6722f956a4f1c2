package org.haarbiter.member.stream;

import java.util.List;
import java.util.Map;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;

/** A topic: messages in order within each part, for readers that keep their own position in each part. For any thread. */
public interface Topic {
    /**
     * The number of messages that each part has had.
     *
     * @param timestampMillis the wall clock before the ends were asked for: every earlier message is counted here
     */
    record EndOffsets(Map<String, Long> partitions, long timestampMillis) {}

    /**
     * Messages of one part.
     *
     * @param next the position to go on from: the number of messages, counted from the first, that lie before it
     */
    record Messages(List<MemberDocument> documents, long next) {}

    /** How many messages each part has had. */
    EndOffsets endOffsets() throws DerivedStoreException;

    /** The number of messages that a part has had, freshly queried. */
    long endOffset(String partition) throws DerivedStoreException;

    /** The number of messages that a part has dropped, as happens after some days. */
    long startOffset(String partition) throws DerivedStoreException;

    /** The next messages of a part after a position; empty if there are none yet. */
    Messages read(String partition, long position, int limit) throws DerivedStoreException;
}
