package org.haarbiter.common.tls;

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
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Key;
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
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.X509ExtendedTrustManager;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.settings.OwnerOnlyFile;
import org.haarbiter.common.settings.SettingsException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Mutual TLS 1.3: each side presents a certificate issued by a CA in the other's CA file. Renewed files apply to
 * connections made after the next {@link #reload}. An open connection is closed when its peer's certificate becomes
 * invalid; see {@link #track}. Thread-safe.
 */
public final class TlsContext {
    static {
        // TLS 1.2 renegotiation is never needed, and each handshake costs CPU time.
        System.setProperty("jdk.tls.rejectClientInitiatedRenegotiation", "true");
    }

    private static final Logger LOG = LoggerFactory.getLogger(TlsContext.class);

    private static final Pattern PRIVATE_KEY = Pattern.compile(
            "-----BEGIN ([A-Z0-9 ]*)PRIVATE KEY-----([A-Za-z0-9+/=\\s]*)-----END [A-Z0-9 ]*PRIVATE KEY-----");
    private static final List<String> KEY_ALGORITHMS = List.of("EC", "RSA", "EdDSA");

    /** The content of the files. */
    private record FileContents(
            ByteString certificate,
            String key,
            ByteString ca,
            Set<BigInteger> revokedSerials,
            Set<String> revokedKeys) {
        static FileContents of(TlsSettings settings, Function<Path, String> keyReader) {
            return new FileContents(
                    readBytes(settings.certificate()),
                    keyReader.apply(settings.key()),
                    readBytes(settings.ca()),
                    settings.revokedSerialsFile() == null
                            ? Set.of()
                            : RevocationList.read(settings.revokedSerialsFile()),
                    settings.directory() == null
                            ? Set.of()
                            : settings.directory().roster().revokedKeys());
        }

        @Override
        public String toString() {
            // Do not expose the key.
            return "Content";
        }
    }

    /**
     * One loaded set of files. Resumed sessions are not revalidated, so each set has its own contexts and session
     * caches.
     */
    private record LoadedFiles(
            FileContents content,
            CertificateNames ownNames,
            SslContext server,
            SslContext client,
            List<CertificateValidity> validities,
            Set<TrustAnchor> trustAnchors) {}

    /** An open connection and the certificate chain that its peer presented. */
    private record TrackedConnection(List<X509Certificate> chain, Channel channel) {}

    private final TlsSettings settings;
    private final Function<Path, String> keyReader;
    private volatile LoadedFiles loaded;
    private volatile String problem = "";
    private final Set<TrackedConnection> connections = ConcurrentHashMap.newKeySet();

    private TlsContext(TlsSettings settings, Function<Path, String> keyReader) {
        this.settings = settings;
        this.keyReader = keyReader;
        this.loaded = build(settings, FileContents.of(settings, keyReader));
    }

    /**
     * Reads the files.
     *
     * @throws SettingsException with the file and the expected content
     */
    public static TlsContext load(TlsSettings settings) {
        return new TlsContext(settings, OwnerOnlyFile::read);
    }

    /** As {@link #load}, for a key that belongs to a database server, which commonly reads it through a group. */
    public static TlsContext loadWithSharedKey(TlsSettings settings) {
        return new TlsContext(settings, OwnerOnlyFile::readAllowingGroup);
    }

    /**
     * Reloads the files if they have changed. If they are unusable, the previous ones stay in use and {@link #problem}
     * gives the reason. Blocks on file I/O.
     *
     * @return whether new files are in use
     */
    public synchronized boolean reload() {
        try {
            FileContents content = FileContents.of(settings, keyReader);
            if (content.equals(loaded.content())) {
                problem = "";
                closeExpired();
                return false;
            }
            loaded = build(settings, content);
            problem = "";
            connections.forEach(connection -> closeIfInvalid(connection, validationError(connection.chain())));
            LOG.info(
                    "tls: new files are in use for new connections: {}, valid until {}",
                    settings.certificate(),
                    expiresAt());
            return true;
        } catch (SettingsException e) {
            problem = e.getMessage() + "; the previously loaded certificate stays in use until " + expiresAt();
            return false;
        }
    }

    private void closeExpired() {
        for (TrackedConnection connection : connections) {
            if (connection.chain().get(0).getNotAfter().toInstant().isBefore(Instant.now())) {
                closeIfInvalid(connection, validationError(connection.chain()));
            }
        }
    }

    /**
     * Runs one handshake in memory. A JVM's first handshake loads hundreds of classes, which on a busy host can block
     * an event loop for longer than its watchdog allows. Blocks the caller instead.
     */
    public void warmUp() {
        SSLEngine sender = loaded.client().newEngine(ByteBufAllocator.DEFAULT);
        SSLEngine receiver = loaded.server().newEngine(ByteBufAllocator.DEFAULT);
        ByteBuffer packet = ByteBuffer.allocate(sender.getSession().getPacketBufferSize());
        ByteBuffer plain = ByteBuffer.allocate(sender.getSession().getApplicationBufferSize());
        try {
            // TLS 1.3 has four flights, including the session ticket.
            for (int flight = 0; flight < 4; flight++) {
                while (sender.wrap(ByteBuffer.allocate(0), packet.clear()).bytesProduced() > 0) {
                    receiver.unwrap(packet.flip(), plain.clear());
                    for (Runnable task = receiver.getDelegatedTask();
                            task != null;
                            task = receiver.getDelegatedTask()) {
                        task.run();
                    }
                }
                SSLEngine previous = sender;
                sender = receiver;
                receiver = previous;
            }
        } catch (SSLException e) {
            LOG.info("tls: a handshake with this process's own certificate failed: {}", ErrorText.of(e));
        }
    }

    private static void closeIfInvalid(TrackedConnection connection, @Nullable String error) {
        if (error != null) {
            LOG.warn(
                    "tls: closing the connection with {}: {}",
                    connection.channel().remoteAddress(),
                    error);
            var _ = connection.channel().close();
        }
    }

    /**
     * Tracks a connection, so that the first {@link #reload} after its peer's certificate expires or is invalidated by
     * a file change closes it.
     *
     * @return whether the certificate is valid now; if not, the connection is closed
     */
    public boolean track(SSLSession session, Channel channel) {
        List<X509Certificate> chain = chain(session);
        if (chain.isEmpty()) {
            return true;
        }
        TrackedConnection connection = new TrackedConnection(chain, channel);
        connections.add(connection);
        channel.closeFuture().addListener(closed -> connections.remove(connection));
        String error = validationError(chain);
        closeIfInvalid(connection, error);
        return error == null;
    }

    /** Why the peer's certificate is no longer valid; null if it is valid or none was presented. */
    public @Nullable String validationError(SSLSession session) {
        List<X509Certificate> chain = chain(session);
        return chain.isEmpty() ? null : validationError(chain);
    }

    /** The certificates that the peer presented, its own first; empty if it presented none. */
    public static List<X509Certificate> chain(SSLSession session) {
        try {
            return Stream.of(session.getPeerCertificates())
                    .map(X509Certificate.class::cast)
                    .toList();
        } catch (SSLPeerUnverifiedException e) {
            // The peer presented no certificate.
            return List.of();
        }
    }

    /** Why a certificate, followed by its issuers, is untrusted, expired or revoked; null if it is valid. */
    public @Nullable String validationError(List<X509Certificate> chain) {
        LoadedFiles current = loaded;
        BigInteger serial = chain.get(0).getSerialNumber();
        for (X509Certificate certificate : chain) {
            String keyId = KeyIds.of(certificate.getPublicKey());
            String subject = "its certificate, " + certificate.getSerialNumber().toString(16);
            if (current.content().revokedKeys().contains(keyId)) {
                return subject + ", was revoked with 'hactl certificate revoke'";
            }
            for (BigInteger revoked : current.content().revokedSerials()) {
                if (revoked.equals(certificate.getSerialNumber())
                        || KeyIds.inSerial(revoked).equals(keyId)) {
                    return subject + ", is revoked in " + settings.revokedSerialsFile();
                }
            }
        }
        try {
            PKIXParameters parameters = new PKIXParameters(current.trustAnchors());
            parameters.setRevocationEnabled(false);
            // The peer's chain may include a trust anchor, which must not be part of the path.
            List<X509Certificate> path = new ArrayList<>();
            for (X509Certificate certificate : chain) {
                if (!path.isEmpty()
                        && current.trustAnchors().stream()
                                .anyMatch(trusted -> certificate.equals(trusted.getTrustedCert()))) {
                    break;
                }
                path.add(certificate);
            }
            CertPathValidator.getInstance("PKIX")
                    .validate(CertificateFactory.getInstance("X.509").generateCertPath(path), parameters);
            return null;
        } catch (GeneralSecurityException e) {
            return "its certificate, " + serial.toString(16) + ", is no longer valid: " + e.getMessage();
        }
    }

    /** Why the current files are unusable, for an operator; empty if they are usable. */
    public String problem() {
        return problem;
    }

    /** Each trusted CA's certificate in PEM, in a stable order. */
    public List<String> caCertificates() {
        return loaded.trustAnchors().stream()
                .map(anchor -> Pem.encode(List.of(anchor.getTrustedCert())))
                .distinct()
                .sorted()
                .toList();
    }

    /** The names in this process's own certificate. */
    public CertificateNames ownNames() {
        return loaded.ownNames();
    }

    /**
     * The rules that identify agents and masters. If no cluster is configured, the one in this process's certificate is
     * used.
     */
    public IdentityRules rules() {
        IdentityRules rules = settings.rules();
        return rules.cluster() == null ? rules.withCluster(rules.clusterOf(ownNames())) : rules;
    }

    /** The directory of the files if the arbiter renews them; otherwise null. */
    public @Nullable TlsDirectory directory() {
        return settings.directory();
    }

    boolean verifiesHost() {
        return settings.verifyHost();
    }

    /** A verifier that accepts a master, by the rules in effect at each connection. */
    public PeerVerifier anyMaster() {
        return names -> rules().anyMaster().verify(names);
    }

    /** A verifier that accepts this member's agent, by the rules in effect at each connection. */
    public PeerVerifier agentOf(String group, String member) {
        return names -> rules().agentOf(group, member).verify(names);
    }

    /** Problems with this process's identity, and weak settings that admit more peers than necessary. */
    public List<Problem> weaknesses() {
        // Only masters have a configured cluster; agents take it from their certificate.
        String identityError =
                settings.rules().cluster() == null ? null : rules().anyMaster().verify(ownNames());
        if (identityError != null) {
            return List.of(Problem.critical(
                    ProblemCode.TLS_CERTIFICATE_REJECTED,
                    "Agents and the other masters do not trust this master: " + identityError + ".",
                    "Issue a master certificate for this arbiter cluster with make-certs.sh."));
        }
        if (rules().cluster() == null) {
            return List.of(Problem.critical(
                    ProblemCode.TLS_CERTIFICATE_REJECTED,
                    settings.certificate() + " names no cluster, so this agent and the masters reject each other.",
                    "Issue a new certificate with make-certs.sh --cluster ID."));
        }
        List<Problem> problems = new ArrayList<>();
        if (!settings.verifyHost()) {
            problems.add(Problem.warning(
                    ProblemCode.TLS_SETTINGS_WEAK,
                    "Host names are not verified, so the holder of any valid certificate can impersonate another host.",
                    "Set verify-host: true once all certificates name their hosts."));
        }
        if (settings.revokedSerialsFile() == null && settings.directory() == null) {
            problems.add(Problem.warning(
                    ProblemCode.TLS_SETTINGS_WEAK,
                    "No revocation file is configured, so a stolen certificate cannot be revoked without a restart.",
                    "Set revoked-serials-file: FILE in the tls section. The file may be empty."));
        }
        return problems;
    }

    /**
     * Creates a client context from the texts of files that the caller has read with another user's rights.
     *
     * @throws SettingsException with the file and the expected content
     */
    public static SSLContext clientContext(TlsSettings settings, Map<Path, String> texts) {
        Function<Path, String> text = file -> Objects.requireNonNull(texts.get(file));
        FileContents content = new FileContents(
                ByteString.copyFromUtf8(text.apply(settings.certificate())),
                text.apply(settings.key()),
                ByteString.copyFromUtf8(text.apply(settings.ca())),
                Set.of(),
                Set.of());
        return ((JdkSslContext) build(settings, content).client()).context();
    }

    private static LoadedFiles build(TlsSettings settings, FileContents content) {
        List<X509Certificate> chain = parseCertificates(settings.certificate(), content.certificate());
        List<X509Certificate> caCertificates = parseCertificates(settings.ca(), content.ca());
        PrivateKey key = key(settings.key(), content.key());
        checkKeyPair(settings, chain.get(0), key);
        try {
            SslContext server = SslContextBuilder.forServer(key, chain)
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3")
                    .trustManager(caCertificates)
                    .clientAuth(ClientAuth.REQUIRE)
                    .build();
            SslContext client = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3")
                    .keyManager(key, chain)
                    .trustManager(caCertificates)
                    .endpointIdentificationAlgorithm(settings.verifyHost() ? "HTTPS" : null)
                    .build();
            List<CertificateValidity> validities = Stream.concat(chain.stream(), caCertificates.stream())
                    .map(CertificateValidity::of)
                    .toList();
            Set<TrustAnchor> anchors =
                    caCertificates.stream().map(ca -> new TrustAnchor(ca, null)).collect(Collectors.toSet());
            return new LoadedFiles(content, CertificateNames.of(chain.get(0)), server, client, validities, anchors);
        } catch (SSLException e) {
            throw new SettingsException("tls: " + settings.certificate() + " cannot be used: " + ErrorText.of(e), e);
        }
    }

    /**
     * Creates a TLS 1.3 or 1.2 client context for servers outside the link that require no client certificate.
     *
     * @param ca a PEM file with the trusted CAs; read once
     * @throws SettingsException with the file and the expected content
     */
    public static SSLContext trustingContext(Path ca) {
        try {
            SslContext client = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3", "TLSv1.2")
                    .trustManager(parseCertificates(ca, readBytes(ca)))
                    .build();
            return ((JdkSslContext) client).context();
        } catch (SSLException e) {
            throw new SettingsException(ca + " cannot be used: " + ErrorText.of(e), e);
        }
    }

    /**
     * Creates a TLS 1.3 or 1.2 context for the JDK's HTTP client. That client reconnects automatically, so the verifier
     * runs on every connection.
     *
     * @param ca a PEM file with the trusted CAs; read once
     * @param clientSettings the client certificate and key, also read once; null for none
     * @throws SettingsException with the file and the expected content
     */
    public static SSLContext trustingContext(Path ca, @Nullable TlsSettings clientSettings, PeerVerifier verifier) {
        // Called only for its error messages.
        parseCertificates(ca, readBytes(ca));
        try {
            X509ExtendedTrustManager delegate = CaCertificates.trustManager(ca);
            SslContextBuilder builder = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .protocols("TLSv1.3", "TLSv1.2")
                    .trustManager(new ServerTrustManager() {
                        @Override
                        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket)
                                throws CertificateException {
                            delegate.checkServerTrusted(chain, type, socket);
                            String problem = verifier.verify(CertificateNames.of(chain[0]));
                            if (problem != null) {
                                throw new CertificateException(problem);
                            }
                        }
                    });
            if (clientSettings != null) {
                FileContents content = FileContents.of(clientSettings, OwnerOnlyFile::read);
                List<X509Certificate> chain = parseCertificates(clientSettings.certificate(), content.certificate());
                PrivateKey key = key(clientSettings.key(), content.key());
                checkKeyPair(clientSettings, chain.get(0), key);
                builder.keyManager(key, chain);
            }
            return ((JdkSslContext) builder.build()).context();
        } catch (IOException | GeneralSecurityException e) {
            throw new SettingsException(ca + " cannot be used: " + ErrorText.of(e), e);
        }
    }

    /** The earliest expiry among the certificates in the files, after which connections are rejected. */
    public Instant expiresAt() {
        return validities().stream()
                .map(CertificateValidity::end)
                .min(Comparator.naturalOrder())
                .orElseThrow();
    }

    /** The validity of each certificate in the files: this process's own, and then at least one CA's. */
    List<CertificateValidity> validities() {
        return loaded.validities();
    }

    /** The server context for other protocols than the link, such as Raft. Request it for each connection. */
    public SslContext server() {
        return loaded.server();
    }

    /**
     * The context of {@link #server} as a JDK context. Request it for each connection, since reloading the files
     * replaces it. The caller must set the protocols and client authentication.
     */
    public SSLContext serverContext() {
        return ((JdkSslContext) server()).context();
    }

    /**
     * Creates the engine for one connection from a third-party client, with the current certificate. It accepts TLS 1.3
     * and 1.2, and requests no client certificate.
     */
    public SSLEngine newServerEngine() {
        SSLEngine engine = serverContext().createSSLEngine();
        engine.setUseClientMode(false);
        engine.setEnabledProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
        return engine;
    }

    /** The client context for other protocols than the link. Request it for each connection. */
    public SslContext client() {
        return loaded.client();
    }

    /** The context of {@link #client}, for the JDK's own sockets. */
    public SSLContext clientContext() {
        return ((JdkSslContext) client()).context();
    }

    public SslHandler clientHandler(ByteBufAllocator allocator, HostPort remote) {
        return client().newHandler(allocator, remote.host(), remote.port());
    }

    static ByteString readBytes(Path file) {
        try {
            return ByteString.copyFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException e) {
            throw new SettingsException(file + ": not found (must be a file with certificates in PEM)", e);
        } catch (IOException e) {
            throw new SettingsException(
                    file + ": cannot be read (" + ErrorText.of(e) + "); must be a file with certificates in PEM", e);
        }
    }

    static List<X509Certificate> parseCertificates(Path file, ByteString content) {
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

    static PrivateKey key(Path file, String content) {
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
        GeneralSecurityException lastFailure = null;
        for (String algorithm : KEY_ALGORITHMS) {
            try {
                return KeyFactory.getInstance(algorithm).generatePrivate(new PKCS8EncodedKeySpec(bytes));
            } catch (InvalidKeySpecException e) {
                // Try the next algorithm; the last failure is reported.
                lastFailure = e;
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("every JDK supports " + algorithm, e);
            }
        }
        throw new SettingsException(
                file + ": damaged or unknown private key (must be EC, RSA or Ed25519)", lastFailure);
    }

    /**
     * Checks that the certificate and the key belong together. A mismatch would otherwise show only as a handshake that
     * fails at the other end.
     */
    private static void checkKeyPair(TlsSettings settings, X509Certificate certificate, PrivateKey key) {
        String algorithm = signatureAlgorithm(key);
        boolean matches;
        GeneralSecurityException cause = null;
        try {
            byte[] probe = "a probe".getBytes(StandardCharsets.UTF_8);
            Signature signer = Signature.getInstance(algorithm);
            signer.initSign(key);
            signer.update(probe);
            byte[] signature = signer.sign();
            Signature verifier = Signature.getInstance(algorithm);
            verifier.initVerify(certificate.getPublicKey());
            verifier.update(probe);
            matches = verifier.verify(signature);
        } catch (GeneralSecurityException e) {
            matches = false;
            cause = e;
        }
        if (!matches) {
            throw new SettingsException(
                    settings.key() + ": does not match " + settings.certificate() + " (must be its private key)",
                    cause);
        }
    }

    /** The name of the signature algorithm for an EC, RSA or Ed25519 key. */
    public static String signatureAlgorithm(Key key) {
        return switch (key.getAlgorithm()) {
            case "EC" -> "SHA256withECDSA";
            case "RSA" -> "SHA256withRSA";
            default -> "EdDSA";
        };
    }
}
