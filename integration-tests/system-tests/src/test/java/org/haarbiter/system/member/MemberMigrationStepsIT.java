package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeout;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.haarbiter.bench.member.LegacyFixture;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.RedisCache;
import org.haarbiter.member.migration.MigrationRouter;
import org.haarbiter.member.migration.core.MigrationFinding;
import org.haarbiter.member.migration.core.MigrationPhase;
import org.haarbiter.member.migration.core.MigrationState;
import org.haarbiter.member.migration.core.StaleEpochException;
import org.haarbiter.member.read.MemberReader;
import org.haarbiter.member.read.ReadResult;
import org.haarbiter.member.read.Source;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.MemberVersion;
import org.haarbiter.member.store.MigrationMetadata.OpenFinding;
import org.haarbiter.member.store.MigrationShards;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.member.store.ShardWriter;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.RedisServer;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SentinelProcess;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.server.TestAccount;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Takes one migration through its phases and special cases, on one MySQL server and PostgreSQL. The tests build on each
 * other.
 */
@Tag("member")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class MemberMigrationStepsIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    private static final String LISTEN = "127.0.0.1:18091";
    private static final int REJECTED = 2;

    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("migration-steps");

    private record Sent(String request, String key, String response) {}

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final List<Sent> history = new CopyOnWriteArrayList<>();
    private Path config;
    private Path plainConfig;
    private MemberSettings settings;
    private SqlServer mysql;
    private LegacyFixture legacy;
    private ShardStore shards;
    private RedisCache cache;
    private ChildProcess service;

    @BeforeAll
    void start() throws Exception {
        Path workDir = SHARED.workDir();
        legacy = SHARED.add(new LegacyFixture(workDir, 100));
        legacy.addUntidyData();
        ReplicatedGroup<SqlServer> group =
                SHARED.add(ReplicatedGroup.mysql(workDir, List.of(new HostPort("127.0.213.1", 24_316))));
        group.enableWritesManually();
        mysql = group.primary();
        mysql.executeAsRoot(
                "CREATE USER member IDENTIFIED BY 'secret-legacy'", "GRANT ALL ON `member\\_%`.* TO member");
        startCache(workDir);
        // No cache listens in the south, so its entries stay in the outbox.
        String plain = """
                listen: "%s"
                credentials-file: legacy-credentials.yaml
                site: north
                caches:
                  north: {sentinels: ["127.0.213.2:24317"], group: cache, credentials-file: cache-credentials.yaml}
                  south: {sentinels: ["127.0.0.1:9"], group: absent, credentials-file: cache-credentials.yaml}
                groups:
                  a: {writes: 127.0.213.1, port: 24316, buckets: 0-4095, schemas: 2}
                """.formatted(LISTEN);
        plainConfig = Files.writeString(workDir.resolve("plain.yaml"), plain);
        config = Files.writeString(workDir.resolve("member.yaml"), plain + legacy.settings(5_000));
        settings = MemberSettings.read(config);
        assertThat(run(config, "schema")).isZero();
        shards = SHARED.add(new ShardStore(settings, 60_000));
        cache = Objects.requireNonNull(
                SHARED.add(new DerivedStores(settings)).caches().get("cache-north"));
        service = SHARED.add(new ChildProcess(
                "member",
                Host.local(),
                List.of(
                        "env",
                        "HA_ARBITER_JAVA_OPTIONS=-XX:TieredStopAtLevel=1",
                        Checkout.launcher("member"),
                        "--config",
                        config.toString(),
                        "serve"),
                workDir.resolve("member.log")));
        service.start();
    }

    private static void startCache(Path workDir) throws Exception {
        HostPort address = new HostPort("127.0.213.1", 24_317);
        SHARED.add(ReplicatedGroup.start(List.of(ServerSpec.of("redis", address, 1, workDir)), RedisServer::new))
                .enableWritesManually();
        SentinelProcess sentinel = SHARED.add(new SentinelProcess(
                "sentinel",
                new HostPort("127.0.213.2", 24_317),
                Host.local(),
                workDir,
                List.of(SentinelProcess.MonitoredGroup.of("cache", address, 60_000)),
                List.of()));
        sentinel.start();
        sentinel.awaitReady(TIMEOUT);
        Path login = Files.writeString(
                workDir.resolve("cache-credentials.yaml"),
                "user: %s\npassword: %s\n"
                        .formatted(TestAccount.APPLICATION.user(), TestAccount.APPLICATION.password()));
        Files.setPosixFilePermissions(login, PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    @Order(1)
    void servesFromLegacyDatabaseWithoutUniqueIndex() throws Exception {
        assertThat(get("/members/11").headers().firstValue("Source")).contains("legacy");
        assertThat(get("/accounts/mail/Anna").body()).contains("\"2\"");
        assertThat(get("/accounts/mail/ANNA").statusCode()).isEqualTo(404);
        assertThat(get("/accounts/mail/emil").statusCode()).isEqualTo(409);
        write("POST /members", 200);
        write("PUT /members/10/accounts/wechat/wx11", 409);
        write("DELETE /members/11/accounts/wechat/wx11", 200);
        write("PUT /members/10/accounts/mail/bob", 409);
        write("PUT /members/999/accounts/mail/x", 404);
        legacy.server().execute("ALTER TABLE login ALTER login_name TYPE VARCHAR(20)");
        HttpResponse<String> tooLong = send("PUT /members/10/accounts/mail/" + "x".repeat(21), "long-key");
        assertThat(tooLong.statusCode()).isEqualTo(400);
        assertThat(tooLong.body()).contains("must fit the legacy database");

        ExecutorService threads = Executors.newFixedThreadPool(8);
        SHARED.<AutoCloseable>add(threads::shutdownNow);
        List<CompletableFuture<Integer>> race = IntStream.range(50, 58)
                .mapToObj(id -> CompletableFuture.supplyAsync(
                        () -> send("PUT /members/" + id + "/accounts/race/x", "race-key")
                                .statusCode(),
                        threads))
                .toList();
        assertThat(race.stream().map(CompletableFuture::join))
                .containsOnlyOnce(200)
                .containsOnly(200, 409);
        assertThat(send("PUT /members/50/accounts/race/y", "race-key").statusCode())
                .isEqualTo(422);

        try (ShardStore unaware = new ShardStore(MemberSettings.read(plainConfig), 60_000)) {
            assertThatThrownBy(() -> unaware.members().create(1, "x")).hasMessageContaining("migration");
        }
        assertThat(run(config, "audit --repair")).isEqualTo(REJECTED);
        Path wrongLogin = Files.writeString(
                config.resolveSibling("wrong-login.yaml"),
                Files.readString(config).replace("  credentials-file: legacy-", "  credentials-file: cache-"));
        assertThat(assertTimeout(Duration.ofSeconds(55), () -> run(wrongLogin, "migrate scan")))
                .isNotZero();
    }

    @Test
    @Order(2)
    void untidyDataBlocksUntilDecided() throws Exception {
        assertPhase(MigrationPhase.LEGACY);
        legacy.server().execute("INSERT INTO login VALUES (8, 'mail', NULL), (9, 'mail', 'bob')");
        assertThat(run(config, "migrate scan")).isZero();
        assertThat(findings().keySet())
                .containsExactlyInAnyOrder(
                        "similar-name 1 anna",
                        "similar-name 2 Anna",
                        "invalid-name 3 bob  ",
                        "similar-name 3 bob  ",
                        "invalid-name 4 car/la",
                        "same-platform 5 dora",
                        "same-platform 5 dora-old",
                        "shared-account 6 emil",
                        "shared-account 7 emil",
                        "invalid-name 8 ",
                        "similar-name 9 bob");
        migrate("next", "pause");
        assertRejected("next");
        // As after an earlier attempt, the cache has an old version, which only the copy can replace.
        legacy.server().execute("UPDATE customer SET revision = 2 WHERE customer_no = 99");
        Polling.await("the cache takes a write", TIMEOUT)
                .ignoreExceptionsInstanceOf(DerivedStoreException.class)
                .untilAsserted(() -> cache.put(List.of(MemberDocument.of(new MemberProfile(99, 1, List.of())))));
        migrate("resume", "next");
        assertThat(shards.outbox().pending(settings.shards().ofMember(99), "cache-south", -1, 200))
                .contains(new MemberVersion(99, 2));
        Polling.await("the cache knows the copied version", TIMEOUT)
                .ignoreExceptionsInstanceOf(DerivedStoreException.class)
                .until(() -> cache.versions(List.of("99")), Map.of("99", 2L)::equals);

        Map<String, Long> ids = findings();
        assertRejected(
                "next",
                "resolve --all shared-account --drop",
                "resolve --keep " + ids.get("shared-account 6 emil"),
                "resolve --trim " + ids.get("invalid-name 3 bob  "),
                "resolve --rename mail:a/b " + ids.get("invalid-name 4 car/la"));
        assertThat(findings()).isEqualTo(ids);
        // A user resolves this one first, so the operator's decision must not take the account from its last member.
        write("DELETE /members/7/accounts/mail/emil", 200);
        migrate(
                "resolve --drop " + ids.get("shared-account 6 emil"),
                "resolve --rename mail:carla " + ids.get("invalid-name 4 car/la"),
                "resolve --drop " + ids.get("same-platform 5 dora-old"),
                "resolve --all invalid-name --drop",
                "resolve --all similar-name --keep");
        assertThat(findings()).isEmpty();
        assertThat(get("/accounts/mail/emil").body()).contains("\"6\"");
    }

    @Test
    @Order(3)
    void comparisonFindsUnloggedChanges() throws Exception {
        assertPhase(MigrationPhase.COPY);
        legacy.server().execute("UPDATE login SET login_name = 'edited' WHERE login_name = 'wx21'");
        shards.executeUnchecked(
                settings.shards().ofAccount(new Account("wechat", "wx22")),
                "DELETE FROM {}.owner WHERE account='wx22'");
        assertThat(shards.members().create(5_000_000_000L, "stray")).isOne();
        migrate("next");
        assertThat(findings()).containsOnlyKeys("difference 21 ", "difference 22 ", "difference 5000000000 ");
        assertRejected("next");
        migrate("resolve --all difference --keep", "next --percent 100");

        Polling.await("the shards serve reads", TIMEOUT)
                .until(
                        () -> get("/accounts/wechat/edited").headers().firstValue("Source"),
                        source -> !source.equals(Optional.of("legacy")));
        Polling.await("the cache serves a copied member", TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> get("/members/99").headers().firstValue("Source"), Optional.of("cache")::equals);
        legacy.server().execute("UPDATE login SET login_name = 'late' WHERE login_name = 'wx23'");
        Polling.await("a shifted read reports the difference", TIMEOUT)
                .pollInterval(Duration.ofMillis(200))
                .until(() -> {
                    assertThat(get("/members/23").body()).contains("late");
                    return findings().containsKey("difference 23 ");
                });
        assertRejected("next");
        migrate("resolve --all difference --keep");
    }

    @Test
    @Order(4)
    void instanceWithoutStateStopsWritesButNotReads() throws Exception {
        assertPhase(MigrationPhase.SHIFT_READS);
        mysql.executeAsRoot("RENAME TABLE member_0.migration_instance TO member_0.hidden");
        try {
            Polling.await("writes stop", TIMEOUT)
                    .pollInterval(Duration.ofMillis(200))
                    .until(() -> sendOnce("POST /members", "same-key").body(), body -> body.contains("cannot confirm"));
            assertThat(get("/members/12").statusCode()).isEqualTo(200);
            assertThat(get("/accounts/wechat/wx12").statusCode()).isEqualTo(200);
        } finally {
            mysql.executeAsRoot("RENAME TABLE member_0.hidden TO member_0.migration_instance");
        }
    }

    @Test
    @Order(5)
    void serviceReleasesHoldOfKilledCommand() throws Exception {
        assertPhase(MigrationPhase.SHIFT_READS);
        MigrationState hold = shards.migrationMetadata().state().next();
        assertThat(shards.migrationMetadata().append(hold, "test")).isTrue();
        assertThat(shards.migrationMetadata().append(hold, "a concurrent command"))
                .isFalse();
        Polling.await("writes are held", TIMEOUT)
                .until(() -> sendOnce("POST /members", "same-key").body().contains("held"));
        assertThat(get("/members/12").statusCode()).isEqualTo(200);

        write("PUT /members/12/accounts/mail/held", 200);

        assertThat(shards.migrationMetadata().state()).isEqualTo(hold.back());
    }

    @Test
    @Order(6)
    void requestFrozenAcrossCutOverIsFenced() throws Exception {
        assertPhase(MigrationPhase.SHIFT_READS);
        Account contested = new Account("mail", "contested");
        Path patient = Files.writeString(
                config.resolveSibling("patient.yaml"), Files.readString(config) + "retry-timeout-millis: 60000\n");
        MemberWriter direct = directWriter();
        try (MigrationRouter instance = new MigrationRouter(MemberSettings.read(patient), shards, direct, id -> {});
                Connection blocker = legacy.server().connect();
                Statement statement = blocker.createStatement()) {
            // The request waits for its account's lock, after it has read the state and before it checks the fence.
            blocker.setAutoCommit(false);
            statement.execute("SELECT 1 FROM migration_lock WHERE slot < 256 FOR UPDATE");
            FutureTask<BindResponse> frozen = new FutureTask<>(() -> instance.bind(31, contested, "frozen"));
            DaemonThreads.create("frozen-request", frozen).start();
            Polling.await("the request waits", TIMEOUT)
                    .until(() -> statement
                            .executeQuery("SELECT 1 FROM pg_locks WHERE NOT granted")
                            .next());
            service.freeze();
            migrate("next");
            // Bypass the change log, so that only the fence can keep the legacy database from granting the account.
            assertThat(direct.bind(32, contested, "other").result()).isEqualTo(Result.BOUND);
            blocker.rollback();

            assertThat(frozen.get().result()).isEqualTo(Result.HELD);
        } finally {
            service.thaw();
        }
        assertThat(get("/members/32").body()).contains("contested");
        write("PUT /members/32/accounts/mail/contested", 200);
        assertThat(get("/accounts/mail/contested").body()).contains("\"32\"");
        assertRetriesAreStable();
    }

    @Test
    @Order(7)
    void instanceStartedDuringOutageServesDegradedReads() throws Exception {
        assertPhase(MigrationPhase.CUT_OVER);
        Account account = new Account("wechat", "wx13");
        MemberReader onlyCache = new MemberReader() {
            @Override
            public ReadResult member(long id, long minVersion, long bound) throws ShardException {
                if (bound < 20_000) {
                    throw new ShardException("a", false, "the primary is down", null);
                }
                MemberDocument document = MemberDocument.of(new MemberProfile(id, 1, List.of(account)));
                return new ReadResult(id, 1, document.body(), Source.CACHE, 20_000, true);
            }

            @Override
            public ReadResult account(Account name, long bound) throws ShardException {
                return member(13, 0, bound);
            }
        };
        MemberSettings isolated = MemberSettings.read(Files.writeString(
                config.resolveSibling("isolated.yaml"),
                Files.readString(config).replace("port: 24316", "port: 9") + "retry-timeout-millis: 60000\n"));
        try (ShardStore down = new ShardStore(isolated, 0);
                MigrationRouter instance = new MigrationRouter(isolated, down, directWriter(), id -> {})) {
            MemberReader reader = instance.reader(onlyCache);

            assertThat(Stream.of(reader.member(13, 0, 60_000), reader.account(account, 60_000)))
                    .allMatch(found -> found.member() == 13 && found.degraded() && found.stalenessMillis() == 20_000);
            assertThatThrownBy(() -> reader.member(13, 0, 0)).hasMessage("the primary is down");
            assertThatThrownBy(() -> instance.create(778, "blind")).hasMessageContaining("cannot confirm");
        }
    }

    private MemberWriter directWriter() {
        return new ShardWriter(shards.members(), new Bindings(shards.bindings(), MemberServer::logUnfinished));
    }

    @Test
    @Order(8)
    void rollbackKeepsWritesMadeWhileLegacyDatabaseWasDown() throws Exception {
        assertPhase(MigrationPhase.CUT_OVER);
        legacy.server()
                .execute(
                        "CREATE UNIQUE INDEX ON login (provider, login_name)",
                        "ALTER TABLE login ADD CHECK (login_name <> 'forbidden')");
        legacy.server().crash();
        String created = new ObjectMapper()
                .readTree(write("POST /members", 200))
                .path("member")
                .asText();
        write("PUT /members/" + created + "/accounts/mail/new", 200);
        write("PUT /members/40/accounts/wechat/wx43", 409);
        for (int id = 41; id <= 43; id++) {
            write("DELETE /members/" + id + "/accounts/wechat/wx" + id, 200);
        }
        write("PUT /members/41/accounts/wechat/wx42", 200);
        write("PUT /members/42/accounts/wechat/wx41", 200);
        write("PUT /members/44/accounts/mail/forbidden", 200);
        assertTimeout(Duration.ofSeconds(55), () -> migrate("resume"), "the status must not wait for the database");
        legacy.server().start();
        assertRejected("back");
        write("DELETE /members/44/accounts/mail/forbidden", 200);
        MigrationState before = shards.migrationMetadata().state();

        migrate("back");

        try (MigrationShards frozen = shards.openMigrationShards()) {
            MemberWriter writer = frozen.writer(before.epoch());
            assertThatThrownBy(() -> writer.create(777, "late")).isInstanceOf(StaleEpochException.class);
            assertThatThrownBy(() -> writer.bind(45, new Account("mail", "late"), "late"))
                    .isInstanceOf(StaleEpochException.class);
            assertThatThrownBy(() -> writer.unbind(45, new Account("wechat", "wx45"), "late"))
                    .isInstanceOf(StaleEpochException.class);
            assertThatThrownBy(() -> frozen.store(before, List.of(new MemberProfile(45, 9, List.of())), List.of()))
                    .isInstanceOf(StaleEpochException.class);
            assertThat(frozen.read(List.of(45L, 777L)))
                    .extracting(MemberProfile::version)
                    .containsExactly(1L);
        }
        migrate("back", "back", "back", "back");
        assertRejected("back");
        assertThat(get("/accounts/wechat/wx41").body()).contains("\"42\"");
        assertThat(get("/accounts/mail/new").body()).contains(created);
        assertThat(get("/accounts/mail/contested").body()).contains("\"32\"");
        assertRetriesAreStable();
    }

    @Test
    @Order(9)
    void secondAttemptCompletes() throws Exception {
        assertPhase(MigrationPhase.LEGACY);
        write("PUT /members/46/accounts/mail/late", 200);
        migrate("next", "next", "next", "next --percent 100", "next");
        assertRejected("next");
        shards.migrationMetadata().addFindings(List.of(MigrationFinding.difference(47)));
        assertRejected("next --complete");
        migrate("back", "next", "next --complete");
        try (MigrationShards killed = shards.openMigrationShards()) {
            // As if the command had been killed before it dropped them.
            killed.createTables();
        }
        migrate("next --complete");

        write("DELETE /members/42/accounts/wechat/wx41", 200);
        write("PUT /members/60/accounts/wechat/wx41", 200);
        assertRetriesAreStable();
        Files.writeString(plainConfig, Files.readString(plainConfig).replaceAll("(?s)site:.*groups:", "groups:"));
        assertThat(run(plainConfig, "audit")).isZero();
    }

    @Test
    @Order(10)
    void completedMigrationRollsBack() throws Exception {
        assertPhase(MigrationPhase.COMPLETE);
        MigrationState complete = shards.migrationMetadata().state();
        String created = new ObjectMapper()
                .readTree(write("POST /members", 200))
                .path("member")
                .asText();
        write("DELETE /members/61/accounts/wechat/wx61", 200);
        write("PUT /members/62/accounts/wechat/wx63", 409);
        write("DELETE /members/63/accounts/wechat/wx63", 200);
        write("PUT /members/" + created + "/accounts/wechat/wx63", 200);
        write("PUT /members/6000/accounts/mail/early", 404);
        try (ShardStore plain = new ShardStore(MemberSettings.read(plainConfig), 60_000)) {
            // More than a page, in both shards.
            for (long id = 6_000; id < 6_080; id++) {
                assertThat(plain.members().create(id, "plain")).isOne();
            }
            // As after a day, only its version shows that this member has changed.
            shards.executeUnchecked(
                    settings.shards().ofMember(64), "UPDATE {}.member SET version=7 WHERE member_id=64");
            legacy.server().execute("UPDATE login SET login_name = 'foreign' WHERE login_name = 'wx65'");
            try (MigrationShards killed = shards.openMigrationShards()) {
                // As if a 'back' had been killed before it fenced direct writes.
                killed.reopen(complete.epoch() + 1);
                assertThat(shards.migrationMetadata().append(complete.back(), "test"))
                        .isTrue();
                assertThatThrownBy(() -> killed.dropTables(complete.epoch())).isInstanceOf(StaleEpochException.class);
            }
            assertRejected("back");
            assertFenceYieldsToOpenTransaction(complete.epoch() + 1);
            assertThat(plain.members().create(6_080, "plain")).isOne();
            Path smallPages = Files.writeString(
                    config.resolveSibling("small-pages.yaml"),
                    Files.readString(config).replace("copy-rate: 5000", "copy-rate: 30"));

            assertThat(run(smallPages, "migrate resume --reason test")).isZero();

            assertThatThrownBy(() -> plain.members().create(6_081, "plain"))
                    .hasMessageContaining("'migration' section");
        }
        MemberWriter unaware = directWriter();
        assertThatThrownBy(() -> unaware.create(6_081, "late")).isInstanceOf(StaleEpochException.class);
        assertThatThrownBy(() -> unaware.bind(66, new Account("mail", "unaware"), "late"))
                .isInstanceOf(StaleEpochException.class);
        assertThatThrownBy(() -> unaware.bind(66, new Account("wechat", "wx67"), "held"))
                .isInstanceOf(StaleEpochException.class);
        assertThatThrownBy(() -> unaware.unbind(66, new Account("wechat", "wx66"), "free"))
                .isInstanceOf(StaleEpochException.class);
        assertThatThrownBy(() -> shards.members().advanceVersionPast(66, 9)).isInstanceOf(StaleEpochException.class);
        write("PUT /members/6080/accounts/wechat/wx61", 200);
        assertThat(run(config, "migrate back --reason test"))
                .as("member 65 differs")
                .isEqualTo(REJECTED);
        assertPhase(MigrationPhase.REVERSE_COMPARE);
        assertRejected("back");
        legacy.server().execute("UPDATE login SET login_name = 'wx65' WHERE login_name = 'foreign'");

        migrate("resume", "back", "back", "back");

        assertPhase(MigrationPhase.COMPARE);
        assertThat(get("/members/6079").headers().firstValue("Source")).contains("legacy");
        assertThat(get("/accounts/wechat/wx63").body()).contains(created);
        assertThat(get("/accounts/wechat/wx61").body()).contains("\"6080\"");
        assertThat(get("/members/64").body())
                .isEqualTo(MemberDocument.of(
                                Objects.requireNonNull(shards.members().get(64)))
                        .body());
        assertRetriesAreStable();
    }

    @Test
    @Order(11)
    void completingAgainAllowsDirectWrites() throws Exception {
        assertPhase(MigrationPhase.COMPARE);
        migrate("next --percent 100", "next");
        // As if the command had been killed before it lifted the fence.
        MigrationState complete = shards.migrationMetadata().state().next();
        assertThat(shards.migrationMetadata().append(complete, "test")).isTrue();
        Polling.await("the service is in the phase complete", TIMEOUT)
                .until(() -> shards.migrationMetadata().instances().stream()
                        .anyMatch(instance -> instance.epoch() == complete.epoch()));
        write("PUT /members/6079/accounts/mail/logged", 200);
        try (MigrationShards killed = shards.openMigrationShards()) {
            // As if a 'back' had then been killed before it changed the state.
            killed.reopen(complete.epoch() + 1);
        }
        write("PUT /members/6078/accounts/mail/reopened", 200);

        migrate("back", "next --complete");

        try (ShardStore plain = new ShardStore(MemberSettings.read(plainConfig), 60_000)) {
            assertThat(plain.members().create(6_082, "plain")).isOne();
        }
        write("PUT /members/6082/accounts/mail/again", 200);
    }

    /** A backup holds such a transaction for hours, and every request would queue behind a waiting ALTER TABLE. */
    private void assertFenceYieldsToOpenTransaction(long epoch) throws Exception {
        String url = "jdbc:mysql://" + mysql.address() + "/?allowPublicKeyRetrieval=true";
        try (Connection backup = DriverManager.getConnection(url, "member", "secret-legacy");
                Statement statement = backup.createStatement();
                ShardStore impatient = new ShardStore(settings, 100);
                MigrationShards command = impatient.openMigrationShards()) {
            backup.setAutoCommit(false);
            for (Shard shard : settings.shards().shards()) {
                statement.execute("SELECT 1 FROM " + shard.schema() + ".member LIMIT 1");
            }

            assertThatThrownBy(() -> command.fenceDirectWrites(epoch)).isInstanceOf(ShardException.class);

            write("PUT /members/70/accounts/mail/during-backup", 200);
            Polling.await("no ALTER TABLE is waiting", TIMEOUT).until(() -> {
                try (ResultSet rows = statement.executeQuery(
                        "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'ALTER%'")) {
                    return !rows.next();
                }
            });
        }
    }

    private void assertPhase(MigrationPhase phase) throws ShardException {
        assertThat(shards.migrationMetadata().state().phase())
                .as("the phase after the previous test")
                .isEqualTo(phase);
    }

    private void assertRetriesAreStable() {
        history.forEach(sent -> assertThat(send(sent.request(), sent.key()).body())
                .as(sent.request())
                .isEqualTo(sent.response()));
    }

    private Map<String, Long> findings() throws ShardException {
        return shards.migrationMetadata().openFindings(0, 100).stream()
                .collect(Collectors.toMap(
                        open -> open.finding().kind() + " " + open.finding().member() + " "
                                + open.finding().account().name(),
                        OpenFinding::id));
    }

    private static int run(Path file, String command) {
        return MemberMain.execute(
                Stream.concat(Stream.of("--config", file.toString()), Stream.of(command.split(" ", -1)))
                        .toArray(String[]::new));
    }

    private void migrate(String... commands) {
        for (String command : commands) {
            assertThat(run(config, "migrate " + command + " --reason test"))
                    .as(command)
                    .isZero();
        }
    }

    private void assertRejected(String... commands) throws ShardException {
        MigrationState before = shards.migrationMetadata().state();
        for (String command : commands) {
            assertThat(run(config, "migrate " + command + " --reason test"))
                    .as(command)
                    .isEqualTo(REJECTED);
        }
        assertThat(shards.migrationMetadata().state()).isEqualTo(before);
    }

    private String write(String request, int status) {
        String key = UUID.randomUUID().toString();
        HttpResponse<String> response = send(request, key);
        assertThat(response.statusCode()).as("%s: %s", request, response.body()).isEqualTo(status);
        history.add(new Sent(request, key, response.body()));
        return response.body();
    }

    private HttpResponse<String> get(String path) {
        return send("GET " + path, "");
    }

    private HttpResponse<String> send(String request, String key) {
        return Polling.await(request + " is decided", TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(() -> sendOnce(request, key), response -> response.statusCode() < 503);
    }

    private HttpResponse<String> sendOnce(String request, String key) throws IOException, InterruptedException {
        String[] parts = request.split(" ", 2);
        return client.send(
                HttpRequest.newBuilder(URI.create("http://" + LISTEN + parts[1]))
                        .method(parts[0], HttpRequest.BodyPublishers.noBody())
                        .header("Idempotency-Key", key)
                        .timeout(TIMEOUT)
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }
}
