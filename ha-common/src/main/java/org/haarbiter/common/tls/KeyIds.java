package org.haarbiter.common.tls;

import java.math.BigInteger;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.PublicKey;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.util.HexFormat;
import java.util.List;

/**
 * Identifies the public key of a certificate. A renewal keeps the key, and the masters begin every serial number with
 * the key's ID. So revoking any one serial number revokes all certificates of that key, including earlier renewals.
 */
public final class KeyIds {
    private static final int ID_DIGITS = 24;
    /** A serial number has at most 20 bytes (RFC 5280, 4.1.2.2): one for the sign, 12 for the ID, and these. */
    private static final int RANDOM_BITS = 56;

    private KeyIds() {}

    /** The first 24 hexadecimal digits of the key's SHA-256. */
    public static String of(PublicKey key) {
        return sha256(key.getEncoded()).substring(0, ID_DIGITS);
    }

    /** The key ID of each certificate. */
    public static List<String> of(List<X509Certificate> chain) {
        return chain.stream().map(certificate -> of(certificate.getPublicKey())).toList();
    }

    /** A new serial number for a certificate of this key. */
    public static BigInteger newSerial(PublicKey key) {
        return new BigInteger(of(key), 16).shiftLeft(RANDOM_BITS).or(new BigInteger(RANDOM_BITS, new SecureRandom()));
    }

    /** The serial number of every certificate of the database server whose agent has this key ID. */
    public static BigInteger databaseSerial(String agentKeyId) {
        return new BigInteger(agentKeyId, 16);
    }

    /** The key ID in a serial number. It matches no key if another CA has chosen the number. */
    public static String inSerial(BigInteger serial) {
        String digits = serial.shiftRight(RANDOM_BITS).toString(16);
        return "0".repeat(Math.max(0, ID_DIGITS - digits.length())) + digits;
    }

    /** True if the serial number begins with the certificate's key ID, as those of the built-in CA do. */
    public static boolean isInSerial(X509Certificate certificate) {
        return inSerial(certificate.getSerialNumber()).equals(of(certificate.getPublicKey()));
    }

    /** The SHA-256 as 64 hexadecimal digits. */
    public static String sha256(byte[] bytes) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }
}
