package org.haarbiter.member.api;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.prometheus.client.CollectorRegistry;
import io.prometheus.client.Histogram;
import java.io.IOException;
import java.io.OutputStream;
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
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.haarbiter.http.HostHeader;
import org.haarbiter.http.MetricsText;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.Threads;
import org.haarbiter.member.copies.Copies;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Bindings;
import org.haarbiter.member.core.Bindings.Answer;
import org.haarbiter.member.core.Member;
import org.haarbiter.member.core.ShardException;
import org.haarbiter.member.guard.Limits;
import org.haarbiter.member.jobs.Upkeep;
import org.haarbiter.member.search.Search;
import org.haarbiter.member.store.Shards;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes requests over HTTP. docs/member.md has the calls. */
public final class MemberServer implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(MemberServer.class);
    /** The number of request threads: enough for one slow group, the groups that are away, and all others. See {@link Shards}. */
    private static final int THREADS = 300;

    private static final int WAITING = 2_000;
    private static final int CONNECTIONS = 10_000;

    /** The backlog for clients that connect at once. A client that the system can't queue retries after a second. */
    private static final int BACKLOG = 2_000;

    private static final int MOST_FOUND = 200;
    private static final Histogram ANSWERED = Histogram.build(
                    "member_request_seconds", "From a request's arrival to its answer.")
            .labelNames("call", "status")
            .buckets(.001, .002, .005, .01, .02, .05, .1, .2, .5, 1, 2, 5)
            .register();
    private static final String SHARD = "shard";
    private static final String METRICS = "GET metrics/1";
    private static final Set<String> CALLS = Set.of(
            "POST members/1",
            "GET members/1",
            "GET members/2",
            "GET accounts/3",
            "PUT members/5",
            "DELETE members/5",
            METRICS);
    private static final Pattern TOKEN = Pattern.compile("[\\x21-\\x7e]{8,100}");
    private static final Pattern QUERY = Pattern.compile("platform=([A-Za-z0-9_-]{1,20})(?:&most=(\\d{1,3}))?");
    private static final Pattern ID = Pattern.compile("[1-9]\\d{0,18}");

    /**
     * The answer to a caller.
     *
     * @param body JSON
     * @param source where the data was read: {@code shard}, {@code cache}, {@code replica} or {@code search}
     */
    private record Said(int status, String body, String source) {}

    /** A request that isn't right. */
    private static final class Refused extends Exception {
        private static final long serialVersionUID = 1;
        private final int status;

        Refused(int status, String sentence) {
            super(sentence);
            this.status = status;
        }
    }

    /** The JSON mapper. It sorts map keys, so that the same answer reads the same each time. */
    private final ObjectMapper json = JsonMapper.builder()
            .enable(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
            .build();

    private final MemberSettings settings;
    private final Shards shards;
    private final Bindings bindings;
    private final Copies copies;
    private final Upkeep upkeep;
    private final Limits limits;

    /** The names that the service is asked by. */
    private final Set<String> hosts;

    private final @Nullable Search search;
    private final HttpServer server;
    private final ThreadPoolExecutor threads = new ThreadPoolExecutor(
            THREADS,
            THREADS,
            1,
            TimeUnit.MINUTES,
            new ArrayBlockingQueue<>(WAITING),
            task -> Threads.daemon("member", task));

    /** Creates the server, which listens at once. */
    public MemberServer(MemberSettings settings, Shards shards, Bindings bindings, Copies copies, Upkeep upkeep)
            throws IOException {
        HttpLimits.set(CONNECTIONS);
        this.settings = settings;
        this.shards = shards;
        this.bindings = bindings;
        this.copies = copies;
        this.upkeep = upkeep;
        this.limits = new Limits(settings);
        this.search = settings.copies().search() == null
                ? null
                : new Search(settings, settings.copies().search());
        this.hosts = new HashSet<>(settings.names());
        hosts.add(settings.listen().host().toLowerCase(Locale.ROOT));
        this.server = HttpServer.create(
                new InetSocketAddress(
                        settings.listen().host(), settings.listen().port()),
                BACKLOG);
        server.setExecutor(threads);
        server.createContext("/", this::handle);
        server.start();
    }

    /** The address at which the server listens. */
    public Endpoint address() {
        return settings.listen();
    }

    private void handle(HttpExchange exchange) throws IOException {
        long began = System.nanoTime();
        List<String> path =
                List.of(exchange.getRequestURI().getRawPath().substring(1).split("/", -1));
        String call = call(exchange.getRequestMethod(), path);
        Said said;
        try {
            said = answer(exchange, path, call);
        } catch (Refused e) {
            if (e.status == 429 || e.status == 503) {
                exchange.getResponseHeaders().set("Retry-After", "1");
            }
            said = said(e.status, Map.of("error", String.valueOf(e.getMessage())));
        } catch (ShardException e) {
            LOG.info("{} {}: {}", exchange.getRequestMethod(), exchange.getRequestURI(), e.getMessage());
            exchange.getResponseHeaders().set("Retry-After", "1");
            said = e.unknown()
                    ? said(
                            504,
                            Map.of("error", "what became of it isn't known: ask again with the same Idempotency-Key"))
                    : said(503, Map.of("error", "group " + e.group() + " doesn't answer: ask again"));
        } catch (CopyException e) {
            LOG.info("{} {}: {}", exchange.getRequestMethod(), exchange.getRequestURI(), e.getMessage());
            exchange.getResponseHeaders().set("Retry-After", "1");
            said = said(503, Map.of("error", "search doesn't answer: ask again"));
        } catch (RuntimeException e) {
            LOG.error("{} {} failed", exchange.getRequestMethod(), exchange.getRequestURI(), e);
            said = said(500, Map.of("error", "a fault of the service (its log says more)"));
        }
        byte[] bytes = said.body().getBytes(StandardCharsets.UTF_8);
        if (!exchange.getResponseHeaders().containsKey("Content-Type")) {
            exchange.getResponseHeaders().set("Content-Type", "application/json");
        }
        exchange.getResponseHeaders().set("Source", said.source());
        exchange.sendResponseHeaders(said.status(), bytes.length);
        try (OutputStream out = exchange.getResponseBody()) {
            out.write(bytes);
        }
        ANSWERED.labels(call, Integer.toString(said.status())).observe((System.nanoTime() - began) / 1e9);
    }

    private Said said(int status, Map<String, Object> body) {
        try {
            return new Said(status, json.writeValueAsString(body), SHARD);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException("numbers and texts only", e);
        }
    }

    /** A request's kind: one of a few, whatever is asked for. */
    private static String call(String method, List<String> path) {
        String call = method + " " + path.get(0) + "/" + path.size();
        return CALLS.contains(call) ? call : "unknown";
    }

    private Said answer(HttpExchange exchange, List<String> path, String call)
            throws Refused, ShardException, CopyException {
        String foreign = HostHeader.foreign(exchange.getRequestHeaders().getFirst("Host"), hosts);
        if (foreign != null) {
            throw new Refused(
                    403,
                    "the request is for host '" + foreign
                            + "' (must be an address, localhost, or one of 'names' in the service's settings)");
        }
        if (call.equals(METRICS)) {
            return metrics(exchange);
        }
        String caller = Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst("Caller"), "");
        String subject = String.join(
                "/", path.subList(1, Math.min(path.size(), path.get(0).equals("members") ? 2 : 3)));
        String beyond = limits.beyond(caller, subject);
        if (beyond != null) {
            throw new Refused(429, beyond);
        }
        return switch (call) {
            case "POST members/1" -> create(token(exchange));
            case "GET members/1" -> having(caller, exchange.getRequestURI().getRawQuery());
            case "GET members/2" -> member(caller, id(path.get(1)), leastVersion(exchange));
            case "GET accounts/3" -> account(account(path.get(1), path.get(2)));
            case "PUT members/5", "DELETE members/5" -> {
                long member = id(path.get(1));
                Account account = account(path.get(3), path.get(4));
                if (!path.get(2).equals("accounts")) {
                    throw unknown(exchange);
                }
                Answer answer = call.startsWith("PUT")
                        ? bindings.bind(member, account, token(exchange))
                        : bindings.unbind(member, account, token(exchange));
                if (answer.version() > 0) {
                    upkeep.changed(member);
                }
                yield said(member, account, answer);
            }
            default -> throw unknown(exchange);
        };
    }

    private static Said metrics(HttpExchange exchange) {
        exchange.getResponseHeaders().set("Content-Type", MetricsText.CONTENT_TYPE);
        return new Said(200, MetricsText.of(CollectorRegistry.defaultRegistry), "service");
    }

    private static Refused unknown(HttpExchange exchange) {
        return new Refused(
                404,
                exchange.getRequestMethod() + " " + exchange.getRequestURI().getRawPath()
                        + " (must be POST /members, GET /members/ID, GET /members?platform=PLATFORM, GET /accounts/PLATFORM/ACCOUNT,"
                        + " or PUT or DELETE /members/ID/accounts/PLATFORM/ACCOUNT)");
    }

    private static String token(HttpExchange exchange) throws Refused {
        String token = exchange.getRequestHeaders().getFirst("Idempotency-Key");
        if (token == null || !TOKEN.matcher(token).matches()) {
            throw new Refused(
                    400,
                    "Idempotency-Key: " + (token == null ? "missing" : "'" + token + "'")
                            + " (must be 8 to 100 characters of your choice, another for each request and the same when you ask again)");
        }
        return token;
    }

    /** The least version that the client demands, so that it sees its own write whatever a cache has. */
    private static long leastVersion(HttpExchange exchange) throws Refused {
        String version = exchange.getRequestHeaders().getFirst("Min-Version");
        if (version == null) {
            return 0;
        }
        if (!ID.matcher(version).matches() || version.length() > 18) {
            throw new Refused(400, "Min-Version: '" + version + "' (must be a version that the service has answered)");
        }
        return Long.parseLong(version);
    }

    private static long id(String text) throws Refused {
        if (ID.matcher(text).matches()) {
            try {
                return Long.parseLong(text);
            } catch (NumberFormatException e) {
                LOG.debug("too large: {}", text, e);
            }
        }
        throw new Refused(400, "member: '" + text + "' (must be a number as POST /members returns it)");
    }

    private static Account account(String platform, String name) throws Refused {
        String decoded = "";
        boolean encoded = name.chars().allMatch(letter -> letter <= '~');
        try {
            decoded = URLDecoder.decode(name.replace("+", "%2B"), StandardCharsets.UTF_8);
        } catch (IllegalArgumentException e) {
            LOG.debug("account: {}", name, e);
            encoded = false;
        }
        // Of bytes that are no UTF-8 nothing is left by which two accounts could be told apart.
        if (!encoded || decoded.indexOf('\uFFFD') >= 0) {
            throw new Refused(400, "account: '" + name + "' (must be UTF-8, encoded for a URL, with %25 for '%')");
        }
        String problem = Account.problem(platform, decoded);
        if (problem != null) {
            throw new Refused(400, problem);
        }
        return new Account(platform, decoded);
    }

    /** Creates a member. Its number follows from the token, so that a repeated request makes no second member. */
    private Said create(String token) throws ShardException {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(token.getBytes(StandardCharsets.UTF_8));
            long id;
            long version = 0;
            // Among a billion members two may get the same number: the later one takes the next.
            for (id = Math.max(1, ByteBuffer.wrap(hash).getLong() >>> 1); version == 0; id++) {
                version = shards.create(id, token);
            }
            id--;
            upkeep.changed(id);
            return said(200, Map.of("member", Long.toString(id), "version", version));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /**
     * Reads a member from the first source that has it: the near cache, a near replica, the shard's primary. Search answers while the
     * whole group is away.
     */
    private Said member(String caller, long id, long leastVersion) throws Refused, ShardException {
        String name = Long.toString(id);
        Entry kept = copies.near(name);
        if (kept != null && kept.version() >= leastVersion) {
            return new Said(200, kept.body(), "cache");
        }
        Said replica = replicated(id, leastVersion);
        if (replica != null) {
            upkeep.missed(id);
            return replica;
        }
        long began = System.nanoTime();
        Member member;
        try {
            member = shards.member(id);
        } catch (ShardException e) {
            replica = replicated(id, leastVersion);
            if (replica != null) {
                return replica;
            }
            Entry found = found(caller, name);
            if (found == null || found.version() < leastVersion) {
                throw e;
            }
            return new Said(200, found.body(), "search");
        }
        if (member == null) {
            throw new Refused(404, "no member " + id);
        }
        if (member.version() < leastVersion) {
            throw new Refused(503, "member " + id + " is at version " + member.version() + " here: ask again");
        }
        Entry entry = Entry.of(member);
        if (System.nanoTime() - began < Upkeep.FILL_LIMIT_NANOS) {
            copies.fillNear(List.of(entry));
        }
        return new Said(200, entry.body(), SHARD);
    }

    /** Reads a member from a replica. The result isn't cached: it may be older than the version that the cache had. */
    private @Nullable Said replicated(long member, long leastVersion) {
        try {
            Member found = shards.replicated(member);
            return found == null || found.version() < leastVersion
                    ? null
                    : new Said(200, Entry.of(found).body(), "replica");
        } catch (ShardException e) {
            LOG.info("member {} is on no replica that answers: {}", member, e.getMessage());
            return null;
        }
    }

    private @Nullable Entry found(String caller, String member) {
        try {
            return search == null ? null : search.get(caller, member);
        } catch (CopyException e) {
            LOG.info("member {} is in no shard that answers, and search doesn't answer: {}", member, e.getMessage());
            return null;
        }
    }

    private Said having(String caller, @Nullable String query) throws Refused, CopyException {
        Matcher wanted = QUERY.matcher(String.valueOf(query));
        if (!wanted.matches()) {
            throw new Refused(400, "?" + query + " (must be ?platform=PLATFORM, with &most=1 to " + MOST_FOUND + ")");
        }
        if (search == null) {
            throw new Refused(404, "there is no search here ('search' in the service's settings)");
        }
        String most = wanted.group(2);
        int count = most == null ? MOST_FOUND : Integer.parseInt(most);
        if (count < 1 || count > MOST_FOUND) {
            throw new Refused(400, "most=" + most + " (must be 1 to " + MOST_FOUND + ")");
        }
        return new Said(
                200,
                json.createObjectNode()
                        .set("members", json.valueToTree(search.having(caller, String.valueOf(wanted.group(1)), count)))
                        .toString(),
                "search");
    }

    private Said account(Account account) throws Refused, ShardException {
        if (shards.locked(account)) {
            throw new Refused(409, account + " is locked: two members have it, and a person must decide whose it is");
        }
        Long member = bindings.member(account);
        if (member == null) {
            throw new Refused(404, "nobody has " + account);
        }
        return said(200, Map.of("member", Long.toString(member)));
    }

    private Said said(long member, Account account, Answer answer) throws Refused {
        return switch (answer.result()) {
            case BOUND, FREE -> said(200, Map.of("member", Long.toString(member), "version", answer.version()));
            // Never by whom.
            case HELD -> throw new Refused(409, account + " belongs to another member, or is being bound");
            case PLATFORM_TAKEN ->
                throw new Refused(409, "member " + member + " has another account of " + account.platform());
            case VOID -> throw new Refused(409, "this Idempotency-Key is used up (another one may do)");
            case NO_MEMBER -> throw new Refused(404, "no member " + member);
        };
    }

    @Override
    public void close() {
        server.stop(0);
        threads.shutdownNow();
    }

    /** Logs an unfinished request for {@link Bindings}; {@link Upkeep} finds the remaining work. */
    public static void unfinished(Account account, @Nullable ShardException e) {
        LOG.info("{} is decided, and written down everywhere later", account, e);
    }
}
