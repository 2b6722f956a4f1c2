package org.haarbiter.trial;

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
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.lab.Host;
import org.haarbiter.lab.ReplicatedGroup;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.api.MemberServer;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Answer;
import org.haarbiter.member.core.Bindings.Outcome;
import org.haarbiter.member.core.Bindings.Result;
import org.haarbiter.member.jobs.Audit;
import org.haarbiter.member.jobs.Audit.Finding;
import org.haarbiter.member.jobs.Audit.Kind;
import org.haarbiter.member.jobs.Damage;
import org.haarbiter.member.jobs.Remarks;
import org.haarbiter.member.jobs.Upkeep;
import org.haarbiter.member.load.Entry;
import org.haarbiter.member.load.Verdict;
import org.haarbiter.member.store.Shards;
import org.haarbiter.member.store.Shards.Version;
import org.haarbiter.words.Endpoint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** What the transactions of the member service do on a real server: {@code BindingsTest} takes that for granted. */
@Tag("servers")
@Tag("gate")
class MemberShardsIT {
    private static final Duration LIMIT = Duration.ofMinutes(3);
    private static final int PATIENCE_MILLIS = 10_000;

    /** More than the service has threads. */
    private static final int MANY = 500;

    private static final Account ANNA = new Account("wechat", "anna's\\;--");
    private static final Account BERTA = new Account("wechat", "berta");

    @TempDir
    private Path work = Path.of("");

    private final HttpClient client = HttpClient.newHttpClient();
    private final List<AutoCloseable> open = new ArrayList<>();

    private <T extends AutoCloseable> T opened(T one) {
        open.add(0, one);
        return one;
    }

    private SqlServer primary(String host) throws IOException, SQLException {
        ReplicatedGroup<SqlServer> group = opened(
                ReplicatedGroup.mysql(Files.createDirectory(work.resolve(host)), List.of(new Endpoint(host, 24_316))));
        group.openByHand();
        group.primary()
                .asRoot("CREATE USER 'member'@'%' IDENTIFIED BY 'x'", "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        return group.primary();
    }

    private Path settings(String groups) throws IOException {
        Path credentials = work.resolve("member-credentials.yaml");
        Files.deleteIfExists(credentials);
        Files.createFile(
                credentials, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: x\n");
        return Files.writeString(work.resolve("member.yaml"), """
                listen: "127.0.0.1:18080"
                credentials-file: member-credentials.yaml
                patience-millis: %d
                centre: north
                caches:
                  north: {sentinels: ["127.0.0.1:9"], group: cache, credentials-file: member-credentials.yaml}
                groups:
                %s""".formatted(PATIENCE_MILLIS, groups));
    }

    /** All schemas of the one server. */
    private MemberSettings whole(SqlServer primary) throws IOException {
        Path file = settings("  a: {writes: %s, port: %d, buckets: 0-4095, schemas: 4}\n"
                .formatted(primary.address().host(), primary.address().port()));
        MemberSettings settings = MemberSettings.read(file);
        // No broker is there, and none is needed.
        Files.writeString(file, "stream: {name-servers: [\"127.0.0.1:9\"]}\n", StandardOpenOption.APPEND);
        assertThat(MemberMain.execute("--config", file.toString(), "schema", "--stream", "local"))
                .isZero();
        return settings;
    }

    @Test
    void eachRequestEndsAsTheProtocolSays() throws Exception {
        SqlServer primary = primary("127.0.212.1");
        MemberSettings settings = whole(primary);
        Shards shards = opened(new Shards(settings, PATIENCE_MILLIS));
        Bindings bindings = new Bindings(shards, MemberServer::unfinished);
        assertThat(List.of(shards.create(1, "m1"), shards.create(1, "m1"), shards.create(1, "m2")))
                .containsExactly(1L, 1L, 0L);
        assertThat(shards.create(2, "m2")).isEqualTo(1);

        assertThat(bindings.bind(1, ANNA, "key-a")).isEqualTo(new Answer(Result.BOUND, 2));
        assertThat(bindings.bind(1, ANNA, "key-a")).isEqualTo(new Answer(Result.BOUND, 2));
        assertThat(bindings.bind(2, ANNA, "key-b").result()).isEqualTo(Result.HELD);
        assertThat(bindings.bind(1, new Account("other", "anna"), "key-a").result())
                .isEqualTo(Result.VOID);
        assertThat(bindings.bind(1, BERTA, "key-c").result()).isEqualTo(Result.PLATFORM_TAKEN);
        assertThat(bindings.member(ANNA)).isEqualTo(1);
        // Nothing was left of what was refused.
        assertThat(bindings.bind(2, BERTA, "key-d")).isEqualTo(new Answer(Result.BOUND, 2));

        Account early = new Account("other", "carla");
        assertThat(bindings.bind(3, early, "key-e").result()).isEqualTo(Result.NO_MEMBER);
        assertThat(shards.create(3, "m3")).isEqualTo(1);
        assertThat(bindings.bind(3, early, "key-e").result()).isEqualTo(Result.VOID);
        assertThat(shards.close(3, early, "key-f")).isEqualTo(Outcome.OVER);
        assertThat(bindings.bind(3, early, "key-f").result()).isEqualTo(Result.VOID);
        assertThat(bindings.bind(3, early, "key-g")).isEqualTo(new Answer(Result.BOUND, 2));
        assertThat(shards.close(3, early, "key-g")).isEqualTo(Outcome.BOUND);

        assertThat(bindings.unbind(1, ANNA, "off")).isEqualTo(new Answer(Result.FREE, 3));
        assertThat(bindings.unbind(1, ANNA, "off")).isEqualTo(new Answer(Result.FREE, 3));
        assertThat(bindings.bind(1, ANNA, "key-a").result()).isEqualTo(Result.VOID);
        assertThat(bindings.bind(2, new Account("third", "anna"), "key-h")).isEqualTo(new Answer(Result.BOUND, 3));
        for (long member = 1; member <= 3; member++) {
            long version = member == 3 ? 2 : 3;
            assertThat(shards.outbox(settings.shards().ofMember(member), "cache-north", -1, 10))
                    .contains(new Version(member, version));
        }
        Path plain = work.resolve("plain.yaml");
        Files.writeString(
                plain,
                Files.readString(work.resolve("member.yaml"))
                        .replace(":18080", ":18083")
                        .replaceAll("(?m)^(centre|caches|  north|stream):.*\\n", ""));
        MemberSettings withoutCopies = MemberSettings.read(plain);
        theVerdictCanBeFalse(
                withoutCopies, shards, new Audit(withoutCopies, shards, bindings, opened(new Copies(withoutCopies))));
        auditFinds(settings, shards, bindings);
        auditReports(settings, shards, bindings);
        aGroupThatWasAwayIsUsedAgain(withoutCopies, primary);
        otherBucketsAreRefused(primary);
    }

    private void auditReports(MemberSettings settings, Shards shards, Bindings bindings) throws Exception {
        Remarks remarks = new Remarks(settings, shards);
        Account wanders = new Account("wanders", "dora");
        for (long member = 100; member <= 102; member++) {
            assertThat(shards.create(member, "m" + member)).isEqualTo(1);
            assertThat(bindings.bind(member, wanders, "on-" + member).result()).isEqualTo(Result.BOUND);
            assertThat(bindings.unbind(member, wanders, "off-" + member).result())
                    .isEqualTo(Result.FREE);
        }
        // Member 100 has as many as are usual, 101 one more.
        for (int i = 0; i < 21; i++) {
            assertThat(bindings.bind(i < 10 ? 100 : 101, new Account("many" + i, "a"), "many-" + i)
                            .result())
                    .isEqualTo(Result.BOUND);
        }
        await("the former members are written down", () -> remarks.find().size() == 2);
        assertThat(remarks.find())
                .extracting(Remarks.Remark::sentence)
                .containsExactlyInAnyOrder(
                        "3 members have given up wanders:dora within 30 days", "member 101 has more than 10 accounts");
        shards.damage(
                settings.shards().ofAccount(wanders),
                "UPDATE {}.former SET at=at - INTERVAL 31 DAY WHERE member_id=100");
        assertThat(remarks.find()).extracting(Remarks.Remark::kind).containsExactly(Remarks.Kind.MANY_ACCOUNTS);
        remarks.record(remarks.find());

        assertThat(shards.reserve(wanders, 102, "dies").settled()).isFalse();
        assertThat(remarks.find()).hasSize(1);
        shards.damage(
                settings.shards().ofAccount(wanders),
                "UPDATE {}.owner SET reserved_at=reserved_at - INTERVAL 61 MINUTE WHERE token='dies'");
        assertThat(remarks.find()).extracting(Remarks.Remark::kind).contains(Remarks.Kind.OLD_RESERVATION);
    }

    private void auditFinds(MemberSettings settings, Shards shards, Bindings bindings) throws Exception {
        Copies copies = opened(new Copies(settings));
        Audit audit = new Audit(settings, shards, bindings, copies);
        assertThat(audit.run()).isEmpty();
        for (Damage.Kind damage : List.of(Damage.Kind.WITHOUT_OWNER, Damage.Kind.FOR_NOBODY, Damage.Kind.TWO_MEMBERS)) {
            String planted = new Damage(settings, shards, copies).plant(damage);
            List<Finding> found = audit.run();
            assertThat(found).as(planted).hasSize(1);
            Finding one = found.get(0);
            assertThat(audit.lasts(one)).as(planted).isTrue();
            assertThat(audit.repair(one)).as(planted).isEqualTo(one.kind() != Kind.HELD_BY_TWO);
            assertThat(audit.lasts(one)).as(planted).isEqualTo(one.kind() == Kind.HELD_BY_TWO);
        }
        Finding two = audit.run().get(0);
        URI account = serve(settings, shards)
                .resolve("/accounts/" + two.account().platform() + "/"
                        + URLEncoder.encode(two.account().name(), StandardCharsets.UTF_8));
        audit.unlockAllBut(audit.run());
        assertThat(answer(account)).contains(" is locked: ");
        // Where the one gives it up whom the account's shard names, it is the other one's, and nobody else's.
        long owner = Objects.requireNonNull(shards.owner(two.account())).member();
        assertThat(bindings.unbind(owner, two.account(), "gives-up").result()).isEqualTo(Result.FREE);
        assertThat(bindings.bind(1, two.account(), "third").result()).isEqualTo(Result.HELD);
        assertThat(answer(account)).contains(" is locked: ");
        List<Finding> found = audit.run();
        audit.unlockAllBut(found);
        for (Finding one : found) {
            assertThat(audit.repair(one)).isTrue();
        }
        assertThat(answer(account)).contains(Long.toString(two.member()));
        assertThat(audit.run()).isEmpty();
    }

    /** Each ledger claims one thing that isn't so. Member 1 has no account, at version 3; member 2 has {@link #BERTA}. */
    private static void theVerdictCanBeFalse(MemberSettings settings, Shards shards, Audit audit) throws Exception {
        Entry sound = told(0, true, 2, BERTA, "ok", 2);
        Map<List<Entry>, String> ledgers = Map.of(
                List.of(sound),
                "",
                List.of(told(0, true, 1, ANNA, "refused", 0)),
                "0 bindings acknowledged",
                List.of(told(0, true, 1, ANNA, "ok", 2)),
                " 1 lost",
                List.of(sound, told(10, false, 2, BERTA, "ok", 3)),
                " 1 back",
                List.of(told(0, true, 2, BERTA, "refused", 0)),
                " 1 bound that were refused",
                List.of(told(0, true, 2, BERTA, "ok", 9)),
                " 1 members whose version went back",
                List.of(told(0, true, 1, ANNA, "ok", 3), told(10, false, 1, ANNA, "ok", 2)),
                " 1 members whose version went back",
                // Two were lost, and their removal found nothing to do.
                List.of(
                        told(0, true, 1, ANNA, "ok", 2),
                        told(10, false, 1, ANNA, "ok", 3),
                        told(20, true, 1, BERTA, "ok", 3),
                        told(30, false, 1, BERTA, "ok", 3)),
                " 1 members whose version went back");
        for (Map.Entry<List<Entry>, String> ledger : ledgers.entrySet()) {
            Verdict verdict = Verdict.of(ledger.getKey(), settings.shards(), shards, audit, Duration.ZERO);
            assertThat(verdict.holds())
                    .as("%s: %s", ledger.getKey(), verdict)
                    .isEqualTo(ledger.getValue().isEmpty());
            assertThat(verdict.toString()).contains(ledger.getValue());
        }
    }

    private static Entry told(long millis, boolean bind, long member, Account account, String outcome, long version) {
        return new Entry(millis, millis, bind, member, account.platform(), account.name(), "key", outcome, version);
    }

    /** They would move most keys to where nothing is known of them. */
    private void otherBucketsAreRefused(SqlServer primary) throws Exception {
        Path file = settings("  a: {writes: %s, port: %d, buckets: 0-4095, schemas: 8}\n"
                .formatted(primary.address().host(), primary.address().port()));
        assertThat(MemberMain.execute("--config", file.toString(), "schema")).isEqualTo(CommandLine.ExitCode.USAGE);
        assertThat(primary.askRoot("SHOW DATABASES LIKE 'member_7'")).isEmpty();
        MemberSettings other = MemberSettings.read(file);
        assertThatThrownBy(() -> opened(new Shards(other, PATIENCE_MILLIS))
                        .check(other.shards().shards().get(0)))
                .hasMessageContaining("buckets 0-511 by the settings (must be buckets 0-1023");
    }

    /** Nobody waits for a group that is known to be away, so the service itself must find out when it is back. */
    private void aGroupThatWasAwayIsUsedAgain(MemberSettings settings, SqlServer primary) throws Exception {
        URI url = serve(settings, opened(new Shards(settings, 1_000)));
        primary.freeze();
        assertThat(status(url, 1).join()).isEqualTo(503);
        primary.thaw();
        await("the group is back", () -> status(url, 1).join() == 200);
    }

    /** The cache of these settings is down all the time. */
    @Test
    void anAuditWhoseProcessDiesIsEndedByAnother() throws Exception {
        SqlServer primary = primary("127.0.212.1");
        MemberSettings settings = whole(primary);
        Shards shards = opened(new Shards(settings, PATIENCE_MILLIS));
        Bindings bindings = new Bindings(shards, MemberServer::unfinished);
        assertThat(shards.create(1, "m1")).isEqualTo(1);
        assertThat(bindings.bind(1, BERTA, "key-a").result()).isEqualTo(Result.BOUND);
        shards.damage(settings.shards().ofAccount(BERTA), "DELETE FROM {}.owner");

        ServerProcess first = service(18_081);
        // It looks a second time after 15 s, before it mends anything.
        await(
                "the first one audits",
                () -> primary.askRoot("SELECT COUNT(*) FROM member_0.job WHERE picked")
                        .equals("1"));
        ServerProcess second = service(18_082);
        first.kill9();
        first.awaitEnd(LIMIT);
        assertThat(bindings.member(BERTA)).isNull();
        await(
                "the second one mends it",
                () -> !primary.askRoot("SELECT COUNT(*) FROM member_0.finding WHERE kind='without-owner' AND mended")
                        .equals("0"));
        assertThat(bindings.member(BERTA)).isEqualTo(1);
        assertThat(second.isAlive()).isTrue();
    }

    private ServerProcess service(int port) throws IOException {
        Path file = Files.writeString(
                work.resolve(port + ".yaml"),
                Files.readString(work.resolve("member.yaml")).replace(":18080", ":" + port));
        ServerProcess service = opened(new ServerProcess(
                "member-" + port,
                Host.here(),
                List.of(Arena.launcher("member"), "--config", file.toString(), "--stream", "local", "serve"),
                work.resolve(port + ".log")));
        service.start();
        return service;
    }

    private static void await(String what, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + LIMIT.toNanos();
        while (!condition.call()) {
            assertThat(System.nanoTime() - end).as(what).isNegative();
            LockSupport.parkNanos(100_000_000);
        }
    }

    /** The service's threads, connections and turns are for all groups. */
    @Test
    void aGroupThatIsSilentMakesNobodyElseSlower() throws Exception {
        SqlServer primary = primary("127.0.212.1");
        assertThat(whole(primary).groups()).hasSize(1);
        try (ServerSocket mute = new ServerSocket(0, 500, InetAddress.getLoopbackAddress())) {
            MemberSettings settings = MemberSettings.read(settings(
                    """
                      a: {writes: %s, port: %d, buckets: 0-2047, schemas: 2}
                      b: {writes: 127.0.0.1, port: %d, buckets: 2048-4095}
                    """.formatted(primary.address().host(), primary.address().port(), mute.getLocalPort())));
            Shards shards = opened(new Shards(settings, PATIENCE_MILLIS));
            URI url = serve(settings, shards);
            long here = member(settings, "a", 1);
            assertThat(shards.create(here, "m")).isEqualTo(1);
            assertThat(status(url, here).join()).isEqualTo(200);
            List<CompletableFuture<Integer>> silent = new ArrayList<>();
            long there = 0;
            for (int i = 0; i < MANY; i++) {
                there = member(settings, "b", there + 1);
                silent.add(status(url, there));
            }
            List<Long> took = new ArrayList<>();
            while (!silent.stream().allMatch(CompletableFuture::isDone)) {
                long began = System.nanoTime();
                assertThat(status(url, here).join()).isEqualTo(200);
                took.add(System.nanoTime() - began);
                LockSupport.parkNanos(30_000_000);
            }
            assertThat(silent).allMatch(one -> one.join() == 503);
            // Java and the machine may stop now and then, but where threads are missing each request waits.
            took.sort(null);
            assertThat(Duration.ofNanos(took.get(took.size() / 2))).isLessThan(Duration.ofMillis(PATIENCE_MILLIS / 10));
        }
    }

    /** A server that replicates nothing stands for a replica that lags. */
    @Test
    void aNearReplicaIsReadUnlessItLacksWhatIsAskedFor() throws Exception {
        SqlServer primary = primary("127.0.212.1");
        SqlServer replica = primary("127.0.212.2");
        for (SqlServer server : List.of(primary, replica)) {
            assertThat(opened(new Shards(whole(server), PATIENCE_MILLIS)).create(1, "m1"))
                    .isEqualTo(1);
        }
        MemberSettings settings =
                MemberSettings.read(settings("  a: {writes: %s, reads: %s, port: %d, buckets: 0-4095, schemas: 4}\n"
                        .formatted(
                                primary.address().host(),
                                replica.address().host(),
                                primary.address().port())));
        Shards shards = opened(new Shards(settings, PATIENCE_MILLIS));
        URI url = serve(settings, shards);
        assertThat(new Bindings(shards, MemberServer::unfinished)
                        .bind(1, BERTA, "key-a")
                        .version())
                .isEqualTo(2);
        assertThat(shards.create(2, "m2")).isEqualTo(1);

        // The first connection may be late on a busy machine; the primary answers then.
        await("the replica answers with its version", () -> read(url, 1, 1).matches("replica .*\"version\":1,.*"));
        assertThat(read(url, 1, 2)).startsWith("shard").contains("berta");
        assertThat(read(url, 2, 1)).startsWith("shard").contains("\"version\":1");
        replica.freeze();
        assertThat(read(url, 1, 1)).startsWith("shard").contains("berta");
    }

    /** Returns where members are asked for. */
    private URI serve(MemberSettings settings, Shards shards) throws IOException {
        Copies copies = opened(new Copies(settings));
        Bindings bindings = new Bindings(shards, MemberServer::unfinished);
        Upkeep upkeep = opened(new Upkeep(settings, shards, bindings, copies, null));
        MemberServer server = opened(new MemberServer(settings, shards, bindings, copies, upkeep));
        return URI.create("http://" + server.address() + "/members/");
    }

    private String answer(URI what) throws IOException, InterruptedException {
        return client.send(HttpRequest.newBuilder(what).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }

    /** Who has answered, and what. */
    private String read(URI url, long member, long leastVersion) throws IOException, InterruptedException {
        HttpResponse<String> answer = client.send(
                HttpRequest.newBuilder(url.resolve(Long.toString(member)))
                        .header("Min-Version", Long.toString(leastVersion))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        return answer.headers().firstValue("Source").orElse("") + " " + answer.body();
    }

    private static long member(MemberSettings settings, String group, long from) {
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

    @AfterEach
    void end() throws Exception {
        for (AutoCloseable one : open) {
            one.close();
        }
    }
}
