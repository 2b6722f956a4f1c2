package org.haarbiter.testkit.cluster;

import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import javax.net.ssl.SSLSocketFactory;
import javax.security.auth.x500.X500Principal;
import org.bouncycastle.asn1.x509.BasicConstraints;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.haarbiter.common.join.JoinToken;
import org.haarbiter.common.tls.IdentityRules;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.common.tls.TlsSettings;
import org.haarbiter.master.pki.CertificateAuthority;

/** A company CA for the masters, agents and SQL servers of a {@link TestCluster}. Its keys are P-256. Thread-safe. */
public final class TestCertificateAuthority implements DaemonSetup {
    /** The lifetime of the built-in CA's certificates. */
    static final Duration YEAR = Duration.ofDays(365);

    private static final String ADMIN = "tester";

    /** The line of the masters' settings that accepts {@link #adminSockets}. */
    public static final String ACCESS_SETTING = "access: {certificates: {" + ADMIN + ": admin}}\n";

    private static final X500Principal CA = new X500Principal("CN=test CA");

    private final SecureRandom random = new SecureRandom();
    private final KeyPair caKeys = newKeys();
    private final X509Certificate ca = issue(CA, caKeys, YEAR);
    private final String clusterSecret = JoinToken.randomHex(32);
    private final String cluster;
    private final Duration lifetime;
    private final SSLSocketFactory adminSockets;

    /** Creates a CA for a {@link TestCluster}, whose certificates for masters and agents have this lifetime. */
    public TestCertificateAuthority(Duration lifetime) throws IOException {
        this(TestCluster.CLUSTER_ID, lifetime);
    }

    TestCertificateAuthority(String cluster, Duration lifetime) throws IOException {
        this.cluster = cluster;
        this.lifetime = lifetime;
        KeyPair keys = newKeys();
        adminSockets = ((JdkSslContext) SslContextBuilder.forClient()
                        .sslProvider(SslProvider.JDK)
                        .keyManager(keys.getPrivate(), issueForAdmin(keys))
                        .trustManager(ca)
                        .build())
                .context()
                .getSocketFactory();
    }

    @Override
    public SSLSocketFactory adminSockets() {
        return adminSockets;
    }

    /** Writes the TLS files of a process, and returns its section {@code tls}. */
    @Override
    public String prepare(Daemon daemon) throws IOException {
        TlsDirectory files = createDirectory(daemon.directory().resolve("tls"));
        createRevocationFile(files);
        if (daemon.master()) {
            files.write(files.path().resolve(CertificateAuthority.SECRET_FILE), clusterSecret);
        }
        renew(daemon);
        return "tls: {certificate: tls/node.crt, key: tls/node.key, ca: tls/ca.crt, revoked-serials-file: tls/revoked}\n";
    }

    /** Replaces the key and the certificate of a prepared process. */
    public void renew(Daemon daemon) throws IOException {
        writeIdentity(
                new TlsDirectory(daemon.directory().resolve("tls")),
                daemon.master() ? "master" : "agent/" + TestCluster.GROUP,
                daemon.name(),
                daemon.address());
    }

    /** Loads a new certificate for an agent that runs in this process. Its files are written into the directory. */
    TlsContext createAgentContext(Path directory, String group, String member, String address) {
        try {
            TlsDirectory files = createDirectory(directory);
            writeIdentity(files, "agent/" + group, member, address);
            return TlsContext.load(new TlsSettings(
                    files.certificate(),
                    files.key(),
                    files.ca(),
                    true,
                    IdentityRules.DEFAULTS,
                    createRevocationFile(files)));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write the TLS files of " + member + " into " + directory, e);
        }
    }

    /** Without this file, a process reports its TLS settings as weak. */
    private static Path createRevocationFile(TlsDirectory files) throws IOException {
        Path file = files.path().resolve("revoked");
        files.write(file, "");
        return file;
    }

    private void writeIdentity(TlsDirectory files, String role, String name, String address) throws IOException {
        String identity = "ha-arbiter://" + cluster + "/" + role + "/" + name;
        KeyPair keys = newKeys();
        write(
                files,
                keys,
                issue(
                        new X500Principal("CN=" + name),
                        keys,
                        lifetime,
                        new GeneralName(GeneralName.uniformResourceIdentifier, identity),
                        new GeneralName(GeneralName.iPAddress, address)));
    }

    /** Writes the files of an admin into a directory, and returns them. */
    TlsDirectory writeAdminFiles(Path directory) throws IOException {
        KeyPair keys = newKeys();
        return write(createDirectory(directory), keys, issueForAdmin(keys));
    }

    /** Writes the files of the database server with this IP address into a directory. */
    void writeServerFiles(Path directory, String address) throws IOException {
        KeyPair keys = newKeys();
        write(
                createDirectory(directory),
                keys,
                issue(new X500Principal("CN=" + address), keys, YEAR, new GeneralName(GeneralName.iPAddress, address)));
    }

    private TlsDirectory createDirectory(Path directory) throws IOException {
        TlsDirectory files = new TlsDirectory(Files.createDirectories(directory).toAbsolutePath());
        files.write(files.ca(), Pem.encode(List.of(ca)));
        return files;
    }

    private static TlsDirectory write(TlsDirectory files, KeyPair keys, X509Certificate certificate)
            throws IOException {
        files.write(files.key(), Pem.encode(keys));
        files.write(files.certificate(), Pem.encode(List.of(certificate)));
        return files;
    }

    private X509Certificate issueForAdmin(KeyPair keys) {
        return issue(new X500Principal("CN=" + ADMIN), keys, YEAR, new GeneralName(GeneralName.dNSName, ADMIN));
    }

    private static KeyPair newKeys() {
        try {
            KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
            generator.initialize(256);
            return generator.generateKeyPair();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("every JDK has P-256", e);
        }
    }

    /** Without names, it is a CA's certificate. */
    private X509Certificate issue(X500Principal subject, KeyPair keys, Duration validity, GeneralName... names) {
        Instant now = Instant.now();
        try {
            X509v3CertificateBuilder builder = new JcaX509v3CertificateBuilder(
                            CA,
                            new BigInteger(120, random),
                            Date.from(now.minusSeconds(5)),
                            Date.from(now.plus(validity)),
                            subject,
                            keys.getPublic())
                    .addExtension(Extension.basicConstraints, true, new BasicConstraints(names.length == 0));
            if (names.length > 0) {
                builder.addExtension(Extension.subjectAlternativeName, false, new GeneralNames(names));
            }
            return new JcaX509CertificateConverter()
                    .getCertificate(
                            builder.build(new JcaContentSignerBuilder("SHA256withECDSA").build(caKeys.getPrivate())));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (GeneralSecurityException | OperatorCreationException e) {
            throw new IllegalStateException("cannot issue a certificate for " + subject, e);
        }
    }
}
