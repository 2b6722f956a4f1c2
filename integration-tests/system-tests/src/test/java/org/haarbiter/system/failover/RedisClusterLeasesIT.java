package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.TestAccount;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestRedisCluster;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.ClientPauseMode;
import redis.clients.jedis.exceptions.JedisException;

/** A real Redis Cluster with leases, with each node and its agent in a network namespace, and a client on each node's host. */
@Tag("failover")
class RedisClusterLeasesIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final int NODE_TIMEOUT_MILLIS = 3_000;

    /** Two of the three primaries and the third one's replica, so this side has Redis Cluster's majority. */
    private static final List<String> CUT_OFF = List.of("a1", "a2", "b3");

    private static final List<String> WITH_MASTER = List.of("b1", "b2", "a3");

    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("redis-cluster-leases");

    /** Writes to one node, whatever its role, and records when each write was acknowledged. */
    private static final class NodeWriter implements AutoCloseable {
        final NavigableMap<Long, String> acknowledged = new ConcurrentSkipListMap<>();
        final RedisServer node;
        final String key;
        private final Thread thread = new Thread(this::run, "node-writer");
        volatile String lastError = "";
        private volatile boolean closed;

        NodeWriter(RedisServer node) {
            this.node = node;
            this.key = TestRedisCluster.keyPrefix(Integer.parseInt(node.name().substring(1)));
            thread.setDaemon(true);
            thread.start();
        }

        private void run() {
            long id = 0;
            while (!closed) {
                try (Jedis jedis = node.connect(TestAccount.ROOT)) {
                    while (!closed) {
                        String value = node.name() + "-" + ++id;
                        jedis.sadd(key, value);
                        acknowledged.put(System.nanoTime(), value);
                        LockSupport.parkNanos(10_000_000);
                    }
                } catch (JedisException e) {
                    lastError = String.valueOf(e.getMessage());
                    LockSupport.parkNanos(50_000_000);
                }
            }
        }

        void awaitWrites() {
            int target = acknowledged.size() + 20;
            Polling.await(node.name() + " accepts writes", TIMEOUT).until(() -> acknowledged.size() >= target);
        }

        @Override
        public void close() {
            closed = true;
            DaemonThreads.join(thread, TIMEOUT.toMillis());
        }
    }

    private final TreeMap<String, NodeWriter> writers = new TreeMap<>();

    @Test
    void shardsSurviveTheLossOfAMajorityWithoutTwoWriters() throws Exception {
        RootPrivileges.assumeNetworkNamespaces();
        VirtualNetwork network = RESOURCES.add(VirtualNetwork.open(List.of("m1", "a1", "a2", "a3", "b1", "b2", "b3")));
        TestRedisCluster cluster = RESOURCES.add(new TestRedisCluster(RESOURCES.workDir(), network));
        cluster.startNodes(NODE_TIMEOUT_MILLIS);
        for (List<String> side : List.of(CUT_OFF, WITH_MASTER)) {
            side.forEach(name -> writers.put(name, RESOURCES.add(new NodeWriter(cluster.node(name)))));
        }

        adoptRunningCluster(cluster);
        migrateDespiteFailures(cluster);
        takeOverBehindAPartition(cluster, network);
        switchOverWithoutLoss(cluster);
        replaceAFrozenPrimary(cluster);
        releaseRestoresSettings(cluster);
    }

    private void adoptRunningCluster(TestRedisCluster cluster) throws Exception {
        cluster.startArbiterWithLeases();
        Polling.await("the check asks for the fence in the configuration file", TIMEOUT)
                .until(
                        () -> cluster.hactl("check", "cache-1").combined(),
                        text -> text.contains("min-replicas-to-write 99"));

        for (NodeWriter writer : writers.values()) {
            RedisServer node = writer.node;
            String agent = "user " + TestAccount.AGENT.user() + " on >" + TestAccount.AGENT.password() + " "
                    + RedisServer.CLUSTER_AGENT_ACL;
            node.changeSetting(agent, agent + " " + RedisServer.CLUSTER_LEASES_ACL);
            node.addSetting("min-replicas-to-write 99\ncluster-replica-no-failover yes");
            try (Jedis root = node.connect(TestAccount.ROOT)) {
                root.aclSetUser(TestAccount.AGENT.user(), RedisServer.CLUSTER_LEASES_ACL.split(" ", -1));
                root.configSet("cluster-replica-no-failover", "yes");
                root.configSet("min-replicas-max-lag", "30");
            }
        }
        cluster.node("b3").configSet("min-replicas-to-write", "1");
        for (int shard = 1; shard <= TestRedisCluster.SHARDS; shard++) {
            String group = TestRedisCluster.group(shard);
            Polling.await(group + " is adopted", TIMEOUT)
                    .until(
                            () -> cluster.hactl("adopt", group, "--yes", "--reason", "test"),
                            output -> output.exitCode() == 0);
            cluster.awaitHealthy(shard, "a" + shard);
            writer("a" + shard).awaitWrites();
        }
    }

    /** The source first waits for a slow target, for longer than any timeout of its agent, and then restarts. */
    private void migrateDespiteFailures(TestRedisCluster cluster) throws Exception {
        cluster.setNodeTimeout((int) TIMEOUT.toMillis());
        OpenSlot slot = new OpenSlot(cluster);
        try (Jedis target = cluster.node("a2").connect(TestAccount.ROOT)) {
            target.clientPause(12_000, ClientPauseMode.WRITE);
        }
        slot.open();
        slot.moveKeys();
        slot.restartPrimary(1);
        slot.awaitReadable("a1");
        slot.finish();
        slot.awaitReadable("a2");
        writer("a1").awaitWrites();
        cluster.setNodeTimeout(NODE_TIMEOUT_MILLIS);
    }

    private void takeOverBehindAPartition(TestRedisCluster cluster, VirtualNetwork network) throws Exception {
        network.partition(
                CUT_OFF.stream().map(network::host).toList(),
                List.of(network.host("m1"), network.host("b1"), network.host("b2"), network.host("a3")));
        WITH_MASTER.forEach(name -> writer(name).awaitWrites());
        assertThat(log(cluster, "b1") + log(cluster, "b2")).contains("Taking over");

        cluster.node("a1").kill9();
        restart(cluster.node("a1"));
        // Otherwise the node would reject writes only because the third shard's slots have no primary on its side.
        cluster.node("a1").configSet("cluster-require-full-coverage", "no");
        writer("a1").lastError = "";
        Polling.await("the restarted primary rejects writes because it is fenced", TIMEOUT)
                .until(() -> writer("a1").lastError, error -> error.startsWith("NOREPLICAS"));

        network.healAll();
        cluster.awaitConverged();
        cluster.awaitHealthy(1, "b1");
        cluster.awaitHealthy(2, "b2");
        cluster.awaitHealthy(3, "a3");
        assertThat(writer("a1").acknowledged.lastKey())
                .isLessThan(writer("b1").acknowledged.firstKey());
        assertThat(writer("a2").acknowledged.lastKey())
                .isLessThan(writer("b2").acknowledged.firstKey());
        assertThat(writer("b3").acknowledged).isEmpty();
        WITH_MASTER.forEach(name -> assertHasWrites(name, name));
    }

    private void switchOverWithoutLoss(TestRedisCluster cluster) throws Exception {
        CommandOutput output = cluster.hactl("switchover", "cache-3", "--reason", "test");
        assertThat(output.exitCode()).as(output.combined()).isZero();
        writer("b3").awaitWrites();
        assertThat(writer("a3").acknowledged.lastKey())
                .isLessThan(writer("b3").acknowledged.firstKey());
        assertHasWrites("b3", "a3");
        cluster.awaitConverged();
    }

    private void replaceAFrozenPrimary(TestRedisCluster cluster) throws IOException {
        cluster.node("b2").freeze();
        writer("a2").awaitWrites();
        assertThat(log(cluster, "a2")).contains("Forced failover user request accepted");
        restart(cluster.node("b2"));
        cluster.awaitHealthy(2, "a2");
    }

    /** Both nodes of the shard have been fenced and promoted. */
    private void releaseRestoresSettings(TestRedisCluster cluster) throws Exception {
        cluster.awaitHealthy(3, "b3");
        CommandOutput output = cluster.hactl("release", "cache-3", "--no-switchover", "--yes", "--reason", "test");
        assertThat(output.exitCode()).as(output.combined()).isZero();
        assertThat(cluster.node("a3").configGet("min-replicas-to-write")).isEqualTo("0");
        assertThat(cluster.node("b3").configGet("min-replicas-to-write")).isEqualTo("1");
        for (String node : List.of("a3", "b3")) {
            assertThat(cluster.node(node).configGet("min-replicas-max-lag")).isEqualTo("30");
        }
        writer("b3").awaitWrites();
    }

    private void assertHasWrites(String primary, String acknowledgedBy) {
        List<String> expected = List.copyOf(writer(acknowledgedBy).acknowledged.values());
        try (Jedis root = writer(primary).node.connect(TestAccount.ROOT)) {
            assertThat(root.smembers(writer(primary).key)).containsAll(expected);
        }
    }

    private NodeWriter writer(String node) {
        return Objects.requireNonNull(writers.get(node));
    }

    private static void restart(RedisServer node) throws IOException {
        node.awaitExit(TIMEOUT);
        node.restart();
        node.awaitReady(TIMEOUT);
    }

    private static String log(TestRedisCluster cluster, String node) throws IOException {
        return Files.readString(cluster.node(node).errorLog());
    }
}
