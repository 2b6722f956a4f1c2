package org.haarbiter.member.stream;

import java.util.List;
import java.util.Map;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;

/**
 * A topic whose messages are ordered within each partition. Readers track their own position per partition.
 * Thread-safe.
 */
public interface Topic {
    /**
     * The end offsets: the number of messages ever written to each partition.
     *
     * @param timestampMillis the wall-clock time before the offsets were queried; all earlier messages are counted
     */
    record EndOffsets(Map<String, Long> partitions, long timestampMillis) {}

    /**
     * Messages of one partition.
     *
     * @param next the position to resume from, which is the number of messages before it
     */
    record Messages(List<MemberDocument> documents, long next) {}

    /** The prefix of a stream's partition names, if each site has a stream. */
    static String partitionPrefix(String stream) {
        return stream + "/";
    }

    /** The end offsets of all partitions. */
    EndOffsets endOffsets() throws DerivedStoreException;

    /** The end offset of a partition, freshly queried. */
    long endOffset(String partition) throws DerivedStoreException;

    /** The number of messages that a partition has discarded, which happens after a few days. */
    long startOffset(String partition) throws DerivedStoreException;

    /** The next messages of a partition after a position; empty if there are none yet. */
    Messages read(String partition, long position, int limit) throws DerivedStoreException;
}
