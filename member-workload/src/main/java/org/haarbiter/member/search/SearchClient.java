package org.haarbiter.member.search;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.LongConsumer;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.text.ErrorText;
import org.haarbiter.common.ratelimit.LogThrottle;
import org.haarbiter.member.breaker.Breaker;
import org.haarbiter.member.core.Account;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.dns.DnsResolver;
import org.haarbiter.member.locality.RemoteReadCounter;
import org.haarbiter.member.ratelimit.CallerContext;
import org.haarbiter.member.settings.MemberSettings;
import org.haarbiter.member.settings.TrafficRules.Caller;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Queries the cluster that the arbiter's DNS names resolve to. Each class of callers may have its own name, which
 * isolates its traffic. Thread-safe.
 */
public final class SearchClient {
    private static final Logger LOG = LoggerFactory.getLogger(SearchClient.class);
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final long RESPONSE_TIMEOUT_NANOS = 2_000_000_000L;
    private static final int NOT_FOUND = 404;
    private static final int MAX_CANDIDATES = 20;
    private static final int MAX_CONCURRENT = 40;

    private final MemberSettings.Search search;
    private final DnsResolver resolver;
    private final JsonHttpClient client;

    /** The concurrency limit per caller, so that neither a hung cluster nor a flood blocks other requests. */
    private final Map<String, Semaphore> slotsByCaller = new ConcurrentHashMap<>();

    /** By address, so that the cluster to which a name fails over does not inherit an open breaker. */
    private final Map<BreakerKey, Breaker> breakers = new ConcurrentHashMap<>();

    private final RemoteReadCounter remoteReads;
    private final LongConsumer republisher;
    private final LogThrottle<String> malformedLog = new LogThrottle<>(Duration.ofSeconds(10));

    /**
     * A member in the index.
     *
     * @param syncedMillis the document has every change committed before this wall-clock time
     */
    public record Indexed(MemberDocument document, long syncedMillis) {}

    private record BreakerKey(Breaker.Kind kind, HostPort node) {}

    /** The purpose of a query, which decides what an open breaker does with it. */
    private enum Purpose {
        /** There is no other source, so the client's query is the trial call. */
        SEARCH,
        /** The read moves on to its next source, and the trial call runs in the background. */
        READ,
        /** The read has no source left, and ignores the breaker. */
        LAST_RESORT_READ;

        static Purpose ofRead(boolean lastResort) {
            return lastResort ? LAST_RESORT_READ : READ;
        }
    }

    private interface Query<T> {
        T run(HostPort node, long deadlineNanos) throws HttpClientException;
    }

    /**
     * Creates the search client; opens no connection yet.
     *
     * @param republisher asynchronously copies a member from its primary to the derived stores
     */
    public SearchClient(MemberSettings settings, MemberSettings.Search search, LongConsumer republisher) {
        this.republisher = republisher;
        this.search = search;
        this.remoteReads = new RemoteReadCounter(settings.reads(), "search");
        this.resolver = new DnsResolver(settings.access().dns());
        // All clusters share one account, because a name may resolve to any of them.
        this.client =
                SearchCluster.newClient(search.clusters().values().iterator().next());
    }

    private <T> T execute(Purpose purpose, Query<T> query) throws DerivedStoreException {
        Caller caller = CallerContext.current();
        HostPort name = Objects.requireNonNullElse(caller.search(), search.reads());
        Semaphore slots = slotsByCaller.computeIfAbsent(caller.name(), key -> new Semaphore(MAX_CONCURRENT));
        if (!slots.tryAcquire()) {
            throw new DerivedStoreException(
                    name.host() + " is too slow: " + MAX_CONCURRENT + " requests are already in flight");
        }
        try {
            HostPort node = new HostPort(resolver.resolve(name.host()), name.port());
            Breaker breaker = breakers.computeIfAbsent(
                    new BreakerKey(purpose == Purpose.SEARCH ? Breaker.Kind.SEARCH : Breaker.Kind.SEARCH_READS, node),
                    key -> new Breaker(key.kind(), node.toString(), SearchCluster::isOutage));
            if (purpose == Purpose.SEARCH) {
                return breaker.call(() -> send(node, query), DerivedStoreException::new);
            }
            if (purpose == Purpose.READ && breaker.diverts(() -> send(node, this::trial))) {
                throw new DerivedStoreException("the circuit breaker of search " + node + " is open");
            }
            return breaker.record(() -> send(node, query));
        } catch (IOException e) {
            throw new DerivedStoreException("cannot resolve " + name.host() + ": " + ErrorText.of(e), e);
        } finally {
            slots.release();
        }
    }

    private <T> T send(HostPort node, Query<T> query) throws DerivedStoreException {
        remoteReads.onQuery(node.host());
        try {
            return query.run(node, System.nanoTime() + RESPONSE_TIMEOUT_NANOS);
        } catch (HttpClientException e) {
            throw new DerivedStoreException("search: " + e.getMessage(), e);
        }
    }

    /** Takes as many round trips as {@link #get}, because a cheaper call would close the breaker of a slow cluster. */
    private JsonNode trial(HostPort node, long deadline) throws HttpClientException {
        String index = "/" + search.index();
        client.request(node, "POST", index + "/_mget", "{\"ids\": [\"0\"]}", deadline);
        client.request(node, "GET", index + "/_search?size=0&track_total_hits=false", "", deadline);
        return client.request(node, "GET", SearchCluster.generationPath(search.index()), "", deadline);
    }

    /** Reads the shard's watermark and then the member from one cluster, in real time; null on a miss. */
    public @Nullable Indexed get(String member, Shard shard, boolean ignoreBreaker) throws DerivedStoreException {
        String watermark =
                "/" + SearchCluster.WATERMARK_INDEX + "/_source/" + SearchCluster.watermarkId(search.index(), shard);
        try {
            Indexed indexed = execute(Purpose.ofRead(ignoreBreaker), (node, deadline) -> {
                JsonNode mark = client.request(node, "GET", watermark, "", deadline);
                JsonNode found = client.request(node, "GET", "/" + search.index() + "/_source/" + member, "", deadline);
                // The watermark says nothing about an index that has been restored or recreated since.
                String generation = SearchCluster.parseGeneration(
                        client.request(node, "GET", SearchCluster.generationPath(search.index()), "", deadline));
                long synced = mark.path("generation").asText().equals(generation)
                        ? mark.path("synced_millis").asLong()
                        : 0;
                return new Indexed(toDocument(member, found), synced);
            });
            return check(indexed.document()) ? indexed : null;
        } catch (DerivedStoreException e) {
            if (e.getCause() instanceof HttpClientException cause && cause.status() == NOT_FOUND) {
                return null;
            }
            throw e;
        }
    }

    private static MemberDocument toDocument(String id, JsonNode source) {
        return new MemberDocument(id, source.path("version").asLong(), source.toString());
    }

    /** Returns whether a document is well-formed. If not, logs it and has it replaced; both are throttled. */
    private boolean check(MemberDocument document) {
        if (document.isWellFormed()) {
            return true;
        }
        if (malformedLog.tryAcquire(document.id(), System.nanoTime()).isPresent()) {
            LOG.warn(
                    "document {} of index {} is skipped, because it is not that member's JSON document; if this"
                            + " recurs, run 'member audit --repair', or delete the document if it is no member's",
                    document.id(),
                    search.index());
            try {
                republisher.accept(Long.parseLong(document.id()));
            } catch (NumberFormatException e) {
                LOG.debug("{} is not a member ID, so nothing can replace the document", document.id(), e);
            }
        }
        return false;
    }

    /** The members that are indexed with an account. There can be several while it is being rebound. */
    public List<Long> candidates(Account account, boolean ignoreBreaker) throws DerivedStoreException {
        String entry = MemberDocument.entry(account);
        // The two terms may match different accounts of a member.
        Map<String, String> terms = Map.of("platform", account.platform(), "account", account.name());
        return find(Purpose.ofRead(ignoreBreaker), terms, MAX_CANDIDATES).stream()
                .filter(member -> member.toString().contains(entry))
                .map(member -> member.path("member").asLong())
                .toList();
    }

    /** The members with an account on a platform, sorted by ID. Their staleness is not bounded. */
    public List<JsonNode> findByPlatform(String platform, int limit) throws DerivedStoreException {
        return find(Purpose.SEARCH, Map.of("platform", platform), limit);
    }

    private List<JsonNode> find(Purpose purpose, Map<String, String> terms, int limit) throws DerivedStoreException {
        ObjectNode query = JSON.createObjectNode().put("size", limit).put("track_total_hits", false);
        ArrayNode filter = query.putObject("query").putObject("bool").putArray("filter");
        terms.forEach((field, value) -> filter.addObject().putObject("term").put("accounts." + field, value));
        JsonNode response = execute(
                purpose,
                (node, deadline) ->
                        client.request(node, "POST", "/" + search.index() + "/_search", query.toString(), deadline));
        List<JsonNode> members = new ArrayList<>();
        for (JsonNode hit : response.path("hits").path("hits")) {
            if (check(toDocument(hit.path("_id").asText(), hit.path("_source")))) {
                members.add(hit.path("_source"));
            }
        }
        // Sort here, to spare the nodes.
        members.sort(Comparator.comparingLong(member -> member.path("member").asLong()));
        return members;
    }
}
