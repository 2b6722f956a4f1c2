package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.CertificateExpiry;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.ResourceUsage;
import org.haarbiter.common.os.DaemonThreads;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs, on its own thread, the background work that must not delay a probe or a command. */
final class ElasticsearchHousekeeper implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ElasticsearchHousekeeper.class);

    private static final long CHECK_INTERVAL_NANOS = 10_000_000_000L;
    private static final long RETRY_NANOS = 500_000_000;
    private static final long REQUEST_TIMEOUT_NANOS = 5_000_000_000L;
    private static final int MAX_PARTITIONS = 1_000;
    private static final int MAX_INDEX_STATS = 20;
    private static final int DEFAULT_RECOVERIES = 4;
    private static final int MAX_LISTED_SHARDS = 3;
    private static final int FORBIDDEN = 403;
    private static final String DATA_STREAM_PREFIX = ".ds-";
    private static final String ALLOCATION = "cluster.routing.allocation.enable";
    private static final String DURABILITY = "index.translog.durability";

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final ExecutorService executor;
    private final Lock rolloverLock = new ReentrantLock();
    private final AtomicBoolean busy = new AtomicBoolean();
    private final Map<String, HostPort> addresses = new ConcurrentHashMap<>();
    private volatile List<String> partitions = List.of();
    private volatile List<Problem> problems = List.of();
    private volatile List<Problem> blockers = List.of();
    private volatile List<String> indexStats = List.of();
    private volatile @Nullable ConsistencyCheck comparison;
    private volatile String storedMismatch = "";
    private volatile boolean shardsMissing;
    private volatile String missingShards = "";
    private volatile boolean diskFull;
    private volatile boolean electedNode;
    private volatile String fullestDisk = "";
    private volatile boolean closed;

    /** The indices whose write block the agent has set and not yet removed. Confined to the housekeeping thread. */
    private final TreeSet<String> blockedByAgent = new TreeSet<>();

    /** Confined to the housekeeping thread. */
    private @Nullable Problem accountProblem;

    // Confined to the probe thread.
    private long nextCheckNanos = System.nanoTime();
    private long nextDiagnosisNanos = System.nanoTime();
    private long nextStartupNanos = System.nanoTime();

    ElasticsearchHousekeeper(ElasticsearchSettings settings, JsonHttpClient client) {
        this.settings = settings;
        this.client = client;
        this.executor = Executors.newSingleThreadExecutor(DaemonThreads.factory("elasticsearch-housekeeper"));
    }

    /** The request path for the aliases. Uses wildcards, since one missing name would fail the entire request. */
    static String aliasPath(ElasticsearchSettings settings) {
        return "/_alias/" + settings.aliases().stream().map(name -> name + "*").collect(Collectors.joining(","));
    }

    /** The ids of the checkpoint documents, as JSON strings; empty if none is known. */
    String partitions() {
        return String.join(",", partitions);
    }

    /** A node's client address; null while unknown. */
    @Nullable
    HostPort addressOf(String id) {
        return addresses.get(id);
    }

    /** The problems found by the latest check. */
    List<Problem> problems() {
        ConsistencyCheck activeCheck = comparison;
        Problem status = activeCheck == null ? null : activeCheck.status();
        if (status == null) {
            return problems;
        }
        List<Problem> all = new ArrayList<>(problems);
        all.add(status);
        return all;
    }

    /** The promotion blockers from the latest check and comparison. */
    List<Problem> blockers(boolean writable) {
        ConsistencyCheck activeCheck = comparison;
        String mismatch = activeCheck == null ? storedMismatch : activeCheck.mismatch();
        if (writable || mismatch.isEmpty()) {
            return blockers;
        }
        List<Problem> all = new ArrayList<>(blockers);
        all.add(Problem.warning(
                ProblemCode.ES_INDEX_MISMATCH,
                "This cluster differs from the primary and is not promoted automatically: " + mismatch + ".",
                "Give the index the mapping, aliases and documents that it has on the primary."));
        return all;
    }

    /** Index statistics from the latest check. */
    List<String> indexStats() {
        return indexStats;
    }

    /**
     * The unassigned primary shards, as text to append to a message about missing shards; empty until they are known.
     *
     * @param missing whether any shards are currently missing
     */
    String missingShards(boolean missing) {
        shardsMissing = missing;
        missingShards = missing ? missingShards : "";
        return missingShards;
    }

    /** The node with the fullest disk, as text to append when a full disk blocks writes; empty until it is known. */
    String fullestDisk(boolean full) {
        diskFull = full;
        fullestDisk = full ? fullestDisk : "";
        return fullestDisk;
    }

    /** The cluster's priority: 0 until a rejoined cluster is verified to have the primary's data. */
    int priority() {
        ConsistencyCheck activeCheck = comparison;
        return activeCheck == null || activeCheck.passed() ? Observation.DEFAULT_PRIORITY : 0;
    }

    /** Starts comparing this cluster with the primary. Idempotent. */
    synchronized void startComparison(HostPort primary) {
        ConsistencyCheck before = comparison;
        if (before != null && before.primary().equals(primary)) {
            return;
        }
        stopComparison();
        comparison = new ConsistencyCheck(settings, client, primary, () -> storedMismatch, rolloverLock);
    }

    /**
     * Held while a rollover of the primary is repeated here. A promotion takes it, so that it finds the newest index.
     */
    Lock rolloverLock() {
        return rolloverLock;
    }

    /**
     * Stops the comparison and discards its result, which is invalid once the cluster is writable, fenced or restarted.
     */
    synchronized void stopComparison() {
        ConsistencyCheck before = comparison;
        comparison = null;
        if (before != null) {
            before.stop();
        }
    }

    /** Processes a probe, and starts a check if one is due. Called on the probe thread. */
    void onProbe(ElasticsearchProbe.NodeProcess node, ElasticsearchClusterState state, boolean adopted) {
        storedMismatch = state.mismatch();
        boolean elected = state.electedNodeId().equals(node.id());
        electedNode = elected;
        addresses.keySet().retainAll(state.nodeNames().keySet());
        boolean addressesMissing =
                !addresses.keySet().containsAll(state.nodeNames().keySet());
        boolean needsDiagnosis = (shardsMissing && missingShards.isEmpty()) || (diskFull && fullestDisk.isEmpty());
        long nanos = System.nanoTime();
        if (nanos - (needsDiagnosis || addressesMissing ? nextDiagnosisNanos : nextCheckNanos) < 0) {
            return;
        }
        if (adopted && elected && state.incarnation().isEmpty()) {
            // startShards must run first, and it uses the same executor.
            return;
        }
        if (submit("checking the cluster", () -> check(elected))) {
            nextCheckNanos = nanos + (elected && partitions.isEmpty() ? RETRY_NANOS : CHECK_INTERVAL_NANOS);
            nextDiagnosisNanos = nanos + RETRY_NANOS;
        }
    }

    private void check(boolean elected) throws HttpClientException {
        JsonNode nodes = request("GET", "/_nodes/http?timeout=1s&filter_path=nodes.*.http.publish_address", "");
        nodes.path("nodes").properties().forEach(node -> {
            String published = node.getValue().at("/http/publish_address").asText("");
            String address = published.substring(published.lastIndexOf('/') + 1);
            try {
                addresses.put(node.getKey(), HostPort.parse(address));
            } catch (IllegalArgumentException e) {
                LOG.warn("node {} publishes the address {}: {}", node.getKey(), published, e.getMessage());
            }
        });
        List<Problem> found = new ArrayList<>();
        if (!elected) {
            // Each node has its own file realm, and any may be elected after a restart.
            checkAccount(found);
            problems = List.copyOf(found);
            return;
        }
        if (shardsMissing) {
            missingShards = describeUnassignedShards();
        }
        if (diskFull) {
            fullestDisk = describeFullestDisk();
        }
        JsonNode nodeSettings =
                request("GET", "/_nodes?timeout=1s&flat_settings=true&filter_path=nodes.*.name,nodes.*.settings", "");
        nodeSettings.path("nodes").properties().forEach(node -> {
            String value = node.getValue()
                    .path("settings")
                    .path(ElasticsearchClusterState.INITIAL_RECOVERIES)
                    .asText("");
            if (!value.equals("0")) {
                found.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        "Node " + node.getValue().path("name").asText(node.getKey()) + " does not start fenced.",
                        "Write '" + ElasticsearchClusterState.INITIAL_RECOVERIES + ": 0' into its elasticsearch.yml."));
            }
        });
        JsonNode aliases = request("GET", aliasPath(settings), "");
        TreeSet<String> existingAliases = new TreeSet<>();
        aliases.forEach(index -> index.path("aliases").fieldNames().forEachRemaining(existingAliases::add));
        for (String alias : settings.aliases()) {
            if (!existingAliases.contains(alias)) {
                found.add(Problem.warning(
                        ProblemCode.ES_ALIAS_MISSING,
                        "The alias " + alias + ", through which clients must write, does not exist.",
                        "Create it with POST _aliases, or correct server.aliases in the agent's settings."));
            }
        }
        checkIndexKinds(found);
        checkAllocation(found);
        checkAccount(found);
        Problem expiry = CertificateExpiry.problem(
                client.certificateValidity(settings.address()),
                Instant.now(),
                "Renew the file of xpack.security.http.ssl.certificate. Nodes reload it automatically.");
        if (expiry != null) {
            found.add(expiry);
        }
        if (settings.secure() && settings.user() != null && settings.ca() == null) {
            found.add(Problem.warning(
                    ProblemCode.CONNECTION_NOT_SECURE,
                    "The agent sends its password unencrypted, also to the group's other clusters.",
                    "Enable HTTPS on all nodes, and set server.ca-file in the agents' settings."));
        }
        // Set the blockers before the partitions: until those are known, the cluster has no position and cannot be
        // promoted.
        blockers = checkDurability();
        partitions = readPartitions(found);
        indexStats = readIndexStats(aliases, found);
        problems = List.copyOf(found);
    }

    /** Reports the data streams and the ISM policies behind the group's names. */
    private void checkIndexKinds(List<Problem> found) throws HttpClientException {
        JsonNode indices = request(
                        "GET",
                        "/_cluster/state/metadata/" + String.join(",", settings.aliases())
                                + "?local=true&ignore_unavailable=true&filter_path=metadata.indices.*.state,"
                                + "metadata.indices.*.settings.index.plugins.index_state_management",
                        "")
                .at("/metadata/indices");
        indices.properties().stream()
                .filter(index -> index.getKey().startsWith(DATA_STREAM_PREFIX))
                .findFirst()
                .ifPresent(index -> found.add(Problem.warning(
                        ProblemCode.ES_INDEX_NOT_PROTECTED,
                        "Index " + index.getKey() + " belongs to a data stream. The arbiter can neither move a data"
                                + " stream's writes to one cluster nor compare its documents.",
                        "Use an alias of ordinary indices, and correct server.aliases in the agent's settings.")));
        indices.properties().stream()
                .filter(index -> index.getValue().at("/settings/index/plugins").has("index_state_management"))
                .findFirst()
                .ifPresent(index -> found.add(Problem.info(
                        ProblemCode.ES_INDEX_NOT_PROTECTED,
                        "ISM manages index " + index.getKey() + ". The agent does not compare ISM policies, so it"
                                + " notices a shorter retention on a backup only after an index is deleted there.",
                        "Install the same policy on every cluster.")));
    }

    /** Keeps the last result while the security index is unavailable, which must not hold up the other checks. */
    private void checkAccount(List<Problem> found) {
        try {
            accountProblem = new AccountCheck(settings, client).run();
        } catch (HttpClientException e) {
            LOG.debug("checking the agent's account", e);
        }
        if (accountProblem != null) {
            found.add(accountProblem);
        }
    }

    /**
     * Reports restricted shard allocation. A rolling restart may leave it set, and it has no visible effect until a
     * node is lost.
     */
    private void checkAllocation(List<Problem> found) throws HttpClientException {
        JsonNode clusterSettings =
                request("GET", "/_cluster/settings?flat_settings=true&filter_path=persistent,transient", "");
        for (String scope : List.of("transient", "persistent")) {
            String enabled = clusterSettings.path(scope).path(ALLOCATION).asText("all");
            if (!enabled.equals("all")) {
                found.add(Problem.warning(
                        ProblemCode.UNSAFE_SERVER_SETTING,
                        ALLOCATION + " is " + enabled
                                + " (must be all). The shards of a lost node would not be reallocated.",
                        "Run PUT _cluster/settings {\"" + scope + "\":{\"" + ALLOCATION
                                + "\":null}} on this cluster."));
            }
        }
    }

    /**
     * One problem for each index that would lose acknowledged writes in a crash, although the checkpoint marks them as
     * applied.
     */
    private List<Problem> checkDurability() throws HttpClientException {
        JsonNode response;
        try {
            response = request(
                    "GET",
                    "/" + String.join(",", settings.aliases()) + "," + settings.checkpointIndex() + "/_settings/"
                            + DURABILITY + "?flat_settings=true&ignore_unavailable=true",
                    "");
        } catch (HttpClientException e) {
            if (e.status() != FORBIDDEN) {
                throw e;
            }
            return List.of(Problem.warning(
                    ProblemCode.MISSING_PRIVILEGES,
                    "The agent may not read " + DURABILITY + " of its indices: " + e.getMessage() + ".",
                    "Grant the agent's role the privileges that docs/how-to/elasticsearch.md lists."));
        }
        List<Problem> found = new ArrayList<>();
        response.properties().forEach(index -> {
            String durability =
                    index.getValue().path("settings").path(DURABILITY).asText("request");
            if (!durability.equalsIgnoreCase("request")) {
                found.add(Problem.warning(
                        ProblemCode.UNSAFE_SERVER_SETTING,
                        DURABILITY + " of index " + index.getKey() + " is " + durability
                                + " (must be request). A crash would lose acknowledged writes.",
                        "Run PUT " + index.getKey() + "/_settings {\"" + DURABILITY
                                + "\":\"request\"} on this cluster."));
            }
        });
        return List.copyOf(found);
    }

    /** The counts of each index behind the aliases, for comparison with another cluster's. */
    private List<String> readIndexStats(JsonNode aliases, List<Problem> found) {
        TreeSet<String> indices = ElasticsearchClusterState.indicesOf(settings.aliases(), aliases);
        if (indices.isEmpty()) {
            return List.of();
        }
        JsonNode stats;
        try {
            stats = request(
                    "GET",
                    "/" + String.join(",", indices)
                            + "/_stats/docs?level=shards&filter_path=indices.*.primaries.docs.count,"
                            + "indices.*.shards.*.routing.primary,indices.*.shards.*.seq_no",
                    "");
        } catch (HttpClientException e) {
            found.add(Problem.warning(
                    ProblemCode.SERVER_QUERY_FAILED,
                    "The agent cannot read the statistics of the indices: " + e.getMessage() + ".",
                    "Check the cluster's health and the privileges of the agent's role."));
            return List.of();
        }
        String timestampSuffix = " (counted at " + Instant.now().truncatedTo(ChronoUnit.SECONDS) + ")";
        List<String> messages = new ArrayList<>();
        long omittedDocuments = 0;
        int omitted = 0;
        for (Map.Entry<String, JsonNode> index : stats.path("indices").properties()) {
            long documents = index.getValue().at("/primaries/docs/count").asLong();
            if (messages.size() >= MAX_INDEX_STATS) {
                omitted++;
                omittedDocuments += documents;
                continue;
            }
            long operations = 0;
            long unreplicated = 0;
            for (JsonNode copies : index.getValue().path("shards")) {
                for (JsonNode copy : copies) {
                    if (copy.at("/routing/primary").asBoolean()) {
                        long maxSeqNo = copy.at("/seq_no/max_seq_no").asLong(-1);
                        operations += maxSeqNo + 1;
                        unreplicated +=
                                maxSeqNo - copy.at("/seq_no/global_checkpoint").asLong(maxSeqNo);
                    }
                }
            }
            messages.add("index " + index.getKey() + ": " + documents + " documents as of its last refresh, "
                    + operations + " operations by sequence numbers, " + unreplicated
                    + " of them not yet in all shard copies" + timestampSuffix);
        }
        if (omitted > 0) {
            messages.add(omitted + " further indices: " + omittedDocuments + " documents" + timestampSuffix);
        }
        return messages;
    }

    private String describeUnassignedShards() throws HttpClientException {
        List<String> found = new ArrayList<>();
        JsonNode shards;
        try {
            shards = request("GET", "/_cat/shards?format=json&h=index,shard,prirep,state,unassigned.reason", "");
        } catch (HttpClientException e) {
            if (e.kind() != HttpClientException.Kind.TOO_LONG) {
                throw e;
            }
            LOG.debug("too many shards to list the unassigned ones", e);
            return "";
        }
        for (JsonNode shard : shards) {
            if (shard.path("prirep").asText().equals("p")
                    && shard.path("state").asText().equals("UNASSIGNED")) {
                found.add("shard " + shard.path("shard").asText() + " of "
                        + shard.path("index").asText() + ", "
                        + shard.path("unassigned.reason").asText());
            }
        }
        String more = found.size() > MAX_LISTED_SHARDS ? " and " + (found.size() - MAX_LISTED_SHARDS) + " more" : "";
        return found.isEmpty()
                ? ""
                : ": " + String.join("; ", found.subList(0, Math.min(MAX_LISTED_SHARDS, found.size()))) + more;
    }

    /** A data path of a node. */
    private record Disk(String node, String path, long availableBytes, long totalBytes) {
        ResourceUsage usage() {
            return new ResourceUsage(ResourceUsage.Resource.DISK, Math.max(0, totalBytes - availableBytes), totalBytes);
        }
    }

    private @Nullable Disk findFullestDisk() throws HttpClientException {
        Disk fullest = null;
        JsonNode stats = request("GET", "/_nodes/stats/fs?timeout=1s&filter_path=nodes.*.name,nodes.*.fs.data", "");
        for (JsonNode node : stats.path("nodes")) {
            for (JsonNode data : node.path("fs").path("data")) {
                Disk disk = new Disk(
                        node.path("name").asText(),
                        data.path("path").asText(),
                        data.path("available_in_bytes").asLong(0),
                        data.path("total_in_bytes").asLong(0));
                if (disk.totalBytes() > 0
                        && (fullest == null
                                || disk.usage().ratio() >= fullest.usage().ratio())) {
                    fullest = disk;
                }
            }
        }
        return fullest;
    }

    private String describeFullestDisk() throws HttpClientException {
        Disk disk = findFullestDisk();
        return disk == null
                ? ""
                : String.format(
                        Locale.ROOT,
                        "; the fullest disk is on node %s, %s: %d MB of %d MB left",
                        disk.node(),
                        disk.path(),
                        disk.availableBytes() >> 20,
                        disk.totalBytes() >> 20);
    }

    /**
     * The usage of the cluster's fullest disk; empty unless this is the elected node, which reports for the cluster.
     * Blocks.
     */
    List<ResourceUsage> measureUsage() throws HttpClientException {
        Disk disk = electedNode ? findFullestDisk() : null;
        return disk == null ? List.of() : List.of(disk.usage());
    }

    private List<String> readPartitions(List<Problem> found) {
        try {
            JsonNode hits = request(
                    "GET",
                    "/" + settings.checkpointIndex() + "/_search?preference=_local&size=" + MAX_PARTITIONS
                            + "&_source=false&filter_path=hits.hits._id",
                    "");
            List<String> ids = new ArrayList<>();
            hits.at("/hits/hits").forEach(hit -> ids.add(hit.path("_id").toString()));
            return List.copyOf(ids);
        } catch (HttpClientException e) {
            found.add(Problem.warning(
                    ProblemCode.ES_CHECKPOINT_UNREADABLE,
                    "The agent cannot read the stream's checkpoints from " + settings.checkpointIndex() + ": "
                            + e.getMessage() + ".",
                    "Check that the index exists and that the agent's role may read it."));
            return partitions;
        }
    }

    /**
     * Starts the cluster after a full restart: disables client writes, then allows the shards to start. Called on the
     * probe thread of the elected node's agent, and only after adoption.
     *
     * @param inService true if shards are already active, because no agent has seen the cluster before or nothing held
     *     them back. Writes are then not disabled
     */
    void startShards(ElasticsearchClusterState state, boolean inService) {
        long nanos = System.nanoTime();
        // The agents' own block is removed below, while no write is possible yet.
        boolean possible = state.otherWriteBlock().isEmpty() && !(inService && state.readOnly());
        if (!possible || nanos - nextStartupNanos < 0) {
            return;
        }
        boolean submitted = submit("starting the cluster's shards", () -> {
            JsonNode stored = request(
                    "GET",
                    "/_cluster/settings?include_defaults=true&filter_path=*."
                            + ElasticsearchClusterState.INITIAL_RECOVERIES + ",transient."
                            + ElasticsearchClusterState.INCARNATION,
                    "");
            if (!setting(stored, "transient", ElasticsearchClusterState.INCARNATION)
                    .isMissingNode()) {
                // The probe was older than the previous attempt, and the cluster may have been promoted since.
                return;
            }
            if (!inService) {
                if (state.readOnly()) {
                    // The block prevents all other changes. Removing it is safe, since no shard is active to accept a
                    // write.
                    put("/_cluster/settings", ElasticsearchOperations.readOnlyBody(false));
                }
                ElasticsearchOperations.setAliasesWritable(
                        settings, client, false, System.nanoTime() + REQUEST_TIMEOUT_NANOS);
                rejectPendingWrites(state);
            }
            put(
                    "/_cluster/settings",
                    "{\"transient\":{\"" + ElasticsearchClusterState.INCARNATION + "\":\"" + state.electedEphemeralId()
                            + "\"" + recoveriesSetting(stored) + "}}");
            LOG.info(
                    "{}",
                    inService
                            ? "stored the cluster's incarnation"
                            : "allowed the cluster's shards to start, with client writes disabled");
        });
        if (submitted) {
            nextStartupNanos = nanos + RETRY_NANOS;
        }
    }

    /**
     * Rejects the writes that are waiting for a shard. They resolved their index through an alias that was writable at
     * the time, and would be admitted as soon as the shard starts.
     */
    private void rejectPendingWrites(ElasticsearchClusterState state) throws HttpClientException {
        TreeSet<String> indices =
                ElasticsearchClusterState.indicesOf(settings.aliases(), request("GET", aliasPath(settings), ""));
        // An operator's block must stay.
        indices.removeAll(state.blockedIndices().keySet());
        blockedByAgent.addAll(indices);
        if (blockedByAgent.isEmpty()) {
            return;
        }
        String indexList = String.join(",", blockedByAgent);
        put("/" + indexList + "/_block/write", "");
        put("/" + indexList + "/_settings", "{\"index.blocks.write\":null}");
        blockedByAgent.clear();
    }

    /**
     * The JSON member, with a leading comma, that lets primary shards start; empty if the operator's own setting does
     * that already.
     */
    private static String recoveriesSetting(JsonNode stored) {
        int persistent = setting(stored, "persistent", ElasticsearchClusterState.INITIAL_RECOVERIES)
                .asInt(0);
        if (setting(stored, "transient", ElasticsearchClusterState.INITIAL_RECOVERIES)
                        .asInt(persistent)
                > 0) {
            return "";
        }
        // Store it even if this node's own value is sufficient: the next elected node may have 0 in its file.
        int nodeDefault = setting(stored, "defaults", ElasticsearchClusterState.INITIAL_RECOVERIES)
                .asInt(0);
        // A value that replaces 0 outlasts a release, because no new index could start without it.
        String copied =
                nodeDefault > 0 ? ",\"" + ElasticsearchClusterState.COPIED_RECOVERIES + "\":" + nodeDefault : "";
        return copied + ",\"" + ElasticsearchClusterState.INITIAL_RECOVERIES + "\":"
                + (nodeDefault > 0 ? nodeDefault : DEFAULT_RECOVERIES);
    }

    private static JsonNode setting(JsonNode stored, String scope, String name) {
        return stored.at("/" + scope + "/" + name.replace('.', '/'));
    }

    private void put(String path, String body) throws HttpClientException {
        ElasticsearchOperations.put(settings, client, path, body, System.nanoTime() + REQUEST_TIMEOUT_NANOS);
    }

    private JsonNode request(String method, String path, String body) throws HttpClientException {
        return client.request(settings.address(), method, path, body, System.nanoTime() + REQUEST_TIMEOUT_NANOS);
    }

    /** A task that consists of requests. */
    @FunctionalInterface
    private interface Task {
        void run() throws HttpClientException;
    }

    /**
     * Starts the task on the housekeeping thread.
     *
     * @return false if another task is running
     */
    private boolean submit(String description, Task action) {
        if (closed || !busy.compareAndSet(false, true)) {
            return false;
        }
        try {
            executor.execute(() -> {
                try {
                    action.run();
                } catch (HttpClientException e) {
                    LOG.warn("{}: {}", description, e.getMessage());
                } catch (RuntimeException e) {
                    LOG.error("{}: internal error in the agent", description, e);
                } finally {
                    busy.set(false);
                }
            });
            return true;
        } catch (RejectedExecutionException e) {
            busy.set(false);
            return false;
        }
    }

    @Override
    public void close() {
        closed = true;
        stopComparison();
        executor.shutdownNow();
    }
}
