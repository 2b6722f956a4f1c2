package org.haarbiter.bench;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import org.haarbiter.bench.member.UnmanagedMemberStack;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.Distribution;
import org.haarbiter.testkit.cluster.ProcessStats;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.args.FlushMode;

/**
 * Saturates the member service with a skewed mix of requests for many members, first with a warm cache and then with an
 * emptied one. The mix is that of YCSB's workload B: 95 % reads, and a Zipf distribution with the exponent 0.99. Each
 * connection sends its next request when it has the previous response.
 */
final class MemberCapacity {
    /** The requests per second that the service's requirements name for a whole fleet. */
    private static final int FLEET_RATE = 20_000;

    /** A warm cache has the members that the fleet's rate requests in this time, a sixth of an entry's lifetime. */
    private static final int WARM_SECONDS = 600;

    private static final double ZIPF_EXPONENT = 0.99;
    private static final int REQUESTS_PER_WRITE = 20;

    /** The ID of the most requested member. It has as many digits as the service's own. */
    private static final long FIRST_ID = 1_000_000_000_000_000_000L;

    /** That of a member that was created and has bound one account. */
    private static final int VERSION = 2;

    private static final int ROWS_PER_INSERT = 2_000;
    private static final int MEMBERS_PER_PUT = 200;
    private static final Duration TIMEOUT = Duration.ofMinutes(4);

    /** By rank, the sum of the weights of this member and of all that are requested more often. */
    private final double[] cumulativeWeights;

    /** Fixed, so that all runs have the same warm cache. */
    private final SplittableRandom random = new SplittableRandom(1);

    private final Map<String, Long> pids = new LinkedHashMap<>();

    private MemberCapacity(int members) {
        cumulativeWeights =
                IntStream.range(0, members).mapToDouble(MemberCapacity::weight).toArray();
        Arrays.parallelPrefix(cumulativeWeights, Double::sum);
    }

    /**
     * Measures the build behind the service's launcher on new servers. Prints the results, and returns them under
     * the keys {@code warm} and {@code cold}.
     *
     * @param members 1 or more
     * @param seconds the duration of each measurement, and of the JVM's warm-up before them
     */
    static Map<String, Object> measure(String launcher, int members, int seconds) throws IOException, SQLException {
        System.out.printf(Locale.ROOT, "%,d members, %s:%n", members, launcher);
        Path workDir = WorkDirectories.createTemporary("ha-arbiter-member-capacity-");
        try (UnmanagedMemberStack stack = new UnmanagedMemberStack(workDir)) {
            SqlServer mysql = stack.startMysql(UnmanagedMemberStack.PRIMARY).get(0);
            // The testkit's sizes are for nearly empty tables.
            mysql.executeAsRoot("SET GLOBAL innodb_buffer_pool_size=1073741824, innodb_redo_log_capacity=536870912");
            RedisServer redis = stack.startRedis(UnmanagedMemberStack.REDIS);
            MemberSettings settings = MemberSettings.read(MemberThroughput.configure(stack, workDir));
            MemberThroughput.createSchema(stack, launcher);
            MemberCapacity capacity = new MemberCapacity(members);
            capacity.insertMembers(mysql, settings.shards());
            capacity.warmCache(settings);
            ChildProcess service = stack.serve(launcher);
            capacity.pids.put("service", service.pid());
            capacity.pids.put("mysql", mysql.pid());
            capacity.pids.put("redis", redis.pid());
            try {
                return capacity.run(redis, seconds);
            } catch (CompletionException e) {
                throw new IOException("a request failed; the service's log ends with: " + service.logTail(), e);
            }
        }
    }

    private Map<String, Object> run(RedisServer redis, int seconds) throws IOException {
        Polling.await("the cache has been reconciled with the new members", TIMEOUT)
                .pollInterval(Duration.ofMillis(500))
                .until(() -> MemberThroughput.cacheStaleness() < 3);
        Map<String, Object> _ = measurePhase("warm-up", seconds);
        Map<String, Object> results = new LinkedHashMap<>();
        results.put("warm", measurePhase("warm", seconds));
        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            // A synchronous flush would block Redis for seconds.
            root.flushAll(FlushMode.ASYNC);
        }
        results.put("cold", measurePhase("cold", seconds));
        return results;
    }

    private static double weight(int rank) {
        return Math.pow(rank + 1, -ZIPF_EXPONENT);
    }

    private double totalWeight() {
        return cumulativeWeights[cumulativeWeights.length - 1];
    }

    private static Account account(int rank) {
        return new Account("login", "user-" + (FIRST_ID + rank));
    }

    /** Writes the rows directly, because a million members would take the API a quarter of an hour. */
    private void insertMembers(SqlServer mysql, ShardMap shards) throws SQLException {
        Function<Integer, Shard> memberShard = rank -> shards.ofMember(FIRST_ID + rank);
        Function<Integer, String> binding =
                rank -> (FIRST_ID + rank) + ",'login','" + account(rank).name() + "','bound'";
        try (Connection connection = mysql.connectAsRoot();
                Statement statement = connection.createStatement()) {
            statement.execute("SET sql_log_bin=OFF");
            insert(
                    statement,
                    "member (member_id, version, token)",
                    memberShard,
                    rank -> (FIRST_ID + rank) + "," + VERSION + ",'created'");
            insert(statement, "binding (member_id, platform, account, token)", memberShard, binding);
            insert(
                    statement,
                    "owner (member_id, platform, account, token, settled)",
                    rank -> shards.ofAccount(account(rank)),
                    binding.andThen(values -> values + ",1"));
        }
    }

    private void insert(
            Statement statement, String table, Function<Integer, Shard> shardOf, Function<Integer, String> values)
            throws SQLException {
        Map<Shard, List<Integer>> byShard =
                IntStream.range(0, cumulativeWeights.length).boxed().collect(Collectors.groupingBy(shardOf));
        for (Map.Entry<Shard, List<Integer>> shard : byShard.entrySet()) {
            for (List<Integer> ranks : batches(shard.getValue(), ROWS_PER_INSERT)) {
                statement.execute("INSERT INTO " + shard.getKey().schema() + "." + table + " VALUES "
                        + ranks.stream().map(values).collect(Collectors.joining("),(", "(", ")")));
            }
        }
    }

    private static List<List<Integer>> batches(List<Integer> all, int size) {
        return IntStream.iterate(0, from -> from < all.size(), from -> from + size)
                .mapToObj(from -> all.subList(from, Math.min(all.size(), from + size)))
                .toList();
    }

    /** Caches each member with the probability that it was requested. A small machine would need half an hour. */
    private void warmCache(MemberSettings settings) {
        double requestsPerWeight = (double) FLEET_RATE * WARM_SECONDS / totalWeight();
        List<Integer> requested = IntStream.range(0, cumulativeWeights.length)
                .filter(rank -> random.nextDouble() >= Math.exp(-requestsPerWeight * weight(rank)))
                .boxed()
                .toList();
        try (DerivedStores stores = new DerivedStores(settings)) {
            RedisCache cache = stores.caches().values().iterator().next();
            for (List<Integer> ranks : batches(requested, MEMBERS_PER_PUT)) {
                List<MemberDocument> documents = ranks.stream()
                        .map(rank -> new MemberProfile(FIRST_ID + rank, VERSION, List.of(account(rank))))
                        .map(MemberDocument::of)
                        .toList();
                put(cache, documents);
            }
        }
        System.out.printf(Locale.ROOT, "  the warm cache has %,d of them%n", requested.size());
    }

    private static void put(RedisCache cache, List<MemberDocument> documents) {
        try {
            cache.put(documents);
        } catch (DerivedStoreException timeout) {
            Polling.await("the cache accepts members after: " + timeout.getMessage(), TIMEOUT)
                    .ignoreExceptionsInstanceOf(DerivedStoreException.class)
                    .untilAsserted(() -> cache.put(documents));
        }
    }

    private Map<String, Object> measurePhase(String name, int seconds) throws IOException {
        Map<String, Double> cpuBefore = cpuSeconds();
        long startNanos = System.nanoTime();
        long deadlineNanos = startNanos + Duration.ofSeconds(seconds).toNanos();
        List<CompletableFuture<Client>> running = new ArrayList<>();
        for (int number = 0; number < MemberThroughput.CONNECTIONS; number++) {
            Client client = new Client(name, number, random.split());
            running.add(CompletableFuture.supplyAsync(
                    () -> client.runUntil(deadlineNanos),
                    task -> DaemonThreads.create("client", task).start()));
        }
        List<Client> clients = running.stream().map(CompletableFuture::join).toList();
        double elapsedSeconds = (System.nanoTime() - startNanos) / 1e9;
        Map<String, Double> cores = cpuSeconds();
        double[] millis = clients.stream()
                .flatMapToDouble(client -> client.millis.build())
                .toArray();
        cores.replaceAll(
                (process, after) -> (after - cpuBefore.getOrDefault(process, 0.0)) / millis.length * FLEET_RATE);
        double rate = millis.length / elapsedSeconds;
        double mean = DoubleStream.of(millis).sum() / millis.length;
        double p99 = Distribution.of(millis).p99();
        double hitPercent = 100.0
                * clients.stream().mapToInt(client -> client.hits).sum()
                / clients.stream().mapToInt(client -> client.reads).sum();
        System.out.printf(
                Locale.ROOT,
                "  %-7s %,6.0f requests a second, mean %.1f ms, p99 %.1f ms, %.1f %% cache hits; cores for %,d: %s%n",
                name,
                rate,
                mean,
                p99,
                hitPercent,
                FLEET_RATE,
                cores.entrySet().stream()
                        .map(entry -> String.format(Locale.ROOT, "%s %.1f", entry.getKey(), entry.getValue()))
                        .collect(Collectors.joining(", ")));
        Map<String, Object> results = new LinkedHashMap<>();
        results.put("per_second", rate);
        results.put("mean_ms", mean);
        results.put("p99_ms", p99);
        results.put("hit_percent", hitPercent);
        results.put("cores", cores);
        return results;
    }

    private Map<String, Double> cpuSeconds() throws IOException {
        Map<String, Double> seconds = new LinkedHashMap<>();
        for (Map.Entry<String, Long> process : pids.entrySet()) {
            seconds.put(process.getKey(), ProcessStats.cpuSeconds(process.getValue()));
        }
        return seconds;
    }

    /** One connection during one phase. Confined to its thread until {@link #runUntil} returns. */
    private final class Client {
        private final String platform;
        private final SplittableRandom choices;
        private final DoubleStream.Builder millis = DoubleStream.builder();
        private int reads;
        private int hits;
        private String boundPath = "";

        Client(String phase, int number, SplittableRandom choices) {
            // A member has one account on each platform, so clients that choose the same member do not conflict.
            this.platform = phase + "-" + number;
            this.choices = choices;
        }

        Client runUntil(long deadlineNanos) {
            try (Socket socket = MemberThroughput.connect()) {
                for (int i = 1; System.nanoTime() - deadlineNanos < 0; i++) {
                    boolean write = i % REQUESTS_PER_WRITE == 0;
                    String request = write ? nextWrite() : nextRead();
                    long startNanos = System.nanoTime();
                    String response = MemberThroughput.exchange(socket, request, platform + "-request-" + i);
                    millis.add((System.nanoTime() - startNanos) / 1e6);
                    reads += write ? 0 : 1;
                    hits += MemberThroughput.isFromCache(response) ? 1 : 0;
                }
                return this;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private String nextRead() {
            int found = Arrays.binarySearch(cumulativeWeights, choices.nextDouble(totalWeight()));
            int rank = found < 0 ? -found - 1 : found;
            return choices.nextBoolean()
                    ? "GET /members/" + (FIRST_ID + rank)
                    : "GET /accounts/login/" + account(rank).name();
        }

        /** Binds an account, or unbinds the previous one. A member that is read often does not bind more often. */
        private String nextWrite() {
            if (boundPath.isEmpty()) {
                long member = FIRST_ID + choices.nextInt(cumulativeWeights.length);
                boundPath = "/members/" + member + "/accounts/" + platform + "/user-" + member;
                return "PUT " + boundPath;
            }
            String request = "DELETE " + boundPath;
            boundPath = "";
            return request;
        }
    }
}
