package org.haarbiter.master.core.state;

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
 * The addresses of a service that isn't a database, such as an application's front end or outbound gateways. A DNS name holds the
 * usable addresses. The masters check each address; the leader decides by the findings of a quorum, and the decision stands in the
 * log. Immutable.
 *
 * <p>The {@link CheckedEndpoint.State#served served} endpoints follow from the previous state and the findings. The fit endpoints
 * are served if there are {@code minHealthy} of them, and at least one. If there are fewer, no further endpoint is taken out: served
 * endpoints stay, whatever their health, and fit endpoints are added. So a name is never empty, and a fault of all endpoints at
 * once, or of the masters' network, moves no clients.
 *
 * @param name the group's name, which is also its name in the DNS, relative to the zone
 * @param ttlSeconds for how long resolvers may keep the name, 0 to 86400
 * @param mode which of the served endpoints the name holds
 * @param minHealthy with fewer fit endpoints than this, no endpoint is taken out; 0 counts as 1
 * @param check the check of each endpoint
 * @param loads the peak load of each region's clients, in the unit of the endpoints' capacities. The empty name stands for clients
 *     of no region. A missing region's load is unknown, and not limited
 * @param setIndex the log index of the entry by which an operator last set the group
 * @param namesIndex the log index of the newest entry that may have changed what the group's name holds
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
        long namesIndex,
        SortedMap<String, CheckedEndpoint> endpoints) {

    /** The maximum number of endpoints in a group. */
    public static final int MOST_ENDPOINTS = 64;

    /** The maximum number of endpoints in all groups together, since each master reports on every endpoint to the leader. */
    public static final int MOST_IN_ALL = 2_000;

    /** The finding of a quorum of masters on an endpoint, with the reason. */
    public record Judgement(boolean healthy, String why) {}

    /** Which endpoints the name holds. */
    public enum Mode {
        /** All served endpoints. */
        ALL,
        /** The endpoints of the lowest {@link CheckedEndpoint#order} that has a served endpoint. */
        FIRST
    }

    /** Copies the collections. */
    public EndpointGroup {
        loads = Collections.unmodifiableSortedMap(new TreeMap<>(loads));
        endpoints = Collections.unmodifiableSortedMap(new TreeMap<>(endpoints));
    }

    /** The reason why this group is invalid, as a sentence with the setting and its value; null if it is valid. */
    public @Nullable String problem() {
        if (ttlSeconds < 0 || ttlSeconds > 86_400) {
            return "ttl-seconds: " + ttlSeconds + " (must be 0 to 86400)";
        }
        if (endpoints.isEmpty() || endpoints.size() > MOST_ENDPOINTS) {
            return "endpoints: " + endpoints.size() + " (must be 1 to " + MOST_ENDPOINTS + ")";
        }
        if (minHealthy < 0 || minHealthy > endpoints.size()) {
            return "min-healthy: " + minHealthy + " (must be 0 to " + endpoints.size() + ", as many as there are)";
        }
        String inCheck = check.problem();
        if (inCheck != null) {
            return "check: " + inCheck;
        }
        TreeMap<String, String> byAddress = new TreeMap<>();
        boolean capacities = false;
        for (Map.Entry<String, CheckedEndpoint> each : endpoints.entrySet()) {
            String problem = each.getValue().problem();
            if (problem != null) {
                return "endpoint " + each.getKey() + ": " + problem;
            }
            String twin = byAddress.put(each.getValue().address(), each.getKey());
            if (twin != null) {
                return "endpoint " + each.getKey() + ": address: "
                        + each.getValue().address() + " (is that of " + twin + " already)";
            }
            capacities |= each.getValue().capacity() > 0;
        }
        for (Map.Entry<String, Long> load : loads.entrySet()) {
            if (load.getValue() < 1 || load.getValue() > CheckedEndpoint.MOST_CAPACITY) {
                return "load of " + (load.getKey().isEmpty() ? "everybody" : "region " + load.getKey()) + ": "
                        + load.getValue() + " (must be 1 to " + CheckedEndpoint.MOST_CAPACITY + ")";
            }
        }
        if (!loads.isEmpty() && !capacities) {
            return "loads: " + loads + " (need the capacity of an endpoint at least to be held against)";
        }
        return keptOutProblem();
    }

    /** The reason why an operator may not give this order; null if nothing speaks against it. */
    public @Nullable String orderProblem(String endpoint, CheckedEndpoint.@Nullable ByHand order) {
        CheckedEndpoint present = endpoints.get(endpoint);
        if (present == null) {
            return "no endpoint '" + endpoint + "' in '" + name + "' (known: " + String.join(", ", endpoints.keySet())
                    + ")";
        }
        if (order == null || !order.order().keepsOut() || present.keptOut()) {
            return null;
        }
        boolean other = endpoints.entrySet().stream()
                .anyMatch(each ->
                        !each.getKey().equals(endpoint) && each.getValue().fit());
        String instead = endpoints.keySet().stream()
                .filter(each -> !each.equals(endpoint))
                .findFirst()
                .orElse(endpoint);
        return other
                ? null
                : "no other endpoint of '" + name
                        + "' is healthy, and a name must lead somewhere (mend another, or hold"
                        + " one in: hactl endpoint hold " + name + " " + instead + " --in --reason ...)";
    }

    private @Nullable String keptOutProblem() {
        return endpoints.values().stream().allMatch(CheckedEndpoint::keptOut)
                ? "endpoints: " + String.join(", ", endpoints.keySet())
                        + " (one at least must not be drained or held out: a name must lead somewhere)"
                : null;
    }

    /**
     * The group as an operator sets it, with the known state of the endpoints that stay. In a new group all endpoints are served until
     * they are checked. An endpoint that joins later, or has moved, waits until it is found healthy.
     *
     * @param before the previous group of this name; null if there is none
     */
    public EndpointGroup after(@Nullable EndpointGroup before, long index, long wallMillis) {
        TreeMap<String, CheckedEndpoint> merged = new TreeMap<>();
        endpoints.forEach((endpoint, wanted) -> {
            CheckedEndpoint was = before == null ? null : before.endpoints.get(endpoint);
            boolean moved = was != null && !was.address().equals(wanted.address());
            CheckedEndpoint.State state;
            if (was == null || moved) {
                CheckedEndpoint.ByHand byHand = was == null ? null : was.state().byHand();
                state = CheckedEndpoint.unchecked(before == null, wallMillis, byHand);
            } else if (before != null && !before.check.equals(check)) {
                // What another check found tells nothing of this one; whoever serves goes on until it has looked.
                state = CheckedEndpoint.unchecked(
                        was.state().served(), wallMillis, was.state().byHand());
            } else {
                state = was.state();
            }
            merged.put(endpoint, wanted.withState(state));
        });
        return new EndpointGroup(
                name,
                ttlSeconds,
                mode,
                minHealthy,
                check,
                loads,
                index,
                before == null ? 0 : before.namesIndex,
                settled(merged));
    }

    /** The group after these judgements of the masters. Judgements on endpoints that the group no longer has are ignored. */
    EndpointGroup judged(SortedMap<String, Judgement> judgements, long wallMillis) {
        TreeMap<String, CheckedEndpoint> judged = new TreeMap<>(endpoints);
        judgements.forEach((endpoint, found) -> judged.computeIfPresent(
                endpoint,
                (key, was) -> was.withState(new CheckedEndpoint.State(
                        found.healthy() ? CheckedEndpoint.Health.HEALTHY : CheckedEndpoint.Health.UNHEALTHY,
                        found.why(),
                        wallMillis,
                        was.state().served(),
                        was.state().byHand()))));
        return withEndpoints(settled(judged));
    }

    /** The group after an operator's order for an endpoint; a null order ends the present order. */
    public EndpointGroup ordered(String endpoint, CheckedEndpoint.@Nullable ByHand order) {
        TreeMap<String, CheckedEndpoint> ordered = new TreeMap<>(endpoints);
        ordered.computeIfPresent(endpoint, (key, was) -> was.withByHand(order));
        return withEndpoints(settled(ordered));
    }

    private EndpointGroup withEndpoints(SortedMap<String, CheckedEndpoint> changed) {
        return new EndpointGroup(name, ttlSeconds, mode, minHealthy, check, loads, setIndex, namesIndex, changed);
    }

    /** The group, marked with the index of an entry that may have changed what its name holds. */
    EndpointGroup named(long index) {
        return new EndpointGroup(name, ttlSeconds, mode, minHealthy, check, loads, setIndex, index, endpoints);
    }

    private SortedMap<String, CheckedEndpoint> settled(SortedMap<String, CheckedEndpoint> found) {
        long fit = found.values().stream().filter(CheckedEndpoint::fit).count();
        boolean enough = fit >= Math.max(1, minHealthy);
        TreeMap<String, CheckedEndpoint> settled = new TreeMap<>();
        found.forEach((endpoint, each) -> settled.put(
                endpoint, each.withServed(each.fit() || (!enough && each.state().served() && !each.keptOut()))));
        if (settled.values().stream().noneMatch(each -> each.state().served())) {
            // Whoever served is gone, by a person's hand: better one that may not answer than none.
            settled.replaceAll((endpoint, each) -> each.withServed(!each.keptOut()));
        }
        return settled;
    }

    /** The endpoints that clients may be sent to. */
    public SortedSet<String> served() {
        TreeSet<String> names = new TreeSet<>();
        endpoints.forEach((endpoint, each) -> {
            if (each.state().served()) {
                names.add(endpoint);
            }
        });
        return Collections.unmodifiableSortedSet(names);
    }

    /** The endpoints that are served only because too few are fit. */
    public SortedSet<String> keptForWantOfBetter() {
        TreeSet<String> names = new TreeSet<>(served());
        names.removeIf(endpoint -> {
            CheckedEndpoint each = endpoints.get(endpoint);
            return each != null && each.fit();
        });
        return Collections.unmodifiableSortedSet(names);
    }

    /**
     * The addresses that the name holds, never none.
     *
     * @param sitesByRegion each region's sites, the nearest first; without any, the name is the same for all clients
     * @return the sorted addresses by region, and under the empty name for clients of no region
     */
    public SortedMap<String, List<String>> addresses(SortedMap<String, List<String>> sitesByRegion) {
        TreeMap<String, List<String>> addresses = new TreeMap<>();
        EndpointShares.of(this, sitesByRegion).perMille().forEach((region, shares) -> {
            TreeSet<String> held = new TreeSet<>();
            for (String endpoint : shares.keySet()) {
                CheckedEndpoint each = endpoints.get(endpoint);
                if (each != null) {
                    held.add(each.address());
                }
            }
            addresses.put(region, List.copyOf(held));
        });
        return addresses;
    }

    /** True if this group's name holds the same as the other group's name. */
    boolean namedAs(EndpointGroup other) {
        if (ttlSeconds != other.ttlSeconds
                || mode != other.mode
                || !loads.equals(other.loads)
                || !endpoints.keySet().equals(other.endpoints.keySet())) {
            return false;
        }
        return endpoints.entrySet().stream().allMatch(each -> {
            CheckedEndpoint there = other.endpoints.get(each.getKey());
            return there != null
                    && there.withState(each.getValue().state()).equals(each.getValue())
                    && there.state().served() == each.getValue().state().served();
        });
    }

    /** The changes since the given state, as text for operators; empty if no visible change happened. */
    String changedFrom(EndpointGroup before) {
        List<String> changes = new ArrayList<>();
        endpoints.forEach((endpoint, each) -> {
            CheckedEndpoint was = before.endpoints.get(endpoint);
            if (was == null || was.state().equals(each.state())) {
                return;
            }
            List<String> words = new ArrayList<>();
            if (was.state().health() != each.state().health()) {
                words.add("is "
                        + (each.state().health() == CheckedEndpoint.Health.HEALTHY ? "healthy" : "unhealthy")
                        + " (" + each.state().why() + ")");
            }
            if (was.state().served() != each.state().served()) {
                words.add(each.state().served() ? "clients are sent to it" : "no clients are sent to it any more");
            } else if (each.state().served() && !each.fit()) {
                words.add("clients are sent to it all the same, since fewer than " + Math.max(1, minHealthy)
                        + " would be left");
            } else if (each.state().byHand() != null) {
                words.add("it stays " + each.state().byHand().order().words());
            }
            changes.add(endpoint + " " + String.join(", ", words));
        });
        return String.join("; ", changes);
    }

    /** The group as text for operators. */
    public String words() {
        List<String> each = new ArrayList<>();
        endpoints.forEach((endpoint, at) ->
                each.add(endpoint + " " + at.address() + (at.site().isEmpty() ? "" : " in " + at.site())));
        return String.join(", ", each) + "; " + (mode == Mode.ALL ? "all" : "the first") + " of the healthy, "
                + Math.max(1, minHealthy) + " at least; " + check.words() + " every " + check.intervalMillis() + " ms";
    }
}
