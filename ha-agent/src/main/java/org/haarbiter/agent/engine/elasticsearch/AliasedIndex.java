package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import org.haarbiter.common.model.IndexNames;
import org.jspecify.annotations.Nullable;

/**
 * An index behind the group's aliases, in one cluster.
 *
 * @param mappingVersion Elasticsearch increments it with each change of the mapping
 * @param aliases the definitions of its aliases, by name
 * @param rolledOver true if a rollover in this cluster has ended the writes to it
 * @param managed true if ILM or ISM manages it
 * @param ilmPolicy the name of its ILM policy; empty for none
 * @param completionSetting the setting that makes ILM or ISM continue without a rollover; null if it is set, or the
 *     index is not managed
 */
record AliasedIndex(
        String name,
        String uuid,
        long mappingVersion,
        JsonNode aliases,
        boolean rolledOver,
        boolean managed,
        String ilmPolicy,
        @Nullable String completionSetting) {

    /** The parts of the cluster state that {@link #of} reads. */
    static final String METADATA_FILTER = "metadata.indices.*.mapping_version,metadata.indices.*.rollover_info,"
            + "metadata.indices.*.settings.index.uuid,metadata.indices.*.settings.index.lifecycle,"
            + "metadata.indices.*.settings.index.plugins.index_state_management";

    static final String ILM_COMPLETE = "index.lifecycle.indexing_complete";
    static final String ISM_COMPLETE = "index.plugins.index_state_management.rollover_skip";

    static final Comparator<AliasedIndex> OLDEST_FIRST =
            Comparator.comparing(AliasedIndex::name, IndexNames.OLDEST_FIRST);

    /** Parses the index's entry in the cluster state. */
    static AliasedIndex of(String name, JsonNode metadata, JsonNode aliases) {
        JsonNode settings = metadata.path("settings");
        String ilmPolicy = settings.at("/index/lifecycle/name").asText("");
        String completion = !ilmPolicy.isEmpty()
                ? ILM_COMPLETE
                : settings.at("/index/plugins/index_state_management").has("rollover_alias") ? ISM_COMPLETE : null;
        boolean complete = completion == null
                || settings.at("/" + completion.replace('.', '/')).asBoolean();
        return new AliasedIndex(
                name,
                settings.at("/index/uuid").asText(""),
                metadata.path("mapping_version").asLong(0),
                aliases,
                !metadata.path("rollover_info").isEmpty(),
                completion != null,
                ilmPolicy,
                complete ? null : completion);
    }

    /** Those of the indices that are behind the alias, oldest first. */
    static List<AliasedIndex> behind(String alias, Collection<AliasedIndex> indices) {
        return indices.stream()
                .filter(index -> index.aliases.has(alias))
                .sorted(OLDEST_FIRST)
                .toList();
    }

    /** True if it has a policy, which no longer waits for a rollover. */
    boolean isRetired() {
        return managed && (rolledOver || completionSetting == null);
    }

    boolean isOlderThan(AliasedIndex other) {
        return OLDEST_FIRST.compare(this, other) < 0;
    }
}
