package org.haarbiter.link;

import java.nio.file.Path;
import org.haarbiter.settings.Section;
import org.jspecify.annotations.Nullable;

/**
 * The paths of a connection's keys and certificates. All files are PEM.
 *
 * @param certificate this process's certificate, then its issuers up to the CA if there are any between
 * @param key its private key, PKCS #8, unencrypted, readable by the owner alone
 * @param ca certificates of the authorities that may issue the other end's certificate
 * @param verifyHost true if a client checks that the other end's certificate names the host it connected to
 * @param rules how the certificates of agents and masters are told apart
 * @param refused a file with the serial numbers of certificates that are no longer valid; null for none
 */
public record TlsSettings(
        Path certificate,
        Path key,
        Path ca,
        boolean verifyHost,
        PeerRules rules,
        @Nullable Path refused) {

    /** Creates settings with the default rules for names. */
    public TlsSettings(Path certificate, Path key, Path ca, boolean verifyHost) {
        this(certificate, key, ca, verifyHost, PeerRules.USUAL, null);
    }

    /** Reads the section of a connection to a server that isn't the arbiter's; null if the section isn't in the file. */
    public static @Nullable TlsSettings read(Section section) {
        return section.given() ? files(section, PeerRules.USUAL, null) : null;
    }

    /**
     * Reads the section of a master or an agent; null if the section isn't in the file, which means unencrypted links.
     *
     * @param cluster the arbiter's identity; null where only the certificate tells it, as with agents
     */
    public static @Nullable TlsSettings ofArbiter(Section section, @Nullable String cluster) {
        return section.given()
                ? files(
                        section,
                        PeerRules.read(section).in(cluster),
                        section.has("refused") ? section.path("refused") : null)
                : null;
    }

    private static TlsSettings files(Section section, PeerRules rules, @Nullable Path refused) {
        return new TlsSettings(
                section.path("certificate"),
                section.path("key"),
                section.path("ca"),
                section.flag("verify-host", true),
                rules,
                refused);
    }
}
