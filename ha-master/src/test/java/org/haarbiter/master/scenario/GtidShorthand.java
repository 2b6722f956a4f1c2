package org.haarbiter.master.scenario;

/** Abbreviates server UUIDs: {@code a:1-100} is a GTID set of the server whose UUID consists of a's. */
final class GtidShorthand {
    private static final String UUID_SUFFIX = "-0000-0000-0000-000000000000";

    private GtidShorthand() {}

    /** Converts the shorthand to the engine's format. */
    static String expand(String shorthand) {
        return shorthand.replaceAll("\\b([a-f]):", "$1$1$1$1$1$1$1$1" + UUID_SUFFIX + ":");
    }

    /** The UUID that a letter stands for. */
    static String serverUuid(char letter) {
        return String.valueOf(letter).repeat(8) + UUID_SUFFIX;
    }

    /** Converts the engine's format to the shorthand. */
    static String abbreviate(String expanded) {
        return expanded.replaceAll("([a-f])\\1{7}" + UUID_SUFFIX + ":", "$1:");
    }
}
