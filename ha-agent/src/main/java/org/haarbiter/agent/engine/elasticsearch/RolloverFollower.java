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
 * Repeats the primary's rollovers on a backup cluster. Only an alias with a write index can be rolled over, and a
 * backup's has none, so that it rejects clients. The new index is therefore created directly. Any other new index stays
 * a difference: it may have been filled by a reindex, whose documents are not in the stream. Not thread-safe.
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

    /** Creates the indices that the comparison's latest state of both clusters calls for, and updates that state. */
    void follow() throws HttpClientException {
        for (String alias : settings.aliases()) {
            List<AliasedIndex> series = comparison.primaryIndices(alias);
            for (int i = 1; i < series.size(); i++) {
                List<AliasedIndex> local = comparison.localIndices(alias);
                AliasedIndex index = series.get(i);
                // An empty replacement of a deleted index would hide the loss.
                if (!local.isEmpty()
                        && isRolledOverTwin(series.get(i - 1), local.getLast())
                        && !comparison.wasDeletedHere(index)) {
                    create(index, series.getLast(), local.getLast());
                    comparison.readLocal();
                }
            }
        }
    }

    /**
     * True if the primary's index is the local one, and was rolled over. A shrink follows a rollover, and drops the
     * record of it.
     */
    private static boolean isRolledOverTwin(AliasedIndex index, AliasedIndex local) {
        String name = IndexNames.original(index.name());
        return name.equals(IndexNames.original(local.name())) && (index.rolledOver() || !name.equals(index.name()));
    }

    /**
     * Creates an empty copy of the primary's index.
     *
     * @param newest the primary's newest index, which has the settings for a new index; lifecycle management may have
     *     changed an older one's
     * @param predecessor this cluster's newest index, whose number of replicas fits this cluster's size
     */
    private void create(AliasedIndex index, AliasedIndex newest, AliasedIndex predecessor) throws HttpClientException {
        String name = IndexNames.original(index.name());
        if (!ElasticsearchSettings.INDEX_NAME.matcher(name).matches()) {
            throw HttpClientException.rejected(400, "the name " + name + " has unsupported characters");
        }
        JsonNode template = metadata(primary, newest, "settings");
        if (template.path("index.lifecycle.parse_origination_date").asBoolean()) {
            // The copy's name has no date math, so its successors would inherit its date, and expire too early.
            throw HttpClientException.rejected(400, "index.lifecycle.parse_origination_date is not supported");
        }
        ObjectNode body = JsonNodeFactory.instance.objectNode();
        ObjectNode copied = body.putObject("settings");
        template.properties().stream()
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
