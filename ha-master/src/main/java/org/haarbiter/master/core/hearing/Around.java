package org.haarbiter.master.core.hearing;

import java.util.SortedMap;
import org.haarbiter.master.core.state.Expected;
import org.haarbiter.master.core.state.FormerGroup;
import org.haarbiter.master.core.state.Pause;
import org.haarbiter.master.core.state.Site;
import org.jspecify.annotations.Nullable;

/**
 * The parts of the log's state that lie outside a group but matter to it.
 *
 * @param expected an operator's announcement of the group; null if there is none, or the group is adopted
 * @param taken the reason why no group of databases may have this name; null if a group may have it
 * @param former what is remembered of a group of this name that was forgotten, or is another cluster's; null if nothing is
 * @param fleetPause the pause of the whole fleet; null if there is none
 * @param sites the data centres for which operators have given orders, by name
 */
public record Around(
        @Nullable Expected expected,
        @Nullable String taken,
        @Nullable FormerGroup former,
        @Nullable Pause fleetPause,
        SortedMap<String, Site> sites) {
    /** The other cluster that keeps the group; empty if none does. */
    public String keptBy() {
        return former == null ? "" : former.keptBy();
    }
}
