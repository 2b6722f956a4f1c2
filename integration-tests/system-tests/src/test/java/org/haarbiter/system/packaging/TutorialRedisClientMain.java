package org.haarbiter.system.packaging;

import java.io.PrintStream;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.JedisSentinelPool;
import redis.clients.jedis.exceptions.JedisException;

/**
 * The application of the Redis tutorial, which lists the Sentinels and the master. It adds numbers to a set until it is
 * killed. For each acknowledged one it prints the number and the milliseconds since the previous one.
 */
@SuppressWarnings("deprecation") // JedisSentinelPool is deprecated but still widely used
public final class TutorialRedisClientMain {
    static final String PASSWORD = "Cache-pass-1";

    private static final long PAUSE_NANOS = 20_000_000;

    private TutorialRedisClientMain() {}

    /** Ignores its arguments. */
    public static void main(String[] arguments) {
        PrintStream writes = System.out;
        // The library logs to standard output.
        System.setOut(System.err);
        Set<String> sentinels = Set.of("10.0.1.21:26379", "10.0.1.22:26379", "10.0.1.23:26379", "10.0.1.23:7601");
        try (JedisSentinelPool pool = new JedisSentinelPool("cache", sentinels, PASSWORD)) {
            long lastNanos = 0;
            for (long id = 1; ; id++) {
                try (Jedis jedis = pool.getResource()) {
                    jedis.sadd("writes", Long.toString(id));
                    long now = System.nanoTime();
                    writes.println(id + " " + (lastNanos == 0 ? 0 : (now - lastNanos) / 1_000_000));
                    lastNanos = now;
                } catch (JedisException e) {
                    System.err.println(Instant.now() + " " + e);
                }
                LockSupport.parkNanos(PAUSE_NANOS);
            }
        }
    }
}
