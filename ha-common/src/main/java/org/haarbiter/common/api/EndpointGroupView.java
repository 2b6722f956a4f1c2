package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.Problem;

/**
 * An endpoint group.
 *
 * @param name the group name, which is also its DNS name relative to the zone
 * @param settings the configured settings
 * @param endpoints sorted by name
 * @param shares each endpoint's per-mille share of a region's traffic, by region (empty key: clients without a region)
 *     and endpoint
 * @param problems most severe first; empty while all endpoints are healthy
 */
public record EndpointGroupView(
        String name,
        EndpointGroupSpec settings,
        List<EndpointView> endpoints,
        SortedMap<String, SortedMap<String, Integer>> shares,
        List<Problem> problems) {

    public EndpointGroupView {
        endpoints = List.copyOf(endpoints);
        shares = Collections.unmodifiableSortedMap(new TreeMap<>(shares));
        problems = List.copyOf(problems);
    }

    /**
     * One endpoint.
     *
     * @param name its name in the group
     * @param address its address
     * @param site its site; empty if not given
     * @param health the verdict of a quorum of masters: "healthy", "unhealthy" or "unchecked"
     * @param sinceMillis the time of that verdict, by the wall clock of the leader at the time
     * @param healthReason what the masters reported at that time
     * @param served whether clients may be sent to the endpoint
     * @param override the manual override: {@code drained}, {@code forced up} or {@code forced down}; empty if there is
     *     none
     * @param actor the operator who set the override; empty if there is none
     * @param reason the reason for the override; empty if there is none
     * @param sharePerMille the endpoint's per-mille share of all traffic
     * @param checkResults each master's current result; empty in a follower's response
     */
    public record EndpointView(
            String name,
            String address,
            String site,
            String health,
            long sinceMillis,
            String healthReason,
            boolean served,
            String override,
            String actor,
            String reason,
            int sharePerMille,
            List<CheckResult> checkResults) {
        public EndpointView {
            checkResults = List.copyOf(checkResults);
        }
    }

    /**
     * One master's health check result for an endpoint.
     *
     * @param master the master name
     * @param result "healthy", "unhealthy" or "unknown"
     * @param detail the result of the master's last check; empty if it reports none
     */
    public record CheckResult(String master, String result, String detail) {}
}
