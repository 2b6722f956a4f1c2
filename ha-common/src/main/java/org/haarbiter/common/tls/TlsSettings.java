package org.haarbiter.common.tls;

import java.nio.file.Path;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The paths of a connection's keys and certificates. All files are PEM.
 *
 * @param certificate this process's certificate, then its issuers up to the CA if there are any between
 * @param key its private key, PKCS #8, unencrypted, readable by the owner alone
 * @param ca certificates of the authorities that may issue the other end's certificate
 * @param verifyHost true if a client checks that the other end's certificate names the host it connected to
 * @param rules how the certificates of agents and masters are told apart
 * @param revokedSerialsFile a file with the serial numbers of certificates that are no longer valid; null for none
 */
public record TlsSettings(
        Path certificate,
        Path key,
        Path ca,
        boolean verifyHost,
        IdentityRules rules,
        @Nullable Path revokedSerialsFile) {

    /** Creates settings with the default rules for names. */
    public TlsSettings(Path certificate, Path key, Path ca, boolean verifyHost) {
        this(certificate, key, ca, verifyHost, IdentityRules.DEFAULTS, null);
    }

    /** Reads the section of a connection to a server that isn't the arbiter's; null if the section isn't in the file. */
    public static @Nullable TlsSettings read(SettingsSection section) {
        return section.isPresent() ? readFiles(section, IdentityRules.DEFAULTS, null) : null;
    }

    /**
     * Reads the section of a master or an agent; null if the section isn't in the file, which means unencrypted links.
     *
     * @param cluster the arbiter's identity; null where only the certificate tells it, as with agents
     */
    public static @Nullable TlsSettings readForArbiter(SettingsSection section, @Nullable String cluster) {
        return section.isPresent()
                ? readFiles(
                        section,
                        IdentityRules.read(section).withCluster(cluster),
                        section.has("revoked-serials-file") ? section.path("revoked-serials-file") : null)
                : null;
    }

    private static TlsSettings readFiles(
            SettingsSection section, IdentityRules rules, @Nullable Path revokedSerialsFile) {
        return new TlsSettings(
                section.path("certificate"),
                section.path("key"),
                section.path("ca"),
                section.flag("verify-host", true),
                rules,
                revokedSerialsFile);
    }
}
