package org.haarbiter.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import org.haarbiter.common.api.GroupView;
import org.haarbiter.system.CpuQuota;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.FlushDelay;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Agents and MariaDB servers under a CPU quota, with the default timing: a reload, a start and a failover only take
 * longer.
 */
@Tag("pauses")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class OverloadIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int MEMBERS = 3;
    private static final int WRITES_PER_SECOND = 5;

    /**
     * How long an agent would need to start under the quota of a starved failover. A fixed quota would starve a slow
     * machine beyond the extra time that a candidate gets, and the leader would rightly abandon that candidate.
     */
    private static final int STARVED_START_SECONDS = 16;

    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("overload");

    private static TestCluster cluster;
    private static WriteWorkload load;

    @BeforeAll
    static void start() throws Exception {
        cluster =
                SHARED.add(TestCluster.open(TestClusterSpec.of(TestClusterSpec.Engine.MARIADB, SHARED.workDir(), false)
                        .withOneMaster()
                        .withProfile("normal")
                        .withMembers(MEMBERS)
                        .inOneSite()));
        cluster.recover(TIMEOUT);
        load = SHARED.add(WriteWorkload.start(
                cluster.dns().writeTarget(),
                WriteWorkload.Config.of(1, WRITES_PER_SECOND).withLongTimeouts()));
    }

    @BeforeEach
    void requireRoot() {
        RootPrivileges.assumeMounts("create a control group");
    }

    @Test
    @Order(1)
    void reloadKeepsPrimaryWritable() throws Exception {
        GroupView before = cluster.recover(TIMEOUT);
        String primary = before.primary();
        int logged = log(primary).length();

        try (CpuQuota quota = new CpuQuota(Duration.ofMillis(10), Duration.ofMillis(100))) {
            quota.add(cluster.agent(primary).pid());
            reload(primary, text -> text.replaceFirst("(metrics: .*):174", "$1:179"), "has applied the settings");
            awaitWrites(1);
            assertThat(log(primary).substring(logged)).doesNotContain("is up", "step: fence", "no agent started");

            for (String millis : List.of("1001", "1002", "1003")) {
                reload(
                        primary,
                        text -> text.replaceFirst("eviction-millis: \\d+", "eviction-millis: " + millis),
                        "is up");
            }
            awaitWrites(4);
        }

        assertThat(log(primary).substring(logged)).doesNotContain("step: fence", "fencing", "no agent started");
        assertThat(cluster.recover(TIMEOUT).epoch()).isEqualTo(before.epoch());
    }

    @Test
    @Order(2)
    void reloadOfPrimaryWaitsForLeader() throws Exception {
        GroupView before = cluster.recover(TIMEOUT);
        String primary = before.primary();
        String original = Files.readString(cluster.agents().configFile(primary));
        int logged = log(primary).length();

        reload(
                primary,
                text -> text.replaceFirst("masters: .*", "masters: [\"127.0.0.1:1\"]"),
                "the new settings wait");
        reload(primary, text -> original, "has applied the settings");

        awaitWrites(1);
        assertThat(log(primary).substring(logged)).doesNotContain("step: fence", "is up");
    }

    @Test
    @Order(3)
    void reloadWaitsForRestartLeaseOfSlowLeader() throws Exception {
        String master = cluster.masters().names().getFirst();
        // The leader logs a restart lease before it grants it, which now takes longer than a stop waits (750 ms).
        cluster.masters().restart(master, List.of("LD_PRELOAD=" + new FlushDelay("800").preload()));
        try {
            GroupView before = cluster.recover(TIMEOUT);
            String primary = before.primary();
            int logged = log(primary).length();
            long granted = restartLeasesGranted();

            reload(
                    primary,
                    text -> text.replaceFirst("eviction-millis: \\d+", "eviction-millis: 1004"),
                    "restarting the agent");

            assertThat(restartLeasesGranted()).as("restart leases").isEqualTo(granted + 1);
            awaitLogged(primary, logged, "is up");
            awaitWrites(4);
            assertThat(log(primary).substring(logged)).doesNotContain("step: fence", "fencing", "no agent started");
            assertThat(cluster.recover(TIMEOUT).epoch()).isEqualTo(before.epoch());
        } finally {
            cluster.masters().restart(master, List.of());
        }
    }

    @Test
    @Order(4)
    void watchdogSparesStarvedAgentOfReplica() throws Exception {
        String replica = replicas().get(0).name();
        cluster.agent(replica).terminate();
        cluster.agent(replica).awaitExit(TIMEOUT);
        List<Long> pids = new CopyOnWriteArrayList<>();

        try (FakeSystemd systemd = new FakeSystemd(
                replica, cluster.agents().configFile(replica), SHARED.workDir().resolve("systemd"))) {
            // The agent runs for a quarter of each second, so it misses this timeout while it starts.
            systemd.set("WatchdogSec", "500ms");
            try (CpuQuota quota = new CpuQuota(Duration.ofMillis(250), Duration.ofSeconds(1))) {
                systemd.onLaunch(pid -> {
                    pids.add(pid);
                    quota.add(pid);
                });
                systemd.start();
                awaitWrites(4);
            }
            assertThat(pids).as("agents started").hasSize(1);
            systemd.stop();
        }
        int logged = log(replica).length();
        cluster.agent(replica).start();
        awaitLogged(replica, logged, "step follow done");
        // The next test starves this agent before its warm-up has ended.
    }

    @Test
    @Order(5)
    void failoverOfStarvedHostsNeedsOneEpoch() throws Exception {
        GroupView before = cluster.recover(TIMEOUT);
        DatabaseServer primary = cluster.database(before.primary());

        GroupView after;
        try (CpuQuota quota =
                new CpuQuota(agentStartCpuTime().dividedBy(STARVED_START_SECONDS), Duration.ofSeconds(1))) {
            for (DatabaseServer replica : replicas()) {
                quota.add(replica.pid());
                quota.add(cluster.agent(replica.name()).pid());
            }
            primary.kill9();
            after = cluster.api()
                    .await(
                            TestCluster.GROUP,
                            "has a new primary",
                            TIMEOUT,
                            group -> group.phase().equals("steady")
                                    && !group.primary().equals(primary.name()));
        }

        assertThat(after.epoch()).isEqualTo(before.epoch() + 1);
        awaitWrites(1);
        assertThat(load.findLostWrites(cluster.awaitPrimary(TIMEOUT))).isEmpty();
    }

    /** The CPU time of the agent that the previous test has just started: a measure of this machine's speed. */
    private static Duration agentStartCpuTime() {
        return ProcessHandle.of(cluster.agent(replicas().get(0).name()).pid())
                .flatMap(agent -> agent.info().totalCpuDuration())
                .orElseThrow();
    }

    private static List<? extends DatabaseServer> replicas() {
        String primary = cluster.api()
                .await(TestCluster.GROUP, "exists", TIMEOUT, group -> true)
                .primary();
        return cluster.servers().group().servers().stream()
                .filter(server -> !server.name().equals(primary))
                .toList();
    }

    private static long restartLeasesGranted() throws IOException {
        return cluster.api().events().stream()
                .filter(event -> event.kind().equals("restart-lease-changed"))
                .filter(event -> event.message().contains("gets a longer lease"))
                .count();
    }

    private static void awaitWrites(int seconds) {
        load.awaitAcknowledged(load.history().ids().size() + seconds * WRITES_PER_SECOND, TIMEOUT);
    }

    /** Edits an agent's settings, reloads them, and waits for a message in its log. */
    private static void reload(String member, UnaryOperator<String> edit, String message) throws IOException {
        int logged = log(member).length();
        Path file = cluster.agents().configFile(member);
        Files.writeString(file, edit.apply(Files.readString(file)));
        ServerBinaries.run("sh", "-c", "kill -HUP " + cluster.agent(member).pid());
        awaitLogged(member, logged, message);
    }

    private static void awaitLogged(String member, int offset, String message) {
        Polling.await("the agent logs '" + message + "'", TIMEOUT)
                .until(() -> log(member).indexOf(message, offset) >= 0);
    }

    private static String log(String member) throws IOException {
        return Files.readString(cluster.agents().configFile(member).resolveSibling("log"));
    }
}
