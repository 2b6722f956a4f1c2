package org.haarbiter.common.model;

/**
 * A server address: a host name or IP literal, and a port.
 *
 * @param host host name, IPv4 or IPv6 literal (without brackets); never empty
 * @param port 1 to 65535
 */
public record HostPort(String host, int port) implements Comparable<HostPort> {

    /** Checks both parts; throws {@link IllegalArgumentException} with the offending value. */
    public HostPort {
        if (host.isBlank()) {
            throw new IllegalArgumentException("host: empty (must be a host name or an address)");
        }
        if (port < 1 || port > 65_535) {
            throw new IllegalArgumentException("port: " + port + " (must be 1 to 65535)");
        }
    }

    /**
     * Parses {@code host:port} or {@code [v6]:port}.
     *
     * @throws IllegalArgumentException with the text and the expected format
     */
    public static HostPort parse(String text) {
        int colon = text.lastIndexOf(':');
        if (colon <= 0 || colon == text.length() - 1) {
            throw new IllegalArgumentException("'" + text + "' (must be HOST:PORT)");
        }
        String host = text.substring(0, colon);
        if (host.startsWith("[") && host.endsWith("]")) {
            host = host.substring(1, host.length() - 1);
        } else if (host.indexOf(':') >= 0) {
            throw new IllegalArgumentException("'" + text + "' (an IPv6 address must be written [ADDRESS]:PORT)");
        }
        int port;
        try {
            port = Integer.parseInt(text.substring(colon + 1));
        } catch (NumberFormatException e) {
            throw new IllegalArgumentException("'" + text + "' (the port must be a number, 1 to 65535)", e);
        }
        return new HostPort(host, port);
    }

    @Override
    public int compareTo(HostPort other) {
        int byHost = host.compareTo(other.host);
        return byHost != 0 ? byHost : Integer.compare(port, other.port);
    }

    /**
     * Whether the host is written as a loopback address. Names are not resolved, because their addresses may change.
     * Not named like a getter, because getters are serialized into the log.
     */
    public boolean onLoopback() {
        return host.matches("127(\\.\\d{1,3}){3}|::1|localhost");
    }

    /** True if the host is written as an IP address and not as a name. */
    public boolean numeric() {
        return host.indexOf(':') >= 0 || host.chars().allMatch(c -> c == '.' || (c >= '0' && c <= '9'));
    }

    /** Returns {@code host:port}, with brackets around an IPv6 address; the inverse of {@link #parse}. */
    @Override
    public String toString() {
        return (host.indexOf(':') >= 0 ? "[" + host + "]" : host) + ":" + port;
    }
}
