package org.haarbiter.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLEngine;
import org.haarbiter.agent.engine.memory.MemoryServer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.protocol.MessageEncoder;
import org.haarbiter.common.settings.Timing;
import org.haarbiter.common.tls.TestCa;
import org.haarbiter.common.tls.TlsContext;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Flooding the leader's ports (on loopback, for a few seconds) must not cost any primary its lease. */
@Tag("full-only")
class FloodTest {
    private static final int LEASE_MILLIS = 6_000;
    private static final Timing TIMING =
            new Timing(100, 2_000, LEASE_MILLIS, 500, 10, 250, 1_500, 1_000, LEASE_MILLIS, 250);
    /** Longer than a lease, so that a lease that is not renewed expires. */
    private static final long FLOOD_NANOS = TimeUnit.SECONDS.toNanos(8);

    private static final int OPEN_CONNECTIONS = 40;
    /** Limits each port to several hundred handshakes per second, which leaves CPU time for the cluster. */
    private static final long HANDSHAKE_INTERVAL_NANOS = 1_000_000;
    /** A burst of 1,000 plus 200 per second for ten seconds. A slow machine sends fewer requests. */
    private static final int MAX_RESPONSES = 3_000;

    private interface Attack {
        void run(HostPort port) throws IOException;
    }

    @Test
    void primaryKeepsLeaseWhileAllPortsAreFlooded(@TempDir Path directory) throws Exception {
        ExecutorService flood = Executors.newCachedThreadPool();
        try (MemoryArbiter arbiter = new MemoryArbiter(directory, TIMING, 3)) {
            arbiter.startMasters();
            arbiter.startAgents("a", "b", "c", "d");
            String primary = arbiter.awaitPrimary();
            long epoch = arbiter.group().epoch();
            String leader = arbiter.awaitLeader();
            var ports = arbiter.addresses(leader);
            long deadline = System.nanoTime() + FLOOD_NANOS;
            AtomicInteger requests = new AtomicInteger();
            List.<Runnable>of(
                            () -> repeatUntil(deadline, ports.agents(), FloodTest::sendGarbage),
                            () -> repeatUntil(deadline, ports.agents(), port -> floodWith(deadline, port, ping())),
                            () -> repeatUntil(deadline, ports.raft(), FloodTest::sendGarbage),
                            () -> holdConnections(deadline, ports.raft()),
                            () -> holdConnections(deadline, ports.admin()),
                            () -> repeatUntil(deadline, ports.admin(), port -> requestStatus(port, requests)),
                            () -> repeatUntil(deadline, ports.admin(), port -> requestStatus(port, requests)),
                            () -> repeatUntil(
                                    deadline,
                                    ports.sentinel(),
                                    port -> floodWith(deadline, port, "PING\r\n".getBytes(StandardCharsets.US_ASCII))))
                    .forEach(flood::execute);
            long maxGapNanos = longestWriteGap(arbiter.server(primary), deadline);
            flood.shutdown();
            assertThat(flood.awaitTermination(30, TimeUnit.SECONDS)).isTrue();
            System.out.println(
                    "flood: longest time without an acknowledged write " + maxGapNanos / 1_000_000 + " ms; refused: "
                            + "agents " + arbiter.rejectedCount(leader, "agents", "protocol") + " protocol, "
                            + arbiter.rejectedCount(leader, "agents", "rate") + " rate; raft "
                            + arbiter.rejectedCount(leader, "raft", "connections") + " connections, "
                            + arbiter.rejectedCount(leader, "raft", "protocol") + " protocol; admin "
                            + arbiter.rejectedCount(leader, "admin", "rate") + " rate; sentinel "
                            + arbiter.rejectedCount(leader, "sentinel", "rate") + " rate");
            assertThat(TimeUnit.NANOSECONDS.toMillis(maxGapNanos))
                    .as("longest time without an acknowledged write, in ms")
                    .isLessThan(LEASE_MILLIS);
            arbiter.awaitPrimary();
            assertThat(arbiter.group().epoch()).as("no switch happened").isEqualTo(epoch);
            assertThat(arbiter.rejectedCount(leader, "agents", "protocol")).isPositive();
            assertThat(arbiter.rejectedCount(leader, "agents", "rate")).isPositive();
            assertThat(arbiter.rejectedCount(leader, "raft", "protocol")).isPositive();
            assertThat(arbiter.rejectedCount(leader, "raft", "connections")).isPositive();
            if (requests.get() > MAX_RESPONSES) {
                assertThat(arbiter.rejectedCount(leader, "admin", "rate")).isPositive();
            }
            assertThat(arbiter.rejectedCount(leader, "sentinel", "rate")).isPositive();
            assertThat(arbiter.errors).isEmpty();
        } finally {
            flood.shutdownNow();
        }
    }

    /** Floods every master's ports from eight addresses, without a certificate. */
    @Test
    void handshakeFloodDoesNotBlockFailover(@TempDir Path directory) throws Exception {
        ExecutorService flood = Executors.newCachedThreadPool();
        try (MemoryArbiter arbiter = new MemoryArbiter(directory, TIMING, 3)) {
            TestCa ca = new TestCa(directory, "arbiters");
            arbiter.ca = ca;
            arbiter.startMasters();
            arbiter.startAgents("a", "b", "c");
            String primary = arbiter.awaitPrimary();
            String leader = arbiter.awaitLeader();
            byte[] clientHello = clientHello(TlsContext.load(ca.issue("attacker", "EC", "ip:127.66.0.1")));
            AtomicInteger handshakes = new AtomicInteger();
            for (String master : List.of("m1", "m2", "m3")) {
                var ports = arbiter.addresses(master);
                flood.execute(() -> floodHandshakes(ports.agents(), clientHello, handshakes));
                flood.execute(() -> floodHandshakes(ports.raft(), clientHello, handshakes));
            }
            long start = System.nanoTime();
            arbiter.await("the flood to start", () -> handshakes.get() > 1_000);
            long perSecond = handshakes.get() * 1_000_000_000L / (System.nanoTime() - start);
            arbiter.server(primary).kill();
            long killedAt = System.nanoTime();
            arbiter.awaitPrimary(primary);
            System.out.println("flood of " + perSecond + " handshakes a second: a dead primary was replaced after "
                    + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - killedAt)
                    + " ms; rate-limited by the leader: agent port "
                    + arbiter.rejectedCount(leader, "agents", "rate") + ", Raft port "
                    + arbiter.rejectedCount(leader, "raft", "rate"));
            assertThat(arbiter.errors).isEmpty();
        } finally {
            flood.shutdownNow();
        }
    }

    /** A TLS ClientHello, which an attacker can replay any number of times. */
    private static byte[] clientHello(TlsContext tls) throws IOException {
        SSLEngine engine = tls.clientContext().createSSLEngine();
        engine.setUseClientMode(true);
        ByteBuffer out = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
        engine.wrap(ByteBuffer.allocate(0), out);
        return Arrays.copyOf(out.array(), out.position());
    }

    /** Runs until interrupted. Keeps some connections open, so that the server processes each handshake. */
    private static void floodHandshakes(HostPort port, byte[] clientHello, AtomicInteger handshakes) {
        ArrayDeque<Socket> sockets = new ArrayDeque<>();
        for (int i = 0; !Thread.currentThread().isInterrupted(); i++) {
            Socket socket = new Socket();
            sockets.add(socket);
            try {
                socket.setSoLinger(true, 0);
                socket.bind(new InetSocketAddress("127.66.0." + (1 + i % 8), 0));
                socket.connect(new InetSocketAddress(port.host(), port.port()), 1_000);
                socket.getOutputStream().write(clientHello);
            } catch (IOException e) {
                // Rejected or timed out; continue with the next connection.
                Thread.onSpinWait();
            }
            handshakes.incrementAndGet();
            LockSupport.parkNanos(HANDSHAKE_INTERVAL_NANOS);
            if (sockets.size() > OPEN_CONNECTIONS) {
                closeAll(List.of(sockets.remove()));
            }
        }
        closeAll(sockets);
    }

    private static void closeAll(Collection<Socket> sockets) {
        for (Socket socket : sockets) {
            try {
                socket.close();
            } catch (IOException e) {
                Thread.onSpinWait();
            }
        }
    }

    /** Writes until the deadline, and returns the longest gap between acknowledged writes in nanoseconds. */
    private static long longestWriteGap(MemoryServer server, long deadline) throws InterruptedException {
        long last = System.nanoTime();
        long maxGapNanos = 0;
        for (int i = 0; System.nanoTime() < deadline; i++) {
            if (server.write("flood-" + i, 200)) {
                long now = System.nanoTime();
                maxGapNanos = Math.max(maxGapNanos, now - last);
                last = now;
            }
        }
        return Math.max(maxGapNanos, System.nanoTime() - last);
    }

    private static void repeatUntil(long deadline, HostPort port, Attack attack) {
        while (System.nanoTime() < deadline && !Thread.interrupted()) {
            try {
                attack.run(port);
            } catch (IOException e) {
                // Rejected, as expected; reconnect immediately.
                Thread.onSpinWait();
            }
        }
    }

    private static void sendGarbage(HostPort port) throws IOException {
        try (Socket socket = new Socket(port.host(), port.port())) {
            socket.getOutputStream().write(new byte[] {-1, -1, -1, -1, -1, -1, -1, -1});
            socket.setSoTimeout(1_000);
            drain(socket.getInputStream());
        }
    }

    private static void requestStatus(HostPort port, AtomicInteger requests) throws IOException {
        try (Socket socket = new Socket(port.host(), port.port())) {
            socket.getOutputStream()
                    .write("GET /v1/status HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"
                            .getBytes(StandardCharsets.US_ASCII));
            socket.setSoTimeout(1_000);
            drain(socket.getInputStream());
            requests.incrementAndGet();
        }
    }

    private static void drain(InputStream in) throws IOException {
        byte[] buffer = new byte[8_192];
        while (in.read(buffer) >= 0) {
            Thread.onSpinWait();
        }
    }

    /** Sends the payload repeatedly, as fast as the server accepts it, without reading responses. */
    private static void floodWith(long deadline, HostPort port, byte[] payload) throws IOException {
        ByteArrayOutputStream batch = new ByteArrayOutputStream();
        for (int i = 0; i < 100; i++) {
            batch.write(payload);
        }
        try (Socket socket = new Socket(port.host(), port.port())) {
            OutputStream out = socket.getOutputStream();
            InputStream in = socket.getInputStream();
            while (System.nanoTime() < deadline) {
                out.write(batch.toByteArray());
                in.skipNBytes(in.available());
            }
        }
    }

    private static byte[] ping() throws IOException {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        MessageEncoder.ping().writeDelimitedTo(out);
        return out.toByteArray();
    }

    /** Opens connections that each send an incomplete line. */
    private static void holdConnections(long deadline, HostPort port) {
        List<Socket> sockets = new ArrayList<>();
        try {
            for (int i = 0; i < OPEN_CONNECTIONS; i++) {
                Socket socket = new Socket(port.host(), port.port());
                sockets.add(socket);
                socket.getOutputStream().write('G');
            }
            while (System.nanoTime() < deadline) {
                LockSupport.parkNanos(100_000_000);
            }
        } catch (IOException e) {
            // Rejected; the existing connections stay open.
            Thread.onSpinWait();
        } finally {
            closeAll(sockets);
        }
    }
}
