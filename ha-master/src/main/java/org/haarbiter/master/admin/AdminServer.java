package org.haarbiter.master.admin;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.cookie.ServerCookieDecoder;
import io.prometheus.client.CollectorRegistry;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Supplier;
import javax.net.ssl.SSLSession;
import org.haarbiter.common.api.ErrorView;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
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
 * Serves the admin API: limits the request rate, authorizes the caller and dispatches by the {@link RouteTable}. Errors
 * are an {@link ErrorView}. A follower returns 307 with the leader's address in {@code Location} and in the body.
 * Without a leader, a master returns 503 or, with {@code ?local=true}, its local state.
 *
 * <p>With TLS, a client certificate is requested but optional, because a client may use a token instead.
 * {@link Authorizer} decides what each caller may do; {@code /health} and {@code /leader} need no authentication.
 * Cross-site requests from a browser are rejected: commands require the header {@code X-HA-Arbiter: 1}, and an
 * {@code Origin} must match this listener, which serves {@link ConsoleFiles}.
 */
public final class AdminServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AdminServer.class);

    /** The header that every POST request must carry. */
    public static final String COMMAND_HEADER = "X-HA-Arbiter";

    /** The response header with the console version that this master serves. */
    private static final String CONSOLE_HEADER = "X-HA-Console";

    private static final Set<Kind> REJECTION_KINDS =
            EnumSet.of(Kind.UNAUTHENTICATED, Kind.FORBIDDEN, Kind.TOO_MANY_REQUESTS);

    /** The request burst limit per client address. It allows for many instances of hactl watch plus Prometheus. */
    private static final int REQUEST_BURST = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    /** The maximum number of requests handled concurrently. */
    private static final int THREADS = 64;

    private final @Nullable TlsContext tls;
    private final Supplier<Authorizer> authorizer;
    private final RateLimiter rateLimiter = new RateLimiter(REQUEST_BURST, REQUESTS_PER_SECOND);
    private final HttpListener listener;
    private final ConsoleFiles console = new ConsoleFiles();
    private final DocumentationPages documentation = new DocumentationPages();
    private final Supplier<ConsoleSettings> consoleSettings;
    private final LeaderProxy leaderProxy;
    private final AdminHandlers handlers;

    /**
     * Creates the server and starts listening.
     *
     * @param address port 0 picks a free one, see {@link #port}
     * @param tls null for plain text
     * @throws IOException if the address cannot be bound
     */
    public AdminServer(
            InetSocketAddress address,
            AdminBackend backend,
            CollectorRegistry metrics,
            @Nullable TlsContext tls,
            Supplier<Authorizer> authorizer,
            Supplier<ConsoleSettings> consoleSettings)
            throws IOException {
        this.tls = tls;
        this.authorizer = authorizer;
        this.consoleSettings = consoleSettings;
        this.leaderProxy = new LeaderProxy(tls);
        this.handlers = new AdminHandlers(
                backend,
                metrics,
                authorizer,
                consoleSettings,
                leaderProxy,
                new RemoteClusterClient(() -> consoleSettings.get().clusters(), tls));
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
                    new AdminException(
                            Kind.INTERNAL_ERROR, "internal error in the master, see its log: " + ErrorText.of(e)));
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
            if (leader == null || !request.headers().contains(LeaderProxy.PROXY_HEADER)) {
                throw e;
            }
            if (request.method().equals("POST")) {
                // The leader trusts this master's word. One that is behind would vouch for a role that has been
                // withdrawn.
                handlers.awaitCatchUp();
            }
            return request.uri().getPath().equals(RouteTable.STATUS_PATH)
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
        if (consoleSettings.get().enabled() && ConsoleFiles.handles(path, request)) {
            if (path.equals(ConsoleFiles.ROOT) && method.equals("GET")) {
                prefetchStatus(request);
            }
            return method.equals("GET") || method.equals("HEAD")
                    ? console.serve(path, request)
                    : methodNotAllowed(method, path, "GET");
        }
        if (path.startsWith(DocumentationPages.ROOT)) {
            return method.equals("GET") || method.equals("HEAD")
                    ? documentation.serve(path, request)
                    : methodNotAllowed(method, path, "GET");
        }
        for (Route route : RouteTable.ROUTES) {
            String name = route.match(path);
            if (name != null) {
                return dispatch(route, name, request);
            }
        }
        // An unauthenticated client gets 401 for any unknown path.
        requireRole(request, AccessRole.VIEWER);
        throw AdminException.notFound("unknown path " + path + " (GET / lists the routes)");
    }

    private Reply dispatch(Route route, String name, Request request)
            throws AdminException, IOException, InterruptedException {
        String method = request.method();
        if (!route.method().equals(method.equals("HEAD") ? "GET" : method)) {
            return methodNotAllowed(method, request.uri().getPath(), route.method());
        }
        if (method.equals("POST") && !"1".equals(request.headers().get(COMMAND_HEADER))) {
            throw new AdminException(Kind.BAD_REQUEST, route + " needs the header " + COMMAND_HEADER + ": 1");
        }
        Authorizer.Caller caller = authorize(route, request);
        return route.handler()
                .handle(
                        handlers,
                        new Route.Call(
                                request,
                                caller,
                                name,
                                route.parseQuery(request.uri().getRawQuery())));
    }

    /** Returns the caller; null if the route needs no authentication. */
    private Authorizer.@Nullable Caller authorize(Route route, Request request) throws AdminException {
        return switch (route.access()) {
            case PUBLIC -> null;
            case METRICS -> {
                if (authorizer.get().anonymousMetrics()) {
                    checkHost(request);
                    yield null;
                }
                yield requireRole(request, AccessRole.VIEWER);
            }
            case VIEWER -> requireRole(request, AccessRole.VIEWER);
            case PER_COMMAND -> {
                checkOrigin(request);
                yield authenticate(request);
            }
            case ADMIN -> requireRole(request, AccessRole.ADMIN);
        };
    }

    private Authorizer.Caller requireRole(Request request, AccessRole role) throws AdminException {
        Authorizer.Caller caller = authenticate(request);
        Authorizer.requireRole(caller, role, request.uri().getPath());
        return caller;
    }

    private void checkOrigin(Request request) throws AdminException {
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
    }

    /** Checks the Host header on a plain-text listener. With TLS the browser detects the certificate mismatch. */
    private void checkHost(Request request) throws AdminException {
        if (tls == null) {
            authorizer.get().checkHost(request.headers().get("Host"));
        }
    }

    private Authorizer.Caller authenticate(Request request) throws AdminException {
        if (authorizer.get().allowsAll()) {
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
                proxiedCaller != null ? proxiedCaller : authorizer.get().authenticate(names, authorization(request));
        request.authenticated().set(true);
        return caller;
    }

    /**
     * The Authorization header, or else the session cookie's token. A cookie is the only place where a page can hide a
     * token from scripts.
     */
    static @Nullable String authorization(Request request) {
        String header = request.headers().get(HttpHeaderNames.AUTHORIZATION);
        if (header != null) {
            return header;
        }
        String cookies = request.headers().get(HttpHeaderNames.COOKIE);
        return cookies == null
                ? null
                : ServerCookieDecoder.STRICT.decode(cookies).stream()
                        .filter(cookie -> cookie.name().equals(AdminHandlers.SESSION_COOKIE))
                        .map(cookie -> "Bearer " + cookie.value())
                        .findFirst()
                        .orElse(null);
    }

    /** Precomputes the status while the browser loads the console. */
    private void prefetchStatus(Request request) {
        try {
            requireRole(request, AccessRole.VIEWER);
            handlers.prefetchStatus();
        } catch (AdminException e) {
            LOG.debug("status not prefetched for an unauthenticated client: {}", e.getMessage());
        }
    }

    private Reply methodNotAllowed(String method, String path, String allowed) {
        Kind kind = Kind.METHOD_NOT_ALLOWED;
        String message = "the method for " + path + " must be " + allowed + ", got " + method;
        return handlers.json(kind.status(), new ErrorView(kind.label(), message, null))
                .with(HttpHeaderNames.ALLOW, allowed.equals("GET") ? "GET, HEAD" : allowed);
    }

    private Reply errorReply(Request request, AdminException e) {
        HostPort leader = e.leader();
        Reply reply = handlers.json(
                e.kind().status(),
                new ErrorView(
                        e.kind().label(), String.valueOf(e.getMessage()), leader == null ? null : leader.toString()));
        return leader == null
                ? reply
                : reply.with(HttpHeaderNames.LOCATION, (tls != null ? "https://" : "http://") + leader + request.uri());
    }

    /** Stops listening and aborts responses in progress. */
    @Override
    public void close() {
        listener.close();
    }
}
