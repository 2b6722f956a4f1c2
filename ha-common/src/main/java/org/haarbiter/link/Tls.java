package org.haarbiter.link;

import com.google.protobuf.ByteString;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.math.BigInteger;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.cert.CertPathValidator;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.PKIXParameters;
import java.security.cert.TrustAnchor;
import java.security.cert.X509Certificate;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.X509ExtendedTrustManager;
import org.haarbiter.settings.OwnerOnlyFile;
import org.haarbiter.settings.SettingsException;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Mutual TLS 1.3: each end shows a certificate that the other's CA file vouches for. Renewed files count from the next
 * {@link #look} on, for connections made after it. An open connection is closed if its certificate is no longer valid, see
 * {@link #guard}. For any thread.
 */
public final class Tls {
    static {
        // Of TLS 1.2: nobody needs a second handshake on one connection, and each takes processor time.
        System.setProperty("jdk.tls.rejectClientInitiatedRenegotiation", "true");
    }

    private static final Logger LOG = LoggerFactory.getLogger(Tls.class);

    private static final Pattern PRIVATE_KEY = Pattern.compile(
            "-----BEGIN ([A-Z0-9 ]*)PRIVATE KEY-----([A-Za-z0-9+/=\\s]*)-----END [A-Z0-9 ]*PRIVATE KEY-----");
    private static final List<String> KEY_ALGORITHMS = List.of("EC", "RSA", "EdDSA");

    /** The content of the files. */
    private record Content(ByteString certificate, String key, ByteString ca, Set<BigInteger> refused) {
        static Content of(TlsSettings settings) {
            return new Content(
                    bytes(settings.certificate()),
                    OwnerOnlyFile.read(settings.key()),
                    bytes(settings.ca()),
                    settings.refused() == null ? Set.of() : RefusedCertificates.read(settings.refused()));
        }

        @Override
        public String toString() {
            // The key is in it.
            return "Content";
        }
    }

    /** One loaded set of files. A resumed session isn't checked again, so every set has contexts, and thus sessions, of its own. */
    private record Loaded(
            Content content,
            CertificateNames own,
            SslContext server,
            SslContext client,
            Instant expires,
            Set<TrustAnchor> authorities) {}

    /** An open connection, with the certificate chain that its other end has shown. */
    private record Guarded(List<X509Certificate> chain, Channel channel) {}

    private final TlsSettings settings;
    private volatile Loaded loaded;
    private volatile String problem = "";
    private final Set<Guarded> open = ConcurrentHashMap.newKeySet();

    private Tls(TlsSettings settings, Loaded loaded) {
        this.settings = settings;
        this.loaded = loaded;
    }

    /**
     * Reads the files.
     *
     * @throws SettingsException naming the file and what it must be
     */
    public static Tls load(TlsSettings settings) {
        return new Tls(settings, loaded(settings, Content.of(settings)));
    }

    /**
     * Reads the files again, and uses them from now on if they have changed. If they can't be used, the files read before stay in use,
     * and {@link #problem} says why. Blocks as reading files does.
     *
     * @return whether new files are in use
     */
    public synchronized boolean look() {
        try {
            Content content = Content.of(settings);
            if (content.equals(loaded.content())) {
                problem = "";
                closeEnded();
                return false;
            }
            loaded = loaded(settings, content);
            problem = "";
            open.forEach(connection -> closeWhere(connection, objection(connection.chain())));
            LOG.info(
                    "tls: new files are in use for new connections: {}, valid until {}",
                    settings.certificate(),
                    expires());
            return true;
        } catch (SettingsException e) {
            problem = e.getMessage() + "; the certificate that was read before stays in use until " + expires();
            return false;
        }
    }

    private void closeEnded() {
        for (Guarded connection : open) {
            if (connection.chain().get(0).getNotAfter().toInstant().isBefore(Instant.now())) {
                closeWhere(connection, objection(connection.chain()));
            }
        }
    }

    private static void closeWhere(Guarded connection, @Nullable String objection) {
        if (objection != null) {
            LOG.warn(
                    "tls: the connection with {} is closed: {}",
                    connection.channel().remoteAddress(),
                    objection);
            var unused = connection.channel().close();
        }
    }

    /**
     * Closes a connection as soon as the other end's certificate is no longer valid. That happens within a {@link #look} after a file
     * changes or the certificate expires.
     *
     * @return whether the certificate is valid now; if it isn't, the connection is closed
     */
    public boolean guard(SSLSession session, Channel channel) {
        List<X509Certificate> chain = chain(session);
        if (chain.isEmpty()) {
            return true;
        }
        Guarded connection = new Guarded(chain, channel);
        open.add(connection);
        channel.closeFuture().addListener(closed -> open.remove(connection));
        String objection = objection(chain);
        closeWhere(connection, objection);
        return objection == null;
    }

    /** The reason why the other end's certificate is no longer valid; null if it is valid, or none was shown. */
    public @Nullable String objection(SSLSession session) {
        List<X509Certificate> chain = chain(session);
        return chain.isEmpty() ? null : objection(chain);
    }

    private static List<X509Certificate> chain(SSLSession session) {
        try {
            return Stream.of(session.getPeerCertificates())
                    .map(X509Certificate.class::cast)
                    .toList();
        } catch (SSLPeerUnverifiedException e) {
            // It showed none, which is what this exception is for.
            return List.of();
        }
    }

    private @Nullable String objection(List<X509Certificate> chain) {
        Loaded now = loaded;
        BigInteger serial = chain.get(0).getSerialNumber();
        if (now.content().refused().contains(serial)) {
            return "its certificate, " + serial.toString(16) + ", is in " + settings.refused();
        }
        try {
            PKIXParameters parameters = new PKIXParameters(now.authorities());
            parameters.setRevocationEnabled(false);
            // Others may show an authority as well that is trusted here: the way to it ends before it.
            List<X509Certificate> path = new ArrayList<>();
            for (X509Certificate one : chain) {
                if (!path.isEmpty()
                        && now.authorities().stream().anyMatch(trusted -> one.equals(trusted.getTrustedCert()))) {
                    break;
                }
                path.add(one);
            }
            CertPathValidator.getInstance("PKIX")
                    .validate(CertificateFactory.getInstance("X.509").generateCertPath(path), parameters);
            return null;
        } catch (GeneralSecurityException e) {
            return "its certificate, " + serial.toString(16) + ", isn't valid any more: " + e.getMessage();
        }
    }

    /** Why the files as they are now can't be used, for an operator; empty while they can. */
    public String problem() {
        return problem;
    }

    /** The names in this process's own certificate. */
    public CertificateNames own() {
        return loaded.own();
    }

    /** The rules that tell agents and masters apart. If the settings name no cluster, the cluster in this process's certificate counts. */
    public PeerRules rules() {
        PeerRules rules = settings.rules();
        return rules.cluster() == null ? rules.in(rules.clusterOf(own())) : rules;
    }

    boolean verifiesHost() {
        return settings.verifyHost();
    }

    /** A check that the other end is a master, by the rules at the time of each connection. */
    public PeerCheck anyMaster() {
        return names -> rules().anyMaster().problem(names);
    }

    /** A check that the other end is the agent of this member, by the rules at the time of each connection. */
    public PeerCheck agentOf(String group, String member) {
        return names -> rules().agentOf(group, member).problem(names);
    }

    /** The weaknesses that admit more peers than necessary, though the certificates are valid. */
    public List<Problem> weaknesses() {
        // Only masters are told their cluster; agents are in that of their certificate.
        String nobody =
                settings.rules().cluster() == null ? null : rules().anyMaster().problem(own());
        if (nobody != null) {
            return List.of(Problem.critical(
                    ProblemCode.TLS_CERTIFICATE_REJECTED,
                    "Agents and the other masters do not trust this master: " + nobody + ".",
                    "Issue a master certificate for this arbiter cluster with make-certs.sh."));
        }
        if (rules().cluster() == null) {
            return List.of(Problem.critical(
                    ProblemCode.TLS_CERTIFICATE_REJECTED,
                    settings.certificate() + " names no cluster, so this agent and the masters reject each other.",
                    "Issue a new certificate with make-certs.sh --cluster ID."));
        }
        List<Problem> found = new ArrayList<>();
        if (!settings.verifyHost()) {
            found.add(Problem.warning(
                    ProblemCode.TLS_SETTINGS_WEAK,
                    "Host names are not verified, so the holder of any valid certificate can impersonate another host.",
                    "Set verify-host: true once all certificates name their hosts."));
        }
        if (settings.refused() == null) {
            found.add(Problem.warning(
                    ProblemCode.TLS_SETTINGS_WEAK,
                    "No revocation file is configured, so a stolen certificate cannot be revoked without a restart.",
                    "Set refused: FILE in the tls section. The file may be empty."));
        }
        return found;
    }

    private static Loaded loaded(TlsSettings settings, Content content) {
        List<X509Certificate> chain = certificates(settings.certificate(), content.certificate());
        List<X509Certificate> authorities = certificates(settings.ca(), content.ca());
        PrivateKey key = key(settings.key(), content.key());
        checkPair(settings, chain.get(0), key);
        try {
            SslContext server = SslContextBuilder.forServer(key, chain)
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3")
                    .trustManager(authorities)
                    .clientAuth(ClientAuth.REQUIRE)
                    .build();
            SslContext client = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3")
                    .keyManager(key, chain)
                    .trustManager(authorities)
                    .endpointIdentificationAlgorithm(settings.verifyHost() ? "HTTPS" : null)
                    .build();
            Instant expires = Stream.concat(chain.stream(), authorities.stream())
                    .map(certificate -> certificate.getNotAfter().toInstant())
                    .min(Comparator.naturalOrder())
                    .orElseThrow();
            Set<TrustAnchor> anchors = authorities.stream()
                    .map(authority -> new TrustAnchor(authority, null))
                    .collect(Collectors.toSet());
            return new Loaded(content, CertificateNames.of(chain.get(0)), server, client, expires, anchors);
        } catch (SSLException e) {
            throw new SettingsException("tls: " + settings.certificate() + " can't be used: " + e.getMessage(), e);
        }
    }

    /**
     * A client context for servers that ask for no certificate and aren't part of the link: TLS 1.3 or 1.2.
     *
     * @param ca the authorities that may issue the other end's certificate, in PEM; read once
     * @throws SettingsException naming the file and what it must be
     */
    public static SSLContext trusting(Path ca) {
        try {
            SslContext client = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3", "TLSv1.2")
                    .trustManager(certificates(ca, bytes(ca)))
                    .build();
            return ((JdkSslContext) client).context();
        } catch (SSLException e) {
            throw new SettingsException(ca + " can't be used: " + e.getMessage(), e);
        }
    }

    /**
     * A context for the JDK's HTTP client, which reconnects by itself when a connection breaks. The other end must pass the check at
     * each connection. TLS 1.3 or 1.2.
     *
     * @param ca the authorities that may issue the other end's certificate, in PEM; read once
     * @param own the certificate and key to show, also read once; null for none
     * @throws SettingsException naming the file and what it must be
     */
    public static SSLContext trusting(Path ca, @Nullable TlsSettings own, PeerCheck check) {
        // Says what is wrong with the file.
        certificates(ca, bytes(ca));
        try {
            X509ExtendedTrustManager known = Authorities.trusting(ca);
            SslContextBuilder builder = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3", "TLSv1.2")
                    .trustManager(new ServerTrust() {
                        @Override
                        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
                                throws CertificateException {
                            known.checkServerTrusted(chain, type, socket);
                            String problem = check.problem(CertificateNames.of(chain[0]));
                            if (problem != null) {
                                throw new CertificateException(problem);
                            }
                        }
                    });
            if (own != null) {
                Content content = Content.of(own);
                List<X509Certificate> chain = certificates(own.certificate(), content.certificate());
                PrivateKey key = key(own.key(), content.key());
                checkPair(own, chain.get(0), key);
                builder.keyManager(key, chain);
            }
            return ((JdkSslContext) builder.build()).context();
        } catch (IOException | GeneralSecurityException e) {
            throw new SettingsException(ca + " can't be used: " + e.getMessage(), e);
        }
    }

    /** The earliest expiry among the certificates in the files; from then on connections are refused. */
    public Instant expires() {
        return loaded.expires();
    }

    /** The context for a server other than the link, such as the masters' Raft traffic. Ask for it at each connection. */
    public SslContext server() {
        return loaded.server();
    }

    /**
     * A context like {@link #server}, for users that keep one context for ever. The user must take care of the protocols and of the
     * other end's certificate.
     */
    public SSLContext renewedServer() {
        return new RenewedContext(this);
    }

    /** The context for a client other than the link. Ask for it at each connection. */
    public SslContext client() {
        return loaded.client();
    }

    /** The context of {@link #client}, for the JDK's own sockets. */
    public SSLContext clientContext() {
        return ((JdkSslContext) client()).context();
    }

    SslHandler clientHandler(ByteBufAllocator allocator, Endpoint to) {
        return client().newHandler(allocator, to.host(), to.port());
    }

    private static ByteString bytes(Path file) {
        try {
            return ByteString.copyFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException e) {
            throw new SettingsException(file + ": not found (must be a file with certificates in PEM)", e);
        } catch (IOException e) {
            throw new SettingsException(
                    file + ": can't be read (" + e + "); must be a file with certificates in PEM", e);
        }
    }

    private static List<X509Certificate> certificates(Path file, ByteString content) {
        List<X509Certificate> certificates;
        try {
            certificates = CertificateFactory.getInstance("X.509").generateCertificates(content.newInput()).stream()
                    .map(X509Certificate.class::cast)
                    .toList();
        } catch (CertificateException e) {
            throw new SettingsException(file + ": " + e.getMessage() + " (must be certificates in PEM)", e);
        }
        if (certificates.isEmpty()) {
            throw new SettingsException(file + ": no certificate in it (must be certificates in PEM)", null);
        }
        return certificates;
    }

    private static PrivateKey key(Path file, String content) {
        Matcher pem = PRIVATE_KEY.matcher(content);
        if (!pem.find()) {
            throw new SettingsException(file + ": no private key in it (must be a private key in PEM)", null);
        }
        if (!pem.group(1).isEmpty()) {
            throw new SettingsException(
                    file + ": " + pem.group(1)
                            + "PRIVATE KEY (must be PRIVATE KEY, that is PKCS #8 and unencrypted; run: "
                            + "openssl pkcs8 -topk8 -nocrypt -in " + file + " -out NEW)",
                    null);
        }
        byte[] bytes;
        try {
            bytes = Base64.getMimeDecoder().decode(pem.group(2));
        } catch (IllegalArgumentException e) {
            throw new SettingsException(file + ": damaged private key (must be a private key in PEM)", e);
        }
        GeneralSecurityException last = null;
        for (String algorithm : KEY_ALGORITHMS) {
            try {
                return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(bytes));
            } catch (InvalidKeySpecException e) {
                // Not of this algorithm: the next is tried, and the last failure is told.
                last = e;
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("every JDK knows " + algorithm, e);
            }
        }
        throw new SettingsException(file + ": damaged or unknown private key (must be EC, RSA or Ed25519)", last);
    }

    /**
     * Checks that the certificate and the key belong together. A mismatch would otherwise show only as a handshake that fails at the
     * other end.
     */
    private static void checkPair(TlsSettings settings, X509Certificate certificate, PrivateKey key) {
        String algorithm = switch (key.getAlgorithm()) {
            case "EC" -> "SHA256withECDSA";
            case "RSA" -> "SHA256withRSA";
            default -> "EdDSA";
        };
        boolean pair;
        GeneralSecurityException cause = null;
        try {
            byte[] probe = "a probe".getBytes(StandardCharsets.UTF_8);
            Signature signing = Signature.getInstance(algorithm);
            signing.initSign(key);
            signing.update(probe);
            byte[] signature = signing.sign();
            Signature verifying = Signature.getInstance(algorithm);
            verifying.initVerify(certificate.getPublicKey());
            verifying.update(probe);
            pair = verifying.verify(signature);
        } catch (GeneralSecurityException e) {
            pair = false;
            cause = e;
        }
        if (!pair) {
            throw new SettingsException(
                    settings.key() + ": another key than that of " + settings.certificate()
                            + " (must be its private key)",
                    cause);
        }
    }
}
