package org.haarbiter.master.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.RpcContext;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.RpcRequests;
import com.google.protobuf.Message;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the Raft port against unauthenticated clients. */
class PeerServerTest {
    private static final int READ_TIMEOUT_MILLIS = 10_000;

    private final AtomicInteger pings = new AtomicInteger();
    private HostPort address = new HostPort("127.0.0.1", 1);
    private PeerTransport transport = new PeerTransport(RaftSettings.of("test", address, List.of(), Path.of("unused")));

    /** Counts how often it is deserialized. */
    static final class DeserializationTrap implements Serializable {
        private static final long serialVersionUID = 1L;
        static final AtomicInteger DESERIALIZATIONS = new AtomicInteger();

        private void readObject(ObjectInputStream in) throws IOException, ClassNotFoundException {
            in.defaultReadObject();
            DESERIALIZATIONS.incrementAndGet();
        }
    }

    private final class PingProcessor implements RpcProcessor<RpcRequests.PingRequest> {
        @Override
        public void handleRequest(RpcContext context, RpcRequests.PingRequest request) {
            pings.incrementAndGet();
            context.sendResponse(RpcRequests.ErrorResponse.newBuilder()
                    .setErrorCode(0)
                    .setErrorMsg("pong")
                    .build());
        }

        @Override
        public String interest() {
            return RpcRequests.PingRequest.class.getName();
        }

        @Override
        public Executor executor() {
            return Runnable::run;
        }
    }

    @BeforeEach
    void listen() throws Exception {
        RaftCluster.silenceLogs();
        transport.close();
        address = RaftCluster.freeAddress();
        transport = new PeerTransport(RaftSettings.of("test", address, List.of(), Path.of("unused")));
        transport.server().registerProcessor(new PingProcessor());
        transport.server().bind();
        DeserializationTrap.DESERIALIZATIONS.set(0);
    }

    @AfterEach
    void close() {
        transport.close();
    }

    private Socket connect() throws IOException {
        Socket socket = new Socket(InetAddress.getByName(address.host()), address.port());
        socket.setSoTimeout(READ_TIMEOUT_MILLIS);
        return socket;
    }

    private static void greet(DataOutputStream out, String text) throws IOException {
        out.writeInt(text.length());
        out.write(text.getBytes(UTF_8));
    }

    private static void writeFrame(DataOutputStream out, int kind, byte[] body) throws IOException {
        out.writeInt(RaftFrame.HEADER_BYTES + body.length);
        out.writeByte(kind);
        out.writeLong(7);
        out.write(body);
    }

    private static byte[] ping() {
        return RpcRequests.PingRequest.newBuilder().setSendTimestamp(1).build().toByteArray();
    }

    private static byte[] trap() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
            out.writeObject(new DeserializationTrap());
        }
        return bytes.toByteArray();
    }

    private interface Payload {
        void writeTo(DataOutputStream out) throws IOException;
    }

    /** Sends the payload and expects the connection to be closed without a response. */
    private void assertDisconnects(Payload payload) throws IOException {
        try (Socket socket = connect()) {
            payload.writeTo(new DataOutputStream(socket.getOutputStream()));
            int response;
            try {
                response = socket.getInputStream().read();
            } catch (SocketException reset) {
                response = -1;
            }
            assertThat(response).isEqualTo(-1);
        }
        assertThat(DeserializationTrap.DESERIALIZATIONS).hasValue(0);
        assertThat(pings).hasValue(0);
    }

    @Test
    void respondsAfterValidGreeting() throws IOException {
        try (Socket socket = connect()) {
            DataOutputStream out = new DataOutputStream(socket.getOutputStream());
            greet(out, RaftFrameDecoder.GREETING + "ha-test");
            writeFrame(out, 1, ping());
            DataInputStream in = new DataInputStream(socket.getInputStream());
            byte[] response = new byte[in.readInt() - RaftFrame.HEADER_BYTES];
            assertThat(in.readByte()).isEqualTo((byte) RaftMessageKind.ERROR_RESPONSE.number());
            assertThat(in.readLong()).isEqualTo(7);
            in.readFully(response);
            assertThat(RpcRequests.ErrorResponse.parseFrom(response).getErrorMsg())
                    .isEqualTo("pong");
        }
        assertThat(pings).hasValue(1);
    }

    @Test
    void rejectsFrameWithoutGreeting() throws IOException {
        assertDisconnects(out -> writeFrame(out, 1, ping()));
    }

    @Test
    void rejectsOtherCluster() throws IOException {
        assertDisconnects(out -> {
            greet(out, RaftFrameDecoder.GREETING + "ha-other");
            writeFrame(out, 1, ping());
        });
    }

    /** Collects a logger's warnings, until its filter and level are reset. */
    private static BlockingQueue<String> capture(Logger log) {
        BlockingQueue<String> lines = new LinkedBlockingQueue<>();
        log.setLevel(Level.WARNING);
        log.setFilter(line -> lines.add(line.getMessage()));
        return lines;
    }

    @Test
    void logsVersionMismatchAndRepliesWithOwnVersion() throws Exception {
        int version = FormatVersion.CURRENT + 2;
        Logger log = Logger.getLogger(ConnectionLimits.class.getName());
        BlockingQueue<String> warnings = capture(log);
        try (Socket socket = connect()) {
            DataOutputStream out = new DataOutputStream(socket.getOutputStream());
            greet(out, "HARAFT" + version + " ha-test");
            // Everything after that is ignored, even a valid greeting.
            greet(out, RaftFrameDecoder.GREETING + "ha-test");
            writeFrame(out, 1, ping());
            assertThat(socket.getInputStream().readAllBytes())
                    .isEqualTo(encoded(RaftFrame.versionReply(FormatVersion.CURRENT)));
            assertThat(warnings.poll()).endsWith(FormatVersion.peerMismatch("the other master", version));
            assertThat(pings).hasValue(0);
        } finally {
            log.setFilter(null);
            log.setLevel(null);
        }
    }

    @Test
    void connectingMasterLogsVersionMismatch() throws Exception {
        int version = FormatVersion.CURRENT + 2;
        HostPort peer = RaftCluster.freeAddress();
        Logger log = Logger.getLogger(PeerLink.class.getName());
        BlockingQueue<String> warnings = capture(log);
        try (ServerSocket other = new ServerSocket(peer.port(), 1, InetAddress.getByName(peer.host()))) {
            CompletableFuture<Void> connected = transport.link(peer).whenReady();
            try (Socket accepted = other.accept()) {
                accepted.getOutputStream().write(encoded(RaftFrame.versionReply(version)));
                assertThat(warnings.poll(READ_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS))
                        .isEqualTo(FormatVersion.peerMismatch("master " + peer, version));
                assertThat(connected).isNotDone();
            }
        } finally {
            log.setFilter(null);
            log.setLevel(null);
        }
    }

    private static byte[] encoded(RaftFrame frame) {
        EmbeddedChannel channel = new EmbeddedChannel(RaftFrameEncoder.INSTANCE);
        channel.writeOutbound(frame);
        ByteBuf buffer = channel.readOutbound();
        byte[] bytes = ByteBufUtil.getBytes(buffer);
        buffer.release();
        return bytes;
    }

    @Test
    void closesIdleConnectionWithoutGreeting() throws IOException {
        assertDisconnects(out -> {});
    }

    @Test
    void neverDeserializesJavaObjects() throws IOException {
        assertDisconnects(out -> out.write(trap()));
        assertDisconnects(out -> {
            greet(out, RaftFrameDecoder.GREETING + "ha-test");
            out.write(trap());
        });
        for (RaftMessageKind kind : RaftMessageKind.values()) {
            assertDisconnects(out -> {
                greet(out, RaftFrameDecoder.GREETING + "ha-test");
                writeFrame(out, kind.number(), trap());
            });
        }
    }

    @Test
    void rejectsFrameOfDefaultJraftTransport() throws IOException {
        // Protocol 1, request, command 1, version 1, request 1, codec hessian, 3000 ms, then lengths and a class name.
        byte[] header = {1, 1, 0, 1, 1, 0, 0, 0, 1, 1, 0, 0, 11, (byte) 184, 0, 16, 0, 0, 0, 0, 0, 4};
        assertDisconnects(out -> {
            out.write(header);
            out.write("java.lang.String".getBytes(UTF_8));
        });
    }

    @Test
    void rejectsUnknownKindsAndResponses() throws IOException {
        for (int kind : new int[] {0, 8, 64, 65, 67, 71, 72, 127, 128, 255}) {
            assertDisconnects(out -> {
                greet(out, RaftFrameDecoder.GREETING + "ha-test");
                writeFrame(out, kind, ping());
            });
        }
    }

    @Test
    void rejectsKindWithoutProcessor() throws IOException {
        Message timeoutNow = RpcRequests.TimeoutNowRequest.newBuilder()
                .setGroupId("ha-test")
                .setServerId("a:1")
                .setPeerId("b:1")
                .setTerm(9)
                .build();
        assertDisconnects(out -> {
            greet(out, RaftFrameDecoder.GREETING + "ha-test");
            writeFrame(out, RaftMessageKind.TIMEOUT_NOW.number(), timeoutNow.toByteArray());
        });
    }

    @Test
    void rejectsInvalidLengthBeforeReadingBody() throws IOException {
        for (int length : new int[] {Integer.MAX_VALUE, RaftFrame.MAX_BYTES + 1, RaftFrame.HEADER_BYTES - 1, 0, -1}) {
            assertDisconnects(out -> {
                greet(out, RaftFrameDecoder.GREETING + "ha-test");
                out.writeInt(length); // send nothing more
            });
        }
        assertDisconnects(out -> out.writeInt(129)); // exceeds the maximum greeting size
    }

    @Test
    void rejectsConnectionsAboveLimit() throws IOException {
        int accepted = 0;
        List<Socket> sockets = new java.util.ArrayList<>();
        try {
            for (int i = 0; i < 80; i++) {
                Socket socket = connect();
                sockets.add(socket);
                DataOutputStream out = new DataOutputStream(socket.getOutputStream());
                try {
                    greet(out, RaftFrameDecoder.GREETING + "ha-test");
                    writeFrame(out, 1, ping());
                    if (new DataInputStream(socket.getInputStream()).readInt() > 0) {
                        accepted++;
                    }
                } catch (EOFException | SocketException rejected) {
                    assertThat(accepted).isEqualTo(16);
                }
            }
        } finally {
            for (Socket socket : sockets) {
                socket.close();
            }
        }
        assertThat(accepted).isEqualTo(16);
    }
}
