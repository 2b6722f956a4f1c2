package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.jobs.AuditReport;
import org.haarbiter.member.jobs.AuditScheduler;
import org.haarbiter.member.jobs.ConsistencyAudit;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.jobs.ShardAuditor;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SqlServer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests idempotency keys, schema checks, locked rows and the scheduled audit. Each test has its own schemas on one
 * server.
 */
@Tag("member")
@Timeout(300)
class MemberStorageIT {
    private static final HostPort ADDRESS = new HostPort("127.0.212.9", 24_316);
    private static final int GRACE_MILLIS = 60_000;

    @RegisterExtension
    static final SharedResources SHARED = new SharedResources("member-storage");

    private static @Nullable SqlServer server;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final List<AutoCloseable> resources = new ArrayList<>();

    @BeforeAll
    static void startServer() throws Exception {
        ReplicatedGroup<SqlServer> group = SHARED.add(ReplicatedGroup.mysql(SHARED.workDir(), List.of(ADDRESS)));
        group.enableWritesManually();
        server = group.primary();
        server.executeAsRoot(
                "CREATE USER 'member'@'%' IDENTIFIED BY 'x'", "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        Files.setPosixFilePermissions(
                Files.writeString(SHARED.workDir().resolve("credentials.yaml"), "user: member\npassword: x\n"),
                PosixFilePermissions.fromString("rw-------"));
    }

    @Test
    void callersWithOneKeyGetDifferentMembers() throws Exception {
        create("callers", "").serve();
        String first = send("orders", "POST", "/members", "same").join();
        assertThat(send("marketing", "POST", "/members", "same").join())
                .startsWith("200")
                .isNotEqualTo(first);
        String member = first.replaceAll(".*\"member\":\"(\\d+)\".*", "$1");
        for (String caller : List.of("orders", "marketing")) {
            assertThat(send(caller, "PUT", "/members/" + member + "/accounts/" + caller + "/anna", "bind")
                            .join())
                    .startsWith("200");
        }
        assertThat(send("orders", "POST", "/members", "same").join()).isEqualTo(first);
    }

    @Test
    void retriesGetFirstResponseAfterLaterChanges() throws Exception {
        Service service = create("retries", "");
        service.serve();
        service.createMembers(2);
        Callable<List<String>> requests = () -> List.of(
                write("PUT", 1, "p/anna", "bound"),
                write("PUT", 1, "p/anna", "redundant"),
                write("PUT", 2, "p/anna", "held"),
                write("PUT", 1, "p/berta", "taken"),
                write("PUT", 3, "p/carla", "no-member"),
                write("DELETE", 3, "q/dora", "no-member-off"),
                write("DELETE", 2, "q/erna", "not-bound"),
                write("PUT", 1, "q/anna", "bound"),
                write("DELETE", 1, "p/anna", "bound"),
                write("DELETE", 1, "p/anna", "unbound"));
        List<String> responses = requests.call();
        assertThat(responses)
                .extracting(response -> Integer.parseInt(response.substring(0, 3)))
                .containsExactly(200, 200, 409, 409, 404, 404, 200, 422, 422, 200);

        service.createMembers(3);
        assertThat(List.of(write("PUT", 3, "q/dora", "later"), write("PUT", 2, "q/erna", "later")))
                .allMatch(response -> response.startsWith("200"));
        assertThat(requests.call()).isEqualTo(responses);
        assertThat(write("PUT", 3, "p/anna", "rebound")).startsWith("200");
        assertThat(requests.call()).isEqualTo(responses);
        assertThat(
                        server().queryAsRoot(
                                        "SELECT GROUP_CONCAT(member_id, account ORDER BY account) FROM member_retries_0.binding"))
                .isEqualTo("3anna,3dora,2erna");
        assertThat(service.audit.run()).isEmpty();
    }

    @Test
    void simultaneousDuplicatesGetOneResponse() throws Exception {
        Service service = create("duplicates", "");
        service.serve();
        service.createMembers(2);
        for (int round = 0; round < 20; round++) {
            String account = "p" + round + "/anna";
            assertThat(write("PUT", 1, account, "on" + round)).startsWith("200");
            List<CompletableFuture<String>> binds = new ArrayList<>();
            List<CompletableFuture<String>> unbinds = new ArrayList<>();
            for (int i = 0; i < 6; i++) {
                unbinds.add(startWrite("DELETE", 1, account, "off" + round));
                binds.add(startWrite("PUT", 2, account, "race" + round));
            }
            assertThat(unbinds.stream().map(CompletableFuture::join).distinct()).hasSize(1);
            assertThat(binds.stream().map(CompletableFuture::join).distinct()).hasSize(1);
            assertThat(AccountOwners.memberOf(service.shards, new Account("p" + round, "anna")))
                    .isEqualTo(binds.get(0).join().startsWith("200") ? 2L : null);
        }
    }

    @Test
    void namesAreCaseSensitiveInPreCreatedDatabase() throws Exception {
        server().executeAsRoot("CREATE DATABASE member_names_0 COLLATE utf8mb4_general_ci");
        Service service = create("names", "");
        service.createMembers(1);
        service.bind(1, new Account("p", "anna"));
        assertThat(AccountOwners.memberOf(service.shards, new Account("p", "ANNA")))
                .isNull();
        assertThat(service.bindings.unbind(1, new Account("p", "ANNA"), "off").version())
                .isEqualTo(2);

        server().executeAsRoot(
                        "ALTER TABLE member_names_0.owner MODIFY account VARCHAR(100) COLLATE utf8mb4_general_ci");
        assertRejected(service.file, "column owner.account has collation utf8mb4_general_ci (must be utf8mb4_bin");
    }

    @Test
    void otherSchemaVersionsAreRejected() throws Exception {
        Path file = settings(group("versions", "0-4095"), "");
        assertRejected(file, "schema version 0 (must be 1: run 'member schema')");
        assertThat(run(file, "schema")).isZero();
        String history = "member_versions_0.flyway_schema_history";

        // A script that failed halfway.
        server().executeAsRoot(
                        "UPDATE " + history + " SET success=0 WHERE version='1'", "DROP TABLE member_versions_0.owner");
        assertRejected(file, "schema version 0");
        assertThat(run(file, "schema")).isZero();
        assertThat(run(file, "audit")).isZero();

        server().executeAsRoot("UPDATE " + history + " SET version='2' WHERE version='1'");
        assertRejected(file, "schema version 2 (must be 1: install a newer build)");
        assertThat(run(file, "schema")).isEqualTo(2);
        server().executeAsRoot("DROP TABLE " + history);
        assertRejected(file, "tables without a schema version");
    }

    @Test
    void startupWaitsForFirstConnectionAndAuditWaitsForSchema() throws Exception {
        Service service = new Service(settings(group("early", "0-4095"), ""), 0);
        FutureTask<String> check = new FutureTask<>(() -> {
            service.shards.schemas().checkReachable(Duration.ofMinutes(1));
            return "passed";
        });
        server().executeAsRoot("SET GLOBAL offline_mode=ON");
        try {
            new Thread(check).start();
            assertThatThrownBy(() -> check.get(2, TimeUnit.SECONDS)).isInstanceOf(TimeoutException.class);
        } finally {
            server().executeAsRoot("SET GLOBAL offline_mode=OFF");
        }
        assertThatThrownBy(check::get).hasMessageContaining("schema version 0");

        register(service.scheduler(Duration.ofDays(1))).start();
        assertThat(run(service.file, "schema")).isZero();
        await(
                "the audit is scheduled",
                () -> server().queryAsRoot("SELECT COUNT(*) FROM member_early_0.job")
                        .equals("1"));
    }

    /** Checks the start of the service, and the first use of a shard that was unreachable then. */
    private void assertRejected(Path file, String message) throws Exception {
        ShardStore shards = new Service(file, GRACE_MILLIS).shards;
        assertThatThrownBy(() -> shards.members().get(1))
                .isInstanceOf(ShardException.class)
                .hasMessageContaining(message);
        assertThat(run(file, "serve")).isEqualTo(2);
    }

    /** Each kind of waiting request outnumbers the four connections of its step. */
    @Test
    void lockedRowsDelayOnlyTheirOwnRequests() throws Exception {
        Service service = create("locks", "connections: 8");
        service.serve();
        service.createMembers(10);
        service.bind(9, new Account("p", "locked"));
        List<CompletableFuture<String>> blocked = new ArrayList<>();
        try (Connection connection = server().connectAsRoot();
                Statement statement = connection.createStatement()) {
            connection.setAutoCommit(false);
            statement.execute("SELECT * FROM member_locks_0.owner WHERE platform='p' AND account='locked' FOR UPDATE");
            for (int member = 1; member <= 8; member++) {
                statement.execute("SELECT * FROM member_locks_0.member WHERE member_id=" + member + " FOR UPDATE");
                blocked.add(startWrite("PUT", member, "own/a" + member, "own"));
                blocked.add(startWrite("PUT", 1, "p" + member + "/hot", "hot" + member));
                blocked.add(startWrite("PUT", 9, "p/locked", "account" + member));
            }
            await(
                    "the requests have reserved their accounts",
                    () -> server().queryAsRoot("SELECT COUNT(*) FROM member_locks_0.owner")
                            .equals("17"));
            // A confirmation is dropped while the server stalls, and a retry of the request queues it again.
            await("the other bindings succeed and are confirmed", () -> {
                for (int i = 0; i < 30; i++) {
                    assertThat(write("PUT", 10, "p" + i + "/other", "other" + i))
                            .startsWith("200");
                }
                return server().queryAsRoot("SELECT SUM(settled) FROM member_locks_0.owner WHERE member_id=10")
                        .equals("30");
            });
            assertThat(blocked).noneMatch(CompletableFuture::isDone);

            Service impatient = new Service(service.file, 0);
            await("a request times out on the lock", () -> {
                try {
                    throw new AssertionError(impatient.bindings.unbind(1, new Account("p", "none"), "late"));
                } catch (ShardException e) {
                    return e.isLockConflict() && !e.outcomeUnknown();
                }
            });
            connection.rollback();
        }
        assertThat(blocked).extracting(CompletableFuture::join).allMatch(response -> response.startsWith("200"));
    }

    @Test
    void auditIsThrottledAndResumesAtSavedPosition() throws Exception {
        // One row every 16 s, so the first instance stops within the pass.
        Service first = create("resume", "audit: {threads: 16, rows-per-second: 1}");
        first.createMembers(1);
        for (int i = 0; i < 11; i++) {
            first.bind(1, new Account("p" + i, "anna"));
        }
        Shard shard = first.settings.shards().ofMember(1);
        try (AuditScheduler scheduler = first.scheduler(Duration.ofDays(1))) {
            scheduler.start();
            await(
                    "a batch is saved",
                    () -> first.shards.auditProgress().read(shard).batch() > 0);
        }
        long checked = first.shards.auditProgress().read(shard).batch();
        assertThat(checked).isLessThan(11);
        double before = metric("member_audit_rows_total");

        long startNanos = System.nanoTime();
        Service second = create("resume", "audit: {threads: 1, rows-per-second: 8}");
        register(second.scheduler(Duration.ofDays(1))).start();
        await(
                "the pass finishes",
                () -> second.shards.auditProgress().read(shard).cursor().isDone());
        assertThat(metric("member_audit_rows_total") - before).isEqualTo(22.0 - checked);
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos))
                .isGreaterThan(Duration.ofSeconds((22 - checked) / 8));
        // No batch had all of the member's accounts.
        await("the anomaly is counted", () -> findings("too-many-accounts") == 1);
    }

    @Test
    void findingsDisappearWhenResolved() throws Exception {
        Service service = create("findings", "audit: {max-accounts: 1}");
        service.createMembers(2);
        Account account = new Account("p", "anna");
        service.bind(1, account);
        service.bind(2, new Account("q", "berta"));
        server().executeAsRoot(
                        "INSERT INTO member_findings_0.binding (member_id, platform, account, token) VALUES (2, 'p', 'anna', 'raw')");
        register(service.scheduler(Duration.ofSeconds(1))).start();
        await(
                "the findings are counted",
                () -> findings("duplicate-binding") == 1 && findings("too-many-accounts") == 1);
        String state = "SELECT settled FROM member_findings_0.owner WHERE account='anna'";
        await("the account is locked", () -> server().queryAsRoot(state).equals("2"));

        assertThat(service.bindings.unbind(2, account, "off").result()).isEqualTo(Result.FREE);
        await(
                "a later pass clears them",
                () -> findings("duplicate-binding") == 0 && findings("too-many-accounts") == 0);
        await("the account is unlocked", () -> server().queryAsRoot(state).equals("1"));
    }

    @Test
    void auditContinuesWhileFirstGroupIsDown() throws Exception {
        String down = group("down", "0-2047");
        String up = group("up", "2048-4095");
        Service healthy = new Service(settings(down + up, ""), GRACE_MILLIS);
        assertThat(run(healthy.file, "schema")).isZero();
        healthy.createMembers(20);
        List<Account> repairable = new ArrayList<>();
        for (int member = 1; member <= 20; member++) {
            Account account = new Account("p", "a" + member * member);
            healthy.bind(member, account);
            if (healthy.settings.shards().ofMember(member).group().equals("up")
                    && healthy.settings.shards().ofAccount(account).group().equals("up")) {
                repairable.add(account);
            }
        }
        Service service = new Service(settings(down.replace("port: " + ADDRESS.port(), "port: 9") + up, ""), 0);
        try (AuditScheduler scheduler = service.scheduler(Duration.ofSeconds(1))) {
            scheduler.start();
            await("a pass skips the other group's rows", () -> metric("member_audit_skipped_rows") > 0);
            server().executeAsRoot("DELETE FROM member_up_0.owner");
            await(
                    "a later pass restores an owner",
                    () -> AccountOwners.memberOf(healthy.shards, repairable.get(0)) != null);
            await("the unavailable shard is overdue", () -> metric("member_audit_overdue_shards") == 1);
        }

        Path checkpoint = SHARED.workDir().resolve("outage.json");
        AuditReport report =
                service.auditor().auditAll(service.settings.shards().shards(), checkpoint);
        assertThat(report.text()).contains("not checked: group down (", "there may be more");
        assertThat(run(healthy.file, "audit", "--group", "down", "--wait", "0", "-o", "json"))
                .isEqualTo(1);
        assertThat(run(healthy.file, "audit", "--group", "none")).isEqualTo(2);
        assertThat(run(healthy.file, "audit", "--wait", "-1")).isEqualTo(2);

        // The next run also checks the rows that the available group skipped.
        server().executeAsRoot("DELETE FROM member_down_0.owner");
        assertThat(checkpoint).exists();
        assertThat(run(healthy.file, "audit", "--repair", "--wait", "0", "--checkpoint", checkpoint.toString()))
                .isZero();
        assertThat(healthy.audit.run()).isEmpty();
    }

    @Test
    void killedManualAuditResumesWithItsFindings() throws Exception {
        Service slow = create("manual", "audit: {threads: 16, rows-per-second: 1}");
        slow.createMembers(9);
        for (int member = 1; member <= 9; member++) {
            slow.bind(member, new Account("p", "a" + member));
        }
        server().executeAsRoot("DELETE FROM member_manual_0.owner WHERE member_id IN (1, 9)");
        Path checkpoint = SHARED.workDir().resolve("manual.json");
        String option = "--checkpoint=" + checkpoint;
        try (ChildProcess audit = new ChildProcess(
                "audit",
                Host.local(),
                List.of(Checkout.launcher("member"), "--config=" + slow.file, "audit", "--repair", "--wait=0", option),
                SHARED.workDir().resolve("audit.log"))) {
            audit.start();
            await(
                    "the first row is saved",
                    () -> Files.exists(checkpoint)
                            && Files.readString(checkpoint).contains("MISSING_OWNER"));
        }
        server().executeAsRoot("DELETE FROM member_manual_0.owner WHERE member_id=1");

        Service fast = create("manual", "");
        assertThat(run(fast.file, "audit", option)).as("without --repair").isEqualTo(2);
        assertThat(run(fast.file, "audit", "--checkpoint=" + slow.file)).isEqualTo(2);
        AuditReport report = fast.auditor().auditAll(fast.settings.shards().shards(), checkpoint);
        assertThat(report.fixed()).extracting(ConsistencyAudit.Finding::member).containsExactly(1L, 9L);
        assertThat(fast.audit.run()).as("the first row was not checked again").hasSize(1);
        assertThat(checkpoint).doesNotExist();
    }

    /** The parts of one service instance. */
    private final class Service {
        final Path file;
        final MemberSettings settings;
        final ShardStore shards;
        final Bindings bindings;
        final DerivedStores stores;
        final ConsistencyAudit audit;

        Service(Path file, int graceMillis) throws IOException {
            this.file = file;
            this.settings = MemberSettings.read(file);
            this.shards = register(new ShardStore(settings, graceMillis));
            this.bindings = new Bindings(shards.bindings(), MemberServer::logUnfinished);
            this.stores = register(new DerivedStores(settings));
            this.audit = new ConsistencyAudit(settings, shards, bindings, stores);
        }

        void serve() throws IOException {
            OutboxRelay relay = register(new OutboxRelay(settings, shards, bindings, stores, Map.of()));
            register(new MemberServer(settings, shards, bindings, stores, relay));
        }

        ShardAuditor auditor() {
            return new ShardAuditor(settings.audit(), audit, true, Duration.ZERO);
        }

        AuditScheduler scheduler(Duration interval) {
            return new AuditScheduler(settings, shards, auditor(), interval);
        }

        void createMembers(int count) throws ShardException {
            for (int member = 1; member <= count; member++) {
                assertThat(shards.members().create(member, "created")).isEqualTo(1);
            }
        }

        void bind(long member, Account account) throws ShardException {
            assertThat(bindings.bind(member, account, account.toString()).result())
                    .isEqualTo(Result.BOUND);
        }
    }

    /** Creates the single shard {@code member_NAME_0}. */
    private Service create(String name, String extraSettings) throws IOException {
        Path file = settings(group(name, "0-4095"), extraSettings);
        assertThat(run(file, "schema")).isZero();
        return new Service(file, GRACE_MILLIS);
    }

    private static String group(String name, String buckets) {
        return "  %s: {writes: %s, port: %d, buckets: %s, schema-prefix: member_%s}\n"
                .formatted(name, ADDRESS.host(), ADDRESS.port(), buckets, name);
    }

    private static Path settings(String groups, String extraSettings) throws IOException {
        return Files.writeString(
                Files.createTempFile(SHARED.workDir(), "member", ".yaml"), """
                listen: "127.0.212.9:18080"
                credentials-file: credentials.yaml
                rate-limits: {per-subject: 5000}
                groups:
                %s%s
                """.formatted(groups, extraSettings));
    }

    private static int run(Path file, String... command) {
        List<String> arguments = new ArrayList<>(List.of("--config", file.toString()));
        arguments.addAll(List.of(command));
        return MemberMain.execute(arguments.toArray(String[]::new));
    }

    private String write(String method, long member, String account, String key) {
        return startWrite(method, member, account, key).join();
    }

    private CompletableFuture<String> startWrite(String method, long member, String account, String key) {
        return send("orders", method, "/members/" + member + "/accounts/" + account, key);
    }

    /** Returns the status and the body. */
    private CompletableFuture<String> send(String caller, String method, String path, String key) {
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.212.9:18080" + path))
                .method(method, HttpRequest.BodyPublishers.noBody())
                .header("Caller", caller)
                .header("Idempotency-Key", "request-" + key)
                .build();
        return client.sendAsync(request, HttpResponse.BodyHandlers.ofString())
                .thenApply(response -> response.statusCode() + " " + response.body());
    }

    private static double metric(String name) {
        return CollectorRegistry.defaultRegistry.getSampleValue(name);
    }

    private static double findings(String kind) {
        return CollectorRegistry.defaultRegistry.getSampleValue(
                "member_audit_findings", new String[] {"kind"}, new String[] {kind});
    }

    private static void await(String description, Callable<Boolean> condition) {
        Polling.await(description, Duration.ofMinutes(1))
                .pollInterval(Duration.ofMillis(50))
                .until(condition);
    }

    private static SqlServer server() {
        return Objects.requireNonNull(server);
    }

    private <T extends AutoCloseable> T register(T resource) {
        resources.add(0, resource);
        return resource;
    }

    @AfterEach
    void closeResources() throws Exception {
        for (AutoCloseable resource : resources) {
            resource.close();
        }
    }
}
