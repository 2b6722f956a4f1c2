package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.haarbiter.common.model.HostPort;

/** An in-process single-node cluster that responds to the agent's requests and records alias changes. */
final class FakeElasticsearchCluster implements AutoCloseable {
    static final String ALIAS = "app-writes";
    private static final ObjectMapper JSON = new ObjectMapper();

    /** The number of documents of each index behind the alias. */
    final Map<String, Integer> documents = new ConcurrentSkipListMap<>();

    /** The value of {@code index.translog.durability} for each index that sets it. */
    final Map<String, String> durability = new ConcurrentSkipListMap<>();

    /** The bodies of the alias requests, oldest first. */
    final List<String> aliasChanges = new CopyOnWriteArrayList<>();

    /** The path and body of every mutating request, oldest first. */
    final List<String> changes = new CopyOnWriteArrayList<>();

    /** The index or alias of every count request. */
    final List<String> counted = new CopyOnWriteArrayList<>();

    /** The alias definition as JSON, by index. The default is a read-only alias without properties. */
    final Map<String, String> aliases = new ConcurrentSkipListMap<>();

    /** The {@code properties} of the mapping as JSON, by index; none by default. */
    final Map<String, String> fields = new ConcurrentSkipListMap<>();

    /** The indices that have an ILM policy. */
    final Set<String> managed = new ConcurrentSkipListSet<>();

    /** The indices that have an ISM policy. */
    final Set<String> managedByIsm = new ConcurrentSkipListSet<>();

    /** The indices that were rolled over in this cluster. */
    final Set<String> rolledOver = new ConcurrentSkipListSet<>();

    /** The policy's {@code min_age} for deletion. */
    volatile String retention = "30d";

    /** The time since the rollover of every index. */
    volatile Duration age = Duration.ZERO;

    /** Runs before the response to each alias change. */
    volatile Runnable onAliasChange = () -> {};

    /** The {@code blocks} of the cluster state, as JSON. */
    volatile String blocks = "{}";

    /** The paths whose requests get the status 403. */
    final Set<String> forbidden = new ConcurrentSkipListSet<>();

    final AtomicInteger policyReads = new AtomicInteger();
    final AtomicInteger aliasReads = new AtomicInteger();
    volatile String indexUuid = "first";
    volatile String mismatch = "";
    volatile int activePrimaries = 2;
    volatile String incarnation = "first";
    private final HttpServer server;

    FakeElasticsearchCluster() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        server.createContext("/", this::handle);
        server.start();
    }

    HostPort address() {
        return new HostPort("127.0.0.1", server.getAddress().getPort());
    }

    private void handle(HttpExchange exchange) throws IOException {
        String body = new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
        if (exchange.getRequestMethod().equals("PUT")
                || exchange.getRequestURI().getPath().equals("/_aliases")) {
            changes.add(exchange.getRequestURI().getPath() + " " + body);
            JsonNode stored = JSON.readTree(body).path("persistent").path(ElasticsearchClusterState.MISMATCH);
            if (JSON.readTree(body).has("aliases")) {
                documents.put(exchange.getRequestURI().getPath().substring(1), 0);
            }
            mismatch = stored.isNull() ? "" : stored.asText(mismatch);
            incarnation = JSON.readTree(body)
                    .path("transient")
                    .path(ElasticsearchClusterState.INCARNATION)
                    .asText(incarnation);
        }
        byte[] response = responseBody(exchange.getRequestURI().getPath(), body).getBytes(StandardCharsets.UTF_8);
        exchange.sendResponseHeaders(
                forbidden.contains(exchange.getRequestURI().getPath()) ? 403 : 200, response.length);
        exchange.getResponseBody().write(response);
        exchange.close();
    }

    private String responseBody(String path, String body) {
        if (path.equals("/_nodes/_local")) {
            return "{\"nodes\":{\"id-1\":{\"name\":\"node-1\",\"version\":\"8.19.0\",\"jvm\":{\"pid\":"
                    + ProcessHandle.current().pid() + "}}}}";
        }
        if (path.startsWith("/_cluster/state/metadata/")) {
            return "{\"metadata\":{\"indices\":" + jsonByIndex(documents, this::metadata) + "}}";
        }
        if (path.startsWith("/_cluster/state")) {
            return "{\"blocks\":" + blocks
                    + ",\"cluster_uuid\":\"uuid\",\"master_node\":\"id-1\",\"nodes\":{\"id-1\":{\"name\":\"node-1\",\"ephemeral_id\":\"start-1\"}}}";
        }
        if (path.equals("/_cluster/settings")) {
            return "{\"transient\":{\"" + ElasticsearchClusterState.INCARNATION + "\":\"" + incarnation
                    + "\"},\"persistent\":{\"" + ElasticsearchClusterState.MISMATCH + "\":\"" + mismatch + "\"}}";
        }
        if (path.equals("/_cluster/health")) {
            return "{\"status\":\"green\",\"active_primary_shards\":" + activePrimaries
                    + ",\"unassigned_primary_shards\":0}";
        }
        if (path.startsWith("/_alias/")) {
            aliasReads.incrementAndGet();
            return jsonByIndex(
                    documents,
                    index -> "{\"aliases\":{\"" + ALIAS + "\":"
                            + aliases.getOrDefault(index, "{\"is_write_index\":false}") + "}}");
        }
        if (path.equals("/_aliases")) {
            aliasChanges.add(body);
            onAliasChange.run();
            return "{\"acknowledged\":true}";
        }
        if (path.contains("/_settings/")) {
            return jsonByIndex(
                    durability,
                    index -> "{\"settings\":{\"index.translog.durability\":\"" + durability.get(index) + "\"}}");
        }
        if (path.equals("/_ilm/policy/logs")) {
            policyReads.incrementAndGet();
            return "{\"logs\":{\"policy\":{\"phases\":{\"delete\":{\"min_age\":\"" + retention
                    + "\",\"actions\":{\"delete\":{}}}}}}}";
        }
        if (path.endsWith("/_ilm/explain")) {
            long since = System.currentTimeMillis() - age.toMillis();
            return "{\"indices\":" + jsonByIndex(documents, index -> "{\"lifecycle_date_millis\":" + since + "}") + "}";
        }
        if (path.endsWith("/_count")) {
            counted.add(path.split("/", -1)[1]);
            int total = documents.values().stream().mapToInt(count -> count).sum();
            return "{\"count\":" + documents.getOrDefault(path.split("/", -1)[1], total) + "}";
        }
        return "{}";
    }

    private String metadata(String index) {
        String properties = fields.getOrDefault(index, "{}");
        return "{\"mapping_version\":" + properties.hashCode()
                + (rolledOver.contains(index) ? ",\"rollover_info\":{\"" + ALIAS + "\":{}}" : "")
                + ",\"settings\":{\"index\":{\"uuid\":\"" + indexUuid
                + (managed.contains(index) ? "\",\"lifecycle\":{\"name\":\"logs\"}" : "\"")
                + (managedByIsm.contains(index)
                        ? ",\"plugins\":{\"index_state_management\":{\"rollover_alias\":\"" + ALIAS + "\"}}"
                        : "")
                + "}},\"mappings\":{\"_doc\":{\"properties\":" + properties + "}}}";
    }

    private static String jsonByIndex(Map<String, ?> indices, Function<String, String> toJson) {
        return indices.entrySet().stream()
                .map(index -> "\"" + index.getKey() + "\":" + toJson.apply(index.getKey()))
                .collect(Collectors.joining(",", "{", "}"));
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
