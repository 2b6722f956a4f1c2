package org.haarbiter.common.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.haarbiter.common.transport.RecordingLinkListener.HOST;
import static org.haarbiter.common.transport.RecordingLinkListener.LONG_TIMEOUTS;
import static org.haarbiter.common.transport.RecordingLinkListener.SHORT_TIMEOUTS;
import static org.haarbiter.common.transport.RecordingLinkListener.await;
import static org.haarbiter.common.transport.RecordingLinkListener.heartbeat;
import static org.haarbiter.common.transport.RecordingLinkListener.response;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.goal.HeartbeatResponse;
import org.haarbiter.common.model.report.Heartbeat;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.LinkFrame;
import org.haarbiter.common.protocol.MessageDecoder;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.protocol.WireLimits;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.TlsConnectivityCheck;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("ci")
class LinkTest {
    private final RecordingLinkListener master = new RecordingLinkListener();
    private final RecordingLinkListener agent = new RecordingLinkListener();
    private final LinkLoop loop = new LinkLoop();
    private HostPort endpoint = new HostPort(HOST, 1);

    @BeforeEach
    void choosePort() throws IOException {
        endpoint = FreeEndpoint.at(HOST);
    }

    @AfterEach
    void closeLoop() {
        loop.close();
    }

    private LinkServer server(LinkSettings settings) throws IOException {
        LinkServer server = new LinkServer(endpoint, null, settings, 1, Ticker.SYSTEM, master);
        server.start();
        return server;
    }

    private LinkClient client() {
        return client(LONG_TIMEOUTS);
    }

    private LinkClient client(LinkSettings settings) {
        LinkClient client =
                new LinkClient(endpoint, "master", null, PeerVerifier.ACCEPT_ALL, settings, loop, Ticker.SYSTEM, agent);
        client.start();
        return client;
    }

    @Test
    void deliversHeartbeatsAndResponsesUnchanged() throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS);
                LinkClient client = client()) {
            client.send(heartbeat(1, "healthy"));
            await("the heartbeat is received", () -> !master.heartbeats.isEmpty());
            assertThat(master.heartbeats).containsExactly(heartbeat(1, "healthy"));
            connection().send(response(1, "keep"));
            await("the response is received", () -> !agent.responses.isEmpty());
            assertThat(agent.responses).containsExactly(response(1, "keep"));
            assertThat(client.connected()).isTrue();
            assertThat(client.failure()).isNull();
            assertThat(server.connections()).isEqualTo(1);
            assertThat(connection().remote().host()).startsWith("127.");
        }
    }

    @Test
    void broadcastHeartbeatReachesEveryMaster() throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS);
                LinkClient first = client();
                LinkClient second = client()) {
            await("both connect", () -> first.connected() && second.connected());
            LinkClient.sendToAll(List.of(first, second), heartbeat(1, "healthy"));
            await("both are received", () -> master.heartbeats.size() == 2);
            assertThat(master.heartbeats).containsExactly(heartbeat(1, "healthy"), heartbeat(1, "healthy"));
            assertThat(server.connections()).isEqualTo(2);
        }
    }

    @Test
    void reconnectsAfterMasterRestartAndSendsNewestHeartbeatFirst() throws Exception {
        try (LinkClient client = client()) {
            await("the failure is reported", () -> client.failure() != null);
            assertThat(client.failure())
                    .startsWith("link to master " + endpoint + ": ")
                    .contains("refused");
            client.send(heartbeat(1, ""));
            client.send(heartbeat(2, ""));
            try (LinkServer server = server(SHORT_TIMEOUTS)) {
                await("the client connects", () -> client.connected() && master.newestHeartbeat() == 2);
                assertThat(server.connections()).isEqualTo(1);
            }
            assertThat(master.heartbeats).hasSize(1);
            await("the disconnect is detected", () -> !client.connected() && client.failure() != null);
            try (LinkServer restarted = server(SHORT_TIMEOUTS)) {
                await("the client reconnects", client::connected);
                client.send(heartbeat(3, ""));
                await("it is received", () -> master.newestHeartbeat() == 3);
                assertThat(restarted.connections()).isEqualTo(1);
            }
            await("the second disconnect is detected", () -> agent.events.size() == 4);
            assertThat(agent.events.stream().map(event -> event.replaceAll(":.*", "")))
                    .containsExactly("connected", "disconnected", "connected", "disconnected");
        }
    }

    @Test
    void closeFreesPortDespiteConcurrentConnects() throws Exception {
        try (LinkClient first = client();
                LinkClient second = client()) {
            for (int i = 0; i < 100; i++) {
                try (LinkServer server = server(SHORT_TIMEOUTS)) {
                    assertThat(server.connections()).isGreaterThanOrEqualTo(0);
                }
            }
            try (LinkServer server = server(SHORT_TIMEOUTS)) {
                // A client reports that it is connected until it detects that the previous server has stopped.
                await("both connect", () -> first.connected() && second.connected() && server.connections() == 2);
                assertThat(server.connections()).isEqualTo(2);
            }
        }
    }

    @Test
    void dropsStaleQueuedHeartbeat() throws Exception {
        try (LinkClient client = client(SHORT_TIMEOUTS)) {
            client.send(heartbeat(1, ""));
            long sentNanos = System.nanoTime();
            await(
                    "the heartbeat is older than the connection timeout",
                    () -> System.nanoTime() - sentNanos
                            > TimeUnit.MILLISECONDS.toNanos(SHORT_TIMEOUTS.readTimeoutMillis() + 1L));
            try (LinkServer server = server(SHORT_TIMEOUTS)) {
                await("the client connects", client::connected);
                client.send(heartbeat(2, ""));
                await("the new one is received", () -> master.newestHeartbeat() == 2);
                assertThat(master.heartbeats).hasSize(1);
                assertThat(server.connections()).isEqualTo(1);
            }
        }
    }

    @Test
    void slowAgentGetsNewestResponseWithBoundedBuffering() throws Exception {
        int responses = 20_000;
        // Each differs from the previous one, so that none is sent as a delta.
        String reason = "x".repeat(990);
        try (LinkServer server = server(SHORT_TIMEOUTS);
                Socket slow = new Socket()) {
            slow.setReceiveBufferSize(16 << 10);
            slow.connect(new InetSocketAddress(endpoint.host(), endpoint.port()));
            await("the client is connected", () -> master.agent != null);
            slow.setSoTimeout(15_000);
            connection().send(response(1, reason));
            int frames = readUntil(slow.getInputStream(), MessageEncoder.frame(response(1, reason)));
            for (int i = 2; i <= responses; i++) {
                connection().send(response(i, reason + i));
            }
            frames += readUntil(slow.getInputStream(), MessageEncoder.frame(response(responses, reason + responses)));
            assertThat(frames).isBetween(2, responses / 10);
            assertThat(server.connections()).isEqualTo(1);
        }
    }

    @Test
    void bufferingForStalledMasterIsBounded() throws Exception {
        try (ServerSocket unresponsive = new ServerSocket()) {
            unresponsive.setReceiveBufferSize(16 << 10);
            unresponsive.bind(new InetSocketAddress(endpoint.host(), endpoint.port()));
            LinkSettings longTimeouts =
                    new LinkSettings(1000, 60_000, 1000, 60_000, 10, 10, 1_000, 1_000, WireLimits.MAX_FRAME_BYTES);
            try (LinkClient client = new LinkClient(
                    endpoint, "master", null, PeerVerifier.ACCEPT_ALL, longTimeouts, loop, Ticker.SYSTEM, agent)) {
                client.start();
                try (Socket accepted = unresponsive.accept()) {
                    String detail = "x".repeat(990);
                    accepted.setSoTimeout(15_000);
                    client.send(heartbeat(1, detail));
                    int frames = readUntil(accepted.getInputStream(), MessageEncoder.frame(heartbeat(1, detail)));
                    for (int i = 2; i <= 20_000; i++) {
                        client.send(heartbeat(i, detail + i));
                    }
                    frames += readUntil(
                            accepted.getInputStream(), MessageEncoder.frame(heartbeat(20_000, detail + 20_000)));
                    assertThat(frames).isBetween(2, 2000);
                }
            }
        }
    }

    @Test
    void unresponsiveMasterStaysDisconnectedAndIsRetried() throws Exception {
        try (ServerSocket unresponsive = new ServerSocket(endpoint.port(), 50, InetAddress.getByName(HOST));
                LinkClient client = client(SHORT_TIMEOUTS);
                Socket first = unresponsive.accept()) {
            assertThat(first.isConnected()).isTrue();
            try (Socket second = unresponsive.accept()) {
                assertThat(second.isConnected()).isTrue();
                assertThat(client.connected()).isFalse();
                assertThat(client.failure()).contains("nothing received for 300 ms");
                assertThat(agent.events).isEmpty();
            }
        }
    }

    @Test
    void detectsHalfOpenConnectionAfterReadTimeout() throws Exception {
        HostPort target = endpoint;
        try (LinkServer server = server(SHORT_TIMEOUTS);
                BlackholeProxy proxy = new BlackholeProxy(target)) {
            endpoint = proxy.endpoint();
            try (LinkClient client = client(SHORT_TIMEOUTS)) {
                await("the client connects", client::connected);
                assertThat(server.connections()).isEqualTo(1);
                long blackholedNanos = System.nanoTime();
                proxy.blackhole();
                await("the dead connection is detected", () -> !client.connected());
                long detectionMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - blackholedNanos);
                assertThat(detectionMillis)
                        .isGreaterThanOrEqualTo(SHORT_TIMEOUTS.readTimeoutMillis() - 2L * SHORT_TIMEOUTS.pingMillis());
                await("it is reported", () -> agent.events.size() == 2);
                assertThat(agent.events).containsExactly("connected", "disconnected: nothing received for 300 ms");
                System.out.println(
                        "half-open connection detected after " + detectionMillis + " ms (read timeout 300 ms)");
            }
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "oversized",
                "unterminated varint",
                "http",
                "not protobuf",
                "empty",
                "a response",
                "bad heartbeat"
            })
    void invalidFrameClosesOnlyItsConnection(String kind) throws Exception {
        byte[] bytes = switch (kind) {
            case "oversized" -> lengthPrefix(WireLimits.MAX_FRAME_BYTES + 1);
            case "unterminated varint" -> new byte[] {-1, -1, -1, -1, 1};
            case "http" -> "GET / HTTP/1.1\r\nHost: a\r\n\r\n".repeat(10).getBytes(StandardCharsets.UTF_8);
            case "not protobuf" -> new byte[] {2, 15, 15};
            case "empty" ->
                delimited(MessageEncoder.ping().toBuilder().clearPing().build());
            case "a response" -> delimited(MessageEncoder.frame(response(1, "")));
            case "bad heartbeat" ->
                delimited(MessageEncoder.frame(heartbeat(1, "")).toBuilder()
                        .setHeartbeat(MessageEncoder.frame(heartbeat(1, "")).getHeartbeat().toBuilder()
                                .clearReport())
                        .build());
            default -> throw new IllegalArgumentException(kind);
        };
        try (LinkServer server = server(SHORT_TIMEOUTS);
                LinkClient good = client()) {
            await("the valid agent is connected", good::connected);
            try (Socket bad = new Socket(endpoint.host(), endpoint.port())) {
                bad.setSoTimeout(15_000);
                bad.getOutputStream().write(bytes);
                assertThat(connectionState(bad)).isEqualTo("closed");
            }
            await("one is left", () -> server.connections() == 1);
            good.send(heartbeat(5, ""));
            await("the valid agent's heartbeat is received", () -> master.newestHeartbeat() == 5);
            assertThat(master.heartbeats).hasSize(1);
            assertThat(agent.events).containsExactly("connected");
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {FormatVersion.NONE, FormatVersion.CURRENT + 2})
    void agentWithOtherFormatVersionIsIgnoredAndSentCurrentVersion(int version) throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS);
                Socket socket = new Socket(endpoint.host(), endpoint.port())) {
            socket.setSoTimeout(15_000);
            socket.getOutputStream().write(delimited(withVersion(MessageEncoder.frame(heartbeat(1, "")), version)));
            assertThat(LinkFrame.parseDelimitedFrom(socket.getInputStream()).getFormatVersion())
                    .isEqualTo(FormatVersion.CURRENT);
            assertThat(master.heartbeats).isEmpty();
            assertThat(server.limits().rejections()).containsEntry("protocol", 1L);
        }
    }

    @Test
    void agentOfNextFormatVersionIsAccepted() throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS);
                Socket socket = new Socket(endpoint.host(), endpoint.port())) {
            socket.getOutputStream()
                    .write(delimited(withVersion(MessageEncoder.frame(heartbeat(1, "")), FormatVersion.CURRENT + 1)));
            await("its heartbeat is received", () -> server.connections() == 1 && !master.heartbeats.isEmpty());
        }
    }

    @Test
    void masterWithOtherFormatVersionIsIgnoredAndReported() throws Exception {
        int version = FormatVersion.CURRENT + 2;
        try (ServerSocket other = new ServerSocket(endpoint.port(), 50, InetAddress.getByName(HOST));
                LinkClient client = client();
                Socket accepted = other.accept()) {
            accepted.getOutputStream().write(delimited(withVersion(MessageEncoder.frame(response(1, "")), version)));
            await("the failure is reported", () -> client.failure() != null);
            assertThat(client.failure())
                    .isEqualTo("link to master " + endpoint + ": the other end has format version " + version
                            + ", but this build has format version " + FormatVersion.CURRENT
                            + "; masters and agents may differ by only one (docs/how-to/install.md#upgrading)");
            assertThat(agent.responses).isEmpty();
            assertThat(agent.events).isEmpty();
        }
    }

    @Test
    void connectivityCheckComparesFormatVersions() throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS)) {
            assertThat(TlsConnectivityCheck.run(endpoint, null, "g", "m", 15_000))
                    .isNull();
            assertThat(server.limits().rejections()).containsEntry("protocol", 0L);
        }
        int version = FormatVersion.CURRENT + 2;
        try (ServerSocket other = new ServerSocket(endpoint.port(), 50, InetAddress.getByName(HOST))) {
            var problem = CompletableFuture.supplyAsync(
                    () -> String.valueOf(TlsConnectivityCheck.run(endpoint, null, "g", "m", 15_000)),
                    Thread.ofPlatform()::start);
            try (Socket accepted = other.accept()) {
                accepted.getOutputStream().write(delimited(withVersion(MessageEncoder.pong(), version)));
                assertThat(problem.get())
                        .contains(ProblemCode.FORMAT_VERSION_MISMATCH.name(), "format version " + version);
            }
        }
    }

    private static LinkFrame withVersion(LinkFrame frame, int version) {
        return frame.toBuilder().setFormatVersion(version).build();
    }

    @Test
    void decodesFrameSentByteByByte() throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS);
                Socket socket = new Socket(endpoint.host(), endpoint.port())) {
            socket.setTcpNoDelay(true);
            for (byte b : delimited(MessageEncoder.frame(heartbeat(9, "x".repeat(300))))) {
                socket.getOutputStream().write(b);
            }
            await("it is received", () -> master.newestHeartbeat() == 9);
            assertThat(server.connections()).isEqualTo(1);
        }
    }

    @Test
    void closesIdleConnection() throws Exception {
        try (LinkServer server =
                        server(new LinkSettings(50, 300, 1000, 200, 10, 10, 1_000, 1_000, WireLimits.MAX_FRAME_BYTES));
                Socket idle = new Socket(endpoint.host(), endpoint.port())) {
            idle.setSoTimeout(15_000);
            assertThat(connectionState(idle)).isEqualTo("closed");
            await("the client is disconnected", () -> server.connections() == 0);
            await("it is reported", () -> master.events.equals(List.of("connected", "disconnected")));
        }
    }

    @Test
    void rejectsConnectionOverLimitUntilSlotIsFree() throws Exception {
        try (LinkServer server = server(
                        new LinkSettings(50, 300, 1000, 60_000, 10, 1, 1_000, 1_000, WireLimits.MAX_FRAME_BYTES));
                Socket first = new Socket(endpoint.host(), endpoint.port())) {
            await("the first is connected", () -> server.connections() == 1);
            try (Socket second = new Socket(endpoint.host(), endpoint.port())) {
                second.setSoTimeout(15_000);
                assertThat(connectionState(second)).isEqualTo("closed");
            }
            assertThat(server.connections()).isEqualTo(1);
            first.shutdownOutput();
            await("the first is disconnected", () -> server.connections() == 0);
            try (LinkClient later = client()) {
                await("another client can connect", later::connected);
            }
        }
    }

    @Test
    void bindFailureNamesAddress() throws Exception {
        try (LinkServer server = server(SHORT_TIMEOUTS);
                LinkServer second = new LinkServer(endpoint, null, SHORT_TIMEOUTS, 1, Ticker.SYSTEM, master)) {
            assertThat(server.connections()).isZero();
            assertThatThrownBy(second::start)
                    .isInstanceOf(IOException.class)
                    .hasMessageStartingWith("link: cannot listen on " + endpoint + ": ")
                    .hasMessageContaining("in use");
        }
    }

    @Test
    void sendAfterCloseIsHarmless() throws Exception {
        LinkClient client;
        try (LinkServer server = server(SHORT_TIMEOUTS)) {
            client = client();
            await("the client connects", client::connected);
            assertThat(server.connections()).isEqualTo(1);
        }
        connection().send(response(1, ""));
        client.close();
        loop.close();
        client.send(heartbeat(1, ""));
        assertThat(agent.responses).isEmpty();
    }

    @Test
    void settingsAreDerivedFromTiming() {
        Timing fast = Timing.Profile.FAST.timing();
        assertThat(LinkSettings.of(fast))
                .isEqualTo(new LinkSettings(
                        333, 1332, 1500, 10_000, 16_000, 2_000, 400, 1_000, WireLimits.MAX_FRAME_BYTES));
    }

    private AgentConnection connection() {
        return java.util.Objects.requireNonNull(master.agent);
    }

    private static byte[] lengthPrefix(int length) {
        return new byte[] {(byte) (length | 0x80), (byte) (length >> 7 | 0x80), (byte) (length >> 14)};
    }

    private static byte[] delimited(org.haarbiter.common.protocol.LinkFrame frame) throws IOException {
        java.io.ByteArrayOutputStream out = new java.io.ByteArrayOutputStream();
        frame.writeDelimitedTo(out);
        return out.toByteArray();
    }

    /** Reads until the peer closes the connection. A timeout means that it is still open. */
    private static String connectionState(Socket socket) throws IOException {
        try {
            return socket.getInputStream().read() < 0 ? "closed" : "responded";
        } catch (java.net.SocketTimeoutException e) {
            return "still open";
        } catch (IOException e) {
            // The kernel sends a reset if the server closes the socket with unread data.
            return "closed";
        }
    }

    private static int readUntil(InputStream in, org.haarbiter.common.protocol.LinkFrame last) throws IOException {
        for (int frames = 1; ; frames++) {
            var frame = org.haarbiter.common.protocol.LinkFrame.parseDelimitedFrom(in);
            if (frame == null) {
                throw new IOException("closed after " + frames + " frames, before the newest arrived");
            }
            if (frame.equals(last)) {
                return frames;
            }
        }
    }

    @Test
    void progressOnlyChangeIsSentAsDeltaAndReassembled() throws Exception {
        Heartbeat first = heartbeat(1, "healthy");
        Heartbeat second = new Heartbeat(
                first.session(),
                2,
                1,
                first.report().withProgress(first.report().received(), "", 7, 8, 9, "", 10));
        LinkFrame delta = Objects.requireNonNull(MessageEncoder.delta(second, first));
        assertThat(delta.getSerializedSize())
                .isLessThan(MessageEncoder.frame(second).getSerializedSize() / 2);
        assertThat(MessageEncoder.delta(heartbeat(2, "unhealthy"), first)).isNull();
        assertThat(MessageEncoder.delta(response(2, "change"), response(1, "keep")))
                .isNull();
        assertThat(new MessageDecoder().heartbeat(delta.getDeltaHeartbeat()))
                .as("a delta without its base message")
                .isNull();

        List<Heartbeat> heartbeats =
                List.of(first, second, heartbeat(3, "unhealthy"), heartbeat(4, "unhealthy"), heartbeat(5, "healthy"));
        List<HeartbeatResponse> responses = List.of(
                response(1, "keep"),
                response(2, "keep"),
                response(3, "change"),
                response(4, "change"),
                response(5, "keep"));
        try (LinkServer server = server(LONG_TIMEOUTS);
                LinkClient client = client()) {
            for (int i = 0; i < heartbeats.size(); i++) {
                int count = i + 1;
                client.send(heartbeats.get(i));
                await("the heartbeat is received", () -> master.heartbeats.size() == count);
                connection().send(responses.get(i));
                await("the response is received", () -> agent.responses.size() == count);
            }
            assertThat(master.heartbeats).containsExactlyElementsOf(heartbeats);
            assertThat(agent.responses).containsExactlyElementsOf(responses);
            assertThat(server.connections()).isEqualTo(1);
        }
    }
}
