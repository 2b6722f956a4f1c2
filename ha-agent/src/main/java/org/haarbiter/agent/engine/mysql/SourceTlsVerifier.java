package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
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
 * The proof that a remote server must give before the agent reveals the replication account: the same as a replica here demands. An
 * instance serves one connection.
 */
final class SourceTlsVerifier {
    private final @Nullable SSLContext context;

    /** The check of the server's certificate; null if any server may answer. */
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
     * The proof that replicas are configured to demand. MariaDB replicas answer challenges, and tell their password to no server that
     * hasn't proved its identity.
     */
    static SourceTlsVerifier of(ReplicationTls tls, boolean mariadb) throws IOException, GeneralSecurityException {
        return switch (tls.mode()) {
            case VERIFIED -> verified(Path.of(String.valueOf(tls.caFile())));
            case SERVER_DEFAULT -> mariadb ? none(true) : encryptOnly(false);
            case DISABLED -> none(mariadb);
        };
    }

    private static SourceTlsVerifier none(boolean mariadb) {
        return new SourceTlsVerifier(null, null, false, !mariadb);
    }

    /** Demands no proof, but encrypts if the server offers that. */
    static SourceTlsVerifier encryptOnly(boolean mariadb) throws GeneralSecurityException {
        return new SourceTlsVerifier(context(new AcceptAllTrustManager()), null, false, !mariadb);
    }

    private static SourceTlsVerifier verified(Path caFile) throws IOException, GeneralSecurityException {
        DeferredTrustManager trustManager = new DeferredTrustManager(CaCertificates.trustManager(caFile));
        return new SourceTlsVerifier(context(trustManager), trustManager, false, true);
    }

    /** A proof that no server can give. */
    static SourceTlsVerifier rejectAll() {
        return new SourceTlsVerifier(null, null, true, false);
    }

    /** True if the connection is to be encrypted when the server offers TLS. */
    boolean usesTls() {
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

    /** The server may ask for the password itself, and not only for the answer to a challenge. */
    boolean allowsPasswordDisclosure() {
        return allowsPasswordDisclosure;
    }

    /** The part of the proof that is missing once encryption is settled; null if nothing is missing. */
    @Nullable
    String trustFailure(boolean encrypted) {
        if (alwaysFails) {
            return "the agent can't check its certificate";
        }
        if (trustManager == null) {
            return null;
        }
        String failure = encrypted ? trustManager.failure : "it offers no TLS";
        return failure == null
                ? null
                : "it can't prove who it is (" + failure
                        + "): write ssl_cert, ssl_key and ssl_ca into its configuration file, with a certificate that names this host";
    }

    private static SSLContext context(TrustManager trustManager) throws GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {trustManager}, null);
        return context;
    }

    /** Trusts any certificate, like a replica that isn't told to check it. */
    private static class AcceptAllTrustManager extends ServerTrustManager {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            // Replicas don't check it either.
        }
    }

    /**
     * Checks the certificate, but always lets the handshake finish. A server counts aborted handshakes; after 100 it refuses all
     * connections from this host, including its replicas'.
     */
    private static final class DeferredTrustManager extends AcceptAllTrustManager {
        private final X509ExtendedTrustManager delegate;

        /** The objection to the certificate; null once a certificate was found valid. */
        private volatile @Nullable String failure = "it showed no certificate";

        DeferredTrustManager(X509ExtendedTrustManager delegate) {
            this.delegate = delegate;
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            try {
                delegate.checkServerTrusted(chain, type, socket);
                failure = null;
            } catch (CertificateException e) {
                failure = String.valueOf(e.getMessage());
            }
        }
    }
}
