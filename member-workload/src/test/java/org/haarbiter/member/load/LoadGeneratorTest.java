package org.haarbiter.member.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the load generator and the lookup checker against an in-memory service, with and without defects. */
@Tag("ci")
class LoadGeneratorTest {
    enum Defect {
        NONE,
        WRONG_MEMBER,
        EXCEEDS_BOUND,
        IGNORES_PRIMARY_DEMAND
    }

    private static final long BOUND_MILLIS = 5_000;

    private final Map<String, String> owners = new HashMap<>();
    private int members;

    @ParameterizedTest
    @EnumSource
    void ledgerExposesDefectiveLookups(Defect defect, @TempDir Path directory) throws Exception {
        Path ledger = directory.resolve("ledger");
        try (HttpListener service = new HttpListener(
                "fake",
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                null,
                new HttpListener.Capacity(1, 100, 100, 100),
                request -> handle(request, defect))) {
            URI url = URI.create("http://127.0.0.1:" + service.port());
            new LoadGenerator(url, "token", 100, 0, 2, Duration.ofMillis(200)).run(ledger);
        }

        LookupChecker.Result result = LookupChecker.check(ledger, LedgerEntry.read(ledger), BOUND_MILLIS, BOUND_MILLIS);
        assertThat(result.checked()).isEqualTo(40);
        assertThat(result.wrong()).isEqualTo(defect == Defect.WRONG_MEMBER ? 40 : 0);
        assertThat(result.tooStale())
                .isEqualTo(defect == Defect.EXCEEDS_BOUND ? 32 : defect == Defect.IGNORES_PRIMARY_DEMAND ? 8 : 0);
    }

    private synchronized Reply handle(Request request, Defect defect) {
        if (!"Bearer token".equals(request.headers().get("Authorization"))) {
            return reply(401, "0");
        }
        if (request.method().equals("POST")) {
            return reply(200, Integer.toString(++members));
        }
        String[] path = request.uri().getPath().split("/", -1);
        String account = path[path.length - 1];
        if (request.method().equals("PUT")) {
            return reply(owners.putIfAbsent(account, path[2]) == null ? 200 : 409, path[2]);
        }
        if (request.method().equals("DELETE")) {
            owners.remove(account, path[2]);
            return reply(200, path[2]);
        }
        boolean primary =
                "0".equals(request.headers().get("Max-Staleness-Millis")) && defect != Defect.IGNORES_PRIMARY_DEMAND;
        long staleness = primary ? 0 : defect == Defect.EXCEEDS_BOUND ? BOUND_MILLIS + 1 : BOUND_MILLIS;
        String owner = defect == Defect.WRONG_MEMBER ? "4711" : owners.getOrDefault(account, "0");
        return reply(owner.equals("0") ? 404 : 200, owner).with("Staleness-Millis", Long.toString(staleness));
    }

    private static Reply reply(int status, String member) {
        return new Reply(status, "application/json", "{\"member\":\"" + member + "\",\"version\":1}");
    }
}
