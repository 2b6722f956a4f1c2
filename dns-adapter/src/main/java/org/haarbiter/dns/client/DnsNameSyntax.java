package org.haarbiter.dns.client;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.haarbiter.common.model.HostPort;
import org.xbill.DNS.Address;
import org.xbill.DNS.Name;
import org.xbill.DNS.TextParseException;

/** How names and servers are written in the settings of providers. */
public final class DnsNameSyntax {

    private DnsNameSyntax() {}

    /** The name in lower case, with a final dot. */
    public static String absolute(String name) {
        return name.toLowerCase(Locale.ROOT) + (name.endsWith(".") ? "" : ".");
    }

    /**
     * The mistake in a domain name, in one line or none.
     *
     * @param key the key in the settings
     * @param name the name, with a final dot
     */
    public static List<String> validateName(String key, String name) {
        if (name.equals(".")) {
            return List.of(key + ": empty (must be a domain name)");
        }
        try {
            Name.fromString(name, Name.root);
            return List.of();
        } catch (TextParseException e) {
            return List.of(key + ": '" + name + "' (must be a domain name: " + e.getMessage() + ")");
        }
    }

    /** The mistake in a server's address, in one line or none. */
    public static List<String> validateAddress(String key, HostPort server) {
        return Address.toByteArray(server.host(), Address.IPv4) != null
                        || Address.toByteArray(server.host(), Address.IPv6) != null
                ? List.of()
                : List.of(key + ": " + server.host() + " (must be an IPv4 or IPv6 address: a host name would have to be"
                        + " looked up in DNS at the moment when DNS is being changed)");
    }

    /** The mistakes in the list of servers that resolvers may ask, one line each. */
    public static List<String> validateServers(List<HostPort> servers) {
        List<String> errors = new ArrayList<>();
        Set<HostPort> seen = new HashSet<>();
        for (HostPort server : servers) {
            errors.addAll(validateAddress("authoritative-servers", server));
            if (!seen.add(server)) {
                errors.add("authoritative-servers: " + server + " (is listed twice; must be listed once)");
            }
        }
        return errors;
    }

    /** One mistake if the list of servers is empty: the read-back means nothing unless at least one server is asked. */
    public static List<String> validateNotEmpty(List<HostPort> servers) {
        return servers.isEmpty()
                ? List.of("authoritative-servers: empty (must list every server of the zone, as ADDRESS:PORT)")
                : List.of();
    }
}
