package org.haarbiter.dns.server;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Address;

/**
 * An IP network. All addresses are stored as 128 bits, with IPv4 mapped to {@code ::ffff:a.b.c.d}. Immutable.
 *
 * @param high the first 64 bits of the network address
 * @param low the last 64 bits of the network address
 * @param prefixBits the prefix length, 0 to 128
 */
public record Cidr(long high, long low, int prefixBits) {

    static final long IPV4_LOW = 0xffff_0000_0000L;
    static final int IPV4_BITS = 96;

    /**
     * Parses {@code 10.1.0.0/16} or {@code fd00:1::/32}; a bare address is a single-host network.
     *
     * @throws IllegalArgumentException if the text is not a valid network
     */
    public static Cidr parse(String text) {
        Cidr network = tryParse(text);
        if (network == null) {
            throw new IllegalArgumentException(
                    "'" + text + "' (must be ADDRESS/BITS, such as 10.1.0.0/16 or fd00:1::/32)");
        }
        if (network.high != (network.high & highMask(network.prefixBits))
                || network.low != (network.low & lowMask(network.prefixBits))) {
            throw new IllegalArgumentException("'" + text + "' (has host bits set after the first "
                    + text.substring(text.indexOf('/') + 1) + "; must be the first address of the network)");
        }
        return network;
    }

    private static @Nullable Cidr tryParse(String text) {
        int slash = text.indexOf('/');
        String literal = slash < 0 ? text : text.substring(0, slash);
        byte[] ipv4 = Address.toByteArray(literal, Address.IPv4);
        byte[] address = ipv4 == null ? Address.toByteArray(literal, Address.IPv6) : ipv4;
        if (address == null) {
            return null;
        }
        int maxBits = ipv4 == null ? 128 : 32;
        int bits = maxBits;
        if (slash >= 0) {
            String digits = text.substring(slash + 1);
            if (!digits.matches("[0-9]{1,3}")) {
                return null;
            }
            bits = Integer.parseInt(digits);
        }
        if (bits > maxBits) {
            return null;
        }
        return new Cidr(high(address), low(address), ipv4 == null ? bits : bits + IPV4_BITS);
    }

    /** The first 64 bits of an address of 4 or 16 bytes. */
    static long high(byte[] address) {
        return address.length == 4 ? 0 : readLong(address, 0);
    }

    /** The last 64 bits of an address of 4 or 16 bytes. */
    static long low(byte[] address) {
        return address.length == 4 ? IPV4_LOW | (WireFormat.getInt(address, 0) & 0xffff_ffffL) : readLong(address, 8);
    }

    private static long readLong(byte[] address, int offset) {
        return ((long) WireFormat.getInt(address, offset) << 32)
                | (WireFormat.getInt(address, offset + 4) & 0xffff_ffffL);
    }

    static long highMask(int prefixBits) {
        return prefixBits == 0 ? 0 : prefixBits >= 64 ? -1L : -1L << (64 - prefixBits);
    }

    static long lowMask(int prefixBits) {
        return prefixBits <= 64 ? 0 : -1L << (128 - prefixBits);
    }

    boolean contains(long addressHigh, long addressLow) {
        return (addressHigh & highMask(prefixBits)) == high && (addressLow & lowMask(prefixBits)) == low;
    }

    boolean isIpv4() {
        return prefixBits >= IPV4_BITS && high == 0 && (low & ~0xffff_ffffL) == IPV4_LOW;
    }

    /** Whether any of the networks contains the address. */
    static boolean anyContains(List<Cidr> networks, long addressHigh, long addressLow) {
        for (int i = 0; i < networks.size(); i++) {
            if (networks.get(i).contains(addressHigh, addressLow)) {
                return true;
            }
        }
        return false;
    }

    /** Formats the network as {@code ADDRESS/BITS}, which {@link #parse} accepts. */
    @Override
    public String toString() {
        byte[] address = new byte[isIpv4() ? 4 : 16];
        if (isIpv4()) {
            WireFormat.putInt(address, 0, (int) low);
        } else {
            WireFormat.putInt(address, 0, (int) (high >>> 32));
            WireFormat.putInt(address, 4, (int) high);
            WireFormat.putInt(address, 8, (int) (low >>> 32));
            WireFormat.putInt(address, 12, (int) low);
        }
        try {
            return InetAddress.getByAddress(address).getHostAddress() + "/"
                    + (isIpv4() ? prefixBits - IPV4_BITS : prefixBits);
        } catch (UnknownHostException e) {
            throw new AssertionError("an address of " + address.length + " bytes", e);
        }
    }
}
