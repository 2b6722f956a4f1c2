package org.haarbiter.client;

import java.net.InetSocketAddress;
import java.sql.SQLException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A host name or IP address, and a port. Immutable. */
final class Endpoint {
    private static final Pattern FORMAT = Pattern.compile("(?:\\[([\\w:.%]+)]|([\\w.-]+))(?::([1-9]\\d{0,4}))?");

    final String host;
    final int port;

    Endpoint(String host, int port) {
        this.host = host;
        this.port = port;
    }

    /** Parses {@code HOST}, {@code HOST:PORT} or {@code [IPV6]:PORT}. An error begins with the subject. */
    static Endpoint parse(String subject, String text, int defaultPort) throws SQLException {
        Matcher parts = FORMAT.matcher(text);
        int port = !parts.matches() ? 0 : parts.group(3) == null ? defaultPort : Integer.parseInt(parts.group(3));
        if (port < 1 || port > 65_535) {
            throw ClientSettings.invalid(subject + " must be HOST or HOST:PORT, got '" + text + "'.");
        }
        return new Endpoint(parts.group(parts.group(1) == null ? 2 : 1), port);
    }

    /** Looks the host up, which may block. The result is unresolved if that fails. */
    InetSocketAddress resolve() {
        return new InetSocketAddress(host, port);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Endpoint && ((Endpoint) other).port == port && ((Endpoint) other).host.equals(host);
    }

    @Override
    public int hashCode() {
        return 31 * host.hashCode() + port;
    }

    @Override
    public String toString() {
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
    }
}
