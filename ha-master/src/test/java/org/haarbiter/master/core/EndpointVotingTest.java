package org.haarbiter.master.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.DnsRecordSpec;
import org.haarbiter.common.api.DnsView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.admin.MasterInfo;
import org.haarbiter.master.admin.Views;
import org.haarbiter.master.core.commands.CommandArguments;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointGroupFixture;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Invariants;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.haarbiter.master.core.state.policy.Policy;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how m1, the leader of three masters, combines their votes on the endpoints a, b and c of the group web. */
class EndpointVotingTest {
    private static final int HEARTBEAT_TIMEOUT_MILLIS = 200;

    private static final MasterInfo MASTER_INFO = new MasterInfo(
            "c",
            "m1",
            "m1",
            1,
            1,
            List.of(),
            new MastersView.Timestamps(0, 0),
            new MasterInfo.Zone("db.example.", "", DnsView.Provider.NONE, List.of(), new TreeMap<>(), group -> null),
            "",
            group -> null,
            group -> List.of(),
            List.of());

    private final Arbiter arbiter = new Arbiter(
            new RuleSettings(
                    HEARTBEAT_TIMEOUT_MILLIS,
                    400,
                    10,
                    100,
                    new RuleSettings.Waits(1000, 1000, 10_000, 250),
                    DefaultPolicies.of(Policy.LOSSLESS),
                    QuorumLossPolicy.PEER_LEASE,
                    MassFailureSettings.defaults(200),
                    FailoverCooldown.NONE,
                    10_000,
                    HookTimeouts.NONE),
            new QuorumTopology("m1", new TreeMap<>(Map.of("m1", "north", "m2", "north", "m3", "south"))),
            0);
    private long nowMillis;
    private long index;

    @BeforeEach
    void setUp() {
        arbiter.onLeaderStarted(1, nowNanos());
        commit(submit(new AdminCommand.SetEndpoints(
                "web", CommandArguments.toSpec(threeEndpoints().desired("web")), "ann", "new")));
    }

    private static EndpointGroupFixture threeEndpoints() {
        return new EndpointGroupFixture().with("a").with("b").with("c");
    }

    private long nowNanos() {
        return nowMillis * 1_000_000;
    }

    private CommandOutcome submit(AdminCommand command) {
        return arbiter.submitCommand(command, nowNanos(), nowMillis);
    }

    private void commit(CommandOutcome outcome) {
        assertThat(outcome.entry()).as(outcome.message()).isNotNull();
        commit(Objects.requireNonNull(outcome.entry()));
    }

    private void commit(LogEntry entry) {
        ClusterState before = arbiter.state();
        ClusterState after = entry.applyTo(before, ++index);
        assertThat(Invariants.findViolation(before, after, entry)).isNull();
        assertThat(entry.group())
                .as("endpoint decisions never delay database decisions")
                .isEmpty();
        arbiter.onApplied(after, nowNanos());
        arbiter.onProposalEnded(entry.group());
    }

    private EndpointGroup webGroup() {
        return Objects.requireNonNull(arbiter.state().endpoints().get("web"));
    }

    /** A master reports the given endpoints as healthy and all others as unhealthy. */
    private void report(String master, String... healthy) {
        report(master, webGroup().setIndex(), List.of(healthy), List.of("a", "b", "c"));
    }

    private void report(String master, long setIndex, List<String> healthy, List<String> checked) {
        TreeMap<String, EndpointReport.CheckResult> results = new TreeMap<>();
        checked.forEach(endpoint -> results.put(
                endpoint,
                new EndpointReport.CheckResult(
                        healthy.contains(endpoint), healthy.contains(endpoint) ? "connected" : "refused")));
        nowMillis++;
        arbiter.recordEndpointReport(
                master,
                new EndpointReport(new TreeMap<>(Map.of("web", new EndpointReport.GroupResults(setIndex, results)))),
                nowNanos());
    }

    private @Nullable LogEntry evaluate() {
        return arbiter.evaluateEndpoints(nowNanos(), nowMillis);
    }

    private void evaluateAndCommit() {
        commit(Objects.requireNonNull(evaluate(), "no entry was proposed"));
    }

    private void markAllHealthy() {
        report("m1", "a", "b", "c");
        report("m2", "a", "b", "c");
        evaluateAndCommit();
        assertThat(webGroup().served()).containsExactly("a", "b", "c");
    }

    @Test
    void removedGroupIsDroppedOnceItsNameLeavesDns() {
        commit(submit(new AdminCommand.RemoveEndpoints("web", "ann", "old")));
        long removalIndex = index;
        assertThat(arbiter.state().removedEndpoints()).containsExactly(Map.entry("web", removalIndex));
        arbiter.onDnsVerified("web", removalIndex, new TreeSet<>(), nowNanos());
        assertThat(evaluate()).as("the record still exists").isNull();
        arbiter.onDnsVerified("web", removalIndex, new TreeSet<>(List.of("web")), nowNanos());
        evaluateAndCommit();
        assertThat(arbiter.state().removedEndpoints()).isEmpty();
        assertThat(arbiter.groups()).isEmpty();
        assertThat(evaluate()).isNull();
    }

    @Test
    void majorityRemovesAndRestoresEndpoint() {
        markAllHealthy();
        report("m1", "a", "b");
        assertThat(evaluate()).isNull();
        report("m3", "a", "b");
        evaluateAndCommit();
        report("m2", "a", "b");
        assertThat(webGroup().served()).containsExactly("a", "b");
        AuditEvent event = arbiter.state()
                .recentEvents()
                .get(arbiter.state().recentEvents().size() - 1);
        assertThat(event.kind()).isEqualTo("endpoint-health-changed");
        assertThat(event.group()).isEqualTo("web");
        assertThat(event.message())
                .isEqualTo("endpoints: c is unhealthy (m1: refused; m3: refused), clients are no longer sent to it");
        assertThat(arbiter.state().dnsIndex()).isEqualTo(event.index());

        report("m1", "a", "b", "c");
        assertThat(evaluate()).isNull();
        report("m2", "a", "b", "c");
        evaluateAndCommit();
        assertThat(webGroup().served()).containsExactly("a", "b", "c");
    }

    @Test
    void partitionedMasterAloneChangesNothing() {
        markAllHealthy();
        report("m1");
        assertThat(evaluate()).isNull();
        report("m2", "a", "b", "c");
        report("m3", "a", "b", "c");
        assertThat(evaluate()).isNull();
    }

    @Test
    void tiedVoteChangesNothing() {
        markAllHealthy();
        report("m1", "a", "b");
        report("m2", "a", "b", "c");
        assertThat(evaluate()).isNull();
        assertThat(arbiter.checkResults(webGroup(), "c", nowNanos()))
                .containsEntry("m1", new EndpointReport.CheckResult(false, "refused"))
                .containsEntry("m2", new EndpointReport.CheckResult(true, "connected"))
                .containsEntry("m3", null);
    }

    @Test
    void expiredVoteIsIgnored() {
        markAllHealthy();
        report("m3", "a", "b");
        nowMillis += 2 * HEARTBEAT_TIMEOUT_MILLIS + 1;
        report("m1", "a", "b");
        assertThat(evaluate()).isNull();
        report("m3", "a", "b");
        evaluateAndCommit();
        assertThat(webGroup().served()).containsExactly("a", "b");
    }

    @Test
    void masterWithoutCheckResultAbstains() {
        markAllHealthy();
        report("m1", "a", "b");
        report("m2", webGroup().setIndex(), List.of("a", "b"), List.of("a", "b"));
        report("m3", webGroup().setIndex(), List.of(), List.of());
        assertThat(evaluate()).isNull();
    }

    @Test
    void votesOnPreviousGroupVersionAreIgnored() {
        markAllHealthy();
        long before = webGroup().setIndex();
        commit(submit(new AdminCommand.SetEndpoints(
                "web", CommandArguments.toSpec(threeEndpoints().minHealthy(2).desired("web")), "ann", "more")));
        report("m1", before, List.of("a"), List.of("a", "b", "c"));
        report("m2", before, List.of("a"), List.of("a", "b", "c"));
        assertThat(evaluate()).isNull();
    }

    @Test
    void entryForPreviousGroupVersionChangesNothing() {
        markAllHealthy();
        report("m1", "a", "b");
        report("m2", "a", "b");
        LogEntry staleEntry = Objects.requireNonNull(evaluate());
        commit(submit(new AdminCommand.SetEndpoints(
                "web", CommandArguments.toSpec(threeEndpoints().minHealthy(2).desired("web")), "ann", "more")));
        ClusterState before = arbiter.state();
        assertThat(staleEntry.applyTo(before, ++index)).isSameAs(before);
    }

    @Test
    void newLeaderIgnoresVotesFromEarlierTerm() {
        markAllHealthy();
        report("m2", "a", "b");
        report("m3", "a", "b");
        arbiter.onLeaderStopped();
        nowMillis += 5;
        arbiter.onLeaderStarted(2, nowNanos());
        assertThat(evaluate()).isNull();
        report("m1", "a", "b");
        assertThat(evaluate()).isNull();
        report("m2", "a", "b");
        evaluateAndCommit();
        assertThat(webGroup().served()).containsExactly("a", "b");
    }

    @Test
    void voteOfUnknownMasterIsIgnored() {
        markAllHealthy();
        report("m1", "a", "b");
        report("m9", "a", "b");
        assertThat(evaluate()).isNull();
    }

    @Test
    void onlyOneHealthChangeIsPendingAtATime() {
        markAllHealthy();
        report("m1", "a", "b");
        report("m2", "a", "b");
        LogEntry first = Objects.requireNonNull(evaluate());
        report("m1", "a");
        report("m2", "a");
        assertThat(evaluate()).isNull();
        commit(first);
        evaluateAndCommit();
        assertThat(webGroup().served()).containsExactly("a");
    }

    @Test
    void keepsServingWhenAllEndpointsFailAtOnce() {
        markAllHealthy();
        long dnsIndex = arbiter.state().dnsIndex();
        report("m1");
        report("m2");
        report("m3");
        evaluateAndCommit();
        assertThat(webGroup().served()).containsExactly("a", "b", "c");
        assertThat(arbiter.state().dnsIndex()).as("the DNS record is unchanged").isEqualTo(dnsIndex);
        AuditEvent event = arbiter.state()
                .recentEvents()
                .get(arbiter.state().recentEvents().size() - 1);
        assertThat(event.message()).contains("clients are still sent to it, because none would be left");
    }

    @Test
    void fleetPauseSuspendsEvaluation() {
        markAllHealthy();
        commit(submit(new AdminCommand.Pause(null, null, 5_000, "ann", "work on the network")));
        report("m1", "a", "b");
        report("m2", "a", "b");
        assertThat(evaluate()).isNull();
        assertThat(arbiter.expirePause(nowMillis)).isNull();
        nowMillis += 5_000;
        LogEntry resumed = Objects.requireNonNull(arbiter.expirePause(nowMillis));
        assertThat(arbiter.expirePause(nowMillis)).as("a commit is in progress").isNull();
        commit(resumed);
        assertThat(arbiter.state().fleetPause()).isNull();
        report("m1", "a", "b");
        report("m2", "a", "b");
        evaluateAndCommit();
    }

    // Manual overrides

    private interface OverrideFactory {
        AdminCommand create(String group, String endpoint, String actor, String reason);
    }

    private CommandOutcome override(String endpoint, OverrideFactory action) {
        return submit(action.create("web", endpoint, "ann", "work"));
    }

    @Test
    void operatorDrainsHoldsAndReleasesEndpoints() {
        markAllHealthy();
        CommandOutcome outcome = override("a", AdminCommand.DrainEndpoint::new);
        assertThat(outcome.message()).isEqualTo("a is drained; 'web' resolves to b, c");
        commit(outcome);
        commit(override("b", AdminCommand.OverrideEndpointDown::new));
        assertThat(override("c", AdminCommand.DrainEndpoint::new).entry()).isNull();
        assertThat(override("a", AdminCommand.OverrideEndpoint::new).message())
                .isEqualTo("a is drained (undrain it first)");
        assertThat(override("a", AdminCommand.ClearEndpointOverride::new).message())
                .isEqualTo("a is not forced up or down; it is drained");
        assertThat(override("b", AdminCommand.UndrainEndpoint::new).message())
                .isEqualTo("b is not drained; it is forced down");
        assertThat(override("c", AdminCommand.ClearEndpointOverride::new).message())
                .isEqualTo("c is not forced up or down");
        commit(override("a", AdminCommand.UndrainEndpoint::new));
        commit(override("c", AdminCommand.OverrideEndpoint::new));
        assertThat(Objects.requireNonNull(webGroup().endpoints().get("c"))
                        .state()
                        .override())
                .isEqualTo(new CheckedEndpoint.ManualOverride(
                        CheckedEndpoint.OverrideMode.FORCED_UP, "ann", "work", nowMillis));
        commit(override("b", AdminCommand.ClearEndpointOverride::new));
        assertThat(webGroup().served()).containsExactly("a", "b", "c");
        assertThat(override("d", AdminCommand.DrainEndpoint::new).message()).startsWith("no endpoint 'd' in 'web'");
        assertThat(submit(new AdminCommand.DrainEndpoint("mail", "a", "ann", "work"))
                        .message())
                .isEqualTo("no endpoint group 'mail' (known: web)");
        assertThat(submit(new AdminCommand.DrainEndpoint("web", "a", "ann", " "))
                        .message())
                .isEqualTo("a reason is required (--reason)");
    }

    @Test
    void staleDrainDoesNotRemoveLastEndpoint() {
        markAllHealthy();
        commit(override("a", AdminCommand.DrainEndpoint::new));
        LogEntry b = Objects.requireNonNull(
                override("b", AdminCommand.DrainEndpoint::new).entry());
        LogEntry c = Objects.requireNonNull(
                override("c", AdminCommand.DrainEndpoint::new).entry());
        commit(b);
        commit(c);
        assertThat(webGroup().served()).containsExactly("c");
    }

    // DNS names

    @Test
    void rejectsConflictingDnsNames() {
        assertThat(submit(new AdminCommand.SetRecords(
                                new DnsRecordSpec("web", "A", "", 60, List.of("10.0.0.9")), "ann", "new"))
                        .message())
                .contains("'web' belongs to an endpoint group");
        assertThat(submit(new AdminCommand.SetRecords(
                                new DnsRecordSpec("web", "TXT", "", 60, List.of("\"hi\"")), "ann", "new"))
                        .message())
                .contains("'web' belongs to an endpoint group");
        commit(submit(new AdminCommand.SetRecords(
                new DnsRecordSpec("mail", "A", "", 60, List.of("10.0.0.9")), "ann", "new")));
        assertThat(submit(new AdminCommand.SetEndpoints(
                                "mail", CommandArguments.toSpec(threeEndpoints().desired("mail")), "ann", "new"))
                        .message())
                .isEqualTo("'mail' has static A records (first: hactl dns remove mail A --reason ...)");
        assertThat(submit(new AdminCommand.SetEndpoints(
                                "web", CommandArguments.toSpec(threeEndpoints().desired("web")), "ann", "again"))
                        .message())
                .isEqualTo("endpoint group 'web' already has these settings");
        commit(submit(new AdminCommand.RemoveEndpoints("web", "ann", "old")));
        assertThat(arbiter.state().endpoints()).isEmpty();
        assertThat(submit(new AdminCommand.RemoveEndpoints("web", "ann", "old")).message())
                .isEqualTo("no endpoint group 'web' (there is none)");
    }

    @Test
    void statusShowsThatTheMastersDisagree() {
        markAllHealthy();
        report("m3", "a", "b");
        assertThat(Views.status(arbiter, MASTER_INFO, List.of(), List.of(), nowNanos(), nowMillis)
                        .problems())
                .filteredOn(problem -> problem.code() == ProblemCode.ENDPOINT_CHECKS_DISAGREE)
                .singleElement()
                .asString()
                .contains("about c", "m3: refused");
    }
}
