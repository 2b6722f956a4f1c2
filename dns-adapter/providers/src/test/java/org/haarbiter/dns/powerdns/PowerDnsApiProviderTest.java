package org.haarbiter.dns.powerdns;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.dns.DesiredRecords;
import org.haarbiter.dns.DesiredRecords.AddressName;
import org.haarbiter.dns.PublishOutcome;
import org.haarbiter.dns.PublishOutcome.Result;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the requests sent to the PowerDNS API and the handling of its responses. */
class PowerDnsApiProviderTest {

    private static final HostPort CLOSED_PORT = new HostPort("127.0.0.1", 9);
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final DesiredRecords DESIRED = new DesiredRecords(
            "orders",
            5,
            "_ha-epoch.orders",
            List.of(
                    new AddressName("orders-rw", List.of("10.0.0.2"), 1),
                    new AddressName("orders-ro", List.of("fd00::3", "10.0.0.3"), 7)));

    @TempDir
    Path directory;

    private final List<String> requests = new CopyOnWriteArrayList<>();
    private @Nullable HttpServer server;

    interface FakeApi {
        /** Returns the HTTP status and the body. */
        String[] respond(String method, String path, String body);
    }

    @AfterEach
    void stop() {
        if (server != null) {
            server.stop(0);
        }
    }

    private HostPort serve(HttpServer httpServer, FakeApi api) {
        httpServer.setExecutor(Executors.newCachedThreadPool(task -> {
            Thread thread = new Thread(task, "fake-api");
            thread.setDaemon(true);
            return thread;
        }));
        httpServer.createContext("/", exchange -> handle(exchange, api));
        httpServer.start();
        server = httpServer;
        return new HostPort("127.0.0.1", httpServer.getAddress().getPort());
    }

    private void handle(HttpExchange exchange, FakeApi api) throws IOException {
        String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
        String path = exchange.getRequestURI().toString();
        requests.add(exchange.getRequestMethod() + " " + path + " "
                + exchange.getRequestHeaders().getFirst("X-API-Key") + " " + body);
        String[] response = api.respond(exchange.getRequestMethod(), path, body);
        byte[] bytes = response[1].getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(Integer.parseInt(response[0]), bytes.length == 0 ? -1 : bytes.length);
        exchange.getResponseBody().write(bytes);
        exchange.close();
    }

    private static HttpServer plainHttpServer() throws IOException {
        return HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    }

    private static PowerDnsApiProvider provider(HostPort api, @Nullable Path ca) {
        return new PowerDnsApiProvider(
                new PowerDnsApiSettings("db.test", api, "localhost", ca, "s3cr3t", List.of(CLOSED_PORT)));
    }

    private static String zoneJson(String kind, String... rrsets) {
        return "{\"kind\": \"" + kind + "\", \"rrsets\": [" + String.join(",", rrsets) + "]}";
    }

    private static String rrsetJson(String name, String type, long ttl, String content) {
        return "{\"name\": \"" + name + ".db.test.\", \"type\": \"" + type + "\", \"ttl\": " + ttl
                + ", \"records\": [{\"content\": \"" + content.replace("\"", "\\\"") + "\", \"disabled\": false}]}";
    }

    @Test
    void sendsChangesWithEpochAndNotifiesSecondaries() throws IOException {
        HostPort api = serve(plainHttpServer(), (method, path, body) -> switch (method) {
            case "GET" ->
                new String[] {
                    "200",
                    path.contains("=_ha-epoch")
                            ? zoneJson("Master", rrsetJson("_ha-epoch.orders", "TXT", 1, "\"4\""))
                            : path.contains("-ro")
                                    ? zoneJson("Master", rrsetJson("orders-ro", "AAAA", 7, "fd00::9"))
                                    : zoneJson("Master")
                };
            default -> new String[] {method.equals("PATCH") ? "204" : "200", ""};
        });
        try (PowerDnsApiProvider provider = provider(api, null)) {
            assertThat(provider.publish(DESIRED, TIMEOUT)).isEqualTo(new PublishOutcome(Result.PUBLISHED, ""));
        }
        String base = " /api/v1/servers/localhost/zones/db.test.";
        assertThat(requests.subList(0, 3))
                .containsExactlyInAnyOrder(
                        "GET" + base + "?rrset_name=_ha-epoch.orders.db.test. s3cr3t ",
                        "GET" + base + "?rrset_name=orders-rw.db.test. s3cr3t ",
                        "GET" + base + "?rrset_name=orders-ro.db.test. s3cr3t ");
        assertThat(requests.subList(3, 5))
                .containsExactly(
                        "PATCH" + base + " s3cr3t {\"rrsets\":["
                                + replaceJson("orders-rw", "A", 1, "10.0.0.2") + ","
                                + replaceJson("orders-ro", "A", 7, "10.0.0.3") + ","
                                + replaceJson("orders-ro", "AAAA", 7, "fd00:0:0:0:0:0:0:3") + ","
                                + replaceJson("_ha-epoch.orders", "TXT", 1, "\\\"5\\\"") + "]}",
                        "PUT" + base + "/notify s3cr3t ");
        assertThat(requests).hasSize(5);
    }

    private static String replaceJson(String name, String type, int ttl, String content) {
        return "{\"name\":\"" + name + ".db.test.\",\"type\":\"" + type + "\",\"changetype\":\"REPLACE\",\"ttl\":" + ttl
                + ",\"records\":[{\"content\":\"" + content + "\",\"disabled\":false}]}";
    }

    @Test
    void batchUsesOneGetAndOnePatch() throws IOException {
        HostPort api = serve(
                plainHttpServer(),
                (method, path, body) -> method.equals("GET")
                        ? new String[] {"200", zoneJson("Native", rrsetJson("_ha-epoch.g7", "TXT", 1, "\"99\""))}
                        : new String[] {"204", ""});
        List<DesiredRecords> groups = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            groups.add(new DesiredRecords(
                    "g" + i, 1, "_ha-epoch.g" + i, List.of(new AddressName("g" + i, List.of("10.0.0.1"), 1))));
        }
        try (PowerDnsApiProvider provider = provider(api, null)) {
            List<PublishOutcome> outcomes = provider.publish(groups, TIMEOUT);
            for (int i = 0; i < 100; i++) {
                assertThat(outcomes.get(i).result()).isEqualTo(i == 7 ? Result.NEWER_EPOCH : Result.PUBLISHED);
            }
        }
        assertThat(requests).hasSize(2);
        assertThat(requests.get(1)).contains("g6.db.test.").doesNotContain("g7.db.test.");
    }

    @Test
    void disabledRecordIsIgnored() throws IOException {
        HostPort api = serve(
                plainHttpServer(),
                (method, path, body) -> method.equals("GET")
                        ? new String[] {
                            "200",
                            zoneJson(
                                    "Native",
                                    rrsetJson("_ha-epoch.orders", "TXT", 1, "\"9\"")
                                            .replace("false", "true"))
                        }
                        : new String[] {"204", ""});
        try (PowerDnsApiProvider provider = provider(api, null)) {
            assertThat(provider.publish(DESIRED, TIMEOUT).result()).isEqualTo(Result.PUBLISHED);
        }
    }

    @Test
    void failedNotifyIsRetried() throws IOException {
        List<Integer> notifications = new CopyOnWriteArrayList<>();
        List<String> patches = new CopyOnWriteArrayList<>();
        HostPort api = serve(plainHttpServer(), (method, path, body) -> switch (method) {
            case "GET" ->
                new String[] {
                    "200",
                    patches.isEmpty() || !path.contains("=_ha-epoch")
                            ? zoneJson("Primary")
                            : zoneJson("Primary", rrsetJson("_ha-epoch.orders", "TXT", 1, "\"5\""))
                };
            case "PATCH" -> {
                patches.add(body);
                yield new String[] {"204", ""};
            }
            default -> {
                notifications.add(1);
                yield notifications.size() == 1
                        ? new String[] {"500", "{\"error\": \"no backend\"}"}
                        : new String[] {"200", ""};
            }
        });
        DesiredRecords epochOnly = new DesiredRecords("orders", 5, "_ha-epoch.orders", List.of());
        try (PowerDnsApiProvider provider = provider(api, null)) {
            PublishOutcome outcome = provider.publish(epochOnly, TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("secondaries could not be notified", "returned 500 (no backend)");
            assertThat(provider.publish(epochOnly, TIMEOUT).result()).isEqualTo(Result.PUBLISHED);
        }
        assertThat(notifications).hasSize(2);
        assertThat(patches).hasSize(1);
    }

    @Test
    void serverErrorOrUnreachableServerYieldsUnknown() throws IOException {
        HostPort api = serve(
                plainHttpServer(),
                (method, path, body) -> method.equals("GET")
                        ? new String[] {"200", zoneJson("Native")}
                        : new String[] {"500", "Internal Server Error"});
        try (PowerDnsApiProvider provider = provider(api, null)) {
            PublishOutcome outcome = provider.publish(DESIRED, TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("returned 500 (Internal Server Error)", "may still be applied");
        }
        try (PowerDnsApiProvider unreachable = provider(CLOSED_PORT, null)) {
            PublishOutcome outcome = unreachable.publish(DESIRED, TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.UNKNOWN);
            assertThat(outcome.detail()).contains("cannot connect: start PowerDNS");
        }
    }

    @Test
    void verifiesCertificateOfTlsProxy() throws Exception {
        TlsSettings trusted = new TestCa(directory, "ours").issue("api", "EC", "ip:127.0.0.1");
        TlsSettings untrusted = new TestCa(directory, "theirs").issue("api", "EC", "ip:127.0.0.1");
        HttpsServer https = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        JdkSslContext tls = (JdkSslContext) SslContextBuilder.forServer(
                        trusted.certificate().toFile(), trusted.key().toFile())
                .sslProvider(SslProvider.JDK)
                .clientAuth(ClientAuth.NONE)
                .build();
        https.setHttpsConfigurator(new HttpsConfigurator(tls.context()));
        HostPort api = serve(
                https,
                (method, path, body) ->
                        method.equals("GET") ? new String[] {"200", zoneJson("Native")} : new String[] {"204", ""});
        try (PowerDnsApiProvider provider = provider(api, trusted.ca())) {
            assertThat(provider.publish(DESIRED, TIMEOUT)).isEqualTo(new PublishOutcome(Result.PUBLISHED, ""));
        }
        requests.clear();
        try (PowerDnsApiProvider provider = provider(api, untrusted.ca())) {
            PublishOutcome outcome = provider.publish(DESIRED, TIMEOUT);
            assertThat(outcome.result()).isEqualTo(Result.REJECTED);
            assertThat(outcome.detail()).contains("must be issued by a CA in ca-file");
        }
        assertThat(requests).as("the key was not sent").isEmpty();
    }

    @Test
    void reportsAllSettingsErrorsWithoutLeakingKey() {
        HostPort withHostName = new HostPort("ns1.example", 8081);
        assertThatThrownBy(() -> new PowerDnsApiSettings("a..b", withHostName, "a/b", null, "two words", List.of()))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("zone: 'a..b.'")
                .hasMessageContaining("api-server: ns1.example (must be an IPv4 or IPv6 address")
                .hasMessageContaining("api-server-id: 'a/b'")
                .hasMessageContaining("api-key-file: invalid content (must be PowerDNS' api-key")
                .hasMessageContaining("authoritative-servers: empty")
                .hasMessageNotContaining("two words");
        assertThat(new PowerDnsApiSettings("db.test", CLOSED_PORT, "localhost", null, "s3cr3t", List.of(CLOSED_PORT))
                        .toString())
                .contains("db.test.")
                .doesNotContain("s3cr3t");
    }
}
