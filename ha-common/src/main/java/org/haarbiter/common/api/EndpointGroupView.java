package org.haarbiter.common.api;

import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.Problem;

/**
 * A group of endpoints. {@code GET /v1/endpoints/NAME}.
 *
 * @param name the group's name, which is also its name in the DNS, relative to the zone
 * @param settings the settings that an operator has made
 * @param endpoints in the order of their names
 * @param shares each endpoint's part of a region's traffic in thousandths, by region (empty name: clients of no region) and endpoint
 * @param problems worst first; empty while all endpoints are healthy
 */
public record EndpointGroupView(
        String name,
        EndpointGroupSpec settings,
        List<EndpointView> endpoints,
        SortedMap<String, SortedMap<String, Integer>> shares,
        List<Problem> problems) {

    /** Copies the collections. */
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
     * @param site its data centre; empty if none is given
     * @param health the verdict of a quorum of masters: "healthy", "unhealthy" or "unchecked"
     * @param sinceMillis the time of that verdict, on the then leader's wall clock
     * @param healthReason what the masters said at that time
     * @param served whether clients may be sent to the endpoint
     * @param override the manual order: {@code drained}, {@code forced up} or {@code forced down}; empty if there is none
     * @param actor the operator who gave that order; empty if there is none
     * @param reason the reason for that order; empty if there is none
     * @param sharePerMille the endpoint's part of all traffic, in thousandths
     * @param checkResults each master's present finding; empty where a follower is asked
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
        /** Copies the list. */
        public EndpointView {
            checkResults = List.copyOf(checkResults);
        }
    }

    /**
     * One master's finding about an endpoint.
     *
     * @param master the master's name
     * @param result "healthy", "unhealthy" or "unknown"
     * @param detail the result of the master's last check; empty if it reports none
     */
    public record CheckResult(String master, String result, String detail) {}
}
