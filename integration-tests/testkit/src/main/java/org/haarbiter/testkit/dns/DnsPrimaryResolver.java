package org.haarbiter.testkit.dns;

import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import org.haarbiter.common.model.HostPort;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/**
 * Resolves one name on one DNS server. Each lookup is a single UDP query, without a cache or search list. Not
 * thread-safe.
 */
public final class DnsPrimaryResolver implements AutoCloseable {

    private static final int MAX_RESPONSE_BYTES = 4_096;

    private final Name name;
    private final int timeoutMillis;
    private final DatagramSocket socket;
    private final byte[] response = new byte[MAX_RESPONSE_BYTES];

    /** Creates a resolver whose socket is in the network namespace of the calling thread. */
    public DnsPrimaryResolver(HostPort server, Name name, Duration timeout) throws IOException {
        this.name = name;
        this.timeoutMillis = Math.toIntExact(timeout.toMillis());
        this.socket = new DatagramSocket();
        socket.connect(new InetSocketAddress(server.host(), server.port()));
    }

    /** The first address of the name; empty if the server reports none. */
    public Optional<String> resolve() throws IOException {
        Message query = Message.newQuery(Record.newRecord(name, Type.A, DClass.IN));
        byte[] wire = query.toWire();
        socket.send(new DatagramPacket(wire, wire.length));
        long deadline = System.nanoTime() + timeoutMillis * 1_000_000L;
        while (true) {
            long remainingMillis = (deadline - System.nanoTime()) / 1_000_000L;
            socket.setSoTimeout((int) Math.max(1, remainingMillis));
            DatagramPacket packet = new DatagramPacket(response, response.length);
            socket.receive(packet);
            Message message = new Message(Arrays.copyOf(response, packet.getLength()));
            if (message.getHeader().getID() != query.getHeader().getID()) {
                // Ignore a late response to a query that timed out.
                continue;
            }
            if (message.getRcode() != Rcode.NOERROR && message.getRcode() != Rcode.NXDOMAIN) {
                throw new IOException("DNS returned " + Rcode.string(message.getRcode()) + " for " + name);
            }
            for (Record answer : message.getSection(Section.ANSWER)) {
                if (answer instanceof ARecord a) {
                    return Optional.of(a.getAddress().getHostAddress());
                }
            }
            return Optional.empty();
        }
    }

    @Override
    public void close() {
        socket.close();
    }
}
