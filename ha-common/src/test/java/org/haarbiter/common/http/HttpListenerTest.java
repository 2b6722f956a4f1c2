package org.haarbiter.common.http;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.ref.WeakReference;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.polling.Eventually;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the listener against clients that never finish their handshakes or requests. */
@Tag("ci")
class HttpListenerTest {
    private static final int THREADS = 8;
    private static final int STALLED_CLIENTS = 90;

    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    private static HttpListener listen(@Nullable TlsContext tls) throws IOException {
        return new HttpListener(
                "pages",
                new InetSocketAddress("127.76.0.1", 0),
                tls,
                THREADS,
                request -> new Reply(
                        200,
                        "text/plain",
                        request.method() + " " + request.uri().getPath()));
    }

    private static List<Socket> openStalledClients(HttpListener listener, byte[] partialRequest) throws IOException {
        List<Socket> clients = new ArrayList<>();
        for (int i = 0; i < STALLED_CLIENTS; i++) {
            Socket socket = new Socket();
            clients.add(socket);
            socket.bind(new InetSocketAddress(InetAddress.getByName("127.76.0." + (10 + i % 3)), 0));
            socket.connect(new InetSocketAddress("127.76.0.1", listener.port()));
            socket.getOutputStream().write(partialRequest);
        }
        return clients;
    }

    private static void assertResponds(HttpClient client, String address, List<Socket> clients) throws Exception {
        try {
            HttpRequest request = HttpRequest.newBuilder(URI.create(address + "/health"))
                    .timeout(TIMEOUT)
                    .build();
            HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
            assertThat(response.body()).isEqualTo("GET /health");
            for (Socket socket : clients) {
                socket.setSoTimeout((int) TIMEOUT.toMillis());
                try {
                    // The listener closes the connection after its timeout; otherwise this read would time out.
                    socket.getInputStream().readAllBytes();
                } catch (SocketException reset) {
                    assertThat(reset).as("rejected at once").hasMessageContaining("reset");
                }
            }
        } finally {
            for (Socket socket : clients) {
                socket.close();
            }
        }
    }

    @Test
    void incompleteRequestsDoNotBlockOtherClients() throws Exception {
        try (HttpListener listener = listen(null)) {
            assertResponds(
                    HttpClient.newHttpClient(),
                    "http://127.76.0.1:" + listener.port(),
                    openStalledClients(listener, "GET /health HT".getBytes(StandardCharsets.US_ASCII)));
        }
    }

    @Test
    void incompleteHandshakesDoNotBlockOtherClients(@TempDir Path directory) throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        TlsContext tls = TlsContext.load(ca.issue("m1", "EC", "ip:127.76.0.1,uri:ha-arbiter://eu/master/m1"));
        try (HttpListener listener = listen(tls)) {
            assertResponds(
                    HttpClient.newBuilder().sslContext(tls.clientContext()).build(),
                    "https://127.76.0.1:" + listener.port(),
                    openStalledClients(listener, new byte[] {22, 3, 1}));
        }
    }

    @Test
    void limitsConnectionsPerAddress() throws Exception {
        try (HttpListener listener = listen(null)) {
            List<Socket> clients = new ArrayList<>();
            for (int i = 0; i < 4; i++) {
                clients.addAll(openStalledClients(listener, new byte[0]));
            }
            Eventually.await("a connection is rejected", TIMEOUT)
                    .until(() -> !Objects.equals(listener.limits().rejections().get("connections"), 0L));
            for (Socket socket : clients) {
                socket.close();
            }
        }
    }

    @Test
    void respondsToMalformedUrlWith400() throws Exception {
        try (HttpListener listener = listen(null)) {
            for (String url : List.of("/members/%zz", "/members/%4", "/members?name=%", "/a|b", "mailto:a")) {
                try (Socket client = new Socket("127.76.0.1", listener.port())) {
                    client.setSoTimeout((int) TIMEOUT.toMillis());
                    client.getOutputStream()
                            .write(("GET " + url + " HTTP/1.1\r\nHost: m\r\n\r\n").getBytes(StandardCharsets.US_ASCII));
                    assertThat(new String(client.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                            .as(url)
                            .startsWith("HTTP/1.1 400 Bad Request")
                            .contains("connection: close", "The URL is invalid: ");
                }
            }
        }
    }

    /** The listener marks a response as complete before the client can receive it. */
    @Test
    void acceptsNextRequestImmediatelyAfterResponse() throws Exception {
        try (HttpListener listener = listen(null);
                Socket client = new Socket("127.76.0.1", listener.port())) {
            client.setSoTimeout((int) TIMEOUT.toMillis());
            client.setTcpNoDelay(true);
            BufferedReader in =
                    new BufferedReader(new InputStreamReader(client.getInputStream(), StandardCharsets.US_ASCII));
            char[] body = new char["GET /health".length()];
            for (int i = 0; i < 20_000; i++) {
                client.getOutputStream()
                        .write("GET /health HTTP/1.1\r\nHost: m\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                String line = in.readLine();
                assertThat(line).as("request %d", i).isEqualTo("HTTP/1.1 200 OK");
                while (!line.isEmpty()) {
                    line = in.readLine();
                }
                assertThat(in.read(body)).isEqualTo(body.length);
            }
        }
    }

    @Test
    void releasesAClosedConnectionBeforeItsIdleTimeout() throws Exception {
        CompletableFuture<WeakReference<InetSocketAddress>> heldByChannel = new CompletableFuture<>();
        try (HttpListener listener =
                new HttpListener("pages", new InetSocketAddress("127.76.0.1", 0), null, THREADS, request -> {
                    heldByChannel.complete(new WeakReference<>(request.remoteAddress()));
                    return new Reply(200, "text/plain", "");
                })) {
            // The event loop may still refer to the latest connection.
            for (int i = 0; i < 3; i++) {
                try (Socket socket = new Socket(InetAddress.getByName("127.76.0.1"), listener.port())) {
                    socket.setSoTimeout((int) TIMEOUT.toMillis());
                    socket.getOutputStream().write("GET / HTTP/1.1\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
                    assertThat(socket.getInputStream().read()).isEqualTo('H');
                }
            }

            Eventually.await("the connection is collected", Duration.ofSeconds(25))
                    .until(() -> {
                        System.gc();
                        return heldByChannel.join().get() == null;
                    });
        }
    }
}
