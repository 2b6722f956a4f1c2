package org.haarbiter.master.admin;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.cookie.ServerCookieDecoder;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.api.AdminCommandBinder;
import org.haarbiter.common.api.CallerView;
import org.haarbiter.common.api.CommandResult;
import org.haarbiter.common.api.ErrorView;
import org.haarbiter.common.api.MasterView;
import org.haarbiter.common.api.MastersView;
import org.haarbiter.common.api.StatusView;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.ratelimit.ConnectionLimits;
import org.haarbiter.common.ratelimit.RateLimiter;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateNames;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.master.admin.AdminException.Kind;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP admin API. {@code GET /} lists its paths. Each response is one JSON object in UTF-8; errors are an
 * {@link ErrorView}. A follower returns 307 with the leader's address in {@code Location} and in the body. Without a
 * leader, a master returns 503 or, with {@code ?local=true}, its local state.
 *
 * <p>With TLS, a client certificate is requested but optional, because a client may use a token instead.
 * {@link Authorizer} decides what each caller may do; {@code /health} and {@code /leader} need no authentication.
 * Cross-site requests from a browser are rejected: commands require the header {@code X-HA-Arbiter: 1}, and an
 * {@code Origin} must match this listener, which serves {@link ConsoleFiles}.
 */
public final class AdminServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AdminServer.class);

    /** The header that every command request must carry. */
    public static final String COMMAND_HEADER = "X-HA-Arbiter";

    /** The response header with the console version that this master serves. */
    private static final String CONSOLE_HEADER = "X-HA-Console";

    static final String STATUS_PATH = "/v1/status";
    static final String COMMANDS_PATH = "/v1/commands";
    private static final String PLANS_PATH = "/v1/plans";
    private static final int MAX_BODY_BYTES = 16 * 1024;
    private static final long RESPONSE_TIMEOUT_MILLIS = 10_000;
    private static final long HEALTH_TIMEOUT_MILLIS = 1_000;
    private static final Set<Kind> REJECTION_KINDS =
            EnumSet.of(Kind.UNAUTHENTICATED, Kind.FORBIDDEN, Kind.TOO_MANY_REQUESTS);
    private static final int MAX_CLAIMED_NAME_LENGTH = 100;

    /** The session cookie's name. The cookie is sent only to this host, and only from pages of the same domain. */
    private static final String SESSION_COOKIE = "__Host-ha";

    private static final Pattern COOKIE_VALUE = Pattern.compile("[A-Za-z0-9+/=._~-]{0,500}");

    /**
     * The maximum number of concurrent audit log queries. A response with the full log uses several MB while it is
     * written.
     */
    private static final int MAX_LOG_QUERIES = 8;

    private static final long LOG_QUERY_WAIT_MILLIS = 2_000;

    /** The request burst limit per client address. It allows for many instances of hactl watch plus Prometheus. */
    private static final int REQUEST_BURST = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    /** The maximum number of requests handled concurrently. */
    private static final int THREADS = 64;

    private static final String JSON = "application/json; charset=utf-8";

    private static final Map<String, String> PATHS = new TreeMap<>(Map.ofEntries(
            Map.entry("GET /v1/status", "fleet status"),
            Map.entry("GET /v1/groups/NAME", "details of a group"),
            Map.entry("GET /v1/groups/NAME/why", "the current result of every rule for a group"),
            Map.entry("GET /v1/groups/NAME/plan?kind=failover&to=MEMBER", "dry run of a switchover or failover"),
            Map.entry(
                    "GET /v1/dns?group=NAME&read=now",
                    "DNS records of one or all groups, as last verified or verified now"),
            Map.entry("GET /v1/sites/NAME", "a site, and the groups that an evacuation or failback would move"),
            Map.entry("GET /v1/endpoints", "all endpoint groups"),
            Map.entry("GET /v1/endpoints/NAME", "an endpoint group, with each master's check results"),
            Map.entry(
                    "GET /v1/log?group=NAME&epoch=E&limit=N&since=MILLIS&until=MILLIS&kind=KIND&actor=NAME&member=NAME",
                    "the audit log"),
            Map.entry("GET /v1/report?since=MILLIS&group=NAME&site=NAME", "availability report"),
            Map.entry("GET /v1/masters", "the masters"),
            Map.entry("GET /v1/masters/NAME", "the masters, as that master sees them"),
            Map.entry("GET /v1/clusters/NAME", "the status of another arbiter cluster in console.clusters"),
            Map.entry("GET /v1/backup", "a backup of the masters' state; needs the role admin"),
            Map.entry("GET /v1/me", "the caller's name and role"),
            Map.entry("POST /v1/plans", "validates a command without executing it"),
            Map.entry("GET /console/", "the console, for browsers"),
            Map.entry("POST /v1/commands", "executes a command; needs the header " + COMMAND_HEADER + ": 1"),
            Map.entry("GET /metrics", "Prometheus metrics"),
            Map.entry("GET /health", "200 while this master's decision thread is responsive"),
            Map.entry("GET /leader", "200 on the leader, 503 elsewhere")));

    /** The required role, by action name. */
    public static SortedMap<String, AccessRole> requiredRoles() {
        TreeMap<String, AccessRole> roles = new TreeMap<>();
        AdminCommandBinder.typesByAction().forEach((action, kind) -> roles.put(action, requiredRole(kind)));
        return roles;
    }

    private static AccessRole requiredRole(Class<? extends AdminCommand> kind) {
        return AdminCommand.AdminOnly.class.isAssignableFrom(kind) ? AccessRole.ADMIN : AccessRole.OPERATOR;
    }

    private final AdminBackend backend;
    private final CollectorRegistry metrics;
    private final @Nullable TlsContext tls;
    private final Authorizer authorizer;
    private final RateLimiter rateLimiter = new RateLimiter(REQUEST_BURST, REQUESTS_PER_SECOND);
    private final Semaphore logQuerySlots = new Semaphore(MAX_LOG_QUERIES);
    private final HttpListener listener;
    private final ConsoleFiles console = new ConsoleFiles();
    private final ConsoleSettings consoleSettings;
    private final LeaderProxy leaderProxy;
    private final RemoteClusterClient remoteClusters;

    /** The last status sent and its encoded response. Guarded by this. */
    private Map.@Nullable Entry<StatusView, CachedResponse> cachedStatus;

    private final ObjectMapper json = JsonMapper.builder()
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    /**
     * Creates the server and starts listening.
     *
     * @param address port 0 picks a free one, see {@link #listener}
     * @param tls null for plain text
     * @throws IOException if the address cannot be bound
     */
    public AdminServer(
            InetSocketAddress address,
            AdminBackend backend,
            CollectorRegistry metrics,
            @Nullable TlsContext tls,
            Authorizer authorizer,
            ConsoleSettings consoleSettings)
            throws IOException {
        this.backend = backend;
        this.metrics = metrics;
        this.tls = tls;
        this.authorizer = authorizer;
        this.consoleSettings = consoleSettings;
        this.leaderProxy = new LeaderProxy(tls);
        this.remoteClusters = new RemoteClusterClient(consoleSettings.clusters(), tls);
        this.listener = new HttpListener(
                "admin", address, tls, THREADS, request -> handle(request).with(CONSOLE_HEADER, console.version()));
    }

    /** The bound port. */
    public int port() {
        return listener.port();
    }

    private Reply handle(Request request) {
        try {
            return respondOrProxy(request);
        } catch (AdminException e) {
            if (REJECTION_KINDS.contains(e.kind())) {
                recordRejection(request, e);
            }
            return errorReply(request, e);
        } catch (RuntimeException | IOException e) {
            LOG.error("{} {}", request.method(), request.uri(), e);
            return errorReply(
                    request,
                    new AdminException(Kind.INTERNAL_ERROR, "internal error in the master, see its log: " + e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return errorReply(request, new AdminException(Kind.INTERNAL_ERROR, "this master is stopping"));
        }
    }

    /**
     * Handles a request or, on a follower, proxies it to the leader. The console can only connect to the master that
     * served it.
     */
    private Reply respondOrProxy(Request request) throws AdminException, IOException, InterruptedException {
        try {
            return route(request);
        } catch (AdminException e) {
            HostPort leader = e.leader();
            if (leader == null || !request.headers().contains(LeaderProxy.RELAY_HEADER)) {
                throw e;
            }
            return request.uri().getPath().equals(STATUS_PATH)
                    ? leaderProxy.forwardStatus(leader, request, authenticate(request))
                    : leaderProxy.forward(LeaderProxy.LEADER_LABEL, leader, request, authenticate(request));
        }
    }

    private void recordRejection(Request request, AdminException e) {
        limits().recordRejection(
                        e.kind() == Kind.TOO_MANY_REQUESTS
                                ? ConnectionLimits.Reason.RATE
                                : ConnectionLimits.Reason.ACCESS,
                        clientHost(request),
                        request.method() + " " + request.uri().getRawPath() + ": " + e.getMessage(),
                        Ticker.SYSTEM.nanos());
    }

    private static String clientHost(Request request) {
        return request.remoteAddress().getAddress().getHostAddress();
    }

    /** The listener's connection limits and rejection counts, for metrics. */
    public ConnectionLimits limits() {
        return listener.limits();
    }

    private Reply route(Request request) throws AdminException, IOException, InterruptedException {
        String path = request.uri().getPath();
        if (!path.startsWith("/")) {
            throw new AdminException(Kind.BAD_REQUEST, "the path must begin with /");
        }
        if (!rateLimiter.tryAcquire(leaderProxy.rateLimitKey(clientHost(request), request), Ticker.SYSTEM.nanos())) {
            throw new AdminException(
                    Kind.TOO_MANY_REQUESTS,
                    "more than " + REQUESTS_PER_SECOND + " requests per second from " + clientHost(request)
                            + " (reduce the request rate)");
        }
        String method = request.method();
        if (consoleSettings.enabled() && ConsoleFiles.handles(path, request)) {
            if (path.equals(ConsoleFiles.ROOT) && method.equals("GET")) {
                prefetchStatus(request);
            }
            return method.equals("GET") || method.equals("HEAD")
                    ? console.serve(path, request)
                    : methodNotAllowed(method, path, "GET");
        }
        if (path.equals("/v1/session")) {
            return method.equals("POST") ? handleSession(request) : methodNotAllowed(method, path, "POST");
        }
        if (path.equals(COMMANDS_PATH) || path.equals(PLANS_PATH)) {
            if (!method.equals("POST")) {
                return methodNotAllowed(method, path, "POST");
            }
            return handleCommand(request, path.equals(PLANS_PATH));
        }
        List<String> segments = pathSegments(path);
        if (segments.equals(List.of("metrics")) && authorizer.anonymousMetrics()) {
            checkHost(request);
        } else if (segments.size() != 1 || !List.of("health", "leader").contains(segments.get(0))) {
            Authorizer.requireRole(
                    authenticate(request),
                    segments.equals(List.of("v1", "backup")) ? AccessRole.ADMIN : AccessRole.VIEWER,
                    path);
        }
        boolean knownPath = switch (segments.size()) {
            case 0 -> true;
            case 1 -> List.of("metrics", "health", "leader").contains(segments.get(0));
            case 2 ->
                segments.get(0).equals("v1")
                        && List.of("status", "masters", "log", "report", "dns", "endpoints", "me", "backup")
                                .contains(segments.get(1));
            case 3 ->
                segments.get(0).equals("v1")
                        && List.of("groups", "endpoints", "sites", "masters", "clusters")
                                .contains(segments.get(1));
            case 4 ->
                segments.get(0).equals("v1")
                        && segments.get(1).equals("groups")
                        && List.of("why", "plan").contains(segments.get(3));
            default -> false;
        };
        if (!knownPath) {
            return json(
                    404,
                    new ErrorView(
                            Kind.NOT_FOUND.label(),
                            "unknown path " + path + " (known: " + String.join(", ", PATHS.keySet()) + ")",
                            null));
        }
        if (!method.equals("GET") && !method.equals("HEAD")) {
            return methodNotAllowed(method, path, "GET");
        }
        return handleGet(request, segments);
    }

    private Reply handleGet(Request request, List<String> segments)
            throws AdminException, IOException, InterruptedException {
        if (segments.isEmpty()) {
            return json(200, PATHS);
        }
        if (segments.size() == 1) {
            return switch (segments.get(0)) {
                case "metrics" -> handleMetrics();
                case "leader" -> handleLeader();
                default -> handleHealth();
            };
        }
        Map<String, String> query = parseQuery(request.uri().getRawQuery());
        if (segments.get(1).equals("me")) {
            checkParameters(query, List.of());
            return json(
                    200,
                    callerView(
                            authenticate(request),
                            !request.headers().contains(HttpHeaderNames.AUTHORIZATION)
                                    && authorization(request) != null));
        }
        if (segments.get(1).equals("clusters")) {
            checkParameters(query, List.of());
            return remoteClusters.status(segments.get(2));
        }
        boolean local = parseLocal(query);
        if (segments.get(1).equals("log")) {
            checkParameters(
                    query,
                    List.of("local", "group", "epoch", "limit", "since", "after", "until", "kind", "actor", "member"));
            long epoch = parseNumber(query, "epoch", 0, 0, Long.MAX_VALUE);
            String group = query.get("group");
            if (epoch > 0 && group == null) {
                throw new AdminException(Kind.BAD_REQUEST, "epoch requires a group, because epochs are per group");
            }
            int limit = (int) parseNumber(query, "limit", 20, 1, 1_000);
            long since = parseNumber(query, "since", 0, 0, Long.MAX_VALUE);
            long after = parseNumber(query, "after", 0, 0, Long.MAX_VALUE);
            AdminBackend.LogQuery logQuery = new AdminBackend.LogQuery(
                    group,
                    epoch,
                    limit,
                    since,
                    after,
                    parseNumber(query, "until", Long.MAX_VALUE, 0, Long.MAX_VALUE),
                    query.get("kind"),
                    query.get("actor"),
                    query.get("member"));
            if (!logQuerySlots.tryAcquire(LOG_QUERY_WAIT_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new AdminException(
                        Kind.OVERLOADED, MAX_LOG_QUERIES + " audit log queries are already running; retry later");
            }
            try {
                return json(200, await(backend.auditLog(logQuery, local)));
            } finally {
                logQuerySlots.release();
            }
        }
        if (segments.get(1).equals("report")) {
            checkParameters(query, List.of("local", "group", "site", "since"));
            long since = parseNumber(query, "since", 0, 0, Long.MAX_VALUE);
            return json(200, await(backend.report(query.get("group"), query.get("site"), since, local)));
        }
        if (segments.get(1).equals("dns")) {
            checkParameters(query, List.of("local", "group", "read"));
            String read = query.getOrDefault("read", "last");
            if (!List.of("last", "now").contains(read)) {
                throw new AdminException(Kind.BAD_REQUEST, "read: '" + read + "' (must be now or last)");
            }
            return json(200, await(backend.dns(query.get("group"), read.equals("now"), local)));
        }
        if (segments.size() == 4 && segments.get(3).equals("plan")) {
            checkParameters(query, List.of("kind", "to"));
            String kind = query.getOrDefault("kind", "switchover");
            if (!List.of("switchover", "failover").contains(kind)) {
                throw new AdminException(Kind.BAD_REQUEST, "kind: '" + kind + "' (must be switchover or failover)");
            }
            return json(
                    200,
                    await(backend.plan(
                            new AdminBackend.PlanQuery(segments.get(2), kind.equals("failover"), query.get("to")))));
        }
        checkParameters(query, List.of("local"));
        if (segments.get(1).equals("backup")) {
            LOG.info("backup requested from {}", request.remoteAddress());
            return json(200, await(backend.backup(local)));
        }
        if (segments.get(1).equals("endpoints")) {
            return json(
                    200,
                    segments.size() == 2
                            ? await(backend.endpoints(local))
                            : await(backend.endpointGroup(segments.get(2), local)));
        }
        if (segments.get(1).equals("sites")) {
            return json(200, await(backend.site(segments.get(2), local)));
        }
        if (segments.get(1).equals("masters")) {
            return segments.size() == 2
                    ? json(200, await(backend.masters(local)))
                    : handleMaster(request, segments.get(2));
        }
        if (segments.size() == 2) {
            return statusResponse(await(backend.status(local))).toReply(request);
        }
        String group = segments.get(2);
        return json(
                200, segments.size() == 3 ? await(backend.group(group, local)) : await(backend.explain(group, local)));
    }

    /** Checks the Host header on a plain-text listener. With TLS the browser detects the certificate mismatch. */
    private void checkHost(Request request) throws AdminException {
        if (tls == null) {
            authorizer.checkHost(request.headers().get("Host"));
        }
    }

    private Authorizer.Caller authenticate(Request request) throws AdminException {
        if (authorizer.allowsAll()) {
            checkHost(request);
        }
        CertificateNames names = CertificateNames.NONE;
        SSLSession session = request.session();
        if (session != null && tls != null) {
            names = CertificateNames.of(session);
            // The trust settings may have changed since the handshake.
            String rejection = tls.validationError(session);
            if (rejection != null) {
                throw new AdminException(Kind.UNAUTHENTICATED, rejection);
            }
        }
        Authorizer.Caller proxiedCaller = leaderProxy.proxiedCaller(names, request);
        Authorizer.Caller caller =
                proxiedCaller != null ? proxiedCaller : authorizer.authenticate(names, authorization(request));
        request.authenticated().set(true);
        return caller;
    }

    /**
     * The Authorization header, or else the session cookie's token. A cookie is the only place where a page can hide a token from
     * scripts.
     */
    private static @Nullable String authorization(Request request) {
        String header = request.headers().get(HttpHeaderNames.AUTHORIZATION);
        if (header != null) {
            return header;
        }
        String cookies = request.headers().get(HttpHeaderNames.COOKIE);
        return cookies == null
                ? null
                : ServerCookieDecoder.STRICT.decode(cookies).stream()
                        .filter(cookie -> cookie.name().equals(SESSION_COOKIE))
                        .map(cookie -> "Bearer " + cookie.value())
                        .findFirst()
                        .orElse(null);
    }

    /** Returns the given token as a cookie, or removes the cookie if the token is empty. The server keeps no session. */
    private Reply handleSession(Request request) throws AdminException, IOException {
        if (!"1".equals(request.headers().get(COMMAND_HEADER))) {
            throw new AdminException(Kind.BAD_REQUEST, "a session needs the header " + COMMAND_HEADER + ": 1");
        }
        JsonNode token;
        try {
            token = json.readTree(request.body().toByteArray()).path("token");
        } catch (JsonProcessingException e) {
            throw new AdminException(Kind.BAD_REQUEST, "request: not JSON", e);
        }
        if (!token.isTextual() || !COOKIE_VALUE.matcher(token.textValue()).matches()) {
            throw new AdminException(Kind.BAD_REQUEST, "token: must be a token of the masters' tokens-file, or empty");
        }
        String attributes = "; Path=/; HttpOnly; Secure; SameSite=Strict";
        if (token.textValue().isEmpty()) {
            return json(200, new TreeMap<>())
                    .with(HttpHeaderNames.SET_COOKIE, SESSION_COOKIE + "=; Max-Age=0" + attributes);
        }
        Authorizer.Caller owner = authorizer.authenticate(CertificateNames.NONE, "Bearer " + token.textValue());
        return json(200, callerView(owner, true))
                .with(HttpHeaderNames.SET_COOKIE, SESSION_COOKIE + "=" + token.textValue() + attributes);
    }

    private CallerView callerView(Authorizer.Caller caller, boolean session) {
        TreeMap<String, String> requiredRoles = new TreeMap<>();
        requiredRoles().forEach((action, role) -> {
            if (!caller.role().covers(role)) {
                requiredRoles.put(action, role.label());
            }
        });
        return new CallerView(
                caller.name() == null ? "" : caller.name(),
                caller.role().label(),
                requiredRoles,
                session,
                consoleSettings.address(),
                consoleSettings.links(),
                List.copyOf(consoleSettings.clusters().keySet()));
    }

    /**
     * Precomputes the status while the browser loads the console. On failure, the console's own request reports the
     * error.
     */
    private void prefetchStatus(Request request) {
        try {
            Authorizer.requireRole(authenticate(request), AccessRole.VIEWER, STATUS_PATH);
            var unused = backend.status(false).thenAccept(this::statusResponse);
        } catch (AdminException e) {
            LOG.debug("status not prefetched for an unauthenticated client: {}", e.getMessage());
        }
    }

    /** Returns the encoded status, which is cached for all callers. */
    private synchronized CachedResponse statusResponse(StatusView status) {
        Map.Entry<StatusView, CachedResponse> cached = cachedStatus;
        if (cached == null || !cached.getKey().equals(status)) {
            try {
                cached = Map.entry(status, CachedResponse.of(JSON, json.writeValueAsBytes(status)));
            } catch (JsonProcessingException e) {
                throw new UncheckedIOException(e);
            }
            cachedStatus = cached;
        }
        return cached.getValue();
    }

    /**
     * Returns one master's view. Proxies to another master only for the console, which cannot connect to it directly.
     */
    private Reply handleMaster(Request request, String name) throws AdminException, InterruptedException {
        MastersView localView = await(backend.masters(true));
        if (localView.respondingMaster().equals(name)) {
            return json(200, localView);
        }
        MasterView other = localView.masters().stream()
                .filter(master -> master.name().equals(name) && !master.admin().isEmpty())
                .findFirst()
                .orElseThrow(() -> AdminException.notFound("no master '" + name
                        + "' (it must be a voter listed in the settings of " + localView.respondingMaster() + ")"));
        if (!request.headers().contains(LeaderProxy.RELAY_HEADER)) {
            throw AdminException.notFound("this is master " + localView.respondingMaster() + " (query " + name + " at "
                    + other.admin() + ")");
        }
        return leaderProxy.forward("master " + name, HostPort.parse(other.admin()), request, authenticate(request));
    }

    // Commands

    private Reply handleCommand(Request request, boolean dryRun)
            throws AdminException, IOException, InterruptedException {
        if (!"1".equals(request.headers().get(COMMAND_HEADER))) {
            throw new AdminException(
                    Kind.BAD_REQUEST, "a command needs the header " + COMMAND_HEADER + ": 1, as hactl sends it");
        }
        String origin = request.headers().get(HttpHeaderNames.ORIGIN);
        if (origin != null) {
            if (!origin.equals(
                    (tls == null ? "http://" : "https://") + request.headers().get(HttpHeaderNames.HOST))) {
                throw new AdminException(
                        Kind.BAD_REQUEST,
                        "cross-origin commands are rejected; a browser may send commands only from the console");
            }
            // Protects against DNS rebinding.
            checkHost(request);
        }
        Authorizer.Caller caller = authenticate(request);
        if (request.body().size() > MAX_BODY_BYTES) {
            throw new AdminException(
                    Kind.BAD_REQUEST, "request: more than " + MAX_BODY_BYTES + " bytes (the size limit for a command)");
        }
        AdminCommand command = parseCommand(request.body().toByteArray(), caller);
        if (dryRun) {
            return json(200, await(backend.validate(command)));
        }
        LOG.info("{}: requested from {}", AdminCommandBinder.write(command), request.remoteAddress());
        CommandResult result = await(backend.execute(command));
        return json(result.accepted() ? 200 : 409, result);
    }

    private AdminCommand parseCommand(byte[] body, Authorizer.Caller caller) throws AdminException, IOException {
        try {
            if (!(json.readTree(body) instanceof ObjectNode request)) {
                throw new AdminException(Kind.BAD_REQUEST, "request: must be one JSON object");
            }
            Authorizer.requireRole(
                    caller,
                    requiredRole(AdminCommandBinder.commandType(request)),
                    request.path(AdminCommandBinder.ACTION).textValue());
            JsonNode claimedName = request.path("actor");
            return AdminCommandBinder.read(request.put(
                    "actor",
                    actorName(
                            caller,
                            claimedName.isTextual() ? claimedName.textValue().strip() : "")));
        } catch (JsonProcessingException e) {
            throw new AdminException(Kind.BAD_REQUEST, "request: not JSON: " + e.getOriginalMessage(), e);
        } catch (IllegalArgumentException e) {
            throw new AdminException(Kind.BAD_REQUEST, String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * Returns the caller's name for the audit log. The authenticated name comes first. The name that the client claims
     * is unverified, but may help to identify the operator.
     */
    private static String actorName(Authorizer.Caller caller, String claimedName) {
        if (caller.name() == null) {
            return claimedName;
        }
        return claimedName.isEmpty() || claimedName.equals(caller.name())
                ? caller.name()
                : caller.name() + " (claims "
                        + (claimedName.length() > MAX_CLAIMED_NAME_LENGTH
                                ? claimedName.substring(0, MAX_CLAIMED_NAME_LENGTH)
                                : claimedName)
                        + ")";
    }

    // Other handlers and helpers

    private Reply handleMetrics() {
        return new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(metrics));
    }

    private Reply handleLeader() {
        boolean isLeader = backend.isLeader();
        return json(isLeader ? 200 : 503, new TreeMap<>(Map.of("leading", isLeader)));
    }

    private Reply handleHealth() throws InterruptedException {
        try {
            await(backend.masters(true), HEALTH_TIMEOUT_MILLIS);
            return json(200, new TreeMap<>(Map.of("healthy", true, "leading", backend.isLeader())));
        } catch (AdminException e) {
            return json(503, new TreeMap<>(Map.of("healthy", false, "message", String.valueOf(e.getMessage()))));
        }
    }

    private static <T> T await(CompletableFuture<? extends T> future) throws AdminException, InterruptedException {
        return await(future, RESPONSE_TIMEOUT_MILLIS);
    }

    private static <T> T await(CompletableFuture<? extends T> future, long timeoutMillis)
            throws AdminException, InterruptedException {
        try {
            return future.get(timeoutMillis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AdminException(
                    Kind.TIMEOUT,
                    "no response within " + timeoutMillis
                            + " ms: the master is overloaded or the quorum is lost; a command may still be executed"
                            + " (see hactl log)",
                    e);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause();
            while (cause instanceof CompletionException && cause.getCause() != null) {
                cause = cause.getCause();
            }
            if (cause instanceof AdminException adminException) {
                throw adminException;
            }
            LOG.error("the admin API's backend failed", cause);
            throw new AdminException(Kind.INTERNAL_ERROR, "internal error, see the master's log: " + cause, e);
        }
    }

    private static List<String> pathSegments(String path) {
        List<String> segments = new ArrayList<>();
        for (String segment : path.split("/", -1)) {
            if (!segment.isEmpty()) {
                segments.add(segment);
            }
        }
        return segments;
    }

    private static Map<String, String> parseQuery(@Nullable String raw) throws AdminException {
        Map<String, String> query = new TreeMap<>();
        for (String pair : raw == null || raw.isEmpty() ? new String[0] : raw.split("&", -1)) {
            int equals = pair.indexOf('=');
            if (equals <= 0) {
                throw new AdminException(Kind.BAD_REQUEST, "query: '" + pair + "' (must be NAME=VALUE)");
            }
            try {
                query.put(
                        URLDecoder.decode(pair.substring(0, equals), StandardCharsets.UTF_8),
                        URLDecoder.decode(pair.substring(equals + 1), StandardCharsets.UTF_8));
            } catch (IllegalArgumentException e) {
                throw new AdminException(Kind.BAD_REQUEST, "query: '" + pair + "': " + e.getMessage(), e);
            }
        }
        return query;
    }

    private static void checkParameters(Map<String, String> query, List<String> allowed) throws AdminException {
        TreeSet<String> unknown = new TreeSet<>(query.keySet());
        unknown.removeAll(allowed);
        if (!unknown.isEmpty()) {
            throw new AdminException(
                    Kind.BAD_REQUEST,
                    "query: unknown " + String.join(", ", unknown) + " (known: " + String.join(", ", allowed) + ")");
        }
    }

    private static boolean parseLocal(Map<String, String> query) throws AdminException {
        String value = query.getOrDefault("local", "false");
        if (!value.equals("true") && !value.equals("false")) {
            throw new AdminException(Kind.BAD_REQUEST, "local: '" + value + "' (must be true or false)");
        }
        return value.equals("true");
    }

    private static long parseNumber(Map<String, String> query, String name, long fallback, long min, long max)
            throws AdminException {
        String value = query.get(name);
        if (value == null) {
            return fallback;
        }
        if (value.matches("\\d{1,18}")) {
            long number = Long.parseLong(value);
            if (number >= min && number <= max) {
                return number;
            }
        }
        throw new AdminException(
                Kind.BAD_REQUEST, name + ": '" + value + "' (must be a whole number, " + min + " to " + max + ")");
    }

    private Reply methodNotAllowed(String method, String path, String allowed) {
        return json(
                405, new ErrorView(Kind.BAD_REQUEST.label(), method + " " + path + " (must be " + allowed + ")", null));
    }

    private Reply errorReply(Request request, AdminException e) {
        HostPort leader = e.leader();
        Reply reply = json(
                e.kind().status(),
                new ErrorView(
                        e.kind().label(), String.valueOf(e.getMessage()), leader == null ? null : leader.toString()));
        return leader == null
                ? reply
                : reply.with(HttpHeaderNames.LOCATION, (tls != null ? "https://" : "http://") + leader + request.uri());
    }

    private Reply json(int status, Object value) {
        try {
            return new Reply(status, JSON, json.writeValueAsString(value));
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize as JSON: " + value, e);
        }
    }

    /** Stops listening and aborts responses in progress. */
    @Override
    public void close() {
        listener.close();
    }
}
