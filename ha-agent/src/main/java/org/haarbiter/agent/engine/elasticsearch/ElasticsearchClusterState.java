package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * An Elasticsearch cluster's state as seen by one of its nodes.
 *
 * @param uuid the cluster's permanent identity
 * @param incarnation the value that an agent wrote after the last full cluster start; empty if no agent has
 * @param mismatch the stored difference from the primary; empty for none
 * @param electedNodeId the id of the elected node; empty while there is none
 * @param electedEphemeralId the ephemeral id of the elected node, which changes with each of its starts; empty while
 *     there is none
 * @param term the latest election term that the node knows
 * @param nodeNames the names of the nodes, by id
 * @param votingNodeIds the ids of the nodes of which a majority must elect a node
 * @param readOnly true if the block that agents set rejects all writes
 * @param otherWriteBlock Elasticsearch's description of another block that rejects all writes; empty for none
 * @param recovered true if the cluster's metadata has been recovered
 * @param floodStageIndices indices that reject writes because a disk has exceeded the flood-stage watermark
 * @param blockedIndices indices that reject writes or reads for another reason, each with Elasticsearch's description
 *     of it
 * @param unreadableIndices the blocked indices that reject reads
 */
record ElasticsearchClusterState(
        String uuid,
        String incarnation,
        String mismatch,
        String electedNodeId,
        String electedEphemeralId,
        long term,
        TreeMap<String, String> nodeNames,
        TreeSet<String> votingNodeIds,
        boolean readOnly,
        String otherWriteBlock,
        boolean recovered,
        TreeSet<String> floodStageIndices,
        TreeMap<String, String> blockedIndices,
        TreeSet<String> unreadableIndices) {

    /** The setting in {@code _cluster/settings} that blocks every write. */
    static final String READ_ONLY = "cluster.blocks.read_only";

    /** Another setting with which an operator may block all writes. */
    static final String READ_ONLY_ALLOW_DELETE = "cluster.blocks.read_only_allow_delete";

    /**
     * The transient setting for the incarnation. Set by an agent, and lost when the last node stops: see
     * {@link #INITIAL_RECOVERIES}.
     */
    static final String INCARNATION = "cluster.metadata.ha_arbiter.incarnation";

    /** The persistent setting for a difference from the primary. Survives agent restarts and elections. */
    static final String MISMATCH = "cluster.metadata.ha_arbiter.mismatch";

    /**
     * The setting that makes a cluster start fenced, since no setting in {@code elasticsearch.yml} blocks writes. If it
     * is 0 in that file, no primary shard starts until an agent raises it.
     */
    static final String INITIAL_RECOVERIES = "cluster.routing.allocation.node_initial_primaries_recoveries";

    /**
     * The transient setting with the value that an agent has copied from its node to {@link #INITIAL_RECOVERIES}. A
     * release removes both.
     */
    static final String COPIED_RECOVERIES = "cluster.metadata.ha_arbiter.copied_recoveries";

    private static final String BLOCK_NOT_RECOVERED = "1";
    private static final String BLOCK_READ_ONLY = "6";
    private static final String BLOCK_FLOOD_STAGE = "12";

    /**
     * The request path for the cluster state. Requests only one index, since the state of all indices may be large.
     *
     * @param index any index
     */
    static String path(String index) {
        return "/_cluster/state/master_node,nodes,blocks,metadata/" + index
                + "?local=true&ignore_unavailable=true&filter_path=cluster_uuid,master_node,nodes.*.name,nodes.*.ephemeral_id,"
                + "blocks.global,blocks.indices.*.*.description,blocks.indices.*.*.levels,metadata.cluster_coordination.term,"
                + "metadata.cluster_coordination.last_committed_config";
    }

    /** The request path for the cluster's settings, which the state doesn't include. */
    static final String SETTINGS_PATH =
            "/_cluster/settings?local=true&flat_settings=true&filter_path=transient,persistent";

    /**
     * Parses the node's responses.
     *
     * @param settings null if the node does not report them, such as while no node is elected
     * @param before the previously known state; null for none
     */
    static ElasticsearchClusterState of(
            JsonNode state, @Nullable JsonNode settings, @Nullable ElasticsearchClusterState before) {
        String incarnation = settings == null
                ? before == null ? "" : before.incarnation()
                : settings.path("transient").path(INCARNATION).asText("");
        String mismatch = settings == null
                ? before == null ? "" : before.mismatch()
                : settings.path("persistent").path(MISMATCH).asText("");
        TreeMap<String, String> nodeNames = new TreeMap<>();
        state.path("nodes")
                .properties()
                .forEach(node -> nodeNames.put(
                        node.getKey(), node.getValue().path("name").asText()));
        TreeSet<String> votingNodeIds = new TreeSet<>();
        state.at("/metadata/cluster_coordination/last_committed_config").forEach(id -> votingNodeIds.add(id.asText()));
        JsonNode blocks = state.path("blocks").path("global");
        String otherWriteBlock = "";
        for (Map.Entry<String, JsonNode> block : blocks.properties()) {
            if (!List.of(BLOCK_NOT_RECOVERED, BLOCK_READ_ONLY).contains(block.getKey())
                    && blocksLevel("write", block.getValue())) {
                otherWriteBlock = block.getValue().path("description").asText(block.getKey());
            }
        }
        TreeSet<String> floodStageIndices = new TreeSet<>();
        TreeMap<String, String> blockedIndices = new TreeMap<>();
        TreeSet<String> unreadableIndices = new TreeSet<>();
        state.path("blocks")
                .path("indices")
                .properties()
                .forEach(index -> index.getValue().properties().forEach(block -> {
                    if (block.getKey().equals(BLOCK_FLOOD_STAGE)) {
                        floodStageIndices.add(index.getKey());
                    } else if (blocksLevel("write", block.getValue()) || blocksLevel("read", block.getValue())) {
                        blockedIndices.put(
                                index.getKey(),
                                block.getValue().path("description").asText(block.getKey()));
                    }
                    if (blocksLevel("read", block.getValue())) {
                        unreadableIndices.add(index.getKey());
                    }
                }));
        String master = state.path("master_node").asText("");
        return new ElasticsearchClusterState(
                state.path("cluster_uuid").asText(""),
                incarnation,
                mismatch,
                master.equals("null") ? "" : master,
                state.path("nodes").path(master).path("ephemeral_id").asText(""),
                state.path("metadata").path("cluster_coordination").path("term").asLong(0),
                nodeNames,
                votingNodeIds,
                blocks.has(BLOCK_READ_ONLY),
                otherWriteBlock,
                !blocks.has(BLOCK_NOT_RECOVERED),
                floodStageIndices,
                blockedIndices,
                unreadableIndices);
    }

    /** True if either write block is set, which also prevents changes to the cluster's settings and aliases. */
    boolean hasWriteBlock() {
        return readOnly || !otherWriteBlock.isEmpty();
    }

    private static boolean blocksLevel(String operation, JsonNode block) {
        for (JsonNode level : block.path("levels")) {
            if (level.asText().equals(operation)) {
                return true;
            }
        }
        return false;
    }

    /** The indices behind any of these aliases, from an {@code _alias} response. */
    static TreeSet<String> indicesOf(List<String> aliasNames, JsonNode aliases) {
        TreeSet<String> indices = new TreeSet<>();
        aliases.properties().forEach(index -> {
            if (aliasNames.stream()
                    .anyMatch(name -> index.getValue().path("aliases").has(name))) {
                indices.add(index.getKey());
            }
        });
        return indices;
    }

    /** The aliases that accept writes, from an {@code _alias} response. */
    static TreeSet<String> writableAliases(JsonNode aliases) {
        TreeMap<String, List<Boolean>> flags = new TreeMap<>();
        TreeSet<String> writable = new TreeSet<>();
        aliases.properties()
                .forEach(index -> index.getValue().path("aliases").properties().forEach(alias -> {
                    JsonNode flag = alias.getValue().path("is_write_index");
                    if (flag.asBoolean(false)) {
                        writable.add(alias.getKey());
                    }
                    flags.computeIfAbsent(alias.getKey(), a -> new ArrayList<>())
                            .add(!flag.isMissingNode());
                }));
        // An alias with a single index and no is_write_index flag accepts writes.
        flags.forEach((alias, explicit) -> {
            if (explicit.size() == 1 && !explicit.get(0)) {
                writable.add(alias);
            }
        });
        return writable;
    }
}
