package org.haarbiter.master.admin;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.haarbiter.common.api.DnsNamesView;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.WhyView;
import org.haarbiter.common.model.Problem;
import org.haarbiter.master.core.rules.forecast.MasterPlacement;
import org.jspecify.annotations.Nullable;

/**
 * The data that a view needs in addition to the arbiter's state.
 *
 * @param cluster the arbiter cluster's ID
 * @param name this master's name
 * @param leader the leader's name; empty while there is none
 * @param term the Raft term
 * @param appliedIndex the last log index that this master has applied
 * @param masters every voter, as this master sees it
 * @param timestamps when this master became leader, and when its certificate expires
 * @param zone the managed DNS zone
 * @param clientParameters the masters' part of a URL of {@code ha-client}; empty if they have no Sentinel port
 * @param lastSwitch returns a group's latest switch within the last year that changed the primary, or null
 * @param groupProblems returns the group problems that do not come from member reports, such as rejected heartbeats and
 *     DNS checks
 * @param fleetProblems this master's own problems, such as an unwritable audit log, and those that its followers have
 *     reported
 */
public record MasterInfo(
        String cluster,
        String name,
        String leader,
        long term,
        long appliedIndex,
        List<MasterView> masters,
        MastersView.Timestamps timestamps,
        Zone zone,
        String clientParameters,
        Function<String, WhyView.@Nullable CompletedSwitch> lastSwitch,
        Function<String, List<Problem>> groupProblems,
        List<Problem> fleetProblems) {
    public MasterInfo {
        masters = List.copyOf(masters);

        fleetProblems = List.copyOf(fleetProblems);
    }

    /** The sites of the voters, and which of them this master cannot reach. */
    MasterPlacement placement() {
        TreeMap<String, String> sites = new TreeMap<>();
        TreeSet<String> unreachable = new TreeSet<>();
        for (MasterView master : masters) {
            sites.put(master.name(), master.site());
            if (master.state().equals("unreachable")) {
                unreachable.add(master.name());
            }
        }
        return new MasterPlacement(sites, unreachable);
    }

    /**
     * The DNS zone that the masters manage.
     *
     * @param name the zone; empty if none is managed
     * @param providerLabel the zone's provider and its location, for operators; empty if there is no zone
     * @param provider how and where the zone is updated
     * @param templates the templates of a group's write name and read name; empty if there is no zone
     * @param sitesByRegion the sites for each client region, nearest first; empty if there are no regions
     * @param dnsStatus returns the state of a group's DNS records; null if it has none or this master is not the
     *     leader. A function, so that the cost of a query for one group does not depend on the fleet size
     */
    public record Zone(
            String name,
            String providerLabel,
            DnsView.Provider provider,
            List<String> templates,
            SortedMap<String, List<String>> sitesByRegion,
            Function<String, @Nullable DnsNamesView> dnsStatus) {
        /** No zone is managed. */
        public static final Zone NONE =
                new Zone("", "", DnsView.Provider.NONE, List.of(), Collections.emptySortedMap(), group -> null);
    }
}
