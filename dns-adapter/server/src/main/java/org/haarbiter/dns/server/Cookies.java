package org.haarbiter.dns.server;

/**
 * Creates and verifies server cookies that interoperate between servers with the same secret (RFC 9018). A valid cookie
 * proves that the client receives packets sent to its address. Immutable.
 */
final class Cookies {

    static final int CLIENT_BYTES = 8;
    static final int SERVER_BYTES = 16;
    static final int SECRET_BYTES = 16;

    private static final int VERSION = 1;
    private static final int MAX_AGE_SECONDS = 3_600;
    private static final int RENEW_AGE_SECONDS = 1_800;
    private static final int MAX_AHEAD_SECONDS = 300;

    private final long key0;
    private final long key1;

    /**
     * Creates the cookie generator.
     *
     * @param secret the secret, 16 bytes
     */
    Cookies(byte[] secret) {
        if (secret.length != SECRET_BYTES) {
            throw new IllegalArgumentException("cookie secret: " + secret.length + " bytes (must be 16)");
        }
        key0 = readLongLe(secret, 0);
        key1 = readLongLe(secret, 8);
    }

    /**
     * Writes the server cookie for a client cookie.
     *
     * @param cookie holds the 8-byte client cookie, followed by space for 16 more bytes
     * @param seconds the Unix time in seconds
     */
    void write(byte[] cookie, int offset, long high, long low, long seconds) {
        cookie[offset + 8] = VERSION;
        cookie[offset + 9] = 0;
        cookie[offset + 10] = 0;
        cookie[offset + 11] = 0;
        WireFormat.putInt(cookie, offset + 12, (int) seconds);
        long hash = hash(cookie, offset, high, low);
        for (int i = 0; i < 8; i++) {
            cookie[offset + 16 + i] = (byte) (hash >>> (8 * i));
        }
    }

    /** Whether the 24 bytes are a client cookie and an unexpired server cookie issued for it and this address. */
    boolean isValid(byte[] cookie, int offset, long high, long low, long seconds) {
        if (cookie[offset + 8] != VERSION) {
            return false;
        }
        int age = age(cookie, offset, seconds);
        return age <= MAX_AGE_SECONDS
                && age >= -MAX_AHEAD_SECONDS
                && readLongLe(cookie, offset + 16) == hash(cookie, offset, high, low);
    }

    /** Whether a valid cookie is recent enough not to need renewal. */
    boolean isFresh(byte[] cookie, int offset, long seconds) {
        return age(cookie, offset, seconds) <= RENEW_AGE_SECONDS;
    }

    /** The cookie's age, computed modulo 2^32 seconds (RFC 9018 4.3). */
    private static int age(byte[] cookie, int offset, long seconds) {
        return (int) seconds - WireFormat.getInt(cookie, offset + 12);
    }

    /** The hash over client cookie, version, reserved bytes, time stamp and the client's address. */
    private long hash(byte[] cookie, int offset, long high, long low) {
        SipHash hash = new SipHash(key0, key1);
        hash.update(readLongLe(cookie, offset));
        hash.update(readLongLe(cookie, offset + 8));
        if (high == 0 && low >>> 32 == Cidr.IPV4_LOW >>> 32) {
            return hash.finish(Integer.reverseBytes((int) low) & 0xffff_ffffL, 20);
        }
        hash.update(Long.reverseBytes(high));
        hash.update(Long.reverseBytes(low));
        return hash.finish(0, 32);
    }

    private static long readLongLe(byte[] bytes, int offset) {
        long value = 0;
        for (int i = 7; i >= 0; i--) {
            value = (value << 8) | (bytes[offset + i] & 0xff);
        }
        return value;
    }

    /** SipHash-2-4 (Aumasson and Bernstein 2012). */
    private static final class SipHash {
        private long v0;
        private long v1;
        private long v2;
        private long v3;

        SipHash(long key0, long key1) {
            v0 = 0x736f6d6570736575L ^ key0;
            v1 = 0x646f72616e646f6dL ^ key1;
            v2 = 0x6c7967656e657261L ^ key0;
            v3 = 0x7465646279746573L ^ key1;
        }

        void update(long word) {
            v3 ^= word;
            round();
            round();
            v0 ^= word;
        }

        /** Returns the hash; {@code tail} holds the bytes after the last full word. */
        long finish(long tail, int length) {
            update(tail | ((long) length << 56));
            v2 ^= 0xff;
            round();
            round();
            round();
            round();
            return v0 ^ v1 ^ v2 ^ v3;
        }

        private void round() {
            v0 += v1;
            v1 = Long.rotateLeft(v1, 13) ^ v0;
            v0 = Long.rotateLeft(v0, 32);
            v2 += v3;
            v3 = Long.rotateLeft(v3, 16) ^ v2;
            v0 += v3;
            v3 = Long.rotateLeft(v3, 21) ^ v0;
            v2 += v1;
            v1 = Long.rotateLeft(v1, 17) ^ v2;
            v2 = Long.rotateLeft(v2, 32);
        }
    }
}
