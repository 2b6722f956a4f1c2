package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.bench.member.MemberFleet;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.cluster.CommandOutput;
import org.haarbiter.testkit.cluster.TestClusterSpec;
import org.haarbiter.testkit.cluster.WorkDirectories;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs the member service as a user would, while the primaries of its shards, its local cache and its stream are
 * killed. {@code ElasticsearchFaultsIT} covers the same consumer during search cluster failures.
 */
@Tag("member-fleet")
class MemberIT {
    /** Bindings per second. Below the default, because the service is not warmed up. */
    private static final int RATE = Math.max(3, MemberFleet.RATE / 2);

    /** The number of requests before each fault. */
    private static final int REQUESTS_PER_FAULT = 5 * RATE;

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    void responsesStayConsistentWhilePrimariesAreKilled() throws Exception {
        Path workDir = WorkDirectories.create("ha-arbiter-member-");
        System.out.println("logs are kept in " + workDir + " if this fails");
        try (MemberFleet fleet = new MemberFleet(
                workDir, TestClusterSpec.Layout.ONE_MACHINE, MemberFleet.Stores.ONE_CLUSTER, part -> {})) {
            String ledger = workDir.resolve("ledger").toString();
            ChildProcess broker = fleet.brokers().awaitMaster();
            CompletableFuture<CommandOutput> load = CompletableFuture.supplyAsync(
                    () -> fleet.runLoad(fleet.url(), RATE, 2, 25, ledger), Thread.ofPlatform()::start);
            MemberFleet.awaitLedger(ledger, REQUESTS_PER_FAULT, load);
            fleet.primary().kill9();
            MemberFleet.awaitLedger(ledger, 2 * REQUESTS_PER_FAULT, load);
            fleet.cachePrimary("north").kill9();
            MemberFleet.awaitLedger(ledger, 3 * REQUESTS_PER_FAULT, load);
            broker.kill9();
            CommandOutput result = load.get();
            System.out.println("MEMBER: " + result.combined().strip());
            assertThat(result.exitCode()).as(result.combined()).isZero();
            assertThat(result.out())
                    .contains(" 0 older than the required version")
                    .doesNotContain(" 0.0 % of them");
            CommandOutput verification = fleet.runCommand("verify", "--wait", "120", "--ledger", ledger);
            System.out.println("MEMBER: " + verification.combined().strip());
            assertThat(verification.exitCode()).as(verification.combined()).isZero();
            assertThat(verification.out())
                    .contains(
                            " 0 lost, ",
                            " 0 with two members; ",
                            "all settled; 0 stale in derived stores; longest gap: group members")
                    .containsPattern("; [1-9][0-9,]* lookups by account, 0 wrong, 0 too stale")
                    .doesNotStartWith("0 bindings acknowledged");
            CommandOutput report = fleet.runCommand("report", "--ledger", ledger, "--slow-millis", "20");
            assertThat(report.exitCode()).as(report.combined()).isZero();
            assertThat(report.out()).contains("Arbiter: failover of members (", "failover of cache-north (");
            verifyWrongLookupIsDetected(fleet, Path.of(ledger));
            assertThat(get(fleet, "/members?platform=p1")).contains("\"platform\":\"p1\"");
            assertThat(get(fleet, "/members?platform=")).contains("must be ?platform=PLATFORM");
            assertThat(get(fleet, "/metrics"))
                    .contains("member_request_duration_seconds_count{route=\"PUT members/5\"");
            verifyIdempotencyKeyIsSingleUse(fleet);
            verifyCorruptionIsDetected(fleet, ledger);
        }
        WorkDirectories.delete(workDir);
    }

    private static void verifyWrongLookupIsDetected(MemberFleet fleet, Path ledger) throws Exception {
        Path forged = Files.writeString(
                ledger.resolveSibling("forged-ledger"),
                Files.readString(ledger).replaceFirst("(\"LOOKUP\".*\"200\".*\"member\":)\\d+", "$1" + 42));
        CommandOutput verification = fleet.runCommand("verify", "--wait", "0", "--ledger", forged.toString());
        assertThat(verification.exitCode()).as(verification.combined()).isEqualTo(1);
        assertThat(verification.out()).contains(" 1 wrong, ", "returned member 42 ");
    }

    private static void verifyIdempotencyKeyIsSingleUse(MemberFleet fleet) throws Exception {
        String first = newMember(fleet, "it-member-1");
        String second = newMember(fleet, "it-member-2");
        assertThat(request(fleet, "PUT", "/members/" + first + "/accounts/it/anna", "it-key-1"))
                .contains("\"version\":2");
        assertThat(request(fleet, "PUT", "/members/" + second + "/accounts/it/anna", "it-key-1"))
                .contains("belongs to another member");
        assertThat(request(fleet, "PUT", "/members/" + first + "/accounts/other/berta", "it-key-1"))
                .contains("was used for a different request");
        assertThat(get(fleet, "/accounts/it/anna")).contains(first);
        assertThat(get(fleet, "/accounts/other/berta")).contains("no member is bound to");
    }

    private static String newMember(MemberFleet fleet, String key) throws Exception {
        String response = request(fleet, "POST", "/members", key);
        assertThat(response).matches("\\{\"member\":\"\\d+\",\"version\":1}");
        return response.substring(11, response.indexOf('"', 11));
    }

    private static String request(MemberFleet fleet, String method, String path, String key) throws Exception {
        return send(HttpRequest.newBuilder(URI.create(fleet.url() + path))
                .method(method, HttpRequest.BodyPublishers.noBody())
                .header("Idempotency-Key", key)
                .build());
    }

    private static String get(MemberFleet fleet, String path) throws Exception {
        return send(HttpRequest.newBuilder(URI.create(fleet.url() + path)).build());
    }

    /** Retries if a backend server timed out, as every client must. */
    private static String send(HttpRequest request) throws Exception {
        return Polling.await("the service accepts " + request, TIMEOUT)
                .pollInterval(Duration.ofMillis(100))
                .until(
                        () -> HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString()),
                        response -> response.statusCode() < 503)
                .body();
    }

    /** A checker that cannot detect corruption would prove nothing. */
    private static void verifyCorruptionIsDetected(MemberFleet fleet, String ledger) throws Exception {
        SqlServer primary = fleet.primary();
        int corrupted = 0;
        for (int i = 0; i < 8; i++) {
            // Adds a binding that is missing from the account's shard and from the derived stores, without changing the
            // member's version.
            primary.executeAsRoot(
                    "INSERT INTO member_%d.binding (member_id, platform, account, token) SELECT member_id, 'raw', 'a%d', 'raw' FROM member_%d.member LIMIT 1"
                            .formatted(i, i, i));
            // A shard may have no member.
            corrupted += Integer.parseInt(
                    primary.queryAsRoot("SELECT COUNT(*) FROM member_" + i + ".binding WHERE platform='raw'"));
        }
        CommandOutput verification = fleet.runCommand("verify", "--wait", "0", "--ledger", ledger);
        assertThat(verification.exitCode()).as(verification.combined()).isEqualTo(1);
        assertThat(verification.out())
                .contains(" " + corrupted + " accounts not settled")
                .doesNotContain(" 0 stale in derived stores");
        assertThat(fleet.runCommand("audit", "--repair", "--wait", "0").out())
                .contains(corrupted + " inconsistent accounts, 0 unresolved");
    }
}
