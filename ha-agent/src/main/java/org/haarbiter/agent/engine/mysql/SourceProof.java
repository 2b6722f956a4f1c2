package org.haarbiter.agent.engine.mysql;

import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.haarbiter.link.Authorities;
import org.haarbiter.link.ServerTrust;
import org.jspecify.annotations.Nullable;

/**
 * The proof that a remote server must give before the agent reveals the replication account: the same as a replica here demands. An
 * instance serves one connection.
 */
final class SourceProof {
    private final @Nullable SSLContext context;

    /** The check of the server's certificate; null if any server may answer. */
    private final @Nullable Checking certificate;

    private final boolean nobodyWill;
    private final boolean tellsPassword;

    private SourceProof(
            @Nullable SSLContext context, @Nullable Checking certificate, boolean nobodyWill, boolean tellsPassword) {
        this.context = context;
        this.certificate = certificate;
        this.nobodyWill = nobodyWill;
        this.tellsPassword = tellsPassword;
    }

    /**
     * The proof that replicas are configured to demand. MariaDB replicas answer challenges, and tell their password to no server that
     * hasn't proved its identity.
     */
    static SourceProof of(ReplicationTls tls, boolean mariadb) throws IOException, GeneralSecurityException {
        return switch (tls.mode()) {
            case VERIFIED -> verified(Path.of(String.valueOf(tls.caFile())));
            case SERVER_DEFAULT -> mariadb ? none(true) : encrypted(false);
            case DISABLED -> none(mariadb);
        };
    }

    private static SourceProof none(boolean mariadb) {
        return new SourceProof(null, null, false, !mariadb);
    }

    /** Demands no proof, but encrypts if the server offers that. */
    static SourceProof encrypted(boolean mariadb) throws GeneralSecurityException {
        return new SourceProof(context(new Trusting()), null, false, !mariadb);
    }

    private static SourceProof verified(Path caFile) throws IOException, GeneralSecurityException {
        Checking certificate = new Checking(Authorities.trusting(caFile));
        return new SourceProof(context(certificate), certificate, false, true);
    }

    /** A proof that no server can give. */
    static SourceProof impossible() {
        return new SourceProof(null, null, true, false);
    }

    /** The TLS context for the connection; null if the connection isn't to be encrypted. */
    @Nullable
    SSLContext context() {
        return context;
    }

    /** The certificate must name the host. */
    boolean checksHost() {
        return certificate != null;
    }

    /** The server may ask for the password itself, and not only for the answer to a challenge. */
    boolean tellsPassword() {
        return tellsPassword;
    }

    /** The part of the proof that is missing once encryption is settled; null if nothing is missing. */
    @Nullable
    String missing(boolean encrypted) {
        if (nobodyWill) {
            return "the agent can't check its certificate";
        }
        if (certificate == null) {
            return null;
        }
        String objection = encrypted ? certificate.objection : "it offers no TLS";
        return objection == null
                ? null
                : "it can't prove who it is (" + objection
                        + "): write ssl_cert, ssl_key and ssl_ca into its configuration file, with a certificate that names this host";
    }

    private static SSLContext context(TrustManager trust) throws GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, new TrustManager[] {trust}, null);
        return context;
    }

    /** Trusts any certificate, like a replica that isn't told to check it. */
    private static class Trusting extends ServerTrust {
        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            // Replicas don't check it either.
        }
    }

    /**
     * Checks the certificate, but always lets the handshake finish. A server counts aborted handshakes; after 100 it refuses all
     * connections from this host, including its replicas'.
     */
    private static final class Checking extends Trusting {
        private final X509ExtendedTrustManager authorities;

        /** The objection to the certificate; null once a certificate was found valid. */
        private volatile @Nullable String objection = "it showed no certificate";

        Checking(X509ExtendedTrustManager authorities) {
            this.authorities = authorities;
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {
            try {
                authorities.checkServerTrusted(chain, type, socket);
                objection = null;
            } catch (CertificateException e) {
                objection = String.valueOf(e.getMessage());
            }
        }
    }
}
