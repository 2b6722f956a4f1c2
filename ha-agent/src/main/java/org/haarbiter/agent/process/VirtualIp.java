package org.haarbiter.agent.process;

import com.sun.jna.LastErrorException;
import com.sun.jna.Memory;
import io.netty.util.NetUtil;
import java.io.IOException;
import java.math.BigInteger;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InterfaceAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * A virtual IP address on the Ethernet interface that is in its subnet. It is assigned as a /32 or /128, so that it
 * changes no route. Changes use rtnetlink(7), need CAP_NET_ADMIN, and may block while another process reconfigures the
 * network. Immutable.
 */
public final class VirtualIp {
    private static final int NETLINK_ROUTE = 0;
    private static final short RTM_NEWADDR = 20;
    private static final short RTM_DELADDR = 21;
    private static final int NLM_F_REQUEST_ACK = 0x5;
    private static final int NLM_F_CREATE_REPLACE = 0x500;
    private static final short IFA_ADDRESS = 1;
    private static final short IFA_LOCAL = 2;
    private static final short IFA_CACHEINFO = 6;

    /** Duplicate address detection would find the previous holder, and disable the address. */
    private static final byte IFA_F_NODAD = 2;

    private static final int HEADER_BYTES = 16;
    private static final int BUFFER_BYTES = 256;
    private static final int ENODEV = 19;
    private static final int EADDRNOTAVAIL = 99;

    private final InetAddress address;
    private final String interfaceName;
    private final int interfaceIndex;
    private final byte[] mac;
    private final boolean carrier;

    private VirtualIp(InetAddress address, NetworkInterface device, byte[] mac) throws SocketException {
        this.address = address;
        this.interfaceName = device.getName();
        this.interfaceIndex = device.getIndex();
        this.mac = mac;
        // On Linux this needs both IFF_UP and IFF_RUNNING.
        this.carrier = device.isUp();
    }

    /**
     * Finds the address's interface. Needs no privileges.
     *
     * @throws IOException if no interface is in its subnet, or if the address is not free for use as a virtual IP
     */
    public static VirtualIp locate(InetAddress address) throws IOException {
        String text = NetUtil.toAddressString(address);
        List<String> subnets = new ArrayList<>();
        VirtualIp found = null;
        for (NetworkInterface device : Collections.list(NetworkInterface.getNetworkInterfaces())) {
            byte[] mac;
            try {
                if (device.isLoopback()) {
                    continue;
                }
                mac = device.getHardwareAddress();
            } catch (SocketException e) {
                // A container's device may vanish at any time after it was listed.
                if (stillExists(device)) {
                    throw e;
                }
                continue;
            }
            for (InterfaceAddress own : device.getInterfaceAddresses()) {
                int hostBits = 8 * own.getAddress().getAddress().length - own.getNetworkPrefixLength();
                if (hostBits == 0 || own.getAddress().isLinkLocalAddress()) {
                    continue;
                }
                String subnet = NetUtil.toAddressString(own.getAddress()) + "/" + own.getNetworkPrefixLength() + " on "
                        + device.getName();
                if (own.getAddress().equals(address)) {
                    throw new IOException(
                            "the virtual IP " + text + " is already a regular address of this host (" + subnet + ")");
                }
                if (address.equals(own.getBroadcast()) || isSubnetBroadcast(address, own.getAddress(), hostBits)) {
                    throw new IOException("the virtual IP " + text + " is the broadcast address of " + subnet);
                }
                if (mac != null && mac.length == LibC.MAC_BYTES) {
                    subnets.add(subnet);
                    if (found == null && inSameSubnet(address, own.getAddress(), hostBits)) {
                        found = new VirtualIp(address, device, mac);
                    }
                }
            }
        }
        if (found == null) {
            throw new IOException(
                    "the virtual IP " + text + " is outside the subnets of this host's Ethernet interfaces ("
                            + (subnets.isEmpty() ? "none" : String.join(", ", subnets)) + ")");
        }
        return found;
    }

    private static boolean stillExists(NetworkInterface device) throws SocketException {
        NetworkInterface current = NetworkInterface.getByName(device.getName());
        return current != null && current.getIndex() == device.getIndex();
    }

    /**
     * Linux treats an IPv4 subnet's last address as a broadcast address even if the interface has none set, except in
     * a /31.
     */
    static boolean isSubnetBroadcast(InetAddress address, InetAddress own, int hostBits) {
        return address instanceof Inet4Address
                && hostBits > 1
                && inSameSubnet(address, own, hostBits)
                && new BigInteger(1, address.getAddress()).add(BigInteger.ONE).getLowestSetBit() >= hostBits;
    }

    private static boolean inSameSubnet(InetAddress first, InetAddress second, int hostBits) {
        return first.getAddress().length == second.getAddress().length
                && new BigInteger(1, first.getAddress())
                        .shiftRight(hostBits)
                        .equals(new BigInteger(1, second.getAddress()).shiftRight(hostBits));
    }

    /** The address. */
    public InetAddress address() {
        return address;
    }

    /** True if the interface was up and had a carrier when it was {@linkplain #locate located}. */
    public boolean hasCarrier() {
        return carrier;
    }

    int interfaceIndex() {
        return interfaceIndex;
    }

    byte[] mac() {
        return mac.clone();
    }

    /** True if this host has the address now. */
    public boolean isAssigned() throws IOException {
        return NetworkInterface.getByInetAddress(address) != null;
    }

    /** Throws if this process may not change addresses. Changes nothing. */
    public void checkPermission() throws IOException {
        // No interface has index 0. The kernel checks the permission first.
        requireSuccess("manage", request(RTM_DELADDR, 0, 0), ENODEV);
    }

    /**
     * Adds the address, or renews it. The kernel removes it up to about a second after its lifetime.
     *
     * @param lifetimeSeconds at least 1
     */
    public void assign(int lifetimeSeconds) throws IOException {
        requireSuccess("add", request(RTM_NEWADDR, interfaceIndex, lifetimeSeconds), 0);
    }

    /**
     * Resets the TCP connections at the address, and then removes it. In the other order no reset would reach a waiting
     * client.
     */
    public void remove(ConnectionReset connections) throws IOException {
        connections.resetAt(address);
        requireSuccess("remove", request(RTM_DELADDR, interfaceIndex, 0), EADDRNOTAVAIL);
        // The server would keep a connection that arrived in between, and its locks, until a timeout.
        connections.resetAt(address);
    }

    private void requireSuccess(String verb, int errno, int harmlessErrno) throws IOException {
        if (errno != 0 && errno != harmlessErrno) {
            throw new IOException("cannot " + verb + " the virtual IP " + this + ": "
                    + (errno == LibC.EPERM ? "the process lacks CAP_NET_ADMIN" : "errno " + errno));
        }
    }

    /** Returns the errno of the request; 0 on success. */
    private int request(short type, int index, int lifetimeSeconds) {
        byte[] bytes = address.getAddress();
        boolean ipv6 = bytes.length > 4;
        try (Memory memory = new Memory(BUFFER_BYTES)) {
            ByteBuffer message = memory.getByteBuffer(0, BUFFER_BYTES).order(ByteOrder.nativeOrder());
            message.putInt(0).putShort(type);
            message.putShort((short) (NLM_F_REQUEST_ACK | (type == RTM_NEWADDR ? NLM_F_CREATE_REPLACE : 0)));
            message.putInt(1).putInt(0);
            message.put((byte) (ipv6 ? LibC.AF_INET6 : LibC.AF_INET)).put((byte) (8 * bytes.length));
            message.put(ipv6 ? IFA_F_NODAD : 0).put((byte) 0).putInt(index);
            message.putShort((short) (4 + bytes.length)).putShort(IFA_LOCAL).put(bytes);
            message.putShort((short) (4 + bytes.length)).putShort(IFA_ADDRESS).put(bytes);
            if (type == RTM_NEWADDR) {
                // A preferred lifetime of 0 keeps an IPv6 address from becoming the source of outgoing connections.
                message.putShort((short) 20).putShort(IFA_CACHEINFO);
                message.putInt(ipv6 ? 0 : lifetimeSeconds)
                        .putInt(lifetimeSeconds)
                        .putLong(0);
            }
            message.putInt(0, message.position());
            int fd = LibC.socket(LibC.AF_NETLINK, LibC.SOCK_RAW | LibC.SOCK_CLOEXEC, NETLINK_ROUTE);
            try {
                LibC.send(fd, memory, message.position(), 0);
                // The kernel has queued its acknowledgement before send returns.
                LibC.recv(fd, memory, BUFFER_BYTES, LibC.MSG_DONTWAIT);
                return -memory.getInt(HEADER_BYTES);
            } finally {
                LibC.close(fd);
            }
        } catch (LastErrorException e) {
            return e.getErrorCode();
        }
    }

    /** The address and its interface, for a message. */
    @Override
    public String toString() {
        return NetUtil.toAddressString(address) + " on " + interfaceName;
    }
}
