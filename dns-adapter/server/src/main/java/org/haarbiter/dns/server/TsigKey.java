package org.haarbiter.dns.server;

import java.util.Base64;
import java.util.List;
import java.util.Locale;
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

    static final List<String> ALGORITHMS =
            List.of("hmac-sha1", "hmac-sha224", "hmac-sha256", "hmac-sha384", "hmac-sha512");

    /**
     * Validates all components.
     *
     * @throws IllegalArgumentException with one line per error; never includes the secret
     */
    public TsigKey {
        name = ZoneContents.origin(name);
        algorithm = algorithm.toLowerCase(Locale.ROOT);
        StringBuilder errors = new StringBuilder();
        @Nullable String nameError = name.equals(".") ? "empty (must be a name)" : WireName.validate(name, false);
        if (nameError != null) {
            errors.append("key name: ").append(nameError).append('\n');
        }
        if (!ALGORITHMS.contains(algorithm)) {
            errors.append("algorithm: ")
                    .append(algorithm)
                    .append(" (must be one of ")
                    .append(String.join(", ", ALGORITHMS))
                    .append(")\n");
        }
        if (!isBase64(secret)) {
            errors.append("secret: (not base64, or empty; must be the text between the quotes in BIND's key block)\n");
        }
        if (errors.length() > 0) {
            throw new IllegalArgumentException(errors.toString().strip());
        }
    }

    private static boolean isBase64(String secret) {
        try {
            return Base64.getDecoder().decode(secret.strip()).length > 0;
        } catch (IllegalArgumentException e) {
            return false; // the caller reports it; the exception may quote the secret
        }
    }

    /** The key's name and algorithm, without the secret. */
    @Override
    public String toString() {
        return name + " (" + algorithm + ")";
    }
}
