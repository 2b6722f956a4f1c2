package org.haarbiter.common.tls;

import java.nio.file.Path;
import org.haarbiter.common.settings.SettingsSection;
import org.jspecify.annotations.Nullable;

/**
 * The paths of a connection's keys and certificates. All files are PEM.
 *
 * @param certificate this process's certificate, followed by any intermediate certificates
 * @param key its private key: PKCS #8, unencrypted, readable only by its owner
 * @param ca the certificates of the trusted CAs
 * @param verifyHost true if a client verifies that the server's certificate matches the host it connected to
 * @param rules how the certificates of agents and masters are identified
 * @param revokedSerialsFile a file with the serial numbers of revoked certificates; null for none
 * @param directory where the files are if the arbiter renews them; null if the operator provides them
 */
public record TlsSettings(
        Path certificate,
        Path key,
        Path ca,
        boolean verifyHost,
        IdentityRules rules,
        @Nullable Path revokedSerialsFile,
        @Nullable TlsDirectory directory) {

    /** Creates settings for files that the operator provides. */
    public TlsSettings(
            Path certificate,
            Path key,
            Path ca,
            boolean verifyHost,
            IdentityRules rules,
            @Nullable Path revokedSerialsFile) {
        this(certificate, key, ca, verifyHost, rules, revokedSerialsFile, null);
    }

    /** Creates settings with the default identity rules. */
    public TlsSettings(Path certificate, Path key, Path ca, boolean verifyHost) {
        this(certificate, key, ca, verifyHost, IdentityRules.DEFAULTS, null);
    }

    /** Reads the section for a connection to an external server; null if the section is absent. */
    public static @Nullable TlsSettings read(SettingsSection section) {
        return section.isPresent() ? readFiles(section, IdentityRules.DEFAULTS, null) : null;
    }

    /**
     * Reads the section of a master or an agent; null if the section is absent, which means unencrypted links.
     *
     * @param cluster the arbiter cluster ID; null to take it from the certificate, as agents do
     */
    public static @Nullable TlsSettings readForArbiter(SettingsSection section, @Nullable String cluster) {
        if (!section.isPresent()) {
            return null;
        }
        Path revoked = section.has("revoked-serials-file") ? section.path("revoked-serials-file") : null;
        if (!section.has("directory")) {
            return readFiles(section, IdentityRules.read(section).withCluster(cluster), revoked);
        }
        return new TlsDirectory(section.path("directory")).settings(cluster, revoked);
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
