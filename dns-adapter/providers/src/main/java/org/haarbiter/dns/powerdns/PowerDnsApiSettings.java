package org.haarbiter.dns.powerdns;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.jspecify.annotations.Nullable;

/**
 * The settings for a PowerDNS zone.
 *
 * @param zone the zone, e.g. {@code db.example.}; a missing trailing dot is added
 * @param server the API address, from {@code webserver-address} and {@code webserver-port}
 * @param serverId the server ID in API paths: {@code localhost} for PowerDNS itself, or another ID for a proxy that
 *     fronts several servers
 * @param ca the CA certificates (PEM) that verify a TLS proxy in front of the API, whose certificate must contain the
 *     address; null for HTTP
 * @param apiKey the value of the PowerDNS setting {@code api-key}
 * @param authoritativeServers the address of every server that client resolvers may query; a switch is complete when
 *     all of them serve the new records
 */
public record PowerDnsApiSettings(
        String zone,
        HostPort server,
        String serverId,
        @Nullable Path ca,
        String apiKey,
        List<HostPort> authoritativeServers)
        implements DnsSettings {

    /** The server ID that PowerDNS uses for itself. */
    public static final String DEFAULT_SERVER_ID = "localhost";

    private static final Pattern SERVER_ID = Pattern.compile("[A-Za-z0-9._-]{1,100}");
    private static final Pattern API_KEY = Pattern.compile("[\\x21-\\x7e]{1,1000}");

    /**
     * Validates all components.
     *
     * @throws IllegalArgumentException with one line per error; never includes the API key
     */
    public PowerDnsApiSettings {
        zone = DnsNameSyntax.absolute(zone);
        authoritativeServers = List.copyOf(authoritativeServers);
        List<String> errors = new ArrayList<>(DnsNameSyntax.validateName("zone", zone));
        errors.addAll(DnsNameSyntax.validateAddress("api-server", server));
        errors.addAll(DnsNameSyntax.validateNotEmpty(authoritativeServers));
        errors.addAll(DnsNameSyntax.validateServers(authoritativeServers));
        if (!SERVER_ID.matcher(serverId).matches()) {
            errors.add(
                    "api-server-id: '" + serverId + "' (must be letters, digits, '.', '_' or '-'; localhost is usual)");
        }
        if (!API_KEY.matcher(apiKey).matches()) {
            errors.add(
                    "api-key-file: invalid content (must be PowerDNS' api-key: printable ASCII characters without spaces)");
        }
        if (!errors.isEmpty()) {
            throw new IllegalArgumentException(String.join("\n", errors));
        }
    }

    @Override
    public DnsProvider open() {
        return new PowerDnsApiProvider(this);
    }

    /** The settings as text, without the key. */
    @Override
    public String toString() {
        return "zone " + zone + " of " + serverId + " at " + (ca == null ? "http://" : "https://") + server
                + ", served by " + authoritativeServers;
    }
}
