package org.haarbiter.testkit.workload;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisException;

/**
 * Looks up the primary through Redis Sentinels or Sentinel-compatible servers. Uses one server until a request fails,
 * then moves to the next. Not thread-safe.
 */
final class SentinelPrimaryResolver implements PrimaryResolver {

    private final List<HostPort> sentinels;
    private final String group;
    private final DefaultJedisClientConfig config;
    private int next;
    private @Nullable Jedis connection;

    SentinelPrimaryResolver(List<HostPort> sentinels, String group, Duration timeout) {
        this.sentinels = List.copyOf(sentinels);
        this.group = group;
        int millis = Math.toIntExact(timeout.toMillis());
        this.config = DefaultJedisClientConfig.builder()
                .autoNegotiateProtocol(false)
                .connectionTimeoutMillis(millis)
                .socketTimeoutMillis(millis)
                .build();
    }

    @Override
    public Optional<HostPort> primary() throws IOException {
        HostPort sentinel = sentinels.get(next);
        try {
            Jedis client = connection;
            if (client == null) {
                client = new Jedis(new HostAndPort(sentinel.host(), sentinel.port()), config);
                connection = client;
            }
            List<String> address = client.sentinelGetMasterAddrByName(group);
            return address == null
                    ? Optional.empty()
                    : Optional.of(new HostPort(address.get(0), Integer.parseInt(address.get(1))));
        } catch (JedisException e) {
            close();
            next = (next + 1) % sentinels.size();
            throw new IOException("Sentinel " + sentinel + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        Jedis current = connection;
        connection = null;
        if (current != null) {
            current.close();
        }
    }
}
