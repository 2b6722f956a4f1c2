package org.haarbiter.common.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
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
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.CertificateValidity;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Includes servers with HTTPS, which is the default in Elasticsearch 8. */
class JsonHttpClientTest {
    private static final long TIMEOUT_NANOS = 10_000_000_000L;

    @TempDir
    Path directory;

    private @Nullable HttpServer node;

    @AfterEach
    void stopNode() {
        HttpServer server = node;
        if (server != null) {
            server.stop(0);
        }
    }

    @Test
    void queriesNodeWithTrustedCertificate() throws Exception {
        TlsSettings keys = new TestCa(directory, "trusted-ca").issue("node", "EC", "ip:127.0.0.1");
        HostPort address = startNode(keys);
        JsonHttpClient client = new JsonHttpClient("agent", "secret", keys.ca());
        assertThat(client.certificateValidity(address)).isNull();
        assertThat(client.request(address, "GET", "/", "", System.nanoTime() + TIMEOUT_NANOS)
                        .path("authorization")
                        .asText())
                .startsWith("Basic ");
        assertThat(client.certificateValidity(address))
                .isEqualTo(CertificateValidity.of(CaCertificates.leaf(keys.certificate())));
    }

    @Test
    void rejectsNodeSignedByOtherCa() throws Exception {
        TlsSettings keys = new TestCa(directory, "untrusted-ca").issue("node", "EC", "ip:127.0.0.1");
        TlsSettings trusted = new TestCa(directory, "trusted-ca").issue("node", "EC", "ip:127.0.0.1");
        HostPort address = startNode(keys);
        assertThatThrownBy(() -> request(trusted.ca(), address))
                .isInstanceOfSatisfying(
                        HttpClientException.class,
                        exception -> assertThat(exception.kind()).isEqualTo(HttpClientException.Kind.CONNECTION_LOST))
                .hasMessageContaining("certification path");
    }

    @Test
    void rejectsCertificateForOtherHost() throws Exception {
        TlsSettings keys = new TestCa(directory, "trusted-ca").issue("node", "EC", "ip:127.0.0.2");
        HostPort address = startNode(keys);
        assertThatThrownBy(() -> request(keys.ca(), address))
                .isInstanceOf(HttpClientException.class)
                .hasMessageContaining("127.0.0.1");
    }

    @Test
    void missingCaFileIsNamedInError() {
        Path missing = directory.resolve("ca.crt");
        assertThatThrownBy(() -> new JsonHttpClient(null, null, missing))
                .isInstanceOf(SettingsException.class)
                .hasMessageContaining("ca.crt: not found");
    }

    /** Otherwise a compromised cluster could exhaust the memory of the agents that query it. */
    @Test
    void abortsOversizedResponse() throws Exception {
        CountDownLatch disconnected = new CountDownLatch(1);
        HostPort address = startEndlessResponse(new byte[64 << 10], 0, disconnected);
        assertThatThrownBy(() -> request(null, address))
                .isInstanceOfSatisfying(
                        HttpClientException.class,
                        exception -> assertThat(exception.kind()).isEqualTo(HttpClientException.Kind.TOO_LONG))
                .hasMessageContaining("exceeds " + JsonHttpClient.MAX_BYTES + " bytes");
        assertThat(disconnected.await(10, TimeUnit.SECONDS))
                .as("the connection is closed")
                .isTrue();
    }

    @Test
    void slowResponseTimesOut() throws Exception {
        CountDownLatch disconnected = new CountDownLatch(1);
        HostPort address = startEndlessResponse(new byte[] {' '}, 20, disconnected);
        assertThatThrownBy(() -> new JsonHttpClient(null, null, null)
                        .request(address, "GET", "/", "", System.nanoTime() + 500_000_000))
                .isInstanceOfSatisfying(
                        HttpClientException.class,
                        exception -> assertThat(exception.kind()).isEqualTo(HttpClientException.Kind.TIMEOUT));
        assertThat(disconnected.await(10, TimeUnit.SECONDS))
                .as("the connection is closed")
                .isTrue();
    }

    /** Each parsed token takes far more memory than its two bytes of input. */
    @Test
    void rejectsResponseWithTooManyTokens() throws Exception {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        byte[] body = ("[" + "{},".repeat(JsonHttpClient.MAX_BYTES / 4) + "{}]").getBytes(StandardCharsets.UTF_8);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        assertThatThrownBy(() -> request(null, start(server)))
                .isInstanceOfSatisfying(
                        HttpClientException.class,
                        exception -> assertThat(exception.kind()).isEqualTo(HttpClientException.Kind.TOO_LONG));
    }

    /**
     * @param disconnected counted down when the client has closed the connection
     */
    private HostPort startEndlessResponse(byte[] chunk, int pauseMillis, CountDownLatch disconnected)
            throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            try {
                while (true) {
                    exchange.getResponseBody().write(chunk);
                    exchange.getResponseBody().flush();
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(pauseMillis));
                }
            } catch (IOException e) {
                disconnected.countDown();
                throw e;
            }
        });
        return start(server);
    }

    private static JsonNode request(@Nullable Path ca, HostPort address) throws HttpClientException {
        return new JsonHttpClient("agent", "secret", ca)
                .request(address, "GET", "/_cluster/health", "", System.nanoTime() + TIMEOUT_NANOS);
    }

    private HostPort startNode(TlsSettings keys) throws IOException {
        JdkSslContext tls = (JdkSslContext) SslContextBuilder.forServer(
                        keys.certificate().toFile(), keys.key().toFile())
                .sslProvider(SslProvider.JDK)
                .clientAuth(ClientAuth.NONE)
                .build();
        HttpsServer server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.setHttpsConfigurator(new HttpsConfigurator(tls.context()));
        server.createContext("/", exchange -> {
            byte[] body = ("{\"authorization\":\""
                            + exchange.getRequestHeaders().getFirst("Authorization") + "\"}")
                    .getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        return start(server);
    }

    private HostPort start(HttpServer server) {
        server.start();
        node = server;
        return new HostPort("127.0.0.1", server.getAddress().getPort());
    }
}
