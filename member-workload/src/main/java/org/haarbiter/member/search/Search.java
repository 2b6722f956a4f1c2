package org.haarbiter.member.search;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.haarbiter.http.Rest;
import org.haarbiter.http.RestProblem;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.member.copies.CopyException;
import org.haarbiter.member.copies.Entry;
import org.haarbiter.member.copies.SearchCluster;
import org.haarbiter.member.names.Names;
import org.haarbiter.words.Endpoint;
import org.jspecify.annotations.Nullable;

/**
 * Asks whichever cluster the arbiter's names lead to: each class of callers may have a name of its own, so that one kind of traffic can't hurt
 * another. For any thread.
 */
public final class Search {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final long ANSWER_NANOS = 2_000_000_000L;
    private static final int NOT_FOUND = 404;
    private static final int MOST_AT_ONCE = 40;

    private final MemberSettings settings;
    private final MemberSettings.Search search;
    private final Names names;
    private final Rest rest;

    /** The free request slots of each name: a cluster that hangs must not hold up all requests for members. */
    private final Map<Endpoint, Semaphore> free = new ConcurrentHashMap<>();

    /** Creates the search client; opens no connection yet. */
    public Search(MemberSettings settings, MemberSettings.Search search) {
        this.settings = settings;
        this.search = search;
        this.names = new Names(settings.access().dns());
        // One account for all: the names may lead to any of them.
        this.rest = SearchCluster.rest(search.clusters().values().iterator().next());
    }

    private JsonNode ask(String caller, String method, String path, String body) throws CopyException, RestProblem {
        MemberSettings.Caller known = settings.callers().get(caller);
        Endpoint name = known == null || known.search() == null ? search.reads() : known.search();
        Semaphore places = free.computeIfAbsent(name, n -> new Semaphore(MOST_AT_ONCE));
        if (!places.tryAcquire()) {
            throw new CopyException(name.host() + " answers too slowly: " + MOST_AT_ONCE + " wait for it already");
        }
        try {
            return rest.ask(
                    new Endpoint(names.address(name.host()), name.port()),
                    method,
                    "/" + search.index() + path,
                    body,
                    System.nanoTime() + ANSWER_NANOS);
        } catch (IOException e) {
            throw new CopyException("where " + name.host() + " leads isn't known: " + e.getMessage(), e);
        } finally {
            places.release();
        }
    }

    /** A member as the index has it, also if it was written a moment ago; null where it has none. */
    public @Nullable Entry get(String caller, String member) throws CopyException {
        try {
            JsonNode found = ask(caller, "GET", "/_doc/" + member, "").path("_source");
            return new Entry(member, found.path("version").asLong(), found.toString());
        } catch (RestProblem e) {
            if (e.status() == NOT_FOUND) {
                return null;
            }
            throw new CopyException("search: " + e.getMessage(), e);
        }
    }

    /** Members that have an account of a platform, by number; each a second old at most. */
    public List<JsonNode> having(String caller, String platform, int most) throws CopyException {
        ObjectNode query = JSON.createObjectNode().put("size", most).put("track_total_hits", false);
        query.putObject("query")
                .putObject("bool")
                .putArray("filter")
                .addObject()
                .putObject("term")
                .put("accounts.platform", platform);
        try {
            List<JsonNode> members = new ArrayList<>();
            for (JsonNode hit : ask(caller, "POST", "/_search", query.toString())
                    .path("hits")
                    .path("hits")) {
                members.add(hit.path("_source"));
            }
            // Sorted here: the nodes have better things to do.
            members.sort(
                    Comparator.comparingLong(member -> member.path("member").asLong()));
            return members;
        } catch (RestProblem e) {
            throw new CopyException("search: " + e.getMessage(), e);
        }
    }
}
