package org.haarbiter.bench;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.Arrays;
import org.haarbiter.common.model.HostPort;
import org.jspecify.annotations.Nullable;

/** Exchanges raw packets with a DNS server. Stateless and thread-safe. */
final class DnsExchange {

    private static final int TIMEOUT_MILLIS = 3_000;
    /** How long to wait for an answer when the correct behaviour is not to answer. */
    private static final int NO_RESPONSE_MILLIS = 300;

    private DnsExchange() {}

    /** Sends a query over UDP and returns the response, or null after a timeout of 3 s. */
    static byte @Nullable [] udp(HostPort server, byte[] query) throws IOException {
        return udp(server, query, TIMEOUT_MILLIS);
    }

    /** True if the server sends no response to the packet. */
    static boolean isIgnored(HostPort server, byte[] packet) throws IOException {
        return udp(server, packet, NO_RESPONSE_MILLIS) == null;
    }

    private static byte @Nullable [] udp(HostPort server, byte[] query, int timeoutMillis) throws IOException {
        try (DatagramSocket socket = new DatagramSocket()) {
            socket.connect(InetAddress.getByName(server.host()), server.port());
            socket.setSoTimeout(timeoutMillis);
            socket.send(new DatagramPacket(query, query.length));
            DatagramPacket packet = new DatagramPacket(new byte[65_535], 65_535);
            socket.receive(packet);
            return Arrays.copyOf(packet.getData(), packet.getLength());
        } catch (SocketTimeoutException e) {
            return null;
        }
    }

    static Socket connect(HostPort server) throws IOException {
        Socket socket = new Socket();
        socket.connect(new InetSocketAddress(server.host(), server.port()), TIMEOUT_MILLIS);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.setTcpNoDelay(true);
        return socket;
    }

    /** Prepends the two-byte length that DNS over TCP requires. */
    static byte[] frame(byte[] query) {
        byte[] framed = new byte[2 + query.length];
        framed[0] = (byte) (query.length >>> 8);
        framed[1] = (byte) query.length;
        System.arraycopy(query, 0, framed, 2, query.length);
        return framed;
    }

    /** Reads the next length-prefixed response from a TCP connection. */
    static byte[] receive(Socket socket) throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] response = new byte[in.readUnsignedShort()];
        in.readFully(response);
        return response;
    }

    /** Sends a query over a new TCP connection and returns the response. */
    static byte[] tcp(HostPort server, byte[] query) throws IOException {
        try (Socket socket = connect(server)) {
            socket.getOutputStream().write(frame(query));
            return receive(socket);
        }
    }
}
