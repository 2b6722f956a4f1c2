package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.regex.Pattern;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.IndexNames;

/**
 * Repeats the primary's rollovers on a backup cluster. Only an alias with a write index can be rolled over, and a backup's has none, so
 * that it rejects clients. The new index is therefore created directly, and lifecycle management is told that the previous one is complete,
 * as cross-cluster replication does. Not thread-safe.
 */
final class RolloverFollower {
    private static final long REQUEST_TIMEOUT_NANOS = 5_000_000_000L;
    private static final String REPLICAS = "index.number_of_replicas";

    /** The settings that Elasticsearch assigns, or that describe the state or the placement of the primary's copy. */
    private static final Pattern NOT_COPIED = Pattern.compile(
            "index\\.(uuid|provided_name|creation_date|auto_expand_replicas|(version|history|routing|blocks|resize|remote_store)\\..*|verified_.*)|"
                    + Pattern.quote(AliasedIndex.ILM_COMPLETE) + "|" + Pattern.quote(AliasedIndex.ISM_COMPLETE));

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final HostPort primary;
    private final IndexComparison comparison;

    RolloverFollower(
            ElasticsearchSettings settings, JsonHttpClient client, HostPort primary, IndexComparison comparison) {
        this.settings = settings;
        this.client = client;
        this.primary = primary;
        this.comparison = comparison;
    }

    /** Makes the changes that the comparison's latest state of both clusters calls for, and updates that state. */
    void follow() throws HttpClientException {
        for (String alias : settings.aliases()) {
            List<AliasedIndex> series = comparison.primaryIndices(alias);
            AliasedIndex writeIndex = series.stream()
                    .filter(index ->
                            index.aliases().path(alias).path("is_write_index").asBoolean(series.size() == 1))
                    .findFirst()
                    .orElse(null);
            if (writeIndex != null && !comparison.localIndices(alias).isEmpty()) {
                createNewIndices(alias, series, writeIndex);
                completeOldIndices(comparison.localIndices(alias), writeIndex);
            }
        }
    }

    private void createNewIndices(String alias, List<AliasedIndex> series, AliasedIndex writeIndex)
            throws HttpClientException {
        for (int i = 0; i <= series.indexOf(writeIndex); i++) {
            AliasedIndex index = series.get(i);
            List<AliasedIndex> local = comparison.localIndices(alias);
            if (local.isEmpty() || !local.get(local.size() - 1).isOlderThan(index)) {
                continue;
            }
            if (comparison.wasDeletedHere(index)) {
                // An empty replacement would hide the loss.
                return;
            }
            if (i == 0 || !series.get(i - 1).rolledOver()) {
                // It may have been filled by a reindex, whose documents are not in the stream.
                comparison.requireMatchingDocuments(index);
            }
            create(index, writeIndex, local.get(local.size() - 1));
            comparison.readLocal();
        }
    }

    /**
     * Creates an empty copy of the primary's index.
     *
     * @param writeIndex has the settings for a new index; lifecycle management may have changed an older one's
     * @param predecessor this cluster's newest index, whose number of replicas fits this cluster's size
     */
    private void create(AliasedIndex index, AliasedIndex writeIndex, AliasedIndex predecessor)
            throws HttpClientException {
        String name = IndexNames.original(index.name());
        if (!ElasticsearchSettings.INDEX_NAME.matcher(name).matches()) {
            throw HttpClientException.rejected(400, "the name " + name + " has unsupported characters");
        }
        ObjectNode body = JsonNodeFactory.instance.objectNode();
        ObjectNode copied = body.putObject("settings");
        metadata(primary, writeIndex, "settings").properties().stream()
                .filter(setting -> !NOT_COPIED.matcher(setting.getKey()).matches())
                .forEach(setting -> copied.set(setting.getKey(), setting.getValue()));
        metadata(settings.address(), predecessor, "settings").properties().stream()
                .filter(setting ->
                        List.of(REPLICAS, "index.auto_expand_replicas").contains(setting.getKey()))
                .forEach(setting -> copied.set(setting.getKey(), setting.getValue()));
        JsonNode mapping = metadata(primary, index, "mappings").path("_doc");
        if (mapping.isObject()) {
            body.set("mappings", mapping);
        }
        for (String alias : settings.aliases()) {
            if (index.aliases().path(alias) instanceof ObjectNode definition) {
                body.withObjectProperty("aliases")
                        .set(alias, definition.deepCopy().put("is_write_index", false));
            }
        }
        ElasticsearchOperations.updateClusterState(
                settings, client, "PUT", "/" + name, body.toString(), "as on the primary", false, deadline());
    }

    /** Lets ILM or ISM continue with the indices to which neither cluster writes any more. */
    private void completeOldIndices(List<AliasedIndex> local, AliasedIndex writeIndex) throws HttpClientException {
        // A promotion makes the newest the write index.
        for (AliasedIndex index : local.subList(0, Math.max(0, local.size() - 1))) {
            if (index.completionSetting() != null && index.isOlderThan(writeIndex)) {
                ElasticsearchOperations.put(
                        settings,
                        client,
                        "/" + index.name() + "/_settings",
                        "{\"" + index.completionSetting() + "\":true}",
                        deadline());
            }
        }
    }

    private JsonNode metadata(HostPort node, AliasedIndex index, String part) throws HttpClientException {
        String path = "/_cluster/state/metadata/" + index.name()
                + "?local=true&flat_settings=true&filter_path=metadata.indices.*." + part;
        return client.request(node, "GET", path, "", deadline())
                .at("/metadata/indices")
                .path(index.name())
                .path(part);
    }

    private static long deadline() {
        return System.nanoTime() + REQUEST_TIMEOUT_NANOS;
    }
}
