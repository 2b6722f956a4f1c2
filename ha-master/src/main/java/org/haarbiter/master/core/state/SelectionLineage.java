package org.haarbiter.master.core.state;

import java.util.List;

/**
 * What a Redis primary's data descended from when it was selected. Its position at that time does not show this,
 * because a restart begins an unrelated history.
 *
 * @param priorPosition the position that a restarted candidate had before its restart; otherwise empty. Its agent
 *     reports the same one if it restarts again before it has been writable
 * @param earlierHistories at most {@link #MAX_HISTORIES} positions of histories that the primary continued, newest
 *     first. A replica that is still on one of them has received nothing since
 */
public record SelectionLineage(String priorPosition, List<String> earlierHistories) {
    /** The lineage of every other engine's primary. */
    public static final SelectionLineage NONE = new SelectionLineage("", List.of());

    /** Bounds the log entries of a primary that keeps restarting. A replica on an older history needs an operator. */
    static final int MAX_HISTORIES = 32;

    public SelectionLineage {
        earlierHistories = earlierHistories.stream().limit(MAX_HISTORIES).toList();
    }
}
