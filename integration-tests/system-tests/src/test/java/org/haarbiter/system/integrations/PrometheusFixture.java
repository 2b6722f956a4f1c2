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
    private final HostPort alertmanagerAddress;
    private final HttpServer webhook;
    private final ChildProcess alertmanager;
    private final ChildProcess prometheus;

    private record Message(String path, JsonNode body) {
        /** The firing alerts, each as its name and any group or site, sorted. */
        List<String> firing() {
            return body.path("alerts")
                    .valueStream()
                    .filter(alert -> alert.path("status").asText().equals("firing"))
                    .map(alert -> alert.path("labels"))
                    .map(labels -> (labels.path("alertname").asText() + " "
                                    + labels.path("group")
                                            .asText(labels.path("site").asText()))
                            .strip())
                    .sorted()
                    .toList();
        }
    }

    /** Writes the configuration files and starts the webhook. */
    PrometheusFixture(TestCluster cluster) throws IOException {
        Path workDir = cluster.spec().workDir();
        alertmanagerAddress = FreeEndpoint.at("127.0.0.1");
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

    /**
     * The notifications so far to {@code /sms}, {@code /chat} or {@code /mail}, each as its
     * {@linkplain Message#firing firing alerts}.
     */
    List<List<String>> notifications(String path) {
        return messages.stream()
                .filter(message -> message.path().equals(path))
                .map(Message::firing)
                .toList();
    }

    void awaitNotification(String path, String alert) {
        await(
                alert + " is sent to " + path,
                () -> notifications(path).stream().anyMatch(alerts -> alerts.contains(alert)));
    }

    /** Waits until Alertmanager has received an alert of this name, and inhibits it. */
    void awaitInhibited(String alert) {
        await(
                alert + " is inhibited",
                () -> get(alertmanagerAddress, "/api/v2/alerts?active=false")
                        .findValuesAsText("alertname")
                        .contains(alert));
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

    /** The samples, with this machine's addresses, and without TLS and the token. */
    private static ChildProcess newPrometheus(
            Path workDir, TestCluster cluster, HostPort address, HostPort alertmanager) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("prometheus"));
        Files.copy(CONF.resolve("rules.yml"), directory.resolve("rules.yml"));
        List<HostPort> masters = cluster.masters().names().stream()
                .map(cluster.masters()::adminAddress)
                .toList();
        String settings = Files.readString(CONF.resolve("prometheus.yml"))
                .replace("10.0.0.30:9093", alertmanager.toString())
                .replace("https", "http")
                .replaceAll("(?m)^ +(tls_config|authorization): &.*\n", "")
                .replace(", tls_config: *tls, authorization: *token", "");
        for (int i = 1; i <= masters.size(); i++) {
            settings = settings.replace(
                    "10.0." + i + ".11:7301", masters.get(i - 1).toString());
        }
        assertThat(settings).doesNotContain("10.0.");
        Path file = Files.writeString(directory.resolve("prometheus.yml"), settings);
        return process(
                "prometheus",
                directory,
                "--config.file=" + file.toAbsolutePath(),
                "--storage.tsdb.path=" + directory.resolve("data").toAbsolutePath(),
                "--web.listen-address=" + address);
    }

    private static ChildProcess newAlertmanager(Path workDir, HostPort address, int webhookPort) throws IOException {
        Path directory = Files.createDirectories(workDir.resolve("alertmanager"));
        String settings = Files.readString(CONF.resolve("alertmanager.yml"))
                .replace("https://chat.example.com/hooks/databases", "http://127.0.0.1:" + webhookPort + "/chat")
                .replace(
                        "https://sms.example.com/send?to=databases-on-call", "http://127.0.0.1:" + webhookPort + "/sms")
                .replaceFirst(
                        "(- name: mail\n) +email_configs:\n( +)- to: .*",
                        "$1    webhook_configs:\n$2- url: http://127.0.0.1:" + webhookPort + "/mail")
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

    private JsonNode get(HostPort server, String path) throws IOException {
        try {
            HttpResponse<String> response = client.send(
                    HttpRequest.newBuilder(URI.create("http://" + server + path))
                            .timeout(Duration.ofSeconds(5))
                            .build(),
                    HttpResponse.BodyHandlers.ofString());
            if (response.statusCode() != 200) {
                throw new IOException(path + ": " + response.statusCode() + " " + response.body());
            }
            return json.readTree(response.body());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }

    /** The current value of an expression, or NaN if it has no series. */
    private double value(HostPort prometheus, String expression) throws IOException {
        String query = "/api/v1/query?query=" + URLEncoder.encode(expression, StandardCharsets.UTF_8);
        return get(prometheus, query).at("/data/result/0/value/1").asDouble(Double.NaN);
    }

    private boolean rulesAreHealthy(HostPort prometheus) throws IOException {
        List<String> health = get(prometheus, "/api/v1/rules").findValuesAsText("health");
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
