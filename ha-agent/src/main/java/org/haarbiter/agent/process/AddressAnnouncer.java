package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Tells the other hosts of a subnet that a virtual IP is on this host: by gratuitous ARP (RFC 5227, section 2.3), or by
 * an unsolicited neighbour advertisement (RFC 4861, section 7.2.6). Without that, Linux clients need about 40 s to
 * notice a move. Needs CAP_NET_RAW. Not thread-safe.
 */
public final class AddressAnnouncer implements AutoCloseable {
    private static final int EAFNOSUPPORT = 97;
    private static final int SOCKADDR_LL_BYTES = 20;
    private static final byte[] BROADCAST_MAC = {-1, -1, -1, -1, -1, -1};
    private static final byte[] ALL_NODES_MAC = {0x33, 0x33, 0, 0, 0, 1};
    private static final int IPV6_HEADER_BYTES = 40;
    private static final short ADVERTISEMENT_BYTES = 32;
    private static final int OVERRIDE_FLAG = 0x2000_0000;

    /** Stays open, because closing a packet socket takes about 15 ms. */
    private int fd = -1;

    /** Opens the socket, unless it is open. Throws if the process may not. */
    public void open() throws IOException {
        try {
            if (fd < 0) {
                // With protocol 0 the socket receives nothing.
                fd = LibC.socket(LibC.AF_PACKET, LibC.SOCK_DGRAM | LibC.SOCK_CLOEXEC | LibC.SOCK_NONBLOCK, 0);
            }
        } catch (LastErrorException e) {
            boolean denied = e.getErrorCode() == LibC.EPERM || e.getErrorCode() == EAFNOSUPPORT;
            throw new IOException(
                    "cannot announce a virtual IP: "
                            + (denied ? "the process lacks CAP_NET_RAW or may not use AF_PACKET" : LibC.describe(e)),
                    e);
        }
    }

    /** Sends one announcement. Does not block. */
    public void announce(VirtualIp ip) throws IOException {
        open();
        byte[] address = ip.address().getAddress();
        try {
            if (address.length > 4) {
                send(fd, ip, neighbourAdvertisement(address, ip.mac()), LibC.ETH_P_IPV6, ALL_NODES_MAC);
            } else {
                sendArp(fd, ip, address);
            }
        } catch (LastErrorException e) {
            throw new IOException("cannot announce the virtual IP " + ip + ": " + LibC.describe(e), e);
        }
    }

    private static void send(int socket, VirtualIp ip, byte[] packet, short protocol, byte[] destination) {
        try (Memory payload = new Memory(packet.length);
                Memory target = new Memory(SOCKADDR_LL_BYTES)) {
            payload.write(0, packet, 0, packet.length);
            ByteBuffer link = target.getByteBuffer(0, SOCKADDR_LL_BYTES);
            link.order(ByteOrder.nativeOrder()).putShort(LibC.AF_PACKET);
            link.order(ByteOrder.BIG_ENDIAN).putShort(protocol);
            link.order(ByteOrder.nativeOrder()).putInt(ip.interfaceIndex());
            link.putShort((short) 0).put((byte) 0).put((byte) BROADCAST_MAC.length);
            link.put(destination).putShort((short) 0);
            LibC.sendto(socket, payload, packet.length, 0, target, SOCKADDR_LL_BYTES);
        }
    }

    /**
     * Broadcasts an ARP request for the address on a packet socket.
     *
     * @param sender the address itself for an announcement, and 0.0.0.0 for a probe
     */
    static void sendArp(int socket, VirtualIp ip, byte[] sender) {
        byte[] address = ip.address().getAddress();
        byte[] mac = ip.mac();
        ByteBuffer packet = ByteBuffer.allocate(28);
        packet.putShort((short) 1)
                .putShort(LibC.ETH_P_IP)
                .put((byte) mac.length)
                .put((byte) address.length);
        packet.putShort((short) 1)
                .put(mac)
                .put(sender)
                .put(new byte[mac.length])
                .put(address);
        send(socket, ip, packet.array(), LibC.ETH_P_ARP, BROADCAST_MAC);
    }

    private static byte[] neighbourAdvertisement(byte[] address, byte[] mac) {
        ByteBuffer packet = ByteBuffer.allocate(IPV6_HEADER_BYTES + ADVERTISEMENT_BYTES);
        // Receivers ignore any hop limit but 255. The destination is ff02::1.
        packet.putInt(6 << 28).putShort(ADVERTISEMENT_BYTES).put(LibC.ICMPV6).put((byte) 255);
        packet.put(address).putLong(0xff02L << 48).putLong(1);
        packet.put(LibC.NEIGHBOUR_ADVERTISEMENT)
                .put((byte) 0)
                .putShort((short) 0)
                .putInt(OVERRIDE_FLAG)
                .put(address);
        // Option 2, the target's link-layer address, one unit of 8 bytes long.
        packet.put((byte) 2).put((byte) 1).put(mac);
        // The checksum covers the length, the protocol, and everything from the source address on.
        int sum = ADVERTISEMENT_BYTES + LibC.ICMPV6;
        for (int offset = 8; offset < packet.capacity(); offset += 2) {
            sum += packet.getChar(offset);
            sum = (sum & 0xffff) + (sum >>> 16);
        }
        return packet.putShort(IPV6_HEADER_BYTES + 2, (short) ~sum).array();
    }

    @Override
    public void close() {
        if (fd >= 0) {
            LibC.close(fd);
            fd = -1;
        }
    }
}
