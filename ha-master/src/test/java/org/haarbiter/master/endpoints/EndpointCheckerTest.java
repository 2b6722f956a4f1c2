package org.haarbiter.master.endpoints;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import com.sun.net.httpserver.HttpServer;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.CheckKind;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.core.endpoints.CheckedEndpoint;
import org.haarbiter.master.core.endpoints.EndpointCheck;
import org.haarbiter.master.core.endpoints.EndpointGroup;
import org.haarbiter.master.core.endpoints.EndpointReport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EndpointCheckerTest {
    private static final int AWAIT_SECONDS = 60;
    private static final int TIMEOUT_MILLIS = 300;
    private static final int GRACE_MILLIS = 30_000;

    private final EndpointChecker checker = new EndpointChecker(Ticker.SYSTEM, new Random(1));
    private final List<AutoCloseable> closeables = new ArrayList<>(List.of(checker));
    private final ExecutorService threads = Executors.newCachedThreadPool();

    @AfterEach
    void closeAll() throws Exception {
        for (AutoCloseable each : closeables) {
            each.close();
        }
        threads.shutdownNow();
        assertThat(threads.awaitTermination(AWAIT_SECONDS, TimeUnit.SECONDS)).isTrue();
    }

    // Checks

    private static EndpointCheck check(CheckKind kind, int port) {
        return new EndpointCheck(
                kind,
                port,
                kind.isHttp() ? "/up" : "",
                "",
                0,
                "",
                "",
                false,
                false,
                TIMEOUT_MILLIS,
                TIMEOUT_MILLIS,
                2,
                2);
    }

    private static EndpointCheck expecting(EndpointCheck check, int status, String body) {
        return new EndpointCheck(
                check.kind(),
                check.port(),
                check.path(),
                check.host(),
                status,
                body,
                check.service(),
                check.tls(),
                check.verifyCertificate(),
                check.intervalMillis(),
                check.timeoutMillis(),
                check.rise(),
                check.fall());
    }

    private static EndpointCheck withHost(EndpointCheck check, String host, boolean trusted) {
        return new EndpointCheck(
                check.kind(),
                check.port(),
                check.path(),
                host,
                check.expectedStatus(),
                check.expectedBody(),
                check.service(),
                check.tls(),
                trusted,
                check.intervalMillis(),
                check.timeoutMillis(),
                check.rise(),
                check.fall());
    }

    private static EndpointGroup group(EndpointCheck check, long setIndex) {
        CheckedEndpoint.State unchecked =
                new CheckedEndpoint.State(CheckedEndpoint.Health.UNCHECKED, "", 0, true, null);
        return new EndpointGroup(
                "web",
                5,
                EndpointGroup.Mode.ALL,
                1,
                check,
                new TreeMap<>(),
                setIndex,
                0,
                new TreeMap<>(Map.of("a", new CheckedEndpoint("127.0.0.1", "", 1, 0, 0, unchecked))));
    }

    private void configure(EndpointCheck check, long setIndex) {
        checker.setEndpoints(new TreeMap<>(Map.of("web", group(check, setIndex))));
    }

    private EndpointReport report() {
        return checker.report().orTimeout(AWAIT_SECONDS, TimeUnit.SECONDS).join();
    }

    private EndpointReport.@Nullable CheckResult latestResult() {
        EndpointReport.GroupResults group = report().groups().get("web");
        return group == null ? null : group.results().get("a");
    }

    /** Runs the check with a timeout that is long enough for a busy machine. */
    private EndpointReport.CheckResult runCheck(EndpointCheck check) {
        return runCheckWithOwnTimeout(new EndpointCheck(
                check.kind(),
                check.port(),
                check.path(),
                check.host(),
                check.expectedStatus(),
                check.expectedBody(),
                check.service(),
                check.tls(),
                check.verifyCertificate(),
                GRACE_MILLIS,
                GRACE_MILLIS,
                check.rise(),
                check.fall()));
    }

    private EndpointReport.CheckResult runCheckWithOwnTimeout(EndpointCheck check) {
        configure(check, 1);
        await(() -> latestResult() != null);
        return Objects.requireNonNull(latestResult());
    }

    /** On a busy machine a check can time out before it reaches the expected failure, so wait for that failure. */
    private void awaitUnhealthy(EndpointCheck check, String detail) {
        configure(check, 1);
        await(() -> new EndpointReport.CheckResult(false, detail).equals(latestResult()));
    }

    private static void await(BooleanSupplier condition) {
        Eventually.await("the condition holds", Duration.ofSeconds(AWAIT_SECONDS))
                .until(condition::getAsBoolean);
    }

    // Servers

    private int startHttpServer(HttpHandler handler) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 10);
        server.createContext("/", handler);
        server.setExecutor(threads);
        server.start();
        closeables.add(() -> server.stop(0));
        return server.getAddress().getPort();
    }

    private static void respond(HttpExchange exchange, int status, String body) throws IOException {
        byte[] bytes = body.getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(status, bytes.length == 0 ? -1 : bytes.length);
        try (OutputStream out = exchange.getResponseBody()) {
            out.write(bytes);
        }
        exchange.close();
    }

    /** Handles one accepted connection. */
    private interface SocketHandler {
        void handle(Socket socket) throws Exception;
    }

    private int startServer(ServerSocket serverSocket, SocketHandler handler) {
        closeables.add(serverSocket);
        threads.submit(() -> {
            while (true) {
                Socket socket = serverSocket.accept();
                threads.submit(() -> {
                    try (socket) {
                        handler.handle(socket);
                    }
                    return true;
                });
            }
        });
        return serverSocket.getLocalPort();
    }

    private int startServer(SocketHandler handler) throws IOException {
        return startServer(new ServerSocket(0, 50, InetAddress.getLoopbackAddress()), handler);
    }

    private static void drainUntilClosed(Socket socket) throws IOException {
        socket.getInputStream().transferTo(OutputStream.nullOutputStream());
    }

    private static int closedPort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    // TCP

    @Test
    void clusterViewIsReportedOnlyAfterFallEqualResponses() throws IOException {
        int port = startServer(socket -> {
            socket.getOutputStream().write(ProtocolResponses.kafkaMetadata(1));
            drainUntilClosed(socket);
        });
        assertThat(runCheck(check(CheckKind.KAFKA, port)))
                .isEqualTo(new EndpointReport.CheckResult(true, "lists brokers 1 of cluster c"));
        configure(check(CheckKind.KAFKA, port), 2);
        EndpointReport.ClusterView view = new EndpointReport.ClusterView(false, "brokers 1 of cluster c");
        await(() -> new EndpointReport.CheckResult(true, "lists brokers 1 of cluster c", view).equals(latestResult()));
    }

    @Test
    void tcpCheckPassesOnOpenPort() throws IOException {
        assertThat(runCheck(check(CheckKind.TCP, startServer(EndpointCheckerTest::drainUntilClosed))))
                .isEqualTo(new EndpointReport.CheckResult(true, "connected"));
    }

    @Test
    void tcpCheckFailsOnClosedPort() throws IOException {
        EndpointReport.CheckResult result = runCheck(check(CheckKind.TCP, closedPort()));
        assertThat(result.healthy()).isFalse();
        assertThat(result.detail()).startsWith("connecting: Connection refused");
    }

    // HTTP

    @Test
    void httpCheckMatchesStatus() throws IOException {
        int port = startHttpServer(exchange -> respond(exchange, 302, ""));
        assertThat(runCheck(check(CheckKind.HTTP, port)))
                .isEqualTo(new EndpointReport.CheckResult(true, "returned status 302"));
        assertThat(runCheck(expecting(check(CheckKind.HTTP, port), 200, "")))
                .isEqualTo(new EndpointReport.CheckResult(false, "returned status 302 (expected 200)"));
    }

    @Test
    void httpCheckMatchesTextAnywhereInBody() throws IOException {
        int port = startHttpServer(
                exchange -> respond(exchange, 200, "x".repeat(60_000) + " état: ok" + "x".repeat(60_000)));
        assertThat(runCheck(expecting(check(CheckKind.HTTP, port), 200, "état: ok")))
                .isEqualTo(new EndpointReport.CheckResult(true, "returned status 200 and the expected body"));
        assertThat(runCheck(expecting(check(CheckKind.HTTP, port), 200, "state: ok")))
                .isEqualTo(new EndpointReport.CheckResult(
                        false, "returned status 200, without 'state: ok' in the first 65536 bytes of the body"));
    }

    @Test
    void endlessBodyIsReadOnlyUpToLimit() throws IOException {
        AtomicInteger sent = new AtomicInteger();
        int port = startServer(socket -> {
            OutputStream out = socket.getOutputStream();
            out.write("HTTP/1.1 200 OK\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            byte[] chunk = new byte[1_024];
            while (true) {
                out.write(chunk);
                sent.addAndGet(chunk.length);
            }
        });
        assertThat(runCheck(check(CheckKind.HTTP, port)).healthy()).isTrue();
        assertThat(runCheck(expecting(check(CheckKind.HTTP, port), 200, "ok")).healthy())
                .isFalse();
        assertThat(sent.get()).isGreaterThanOrEqualTo(EndpointCheck.BODY_LIMIT_BYTES);
    }

    @Test
    void requestUsesConfiguredHostAndPath() throws IOException {
        ConcurrentLinkedQueue<String> requests = new ConcurrentLinkedQueue<>();
        int port = startHttpServer(exchange -> {
            requests.add(exchange.getRequestMethod() + " " + exchange.getRequestURI() + " of "
                    + exchange.getRequestHeaders().getFirst("Host"));
            respond(exchange, 204, "");
        });
        assertThat(runCheck(withHost(check(CheckKind.HTTP, port), "web.example", false))
                        .healthy())
                .isTrue();
        assertThat(runCheck(check(CheckKind.HTTP, port)).healthy()).isTrue();
        assertThat(requests).contains("GET /up of web.example:" + port, "GET /up of 127.0.0.1:" + port);
    }

    @Test
    void httpCheckFailsWithoutResponse() throws IOException {
        awaitUnhealthy(
                check(CheckKind.HTTP, startServer(EndpointCheckerTest::drainUntilClosed)),
                "timed out after 300 ms, waiting for a response to GET /up");
    }

    @Test
    void httpCheckFailsWhenBodyStalls() throws IOException {
        int port = startServer(socket -> {
            socket.getOutputStream()
                    .write("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nok".getBytes(StandardCharsets.US_ASCII));
            drainUntilClosed(socket);
        });
        awaitUnhealthy(
                check(CheckKind.HTTP, port), "timed out after 300 ms, reading the body of a response with status 200");
        // The check stops reading once the expected text has arrived.
        assertThat(runCheck(expecting(check(CheckKind.HTTP, port), 200, "ok")).healthy())
                .isTrue();
    }

    @Test
    void httpCheckFailsOnEarlyCloseOrOtherProtocol() throws IOException {
        int closingPort = startServer(socket -> {
            InputStream in = socket.getInputStream();
            assertThat(in.read()).isEqualTo('G');
        });
        assertThat(runCheck(check(CheckKind.HTTP, closingPort)).healthy()).isFalse();
        int sshPort = startServer(socket -> {
            socket.getOutputStream().write("SSH-2.0-OpenSSH_9.2\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
            drainUntilClosed(socket);
        });
        EndpointReport.CheckResult result = runCheck(check(CheckKind.HTTP, sshPort));
        assertThat(result.healthy()).isFalse();
        assertThat(result.detail()).startsWith("reading the response to GET /up, which is not valid HTTP");
    }

    @Test
    void skipsInformationalResponse() throws IOException {
        int port = startServer(socket -> {
            socket.getOutputStream()
                    .write(("HTTP/1.1 103 Early Hints\r\nLink: </a.css>\r\n\r\n"
                                    + "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
                            .getBytes(StandardCharsets.US_ASCII));
            drainUntilClosed(socket);
        });
        assertThat(runCheck(expecting(check(CheckKind.HTTP, port), 200, "ok")).healthy())
                .isTrue();
    }

    // TLS

    @Test
    void tlsCheckPassesAfterHandshake(@TempDir Path directory) throws Exception {
        TestCa ca = new TestCa(directory, "authority");
        TlsSettings settings = ca.issue("web", "EC", "dns:web.example");
        SSLContext context = serverContext(settings);
        ConcurrentLinkedQueue<String> names = new ConcurrentLinkedQueue<>();
        SSLServerSocket serverSocket = (SSLServerSocket)
                context.getServerSocketFactory().createServerSocket(0, 50, InetAddress.getLoopbackAddress());
        int port = startServer(serverSocket, socket -> {
            InputStream in = socket.getInputStream();
            if (in.read() == 'G') {
                ((ExtendedSSLSession) ((SSLSocket) socket).getSession())
                        .getRequestedServerNames()
                        .forEach(name -> names.add(new String(name.getEncoded(), StandardCharsets.US_ASCII)));
                socket.getOutputStream()
                        .write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok".getBytes(StandardCharsets.US_ASCII));
                drainUntilClosed(socket);
            }
        });
        assertThat(runCheck(check(CheckKind.TLS, port)))
                .isEqualTo(new EndpointReport.CheckResult(true, "TLSv1.3 handshake done"));
        assertThat(runCheck(withHost(check(CheckKind.HTTPS, port), "web.example", false))
                        .healthy())
                .isTrue();
        assertThat(names).contains("web.example");

        EndpointReport.CheckResult untrusted = runCheck(withHost(check(CheckKind.TLS, port), "web.example", true));
        assertThat(untrusted.healthy()).isFalse();
        assertThat(untrusted.detail())
                .startsWith("TLS handshake: ")
                .contains("unable to find valid certification path");
    }

    @Test
    void tlsCheckFailsOnPlaintextServer() throws IOException {
        assertThat(runCheckWithOwnTimeout(
                                check(CheckKind.TLS, startHttpServer(exchange -> respond(exchange, 200, "ok"))))
                        .healthy())
                .isFalse();
        awaitUnhealthy(
                check(CheckKind.TLS, startServer(EndpointCheckerTest::drainUntilClosed)),
                "timed out after 300 ms, TLS handshake");
    }

    /** Unlike the arbiter's listeners, this server does not request a client certificate. */
    private static SSLContext serverContext(TlsSettings settings) throws SSLException {
        return ((JdkSslContext) SslContextBuilder.forServer(
                                settings.certificate().toFile(), settings.key().toFile())
                        .sslProvider(SslProvider.JDK)
                        .build())
                .context();
    }

    // Consecutive checks

    @Test
    void probesFailingEndpointSeriallyUntilRecovery() throws IOException {
        AtomicInteger status = new AtomicInteger(200);
        AtomicInteger concurrent = new AtomicInteger();
        AtomicInteger maxConcurrent = new AtomicInteger();
        AtomicInteger successes = new AtomicInteger();
        int port = startServer(socket -> {
            maxConcurrent.accumulateAndGet(concurrent.incrementAndGet(), Math::max);
            int statusCode = status.get();
            if (statusCode == 200) {
                successes.incrementAndGet();
            }
            socket.getOutputStream()
                    .write(("HTTP/1.1 " + statusCode + " Fine\r\nContent-Length: 0\r\n\r\n")
                            .getBytes(StandardCharsets.US_ASCII));
            drainUntilClosed(socket);
            concurrent.decrementAndGet();
        });
        configure(check(CheckKind.HTTP, port), 1);
        await(() -> {
            EndpointReport.CheckResult result = latestResult();
            return result != null && result.healthy();
        });
        status.set(503);
        await(() -> !Objects.requireNonNull(latestResult()).healthy());
        successes.set(0);
        status.set(200);
        await(() -> Objects.requireNonNull(latestResult()).healthy());
        assertThat(successes.get()).as("successes until it was healthy again").isGreaterThanOrEqualTo(2);
        assertThat(maxConcurrent.get()).isEqualTo(1);
    }

    @Test
    void keepsResultsOfUnchangedEndpointsAndDropsRemovedOnes() throws IOException {
        int port = startServer(EndpointCheckerTest::drainUntilClosed);
        EndpointCheck check = check(CheckKind.TCP, port);
        runCheckWithOwnTimeout(check);
        configure(check, 7);
        EndpointReport.GroupResults group =
                Objects.requireNonNull(report().groups().get("web"));
        assertThat(group.setIndex()).isEqualTo(7);
        assertThat(group.results()).containsKey("a");
        configure(check(CheckKind.HTTP, port), 8);
        assertThat(Objects.requireNonNull(report().groups().get("web")).results())
                .isEmpty();
        checker.setEndpoints(new TreeMap<>());
        assertThat(report().groups()).isEmpty();
    }
}
