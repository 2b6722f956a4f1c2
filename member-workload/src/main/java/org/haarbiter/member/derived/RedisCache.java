package org.haarbiter.member.derived;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.haarbiter.common.ratelimit.LogThrottle;
import org.haarbiter.member.breaker.Breaker;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.settings.MemberSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import redis.clients.jedis.BuilderFactory;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.CommandObject;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.Pipeline;
import redis.clients.jedis.Protocol;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.exceptions.JedisDataException;
import redis.clients.jedis.exceptions.JedisException;

/**
 * One site's Redis cache, accessed through its current primary. All writes use a script that rejects versions older
 * than the stored one, so concurrent, late and repeated writes are harmless. Thread-safe.
 */
public final class RedisCache implements WatermarkStore {
    private static final Logger LOG = LoggerFactory.getLogger(RedisCache.class);

    /** Returns an entry's version, or -1. Deletes a foreign or corrupt value, which would fail or reject each write. */
    private static final String VERSION = """
            local function version(key)
              local m = redis.pcall('HMGET', key, 'v', 'd')
              local v = m[1] and #m[1] < 19 and string.match(m[1], '^%d+$')
              local head = v and '{"member":"' .. string.sub(key, 8) .. '","version":' .. v .. ','
              if v and (not m[2] or string.sub(m[2], 1, #head) == head) then return tonumber(v) end
              if m.err or m[1] or m[2] then redis.call('DEL', key) end
              return -1
            end
            """;

    /** Also points each account at its member and watermark. These keys are only hints, and are never invalidated. */
    private static final String PUT_SCRIPT = VERSION + """
            local have = version(KEYS[1])
            if tonumber(ARGV[1]) < have then return 0 end
            redis.call('HSET', KEYS[1], 'v', ARGV[1], 'd', ARGV[2])
            redis.call('PEXPIRE', KEYS[1], ARGV[3])
            for _, a in ipairs(cjson.decode(ARGV[2]).accounts or {}) do
              redis.call('SET', 'account:' .. a.platform .. ':' .. a.account, KEYS[1] .. ' ' .. ARGV[4], 'PX', ARGV[3])
            end
            return 1""";

    /** Neither creates an entry nor extends its life: the watermark may have passed a newer version long ago. */
    private static final String REPLAY_SCRIPT = VERSION + """
            local have = version(KEYS[1])
            if have < 0 or tonumber(ARGV[1]) < have then return 0 end
            redis.call('HSET', KEYS[1], 'v', ARGV[1], 'd', ARGV[2])
            return 1""";

    /** Follows an account's hint in one round trip. A value of another type is a miss. */
    private static final String LOOKUP_SCRIPT = """
            local id, watermark = string.match(redis.call('MGET', KEYS[1])[1] or '', '^member:(%d+) (.*)')
            local m = id and redis.pcall('HMGET', 'member:' .. id, 'v', 'd')
            return m and m[1] and m[2] and table.concat({id, m[1], redis.call('PTTL', watermark), m[2]}, ' ') or ''""";

    private static final Pattern HINT = Pattern.compile("member:(\\d+) .*");

    private static final String NOW = """
            local time = redis.call('TIME')
            local now = time[1] .. string.format('%03d', time[2] / 1000)
            """;

    private static final String WATERMARK_SCRIPT = NOW + """
            local scan = redis.call('HMGET', KEYS[1], 'generation', 'cursor', 'synced', 'written')
            return {scan[1] or '', scan[2] or '', scan[3] or '0', scan[4] or '0', now}""";

    /**
     * Replaces outdated entries with tombstones, which reject a late fill for a minute, and advances the watermark.
     * Each call changes the generation, so the next one fails if a failover or a restore has undone it.
     */
    private static final String ADVANCE_SCRIPT = VERSION + NOW + """
            if (redis.call('HGET', KEYS[1], 'generation') or '') ~= ARGV[1] then return false end
            for i = 3, #KEYS do
              if version(KEYS[i]) < tonumber(ARGV[i + 3]) then
                redis.call('HSET', KEYS[i], 'v', ARGV[i + 3])
                redis.call('HDEL', KEYS[i], 'd')
                redis.call('PEXPIRE', KEYS[i], 60000)
              end
            end
            redis.call('HSET', KEYS[1], 'generation', ARGV[2], 'cursor', ARGV[3], 'synced', ARGV[4], 'written', now)
            redis.call('SET', KEYS[2], ARGV[4])
            redis.call('PEXPIREAT', KEYS[2], ARGV[5])
            return now""";

    /** How long a member stays cached after it was read from its primary. */
    public static final Duration TTL = Duration.ofHours(1);

    /** A watermark's key expires this long after its time, so its remaining TTL gives its age by Redis's own clock. */
    private static final long WATERMARK_TTL_MILLIS = TimeUnit.DAYS.toMillis(1);

    private static final String TTL_MILLIS = Long.toString(TTL.toMillis());
    private static final int RESPONSE_TIMEOUT_MILLIS = 100;

    /** No client waits for a watermark's scripts, and their failure on a busy server would make the cache stale. */
    private static final int WATERMARK_TIMEOUT_MILLIS = 1_000;

    private static final int MAX_CONNECTIONS = 64;

    private final MemberSettings.Cache settings;
    private final ShardMap shards;
    private final Breaker readBreaker;
    private final Breaker updateBreaker;
    private final Breaker connectBreaker;
    private final LogThrottle<String> corruptionLog = new LogThrottle<>(Duration.ofSeconds(10));
    private final AtomicBoolean connecting = new AtomicBoolean();
    private final ReadBatcher<Query, Optional<?>> batcher = new ReadBatcher<>(queries -> readAll(queries, false));
    private volatile @Nullable RedisSentinelClient client;

    /** Creates the cache; opens no connection yet. */
    RedisCache(MemberSettings.Cache settings, ShardMap shards) {
        this.shards = shards;
        this.settings = settings;
        this.readBreaker = new Breaker(Breaker.Kind.CACHE, settings.group());
        this.updateBreaker = new Breaker(Breaker.Kind.CACHE_UPDATES, settings.group());
        this.connectBreaker = new Breaker(Breaker.Kind.SENTINELS, settings.group());
    }

    /** The client, connected on first use. Other threads fail meanwhile, because hung Sentinel ports take seconds. */
    private RedisSentinelClient client() throws DerivedStoreException {
        RedisSentinelClient current = client;
        if (current != null) {
            return current;
        }
        if (!connecting.compareAndSet(false, true)) {
            throw new DerivedStoreException("group " + settings.group() + " is not connected yet");
        }
        try {
            return connectBreaker.call(this::connect, DerivedStoreException::new);
        } finally {
            connecting.set(false);
        }
    }

    private synchronized RedisSentinelClient connect() {
        RedisSentinelClient current = client;
        if (current == null) {
            ConnectionPoolConfig pool = new ConnectionPoolConfig();
            pool.setMaxTotal(MAX_CONNECTIONS);
            // With the default of 8, every burst would open and close connections.
            pool.setMaxIdle(MAX_CONNECTIONS);
            pool.setMaxWait(Duration.ofMillis(RESPONSE_TIMEOUT_MILLIS));
            current = RedisSentinelClient.builder()
                    .masterName(settings.group())
                    .sentinels(settings.sentinels().stream()
                            .map(sentinel -> new HostAndPort(sentinel.host(), sentinel.port()))
                            .collect(Collectors.toSet()))
                    .sentinelClientConfig(
                            RedisClientConfigs.of(settings.sentinelSecurity(), 3 * RESPONSE_TIMEOUT_MILLIS, 0))
                    .clientConfig(RedisClientConfigs.of(
                            settings.security(), RESPONSE_TIMEOUT_MILLIS, WATERMARK_TIMEOUT_MILLIS))
                    .poolConfig(pool)
                    .build();
            client = current;
        }
        return current;
    }

    /** Whether the cache currently responds promptly and accepts writes. */
    public boolean isHealthy() {
        return client != null && !readBreaker.isOpen() && !updateBreaker.isOpen();
    }

    private <T> T execute(Function<RedisSentinelClient, T> command) throws DerivedStoreException {
        return withClient(redis -> updateBreaker.call(() -> command.apply(redis), DerivedStoreException::new));
    }

    /** Runs a client's read. It is never the breaker's trial call, so no client waits for a cache known to be slow. */
    private <T> T read(boolean ignoreBreaker, Function<RedisSentinelClient, T> command) throws DerivedStoreException {
        return withClient(redis -> {
            if (!ignoreBreaker && readBreaker.diverts(() -> command.apply(redis))) {
                throw new DerivedStoreException("the circuit breaker of cache " + settings.group() + " is open");
            }
            return readBreaker.record(() -> command.apply(redis));
        });
    }

    private interface Query {
        /** Appends the commands, and returns a parser that may be called once the replies have arrived. */
        Supplier<Optional<?>> appendTo(Pipeline pipeline);
    }

    /** Only one batch is in flight, so one pause of the server is one slow call, and does not open the breaker. */
    private Optional<?> query(Query query, boolean ignoreBreaker) throws DerivedStoreException {
        return ignoreBreaker ? readAll(List.of(query), true).get(0) : batcher.read(query);
    }

    private List<Optional<?>> readAll(List<Query> queries, boolean ignoreBreaker) throws DerivedStoreException {
        return read(ignoreBreaker, redis -> {
            try (Pipeline pipeline = redis.pipelined()) {
                List<Supplier<Optional<?>>> parsers = new ArrayList<>(queries.size());
                for (Query query : queries) {
                    parsers.add(query.appendTo(pipeline));
                }
                pipeline.sync();
                return parsers.stream().<Optional<?>>map(Supplier::get).toList();
            }
        });
    }

    private interface ClientCall<T> {
        T run(RedisSentinelClient redis) throws DerivedStoreException;
    }

    private <T> T withClient(ClientCall<T> call) throws DerivedStoreException {
        try {
            return call.run(client());
        } catch (JedisException e) {
            throw failure(e);
        }
    }

    private DerivedStoreException failure(JedisException cause) {
        return new DerivedStoreException("group " + settings.group() + ": " + cause.getMessage(), cause);
    }

    private static String key(String member) {
        return "member:" + member;
    }

    private static String positionKey(String partition) {
        return "read:" + partition;
    }

    /** The member that was last cached with an account, if any. It may have unbound the account since. */
    public List<Long> candidates(Account account, boolean ignoreBreaker) throws DerivedStoreException {
        String key = "account:" + account;
        Query query = pipeline -> {
            Response<String> hint = pipeline.get(key);
            return () -> parseOrMiss(key, () -> parseHint(hint.get()));
        };
        return query(query, ignoreBreaker).map(Long.class::cast).stream().toList();
    }

    private static @Nullable Long parseHint(@Nullable String value) {
        if (value == null) {
            return null;
        }
        Matcher hint = HINT.matcher(value);
        if (!hint.matches()) {
            throw new IllegalArgumentException("it is not 'member:ID WATERMARK'");
        }
        return Long.valueOf(hint.group(1));
    }

    private interface ValueParser<T> {
        /** Returns null for a missing value, and throws {@link IllegalArgumentException} for a corrupt one. */
        @Nullable
        T parse();
    }

    /**
     * Treats a foreign or corrupt value as a miss, so that it fails no other read of its batch and opens no breaker.
     * The write that follows a miss replaces it.
     */
    private <T> Optional<T> parseOrMiss(String name, ValueParser<T> parser) {
        try {
            return Optional.ofNullable(parser.parse());
        } catch (IllegalArgumentException | JedisDataException e) {
            // A Redis error begins with its code.
            if (e instanceof JedisDataException
                    && !String.valueOf(e.getMessage()).startsWith("WRONGTYPE")) {
                throw e;
            }
            corruptionLog
                    .tryAcquire(settings.group(), System.nanoTime())
                    .ifPresent(suppressed -> LOG.warn(
                            "cache {} has a foreign or corrupt value for {}, which counts as a miss: {} ({} earlier"
                                    + " values were not logged)",
                            settings.group(),
                            name,
                            e instanceof NumberFormatException ? "a number is invalid" : e.getMessage(),
                            suppressed));
            return Optional.empty();
        }
    }

    /** Combines {@link #candidates} and {@link #get}; null on a miss. */
    public @Nullable Cached getCandidate(Account account) throws DerivedStoreException {
        Query query = pipeline -> {
            String key = "account:" + account;
            Response<Object> reply = pipeline.eval(LOOKUP_SCRIPT, 1, key);
            return () -> parseOrMiss(key, () -> parseLookup(reply.get().toString()));
        };
        return query(query, false).map(Cached.class::cast).orElse(null);
    }

    private static @Nullable Cached parseLookup(String reply) {
        String[] fields = reply.split(" ", 4);
        return fields.length == 1
                ? null
                : toCached(
                        new MemberDocument(fields[0], Long.parseLong(fields[1]), fields[3]), Long.parseLong(fields[2]));
    }

    private static @Nullable Cached toCached(@Nullable MemberDocument document, long watermarkPttl) {
        if (document != null && !document.isWellFormed()) {
            throw new IllegalArgumentException(
                    "it is not the JSON document of member " + document.id() + " at version " + document.version());
        }
        return document == null ? null : new Cached(document, stalenessMillis(watermarkPttl));
    }

    private static @Nullable MemberDocument toDocument(String member, List<String> fields) {
        return fields.get(1) == null ? null : new MemberDocument(member, Long.parseLong(fields.get(0)), fields.get(1));
    }

    @Override
    public Map<String, MemberDocument> documents(Collection<String> members) throws DerivedStoreException {
        if (client == null) {
            // The audit's threads start together. Unlike a client's request, each can wait for the first connection.
            try {
                Object _ = connectBreaker.call(this::connect, DerivedStoreException::new);
            } catch (JedisException e) {
                throw failure(e);
            }
        }
        return fetchAll(members, (pipeline, member) -> pipeline.hmget(key(member), "v", "d"), RedisCache::toDocument);
    }

    /** Always false: the cache holds only members that were read, with a TTL of one hour. */
    @Override
    public boolean needsAllMembers() {
        return false;
    }

    @Override
    public void put(Collection<MemberDocument> members) throws DerivedStoreException {
        write(PUT_SCRIPT, members, id -> watermarkKey(shards.ofMember(Long.parseLong(id))));
    }

    @Override
    public void replay(Collection<MemberDocument> members) throws DerivedStoreException {
        write(REPLAY_SCRIPT, members, id -> "");
    }

    private void write(String script, Collection<MemberDocument> members, Function<String, String> watermarkKey)
            throws DerivedStoreException {
        Object _ = execute(redis -> {
            try (Pipeline pipeline = redis.pipelined()) {
                List<Response<Object>> responses = new ArrayList<>();
                for (MemberDocument document : members) {
                    responses.add(pipeline.eval(
                            script,
                            List.of(key(document.id())),
                            List.of(
                                    Long.toString(document.version()),
                                    document.body(),
                                    TTL_MILLIS,
                                    watermarkKey.apply(document.id()))));
                }
                pipeline.sync();
                // Throws if any write was rejected.
                responses.forEach(Response::get);
            }
            return members;
        });
    }

    @Override
    public Map<String, Long> versions(Collection<String> members) throws DerivedStoreException {
        return fetchNumbers(members, (pipeline, member) -> pipeline.hget(key(member), "v"));
    }

    @Override
    public Map<String, Long> positions(Collection<String> partitions) throws DerivedStoreException {
        return fetchNumbers(partitions, (pipeline, partition) -> pipeline.get(positionKey(partition)));
    }

    @Override
    public void checkpoint(Map<String, Progress> partitions) throws DerivedStoreException {
        List<String> pairs = new ArrayList<>();
        partitions.forEach((partition, progress) -> {
            pairs.add(positionKey(partition));
            pairs.add(Long.toString(progress.position()));
        });
        Object _ = execute(redis -> redis.mset(pairs.toArray(new String[0])));
    }

    private Map<String, Long> fetchNumbers(
            Collection<String> names, BiFunction<Pipeline, String, Response<String>> command)
            throws DerivedStoreException {
        return fetchAll(names, command, (name, number) -> number == null ? null : Long.valueOf(number));
    }

    private interface ReplyParser<A, T> {
        /** Converts a reply to a value; null if the value is absent. */
        @Nullable
        T parse(String name, A response);
    }

    /** Fetches one value for each name, in one pipeline; missing and corrupt values are left out. */
    private <A, T> Map<String, T> fetchAll(
            Collection<String> names, BiFunction<Pipeline, String, Response<A>> command, ReplyParser<A, T> parser)
            throws DerivedStoreException {
        return execute(redis -> {
            Map<String, T> values = new TreeMap<>();
            try (Pipeline pipeline = redis.pipelined()) {
                Map<String, Response<A>> responses = new TreeMap<>();
                names.forEach(name -> responses.put(name, command.apply(pipeline, name)));
                pipeline.sync();
                responses.forEach((name, response) -> parseOrMiss(name, () -> parser.parse(name, response.get()))
                        .ifPresent(value -> values.put(name, value)));
            }
            return values;
        });
    }

    @Override
    public void deleteCheckpoint(String partition) throws DerivedStoreException {
        Object _ = execute(redis -> redis.del(positionKey(partition)));
    }

    /** None: the arbiter compares Redis servers by their replication offsets. */
    @Override
    public Collection<String> monitoredPartitions() {
        return List.of();
    }

    /**
     * A cached member.
     *
     * @param stalenessMillis the document has every change committed longer ago; {@link Long#MAX_VALUE} if unknown
     */
    public record Cached(MemberDocument document, long stalenessMillis) {}

    /** Reads a member and the age of its shard's watermark from the same server; null on a miss. */
    public @Nullable Cached get(String member, Shard shard, boolean ignoreBreaker) throws DerivedStoreException {
        Query query = pipeline -> {
            Response<Long> ttl = pipeline.pttl(watermarkKey(shard));
            Response<List<String>> fields = pipeline.hmget(key(member), "v", "d");
            return () -> parseOrMiss(key(member), () -> toCached(toDocument(member, fields.get()), ttl.get()));
        };
        return query(query, ignoreBreaker).map(Cached.class::cast).orElse(null);
    }

    static String watermarkKey(Shard shard) {
        return "watermark:" + shard;
    }

    /** Converts the {@code PTTL} of a watermark's key to its age; unknown if it is missing or in the future. */
    static long stalenessMillis(long pttl) {
        return pttl < 0 || pttl > WATERMARK_TTL_MILLIS ? Long.MAX_VALUE : WATERMARK_TTL_MILLIS - pttl;
    }

    private static String scanKey(Shard shard) {
        return "scan:" + shard;
    }

    /** Marks the command as blocking, which is how Jedis gives one command another timeout. */
    private static Object evalWatermarkScript(
            RedisSentinelClient redis, String script, List<String> keys, List<String> arguments) {
        CommandArguments command = new CommandArguments(Protocol.Command.EVAL)
                .add(script)
                .add(keys.size())
                .keys(keys)
                .addObjects(arguments)
                .blocking();
        return redis.executeCommand(new CommandObject<>(command, BuilderFactory.AGGRESSIVE_ENCODED_OBJECT));
    }

    @Override
    public Watermark watermark(Shard shard) throws DerivedStoreException {
        List<?> reply = execute(
                redis -> (List<?>) evalWatermarkScript(redis, WATERMARK_SCRIPT, List.of(scanKey(shard)), List.of()));
        List<String> fields = reply.stream().map(String::valueOf).toList();
        return new Watermark(
                fields.get(0),
                fields.get(1),
                Long.parseLong(fields.get(2)),
                Long.parseLong(fields.get(3)),
                Long.parseLong(fields.get(4)));
    }

    @Override
    public @Nullable Watermark advance(
            Shard shard, Watermark from, Map<String, Long> versions, String cursor, boolean last)
            throws DerivedStoreException {
        String generation = Long.toHexString(ThreadLocalRandom.current().nextLong());
        long synced = last ? from.readMillis() : from.syncedMillis();
        List<String> keys = new ArrayList<>(List.of(scanKey(shard), watermarkKey(shard)));
        List<String> arguments = new ArrayList<>(List.of(
                from.generation(),
                generation,
                cursor,
                Long.toString(synced),
                Long.toString(synced + WATERMARK_TTL_MILLIS)));
        versions.forEach((member, version) -> {
            keys.add(key(member));
            arguments.add(version.toString());
        });
        return execute(redis -> Optional.ofNullable(evalWatermarkScript(redis, ADVANCE_SCRIPT, keys, arguments)))
                .map(now ->
                        new Watermark(generation, cursor, synced, Long.parseLong(now.toString()), from.readMillis()))
                .orElse(null);
    }

    @Override
    public synchronized void close() {
        if (client != null) {
            client.close();
        }
    }
}
