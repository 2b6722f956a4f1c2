package org.haarbiter.member.derived;

import java.util.Collection;
import java.util.Map;

/**
 * A store of members besides the shards. It also keeps its own position in the stream. So the position is never newer than the
 * contents, even after a failover that lost some of them. For any thread.
 */
public interface DerivedStore extends ChangeSink, AutoCloseable {
    /**
     * A copy's progress in one part of the stream.
     *
     * @param position the number of the newest message that the copy holds together with all earlier ones; 0 for none
     * @param end the number of the newest message in the queue when the queue was asked
     * @param timestampMillis the wall clock before the queue was asked
     */
    record Progress(long position, long end, long timestampMillis) {}

    /** The copy's entries for these members; members that it lacks are left out. */
    Map<String, MemberDocument> documents(Collection<String> members) throws DerivedStoreException;

    /** The copy's position in each of these parts; parts that it has never read are left out. */
    Map<String, Long> positions(Collection<String> partitions) throws DerivedStoreException;

    /** Stores the copy's progress. Further progress that another writer has stored stays. */
    void checkpoint(Map<String, Progress> partitions) throws DerivedStoreException;

    @Override
    void close();
}
