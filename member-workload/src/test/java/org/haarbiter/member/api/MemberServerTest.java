package org.haarbiter.member.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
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
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** Tests the service without a working shard: its only server accepts connections but never responds. */
@Tag("ci")
class MemberServerTest {
    private static final int GRACE_MILLIS = 2_500;

    /** More than three times as many as the service has threads. */
    private static final int REQUESTS = 1_000;

    /** A machine pause of a second or two can spoil one attempt. */
    private static final int ATTEMPTS = 5;

    @TempDir
    private Path directory = Path.of("");

    private final HttpClient client = HttpClient.newHttpClient();
    private final List<AutoCloseable> resources = new ArrayList<>();
    private String url = "";
    private Consumer<Path> reloader = file -> {};
    private ThrowingCallable secondInstance = () -> {};

    @BeforeEach
    void start() throws Exception {
        start("");
    }

    private void start(String extraSettings) throws Exception {
        ServerSocket unresponsive = new ServerSocket(0, 500, InetAddress.getLoopbackAddress());
        resources.add(unresponsive);
        Path credentials = Files.createFile(
                directory.resolve("member-credentials.yaml"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(credentials, "user: member\npassword: x\n");
        String listen = FreeEndpoint.at("127.0.0.1").toString();
        MemberSettings settings = MemberSettings.read(Files.writeString(
                directory.resolve("member.yaml"),
                extraSettings + """
                listen: "%s"
                credentials-file: member-credentials.yaml
                retry-timeout-millis: %d
                groups: {a: {writes: 127.0.0.1, port: %d, buckets: 0-4095}}
                """.formatted(listen, GRACE_MILLIS, unresponsive.getLocalPort())));
        ShardStore shards = new ShardStore(settings, settings.access().graceMillis());
        DerivedStores stores = new DerivedStores(settings);
        Bindings bindings = new Bindings(shards.bindings(), MemberServer::logUnfinished);
        OutboxRelay relay = new OutboxRelay(settings, shards, bindings, stores, Map.of());
        MemberServer server = new MemberServer(settings, shards, bindings, stores, relay);
        resources.addAll(List.of(shards, stores, relay, server));
        reloader = server::reload;
        secondInstance = () -> resources.add(new MemberServer(settings, shards, bindings, stores, relay));
        url = "http://" + listen;
    }

    @AfterEach
    void stop() throws Exception {
        for (int i = resources.size() - 1; i >= 0; i--) {
            resources.get(i).close();
        }
    }

    private CompletableFuture<HttpResponse<String>> send(String method, String path, String... headers) {
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(url + path)).method(method, HttpRequest.BodyPublishers.noBody());
        if (headers.length > 0) {
            request.headers(headers);
        }
        return client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    private void assertBadRequest(String message, String method, String path, String... headers) {
        HttpResponse<String> response = send(method, path, headers).join();
        assertThat(response.statusCode()).as(response.body()).isEqualTo(400);
        assertThat(response.headers().firstValue("Source")).isEmpty();
        assertThat(response.body()).contains(message).contains("(must be ");
    }

    @Test
    void badRequestNamesFieldAndExpectedValue() {
        String account = "/members/7/accounts/wechat/anna";
        assertBadRequest("Idempotency-Key: missing", "POST", "/members");
        assertBadRequest("Idempotency-Key: 'short'", "PUT", account, "Idempotency-Key", "short");
        assertBadRequest("member: 'seven'", "GET", "/members/seven");
        assertBadRequest("member: '99999999999999999999'", "GET", "/members/99999999999999999999");
        assertBadRequest("Max-Staleness-Millis: '-1'", "GET", "/accounts/wechat/anna", "Max-Staleness-Millis", "-1");
        assertBadRequest("Min-Version: 'new'", "GET", "/members/7", "Min-Version", "new");
        assertBadRequest(
                "platform: 'WeChat'", "PUT", "/members/7/accounts/WeChat/anna", "Idempotency-Key", "long-enough");
        assertBadRequest("account: 'an na'", "GET", "/accounts/wechat/an%20na");
        // Latin-1: two different names would decode to the same string.
        assertBadRequest("(must be UTF-8", "GET", "/accounts/wechat/Andr%E9");
        assertBadRequest("?platform=", "GET", "/members?platform=");
        assertBadRequest("query: missing", "GET", "/members");
        assertBadRequest("query: 'platform=WeChat'", "GET", "/members?platform=WeChat");
    }

    @Test
    void healthChecksAcceptHead() {
        assertThat(send("HEAD", "/livez").join().statusCode()).isEqualTo(200);
        assertThat(send("HEAD", "/readyz").join().statusCode()).isEqualTo(503);
    }

    @Test
    void secondInstanceNamesAddressInUse() {
        assertThatThrownBy(secondInstance)
                .hasMessageContaining("cannot listen on " + URI.create(url).getAuthority());
    }

    /** Exit code 3 shows that the command accepted the file and tried to connect. */
    @Test
    void loadAcceptsTokenFileDuringRotation() throws IOException {
        writeTokens("a", "old-token-of-orders\nnew-token-of-orders\n");
        assertThat(MemberMain.execute(
                        "load",
                        "--url=http://127.0.0.1:1",
                        "--token-file=" + directory.resolve("a"),
                        "--ledger=" + directory.resolve("ledger")))
                .isEqualTo(3);
    }

    private void reload(String rules) throws IOException {
        reloader.accept(Files.writeString(
                directory.resolve("changed.yaml"), Files.readString(directory.resolve("member.yaml")) + rules));
    }

    private void writeTokens(String name, String tokens) throws IOException {
        Files.setPosixFilePermissions(
                Files.writeString(directory.resolve(name), tokens), PosixFilePermissions.fromString("rw-------"));
    }

    /** The request is invalid, so that it needs no shard. */
    private boolean isAuthenticated(String... headers) {
        int status = send("POST", "/members", headers).join().statusCode();
        assertThat(status).isIn(400, 401);
        return status == 400;
    }

    @Test
    void tokensAreRequiredOnceCallersAreConfigured() throws IOException {
        String callers = "callers: {orders: {token-file: a, rate: 100}}\n";
        assertThat(isAuthenticated("Authorization", "Bearer old-token-of-orders"))
                .isTrue();
        writeTokens("a", "old-token-of-orders\nnew-token-of-orders\n");
        reload(callers);
        assertThat(isAuthenticated("Caller", "orders")).isFalse();
        assertThat(isAuthenticated("Authorization", "Bearer old-token-of-orders"))
                .isTrue();
        assertThat(isAuthenticated("Authorization", "bearer new-token-of-orders"))
                .isTrue();
        assertThat(send("GET", "/livez").join().statusCode()).isEqualTo(200);
        assertThat(send("GET", "/readyz").join().statusCode()).isEqualTo(503);

        writeTokens("a", "new-token-of-orders");
        reload(callers + "rate-limits: {anonymous: 100}");
        assertThat(isAuthenticated()).isTrue();
        assertThat(isAuthenticated("Authorization", "Bearer old-token-of-orders"))
                .isFalse();
        for (String page : List.of("/traffic", "/metrics")) {
            assertThat(send("GET", page).join().statusCode()).as(page).isEqualTo(401);
        }
        assertThat(TrafficReport.fetch(URI.create(url), "new-token-of-orders").toTable())
                .containsPattern("(?m)^orders +100 +0 +\\d +\\d +2 +0$");
    }

    @Test
    void tokensNeedTlsBeyondLoopback() throws Exception {
        writeTokens("a", "the-token-of-orders");
        String callers = "callers: {orders: {token-file: a, rate: 100}}\n";
        String exposed =
                Files.readString(directory.resolve("member.yaml")).replaceFirst("127.0.0.1", "10.0.1.80") + callers;
        Path file = Files.writeString(directory.resolve("exposed.yaml"), exposed);
        assertThatThrownBy(() -> MemberSettings.read(file))
                .hasMessageContainingAll("tls: missing", "10.0.1.80", "allow-plaintext");
        assertThat(MemberSettings.read(Files.writeString(file, exposed + "allow-plaintext: true"))
                        .tls())
                .isNull();

        stop();
        resources.clear();
        Files.delete(directory.resolve("member-credentials.yaml"));
        TlsSettings tls = new TestCa(directory, "ca").issue("service", "EC", "ip:127.0.0.1");
        start(callers + "tls: {certificate: %s, key: %s, ca: %s}\n".formatted(tls.certificate(), tls.key(), tls.ca()));
        SSLContext original = SSLContext.getDefault();
        resources.add(() -> SSLContext.setDefault(original));
        String token = "--token-file=" + directory.resolve("a");
        String ca = "--ca-file=" + tls.ca();
        assertThat(MemberMain.execute("traffic", "--url=" + url, token))
                .as("plain HTTP")
                .isNotZero();
        assertThat(MemberMain.execute("traffic", "--url=" + url.replace("http", "https"), ca))
                .as("without a token")
                .isNotZero();
        assertThat(MemberMain.execute("--config=" + directory.resolve("member.yaml"), "traffic", ca, token))
                .isZero();
    }

    @Test
    void invalidFileKeepsRules() throws IOException {
        writeTokens("a", "the-token-of-orders");
        writeTokens("short", "secret");
        for (String callers : List.of(
                "",
                "{",
                "x: {token-file: missing, rate: 1}",
                "x: {token-file: short, rate: 1}",
                "x: {token-file: a, rate: 1, reserved: 2}",
                "x: {token-file: a, rate: 5000, reserved: 5000}",
                "x: {token-file: a, rate: 1}, z: {token-file: a, rate: 1}",
                "anonymous: {token-file: a, rate: 1}")) {
            reload("callers: {orders: {token-file: a, rate: 100}}");
            reload("rate-limits: {anonymous: 100}\ncallers: {" + callers + "}");
            assertThat(isAuthenticated()).as(callers).isFalse();
        }
        reloader.accept(Files.writeString(directory.resolve("changed.yaml"), "stream: {name-servers: ['a:1']}"));
        assertThat(isAuthenticated()).isFalse();
        assertThat(send("GET", "/metrics", "Authorization", "Bearer the-token-of-orders")
                        .join()
                        .body())
                .contains("member_config_last_reload_successful 0");
    }

    /** No two requests have the same member or the same encoding of the account. */
    @Test
    void accountLimitCountsDecodedNamesOfBindings() throws IOException {
        reload("rate-limits: {per-subject: 1}");
        assertThat(IntStream.range(1, 50)
                        .mapToObj(i -> "/members/" + i + "/accounts/wechat/" + "%61".repeat(i) + "a".repeat(50 - i))
                        .anyMatch(path -> send("PUT", path).join().body().contains("\"rule\":\"subject\"")))
                .isTrue();
    }

    /** {@code MemberApiIT} checks the responses. */
    @Test
    void openApiDescribesExactlyTheRoutes() throws IOException {
        List<String> described = new ArrayList<>();
        JsonNode paths = new ObjectMapper()
                .readTree(send("GET", "/openapi.json").join().body())
                .path("paths");
        for (Map.Entry<String, JsonNode> path : paths.properties()) {
            String[] segments = path.getKey().substring(1).split("/", -1);
            path.getValue()
                    .fieldNames()
                    .forEachRemaining(method ->
                            described.add(method.toUpperCase(Locale.ROOT) + " " + segments[0] + "/" + segments.length));
        }
        List<String> routes = new ArrayList<>(MemberServer.ROUTES);
        routes.addAll(MemberServer.STATUS_ROUTES);
        assertThat(described).containsExactlyInAnyOrderElementsOf(routes);
    }

    /** An empty ledger would pass the check regardless of what happened. */
    @Test
    void failedLoadKeepsLedgerAndInvalidLedgerIsRejected() throws IOException {
        String ledger =
                Files.writeString(directory.resolve("ledger"), "earlier").toString();
        assertThat(MemberMain.execute("load", "--url", "http://127.0.0.1:1", "--ledger", ledger))
                .isNotZero();
        assertThat(Path.of(ledger)).hasContent("earlier");
        String settings = directory.resolve("member.yaml").toString();
        for (String content : List.of("", "{}", "null", "junk")) {
            Files.writeString(Path.of(ledger), content);
            assertThat(MemberMain.execute("--config", settings, "verify", "--ledger", ledger))
                    .as(content)
                    .isEqualTo(CommandLine.ExitCode.USAGE);
        }
        assertThat(MemberMain.execute("load", "--url", "localhost:8080", "--ledger", ledger))
                .isEqualTo(CommandLine.ExitCode.USAGE);
    }

    @Test
    void rejectsOversizedRequest() {
        assertThatThrownBy(() -> send("GET", "/members/" + "7".repeat(300_000)).join())
                .hasCauseInstanceOf(IOException.class);
        assertBadRequest("member: '777", "GET", "/members/" + "7".repeat(5_000));
    }

    /** With DNS rebinding, a malicious page could otherwise read members' accounts. */
    @Test
    void rejectsUnknownHostHeader() throws IOException {
        URI service = URI.create(url);
        // Java's HTTP client does not allow setting this header.
        try (Socket socket = new Socket(service.getHost(), service.getPort())) {
            socket.getOutputStream()
                    .write("GET /metrics HTTP/1.1\r\nHost: page.example\r\nConnection: close\r\n\r\n"
                            .getBytes(StandardCharsets.US_ASCII));
            String response = new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(response).startsWith("HTTP/1.1 403 ").contains("the request is for host 'page.example'");
        }
    }

    /** {@code MemberShardsIT} verifies that this does not slow down other groups. */
    @Test
    void unresponsiveGroupYieldsRetryAfter() {
        List<CompletableFuture<HttpResponse<String>>> futures = new ArrayList<>();
        for (int i = 1; i <= REQUESTS; i++) {
            futures.add(send("GET", "/members/" + i));
        }
        for (CompletableFuture<HttpResponse<String>> future : futures) {
            HttpResponse<String> response = future.join();
            assertThat(response.statusCode()).as(response.body()).isEqualTo(503);
            assertThat(response.headers().firstValue("Retry-After")).contains("1");
            assertThat(response.body()).contains("group a is unavailable");
        }
        // The group has now been down for longer than the request timeout, so every request fails fast, even without
        // concurrency.
        List<Duration> durations = new ArrayList<>();
        for (int i = 0; i < ATTEMPTS; i++) {
            long startNanos = System.nanoTime();
            assertThat(send("GET", "/members/1").join().statusCode()).isEqualTo(503);
            durations.add(Duration.ofNanos(System.nanoTime() - startNanos));
        }
        assertThat(Collections.min(durations)).isLessThan(Duration.ofMillis(GRACE_MILLIS / 2));
    }
}
