package org.haarbiter.master.admin;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.function.Function;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.Problem;
import org.jspecify.annotations.Nullable;

/**
 * The facts that a view needs besides the arbiter.
 *
 * @param cluster the arbiter's identity
 * @param name this master's name
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex how far this master has applied the log
 * @param masters every voting member, as this master sees it
 * @param dates since when this master leads, and until when its certificate is valid
 * @param zone the DNS zone that is kept
 * @param lastSwitch gives a group's newest switch of the last year by which another member took over, or null
 * @param groupProblems gives the problems of a group that no sighting holds, such as rejected heartbeats and DNS checks
 * @param fleetProblems this master's own problems, such as an unwritable audit log, and those that its followers have reported
 */
public record MasterInfo(
        String cluster,
        String name,
        String leader,
        long term,
        long appliedIndex,
        List<MasterView> masters,
        MastersView.Timestamps dates,
        Zone zone,
        Function<String, WhyView.@Nullable CompletedSwitch> lastSwitch,
        Function<String, List<Problem>> groupProblems,
        List<Problem> fleetProblems) {
    /** Copies the collections. */
    public MasterInfo {
        masters = List.copyOf(masters);

        fleetProblems = List.copyOf(fleetProblems);
    }

    /**
     * The DNS zone that the masters keep.
     *
     * @param name the zone; empty if none is kept
     * @param providerLabel the provider that keeps the zone and its location, for operators; empty if there is no zone
     * @param provider how and where the zone is updated
     * @param templates the forms of a group's write name and read name; empty if there is no zone
     * @param sitesByRegion the sites for each region of the zone's clients, the nearest first; empty if there are no regions
     * @param dnsStatus gives the state of a group's DNS names; null if it has none, or this master doesn't lead. It is a function so that an
     *     answer about one group costs the same in every fleet
     */
    public record Zone(
            String name,
            String providerLabel,
            DnsView.Provider provider,
            List<String> templates,
            SortedMap<String, List<String>> sitesByRegion,
            Function<String, @Nullable DnsNamesView> dnsStatus) {
        /** No zone is kept. */
        public static final Zone NONE =
                new Zone("", "", DnsView.Provider.NONE, List.of(), Collections.emptySortedMap(), group -> null);
    }
}
