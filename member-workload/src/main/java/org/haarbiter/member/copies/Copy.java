package org.haarbiter.member.copies;

import java.util.Collection;
import java.util.Map;

/**
 * Has members besides the shards. It also keeps how far it has read the stream: so this is never newer than its contents, also after a failover
 * that has lost some of them. For any thread.
 */
public interface Copy extends Outlet, AutoCloseable {
    /**
     * How far a copy is in one part of the stream.
     *
     * @param position the number of the newest message that it holds with all before; 0 for none
     * @param end that of the newest in the queue when it was asked
     * @param millis the wall clock before it was asked
     */
    record Progress(long position, long end, long millis) {}

    /** What it has of these members; without those that it hasn't. */
    Map<String, Entry> entries(Collection<String> members) throws CopyException;

    /** Its position in each of these parts; without those that it has never read. */
    Map<String, Long> positions(Collection<String> parts) throws CopyException;

    /** Keeps how far it is; what is put there by somebody who is further stays. */
    void confirm(Map<String, Progress> parts) throws CopyException;

    @Override
    void close();
}
