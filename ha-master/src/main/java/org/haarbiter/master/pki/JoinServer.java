package org.haarbiter.master.pki;

import static org.haarbiter.master.pki.EnrollmentService.require;

import com.google.protobuf.InvalidProtocolBufferException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.api.EnrollmentsView;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.join.JoinRoute;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.MasterAddresses;
import org.haarbiter.common.model.Roster;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.model.text.TextSanitizer;
import org.haarbiter.common.protocol.FormatVersion;
import org.haarbiter.common.protocol.JoinRequest;
import org.haarbiter.common.protocol.JoinResponse;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.KeyIds;
import org.haarbiter.common.tls.PeerVerifier;
import org.haarbiter.common.tls.Pem;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.master.core.enrollment.Enrollments;
import org.haarbiter.master.core.enrollment.Enrollments.Token;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.raft.ReplicatedLog;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The join port: authenticates and throttles the requests of each {@link JoinRoute}. Thread-safe. */
public final class JoinServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(JoinServer.class);
    private static final HttpListener.Capacity CAPACITY = new HttpListener.Capacity(8, 64, 128, 16);
    private static final int MAX_ERROR_LENGTH = 500;
    /** Fewer than the threads: a request may wait for a DNS server that its sender controls. */
    private static final int MAX_CONCURRENT_PER_GROUP = 3;

    /** About 20 joins a second. */
    private static final int FLEET_RATES = 20;

    private static final Pattern IDENTITY = Pattern.compile("ha-arbiter://[^/]+/(?:master|agent/([^/]+))/([^/]+)");

    private final MasterAddresses self;
    private final TlsContext tls;
    private final CertificateAuthority ca;
    private final EnrollmentService service;
    private final ReplicatedLog log;
    private final Supplier<Roster> roster;
    /** By group, so that a stolen token or key uses up only its own group's share. */
    private final RateLimiter groupLimiter = new RateLimiter(100, 2);

    private final ConcurrentHashMap<String, Semaphore> groupSlots = new ConcurrentHashMap<>();
    /** A future, because a request may arrive before the constructor returns. */
    private final CompletableFuture<HttpListener> listener = new CompletableFuture<>();

    @FunctionalInterface
    private interface Operation {
        JoinResponse.Builder run() throws JoinRejectedException, IOException, GeneralSecurityException;
    }

    /**
     * Starts listening on the join address of {@code self}.
     *
     * @throws IOException if it cannot be bound
     */
    public JoinServer(
            MasterAddresses self,
            TlsContext tls,
            CertificateAuthority ca,
            EnrollmentService service,
            ReplicatedLog log,
            Supplier<Roster> roster)
            throws IOException {
        this.self = self;
        this.tls = tls;
        this.ca = ca;
        this.service = service;
        this.log = log;
        this.roster = roster;
        HostPort address = Objects.requireNonNull(self.join());
        try {
            listener.complete(new HttpListener(
                    "join", new InetSocketAddress(address.host(), address.port()), tls, CAPACITY, this::handle));
        } catch (IOException e) {
            throw new IOException("cannot listen on the join address " + address + ": " + ErrorText.of(e), e);
        }
    }

    /** The connection limits and rejection counts. */
    public ConnectionLimits limits() {
        return listener.join().limits();
    }

    /** Describes the tokens and certificates for the admin API. Reads the CA file. */
    public EnrollmentsView view(ClusterState cluster) {
        Enrollments state = cluster.enrollments();
        Map<String, String> masters = new HashMap<>();
        state.holdersOf("").forEach(master -> masters.put(master.keyId(), master.name()));
        return new EnrollmentsView(
                String.valueOf(self.join()),
                ca.pin(),
                state.tokens().values().stream()
                        .filter(token -> token.expiresAtMillis() > ca.clock().millis())
                        .map(token -> new EnrollmentsView.TokenInfo(
                                token.id(),
                                token.group(),
                                token.member(),
                                token.hosts(),
                                token.usesLeft(),
                                token.expiresAtMillis(),
                                token.actor()))
                        .toList(),
                state.holders().values().stream()
                        .map(holder -> new EnrollmentsView.CertificateInfo(
                                holder.group(),
                                holder.name(),
                                holder.hosts(),
                                holder.keyIds().size() > 1
                                        ? masters.getOrDefault(holder.keyIds().get(1), "")
                                        : "",
                                holder.expiresAtMillis(),
                                !Collections.disjoint(
                                        holder.keyIds(), state.roster().revokedKeys()),
                                EnrollmentService.isWaiting(cluster, holder)))
                        .toList(),
                service.describePasswords());
    }

    private HttpListener.Reply handle(HttpListener.Request http) {
        try {
            return reply(200, dispatch(http));
        } catch (JoinRejectedException e) {
            return reject(http, e.status(), String.valueOf(e.getMessage()));
        } catch (InvalidProtocolBufferException | GeneralSecurityException e) {
            return reject(http, 400, String.valueOf(e.getMessage()));
        } catch (IOException | RuntimeException e) {
            LOG.error("join: cannot serve a request from {}", http.remoteAddress(), e);
            return reject(http, 500, "internal error; see this master's log");
        }
    }

    private JoinResponse.Builder dispatch(HttpListener.Request http)
            throws JoinRejectedException, IOException, GeneralSecurityException {
        JoinRoute route = Stream.of(JoinRoute.values())
                .filter(each -> http.method().equals("POST")
                        && each.path().equals(http.uri().getPath()))
                .findFirst()
                .orElseThrow(() -> new JoinRejectedException(404, "no such route on the join port"));
        JoinRequest request = JoinRequest.parseFrom(http.body());
        if (!FormatVersion.isCompatiblePeer(request.getFormatVersion())) {
            throw new JoinRejectedException(400, FormatVersion.peerMismatch("the client", request.getFormatVersion()));
        }
        InetAddress source = http.remoteAddress().getAddress();
        return switch (route) {
            case CA -> JoinResponse.newBuilder().setCluster(ca.cluster()).setCa(ca.roots());
            case TOKEN -> {
                Token token = token(request);
                yield throttled(http, token, request, () -> service.describe(token, request));
            }
            case ENROLL_AGENT -> {
                Token token = token(request);
                yield throttled(http, token, request, () -> service.enrollAgent(token, request, source));
            }
            case ENROLL_MASTER -> {
                Token token = token(request);
                yield throttled(http, token.group(), () -> service.enrollMaster(token, request, source));
            }
            case RENEW_AGENT -> {
                X509Certificate leaf =
                        peerChain(http, tls.rules().anyClusterAgent()).get(0);
                Matcher agent = identity(leaf);
                requireLeader();
                yield throttled(
                        http, share(agent), () -> service.renewAgent(agent.group(1), agent.group(2), leaf, source));
            }
            case REPLICATION_PASSWORD -> {
                List<X509Certificate> chain = peerChain(http, tls.rules().anyClusterAgent());
                Matcher agent = identity(chain.get(0));
                requireLeader();
                yield throttled(
                        http,
                        share(agent),
                        () -> service.replicationPassword(agent.group(1), agent.group(2), chain, request, source));
            }
            case CERTIFY_DATABASE -> {
                X509Certificate leaf =
                        peerChain(http, tls.rules().anyClusterAgent()).get(0);
                Matcher agent = identity(leaf);
                requireLeader();
                yield throttled(
                        http,
                        share(agent),
                        () -> service.certifyDatabase(agent.group(1), agent.group(2), leaf, request));
            }
            case RENEW_INTERMEDIATE -> {
                List<X509Certificate> chain = peerChain(http, tls.anyMaster());
                X509Certificate intermediate = chain.get(1);
                requireOwn(intermediate);
                require(Files.exists(ca.rootKey()), 503, "this master does not have the root key");
                // A master can sign any sub-CA. Once the root had signed that too, it would outlive the master's
                // revocation unseen.
                String name = identity(chain.get(0)).group(2);

                require(
                        service.isMastersKey(name, intermediate),
                        403,
                        "the log does not have this intermediate CA for master " + name);
                yield throttled(
                        http,
                        "",
                        () -> JoinResponse.newBuilder()
                                .setChain(Pem.encode(ca.issueIntermediate(intermediate.getPublicKey()))));
            }
            case REGISTER -> {
                List<X509Certificate> chain = peerChain(http, tls.anyMaster());
                String name = identity(chain.get(0)).group(2);
                requireLeader();
                yield throttled(
                        http, "", () -> service.register(name, chain.subList(1, chain.size()), request, source));
            }
        };
    }

    private Token token(JoinRequest request) throws JoinRejectedException {
        requireLeader();
        return service.authenticate(request);
    }

    private void requireLeader() throws JoinRejectedException {
        require(service.isLeading(), 503, "this master is not the leader");
    }

    /** The client's valid certificate from the built-in CA, and at least one issuer. */
    private List<X509Certificate> peerChain(HttpListener.Request http, PeerVerifier verifier)
            throws JoinRejectedException {
        List<X509Certificate> chain = TlsContext.chain(Objects.requireNonNull(http.session()));
        require(chain.size() > 1, 403, "this route needs a certificate that a master has issued");
        String error = tls.validationError(chain);
        error = error == null ? verifier.verify(CertificateNames.of(chain.get(0))) : error;
        require(error == null, 403, "the client is not accepted: " + error);
        // The TLS files follow the log with a delay.
        require(
                Collections.disjoint(KeyIds.of(chain), service.state().roster().revokedKeys()),
                403,
                "this key is revoked");
        requireOwn(chain.get(0));
        return chain;
    }

    /** Renewing a company CA's certificate would let it escape its expiry, and the revocation of its serial number. */
    private static void requireOwn(X509Certificate certificate) throws JoinRejectedException {
        require(KeyIds.isInSerial(certificate), 403, "another CA has issued the certificate, and must renew it");
    }

    private static Matcher identity(X509Certificate certificate) {
        return CertificateNames.of(certificate).names().stream()
                .map(IDENTITY::matcher)
                .filter(Matcher::matches)
                .findFirst()
                .orElseThrow();
    }

    /** Pending agents have one share of their own, so that they cannot use up that of a running group. */
    private String share(Matcher agent) {
        return service.state().isPending(agent.group(1), agent.group(2)) ? "(pending)" : agent.group(1);
    }

    /**
     * A fleet token may name any number of groups, so it gets a fixed number of their rates, and the threads of one.
     */
    private JoinResponse.Builder throttled(
            HttpListener.Request http, Token token, JoinRequest request, Operation operation)
            throws JoinRejectedException, IOException, GeneralSecurityException {
        String rate = token.isForFleet()
                ? token.group() + Math.floorMod(request.getGroup().hashCode(), FLEET_RATES)
                : token.group();
        return throttled(http, token.group(), rate, operation);
    }

    private JoinResponse.Builder throttled(HttpListener.Request http, String group, Operation operation)
            throws JoinRejectedException, IOException, GeneralSecurityException {
        return throttled(http, group, group, operation);
    }

    private JoinResponse.Builder throttled(HttpListener.Request http, String group, String rate, Operation operation)
            throws JoinRejectedException, IOException, GeneralSecurityException {
        Semaphore slots = groupSlots.computeIfAbsent(group, name -> new Semaphore(MAX_CONCURRENT_PER_GROUP));
        require(
                groupLimiter.tryAcquire(rate, Ticker.SYSTEM.nanos()) && slots.tryAcquire(),
                429,
                "too many requests for this group");
        try {
            http.authenticated().set(true);
            return operation.run();
        } finally {
            slots.release();
        }
    }

    private HttpListener.Reply reject(HttpListener.Request http, int status, String message) {
        String error = TextSanitizer.sanitize(TextSanitizer.truncate(message, MAX_ERROR_LENGTH));
        JoinResponse.Builder response = JoinResponse.newBuilder().setError(error);
        if (status == 503) {
            roster.get().masters().values().stream()
                    .filter(master -> master.raft().equals(log.leader()))
                    .forEach(leader -> response.setLeader(Objects.toString(leader.join(), "")));
        } else if (status < 500) {
            limits().recordRejection(
                            status == 429 ? ConnectionLimits.Reason.RATE : ConnectionLimits.Reason.PROTOCOL,
                            http.remoteAddress().getAddress().getHostAddress(),
                            error,
                            Ticker.SYSTEM.nanos());
        }
        return reply(status, response);
    }

    private static HttpListener.Reply reply(int status, JoinResponse.Builder body) {
        return new HttpListener.Reply(
                status, "application/x-protobuf", body.build().toByteString(), new TreeMap<>());
    }

    @Override
    public void close() {
        listener.join().close();
    }
}
