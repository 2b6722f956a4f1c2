package org.haarbiter.master.core.observed;

import java.util.SortedMap;
import org.haarbiter.master.core.state.GroupTombstone;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.RegisteredGroup;
import org.haarbiter.master.core.state.SiteState;
import org.jspecify.annotations.Nullable;

/**
 * The parts of the replicated state that are outside a group but affect it.
 *
 * @param registered an operator's registration of the group; null if there is none or the group is adopted
 * @param nameConflict the reason why a database group cannot have this name; null if it can
 * @param tombstone the tombstone of a group of this name that was deleted or is owned by another arbiter cluster; null
 *     if there is none
 * @param fleetPause the pause of the whole fleet; null if there is none
 * @param sites the sites that operators have paused or evacuated, by name
 */
public record FleetContext(
        @Nullable RegisteredGroup registered,
        @Nullable String nameConflict,
        @Nullable GroupTombstone tombstone,
        @Nullable Pause fleetPause,
        SortedMap<String, SiteState> sites) {
    /** The other arbiter cluster that owns the group; empty if there is none. */
    public String ownerCluster() {
        return tombstone == null ? "" : tombstone.ownerCluster();
    }
}
