package org.haarbiter.dns.server;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.net.FreeEndpoint;
import org.haarbiter.common.polling.Eventually;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;

/** A zone, settings and a loopback client for the DNS server's tests. */
final class DnsFixtures {

    static final String ZONE = "db.test.";
    static final StartOfAuthority AUTHORITY = new StartOfAuthority("ns1", "hostmaster", 60, 5, 86_400, 1, 30);
    private static final int TIMEOUT_MILLIS = 10_000;

    private DnsFixtures() {}

    static RecordSet aRecords(int ttlSeconds, String... addresses) {
        return new RecordSet(RecordType.A, ttlSeconds, hosts(addresses));
    }

    static List<RecordData> hosts(String... addresses) {
        return Arrays.stream(addresses).<RecordData>map(RecordData.Host::new).toList();
    }

    /** A zone with every supported kind of record. */
    static ZoneContents zone(long serial) {
        return ZoneContents.of(ZONE, serial, AUTHORITY, List.of("ns1", "ns2.example."))
                .put("ns1", aRecords(30, "127.0.0.1"))
                .put("orders-rw", aRecords(1, "10.0.0.1"))
                .put("orders-ro", aRecords(1, "10.0.0.2", "10.0.0.3", "10.0.0.4"))
                .put("six", new RecordSet(RecordType.AAAA, 1, hosts("fd00::1", "fd00::2")))
                .put(
                        "_mysql._tcp.orders",
                        new RecordSet(RecordType.SRV, 5, List.of(new RecordData.Service(1, 2, 3306, "orders-rw"))))
                .put(
                        "text",
                        List.of(
                                new RecordSet(RecordType.TXT, 7, List.of(new RecordData.Text(List.of("one", "two")))),
                                aRecords(3, "10.0.0.9")))
                .put("alias", alias("orders-rw"))
                .put("twice", alias("alias"))
                .put("outside", alias("www.example.org."))
                .put("nowhere", alias("missing"))
                .put("loop-a", alias("loop-b"))
                .put("loop-b", alias("loop-a"))
                .put("*.wild", aRecords(1, "10.0.0.77"))
                .put("deep.under.wild", aRecords(1, "10.0.0.78"))
                .build();
    }

    /** A record set with a default address and one each for the regions north and south. */
    static RecordSet regional(String defaultAddress, String north, String south) {
        TreeMap<String, List<RecordData>> byRegion = new TreeMap<>();
        byRegion.put("north", hosts(north));
        byRegion.put("south", hosts(south));
        return new RecordSet(RecordType.A, 1, hosts(defaultAddress), byRegion);
    }

    static RecordSet alias(String target) {
        return new RecordSet(RecordType.CNAME, 1, List.of(new RecordData.Alias(target)));
    }

    static HostPort freeEndpoint() {
        try {
            return FreeEndpoint.at("127.0.0.1");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static DnsServerSettings settings(HostPort listen) {
        return settings(listen, new DnsServerSettings.RateLimit(0, List.of()), null);
    }

    static DnsServerSettings settings(
            HostPort listen, DnsServerSettings.RateLimit rateLimit, @Nullable Path regionsFile) {
        return new DnsServerSettings(
                List.of(listen),
                1,
                "m1.test",
                List.of(ZONE, "other.test"),
                rateLimit,
                new DnsServerSettings.TcpLimits(100, 20, 600_000),
                "000102030405060708090a0b0c0d0e0f",
                regionsFile == null ? List.of() : List.of("north", "south"),
                regionsFile,
                DnsServerSettings.ALL_NETWORKS);
    }

    static Message newQuery(String name, int type) {
        return Message.newQuery(Record.newRecord(Name.fromConstantString(name), type, DClass.IN));
    }

    /** Sends the query over UDP and parses the response with dnsjava. */
    static Message resolve(HostPort server, Message query) throws IOException {
        byte[] response = queryUdp(server, query.toWire());
        if (response == null) {
            throw new AssertionError("no response to " + query);
        }
        return new Message(response);
    }

    static Message resolve(HostPort server, String name, int type) throws IOException {
        return resolve(server, newQuery(name, type));
    }

    /** Sends the query over UDP. Returns null if a later query is answered first, which means this one was dropped. */
    static byte @Nullable [] queryUdp(HostPort server, byte[] query) throws IOException {
        byte[] marker = newQuery("marker." + ZONE, org.xbill.DNS.Type.A).toWire();
        marker[0] = (byte) (query.length > 0 ? ~query[0] : 0x55);
        try (DatagramSocket socket = new DatagramSocket(0, InetAddress.getLoopbackAddress())) {
            socket.connect(InetAddress.getByName(server.host()), server.port());
            socket.setSoTimeout(TIMEOUT_MILLIS);
            socket.send(new DatagramPacket(query, query.length));
            socket.send(new DatagramPacket(marker, marker.length));
            byte[] found = null;
            DatagramPacket packet = new DatagramPacket(new byte[65_535], 65_535);
            while (true) {
                socket.receive(packet);
                byte[] response = Arrays.copyOf(packet.getData(), packet.getLength());
                if (response.length > 1 && response[0] == marker[0] && response[1] == marker[1]) {
                    return found;
                }
                found = response;
            }
        }
    }

    /** Sends the query over TCP and returns the raw response. */
    static byte[] queryTcp(HostPort server, byte[] query) throws IOException {
        try (Socket socket = connect(server)) {
            send(socket, query);
            return receive(socket);
        }
    }

    static Socket connect(HostPort server) throws IOException {
        Socket socket = new Socket();
        socket.connect(new InetSocketAddress(server.host(), server.port()), TIMEOUT_MILLIS);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        return socket;
    }

    static void send(Socket socket, byte[] query) throws IOException {
        DataOutputStream out = new DataOutputStream(socket.getOutputStream());
        byte[] framed = new byte[2 + query.length];
        framed[0] = (byte) (query.length >>> 8);
        framed[1] = (byte) query.length;
        System.arraycopy(query, 0, framed, 2, query.length);
        out.write(framed);
    }

    static byte[] receive(Socket socket) throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] response = new byte[in.readUnsignedShort()];
        in.readFully(response);
        return response;
    }

    static void await(String description, BooleanSupplier condition) {
        Eventually.await(description, Duration.ofSeconds(30)).until(condition::getAsBoolean);
    }
}
