package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.ServerPreparer;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.ServerChange;
import org.haarbiter.common.model.ServerChange.Method;
import org.haarbiter.common.model.ServerChange.Purpose;

/**
 * Removes the agents' cluster settings for a release; an adoption needs no preparation. The aliases stay as they are,
 * so that only the primary is writable. All state is in the cluster, because any node's agent may have made a change.
 */
final class ElasticsearchPreparer implements ServerPreparer {
    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;

    ElasticsearchPreparer(ElasticsearchSettings settings, JsonHttpClient client) {
        this.settings = settings;
        this.client = client;
    }

    @Override
    public List<ServerChange> plan(Purpose purpose, Duration timeout) throws EngineException {
        if (purpose == Purpose.ADOPTION) {
            return List.of();
        }
        JsonNode stored;
        try {
            stored = client.request(
                    settings.address(),
                    "GET",
                    ElasticsearchClusterState.SETTINGS_PATH,
                    "",
                    System.nanoTime() + timeout.toNanos());
        } catch (HttpClientException e) {
            throw new EngineException("reading the cluster's settings: " + e.getMessage(), e);
        }
        List<String> names = new ArrayList<>(List.of(
                ElasticsearchClusterState.INCARNATION,
                ElasticsearchClusterState.MISMATCH,
                ElasticsearchClusterState.COPIED_RECOVERIES));
        if (value(stored, ElasticsearchClusterState.COPIED_RECOVERIES)
                .equals(value(stored, ElasticsearchClusterState.INITIAL_RECOVERIES))) {
            names.add(ElasticsearchClusterState.INITIAL_RECOVERIES);
        }
        names.removeIf(name -> value(stored, name).isEmpty());
        if (!names.isEmpty()
                && stored.path("persistent")
                        .path(ElasticsearchClusterState.READ_ONLY)
                        .asBoolean()) {
            throw new EngineException("The cluster is fenced by " + ElasticsearchClusterState.READ_ONLY
                    + ", so its settings cannot be restored. Wait until it has rejoined its group.");
        }
        return names.stream()
                .map(name -> new ServerChange(
                        name,
                        value(stored, name),
                        "",
                        Method.ONLINE,
                        1,
                        name.equals(ElasticsearchClusterState.INCARNATION)
                                ? "The aliases stay writable only on the primary. If elasticsearch.yml sets "
                                        + ElasticsearchClusterState.INITIAL_RECOVERIES
                                        + " to 0, remove that line: no agent starts the shards after a restart of all nodes."
                                : ""))
                .toList();
    }

    private static String scope(String name) {
        return name.equals(ElasticsearchClusterState.MISMATCH) ? "persistent" : "transient";
    }

    private static String value(JsonNode stored, String name) {
        return stored.path(scope(name)).path(name).asText("");
    }

    @Override
    public void applyOnline(Purpose purpose, int stage, Duration timeout) throws EngineException {
        long deadline = System.nanoTime() + timeout.toNanos();
        ObjectNode body = JsonNodeFactory.instance.objectNode();
        plan(purpose, timeout)
                .forEach(change ->
                        body.withObjectProperty(scope(change.setting())).putNull(change.setting()));
        if (body.isEmpty()) {
            return;
        }
        try {
            ElasticsearchOperations.put(settings, client, "/_cluster/settings", body.toString(), deadline);
        } catch (HttpClientException e) {
            throw new EngineException("restoring the cluster's settings: " + e.getMessage(), e);
        }
    }

    @Override
    public void configure(Purpose purpose, Duration timeout) {
        // The operator maintains elasticsearch.yml.
    }

    @Override
    public void restart(Purpose purpose, BooleanSupplier resumeReplication, Duration timeout) throws EngineException {
        throw new EngineException("The agent does not restart Elasticsearch: no change needs it.");
    }

    @Override
    public void finishRelease() {
        // This engine writes no files.
    }
}
