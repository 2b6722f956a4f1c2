package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestRedisCluster;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Primaries of a Redis Cluster fail while a slot is migrated. Each test continues from the last. */
@Tag("maintenance")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RedisReshardingIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("redis-resharding");

    private static TestRedisCluster cluster;
    private static OpenSlot slot;

    @BeforeAll
    static void start() throws IOException {
        cluster = RESOURCES.add(new TestRedisCluster(RESOURCES.workDir()));
        cluster.startNodes(3_000);
        cluster.startArbiter(1);
        cluster.setNodeTimeout((int) TIMEOUT.toMillis());
        slot = new OpenSlot(cluster);
    }

    @Test
    @Order(1)
    void sourceThatExitsRightAfterOpeningTheSlotResumes() throws Exception {
        slot.open();
        slot.moveKeys();

        slot.restartPrimary(1);

        slot.awaitReadable("a1");
    }

    @Test
    @Order(2)
    void restartedTargetResumes() throws Exception {
        slot.moveKeys();

        slot.restartPrimary(2);

        slot.awaitReadable("a1");
    }

    @Test
    @Order(3)
    void lostSourceIsReplacedAndTheNamedCommandRepairsTheSlot() throws Exception {
        cluster.setNodeTimeout(3_000);
        cluster.node("a1").kill9();
        cluster.api()
                .await(
                        "cache-1",
                        "has the primary b1",
                        TIMEOUT,
                        group -> group.primary().equals("b1"));
        Polling.await("the target reports the slot", TIMEOUT)
                .until(
                        () -> cluster.hactl("check", "cache-2").combined(),
                        text -> text.contains("REDIS_CLUSTER_OPEN_SLOT") && text.contains("--cluster fix"));
        cluster.node("a1").awaitExit(TIMEOUT);
        cluster.node("a1").restart();
        cluster.node("a1").awaitReady(TIMEOUT);
        cluster.api()
                .await(
                        "cache-1",
                        "has a replica again",
                        TIMEOUT,
                        group -> group.state().equals("ok"));

        CommandOutput fix = CommandOutput.run(new ProcessBuilder(
                "redis-cli",
                "--user",
                TestAccount.ROOT.user(),
                "--pass",
                TestAccount.ROOT.password(),
                "--cluster",
                "fix",
                cluster.node("b1").address().toString(),
                "--cluster-yes"));

        assertThat(fix.exitCode()).as(fix.combined()).isZero();
        slot.awaitReadable("b1");
        cluster.awaitHealthy(2, "a2");
    }
}
