package org.haarbiter.master.pki;

import io.netty.util.NetUtil;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.X509Certificate;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Date;
import java.util.List;
import java.util.stream.Stream;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.x509.AuthorityKeyIdentifier;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.KeyUsage;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509ExtensionUtils;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.haarbiter.common.join.CertificateRenewer;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.model.Hmac;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;

/**
 * One master's CA. Each master has its own intermediate CA, and only the first has the root key, so that no private key
 * is ever copied. The files are read at each use, and a missing or damaged one causes a {@link SettingsException}. A
 * chain is a certificate followed by its issuers, without the root. No certificate outlives its issuers. Calls block.
 */
public record CertificateAuthority(TlsDirectory files, String cluster, Clock clock) {
    /** The name of {@link #secretFile}. */
    public static final String SECRET_FILE = "cluster-secret";

    private static final Duration ROOT_LIFETIME = Duration.ofDays(20 * 365);
    /** Long, because only the root key can extend it, and that may be lost with the first master. */
    private static final Duration INTERMEDIATE_LIFETIME = Duration.ofDays(10 * 365);

    private static final Duration LEAF_LIFETIME = Duration.ofDays(365);
    /** Allows for hosts whose clock is behind. */
    private static final Duration BACKDATING = Duration.ofHours(1);
    /** Recent JDKs accept at most 8 certificates from a TLS client. */
    private static final int MAX_INTERMEDIATES = 7;

    /** The root CA's key. It exists only on the master that ran {@code init}, and not with a company CA. */
    public Path rootKey() {
        return files.path().resolve("root.key");
    }

    /** The key of this master's intermediate CA. */
    public Path intermediateKey() {
        return files.path().resolve("intermediate.key");
    }

    /** The chain of this master's intermediate CA. */
    public Path intermediateFile() {
        return files.path().resolve("intermediate.crt");
    }

    /** The secret from which the groups' secrets are derived. It is not in the log, so backups do not reveal it. */
    public Path secretFile() {
        return files.path().resolve(SECRET_FILE);
    }

    /** One {@code InitialTokenMessage} in Base64 on each line, until the master has submitted them. */
    public Path initialTokenFile() {
        return files.path().resolve("initial-token");
    }

    /** The organizational unit of the certificates of {@code hactl} on the masters. */
    public String adminUnit() {
        return cluster + "-admins";
    }

    /** The last part of this cluster's tokens. */
    public String pin() {
        return JoinToken.pin(cluster, roots());
    }

    String roots() {
        return Pem.encode(Pem.readCertificates(files.ca()));
    }

    List<X509Certificate> intermediate() {
        return Pem.readCertificates(intermediateFile());
    }

    /** Creates the root CA and this master's intermediate CA. */
    public void createRoot() throws IOException, GeneralSecurityException {
        KeyPair root = files.keyPair(rootKey());
        X509v3CertificateBuilder builder =
                caBuilder("root", root.getPublic(), List.of(), ROOT_LIFETIME, MAX_INTERMEDIATES);
        files.write(files.ca(), Pem.encode(sign(builder, root.getPrivate(), List.of())));
        files.write(
                intermediateFile(),
                Pem.encode(issueIntermediate(files.keyPair(intermediateKey()).getPublic())));
    }

    /**
     * Issues a master's intermediate CA: with the root key if it is here, otherwise with this master's intermediate.
     *
     * @throws GeneralSecurityException if the chain would be too long for TLS or for a company CA's constraints
     */
    public List<X509Certificate> issueIntermediate(PublicKey key) throws IOException, GeneralSecurityException {
        boolean byRoot = Files.exists(rootKey());
        List<X509Certificate> issuers =
                byRoot ? Pem.readCertificates(files.ca()).subList(0, 1) : intermediate();
        int pathLength = MAX_INTERMEDIATES - 1 - (byRoot ? 0 : issuers.size());
        for (int i = 0; i < issuers.size(); i++) {
            pathLength = Math.min(pathLength, issuers.get(i).getBasicConstraints() - i - 1);
            if (pathLength < 0) {
                throw new GeneralSecurityException(
                        "the path length of " + issuers.get(i).getSubjectX500Principal()
                                + " allows no further CA; give the new master its own with --intermediate and --intermediate-key");
            }
        }
        return sign(
                caBuilder("intermediate", key, issuers, INTERMEDIATE_LIFETIME, pathLength),
                Pem.readKey(byRoot ? rootKey() : intermediateKey()),
                byRoot ? List.of() : issuers);
    }

    /** Issues an agent's certificate. The caller has validated the names. */
    public List<X509Certificate> issueAgent(String group, String member, List<String> hosts, PublicKey key)
            throws IOException, GeneralSecurityException {
        // Some clients match a host against the common name, so it must not be a name that the agent has chosen.
        return issueNode(
                "CN=HA Arbiter agent",
                IdentityRules.DEFAULTS.withCluster(cluster).agentName(group, member),
                hosts,
                key);
    }

    /** Issues the certificates of this master and its {@code hactl} if they are missing, due or outdated. */
    public void renewLocalCertificates(String name, List<String> hosts) throws IOException, GeneralSecurityException {
        if (needsIssuing(files.certificate(), hosts)) {
            String uri = IdentityRules.DEFAULTS
                    .master()
                    .replace("{cluster}", cluster)
                    .replace("{name}", name);
            PublicKey key = files.keyPair(files.key()).getPublic();
            files.write(files.certificate(), Pem.encode(issueNode("CN=HA Arbiter master", uri, hosts, key)));
        }
        if (needsIssuing(files.clientCertificate(), List.of())) {
            List<X509Certificate> issuers = intermediate();
            X509v3CertificateBuilder builder = leafBuilder(
                    "CN=admin@" + name + ",OU=" + adminUnit(),
                    files.keyPair(files.clientKey()).getPublic(),
                    issuers,
                    KeyPurposeId.id_kp_clientAuth);
            files.write(files.clientCertificate(), Pem.encode(sign(builder, Pem.readKey(intermediateKey()), issuers)));
        }
    }

    private boolean needsIssuing(Path file, List<String> hosts) {
        if (!Files.exists(file)) {
            return true;
        }
        List<X509Certificate> chain = Pem.readCertificates(file);
        List<X509Certificate> issuers = intermediate();
        X509Certificate leaf = chain.get(0);
        return !chain.subList(1, chain.size()).equals(issuers)
                || !hosts.stream().allMatch(CertificateNames.of(leaf)::matchesHost)
                || (CertificateRenewer.isDue(leaf, clock.instant())
                        && expiry(issuers, LEAF_LIFETIME)
                                .isAfter(leaf.getNotAfter().toInstant()));
    }

    /** A group's replication password. The prefix satisfies policies that require two characters of each class. */
    public String groupSecret(String group, long generation) {
        byte[] digest =
                Hmac.SHA256.of(OwnerOnlyFile.read(secretFile()), "replication password " + generation + " of " + group);
        return "Ha1-Zq7_" + Base64.getUrlEncoder().encodeToString(digest).substring(0, 24);
    }

    private List<X509Certificate> issueNode(String subject, String uri, List<String> hosts, PublicKey key)
            throws IOException, GeneralSecurityException {
        List<GeneralName> names = new ArrayList<>(List.of(new GeneralName(GeneralName.uniformResourceIdentifier, uri)));
        for (String host : hosts) {
            boolean literal = NetUtil.createByteArrayFromIpAddressString(host) != null;
            names.add(new GeneralName(literal ? GeneralName.iPAddress : GeneralName.dNSName, host));
        }
        List<X509Certificate> issuers = intermediate();
        X509v3CertificateBuilder builder = leafBuilder(
                        subject, key, issuers, KeyPurposeId.id_kp_serverAuth, KeyPurposeId.id_kp_clientAuth)
                .addExtension(
                        Extension.subjectAlternativeName, false, new GeneralNames(names.toArray(GeneralName[]::new)));
        return sign(builder, Pem.readKey(intermediateKey()), issuers);
    }

    private X509v3CertificateBuilder leafBuilder(
            String subject, PublicKey key, List<X509Certificate> issuers, KeyPurposeId... purposes)
            throws IOException, GeneralSecurityException {
        return builder(subject, key, issuers, LEAF_LIFETIME)
                .addExtension(Extension.basicConstraints, true, new BasicConstraints(false))
                .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.digitalSignature))
                .addExtension(Extension.extendedKeyUsage, false, new ExtendedKeyUsage(purposes));
    }

    private X509v3CertificateBuilder caBuilder(
            String kind, PublicKey key, List<X509Certificate> issuers, Duration lifetime, int pathLength)
            throws IOException, GeneralSecurityException {
        return builder("CN=HA Arbiter " + kind + " CA " + KeyIds.of(key), key, issuers, lifetime)
                .addExtension(Extension.basicConstraints, true, new BasicConstraints(pathLength))
                .addExtension(Extension.keyUsage, true, new KeyUsage(KeyUsage.keyCertSign));
    }

    private X509v3CertificateBuilder builder(
            String subject, PublicKey key, List<X509Certificate> issuers, Duration lifetime)
            throws IOException, GeneralSecurityException {
        X500Principal name = new X500Principal(subject);
        X509v3CertificateBuilder builder = new JcaX509v3CertificateBuilder(
                        issuers.isEmpty() ? name : issuers.get(0).getSubjectX500Principal(),
                        KeyIds.newSerial(key),
                        Date.from(clock.instant().minus(BACKDATING)),
                        Date.from(expiry(issuers, lifetime)),
                        name,
                        key)
                .addExtension(
                        Extension.subjectKeyIdentifier,
                        false,
                        new JcaX509ExtensionUtils().createSubjectKeyIdentifier(key));
        byte[] issuerId =
                issuers.isEmpty() ? null : issuers.get(0).getExtensionValue(Extension.subjectKeyIdentifier.getId());
        if (issuerId != null) {
            byte[] id = ASN1OctetString.getInstance(JcaX509ExtensionUtils.parseExtensionValue(issuerId))
                    .getOctets();
            builder.addExtension(Extension.authorityKeyIdentifier, false, new AuthorityKeyIdentifier(id));
        }
        return builder;
    }

    private Instant expiry(List<X509Certificate> issuers, Duration lifetime) {
        return issuers.stream()
                .map(issuer -> issuer.getNotAfter().toInstant())
                .reduce(clock.instant().plus(lifetime), (a, b) -> a.isBefore(b) ? a : b);
    }

    private static List<X509Certificate> sign(
            X509v3CertificateBuilder builder, PrivateKey key, List<X509Certificate> issuers)
            throws GeneralSecurityException {
        String algorithm = TlsContext.signatureAlgorithm(key).replace("EdDSA", "Ed25519");
        X509Certificate certificate;
        try {
            certificate = new JcaX509CertificateConverter()
                    .getCertificate(builder.build(new JcaContentSignerBuilder(algorithm).build(key)));
        } catch (OperatorCreationException e) {
            throw new GeneralSecurityException("cannot sign with " + algorithm, e);
        }
        if (!issuers.isEmpty()) {
            // An intermediate that was replaced by that of another key must not displace working certificates.
            certificate.verify(issuers.get(0).getPublicKey());
        }
        return Stream.concat(Stream.of(certificate), issuers.stream()).toList();
    }
}
