package org.haarbiter.system.failover;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.TestRedisCluster;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.TestAccount;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisAskDataException;
import redis.clients.jedis.exceptions.JedisException;
import redis.clients.jedis.params.MigrateParams;
import redis.clients.jedis.util.JedisClusterCRC16;

/**
 * A slot of the first shard that is being migrated to the second, step by step as {@code redis-cli --cluster reshard}
 * does it.
 */
final class OpenSlot {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** A hash tag of the first shard that no other client uses. */
    private static final String TAG = "{f}";

    private static final int SLOT = JedisClusterCRC16.getSlot(TAG);
    private static final int KEYS = 100;

    private final TestRedisCluster cluster;
    private final List<String> keys =
            IntStream.range(0, KEYS).mapToObj(number -> TAG + number).toList();
    private int moved;

    /** Writes the keys, and waits until the replica has them. */
    OpenSlot(TestRedisCluster cluster) {
        this.cluster = cluster;
        try (Jedis source = connect("a1")) {
            keys.forEach(key -> source.set(key, "value"));
            assertThat(source.waitReplicas(1, TIMEOUT.toMillis())).isOne();
        }
    }

    private Jedis connect(String node) {
        return cluster.node(node).connect(TestAccount.ROOT, (int) TIMEOUT.toMillis());
    }

    /** Opens the slot on both sides. */
    void open() {
        try (Jedis source = connect("a1");
                Jedis target = connect("a2")) {
            target.clusterSetSlotImporting(SLOT, source.clusterMyId());
            source.clusterSetSlotMigrating(SLOT, target.clusterMyId());
        }
    }

    /** Moves the next ten keys. */
    void moveKeys() {
        RedisServer target = cluster.node("a2");
        try (Jedis source = connect("a1")) {
            assertThat(source.migrate(
                            target.address().host(),
                            target.address().port(),
                            0,
                            (int) TIMEOUT.toMillis(),
                            new MigrateParams().auth2(TestAccount.ROOT.user(), TestAccount.ROOT.password()),
                            keys.subList(moved, moved + 10).toArray(String[]::new)))
                    .isEqualTo("OK");
        }
        moved += 10;
    }

    /** Kills a shard's primary, and restarts it once the leader has decided to wait for it. */
    void restartPrimary(int shard) throws Exception {
        RedisServer node = cluster.node("a" + shard);
        node.kill9();
        Polling.await("the election waits", TIMEOUT)
                .until(
                        () -> String.valueOf(cluster.api().why(TestRedisCluster.group(shard))),
                        why -> why.contains("takes part in a slot migration"));
        node.awaitExit(TIMEOUT);
        node.restart();
        node.awaitReady(TIMEOUT);
        cluster.awaitConverged();
        assertThat(cluster.api().awaitSteady(TestRedisCluster.group(shard), TIMEOUT))
                .isEqualTo(node.name());
    }

    /** Waits until a client that asks this node reads every key. */
    void awaitReadable(String owner) {
        Polling.await("all keys are readable", TIMEOUT)
                .ignoreExceptionsInstanceOf(JedisException.class)
                .until(
                        () -> keys.stream()
                                .filter(key -> "value".equals(get(owner, key)))
                                .count(),
                        count -> count == KEYS);
    }

    private String get(String owner, String key) {
        try (Jedis node = connect(owner)) {
            return node.get(key);
        } catch (JedisAskDataException e) {
            try (Jedis target = connect("a2")) {
                target.asking();
                return target.get(key);
            }
        }
    }
}
