package org.haarbiter.master.core.endpoints;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of a non-database service, such as an application front end or outbound gateways. A DNS name resolves
 * to the usable addresses. The masters check each address; the leader decides from the results of a quorum, and logs
 * the decision. Immutable.
 *
 * <p>The {@link CheckedEndpoint.State#served served} endpoints are derived from the previous state and the check
 * results. The eligible endpoints are served if there are {@code minHealthy} of them, and at least one. If there are
 * fewer, no further endpoint is removed: served endpoints stay regardless of health, and eligible ones are added. So
 * the name always resolves, and a failure of all endpoints at once, or of the masters' network, redirects no clients.
 *
 * @param name the group's name, which is also its DNS name, relative to the zone
 * @param ttlSeconds the TTL of the records, 0 to 86400
 * @param mode which of the served endpoints the name resolves to
 * @param minHealthy with fewer eligible endpoints than this, no endpoint is removed; 0 counts as 1
 * @param check the health check of each endpoint
 * @param loads the peak load of each region's clients, in the unit of the endpoints' capacities. The empty name stands
 *     for clients outside any region. A missing region's load is unknown, and not limited
 * @param setIndex the log index of the entry by which an operator last set the group
 * @param dnsIndex the log index of the latest entry that may have changed the group's DNS records
 * @param endpoints the endpoints, by name
 */
public record EndpointGroup(
        String name,
        int ttlSeconds,
        Mode mode,
        int minHealthy,
        EndpointCheck check,
        SortedMap<String, Long> loads,
        long setIndex,
        long dnsIndex,
        SortedMap<String, CheckedEndpoint> endpoints) {

    /** The maximum number of endpoints in a group. */
    public static final int MAX_ENDPOINTS = 64;

    /**
     * The maximum number of endpoints in all groups together, since each master reports on every endpoint to the
     * leader.
     */
    public static final int MAX_TOTAL_ENDPOINTS = 2_000;

    /** The verdict of a quorum of masters on an endpoint, with the reason. */
    public record HealthVerdict(boolean healthy, String reason) {}

    /** Which endpoints the name resolves to. */
    public enum Mode {
        /** All served endpoints. */
        ALL,
        /** The endpoints of the lowest {@link CheckedEndpoint#order} that has a served endpoint. */
        FIRST
    }

    public EndpointGroup {
        loads = Collections.unmodifiableSortedMap(new TreeMap<>(loads));
        endpoints = Collections.unmodifiableSortedMap(new TreeMap<>(endpoints));
    }

    /** The reason why this group is invalid, as a sentence with the setting and its value; null if it is valid. */
    public @Nullable String problem() {
        if (ttlSeconds < 0 || ttlSeconds > 86_400) {
            return "ttl-seconds: " + ttlSeconds + " (must be 0 to 86400)";
        }
        if (endpoints.isEmpty() || endpoints.size() > MAX_ENDPOINTS) {
            return "endpoints: " + endpoints.size() + " (must be 1 to " + MAX_ENDPOINTS + ")";
        }
        if (minHealthy < 0 || minHealthy > endpoints.size()) {
            return "min-healthy: " + minHealthy + " (must be 0 to " + endpoints.size() + ", the number of endpoints)";
        }
        String checkProblem = check.problem();
        if (checkProblem != null) {
            return "check: " + checkProblem;
        }
        TreeMap<String, String> byAddress = new TreeMap<>();
        boolean hasCapacities = false;
        for (Map.Entry<String, CheckedEndpoint> entry : endpoints.entrySet()) {
            String problem = entry.getValue().problem();
            if (problem != null) {
                return "endpoint " + entry.getKey() + ": " + problem;
            }
            String duplicate = byAddress.put(entry.getValue().address(), entry.getKey());
            if (duplicate != null) {
                return "endpoint " + entry.getKey() + ": address: "
                        + entry.getValue().address() + " (already used by " + duplicate + ")";
            }
            hasCapacities |= entry.getValue().capacity() > 0;
        }
        for (Map.Entry<String, Long> load : loads.entrySet()) {
            if (load.getValue() < 1 || load.getValue() > CheckedEndpoint.MAX_CAPACITY) {
                return "load of " + (load.getKey().isEmpty() ? "clients outside any region" : "region " + load.getKey())
                        + ": " + load.getValue() + " (must be 1 to " + CheckedEndpoint.MAX_CAPACITY + ")";
            }
        }
        if (!loads.isEmpty() && !hasCapacities) {
            return "loads: " + loads + " (at least one endpoint must have a capacity)";
        }
        return allExcludedProblem();
    }

    /** The reason why this override is not allowed; null if it is. */
    public @Nullable String overrideProblem(String endpoint, CheckedEndpoint.@Nullable ManualOverride override) {
        CheckedEndpoint current = endpoints.get(endpoint);
        if (current == null) {
            return "no endpoint '" + endpoint + "' in '" + name + "' (known: " + String.join(", ", endpoints.keySet())
                    + ")";
        }
        if (override == null || !override.mode().excludes() || current.isExcluded()) {
            return null;
        }
        boolean hasOtherEligible = endpoints.entrySet().stream()
                .anyMatch(e -> !e.getKey().equals(endpoint) && e.getValue().isEligible());
        String alternative = endpoints.keySet().stream()
                .filter(e -> !e.equals(endpoint))
                .findFirst()
                .orElse(endpoint);
        return hasOtherEligible
                ? null
                : "no other endpoint of '" + name
                        + "' is healthy, and the name must resolve to at least one (fix another, or force"
                        + " one up: hactl endpoint override " + name + " " + alternative + " --up --reason ...)";
    }

    private @Nullable String allExcludedProblem() {
        return endpoints.values().stream().allMatch(CheckedEndpoint::isExcluded)
                ? "endpoints: " + String.join(", ", endpoints.keySet())
                        + " (at least one must not be drained or forced down, so that the name resolves)"
                : null;
    }

    /**
     * The group as an operator sets it, keeping the state of existing endpoints. In a new group all endpoints are
     * served until they are checked. An endpoint that is added later, or has moved, is served only once it is healthy.
     * An added endpoint has an override only if an undo restores it.
     *
     * @param before the previous group of this name; null if there is none
     */
    public EndpointGroup mergedWith(@Nullable EndpointGroup before, long index, long timestampMillis) {
        TreeMap<String, CheckedEndpoint> merged = new TreeMap<>();
        endpoints.forEach((endpoint, desired) -> {
            CheckedEndpoint previous = before == null ? null : before.endpoints.get(endpoint);
            boolean addressChanged = previous != null && !previous.address().equals(desired.address());
            CheckedEndpoint.State state;
            if (previous == null || addressChanged) {
                CheckedEndpoint.ManualOverride override =
                        (previous == null ? desired : previous).state().override();
                state = CheckedEndpoint.unchecked(before == null, timestampMillis, override);
            } else if (before != null && !before.check.equals(check)) {
                // Results of the old check do not apply to the new one. Served endpoints stay in service until it has
                // run.
                state = CheckedEndpoint.unchecked(
                        previous.state().served(),
                        timestampMillis,
                        previous.state().override());
            } else {
                state = previous.state();
            }
            merged.put(endpoint, desired.withState(state));
        });
        return new EndpointGroup(
                name,
                ttlSeconds,
                mode,
                minHealthy,
                check,
                loads,
                index,
                before == null ? 0 : before.dnsIndex,
                selectServed(merged));
    }

    /** The group after these verdicts. Verdicts on endpoints that the group no longer has are ignored. */
    public EndpointGroup withVerdicts(SortedMap<String, HealthVerdict> verdicts, long timestampMillis) {
        TreeMap<String, CheckedEndpoint> updated = new TreeMap<>(endpoints);
        verdicts.forEach((endpoint, verdict) -> updated.computeIfPresent(
                endpoint,
                (key, previous) -> previous.withState(new CheckedEndpoint.State(
                        verdict.healthy() ? CheckedEndpoint.Health.HEALTHY : CheckedEndpoint.Health.UNHEALTHY,
                        verdict.reason(),
                        timestampMillis,
                        previous.state().served(),
                        previous.state().override()))));
        return withEndpoints(selectServed(updated));
    }

    /** The group with a manual override of an endpoint; null clears the override. */
    public EndpointGroup withOverride(String endpoint, CheckedEndpoint.@Nullable ManualOverride override) {
        TreeMap<String, CheckedEndpoint> updated = new TreeMap<>(endpoints);
        updated.computeIfPresent(endpoint, (key, previous) -> previous.withOverride(override));
        return withEndpoints(selectServed(updated));
    }

    private EndpointGroup withEndpoints(SortedMap<String, CheckedEndpoint> changed) {
        return new EndpointGroup(name, ttlSeconds, mode, minHealthy, check, loads, setIndex, dnsIndex, changed);
    }

    /** The group, marked with the index of an entry that may have changed its DNS records. */
    public EndpointGroup withDnsIndex(long index) {
        return new EndpointGroup(name, ttlSeconds, mode, minHealthy, check, loads, setIndex, index, endpoints);
    }

    private SortedMap<String, CheckedEndpoint> selectServed(SortedMap<String, CheckedEndpoint> checkedEndpoints) {
        long eligibleCount = checkedEndpoints.values().stream()
                .filter(CheckedEndpoint::isEligible)
                .count();
        boolean enough = eligibleCount >= Math.max(1, minHealthy);
        TreeMap<String, CheckedEndpoint> result = new TreeMap<>();
        checkedEndpoints.forEach((endpoint, checked) -> result.put(
                endpoint,
                checked.withServed(
                        checked.isEligible() || (!enough && checked.state().served() && !checked.isExcluded()))));
        if (result.values().stream().noneMatch(checked -> checked.state().served())) {
            // An operator has taken out every served endpoint. A possibly unhealthy endpoint is better than none.
            result.replaceAll((endpoint, checked) -> checked.withServed(!checked.isExcluded()));
        }
        return result;
    }

    /** The endpoints that clients may be sent to. */
    public SortedSet<String> served() {
        TreeSet<String> names = new TreeSet<>();
        endpoints.forEach((endpoint, checked) -> {
            if (checked.state().served()) {
                names.add(endpoint);
            }
        });
        return Collections.unmodifiableSortedSet(names);
    }

    /**
     * The addresses that the name resolves to; never empty.
     *
     * @param sitesByRegion each region's sites, nearest first; if empty, all clients get the same addresses
     * @return the sorted addresses by region, and under the empty name for clients outside any region
     */
    public SortedMap<String, List<String>> addresses(SortedMap<String, List<String>> sitesByRegion) {
        TreeMap<String, List<String>> addresses = new TreeMap<>();
        EndpointWeights.of(this, sitesByRegion).perMille().forEach((region, shares) -> {
            TreeSet<String> regionAddresses = new TreeSet<>();
            for (String endpoint : shares.keySet()) {
                CheckedEndpoint checked = endpoints.get(endpoint);
                if (checked != null) {
                    regionAddresses.add(checked.address());
                }
            }
            addresses.put(region, List.copyOf(regionAddresses));
        });
        return addresses;
    }

    /** True if both groups have the same DNS records. */
    public boolean hasSameDnsAs(EndpointGroup other) {
        if (ttlSeconds != other.ttlSeconds
                || mode != other.mode
                || !loads.equals(other.loads)
                || !endpoints.keySet().equals(other.endpoints.keySet())) {
            return false;
        }
        return endpoints.entrySet().stream().allMatch(entry -> {
            CheckedEndpoint otherEndpoint = other.endpoints.get(entry.getKey());
            return otherEndpoint != null
                    && otherEndpoint.withState(entry.getValue().state()).equals(entry.getValue())
                    && otherEndpoint.state().served()
                            == entry.getValue().state().served();
        });
    }

    /** The changes since the given state, as text for operators; empty if no visible change happened. */
    public String describeChanges(EndpointGroup before) {
        List<String> changes = new ArrayList<>();
        endpoints.forEach((endpoint, checked) -> {
            CheckedEndpoint previous = before.endpoints.get(endpoint);
            if (previous == null || previous.state().equals(checked.state())) {
                return;
            }
            List<String> parts = new ArrayList<>();
            if (previous.state().health() != checked.state().health()) {
                parts.add("is "
                        + (checked.state().health() == CheckedEndpoint.Health.HEALTHY ? "healthy" : "unhealthy")
                        + " (" + checked.state().reason() + ")");
            }
            if (previous.state().served() != checked.state().served()) {
                parts.add(checked.state().served() ? "clients are sent to it" : "clients are no longer sent to it");
            } else if (checked.state().served() && !checked.isEligible()) {
                parts.add("clients are still sent to it, because "
                        + (minHealthy > 1 ? "fewer than " + minHealthy : "none") + " would be left");
            } else if (checked.state().override() != null) {
                parts.add("it stays " + checked.state().override().mode().describe());
            }
            changes.add(endpoint + " " + String.join(", ", parts));
        });
        return String.join("; ", changes);
    }

    /** The group as text for operators. */
    public String describe() {
        List<String> descriptions = new ArrayList<>();
        endpoints.forEach((endpoint, checked) -> descriptions.add(
                endpoint + " " + checked.address() + (checked.site().isEmpty() ? "" : " in " + checked.site())));
        return String.join(", ", descriptions) + "; " + (mode == Mode.ALL ? "all" : "the first")
                + " of the healthy endpoints, at least " + Math.max(1, minHealthy) + "; " + check.describe() + " every "
                + check.intervalMillis() + " ms";
    }
}
