package org.haarbiter.member.settings;

import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.common.settings.SettingsSection;
import org.haarbiter.common.tls.CaCertificates;
import org.jspecify.annotations.Nullable;

/**
 * How the service logs in to a server, and verifies it.
 *
 * @param credentials null for a server without authentication
 * @param ca the CA of the server's certificate, in PEM; null for a connection without TLS
 */
public record ClientSecurity(
        @Nullable Credentials credentials, @Nullable Path ca) {
    /** Neither a login nor TLS. */
    public static final ClientSecurity NONE = new ClientSecurity(null, null);

    /** Reads the optional keys {@code credentials-file} and {@code ca-file}, each with this prefix. */
    static ClientSecurity read(SettingsSection section, String prefix) {
        return new ClientSecurity(
                readCredentials(section, prefix + "credentials-file"), readCa(section, prefix + "ca-file"));
    }

    /** Reads an optional key that names a credentials file. */
    static @Nullable Credentials readCredentials(SettingsSection section, String key) {
        return section.has(key) ? Credentials.read(section, key, section.path(key)) : null;
    }

    /** Reads an optional key that names a CA file, and validates the file. */
    static @Nullable Path readCa(SettingsSection section, String caKey) {
        Path ca = section.has(caKey) ? section.path(caKey) : null;
        if (ca != null) {
            String expected = "must be a readable file with certificates in PEM";
            try {
                section.check(CaCertificates.leafExpiry(ca) != null, caKey, ca, expected);
            } catch (IOException | GeneralSecurityException e) {
                section.check(false, caKey, ca, expected + ": " + ErrorText.of(e));
            }
        }
        return ca;
    }
}
