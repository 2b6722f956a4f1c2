package org.haarbiter.bench.peers;

import java.util.List;
import java.util.logging.Level;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.TestAccount;
import org.haarbiter.testkit.workload.DataClient;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisSentinelPool;

/** The route for Redis, under Sentinel and under the arbiter: the Sentinel pool of Jedis. */
@SuppressWarnings("deprecation") // JedisSentinelPool is still widely used, and tells which server has answered.
final class SentinelRoute implements ClientRoute {
    /**
     * Writers wait this long for a lost server. The default of 2 s would round a short outage up to a multiple of that.
     */
    private static final int TIMEOUT_MILLIS = 250;

    /** The pool logs each step. The reference keeps the level in effect. */
    private static final Logger POOL_LOG = Logger.getLogger("redis.clients");

    static {
        POOL_LOG.setLevel(Level.SEVERE);
    }

    private final JedisSentinelPool pool;

    private SentinelRoute(List<HostPort> sentinels) {
        pool = new JedisSentinelPool(
                TestCluster.GROUP,
                sentinels.stream()
                        .map(sentinel -> new HostAndPort(sentinel.host(), sentinel.port()))
                        .collect(Collectors.toSet()),
                DefaultJedisClientConfig.builder()
                        .user(TestAccount.APPLICATION.user())
                        .password(TestAccount.APPLICATION.password())
                        .timeoutMillis(TIMEOUT_MILLIS)
                        .build(),
                DefaultJedisClientConfig.builder().build());
    }

    /** The pool's threads inherit the network namespace of the thread that creates it. */
    static Factory of(List<HostPort> sentinels) {
        return host -> host.call(() -> new SentinelRoute(sentinels));
    }

    @Override
    public HostPort write(int writer, long id) {
        try (Jedis jedis = pool.getResource()) {
            jedis.zadd(DataClient.REDIS_KEY, (double) id, Long.toString(id));
            HostAndPort server = jedis.getConnection().getHostAndPort();
            return new HostPort(server.getHost(), server.getPort());
        }
    }

    @Override
    public void close() {
        pool.close();
    }
}
