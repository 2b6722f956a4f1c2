package org.haarbiter.system.member;

import static java.util.Collections.frequency;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import org.awaitility.core.ConditionFactory;
import org.haarbiter.bench.member.UnmanagedMemberStack;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.core.ShardMap;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.system.DelayingProxy;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.exceptions.JedisDataException;

/**
 * Reads by ID and by account while real servers are slow, stuck or down. Groups {@code a} and {@code b} share their
 * servers, but each reaches the primary through a proxy of its own.
 */
@Tag("member")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
class MemberReadsIT {
    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("member-reads");

    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String PRIMARIES = """
            groups:
              a: {writes: 127.0.214.11, port: 21900, buckets: 0-2047, schema-prefix: member_a}
              b: {writes: 127.0.214.12, port: 21900, buckets: 2048-4095, schema-prefix: member_b}
            rate-limits: {total: 100000, per-subject: 100000}
            reads: {max-staleness-millis: 3000, local-networks: [127.0.214.13/32]}
            """;
    private static final String REPLICAS = PRIMARIES.replace("port:", "reads: 127.0.214.13, port:");
    private static final String SEARCH = """
            search: {reads: "127.0.214.15:21930", clusters: {north: {nodes: ["127.0.214.1:21930"]}}}
            """;
    private static final String MAX_STALENESS = "Max-Staleness-Millis";
    private static final int MEMBERS = 30;

    /** The number of slow calls that opens a breaker. */
    private static final int SLOW_CALLS = 3;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final List<DelayingProxy> proxies = new ArrayList<>();

    /** The member that each path must return; half are by ID and half by account. */
    private final Map<String, String> expected = new LinkedHashMap<>();

    private Path workDir;
    private UnmanagedMemberStack stack;
    private ShardMap shards;
    private List<SqlServer> mysql;
    private RedisServer redis;
    private DelayingProxy primaryA;
    private DelayingProxy primaryB;
    private DelayingProxy replica;
    private DelayingProxy cache;
    private @Nullable ChildProcess service;

    @BeforeAll
    void startServers() throws Exception {
        workDir = RESOURCES.workDir();
        stack = RESOURCES.add(new UnmanagedMemberStack(workDir));
        primaryA = proxy("127.0.214.11", UnmanagedMemberStack.PRIMARY);
        primaryB = proxy("127.0.214.12", UnmanagedMemberStack.PRIMARY);
        replica = proxy("127.0.214.13", UnmanagedMemberStack.REPLICA);
        cache = proxy("127.0.214.14", UnmanagedMemberStack.REDIS);
        mysql = stack.startMysql(UnmanagedMemberStack.PRIMARY, UnmanagedMemberStack.REPLICA);
        redis = stack.startRedis(new HostPort("127.0.214.14", UnmanagedMemberStack.REDIS.port()));
    }

    @AfterEach
    void stopService() throws IOException {
        proxies.forEach(DelayingProxy::restore);
        if (service != null) {
            service.kill9();
            service.awaitExit(TIMEOUT);
        }
    }

    @Test
    void slowCacheAndSlowReplicaAreBypassed() throws Exception {
        serve(REPLICAS + UnmanagedMemberStack.CACHE);
        awaitAllFrom("cache");
        // Both delays are below the timeouts, so only latency can open the breakers.
        cache.delay(70);
        assertNextSourceTakesOver("cache", "cache", "replica", 2 * MEMBERS);
        assertThat(metric("member_remote_reads_total{source=\"replica\"")).isZero();
        double remote = metric("member_remote_reads_total{source=\"shard\"");
        replica.delay(300);
        assertNextSourceTakesOver("replicas", "replica", "shard", 2 * MEMBERS);
        assertThat(metric("member_remote_reads_total{source=\"shard\"")).isGreaterThan(remote + MEMBERS);
        primaryA.disconnect();
        primaryB.disconnect();
        for (String path : List.copyOf(expected.keySet()).subList(0, 2)) {
            await("a slow source is the last resort").until(() -> get(path).statusCode() == 200);
        }
        primaryA.restore();
        primaryB.restore();
        replica.restore();
        awaitAllFrom("replica");
        cache.restore();
        awaitAllFrom("cache");
    }

    @Test
    void stuckCacheAndStuckReplicaStayWithinBound() throws Exception {
        serve(REPLICAS + UnmanagedMemberStack.CACHE);
        String account = "/accounts/rebound/an%22n%C3%A4";
        String former = write("POST", "/members", "former-owner");
        String next = write("POST", "/members", "next-owner");
        write("PUT", "/members/" + former + account, "first-binding");
        cache.disconnect();
        await("the replica has the account").until(() -> source(get(account)).equals("replica"));
        cache.restore();
        await("the cache has the account").until(() -> source(get(account)).equals("cache"));
        try {
            redis.configSet("min-replicas-to-write", "1");
            mysql.get(1).executeAsRoot("STOP REPLICA SQL_THREAD");
            write("DELETE", "/members/" + former + account, "unbinding");
            long unboundNanos = System.nanoTime();
            write("PUT", "/members/" + next + account, "second-binding");
            assertThat(answer(account)).contains(next);
            assertThat(answer(account, MAX_STALENESS, "0")).contains(next);
            assertThat(get("/members/" + next, "Min-Version", "2").body()).contains("rebound");
            await("the bound has passed").until(() -> {
                long age = (System.nanoTime() - unboundNanos) / 1_000_000;
                HttpResponse<String> response = get("/members/" + former);
                boolean stale = response.body().contains("rebound");
                if (stale) {
                    assertThat(response.headers()
                                    .firstValueAsLong("Staleness-Millis")
                                    .orElseThrow())
                            .isGreaterThanOrEqualTo(age)
                            .isLessThanOrEqualTo(isDegraded(response) ? 600_000 : 3_000);
                }
                return age > 3_000 && response.statusCode() == 200 && !stale;
            });
            awaitAllFrom("shard");
        } finally {
            redis.configSet("min-replicas-to-write", "0");
            mysql.get(1).executeAsRoot("START REPLICA SQL_THREAD");
        }
        await("the cache is used again").until(() -> source(get(account)).equals("cache"));
        assertThat(answer(account)).contains(next);
        mysql.get(0)
                .executeAsRoot(
                        "UPDATE member_a_0.owner SET settled=2 WHERE platform='rebound'",
                        "UPDATE member_b_0.owner SET settled=2 WHERE platform='rebound'");
        await("the audit's lock overrides the cache").until(() -> get(account).statusCode() == 409);
    }

    @Test
    void slowPrimaryIsPreferredToReplicaFarBehind() throws Exception {
        serve(REPLICAS);
        awaitAllFrom("replica");
        String account = "/accounts/login/user-0";
        primaryA.delay(200);
        primaryB.delay(200);
        try {
            mysql.get(1).executeAsRoot("STOP REPLICA SQL_THREAD");
            await("the lagging replica is read").until(() -> isDegraded(get(account)));
            // Saves most of the wait for a lag of 30 s.
            mysql.get(1)
                    .executeAsRoot(
                            "SET GLOBAL super_read_only=OFF",
                            "SET sql_log_bin=OFF",
                            "UPDATE member_a_0.heartbeat SET millis=millis-24000",
                            "UPDATE member_b_0.heartbeat SET millis=millis-24000");
            await("the slow primary is read").until(() -> source(get(account)).equals("shard"));
        } finally {
            mysql.get(1).executeAsRoot("START REPLICA SQL_THREAD");
        }
    }

    @Test
    void cacheServesGroupThatIsDown() throws Exception {
        serve(PRIMARIES + UnmanagedMemberStack.CACHE);
        awaitAllFrom("cache");
        assertReadsSurviveLossOfGroup();
    }

    @Test
    void foreignCacheValuesAreMissesAndAreReplaced() throws Exception {
        serve(PRIMARIES + UnmanagedMemberStack.CACHE);
        String path = "/accounts/login/user-0";
        String id = requireNonNull(expected.get(path));
        String account = "account:login:user-0";
        String member = "member:" + id;
        await("the account is cached").until(() -> source(get(path)).equals("cache"));
        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            String hint = root.get(account);
            Map<String, String> entry = root.hgetAll(member);
            String body = requireNonNull(entry.get("d"));
            for (String corruption : List.of(
                    "redis.call('SET', KEYS[1], 'foreign')",
                    "redis.call('SET', KEYS[1], 'member:99999999999999999999 foreign')",
                    "redis.call('DEL', KEYS[1]) redis.call('LPUSH', KEYS[1], 'foreign')",
                    "redis.call('SET', KEYS[2], 'foreign')",
                    "redis.call('HSET', KEYS[2], 'v', 'not a number')",
                    "redis.call('HDEL', KEYS[2], 'v')",
                    "redis.call('HSET', KEYS[2], 'v', '999', 'd', 'foreign')",
                    "redis.call('HSET', KEYS[2], 'd', string.sub(redis.call('HGET', KEYS[2], 'd'), 1, -2))")) {
                root.eval(corruption, 2, account, member);
                await("the value is replaced after " + corruption)
                        .ignoreExceptionsInstanceOf(JedisDataException.class)
                        .until(() -> {
                            assertThat(answer(path)).as(corruption).isEqualTo("{\"member\":\"" + id + "\"}");
                            assertThat(answer("/members/" + id)).as(corruption).isEqualTo(body);
                            return hint.equals(root.get(account)) && entry.equals(root.hgetAll(member));
                        });
            }
        }
        assertThat(workDir.resolve("member-serve.log")).content().contains("has a foreign or corrupt value for ");
    }

    @Test
    void searchServesGroupThatIsSlowOrDown() throws Exception {
        HostPort node = new HostPort("127.0.214.1", 21_930);
        try (ElasticsearchCluster cluster = new ElasticsearchCluster(ServerSpec.of("search", node, 1, workDir), 1)) {
            DelayingProxy search = proxy("127.0.214.15", node);
            cluster.start();
            cluster.awaitReady(TIMEOUT.multipliedBy(3));
            cluster.liftStartFence(TIMEOUT);
            serve(PRIMARIES + SEARCH);
            await("all members are indexed")
                    .ignoreExceptionsInstanceOf(NoSuchElementException.class)
                    .until(() -> metric("member_backfill_pending_shards") == 0
                            && expected.values().stream()
                                    .allMatch(get("/members?platform=login").body()::contains));
            assertReadsSurviveLossOfGroup();
            awaitAllFrom("shard");
            primaryA.delay(200);
            primaryB.delay(200);
            assertNextSourceTakesOver("group", "shard", "search", 2 * MEMBERS);

            // Search is the last source: once its breaker opens, the slow primaries serve the reads after all.
            // A read takes three round trips, and stays below its timeout.
            search.delay(200);
            assertNextSourceTakesOver("search-reads", "search", "shard", 20);
            assertThat(isBreakerOpen("group")).isTrue();
            write("POST", "/members", "despite-open-breaker");
            primaryB.disconnect();
            await("slow search is the last resort")
                    .until(() -> source(get(pathInGroupB())).equals("search"));
            search.restore();
            await("a trial call closes the breaker")
                    .until(() -> source(get(pathInGroupB())).equals("search") && !isBreakerOpen("search-reads"));
        }
    }

    private String pathInGroupB() {
        return expected.values().stream()
                .filter(id -> shards.ofMember(Long.parseLong(id)).group().equals("b"))
                .map(id -> "/members/" + id)
                .findFirst()
                .orElseThrow();
    }

    private void assertReadsSurviveLossOfGroup() throws Exception {
        primaryB.disconnect();
        String path = pathInGroupB();
        await("the outage outlasts the normal bound")
                .until(() -> get(path, MAX_STALENESS, "3000").statusCode() == 503 && isDegraded(get(path)));
        // A busy machine can exceed the timeout of the only source that is left.
        await("all reads succeed").until(() -> !readSources(2 * MEMBERS).contains("none"));
        assertThat(get(path, MAX_STALENESS, "0").statusCode()).isEqualTo(503);
        primaryB.restore();
        await("the group is used again")
                .until(() -> source(get(path, MAX_STALENESS, "0")).equals("shard"));
    }

    /**
     * Shows that a source which has just become slow serves at most three reads, which take under 3 s with the delays
     * used here, before its breaker opens; and that the next source then serves 95 % of a sample. The sample is
     * repeated if necessary, because a busy machine makes the next source slow too.
     */
    private void assertNextSourceTakesOver(String breaker, String slow, String next, int sample) throws Exception {
        String path = pathInGroupB();
        List<String> before = new ArrayList<>();
        await("the breaker of " + breaker + " opens").until(() -> {
            before.add(source(get(path)));
            return isBreakerOpen(breaker);
        });
        assertThat(before).filteredOn(slow::equals).hasSizeLessThanOrEqualTo(SLOW_CALLS);
        List<String> after = await("95 % of reads come from " + next)
                .until(
                        () -> readSources(sample),
                        sources -> !sources.contains("none") && 100 * frequency(sources, next) >= 95 * sample);
        System.out.printf(
                "MEMBER: slow %s: %d slow reads, then %d of %d from %s%n",
                slow, frequency(before, slow), frequency(after, next), sample, next);
    }

    private boolean isBreakerOpen(String kind) throws Exception {
        return get("/metrics")
                .body()
                .lines()
                .anyMatch(
                        line -> line.startsWith("member_breaker_open{kind=\"" + kind + "\"") && line.endsWith(" 1.0"));
    }

    private void awaitAllFrom(String source) {
        await("all reads come from " + source)
                .until(() -> readSources(2 * MEMBERS).stream().allMatch(source::equals));
    }

    /** Reads the first paths and returns their sources. Each read must return its member, or 503. */
    private List<String> readSources(int count) throws Exception {
        List<String> sources = new ArrayList<>();
        for (String path : List.copyOf(expected.keySet()).subList(0, count)) {
            HttpResponse<String> response = get(path);
            if (response.statusCode() != 503) {
                assertThat(response.body()).as(path).startsWith("{\"member\":\"" + expected.get(path));
            }
            sources.add(source(response));
        }
        return sources;
    }

    private void serve(String yaml) throws Exception {
        Path file = stack.configure(yaml);
        shards = MemberSettings.read(file).shards();
        // A search cluster that has just started can exceed the command's timeouts.
        await("the schema is created").until(() -> MemberMain.execute("--config", file.toString(), "schema") == 0);
        service = stack.serve(Checkout.launcher("member"));
        for (int i = expected.size() / 2; i < MEMBERS; i++) {
            String member = write("POST", "/members", "create-member-" + i);
            write("PUT", "/members/" + member + "/accounts/login/user-" + i, "bind-account-" + i);
            expected.put("/members/" + member, member);
            expected.put("/accounts/login/user-" + i, member);
        }
    }

    private DelayingProxy proxy(String host, HostPort server) throws IOException {
        DelayingProxy proxy = new DelayingProxy(host, server);
        proxies.add(proxy);
        return RESOURCES.add(proxy);
    }

    /** Sends a request until it succeeds, and returns the member's ID. */
    private String write(String method, String path, String key) {
        return await(method + " " + path)
                .until(() -> send(method, path, "Idempotency-Key", key), response -> response.statusCode() == 200)
                .body()
                .split("\"", -1)[3];
    }

    /** Repeats a read while it gets 503, and returns the body. */
    private String answer(String path, String... headers) {
        return await("GET " + path)
                .until(() -> get(path, headers), response -> response.statusCode() != 503)
                .body();
    }

    private HttpResponse<String> get(String path, String... headers) throws Exception {
        return send("GET", path, headers);
    }

    private HttpResponse<String> send(String method, String path, String... headers) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://" + UnmanagedMemberStack.SERVICE + path))
                .method(method, HttpRequest.BodyPublishers.noBody());
        return client.send(
                (headers.length == 0 ? request : request.headers(headers)).build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private double metric(String prefix) throws Exception {
        String line = get("/metrics")
                .body()
                .lines()
                .filter(text -> text.startsWith(prefix))
                .findFirst()
                .orElseThrow();
        return Double.parseDouble(line.substring(line.lastIndexOf(' ')));
    }

    private static String source(HttpResponse<String> response) {
        return response.statusCode() == 200
                ? response.headers().firstValue("Source").orElseThrow()
                : "none";
    }

    private static boolean isDegraded(HttpResponse<String> response) {
        return response.headers().firstValue("Degraded").isPresent();
    }

    private static ConditionFactory await(String description) {
        return Polling.await(description, TIMEOUT);
    }
}
