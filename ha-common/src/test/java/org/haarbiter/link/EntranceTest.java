package org.haarbiter.link;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.link.Heard.HOST;
import static org.haarbiter.link.Heard.PATIENT;
import static org.haarbiter.link.Heard.await;
import static org.haarbiter.link.Heard.heartbeat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import org.haarbiter.net.FreeEndpoint;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Somebody without a certificate at the port for agents, while agents are connected and connect again. */
class EntranceTest {
    private static final int READ_LIMIT_MILLIS = 10_000;

    @TempDir
    Path directory;

    private final Heard master = new Heard();
    private final Heard agent = new Heard();
    private final LinkLoop loop = new LinkLoop();
    private final List<Socket> strangers = new ArrayList<>();
    private Endpoint endpoint = new Endpoint(HOST, 1);
    private @Nullable Tls masterTls;
    private @Nullable Tls agentTls;

    @BeforeEach
    void issueCertificates() throws Exception {
        TestAuthority ours = new TestAuthority(directory, "ours");
        masterTls = Tls.load(ours.issue("master", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/master/m1"));
        agentTls = Tls.load(ours.issue("agent", "EC", "ip:" + HOST + ",uri:ha-arbiter://eu/agent/g/m"));
        endpoint = FreeEndpoint.at(HOST);
    }

    @AfterEach
    void close() throws IOException {
        for (Socket stranger : strangers) {
            stranger.close();
        }
        loop.close();
    }

    private LinkServer server(Ticker ticker) throws IOException {
        LinkServer server = new LinkServer(endpoint, masterTls, PATIENT, 1, ticker, master);
        server.start();
        return server;
    }

    private LinkClient client() {
        LinkClient client =
                new LinkClient(endpoint, "master", agentTls, PeerCheck.ANYBODY, PATIENT, loop, Ticker.SYSTEM, agent);
        client.start();
        return client;
    }

    private Socket stranger(String from) throws IOException {
        Socket socket = new Socket();
        strangers.add(socket);
        socket.setSoTimeout(READ_LIMIT_MILLIS);
        socket.bind(new InetSocketAddress(InetAddress.getByName(from), 0));
        socket.connect(new InetSocketAddress(endpoint.host(), endpoint.port()));
        return socket;
    }

    @Test
    void heartbeatsAreHeardWhileHandshakesTakeLong() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM);
                LinkClient early = client()) {
            await("an agent is there", early::connected);
            early.send(heartbeat(1, ""));
            await("the first is heard", () -> master.newestHeartbeat() == 1);
            CountDownLatch end = new CountDownLatch(1);
            server.handshakes(new EmbeddedChannel()).execute(() -> {
                try {
                    end.await();
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
            try (LinkClient late = client()) {
                await("another agent knocks", () -> server.connections() == 2);
                early.send(heartbeat(2, ""));
                await("the next is heard", () -> master.newestHeartbeat() == 2);
                assertThat(late.connected()).isFalse();
                end.countDown();
                await("the other agent is let in", late::connected);
            } finally {
                end.countDown();
            }
        }
    }

    @Test
    void whoAsksForHandshakesAgainAndAgainIsTurnedAwayAndOthersAreNot() throws Exception {
        // The clock stands still: nobody gets anything back.
        try (LinkServer server = server(() -> 1)) {
            for (int i = 0; i < Entrance.UNKNOWN_AT_ONCE + 20; i++) {
                try (Socket hasty = stranger("127.0.71.66")) {
                    hasty.getOutputStream().write("no handshake".getBytes(StandardCharsets.US_ASCII));
                    hasty.getInputStream().readAllBytes();
                } catch (SocketException reset) {
                    // Turned away before anything was read.
                    assertThat(i).isGreaterThanOrEqualTo(0);
                }
                await("it is gone", () -> server.connections() == 0);
            }
            assertThat(server.limits().refused()).containsEntry("rate", 20L);
            try (LinkClient client = client()) {
                await("an agent elsewhere is let in", client::connected);
            }
        }
    }

    private void turnStrangersAway(LinkServer server) throws IOException {
        for (int i = 0; i < PATIENT.maxConnections(); i++) {
            stranger("127.0.71." + (80 + i % 20));
        }
        await(
                "strangers are turned away",
                () -> !Objects.equals(server.limits().refused().get("rate"), 0L));
    }

    @Test
    void silentStrangersKeepNobodyOutWhoIsExpected() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM)) {
            server.expect(InetAddress.getLoopbackAddress());
            turnStrangersAway(server);
            try (LinkClient client = client()) {
                await("it is let in", client::connected);
            }
        }
    }

    @Test
    void silentStrangersKeepNobodyOutWhoWasThereBefore() throws Exception {
        try (LinkServer server = server(Ticker.SYSTEM)) {
            try (LinkClient client = client()) {
                await("it is known", client::connected);
            }
            await("it is gone", () -> server.connections() == 0);
            turnStrangersAway(server);
            try (LinkClient client = client()) {
                await("it is let in again", client::connected);
            }
        }
    }
}
