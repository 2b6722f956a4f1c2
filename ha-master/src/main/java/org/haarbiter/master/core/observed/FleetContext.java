package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.RegisteredGroup;
import org.haarbiter.master.core.state.SiteState;
import org.jspecify.annotations.Nullable;

/**
 * The parts of the log's state that lie outside a group but matter to it.
 *
 * @param registered an operator's announcement of the group; null if there is none, or the group is adopted
 * @param nameConflict the reason why no group of databases may have this name; null if a group may have it
 * @param tombstone what is remembered of a group of this name that was forgotten, or is another cluster's; null if nothing is
 * @param fleetPause the pause of the whole fleet; null if there is none
 * @param sites the data centres for which operators have given orders, by name
 */
public record FleetContext(
        @Nullable RegisteredGroup registered,
        @Nullable String nameConflict,
        @Nullable GroupTombstone tombstone,
        @Nullable Pause fleetPause,
        SortedMap<String, SiteState> sites) {
    /** The other cluster that keeps the group; empty if none does. */
    public String ownerCluster() {
        return tombstone == null ? "" : tombstone.ownerCluster();
    }
}
