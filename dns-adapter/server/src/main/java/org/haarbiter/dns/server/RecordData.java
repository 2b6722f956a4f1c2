package org.haarbiter.dns.server;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.xbill.DNS.Address;

/** The data of one record. A target with a trailing dot is absolute; others are relative to the zone. Immutable. */
public sealed interface RecordData {

    /** The record type of this data. */
    RecordType type();

    /** Returns why the data cannot be served, or null if it is valid. */
    @Nullable
    String validate();

    /**
     * Parses data in zone file format, except that a TXT value is taken literally.
     *
     * @throws IllegalArgumentException if the value is invalid for the type
     */
    static RecordData parse(RecordType type, String value) {
        RecordData data = switch (type) {
            case A, AAAA -> new Host(value.strip());
            case CNAME -> new Alias(value.strip());
            case TXT -> Text.of(value);
            case SRV -> Service.parse(value);
        };
        if (data.type() != type) {
            throw new IllegalArgumentException("'" + value + "' (must be valid " + type + " record data)");
        }
        String error = data.validate();
        if (error != null) {
            throw new IllegalArgumentException(type + ": " + error);
        }
        return data;
    }

    /**
     * An address.
     *
     * @param literal an IPv4 (type A) or IPv6 (type AAAA) address
     */
    record Host(String literal) implements RecordData {
        @Override
        public RecordType type() {
            return literal.indexOf(':') < 0 ? RecordType.A : RecordType.AAAA;
        }

        @Override
        public @Nullable String validate() {
            return Address.toByteArray(literal, type() == RecordType.A ? Address.IPv4 : Address.IPv6) == null
                    ? "'" + literal + "' (must be an IPv4 or IPv6 address)"
                    : null;
        }
    }

    /**
     * The location of a service (RFC 2782).
     *
     * @param priority 0 to 65535; the lowest is tried first
     * @param weight 0 to 65535, the relative share among records of equal priority
     * @param port 0 to 65535
     * @param target the host name
     */
    record Service(int priority, int weight, int port, String target) implements RecordData {
        private static Service parse(String value) {
            String[] parts = value.strip().split("\\s+", -1);
            try {
                if (parts.length == 4) {
                    return new Service(
                            Integer.parseInt(parts[0]),
                            Integer.parseInt(parts[1]),
                            Integer.parseInt(parts[2]),
                            parts[3]);
                }
            } catch (NumberFormatException e) {
                throw new IllegalArgumentException(formatError(value), e);
            }
            throw new IllegalArgumentException(formatError(value));
        }

        private static String formatError(String value) {
            return "'" + value + "' (must be PRIORITY WEIGHT PORT HOST, such as 0 10 3306 db1)";
        }

        @Override
        public RecordType type() {
            return RecordType.SRV;
        }

        @Override
        public @Nullable String validate() {
            if ((priority | weight | port) >>> 16 != 0) {
                return "priority " + priority + ", weight " + weight + ", port " + port + " (each must be 0 to 65535)";
            }
            return WireName.validateTarget(target);
        }
    }

    /**
     * The strings of a TXT record.
     *
     * @param strings one or more, each at most 255 bytes in UTF-8
     */
    record Text(List<String> strings) implements RecordData {
        public Text {
            strings = List.copyOf(strings);
        }

        /** Splits a text of any length into strings of the largest allowed size. */
        private static Text of(String text) {
            List<String> strings = new ArrayList<>();
            StringBuilder string = new StringBuilder();
            int bytes = 0;
            for (int offset = 0; offset < text.length(); offset += Character.charCount(text.codePointAt(offset))) {
                String character = Character.toString(text.codePointAt(offset));
                int charBytes = character.getBytes(StandardCharsets.UTF_8).length;
                if (bytes + charBytes > 255) {
                    strings.add(string.toString());
                    string.setLength(0);
                    bytes = 0;
                }
                string.append(character);
                bytes += charBytes;
            }
            strings.add(string.toString());
            return new Text(strings);
        }

        /** Creates TXT data with a single string. */
        public Text(String string) {
            this(List.of(string));
        }

        @Override
        public RecordType type() {
            return RecordType.TXT;
        }

        @Override
        public @Nullable String validate() {
            if (strings.isEmpty()) {
                return "no text (must be one or more)";
            }
            for (String string : strings) {
                int bytes = string.getBytes(StandardCharsets.UTF_8).length;
                if (bytes > 255) {
                    return "a text of " + bytes + " bytes (must be at most 255)";
                }
            }
            return null;
        }
    }

    /**
     * An alias for another name (CNAME).
     *
     * @param target the canonical name
     */
    record Alias(String target) implements RecordData {
        @Override
        public RecordType type() {
            return RecordType.CNAME;
        }

        @Override
        public @Nullable String validate() {
            return WireName.validateTarget(target);
        }
    }
}
