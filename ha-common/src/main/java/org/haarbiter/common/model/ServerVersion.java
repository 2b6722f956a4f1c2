package org.haarbiter.common.model;

import java.util.Comparator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.model.position.ReplicationProtocol;

/**
 * A server's major and minor version. Servers of one release series have the same privileges. Replication from a newer
 * series to an older one is not supported.
 */
public record ServerVersion(int major, int minor) implements Comparable<ServerVersion> {
    /** MariaDB prefixes its version with 5.5.5 in the handshake. */
    private static final Pattern VERSION =
            Pattern.compile("^(?:5\\.5\\.5-)?(\\d{1,6})(?:\\.(\\d{1,6}))?(?:\\.(\\d{1,6}))?.*");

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

    /** The third number of a version string; 0 if there is none. */
    public static int patchOf(String version) {
        Matcher matcher = VERSION.matcher(version);
        return matcher.matches() && matcher.group(3) != null ? Integer.parseInt(matcher.group(3)) : 0;
    }

    /** True if a version string, such as {@code 8.0.33-25}, is the given release or a newer one. */
    public static boolean isAtLeast(String version, int major, int minor, int patch) {
        int order = of(version).compareTo(new ServerVersion(major, minor));
        return order > 0 || (order == 0 && patchOf(version) >= patch);
    }

    @Override
    public int compareTo(ServerVersion other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return major + "." + minor;
    }

    /**
     * True if a server of one version can be rebuilt from a donor of the other, or if either is empty (unknown). A
     * physical copy needs the same release series. Before MySQL 8.0.37 the clone plugin needs the same release.
     */
    public static boolean canRebuild(ReplicationProtocol kind, String version, String donorVersion) {
        if ((kind != ReplicationProtocol.MYSQL && kind != ReplicationProtocol.MARIADB)
                || version.isEmpty()
                || donorVersion.isEmpty()) {
            return true;
        }
        return of(version).equals(of(donorVersion))
                && (kind == ReplicationProtocol.MARIADB
                        || patchOf(version) == patchOf(donorVersion)
                        || (isAtLeast(version, 8, 0, 37) && isAtLeast(donorVersion, 8, 0, 37)));
    }
}
