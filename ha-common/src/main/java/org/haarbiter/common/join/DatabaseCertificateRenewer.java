package org.haarbiter.common.join;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.X509CRL;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;

/** Keeps the files for an agent's database server current in its {@link TlsDirectory}. Calls block. Confined to one thread. */
public final class DatabaseCertificateRenewer {

    /** Not an EC key, which some database clients reject. */
    private static final int RSA_BITS = 2048;

    private final TlsContext tls;
    private final TlsDirectory files;
    private final String host;

    private Instant issuedAt = Instant.EPOCH;
    private long fetchedAtVersion;

    /** The host is that of the member's address, which the agent's own certificate must name. */
    public DatabaseCertificateRenewer(TlsContext tls, TlsDirectory files, String host) {
        this.tls = tls;
        this.files = files;
        this.host = host;
    }

    /** Contacts the leader only if a file is missing or outdated. Each certificate has a new key. */
    public void check(Roster roster, X509Certificate agent, Instant now)
            throws JoinException, IOException, GeneralSecurityException {
        boolean issue = !Files.exists(files.databaseCertificate())
                || (now.isAfter(issuedAt.plus(CertificateRenewer.MIN_INTERVAL)) && isOutdated(agent, now));
        if (!issue && Files.exists(files.databaseCa()) && hasRevocations(roster)) {
            return;
        }
        JoinRequest.Builder request = JoinRequest.newBuilder();
        KeyPair keys = null;
        if (issue) {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
            generator.initialize(RSA_BITS);
            keys = generator.generateKeyPair();
            request.setPublicKey(ByteString.copyFrom(keys.getPublic().getEncoded()));
        }
        JoinResponse response = JoinTransport.of(tls)
                .call(roster.joinAddresses(), JoinRoute.CERTIFY_DATABASE, request, Duration.ZERO)
                .body();
        X509Certificate ca = Pem.parseCertificates(response.getCa()).get(0);
        files.write(files.databaseCa(), response.getCa());
        files.write(files.databaseCrl(), response.getCrl());
        fetchedAtVersion = roster.version();
        if (keys != null) {
            X509Certificate issued = Pem.parseCertificates(response.getChain()).get(0);
            // One file, so that a server that starts at any moment finds a certificate with its key.
            files.write(
                    files.databaseCertificate(),
                    Pem.encode(List.of(issued, ca))
                            + Pem.block("PRIVATE KEY", keys.getPrivate().getEncoded()));
            issuedAt = now;
        }
    }

    /** A member that has joined again may have another key or another address. */
    private boolean isOutdated(X509Certificate agent, Instant now) throws IOException, GeneralSecurityException {
        X509Certificate current = CaCertificates.leaf(files.databaseCertificate());
        return CertificateRenewer.isDue(current, now)
                || !current.getSerialNumber().equals(KeyIds.databaseSerial(KeyIds.of(agent.getPublicKey())))
                || !CertificateNames.of(current).matchesHost(host);
    }

    private boolean hasRevocations(Roster roster) throws IOException, GeneralSecurityException {
        if (!Files.exists(files.databaseCrl())) {
            return false;
        }
        X509CRL crl = CaCertificates.revocationList(files.databaseCrl());
        return roster.version() <= fetchedAtVersion
                || roster.revokedKeys().stream()
                        .allMatch(id -> crl.getRevokedCertificate(KeyIds.databaseSerial(id)) != null);
    }
}
