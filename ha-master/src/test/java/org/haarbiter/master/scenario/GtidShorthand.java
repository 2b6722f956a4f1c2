package org.haarbiter.master.scenario;

/** Short names of servers' identities: {@code a:1-100} stands for a GTID set of the server whose identity is all a's. */
final class GtidShorthand {
    private static final String UUID_SUFFIX = "-0000-0000-0000-000000000000";

    private GtidShorthand() {}

    /** The engine's own form. */
    static String expand(String shorthand) {
        return shorthand.replaceAll("\\b([a-f]):", "$1$1$1$1$1$1$1$1" + UUID_SUFFIX + ":");
    }

    /** The identity that a letter stands for. */
    static String serverUuid(char letter) {
        return String.valueOf(letter).repeat(8) + UUID_SUFFIX;
    }

    /** What a reader sees. */
    static String abbreviate(String expanded) {
        return expanded.replaceAll("([a-f])\\1{7}" + UUID_SUFFIX + ":", "$1:");
    }
}
