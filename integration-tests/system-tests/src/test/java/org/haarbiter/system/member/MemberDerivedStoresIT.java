package org.haarbiter.system.member;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.core.ConditionFactory;
import org.awaitility.core.ThrowingRunnable;
import org.haarbiter.bench.member.MemberStreamConsumers;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.derived.ChangeSink;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.derived.WatermarkStore;
import org.haarbiter.member.derived.WatermarkStore.Watermark;
import org.haarbiter.member.jobs.ConsumerService;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.jobs.StoreReconciler;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.search.SearchClient;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ChangeCursor;
import org.haarbiter.member.store.MigrationShards;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.system.DelayingProxy;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.server.ElasticsearchCluster;
import org.haarbiter.testkit.server.MessageStream;
import org.haarbiter.testkit.server.MysqlServer;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.TestAccount;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;

/** Damages real derived stores, and checks that they report it and recover. Redis and RocketMQ use TLS and logins. */
@Tag("member")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
class MemberDerivedStoresIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String HOST = "127.0.0.1";

    /** More than two pages of a scan. */
    private static final int MEMBERS = 1_200;

    private static final String SHARDS = """
            listen: "127.0.0.1:21880"
            credentials-file: login.yaml
            groups:
              members: {writes: 127.0.0.1, port: 21800, buckets: 0-4095}
            """;
    private static final String CACHE = """
            site: north
            caches:
              north: {sentinels: ["127.0.0.1:21821"], group: cache, credentials-file: login.yaml, ca-file: servers-ca.crt,
                      sentinel-credentials-file: login.yaml, sentinel-ca-file: servers-ca.crt}
            """;
    private static final String SEARCH = """
            search: {clusters: {north: {nodes: ["127.0.0.1:21830"]}}}
            """;
    private static final String STREAMS = """
            streams:
              north: {name-servers: ["127.0.0.1:21840"], credentials-file: login.yaml, ca-file: servers-ca.crt}
            """;

    private final Deque<AutoCloseable> servers = new ArrayDeque<>();
    private final Deque<AutoCloseable> resources = new ArrayDeque<>();
    private Path workDir;
    private TlsSettings tls;
    private MysqlServer mysql;
    private RedisServer redis;
    private @Nullable ElasticsearchCluster elasticsearch;
    private MemberSettings settings;
    private ShardStore shards;
    private DerivedStores stores;

    @BeforeAll
    void startServers(@TempDir Path directory) throws Exception {
        workDir = directory;
        tls = new TestCa(workDir, "servers").issue("server", "RSA", "ip:" + HOST);
        TlsSettings _ = new TestCa(workDir, "other").issue("impostor", "RSA", "ip:" + HOST);
        writeLogin("login.yaml", "member-test");
        writeLogin("wrong.yaml", "wrong-password");
        var group = ReplicatedGroup.start(List.of(spec("mysql", 21_800, List.of())), MysqlServer::new);
        servers.push(group);
        mysql = group.servers().get(0);
        mysql.enableWritesManually();
        mysql.executeAsRoot(
                "CREATE USER 'member'@'%' IDENTIFIED BY 'member-test'", "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        createSchema("");
        mysql.executeAsRoot("INSERT INTO member_0.member (member_id, version, token, updated_at) VALUES "
                + IntStream.rangeClosed(1, MEMBERS)
                        .mapToObj(id -> "(" + id + ", 1, 'token', NOW() - INTERVAL 30 DAY)")
                        .collect(Collectors.joining(",")));

        redis = new RedisServer(
                spec("redis", 21_810, redisTls(21_811, "user member on >member-test ~* +@all -@dangerous")));
        servers.push(redis);
        redis.start();
        redis.awaitReady(TIMEOUT);
        redis.enableWritesManually();
        SentinelProcess sentinel = new SentinelProcess(
                "sentinel",
                new HostPort(HOST, 21_820),
                Host.local(),
                workDir,
                List.of(SentinelProcess.MonitoredGroup.of("cache", new HostPort(HOST, 21_811), 60_000)),
                redisTls(21_821, "user member on >member-test &* +@all\nuser default off\ntls-replication yes"));
        servers.push(sentinel);
        sentinel.start();
    }

    @AfterEach
    void closeResources() throws Exception {
        while (!resources.isEmpty()) {
            resources.pop().close();
        }
    }

    @AfterAll
    void stopServers() throws Exception {
        resources.addAll(servers);
        closeResources();
    }

    @Test
    void cacheThatRejectsWritesReportsItsStaleness() throws Exception {
        open(CACHE);
        startRelay(Map.of());
        fillCache(1);
        try {
            redis.configSet("min-replicas-to-write", "1");
            change(1);
            awaitStaleness(1, millis -> millis > 3_000);
        } finally {
            redis.configSet("min-replicas-to-write", "0");
        }
        await("the old version is dropped").until(() -> cached(1) == null);
    }

    @Test
    void restoredOrFlushedCacheIsNotFreshUntilReconciled() throws Exception {
        open(CACHE);
        OutboxRelay relay = startRelay(Map.of());
        fillCache(2);
        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            root.save();
        }
        change(2);
        long changedNanos = System.nanoTime();
        await("the old version is dropped").until(() -> cached(2) == null);
        relay.close();
        redis.restart();
        redis.awaitReady(TIMEOUT);
        redis.enableWritesManually();
        long changeAgeMillis = (System.nanoTime() - changedNanos) / 1_000_000;
        assertThat(awaitStaleness(2, millis -> true)).isGreaterThanOrEqualTo(changeAgeMillis);
        relay = startRelay(Map.of());
        await("the restored version is dropped").until(() -> cached(2) == null);
        relay.close();

        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            root.flushAll();
        }
        await("a late fill has no freshness, and an old message creates no entry")
                .untilAsserted(() -> {
                    cache().put(List.of(document(2)));
                    cache().replay(List.of(document(99)));
                    assertThat(requireNonNull(cached(2)).stalenessMillis()).isEqualTo(Long.MAX_VALUE);
                    assertThat(cached(99)).isNull();
                });
        startRelay(Map.of());
        await("the late fill is dropped").until(() -> cached(2) == null);
    }

    @Test
    void lateCommitIsNotMissed() throws Exception {
        open(CACHE);
        startRelay(Map.of());
        fillCache(3);
        try (Connection connection = mysql.connectAsRoot();
                Statement statement = connection.createStatement()) {
            connection.setAutoCommit(false);
            statement.execute("UPDATE member_0.member SET version=2 WHERE member_id=3");
            long written = System.currentTimeMillis();
            await("scans pass the open transaction")
                    .until(() -> cache().watermark(shard()).syncedMillis() > written + 2_500 && cached(3) != null);
            connection.commit();
        }
        await("the old version is dropped").until(() -> cached(3) == null);
    }

    @Test
    void foreignValueDoesNotBlockTheWatermark() throws Exception {
        open(CACHE);
        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            root.set("member:5", "foreign");
            change(5);
            startRelay(Map.of());
            await("a tombstone replaces the value").until(() -> "2".equals(root.hget("member:5", "v")));
        }
    }

    @Test
    void shardWithBacklogDelaysNoOtherWatermark() throws Exception {
        Path file = Files.writeString(
                workDir.resolve("backlog.yaml"),
                SHARDS.replace("0-4095", "0-4095, schemas: 2, schema-prefix: member_backlog") + CACHE);
        assertThat(MemberMain.execute("--config", file.toString(), "schema")).isZero();
        open(file);
        mysql.executeAsRoot("INSERT INTO member_backlog_0.member (member_id, version, token)"
                + " SELECT member_id + 10000, 1, token FROM member_0.member");
        AtomicBoolean endless = new AtomicBoolean(true);
        InvocationHandler changingShard = (proxy, method, arguments) -> {
            if (endless.get() && method.getName().equals("advance") && arguments[0].equals(shard())) {
                mysql.executeAsRoot("UPDATE member_backlog_0.member SET version=version+1");
            }
            try {
                return method.invoke(cache(), arguments);
            } catch (InvocationTargetException e) {
                throw requireNonNull(e.getCause());
            }
        };
        WatermarkStore store = (WatermarkStore) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {WatermarkStore.class}, changingShard);
        register(new StoreReconciler("backlog", store, shards, settings.shards().shards()))
                .start();

        Shard other = settings.shards().shards().get(1);
        Callable<Long> otherSynced = () -> cache().watermark(other).syncedMillis();
        long first = await("the other shard has a watermark").until(otherSynced, millis -> millis > 0);
        await("that watermark is renewed").until(otherSynced, millis -> millis > first);
        Callable<Long> synced = () -> cache().watermark(shard()).syncedMillis();
        assertThat(await("a read").until(synced, millis -> true)).isZero();

        endless.set(false);
        await("the backlog ends").until(synced, millis -> millis > 0);
    }

    @Test
    void scanDoesNotQueueBehindClients() throws Exception {
        settings = MemberSettings.read(config("connections: 2\n"));
        // The client's read keeps its slot until this grace period ends.
        shards = register(new ShardStore(settings, (int) TIMEOUT.toMillis()));
        shards.ping(shard());
        try (Connection connection = mysql.connectAsRoot();
                Statement statement = connection.createStatement()) {
            statement.execute("LOCK TABLES member_0.binding WRITE");
            FutureTask<?> read = new FutureTask<>(() -> shards.members().getAll(List.of(1L)));
            DaemonThreads.create("client", read).start();
            await("the client's read waits for the table")
                    .until(() -> !mysql.queryAsRoot("SELECT COUNT(*) FROM performance_schema.metadata_locks"
                                    + " WHERE object_name='binding' AND lock_status='PENDING'")
                            .equals("0"));
            await("a scan returns")
                    .until(() -> shards.changes().first(shard(), ChangeCursor.parse(""), 1), page -> true);
            assertThat(read.isDone()).isFalse();
        }
    }

    @Test
    void watermarkAdvancesInCacheThatIsTooSlowForReads() throws Exception {
        open(CACHE);
        try (Jedis root = redis.connect(TestAccount.ROOT)) {
            await("the watermark advances").until(() -> {
                // A login has the timeout of a read, so it must precede the pause.
                Watermark _ = cache().watermark(shard());
                root.clientPause(300);
                Watermark from = cache().watermark(shard());
                root.clientPause(300);
                return cache().advance(shard(), from, Map.of(), from.cursor(), false) != null;
            });
        }
    }

    @Test
    void cacheRequiresTheRightLoginsAndCertificates() throws Exception {
        open(CACHE);
        await("the right settings work").until(() -> cached(99) == null);
        for (String wrong : List.of(
                CACHE.replace(" ca-file: servers", " ca-file: other"),
                CACHE.replace("-ca-file: servers", "-ca-file: other"),
                CACHE.replace("-credentials-file: login", "-credentials-file: wrong"))) {
            open(wrong);
            assertThatThrownBy(() -> cached(99), wrong).isInstanceOf(DerivedStoreException.class);
        }
    }

    @Test
    void hungStreamDelaysNoOtherSink() throws Exception {
        open(CACHE);
        RecordingSink hung = new RecordingSink(new Semaphore(0), new ConcurrentHashMap<>());
        RecordingSink healthy = new RecordingSink(new Semaphore(1), new ConcurrentHashMap<>());
        mysql.executeAsRoot("INSERT INTO member_0.outbox (sink, member_id, version, at) VALUES"
                + " ('stream-a', 30, 1, NOW() - INTERVAL 1 HOUR), ('stream-b', 30, 1, NOW() - INTERVAL 1 HOUR)");
        OutboxRelay relay = startRelay(Map.of("stream-a", hung, "stream-b", healthy));
        for (int member : IntStream.range(10, 20).toArray()) {
            await("the cache and the other stream get member " + member).until(() -> {
                relay.onChanged(member);
                return cached(member) != null && healthy.sent().containsKey(Integer.toString(member));
            });
        }
        await("only the hung stream has a backlog").untilAsserted(() -> {
            assertThat(healthy.sent()).containsKey("30");
            assertThat(MetricsText.of(CollectorRegistry.defaultRegistry))
                    .containsPattern("member_outbox_entries.sink=\"stream-a\",?} 1.0")
                    .containsPattern("member_outbox_oldest_age_seconds.sink=\"stream-a\",?} 3\\d{3}");
        });
        hung.gate().release();
        await("the backlog is delivered").until(() -> hung.sent().containsKey("30"));
    }

    @Test
    void newRestoredAndAutoCreatedIndicesAreBackfilledWithoutStream() throws Exception {
        openEmptyIndex();
        search("PUT", "/_snapshot/backup", "{\"type\": \"fs\", \"settings\": {\"location\": \"backup\"}}");
        search("PUT", "/members-1/_doc/50", document(50).body());
        search("PUT", "/_snapshot/backup/old?wait_for_completion=true", "{\"indices\": \"members-1\"}");
        SearchClient client =
                new SearchClient(settings, requireNonNull(settings.stores().search()), member -> {});
        Callable<Long> synced =
                () -> requireNonNull(client.get("50", shard(), false)).syncedMillis();
        OutboxRelay relay = startRelay(Map.of());
        await("the new index is filled").until(synced, millis -> millis > 0);
        assertThat(indexed()).isEqualTo(MEMBERS);
        relay.close();

        search("POST", "/members-1/_close", "");
        search("POST", "/_snapshot/backup/old/_restore?wait_for_completion=true", "{}");
        assertThat(await("a read").until(synced, millis -> true)).isZero();
        startRelay(Map.of());
        await("the restored index is filled").until(() -> indexed() == MEMBERS);

        search("PUT", "/_cluster/settings", "{\"transient\": {\"action.auto_create_index\": true}}");
        search("DELETE", "/members-1", "");
        search("PUT", "/members-1/_doc/50", document(50).body());
        search("PUT", "/_cluster/settings", "{\"transient\": {\"action.auto_create_index\": null}}");
        await("the auto-created index is filled").until(() -> indexed() == MEMBERS);
        assertThat(search("GET", "/members/_mapping", "").findValuesAsText("dynamic"))
                .containsExactly("strict");
    }

    @Test
    void migratedMemberReachesSearchThroughOutbox() throws Exception {
        openEmptyIndex();
        Account account = new Account("crm", "copied");
        try (MigrationShards migration = shards.openMigrationShards()) {
            migration.createTables();
            try {
                migration.store(
                        MigrationState.INITIAL, List.of(new MemberProfile(MEMBERS, 7, List.of(account))), List.of());
            } finally {
                migration.dropTables(0);
            }
        }
        mysql.executeAsRoot("UPDATE member_0.outbox SET at=NOW() - INTERVAL 1 MINUTE WHERE member_id=" + MEMBERS);
        SearchClient client =
                new SearchClient(settings, requireNonNull(settings.stores().search()), member -> {});
        // As a plain sink, the cluster gets no backfill, so only the outbox can deliver the member.
        Map<String, ChangeSink> cluster = Map.copyOf(stores.all());
        stores = register(new DerivedStores(MemberSettings.read(config(""))));

        startRelay(cluster);

        await("search finds the account")
                .until(() -> client.candidates(account, true), List.of((long) MEMBERS)::equals);
        assertThat(await("a search").until(() -> client.findByPlatform("crm", 10), found -> true))
                .extracting(member -> member.path("version").asLong())
                .containsExactly(7L);
        await("the outbox is drained")
                .until(() ->
                        shards.outbox().pending(shard(), "search-north", -1, 1).isEmpty());
    }

    @Test
    void malformedSearchDocumentIsSkippedAndReplaced() throws Exception {
        openEmptyIndex();
        OutboxRelay relay = startRelay(Map.of());
        await("the index is filled").until(() -> indexed() == MEMBERS);
        String malformed = "{\"version\": 1, \"accounts\": [{\"platform\": \"foreign\"}]}";
        search("PUT", "/members-1/_doc/60?version=1&version_type=external_gte", malformed);
        search("PUT", "/members-1/_doc/no-member?refresh=true", malformed);
        MemberSettings.Search index = requireNonNull(settings.stores().search());
        List<Long> republished = new ArrayList<>();
        SearchClient client = new SearchClient(settings, index, republished::add);

        assertThat(await("a search").until(() -> client.findByPlatform("foreign", 10), found -> true))
                .isEmpty();
        assertThat(republished).containsOnly(60L);
        await("a read misses").until(() -> client.get("60", shard(), true) == null);
        SearchClient repairing = new SearchClient(settings, index, relay::onChanged);
        await("the document is replaced")
                .until(() -> requireNonNull(repairing.get("60", shard(), true)).document(), document(60)::equals);
    }

    @Test
    void checkpointIsCompleteOnlyAfterBackfill() throws Exception {
        openEmptyIndex();
        MessageStream stream = new MessageStream();
        stream.append("app-1", "50", document(50).body());
        ConsumerService consumers = startConsumer(stream);
        await("the first checkpoint").until(() -> checkpoint("app-1").equals("1 of 1"));
        assertThat(indexed()).isEqualTo(MEMBERS);

        search("DELETE", "/members-1", "");
        await("an incomplete checkpoint").until(() -> checkpoint("app-1").equals("1 of 2"));
        createIndex();
        await("a complete checkpoint").until(() -> checkpoint("app-1").equals("1 of 1"));
        assertThat(indexed()).isEqualTo(MEMBERS);

        consumers.close();
        change(4);
        startConsumer(new MessageStream());
        await("a checkpoint in the recreated topic")
                .until(() -> checkpoint("app-1").equals("0 of 0"));
        assertThat(search("GET", "/members-1/_doc/4", "").path("_version").asLong())
                .isEqualTo(2);
    }

    @Test
    void securedStreamBacksUpAnUnreachableOne() throws Exception {
        DelayingProxy proxy = register(new DelayingProxy("127.0.0.2", new HostPort(HOST, 21_850)));
        startRocketMq("namesrv.NamesrvStartup", "listenPort=21840");
        ChildProcess broker = startRocketMq("broker.BrokerStartup", """
                brokerName=a
                namesrvAddr=127.0.0.1:21840
                bindAddress=127.0.0.1
                brokerIP1=127.0.0.2
                listenPort=21850
                haListenPort=21855
                mappedFileSizeCommitLog=8388608
                maxIndexNum=20000
                maxHashSlotNum=5000
                timerWheelEnable=false
                authenticationEnabled=true
                authenticationMetadataProvider=org.apache.rocketmq.auth.authentication.provider.LocalAuthenticationMetadataProvider
                initAuthenticationUser={"username": "member", "password": "member-test"}
                """);
        openEmptyIndex();
        await("the broker starts")
                .untilAsserted(() -> assertThat(broker.logTail()).contains("boot success"));
        await("the topic is created").untilAsserted(() -> createSchema(STREAMS));
        for (String wrong : List.of(STREAMS.replace("login", "wrong"), STREAMS.replace("servers-ca", "other-ca"))) {
            CommandOutput result =
                    CommandOutput.run(new ProcessBuilder(member(wrong.replace("}", ", topic: denied}"), "schema")));
            assertThat(result.exitCode()).as(result.combined()).isEqualTo(3);
        }

        search("PUT", "/ha-checkpoint/_doc/stream-south%2Fmembers-a-0", "{\"position\": 5, \"end\": 9}");
        mysql.executeAsRoot("INSERT INTO member_0.outbox (sink, member_id, version, at)"
                + " VALUES ('stream-north', 40, 1, NOW() - INTERVAL 1 HOUR)");
        String both = SEARCH + STREAMS + "  south: {name-servers: [\"127.0.0.1:9\"]}\n";
        startProcess("serve", member(both, "serve"));
        ChildProcess consumer = startProcess("consume", member(both, "consume", "--listen", "127.0.0.1:21881"));
        await("the message is consumed")
                .untilAsserted(() -> assertThat(
                                search("GET", "/ha-checkpoint/_search", "").at("/hits/hits"))
                        .as(consumer.logTail())
                        .anyMatch(hit -> hit.path("_id").asText().startsWith("stream-north/members-")
                                && hit.at("/_source/position").asLong() > 0));
        await("the other stream's checkpoint is renewed")
                .until(() -> checkpoint("stream-south%2Fmembers-a-0").equals("5 of 5"));
        assertThat(metrics(21_881))
                .contains("member_consumer_lag_seconds{store=\"search-north\",stream=\"stream-south\"");

        // Each step of the consumer makes several calls, and each of them now counts as slow.
        proxy.delay(820);
        awaitStreamBreaker(21_881, 1, () -> {});
        long slowMillis = System.currentTimeMillis();
        await("the consumer finishes a step with the slow broker")
                .untilAsserted(() -> assertThat(
                                search("GET", "/ha-checkpoint/_search", "").at("/hits/hits"))
                        .anyMatch(hit -> hit.path("_id").asText().startsWith("stream-north/members-")
                                && hit.at("/_source/time_millis").asLong() > slowMillis));
        proxy.restore();

        // Only a call changes a breaker's state, so there must always be something to send.
        AtomicInteger member = new AtomicInteger(100);
        ThrowingRunnable change = () -> mysql.executeAsRoot(
                "INSERT INTO member_0.outbox (sink, member_id, version, at) VALUES ('stream-north', "
                        + member.incrementAndGet() + ", 1, NOW() - INTERVAL 1 HOUR)");
        broker.freeze();
        try {
            awaitStreamBreaker(21_880, 1, change);
        } finally {
            broker.thaw();
        }
        awaitStreamBreaker(21_880, 0, change);
    }

    private static void awaitStreamBreaker(int port, int open, ThrowingRunnable beforeEachPoll) {
        await("the state of the stream's breaker")
                .pollInterval(Duration.ofMillis(500))
                .untilAsserted(() -> {
                    beforeEachPoll.run();
                    assertThat(metrics(port))
                            .containsPattern("member_breaker_open.kind=\"stream\",name=\"stream-north\",?} " + open);
                });
    }

    private static String metrics(int port) throws IOException {
        try (InputStream in =
                URI.create("http://" + HOST + ":" + port + "/metrics").toURL().openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** A stream that hangs while its gate has no permit. */
    private record RecordingSink(Semaphore gate, Map<String, Long> sent) implements ChangeSink {
        @Override
        public boolean needsAllMembers() {
            return true;
        }

        @Override
        public void put(Collection<MemberDocument> members) {
            gate.acquireUninterruptibly();
            members.forEach(member -> sent.put(member.id(), member.version()));
            gate.release();
        }

        @Override
        public Map<String, Long> versions(Collection<String> members) {
            return sent;
        }
    }

    private static ConditionFactory await(String description) {
        return Polling.await(description, TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptions();
    }

    private <T extends AutoCloseable> T register(T resource) {
        resources.push(resource);
        return resource;
    }

    private ServerSpec spec(String name, int port, List<String> lines) {
        return ServerSpec.of(name, new HostPort(HOST, port), 1, workDir).withSettings(lines);
    }

    private List<String> redisTls(int port, String lines) {
        return List.of(
                "tls-port " + port,
                "tls-cert-file " + tls.certificate(),
                "tls-key-file " + tls.key(),
                "tls-ca-cert-file " + tls.ca(),
                "tls-auth-clients no",
                lines);
    }

    private void writeLogin(String name, String password) throws IOException {
        Files.setPosixFilePermissions(
                Files.writeString(workDir.resolve(name), "user: member\npassword: " + password + "\n"),
                PosixFilePermissions.fromString("rw-------"));
    }

    private Path config(String yaml) throws IOException {
        return Files.writeString(Files.createTempFile(workDir, "member", ".yaml"), SHARDS + yaml);
    }

    private List<String> member(String yaml, String... arguments) throws IOException {
        List<String> command = new ArrayList<>(
                List.of(Checkout.launcher("member"), "--config", config(yaml).toString()));
        command.addAll(List.of(arguments));
        return command;
    }

    private void createSchema(String yaml) throws Exception {
        CommandOutput result = CommandOutput.run(new ProcessBuilder(member(yaml, "schema")));
        assertThat(result.exitCode()).as(result.combined()).isZero();
    }

    private ChildProcess startProcess(String name, List<String> command) throws IOException {
        ChildProcess process = register(new ChildProcess(name, Host.local(), command, workDir.resolve(name + ".log")));
        process.start();
        return process;
    }

    private ChildProcess startRocketMq(String main, String configuration) throws IOException {
        return startProcess(
                main,
                List.of(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx256m",
                        "-XX:TieredStopAtLevel=1",
                        "-Duser.home=" + workDir,
                        "-Drocketmq.home.dir=" + workDir,
                        "-Dtls.enable=true",
                        "-Dtls.server.mode=enforcing",
                        "-Dtls.test.mode.enable=false",
                        "-Dtls.server.certPath=" + tls.certificate(),
                        "-Dtls.server.keyPath=" + tls.key(),
                        "-cp",
                        ServerBinaries.rocketMq() + "/*",
                        "org.apache.rocketmq." + main,
                        "-c",
                        Files.writeString(workDir.resolve(main + ".conf"), configuration)
                                .toString()));
    }

    private void open(String yaml) throws IOException {
        open(config(yaml));
    }

    private void open(Path file) throws IOException {
        settings = MemberSettings.read(file);
        shards = register(new ShardStore(settings, 5_000));
        stores = register(new DerivedStores(settings));
    }

    private OutboxRelay startRelay(Map<String, ChangeSink> streams) {
        Bindings bindings = new Bindings(shards.bindings(), MemberServer::logUnfinished);
        OutboxRelay relay = register(new OutboxRelay(settings, shards, bindings, stores, streams));
        relay.start();
        return relay;
    }

    private ConsumerService startConsumer(MessageStream stream) {
        ConsumerService consumers = register(
                new ConsumerService(settings, shards, Map.of("stream", new MemberStreamConsumers.StreamTopic(stream))));
        stores.all().forEach((name, store) -> consumers.consume(name, store, false));
        return consumers;
    }

    /** Changes a member without an outbox entry, as if its message had been lost. */
    private void change(int member) throws SQLException {
        mysql.executeAsRoot("UPDATE member_0.member SET version=version+1 WHERE member_id=" + member);
    }

    private Shard shard() {
        return settings.shards().shards().get(0);
    }

    private RedisCache cache() {
        return stores.caches().values().iterator().next();
    }

    private RedisCache.@Nullable Cached cached(int member) throws DerivedStoreException {
        return cache().get(Integer.toString(member), shard(), false);
    }

    private static MemberDocument document(int member) {
        return MemberDocument.of(new MemberProfile(member, 1, List.of()));
    }

    private void fillCache(int member) {
        await("the member is cached").untilAsserted(() -> cache().put(List.of(document(member))));
        awaitStaleness(member, millis -> millis < 1_000);
    }

    private long awaitStaleness(int member, Predicate<Long> expected) {
        return await("the staleness").until(() -> requireNonNull(cached(member)).stalenessMillis(), expected);
    }

    private void openEmptyIndex() throws IOException {
        if (elasticsearch == null) {
            // Elasticsearch may run as another user.
            Path snapshots = Files.setPosixFilePermissions(
                    Files.createDirectory(workDir.resolve("snapshots")), PosixFilePermissions.fromString("rwxrwxrwx"));
            elasticsearch = new ElasticsearchCluster(spec("search", 21_830, List.of("path.repo: " + snapshots)), 1);
            servers.push(elasticsearch);
            elasticsearch.start();
            elasticsearch.awaitReady(TIMEOUT.multipliedBy(3));
            elasticsearch.liftStartFence(TIMEOUT);
        }
        open(SEARCH);
        search("DELETE", "/members-1?ignore_unavailable=true", "");
        createIndex();
    }

    private void createIndex() throws IOException {
        SearchCluster cluster = (SearchCluster) stores.all().values().iterator().next();
        await("the index is created").untilAsserted(() -> cluster.create("members", 1, -1));
        requireNonNull(elasticsearch).awaitGreen(TIMEOUT);
    }

    private JsonNode search(String method, String path, String body) {
        try {
            var response = requireNonNull(elasticsearch).nodes().get(0).request(method, path, body, 60_000);
            if (response.status() >= 300) {
                throw new IOException(method + " " + path + ": " + response);
            }
            return response.body();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private long indexed() {
        search("POST", "/members-1/_refresh", "");
        return search("GET", "/members-1/_count", "").path("count").asLong();
    }

    private String checkpoint(String partition) {
        JsonNode document = search("GET", "/ha-checkpoint/_source/" + partition, "");
        return document.path("position") + " of " + document.path("end");
    }
}
