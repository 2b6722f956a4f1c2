package org.haarbiter.master.core.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.core.endpoints.CheckedEndpoint.OverrideMode;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class EndpointGroupTest {
    private static final SortedMap<String, List<String>> NO_REGIONS = new TreeMap<>();
    private static final SortedMap<String, List<String>> REGIONS =
            new TreeMap<>(Map.of("north", List.of("n1", "s1"), "south", List.of("s1", "n1")));

    private static EndpointGroupFixture threeEndpoints() {
        return new EndpointGroupFixture().with("a").with("b").with("c");
    }

    private static List<String> defaultAddresses(EndpointGroup group) {
        return group.addresses(NO_REGIONS).getOrDefault("", List.of());
    }

    // Serving endpoints

    @Test
    void newGroupServesAllEndpointsUntilChecked() {
        assertThat(threeEndpoints().build().served()).containsExactly("a", "b", "c");
    }

    @Test
    void servesOnlyHealthyEndpoints() {
        assertThat(threeEndpoints().withHealthy("a", "c").served()).containsExactly("a", "c");
        assertThat(defaultAddresses(threeEndpoints().withHealthy("a", "c"))).containsExactly("10.0.0.1", "10.0.0.3");
    }

    @Test
    void uncheckedEndpointStaysServedBesideHealthyOne() {
        EndpointGroup group = threeEndpoints()
                .build()
                .withVerdicts(new TreeMap<>(Map.of("a", new EndpointGroup.HealthVerdict(true, ""))), 1);
        assertThat(group.served()).containsExactly("a", "b", "c");
    }

    @Test
    void allEndpointsStayWhenAllFailAtOnce() {
        EndpointGroup group = threeEndpoints().withHealthy();
        assertThat(group.served()).containsExactly("a", "b", "c");
    }

    @Test
    void lastFailedEndpointStaysUntilAnotherRecovers() {
        EndpointGroup lastServed = EndpointGroupFixture.withHealthy(
                EndpointGroupFixture.withHealthy(threeEndpoints().withHealthy("a", "b"), "b"));
        assertThat(lastServed.served()).containsExactly("b");
        assertThat(EndpointGroupFixture.withHealthy(lastServed, "c").served()).containsExactly("c");
    }

    @Test
    void belowMinHealthyEndpointsAreOnlyAdded() {
        EndpointGroup twoHealthy = threeEndpoints().minHealthy(2).withHealthy("a", "b");
        assertThat(twoHealthy.served()).containsExactly("a", "b");
        EndpointGroup oneHealthy = EndpointGroupFixture.withHealthy(twoHealthy, "a");
        assertThat(oneHealthy.served()).containsExactly("a", "b");
        EndpointGroup otherHealthy = EndpointGroupFixture.withHealthy(oneHealthy, "c");
        assertThat(otherHealthy.served()).containsExactly("a", "b", "c");
        assertThat(EndpointGroupFixture.withHealthy(otherHealthy, "b", "c").served())
                .containsExactly("b", "c");
    }

    @Test
    void newOrMovedEndpointWaitsUntilHealthy() {
        EndpointGroup before = new EndpointGroupFixture().with("a").with("b").withHealthy("a", "b");
        EndpointGroup joined = threeEndpoints().desired("web").mergedWith(before, 7, 7);
        assertThat(joined.served()).containsExactly("a", "b");
        assertThat(EndpointGroupFixture.withHealthy(joined, "a", "b", "c").served())
                .containsExactly("a", "b", "c");

        EndpointGroup swapped =
                new EndpointGroupFixture().with("b").with("a").desired("web").mergedWith(before, 8, 8);
        // The endpoints have swapped addresses and neither has been checked, so both are served.
        assertThat(swapped.endpoints().values())
                .allSatisfy(
                        endpoint -> assertThat(endpoint.state().health()).isEqualTo(CheckedEndpoint.Health.UNCHECKED));
        assertThat(swapped.served()).containsExactly("a", "b");
    }

    @Test
    void weightChangeKeepsHealthState() {
        EndpointGroup before = threeEndpoints().withHealthy("a", "c");
        EndpointGroup after = new EndpointGroupFixture()
                .with("a", "", 5, 0, 0)
                .with("b")
                .with("c")
                .desired("web")
                .mergedWith(before, 7, 7);
        assertThat(after.served()).containsExactly("a", "c");
        assertThat(after.setIndex()).isEqualTo(7);
        assertThat(after.hasSameDnsAs(before)).isFalse();
    }

    @Test
    void changingCheckKeepsServedEndpoints() {
        EndpointGroup before = threeEndpoints().withHealthy("a", "c");
        EndpointGroup desired = threeEndpoints().desired("web");
        EndpointGroup after = new EndpointGroup(
                        "web",
                        5,
                        desired.mode(),
                        1,
                        new EndpointCheck(CheckKind.TCP, 80, "", "", 0, "", "", false, false, 1_000, 500, 2, 3),
                        desired.loads(),
                        0,
                        0,
                        desired.endpoints())
                .mergedWith(before, 7, 7);
        assertThat(after.served()).containsExactly("a", "c");
        assertThat(EndpointGroupFixture.withHealthy(after, "b").served()).containsExactly("b");
    }

    // Manual overrides

    @Test
    void drainedEndpointIsExcludedUntilUndrained() {
        EndpointGroup drained = threeEndpoints()
                .withHealthy("a", "b")
                .withOverride("a", EndpointGroupFixture.override(OverrideMode.DRAINED));
        assertThat(drained.served()).containsExactly("b");
        assertThat(EndpointGroupFixture.withHealthy(drained, "a", "b", "c").served())
                .containsExactly("b", "c");
        assertThat(drained.withOverride("a", null).served()).containsExactly("a", "b");
    }

    @Test
    void overrideTakesPrecedenceOverChecks() {
        EndpointGroup overridden = threeEndpoints()
                .withHealthy("a", "b")
                .withOverride("a", EndpointGroupFixture.override(OverrideMode.FORCED_UP))
                .withOverride("b", EndpointGroupFixture.override(OverrideMode.FORCED_DOWN));
        assertThat(EndpointGroupFixture.withHealthy(overridden, "b").served()).containsExactly("a");
        assertThat(EndpointGroupFixture.withHealthy(overridden, "b", "c").served())
                .containsExactly("a", "c");
        // Only the endpoint that is overridden as up is eligible.
        assertThat(EndpointGroupFixture.withHealthy(overridden).served()).containsExactly("a");
        assertThat(EndpointGroupFixture.withHealthy(overridden, "b")
                        .withOverride("a", null)
                        .served())
                .as("too few are eligible, so the served endpoints stay")
                .containsExactly("a");
    }

    @Test
    void lastHealthyEndpointCannotBeExcluded() {
        EndpointGroup group = threeEndpoints().withHealthy("a");
        assertThat(group.overrideProblem("a", EndpointGroupFixture.override(OverrideMode.DRAINED)))
                .contains("no other endpoint of 'web' is healthy")
                .contains("hactl endpoint override web b --up --reason ...");
        assertThat(group.overrideProblem("b", EndpointGroupFixture.override(OverrideMode.DRAINED)))
                .isNull();
        assertThat(group.withOverride("b", EndpointGroupFixture.override(OverrideMode.FORCED_UP))
                        .overrideProblem("a", EndpointGroupFixture.override(OverrideMode.FORCED_DOWN)))
                .isNull();
        assertThat(group.overrideProblem("d", EndpointGroupFixture.override(OverrideMode.DRAINED)))
                .isEqualTo("no endpoint 'd' in 'web' (known: a, b, c)");
    }

    @Test
    void servesAllRemainingWhenLastServedEndpointIsRemoved() {
        EndpointGroup group = threeEndpoints().withHealthy("a");
        EndpointGroup after = new EndpointGroupFixture()
                .with("x")
                .with("b")
                .with("c")
                .desired("web")
                .mergedWith(group, 7, 7);
        assertThat(after.served()).containsExactly("b", "c", "x");
    }

    @Test
    void rejectsGroupWithAllEndpointsDrained() {
        EndpointGroup before = threeEndpoints()
                .withHealthy("a", "b", "c")
                .withOverride("c", EndpointGroupFixture.override(OverrideMode.DRAINED));
        EndpointGroup desired = threeEndpoints().desired("web");
        TreeMap<String, CheckedEndpoint> onlyC = new TreeMap<>(desired.endpoints());
        onlyC.keySet().retainAll(List.of("c"));
        EndpointGroup after = new EndpointGroup(
                        "web", 5, EndpointGroup.Mode.ALL, 1, EndpointGroupFixture.CHECK, new TreeMap<>(), 0, 0, onlyC)
                .mergedWith(before, 7, 7);
        assertThat(after.problem()).contains("at least one must not be drained or forced down");
    }

    // DNS answers

    @Test
    void firstModeResolvesToLowestOrder() {
        EndpointGroupFixture fixture = new EndpointGroupFixture()
                .firstMode()
                .with("a", "", 1, 1, 0)
                .with("b", "", 1, 2, 0)
                .with("c", "", 1, 2, 0);
        assertThat(defaultAddresses(fixture.withHealthy("a", "b", "c"))).containsExactly("10.0.0.1");
        assertThat(defaultAddresses(fixture.withHealthy("b", "c"))).containsExactly("10.0.0.2", "10.0.0.3");
    }

    @Test
    void clientsUseNearestHealthySite() {
        EndpointGroupFixture fixture =
                new EndpointGroupFixture().with("n-a", "n1").with("n-b", "n1").with("s-a", "s1");
        assertThat(fixture.withHealthy("n-a", "n-b", "s-a").addresses(REGIONS))
                .isEqualTo(Map.of(
                        "", List.of("10.0.0.1", "10.0.0.2", "10.0.0.3"),
                        "north", List.of("10.0.0.1", "10.0.0.2"),
                        "south", List.of("10.0.0.3")));
        assertThat(fixture.withHealthy("n-a", "s-a").addresses(REGIONS)).containsEntry("north", List.of("10.0.0.1"));
        assertThat(fixture.withHealthy("s-a").addresses(REGIONS)).containsEntry("north", List.of("10.0.0.3"));
        assertThat(fixture.withHealthy().addresses(REGIONS).values()).noneMatch(List::isEmpty);
    }

    @Test
    void siteOutsideAllRegionsIsLastResort() {
        EndpointGroupFixture fixture =
                new EndpointGroupFixture().with("n-a", "n1").with("far", "overseas");
        assertThat(fixture.withHealthy("n-a", "far").addresses(REGIONS)).containsEntry("south", List.of("10.0.0.1"));
        assertThat(fixture.withHealthy("far").addresses(REGIONS)).containsEntry("south", List.of("10.0.0.2"));
    }

    @Test
    void excessLoadOverflowsToNextSite() {
        EndpointGroupFixture fixture = new EndpointGroupFixture()
                .load("north", 600)
                .load("south", 300)
                .with("n-a", "n1", 1, 0, 400)
                .with("n-b", "n1", 1, 0, 400)
                .with("s-a", "s1", 1, 0, 500);
        EndpointWeights healthy = EndpointWeights.of(fixture.withHealthy("n-a", "n-b", "s-a"), REGIONS);
        assertThat(healthy.capacityProblems()).isEmpty();
        assertThat(healthy.perMille().get("north")).isEqualTo(Map.of("n-a", 500, "n-b", 500));

        // One of two is left in the north. It takes 400 of 600, and the south has capacity for 200 besides its own 300.
        EndpointWeights degraded = EndpointWeights.of(fixture.withHealthy("n-a", "s-a"), REGIONS);
        assertThat(degraded.perMille().get("north")).isEqualTo(Map.of("n-a", 666, "s-a", 333));
        assertThat(degraded.perMille().get("south")).isEqualTo(Map.of("s-a", 1000));
        assertThat(degraded.capacityProblems())
                .singleElement()
                .returns(ProblemCode.ENDPOINT_CAPACITY_EXCEEDED, Problem::code)
                .asString()
                .contains("region north have a load of 600, more than n-a can handle: the excess goes to s-a");
        assertThat(fixture.withHealthy("n-a", "s-a").addresses(REGIONS))
                .containsEntry("north", List.of("10.0.0.1", "10.0.0.3"))
                .containsEntry("south", List.of("10.0.0.3"));

        // The north is down. Its 600 do not fit into a site with 300 of 500 in use, whichever region is evaluated
        // first.
        EndpointWeights siteLost = EndpointWeights.of(fixture.withHealthy("s-a"), REGIONS);
        assertThat(siteLost.perMille().get("north")).isEqualTo(Map.of("s-a", 1000));
        assertThat(siteLost.capacityProblems())
                .singleElement()
                .returns(ProblemCode.ENDPOINT_CAPACITY_EXCEEDED, Problem::code)
                .asString()
                .contains("region north have a load of 600, 400 more than all served endpoints can handle");
    }

    @Test
    void localTrafficTakesPrecedenceOverOverflow() {
        EndpointGroupFixture fixture = new EndpointGroupFixture()
                .load("north", 1_000)
                .load("south", 500)
                .with("n-a", "n1", 1, 0, 600)
                .with("s-a", "s1", 1, 0, 500);
        EndpointWeights shares = EndpointWeights.of(fixture.withHealthy("n-a", "s-a"), REGIONS);
        assertThat(shares.perMille().get("south")).isEqualTo(Map.of("s-a", 1000));
        assertThat(shares.capacityProblems())
                .extracting(Problem::message)
                .anyMatch(message -> message.contains("region north")
                        && message.contains("and 400 more than all served endpoints can handle"));
        assertThat(shares.capacityProblems())
                .extracting(Problem::message)
                .noneMatch(message -> message.contains("region south"));
    }

    @Test
    void excessLoadOverflowsToNextOrderWithoutRegions() {
        EndpointGroupFixture fixture = new EndpointGroupFixture()
                .firstMode()
                .load("", 1_000)
                .with("a", "", 1, 1, 800)
                .with("b", "", 1, 2, 800)
                .with("c", "", 1, 3, 800);
        EndpointWeights shares = EndpointWeights.of(fixture.withHealthy("a", "b", "c"), NO_REGIONS);
        assertThat(shares.perMille().get("")).isEqualTo(Map.of("a", 800, "b", 200));
    }

    @Test
    void trafficIsSharedByWeightUpToCapacity() {
        EndpointGroupFixture fixture = new EndpointGroupFixture()
                .load("", 1_000)
                .with("a", "", 8, 0, 500)
                .with("b", "", 1, 0, 0)
                .with("c", "", 1, 0, 0);
        EndpointWeights shares = EndpointWeights.of(fixture.withHealthy("a", "b", "c"), NO_REGIONS);
        assertThat(shares.perMille().get("")).isEqualTo(Map.of("a", 500, "b", 250, "c", 250));
        assertThat(shares.capacityProblems()).isEmpty();
        assertThat(shares.overallShares(fixture.build().loads())).isEqualTo(Map.of("a", 500, "b", 250, "c", 250));
    }

    @Test
    void tinyLoadReachesEveryEndpointDespiteExtremeWeights() {
        EndpointGroupFixture fixture = new EndpointGroupFixture().load("", 1).with("small", "", 1, 0, 1);
        for (int i = 1; i < EndpointGroup.MAX_ENDPOINTS; i++) {
            fixture.with("big-" + i, "", CheckedEndpoint.MAX_WEIGHT, 0, CheckedEndpoint.MAX_CAPACITY);
        }
        assertThat(defaultAddresses(fixture.build())).hasSize(EndpointGroup.MAX_ENDPOINTS);
        EndpointGroupFixture loaded = new EndpointGroupFixture()
                .load("", CheckedEndpoint.MAX_CAPACITY)
                .with("a", "", CheckedEndpoint.MAX_WEIGHT, 0, CheckedEndpoint.MAX_CAPACITY)
                .with("b", "", CheckedEndpoint.MAX_WEIGHT, 0, CheckedEndpoint.MAX_CAPACITY);
        assertThat(EndpointWeights.of(loaded.build(), NO_REGIONS).perMille().get(""))
                .isEqualTo(Map.of("a", 500, "b", 500));
    }

    // Validation

    @Test
    void invalidGroupIsRejectedWithSettingAndValue() {
        assertThat(new EndpointGroupFixture().desired("web").problem()).isEqualTo("endpoints: 0 (must be 1 to 64)");
        assertThat(threeEndpoints().minHealthy(4).build().problem())
                .isEqualTo("min-healthy: 4 (must be 0 to 3, the number of endpoints)");
        assertThat(threeEndpoints().with("d", "", 0, 0, 0).build().problem())
                .isEqualTo("endpoint d: weight: 0 (must be 1 to 1000)");
        assertThat(threeEndpoints().load("north", 5).build().problem())
                .contains("at least one endpoint must have a capacity");
        assertThat(threeEndpoints()
                        .with("d", "", 1, 0, 5)
                        .load("north", -5)
                        .build()
                        .problem())
                .isEqualTo("load of region north: -5 (must be 1 to 1000000000)");
        assertThat(threeEndpoints().build().problem()).isNull();
        EndpointGroup group = threeEndpoints().build();
        TreeMap<String, CheckedEndpoint> duplicates = new TreeMap<>(group.endpoints());
        duplicates.replace("b", java.util.Objects.requireNonNull(duplicates.get("a")));
        assertThat(new EndpointGroup("web", 5, group.mode(), 1, group.check(), group.loads(), 0, 0, duplicates)
                        .problem())
                .isEqualTo("endpoint b: address: 10.0.0.1 (already used by a)");
    }

    @Test
    void invalidCheckIsRejected() {
        assertThat(EndpointGroupFixture.CHECK.problem()).isNull();
        assertThat(check(CheckKind.HTTP, "/up", "", 200, "ok", false, 500).problem())
                .isNull();
        assertThat(check(CheckKind.HTTP, "up", "", 200, "", false, 500).problem())
                .startsWith("path: 'up'");
        assertThat(check(CheckKind.TCP, "/up", "", 0, "", false, 500).problem())
                .startsWith("path: '/up' (only for HTTP or HTTPS checks");
        assertThat(check(CheckKind.TCP, "", "", 200, "", false, 500).problem()).startsWith("expected-status: 200");
        assertThat(check(CheckKind.TLS, "", "", 0, "ok", false, 500).problem())
                .startsWith("expected-body: 2 characters");
        assertThat(check(CheckKind.HTTPS, "/", "", 0, "", true, 500).problem())
                .startsWith("certificate: trusted (requires host");
        assertThat(check(CheckKind.HTTP, "/", "a:80", 0, "", false, 500).problem())
                .startsWith("host: 'a:80'");
        assertThat(check(CheckKind.HTTP, "/a b", "", 0, "", false, 500).problem())
                .startsWith("path: '/a b'");
        assertThat(check(CheckKind.TCP, "", "", 0, "", false, 1_001).problem())
                .startsWith("timeout-millis: 1001 (must be 50 to interval-millis, 1000");
    }

    @Test
    void protocolSettingsAreRejectedForOtherKinds() {
        assertThat(problem(CheckKind.GRPC, "cart.example", "shop.Cart", true, true))
                .isNull();
        assertThat(problem(CheckKind.GRPC, "", "a b", false, false)).startsWith("service: 'a b' (must be");
        assertThat(problem(CheckKind.KAFKA, "", "a", false, false)).isEqualTo("service: 'a' (only for gRPC checks)");
        assertThat(problem(CheckKind.TCP, "", "", true, false)).startsWith("tls: true (only for protocol checks");
        assertThat(problem(CheckKind.KAFKA, "k.example", "", false, false)).startsWith("host: 'k.example' (only for");
        assertThat(problem(CheckKind.GRPC, "k.example", "", false, true)).startsWith("certificate: trusted (only for");
    }

    private static @Nullable String problem(CheckKind kind, String host, String service, boolean tls, boolean verify) {
        return new EndpointCheck(kind, 443, "", host, 0, "", service, tls, verify, 1_000, 500, 2, 3).problem();
    }

    private static EndpointCheck check(
            CheckKind kind,
            String path,
            String host,
            int status,
            String body,
            boolean verifyCertificate,
            int timeoutMillis) {
        return new EndpointCheck(
                kind, 443, path, host, status, body, "", false, verifyCertificate, 1_000, timeoutMillis, 2, 3);
    }
}
