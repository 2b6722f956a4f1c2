package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.RedisClusterWriter;
import org.haarbiter.testkit.cluster.RedisClusterWriter.Library;
import org.haarbiter.testkit.cluster.TestRedisCluster;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A real Redis Cluster of three shards, with a master, agents, hactl, JedisCluster and Lettuce. Each test continues
 * from the last.
 */
@Tag("failover")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class RedisClusterIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int NODE_TIMEOUT_MILLIS = 5_000;
    private static final String FORCED = "Forced failover user request accepted";

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("redis-cluster");

    private static TestRedisCluster cluster;

    @BeforeAll
    static void start() throws IOException {
        cluster = RESOURCES.add(new TestRedisCluster(RESOURCES.workDir()));
        cluster.startNodes(NODE_TIMEOUT_MILLIS);
        cluster.startArbiter(1);
    }

    @Test
    @Order(1)
    void rejectsWhatRedisClusterCannotDo() throws Exception {
        assertThat(accepted("status")).contains("cache-1", "cache-2", "cache-3");
        assertThat(rejected("failover", "cache-1", "--accept-data-loss", "--yes"))
                .contains("a1 accepts writes");
        assertThat(rejected("fence", "cache-1", "b1")).contains("cannot be fenced");
        assertThat(rejected("group", "set", "cache-1", "--durability", "bounded", "--max-lag-transactions", "9"))
                .contains("must be available");
    }

    @Test
    @Order(2)
    void killedPrimaryIsReplacedByAForcedElection() throws Exception {
        try (RedisClusterWriter jedis = writer(Library.JEDIS, 1);
                RedisClusterWriter lettuce = writer(Library.LETTUCE, 1)) {
            cluster.node("a1").kill9();
            awaitPrimary(1, "b1");
            jedis.awaitWrites(10);
            lettuce.awaitWrites(10);

            assertThat(log("b1")).contains(FORCED);
            // Redis may respond to a client just before it sends the write to its replica.
            assertThat(jedis.lostWrites()).isLessThanOrEqualTo(1);
            assertThat(lettuce.lostWrites()).isLessThanOrEqualTo(1);
        }
        restart(1, "a1", "b1");
        assertThat(cluster.seedsFromDns()).contains(cluster.node("b1").address().host());
    }

    @Test
    @Order(3)
    void drillKillsThePrimary() throws Exception {
        accepted("group", "set", "cache-2", "--drills", "kill", "--reason", "test");
        // The command waits until the killed server is back.
        FutureTask<String> drill =
                new FutureTask<>(() -> accepted("drill", "cache-2", "--kill", "--yes", "--reason", "test"));
        new Thread(drill).start();
        awaitPrimary(2, "b2");
        assertThat(log("b2")).contains(FORCED);
        restart(2, "a2", "b2");
        assertThat(drill.get()).contains("drill passed");
    }

    @Test
    @Order(4)
    void hungPrimaryIsLeftToRedisCluster() throws Exception {
        cluster.node("a3").freeze();
        awaitPrimary(3, "b3");
        assertThat(log("b3")).doesNotContain("user request accepted");
        assertThat(accepted("log", "cache-3")).contains("rule SHARD_ELECTED");

        cluster.node("a3").thaw();
        cluster.awaitConverged();
        cluster.awaitHealthy(3, "b3");
    }

    @Test
    @Order(5)
    void switchoverLosesNoWriteAndRevealsUnsafePlacement() throws Exception {
        try (RedisClusterWriter jedis = writer(Library.JEDIS, 1);
                RedisClusterWriter lettuce = writer(Library.LETTUCE, 1)) {
            accepted("switchover", "cache-1", "--reason", "test");
            awaitPrimary(1, "a1");
            jedis.awaitWrites(10);
            lettuce.awaitWrites(10);

            assertThat(jedis.lostWrites()).isZero();
            assertThat(lettuce.lostWrites()).isZero();
        }
        assertThat(cluster.hactl("check", "cache-1").combined()).contains("PRIMARIES_IN_ONE_SITE", "north");
    }

    @Test
    @Order(6)
    void evacuationMovesBothPrimariesOfASite() throws Exception {
        cluster.awaitConverged();
        cluster.awaitHealthy(1, "a1");
        accepted("evacuate", "north", "--yes", "--reason", "test");
        awaitPrimary(1, "b1");
        awaitPrimary(3, "a3");
        cluster.awaitConverged();
    }

    @Test
    @Order(7)
    void takeoverAfterTheLossOfAMajorityNeedsAcceptedDataLoss() throws Exception {
        cluster.node("b2").freeze();
        cluster.node("a3").freeze();
        for (String group : List.of("cache-2", "cache-3")) {
            cluster.api()
                    .await(
                            group,
                            "has no working primary",
                            TIMEOUT,
                            view -> view.members().stream()
                                    .anyMatch(member -> member.state().equals("hung")));
        }
        assertThat(rejected("promote", "cache-2", "a2", "--yes")).contains("b2 is not known to have exited");
        assertThat(log("a2") + log("b3")).doesNotContain("Taking over");

        // No shard is writable until all have a primary, so the first command must not wait.
        CommandResult first =
                cluster.api().command(new AdminCommand.Failover("cache-2", null, true, 0, "test", "west is lost"));
        assertThat(first.accepted()).as(first.message()).isTrue();
        accepted("failover", "cache-3", "--accept-data-loss", "--yes", "--reason", "west is lost");
        awaitPrimary(2, "a2");
        awaitPrimary(3, "b3");
        try (RedisClusterWriter jedis = new RedisClusterWriter(
                Library.JEDIS, List.of(cluster.node("a2").address().host()), 2)) {
            jedis.awaitWrites(10);
        }

        cluster.node("b2").thaw();
        cluster.node("a3").thaw();
        cluster.awaitConverged();
        cluster.awaitHealthy(2, "a2");
    }

    @Test
    @Order(8)
    void shardIsReleasedAndAdoptedAgain() throws Exception {
        accepted("release", "cache-2", "--yes", "--reason", "test");
        cluster.api()
                .await(
                        "cache-2",
                        "is only observed",
                        TIMEOUT,
                        group -> group.state().equals("observed"));
        accepted("adopt", "cache-2", "--yes", "--reason", "test");
        cluster.awaitHealthy(2, "a2");
    }

    private static RedisClusterWriter writer(Library library, int shard) throws IOException {
        RedisClusterWriter writer = new RedisClusterWriter(library, cluster.seedsFromDns(), shard);
        writer.awaitWrites(10);
        return writer;
    }

    private static void awaitPrimary(int shard, String primary) {
        cluster.api()
                .await(
                        TestRedisCluster.group(shard),
                        "has the primary " + primary,
                        TIMEOUT,
                        group ->
                                group.primary().equals(primary) && group.phase().equals("steady"));
    }

    private static void restart(int shard, String node, String primary) throws IOException {
        cluster.node(node).awaitExit(TIMEOUT);
        cluster.node(node).restart();
        cluster.node(node).awaitReady(TIMEOUT);
        cluster.awaitConverged();
        cluster.awaitHealthy(shard, primary);
    }

    private static String log(String node) throws IOException {
        return Files.readString(cluster.node(node).errorLog());
    }

    private static String accepted(String... arguments) throws Exception {
        CommandOutput output = cluster.hactl(arguments);
        assertThat(output.exitCode()).as(output.combined()).isZero();
        return output.combined();
    }

    private static String rejected(String... arguments) throws Exception {
        CommandOutput output = cluster.hactl(Stream.concat(Stream.of(arguments), Stream.of("--reason", "test"))
                .toArray(String[]::new));
        assertThat(output.exitCode()).as(output.combined()).isNotZero();
        return output.combined();
    }
}
