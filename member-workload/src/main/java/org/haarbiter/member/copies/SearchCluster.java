package org.haarbiter.member.copies;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.haarbiter.http.Rest;
import org.haarbiter.http.RestProblem;
import org.haarbiter.member.MemberSettings;
import org.haarbiter.settings.Credentials;
import org.haarbiter.words.Endpoint;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One Elasticsearch or OpenSearch cluster. A document has the version of its source, and the cluster refuses older versions. The
 * cluster's position in the stream is stored where the arbiter's agents look for it ({@code docs/elasticsearch.md}). For any
 * thread.
 */
public final class SearchCluster implements Copy {
    /** The index in which agents look for checkpoints, unless their settings say otherwise. */
    private static final String CHECKPOINTS = "ha-checkpoint";

    private static final Logger LOG = LoggerFactory.getLogger(SearchCluster.class);
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String CHECKPOINTS_BODY = """
            {"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-all"}, "mappings": {"dynamic": false}}""";

    /** Errors of the document itself. A closed index, or an alias that takes no writes, answers with the same status. */
    private static final Set<String> UNREADABLE = Set.of("document_parsing_exception", "mapper_parsing_exception");

    /** The error text for a request in which one document has no body, or too long a key. */
    private static final String INVALID = "Validation Failed";

    private static final long ANSWER_NANOS = 3_000_000_000L;
    private static final int CONFLICT = 409;
    private static final int REFUSED = 300;
    private static final int NOT_FOUND = 404;
    private static final int EXISTS = 400;
    private static final int BAD_DOCUMENT = 400;
    private static final int SERVERS_FAULT = 500;

    /** The pause after a failed call. So a cluster that hangs costs a caller its timeout only once in a while. */
    private static final long REST_NANOS = 1_000_000_000;

    private final String index;
    private final List<Endpoint> nodes;
    private final Rest rest;
    private volatile int asked;
    private volatile long restUntilNanos = System.nanoTime();

    /**
     * Creates the cluster's client; opens no connection yet.
     *
     * @param index the index that takes the documents, or an alias of it that stays open when the arbiter closes the cluster to
     *     clients
     */
    public SearchCluster(String index, MemberSettings.Cluster settings) {
        this.index = index;
        this.nodes = settings.nodes();
        this.rest = rest(settings);
    }

    /** A REST client for the nodes of such a cluster. */
    public static Rest rest(MemberSettings.Cluster settings) {
        Credentials credentials = settings.credentials();
        return new Rest(
                credentials == null ? null : credentials.user(),
                credentials == null ? null : credentials.password(),
                settings.ca());
    }

    /** Asks the node that answered last, then the others. */
    private JsonNode ask(String method, String path, String body) throws CopyException {
        if (System.nanoTime() - restUntilNanos < 0) {
            throw new CopyException("cluster " + nodes + " gave no answer a moment ago");
        }
        CopyException last = new CopyException("cluster without nodes");
        for (int i = 0; i < nodes.size(); i++) {
            int at = asked;
            try {
                return rest.ask(nodes.get(at), method, path, body, System.nanoTime() + ANSWER_NANOS);
            } catch (RestProblem e) {
                last = new CopyException(nodes.get(at) + ": " + method + " " + path + ": " + e.getMessage(), e);
                if (e.kind() == RestProblem.Kind.REFUSED && e.status() < SERVERS_FAULT) {
                    throw last;
                }
                asked = (at + 1) % nodes.size();
            }
        }
        restUntilNanos = System.nanoTime() + REST_NANOS;
        throw last;
    }

    @Override
    public boolean complete() {
        return true;
    }

    private static void document(StringBuilder lines, String index, String id, long version, String body) {
        ObjectNode action = JSON.createObjectNode();
        action.putObject("index")
                .put("_index", index)
                .put("_id", id)
                .put("version", version)
                .put("version_type", "external_gte");
        // In JSON a line break is a blank; here it would begin another action.
        lines.append(action)
                .append('\n')
                .append(body.replace('\n', ' ').replace('\r', ' '))
                .append('\n');
    }

    private void send(StringBuilder lines) throws CopyException {
        JsonNode answer = ask("POST", "/_bulk?timeout=2s", lines.toString());
        for (JsonNode item : answer.path("items")) {
            JsonNode result = item.elements().next();
            int status = result.path("status").asInt();
            if (status == BAD_DOCUMENT
                    && UNREADABLE.contains(result.path("error").path("type").asText())) {
                // It would be refused for ever, and all behind it would wait.
                LOG.error(
                        "cluster {} refuses document {} of {}, which is left out: {}",
                        nodes,
                        result.path("_id").asText(),
                        result.path("_index").asText(),
                        result.path("error").path("reason").asText());
                continue;
            }
            // Something newer is there.
            if (status >= REFUSED && status != CONFLICT) {
                throw new CopyException("cluster " + nodes + " refuses a document of "
                        + result.path("_index").asText() + ": "
                        + result.path("error").path("reason").asText("status " + status));
            }
        }
    }

    @Override
    public void put(Collection<Entry> members) throws CopyException {
        if (!members.isEmpty()) {
            put(List.copyOf(members));
        }
    }

    private void put(List<Entry> some) throws CopyException {
        StringBuilder lines = new StringBuilder();
        some.forEach(one -> document(lines, index, one.id(), one.version(), one.body()));
        try {
            send(lines);
        } catch (CopyException e) {
            if (!(e.getCause() instanceof RestProblem problem)
                    || problem.status() != BAD_DOCUMENT
                    || !String.valueOf(problem.getMessage()).contains(INVALID)) {
                throw e;
            }
            // One of them spoils them all, such as one with a key of more than 512 bytes.
            if (some.size() == 1) {
                LOG.error(
                        "cluster {} can't take document {}, which is left out",
                        nodes,
                        some.get(0).id(),
                        e);
                return;
            }
            put(some.subList(0, some.size() / 2));
            put(some.subList(some.size() / 2, some.size()));
        }
    }

    /**
     * Fetches documents by their ids.
     *
     * @param fields the wanted fields of each document; empty for all
     */
    private <T> Map<String, T> documents(String of, Collection<String> ids, String fields, Function<JsonNode, T> read)
            throws CopyException {
        ObjectNode query = JSON.createObjectNode();
        ArrayNode wanted = query.putArray("ids");
        ids.forEach(wanted::add);
        Map<String, T> documents = new TreeMap<>();
        for (JsonNode found : ask(
                        "POST",
                        "/" + of + "/_mget" + (fields.isEmpty() ? "" : "?_source_includes=" + fields),
                        query.toString())
                .path("docs")) {
            if (found.has("error")) {
                throw new CopyException("cluster " + nodes + ": "
                        + found.path("error").path("reason").asText());
            }
            if (found.path("found").asBoolean()) {
                documents.put(found.path("_id").asText(), read.apply(found));
            }
        }
        return documents;
    }

    private Map<String, Long> numbers(String of, Collection<String> ids, String field) throws CopyException {
        return documents(
                of, ids, field, found -> found.path("_source").path(field).asLong());
    }

    @Override
    public Map<String, Entry> entries(Collection<String> members) throws CopyException {
        return documents(
                index,
                members,
                "",
                found -> new Entry(
                        found.path("_id").asText(),
                        found.path("_version").asLong(),
                        found.path("_source").toString()));
    }

    @Override
    public Map<String, Long> versions(Collection<String> members) throws CopyException {
        return numbers(index, members, "version");
    }

    @Override
    public Map<String, Long> positions(Collection<String> parts) throws CopyException {
        try {
            return numbers(CHECKPOINTS, parts, "position");
        } catch (CopyException e) {
            // A cluster that was never fed has no such index.
            make(CHECKPOINTS, CHECKPOINTS_BODY);
            return numbers(CHECKPOINTS, parts, "position");
        }
    }

    @Override
    public void confirm(Map<String, Progress> parts) throws CopyException {
        StringBuilder lines = new StringBuilder();
        parts.forEach((part, progress) -> document(
                lines,
                CHECKPOINTS,
                part,
                progress.position(),
                JSON.createObjectNode()
                        .put("position", progress.position())
                        .put("end", progress.end())
                        .put("time_millis", progress.millis())
                        .toString()));
        send(lines);
    }

    /**
     * Creates the members' index and the checkpoints' index if they are missing.
     *
     * @param alias the alias by which clients would write; closed, so that the arbiter can open one cluster
     * @param shards the number of shards of the index, 1 or more
     * @param shardsOfANode the most shards and replica shards on one node; -1 for any number
     */
    public void create(String alias, int shards, int shardsOfANode) throws CopyException {
        make(index, """
                {"settings": {"number_of_shards": %d, "auto_expand_replicas": "0-1", "index.gc_deletes": "1d",
                   "index.routing.allocation.total_shards_per_node": %d},
                 "mappings": {"dynamic": "strict", "properties": {
                   "member": {"type": "keyword"},
                   "version": {"type": "long"},
                   "accounts": {"properties": {"platform": {"type": "keyword"}, "account": {"type": "keyword"}}}}},
                 "aliases": {"%s": {"is_write_index": false}}}""".formatted(shards, shardsOfANode, alias));
        make(CHECKPOINTS, CHECKPOINTS_BODY);
    }

    private void make(String name, String body) throws CopyException {
        try {
            JsonNode unused = ask("GET", "/" + name + "/_settings", "");
        } catch (CopyException e) {
            if (!(e.getCause() instanceof RestProblem problem) || problem.status() != NOT_FOUND) {
                throw e;
            }
            createMissing(name, body);
        }
    }

    private void createMissing(String name, String body) throws CopyException {
        try {
            JsonNode unused = ask("PUT", "/" + name + "?wait_for_active_shards=0", body);
        } catch (CopyException e) {
            // Somebody else was quicker.
            if (!(e.getCause() instanceof RestProblem problem)
                    || problem.status() != EXISTS
                    || !String.valueOf(e.getMessage()).contains("already exists")) {
                throw e;
            }
        }
    }

    @Override
    public void close() {
        // The JDK's client has nothing to close before Java 21.
    }
}
