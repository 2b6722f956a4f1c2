package org.haarbiter.common.api;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A group's replication lag and commit wait in the last hour, as the responding master observed them.
 * {@code GET /v1/groups/NAME/history}.
 *
 * @param group the group
 * @param fromMillis the start of the hour, in ms since the epoch
 * @param toMillis the time of the response, in ms since the epoch
 * @param stepMillis the length of the interval that one sample covers
 * @param samples oldest first. An interval in which both values were unknown has no sample
 */
public record GroupHistoryView(
        String group, long fromMillis, long toMillis, long stepMillis, List<HistorySample> samples) {
    public GroupHistoryView {
        samples = List.copyOf(samples);
    }

    /**
     * The highest values observed in one interval.
     *
     * @param timestampMillis the start of the interval, in ms since the epoch
     * @param lagMillis the lag of the in-sync replica that was furthest behind; null if no replica reported its lag
     * @param commitWaitMillis how long the primary's commits had waited without any acknowledgement from a replica;
     *     null if the primary did not report it
     */
    public record HistorySample(
            long timestampMillis,
            @Nullable Long lagMillis,
            @Nullable Long commitWaitMillis) {}
}
