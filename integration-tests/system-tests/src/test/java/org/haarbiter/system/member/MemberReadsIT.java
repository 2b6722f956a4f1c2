package org.haarbiter.system.member;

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
import java.util.Optional;
import org.awaitility.core.ConditionFactory;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.MemberMain;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.ElasticsearchCluster;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.RedisServer;
import org.haarbiter.testkit.ServerSpec;
import org.haarbiter.testkit.SqlServer;
import org.haarbiter.testkit.cluster.Checkout;
import org.haarbiter.testkit.cluster.UnmanagedMemberStack;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Reads by ID and by account while real servers are slow, stuck or down. Groups {@code a} and {@code b} share their
 * servers, but each reaches the primary through a proxy of its own.
 */
@Tag("servers")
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

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final List<DelayingProxy> proxies = new ArrayList<>();

    /** The member that each path must return; half are by ID and half by account. */
    private final Map<String, String> expected = new LinkedHashMap<>();

    private Path workDir;
    private UnmanagedMemberStack stack;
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
        assertNextSourceTakesOver("cache", "replica");
        assertThat(metric("member_breaker_open{kind=\"cache\"")).isEqualTo(1);
        assertThat(metric("member_remote_reads_total{source=\"replica\"")).isZero();
        double remote = metric("member_remote_reads_total{source=\"shard\"");
        replica.delay(300);
        assertNextSourceTakesOver("replica", "shard");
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
            assertThat(get(account).body()).contains(next);
            assertThat(get(account, MAX_STALENESS, "0").body()).contains(next);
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
        assertThat(get(account).body()).contains(next);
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
    void searchServesGroupThatIsSlowOrDown() throws Exception {
        HostPort node = new HostPort("127.0.214.1", 21_930);
        try (ElasticsearchCluster cluster = new ElasticsearchCluster(ServerSpec.of("search", node, 1, workDir), 1)) {
            DelayingProxy search = proxy("127.0.214.15", node);
            cluster.start();
            cluster.awaitReady(TIMEOUT.multipliedBy(3));
            cluster.liftStartFence(TIMEOUT);
            serve(PRIMARIES + SEARCH);
            await("all members are indexed")
                    .until(() -> metric("member_backfill_pending_shards") == 0
                            && expected.values().stream()
                                    .allMatch(get("/members?platform=login").body()::contains));
            assertReadsSurviveLossOfGroup();
            awaitAllFrom("shard");
            primaryA.delay(300);
            primaryB.delay(300);
            assertNextSourceTakesOver("primary", "search");

            // Search is the last source: once its breaker opens, the slow primaries serve the reads after all.
            search.delay(600);
            String path = expected.keySet().iterator().next();
            await("slow search is bypassed")
                    .until(() ->
                            source(get(path)).equals("shard") && metric("member_breaker_open{kind=\"search\"") == 1);
            assertThat(metric("member_breaker_open{kind=\"group\"")).isEqualTo(1);
            write("POST", "/members", "despite-open-breaker");
        }
    }

    private void assertReadsSurviveLossOfGroup() throws Exception {
        primaryB.disconnect();
        HttpResponse<String> degraded = await("the outage outlasts the normal bound")
                .until(
                        () -> readAll().stream()
                                .filter(MemberReadsIT::isDegraded)
                                .findAny(),
                        Optional::isPresent)
                .orElseThrow();
        assertThat(readAll()).hasSize(2 * MEMBERS);
        String path = degraded.uri().getPath();
        assertThat(get(path, MAX_STALENESS, "3000").statusCode()).isEqualTo(503);
        assertThat(get(path, MAX_STALENESS, "0").statusCode()).isEqualTo(503);
        primaryB.restore();
        await("the group is used again")
                .until(() -> source(get(path, MAX_STALENESS, "0")).equals("shard"));
    }

    /** Reads for three seconds, and then counts the sources of further reads. */
    private void assertNextSourceTakesOver(String slow, String next) throws Exception {
        long startNanos = System.nanoTime();
        List<String> paths = List.copyOf(expected.keySet());
        for (int i = 0; System.nanoTime() - startNanos < 3_000_000_000L; i++) {
            assertThat(get(paths.get(i % paths.size())).statusCode()).isEqualTo(200);
        }
        List<HttpResponse<String>> responses = readAll();
        responses.addAll(readAll());
        long count = responses.stream()
                .filter(response -> source(response).equals(next))
                .count();
        System.out.printf("MEMBER: slow %s: %d of %d reads from %s after 3 s%n", slow, count, responses.size(), next);
        assertThat(100 * count).isGreaterThanOrEqualTo(95L * responses.size());
    }

    private void awaitAllFrom(String source) {
        await("all reads come from " + source).until(() -> {
            boolean all = true;
            for (String path : expected.keySet()) {
                all &= source(get(path)).equals(source);
            }
            return all;
        });
    }

    /** Reads every path, and checks that each returns its member. */
    private List<HttpResponse<String>> readAll() throws Exception {
        List<HttpResponse<String>> responses = new ArrayList<>();
        for (Map.Entry<String, String> entry : expected.entrySet()) {
            HttpResponse<String> response = get(entry.getKey());
            assertThat(response.body()).as(entry.getKey()).startsWith("{\"member\":\"" + entry.getValue());
            responses.add(response);
        }
        return responses;
    }

    private void serve(String yaml) throws Exception {
        assertThat(MemberMain.execute("--config", stack.configure(yaml).toString(), "schema"))
                .isZero();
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
