package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.networknt.schema.InputFormat;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SpecificationVersion;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.core.state.ConfigEntries;
import org.haarbiter.master.core.state.Configuration;
import org.haarbiter.testkit.Polling;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/** Checks the OpenAPI description and the examples of the API reference against three masters with TLS and tokens. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("ci")
class AdminApiTest {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern EXAMPLE = Pattern.compile("```sh\n([^`]*)```\n\n```json\n([^`]*)```");

    private static final String ANONYMOUS = "";
    private static final String VIEWER = "viewer-token";
    private static final String OPERATOR = "operator-token";
    private static final String ADMIN = "admin-token";

    /** An existing name for each collection that has routes with a path variable. */
    private static final Map<String, String> NAMES =
            Map.of("groups", "orders", "sites", "here", "endpoints", "shop", "masters", "m2", "clusters", "west");

    /** The values of string parameters that are not a group's name. */
    private static final Map<String, String> STRING_VALUES =
            Map.of("site", "here", "to", "orders-c", "member", "orders-a", "kind", "switchover", "actor", "ci");

    private static final String PAUSE_GROUP = """
            {"command": "pause", "group": "orders", "reason": "test"}""";

    private Path directory;
    private MemoryArbiter arbiter;
    private HttpClient client;
    private JsonNode description;

    private record Response(HttpResponse<byte[]> http, String text) {
        int status() {
            return http.statusCode();
        }

        String header(String name) {
            return http.headers().firstValue(name).orElse("");
        }

        JsonNode json() throws IOException {
            return JSON.readTree(text);
        }
    }

    private record Operation(String method, String template, JsonNode node) {
        String path() {
            String[] segments = template.split("/", -1);
            return segments.length > 3 ? template.replace("{name}", NAMES.getOrDefault(segments[2], "")) : template;
        }

        String body() {
            return !node.has("requestBody")
                    ? ""
                    : template.equals("/v1/session") ? "{\"token\": \"" + VIEWER + "\"}" : PAUSE_GROUP;
        }
    }

    @BeforeAll
    void start(@TempDir Path tempDirectory) throws Exception {
        directory = tempDirectory;
        TestCa ca = new TestCa(directory, "test");
        TlsSettings alice = ca.issue("alice", "EC", "dns:alice");
        Files.copy(alice.ca(), directory.resolve("ca.crt"));
        Files.copy(alice.certificate(), directory.resolve("user-alice.crt"));
        Files.copy(alice.key(), directory.resolve("user-alice.key"));
        Files.writeString(directory.resolve("ci.token"), OPERATOR);

        arbiter = new MemoryArbiter(directory, MemoryArbiter.RELAXED_TIMING, 3);
        arbiter.ca = ca;
        // The cluster lists itself as the remote cluster west.
        arbiter.setInitially(
                "console.clusters.west.masters", "['" + arbiter.addresses("m1").admin() + "']");
        for (String master : List.of("m1", "m2", "m3")) {
            arbiter.setInitially("access.certificates.ha-arbiter://memory/master/" + master, "viewer");
        }
        arbiter.startMasters();
        addUser("grafana", "viewer", VIEWER);
        addUser("ci", "operator", OPERATOR);
        addUser("root", "admin", ADMIN);
        arbiter.startAgents("orders-a", "orders-b", "orders-c");
        arbiter.awaitPrimary();
        client = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .sslContext(TlsContext.trustingContext(alice.ca()))
                .build();
        description = send("GET", "/v1/openapi.json", VIEWER, "").json();
    }

    /** Bypasses the change history, whose IDs the examples show. */
    private void addUser(String name, String role, String token) throws Exception {
        Configuration.User user = new Configuration.User(role, sha256(token));
        arbiter.master(arbiter.awaitLeader())
                .loop()
                .commit(millis -> new ConfigEntries.UserAdded(name, user, "test", "test", millis))
                .join();
    }

    @AfterAll
    void stop() {
        arbiter.close();
        assertThat(arbiter.errors).isEmpty();
    }

    /** Runs first, because the examples start at epoch 1. */
    @Test
    @Order(1)
    void curlExamplesReturnDocumentedResponses() throws Exception {
        assumeTrue(
                Stream.of(System.getenv().getOrDefault("PATH", "").split(":", -1))
                        .anyMatch(dir -> Files.isExecutable(Path.of(dir, "curl"))),
                "curl is not installed");
        String page = Files.readString(Path.of("../../docs/reference/api.md"));
        Matcher example = EXAMPLE.matcher(page);
        int count = 0;
        while (example.find()) {
            String script = example.group(1);
            JsonNode excerpt = JSON.readTree(example.group(2));
            // The page tells the reader to poll the audit log.
            if (script.contains("/v1/log?group")) {
                arbiter.await(script + excerpt, () -> contains(runExample(script), excerpt));
            } else {
                JsonNode response = runExample(script);
                assertThat(contains(response, excerpt))
                        .as("%s%s%s", script, excerpt, response)
                        .isTrue();
            }
            count++;
        }
        assertThat(count).as("every example has a response").isPositive().isEqualTo(page.split("```sh", -1).length - 1);
        assertThat(arbiter.awaitPrimary("orders-a")).isEqualTo("orders-b");
    }

    private JsonNode runExample(String script) {
        ProcessBuilder builder = new ProcessBuilder("sh", "-ec", script);
        builder.environment().put("MASTER", follower().toString());
        builder.environment().put("no_proxy", "*");
        try {
            Process shell = builder.directory(directory.toFile())
                    .redirectErrorStream(true)
                    .start();
            String output = new String(shell.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            assertThat(shell.onExit().join().exitValue())
                    .as("%s%s", script, output)
                    .isZero();
            return JSON.readTree(output);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static boolean contains(JsonNode actual, JsonNode excerpt) {
        if (excerpt.isObject()) {
            return excerpt.propertyStream().allMatch(field -> contains(actual.path(field.getKey()), field.getValue()));
        } else if (excerpt.isArray()) {
            return IntStream.range(0, excerpt.size()).allMatch(i -> contains(actual.path(i), excerpt.get(i)));
        }
        return actual.equals(excerpt);
    }

    @Test
    @Order(2)
    void everyRouteRespondsAsDescribed() throws Exception {
        // These commands fill the optional parts of the views.
        for (String command : List.of("""
                {"command": "set-endpoints", "group": "shop", "reason": "test", "endpoints": {
                  "ttlSeconds": 5, "mode": "all", "minHealthy": 1, "loads": {},
                  "check": {"kind": "tcp", "port": 1, "path": "", "host": "", "expectedStatus": 0, "expectedBody": "",
                    "service":"","tls":false,"verifyCertificate": false, "intervalMillis": 5000, "timeoutMillis": 500, "rise": 2, "fall": 2},
                  "endpoints": {"a": {"address": "127.0.0.1", "site": "", "weight": 1, "order": 0, "capacity": 0}}}}""", """
                {"command": "set-traffic-class", "group": "orders", "reason": "test",
                  "trafficClass": {"name": "batch", "target": "replicas"}}""", """
                {"command": "set-policy", "group": "orders", "policy": {"priority": 2}, "reason": "test"}""", """
                {"command": "pause", "site": {"name": "here"}, "reason": "test"}""")) {
            assertThat(violations(operation("/v1/commands").node().path("requestBody"), JSON.readTree(command)))
                    .isEmpty();
            Response response = send("POST", "/v1/commands", ADMIN, command);
            assertThat(response.status()).as(response.text()).isEqualTo(200);
        }

        for (Operation operation : operations()) {
            Response response = send(operation.method(), operation.path(), ADMIN, operation.body());
            // These masters have certificates of an external CA. MasterJoinIT has masters that issue their own.
            int status = operation.template().equals("/v1/enrollments") ? 404 : 200;
            assertDescribed(operation, response, status);
            for (JsonNode parameter : operation.node().path("parameters")) {
                if (parameter.path("in").asText().equals("query")) {
                    String path = operation.path() + "?" + exampleQuery(parameter);
                    assertDescribed(operation, send("GET", path, ADMIN, ""), status);
                }
            }
        }
    }

    private static String exampleQuery(JsonNode parameter) {
        String name = parameter.path("name").asText();
        JsonNode schema = parameter.path("schema");
        return switch (schema.path("type").asText()) {
            case "boolean" -> name + "=true";
            case "integer" -> name + "=1" + (name.equals("epoch") ? "&group=orders" : "");
            default -> name + "=" + schema.at("/enum/1").asText(STRING_VALUES.getOrDefault(name, "orders"));
        };
    }

    @Test
    void leaderAndFollowerListTheSameScrapeTargets() throws Exception {
        JsonNode targets = send("GET", "/v1/targets", VIEWER, "").json();

        assertThat(targets.findValuesAsText("job"))
                .containsExactly("ha-master", "ha-master", "ha-master", "ha-agent", "ha-agent", "ha-agent");
        assertThat(targets.get(3)).isEqualTo(JSON.readTree("""
                {"targets": ["%s:9101"],
                 "labels": {"job": "ha-agent", "cluster": "memory", "group": "orders", "member": "orders-a", "site": "here",
                            "__param_agent": "orders/orders-a"}}
                """.formatted(MemoryArbiter.host(1))));
        assertThat(sendTo("https://" + follower(), "GET", "/v1/targets", VIEWER, "")
                        .json())
                .isEqualTo(targets);
    }

    @Test
    void scrapeTargetsOmitAHostThatTheAgentsCertificateDoesNotName() {
        arbiter.announceMetrics("orders-b", "127.0.0.1");
        awaitScrapedMembers("orders-a", "orders-c");
        arbiter.announceMetrics("orders-b", MemoryArbiter.host(2));
        awaitScrapedMembers("orders-a", "orders-b", "orders-c");
    }

    private void awaitScrapedMembers(String... members) {
        for (String master : List.of("m1", "m2", "m3")) {
            Polling.await("the scrape targets of " + master, Duration.ofSeconds(30))
                    .untilAsserted(() -> assertThat(sendTo(
                                            "https://"
                                                    + arbiter.addresses(master).admin(),
                                            "GET",
                                            "/v1/targets",
                                            VIEWER,
                                            "")
                                    .json()
                                    .findValuesAsText("member"))
                            .containsExactly(members));
        }
    }

    @Test
    void undoRequiresTheRoleOfItsChange() throws Exception {
        String change = """
                {"command": "set-policy", "group": "orders", "policy": {"catchUpTimeoutMillis": 7}, "reason": "test"}""";
        assertThat(send("POST", "/v1/commands", ADMIN, change).status()).isEqualTo(200);
        long id = send("GET", "/v1/changes", VIEWER, "")
                .json()
                .at("/changes/0/id")
                .asLong();
        String undo = "{\"command\": \"undo\", \"id\": %d, \"reason\": \"test\"}";
        for (long undone : List.of(id, id + 1)) {
            Response denied = send("POST", "/v1/commands", OPERATOR, undo.formatted(undone));
            assertThat(denied.status()).isEqualTo(403);
            assertThat(denied.text()).contains("the undo of change " + undone, "needs an admin");
            assertThat(send("POST", "/v1/commands", ADMIN, undo.formatted(undone))
                            .status())
                    .isEqualTo(200);
        }
        assertThat(send("POST", "/v1/commands", OPERATOR, undo.formatted(id + 3))
                        .status())
                .isEqualTo(404);
    }

    @Test
    void otherDocumentedStatusesMatchDescription() throws Exception {
        String unknownMember = """
                {"command": "fence", "group": "orders", "member": "nobody", "reason": "test"}""";
        assertDescribed(operation("/v1/commands"), send("POST", "/v1/commands", ADMIN, unknownMember), 409);
        assertDescribed(operation("/v1/session"), send("POST", "/v1/session", ANONYMOUS, "{\"token\": \"\"}"), 204);
        assertDescribed(operation("/leader"), sendTo("https://" + follower(), "GET", "/leader", ANONYMOUS, ""), 503);
        assertDescribed(operation("/v1/groups/{name}"), send("GET", "/v1/groups/none", VIEWER, ""), 404);

        Response redirect = sendTo("https://" + follower(), "GET", "/v1/status", VIEWER, "");
        assertDescribed(operation("/v1/status"), redirect, 307);
        assertThat(redirect.header("Location")).isEqualTo("https://" + leader() + "/v1/status");
    }

    @Test
    void everyRouteRequiresDescribedRole() throws Exception {
        for (Operation operation : operations()) {
            String role = operation.node().path("x-required-role").asText();
            Response anonymous = send(operation.method(), operation.path(), ANONYMOUS, operation.body());
            assertDescribed(operation, anonymous, role.equals("none") ? 200 : 401);
            assertThat(operation.node().has("security")).isEqualTo(role.equals("none"));
            Response viewer = send(operation.method(), operation.path(), VIEWER, operation.body());
            assertThat(viewer.status() == 403)
                    .as("%s for a viewer: %s", operation.template(), viewer.text())
                    .isEqualTo(!role.equals("none") && !role.startsWith("viewer"));
        }
        assertThat(send("GET", "/v1/backup", OPERATOR, "").status()).isEqualTo(403);
    }

    @Test
    void serverAndSchemaRejectSameMalformedCommands() throws Exception {
        for (String command : List.of(
                "{\"command\": \"explode\", \"reason\": \"test\"}",
                "{\"command\": \"pause\"}",
                "{\"command\": \"pause\", \"reason\": \"test\", \"force\": true}",
                "{\"command\": \"pause\", \"reason\": \"test\", \"durationMillis\": \"1h\"}",
                "{\"command\": \"evacuate\", \"reason\": \"test\"}",
                "{\"command\": \"set-endpoints\", \"group\": \"shop\", \"reason\": \"test\", \"endpoints\": {}}")) {
            Operation plans = operation("/v1/plans");
            assertThat(violations(plans.node().path("requestBody"), JSON.readTree(command)))
                    .as(command)
                    .isNotEmpty();
            assertDescribed(plans, send("POST", "/v1/plans", ADMIN, command), 400);
        }
    }

    @Test
    void rejectsUnknownMethodsAndParametersOnEveryRoute() throws Exception {
        for (Operation operation : operations()) {
            Response wrongMethod = send("DELETE", operation.path(), ADMIN, "");
            assertDescribed(operation, wrongMethod, 405);
            assertThat(wrongMethod.header("Allow")).startsWith(operation.method());
            assertThat(wrongMethod.text()).contains("must be " + operation.method() + ", got DELETE");

            Response unknown = send(operation.method(), operation.path() + "?colour=red", ADMIN, operation.body());
            if (operation.template().startsWith("/v1/")) {
                assertDescribed(operation, unknown, 400);
                assertThat(unknown.text()).contains("unknown query parameter 'colour'");
            } else {
                assertDescribed(operation, unknown, 200);
            }
        }
    }

    @Test
    void errorsNameValueAndExpectation() throws Exception {
        assertError("/v1/group/orders", 404, "unknown path /v1/group/orders (GET / lists the routes)");
        assertError("/v1/groups/orders/how", 404, "unknown path /v1/groups/orders/how (GET / lists the routes)");
        assertError("/v1/groups/", 404, "unknown path /v1/groups/ (GET / lists the routes)");
        assertError(
                "/v1/dns?read=now", 400, "unknown query parameter 'read' (GET /v1/dns accepts group, verify, local)");
        assertError("/v1/dns?verify=yes", 400, "verify must be true or false, got 'yes'");
        assertError("/v1/dns?verify", 400, "a query parameter must be NAME=VALUE, got 'verify'");
        assertError("/v1/log?limit=1001", 400, "limit must be an integer from 1 to 1000, got '1001'");
        assertError("/v1/log?since=-1", 400, "since must be a non-negative integer, got '-1'");
        assertError("/v1/log?epoch=1", 400, "epoch requires a group, because epochs are per group");
        assertError("/v1/groups/orders/plan?kind=drill", 400, "kind must be switchover or failover, got 'drill'");
    }

    @Test
    void operationIdsAreUniqueAndReferencesResolve() {
        assertThat(description.path("openapi").asText()).isEqualTo("3.1.0");
        assertThat(description.findValuesAsText("operationId"))
                .hasSameSizeAs(operations())
                .doesNotHaveDuplicates();
        assertThat(new TreeSet<>(description.findValuesAsText("$ref")))
                .isNotEmpty()
                .allMatch(reference -> description.at(reference.substring(1)).has("type")
                        || description.at(reference.substring(1)).has("oneOf"));
    }

    private void assertError(String path, int status, String message) throws Exception {
        Response response = send("GET", path, VIEWER, "");
        assertThat(response.json().path("message").asText()).isEqualTo(message);
        assertThat(response.status()).as(path).isEqualTo(status);
    }

    private void assertDescribed(Operation operation, Response response, int status) throws IOException {
        String context = response.http().request() + ": " + response.text();
        assertThat(response.status()).as("%s", context).isEqualTo(status);
        JsonNode responses = operation.node().path("responses");
        JsonNode described = responses.path(status < 300 || responses.has("" + status) ? "" + status : "default");
        assertThat(described.isObject())
                .as("status %d of %s is described", status, operation.template())
                .isTrue();
        if (!described.has("content")) {
            assertThat(response.text()).isEmpty();
            return;
        }
        String mediaType = described.path("content").fieldNames().next();
        assertThat(response.header("Content-Type")).startsWith(mediaType);
        if (mediaType.equals("application/json")) {
            assertThat(violations(described, response.json())).as("%s", context).isEmpty();
        }
    }

    /** Validates a body. Unlike a client, this test also rejects fields that the description does not list. */
    private List<?> violations(JsonNode message, JsonNode body) {
        ObjectNode components = description.path("components").deepCopy();
        for (JsonNode schema : components.path("schemas")) {
            if (schema.has("properties")) {
                ((ObjectNode) schema).put("additionalProperties", false);
            }
        }
        ObjectNode schema = message.at("/content/application~1json/schema").deepCopy();
        schema.set("components", components);
        return SchemaRegistry.withDefaultDialect(SpecificationVersion.DRAFT_2020_12)
                .getSchema(schema.toString())
                .validate(body.toString(), InputFormat.JSON);
    }

    private List<Operation> operations() {
        List<Operation> operations = new ArrayList<>();
        for (Map.Entry<String, JsonNode> path : description.path("paths").properties()) {
            path.getValue()
                    .properties()
                    .forEach(method -> operations.add(
                            new Operation(method.getKey().toUpperCase(Locale.ROOT), path.getKey(), method.getValue())));
        }
        assertThat(operations).isNotEmpty();
        return operations;
    }

    private Operation operation(String template) {
        return operations().stream()
                .filter(operation -> operation.template().equals(template))
                .findFirst()
                .orElseThrow();
    }

    private HostPort leader() {
        return arbiter.addresses(arbiter.awaitLeader()).admin();
    }

    private HostPort follower() {
        return arbiter.addresses(arbiter.awaitLeader().equals("m1") ? "m2" : "m1")
                .admin();
    }

    /** Sends a request to the leader, which may proxy it to another master. */
    private Response send(String method, String path, String token, String body) throws Exception {
        return sendTo("https://" + leader(), method, path, token, body, "X-HA-Proxy", "1");
    }

    private Response sendTo(String origin, String method, String path, String token, String body, String... headers)
            throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(origin + path))
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .header("X-HA-Arbiter", "1");
        if (headers.length > 0) {
            request.headers(headers);
        }
        if (!token.equals(ANONYMOUS)) {
            request.header("Authorization", "Bearer " + token);
        }
        HttpResponse<byte[]> response = client.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
        InputStream bytes = new ByteArrayInputStream(response.body());
        try (InputStream in =
                response.headers().firstValue("Content-Encoding").isPresent() ? new GZIPInputStream(bytes) : bytes) {
            return new Response(response, new String(in.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    private static String sha256(String token) throws Exception {
        return HexFormat.of()
                .formatHex(MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8)));
    }
}
