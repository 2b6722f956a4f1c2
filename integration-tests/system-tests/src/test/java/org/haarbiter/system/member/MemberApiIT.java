package org.haarbiter.system.member;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.networknt.schema.InputFormat;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SpecificationVersion;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.sql.Connection;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.haarbiter.bench.member.SearchClients;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.MemberMain;
import org.haarbiter.member.api.TrafficReport;
import org.haarbiter.member.ratelimit.RateLimits.CallerTraffic;
import org.haarbiter.system.SharedResources;
import org.haarbiter.testkit.Checkout;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.server.ReplicatedGroup;
import org.haarbiter.testkit.server.SqlServer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests a process of the member service on one MySQL server: its OpenAPI description, floods, nginx and signals. */
@Tag("member")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class MemberApiIT {
    @RegisterExtension
    static final SharedResources RESOURCES = new SharedResources("member-api");

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Duration TIMEOUT = Duration.ofMinutes(2);
    private static final String HOST = "127.0.219.1";
    private static final HostPort SERVICE = new HostPort(HOST, 18_090);
    private static final String ORDERS = "orders";
    private static final String SUPPORT = "support";
    private static final String MARKETING = "marketing";

    /** More than the service has threads. */
    private static final int FLOOD_CONNECTIONS = 400;

    private static final int NO_RESPONSE = 0;

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Set<String> checkedOperations = new TreeSet<>();
    private SqlServer primary;
    private ChildProcess service;
    private JsonNode description;

    @BeforeAll
    void start() throws Exception {
        Path workDir = RESOURCES.workDir();
        ReplicatedGroup<SqlServer> group =
                RESOURCES.add(ReplicatedGroup.mysql(workDir, List.of(new HostPort(HOST, 24_316))));
        group.enableWritesManually();
        primary = group.primary();
        primary.executeAsRoot(
                "CREATE USER 'member'@'%' IDENTIFIED BY 'x'", "GRANT ALL ON `member\\_%`.* TO 'member'@'%'");
        Files.setPosixFilePermissions(
                Files.writeString(workDir.resolve("credentials.yaml"), "user: member\npassword: x\n"),
                PosixFilePermissions.fromString("rw-------"));
        List.of(ORDERS, SUPPORT, MARKETING).forEach(caller -> SearchClients.writeTokenFile(workDir, caller));
        String settings = writeSettings(1).toString();
        assertThat(MemberMain.execute("--config", settings, "schema")).isZero();
        service = startProcess("service", "nohup", Checkout.launcher("member"), "--config", settings, "serve");
        Polling.await("readiness", TIMEOUT)
                .ignoreExceptions()
                .until(() -> get("/readyz").statusCode() == 200);
        description = JSON.readTree(get("/openapi.json").body());
        // Clients must accept new fields, but the description must list all current ones.
        closeSchemas(description);
    }

    private static void closeSchemas(JsonNode node) {
        node.forEach(MemberApiIT::closeSchemas);
        if (node instanceof ObjectNode schema && schema.has("properties")) {
            schema.put("additionalProperties", false);
        }
    }

    private static ChildProcess startProcess(String name, String... command) throws IOException {
        ChildProcess process = RESOURCES.add(new ChildProcess(
                name, Host.local(), List.of(command), RESOURCES.workDir().resolve(name + ".log")));
        process.start();
        return process;
    }

    private static Path writeSettings(int marketingRate) throws IOException {
        return Files.writeString(
                RESOURCES.workDir().resolve("member.yaml"), """
                listen: "%s"
                credentials-file: credentials.yaml
                retry-timeout-millis: 60000
                connections: 4
                groups: {a: {writes: %s, port: 24316, buckets: 0-4095}}
                rate-limits: {total: 2000, per-subject: 20}
                callers:
                  orders: {token-file: orders.token, rate: 1000, reserved: 500}
                  support: {token-file: support.token, rate: 1000}
                  marketing: {token-file: marketing.token, rate: %d}
                """.formatted(SERVICE, HOST, marketingRate));
    }

    private CompletableFuture<HttpResponse<String>> send(String caller, String method, String path, String key) {
        return client.sendAsync(
                HttpRequest.newBuilder(URI.create("http://" + SERVICE + path))
                        .method(method, HttpRequest.BodyPublishers.noBody())
                        .timeout(TIMEOUT)
                        .header("Authorization", "Bearer " + SearchClients.token(caller))
                        .header("Idempotency-Key", key)
                        .header("Caller", ORDERS)
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private CompletableFuture<HttpResponse<String>> send(String caller, String method, String path) {
        return send(caller, method, path, UUID.randomUUID().toString());
    }

    private HttpResponse<String> get(String path) {
        return send(ORDERS, "GET", path).join();
    }

    private String createMember(String caller, String key) throws IOException {
        HttpResponse<String> response = send(caller, "POST", "/members", key).join();
        assertDescribed(200, response);
        return JSON.readTree(response.body()).path("member").asText();
    }

    private static CallerTraffic traffic(String caller) throws IOException {
        return TrafficReport.fetch(URI.create("http://" + SERVICE), SearchClients.token(ORDERS)).callers().stream()
                .filter(row -> row.caller().equals(caller))
                .findFirst()
                .orElseThrow();
    }

    private JsonNode resolve(JsonNode node) {
        return node.has("$ref") ? description.at(node.path("$ref").asText().substring(1)) : node;
    }

    /** Checks the status, and that the description has this response with its headers and body. */
    private void assertDescribed(int status, HttpResponse<String> response) throws IOException {
        assertThat(response.statusCode())
                .as("%s: %s", response, response.body())
                .isEqualTo(status);
        JsonNode operation = description.path("paths").properties().stream()
                .filter(path ->
                        response.uri().getRawPath().matches(path.getKey().replaceAll("\\{\\w+}", "[^/]+")))
                .findFirst()
                .orElseThrow()
                .getValue()
                .path(response.request().method().toLowerCase(Locale.ROOT));
        checkedOperations.add(operation.path("operationId").asText());
        JsonNode described = resolve(operation.path("responses").path(Integer.toString(status)));
        for (Map.Entry<String, JsonNode> header : described.path("headers").properties()) {
            if (resolve(header.getValue()).path("required").asBoolean()) {
                assertThat(response.headers().firstValue(header.getKey()))
                        .as(header.getKey())
                        .isPresent();
            }
        }
        String type =
                response.headers().firstValue("Content-Type").orElseThrow().replaceFirst(";.*", "");
        assertThat(described.path("content").has(type))
                .as("%s is described", response)
                .isTrue();
        if (type.equals("application/json")) {
            ObjectNode schema =
                    described.path("content").path(type).path("schema").deepCopy();
            schema.set("components", description.path("components"));
            assertThat(SchemaRegistry.withDefaultDialect(SpecificationVersion.DRAFT_2020_12)
                            .getSchema(schema.toString())
                            .validate(response.body(), InputFormat.JSON))
                    .as("%s", response)
                    .isEmpty();
        }
    }

    @Test
    @Order(1)
    void responsesMatchOpenApiDescription() throws IOException {
        String member = "/members/" + createMember(ORDERS, "same-key");
        String other = "/members/" + createMember(SUPPORT, "same-key");
        assertThat(other)
                .as("the token decides a key's scope, not the Caller header")
                .isNotEqualTo(member);
        String account = "/accounts/wechat/anna";
        assertDescribed(200, send(ORDERS, "PUT", member + account, "bind-key").join());
        assertDescribed(409, send(ORDERS, "PUT", other + account).join());
        for (String path : List.of(member, account, "/livez", "/readyz", "/traffic", "/metrics", "/openapi.json")) {
            assertDescribed(200, get(path));
        }
        assertDescribed(
                422, send(ORDERS, "DELETE", member + account, "bind-key").join());
        assertDescribed(200, send(ORDERS, "DELETE", member + account).join());
        for (String path : List.of(
                account, "/members/7", "/members?platform=wechat&limit=5", "/members?limit=5&platform=wechat")) {
            assertDescribed(404, get(path));
        }
        // Its default value would raise an alert on every instance without a migration.
        assertThat(get("/metrics").body())
                .contains("member_ready 1")
                .doesNotContain("member_migration_state_confirmed 0");
        assertDescribed(400, get("/members/seven"));
        assertDescribed(401, send("unknown", "GET", member).join());
        assertDescribed(
                429,
                Polling.await("a rejection", TIMEOUT)
                        .until(() -> send(MARKETING, "GET", member).join(), response -> response.statusCode() != 200));
        assertThat(checkedOperations).containsExactlyInAnyOrderElementsOf(description.findValuesAsText("operationId"));
        assertThat(description.findParents("$ref"))
                .allMatch(reference -> resolve(reference).isObject());
    }

    @Test
    @Order(2)
    void floodAboveCallerLimitSparesOthers() throws Exception {
        reloadMarketingRate(50);
        assertFloodSparesOthers("caller", 429, () -> send(MARKETING, "POST", "/members"));
    }

    @Test
    @Order(3)
    void floodOnOneAccountSparesOthers() throws Exception {
        reloadMarketingRate(100_000);
        String path = "/members/" + createMember(ORDERS, "hot-member") + "/accounts/wechat/hot";
        assertFloodSparesOthers("account", 429, () -> send(MARKETING, "PUT", path));
    }

    /** The caller's limit is far above the database's capacity, so its requests overflow the group's queue. */
    @Test
    @Order(4)
    void floodAboveDatabaseCapacitySparesOthers() throws Exception {
        reloadMarketingRate(100_000);
        primary.executeAsRoot("SET GLOBAL binlog_group_commit_sync_delay = 5000");
        assertFloodSparesOthers("database", 503, () -> send(MARKETING, "POST", "/members"));
        primary.executeAsRoot("SET GLOBAL binlog_group_commit_sync_delay = 0");
    }

    private void reloadMarketingRate(int rate) throws IOException {
        writeSettings(rate);
        ServerBinaries.run("sh", "-c", "kill -HUP " + service.pid());
        Polling.await("the reload", TIMEOUT).until(() -> traffic(MARKETING).limit() == rate);
    }

    private void assertFloodSparesOthers(
            String name, int floodStatus, Supplier<CompletableFuture<HttpResponse<String>>> request) throws Exception {
        Map<Integer, Integer> flood = new ConcurrentSkipListMap<>();
        Map<Integer, Integer> others = new TreeMap<>();
        AtomicBoolean running = new AtomicBoolean(true);
        List<CompletableFuture<Void>> connections = Stream.generate(() -> repeat(request, flood, running))
                .limit(FLOOD_CONNECTIONS)
                .toList();
        try {
            Polling.await("the flood's rejection", TIMEOUT).until(() -> flood.containsKey(floodStatus));
            for (String caller : List.of(ORDERS, SUPPORT)) {
                String member = "/members/" + createMember(caller, "flood-" + name);
                for (String method : List.of("PUT", "GET")) {
                    List<CompletableFuture<HttpResponse<String>>> responses = new ArrayList<>();
                    for (int i = 0; i < 10; i++) {
                        String account = "/accounts/p" + i + "/" + name + caller;
                        responses.add(send(caller, method, method.equals("PUT") ? member + account : account));
                    }
                    responses.forEach(response -> others.merge(response.join().statusCode(), 1, Integer::sum));
                }
            }
            assertDescribed(200, get("/readyz"));
        } finally {
            running.set(false);
            connections.forEach(CompletableFuture::join);
        }
        System.out.println("flood (" + name + ") by status: " + flood + "; other callers: " + others);
        assertThat(others).containsOnlyKeys(200);
    }

    private static CompletableFuture<Void> repeat(
            Supplier<CompletableFuture<HttpResponse<String>>> request,
            Map<Integer, Integer> counts,
            AtomicBoolean running) {
        return request.get()
                .handle((response, failure) -> response == null ? NO_RESPONSE : response.statusCode())
                .thenCompose(status -> {
                    counts.merge(status, 1, Integer::sum);
                    return running.get() ? repeat(request, counts, running) : CompletableFuture.allOf();
                });
    }

    /** Changes only the addresses and the rate of the shipped file. One of its two instances is down. */
    @Test
    @Order(5)
    void nginxLimitsOnlyOtherCentres() throws Exception {
        Path directory = Files.createDirectory(RESOURCES.workDir().resolve("nginx"));
        String shipped = Files.readString(Checkout.root().resolve("conf/member/nginx-between-centres.conf"))
                // This test's service has no TLS.
                .replaceAll("(?m)^ +(proxy_)?ssl_.*", "")
                .replace(" ssl;", ";")
                .replace("https://", "http://")
                .replace("10.0.1.80:8080", SERVICE.toString())
                .replace("10.0.1.70", HOST)
                .replace("10.0.1.", "127.0.219.")
                .replace("rate=2000r/s", "rate=1r/m");
        Files.writeString(directory.resolve("nginx.conf"), """
                daemon off; master_process off; pid nginx.pid; error_log stderr;
                events {}
                http {
                client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
                %s}
                """.formatted(shipped));
        startProcess(
                "nginx",
                ServerBinaries.onPath("nginx").toString(),
                "-p",
                directory.toAbsolutePath().toString(),
                "-c",
                "nginx.conf");
        String local = "127.0.219.2";
        String remote = "127.0.220.2";
        Polling.await("nginx", TIMEOUT)
                .ignoreExceptions()
                .until(() -> !getFrom(local, 8000, "/readyz").isEmpty());
        for (int i = 0; i < 420; i++) {
            assertThat(getFrom(local, 8000, "/livez")).startsWith("HTTP/1.1 200");
        }
        assertThat(getFrom(local, 9180, "/metrics"))
                .startsWith("HTTP/1.1 200")
                .endsWith("\nnginx_cross_centre_limit_reached 0\n");
        assertThat(getFrom(remote, 8000, "/accounts/wechat/a%25b")).contains("no member is bound to wechat:a%b");
        List<String> responses = new ArrayList<>();
        for (int i = 0; i < 420; i++) {
            responses.add(getFrom(remote, 8000, "/livez"));
        }
        assertThat(responses.subList(0, 390)).allMatch(response -> response.startsWith("HTTP/1.1 200"));
        assertThat(responses)
                .anySatisfy(response ->
                        assertThat(response).contains("HTTP/1.1 429", "Retry-After: 1", "\"rule\":\"centre\""));
        assertThat(getFrom(local, 9180, "/metrics"))
                .startsWith("HTTP/1.1 200")
                .endsWith("\nnginx_cross_centre_limit_reached 1\n");
        assertThat(getFrom(local, 8000, "/livez")).startsWith("HTTP/1.1 200");
        assertThat(getFrom(remote, 8000, "/readyz")).startsWith("HTTP/1.1 200");
    }

    private static String getFrom(String source, int port, String path) throws IOException {
        try (Socket socket = new Socket(HOST, port, InetAddress.getAllByName(source)[0], 0)) {
            socket.setSoTimeout((int) TIMEOUT.toMillis());
            String request = "GET " + path + " HTTP/1.0\r\nHost: " + HOST + "\r\nAuthorization: Bearer "
                    + SearchClients.token(ORDERS) + "\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    @Test
    @Order(6)
    void sigtermFinishesRequestsInProgress() throws Exception {
        List<CompletableFuture<HttpResponse<String>>> responses;
        double started = startedCreations();
        try (Connection connection = primary.connectAsRoot();
                Statement statement = connection.createStatement()) {
            statement.execute("LOCK TABLES member_0.member WRITE");
            responses = Stream.generate(() -> send(SUPPORT, "POST", "/members"))
                    .limit(20)
                    .toList();
            Polling.await("20 requests in progress", TIMEOUT).until(() -> startedCreations() == started + 20);
            service.terminate();
            Polling.await("new requests to be rejected", TIMEOUT)
                    .until(() -> get("/members").statusCode() == 503);
            assertDescribed(503, get("/readyz"));
            assertDescribed(200, get("/livez"));
            assertThat(responses).noneMatch(CompletableFuture::isDone);
        }
        for (CompletableFuture<HttpResponse<String>> response : responses) {
            assertDescribed(200, response.join());
            assertThat(response.join().headers().firstValue("Connection")).contains("close");
        }
        service.awaitExit(TIMEOUT);
        assertThat(service.exitCode()).as(service.logTail()).isZero();
    }

    /** Unlike the traffic report, this metric counts a request only once a shutdown can no longer reject it. */
    private double startedCreations() {
        return get("/metrics")
                .body()
                .lines()
                .filter(line -> line.startsWith("member_caller_requests_total{caller=\"support\",route=\"POST "))
                .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                .sum();
    }
}
