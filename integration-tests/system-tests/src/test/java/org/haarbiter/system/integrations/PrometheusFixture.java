package org.haarbiter.system.integrations;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.DoublePredicate;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.testkit.ChildProcess;
import org.haarbiter.testkit.Host;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.haarbiter.testkit.cluster.TestCluster;

/**
 * A real Prometheus and Alertmanager with conf/prometheus, and a webhook that records their notifications. Not
 * thread-safe.
 */
final class PrometheusFixture implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(90);
    static final Path CONF = Path.of("..", "..", "conf", "prometheus");

    private final ObjectMapper json = new ObjectMapper();
    private final HttpClient client = HttpClient.newHttpClient();
    private final ConcurrentLinkedQueue<Message> messages = new ConcurrentLinkedQueue<>();
    private final HostPort address;
    private final HttpServer webhook;
    private final ChildProcess alertmanager;
    private final ChildProcess prometheus;

    private record Message(String path, JsonNode body) {
        boolean isFiring(String alert) {
            return body.at("/status").asText().equals("firing")
                    && body.at("/alerts").findValuesAsText("alertname").contains(alert);
        }
    }

    /** Writes the configuration files and starts the webhook. */
    PrometheusFixture(TestCluster cluster) throws IOException {
        Path workDir = cluster.spec().workDir();
        HostPort alertmanagerAddress = FreeEndpoint.at("127.0.0.1");
        address = FreeEndpoint.at("127.0.0.1");
        webhook = startWebhook();
        alertmanager = newAlertmanager(
                workDir, alertmanagerAddress, webhook.getAddress().getPort());
        prometheus = newPrometheus(workDir, cluster, address, alertmanagerAddress);
    }

    void start() throws IOException {
        alertmanager.start();
        prometheus.start();
    }

    @Override
    public void close() throws IOException {
        try (alertmanager;
                prometheus) {
            webhook.stop(0);
        }
    }

    /** Waits until the value of a PromQL expression meets the condition. The value is NaN while there is no series. */
    void awaitValue(String expression, DoublePredicate condition) {
        await("the expected value of " + expression, () -> condition.test(value(address, expression)));
    }

    void awaitHealthyRules() {
        await("each rule is evaluated", () -> rulesAreHealthy(address));
    }

    /** Waits until the Alertmanager has sent the firing alert to the path, which is {@code /chat} or {@code /sms}. */
    void awaitAlert(String path, String alert) {
        await(
                alert + " is sent to " + path,
                () -> messages.stream().anyMatch(message -> message.path().equals(path) && message.isFiring(alert)));
    }

    private HttpServer startWebhook() throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 50);
        server.createContext("/", exchange -> {
            try (exchange) {
                messages.add(new Message(
                        exchange.getRequestURI().getPath(),
                        json.readTree(exchange.getRequestBody().readAllBytes())));
                exchange.sendResponseHeaders(200, -1);
            }
        });
        server.start();
        return server;
    }

    /** The samples, with this machine's addresses and a shorter interval. */
    private static ChildProcess newPrometheus(
            Path workDir, TestCluster cluster, HostPort address, HostPort alertmanager) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("prometheus"));
        Files.copy(CONF.resolve("rules.yml"), directory.resolve("rules.yml"));
        List<HostPort> masters = cluster.masters().names().stream()
                .map(cluster.masters()::adminAddress)
                .toList();
        List<HostPort> agents = new ArrayList<>();
        cluster.servers()
                .sqlGroup()
                .servers()
                .forEach(server -> agents.add(cluster.agents().metricsAddress(server)));
        String settings = Files.readString(CONF.resolve("prometheus.yml"))
                .replace("interval: 5s", "interval: 1s")
                .replace("[\"10.0.0.30:9093\"]", yamlList(List.of(alertmanager)))
                .replace("[\"10.0.1.11:7301\", \"10.0.2.11:7301\", \"10.0.3.11:7301\"]", yamlList(masters))
                .replace("[\"10.0.1.21:9101\", \"10.0.1.22:9101\", \"10.0.1.23:9101\"]", yamlList(agents));
        assertThat(settings).doesNotContain("10.0.");
        Path file = Files.writeString(directory.resolve("prometheus.yml"), settings);
        return process(
                "prometheus",
                directory,
                "--config.file=" + file.toAbsolutePath(),
                "--storage.tsdb.path=" + directory.resolve("data").toAbsolutePath(),
                "--web.listen-address=" + address);
    }

    private static String yamlList(List<HostPort> addresses) {
        return addresses.stream().map(a -> "\"" + a + "\"").collect(Collectors.joining(", ", "[", "]"));
    }

    private static ChildProcess newAlertmanager(Path workDir, HostPort address, int webhookPort) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("alertmanager"));
        String settings = Files.readString(CONF.resolve("alertmanager.yml"))
                .replace("https://chat.example.com/hooks/databases", "http://127.0.0.1:" + webhookPort + "/chat")
                .replace(
                        "https://sms.example.com/send?to=databases-on-call", "http://127.0.0.1:" + webhookPort + "/sms")
                // No mail server listens there.
                .replace("mail.example.com:587", "127.0.0.1:1");
        assertThat(settings).doesNotContain("https://");
        Path file = Files.writeString(directory.resolve("alertmanager.yml"), settings);
        return process(
                "prometheus-alertmanager",
                directory,
                "--config.file=" + file.toAbsolutePath(),
                "--storage.path=" + directory.resolve("data").toAbsolutePath(),
                "--web.listen-address=" + address,
                // Disable clustering.
                "--cluster.listen-address=");
    }

    private static ChildProcess process(String program, Path directory, String... options) {
        List<String> command =
                new ArrayList<>(List.of(ServerBinaries.onPath(program).toString()));
        command.addAll(List.of(options));
        return new ChildProcess(program, Host.local(), command, directory.resolve("log"));
    }

    private JsonNode get(HostPort prometheus, String path) throws IOException {
        try {
            HttpResponse<String> response = client.send(
                    HttpRequest.newBuilder(URI.create("http://" + prometheus + path))
                            .timeout(Duration.ofSeconds(5))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() != 200) {
                throw new IOException(path + ": " + response.statusCode() + " " + response.body());
            }
            return json.readTree(response.body()).at("/data");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /** The current value of an expression, or NaN if it has no series. */
    private double value(HostPort prometheus, String expression) throws IOException {
        String query = "/api/v1/query?query=" + URLEncoder.encode(expression, StandardCharsets.UTF_8);
        return get(prometheus, query).at("/result/0/value/1").asDouble(Double.NaN);
    }

    private boolean rulesAreHealthy(HostPort prometheus) throws IOException {
        List<String> health =
                get(prometheus, "/api/v1/rules").at("/groups/0/rules").findValuesAsText("health");
        return !health.isEmpty() && health.stream().allMatch("ok"::equals);
    }

    private interface Condition {
        boolean isMet() throws IOException;
    }

    private static void await(String description, Condition condition) {
        Polling.await(description, TIMEOUT)
                .pollInterval(Duration.ofMillis(50))
                .ignoreExceptionsInstanceOf(IOException.class)
                .until(condition::isMet);
    }
}
