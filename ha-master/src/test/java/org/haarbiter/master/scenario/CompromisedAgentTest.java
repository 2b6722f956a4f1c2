package org.haarbiter.master.scenario;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.common.model.goal.StampAuthenticator;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.scenario.ScenarioLine;
import org.haarbiter.master.codec.StateCodec;
import org.haarbiter.master.core.Arbiter;
import org.haarbiter.master.core.HeartbeatResponder;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.core.observed.PeerLivenessReport.MemberName;
import org.haarbiter.master.core.observed.RuleSettings;
import org.haarbiter.master.core.rules.shards.ShardRules;
import org.haarbiter.master.core.state.EnrollmentEntries;
import org.haarbiter.master.core.state.LogEntry;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MemberEntries;
import org.haarbiter.master.core.state.MembershipStatus;
import org.haarbiter.master.core.state.SwitchEntries;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Bounds the memory and log space that an attacker with one agent's key can consume on the masters. */
@Tag("ci")
class CompromisedAgentTest extends TenGroupFixture {
    private static final ScenarioLine LINE = new ScenarioLine("", 0, List.of());
    private static final int FLOOD_SIZE = 600;

    private int lastProcess = 10;

    private final HeartbeatResponder<String> responder = new HeartbeatResponder<>(arbiter, 5, 50);

    /** A heartbeat for a previously unknown node, with a long, unique value. */
    private static Heartbeat fakeNodeHeartbeat(int number) {
        ScenarioAgent node = new ScenarioAgent("search", "rogue/n" + number);
        node.set(LINE, "engine", "elasticsearch");
        node.set(LINE, "received", number + "x".repeat(5_000) + ":1");
        return node.heartbeat();
    }

    /** A heartbeat from a newly started agent that cannot connect to its server. */
    private static Heartbeat newAgentHeartbeat(int number) {
        ScenarioAgent agent = new ScenarioAgent("g0", "c");
        agent.set(LINE, "session", Integer.toString(FLOOD_SIZE + number));
        agent.set(LINE, "connected", "no");
        agent.set(LINE, "detail", number + "x".repeat(1_900));
        return agent.heartbeat();
    }

    @Test
    void fakeNodesUseBoundedMemory() throws Exception {
        for (int i = 0; i < FLOOD_SIZE; i++) {
            responder.recordHeartbeat(fakeNodeHeartbeat(i), nanos(), "rogue");
        }
        MemoryFootprint before = MemoryFootprint.of(responder);
        for (int i = FLOOD_SIZE; i < 2 * FLOOD_SIZE; i++) {
            responder.recordHeartbeat(fakeNodeHeartbeat(i), nanos(), "rogue");
        }
        MemoryFootprint after = MemoryFootprint.of(responder);
        assertThat(after.characters()).isLessThan(500_000);
        assertThat(after.objects()).isLessThan(before.objects() + 100);
    }

    @Test
    void repeatedAgentRestartsUseBoundedMemory() throws Exception {
        MemoryFootprint before = MemoryFootprint.of(responder);
        for (int i = 0; i < FLOOD_SIZE; i++) {
            responder.recordHeartbeat(newAgentHeartbeat(i), nanos(), "rogue");
        }
        MemoryFootprint after = MemoryFootprint.of(responder);
        assertThat(after.characters()).isLessThan(before.characters() + 10_000);
    }

    @Test
    void fakeNodesDoNotEvictOtherMembers() {
        ScenarioAgent other = new ScenarioAgent("search", "other");
        other.set(LINE, "engine", "elasticsearch");
        other.set(LINE, "received", "orders-0:7");
        Heartbeat delayed = other.heartbeat();
        other.killServer();
        responder.recordHeartbeat(other.heartbeat(), nanos(), "other");
        for (int i = 0; i < FLOOD_SIZE; i++) {
            responder.recordHeartbeat(fakeNodeHeartbeat(i), nanos(), "rogue");
        }
        responder.recordHeartbeat(delayed, nanos(), "other");
        assertThat(Objects.requireNonNull(arbiter.reportsOf("search").get("other"))
                        .report()
                        .state())
                .isEqualTo(ServerState.DEAD);
    }

    @Test
    void replicaCannotBlockElectionsInAnotherRedisCluster() {
        for (String group : List.of("cache", "other")) {
            adopt(group, "north", "redis-cluster", ReplicationProtocol.REDIS_CLUSTER);
            for (String member : List.of("a", "b", "c")) {
                ScenarioAgent node = agent(new MemberName(group, member));
                node.set(LINE, "engine", "redis-cluster");
                node.set(LINE, "received", "a1:100");
                node.set(LINE, "primaries", "3");
                node.set(LINE, "redis-cluster", group);
                node.set(LINE, "source", member.equals("a") ? "none" : "a");
            }
        }
        advance(3_000);
        ScenarioAgent attacker = agent(new MemberName("other", "c"));
        attacker.set(LINE, "redis-cluster", "cache");
        // A shard in a drill counts as a missing vote in its Redis Cluster.
        apply(new SwitchEntries.DrillStarted("other", 1, "test", "test", nowMillis));
        arbiter.recordHeartbeat(attacker.heartbeat(), nanos() + 1);

        assertThat(ShardRules.drillBlocker(arbiter.snapshot("cache", nanos() + 1, nowMillis)))
                .isNull();
    }

    @Test
    void memberTokenDoesNotUndoRemoval() {
        Enrollments.Holder holder = new Enrollments.Holder("g0", "d", List.of("key"), List.of("d"), 9, null, false);
        apply(new EnrollmentEntries.TokenCreated(
                new Enrollments.Token("t", "00", "g0", "d", List.of(), 1, 9, "ann"), "test", 0));
        apply(new EnrollmentEntries.CertificateIssued(holder, "t", "d", 0));
        assertThat(Objects.requireNonNull(state.group("g0")).isAccepted("d")).isTrue();
        Member member =
                new Member("d", "north", ScenarioAgent.address("d"), "id-d", true, MembershipStatus.IN_SYNC, null);
        apply(MemberEntries.MemberJoined.of("g0", 1, member, "test", 0));
        apply(new MemberEntries.MemberRemoved("g0", 1, "d", "", "ann", "test", 0));

        apply(new EnrollmentEntries.CertificateIssued(holder, "t", "d", 0));

        assertThat(Objects.requireNonNull(state.group("g0")).isAccepted("d")).isFalse();
    }

    @Test
    void newNameHasNoSayInWhereClientsOfLostGroupGo() {
        RuleSettings signing = new RuleSettings(
                TIMEOUT_MILLIS,
                2_000,
                10,
                300,
                settings.waits(),
                settings.policies(),
                settings.onQuorumLoss(),
                MASS_FAILURE,
                settings.cooldown(),
                10_000,
                settings.hooks(),
                settings.rebuilds(),
                StampAuthenticator.of("secret"));
        arbiter = new Arbiter(signing, MASTERS, nanos());
        arbiter.onApplied(state, nanos());
        arbiter.onLeaderStarted(2, nanos());
        advance(500);

        arbiter = new Arbiter(signing, MASTERS, nanos());
        agents.put(new MemberName("g0", "x1"), new ScenarioAgent("g0", "x1"));
        deliverHeartbeats();

        assertThat(arbiter.reportsOf("g0")).containsKey("x1");
        assertThat(arbiter.reportsOfKnownMembers("g0", nanos())).containsOnlyKeys("a", "b", "c");

        // Half of the reachable members follow the new name, so the old primary's own vote must not decide either.
        agent(new MemberName("g0", "b")).set(LINE, "source", "x1");
        agents.remove(new MemberName("g0", "c"));
        nowMillis += 2 * TIMEOUT_MILLIS;
        deliverHeartbeats();
        assertThat(arbiter.reportsOfKnownMembers("g0", nanos())).isEmpty();
    }

    @Test
    void reportOfAnotherEngineDoesNotSurviveTheLogsReplay() {
        arbiter = new Arbiter(settings, MASTERS, nanos());
        ScenarioAgent attacker = agent(new MemberName("g0", "c"));
        attacker.set(LINE, "engine", "redis");
        attacker.set(LINE, "received", "a1:100");
        deliverHeartbeats();

        arbiter.onApplied(state, nanos());

        assertThat(arbiter.reportsOf("g0")).containsOnlyKeys("a", "b");
    }

    @Test
    void hugePositionIsTruncatedInLogEntries() {
        agent(primary(0)).set(LINE, "received", "a:1-100000");
        agent(new MemberName("g0", "b")).set(LINE, "received", "a:1-100000");
        ScenarioAgent attacker = agent(new MemberName("g0", "c"));
        attacker.set(
                LINE,
                "received",
                "a:"
                        + IntStream.range(0, 20_000)
                                .mapToObj(i -> Integer.toString(2 * i + 1))
                                .collect(Collectors.joining(":")));
        List<LogEntry> entries = new ArrayList<>();
        for (int process = 2; process < 5; process++) {
            attacker.killServer();
            entries.addAll(entriesDuring(1_000));
            attacker.set(LINE, "restart", Integer.toString(process));
            entries.addAll(entriesDuring(1_000));
        }
        StateCodec codec = new StateCodec();
        assertThat(entries)
                .filteredOn(MemberEntries.MemberJoined.class::isInstance)
                .hasSize(3);
        assertThat(entries).allSatisfy(entry -> assertThat(codec.entry(entry)).hasSizeLessThan(10_000));
    }

    @Test
    void flappingMemberRejoinsAreRateLimited() {
        ScenarioAgent attacker = agent(new MemberName("g0", "c"));
        assertThat(countRejoins(attacker, 40)).isBetween(30L, 33L);
        assertThat(countRejoins(attacker, 100)).isBetween(4L, 6L);
    }

    @Test
    void nodeAddressChangesAreRateLimited() {
        adopt("search", "north", "elasticsearch", ReplicationProtocol.STREAM);
        ScenarioAgent attacker = new ScenarioAgent("search", "c/n0");
        agents.put(new MemberName("search", "c"), attacker);
        for (String member : List.of("a", "b", "c")) {
            ScenarioAgent node = agent(new MemberName("search", member));
            node.set(LINE, "engine", "elasticsearch");
            node.set(LINE, "received", "orders-0:7");
        }
        attacker.set(LINE, "elected-term", "1");
        advance(3_000);
        assertThat(countNodeMoves(attacker)).isBetween(30, 40);
    }

    @Test
    void agentOfASingleServerCannotPublishNodeAddresses() {
        countNodeMoves(new ScenarioAgent("g0", "c/n0"));
        assertThat(state.groups().values())
                .allSatisfy(group -> assertThat(group.dns().serving().hosts()).isEmpty());
    }

    private int countNodeMoves(ScenarioAgent attacker) {
        attacker.set(LINE, "elected-term", "1");
        int entries = 0;
        for (int i = 0; i < FLOOD_SIZE; i++) {
            nowMillis += STEP_MILLIS;
            attacker.set(LINE, "nodes", "n0,moved" + i);
            arbiter.recordHeartbeat(attacker.heartbeat(), nanos());
            LogEntry serving = arbiter.decideServing(nanos(), nowMillis);
            if (serving != null) {
                apply(serving);
                entries++;
            }
        }
        return entries;
    }

    @Test
    void groupNameDifferingOnlyInCaseIsRejected() {
        arbiter.recordHeartbeat(new ScenarioAgent("G0", "a").heartbeat(), nanos());
        assertThat(arbiter.explain("G0", nanos(), nowMillis).get(0).message())
                .isEqualTo("the name 'G0' conflicts in DNS with group 'g0' (choose another name)");
    }

    private long countRejoins(ScenarioAgent attacker, int times) {
        List<LogEntry> entries = new ArrayList<>();
        for (int i = 0; i < times; i++) {
            attacker.killServer();
            entries.addAll(entriesDuring(500));
            lastProcess++;
            attacker.set(LINE, "restart", Integer.toString(lastProcess));
            entries.addAll(entriesDuring(500));
        }
        return entries.stream()
                .filter(MemberEntries.MemberJoined.class::isInstance)
                .count();
    }

    private List<LogEntry> entriesDuring(int millis) {
        List<LogEntry> entries = new ArrayList<>();
        for (int elapsed = 0; elapsed < millis; elapsed += STEP_MILLIS) {
            nowMillis += STEP_MILLIS;
            deliverHeartbeats();
            entries.addAll(evaluate());
        }
        return entries;
    }
}
