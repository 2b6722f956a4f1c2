package org.haarbiter.common.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.haarbiter.common.transport.RecordingLinkListener.HOST;
import static org.haarbiter.common.transport.RecordingLinkListener.LONG_TIMEOUTS;
import static org.haarbiter.common.transport.RecordingLinkListener.await;
import static org.haarbiter.common.transport.RecordingLinkListener.heartbeat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLSocket;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.protocol.WireLimits;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsSettings;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that unauthenticated clients on the agent port do not keep agents from communicating or reconnecting. */
@Tag("ci")
class TlsAcceptorTest {
    private static final int READ_TIMEOUT_MILLIS = 10_000;

    @TempDir
    Path directory;

    private final RecordingLinkListener master = new RecordingLinkListener();
    private final RecordingLinkListener agent = new RecordingLinkListener();
    private final LinkLoop loop = new LinkLoop();
    private final List<Socket> unauthenticatedClients = new ArrayList<>();
    private HostPort endpoint = new HostPort(HOST, 1);
    private @Nullable TlsContext masterTls;
    private @Nullable TlsContext agentTls;
    private Path trustedCa = Path.of("");

    @BeforeEach
    void issueCertificates() throws Exception {
        TestCa ca = new TestCa(directory, "trusted-ca");
        TlsSettings issued = ca.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1");
        trustedCa = issued.ca();
        masterTls = TlsContext.load(issued);
        agentTls = TlsContext.load(ca.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        endpoint = FreeEndpoint.at(HOST);
    }

    @AfterEach
    void close() throws IOException {
        for (Socket socket : unauthenticatedClients) {
            socket.close();
        }
        loop.close();
    }

    private LinkServer server(Ticker ticker) throws IOException {
        LinkServer server = new LinkServer(endpoint, masterTls, LONG_TIMEOUTS, 1, ticker, master);
        server.start();
        return server;
    }

    private LinkClient client() {
        LinkClient client = new LinkClient(
                endpoint, "master", agentTls, PeerVerifier.ACCEPT_ALL, LONG_TIMEOUTS, loop, Ticker.SYSTEM, agent);
        client.start();
        return client;
    }

    private Socket connectUnauthenticated(String localAddress) throws IOException {
        Socket socket = new Socket();
        unauthenticatedClients.add(socket);
        socket.setSoTimeout(READ_TIMEOUT_MILLIS);
        socket.bind(new InetSocketAddress(InetAddress.getByName(localAddress), 0));
        socket.connect(new InetSocketAddress(endpoint.host(), endpoint.port()));
        return socket;
    }

    /** An agent closes its peer port before the event loop, on which a peer's handshake may still continue. */
    @Test
    void handshakeThatContinuesAfterTheCloseIsNoError() throws Exception {
        LinkServer server = server(Ticker.SYSTEM);
        Executor executor = server.handshakeExecutor(new EmbeddedChannel());
        server.close();
        assertThatNoException().isThrownBy(() -> executor.execute(() -> {}));
    }

    @Test
    void handshakeThatContinuesAfterTheCloseTimesOut() throws Exception {
        LinkSettings shortHandshake =
                new LinkSettings(1_000, 60_000, 2_000, 60_000, 100, 100, 1_000, 1_000, WireLimits.MAX_FRAME_BYTES);
        Socket socket;
        LinkServer server = new LinkServer(endpoint, masterTls, shortHandshake, loop, Ticker.SYSTEM, master);
        try (server) {
            server.start();
            socket = connectUnauthenticated(HOST);
            await("the connection is accepted", () -> server.connections() == 1);
        }
        try (SSLSocket tls = (SSLSocket) TlsContext.trustingContext(trustedCa)
                .getSocketFactory()
                .createSocket(socket, HOST, endpoint.port(), true)) {
            assertThatIOException().isThrownBy(tls::startHandshake).isNotInstanceOf(SocketTimeoutException.class);
        }
    }

    @Test
    void slowHandshakeDoesNotBlockHeartbeats() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM);
                LinkClient early = client()) {
            await("an agent is connected", early::connected);
            early.send(heartbeat(1, ""));
            await("the first is received", () -> master.newestHeartbeat() == 1);
            CountDownLatch release = new CountDownLatch(1);
            server.handshakeExecutor(new EmbeddedChannel()).execute(() -> {
                try {
                    release.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
            try (LinkClient late = client()) {
                await("a second agent starts its handshake", () -> server.connections() == 2);
                early.send(heartbeat(2, ""));
                await("the next is received", () -> master.newestHeartbeat() == 2);
                assertThat(late.connected()).isFalse();
                release.countDown();
                await("the second agent is connected", late::connected);
            } finally {
                release.countDown();
            }
        }
    }

    @Test
    void handshakeFloodIsRateLimitedPerAddress() throws Exception {
        // The clock is frozen, so no tokens are refilled.
        try (LinkServer server = server(() -> 1)) {
            for (int i = 0; i < TlsAcceptor.UNKNOWN_BURST + 20; i++) {
                try (Socket socket = connectUnauthenticated("127.0.71.66")) {
                    socket.getOutputStream().write("no handshake".getBytes(StandardCharsets.US_ASCII));
                    socket.getInputStream().readAllBytes();
                } catch (SocketException reset) {
                    // Rejected before anything was read.
                    assertThat(i).isGreaterThanOrEqualTo(0);
                }
                await("the client is disconnected", () -> server.connections() == 0);
            }
            assertThat(server.limits().rejections()).containsEntry("rate", 20L);
            try (LinkClient client = client()) {
                await("an agent at another address connects", client::connected);
            }
        }
    }

    private void saturateWithUnauthenticatedClients(LinkServer server) throws IOException {
        for (int i = 0; i < LONG_TIMEOUTS.maxConnections(); i++) {
            connectUnauthenticated("127.0.71." + (80 + i % 20));
        }
        await(
                "unauthenticated clients are rejected",
                () -> !Objects.equals(server.limits().rejections().get("rate"), 0L));
    }

    @Test
    void idleUnauthenticatedClientsDoNotBlockNewAddress() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM)) {
            for (int i = 0; i < 5 * TlsAcceptor.UNKNOWN_BURST; i++) {
                connectUnauthenticated("127.0.71." + (80 + i % 5));
            }
            // One thread accepts the connections, in their order.
            try (Socket newcomer = connectUnauthenticated(HOST);
                    SSLSocket tls = (SSLSocket) TlsContext.trustingContext(trustedCa)
                            .getSocketFactory()
                            .createSocket(newcomer, HOST, endpoint.port(), true)) {
                tls.startHandshake();
                assertThat(server.limits().rejections().get("rate")).isPositive();
            }
        }
    }

    @Test
    void idleUnauthenticatedClientsDoNotBlockKnownAddress() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM)) {
            server.addKnownAddress(InetAddress.getLoopbackAddress());
            saturateWithUnauthenticatedClients(server);
            try (LinkClient client = client()) {
                await("the agent connects", client::connected);
            }
        }
    }

    @Test
    void idleUnauthenticatedClientsDoNotBlockReconnectingAgent() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM)) {
            try (LinkClient client = client()) {
                await("the agent has authenticated once", client::connected);
            }
            await("the client is disconnected", () -> server.connections() == 0);
            saturateWithUnauthenticatedClients(server);
            try (LinkClient client = client()) {
                await("the agent reconnects", client::connected);
            }
        }
    }
}
