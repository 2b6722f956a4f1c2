package org.haarbiter.dns.rfc2136;

import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.dns.DnsProvider;
import org.haarbiter.dns.DnsSettings;
import org.haarbiter.dns.client.DnsNameSyntax;

/**
 * The settings for a zone that accepts dynamic updates.
 *
 * @param zone the zone, e.g. {@code db.example.}; converted to lower case, and a missing trailing dot is added
 * @param updateServer the address of the single server that accepts updates. Two servers on one database do not see
 *     each other's prerequisites (measured with PowerDNS), so the epoch would not fence
 * @param authoritativeServers the address of every server that client resolvers may query; a switch is complete when
 *     all of them serve the new records
 * @param keyName the TSIG key name configured on the servers
 * @param algorithm {@code hmac-sha256}, or hmac-sha1, -sha224, -sha384, -sha512
 * @param secret the key in base64, as in the server's {@code key} block
 * @param epochTtlSeconds TTL of the TXT record that holds the epoch, 0 to 86400
 */
public record Rfc2136Settings(
        String zone,
        HostPort updateServer,
        List<HostPort> authoritativeServers,
        String keyName,
        String algorithm,
        String secret,
        int epochTtlSeconds)
        implements DnsSettings {

    /** The default TSIG algorithm. */
    public static final String DEFAULT_ALGORITHM = "hmac-sha256";

    /** The supported TSIG algorithms. */
    public static final List<String> ALGORITHMS =
            List.of("hmac-sha1", "hmac-sha224", "hmac-sha256", "hmac-sha384", "hmac-sha512");

    /**
     * Validates all components.
     *
     * @throws IllegalArgumentException with one line per error; never includes the secret
     */
    public Rfc2136Settings {
        zone = DnsNameSyntax.absolute(zone);
        keyName = DnsNameSyntax.absolute(keyName);
        algorithm = algorithm.toLowerCase(Locale.ROOT);
        authoritativeServers = List.copyOf(authoritativeServers);
        List<String> errors = new ArrayList<>(DnsNameSyntax.validateName("zone", zone));
        errors.addAll(DnsNameSyntax.validateName("key-name", keyName));
        errors.addAll(DnsNameSyntax.validateAddress("update-server", updateServer));
        errors.addAll(DnsNameSyntax.validateNotEmpty(authoritativeServers));
        errors.addAll(DnsNameSyntax.validateServers(authoritativeServers));
        if (!ALGORITHMS.contains(algorithm)) {
            errors.add("algorithm: " + algorithm + " (must be one of " + String.join(", ", ALGORITHMS) + ")");
        }
        if (!isBase64(secret)) {
            errors.add("secret: (not base64, or empty; must be the text between the quotes in the server's key block)");
        }
        if (epochTtlSeconds < 0 || epochTtlSeconds > 86_400) {
            errors.add("epoch-ttl-seconds: " + epochTtlSeconds + " (must be 0 to 86400; 1 is usual)");
        }
        if (!errors.isEmpty()) {
            throw new IllegalArgumentException(String.join("\n", errors));
        }
    }

    /** True if the text is a non-empty TSIG secret in base64. */
    public static boolean isBase64(String secret) {
        try {
            return Base64.getDecoder().decode(secret.strip()).length > 0;
        } catch (IllegalArgumentException e) {
            return false; // the caller reports it; the exception may quote the secret
        }
    }

    @Override
    public DnsProvider open() {
        return new Rfc2136Provider(this);
    }

    /** The settings as text, without the secret. */
    @Override
    public String toString() {
        return "zone " + zone + " updated at " + updateServer + " with key " + keyName + " (" + algorithm
                + "), served by " + authoritativeServers;
    }
}
