package org.haarbiter.dns.server;

/** Constants and big-endian accessors for the DNS wire format (RFC 1035 4, RFC 6891). Stateless. */
final class WireFormat {

    static final int HEADER_BYTES = 12;

    static final int CLASS_IN = 1;
    static final int CLASS_CH = 3;

    static final int TYPE_NS = 2;
    static final int TYPE_SOA = 6;
    static final int TYPE_TXT = 16;
    static final int TYPE_OPT = 41;
    static final int TYPE_TKEY = 249;
    static final int TYPE_TSIG = 250;
    static final int TYPE_IXFR = 251;
    static final int TYPE_AXFR = 252;
    static final int TYPE_ANY = 255;

    static final int NOERROR = 0;
    static final int FORMERR = 1;
    static final int SERVFAIL = 2;
    static final int NXDOMAIN = 3;
    static final int NOTIMP = 4;
    static final int REFUSED = 5;
    static final int BADVERS = 16;

    private WireFormat() {}

    static int getShort(byte[] bytes, int offset) {
        return ((bytes[offset] & 0xff) << 8) | (bytes[offset + 1] & 0xff);
    }

    static int getInt(byte[] bytes, int offset) {
        return (getShort(bytes, offset) << 16) | getShort(bytes, offset + 2);
    }

    /** Writes a 16-bit value and returns the next offset. */
    static int putShort(byte[] bytes, int offset, int value) {
        bytes[offset] = (byte) (value >>> 8);
        bytes[offset + 1] = (byte) value;
        return offset + 2;
    }

    /** Writes a 32-bit value and returns the next offset. */
    static int putInt(byte[] bytes, int offset, int value) {
        putShort(bytes, offset, value >>> 16);
        return putShort(bytes, offset + 2, value);
    }
}
