package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.master.core.state.audit.AuditEvent;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses real masters, Raft, connections and agents. Servers and DNS are in memory. */
@Tag("ci")
class MemoryArbiterTest {
    @TempDir
    Path directory;

    private MemoryArbiter arbiter;

    @BeforeEach
    void start() throws Exception {
        arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 3);
        arbiter.startMasters();
        arbiter.startAgents("a", "b", "c", "d");
    }

    @AfterEach
    void stop() {
        arbiter.close();
        assertThat(arbiter.errors).isEmpty();
    }

    @Test
    void killedPrimaryIsReplacedWithoutDataLoss() throws Exception {
        assertThat(arbiter.awaitPrimary()).isEqualTo("a");
        List<String> acknowledged = write("a", 50);
        arbiter.server("a").kill();
        String newPrimary = arbiter.awaitPrimary("a");
        assertThat(arbiter.server(newPrimary).payloads()).containsAll(acknowledged);
        acknowledged.addAll(write(newPrimary, 50));
        assertThat(arbiter.server(newPrimary).payloads()).containsAll(acknowledged);
        arbiter.server("a").restart();
        arbiter.await(
                "the old primary to replicate",
                () -> arbiter.server("a").payloads().containsAll(acknowledged));
    }

    /** A SQL engine records that epoch with its cancelled commits, by which the leader recognises a stale record. */
    @Test
    void engineKnowsTheLastEpochInWhichItWasThePrimary() throws Exception {
        assertThat(arbiter.awaitPrimary()).isEqualTo("a");
        List<String> acknowledged = write("a", 1);
        long firstEpoch = arbiter.group().epoch();
        arbiter.server("a").kill();
        String newPrimary = arbiter.awaitPrimary("a");
        acknowledged.addAll(write(newPrimary, 1));
        arbiter.server("a").restart();
        arbiter.await(
                "the old primary to replicate",
                () -> arbiter.server("a").payloads().containsAll(acknowledged));

        assertThat(arbiter.server("a").primaryEpoch()).isEqualTo(firstEpoch);
        assertThat(arbiter.server(newPrimary).primaryEpoch())
                .isGreaterThan(firstEpoch)
                .isEqualTo(arbiter.group().epoch());
    }

    @Test
    void leaderExportsProblemsWithoutAnyStatusRequest() {
        arbiter.awaitPrimary();
        arbiter.server("d").kill();
        arbiter.await(
                "the metric of the exited replica",
                () -> arbiter.problemCount(arbiter.awaitLeader(), ProblemCode.SERVER_DOWN, "warning") == 1);
    }

    @Test
    void metricsShowBlockedWritesAndEndWithTheGroup() {
        arbiter.awaitPrimary();
        arbiter.await(
                "the group is writable",
                () -> arbiter.leaderMetric("ha_group_writable").equals(List.of(1.0)));

        List.of("b", "c", "d").forEach(replica -> arbiter.server(replica).kill());
        arbiter.await(
                "no replica acknowledges",
                () -> arbiter.leaderMetric("ha_group_writable").equals(List.of(0.0)));
        assertThat(arbiter.leaderMetric("ha_member_up")).hasSize(4).contains(1.0);

        List.of("a", "b", "c", "d").forEach(arbiter::stopAgent);
        arbiter.command(new AdminCommand.DeleteGroup(MemoryArbiter.GROUP, "test", "its hosts are gone"));
        arbiter.await(
                "no series is left to alert on",
                () -> arbiter.leaderMetric("ha_group_writable").isEmpty()
                        && arbiter.leaderMetric("ha_group_candidates").isEmpty()
                        && arbiter.leaderMetric("ha_member_up").isEmpty());
    }

    @Test
    void hungPrimaryIsKilledAndReplaced() throws Exception {
        arbiter.awaitPrimary();
        List<String> acknowledged = write("a", 20);
        arbiter.server("a").freeze();
        String newPrimary = arbiter.awaitPrimary("a");
        assertThat(arbiter.server(newPrimary).payloads()).containsAll(acknowledged);
        assertThat(arbiter.server("a").write("late", 10)).isFalse();
    }

    @Test
    void failsOverWhenLeaderAndPrimaryDieTogether() throws Exception {
        arbiter.awaitPrimary();
        List<String> acknowledged = write("a", 20);
        String leader = arbiter.awaitLeader();
        arbiter.stopMaster(leader);
        arbiter.server("a").kill();
        String newPrimary = arbiter.awaitPrimary("a");
        assertThat(arbiter.server(newPrimary).payloads()).containsAll(acknowledged);
        arbiter.startMaster(leader);
        arbiter.server(newPrimary).kill();
        assertThat(arbiter.awaitPrimary("a", newPrimary)).isNotEmpty();
    }

    @Test
    void agentRestartDoesNotTriggerFailover() throws Exception {
        arbiter.awaitPrimary();
        arbiter.stopAgent("a");
        arbiter.startAgent("a");
        write("a", 20);
        assertThat(arbiter.awaitPrimary()).isEqualTo("a");
    }

    @Test
    void manualPromotionRecordsEveryStep() throws Exception {
        arbiter.awaitPrimary();
        List<String> acknowledged = write("a", 20);
        arbiter.command(new AdminCommand.Promote(MemoryArbiter.GROUP, "c", false, 0, "me@here", "rehearsal"));
        assertThat(arbiter.awaitPrimary("a")).isEqualTo("c");
        assertThat(arbiter.server("c").payloads()).containsAll(acknowledged);
        acknowledged.addAll(write("c", 20));
        arbiter.await(
                "the old primary to replicate",
                () -> arbiter.server("a").payloads().containsAll(acknowledged));
        arbiter.await(
                "every step of epoch 2 on every master",
                () -> List.of("m1", "m2", "m3").stream()
                        .allMatch(m -> eventKinds(m)
                                .containsAll(List.of(
                                        "group-adopted",
                                        "switch-started",
                                        "candidate-selected",
                                        "switch-completed",
                                        "dns-published"))));
    }

    @Test
    void fencedReplicaIsExcludedUntilUnfenced() throws Exception {
        arbiter.awaitPrimary();
        List<String> acknowledged = write("a", 20);
        arbiter.command(new AdminCommand.Fence(MemoryArbiter.GROUP, "b", 0, "me@here", "its disk is replaced"));
        arbiter.await(
                "b to be out of sync", () -> eventKinds(arbiter.awaitLeader()).contains("member-out-of-sync"));
        acknowledged.addAll(write("a", 20));
        assertThat(arbiter.server("b").payloads()).hasSizeLessThan(acknowledged.size());
        arbiter.server("a").kill();
        String newPrimary = arbiter.awaitPrimary("a");
        assertThat(newPrimary).isNotEqualTo("b");
        assertThat(arbiter.server(newPrimary).payloads()).containsAll(acknowledged);
        arbiter.command(new AdminCommand.Unfence(MemoryArbiter.GROUP, "b", "me@here", "it has a new disk"));
        arbiter.await(
                "b to replicate again", () -> arbiter.server("b").payloads().containsAll(acknowledged));
    }

    private List<String> eventKinds(String master) {
        return arbiter.master(master).loop().state().recentEvents().stream()
                .map(AuditEvent::kind)
                .toList();
    }

    private List<String> write(String name, int count) throws InterruptedException {
        MemoryServer server = arbiter.server(name);
        List<String> written = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String payload = name + "-" + i;
            // Retry as a client would, because the server may not be writable yet or its replicas may not be connected.
            for (int attempt = 0; !server.write(payload, 200); attempt++) {
                payload = name + "-" + i + "-again-" + attempt;
                assertThat(attempt).as("attempts to write to %s", name).isLessThan(150);
            }
            written.add(payload);
        }
        return written;
    }
}
