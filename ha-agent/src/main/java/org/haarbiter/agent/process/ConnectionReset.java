package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.Severity;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.transport.AddressCache;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resets the TCP connections on the server's port. Clients of an exiting server would otherwise wait until the kernel
 * has freed all its memory. Uses netlink socket diagnostics ({@code SOCK_DESTROY}), which need CAP_NET_ADMIN and a
 * kernel with CONFIG_INET_DIAG_DESTROY. Without them nothing is reset, and {@link #unavailable} reports why.
 *
 * <p>Thread-safe; calls are serialized.
 */
public final class ConnectionReset implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionReset.class);

    private static final int CAP_NET_ADMIN = 12;
    private static final int NETLINK_SOCK_DIAG = 4;
    private static final short SOCK_DIAG_BY_FAMILY = 20;
    private static final short SOCK_DESTROY = 21;
    private static final short NLMSG_ERROR = 2;
    private static final short NLMSG_DONE = 3;
    private static final short NLM_F_REQUEST = 1;
    private static final short NLM_F_ACK = 4;
    private static final short NLM_F_DUMP = 0x300;
    private static final int HEADER_BYTES = 16;
    private static final int REQUEST_BYTES = HEADER_BYTES + 56;
    private static final int ID_BYTES = 48;
    private static final int LOCAL_ADDRESS_OFFSET = 4;
    private static final int REMOTE_ADDRESS_OFFSET = 20;
    private static final int INODE_OFFSET = 68;
    private static final int RETRANSMISSIONS_OFFSET = 3;
    private static final int TIMER_OFFSET = 2;
    private static final int WINDOW_PROBE_TIMER = 4;
    private static final int EXTENSIONS_OFFSET = HEADER_BYTES + 2;
    private static final int INET_DIAG_INFO = 2;

    // Offsets in struct tcp_info (linux/tcp.h), plus the attribute's header. The last field exists since Linux 5.4.
    private static final int TCPI_UNACKED = 4 + 24;
    private static final int TCPI_LAST_ACK_RECV = 4 + 56;
    private static final int TCPI_BYTES_ACKED = 4 + 120;
    private static final int TCPI_SND_WND = 4 + 228;

    private static final int INET_DIAG_SKV6ONLY = 11;
    private static final int LISTEN_STATE = 10;
    private static final int ESTABLISHED_STATE = 1;
    private static final int SYN_SENT_STATE = 2;

    /**
     * The TCP states in which a client may be waiting at the other end: established, syn-recv, fin-wait 1 and 2,
     * close-wait, last-ack, closing.
     */
    private static final int OPEN_STATES = 1 << 1 | 1 << 3 | 1 << 4 | 1 << 5 | 1 << 8 | 1 << 9 | 1 << 11;

    private static final int BATCH_SIZE = 400;
    private static final int BUFFER_BYTES = 64 * 1024;
    private static final long RESPONSE_TIMEOUT_NANOS = 200_000_000;

    /** Applies only if the name was not resolved ahead. A fence may be waiting. */
    private static final long LOOKUP_TIMEOUT_NANOS = 500_000_000;

    private final int port;
    private final byte[][] addresses;
    private final Memory out = new Memory((long) BATCH_SIZE * REQUEST_BYTES);
    private final ByteBuffer outBytes = out.getByteBuffer(0, out.size()).order(ByteOrder.nativeOrder());
    private final Memory in = new Memory(BUFFER_BYTES);
    private final ByteBuffer inBytes = in.getByteBuffer(0, BUFFER_BYTES).order(ByteOrder.nativeOrder());
    private final Memory pollFd = new Memory(8);
    private final byte[] id = new byte[ID_BYTES];
    private final byte[] localAddress = new byte[16];
    private byte[] found = new byte[BATCH_SIZE * (ID_BYTES + 1)];
    private int foundCount;
    private boolean wildcardIpv4;
    private boolean wildcardIpv6;
    private boolean hasIpv6Listener;
    private boolean includeListeners;

    /** The inodes of the sockets to match; null to match by the server's port. */
    private @Nullable Set<Integer> outgoingInodes;

    private int fd = -1;
    private final @Nullable Problem unavailable;

    /**
     * Prepares to reset one server's connections, and tests whether the kernel supports that.
     *
     * @param server the address that the server's clients connect to; resolved now, not when the server exits
     */
    public ConnectionReset(HostPort server) {
        this.port = server.port();
        byte[][] found = {};
        Problem problem = null;
        try {
            InetAddress[] all = AddressCache.get(server, LOOKUP_TIMEOUT_NANOS).toArray(InetAddress[]::new);
            found = new byte[all.length][];
            for (int i = 0; i < all.length; i++) {
                found[i] = toIpv6(all[i].getAddress());
            }
        } catch (UnknownHostException e) {
            problem = cannotReset(
                    "the host of " + server + " cannot be resolved",
                    "Check the agent's address setting and the name service.");
        }
        this.addresses = found;
        this.unavailable = problem == null ? probeSupport() : problem;
    }

    private static Problem cannotReset(String cause, String remedy) {
        return Problem.warning(
                ProblemCode.CONNECTION_RESET_UNAVAILABLE,
                "The agent cannot reset client connections when the server dies: " + cause
                        + ". Clients will notice a crash later, by about 90 ms for each GB of the server's memory.",
                remedy);
    }

    private synchronized @Nullable Problem probeSupport() {
        try {
            fd = LibC.socket(LibC.AF_NETLINK, LibC.SOCK_RAW | LibC.SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
            pollFd.setInt(0, fd);
            pollFd.setShort(4, (short) LibC.POLLIN);
            // Destroy a socket that cannot exist: ENOENT means that the kernel has the operation. The kernel checks the
            // capability only after it has found a socket (sock_diag_destroy), so ENOENT says nothing about that.
            Arrays.fill(id, (byte) 0);
            id[0] = 0;
            id[1] = 1;
            writeRequest(0, SOCK_DESTROY, (short) (NLM_F_REQUEST | NLM_F_ACK), LibC.AF_INET, 0, id, 0);
            LibC.send(fd, out, REQUEST_BYTES, 0);
            int error = firstError();
            if (error == LibC.EPERM || error == LibC.EACCES || !ProcessTable.hasCapability(CAP_NET_ADMIN)) {
                // Containers normally have no capabilities, which must not leave their groups degraded.
                return ProcessTable.isInContainer()
                        ? cannotReset("it lacks CAP_NET_ADMIN", "This is expected in a container.")
                                .withSeverity(Severity.INFO)
                        : cannotReset(
                                "it lacks CAP_NET_ADMIN",
                                "Set AmbientCapabilities=CAP_NET_ADMIN in the agent's systemd unit.");
            }
            if (error != LibC.ENOENT) {
                return cannotReset(
                        "the kernel returns errno " + error, "Use a kernel built with CONFIG_INET_DIAG_DESTROY.");
            }
            return null;
        } catch (LastErrorException e) {
            return cannotReset(
                    "the kernel's socket diagnostics are unavailable (" + LibC.describe(e) + ")",
                    "Allow the agent to open AF_NETLINK sockets.");
        } catch (IOException e) {
            return cannotReset(
                    "its capabilities are unknown (" + ErrorText.of(e) + ")",
                    "Allow the agent to read /proc/self/status.");
        }
    }

    /** Why connections cannot be reset; null if they can. */
    public @Nullable Problem unavailable() {
        return unavailable;
    }

    /**
     * Resets the server's outgoing connections to another server's port. These are replication connections, and those
     * that it opens to kill its session on an unresponsive source.
     *
     * @param port the other server's port
     * @param owner the server; other processes' connections are not affected
     * @return the number of connections reset; -1 if they cannot be reset
     */
    public synchronized int resetOutgoing(int port, ServerProcess owner) {
        if (unavailable != null || fd < 0) {
            return -1;
        }
        try {
            Set<Integer> inodes = owner.sockets();
            outgoingInodes = inodes;
            foundCount = 0;
            discardResponses();
            find(LibC.AF_INET, OPEN_STATES | 1 << SYN_SENT_STATE, 0, port);
            find(LibC.AF_INET6, OPEN_STATES | 1 << SYN_SENT_STATE, 0, port);
            return destroyFound();
        } catch (LastErrorException | IOException e) {
            return -1;
        } finally {
            outgoingInodes = null;
        }
    }

    /** Resets the connections with these inodes, on any port. Does nothing if connections cannot be reset. */
    public synchronized void resetSockets(Set<Integer> inodes) {
        if (unavailable != null || fd < 0 || inodes.isEmpty()) {
            return;
        }
        IntConsumer collector = offset -> {
            if (inodes.contains(inBytes.getInt(offset + INODE_OFFSET))) {
                inBytes.get(offset + 4, id);
                add(inBytes.get(offset));
            }
        };
        resetCollected(collector, "the server's connections");
    }

    /** Resets all connections at a local address, on any port. Does nothing if connections cannot be reset. */
    synchronized void resetAt(InetAddress local) {
        if (unavailable != null || fd < 0) {
            return;
        }
        byte[] wanted = toIpv6(local.getAddress());
        IntConsumer collector = offset -> {
            byte family = inBytes.get(offset);
            inBytes.get(offset + 4, id);
            readLocalAddress(family);
            if (Arrays.equals(wanted, localAddress)) {
                add(family);
            }
        };
        resetCollected(collector, "the connections at " + local.getHostAddress());
    }

    /**
     * Resets the connections that other processes of this host have opened to the server's address, at their end. Does
     * nothing if connections cannot be reset.
     */
    public synchronized void resetLocalClients() {
        if (unavailable != null || fd < 0) {
            return;
        }
        Set<Integer> own;
        try {
            own = SocketTable.descriptors((int) ProcessHandle.current().pid()).keySet();
        } catch (IOException e) {
            LOG.warn("cannot reset the server's local clients: {}", ErrorText.of(e));
            return;
        }
        IntConsumer collector = offset -> {
            byte family = inBytes.get(offset);
            int inode = inBytes.getInt(offset + INODE_OFFSET);
            inBytes.get(offset + 4, id);
            byte[] remote = new byte[localAddress.length];
            readAddress(family, REMOTE_ADDRESS_OFFSET, remote);
            // A closed socket has no inode. It may still be delivering an earlier agent's fence.
            if (remotePort(offset) == port
                    && inode != 0
                    && !own.contains(inode)
                    && Arrays.stream(addresses).anyMatch(address -> Arrays.equals(address, remote))) {
                add(family);
            }
        };
        resetCollected(collector, "the server's local clients");
    }

    /** Offers every open connection to the collector, and resets those that it {@linkplain #add adds}. */
    private void resetCollected(IntConsumer collector, String subject) {
        try {
            foundCount = 0;
            discardResponses();
            dump(LibC.AF_INET, OPEN_STATES, 0, 0, collector);
            dump(LibC.AF_INET6, OPEN_STATES, 0, 0, collector);
            destroyFound();
        } catch (LastErrorException e) {
            LOG.warn("cannot reset {}: {}", subject, LibC.describe(e));
        }
    }

    /**
     * True if the server's port has listeners, but none that accepts connections at every local address of this IP
     * version. False if that is unknown.
     */
    public synchronized boolean lacksWildcardListener(boolean ipv6) {
        if (fd < 0) {
            return false;
        }
        List<Boolean> covering = new ArrayList<>();
        IntConsumer collector = offset -> {
            byte family = inBytes.get(offset);
            inBytes.get(offset + 4, id);
            covering.add(isWildcard(family) && (family == LibC.AF_INET ? !ipv6 : (ipv6 || !isIpv6Only(offset))));
        };
        try {
            discardResponses();
            dump(LibC.AF_INET, 1 << LISTEN_STATE, port, 0, collector);
            dump(LibC.AF_INET6, 1 << LISTEN_STATE, port, 0, collector);
        } catch (LastErrorException e) {
            LOG.warn("cannot list the listeners on port {}: {}", port, LibC.describe(e));
            return false;
        }
        return !covering.isEmpty() && !covering.contains(true);
    }

    /**
     * The remote ports of the server's clients whose hosts have left at least this many consecutive retransmissions or
     * window probes unanswered. A port that another client uses too is omitted, unless that one is as silent. Needs no
     * capability; empty if the kernel has no socket diagnostics.
     */
    public synchronized Set<Integer> unresponsiveClientPorts(int retransmissions) {
        if (fd < 0) {
            return Set.of();
        }
        Set<Integer> unresponsive = new HashSet<>();
        BitSet responsive = new BitSet();
        IntConsumer collector = offset -> {
            if (retransmissions(offset) >= retransmissions) {
                unresponsive.add(remotePort(offset));
            } else {
                responsive.set(remotePort(offset));
            }
        };
        try {
            discardResponses();
            dump(LibC.AF_INET, 1 << ESTABLISHED_STATE, port, 0, collector);
            dump(LibC.AF_INET6, 1 << ESTABLISHED_STATE, port, 0, collector);
        } catch (LastErrorException e) {
            LOG.warn("cannot list the connections on port {}: {}", port, LibC.describe(e));
            return Set.of();
        }
        unresponsive.removeIf(responsive::get);
        return unresponsive;
    }

    /**
     * Counts the established connections to the server from these remote ports that have fewer unanswered
     * retransmissions than this. Needs no capability. Returns -1 if the kernel does not show the server's sockets, as
     * behind a port mapping.
     */
    public synchronized int countResponsiveClients(Set<Integer> clientPorts, int retransmissions) {
        if (fd < 0) {
            return -1;
        }
        List<Integer> listeners = new ArrayList<>();
        List<Integer> clients = new ArrayList<>();
        IntConsumer collector = offset -> {
            if (inBytes.get(offset + 1) == LISTEN_STATE) {
                listeners.add(offset);
            } else if (clientPorts.contains(remotePort(offset)) && retransmissions(offset) < retransmissions) {
                clients.add(offset);
            }
        };
        try {
            discardResponses();
            dump(LibC.AF_INET, 1 << LISTEN_STATE | 1 << ESTABLISHED_STATE, port, 0, collector);
            dump(LibC.AF_INET6, 1 << LISTEN_STATE | 1 << ESTABLISHED_STATE, port, 0, collector);
        } catch (LastErrorException e) {
            LOG.warn("cannot list the connections on port {}: {}", port, LibC.describe(e));
            return -1;
        }
        return listeners.isEmpty() ? -1 : clients.size();
    }

    /**
     * The established connections to the server from these remote ports, by port. If clients share a port, the result
     * has the connection that has carried the most data. Needs no capability; empty if the kernel does not show the
     * server's sockets.
     */
    public synchronized Map<Integer, TcpDelivery> deliveries(Set<Integer> clientPorts) {
        if (fd < 0) {
            return Map.of();
        }
        Map<Integer, TcpDelivery> deliveries = new HashMap<>();
        IntConsumer collector = offset -> {
            int info = clientPorts.contains(remotePort(offset)) ? attributeOffset(offset, INET_DIAG_INFO) : -1;
            if (info >= 0 && inBytes.getShort(info) >= TCPI_BYTES_ACKED + Long.BYTES) {
                deliveries.merge(remotePort(offset), delivery(offset, info), (a, b) -> a.bytes() >= b.bytes() ? a : b);
            }
        };
        try {
            discardResponses();
            dump(LibC.AF_INET, 1 << ESTABLISHED_STATE, port, 0, true, collector);
            dump(LibC.AF_INET6, 1 << ESTABLISHED_STATE, port, 0, true, collector);
        } catch (LastErrorException e) {
            LOG.warn("cannot list the connections on port {}: {}", port, LibC.describe(e));
            return Map.of();
        }
        return deliveries;
    }

    private TcpDelivery delivery(int messageOffset, int infoOffset) {
        boolean windowClosed = inBytes.getShort(infoOffset) >= TCPI_SND_WND + Integer.BYTES
                ? inBytes.getInt(infoOffset + TCPI_SND_WND) == 0
                : inBytes.get(messageOffset + TIMER_OFFSET) == WINDOW_PROBE_TIMER;
        // A healthy host ignores a window probe within 500 ms of the previous one (tcp_invalid_ratelimit).
        boolean owesAck = windowClosed
                ? retransmissions(messageOffset) > 1
                : retransmissions(messageOffset) > 0 || inBytes.getInt(infoOffset + TCPI_UNACKED) > 0;
        return new TcpDelivery(
                inBytes.getLong(infoOffset + TCPI_BYTES_ACKED),
                owesAck ? Integer.toUnsignedLong(inBytes.getInt(infoOffset + TCPI_LAST_ACK_RECV)) : 0);
    }

    private int remotePort(int messageOffset) {
        return (inBytes.get(messageOffset + 6) & 0xff) << 8 | (inBytes.get(messageOffset + 7) & 0xff);
    }

    private int retransmissions(int messageOffset) {
        return inBytes.get(messageOffset + RETRANSMISSIONS_OFFSET) & 0xff;
    }

    private boolean isIpv6Only(int messageOffset) {
        int offset = attributeOffset(messageOffset, INET_DIAG_SKV6ONLY);
        return offset >= 0 && inBytes.get(offset + 4) != 0;
    }

    /** The offset of the header of a message's attribute; -1 if the message has none of this type. */
    private int attributeOffset(int messageOffset, int type) {
        int end = messageOffset - HEADER_BYTES + inBytes.getInt(messageOffset - HEADER_BYTES);
        int offset = messageOffset + INODE_OFFSET + 4;
        while (offset + 4 < end) {
            if (inBytes.getShort(offset + 2) == type) {
                return offset;
            }
            offset += Math.max(4, (inBytes.getShort(offset) + 3) & ~3);
        }
        return -1;
    }

    /** Counts the connections that {@link #reset} would reset now, without resetting any; -1 if that is unknown. */
    public synchronized int count() {
        if (unavailable != null || fd < 0) {
            return -1;
        }
        try {
            find(false, 0);
            return foundCount;
        } catch (LastErrorException e) {
            return -1;
        }
    }

    /** Resets all connections to the server's port and address. Returns their number; -1 if they cannot be reset. */
    public int reset() {
        return reset(false, () -> true);
    }

    /**
     * Resets the connections to the server from this port of any client. Returns their number; -1 if they cannot be
     * reset.
     */
    public synchronized int resetClient(int clientPort) {
        if (unavailable != null || fd < 0) {
            return -1;
        }
        try {
            find(false, clientPort);
            return destroyFound();
        } catch (LastErrorException e) {
            return -1;
        }
    }

    /**
     * Resets all connections to the server's port and address.
     *
     * @param withListeners whether to close its listeners too, so that new connections are refused
     * @param exiting whether the listeners belong to an exiting server. Evaluated after they are found; otherwise a
     *     restarted server could lose its listener permanently
     * @return the number of sockets destroyed; -1 if they cannot be destroyed
     */
    synchronized int reset(boolean withListeners, BooleanSupplier exiting) {
        if (unavailable != null || fd < 0) {
            return -1;
        }
        try {
            find(withListeners, 0);
            if (!exiting.getAsBoolean()) {
                // The process has fully exited, so all its sockets are closed.
                return 0;
            }
            return destroyFound();
        } catch (LastErrorException e) {
            return -1;
        }
    }

    private int destroyFound() {
        int destroyed = 0;
        while (destroyed < foundCount) {
            int batch = Math.min(BATCH_SIZE, foundCount - destroyed);
            for (int i = 0; i < batch; i++) {
                int offset = (destroyed + i) * (ID_BYTES + 1);
                writeRequest(i * REQUEST_BYTES, SOCK_DESTROY, NLM_F_REQUEST, found[offset], 0, found, offset + 1);
            }
            LibC.send(fd, out, (long) batch * REQUEST_BYTES, 0);
            destroyed += batch;
        }
        discardResponses();
        return destroyed;
    }

    /** Client port 0 matches any. */
    private void find(boolean withListeners, int clientPort) {
        foundCount = 0;
        wildcardIpv4 = false;
        wildcardIpv6 = false;
        hasIpv6Listener = false;
        includeListeners = withListeners;
        discardResponses();
        // The kernel dumps listeners first, so a wildcard listener is known before its connections are matched.
        if (clientPort == 0) {
            find(LibC.AF_INET, OPEN_STATES | 1 << LISTEN_STATE, port, 0);
        } else {
            // It omits them from a dump with a remote port.
            find(LibC.AF_INET, 1 << LISTEN_STATE, port, 0);
            find(LibC.AF_INET, OPEN_STATES, port, clientPort);
        }
        find(LibC.AF_INET6, 1 << LISTEN_STATE, port, 0);
        if (hasIpv6Listener) {
            find(LibC.AF_INET6, OPEN_STATES, port, clientPort);
        }
    }

    private void find(int family, int states, int localPort, int remotePort) {
        dump(family, states, localPort, remotePort, this::collectIfMatching);
    }

    /** Passes the offset of each socket's message in {@link #inBytes} to the collector. Port 0 matches any port. */
    private void dump(int family, int states, int localPort, int remotePort, IntConsumer collector) {
        dump(family, states, localPort, remotePort, false, collector);
    }

    private void dump(
            int family, int states, int localPort, int remotePort, boolean withTcpInfo, IntConsumer collector) {
        Arrays.fill(id, (byte) 0);
        id[0] = (byte) (localPort >> 8);
        id[1] = (byte) localPort;
        id[2] = (byte) (remotePort >> 8);
        id[3] = (byte) remotePort;
        writeRequest(0, SOCK_DIAG_BY_FAMILY, (short) (NLM_F_REQUEST | NLM_F_DUMP), family, states, id, 0);
        if (withTcpInfo) {
            outBytes.put(EXTENSIONS_OFFSET, (byte) (1 << (INET_DIAG_INFO - 1)));
        }
        LibC.send(fd, out, REQUEST_BYTES, 0);
        while (true) {
            int length = receive();
            if (length < 0) {
                return;
            }
            int offset = 0;
            while (offset + HEADER_BYTES <= length) {
                int size = inBytes.getInt(offset);
                short type = inBytes.getShort(offset + 4);
                if (type == NLMSG_DONE || type == NLMSG_ERROR || size < HEADER_BYTES) {
                    return;
                }
                if (type == SOCK_DIAG_BY_FAMILY && size >= HEADER_BYTES + INODE_OFFSET + 4) {
                    collector.accept(offset + HEADER_BYTES);
                }
                offset += (size + 3) & ~3;
            }
        }
    }

    private void collectIfMatching(int messageOffset) {
        byte family = inBytes.get(messageOffset);
        byte state = inBytes.get(messageOffset + 1);
        inBytes.get(messageOffset + 4, id);
        int foundPort = (id[0] & 0xff) << 8 | (id[1] & 0xff);
        Set<Integer> inodes = outgoingInodes;
        if (inodes != null) {
            if (foundPort != port && inodes.contains(inBytes.getInt(messageOffset + INODE_OFFSET))) {
                add(family);
            }
            return;
        }
        if (foundPort != port || !belongsToServer(family, state)) {
            return;
        }
        if (state == LISTEN_STATE && family == LibC.AF_INET6) {
            hasIpv6Listener = true;
        }
        if (state == LISTEN_STATE && !includeListeners) {
            return;
        }
        add(family);
    }

    private void add(byte family) {
        int offset = foundCount * (ID_BYTES + 1);
        if (offset + ID_BYTES + 1 > found.length) {
            found = Arrays.copyOf(found, found.length * 2);
        }
        found[offset] = family;
        System.arraycopy(id, 0, found, offset + 1, ID_BYTES);
        foundCount++;
    }

    private void readLocalAddress(byte family) {
        readAddress(family, LOCAL_ADDRESS_OFFSET, localAddress);
    }

    /** Copies an address from {@link #id}, in its IPv6 form. */
    private void readAddress(byte family, int idOffset, byte[] address) {
        if (family == LibC.AF_INET) {
            Arrays.fill(address, (byte) 0);
            address[10] = (byte) 0xff;
            address[11] = (byte) 0xff;
            System.arraycopy(id, idOffset, address, 12, 4);
        } else {
            System.arraycopy(id, idOffset, address, 0, 16);
        }
    }

    private boolean belongsToServer(byte family, byte state) {
        readLocalAddress(family);
        for (byte[] address : addresses) {
            if (Arrays.equals(address, localAddress)) {
                return true;
            }
        }
        // A wildcard listener on this port excludes any other listener on the server's address, so every local address
        // is the server's.
        if (state == LISTEN_STATE && isWildcard(family)) {
            if (family == LibC.AF_INET) {
                wildcardIpv4 = true;
            } else {
                wildcardIpv6 = true;
            }
        }
        return family == LibC.AF_INET ? wildcardIpv4 : wildcardIpv6;
    }

    private boolean isWildcard(byte family) {
        int last = family == LibC.AF_INET ? 8 : 20;
        for (int i = 4; i < last; i++) {
            if (id[i] != 0) {
                return false;
            }
        }
        return true;
    }

    private void writeRequest(int offset, short type, short flags, int family, int states, byte[] ids, int idOffset) {
        outBytes.putInt(offset, REQUEST_BYTES);
        outBytes.putShort(offset + 4, type);
        outBytes.putShort(offset + 6, flags);
        outBytes.putInt(offset + 8, 1);
        outBytes.putInt(offset + 12, 0);
        outBytes.put(offset + 16, (byte) family);
        outBytes.put(offset + 17, LibC.IPPROTO_TCP);
        outBytes.put(offset + 18, (byte) 0);
        outBytes.put(offset + 19, (byte) 0);
        outBytes.putInt(offset + 20, states);
        outBytes.put(offset + 24, ids, idOffset, ID_BYTES);
    }

    private int firstError() {
        int length = receive();
        if (length >= HEADER_BYTES + 4 && inBytes.getShort(4) == NLMSG_ERROR) {
            return -inBytes.getInt(HEADER_BYTES);
        }
        return 0;
    }

    private int receive() {
        long deadline = System.nanoTime() + RESPONSE_TIMEOUT_NANOS;
        while (System.nanoTime() - deadline < 0) {
            if (awaitReadable(10)) {
                return (int) LibC.recv(fd, in, BUFFER_BYTES, LibC.MSG_DONTWAIT);
            }
        }
        return -1;
    }

    private void discardResponses() {
        while (awaitReadable(0)) {
            if (LibC.recv(fd, in, BUFFER_BYTES, LibC.MSG_DONTWAIT) <= 0) {
                return;
            }
        }
    }

    private boolean awaitReadable(int timeoutMillis) {
        pollFd.setShort(6, (short) 0);
        return LibC.poll(pollFd, 1, timeoutMillis) > 0;
    }

    private static byte[] toIpv6(byte[] address) {
        if (address.length == 16) {
            return address;
        }
        byte[] mapped = new byte[16];
        mapped[10] = (byte) 0xff;
        mapped[11] = (byte) 0xff;
        System.arraycopy(address, 0, mapped, 12, 4);
        return mapped;
    }

    @Override
    public synchronized void close() {
        if (fd >= 0) {
            LibC.close(fd);
            fd = -1;
        }
    }
}
