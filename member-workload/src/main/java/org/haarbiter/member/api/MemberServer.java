package org.haarbiter.member.api;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Counter;
import io.prometheus.client.Gauge;
import io.prometheus.client.Histogram;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.haarbiter.common.http.HostHeader;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.logging.Logging;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.os.DaemonThreads;
import org.haarbiter.common.ratelimit.LogThrottle;
import org.haarbiter.common.settings.SettingsException;
import org.haarbiter.common.time.Ticker;
import org.haarbiter.common.tls.CertificateReloader;
import org.haarbiter.common.tls.TlsContext;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.AccountLockedException;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.IdempotencyKeys;
import org.haarbiter.member.core.MemberWriter;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.migration.LegacyConstraintException;
import org.haarbiter.member.migration.MigrationRouter;
import org.haarbiter.member.migration.WritesHeldException;
import org.haarbiter.member.ratelimit.CallerContext;
import org.haarbiter.member.ratelimit.RateLimits;
import org.haarbiter.member.read.MemberReader;
import org.haarbiter.member.read.ReadChain;
import org.haarbiter.member.read.ReadResult;
import org.haarbiter.member.search.SearchClient;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.settings.ReadSettings;
import org.haarbiter.member.settings.TrafficRules;
import org.haarbiter.member.store.ShardStore;
import org.haarbiter.member.store.ShardWriter;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The service's HTTP API, documented in docs/member-service/api.md. */
public final class MemberServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MemberServer.class);
    /** Enough request threads for one slow group, the unavailable groups, and all others. See {@link ShardStore}. */
    private static final int THREADS = 300;

    private static final int QUEUE_CAPACITY = 2_000;
    private static final int MAX_CONNECTIONS = 10_000;

    /** With the longest shutdown delay, this leaves 10 s of TimeoutStopSec in ha-member@.service. */
    private static final long DRAIN_TIMEOUT_SECONDS = 20;

    private static final Counter CALLER_REQUESTS = Counter.build(
                    "member_caller_requests_total", "Requests that passed authentication and the rate limits.")
            .labelNames("caller", "route")
            .register();
    private static final Gauge READY = Gauge.build("member_ready", "1 if GET /readyz returns 200, otherwise 0.")
            .register();
    private static final Gauge RELOAD_SUCCESSFUL = Gauge.build(
                    "member_config_last_reload_successful", "0 if the last reload was rejected, otherwise 1.")
            .register();

    private static final int MAX_RESULTS = 200;
    private static final Histogram REQUEST_SECONDS = Histogram.build(
                    "member_request_duration_seconds", "The time from a request's arrival to its response.")
            .labelNames("route", "status")
            .buckets(.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5)
            .register();
    private static final Set<Integer> RETRYABLE = Set.of(429, 503, 504);
    private static final String JSON = "application/json";
    private static final String SOURCE = "Source";

    /**
     * The routes for load balancers and operators, which have no rate limit. Only those that name the callers need a
     * token.
     */
    static final Set<String> STATUS_ROUTES =
            Set.of("GET metrics/1", "GET livez/1", "GET readyz/1", "GET traffic/1", "GET openapi.json/1");

    static final Set<String> ROUTES = Set.of(
            "POST members/1", "GET members/1", "GET members/2", "GET accounts/3", "PUT members/5", "DELETE members/5");
    private static final Pattern TOKEN = Pattern.compile("[\\x21-\\x7e]{8,100}");
    private static final Pattern MILLIS = Pattern.compile("\\d{1,8}");
    private static final Pattern LIMIT_FIRST = Pattern.compile("^(limit=[^&]*)&(.*)");
    private static final Pattern QUERY = Pattern.compile("platform=([a-z0-9][a-z0-9-]{0,19})(?:&limit=(\\d{1,3}))?");
    private static final Pattern ID = Pattern.compile("[1-9]\\d{0,18}");

    /** A rejected request. */
    private static final class RejectedException extends Exception {
        private static final long serialVersionUID = 1;
        private final int status;

        RejectedException(int status, String message) {
            // No stack trace: a flood must be cheap to reject.
            super(message, null, false, false);
            this.status = status;
        }
    }

    /** Sorts map keys, so that responses are deterministic. */
    private final ObjectMapper mapper = JsonMapper.builder()
            .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
            .build();

    private final MemberSettings settings;
    private final MemberWriter writer;
    private final MemberReader reader;
    private final @Nullable MigrationRouter migration;
    private final OutboxRelay relay;
    private final RateLimits limits;

    /** The allowed values of the Host header. */
    private final Set<String> hosts;

    private final @Nullable SearchClient search;
    private final ReadChain reads;
    private final HttpListener listener;
    private final @Nullable CertificateReloader certificates;
    private final LogThrottle<String> failureLog = new LogThrottle<>(Duration.ofSeconds(1));
    private final String openApi;
    private final ReadinessProbe readiness;
    private final ScheduledExecutorService prober =
            Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("readiness"));
    private final AtomicInteger inProgress = new AtomicInteger();
    private volatile boolean stopping;
    private volatile boolean accepting = true;

    /** Creates the server and starts listening. */
    public MemberServer(
            MemberSettings settings, ShardStore shards, Bindings bindings, DerivedStores stores, OutboxRelay relay)
            throws IOException {
        this.settings = settings;
        this.relay = relay;
        TlsContext tls = settings.tls() == null ? null : TlsContext.load(settings.tls());
        this.certificates = tls == null ? null : new CertificateReloader(tls);
        this.limits = new RateLimits(settings.traffic(), THREADS, Ticker.SYSTEM);
        this.readiness = new ReadinessProbe(settings.shards().shards(), shards::ping, Ticker.SYSTEM);
        RELOAD_SUCCESSFUL.set(1);
        this.search = settings.stores().search() == null
                ? null
                : new SearchClient(settings, settings.stores().search(), relay::onChanged);
        this.reads = new ReadChain(settings, shards, stores, search, relay::onCacheMiss);
        MemberWriter direct = new ShardWriter(shards.members(), bindings);
        this.migration =
                settings.migration() == null ? null : new MigrationRouter(settings, shards, direct, relay::onChanged);
        this.writer = migration == null ? direct : migration;
        this.reader = migration == null ? reads : migration.reader(reads);
        this.hosts = new HashSet<>(settings.hostNames());
        hosts.add(settings.listen().host().toLowerCase(Locale.ROOT));
        try (InputStream in = Objects.requireNonNull(MemberServer.class.getResourceAsStream("openapi.json"))) {
            this.openApi = new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
        try {
            this.listener = new HttpListener(
                    "member",
                    new InetSocketAddress(
                            settings.listen().host(), settings.listen().port()),
                    tls,
                    // All clients may be behind one load balancer, so one address may use all connections.
                    new HttpListener.Capacity(
                            THREADS, QUEUE_CAPACITY, MAX_CONNECTIONS, MAX_CONNECTIONS, RequestQueue::new),
                    this::handle);
        } catch (IOException e) {
            if (migration != null) {
                migration.close();
            }
            reads.close();
            Stream.ofNullable(certificates).forEach(CertificateReloader::close);
            throw new IOException("cannot listen on " + settings.listen() + ": " + ErrorText.of(e), e);
        }
        var _ = prober.scheduleWithFixedDelay(readiness::probe, 0, 1, TimeUnit.SECONDS);
    }

    /** The address at which the server listens. */
    public HostPort address() {
        return settings.listen();
    }

    /**
     * Applies the callers, rate limits and log settings of the file. If it is invalid, logs why and changes nothing.
     */
    public void reload(Path file) {
        try {
            MemberSettings changed = MemberSettings.read(file);
            // A consumer's settings are valid without groups, but here they would reset the limits.
            if (changed.groups().isEmpty()) {
                throw new SettingsException(file + ": groups: missing (required by 'member serve')", null);
            }
            // A file that is cut off before this section is still valid.
            if (changed.traffic().byDigest().isEmpty()
                    && !limits.rules().byDigest().isEmpty()) {
                throw new SettingsException(
                        file + ": callers: missing (must list a caller; turning authentication off needs a restart)",
                        null);
            }
            // The listener stays as it was started.
            if (!changed.traffic().byDigest().isEmpty()
                    && limits.rules().byDigest().isEmpty()
                    && !(changed.listen().equals(settings.listen()) && Objects.equals(changed.tls(), settings.tls()))) {
                throw new SettingsException(
                        file + ": 'listen' or 'tls' has changed, so adding the first callers needs a restart", null);
            }
            limits.apply(changed.traffic());
            Logging.apply(changed.log());
            RELOAD_SUCCESSFUL.set(1);
            LOG.info(
                    "Reloaded 'callers', 'rate-limits' and 'log' from {}; other settings need a restart. Callers: {}.",
                    file,
                    String.join(", ", changed.traffic().callers().keySet()));
        } catch (SettingsException e) {
            RELOAD_SUCCESSFUL.set(0);
            LOG.error("The reload was rejected, and the previous settings stay in effect: {}", e.getMessage());
        }
    }

    /**
     * Prepares for {@link #close}: reports that the service is not ready, accepts requests for the shutdown delay, then
     * rejects new ones with 503 and waits up to 20 s for those in progress.
     */
    public void drain() throws InterruptedException {
        stopping = true;
        LOG.info("Shutting down; new requests are accepted for another {} ms.", settings.shutdownDelayMillis());
        TimeUnit.MILLISECONDS.sleep(settings.shutdownDelayMillis());
        accepting = false;
        awaitZero(inProgress::get, DRAIN_TIMEOUT_SECONDS);
        int unfinished = inProgress.get();
        if (unfinished > 0) {
            LOG.warn("Aborting {} requests that did not finish within {} s.", unfinished, DRAIN_TIMEOUT_SECONDS);
        }
        // The last responses may not have been written yet. Clients disconnect once they have read them.
        awaitZero(listener.limits()::connections, 1);
    }

    private static void awaitZero(IntSupplier count, long seconds) throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
        while (count.getAsInt() > 0 && System.nanoTime() - deadline < 0) {
            TimeUnit.MILLISECONDS.sleep(10);
        }
    }

    private Reply handle(Request request) {
        long startNanos = System.nanoTime();
        String rawPath = request.uri().getRawPath();
        List<String> path =
                List.of(rawPath.substring(rawPath.startsWith("/") ? 1 : 0).split("/", -1));
        String route = route(request.method(), path);
        Reply response;
        try {
            checkHost(request.headers().get("Host"));
            response = STATUS_ROUTES.contains(route) ? status(request, path.get(0)) : admit(request, path, route);
        } catch (RejectedException e) {
            response = jsonResponse(e.status, Map.of("error", String.valueOf(e.getMessage())));
        } catch (ShardException e) {
            String problem =
                    e.isLockConflict() ? "the member or account is busy" : "group " + e.group() + " is unavailable";
            logFailure("group " + e.group(), request, e);
            response = e.outcomeUnknown()
                    ? jsonResponse(504, Map.of("error", "the outcome is unknown: retry with the same Idempotency-Key"))
                    : jsonResponse(503, Map.of("error", problem + ": retry"));
        } catch (DerivedStoreException e) {
            logFailure("search", request, e);
            response = jsonResponse(503, Map.of("error", "search is unavailable: retry"));
        } catch (LegacyConstraintException e) {
            logFailure("legacy constraint", request, Objects.requireNonNull(e.getCause()));
            response = jsonResponse(400, Map.of("error", String.valueOf(e.getMessage())));
        } catch (WritesHeldException e) {
            response = jsonResponse(503, Map.of("error", e.getMessage() + ": retry"));
        } catch (RuntimeException e) {
            LOG.error("{} {} failed", request.method(), request.uri(), e);
            response = jsonResponse(500, Map.of("error", "internal error (see the service's log)"));
        }
        REQUEST_SECONDS
                .labels(route, Integer.toString(response.status()))
                .observe((System.nanoTime() - startNanos) / 1e9);
        if (stopping) {
            // Makes clients reconnect, and so find another instance.
            response = response.with("Connection", "close");
        }
        return RETRYABLE.contains(response.status()) ? response.with("Retry-After", "1") : response;
    }

    /** Logs once a second per dependency. Otherwise a flood would make all request threads wait for the log. */
    private void logFailure(String dependency, Request request, Throwable failure) {
        failureLog
                .tryAcquire(dependency, System.nanoTime())
                .ifPresent(suppressed -> LOG.info(
                        "{} {}: {}{}",
                        request.method(),
                        request.uri(),
                        ErrorText.of(failure),
                        suppressed == 0 ? "" : " (" + suppressed + " earlier failures were not logged)"));
    }

    private Reply jsonResponse(int status, Map<String, Object> body) {
        try {
            return new Reply(status, JSON, mapper.writeValueAsString(body));
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize numbers and strings", e);
        }
    }

    /** Maps a request to one of a fixed set of routes. */
    private static String route(String method, List<String> path) {
        // The listener omits the body for HEAD, which many health checkers send.
        String route = (method.equals("HEAD") ? "GET" : method) + " " + path.get(0) + "/" + path.size();
        return ROUTES.contains(route) || STATUS_ROUTES.contains(route) ? route : "unknown";
    }

    private void checkHost(@Nullable String header) throws RejectedException {
        String untrustedHost = HostHeader.untrustedHost(header, hosts);
        if (untrustedHost != null) {
            throw new RejectedException(
                    403,
                    "the request is for host '" + untrustedHost
                            + "' (must be an address, localhost, or one of 'allowed-hosts' in the service's settings)");
        }
    }

    private Reply status(Request request, String page) throws RejectedException {
        if ((page.equals("metrics") || page.equals("traffic"))
                && !limits.rules().byDigest().isEmpty()) {
            authenticate(request, false);
        }
        String problem = stopping ? "the service is shutting down" : readiness.problem();
        READY.set(problem == null ? 1 : 0);
        return switch (page) {
            case "metrics" ->
                new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(CollectorRegistry.defaultRegistry));
            case "openapi.json" -> new Reply(200, JSON, openApi);
            case "traffic" -> jsonResponse(200, Map.of("callers", limits.report()));
            default ->
                problem == null || page.equals("livez")
                        ? jsonResponse(200, Map.of("status", "ok"))
                        : jsonResponse(503, Map.of("error", problem));
        };
    }

    private TrafficRules.Caller authenticate(Request request, boolean anonymousAllowed) throws RejectedException {
        String authorization = request.headers().get("Authorization");
        TrafficRules.Caller caller =
                authorization != null || anonymousAllowed ? limits.rules().authenticate(authorization) : null;
        if (caller == null) {
            throw new RejectedException(
                    401,
                    "Authorization: " + (authorization == null ? "missing" : "unknown token")
                            + " (must be 'Bearer TOKEN', with a token of one of the service's 'callers')");
        }
        // With TLS, the listener limits the connections of other clients.
        if (certificates != null) {
            request.authenticated().set(true);
        }
        return caller;
    }

    /** Dispatches a request if it passes authentication and the rate limits. */
    private Reply admit(Request request, List<String> path, String route)
            throws RejectedException, ShardException, DerivedStoreException {
        TrafficRules.Caller caller = authenticate(request, true);
        RateLimits.Rejection rejection = limits.tryAcquire(caller, subjects(path, route));
        if (rejection != null) {
            return jsonResponse(
                    429,
                    Map.of(
                            "error",
                            rejection.message(),
                            "rule",
                            rejection.rule().label()));
        }
        // Count first, so that drain() either waits for this request or has it rejected.
        inProgress.incrementAndGet();
        CallerContext.enter(caller);
        try {
            if (!accepting) {
                throw new RejectedException(503, "the service is shutting down: retry on another instance");
            }
            CALLER_REQUESTS.labels(caller.name(), route).inc();
            Reply reply = dispatch(request, path, route, caller.name());
            readiness.onSuccess();
            return reply;
        } finally {
            CallerContext.exit();
            inProgress.decrementAndGet();
            limits.release(caller);
        }
    }

    /**
     * The member and account of a request. They are decoded, so that another URL encoding does not evade their limit.
     */
    private static List<?> subjects(List<String> path, String route) throws RejectedException {
        return switch (route) {
            case "GET members/2" -> List.of(parseId(path.get(1)));
            case "GET accounts/3" -> List.of(account(path.get(1), path.get(2)));
            case "PUT members/5", "DELETE members/5" ->
                List.<Object>of(parseId(path.get(1)), account(path.get(3), path.get(4)));
            default -> List.of();
        };
    }

    /**
     * The request's idempotency key in the scope of its caller. Clients without a token may name a scope of their own.
     */
    private static String scopedKey(Request request, String caller) throws RejectedException {
        // No configured name contains a space, so an anonymous client cannot enter an authenticated caller's scope.
        String scope = caller.equals(TrafficRules.ANONYMOUS)
                ? caller + " " + request.headers().get("Caller", "")
                : caller;
        return IdempotencyKeys.token(scope, idempotencyKey(request));
    }

    private Reply dispatch(Request request, List<String> path, String route, String caller)
            throws RejectedException, ShardException, DerivedStoreException {
        return switch (route) {
            case "POST members/1" -> createMember(scopedKey(request, caller));
            case "GET members/1" -> searchByPlatform(request.uri().getRawQuery());
            case "GET members/2" -> getMember(parseId(path.get(1)), minVersion(request), maxStaleness(request));
            case "GET accounts/3" -> getAccount(account(path.get(1), path.get(2)), maxStaleness(request));
            case "PUT members/5", "DELETE members/5" -> {
                long member = parseId(path.get(1));
                Account account = account(path.get(3), path.get(4));
                if (!path.get(2).equals("accounts")) {
                    throw notFound(request);
                }
                BindResponse result = route.startsWith("PUT")
                        ? writer.bind(member, account, scopedKey(request, caller))
                        : writer.unbind(member, account, scopedKey(request, caller));
                if (result.result() == Bindings.Result.FREE) {
                    reads.onUnbound(member, account, result.version());
                }
                if (result.version() > 0) {
                    relay.onChanged(member);
                }
                yield jsonResponse(member, account, result);
            }
            default -> throw notFound(request);
        };
    }

    /**
     * Creates a 200 reply with a JSON body.
     *
     * @param source where the data was read: {@code shard}, {@code cache}, {@code replica} or {@code search}
     */
    private static Reply ok(String body, String source) {
        return new Reply(200, JSON, body).with(SOURCE, source);
    }

    private static RejectedException notFound(Request request) {
        return new RejectedException(
                404,
                request.method() + " " + request.uri().getRawPath()
                        + " (must be POST /members, GET /members/ID, GET /members?platform=PLATFORM, GET /accounts/PLATFORM/ACCOUNT,"
                        + " or PUT or DELETE /members/ID/accounts/PLATFORM/ACCOUNT)");
    }

    private static String idempotencyKey(Request request) throws RejectedException {
        String token = request.headers().get("Idempotency-Key");
        if (token == null || !TOKEN.matcher(token).matches()) {
            throw new RejectedException(
                    400,
                    "Idempotency-Key: " + (token == null ? "missing" : "'" + token + "'")
                            + " (must be 8 to 100 characters, unique for each request and unchanged on a retry)");
        }
        return token;
    }

    /** The minimum version that the client requires, which gives it read-your-writes consistency despite caches. */
    private static long minVersion(Request request) throws RejectedException {
        String version = request.headers().get("Min-Version");
        if (version == null) {
            return 0;
        }
        if (!ID.matcher(version).matches() || version.length() > 18) {
            throw new RejectedException(
                    400, "Min-Version: '" + version + "' (must be a version that the service has returned)");
        }
        return Long.parseLong(version);
    }

    private static long parseId(String text) throws RejectedException {
        if (ID.matcher(text).matches()) {
            try {
                return Long.parseLong(text);
            } catch (NumberFormatException e) {
                LOG.debug("too large: {}", text, e);
            }
        }
        throw new RejectedException(400, "member: '" + text + "' (must be a number as POST /members returns it)");
    }

    private static Account account(String platform, String name) throws RejectedException {
        String decoded = "";
        boolean validEncoding = name.chars().allMatch(c -> c <= '~');
        try {
            decoded = URLDecoder.decode(name.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            LOG.debug("account: {}", name, e);
            validEncoding = false;
        }
        // Invalid UTF-8 decodes to U+FFFD, which would make different accounts indistinguishable.
        if (!validEncoding || decoded.indexOf('\uFFFD') >= 0) {
            throw new RejectedException(
                    400, "account: '" + name + "' (must be UTF-8, encoded for a URL, with %25 for '%')");
        }
        String problem = Account.validationError(platform, decoded);
        if (problem != null) {
            throw new RejectedException(400, problem);
        }
        return new Account(platform, decoded);
    }

    /** Creates a member. Its ID is derived from the token, so that a retry does not create a second member. */
    private Reply createMember(String token) throws ShardException {
        long id;
        long version = 0;
        // Among a billion members IDs may collide; the later member takes the next ID.
        for (id = IdempotencyKeys.memberId(token); version == 0; id++) {
            version = writer.create(id, token);
        }
        id--;
        relay.onChanged(id);
        return jsonResponse(200, Map.of("member", Long.toString(id), "version", version));
    }

    /** The staleness that the client accepts, in ms. It can only lower the configured bounds. */
    private static long maxStaleness(Request request) throws RejectedException {
        String millis = request.headers().get("Max-Staleness-Millis");
        if (millis == null) {
            return ReadSettings.STALENESS_LIMIT_MILLIS;
        }
        if (!MILLIS.matcher(millis).matches() || Long.parseLong(millis) > ReadSettings.STALENESS_LIMIT_MILLIS) {
            throw new RejectedException(
                    400,
                    "Max-Staleness-Millis: '" + millis + "' (must be 0 to " + ReadSettings.STALENESS_LIMIT_MILLIS
                            + "; 0 reads from the primary)");
        }
        return Long.parseLong(millis);
    }

    private Reply getMember(long id, long minVersion, long maxStalenessMillis)
            throws RejectedException, ShardException {
        ReadResult member = reader.member(id, minVersion, maxStalenessMillis);
        if (member == null) {
            throw new RejectedException(404, "no member " + id);
        }
        if (member.version() < minVersion) {
            throw new RejectedException(
                    503, "member " + id + " has version " + member.version() + ", below Min-Version: retry");
        }
        return readResponse(member.body(), member);
    }

    private Reply getAccount(Account account, long maxStalenessMillis) throws RejectedException, ShardException {
        try {
            ReadResult owner = reader.account(account, maxStalenessMillis);
            if (owner == null) {
                throw new RejectedException(404, "no member is bound to " + account);
            }
            return readResponse("{\"member\":\"" + owner.member() + "\"}", owner);
        } catch (AccountLockedException e) {
            throw new RejectedException(409, String.valueOf(e.getMessage()));
        }
    }

    private static Reply readResponse(String body, ReadResult result) {
        Reply reply =
                ok(body, result.source().label()).with("Staleness-Millis", Long.toString(result.stalenessMillis()));
        return result.degraded() ? reply.with("Degraded", "true") : reply;
    }

    private Reply searchByPlatform(@Nullable String query) throws RejectedException, DerivedStoreException {
        // Generated clients send the parameters in either order.
        Matcher matcher =
                QUERY.matcher(LIMIT_FIRST.matcher(String.valueOf(query)).replaceFirst("$2&$1"));
        if (!matcher.matches()) {
            throw new RejectedException(
                    400,
                    "query: " + (query == null ? "missing" : "'" + query + "'")
                            + " (must be ?platform=PLATFORM in lower case, optionally with &limit=1 to " + MAX_RESULTS
                            + ")");
        }
        if (search == null) {
            throw new RejectedException(404, "search is not configured ('search' in the service's settings)");
        }
        String limit = matcher.group(2);
        int count = limit == null ? MAX_RESULTS : Integer.parseInt(limit);
        if (count < 1 || count > MAX_RESULTS) {
            throw new RejectedException(400, "limit=" + limit + " (must be 1 to " + MAX_RESULTS + ")");
        }
        return ok(
                mapper.createObjectNode()
                        .set(
                                "members",
                                mapper.valueToTree(search.findByPlatform(String.valueOf(matcher.group(1)), count)))
                        .toString(),
                "search");
    }

    private Reply jsonResponse(long member, Account account, BindResponse result) throws RejectedException {
        return switch (result.result()) {
            case BOUND, FREE -> jsonResponse(200, Map.of("member", Long.toString(member), "version", result.version()));
            // Do not reveal the account's owner.
            case HELD -> throw new RejectedException(409, account + " belongs to another member, or is being bound");
            case PLATFORM_TAKEN ->
                throw new RejectedException(
                        409, "member " + member + " already has an account on " + account.platform());
            case VOID ->
                throw new RejectedException(
                        409, "the request was interrupted and cancelled (retry with a new Idempotency-Key)");
            case KEY_REUSED ->
                throw new RejectedException(
                        422, "this Idempotency-Key was used for a different request (must be new for each request)");
            case NO_MEMBER -> throw new RejectedException(404, "no member " + member);
        };
    }

    @Override
    public void close() {
        prober.shutdownNow();
        Stream.ofNullable(certificates).forEach(CertificateReloader::close);
        listener.close();
        if (migration != null) {
            migration.close();
        }
        reads.close();
    }

    /** Logs an unfinished request for {@link Bindings}; {@link OutboxRelay} finds the remaining work. */
    public static void logUnfinished(Account account, @Nullable ShardException e) {
        LOG.info("the outcome of the request for {} is final; the remaining shard updates will be retried", account, e);
    }
}
