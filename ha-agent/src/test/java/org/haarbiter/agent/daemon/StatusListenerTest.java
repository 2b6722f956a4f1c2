package org.haarbiter.agent.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.haarbiter.agent.core.MemberIdentity;
import org.haarbiter.agent.core.ServerHealth;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.join.JoinProgress;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.common.model.report.ServerState;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StatusListenerTest {
    private static final MemberIdentity IDENTITY = new MemberIdentity(
            "orders", "db-1", "north", new HostPort("10.0.0.1", 3306), new HostPort("10.0.0.1", 7401), true);
    private static final ServerHealth WRITABLE =
            new ServerHealth(ServerState.RUNNING, "", TargetRole.PRIMARY, 3, 3, false, false, false, 0, 0, false);

    private static final int BURST = 50;

    private final AtomicLong now = new AtomicLong();
    private final AtomicBoolean leaseValid = new AtomicBoolean(true);
    private final HttpClient client = HttpClient.newHttpClient();
    private StatusListener server;

    @BeforeEach
    void start() throws IOException {
        HealthChecks checks =
                new HealthChecks(IDENTITY, () -> WRITABLE, epoch -> epoch == 3 && leaseValid.get(), now::get, 2_000);
        server = new StatusListener(
                "health",
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                BURST,
                1,
                StatusRoutes.health(checks));
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private HttpResponse<String> request(String method, String path) throws IOException, InterruptedException {
        return client.send(
                HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + server.port() + path))
                        .method(method, HttpRequest.BodyPublishers.noBody())
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private JsonNode body(String path) throws IOException, InterruptedException {
        return new ObjectMapper().readTree(request("GET", path).body());
    }

    @Test
    void primaryCheckFailsOnExpiredLeaseOrStaleProbe() throws IOException, InterruptedException {
        HttpResponse<String> primary = request("GET", "/primary");
        assertThat(primary.statusCode()).isEqualTo(200);
        assertThat(primary.headers().firstValue("Content-Type")).contains("application/json");
        JsonNode body = new ObjectMapper().readTree(primary.body());
        assertThat(body.at("/group").asText()).isEqualTo("orders");
        assertThat(body.at("/member").asText()).isEqualTo("db-1");
        assertThat(body.at("/writableEpoch").asLong()).isEqualTo(3);
        leaseValid.set(false);
        assertThat(request("GET", "/primary").statusCode()).isEqualTo(503);
        assertThat(body("/primary").at("/reason").asText()).isEqualTo("the lease for epoch 3 has expired");
        leaseValid.set(true);
        now.set(2_500_000_000L);
        assertThat(body("/primary").at("/reason").asText()).isEqualTo("the agent last probed its server 2500 ms ago");
        assertThat(request("GET", "/liveness").statusCode()).isEqualTo(503);
    }

    @ParameterizedTest
    @ValueSource(strings = {"GET", "HEAD", "OPTIONS"})
    void supportsAllMethodsAndPaths(String method) throws IOException, InterruptedException {
        assertThat(request(method, "/").statusCode()).isEqualTo(200);
        assertThat(request(method, "/read-write").statusCode()).isEqualTo(200);
        assertThat(request(method, "/replica").statusCode()).isEqualTo(503);
        assertThat(request(method, "/read-only?max-lag=10s").statusCode()).isEqualTo(200);
        assertThat(request(method, "/readiness").statusCode()).isEqualTo(200);
        assertThat(request(method, "/health").statusCode()).isEqualTo(200);
    }

    @Test
    void explainsInvalidRequests() throws IOException, InterruptedException {
        assertThat(request("POST", "/primary").statusCode()).isEqualTo(405);
        assertThat(request("GET", "/master").statusCode()).isEqualTo(404);
        assertThat(body("/master").at("/reason").asText())
                .startsWith("unknown path '/master' (valid paths: /, /primary, /read-write, /replica, ");
        for (String invalidPath : new String[] {"/replica?max-lag=10", "/replica?lag=1s", "/primary?max-lag=1s"}) {
            assertThat(request("GET", invalidPath).statusCode()).as(invalidPath).isEqualTo(400);
            assertThat(body(invalidPath).at("/reason").asText())
                    .contains("max-lag=TIME, where TIME is a number followed by ms, s or m, such as max-lag=500ms");
        }
    }

    @Test
    void rateLimitsClients() throws IOException, InterruptedException {
        int status = 200;
        for (int requests = 0; status == 200 && requests < 100 * BURST; requests++) {
            status = request("GET", "/primary").statusCode();
        }
        assertThat(status).isEqualTo(429);
        assertThat(server.limits().rejections()).containsEntry("rate", 1L);
    }

    @Test
    void reportsAddressInUse() {
        InetSocketAddress usedAddress = new InetSocketAddress(InetAddress.getLoopbackAddress(), server.port());
        assertThatThrownBy(() -> new StatusListener(
                        "health",
                        usedAddress,
                        BURST,
                        1,
                        StatusRoutes.health(new HealthChecks(IDENTITY, () -> null, epoch -> false, now::get, 2_000))))
                .isInstanceOf(IOException.class)
                .hasMessageStartingWith(
                        "health: cannot listen on " + usedAddress.getHostString() + ":" + server.port() + ": ");
    }

    @Test
    void onlyThisHostReadsTheProgress() {
        assertThat(metricsStatus("127.0.0.2", JoinProgress.PATH)).isEqualTo(200);
        assertThat(metricsStatus("203.0.113.9", JoinProgress.PATH)).isEqualTo(403);
        assertThat(metricsStatus("203.0.113.9", "/metrics")).isEqualTo(200);
    }

    @Test
    void rejectsScrapeOfAnotherMember() {
        assertThat(metricsStatus("203.0.113.9", "/metrics?agent=orders%2Fdb-1")).isEqualTo(200);
        assertThat(metricsStatus("203.0.113.9", "/metrics?agent=items%2Fdb-1")).isEqualTo(404);
        assertThat(metricsStatus("203.0.113.9", "/metrics?x=1&agent=orders%2Fdb-10"))
                .isEqualTo(404);
    }

    private static int metricsStatus(String client, String path) {
        return StatusRoutes.metrics(
                        IDENTITY, new CollectorRegistry(), () -> new JoinProgress(JoinProgress.State.DONE, "Done."))
                .apply(new HttpListener.Request(
                        "GET",
                        URI.create(path),
                        new DefaultHttpHeaders(),
                        ByteString.EMPTY,
                        new InetSocketAddress(client, 1),
                        null,
                        new AtomicBoolean()))
                .status();
    }
}
