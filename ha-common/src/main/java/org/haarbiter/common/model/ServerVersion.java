package org.haarbiter.common.model;

import java.util.Comparator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The first two numbers of a server's version. Within one release servers have the same rights and copy from each other; an older one can't
 * be the replica of a newer one.
 */
public record ServerVersion(int major, int minor) implements Comparable<ServerVersion> {
    /** The pattern of a version. MariaDB puts 5.5.5 before its version when it greets a client. */
    private static final Pattern VERSION = Pattern.compile("^(?:5\\.5\\.5-)?(\\d{1,6})(?:\\.(\\d{1,6}))?.*");

    private static final Comparator<ServerVersion> ORDER =
            Comparator.comparingInt(ServerVersion::major).thenComparingInt(ServerVersion::minor);

    /** The release in any version text; 0.0 if the text doesn't begin with a number. */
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
