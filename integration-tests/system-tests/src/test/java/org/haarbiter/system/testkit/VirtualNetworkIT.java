package org.haarbiter.system.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.system.RootPrivileges;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.server.MariadbServer;
import org.haarbiter.testkit.server.ServerSpec;
import org.haarbiter.testkit.server.SqlServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("components")
class VirtualNetworkIT {

    private static final int PORT = 24_700;
    private static final int PACKETS = 200;

    @BeforeEach
    void assumeNamespaces() {
        RootPrivileges.assumeNetworkNamespaces();
    }

    @Test
    void cutDropsTrafficUntilHealed() throws Exception {
        try (VirtualNetwork network = VirtualNetwork.open(List.of("a", "b", "c"))) {
            VirtualNetwork.Node a = network.host("a");
            VirtualNetwork.Node b = network.host("b");
            VirtualNetwork.Node c = network.host("c");
            ExecutorService threads = Executors.newCachedThreadPool(a.threadFactory("responder"));
            try (ServerSocket server = listen(a)) {
                threads.execute(() -> respond(server));

                assertThat(request(b, a)).isEqualTo(42);
                network.cut(a);
                assertThatThrownBy(() -> request(b, a)).isInstanceOf(SocketTimeoutException.class);
                network.heal(a);
                assertThat(request(b, a)).isEqualTo(42);

                network.cut(a, b);
                assertThatThrownBy(() -> request(b, a)).isInstanceOf(SocketTimeoutException.class);
                assertThat(request(c, a)).isEqualTo(42);
                network.heal(b);
                assertThat(request(b, a)).isEqualTo(42);

                network.cutFrom(b);
                assertThatThrownBy(() -> request(b, a)).isInstanceOf(SocketTimeoutException.class);
                network.healAll();
                assertThat(request(b, a)).isEqualTo(42);
            } finally {
                threads.shutdownNow();
            }
        }
    }

    @Test
    void partitionBlocksOnlyTrafficBetweenSides() throws Exception {
        try (VirtualNetwork network = VirtualNetwork.open(List.of("a", "b", "c"))) {
            VirtualNetwork.Node a = network.host("a");
            VirtualNetwork.Node b = network.host("b");
            VirtualNetwork.Node c = network.host("c");
            ExecutorService threads = Executors.newCachedThreadPool(a.threadFactory("responder"));
            try (ServerSocket server = listen(a)) {
                threads.execute(() -> respond(server));

                // An address resolution that begins during the partition may fail a connection after its end.
                assertThat(request(c, a)).isEqualTo(42);
                network.partition(List.of(a, b), List.of(c));
                assertThat(request(b, a)).isEqualTo(42);
                assertThatThrownBy(() -> request(c, a)).isInstanceOf(SocketTimeoutException.class);
                network.healAll();
                assertThat(request(c, a)).isEqualTo(42);
                network.partitionOneWay(List.of(a), List.of(c));
                assertThat(request(b, a)).isEqualTo(42);
                assertThatThrownBy(() -> request(c, a)).isInstanceOf(SocketTimeoutException.class);
                network.heal(c);
                assertThat(request(c, a)).isEqualTo(42);
                assertThatThrownBy(() -> network.partition(List.of(a, b), List.of(b)))
                        .isInstanceOf(IllegalArgumentException.class)
                        .hasMessageContaining("both sides");
            } finally {
                threads.shutdownNow();
            }
        }
    }

    @Test
    void lossyHostDropsRandomPacketsUntilHealed() throws Exception {
        try (VirtualNetwork network = VirtualNetwork.open(List.of("a", "b"))) {
            VirtualNetwork.Node a = network.host("a");
            try (DatagramSocket receiver = a.call(() -> new DatagramSocket(PORT, InetAddress.getByName(a.address())))) {
                // Send before enabling packet loss, because a lost ARP request would drop every packet queued behind
                // it.
                assertThat(countDelivered(network.host("b"), a, receiver)).isEqualTo(PACKETS);
                network.dropPackets(a, 50);
                assertThat(countDelivered(network.host("b"), a, receiver)).isBetween(PACKETS / 4, 3 * PACKETS / 4);
                network.heal(a);
                assertThat(countDelivered(network.host("b"), a, receiver)).isEqualTo(PACKETS);
            }
        }
    }

    @Test
    void everyTwoSitesHaveADelayedLink() throws Exception {
        try (VirtualNetwork network = VirtualNetwork.open(List.of("a", "b", "c"))) {
            List<VirtualNetwork.Node> hosts = network.hosts();
            Duration delay = Duration.ofMillis(20);
            network.delayBetween(hosts.stream().map(List::of).toList(), delay);
            for (int i = 0; i < hosts.size(); i++) {
                VirtualNetwork.Node host = hosts.get(i);
                ExecutorService threads = Executors.newCachedThreadPool(host.threadFactory("responder"));
                try (ServerSocket server = listen(host)) {
                    threads.execute(() -> respond(server));
                    long start = System.nanoTime();
                    assertThat(request(hosts.get((i + 1) % hosts.size()), host)).isEqualTo(42);
                    // The TCP handshake and the response take four one-way trips.
                    assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(delay.multipliedBy(4));
                } finally {
                    threads.shutdownNow();
                }
            }
            assertThatThrownBy(() -> network.cut(hosts.get(0), hosts.get(1))).hasMessageContaining("is delayed");
            network.cutAll(hosts.subList(1, 3));
            assertThatThrownBy(() -> request(hosts.get(0), hosts.get(2))).isInstanceOf(SocketTimeoutException.class);
        }
    }

    @Test
    void delayedHostRespondsLateButCompletely() throws Exception {
        try (VirtualNetwork network = VirtualNetwork.open(List.of("a", "b"))) {
            VirtualNetwork.Node a = network.host("a");
            VirtualNetwork.Node b = network.host("b");
            ExecutorService threads = Executors.newCachedThreadPool(a.threadFactory("responder"));
            try (ServerSocket server = listen(a)) {
                byte[] payload = new byte[3_000_000];
                new Random(1).nextBytes(payload);
                threads.execute(() -> send(server, payload));

                network.delay(a, Duration.ofMillis(60), Duration.ofMillis(20));
                long start = System.nanoTime();
                assertThat(read(b, a)).isEqualTo(payload);
                // The TCP handshake and the data take at least four one-way trips of 40 ms each.
                assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(120));
                assertThatThrownBy(() -> network.cut(a))
                        .isInstanceOf(IllegalStateException.class)
                        .hasMessageContaining("is delayed");

                network.heal(a);
                start = System.nanoTime();
                assertThat(read(b, a)).isEqualTo(payload);
                System.out.printf("3 MB undelayed: %.1f ms%n", (System.nanoTime() - start) / 1e6);
                network.cut(a);
                assertThatThrownBy(() -> read(b, a)).isInstanceOf(SocketTimeoutException.class);
            } finally {
                threads.shutdownNow();
            }
        }
    }

    @Test
    void serverIsReachableOnlyFromOtherNamespaces(@TempDir Path workDir) throws Exception {
        try (VirtualNetwork network = VirtualNetwork.open(List.of("db", "client"))) {
            VirtualNetwork.Node host = network.host("db");
            HostPort address = new HostPort(host.address(), 24_306);
            try (SqlServer server =
                    new MariadbServer(ServerSpec.of("db", address, 1, workDir).withHost(host))) {
                server.start();
                server.awaitReady(Duration.ofSeconds(60));
                server.enableWritesManually();

                WriteWorkload load = WriteWorkload.start(
                        new WriteWorkload.AnyMember(List.of(address)),
                        WriteWorkload.Config.of(2, 200).withHost(network.host("client")));
                load.awaitAcknowledged(20, Duration.ofSeconds(60));
                load.close();

                assertThat(load.findLostWrites(server)).isEmpty();
                assertThatThrownBy(() -> new Socket(address.host(), address.port()))
                        .isInstanceOf(IOException.class);
            }
        }
    }

    private static ServerSocket listen(VirtualNetwork.Node host) throws Exception {
        return host.call(() -> new ServerSocket(PORT, 50, InetAddress.getByName(host.address())));
    }

    private static void send(ServerSocket server, byte[] bytes) {
        while (!server.isClosed()) {
            try (Socket socket = server.accept()) {
                socket.getOutputStream().write(bytes);
            } catch (IOException e) {
                if (!server.isClosed()) {
                    throw new IllegalStateException("the sending host failed to accept a connection", e);
                }
            }
        }
    }

    private static byte[] read(VirtualNetwork.Node from, VirtualNetwork.Node to) throws Exception {
        return from.call(() -> {
            try (Socket socket = new Socket()) {
                socket.connect(new InetSocketAddress(to.address(), PORT), 2_000);
                socket.setSoTimeout(2_000);
                return socket.getInputStream().readAllBytes();
            }
        });
    }

    private static int countDelivered(VirtualNetwork.Node from, VirtualNetwork.Node to, DatagramSocket receiver)
            throws Exception {
        from.call(() -> {
            try (DatagramSocket socket = new DatagramSocket()) {
                for (int i = 0; i < PACKETS; i++) {
                    socket.send(new DatagramPacket(new byte[1], 1, InetAddress.getByName(to.address()), PORT));
                }
                return null;
            }
        });
        receiver.setSoTimeout(300);
        int count = 0;
        try {
            while (true) {
                receiver.receive(new DatagramPacket(new byte[1], 1));
                count++;
            }
        } catch (SocketTimeoutException e) {
            return count;
        }
    }

    private static void respond(ServerSocket server) {
        while (!server.isClosed()) {
            try (Socket socket = server.accept()) {
                socket.getOutputStream().write(42);
            } catch (IOException e) {
                if (!server.isClosed()) {
                    throw new IllegalStateException("the receiving host failed to accept a connection", e);
                }
            }
        }
    }

    private static int request(VirtualNetwork.Node from, VirtualNetwork.Node to) throws Exception {
        return from.call(() -> {
            try (Socket socket = new Socket()) {
                socket.connect(new InetSocketAddress(to.address(), PORT), 700);
                socket.setSoTimeout(700);
                return socket.getInputStream().read();
            }
        });
    }
}
