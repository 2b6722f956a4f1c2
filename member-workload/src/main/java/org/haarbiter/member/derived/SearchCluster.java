package org.haarbiter.member.derived;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.IndexNames;
import org.haarbiter.common.settings.Credentials;
import org.haarbiter.member.breaker.Breaker;
import org.haarbiter.member.core.Shard;
import org.haarbiter.member.settings.MemberSettings;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One Elasticsearch or OpenSearch cluster. Documents use external versioning, so the cluster rejects older versions.
 * The stream position is stored where the arbiter's agents read it ({@code docs/how-to/elasticsearch.md}). Thread-safe.
 */
public final class SearchCluster implements WatermarkStore {
    /** The default index from which agents read checkpoints. */
    private static final String CHECKPOINT_INDEX = "ha-checkpoint";

    private static final Logger LOG = LoggerFactory.getLogger(SearchCluster.class);
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Without {@code gc_deletes}, a deleted checkpoint would reject a lower position for another minute. */
    private static final String CHECKPOINT_INDEX_BODY = """
            {"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-all", "gc_deletes": "0s"},
             "mappings": {"dynamic": false}}""";

    /** The index of the watermarks. */
    public static final String WATERMARK_INDEX = "member-sync";

    /** A lost watermark only repeats a scan, so a write need not wait for the disk. */
    private static final String WATERMARK_INDEX_BODY = """
            {"settings": {"number_of_shards": 1, "auto_expand_replicas": "0-1", "translog.durability": "async"},
             "mappings": {"dynamic": false}}""";

    /** How long watermarks use a generation without querying it. An outdated one only invalidates them. */
    private static final long GENERATION_CACHE_NANOS = 500_000_000;

    private record Generation(String value, long queriedNanos) {}

    /** Errors in the document itself. A closed index or a read-only alias returns the same status. */
    private static final Set<String> PARSE_ERRORS = Set.of("document_parsing_exception", "mapper_parsing_exception");

    /** The error text for a request in which one document has no body, or too long a key. */
    private static final String VALIDATION_FAILED = "Validation Failed";

    /** Creating an index waits for a cluster state update, for which the cluster itself allows 30 s. */
    private static final int SCHEMA_TIMEOUT_SECONDS = 35;

    private static final int RESPONSE_TIMEOUT_SECONDS = 3;
    private static final int CONFLICT = 409;
    private static final int MIN_ERROR_STATUS = 300;
    private static final int NOT_FOUND = 404;
    private static final int ALREADY_EXISTS = 400;
    private static final int BAD_DOCUMENT = 400;
    private static final int TOO_MANY_REQUESTS = 429;
    private static final int SERVER_ERROR = 500;

    private final String index;
    private final List<HostPort> nodes;
    private final JsonHttpClient client;
    private final Breaker breaker;
    private volatile int currentNode;
    private volatile boolean isConcreteIndex;
    private volatile @Nullable Generation lastGeneration;

    /**
     * Creates the cluster's client without connecting.
     *
     * @param index the target index, or an alias. Documents then go directly to its newest index, whether clients may
     *     write or not
     */
    public SearchCluster(String index, MemberSettings.Cluster settings) {
        this.index = index;
        this.nodes = settings.nodes();
        this.client = newClient(settings);
        this.breaker = new Breaker(Breaker.Kind.SEARCH_UPDATES, nodes.get(0).toString(), SearchCluster::isOutage);
    }

    /** A REST client for the nodes of such a cluster. */
    public static JsonHttpClient newClient(MemberSettings.Cluster settings) {
        Credentials credentials = settings.credentials();
        return new JsonHttpClient(
                credentials == null ? null : credentials.user(),
                credentials == null ? null : credentials.password(),
                settings.ca());
    }

    /** Whether a {@link DerivedStoreException} means an unavailable or overloaded cluster, not a rejected request. */
    public static boolean isOutage(Throwable failure) {
        return !(failure.getCause() instanceof HttpClientException cause)
                || cause.kind() != HttpClientException.Kind.REJECTED
                || cause.status() == TOO_MANY_REQUESTS
                || cause.status() >= SERVER_ERROR;
    }

    private JsonNode request(String method, String path, String body) throws DerivedStoreException {
        return breaker.call(
                () -> requestAnyNode(method, path, body, RESPONSE_TIMEOUT_SECONDS), DerivedStoreException::new);
    }

    /** Bypasses the breaker, because a slow schema change is no sign of an outage. */
    private void putSchema(String path, String body) throws DerivedStoreException {
        JsonNode _ = requestAnyNode("PUT", path, body, SCHEMA_TIMEOUT_SECONDS);
    }

    /** Tries the node that responded last, then the others. */
    private JsonNode requestAnyNode(String method, String path, String body, int timeoutSeconds)
            throws DerivedStoreException {
        DerivedStoreException lastFailure = new DerivedStoreException("the search cluster has no nodes configured");
        for (int i = 0; i < nodes.size(); i++) {
            int nodeIndex = currentNode;
            try {
                long deadlineNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(timeoutSeconds);
                return client.request(nodes.get(nodeIndex), method, path, body, deadlineNanos);
            } catch (HttpClientException e) {
                String reason = e.kind() == HttpClientException.Kind.TIMEOUT ? "timed out" : e.getMessage();
                lastFailure =
                        new DerivedStoreException(nodes.get(nodeIndex) + ": " + method + " " + path + ": " + reason, e);
                if (e.kind() == HttpClientException.Kind.REJECTED && e.status() < SERVER_ERROR) {
                    throw lastFailure;
                }
                currentNode = (nodeIndex + 1) % nodes.size();
            }
        }
        throw lastFailure;
    }

    @Override
    public boolean needsAllMembers() {
        return true;
    }

    private static void appendDocument(StringBuilder lines, String index, String id, long version, String body) {
        ObjectNode action = JSON.createObjectNode();
        action.putObject("index")
                .put("_index", index)
                .put("_id", id)
                .put("version", version)
                .put("version_type", "external_gte");
        // A line break is whitespace in JSON, but would start another action in a bulk request.
        lines.append(action)
                .append('\n')
                .append(body.replace('\n', ' ').replace('\r', ' '))
                .append('\n');
    }

    private void sendBulk(StringBuilder lines) throws DerivedStoreException {
        JsonNode response = request("POST", "/_bulk?timeout=2s", lines.toString());
        for (JsonNode item : response.path("items")) {
            JsonNode result = item.elements().next();
            int status = result.path("status").asInt();
            if (status == BAD_DOCUMENT
                    && PARSE_ERRORS.contains(result.path("error").path("type").asText())) {
                // Retrying would fail forever and block all later documents.
                LOG.error(
                        "cluster {} rejected document {} of {}, which is skipped: {}",
                        nodes,
                        result.path("_id").asText(),
                        result.path("_index").asText(),
                        result.path("error").path("reason").asText());
                continue;
            }
            // A conflict means that a newer version is stored.
            if (status >= MIN_ERROR_STATUS && status != CONFLICT) {
                throw new DerivedStoreException("cluster " + nodes + " rejected a document of "
                        + result.path("_index").asText() + ": "
                        + result.path("error").path("reason").asText("status " + status));
            }
        }
    }

    @Override
    public void put(Collection<MemberDocument> members) throws DerivedStoreException {
        if (members.isEmpty()) {
            return;
        }
        List<String> indices = resolveIndices();
        List<MemberDocument> batch = new ArrayList<>(members);
        if (indices.size() > 1) {
            // A client, or this consumer before a restart, may have written a document just before the rollover.
            Map<String, Long> stored = multiGet(
                    indices.get(indices.size() - 2),
                    batch.stream().map(MemberDocument::id).toList(),
                    "version",
                    doc -> doc.path("_version").asLong());
            batch.removeIf(document -> stored.getOrDefault(document.id(), Long.MIN_VALUE) >= document.version());
        }
        if (!batch.isEmpty()) {
            put(indices.getLast(), batch);
        }
    }

    /**
     * The indices behind {@link #index}, oldest first. An alias is resolved for each batch, since clients follow a
     * rollover at once.
     */
    private List<String> resolveIndices() throws DerivedStoreException {
        List<String> indices = new ArrayList<>();
        if (!isConcreteIndex) {
            request("GET", generationPath(index), "").fieldNames().forEachRemaining(indices::add);
            indices.sort(IndexNames.OLDEST_FIRST);
            isConcreteIndex = indices.contains(index);
        }
        return indices.isEmpty() ? List.of(index) : indices;
    }

    private void put(String target, List<MemberDocument> batch) throws DerivedStoreException {
        StringBuilder lines = new StringBuilder();
        batch.forEach(document -> appendDocument(lines, target, document.id(), document.version(), document.body()));
        try {
            sendBulk(lines);
        } catch (DerivedStoreException e) {
            if (!(e.getCause() instanceof HttpClientException cause)
                    || cause.status() != BAD_DOCUMENT
                    || !String.valueOf(cause.getMessage()).contains(VALIDATION_FAILED)) {
                throw e;
            }
            // One invalid document, such as one with a key over 512 bytes, fails the whole batch.
            if (batch.size() == 1) {
                LOG.error(
                        "cluster {} rejected document {}, which is skipped",
                        nodes,
                        batch.get(0).id(),
                        e);
                return;
            }
            put(target, batch.subList(0, batch.size() / 2));
            put(target, batch.subList(batch.size() / 2, batch.size()));
        }
    }

    /**
     * Fetches documents by their ids.
     *
     * @param fields the fields to fetch from each document; empty for all
     */
    private <T> Map<String, T> multiGet(
            String indexName, Collection<String> ids, String fields, Function<JsonNode, T> parser)
            throws DerivedStoreException {
        ObjectNode query = JSON.createObjectNode();
        ArrayNode idArray = query.putArray("ids");
        ids.forEach(idArray::add);
        Map<String, T> documents = new TreeMap<>();
        for (JsonNode doc : request(
                        "POST",
                        "/" + indexName + "/_mget" + (fields.isEmpty() ? "" : "?_source_includes=" + fields),
                        query.toString())
                .path("docs")) {
            if (doc.has("error")) {
                throw new DerivedStoreException("cluster " + nodes + ": "
                        + doc.path("error").path("reason").asText());
            }
            if (doc.path("found").asBoolean()) {
                documents.put(doc.path("_id").asText(), parser.apply(doc));
            }
        }
        return documents;
    }

    private Map<String, Long> fetchNumbers(String indexName, Collection<String> ids, String field)
            throws DerivedStoreException {
        return multiGet(
                indexName, ids, field, doc -> doc.path("_source").path(field).asLong());
    }

    @Override
    public Map<String, MemberDocument> documents(Collection<String> members) throws DerivedStoreException {
        return multiGet(
                index,
                members,
                "",
                doc -> new MemberDocument(
                        doc.path("_id").asText(),
                        doc.path("_version").asLong(),
                        doc.path("_source").toString()));
    }

    @Override
    public Map<String, Long> versions(Collection<String> members) throws DerivedStoreException {
        return fetchNumbers(index, members, "version");
    }

    @Override
    public Map<String, Long> positions(Collection<String> partitions) throws DerivedStoreException {
        try {
            return fetchNumbers(CHECKPOINT_INDEX, partitions, "position");
        } catch (DerivedStoreException e) {
            // The index does not exist until a consumer has written to the cluster.
            ensureIndex(CHECKPOINT_INDEX, CHECKPOINT_INDEX_BODY);
            return fetchNumbers(CHECKPOINT_INDEX, partitions, "position");
        }
    }

    @Override
    public void checkpoint(Map<String, Progress> partitions) throws DerivedStoreException {
        StringBuilder lines = new StringBuilder();
        partitions.forEach((partition, progress) -> appendDocument(
                lines,
                CHECKPOINT_INDEX,
                partition,
                progress.position(),
                JSON.createObjectNode()
                        .put("position", progress.position())
                        .put("end", progress.end())
                        .put("time_millis", progress.timestampMillis())
                        .toString()));
        sendBulk(lines);
    }

    @Override
    public void deleteCheckpoint(String partition) throws DerivedStoreException {
        ObjectNode action = JSON.createObjectNode();
        action.putObject("delete").put("_index", CHECKPOINT_INDEX).put("_id", partition);
        sendBulk(new StringBuilder(action + "\n"));
    }

    @Override
    public Collection<String> monitoredPartitions() throws DerivedStoreException {
        return request("GET", "/" + CHECKPOINT_INDEX + "/_search?size=1000&_source=false", "")
                .path("hits")
                .findValuesAsText("_id");
    }

    /**
     * Identifies the contents of the index; empty if it does not exist. Creating an index gives it a new UUID, and
     * restoring a snapshot over it a new history UUID.
     */
    public String generation() throws DerivedStoreException {
        long now = System.nanoTime();
        JsonNode response = request("GET", generationPath(index), "");
        if (response.size() > 1) {
            // Each rollover would restart the backfill, which would duplicate the documents of the older indices.
            throw new DerivedStoreException("the alias " + index + " has several indices in cluster " + nodes
                    + ", but a member index cannot be rolled over");
        }
        String value = parseGeneration(response);
        lastGeneration = new Generation(value, now);
        return value;
    }

    /** The request path for the {@link #generation} of an index. */
    public static String generationPath(String index) {
        return "/" + index + "/_settings/index.uuid,index.history.uuid?ignore_unavailable=true";
    }

    /** The generation in a response to {@link #generationPath}. */
    public static String parseGeneration(JsonNode response) {
        return String.join(",", new TreeSet<>(response.findValuesAsText("uuid")));
    }

    private String recentGeneration() throws DerivedStoreException {
        Generation last = lastGeneration;
        return last != null && System.nanoTime() - last.queriedNanos() < GENERATION_CACHE_NANOS
                ? last.value()
                : generation();
    }

    /** The ID of a shard's document in {@link #WATERMARK_INDEX}. */
    public static String watermarkId(String index, Shard shard) {
        return index + ":" + shard.group() + ":" + shard.schema();
    }

    @Override
    public Watermark watermark(Shard shard) throws DerivedStoreException {
        long now = System.currentTimeMillis();
        String generation = recentGeneration();
        if (generation.isEmpty()) {
            throw new DerivedStoreException("cluster " + nodes + " has no index " + index + " (run 'member schema')");
        }
        String id = watermarkId(index, shard);
        JsonNode stored;
        try {
            stored = multiGet(WATERMARK_INDEX, List.of(id), "", doc -> doc.path("_source"))
                    .get(id);
        } catch (DerivedStoreException e) {
            // The index may have been deleted. The caller retries.
            ensureIndex(WATERMARK_INDEX, WATERMARK_INDEX_BODY);
            throw e;
        }
        return stored == null || !stored.path("generation").asText().equals(generation)
                ? new Watermark(generation, "", 0, 0, now)
                : new Watermark(
                        generation,
                        stored.path("cursor").asText(),
                        stored.path("synced_millis").asLong(),
                        stored.path("written_millis").asLong(),
                        now);
    }

    @Override
    public @Nullable Watermark advance(
            Shard shard, Watermark from, Map<String, Long> versions, String cursor, boolean last)
            throws DerivedStoreException {
        if (!from.generation().equals(recentGeneration())) {
            return null;
        }
        long now = System.currentTimeMillis();
        long synced = last ? from.readMillis() : from.syncedMillis();
        ObjectNode document = JSON.createObjectNode()
                .put("generation", from.generation())
                .put("cursor", cursor)
                .put("synced_millis", synced)
                .put("written_millis", now);
        JsonNode _ = request(
                "PUT",
                "/" + WATERMARK_INDEX + "/_doc/" + watermarkId(index, shard) + "?timeout=2s",
                document.toString());
        return new Watermark(from.generation(), cursor, synced, now, from.readMillis());
    }

    /**
     * Creates the member, checkpoint and watermark indices if they are missing. Also installs a template, so that a
     * member index that the cluster creates automatically after a deletion has its mapping and alias.
     *
     * @param alias the clients' write alias; created read-only, so that the arbiter can enable writes on one cluster
     * @param shards the number of index shards, 1 or more
     * @param shardsPerNode the maximum number of shards and replica shards per node; -1 for no limit
     */
    public void create(String alias, int shards, int shardsPerNode) throws DerivedStoreException {
        String definition = """
                {"settings": {"number_of_shards": %d, "auto_expand_replicas": "0-1", "index.gc_deletes": "1d",
                   "index.routing.allocation.total_shards_per_node": %d},
                 "mappings": {"dynamic": "strict", "properties": {
                   "member": {"type": "keyword"},
                   "version": {"type": "long"},
                   "accounts": {"properties": {"platform": {"type": "keyword"}, "account": {"type": "keyword"}}}}},
                 "aliases": {"%s": {"is_write_index": false}}}""".formatted(shards, shardsPerNode, alias);
        ensureIndex(index, definition);
        putSchema("/_index_template/member-service-" + index, """
                {"index_patterns": ["%s"], "priority": 1, "template": %s}""".formatted(index, definition));
        ensureIndex(WATERMARK_INDEX, WATERMARK_INDEX_BODY);
        ensureIndex(CHECKPOINT_INDEX, CHECKPOINT_INDEX_BODY);
    }

    private void ensureIndex(String name, String body) throws DerivedStoreException {
        try {
            JsonNode _ = request("GET", "/" + name + "/_settings", "");
        } catch (DerivedStoreException e) {
            if (!(e.getCause() instanceof HttpClientException cause) || cause.status() != NOT_FOUND) {
                throw e;
            }
            createIndex(name, body);
        }
    }

    private void createIndex(String name, String body) throws DerivedStoreException {
        try {
            putSchema("/" + name + "?wait_for_active_shards=0", body);
        } catch (DerivedStoreException e) {
            // Another process may have created it first.
            if (!(e.getCause() instanceof HttpClientException cause)
                    || cause.status() != ALREADY_EXISTS
                    || !String.valueOf(e.getMessage()).contains("already exists")) {
                throw e;
            }
        }
    }

    @Override
    public void close() {
        // The JDK's client ends its thread when it is collected.
    }
}
