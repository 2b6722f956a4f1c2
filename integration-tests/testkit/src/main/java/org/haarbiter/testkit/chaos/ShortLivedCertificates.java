package org.haarbiter.testkit.chaos;

import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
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
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsDirectory;
import org.haarbiter.master.pki.CertificateAuthority;
import org.haarbiter.testkit.VirtualNetwork;
import org.haarbiter.testkit.cluster.DaemonSetup.Daemon;
import org.haarbiter.testkit.cluster.TestCluster;

/**
 * A company CA that keeps replacing the key and the certificate of each master and agent, as cert-manager or Vault
 * would. The built-in CA cannot do that, because its certificates last a year. A connection ends when the certificate
 * of its handshake expires, so every link is also reconnected every 60 to 90 s. Thread-safe.
 */
final class ShortLivedCertificates implements AutoCloseable {
    /** The name in the certificate of {@link #adminSockets}. */
    static final String ADMIN = "chaos";

    private static final Duration LIFETIME = Duration.ofSeconds(90);
    private static final long RENEWAL_SECONDS = 30;
    private static final Duration CA_LIFETIME = Duration.ofDays(365);
    private static final X500Principal CA = new X500Principal("CN=chaos test CA");

    private final SecureRandom random = new SecureRandom();
    private final KeyPair caKeys = newKeys();
    private final X509Certificate ca = issue(CA, caKeys, CA_LIFETIME);
    private final String clusterSecret = JoinToken.randomHex(32);
    private final SSLSocketFactory adminSockets;
    private final Map<String, Daemon> holders = new TreeMap<>();
    private final ScheduledExecutorService renewer =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("certificate-renewer"));
    private int renewals;

    ShortLivedCertificates() throws IOException {
        KeyPair keys = newKeys();
        X509Certificate admin =
                issue(new X500Principal("CN=" + ADMIN), keys, CA_LIFETIME, new GeneralName(GeneralName.dNSName, ADMIN));
        adminSockets = ((JdkSslContext) SslContextBuilder.forClient()
                        .sslProvider(SslProvider.JDK)
                        .keyManager(keys.getPrivate(), admin)
                        .trustManager(ca)
                        .build())
                .context()
                .getSocketFactory();
        var unused = renewer.scheduleWithFixedDelay(this::renewAll, RENEWAL_SECONDS, RENEWAL_SECONDS, TimeUnit.SECONDS);
    }

    SSLSocketFactory adminSockets() {
        return adminSockets;
    }

    /** How often each certificate has been replaced. */
    synchronized int renewals() {
        return renewals;
    }

    /** Writes the TLS files of a process, and renews them from now on. Returns its section {@code tls}. */
    synchronized String enroll(Daemon daemon) throws IOException {
        TlsDirectory files = files(daemon);
        Files.createDirectories(files.path());
        files.write(files.ca(), Pem.encode(List.of(ca)));
        files.write(files.path().resolve("revoked"), "");
        if (daemon.master()) {
            files.write(files.path().resolve(CertificateAuthority.SECRET_FILE), clusterSecret);
        }
        renew(daemon);
        holders.put(daemon.name(), daemon);
        return "tls: {certificate: tls/node.crt, key: tls/node.key, ca: tls/ca.crt, revoked-serials-file: tls/revoked}\n";
    }

    private static TlsDirectory files(Daemon daemon) {
        return new TlsDirectory(daemon.directory().resolve("tls"));
    }

    private synchronized void renewAll() {
        if (renewer.isShutdown()) {
            return;
        }
        try {
            for (Daemon daemon : holders.values()) {
                renew(daemon);
            }
            renewals++;
        } catch (IOException | RuntimeException e) {
            System.out.println("ERROR: the test cannot renew the certificates, and will retry: " + e);
        }
    }

    private void renew(Daemon daemon) throws IOException {
        String identity = "ha-arbiter://" + TestCluster.CLUSTER_ID
                + (daemon.master() ? "/master/" : "/agent/" + TestCluster.GROUP + "/") + daemon.name();
        KeyPair keys = newKeys();
        X509Certificate certificate = issue(
                new X500Principal("CN=" + daemon.name()),
                keys,
                LIFETIME,
                new GeneralName(GeneralName.uniformResourceIdentifier, identity),
                new GeneralName(GeneralName.iPAddress, ((VirtualNetwork.Node) daemon.host()).address()));
        TlsDirectory files = files(daemon);
        files.write(files.key(), Pem.encode(keys));
        files.write(files.certificate(), Pem.encode(List.of(certificate)));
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
    private X509Certificate issue(X500Principal subject, KeyPair keys, Duration lifetime, GeneralName... names) {
        Instant now = Instant.now();
        try {
            X509v3CertificateBuilder builder = new JcaX509v3CertificateBuilder(
                            CA,
                            new BigInteger(120, random),
                            Date.from(now.minusSeconds(5)),
                            Date.from(now.plus(lifetime)),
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

    /** Waits for a renewal in progress, and starts no other. */
    @Override
    public synchronized void close() {
        renewer.shutdown();
    }
}
