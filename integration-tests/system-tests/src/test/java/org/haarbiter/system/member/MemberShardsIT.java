package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Bindings.TokenState;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.jobs.Anomaly;
import org.haarbiter.member.jobs.AuditReport;
import org.haarbiter.member.jobs.ConsistencyAudit;
import org.haarbiter.member.jobs.ConsistencyAudit.Finding;
import org.haarbiter.member.jobs.ConsistencyAudit.Kind;
import org.haarbiter.member.jobs.CorruptionInjector;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.jobs.ShardAuditor;
import org.haarbiter.member.load.LedgerChecker;
import org.haarbiter.member.load.LedgerEntry;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.MemberVersion;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the member service's transactions on a real server. {@code BindingsTest} assumes this behaviour. */
@Tag("engines")
@Tag("ci")
class MemberShardsIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final int TIMEOUT_MILLIS = 60_000;

    /** More than the service has threads. */
    private static final int CONCURRENT_REQUESTS = 500;

    /** The listener closes a connection after 30 s without a response; the request keeps its thread. */
    private static final int NO_RESPONSE = 0;

    private static final Account ANNA = new Account("wechat", "anna's\\;--");
    private static final Account BERTA = new Account("wechat", "berta");

    @TempDir
    private Path workDir = Path.of("");

    private final HttpClient client = HttpClient.newHttpClient();
    private final List<AutoCloseable> resources = new ArrayList<>();

    private <T extends AutoCloseable> T register(T resource) {
        resources.add(0, resource);
        return resource;
    }

    private SqlServer startPrimary(String host) throws IOException, SQLException {
        ReplicatedGroup<SqlServer> group = register(ReplicatedGroup.mysql(
                Files.createDirectory(workDir.resolve(host)), List.of(new HostPort(host, 24_316))));
        group.enableWritesManually();
        group.primary()
                .executeAsRoot(
                        "CREATE USER 'member'@'%' IDENTIFIED BY 'x'", "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        return group.primary();
    }

    private Path settings(String groups) throws IOException {
        Path credentials = workDir.resolve("member-credentials.yaml");
        Files.deleteIfExists(credentials);
        Files.createFile(
                credentials, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: x\n");
        return Files.writeString(workDir.resolve("member.yaml"), """
                listen: "127.0.0.1:18080"
                credentials-file: member-credentials.yaml
                retry-timeout-millis: %d
                site: north
                caches:
                  north: {sentinels: ["127.0.0.1:9"], group: cache, credentials-file: member-credentials.yaml}
                groups:
                %s""".formatted(TIMEOUT_MILLIS, groups));
    }

    /** Creates all schemas on the one server. */
    private MemberSettings createAllSchemas(SqlServer primary) throws IOException {
        Path file = settings("  a: {writes: %s, port: %d, buckets: 0-4095, schemas: 4}\n"
                .formatted(primary.address().host(), primary.address().port()));
        MemberSettings settings = MemberSettings.read(file);
        // No broker listens there; the test needs none.
        Files.writeString(file, "stream: {name-servers: [\"127.0.0.1:9\"]}\n", StandardOpenOption.APPEND);
        assertThat(MemberMain.execute("--config", file.toString(), "schema", "--stream", "local"))
                .isZero();
        return settings;
    }

    @Test
    void eachRequestHasSpecifiedOutcome() throws Exception {
        SqlServer primary = startPrimary("127.0.212.1");
        MemberSettings settings = createAllSchemas(primary);
        ShardStore shards = register(new ShardStore(settings, TIMEOUT_MILLIS));
        Bindings bindings = new Bindings(shards.bindings(), MemberServer::logUnfinished);
        assertThat(List.of(
                        shards.members().create(1, "m1"),
                        shards.members().create(1, "m1"),
                        shards.members().create(1, "m2")))
                .containsExactly(1L, 1L, 0L);
        assertThat(shards.members().create(2, "m2")).isEqualTo(1);

        assertThat(bindings.bind(1, ANNA, "key-a")).isEqualTo(new BindResponse(Result.BOUND, 2));
        assertThat(bindings.bind(1, ANNA, "key-a")).isEqualTo(new BindResponse(Result.BOUND, 2));
        assertThat(bindings.bind(2, ANNA, "key-b").result()).isEqualTo(Result.HELD);
        assertThat(bindings.bind(1, new Account("other", "anna"), "key-a").result())
                .isEqualTo(Result.KEY_REUSED);
        assertThat(bindings.bind(1, BERTA, "key-c").result()).isEqualTo(Result.PLATFORM_TAKEN);
        assertThat(AccountOwners.memberOf(shards, ANNA)).isEqualTo(1);
        // The rejected requests left no state behind.
        assertThat(bindings.bind(2, BERTA, "key-d")).isEqualTo(new BindResponse(Result.BOUND, 2));

        Account earlyAccount = new Account("other", "carla");
        assertThat(bindings.bind(3, earlyAccount, "key-e").result()).isEqualTo(Result.NO_MEMBER);
        assertThat(shards.members().create(3, "m3")).isEqualTo(1);
        assertThat(bindings.bind(3, earlyAccount, "key-e").result()).isEqualTo(Result.NO_MEMBER);
        assertThat(shards.bindings().resolveToken(3, earlyAccount, "key-f")).isEqualTo(TokenState.USED);
        assertThat(bindings.bind(3, earlyAccount, "key-f").result()).isEqualTo(Result.VOID);
        assertThat(bindings.bind(3, earlyAccount, "key-g")).isEqualTo(new BindResponse(Result.BOUND, 2));
        assertThat(shards.bindings().resolveToken(3, earlyAccount, "key-g")).isEqualTo(TokenState.BOUND);

        assertThat(bindings.unbind(1, ANNA, "off")).isEqualTo(new BindResponse(Result.FREE, 3));
        assertThat(bindings.unbind(1, ANNA, "off")).isEqualTo(new BindResponse(Result.FREE, 3));
        assertThat(bindings.bind(1, ANNA, "key-a")).isEqualTo(new BindResponse(Result.BOUND, 2));
        assertThat(shards.bindings().owner(ANNA)).isNull();
        assertThat(bindings.bind(2, new Account("third", "anna"), "key-h"))
                .isEqualTo(new BindResponse(Result.BOUND, 3));
        for (long member = 1; member <= 3; member++) {
            long version = member == 3 ? 2 : 3;
            assertThat(shards.outbox().pending(settings.shards().ofMember(member), "cache-north", -1, 10))
                    .contains(new MemberVersion(member, version));
        }
        Path plainFile = workDir.resolve("plain.yaml");
        Files.writeString(
                plainFile,
                Files.readString(workDir.resolve("member.yaml"))
                        .replace(":18080", ":18083")
                        .replaceAll("(?m)^(site|caches|  north|stream):.*\\n", ""));
        MemberSettings withoutStores = MemberSettings.read(plainFile);
        verifyCheckerDetectsViolations(
                withoutStores,
                shards,
                new ConsistencyAudit(withoutStores, shards, bindings, register(new DerivedStores(withoutStores))));
        verifyAuditFindsCorruption(withoutStores, shards, bindings);
        verifyAnomalyReport(withoutStores, shards, bindings);
        verifyRecoveredGroupIsUsedAgain(
                MemberSettings.read(
                        Files.writeString(plainFile, Files.readString(plainFile).replace(":18083", ":18084"))),
                primary);
        verifyBucketChangeIsRejected(primary);
    }

    private static AuditReport runAudit(MemberSettings settings, ConsistencyAudit audit, boolean repair)
            throws InterruptedException {
        AuditReport report = new ShardAuditor(settings.audit(), audit, repair, Duration.ZERO)
                .auditAll(settings.shards().shards(), null);
        assertThat(report.unchecked()).isEmpty();
        return report;
    }

    private void verifyAnomalyReport(MemberSettings settings, ShardStore shards, Bindings bindings) throws Exception {
        ConsistencyAudit audit =
                new ConsistencyAudit(settings, shards, bindings, register(new DerivedStores(settings)));
        Callable<List<Anomaly>> anomalies =
                () -> runAudit(settings, audit, false).anomalies();
        Account reusedAccount = new Account("wanders", "dora");
        for (long member = 100; member <= 102; member++) {
            assertThat(shards.members().create(member, "m" + member)).isEqualTo(1);
            assertThat(bindings.bind(member, reusedAccount, "on-" + member).result())
                    .isEqualTo(Result.BOUND);
            assertThat(bindings.unbind(member, reusedAccount, "off-" + member).result())
                    .isEqualTo(Result.FREE);
        }
        // Member 100 is at the anomaly threshold, and member 101 exceeds it by one.
        for (int i = 0; i < 21; i++) {
            assertThat(bindings.bind(i < 10 ? 100 : 101, new Account("many" + i, "a"), "many-" + i)
                            .result())
                    .isEqualTo(Result.BOUND);
        }
        await("the former members are recorded", () -> anomalies.call().size() == 2);
        assertThat(anomalies.call())
                .extracting(Anomaly::message)
                .containsExactlyInAnyOrder(
                        "3 members have unbound wanders:dora within 30 days", "member 101 has more than 10 accounts");
        shards.executeUnchecked(
                settings.shards().ofAccount(reusedAccount),
                "UPDATE {}.former_member SET at=at - INTERVAL 31 DAY WHERE member_id=100");
        assertThat(anomalies.call()).extracting(Anomaly::kind).containsExactly(Anomaly.Kind.TOO_MANY_ACCOUNTS);

        assertThat(shards.bindings().reserve(reusedAccount, 102, "dies").settled())
                .isFalse();
        assertThat(anomalies.call()).hasSize(1);
        shards.executeUnchecked(
                settings.shards().ofAccount(reusedAccount),
                "UPDATE {}.owner SET reserved_at=reserved_at - INTERVAL 61 MINUTE WHERE token='dies'");
        assertThat(anomalies.call()).extracting(Anomaly::kind).contains(Anomaly.Kind.STALE_RESERVATION);
    }

    private void verifyAuditFindsCorruption(MemberSettings settings, ShardStore shards, Bindings bindings)
            throws Exception {
        DerivedStores stores = register(new DerivedStores(settings));
        ConsistencyAudit audit = new ConsistencyAudit(settings, shards, bindings, stores);
        assertThat(audit.run()).isEmpty();
        for (CorruptionInjector.Kind corruption : List.of(
                CorruptionInjector.Kind.MISSING_OWNER,
                CorruptionInjector.Kind.ORPHANED_OWNER,
                CorruptionInjector.Kind.DUPLICATE_BINDING)) {
            String injected = new CorruptionInjector(settings, shards, stores).inject(corruption);
            List<Finding> found = audit.run();
            assertThat(found).as(injected).hasSize(1);
            Finding finding = found.get(0);
            assertThat(audit.persists(finding)).as(injected).isTrue();
            assertThat(audit.repair(finding)).as(injected).isEqualTo(finding.kind() != Kind.DUPLICATE_BINDING);
            assertThat(audit.persists(finding)).as(injected).isEqualTo(finding.kind() == Kind.DUPLICATE_BINDING);
        }
        Finding duplicate = audit.run().get(0);
        URI account = serve(settings, shards)
                .resolve("/accounts/" + duplicate.account().platform() + "/"
                        + URLEncoder.encode(duplicate.account().name(), StandardCharsets.UTF_8));
        assertThat(runAudit(settings, audit, true).unresolved()).containsExactly(duplicate);
        assertThat(get(account)).contains(" is locked: ");
        // If the recorded owner unbinds the account, it passes to the other member.
        long owner = Objects.requireNonNull(shards.bindings().owner(duplicate.account()))
                .member();
        assertThat(bindings.unbind(owner, duplicate.account(), "gives-up").result())
                .isEqualTo(Result.FREE);
        assertThat(bindings.bind(1, duplicate.account(), "third").result()).isEqualTo(Result.HELD);
        assertThat(get(account)).contains(" is locked: ");
        assertThat(runAudit(settings, audit, true).unresolved()).isEmpty();
        assertThat(get(account)).contains(Long.toString(duplicate.member()));
        assertThat(audit.run()).isEmpty();
    }

    /** Each ledger contains one false claim. Member 1 has no account, at version 3; member 2 has {@link #BERTA}. */
    private static void verifyCheckerDetectsViolations(
            MemberSettings settings, ShardStore shards, ConsistencyAudit audit) throws Exception {
        LedgerEntry valid = ledgerEntry(0, true, 2, BERTA, "ok", 2);
        Map<List<LedgerEntry>, String> ledgers = Map.of(
                List.of(valid),
                "",
                List.of(ledgerEntry(0, true, 1, ANNA, "rejected", 0)),
                "0 bindings acknowledged",
                List.of(ledgerEntry(0, true, 1, ANNA, "ok", 2)),
                " 1 lost",
                List.of(valid, ledgerEntry(10, false, 2, BERTA, "ok", 3)),
                " 1 resurrected",
                List.of(ledgerEntry(0, true, 2, BERTA, "rejected", 0)),
                " 1 rejected but bound",
                List.of(ledgerEntry(0, true, 2, BERTA, "ok", 9)),
                " 1 members with a version regression",
                List.of(ledgerEntry(0, true, 1, ANNA, "ok", 3), ledgerEntry(10, false, 1, ANNA, "ok", 2)),
                " 1 members with a version regression",
                // Two bindings were lost, so their unbind requests found nothing to remove.
                List.of(
                        ledgerEntry(0, true, 1, ANNA, "ok", 2),
                        ledgerEntry(10, false, 1, ANNA, "ok", 3),
                        ledgerEntry(20, true, 1, BERTA, "ok", 3),
                        ledgerEntry(30, false, 1, BERTA, "ok", 3)),
                " 1 members with a version regression");
        for (Map.Entry<List<LedgerEntry>, String> ledger : ledgers.entrySet()) {
            LedgerChecker result =
                    LedgerChecker.check(ledger.getKey(), settings.shards(), shards, audit, Duration.ZERO);
            assertThat(result.passed())
                    .as("%s: %s", ledger.getKey(), result)
                    .isEqualTo(ledger.getValue().isEmpty());
            assertThat(result.toString()).contains(ledger.getValue());
        }
    }

    private static LedgerEntry ledgerEntry(
            long millis, boolean bind, long member, Account account, String outcome, long version) {
        return new LedgerEntry(
                millis, millis, bind, member, account.platform(), account.name(), "key", outcome, version);
    }

    /** Changing the buckets would route most keys to shards that do not have them. */
    private void verifyBucketChangeIsRejected(SqlServer primary) throws Exception {
        Path file = settings("  a: {writes: %s, port: %d, buckets: 0-4095, schemas: 8}\n"
                .formatted(primary.address().host(), primary.address().port()));
        assertThat(MemberMain.execute("--config", file.toString(), "schema")).isEqualTo(CommandLine.ExitCode.USAGE);
        assertThat(primary.queryAsRoot("SHOW DATABASES LIKE 'member_7'")).isEmpty();
        MemberSettings other = MemberSettings.read(file);
        assertThatThrownBy(() -> register(new ShardStore(other, TIMEOUT_MILLIS))
                        .ping(other.shards().shards().get(0)))
                .hasMessageContaining("buckets 0-511 in the settings (must be buckets 0-1023");
    }

    /**
     * Requests fail fast for a group that is known to be down, so the service must detect its recovery in the
     * background.
     */
    private void verifyRecoveredGroupIsUsedAgain(MemberSettings settings, SqlServer primary) throws Exception {
        URI url = serve(settings, register(new ShardStore(settings, 1_000)));
        primary.freeze();
        assertThat(status(url, 1).join()).isEqualTo(503);
        primary.thaw();
        await("the group serves requests again", () -> status(url, 1).join() == 200);
    }

    /** The cache in these settings is always down. */
    @Test
    void anotherProcessFinishesAuditAfterCrash() throws Exception {
        SqlServer primary = startPrimary("127.0.212.1");
        MemberSettings settings = createAllSchemas(primary);
        ShardStore shards = register(new ShardStore(settings, TIMEOUT_MILLIS));
        Bindings bindings = new Bindings(shards.bindings(), MemberServer::logUnfinished);
        assertThat(shards.members().create(1, "m1")).isEqualTo(1);
        assertThat(bindings.bind(1, BERTA, "key-a").result()).isEqualTo(Result.BOUND);
        shards.executeUnchecked(settings.shards().ofAccount(BERTA), "DELETE FROM {}.owner");

        Shard shard = settings.shards().ofMember(1);
        ChildProcess first = startService(18_081);
        // The audit checks again after 15 s before it repairs anything.
        await(
                "the first process leases the member's shard",
                () -> shards.auditProgress().read(shard).leaseMillis() > 0);
        first.kill9();
        first.awaitExit(TIMEOUT);
        assertThat(AccountOwners.memberOf(shards, BERTA)).isNull();
        // Saves waiting for most of the lease.
        shards.executeUnchecked(shard, "UPDATE {}.audit_progress SET leased_until=leased_until - INTERVAL 27 SECOND");
        ChildProcess second = startService(18_082);
        await(
                "the second process repairs the missing owner",
                () -> !primary.queryAsRoot("SELECT COUNT(*) FROM "
                                + settings.shards().ofAccount(BERTA).schema()
                                + ".finding WHERE kind='missing-owner' AND repaired")
                        .equals("0"));
        assertThat(AccountOwners.memberOf(shards, BERTA)).isEqualTo(1);
        assertThat(second.isAlive()).isTrue();
    }

    private ChildProcess startService(int port) throws IOException {
        Path file = Files.writeString(
                workDir.resolve(port + ".yaml"),
                Files.readString(workDir.resolve("member.yaml")).replace(":18080", ":" + port));
        ChildProcess service = register(new ChildProcess(
                "member-" + port,
                Host.local(),
                List.of(Checkout.launcher("member"), "--config", file.toString(), "--stream", "local", "serve"),
                workDir.resolve(port + ".log")));
        service.start();
        return service;
    }

    private static void await(String description, Callable<Boolean> condition) throws Exception {
        // A query as root is not retried, and can time out on a busy machine.
        Polling.await(description, TIMEOUT)
                .ignoreExceptionsInstanceOf(SQLException.class)
                .pollInterval(Duration.ofMillis(100))
                .until(condition);
    }

    /** All groups share the service's threads, connections and concurrency slots. */
    @Test
    void unresponsiveGroupDoesNotSlowOtherGroups() throws Exception {
        SqlServer primary = startPrimary("127.0.212.1");
        assertThat(createAllSchemas(primary).groups()).hasSize(1);
        try (ServerSocket blackHole = new ServerSocket(0, 500, InetAddress.getLoopbackAddress())) {
            MemberSettings settings = MemberSettings.read(settings(
                    """
                      a: {writes: %s, port: %d, buckets: 0-2047, schemas: 2}
                      b: {writes: 127.0.0.1, port: %d, buckets: 2048-4095}
                    """.formatted(primary.address().host(), primary.address().port(), blackHole.getLocalPort())));
            // No request times out during the test, so only the limits can keep threads free.
            ShardStore shards = register(new ShardStore(settings, (int) (2 * TIMEOUT.toMillis())));
            URI url = serve(settings, shards);
            long healthyMember = nextMemberOf(settings, "a", 1);
            assertThat(shards.members().create(healthyMember, "m")).isEqualTo(1);
            List<CompletableFuture<Integer>> stalledRequests = new ArrayList<>();
            long stalledMember = 0;
            for (int i = 0; i < CONCURRENT_REQUESTS; i++) {
                stalledMember = nextMemberOf(settings, "b", stalledMember + 1);
                stalledRequests.add(unbind(url, stalledMember));
            }
            await(
                    "most requests for the unresponsive group are rejected",
                    () -> stalledRequests.stream()
                                    .filter(request -> !request.isDone())
                                    .count()
                            < CONCURRENT_REQUESTS / 4);
            await(
                    "the other group serves a request",
                    () -> unbind(url, healthyMember).join() == 200);
            // A burst may also exceed the caller's limit of concurrent requests.
            assertThat(stalledRequests)
                    .extracting(request -> request.getNow(NO_RESPONSE))
                    .contains(503)
                    .isSubsetOf(NO_RESPONSE, 429, 503);
        }
    }

    /** Starts the service and returns the URL of its members resource. */
    private URI serve(MemberSettings settings, ShardStore shards) throws IOException {
        DerivedStores stores = register(new DerivedStores(settings));
        Bindings bindings = new Bindings(shards.bindings(), MemberServer::logUnfinished);
        OutboxRelay relay = register(new OutboxRelay(settings, shards, bindings, stores, Map.of()));
        MemberServer server = register(new MemberServer(settings, shards, bindings, stores, relay));
        return URI.create("http://" + server.address() + "/members/");
    }

    private String get(URI uri) throws IOException, InterruptedException {
        return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }

    private static long nextMemberOf(MemberSettings settings, String group, long from) {
        long member = from;
        while (!settings.shards().ofMember(member).group().equals(group)) {
            member++;
        }
        return member;
    }

    private CompletableFuture<Integer> status(URI url, long member) {
        return client.sendAsync(
                        HttpRequest.newBuilder(url.resolve(Long.toString(member)))
                                .build(),
                        HttpResponse.BodyHandlers.discarding())
                .thenApply(HttpResponse::statusCode);
    }

    private CompletableFuture<Integer> unbind(URI url, long member) {
        HttpRequest request = HttpRequest.newBuilder(url.resolve(member + "/accounts/p/a" + member))
                .DELETE()
                .header("Idempotency-Key", "unbind-key")
                .build();
        return client.sendAsync(request, HttpResponse.BodyHandlers.discarding())
                .handle((response, failure) -> failure == null ? response.statusCode() : NO_RESPONSE);
    }

    @AfterEach
    void closeResources() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }
}
