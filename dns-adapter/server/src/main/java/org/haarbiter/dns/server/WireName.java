package org.haarbiter.dns.server;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Encodes, hashes and validates domain names in wire format. Stateless. */
final class WireName {

    static final int MAX_BYTES = 255;

    /** The hash of the root name. Labels are combined from the right, which also yields the hash of every suffix. */
    static final int ROOT_HASH = 17;

    private static final Pattern LABEL = Pattern.compile("[A-Za-z0-9_-]{1,63}");

    private static final byte[] LOWER_CASE = new byte[256];

    static {
        for (int i = 0; i < 256; i++) {
            LOWER_CASE[i] = (byte) (i >= 'A' && i <= 'Z' ? i + 32 : i);
        }
    }

    private WireName() {}

    /** Converts A to Z to lower case, as DNS name comparison requires. */
    static byte toLower(byte letter) {
        return LOWER_CASE[letter & 0xff];
    }

    /** Extends a label's hash by one lower-case byte. The hash before the first byte is the label's length. */
    static int hashByte(int hash, byte lower) {
        return hash * 31 + lower;
    }

    /** The hash of a name, from the hashes of its first label and of the rest. */
    static int combineHashes(int labelHash, int suffixHash) {
        return suffixHash * 0x0100_0193 + labelHash;
    }

    /** The hash of the wildcard directly below a name. */
    static int wildcardHash(int hash) {
        return combineHashes(hashByte(1, (byte) '*'), hash);
    }

    /**
     * Encodes an absolute name, with a trailing dot, in lower-case wire format. The name must pass {@link #validate}.
     */
    static byte[] of(String absolute) {
        if (absolute.equals(".")) {
            return new byte[1];
        }
        byte[] text = absolute.toLowerCase(Locale.ROOT).getBytes(StandardCharsets.US_ASCII);
        byte[] wire = new byte[text.length + 1];
        int lengthOffset = 0;
        for (int i = 0; i < text.length; i++) {
            if (text[i] == '.') {
                wire[lengthOffset] = (byte) (i - lengthOffset);
                lengthOffset = i + 1;
            } else {
                wire[i + 1] = text[i];
            }
        }
        return wire;
    }

    /** The hash of a complete lower-case name. */
    static int hash(byte[] wire) {
        return hash(wire, 0);
    }

    private static int hash(byte[] wire, int offset) {
        if (wire[offset] == 0) {
            return ROOT_HASH;
        }
        int end = offset + 1 + wire[offset];
        int label = wire[offset];
        for (int i = offset + 1; i < end; i++) {
            label = hashByte(label, wire[i]);
        }
        return combineHashes(label, hash(wire, end));
    }

    /** The absolute form of a name in a zone; {@code @} is the zone apex. */
    static String absolute(String name, String origin) {
        if (name.equals("@")) {
            return origin;
        }
        if (name.endsWith(".")) {
            return name;
        }
        return origin.equals(".") ? name + "." : name + "." + origin;
    }

    /** Returns why an absolute name, with a trailing dot, is invalid, or null if it is valid. */
    static @Nullable String validate(String absolute, boolean allowWildcard) {
        if (absolute.equals(".")) {
            return null;
        }
        String[] labels = absolute.substring(0, absolute.length() - 1).split("\\.", -1);
        for (int i = 0; i < labels.length; i++) {
            boolean isWildcard = allowWildcard && i == 0 && labels[i].equals("*");
            if (!isWildcard && !LABEL.matcher(labels[i]).matches()) {
                return "'" + absolute + "' (must be labels of 1 to 63 letters, digits, '-' or '_', separated by dots)";
            }
        }
        if (absolute.length() + 1 > MAX_BYTES) {
            return "'" + absolute + "' (has " + (absolute.length() + 1) + " bytes; must have at most " + MAX_BYTES
                    + ")";
        }
        return null;
    }

    /**
     * Returns why a record's target is invalid, or null if it is valid. The length including the zone name is not
     * checked.
     */
    static @Nullable String validateTarget(String target) {
        return validate(target.endsWith(".") ? target : target + ".", false);
    }
}
