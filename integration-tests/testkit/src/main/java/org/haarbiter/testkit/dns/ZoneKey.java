package org.haarbiter.testkit.dns;

import java.security.SecureRandom;
import java.util.Base64;

/**
 * A TSIG key (hmac-sha256) for signing DNS messages.
 *
 * @param name the key name, which must match on client and server
 * @param secret the Base64-encoded secret
 */
public record ZoneKey(String name, String secret) {

    private static final int BYTES = 32;

    /** A key with a random secret. */
    public static ZoneKey random(String name) {
        byte[] secret = new byte[BYTES];
        new SecureRandom().nextBytes(secret);
        return new ZoneKey(name, Base64.getEncoder().encodeToString(secret));
    }

    /** Returns the key as a BIND {@code key} statement, the format that {@code nsupdate -k} also reads. */
    public String asBindText() {
        return "key \"" + name + "\" { algorithm hmac-sha256; secret \"" + secret + "\"; };\n";
    }

    /** Returns the key name without the secret. */
    @Override
    public String toString() {
        return "key " + name;
    }
}
