package org.haarbiter.master.core.endpoints;

import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.CheckKind;

/** Builds endpoint groups for tests. */
public final class EndpointGroupFixture {
    public static final EndpointCheck CHECK =
            new EndpointCheck(CheckKind.TCP, 443, "", "", 0, "", "", false, false, 1_000, 500, 2, 3);

    private EndpointGroup.Mode mode = EndpointGroup.Mode.ALL;
    private int minHealthy = 1;
    private final TreeMap<String, Long> loads = new TreeMap<>();
    private final TreeMap<String, CheckedEndpoint> endpoints = new TreeMap<>();

    public EndpointGroupFixture firstMode() {
        mode = EndpointGroup.Mode.FIRST;
        return this;
    }

    public EndpointGroupFixture minHealthy(int count) {
        minHealthy = count;
        return this;
    }

    public EndpointGroupFixture load(String region, long load) {
        loads.put(region, load);
        return this;
    }

    /** Adds an endpoint whose address ends with the new endpoint count. */
    public EndpointGroupFixture with(String name, String site, int weight, int order, long capacity) {
        endpoints.put(
                name,
                new CheckedEndpoint(
                        "10.0.0." + (endpoints.size() + 1),
                        site,
                        weight,
                        order,
                        capacity,
                        CheckedEndpoint.unchecked(false, 0, null)));
        return this;
    }

    public EndpointGroupFixture with(String name) {
        return with(name, "", 1, 0, 0);
    }

    public EndpointGroupFixture with(String name, String site) {
        return with(name, site, 1, 0, 0);
    }

    /** The group as an operator would submit it. */
    public EndpointGroup desired(String name) {
        return new EndpointGroup(name, 5, mode, minHealthy, CHECK, loads, 0, 0, endpoints);
    }

    /** The group after it was committed at log index 1. */
    public EndpointGroup build() {
        return desired("web").mergedWith(null, 1, 0);
    }

    /** The group after the masters found the given endpoints healthy and all others unhealthy. */
    public EndpointGroup withHealthy(String... healthy) {
        return withHealthy(build(), healthy);
    }

    public static EndpointGroup withHealthy(EndpointGroup group, String... healthy) {
        SortedMap<String, EndpointGroup.HealthVerdict> verdicts = new TreeMap<>();
        for (String endpoint : group.endpoints().keySet()) {
            boolean isHealthy = java.util.List.of(healthy).contains(endpoint);
            verdicts.put(endpoint, new EndpointGroup.HealthVerdict(isHealthy, isHealthy ? "answered" : "refused"));
        }
        return group.withVerdicts(verdicts, 1);
    }

    public static CheckedEndpoint.ManualOverride override(CheckedEndpoint.OverrideMode mode) {
        return new CheckedEndpoint.ManualOverride(mode, "ann", "work", 2);
    }
}
