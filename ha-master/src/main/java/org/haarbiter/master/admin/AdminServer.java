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
import org.haarbiter.admin.Act;
import org.haarbiter.admin.Acts;
import org.haarbiter.admin.CommandResult;
import org.haarbiter.admin.ErrorView;
import org.haarbiter.admin.MasterView;
import org.haarbiter.admin.MastersView;
import org.haarbiter.admin.MeView;
import org.haarbiter.admin.StatusView;
import org.haarbiter.http.HttpPort;
import org.haarbiter.http.HttpPort.Reply;
import org.haarbiter.http.HttpPort.Request;
import org.haarbiter.http.MetricsText;
import org.haarbiter.link.CertificateNames;
import org.haarbiter.link.PortLimits;
import org.haarbiter.link.RequestRate;
import org.haarbiter.link.Tls;
import org.haarbiter.master.admin.AdminException.Kind;
import org.haarbiter.time.Ticker;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The admin API over HTTP. {@code GET /} lists its paths. Answers are one JSON object each, in UTF-8; errors are an
 * {@link ErrorView}. A master that doesn't lead answers 307 with the leader's address in {@code Location} and in the body. If there
 * is no leader, the master answers 503, or, with {@code ?local=true}, from its own knowledge.
 *
 * <p>With TLS the server speaks HTTPS. It asks for a certificate without requiring one, since a token does as well. {@link Access}
 * decides what each caller may do; {@code /health} and {@code /leader} are for everybody. Requests that a foreign page can make a
 * browser send are refused. Commands need the header {@code X-HA-Arbiter: 1}, and an {@code Origin} must be this port's own, which
 * serves {@link ConsoleFiles}.
 */
public final class AdminServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(AdminServer.class);

    /** The header without which no command is taken. */
    public static final String COMMAND_HEADER = "X-HA-Arbiter";

    /** The header that tells a page the version of the console that this master serves. */
    private static final String CONSOLE_HEADER = "X-HA-Console";

    static final String STATUS = "/v1/status";
    static final String COMMANDS = "/v1/commands";
    private static final String PLANS = "/v1/plans";
    private static final int BODY_LIMIT_BYTES = 16 * 1024;
    private static final long ANSWER_LIMIT_MILLIS = 10_000;
    private static final long HEALTH_LIMIT_MILLIS = 1_000;
    private static final Set<Kind> REFUSED = EnumSet.of(Kind.UNAUTHENTICATED, Kind.FORBIDDEN, Kind.TOO_MANY_REQUESTS);
    private static final int SAID_LIMIT = 100;

    /** The session cookie's name. The cookie is sent only to this host, and only from pages of the same domain. */
    private static final String SESSION = "__Host-ha";

    private static final Pattern COOKIE_VALUE = Pattern.compile("[A-Za-z0-9+/=._~-]{0,500}");

    /** The limit of concurrent requests for the switch log. An answer with the whole log takes some MB while it is written. */
    private static final int MOST_LOGS = 8;

    private static final long LOG_MILLIS = 2_000;

    /** The burst limit of requests from one address. It allows for many runs of hactl watch, and a Prometheus beside them. */
    private static final int REQUESTS_AT_ONCE = 1_000;

    private static final int REQUESTS_PER_SECOND = 200;

    /** The number of requests that are answered at the same time. */
    private static final int THREADS = 64;

    private static final String JSON = "application/json; charset=utf-8";

    private static final Map<String, String> PATHS = new TreeMap<>(Map.ofEntries(
            Map.entry("GET /v1/status", "the fleet at a glance"),
            Map.entry("GET /v1/groups/NAME", "everything of a group"),
            Map.entry("GET /v1/groups/NAME/why", "what every rule says of a group now"),
            Map.entry("GET /v1/groups/NAME/plan?kind=failover&to=MEMBER", "what a switch of a group would do now"),
            Map.entry(
                    "GET /v1/dns?group=NAME&read=now", "the DNS names of all groups or one, as last read or read now"),
            Map.entry("GET /v1/sites/NAME", "a data centre, and which groups would leave it or come back"),
            Map.entry("GET /v1/endpoints", "all groups of endpoints"),
            Map.entry("GET /v1/endpoints/NAME", "one of them, with what each master finds"),
            Map.entry(
                    "GET /v1/log?group=NAME&epoch=E&limit=N&since=MILLIS&until=MILLIS&kind=KIND&by=WHO&member=NAME",
                    "the switch log"),
            Map.entry("GET /v1/report?since=MILLIS&group=NAME&site=NAME", "how available groups were"),
            Map.entry("GET /v1/masters", "the masters"),
            Map.entry("GET /v1/masters/NAME", "the masters, as that master sees them"),
            Map.entry("GET /v1/clusters/NAME", "the status of another cluster of console.clusters"),
            Map.entry("GET /v1/backup", "a backup of the masters' state; needs the role admin"),
            Map.entry("GET /v1/me", "who asks, and the role"),
            Map.entry("POST /v1/plans", "the answer that an act would get now; nothing is done"),
            Map.entry("GET /console/", "the console, for browsers"),
            Map.entry("POST /v1/commands", "a manual act; needs the header " + COMMAND_HEADER + ": 1"),
            Map.entry("GET /metrics", "Prometheus metrics"),
            Map.entry("GET /health", "200 while this master's decision thread answers"),
            Map.entry("GET /leader", "200 on the leader, 503 elsewhere")));

    /** The role that each action requires, by the action's word. */
    public static SortedMap<String, Role> roles() {
        TreeMap<String, Role> roles = new TreeMap<>();
        Acts.all().forEach((word, kind) -> roles.put(word, role(kind)));
        return roles;
    }

    private static Role role(Class<? extends Act> kind) {
        return Act.OfAdmin.class.isAssignableFrom(kind) ? Role.ADMIN : Role.OPERATOR;
    }

    private final AdminBackend backend;
    private final CollectorRegistry metrics;
    private final @Nullable Tls tls;
    private final Access access;
    private final RequestRate rate = new RequestRate(REQUESTS_AT_ONCE, REQUESTS_PER_SECOND);
    private final Semaphore logs = new Semaphore(MOST_LOGS);
    private final HttpPort port;
    private final ConsoleFiles console = new ConsoleFiles();
    private final ConsoleSettings consoleSettings;
    private final Relay relay;
    private final OtherClusters others;

    /** The newest status that was sent, and its bytes. Guarded by this. */
    private Map.@Nullable Entry<StatusView, Packed> picture;

    private final ObjectMapper json = JsonMapper.builder()
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            .build();

    /**
     * Listens at once.
     *
     * @param address port 0 picks a free one, see {@link #port}
     * @param tls null for plain text
     * @throws IOException where the address can't be bound
     */
    public AdminServer(
            InetSocketAddress address,
            AdminBackend backend,
            CollectorRegistry metrics,
            @Nullable Tls tls,
            Access access,
            ConsoleSettings consoleSettings)
            throws IOException {
        this.backend = backend;
        this.metrics = metrics;
        this.tls = tls;
        this.access = access;
        this.consoleSettings = consoleSettings;
        this.relay = new Relay(tls);
        this.others = new OtherClusters(consoleSettings.clusters(), tls);
        this.port = new HttpPort(
                "admin", address, tls, THREADS, request -> handle(request).with(CONSOLE_HEADER, console.version()));
    }

    /** The port it listens on. */
    public int port() {
        return port.port();
    }

    private Reply handle(Request request) {
        try {
            return answerOrAsk(request);
        } catch (AdminException e) {
            if (REFUSED.contains(e.kind())) {
                refused(request, e);
            }
            return error(request, e);
        } catch (RuntimeException | IOException e) {
            LOG.error("{} {}", request.method(), request.uri(), e);
            return error(request, new AdminException(Kind.FAULT, "a fault in the master, see its log: " + e));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return error(request, new AdminException(Kind.FAULT, "this master is stopping"));
        }
    }

    /** Answers a request, or relays it to the leader if this master doesn't lead. A page may talk only to the master that served it. */
    private Reply answerOrAsk(Request request) throws AdminException, IOException, InterruptedException {
        try {
            return answer(request);
        } catch (AdminException e) {
            Endpoint leader = e.leader();
            if (leader == null || !request.headers().contains(Relay.WANTED)) {
                throw e;
            }
            return request.uri().getPath().equals(STATUS)
                    ? relay.askForAll(leader, request, caller(request))
                    : relay.ask(Relay.LEADER, leader, request, caller(request));
        }
    }

    private void refused(Request request, AdminException e) {
        limits().refused(
                        e.kind() == Kind.TOO_MANY_REQUESTS ? PortLimits.Reason.RATE : PortLimits.Reason.ACCESS,
                        host(request),
                        request.method() + " " + request.uri().getRawPath() + ": " + e.getMessage(),
                        Ticker.SYSTEM.nanos());
    }

    private static String host(Request request) {
        return request.from().getAddress().getHostAddress();
    }

    /** The port's limits with their refusals, for metrics. */
    public PortLimits limits() {
        return port.limits();
    }

    private Reply answer(Request request) throws AdminException, IOException, InterruptedException {
        String path = request.uri().getPath();
        if (!path.startsWith("/")) {
            throw new AdminException(Kind.BAD_REQUEST, "the path must begin with /");
        }
        if (!rate.take(relay.payer(host(request), request), Ticker.SYSTEM.nanos())) {
            throw new AdminException(
                    Kind.TOO_MANY_REQUESTS,
                    "more than " + REQUESTS_PER_SECOND + " requests a second from " + host(request)
                            + " (must be fewer; ask more slowly)");
        }
        String method = request.method();
        if (consoleSettings.enabled() && ConsoleFiles.serves(path, request)) {
            if (path.equals(ConsoleFiles.ROOT) && method.equals("GET")) {
                beginPicture(request);
            }
            return method.equals("GET") || method.equals("HEAD")
                    ? console.answer(path, request)
                    : wrongMethod(method, path, "GET");
        }
        if (path.equals("/v1/session")) {
            return method.equals("POST") ? session(request) : wrongMethod(method, path, "POST");
        }
        if (path.equals(COMMANDS) || path.equals(PLANS)) {
            if (!method.equals("POST")) {
                return wrongMethod(method, path, "POST");
            }
            return command(request, path.equals(PLANS));
        }
        List<String> parts = parts(path);
        if (parts.equals(List.of("metrics")) && access.openMetrics()) {
            checkHost(request);
        } else if (parts.size() != 1 || !List.of("health", "leader").contains(parts.get(0))) {
            Access.require(caller(request), parts.equals(List.of("v1", "backup")) ? Role.ADMIN : Role.VIEWER, path);
        }
        boolean known = switch (parts.size()) {
            case 0 -> true;
            case 1 -> List.of("metrics", "health", "leader").contains(parts.get(0));
            case 2 ->
                parts.get(0).equals("v1")
                        && List.of("status", "masters", "log", "report", "dns", "endpoints", "me", "backup")
                                .contains(parts.get(1));
            case 3 ->
                parts.get(0).equals("v1")
                        && List.of("groups", "endpoints", "sites", "masters", "clusters")
                                .contains(parts.get(1));
            case 4 ->
                parts.get(0).equals("v1")
                        && parts.get(1).equals("groups")
                        && List.of("why", "plan").contains(parts.get(3));
            default -> false;
        };
        if (!known) {
            return json(
                    404,
                    new ErrorView(
                            Kind.NOT_FOUND.word(),
                            "no path " + path + " (there are " + String.join(", ", PATHS.keySet()) + ")",
                            null));
        }
        if (!method.equals("GET") && !method.equals("HEAD")) {
            return wrongMethod(method, path, "GET");
        }
        return view(request, parts);
    }

    private Reply view(Request request, List<String> parts) throws AdminException, IOException, InterruptedException {
        if (parts.isEmpty()) {
            return json(200, PATHS);
        }
        if (parts.size() == 1) {
            return switch (parts.get(0)) {
                case "metrics" -> metrics();
                case "leader" -> leader();
                default -> health();
            };
        }
        Map<String, String> query = query(request.uri().getRawQuery());
        if (parts.get(1).equals("me")) {
            checkKnown(query, List.of());
            return json(
                    200,
                    me(
                            caller(request),
                            !request.headers().contains(HttpHeaderNames.AUTHORIZATION)
                                    && authorization(request) != null));
        }
        if (parts.get(1).equals("clusters")) {
            checkKnown(query, List.of());
            return others.status(parts.get(2));
        }
        boolean local = flag(query);
        if (parts.get(1).equals("log")) {
            checkKnown(
                    query,
                    List.of("local", "group", "epoch", "limit", "since", "after", "until", "kind", "by", "member"));
            long epoch = number(query, "epoch", 0, 0, Long.MAX_VALUE);
            String group = query.get("group");
            if (epoch > 0 && group == null) {
                throw new AdminException(Kind.BAD_REQUEST, "epoch needs a group: every group counts its own");
            }
            int limit = (int) number(query, "limit", 20, 1, 1_000);
            long since = number(query, "since", 0, 0, Long.MAX_VALUE);
            long after = number(query, "after", 0, 0, Long.MAX_VALUE);
            AdminBackend.LogQuery wanted = new AdminBackend.LogQuery(
                    group,
                    epoch,
                    limit,
                    since,
                    after,
                    number(query, "until", Long.MAX_VALUE, 0, Long.MAX_VALUE),
                    query.get("kind"),
                    query.get("by"),
                    query.get("member"));
            if (!logs.tryAcquire(LOG_MILLIS, TimeUnit.MILLISECONDS)) {
                throw new AdminException(
                        Kind.OVERLOADED, MOST_LOGS + " others ask for the switch log at this moment; ask again");
            }
            try {
                return json(200, await(backend.log(wanted, local)));
            } finally {
                logs.release();
            }
        }
        if (parts.get(1).equals("report")) {
            checkKnown(query, List.of("local", "group", "site", "since"));
            long since = number(query, "since", 0, 0, Long.MAX_VALUE);
            return json(200, await(backend.report(query.get("group"), query.get("site"), since, local)));
        }
        if (parts.get(1).equals("dns")) {
            checkKnown(query, List.of("local", "group", "read"));
            String read = query.getOrDefault("read", "last");
            if (!List.of("last", "now").contains(read)) {
                throw new AdminException(Kind.BAD_REQUEST, "read: '" + read + "' (must be now or last)");
            }
            return json(200, await(backend.dns(query.get("group"), read.equals("now"), local)));
        }
        if (parts.size() == 4 && parts.get(3).equals("plan")) {
            checkKnown(query, List.of("kind", "to"));
            String kind = query.getOrDefault("kind", "switchover");
            if (!List.of("switchover", "failover").contains(kind)) {
                throw new AdminException(Kind.BAD_REQUEST, "kind: '" + kind + "' (must be switchover or failover)");
            }
            return json(
                    200,
                    await(backend.plan(
                            new AdminBackend.PlanQuery(parts.get(2), kind.equals("failover"), query.get("to")))));
        }
        checkKnown(query, List.of("local"));
        if (parts.get(1).equals("backup")) {
            LOG.info("a backup is requested from {}", request.from());
            return json(200, await(backend.backup(local)));
        }
        if (parts.get(1).equals("endpoints")) {
            return json(
                    200,
                    parts.size() == 2
                            ? await(backend.endpoints(local))
                            : await(backend.endpointGroup(parts.get(2), local)));
        }
        if (parts.get(1).equals("sites")) {
            return json(200, await(backend.site(parts.get(2), local)));
        }
        if (parts.get(1).equals("masters")) {
            return parts.size() == 2 ? json(200, await(backend.masters(local))) : master(request, parts.get(2));
        }
        if (parts.size() == 2) {
            return packed(await(backend.status(local))).answer(request);
        }
        String group = parts.get(2);
        return json(200, parts.size() == 3 ? await(backend.group(group, local)) : await(backend.why(group, local)));
    }

    /** Checks the Host header on a plain port. With TLS the browser itself finds that the certificate isn't the page's. */
    private void checkHost(Request request) throws AdminException {
        if (tls == null) {
            access.mayBeFor(request.headers().get("Host"));
        }
    }

    private Access.Caller caller(Request request) throws AdminException {
        if (access.forEverybody()) {
            checkHost(request);
        }
        CertificateNames names = CertificateNames.NONE;
        SSLSession session = request.session();
        if (session != null && tls != null) {
            names = CertificateNames.of(session);
            // A connection may be older than what was changed since.
            String objection = tls.objection(session);
            if (objection != null) {
                throw new AdminException(Kind.UNAUTHENTICATED, objection);
            }
        }
        Access.Caller relayed = relay.caller(names, request);
        Access.Caller caller = relayed != null ? relayed : access.caller(names, authorization(request));
        request.known().set(true);
        return caller;
    }

    /**
     * The Authorization header, or else the session cookie's token. A cookie is the only place where a page can hide a token from
     * scripts.
     */
    private static @Nullable String authorization(Request request) {
        String given = request.headers().get(HttpHeaderNames.AUTHORIZATION);
        if (given != null) {
            return given;
        }
        String cookies = request.headers().get(HttpHeaderNames.COOKIE);
        return cookies == null
                ? null
                : ServerCookieDecoder.STRICT.decode(cookies).stream()
                        .filter(cookie -> cookie.name().equals(SESSION))
                        .map(cookie -> "Bearer " + cookie.value())
                        .findFirst()
                        .orElse(null);
    }

    /** Returns the given token as a cookie, or removes the cookie if the token is empty. The server keeps no session. */
    private Reply session(Request request) throws AdminException, IOException {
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
        String end = "; Path=/; HttpOnly; Secure; SameSite=Strict";
        if (token.textValue().isEmpty()) {
            return json(200, new TreeMap<>()).with(HttpHeaderNames.SET_COOKIE, SESSION + "=; Max-Age=0" + end);
        }
        Access.Caller owner = access.caller(CertificateNames.NONE, "Bearer " + token.textValue());
        return json(200, me(owner, true)).with(HttpHeaderNames.SET_COOKIE, SESSION + "=" + token.textValue() + end);
    }

    private MeView me(Access.Caller caller, boolean session) {
        TreeMap<String, String> needs = new TreeMap<>();
        roles().forEach((act, role) -> {
            if (!caller.role().covers(role)) {
                needs.put(act, role.word());
            }
        });
        return new MeView(
                caller.name() == null ? "" : caller.name(),
                caller.role().word(),
                needs,
                session,
                consoleSettings.address(),
                consoleSettings.links(),
                List.copyOf(consoleSettings.clusters().keySet()));
    }

    /** Has the picture made while a browser loads the page. If that fails, the page's own question says why. */
    private void beginPicture(Request request) {
        try {
            Access.require(caller(request), Role.VIEWER, STATUS);
            var unused = backend.status(false).thenAccept(this::packed);
        } catch (AdminException e) {
            LOG.debug("no picture is begun for somebody who has yet to log in: {}", e.getMessage());
        }
    }

    /** The picture as it is sent, packed once for all callers. */
    private synchronized Packed packed(StatusView status) {
        Map.Entry<StatusView, Packed> last = picture;
        if (last == null || !last.getKey().equals(status)) {
            try {
                last = Map.entry(status, Packed.of(JSON, json.writeValueAsBytes(status)));
            } catch (JsonProcessingException e) {
                throw new UncheckedIOException(e);
            }
            picture = last;
        }
        return last.getValue();
    }

    /** The view of one master. Another master is asked only for a page, which can't go there by itself. */
    private Reply master(Request request, String name) throws AdminException, InterruptedException {
        MastersView own = await(backend.masters(true));
        if (own.answeredBy().equals(name)) {
            return json(200, own);
        }
        MasterView other = own.masters().stream()
                .filter(master -> master.name().equals(name) && !master.admin().isEmpty())
                .findFirst()
                .orElseThrow(() -> AdminException.notFound("no master '" + name + "' (the settings of "
                        + own.answeredBy() + " must name it, and it must vote)"));
        if (!request.headers().contains(Relay.WANTED)) {
            throw AdminException.notFound(
                    "this is master " + own.answeredBy() + " (ask " + name + " at " + other.admin() + ")");
        }
        return relay.ask("master " + name, Endpoint.parse(other.admin()), request, caller(request));
    }

    // Commands

    private Reply command(Request request, boolean planOnly) throws AdminException, IOException, InterruptedException {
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
                        "a command that comes from another web page isn't taken, only from the console");
            }
            // A foreign page whose name leads to this master for a moment.
            checkHost(request);
        }
        Access.Caller caller = caller(request);
        if (request.body().size() > BODY_LIMIT_BYTES) {
            throw new AdminException(
                    Kind.BAD_REQUEST,
                    "request: more than " + BODY_LIMIT_BYTES + " bytes (must be a command of at most that)");
        }
        Act act = act(request.body().toByteArray(), caller);
        if (planOnly) {
            return json(200, await(backend.judge(act)));
        }
        LOG.info("{}: asked from {}", Acts.write(act), request.from());
        CommandResult result = await(backend.command(act));
        return json(result.accepted() ? 200 : 409, result);
    }

    private Act act(byte[] body, Access.Caller caller) throws AdminException, IOException {
        try {
            if (!(json.readTree(body) instanceof ObjectNode request)) {
                throw new AdminException(Kind.BAD_REQUEST, "request: must be one JSON object");
            }
            Access.require(
                    caller, role(Acts.kind(request)), request.path(Acts.ACTION).textValue());
            JsonNode said = request.path("by");
            return Acts.read(request.put(
                    "by", by(caller, said.isTextual() ? said.textValue().strip() : "")));
        } catch (JsonProcessingException e) {
            throw new AdminException(Kind.BAD_REQUEST, "request: not JSON: " + e.getOriginalMessage(), e);
        } catch (IllegalArgumentException e) {
            throw new AdminException(Kind.BAD_REQUEST, String.valueOf(e.getMessage()), e);
        }
    }

    /**
     * The caller's name for the log. The authenticated name comes first. The name that the client claims is unproved, but may help to
     * find a person.
     */
    private static String by(Access.Caller caller, String said) {
        if (caller.name() == null) {
            return said;
        }
        return said.isEmpty() || said.equals(caller.name())
                ? caller.name()
                : caller.name() + " (says " + (said.length() > SAID_LIMIT ? said.substring(0, SAID_LIMIT) : said) + ")";
    }

    // The rest

    private Reply metrics() {
        return new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(metrics));
    }

    private Reply leader() {
        boolean leading = backend.leading();
        return json(leading ? 200 : 503, new TreeMap<>(Map.of("leading", leading)));
    }

    private Reply health() throws InterruptedException {
        try {
            await(backend.masters(true), HEALTH_LIMIT_MILLIS);
            return json(200, new TreeMap<>(Map.of("healthy", true, "leading", backend.leading())));
        } catch (AdminException e) {
            return json(503, new TreeMap<>(Map.of("healthy", false, "sentence", String.valueOf(e.getMessage()))));
        }
    }

    private static <T> T await(CompletableFuture<? extends T> answer) throws AdminException, InterruptedException {
        return await(answer, ANSWER_LIMIT_MILLIS);
    }

    private static <T> T await(CompletableFuture<? extends T> answer, long limitMillis)
            throws AdminException, InterruptedException {
        try {
            return answer.get(limitMillis, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            throw new AdminException(
                    Kind.TIMEOUT,
                    "no answer within " + limitMillis
                            + " ms: the master is overloaded or the quorum is lost; a command may yet be carried out"
                            + " (see hactl log)",
                    e);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause();
            while (cause instanceof CompletionException && cause.getCause() != null) {
                cause = cause.getCause();
            }
            if (cause instanceof AdminException known) {
                throw known;
            }
            LOG.error("the admin API's backend failed", cause);
            throw new AdminException(Kind.FAULT, "a fault in the master, see its log: " + cause, e);
        }
    }

    private static List<String> parts(String path) {
        List<String> parts = new ArrayList<>();
        for (String part : path.split("/", -1)) {
            if (!part.isEmpty()) {
                parts.add(part);
            }
        }
        return parts;
    }

    private static Map<String, String> query(@Nullable String raw) throws AdminException {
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

    private static void checkKnown(Map<String, String> query, List<String> known) throws AdminException {
        TreeSet<String> unknown = new TreeSet<>(query.keySet());
        unknown.removeAll(known);
        if (!unknown.isEmpty()) {
            throw new AdminException(
                    Kind.BAD_REQUEST,
                    "query: unknown " + String.join(", ", unknown) + " (known: " + String.join(", ", known) + ")");
        }
    }

    private static boolean flag(Map<String, String> query) throws AdminException {
        String value = query.getOrDefault("local", "false");
        if (!value.equals("true") && !value.equals("false")) {
            throw new AdminException(Kind.BAD_REQUEST, "local: '" + value + "' (must be true or false)");
        }
        return value.equals("true");
    }

    private static long number(Map<String, String> query, String name, long fallback, long min, long max)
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

    private Reply wrongMethod(String method, String path, String right) {
        return json(
                405, new ErrorView(Kind.BAD_REQUEST.word(), method + " " + path + " (must be " + right + ")", null));
    }

    private Reply error(Request request, AdminException e) {
        Endpoint leader = e.leader();
        Reply reply = json(
                e.kind().status(),
                new ErrorView(
                        e.kind().word(), String.valueOf(e.getMessage()), leader == null ? null : leader.toString()));
        return leader == null
                ? reply
                : reply.with(HttpHeaderNames.LOCATION, (tls != null ? "https://" : "http://") + leader + request.uri());
    }

    private Reply json(int status, Object value) {
        try {
            return new Reply(status, JSON, json.writeValueAsString(value));
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("can't be written as JSON: " + value, e);
        }
    }

    /** Stops listening, and cuts off the answers in progress. */
    @Override
    public void close() {
        port.close();
    }
}
