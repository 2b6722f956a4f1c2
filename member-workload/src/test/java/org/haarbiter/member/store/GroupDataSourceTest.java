package org.haarbiter.member.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.dns.DnsResolver;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Section;

class GroupDataSourceTest {
    private volatile List<String> addresses = List.of("127.0.0.1");

    /** Responds to each query with the name's current addresses. */
    private void serveDns(DatagramSocket socket) {
        try {
            while (true) {
                DatagramPacket packet = new DatagramPacket(new byte[512], 512);
                socket.receive(packet);
                Message query = new Message(Arrays.copyOf(packet.getData(), packet.getLength()));
                Message response = new Message(query.getHeader().getID());
                response.getHeader().setFlag(Flags.QR);
                response.addRecord(query.getQuestion(), Section.QUESTION);
                for (String address : addresses) {
                    response.addRecord(
                            new ARecord(query.getQuestion().getName(), DClass.IN, 0, InetAddress.getByName(address)),
                            Section.ANSWER);
                }
                byte[] wire = response.toWire();
                socket.send(new DatagramPacket(wire, wire.length, packet.getSocketAddress()));
            }
        } catch (IOException e) {
            // The test has ended.
        }
    }

    /** Changes the DNS record as soon as a client has connected. The client gets no response. */
    private Socket moveOnceConnected(ServerSocket hungServer) {
        try {
            Socket client = hungServer.accept();
            addresses = List.of("127.0.0.2");
            return client;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void errorNamesUnreachableDnsServer() {
        DnsResolver resolver = new DnsResolver(List.of(new HostPort("127.0.0.1", 1)));
        assertThatThrownBy(() -> resolver.resolve("a-rw.example"))
                .hasMessageContaining("DNS server 127.0.0.1:1 did not respond");
    }

    @Test
    void connectReportsReplacedAddressButNotRotatedAddresses() throws Exception {
        try (DatagramSocket dns = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            DaemonThreads.create("dns", () -> serveDns(dns)).start();
            // Repeating the server retries a query that times out on a busy host.
            GroupDataSource source = new GroupDataSource(
                    new DnsResolver(Collections.nCopies(30, new HostPort("127.0.0.1", dns.getLocalPort()))),
                    new HostPort("a-ro.example", 1),
                    new Credentials("member", "x"),
                    null);
            AtomicInteger moves = new AtomicInteger();
            source.setMoveListener(moves::incrementAndGet);
            assertThatThrownBy(source::getConnection).isInstanceOf(SQLException.class);

            addresses = List.of("127.0.0.2", "127.0.0.1");
            assertThat(source.hasMoved()).isFalse();
            assertThatThrownBy(source::getConnection).isInstanceOf(SQLException.class);
            assertThat(moves).hasValue(0);

            addresses = List.of("127.0.0.3");
            assertThatThrownBy(source::getConnection).isInstanceOf(SQLException.class);
            assertThat(moves).hasValue(1);
        }
    }

    /** Models a hung primary that the arbiter replaces while the service is connecting. */
    @Test
    void abortsConnectToHungServerWhenDnsChanges() throws Exception {
        InetAddress loopback = InetAddress.getLoopbackAddress();
        try (DatagramSocket dns = new DatagramSocket(0, loopback);
                ServerSocket hungServer = new ServerSocket(0, 5, loopback)) {
            DaemonThreads.create("dns", () -> serveDns(dns)).start();
            GroupDataSource source = new GroupDataSource(
                    new DnsResolver(List.of(new HostPort("127.0.0.1", dns.getLocalPort()))),
                    new HostPort("a-rw.example", hungServer.getLocalPort()),
                    new Credentials("member", "x"),
                    null);
            CompletableFuture<Socket> connected = CompletableFuture.supplyAsync(() -> moveOnceConnected(hungServer));
            assertThatThrownBy(source::getConnection)
                    .hasMessageContaining("a-rw.example now resolves to another address");
            connected.join().close();
        }
    }
}
