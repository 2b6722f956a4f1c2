package org.haarbiter.member.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.jobs.Upkeep;
import org.haarbiter.member.store.Shards;
import org.haarbiter.net.FreeEndpoint;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** What the service answers without any shard: its one group has a server that takes connections, and never says a word. */
class MemberServerTest {
    private static final int PATIENCE_MILLIS = 2_500;

    /** More than three times as many as the service has threads. */
    private static final int MANY = 1_000;

    /** A machine that stands still for a second or two spoils one. */
    private static final int TRIES = 5;

    @TempDir
    private Path directory = Path.of("");

    private final HttpClient client = HttpClient.newHttpClient();
    private final List<AutoCloseable> open = new ArrayList<>();
    private String url = "";

    @BeforeEach
    void start() throws Exception {
        ServerSocket mute = new ServerSocket(0, 500, InetAddress.getLoopbackAddress());
        open.add(mute);
        Path credentials = Files.createFile(
                directory.resolve("member-credentials.yaml"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: x\n");
        String listen = FreeEndpoint.at("127.0.0.1").toString();
        MemberSettings settings = MemberSettings.read(Files.writeString(
                directory.resolve("member.yaml"), """
                listen: "%s"
                credentials-file: member-credentials.yaml
                patience-millis: %d
                groups: {a: {writes: 127.0.0.1, port: %d, buckets: 0-4095}}
                """.formatted(listen, PATIENCE_MILLIS, mute.getLocalPort())));
        Shards shards = new Shards(settings, settings.access().patienceMillis());
        Copies copies = new Copies(settings);
        Bindings bindings = new Bindings(shards, MemberServer::unfinished);
        Upkeep upkeep = new Upkeep(settings, shards, bindings, copies, null);
        open.addAll(List.of(shards, copies, upkeep, new MemberServer(settings, shards, bindings, copies, upkeep)));
        url = "http://" + listen;
    }

    @AfterEach
    void end() throws Exception {
        for (int i = open.size() - 1; i >= 0; i--) {
            open.get(i).close();
        }
    }

    private CompletableFuture<HttpResponse<String>> ask(String method, String path, String... headers) {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(url + path)).method(method, HttpRequest.BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        return client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    private void refuses(String sentence, String method, String path, String... headers) {
        HttpResponse<String> answer = ask(method, path, headers).join();
        assertThat(answer.statusCode()).as(answer.body()).isEqualTo(400);
        assertThat(answer.body()).contains(sentence).contains("(must be ");
    }

    @Test
    void aWrongRequestIsToldWhichFieldAndWhatWasExpected() {
        String account = "/members/7/accounts/wechat/anna";
        refuses("Idempotency-Key: missing", "POST", "/members");
        refuses("Idempotency-Key: 'short'", "PUT", account, "Idempotency-Key", "short");
        refuses("member: 'seven'", "GET", "/members/seven");
        refuses("member: '99999999999999999999'", "GET", "/members/99999999999999999999");
        refuses("Min-Version: 'new'", "GET", "/members/7", "Min-Version", "new");
        refuses("platform: 'WeChat'", "PUT", "/members/7/accounts/WeChat/anna", "Idempotency-Key", "long-enough");
        refuses("account: 'an na'", "GET", "/accounts/wechat/an%20na");
        // Latin-1: two such names would become one.
        refuses("(must be UTF-8", "GET", "/accounts/wechat/Andr%E9");
        refuses("?platform=", "GET", "/members?platform=");
    }

    /** A verdict over an empty ledger would be true whatever has happened. */
    @Test
    void aLoadThatReachesNobodyLeavesTheLedgerAndAnEmptyOneIsNotJudged() throws IOException {
        String ledger =
                Files.writeString(directory.resolve("ledger"), "earlier").toString();
        assertThat(MemberMain.execute("load", "--url", "http://127.0.0.1:1", "--ledger", ledger))
                .isNotZero();
        assertThat(Path.of(ledger)).hasContent("earlier");
        String settings = directory.resolve("member.yaml").toString();
        for (String wrong : List.of("", "{}", "null", "junk")) {
            Files.writeString(Path.of(ledger), wrong);
            assertThat(MemberMain.execute("--config", settings, "verify", "--ledger", ledger))
                    .as(wrong)
                    .isEqualTo(CommandLine.ExitCode.USAGE);
        }
        assertThat(MemberMain.execute("load", "--url", "localhost:8080", "--ledger", ledger))
                .isEqualTo(CommandLine.ExitCode.USAGE);
    }

    /** The limits kept each path, and 800 of these took the service's heap. */
    @Test
    void aVeryLongRequestIsNotRead() {
        assertThatThrownBy(() -> ask("GET", "/members/" + "7".repeat(300_000)).join())
                .hasCauseInstanceOf(IOException.class);
        refuses("member: '777", "GET", "/members/" + "7".repeat(5_000));
    }

    /** A web page that lets its own name lead here would otherwise read members' accounts. */
    @Test
    void aForeignHostIsRefused() throws IOException {
        URI service = URI.create(url);
        // Java's HTTP client lets nobody choose this header.
        try (Socket page = new Socket(service.getHost(), service.getPort())) {
            page.getOutputStream()
                    .write("GET /metrics HTTP/1.1\r\nHost: page.example\r\nConnection: close\r\n\r\n"
                            .getBytes(StandardCharsets.US_ASCII));
            String answer = new String(page.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(answer).startsWith("HTTP/1.1 403 ").contains("the request is for host 'page.example'");
        }
    }

    /** {@code MemberShardsIT} sees that the clients of other groups aren't slower for it. */
    @Test
    void theClientsOfASilentGroupAreToldToAskAgain() {
        List<CompletableFuture<HttpResponse<String>>> all = new ArrayList<>();
        for (int i = 1; i <= MANY; i++) {
            all.add(ask("GET", "/members/" + i));
        }
        for (CompletableFuture<HttpResponse<String>> one : all) {
            HttpResponse<String> answer = one.join();
            assertThat(answer.statusCode()).as(answer.body()).isEqualTo(503);
            assertThat(answer.headers().firstValue("Retry-After")).contains("1");
            assertThat(answer.body()).contains("group a doesn't answer");
        }
        // By now it has been away for longer than anybody waits: each client hears that at once, also if it is the only
        // one.
        List<Duration> took = new ArrayList<>();
        for (int i = 0; i < TRIES; i++) {
            long began = System.nanoTime();
            assertThat(ask("GET", "/members/1").join().statusCode()).isEqualTo(503);
            took.add(Duration.ofNanos(System.nanoTime() - began));
        }
        assertThat(Collections.min(took)).isLessThan(Duration.ofMillis(PATIENCE_MILLIS / 2));
    }
}
