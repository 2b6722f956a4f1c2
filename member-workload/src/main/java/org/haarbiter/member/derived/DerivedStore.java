package org.haarbiter.member.derived;

import java.util.Collection;
import java.util.Map;

/**
 * A store of members derived from the shards. It also stores its own stream position, so that the position is never
 * ahead of the contents, even after a failover that lost data. Thread-safe.
 */
public interface DerivedStore extends ChangeSink, AutoCloseable {
    /**
     * A store's progress in one partition of the stream.
     *
     * @param position the highest message number up to which the store has all messages; 0 for none
     * @param end the number of the last message in the queue when it was queried
     * @param timestampMillis the wall-clock time before the queue was queried
     */
    record Progress(long position, long end, long timestampMillis) {}

    /** The stored documents of these members; missing members are omitted. */
    Map<String, MemberDocument> documents(Collection<String> members) throws DerivedStoreException;

    /** The store's position in each of these partitions; partitions that it has never read are omitted. */
    Map<String, Long> positions(Collection<String> partitions) throws DerivedStoreException;

    /** Saves the store's progress, unless another writer has saved a later position. */
    void checkpoint(Map<String, Progress> partitions) throws DerivedStoreException;

    /** Applies documents from a stream, which may be days old. */
    default void replay(Collection<MemberDocument> members) throws DerivedStoreException {
        put(members);
    }

    /** Deletes a partition's checkpoint, so that a lower position can be saved. */
    void deleteCheckpoint(String partition) throws DerivedStoreException;

    /** The partitions whose checkpoints the arbiter reads from this store. */
    Collection<String> monitoredPartitions() throws DerivedStoreException;

    @Override
    void close();
}
