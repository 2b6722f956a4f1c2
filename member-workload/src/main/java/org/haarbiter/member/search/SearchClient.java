package org.haarbiter.member.search;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.member.derived.DerivedStoreException;
import org.haarbiter.member.derived.MemberDocument;
import org.haarbiter.member.derived.SearchCluster;
import org.haarbiter.member.dns.DnsResolver;
import org.haarbiter.member.ratelimit.CallerContext;
import org.haarbiter.member.settings.MemberSettings;
import org.jspecify.annotations.Nullable;

/**
 * Queries the cluster that the arbiter's DNS names resolve to. Each class of callers may have its own name, which
 * isolates its traffic. Thread-safe.
 */
public final class SearchClient {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final long RESPONSE_TIMEOUT_NANOS = 2_000_000_000L;
    private static final int NOT_FOUND = 404;
    private static final int MAX_CONCURRENT = 40;

    private final MemberSettings.Search search;
    private final DnsResolver resolver;
    private final JsonHttpClient client;

    /** The concurrency limit per caller, so that neither a hung cluster nor a flood blocks other requests. */
    private final Map<String, Semaphore> slotsByCaller = new ConcurrentHashMap<>();

    /** Creates the search client; opens no connection yet. */
    public SearchClient(MemberSettings settings, MemberSettings.Search search) {
        this.search = search;
        this.resolver = new DnsResolver(settings.access().dns());
        // All clusters share one account, because a name may resolve to any of them.
        this.client =
                SearchCluster.newClient(search.clusters().values().iterator().next());
    }

    private JsonNode request(String caller, String method, String path, String body)
            throws DerivedStoreException, HttpClientException {
        HostPort name = Objects.requireNonNullElse(CallerContext.current().search(), search.reads());
        Semaphore slots = slotsByCaller.computeIfAbsent(caller, key -> new Semaphore(MAX_CONCURRENT));
        if (!slots.tryAcquire()) {
            throw new DerivedStoreException(
                    name.host() + " is too slow: " + MAX_CONCURRENT + " requests are already in flight");
        }
        try {
            return client.request(
                    new HostPort(resolver.resolve(name.host()), name.port()),
                    method,
                    "/" + search.index() + path,
                    body,
                    System.nanoTime() + RESPONSE_TIMEOUT_NANOS);
        } catch (IOException e) {
            throw new DerivedStoreException("cannot resolve " + name.host() + ": " + e.getMessage(), e);
        } finally {
            slots.release();
        }
    }

    /** Reads a member from the index with a real-time get; null if it is missing. */
    public @Nullable MemberDocument get(String caller, String member) throws DerivedStoreException {
        try {
            JsonNode found = request(caller, "GET", "/_doc/" + member, "").path("_source");
            return new MemberDocument(member, found.path("version").asLong(), found.toString());
        } catch (HttpClientException e) {
            if (e.status() == NOT_FOUND) {
                return null;
            }
            throw new DerivedStoreException("search: " + e.getMessage(), e);
        }
    }

    /** The members with an account on a platform, sorted by ID; at most a second stale. */
    public List<JsonNode> findByPlatform(String caller, String platform, int limit) throws DerivedStoreException {
        ObjectNode query = JSON.createObjectNode().put("size", limit).put("track_total_hits", false);
        query.putObject("query")
                .putObject("bool")
                .putArray("filter")
                .addObject()
                .putObject("term")
                .put("accounts.platform", platform);
        try {
            List<JsonNode> members = new ArrayList<>();
            for (JsonNode hit : request(caller, "POST", "/_search", query.toString())
                    .path("hits")
                    .path("hits")) {
                members.add(hit.path("_source"));
            }
            // Sort here, to spare the nodes.
            members.sort(
                    Comparator.comparingLong(member -> member.path("member").asLong()));
            return members;
        } catch (HttpClientException e) {
            throw new DerivedStoreException("search: " + e.getMessage(), e);
        }
    }
}
