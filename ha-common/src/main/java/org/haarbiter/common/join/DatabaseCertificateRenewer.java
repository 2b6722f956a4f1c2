package org.haarbiter.common.join;

import com.google.protobuf.ByteString;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.cert.CertificateFactory;
import java.security.cert.X509CRL;
import java.security.cert.X509CRLEntry;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.tls.CaCertificates;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;

/**
 * Keeps the files for an agent's database server current in its {@link TlsDirectory}. Calls block. Confined to one
 * thread.
 */
public final class DatabaseCertificateRenewer {

    /** Not an EC key, which some database clients reject. */
    private static final int RSA_BITS = 2048;

    private static final Duration RECHECK_INTERVAL = Duration.ofSeconds(30);

    private static final Pattern AGENT = Pattern.compile("ha-arbiter://[^/]+/agent/([^/]+)/[^/]+");

    private final TlsContext tls;
    private final TlsDirectory files;
    private final String host;

    private Instant issuedAt = Instant.EPOCH;
    private Instant fetchedAt = Instant.EPOCH;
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
        if (!isComplete()
                || lacksWriteName(roster, agent)
                || (now.isAfter(issuedAt.plus(CertificateRenewer.MIN_INTERVAL)) && isOutdated(agent, now))) {
            issue(roster, now);
        } else {
            Set<BigInteger> listed = revokedSerials(Files.readString(files.databaseCrl()));
            if (!mayBeStale(listed, roster, now)) {
                return;
            }
            JoinResponse response = call(roster, JoinRequest.newBuilder());
            if (!isIssuedBy(Pem.parseCertificates(response.getCa()).get(0))) {
                issue(roster, now);
            } else if (!revokedSerials(response.getCrl()).equals(listed)) {
                files.write(files.databaseCrl(), response.getCrl());
            }
        }
        fetchedAt = now;
        fetchedAtVersion = roster.version();
    }

    /**
     * Replaces all files. The certificate is last, so that {@link #isComplete} notices an interrupted change of the CA.
     */
    private void issue(Roster roster, Instant now) throws JoinException, IOException, GeneralSecurityException {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
        generator.initialize(RSA_BITS);
        KeyPair keys = generator.generateKeyPair();
        JoinResponse response = call(
                roster,
                JoinRequest.newBuilder()
                        .setPublicKey(ByteString.copyFrom(keys.getPublic().getEncoded())));
        X509Certificate ca = Pem.parseCertificates(response.getCa()).get(0);
        X509Certificate issued = Pem.parseCertificates(response.getChain()).get(0);
        files.write(files.databaseCa(), response.getCa());
        files.write(files.databaseCrl(), response.getCrl());
        // One file, so that a server that starts at any moment finds a certificate with its key.
        files.write(
                files.databaseCertificate(),
                Pem.encode(List.of(issued, ca))
                        + Pem.block("PRIVATE KEY", keys.getPrivate().getEncoded()));
        issuedAt = now;
    }

    private JoinResponse call(Roster roster, JoinRequest.Builder request) throws JoinException, IOException {
        return JoinTransport.of(tls)
                .call(roster.joinAddresses(), JoinRoute.CERTIFY_DATABASE, request, Duration.ZERO)
                .body();
    }

    private boolean isComplete() throws IOException, GeneralSecurityException {
        return Stream.of(files.databaseCertificate(), files.databaseCa(), files.databaseCrl())
                        .allMatch(Files::exists)
                && isIssuedBy(CaCertificates.leaf(files.databaseCa()));
    }

    /** The name of a database CA includes the ID of its key. */
    private boolean isIssuedBy(X509Certificate ca) throws IOException, GeneralSecurityException {
        return CaCertificates.leaf(files.databaseCertificate())
                .getIssuerX500Principal()
                .equals(ca.getSubjectX500Principal());
    }

    /** DNS was turned on or renamed. One request per roster is enough, because the leader may disagree with it. */
    private boolean lacksWriteName(Roster roster, X509Certificate agent) throws IOException, GeneralSecurityException {
        if (roster.writeName().isEmpty() || roster.version() <= fetchedAtVersion) {
            return false;
        }
        CertificateNames current = CertificateNames.of(CaCertificates.leaf(files.databaseCertificate()));
        return CertificateNames.of(agent).names().stream()
                .map(AGENT::matcher)
                .filter(Matcher::matches)
                .anyMatch(name -> !current.matchesHost(roster.writeName().replace("{group}", name.group(1))));
    }

    /** A member that has joined again may have another key or another address. */
    private boolean isOutdated(X509Certificate agent, Instant now) throws IOException, GeneralSecurityException {
        X509Certificate current = CaCertificates.leaf(files.databaseCertificate());
        return CertificateRenewer.isDue(current, now)
                || !current.getSerialNumber().equals(KeyIds.databaseSerial(KeyIds.of(agent.getPublicKey())))
                || !CertificateNames.of(current).matchesHost(host);
    }

    /**
     * The CRL also lists the agents that a revoked master has certified. Such an entry disappears when its agent joins
     * again, which does not change the roster.
     */
    private boolean mayBeStale(Set<BigInteger> listed, Roster roster, Instant now) {
        Set<BigInteger> permanent =
                roster.revokedKeys().stream().map(KeyIds::databaseSerial).collect(Collectors.toSet());
        return (roster.version() > fetchedAtVersion && !listed.containsAll(permanent))
                || (!permanent.containsAll(listed) && now.isAfter(fetchedAt.plus(RECHECK_INTERVAL)));
    }

    private static Set<BigInteger> revokedSerials(String pem) throws GeneralSecurityException {
        X509CRL crl = (X509CRL) CertificateFactory.getInstance("X.509")
                .generateCRL(new ByteArrayInputStream(pem.getBytes(StandardCharsets.UTF_8)));
        Set<? extends X509CRLEntry> entries = crl.getRevokedCertificates();
        return entries == null
                ? Set.of()
                : entries.stream().map(X509CRLEntry::getSerialNumber).collect(Collectors.toSet());
    }
}
