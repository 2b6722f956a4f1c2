package org.haarbiter.dns.rfc2136;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.haarbiter.common.model.HostPort;
import org.xbill.DNS.Message;
import org.xbill.DNS.Opcode;
import org.xbill.DNS.Record;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/** A scripted UDP and TCP server whose responses can be forged, late, truncated, malformed or missing. */
final class FakeDnsServer implements AutoCloseable {

    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Request(Message message, byte[] wire, boolean tcp) {
        boolean isUpdate() {
            return message.getHeader().getOpcode() == Opcode.UPDATE;
        }

        /** Whether the request belongs to a health check or the warm-up, which tests ignore. */
        boolean isProbe() {
            if (message.getQuestion().getName().toString().contains("warm-up")) {
                return true;
            }
            for (Record record : message.getSection(Section.PREREQ)) {
                if (isUpdate() && record.rdataToString().contains("update-check")) {
                    return true;
                }
            }
            return false;
        }
    }

    /** The server's TCP behaviour. */
    static final class TcpOptions {
        /** The server closes the connection after this many messages. */
        int maxMessagesPerConnection = Integer.MAX_VALUE;

        /** The TCP port is closed. */
        boolean tcpDisabled;

        /** Connections are accepted but get no response. */
        boolean tcpUnresponsive;
    }

    private final TcpOptions tcpOptions;
    private final AtomicInteger connections = new AtomicInteger();
    private final DatagramSocket udp;
    private final ServerSocket tcp;
    private final Function<Request, List<byte[]>> handler;
    private final CopyOnWriteArrayList<Request> requests = new CopyOnWriteArrayList<>();
    private final CopyOnWriteArrayList<Throwable> failures = new CopyOnWriteArrayList<>();

    FakeDnsServer(Function<Request, List<byte[]>> handler) throws IOException {
        this(handler, new TcpOptions());
    }

    FakeDnsServer(Function<Request, List<byte[]>> handler, TcpOptions tcpOptions) throws IOException {
        this.tcpOptions = tcpOptions;
        this.handler = handler;
        InetAddress loopback = InetAddress.getByAddress(new byte[] {127, 0, 0, 1});
        DatagramSocket udpSocket = null;
        ServerSocket tcpSocket = null;
        BindException bindFailure = null;
        for (int attempt = 0; attempt < 50 && udpSocket == null; attempt++) {
            tcpSocket = new ServerSocket(0, 50, loopback);
            try {
                udpSocket = new DatagramSocket(new InetSocketAddress(loopback, tcpSocket.getLocalPort()));
            } catch (BindException e) {
                bindFailure = e; // the port is taken for UDP; try another
                tcpSocket.close();
            }
        }
        if (udpSocket == null || tcpSocket == null) {
            throw new IOException("no port is free for both UDP and TCP", bindFailure);
        }
        this.udp = udpSocket;
        this.tcp = tcpSocket;
        start(this::serveUdp, "fake-dns-udp");
        if (tcpOptions.tcpDisabled) {
            tcp.close();
        } else if (!tcpOptions.tcpUnresponsive) {
            start(this::serveTcp, "fake-dns-tcp");
        }
    }

    /** The number of accepted TCP connections. */
    int connections() {
        return connections.get();
    }

    HostPort endpoint() {
        return new HostPort("127.0.0.1", udp.getLocalPort());
    }

    /** The received updates, in order. */
    List<Request> updates() {
        return requests.stream()
                .filter(request -> request.isUpdate() && !request.isProbe())
                .toList();
    }

    /** The received queries, in order, excluding the warm-up. */
    List<Request> queries() {
        return requests.stream()
                .filter(request -> !request.isUpdate()
                        && !request.isProbe()
                        && request.message().getQuestion().getType() != Type.SOA)
                .toList();
    }

    private interface Loop {
        void run() throws IOException;
    }

    private void start(Loop loop, String name) {
        Thread thread = new Thread(
                () -> {
                    try {
                        loop.run();
                    } catch (SocketException e) {
                        if (!udp.isClosed()) {
                            failures.add(e);
                        }
                    } catch (IOException | RuntimeException e) {
                        failures.add(e);
                    }
                },
                name);
        thread.setDaemon(true);
        thread.start();
    }

    private void serveUdp() throws IOException {
        byte[] buffer = new byte[65_535];
        while (true) {
            DatagramPacket packet = new DatagramPacket(buffer, buffer.length);
            udp.receive(packet);
            for (byte[] reply : handle(Arrays.copyOf(buffer, packet.getLength()), false)) {
                udp.send(new DatagramPacket(reply, reply.length, packet.getSocketAddress()));
            }
        }
    }

    private void serveTcp() throws IOException {
        while (true) {
            Socket socket = tcp.accept();
            connections.incrementAndGet();
            start(
                    () -> {
                        try (socket) {
                            DataInputStream in = new DataInputStream(socket.getInputStream());
                            DataOutputStream out = new DataOutputStream(socket.getOutputStream());
                            int lengthHighByte = in.read();
                            for (int i = 0; i < tcpOptions.maxMessagesPerConnection && lengthHighByte >= 0; i++) {
                                byte[] wire = new byte[lengthHighByte << 8 | in.readUnsignedByte()];
                                in.readFully(wire);
                                for (byte[] reply : handle(wire, true)) {
                                    out.writeShort(reply.length);
                                    out.write(reply);
                                }
                                lengthHighByte = in.read(); // the client closed the connection
                            }
                        } catch (SocketException clientTimedOut) {
                            // A client that times out closes its connection before the reply; its outcome shows that.
                        }
                    },
                    "fake-dns-connection");
        }
    }

    private List<byte[]> handle(byte[] wire, boolean overTcp) throws IOException {
        Request request = new Request(new Message(wire), wire, overTcp);
        requests.add(request);
        return handler.apply(request);
    }

    /** Stops the server, and fails the test if the server itself failed. */
    @Override
    public void close() throws IOException {
        udp.close();
        tcp.close();
        if (!failures.isEmpty()) {
            throw new AssertionError("the fake server failed", failures.get(0));
        }
    }
}
