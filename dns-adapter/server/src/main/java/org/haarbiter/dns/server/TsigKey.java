package org.haarbiter.dns.server;

import java.util.Locale;
import org.haarbiter.dns.client.DnsNameSyntax;
import org.haarbiter.dns.rfc2136.Rfc2136Settings;
import org.jspecify.annotations.Nullable;

/**
 * A key that signs zone transfers and NOTIFY messages (TSIG, RFC 8945).
 *
 * @param name the key name configured on the peer; converted to lower case, and a missing trailing dot is added
 * @param algorithm {@code hmac-sha256}, or hmac-sha1, -sha224, -sha384, -sha512
 * @param secret in base64
 */
public record TsigKey(String name, String algorithm, String secret) {

    /** The default TSIG algorithm. */
    public static final String DEFAULT_ALGORITHM = "hmac-sha256";

    /**
     * Validates all components.
     *
     * @throws IllegalArgumentException with one line per error; never includes the secret
     */
    public TsigKey {
        name = DnsNameSyntax.absolute(name);
        algorithm = algorithm.toLowerCase(Locale.ROOT);
        StringBuilder errors = new StringBuilder();
        @Nullable String nameError = name.equals(".") ? "empty (must be a name)" : WireName.validate(name, false);
        if (nameError != null) {
            errors.append("key name: ").append(nameError).append('\n');
        }
        if (!Rfc2136Settings.ALGORITHMS.contains(algorithm)) {
            errors.append("algorithm: ")
                    .append(algorithm)
                    .append(" (must be one of ")
                    .append(String.join(", ", Rfc2136Settings.ALGORITHMS))
                    .append(")\n");
        }
        if (!Rfc2136Settings.isBase64(secret)) {
            errors.append("secret: (not base64, or empty; must be the text between the quotes in BIND's key block)\n");
        }
        if (errors.length() > 0) {
            throw new IllegalArgumentException(errors.toString().strip());
        }
    }

    /** The key's name and algorithm, without the secret. */
    @Override
    public String toString() {
        return name + " (" + algorithm + ")";
    }
}
