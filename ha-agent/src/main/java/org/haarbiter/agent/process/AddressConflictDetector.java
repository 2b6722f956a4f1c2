package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.IOException;
import java.net.Inet6Address;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Asks a subnet whether another host holds a virtual IP: by an ARP probe (RFC 5227, section 2.1.1), or by a neighbour
 * solicitation (RFC 4861, section 7.2.2). Both are answered to this host only, so they change no client's cache. Needs
 * CAP_NET_RAW. Never blocks. Not thread-safe.
 */
public final class AddressConflictDetector implements AutoCloseable {
    private static final int IPPROTO_IPV6 = 41;
    private static final int IPV6_MULTICAST_HOPS = 18;
    private static final int IPV6_MULTICAST_LOOP = 19;
    private static final int SOCKADDR_IN6_BYTES = 28;
    private static final byte NEIGHBOUR_SOLICITATION = (byte) 135;
    private static final int SOLICITED_FLAG = 0x40;
    private static final short ARP_REPLY = 2;
    private static final int PACKET_BYTES = 64;

    /** More than a socket's default buffer holds. */
    private static final int MAX_READS = 4_096;

    /** Opened by the first {@link #probe}, for the family of its address. A detector therefore serves one address. */
    private int fd = -1;

    /** Discards earlier responses, and sends a probe. */
    public void probe(VirtualIp ip) throws IOException {
        try {
            if (fd < 0) {
                open(ip);
            }
            receive();
            if (isIpv6(ip)) {
                solicit(ip);
            } else {
                AddressAnnouncer.sendArp(fd, ip, new byte[4]);
            }
        } catch (LastErrorException e) {
            close();
            throw new IOException("cannot probe for other holders of " + ip + ": " + LibC.describe(e), e);
        }
    }

    /** The MAC address of another host that has responded since the last call or probe; null if none has. */
    public @Nullable String otherHolder(VirtualIp ip) throws IOException {
        try {
            for (byte[] packet : receive()) {
                byte[] mac = isIpv6(ip) ? advertisedMac(packet, ip) : repliedMac(packet, ip);
                // Another interface of this host in the same subnet responds to ARP too.
                String text = mac == null ? null : HexFormat.ofDelimiter(":").formatHex(mac);
                if (text != null && !isLocal(text)) {
                    return text;
                }
            }
            return null;
        } catch (LastErrorException e) {
            throw new IOException("cannot read the responses for " + ip + ": " + LibC.describe(e), e);
        }
    }

    /** Removes the queued packets from the socket, and returns them. */
    private List<byte[]> receive() {
        List<byte[]> packets = new ArrayList<>();
        try (Memory buffer = new Memory(PACKET_BYTES)) {
            while (fd >= 0 && packets.size() < MAX_READS) {
                packets.add(buffer.getByteArray(0, (int) LibC.recv(fd, buffer, PACKET_BYTES, 0)));
            }
        } catch (LastErrorException e) {
            if (e.getErrorCode() != LibC.EAGAIN) {
                throw e;
            }
        }
        return packets;
    }

    private static boolean isIpv6(VirtualIp ip) {
        return ip.address() instanceof Inet6Address;
    }

    private void open(VirtualIp ip) {
        int flags = LibC.SOCK_CLOEXEC | LibC.SOCK_NONBLOCK;
        if (isIpv6(ip)) {
            fd = LibC.socket(LibC.AF_INET6, LibC.SOCK_RAW | flags, LibC.ICMPV6);
            // Receivers ignore any hop limit but 255.
            setOption(IPV6_MULTICAST_HOPS, 255);
            setOption(IPV6_MULTICAST_LOOP, 0);
        } else {
            ByteBuffer protocol = ByteBuffer.allocate(2).putShort(LibC.ETH_P_ARP);
            int networkOrder = protocol.order(ByteOrder.nativeOrder()).getChar(0);
            fd = LibC.socket(LibC.AF_PACKET, LibC.SOCK_DGRAM | flags, networkOrder);
        }
    }

    private void setOption(int name, int value) {
        try (Memory option = new Memory(Integer.BYTES)) {
            option.setInt(0, value);
            LibC.setsockopt(fd, IPPROTO_IPV6, name, option, Integer.BYTES);
        }
    }

    /** The kernel adds the IPv6 header and the checksum. */
    private void solicit(VirtualIp ip) {
        byte[] address = ip.address().getAddress();
        try (Memory payload = new Memory(32);
                Memory target = new Memory(SOCKADDR_IN6_BYTES)) {
            ByteBuffer packet = payload.getByteBuffer(0, payload.size());
            packet.put(NEIGHBOUR_SOLICITATION).put(new byte[7]).put(address);
            // Option 1, the source's link-layer address, one unit of 8 bytes long.
            packet.put((byte) 1).put((byte) 1).put(ip.mac());
            ByteBuffer group = target.getByteBuffer(0, SOCKADDR_IN6_BYTES);
            group.order(ByteOrder.nativeOrder()).putShort(LibC.AF_INET6).put(new byte[6]);
            // The solicited-node group: ff02::1:ff00:0/104, and the last three bytes of the address.
            group.order(ByteOrder.BIG_ENDIAN).putLong(0xff02L << 48).putInt(1).put((byte) 0xff);
            group.put(address, 13, 3).order(ByteOrder.nativeOrder()).putInt(ip.interfaceIndex());
            LibC.sendto(fd, payload, payload.size(), 0, target, SOCKADDR_IN6_BYTES);
        }
    }

    /** The sender of an ARP reply to this interface that claims the address; null for any other packet. */
    private static byte @Nullable [] repliedMac(byte[] packet, VirtualIp ip) {
        return contains(packet, 18, ip.mac())
                        && ByteBuffer.wrap(packet).getShort(6) == ARP_REPLY
                        && contains(packet, 14, ip.address().getAddress())
                ? Arrays.copyOfRange(packet, 8, 8 + LibC.MAC_BYTES)
                : null;
    }

    /** The link-layer address in a solicited advertisement of the address; null for any other packet. */
    private static byte @Nullable [] advertisedMac(byte[] packet, VirtualIp ip) {
        return packet.length >= 26 + LibC.MAC_BYTES
                        && packet[0] == LibC.NEIGHBOUR_ADVERTISEMENT
                        && (packet[4] & SOLICITED_FLAG) != 0
                        && contains(packet, 8, ip.address().getAddress())
                        && contains(packet, 24, new byte[] {2, 1})
                ? Arrays.copyOfRange(packet, 26, 26 + LibC.MAC_BYTES)
                : null;
    }

    private static boolean contains(byte[] packet, int offset, byte[] field) {
        int end = offset + field.length;
        return packet.length >= end && Arrays.equals(packet, offset, end, field, 0, field.length);
    }

    /** Uses sysfs, because {@link java.net.NetworkInterface} lists no interface without an IP address. */
    private static boolean isLocal(String mac) throws IOException {
        try (DirectoryStream<Path> devices = Files.newDirectoryStream(Path.of("/sys/class/net"))) {
            for (Path device : devices) {
                Path address = device.resolve("address");
                if (Files.exists(address) && Files.readString(address).strip().equals(mac)) {
                    return true;
                }
            }
            return false;
        }
    }

    @Override
    public void close() {
        if (fd >= 0) {
            LibC.close(fd);
            fd = -1;
        }
    }
}
