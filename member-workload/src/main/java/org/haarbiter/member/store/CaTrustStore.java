package org.haarbiter.member.store;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Properties;
import org.haarbiter.common.tls.CaCertificates;

/** The authority that issued the certificates of the groups' servers, in a file that the driver can read. For any thread. */
final class CaTrustStore {
    /**
     * The type of the key store. The driver reads the file for each connection; the newer type costs thousands of hash rounds each
     * time.
     */
    private static final String STORE_TYPE = "JKS";

    /** The key store's password. Nothing in the store is secret, but it must have a password. */
    private static final String PASSWORD = "certificates";

    private final Path certificates;
    private Path file;

    /**
     * Writes the certificates into a key store.
     *
     * @param certificates the file of certificates, in PEM
     */
    CaTrustStore(Path certificates) throws IOException {
        this.certificates = certificates;
        this.file = write(certificates);
    }

    private static Path write(Path certificates) throws IOException {
        try {
            KeyStore store = CaCertificates.keyStore(certificates, STORE_TYPE);
            Path file = Files.createTempFile("member-ca-", ".jks");
            file.toFile().deleteOnExit();
            try (OutputStream out = Files.newOutputStream(file)) {
                store.store(out, PASSWORD.toCharArray());
            }
            return file;
        } catch (GeneralSecurityException e) {
            throw new IOException("ca-file " + certificates + " (must hold certificates in PEM): " + e.getMessage(), e);
        }
    }

    /** The account's properties plus the trust store, for a connection to a server that must prove its identity. */
    synchronized Properties withTrustStore(Properties account) throws IOException {
        if (!Files.exists(file)) {
            // Hosts delete what is old in the directory for temporary files.
            file = write(certificates);
        }
        Properties properties = new Properties();
        properties.putAll(account);
        properties.setProperty("trustCertificateKeyStoreUrl", file.toUri().toString());
        properties.setProperty("trustCertificateKeyStoreType", STORE_TYPE);
        properties.setProperty("trustCertificateKeyStorePassword", PASSWORD);
        return properties;
    }
}
