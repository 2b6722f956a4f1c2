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

/** Validates and normalizes domain names and server addresses in provider settings. */
public final class DnsNameSyntax {

    private DnsNameSyntax() {}

    /** Returns the name in lower case, with a trailing dot. */
    public static String absolute(String name) {
        return name.toLowerCase(Locale.ROOT) + (name.endsWith(".") ? "" : ".");
    }

    /**
     * Validates a domain name; returns at most one error.
     *
     * @param key the setting key
     * @param name the name, with a trailing dot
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

    /** Validates a server address; returns at most one error. */
    public static List<String> validateAddress(String key, HostPort server) {
        return Address.toByteArray(server.host(), Address.IPv4) != null
                        || Address.toByteArray(server.host(), Address.IPv6) != null
                ? List.of()
                : List.of(
                        key + ": " + server.host()
                                + " (must be an IPv4 or IPv6 address: a host name would need a DNS lookup while DNS is being updated)");
    }

    /** Validates the list of authoritative servers; returns one line per error. */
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

    /** Returns an error if the server list is empty, because a read-back needs at least one server. */
    public static List<String> validateNotEmpty(List<HostPort> servers) {
        return servers.isEmpty()
                ? List.of("authoritative-servers: empty (must list every server of the zone, as ADDRESS:PORT)")
                : List.of();
    }

    /** Parses a name that {@link #validateName} has accepted. */
    public static Name parse(String name) {
        try {
            return Name.fromString(name, Name.root);
        } catch (TextParseException e) {
            throw new IllegalArgumentException("invalid name in validated settings: " + e.getMessage(), e);
        }
    }
}
