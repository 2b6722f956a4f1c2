package org.haarbiter.master.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.AgentStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.PeerLeaseStatus;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.report.VirtualIpStatus;
import org.haarbiter.common.model.report.WatchdogStatus;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.core.observed.DefaultPolicies;
import org.haarbiter.master.core.observed.FailoverCooldown;
import org.haarbiter.master.core.observed.HookTimeouts;
import org.haarbiter.master.core.observed.Leadership;
import org.haarbiter.master.core.observed.MassFailureSettings;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.EnrollmentEntries;
import org.haarbiter.master.core.state.QuorumTopology;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Test;

/** Agents are addressed by name here, so "a 3" is the response to the third heartbeat of agent a. */
class HeartbeatResponderTest {
    private static final long SWITCH_GAP = 5;
    private static final long STEADY_GAP = 50;

    private final Arbiter arbiter = new Arbiter(
            new RuleSettings(
                    200,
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
            QuorumTopology.SINGLE,
            0);
    private final HeartbeatResponder<String> responder = new HeartbeatResponder<>(arbiter, SWITCH_GAP, STEADY_GAP);

    private void sendHeartbeat(String member, long sequence) {
        sendHeartbeat(member, 1, "process", sequence);
    }

    private void sendHeartbeat(String member, long session, String process, long sequence) {
        assertThat(responder.recordHeartbeat(
                        new Heartbeat(session, sequence, 0, report(member, process)), sequence, member))
                .isNull();
    }

    private static MemberReport report(String member, String process) {
        return new MemberReport(
                new MemberReport.Identity(
                        "g", member, "north", "mysql", ReplicationProtocol.MYSQL, new HostPort(member, 3306)),
                new ServerStatus(ServerState.RUNNING, "", process, "server-of-" + member, "8.4", false),
                new ReplicationStatus(null, false, false, "", "", -1, -1),
                new MemberReport.Epochs(0, 0, 0, 0, 0),
                new AckStatus(-1, 0, -1),
                MemberReport.DataStatus.COMPLETE,
                100,
                PeerLeaseStatus.NONE,
                new AgentStatus(EpochStamp.NONE, 0, 0, "", false),
                WatchdogStatus.NONE,
                null,
                List.of(),
                List.of(),
                CheckResults.NONE,
                null,
                VirtualIpStatus.NONE);
    }

    private List<String> takeResponses() {
        return responder.takeResponses().stream()
                .map(reply -> reply.path() + " " + reply.response().sequence())
                .toList();
    }

    private HeartbeatResponder<String>.ConfirmationRound startRound(long nowNanos) {
        return Objects.requireNonNull(responder.maybeStartRound(nowNanos), "a round begins");
    }

    @Test
    void heartbeatsThatAnErrorDiscardsDoNotCountAsMissed() {
        GroupTrackers trackers = new GroupTrackers(arbiter.settings());
        GroupTracker tracker = trackers.getOrCreate("g");
        tracker.recordHeartbeat(ClusterState.empty(), new Heartbeat(1, 1, 0, report("a", "process")), 900, 0);

        new GroupErrorIsolation(trackers).runIsolated("g", () -> {
            throw new IllegalStateException("another member's report is invalid");
        });

        assertThat(tracker.reports()).isEmpty();
        assertThat(tracker.sinceReportsCleared(new Leadership(1, 0, 0)).listeningSinceNanos())
                .isEqualTo(900);
    }

    @Test
    void pendingAgentThatReportedBeforeTheLogWasReplayedIsForgotten() {
        RuleSettings plain = arbiter.settings();
        GroupTracker tracker = new GroupTracker(
                "g",
                new RuleSettings(
                        200,
                        400,
                        10,
                        100,
                        plain.waits(),
                        plain.policies(),
                        plain.onQuorumLoss(),
                        plain.massFailure(),
                        plain.cooldown(),
                        10_000,
                        plain.hooks(),
                        plain.rebuilds(),
                        StampAuthenticator.of("secret")));
        for (String member : List.of("a", "evil")) {
            tracker.recordHeartbeat(ClusterState.empty(), new Heartbeat(1, 1, 0, report(member, "process")), 900, 0);
        }
        ClusterState state = new EnrollmentEntries.TokenCreated(
                        new Enrollments.Token("fleet", "00", "*", "", List.of(), 2, 99, "me"), "rollout", 1)
                .applyTo(ClusterState.empty(), 1);
        state = new EnrollmentEntries.CertificateIssued(
                        new Enrollments.Holder("g", "evil", List.of("key"), List.of("evil"), 99, null, false),
                        "fleet",
                        "10.0.0.2",
                        1)
                .applyTo(state, 2);

        // An agent with a company's certificate may have the same name, and keeps reporting.
        tracker.expireAgents(state, 900);
        assertThat(tracker.reports()).containsOnlyKeys("a", "evil");
        tracker.expireAgents(state, 901);
        assertThat(tracker.reports()).containsOnlyKeys("a");
    }

    @Test
    void roundRespondsOnlyToHeartbeatsThatPrecedeIt() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        sendHeartbeat("b", 1);
        assertThat(takeResponses()).isEmpty();
        HeartbeatResponder<String>.ConfirmationRound first = startRound(100);
        assertThat(first.term()).isEqualTo(1);
        sendHeartbeat("a", 2);
        assertThat(responder.maybeStartRound(100 + STEADY_GAP))
                .as("one round at a time")
                .isNull();
        responder.onRoundEnded(first, true);
        assertThat(takeResponses()).containsExactly("a 1", "b 1");
        assertThat(takeResponses()).as("each response is returned once").isEmpty();
        responder.onRoundEnded(startRound(100 + STEADY_GAP), true);
        assertThat(takeResponses()).containsExactly("a 2");
    }

    @Test
    void unconfirmedRoundSendsNoResponses() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        responder.onRoundEnded(startRound(100), false);
        responder.tick();
        assertThat(takeResponses()).isEmpty();
    }

    @Test
    void respondsToRestartedAgentButNotToDuplicate() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        sendHeartbeat("a", 2, "clone", 2);
        responder.onRoundEnded(startRound(100), true);
        assertThat(takeResponses()).containsExactly("a 1");
        sendHeartbeat("a", 3, "process", 3);
        responder.onRoundEnded(startRound(200), true);
        assertThat(takeResponses()).containsExactly("a 3");
    }

    @Test
    void roundFromEarlierTermSendsNoResponses() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        HeartbeatResponder<String>.ConfirmationRound staleRound = startRound(100);
        responder.onLeaderStopped();
        responder.onLeaderStarted(2, 200);
        responder.onRoundEnded(staleRound, true);
        assertThat(takeResponses()).isEmpty();
        responder.onRoundEnded(startRound(200), true);
        assertThat(takeResponses())
                .as("the agent that reported to the previous leader")
                .containsExactly("a 1");
    }

    @Test
    void commitRespondsToHeartbeatsThatPrecedeItsProposal() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        responder.onProposed("g");
        sendHeartbeat("a", 2);
        responder.onProposed("g");
        sendHeartbeat("a", 3);
        responder.onCommitted("g");
        assertThat(takeResponses()).as("the first commit may be older than a 2").containsExactly("a 1");
        responder.onCommitted("g");
        assertThat(takeResponses()).containsExactly("a 2");
    }

    @Test
    void failedProposalDoesNotConfirmLeadership() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        HeartbeatResponder<String>.Proposal rejected = responder.onProposed("g");
        sendHeartbeat("a", 2);
        responder.onProposed("g");
        responder.onProposalFailed(rejected);
        assertThat(takeResponses()).isEmpty();
        responder.onCommitted("g");
        assertThat(takeResponses()).containsExactly("a 2");
    }

    @Test
    void followerSendsNoResponses() {
        sendHeartbeat("a", 1);
        responder.onCommitted("g");
        responder.tick();
        assertThat(responder.maybeStartRound(100)).isNull();
        assertThat(takeResponses()).isEmpty();
    }

    @Test
    void agentWithUnchangedGoalWaitsForSteadyGap() {
        responder.onLeaderStarted(1, 0);
        sendHeartbeat("a", 1);
        responder.onRoundEnded(startRound(100), true);
        sendHeartbeat("a", 2);
        assertThat(responder.maybeStartRound(100 + SWITCH_GAP))
                .as("it already has that goal")
                .isNull();
        sendHeartbeat("b", 1);
        responder.onRoundEnded(startRound(100 + SWITCH_GAP), true);
        assertThat(takeResponses()).containsExactly("a 1", "a 2", "b 1");
    }
}
