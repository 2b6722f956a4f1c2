package org.haarbiter.member.store;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Properties;
import org.haarbiter.common.tls.CaCertificates;

/** The CA of the database servers' certificates, as a trust store file for the driver. Thread-safe. */
final class CaTrustStore {
    /**
     * JKS, because the driver reads the file for each connection and the newer format costs thousands of hash rounds
     * per read.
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
            throw new IOException(
                    "ca-file " + certificates + " (must contain certificates in PEM): " + e.getMessage(), e);
        }
    }

    /** The account's properties plus the trust store, for a connection that verifies the server's identity. */
    synchronized Properties withTrustStore(Properties account) throws IOException {
        if (!Files.exists(file)) {
            // Hosts clean up old temporary files.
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
