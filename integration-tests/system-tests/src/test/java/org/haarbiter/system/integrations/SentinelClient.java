package org.haarbiter.system.integrations;

import io.lettuce.core.RedisURI;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.StatefulRedisConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.server.TestAccount;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisSentinelPool;

/** An application that knows only the Sentinel addresses and its group name, and uses an unmodified client library. */
@SuppressWarnings("deprecation") // JedisSentinelPool is deprecated but still widely used
interface SentinelClient extends AutoCloseable {
    /** The application's command timeout, after which it retries. */
    Duration TIMEOUT = Duration.ofMillis(500);

    /** Sets a key, and throws an exception unless the write was acknowledged. */
    void write(String key) throws Exception;

    @Override
    void close() throws IOException;

    interface Factory {
        SentinelClient open(List<HostPort> sentinels, String group) throws Exception;

        /** Retries, because a library's first connection can exceed its timeouts on a busy machine. */
        default SentinelClient openWithRetries(List<HostPort> sentinels, String group) throws Exception {
            long deadline = System.nanoTime() + 60_000_000_000L;
            while (true) {
                try {
                    return open(sentinels, group);
                } catch (Exception e) {
                    if (System.nanoTime() - deadline > 0) {
                        throw e;
                    }
                }
            }
        }
    }

    static SentinelClient jedis(List<HostPort> sentinels, String group) {
        Set<HostAndPort> addresses = sentinels.stream()
                .map(sentinel -> new HostAndPort(sentinel.host(), sentinel.port()))
                .collect(Collectors.toSet());
        JedisSentinelPool pool = new JedisSentinelPool(
                group,
                addresses,
                DefaultJedisClientConfig.builder()
                        .user(TestAccount.APPLICATION.user())
                        .password(TestAccount.APPLICATION.password())
                        .timeoutMillis((int) TIMEOUT.toMillis())
                        .build(),
                DefaultJedisClientConfig.builder()
                        .timeoutMillis((int) TIMEOUT.toMillis())
                        .build());
        return new SentinelClient() {
            @Override
            public void write(String key) {
                try (Jedis jedis = pool.getResource()) {
                    jedis.set(key, "1");
                }
            }

            @Override
            public void close() {
                pool.close();
            }
        };
    }

    static SentinelClient lettuce(List<HostPort> sentinels, String group) {
        RedisURI.Builder uri = RedisURI.Builder.sentinel(
                sentinels.get(0).host(), sentinels.get(0).port(), group);
        sentinels.stream().skip(1).forEach(sentinel -> uri.withSentinel(sentinel.host(), sentinel.port()));
        uri.withAuthentication(
                        TestAccount.APPLICATION.user(),
                        TestAccount.APPLICATION.password().toCharArray())
                .withTimeout(TIMEOUT);
        io.lettuce.core.RedisClient client = io.lettuce.core.RedisClient.create(uri.build());
        StatefulRedisConnection<String, String> connection = client.connect();
        return new SentinelClient() {
            @Override
            public void write(String key) {
                connection.sync().set(key, "1", SetArgs.Builder.ex(3_600));
            }

            @Override
            public void close() {
                connection.close();
                client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
            }
        };
    }

    static SentinelClient redisson(List<HostPort> sentinels, String group) {
        Config config = new Config();
        config.setCodec(StringCodec.INSTANCE);
        config.setUsername(TestAccount.APPLICATION.user());
        config.setPassword(TestAccount.APPLICATION.password());
        config.useSentinelServers()
                .setMasterName(group)
                .setTimeout((int) TIMEOUT.toMillis())
                .setConnectTimeout((int) TIMEOUT.toMillis())
                .addSentinelAddress(sentinels.stream()
                        .map(sentinel -> "redis://" + sentinel)
                        .toArray(String[]::new));
        RedissonClient client = Redisson.create(config);
        return new SentinelClient() {
            @Override
            public void write(String key) {
                client.getBucket(key).set("1");
            }

            @Override
            public void close() {
                client.shutdown();
            }
        };
    }
}
