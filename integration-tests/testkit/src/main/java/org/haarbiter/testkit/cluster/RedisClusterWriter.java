package org.haarbiter.testkit.cluster;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisAdvancedClusterCommands;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.TestAccount;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisCluster;
import redis.clients.jedis.exceptions.JedisException;

/**
 * An application that adds numbers to a set in one shard of a {@link TestRedisCluster}, one at a time, on its own
 * thread. After a failed write it reloads the slot map and continues, as {@code docs/how-to/redis-cluster.md}
 * recommends. Thread-safe.
 */
public final class RedisClusterWriter implements AutoCloseable {
    /** The client libraries. */
    public enum Library {
        JEDIS,
        LETTUCE
    }

    private static final int TIMEOUT_MILLIS = 2_000;
    private static final long PAUSE_NANOS = 5_000_000;
    private static final Duration WAIT = Duration.ofMinutes(3);

    private final Library library;
    private final Client client;
    private final String key;
    private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
    private final Thread thread = new Thread(this::run, "redis-cluster-writer");
    private volatile String lastError = "none";
    private volatile boolean closed;

    private interface Client {
        void add(String key, String value);

        Set<String> members(String key);

        void close();
    }

    /** Connects to the seed hosts, and starts writing. */
    public RedisClusterWriter(Library library, List<String> seeds, int shard) {
        this.library = library;
        this.key = TestRedisCluster.keyPrefix(shard) + UUID.randomUUID();
        this.client = library == Library.JEDIS ? jedis(seeds) : lettuce(seeds);
        thread.setDaemon(true);
        thread.start();
    }

    // JedisCluster is deprecated in the latest Jedis, but is what most applications use.
    @SuppressWarnings("deprecation")
    private static Client jedis(List<String> seeds) {
        // With a single attempt, Jedis reloads the slot map after each failure, and does not sleep.
        JedisCluster jedis = new JedisCluster(
                seeds.stream()
                        .map(host -> new HostAndPort(host, TestRedisCluster.PORT))
                        .collect(Collectors.toSet()),
                DefaultJedisClientConfig.builder()
                        .user(TestAccount.ROOT.user())
                        .password(TestAccount.ROOT.password())
                        .timeoutMillis(TIMEOUT_MILLIS)
                        .build(),
                1);
        return new Client() {
            @Override
            public void add(String key, String value) {
                jedis.sadd(key, value);
            }

            @Override
            public Set<String> members(String key) {
                return jedis.smembers(key);
            }

            @Override
            public void close() {
                jedis.close();
            }
        };
    }

    private static Client lettuce(List<String> seeds) {
        RedisClusterClient lettuce = RedisClusterClient.create(seeds.stream()
                .map(host -> RedisURI.Builder.redis(host, TestRedisCluster.PORT)
                        .withAuthentication(TestAccount.ROOT.user(), TestAccount.ROOT.password())
                        .withTimeout(Duration.ofMillis(5L * TIMEOUT_MILLIS))
                        .build())
                .toList());
        // By default, commands would wait for the dead node to come back.
        lettuce.setOptions(ClusterClientOptions.builder()
                .autoReconnect(false)
                .disconnectedBehavior(ClientOptions.DisconnectedBehavior.REJECT_COMMANDS)
                .build());
        RedisAdvancedClusterCommands<String, String> commands =
                lettuce.connect().sync();
        return new Client() {
            @Override
            public void add(String key, String value) {
                try {
                    commands.sadd(key, value);
                } catch (RedisException e) {
                    lettuce.refreshPartitions();
                    throw e;
                }
            }

            @Override
            public Set<String> members(String key) {
                return commands.smembers(key);
            }

            @Override
            public void close() {
                lettuce.shutdown();
            }
        };
    }

    private void run() {
        for (long id = 1; !closed; id++) {
            try {
                client.add(key, Long.toString(id));
                acknowledged.add(Long.toString(id));
            } catch (JedisException | RedisException e) {
                lastError = e.toString();
            }
            LockSupport.parkNanos(PAUSE_NANOS);
        }
    }

    /** Waits until this many further writes are acknowledged. */
    public void awaitWrites(int count) {
        int target = acknowledged.size() + count;
        if (!Polling.becomesTrue(WAIT, Duration.ofMillis(20), () -> acknowledged.size() >= target)) {
            throw new IllegalStateException(library + " cannot write; its last error: " + lastError);
        }
    }

    /** The number of acknowledged writes that the shard does not have now. */
    public int lostWrites() {
        Set<String> lost = new HashSet<>(acknowledged);
        lost.removeAll(client.members(key));
        return lost.size();
    }

    @Override
    public void close() {
        closed = true;
        DaemonThreads.join(thread, WAIT.toMillis());
        client.close();
    }
}
