package org.haarbiter.member.derived;

import java.util.Map;
import org.haarbiter.member.core.Shard;
import org.jspecify.annotations.Nullable;

/**
 * A derived store that records how far it has been compared with each shard. The record is lost or invalidated together
 * with the data, so it never claims more than the store has. Thread-safe.
 */
public interface WatermarkStore extends DerivedStore {
    /**
     * A store's progress in one shard. Times are in ms since the epoch, by one clock.
     *
     * @param generation identifies the contents that the watermark describes
     * @param cursor where the next scan of the shard begins; empty if there has been none
     * @param syncedMillis the store reflects every change committed before this time; 0 until a scan has finished
     * @param writtenMillis when a process last advanced the watermark
     * @param readMillis when {@link #watermark} read it
     */
    record Watermark(String generation, String cursor, long syncedMillis, long writtenMillis, long readMillis) {}

    /** Reads the watermark of a shard. */
    Watermark watermark(Shard shard) throws DerivedStoreException;

    /**
     * Advances a watermark past a page of changes. A store that {@link #needsAllMembers} must already have them; any
     * other store discards its older versions.
     *
     * @param versions the changed members' versions, by ID
     * @param last whether the scan that began after {@link Watermark#readMillis} is finished
     * @return the new watermark; null if {@code from} is no longer valid, and the scan must begin again
     */
    @Nullable
    Watermark advance(Shard shard, Watermark from, Map<String, Long> versions, String cursor, boolean last)
            throws DerivedStoreException;
}
