package org.haarbiter.member.copies;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.member.MemberSettings;
import org.jspecify.annotations.Nullable;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisException;

/**
 * One centre's Redis, wherever its primary is. Each entry has the member's version. All entries are written by one script, which
 * refuses versions older than the stored one. So it doesn't matter who writes, how late, and how often. For any thread.
 */
public final class RedisCache implements Copy {
    private static final String PUT = """
            local have = tonumber(redis.call('HGET', KEYS[1], 'v') or -1)
            if tonumber(ARGV[1]) < have then return 0 end
            redis.call('HSET', KEYS[1], 'v', ARGV[1], 'd', ARGV[2])
            redis.call('PEXPIRE', KEYS[1], ARGV[3])
            return 1""";

    private static final String LIVES_MILLIS = Long.toString(TimeUnit.HOURS.toMillis(1));
    private static final int ANSWER_MILLIS = 100;
    private static final int CONNECTIONS = 16;

    /** The pause after a failed call. So a cache that hangs costs a request its timeout only once in a while. */
    private static final long REST_NANOS = 500_000_000;

    /** The pause after a failed attempt to connect: longer than it takes to find all Sentinel ports silent. */
    private static final long CONNECT_REST_NANOS = 5_000_000_000L;

    private final MemberSettings.Cache settings;
    private @Nullable RedisSentinelClient client;
    private volatile long restUntilNanos = System.nanoTime();

    /** Creates the cache; opens no connection yet. */
    RedisCache(MemberSettings.Cache settings) {
        this.settings = settings;
    }

    /** The client, connected on first use. A thread that waited here for another thread's attempt doesn't repeat it. */
    private synchronized RedisSentinelClient client() throws CopyException {
        RedisSentinelClient open = client;
        if (open == null) {
            mayAsk();
            restUntilNanos = System.nanoTime() + CONNECT_REST_NANOS;
            ConnectionPoolConfig pool = new ConnectionPoolConfig();
            pool.setMaxTotal(CONNECTIONS);
            pool.setMaxWait(Duration.ofMillis(ANSWER_MILLIS));
            open = RedisSentinelClient.builder()
                    .masterName(settings.group())
                    .sentinels(settings.sentinels().stream()
                            .map(one -> new HostAndPort(one.host(), one.port()))
                            .collect(Collectors.toSet()))
                    .sentinelClientConfig(DefaultJedisClientConfig.builder()
                            .autoNegotiateProtocol(false)
                            .timeoutMillis(3 * ANSWER_MILLIS)
                            .build())
                    .clientConfig(DefaultJedisClientConfig.builder()
                            .autoNegotiateProtocol(false)
                            .user(settings.credentials().user())
                            .password(settings.credentials().password())
                            .timeoutMillis(ANSWER_MILLIS)
                            .build())
                    .poolConfig(pool)
                    .build();
            client = open;
            restUntilNanos = System.nanoTime();
        }
        return open;
    }

    private void mayAsk() throws CopyException {
        if (System.nanoTime() - restUntilNanos < 0) {
            throw new CopyException("group " + settings.group() + " gave no answer a moment ago");
        }
    }

    private <T> T ask(Function<RedisSentinelClient, T> work) throws CopyException {
        mayAsk();
        try {
            return work.apply(client());
        } catch (JedisException e) {
            restUntilNanos = Math.max(restUntilNanos, System.nanoTime() + REST_NANOS);
            throw new CopyException("group " + settings.group() + ": " + e.getMessage(), e);
        }
    }

    private static String key(String member) {
        return "member:" + member;
    }

    private static String place(String part) {
        return "read:" + part;
    }

    /** The cache's entry for a member; null if it has none. */
    @Nullable
    Entry get(String member) throws CopyException {
        return entry(member, ask(redis -> redis.hmget(key(member), "v", "d")));
    }

    private static @Nullable Entry entry(String member, List<String> found) {
        return found.get(0) == null ? null : new Entry(member, Long.parseLong(found.get(0)), found.get(1));
    }

    @Override
    public Map<String, Entry> entries(Collection<String> members) throws CopyException {
        return each(members, (all, member) -> all.hmget(key(member), "v", "d"), RedisCache::entry);
    }

    /** Always false: the cache holds only members that somebody has read, for an hour. */
    @Override
    public boolean complete() {
        return false;
    }

    @Override
    public void put(Collection<Entry> members) throws CopyException {
        Object unused = ask(redis -> {
            try (Pipeline all = redis.pipelined()) {
                List<Response<Object>> answers = new ArrayList<>();
                for (Entry one : members) {
                    answers.add(all.eval(
                            PUT,
                            List.of(key(one.id())),
                            List.of(Long.toString(one.version()), one.body(), LIVES_MILLIS)));
                }
                all.sync();
                // Where one was refused, this says so.
                answers.forEach(Response::get);
            }
            return members;
        });
    }

    @Override
    public Map<String, Long> versions(Collection<String> members) throws CopyException {
        return numbers(members, (all, member) -> all.hget(key(member), "v"));
    }

    @Override
    public Map<String, Long> positions(Collection<String> parts) throws CopyException {
        return numbers(parts, (all, part) -> all.get(place(part)));
    }

    @Override
    public void confirm(Map<String, Progress> parts) throws CopyException {
        List<String> pairs = new ArrayList<>();
        parts.forEach((part, progress) -> {
            pairs.add(place(part));
            pairs.add(Long.toString(progress.position()));
        });
        Object unused = ask(redis -> redis.mset(pairs.toArray(new String[0])));
    }

    private Map<String, Long> numbers(Collection<String> names, BiFunction<Pipeline, String, Response<String>> question)
            throws CopyException {
        return each(names, question, (name, number) -> number == null ? null : Long.valueOf(number));
    }

    private interface Reading<A, T> {
        /** Converts an answer to a value; null if the value isn't there. */
        @Nullable
        T of(String name, A answer);
    }

    /** Fetches one value for each name, in one pipeline; missing values are left out. */
    private <A, T> Map<String, T> each(
            Collection<String> names, BiFunction<Pipeline, String, Response<A>> question, Reading<A, T> reading)
            throws CopyException {
        return ask(redis -> {
            Map<String, T> values = new TreeMap<>();
            try (Pipeline all = redis.pipelined()) {
                Map<String, Response<A>> answers = new TreeMap<>();
                names.forEach(name -> answers.put(name, question.apply(all, name)));
                all.sync();
                answers.forEach((name, answer) -> {
                    T value = reading.of(name, answer.get());
                    if (value != null) {
                        values.put(name, value);
                    }
                });
            }
            return values;
        });
    }

    /** The address of the cache's primary. A new primary may lack the last writes. */
    public String primary() throws CopyException {
        return ask(redis -> String.valueOf(redis.getCurrentMaster()));
    }

    @Override
    public synchronized void close() {
        if (client != null) {
            client.close();
        }
    }
}
