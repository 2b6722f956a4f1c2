package org.haarbiter.common.tls;

import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;

/** A certificate authority for tests. */
public final class TestCa {
    private static final Duration DEFAULT_VALIDITY = Duration.ofDays(2);

    private final Path directory;
    private final String name;
    private final X509Bundle ca;
    private final Path caFile;

    /** Creates a CA whose files start with the given name. */
    public TestCa(Path directory, String name) throws Exception {
        this.directory = directory;
        this.name = name;
        ca = newBuilder("CN=" + name).ecp256().setIsCertificateAuthority(true).buildSelfSigned();
        caFile = directory.resolve(name + "-ca.crt");
        Files.writeString(caFile, ca.getCertificatePEM());
    }

    private static CertificateBuilder newBuilder(String subject) {
        Instant now = Instant.now();
        return new CertificateBuilder()
                .subject(subject)
                .notBefore(now.minusSeconds(1))
                .notAfter(now.plus(Duration.ofDays(365)));
    }

    /** The serial in the format of {@code openssl x509 -serial}, for a revocation file. */
    public static String serial(TlsSettings issued) throws Exception {
        try (InputStream in = Files.newInputStream(issued.certificate())) {
            return ((X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(in))
                    .getSerialNumber()
                    .toString(16);
        }
    }

    /**
     * Issues a certificate that is valid for two days.
     *
     * @param algorithm {@code EC}, {@code RSA} or {@code Ed25519}
     * @param names the subject alternative names, such as {@code ip:127.0.0.1,uri:ha-arbiter://eu/master/m1}
     */
    public TlsSettings issue(String alias, String algorithm, String names) throws Exception {
        return issue(alias, algorithm, names, DEFAULT_VALIDITY);
    }

    /** Issues a certificate with the given validity period. */
    public TlsSettings issue(String alias, String algorithm, String names, Duration validity) throws Exception {
        return issue(alias, algorithm, names, Duration.ofSeconds(1), validity);
    }

    /** Issues a certificate that has two of its 90 days left. */
    public TlsSettings issueExpiring(String alias, String algorithm, String names) throws Exception {
        return issue(alias, algorithm, names, Duration.ofDays(88), DEFAULT_VALIDITY);
    }

    private TlsSettings issue(String alias, String algorithm, String names, Duration age, Duration validity)
            throws Exception {
        CertificateBuilder builder = newBuilder("CN=" + alias)
                .notBefore(Instant.now().minus(age))
                .notAfter(Instant.now().plus(validity))
                .algorithm(
                        switch (algorithm) {
                            case "EC" -> CertificateBuilder.Algorithm.ecp256;
                            case "RSA" -> CertificateBuilder.Algorithm.rsa2048;
                            case "Ed25519" -> CertificateBuilder.Algorithm.ed25519;
                            default -> throw new IllegalArgumentException(algorithm + " (must be EC, RSA or Ed25519)");
                        });
        for (String san : names.split(",", -1)) {
            String value = san.substring(san.indexOf(':') + 1);
            builder = switch (san.substring(0, san.indexOf(':'))) {
                case "ip" -> builder.addSanIpAddress(value);
                case "dns" -> builder.addSanDnsName(value);
                case "email" -> builder.addSanRfc822Name(value);
                case "uri" -> builder.addSanUriName(value);
                default -> throw new IllegalArgumentException(san + " (must be an ip, dns, email or uri)");
            };
        }
        X509Bundle issued = builder.buildIssuedBy(ca);
        Path certificate = directory.resolve(name + "-" + alias + ".crt");
        Path key = directory.resolve(name + "-" + alias + ".key");
        Files.writeString(certificate, issued.getCertificatePEM());
        writeKey(key, issued.getKeyPair().getPrivate().getEncoded());
        return new TlsSettings(certificate, key, caFile, true);
    }

    static void writeKey(Path file, byte[] key) throws IOException {
        Files.writeString(
                file,
                "-----BEGIN PRIVATE KEY-----\n" + Base64.getMimeEncoder().encodeToString(key)
                        + "\n-----END PRIVATE KEY-----\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    }
}
