package org.haarbiter.dns.server;

import java.nio.charset.StandardCharsets;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Names as they stand in packets. No state; any thread. */
final class WireName {

    static final int MAX_BYTES = 255;

    /** The hash of the root name. Labels are joined to it from the right, so that each suffix of a name gets its hash, too. */
    static final int ROOT_HASH = 17;

    private static final Pattern LABEL = Pattern.compile("[A-Za-z0-9_-]{1,63}");

    private static final byte[] LOWER_CASE = new byte[256];

    static {
        for (int i = 0; i < 256; i++) {
            LOWER_CASE[i] = (byte) (i >= 'A' && i <= 'Z' ? i + 32 : i);
        }
    }

    private WireName() {}

    /** The byte as DNS compares it: A to Z become lower case. */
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

    /** The hash of the wildcard right below a name. */
    static int wildcardHash(int hash) {
        return combineHashes(hashByte(1, (byte) '*'), hash);
    }

    /** The bytes of an absolute name, with a final dot, in small letters. It must have no {@link #validate}. */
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

    /** The hash of a whole name, in small letters. */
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

    /** The absolute form of a name in a zone; {@code @} is the zone itself. */
    static String absolute(String name, String origin) {
        if (name.equals("@")) {
            return origin;
        }
        if (name.endsWith(".")) {
            return name;
        }
        return origin.equals(".") ? name + "." : name + "." + origin;
    }

    /** The reason why an absolute name, with a final dot, is invalid, as a sentence; null if it is valid. */
    static @Nullable String validate(String absolute, boolean allowWildcard) {
        if (absolute.equals(".")) {
            return null;
        }
        String[] labels = absolute.substring(0, absolute.length() - 1).split("\\.", -1);
        for (int i = 0; i < labels.length; i++) {
            boolean isWildcard = allowWildcard && i == 0 && labels[i].equals("*");
            if (!isWildcard && !LABEL.matcher(labels[i]).matches()) {
                return "'" + absolute + "' (must be labels of 1 to 63 letters, digits, '-' or '_', with dots between)";
            }
        }
        if (absolute.length() + 1 > MAX_BYTES) {
            return "'" + absolute + "' (has " + (absolute.length() + 1) + " bytes; must have at most " + MAX_BYTES
                    + ")";
        }
        return null;
    }

    /** The reason why a record's target is invalid; null if it is valid. Its length together with the zone's name isn't checked. */
    static @Nullable String validateTarget(String target) {
        return validate(target.endsWith(".") ? target : target + ".", false);
    }
}
