package org.haarbiter.master.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.master.codec.EndpointReportCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.DnsEntries;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Test;

/** Tests vote collection on m1, the leader of three masters. */
class EndpointVoteCollectorTest {
    private static final int HEARTBEAT_TIMEOUT_MILLIS = 200;
    private static final QuorumTopology MASTERS =
            new QuorumTopology("m1", new TreeMap<>(Map.of("m1", "", "m2", "", "m3", "")));

    private final Arbiter arbiter = new Arbiter(
            new RuleSettings(
                    HEARTBEAT_TIMEOUT_MILLIS,
                    400,
                    10,
                    100,
                    new RuleSettings.Waits(1000, 1000, 10_000, 250),
                    DefaultPolicies.of(Policy.LOSSLESS),
                    QuorumLossPolicy.PEER_LEASE,
                    MassFailureSettings.defaults(HEARTBEAT_TIMEOUT_MILLIS),
                    FailoverCooldown.NONE,
                    10_000,
                    HookTimeouts.NONE),
            MASTERS,
            0);
    private final List<String> queried = new ArrayList<>();
    private final TreeMap<String, CompletableFuture<EndpointReport>> responses = new TreeMap<>();
    private final EndpointVoteCollector collector = new EndpointVoteCollector(
            MASTERS,
            HEARTBEAT_TIMEOUT_MILLIS,
            () -> requestReport("m1"),
            this::requestReport,
            task -> task.accept(arbiter));

    private CompletableFuture<EndpointReport> requestReport(String master) {
        queried.add(master);
        return responses.computeIfAbsent(master, m -> new CompletableFuture<>());
    }

    private void respond(String master, boolean healthy) {
        EndpointReport report = new EndpointReport(new TreeMap<>(Map.of(
                "web",
                new EndpointReport.GroupResults(
                        1, new TreeMap<>(Map.of("a", new EndpointReport.CheckResult(healthy, "tried")))))));
        // Round-trip through the codec.
        Objects.requireNonNull(responses.remove(master))
                .complete(EndpointReportCodec.fromResponse(EndpointReportCodec.toResponse(report)));
    }

    private void tick(int millis) {
        collector.tick(arbiter, millis * 1_000_000L);
    }

    private void addEndpointGroup() {
        CheckedEndpoint.State unchecked =
                new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, false, null);
        EndpointGroup group = new EndpointGroup(
                "web",
                5,
                EndpointGroup.Mode.ALL,
                1,
                new EndpointCheck(CheckKind.TCP, 443, "", "", 0, "", "", false, false, 1_000, 500, 2, 3),
                new TreeMap<>(),
                0,
                0,
                new TreeMap<>(Map.of("a", new CheckedEndpoint("10.0.0.1", "", 1, 0, 0, unchecked))));
        arbiter.onApplied(new DnsEntries.EndpointGroupSet(group, "ann", "new", 0).applyTo(ClusterState.empty(), 1), 0);
    }

    @Test
    void sendsNoRequestsAsFollowerOrWithoutEndpoints() {
        addEndpointGroup();
        tick(1);
        assertThat(queried).isEmpty();
        arbiter.onLeaderStarted(1, 0);
        arbiter.onApplied(ClusterState.empty(), 0);
        tick(2);
        assertThat(queried).isEmpty();
    }

    @Test
    void pollsEachMasterTwicePerTimeoutWithoutOverlap() {
        addEndpointGroup();
        arbiter.onLeaderStarted(1, 0);
        tick(1);
        assertThat(queried).containsExactly("m1", "m2", "m3");
        respond("m1", true);
        respond("m2", true);
        tick(100);
        assertThat(queried).as("not yet").hasSize(3);
        tick(101);
        assertThat(queried).as("m3 has not responded yet").endsWith("m1", "m2").hasSize(5);
        Objects.requireNonNull(responses.remove("m3"))
                .completeExceptionally(new IllegalStateException("no connection"));
        tick(201);
        assertThat(queried).as("m3 failed and is queried again").endsWith("m3").hasSize(6);
    }

    @Test
    void forwardsReportsToArbiter() {
        addEndpointGroup();
        arbiter.onLeaderStarted(1, 0);
        tick(1);
        respond("m1", false);
        assertThat(arbiter.evaluateEndpoints(2_000_000, 2)).isNull();
        respond("m3", false);
        assertThat(arbiter.evaluateEndpoints(2_000_000, 2))
                .isEqualTo(new DnsEntries.EndpointHealthChanged(
                        new TreeMap<>(Map.of(
                                "web",
                                new DnsEntries.EndpointHealthChanged.GroupVerdicts(
                                        1,
                                        new TreeMap<>(Map.of(
                                                "a",
                                                new EndpointGroup.HealthVerdict(false, "m1: tried; m3: tried")))))),
                        2));
    }
}
