package org.haarbiter.member.api;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Histogram;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.common.http.HostHeader;
import org.haarbiter.common.http.HttpListener;
import org.haarbiter.common.http.HttpListener.Reply;
import org.haarbiter.common.http.HttpListener.Request;
import org.haarbiter.common.http.MetricsText;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.BindResponse;
import org.haarbiter.member.core.IdempotencyKeys;
import org.haarbiter.member.core.MemberProfile;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.DerivedStores;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.jobs.OutboxRelay;
import org.haarbiter.member.ratelimit.RateLimits;
import org.haarbiter.member.search.SearchClient;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.store.ShardStore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The service's HTTP API, documented in docs/reference/member-service-api.md. */
public final class MemberServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MemberServer.class);
    /** Enough request threads for one slow group, the unavailable groups, and all others. See {@link ShardStore}. */
    private static final int THREADS = 300;

    private static final int QUEUE_CAPACITY = 2_000;
    private static final int MAX_CONNECTIONS = 10_000;

    private static final int MAX_RESULTS = 200;
    private static final Histogram REQUEST_SECONDS = Histogram.build(
                    "member_request_duration_seconds", "The time from a request's arrival to its response.")
            .labelNames("route", "status")
            .buckets(.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5)
            .register();
    private static final Set<Integer> RETRYABLE = Set.of(429, 503, 504);
    private static final String JSON = "application/json";
    private static final String SOURCE = "Source";
    private static final String SHARD = "shard";
    private static final String METRICS = "GET metrics/1";
    private static final Set<String> ROUTES = Set.of(
            "POST members/1",
            "GET members/1",
            "GET members/2",
            "GET accounts/3",
            "PUT members/5",
            "DELETE members/5",
            METRICS);
    private static final Pattern TOKEN = Pattern.compile("[\\x21-\\x7e]{8,100}");
    private static final Pattern QUERY = Pattern.compile("platform=([A-Za-z0-9_-]{1,20})(?:&limit=(\\d{1,3}))?");
    private static final Pattern ID = Pattern.compile("[1-9]\\d{0,18}");

    /** A rejected request. */
    private static final class RejectedException extends Exception {
        private static final long serialVersionUID = 1;
        private final int status;

        RejectedException(int status, String message) {
            super(message);
            this.status = status;
        }
    }

    /** Sorts map keys, so that responses are deterministic. */
    private final ObjectMapper mapper = JsonMapper.builder()
            .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
            .build();

    private final MemberSettings settings;
    private final ShardStore shards;
    private final Bindings bindings;
    private final DerivedStores stores;
    private final OutboxRelay relay;
    private final RateLimits limits;

    /** The allowed values of the Host header. */
    private final Set<String> hosts;

    private final @Nullable SearchClient search;
    private final HttpListener listener;

    /** Creates the server and starts listening. */
    public MemberServer(
            MemberSettings settings, ShardStore shards, Bindings bindings, DerivedStores stores, OutboxRelay relay)
            throws IOException {
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.stores = stores;
        this.relay = relay;
        this.limits = new RateLimits(settings);
        this.search = settings.stores().search() == null
                ? null
                : new SearchClient(settings, settings.stores().search());
        this.hosts = new HashSet<>(settings.hostNames());
        hosts.add(settings.listen().host().toLowerCase(Locale.ROOT));
        this.listener = new HttpListener(
                "member",
                new InetSocketAddress(
                        settings.listen().host(), settings.listen().port()),
                null,
                // All clients may be behind one load balancer, so one address may use all connections.
                new HttpListener.Capacity(THREADS, QUEUE_CAPACITY, MAX_CONNECTIONS, MAX_CONNECTIONS),
                this::handle);
    }

    /** The address at which the server listens. */
    public HostPort address() {
        return settings.listen();
    }

    private Reply handle(Request request) {
        long startNanos = System.nanoTime();
        List<String> path =
                List.of(request.uri().getRawPath().replaceFirst("^/", "").split("/", -1));
        String route = route(request.method(), path);
        Reply response;
        try {
            response = dispatch(request, path, route);
        } catch (RejectedException e) {
            response = jsonResponse(e.status, Map.of("error", String.valueOf(e.getMessage())));
        } catch (ShardException e) {
            LOG.info("{} {}: {}", request.method(), request.uri(), e.getMessage());
            response = e.outcomeUnknown()
                    ? jsonResponse(504, Map.of("error", "the outcome is unknown: retry with the same Idempotency-Key"))
                    : jsonResponse(503, Map.of("error", "group " + e.group() + " is unavailable: retry"));
        } catch (DerivedStoreException e) {
            LOG.info("{} {}: {}", request.method(), request.uri(), e.getMessage());
            response = jsonResponse(503, Map.of("error", "search is unavailable: retry"));
        } catch (RuntimeException e) {
            LOG.error("{} {} failed", request.method(), request.uri(), e);
            response = jsonResponse(500, Map.of("error", "internal error (see the service's log)"));
        }
        REQUEST_SECONDS
                .labels(route, Integer.toString(response.status()))
                .observe((System.nanoTime() - startNanos) / 1e9);
        return RETRYABLE.contains(response.status()) ? response.with("Retry-After", "1") : response;
    }

    private Reply jsonResponse(int status, Map<String, Object> body) {
        try {
            return new Reply(status, JSON, mapper.writeValueAsString(body)).with(SOURCE, SHARD);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("cannot serialize numbers and strings", e);
        }
    }

    /** Maps a request to one of a fixed set of routes. */
    private static String route(String method, List<String> path) {
        String route = method + " " + path.get(0) + "/" + path.size();
        return ROUTES.contains(route) ? route : "unknown";
    }

    private Reply dispatch(Request request, List<String> path, String route)
            throws RejectedException, ShardException, DerivedStoreException {
        String untrustedHost = HostHeader.untrustedHost(request.headers().get("Host"), hosts);
        if (untrustedHost != null) {
            throw new RejectedException(
                    403,
                    "the request is for host '" + untrustedHost
                            + "' (must be an address, localhost, or one of 'allowed-hosts' in the service's settings)");
        }
        if (route.equals(METRICS)) {
            return new Reply(200, MetricsText.CONTENT_TYPE, MetricsText.of(CollectorRegistry.defaultRegistry))
                    .with(SOURCE, "service");
        }
        String caller = Objects.requireNonNullElse(request.headers().get("Caller"), "");
        String subject = String.join(
                "/", path.subList(1, Math.min(path.size(), path.get(0).equals("members") ? 2 : 3)));
        String limitError = limits.check(caller, subject);
        if (limitError != null) {
            throw new RejectedException(429, limitError);
        }
        return switch (route) {
            case "POST members/1" -> createMember(IdempotencyKeys.token(caller, idempotencyKey(request)));
            case "GET members/1" -> searchByPlatform(caller, request.uri().getRawQuery());
            case "GET members/2" -> getMember(caller, parseId(path.get(1)), minVersion(request));
            case "GET accounts/3" -> account(account(path.get(1), path.get(2)));
            case "PUT members/5", "DELETE members/5" -> {
                long member = parseId(path.get(1));
                Account account = account(path.get(3), path.get(4));
                if (!path.get(2).equals("accounts")) {
                    throw notFound(request);
                }
                BindResponse result = route.startsWith("PUT")
                        ? bindings.bind(member, account, IdempotencyKeys.token(caller, idempotencyKey(request)))
                        : bindings.unbind(member, account, IdempotencyKeys.token(caller, idempotencyKey(request)));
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
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8));
            long id;
            long version = 0;
            // Among a billion members IDs may collide; the later member takes the next ID.
            for (id = Math.max(1, ByteBuffer.wrap(hash).getLong() >>> 1); version == 0; id++) {
                version = shards.members().create(id, token);
            }
            id--;
            relay.onChanged(id);
            return jsonResponse(200, Map.of("member", Long.toString(id), "version", version));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /**
     * Reads a member from the first source that has it: the local cache, a local replica, or the shard's primary. Falls
     * back to search while the whole group is unavailable.
     */
    private Reply getMember(String caller, long id, long minVersion) throws RejectedException, ShardException {
        String name = Long.toString(id);
        MemberDocument cached = stores.getLocal(name);
        if (cached != null && cached.version() >= minVersion) {
            return ok(cached.body(), "cache");
        }
        Reply fromReplica = readFromReplica(id, minVersion);
        if (fromReplica != null) {
            relay.onCacheMiss(id);
            return fromReplica;
        }
        long startNanos = System.nanoTime();
        MemberProfile member;
        try {
            member = shards.members().get(id);
        } catch (ShardException e) {
            fromReplica = readFromReplica(id, minVersion);
            if (fromReplica != null) {
                return fromReplica;
            }
            MemberDocument found = readFromSearch(caller, name);
            if (found == null || found.version() < minVersion) {
                throw e;
            }
            return ok(found.body(), "search");
        }
        if (member == null) {
            throw new RejectedException(404, "no member " + id);
        }
        if (member.version() < minVersion) {
            throw new RejectedException(
                    503, "member " + id + " has version " + member.version() + ", below Min-Version: retry");
        }
        MemberDocument document = MemberDocument.of(member);
        if (System.nanoTime() - startNanos < OutboxRelay.FILL_TIMEOUT_NANOS) {
            stores.fillLocal(List.of(document));
        }
        return ok(document.body(), SHARD);
    }

    /** Reads a member from a replica. The result isn't cached: it may be older than the version that the cache had. */
    private @Nullable Reply readFromReplica(long member, long minVersion) {
        try {
            MemberProfile found = shards.members().readFromReplica(member);
            return found == null || found.version() < minVersion
                    ? null
                    : ok(MemberDocument.of(found).body(), "replica");
        } catch (ShardException e) {
            LOG.info("cannot read member {} from a replica: {}", member, e.getMessage());
            return null;
        }
    }

    private @Nullable MemberDocument readFromSearch(String caller, String member) {
        try {
            return search == null ? null : search.get(caller, member);
        } catch (DerivedStoreException e) {
            LOG.info("cannot read member {} from its shard or from search: {}", member, e.getMessage());
            return null;
        }
    }

    private Reply searchByPlatform(String caller, @Nullable String query)
            throws RejectedException, DerivedStoreException {
        Matcher matcher = QUERY.matcher(String.valueOf(query));
        if (!matcher.matches()) {
            throw new RejectedException(
                    400, "?" + query + " (must be ?platform=PLATFORM, with &limit=1 to " + MAX_RESULTS + ")");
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
                                mapper.valueToTree(
                                        search.findByPlatform(caller, String.valueOf(matcher.group(1)), count)))
                        .toString(),
                "search");
    }

    private Reply account(Account account) throws RejectedException, ShardException {
        if (shards.audit().locked(account)) {
            throw new RejectedException(
                    409, account + " is locked: two members are bound to it, and an operator must choose one");
        }
        Long member = bindings.memberOf(account);
        if (member == null) {
            throw new RejectedException(404, "no member is bound to " + account);
        }
        return jsonResponse(200, Map.of("member", Long.toString(member)));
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
                throw new RejectedException(409, "the request was interrupted and cancelled (retry with a new Idempotency-Key)");
            case KEY_REUSED ->
                throw new RejectedException(
                        422, "this Idempotency-Key was used for a different request (must be new for each request)");
            case NO_MEMBER -> throw new RejectedException(404, "no member " + member);
        };
    }

    @Override
    public void close() {
        listener.close();
    }

    /** Logs an unfinished request for {@link Bindings}; {@link OutboxRelay} finds the remaining work. */
    public static void logUnfinished(Account account, @Nullable ShardException e) {
        LOG.info("the outcome of the request for {} is final; the remaining shard updates will be retried", account, e);
    }
}
