package org.haarbiter.common.api;

import java.util.List;

/**
 * A part of the change history.
 *
 * @param changes the matching changes and release markers, newest first
 * @param hasMore true if older changes match as well, and were omitted because of the limit
 * @param oldestId the ID of the oldest change that the masters retain; 0 if there is none
 */
public record ChangesView(List<ChangeView> changes, boolean hasMore, long oldestId) {
    public ChangesView {
        changes = List.copyOf(changes);
    }
}
