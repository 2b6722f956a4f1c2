package org.haarbiter.member.copies;

import java.util.Collection;
import java.util.Map;

/**
 * A store of members besides the shards. It also keeps its own position in the stream. So the position is never newer than the
 * contents, even after a failover that lost some of them. For any thread.
 */
public interface Copy extends Outlet, AutoCloseable {
    /**
     * A copy's progress in one part of the stream.
     *
     * @param position the number of the newest message that the copy holds together with all earlier ones; 0 for none
     * @param end the number of the newest message in the queue when the queue was asked
     * @param millis the wall clock before the queue was asked
     */
    record Progress(long position, long end, long millis) {}

    /** The copy's entries for these members; members that it lacks are left out. */
    Map<String, Entry> entries(Collection<String> members) throws CopyException;

    /** The copy's position in each of these parts; parts that it has never read are left out. */
    Map<String, Long> positions(Collection<String> parts) throws CopyException;

    /** Stores the copy's progress. Further progress that another writer has stored stays. */
    void confirm(Map<String, Progress> parts) throws CopyException;

    @Override
    void close();
}
