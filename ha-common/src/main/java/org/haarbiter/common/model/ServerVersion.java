package org.haarbiter.common.model;

import java.util.Comparator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A server's major and minor version. Servers of one release series have the same privileges and can clone from each
 * other. An older server cannot replicate from a newer one.
 */
public record ServerVersion(int major, int minor) implements Comparable<ServerVersion> {
    /** MariaDB prefixes its version with 5.5.5 in the handshake. */
    private static final Pattern VERSION = Pattern.compile("^(?:5\\.5\\.5-)?(\\d{1,6})(?:\\.(\\d{1,6}))?.*");

    private static final Comparator<ServerVersion> ORDER =
            Comparator.comparingInt(ServerVersion::major).thenComparingInt(ServerVersion::minor);

    /** Parses a version string; returns 0.0 if it does not begin with a number. */
    public static ServerVersion of(String version) {
        Matcher matcher = VERSION.matcher(version);
        if (!matcher.matches()) {
            return new ServerVersion(0, 0);
        }
        String minor = matcher.group(2);
        return new ServerVersion(Integer.parseInt(matcher.group(1)), minor == null ? 0 : Integer.parseInt(minor));
    }

    @Override
    public int compareTo(ServerVersion other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return major + "." + minor;
    }
}
