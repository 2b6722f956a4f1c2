package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.DatagramChannel;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;

/**
 * Makes the kernel withhold a server's replies once neither the server nor its agent has sent anything for a while. A
 * server that was paused together with its agent would otherwise acknowledge waiting writes as it resumes, before the
 * agent can fence it.
 *
 * <p>The gate is an nftables table, which needs CAP_NET_ADMIN. It outlives the process, because systemd's watchdog
 * kills an agent that resumes from such a pause. In the notation of nft(8), its output chain is as follows:
 *
 * <pre>
 * RENEWAL                        jump first_packet
 * RENEWAL                        update &#64;open_short  update &#64;armed
 * RENEWAL udp length 9           update &#64;open_long
 * RENEWAL udp length != 9        delete &#64;open_long
 * REPLY tcp flags psh &#64;open_long   update &#64;open_long
 * REPLY tcp flags psh &#64;open_short  update &#64;open_short
 * REPLY CLOSED                   jump first_packet
 * REPLY CLOSED &#64;armed            tcp flags ! rst  oiftype != loopback  drop
 * </pre>
 *
 * <p>RENEWAL is the agent's datagram to the server's port, and REPLY a segment from that port, at the server's address
 * or a virtual IP. Each set holds at most the port, which expires from all but {@code armed}. The gate is CLOSED while
 * neither open set holds it. The server's own traffic keeps it open, so a pause of the agent alone stops no client,
 * unless the gate is {@linkplain Timeouts#strict strict}. Changing the table for each renewal instead would make other
 * firewall tools retry their changes.
 *
 * <p>Only an agent or its stop hook opens a closed gate. It withholds replication too, so the server may have been
 * replaced meanwhile. A table that is restored from saved rules must not cut a server off, though. The chain
 * {@code first_packet} therefore deletes the source port of its first packet from {@code armed}. Its counter is not
 * saved, and in a table that has an agent, that packet is a renewal.
 *
 * <p>{@link #shut} replaces the table with one that has only the last rule, without its conditions on the sets.
 * Thread-safe.
 */
public final class ReplyGate implements Closeable {
    private static final int NETLINK_NETFILTER = 12;
    private static final int BUFFER_BYTES = 8192;
    private static final int HEADER_BYTES = 16;

    // linux/netfilter/nfnetlink.h and nf_tables.h. The numbers of attributes are named where they are used.
    private static final int SUBSYSTEM = 10;
    private static final int ERROR = 2;
    private static final int BATCH_BEGIN = 16;
    private static final int BATCH_END = 17;
    private static final int NEW_TABLE = SUBSYSTEM << 8;
    private static final int GET_TABLE = SUBSYSTEM << 8 | 1;
    private static final int DELETE_TABLE = SUBSYSTEM << 8 | 2;
    private static final int NEW_CHAIN = SUBSYSTEM << 8 | 3;
    private static final int NEW_RULE = SUBSYSTEM << 8 | 6;
    private static final int NEW_SET = SUBSYSTEM << 8 | 9;
    private static final int GET_SET = SUBSYSTEM << 8 | 10;
    private static final int REQUEST = 0x1;
    private static final int REQUEST_CREATE_APPEND = 0xc01;
    private static final int NESTED = 0x8000;
    private static final int FAMILY_INET = 1;
    private static final byte FAMILY_IPV4 = 2;
    private static final byte FAMILY_IPV6 = 10;
    private static final int HOOK_OUTPUT = 3;
    private static final int SET_TIMEOUT_DYNAMIC = 0x30;
    private static final int TYPE_PORT = 13;
    private static final int META_OUTPUT_TYPE = 9;
    private static final int META_FAMILY = 15;
    private static final int META_PROTOCOL = 16;
    private static final int NETWORK_HEADER = 1;
    private static final int TRANSPORT_HEADER = 2;
    private static final int REGISTER = 1;
    private static final int VERDICT_DROP = 0;
    private static final int VERDICT_JUMP = -3;

    private static final byte TCP = 6;
    private static final byte UDP = 17;
    private static final int TCP_FLAGS_OFFSET = 13;
    private static final byte TCP_RST = 0x4;
    private static final byte TCP_PSH = 0x8;
    private static final short LOOPBACK = 772;
    private static final String CHAIN = "output";
    private static final String FIRST_PACKET_CHAIN = "first_packet";
    private static final String OPEN_LONG = "open_long";
    private static final String OPEN_SHORT = "open_short";
    private static final String ARMED = "armed";
    private static final int SET_UPDATE = 1;
    private static final int SET_DELETE = 2;
    /** The length of a datagram with one byte, including its header. */
    private static final byte[] LONG_RENEWAL = {0, 9};

    /**
     * The gate's times, in ms.
     *
     * @param longMillis the gate closes after this long without a {@link #renew} or any data from the server
     * @param shortMillis the same after a short renewal
     * @param strict true if the server's data does not count, so that the gate also closes if only the agent fails
     */
    public record Timeouts(long longMillis, long shortMillis, boolean strict) {}

    private final InetSocketAddress server;
    private final Timeouts timeouts;
    private final DatagramChannel renewals;

    /**
     * Installs a gate, in place of any that the server has. It has no effect before the first {@link #renew}.
     *
     * @param server an address of this host, and the server's port
     * @param virtualIps the other addresses at which clients reach the server
     * @throws IOException if the kernel or the process's privileges do not allow it
     */
    public ReplyGate(InetSocketAddress server, List<InetAddress> virtualIps, Timeouts timeouts) throws IOException {
        this.server = server;
        this.timeouts = timeouts;
        this.renewals = DatagramChannel.open();
        try {
            renewals.bind(new InetSocketAddress(server.getAddress(), 0)).configureBlocking(false);
            commit(deletion(server), creation(server, virtualIps, timeouts));
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    /**
     * Installs a gate that stays closed until it is replaced or removed, in place of any that the server has.
     *
     * @param listeners the addresses to cover; an address may be the wildcard
     * @throws IOException as the constructor does
     */
    public static void shut(InetSocketAddress server, List<InetSocketAddress> listeners) throws IOException {
        byte[] table = table(server);
        List<byte[]> rules = listeners.stream()
                .map(listener -> dropping(isReplyFrom(listener)))
                .toList();
        commit(deletion(server), create(NEW_TABLE, table), outputChain(table), outputRules(table, rules));
    }

    /** True if any process has installed a gate for this server. False without the privileges to find out. */
    public static boolean exists(InetSocketAddress server) {
        return request(message(GET_TABLE, REQUEST, FAMILY_INET, table(server))) == 0;
    }

    /**
     * True if the kernel says that this server has no gate that renewals open. False after an error, such as a lack of
     * file descriptors.
     */
    public static boolean isAbsent(InetSocketAddress server) {
        return request(message(GET_SET, REQUEST, FAMILY_INET, table(server), text(2, ARMED))) == LibC.ENOENT;
    }

    /**
     * Removes the server's gate, if any. TCP then delivers the replies that it has withheld, unless their connections
     * were reset.
     */
    public static void remove(InetSocketAddress server) throws IOException {
        commit(deletion(server));
    }

    private static void commit(byte[]... changes) throws IOException {
        int errno = request(join(message(BATCH_BEGIN, REQUEST, 0), join(changes), message(BATCH_END, REQUEST, 0)));
        if (errno != 0) {
            throw new IOException(
                    errno == LibC.EPERM ? "the agent lacks CAP_NET_ADMIN" : "nftables returns errno " + errno);
        }
    }

    /** Returns the errno; 0 on success. */
    private static int request(byte[] messages) {
        int fd = -1;
        try (Memory memory = new Memory(Math.max(BUFFER_BYTES, messages.length))) {
            fd = LibC.socket(LibC.AF_NETLINK, LibC.SOCK_RAW | LibC.SOCK_CLOEXEC, NETLINK_NETFILTER);
            memory.write(0, messages, 0, messages.length);
            LibC.send(fd, memory, messages.length, 0);
            // The kernel has processed the messages before send returns, and does not respond to a successful change.
            LibC.recv(fd, memory, BUFFER_BYTES, LibC.MSG_DONTWAIT);
            return memory.getShort(Integer.BYTES) == ERROR ? -memory.getInt(HEADER_BYTES) : 0;
        } catch (LastErrorException e) {
            return e.getErrorCode() == LibC.EAGAIN ? 0 : e.getErrorCode();
        } finally {
            if (fd >= 0) {
                LibC.close(fd);
            }
        }
    }

    /** The attribute with which the table, chain, set and rule messages all begin. */
    private static byte[] table(InetSocketAddress server) {
        return text(
                1,
                "ha_arbiter_" + server.getPort() + "_"
                        + HexFormat.of().formatHex(server.getAddress().getAddress()));
    }

    /** Creates the table first, because deleting a missing one would fail the batch. */
    private static byte[] deletion(InetSocketAddress server) {
        return join(create(NEW_TABLE, table(server)), message(DELETE_TABLE, REQUEST, FAMILY_INET, table(server)));
    }

    private static byte[] creation(InetSocketAddress server, List<InetAddress> virtualIps, Timeouts timeouts) {
        byte[] table = table(server);
        byte[] sourcePort = load(TRANSPORT_HEADER, 0, 2);
        byte[] destinationPort = load(TRANSPORT_HEADER, 2, 2);
        byte[] firstPacket = verdict(number(1, VERDICT_JUMP), text(2, FIRST_PACKET_CHAIN));
        // The register, the largest modulus, and the type "counter", which starts at 0.
        byte[] count = expression("numgen", number(1, REGISTER), number(2, -1), number(3, 0));
        byte[] disarm = join(count, compare(true, new byte[Integer.BYTES]), sourcePort, change(SET_DELETE, ARMED));

        byte[] renewal = join(
                isFrom(server.getAddress()),
                isLoopback(true),
                meta(META_PROTOCOL),
                compare(true, UDP),
                destinationPort,
                compare(true, port(server)));
        byte[] length = load(TRANSPORT_HEADER, 4, 2);
        List<byte[]> rules = new ArrayList<>(List.of(
                join(renewal, firstPacket),
                join(renewal, change(SET_UPDATE, OPEN_SHORT), change(SET_UPDATE, ARMED)),
                join(renewal, length, compare(true, LONG_RENEWAL), destinationPort, change(SET_UPDATE, OPEN_LONG)),
                join(renewal, length, compare(false, LONG_RENEWAL), destinationPort, change(SET_DELETE, OPEN_LONG))));
        for (InetAddress address : Stream.concat(Stream.of(server.getAddress()), virtualIps.stream())
                .toList()) {
            byte[] reply = isReplyFrom(new InetSocketAddress(address, server.getPort()));
            byte[] hasData = join(hasTcpFlag(TCP_PSH, true), sourcePort);
            for (String open : timeouts.strict() ? List.<String>of() : List.of(OPEN_LONG, OPEN_SHORT)) {
                rules.add(join(reply, hasData, isIn(open, true), change(SET_UPDATE, open)));
            }
            byte[] closed = join(reply, isIn(OPEN_LONG, false), isIn(OPEN_SHORT, false));
            rules.add(join(closed, firstPacket));
            rules.add(dropping(join(closed, isIn(ARMED, true))));
        }
        return join(
                create(NEW_TABLE, table),
                outputChain(table),
                set(table, OPEN_LONG, timeouts.longMillis()),
                set(table, OPEN_SHORT, timeouts.shortMillis()),
                set(table, ARMED, 0),
                create(NEW_CHAIN, table, text(3, FIRST_PACKET_CHAIN)),
                create(NEW_RULE, table, text(2, FIRST_PACKET_CHAIN), nested(4, disarm)),
                outputRules(table, rules));
    }

    /** The condition REPLY. It leaves the source port in the register. */
    private static byte[] isReplyFrom(InetSocketAddress listener) {
        return join(
                listener.getAddress().isAnyLocalAddress() ? join() : isFrom(listener.getAddress()),
                meta(META_PROTOCOL),
                compare(true, TCP),
                load(TRANSPORT_HEADER, 0, 2),
                compare(true, port(listener)));
    }

    /** The agent's own connection is local, and a reset must reach the client. */
    private static byte[] dropping(byte[] condition) {
        return join(condition, hasTcpFlag(TCP_RST, false), isLoopback(false), verdict(number(1, VERDICT_DROP)));
    }

    private static byte[] outputChain(byte[] table) {
        // The name, the hook with its priority, and the type.
        return create(
                NEW_CHAIN, table, text(3, CHAIN), nested(4, number(1, HOOK_OUTPUT), number(2, 0)), text(7, "filter"));
    }

    private static byte[] outputRules(byte[] table, List<byte[]> rules) {
        return join(rules.stream()
                .map(rule -> create(NEW_RULE, table, text(2, CHAIN), nested(4, rule)))
                .toArray(byte[][]::new));
    }

    private static byte[] port(InetSocketAddress server) {
        return ByteBuffer.allocate(Short.BYTES)
                .putShort((short) server.getPort())
                .array();
    }

    /** A set of ports, which never expire if the timeout is 0. */
    private static byte[] set(byte[] table, String name, long timeoutMillis) {
        byte[] timeout = ByteBuffer.allocate(Long.BYTES).putLong(timeoutMillis).array();
        // The name, the flags, the key's type and length, an ID, and the timeout.
        return create(
                NEW_SET,
                table,
                text(2, name),
                number(3, SET_TIMEOUT_DYNAMIC),
                number(4, TYPE_PORT),
                number(5, Short.BYTES),
                number(10, 1),
                attribute(11, timeout));
    }

    // Expressions. Each loads the register, or tests it.

    private static byte[] isFrom(InetAddress address) {
        byte[] ip = address.getAddress();
        boolean ipv4 = ip.length == 4;
        return join(
                meta(META_FAMILY),
                compare(true, ipv4 ? FAMILY_IPV4 : FAMILY_IPV6),
                load(NETWORK_HEADER, ipv4 ? 12 : 8, ip.length),
                compare(true, ip));
    }

    private static byte[] isLoopback(boolean loopback) {
        ByteBuffer type = ByteBuffer.allocate(Short.BYTES).order(ByteOrder.nativeOrder());
        return join(
                meta(META_OUTPUT_TYPE),
                compare(loopback, type.putShort(LOOPBACK).array()));
    }

    private static byte[] load(int header, int offset, int length) {
        return expression("payload", number(1, REGISTER), number(2, header), number(3, offset), number(4, length));
    }

    private static byte[] meta(int key) {
        return expression("meta", number(1, REGISTER), number(2, key));
    }

    private static byte[] compare(boolean equal, byte... bytes) {
        return expression("cmp", number(1, REGISTER), number(2, equal ? 0 : 1), value(3, bytes));
    }

    private static byte[] hasTcpFlag(byte flag, boolean set) {
        // The source and destination registers, the length, and the operands of AND and XOR.
        byte[] mask = expression(
                "bitwise", number(1, REGISTER), number(2, REGISTER), number(3, 1), value(4, flag), value(5, (byte) 0));
        return join(load(TRANSPORT_HEADER, TCP_FLAGS_OFFSET, 1), mask, compare(!set, (byte) 0));
    }

    private static byte[] isIn(String set, boolean member) {
        return expression("lookup", text(1, set), number(2, REGISTER), number(5, member ? 0 : 1));
    }

    private static byte[] change(int operation, String set) {
        return expression("dynset", text(1, set), number(3, operation), number(4, REGISTER));
    }

    private static byte[] verdict(byte[]... attributes) {
        // The verdict register, and its value.
        return expression("immediate", number(1, 0), nested(2, nested(2, attributes)));
    }

    private static byte[] expression(String name, byte[]... attributes) {
        return nested(1, text(1, name), nested(2, attributes));
    }

    // The encoding of netlink. Headers are in the host's byte order, and numbers in the network's.

    private static byte[] create(int type, byte[]... attributes) {
        return message(type, REQUEST_CREATE_APPEND, FAMILY_INET, attributes);
    }

    private static byte[] message(int type, int flags, int family, byte[]... attributes) {
        byte[] body = join(new byte[] {(byte) family, 0, 0, SUBSYSTEM}, join(attributes));
        ByteBuffer message = ByteBuffer.allocate(HEADER_BYTES + body.length).order(ByteOrder.nativeOrder());
        message.putInt(message.capacity()).putShort((short) type).putShort((short) flags);
        return message.putLong(0).put(body).array();
    }

    private static byte[] value(int type, byte... bytes) {
        return nested(type, attribute(1, bytes));
    }

    private static byte[] number(int type, int value) {
        return attribute(type, ByteBuffer.allocate(Integer.BYTES).putInt(value).array());
    }

    private static byte[] text(int type, String value) {
        return attribute(type, (value + "\0").getBytes(StandardCharsets.US_ASCII));
    }

    private static byte[] nested(int type, byte[]... attributes) {
        return attribute(type | NESTED, join(attributes));
    }

    private static byte[] attribute(int type, byte[] payload) {
        int length = 4 + payload.length;
        ByteBuffer padded = ByteBuffer.allocate((length + 3) & ~3).order(ByteOrder.nativeOrder());
        return padded.putShort((short) length)
                .putShort((short) type)
                .put(payload)
                .array();
    }

    private static byte[] join(byte[]... parts) {
        ByteBuffer all = ByteBuffer.allocate(
                Stream.of(parts).mapToInt(part -> part.length).sum());
        Stream.of(parts).forEach(all::put);
        return all.array();
    }

    public InetSocketAddress server() {
        return server;
    }

    public Timeouts timeouts() {
        return timeouts;
    }

    /** Opens the gate, and selects its long or its short timeout. Does not block. */
    public void renew(boolean longTimeout) throws IOException {
        renewals.send(ByteBuffer.allocate(longTimeout ? 1 : 2), server);
    }

    /** Ends the renewals, and leaves the gate in place. */
    @Override
    public void close() throws IOException {
        renewals.close();
    }
}
