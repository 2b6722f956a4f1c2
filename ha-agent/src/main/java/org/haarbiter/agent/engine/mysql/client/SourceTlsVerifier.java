package org.haarbiter.agent.engine.mysql.client;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.util.Objects;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.ServerTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Verifies a remote server before the agent sends the replication credentials, to the same standard as the local
 * replica. An instance serves one connection.
 */
public final class SourceTlsVerifier {
    private final @Nullable SSLContext context;

    /** Verifies the server's certificate; null if any server is accepted. */
    private final @Nullable DeferredTrustManager trustManager;

    private final boolean alwaysFails;
    private final boolean allowsPasswordDisclosure;

    private SourceTlsVerifier(
            @Nullable SSLContext context,
            @Nullable DeferredTrustManager trustManager,
            boolean alwaysFails,
            boolean allowsPasswordDisclosure) {
        this.context = context;
        this.trustManager = trustManager;
        this.alwaysFails = alwaysFails;
        this.allowsPasswordDisclosure = allowsPasswordDisclosure;
    }

    /**
     * The verification that replicas are configured to perform. MariaDB replicas use challenge-response authentication,
     * and never disclose their password to an unverified server.
     */
    public static SourceTlsVerifier of(ReplicationTls tls, boolean mariadb)
            throws IOException, GeneralSecurityException {
        return switch (tls.mode()) {
            case VERIFIED -> verified(tls);
            case SERVER_DEFAULT, AUTOMATIC -> mariadb ? none(true) : encryptOnly(false);
            case DISABLED -> none(mariadb);
        };
    }

    private static SourceTlsVerifier none(boolean mariadb) {
        return new SourceTlsVerifier(null, null, false, !mariadb);
    }

    /** Verifies nothing, but uses TLS if the server offers it. */
    public static SourceTlsVerifier encryptOnly(boolean mariadb) throws GeneralSecurityException {
        return new SourceTlsVerifier(context(new AcceptAllTrustManager()), null, false, !mariadb);
    }

    private static SourceTlsVerifier verified(ReplicationTls tls) throws IOException, GeneralSecurityException {
        DeferredTrustManager trustManager = new DeferredTrustManager(
                CaCertificates.trustManager(Path.of(String.valueOf(tls.caFile()))),
                tls.crlFile() == null ? null : CaCertificates.revocationList(Path.of(tls.crlFile())));
        return new SourceTlsVerifier(context(trustManager), trustManager, false, true);
    }

    /** A verifier that rejects every server. */
    public static SourceTlsVerifier rejectAll() {
        return new SourceTlsVerifier(null, null, true, false);
    }

    /** True if the connection uses TLS when the server offers it. */
    public boolean usesTls() {
        return context != null;
    }

    /** Performs the TLS handshake, which completes even if the certificate is rejected: see {@link #trustFailure}. */
    SSLSocket startTls(Socket socket, HostPort server) throws IOException {
        SSLSocket sslSocket = (SSLSocket) Objects.requireNonNull(context)
                .getSocketFactory()
                .createSocket(socket, server.host(), server.port(), true);
        if (trustManager != null) {
            SSLParameters parameters = sslSocket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            sslSocket.setSSLParameters(parameters);
        }
        sslSocket.startHandshake();
        return sslSocket;
    }

    /** True if the server may request the password itself, not only a challenge response. */
    boolean allowsPasswordDisclosure() {
        return allowsPasswordDisclosure;
    }

    /** Why verification failed, once TLS has been negotiated or skipped; null if it succeeded. */
    @Nullable
    String trustFailure(boolean encrypted) {
        if (alwaysFails) {
            return "the agent cannot verify its certificate";
        }
        if (trustManager == null) {
            return null;
        }
        String failure = encrypted ? trustManager.failure : "it does not offer TLS";
        return failure == null
                ? null
                : "its identity cannot be verified (" + failure + "): "
                        + (trustManager.revoked != null
                                ? trustManager.certificateRevoked
                                        ? "it gets a new one when its host joins again"
                                        : "run 'hactl adopt' to give it a certificate"
                                : "set ssl_cert, ssl_key and ssl_ca in its configuration file, with a certificate for its host name");
    }

    private static SSLContext context(TrustManager trustManager) throws GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {trustManager}, null);
        return context;
    }

    /** Trusts any certificate, like a replica without certificate verification. */
    private static class AcceptAllTrustManager extends ServerTrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            // Replicas do not verify it either.
        }
    }

    /**
     * Verifies the certificate, but always lets the handshake finish. A server counts aborted handshakes; after 100 it
     * blocks this host, including its replica.
     */
    private static final class DeferredTrustManager extends AcceptAllTrustManager {
        private final X509ExtendedTrustManager delegate;

        /** Only the built-in CA has one. */
        private final @Nullable X509CRL revoked;

        /** Why the certificate was rejected; null once a certificate has been verified. */
        private volatile @Nullable String failure = "it presented no certificate";

        private volatile boolean certificateRevoked;

        DeferredTrustManager(X509ExtendedTrustManager delegate, @Nullable X509CRL revoked) {
            this.revoked = revoked;
            this.delegate = delegate;
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            try {
                delegate.checkServerTrusted(chain, type, socket);
                certificateRevoked = revoked != null && revoked.isRevoked(chain[0]);
                failure = certificateRevoked ? "its certificate is revoked" : null;
            } catch (CertificateException e) {
                failure = String.valueOf(e.getMessage());
            }
        }
    }
}
