package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.lab.ServerProcess;
import org.haarbiter.lab.SqlServer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The member data path as a user runs it, while the primaries of its members, of its near cache and of its stream are killed.
 * {@code ElasticsearchFaultsIT} has the same consumer while search clusters fail.
 */
@Tag("servers")
class MemberIT {
    /** Requests before each strike. */
    private static final int BETWEEN = 5 * MemberFleet.RATE;

    private static final long PATIENCE_NANOS = 60_000_000_000L;

    @Test
    void whatClientsAreToldIsTrueWhateverHappensToThePrimaries() throws Exception {
        Path work = Arena.newWorkDirectory("ha-arbiter-member-");
        System.out.println("evidence is kept in " + work + " if this fails");
        try (MemberFleet fleet =
                new MemberFleet(work, ArenaPlan.Layout.ONE_MACHINE, MemberFleet.Copies.ONE_CLUSTER, part -> {})) {
            String ledger = work.resolve("ledger").toString();
            ServerProcess broker = fleet.brokers().master();
            CompletableFuture<Ended> load = CompletableFuture.supplyAsync(() -> fleet.load(22, ledger));
            MemberFleet.awaitLedger(ledger, BETWEEN, load);
            fleet.primary().kill9();
            MemberFleet.awaitLedger(ledger, 2 * BETWEEN, load);
            fleet.cachePrimary("north").kill9();
            MemberFleet.awaitLedger(ledger, 3 * BETWEEN, load);
            broker.kill9();
            Ended ended = load.get();
            System.out.println("MEMBER: " + ended.said().strip());
            assertThat(ended.code()).as(ended.said()).isZero();
            assertThat(ended.out()).contains(" 0 older than it had asked for").doesNotContain(" 0.0 % of them");
            Ended verdict = fleet.member("verify", "--wait", "120", "--ledger", ledger);
            System.out.println("MEMBER: " + verdict.said().strip());
            assertThat(verdict.code()).as(verdict.said()).isZero();
            assertThat(verdict.out())
                    .contains(" 0 lost, ", " 0 with two members; ", "all settled; 0 stale in copies; group members")
                    .doesNotStartWith("0 bindings acknowledged");
            assertThat(found(fleet, "/members?platform=p1")).contains("\"platform\":\"p1\"");
            assertThat(found(fleet, "/members?platform=")).contains("must be ?platform=PLATFORM");
            assertThat(found(fleet, "/metrics")).contains("member_request_seconds_count{call=\"PUT members/5\"");
            oneKeyIsForOneRequest(fleet);
            damaged(fleet, ledger);
        }
        Arena.deleteWorkDirectory(work);
    }

    private static void oneKeyIsForOneRequest(MemberFleet fleet) throws Exception {
        String first = newMember(fleet, "it-member-1");
        String second = newMember(fleet, "it-member-2");
        assertThat(answer(fleet, "PUT", "/members/" + first + "/accounts/it/anna", "it-key-1"))
                .contains("\"version\":2");
        assertThat(answer(fleet, "PUT", "/members/" + second + "/accounts/it/anna", "it-key-1"))
                .contains("used up");
        assertThat(answer(fleet, "PUT", "/members/" + first + "/accounts/other/berta", "it-key-1"))
                .contains("used up");
        assertThat(found(fleet, "/accounts/it/anna")).contains(first);
        assertThat(found(fleet, "/accounts/other/berta")).contains("nobody has");
    }

    private static String newMember(MemberFleet fleet, String key) throws Exception {
        String answer = answer(fleet, "POST", "/members", key);
        assertThat(answer).matches("\\{\"member\":\"\\d+\",\"version\":1}");
        return answer.substring(11, answer.indexOf('"', 11));
    }

    private static String answer(MemberFleet fleet, String method, String path, String key) throws Exception {
        return said(HttpRequest.newBuilder(URI.create(fleet.url() + path))
                .method(method, HttpRequest.BodyPublishers.noBody())
                .header("Idempotency-Key", key)
                .build());
    }

    private static String found(MemberFleet fleet, String path) throws Exception {
        return said(HttpRequest.newBuilder(URI.create(fleet.url() + path)).build());
    }

    /** Asks again where a server behind the service was late, as each client must. */
    private static String said(HttpRequest request) throws Exception {
        long end = System.nanoTime() + PATIENCE_NANOS;
        while (true) {
            HttpResponse<String> answer =
                    HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
            if (answer.statusCode() < 503 || System.nanoTime() - end > 0) {
                return answer.body();
            }
            LockSupport.parkNanos(100_000_000);
        }
    }

    /** The judge must see what is wrong, or it says nothing. */
    private static void damaged(MemberFleet fleet, String ledger) throws Exception {
        SqlServer primary = fleet.primary();
        int damaged = 0;
        for (int i = 0; i < 8; i++) {
            // The account's shard doesn't know of it, and the copies have that member at the same version without it.
            primary.asRoot(
                    "INSERT INTO member_%d.binding (member_id, platform, account, token) SELECT member_id, 'raw', 'a%d', 'raw' FROM member_%d.member LIMIT 1"
                            .formatted(i, i, i));
            // A shard may have no member.
            damaged += Integer.parseInt(
                    primary.askRoot("SELECT COUNT(*) FROM member_" + i + ".binding WHERE platform='raw'"));
        }
        Ended verdict = fleet.member("verify", "--wait", "0", "--ledger", ledger);
        assertThat(verdict.code()).as(verdict.said()).isEqualTo(1);
        assertThat(verdict.out())
                .contains(" " + damaged + " accounts not settled")
                .doesNotContain(" 0 stale in copies");
        assertThat(fleet.member("audit", "--repair", "--wait", "0").out())
                .contains(damaged + " accounts found, 0 left as they are");
    }
}
