package org.haarbiter.common.tls;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Collection;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** Reads CA certificate files into the forms that Java's trust managers and database drivers require. */
public final class CaCertificates {
    private CaCertificates() {}

    /**
     * Reads certificates.
     *
     * @param file PEM
     * @param storeType the type of the store, such as {@link KeyStore#getDefaultType}
     */
    public static KeyStore keyStore(Path file, String storeType) throws IOException, GeneralSecurityException {
        KeyStore store = KeyStore.getInstance(storeType);
        store.load(null, null);
        int count = 0;
        for (Certificate certificate : read(file)) {
            store.setCertificateEntry("ca-" + count++, certificate);
        }
        return store;
    }

    /**
     * Creates a trust manager that accepts any certificate issued by one of these CAs.
     *
     * @param file PEM
     */
    public static X509ExtendedTrustManager trustManager(Path file) throws IOException, GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(keyStore(file, KeyStore.getDefaultType()));
        for (TrustManager manager : factory.getTrustManagers()) {
            if (manager instanceof X509ExtendedTrustManager trustManager) {
                return trustManager;
            }
        }
        throw new CertificateException("this Java runtime has no X.509 trust manager");
    }

    /**
     * The expiry of a server's own certificate, which is the first in its file.
     *
     * @param file PEM
     * @return null if the file has no certificate
     */
    public static @Nullable Instant leafExpiry(Path file) throws IOException, GeneralSecurityException {
        for (Certificate certificate : read(file)) {
            return certificate instanceof X509Certificate leaf
                    ? leaf.getNotAfter().toInstant()
                    : null;
        }
        return null;
    }

    /** A server's own certificate, which is the first in its PEM file. The key may follow it. */
    public static X509Certificate leaf(Path file) throws IOException, GeneralSecurityException {
        try (InputStream in = Files.newInputStream(file)) {
            return (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(in);
        }
    }

    /** Reads a certificate revocation list from a PEM file. Its signature is not verified. */
    public static X509CRL revocationList(Path file) throws IOException, GeneralSecurityException {
        try (InputStream in = Files.newInputStream(file)) {
            return (X509CRL) CertificateFactory.getInstance("X.509").generateCRL(in);
        }
    }

    private static Collection<? extends Certificate> read(Path file) throws IOException, GeneralSecurityException {
        try (InputStream in = Files.newInputStream(file)) {
            return CertificateFactory.getInstance("X.509").generateCertificates(in);
        }
    }
}
