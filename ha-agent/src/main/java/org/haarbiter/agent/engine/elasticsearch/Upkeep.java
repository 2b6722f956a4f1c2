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
import java.util.stream.Collectors;
import org.haarbiter.agent.engine.CertificateEnd;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.http.Rest;
import org.haarbiter.http.RestProblem;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Does the work that no probe and no command may wait for, on a thread of its own. */
final class Upkeep implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(Upkeep.class);

    private static final long CHECK_NANOS = 10_000_000_000L;
    private static final long RETRY_NANOS = 500_000_000;
    private static final long REQUEST_NANOS = 5_000_000_000L;
    private static final int MOST_PARTITIONS = 1_000;
    private static final int MOST_FIGURES = 20;
    private static final int USUAL_RECOVERIES = 4;
    private static final int MOST_SHARDS = 3;
    private static final int FORBIDDEN = 403;
    private static final String ALLOCATION = "cluster.routing.allocation.enable";
    private static final String DURABILITY = "index.translog.durability";

    private final ElasticsearchSettings settings;
    private final Rest rest;
    private final ExecutorService thread;
    private final AtomicBoolean busy = new AtomicBoolean();
    private final Map<String, Endpoint> addresses = new ConcurrentHashMap<>();
    private volatile List<String> partitions = List.of();
    private volatile List<Problem> problems = List.of();
    private volatile List<Problem> obstacles = List.of();
    private volatile List<String> figures = List.of();
    private volatile @Nullable Comparison comparison;
    private volatile String storedMismatch = "";
    private volatile boolean shardsMissing;
    private volatile String missingShards = "";
    private volatile boolean diskFull;
    private volatile String fullestDisk = "";
    private volatile boolean closed;

    /** The indices whose write block the agent has set and not yet removed. Only the upkeep thread uses it. */
    private final TreeSet<String> blockedByAgent = new TreeSet<>();

    // Only the observing thread uses these.
    private long nextCheckNanos = System.nanoTime();
    private long nextExplanationNanos = System.nanoTime();
    private long nextBringUpNanos = System.nanoTime();

    Upkeep(ElasticsearchSettings settings, Rest rest) {
        this.settings = settings;
        this.rest = rest;
        this.thread = Executors.newSingleThreadExecutor(task -> {
            Thread upkeep = new Thread(task, "elasticsearch-upkeep");
            upkeep.setDaemon(true);
            return upkeep;
        });
    }

    /** The request path for the aliases. It uses wildcards, since one missing name would turn the whole answer into an error. */
    static String aliasPath(ElasticsearchSettings settings) {
        return "/_alias/" + settings.aliases().stream().map(name -> name + "*").collect(Collectors.joining(","));
    }

    /** The ids of the checkpoint documents, as JSON strings; empty where none is known. */
    String partitions() {
        return String.join(",", partitions);
    }

    /** Where a node serves clients; null while that isn't known. */
    @Nullable
    Endpoint addressOf(String id) {
        return addresses.get(id);
    }

    /** The problems that the newest check has found. */
    List<Problem> problems() {
        Comparison running = comparison;
        Problem status = running == null ? null : running.status();
        if (status == null) {
            return problems;
        }
        List<Problem> all = new ArrayList<>(problems);
        all.add(status);
        return all;
    }

    /** The reasons why the cluster mustn't be promoted automatically, from the newest check and comparison. */
    List<Problem> obstacles(boolean writable) {
        Comparison running = comparison;
        String mismatch = running == null ? storedMismatch : running.mismatch();
        if (writable || mismatch.isEmpty()) {
            return obstacles;
        }
        List<Problem> all = new ArrayList<>(obstacles);
        all.add(Problem.warning(
                ProblemCode.ES_INDEX_MISMATCH,
                "This cluster differs from the primary and is not promoted automatically: " + mismatch + ".",
                "Give the index the mapping, aliases and documents that it has on the primary."));
        return all;
    }

    /** Figures on the indices' contents, from the newest check. */
    List<String> figures() {
        return figures;
    }

    /**
     * The primary shards that have no node, as text to append to a sentence about missing shards; empty until they are known.
     *
     * @param missing whether any shards are missing now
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

    /** The cluster's priority: 0 while a cluster that has come back isn't known to hold the primary's data. */
    int priority() {
        Comparison running = comparison;
        return running == null || running.passed() ? Observation.USUAL_PRIORITY : 0;
    }

    /** Starts comparing this cluster with the primary. Repeating the call changes nothing. */
    synchronized void compareWith(Endpoint primary) {
        Comparison before = comparison;
        if (before != null && before.primary().equals(primary)) {
            return;
        }
        compareNoMore();
        comparison = new Comparison(settings, rest, primary, () -> storedMismatch);
    }

    /** Ends the comparison and drops its result, which is void once the cluster takes writes, is fenced or was restarted. */
    synchronized void compareNoMore() {
        Comparison before = comparison;
        comparison = null;
        if (before != null) {
            before.stop();
        }
    }

    /** Takes in a probe, and starts a check if one is due. Called on the observing thread. */
    void saw(Looks.Attached node, Cluster now, boolean adopted) {
        storedMismatch = now.mismatch();
        addresses.keySet().retainAll(now.names().keySet());
        boolean unknown = !addresses.keySet().containsAll(now.names().keySet());
        boolean unexplained = (shardsMissing && missingShards.isEmpty()) || (diskFull && fullestDisk.isEmpty());
        long nanos = System.nanoTime();
        if (nanos - (unexplained ? nextExplanationNanos : nextCheckNanos) < 0) {
            return;
        }
        boolean elected = now.elected().equals(node.id());
        if (adopted && elected && now.incarnation().isEmpty()) {
            // It must be brought up first, on the same thread.
            return;
        }
        if (run("checking the cluster", () -> check(elected))) {
            nextCheckNanos = nanos + (unknown || (elected && partitions.isEmpty()) ? RETRY_NANOS : CHECK_NANOS);
            nextExplanationNanos = nanos + RETRY_NANOS;
        }
    }

    private void check(boolean elected) throws RestProblem {
        JsonNode nodes = ask("GET", "/_nodes/http?timeout=1s&filter_path=nodes.*.http.publish_address", "");
        nodes.path("nodes").properties().forEach(node -> {
            String published = node.getValue().at("/http/publish_address").asText("");
            String address = published.substring(published.lastIndexOf('/') + 1);
            try {
                addresses.put(node.getKey(), Endpoint.parse(address));
            } catch (IllegalArgumentException e) {
                LOG.warn("node {} publishes the address {}: {}", node.getKey(), published, e.getMessage());
            }
        });
        if (!elected) {
            problems = List.of();
            return;
        }
        if (shardsMissing) {
            missingShards = shardsWithoutNode();
        }
        if (diskFull) {
            fullestDisk = diskWithLeastRoom();
        }
        List<Problem> found = new ArrayList<>();
        JsonNode own =
                ask("GET", "/_nodes?timeout=1s&flat_settings=true&filter_path=nodes.*.name,nodes.*.settings", "");
        own.path("nodes").properties().forEach(node -> {
            String said = node.getValue()
                    .path("settings")
                    .path(Cluster.INITIAL_RECOVERIES)
                    .asText("");
            if (!said.equals("0")) {
                found.add(Problem.warning(
                        ProblemCode.STARTS_WRITABLE,
                        "Node " + node.getValue().path("name").asText(node.getKey()) + " does not start fenced.",
                        "Write '" + Cluster.INITIAL_RECOVERIES + ": 0' into its elasticsearch.yml."));
            }
        });
        JsonNode aliases = ask("GET", aliasPath(settings), "");
        TreeSet<String> known = new TreeSet<>();
        aliases.forEach(index -> index.path("aliases").fieldNames().forEachRemaining(known::add));
        for (String alias : settings.aliases()) {
            if (!known.contains(alias)) {
                found.add(Problem.warning(
                        ProblemCode.ES_ALIAS_MISSING,
                        "The alias " + alias + ", through which clients must write, does not exist.",
                        "Create it with POST _aliases, or correct server.aliases in the agent's settings."));
            }
        }
        allocation(found);
        Problem ends = CertificateEnd.problem(
                rest.certificateEnd(settings.address()),
                Instant.now(),
                "Renew the file of xpack.security.http.ssl.certificate. Nodes reload it automatically.");
        if (ends != null) {
            found.add(ends);
        }
        if (settings.proving() && settings.user() != null && settings.ca() == null) {
            found.add(Problem.warning(
                    ProblemCode.CONNECTION_NOT_SECURE,
                    "The agent sends its password unencrypted, also to the group's other clusters.",
                    "Enable HTTPS on all nodes, and set server.ca-file in the agents' settings."));
        }
        // First, since without its partitions the cluster has no position, and nobody promotes it.
        obstacles = forgetfulIndices();
        partitions = partitionsThere(found);
        figures = figuresOf(aliases, found);
        problems = List.copyOf(found);
    }

    /** Reports restricted shard allocation. A rolling restart may leave it behind, and it shows only when nodes are lost. */
    private void allocation(List<Problem> found) throws RestProblem {
        JsonNode all = ask("GET", "/_cluster/settings?flat_settings=true&filter_path=persistent,transient", "");
        for (String kind : List.of("transient", "persistent")) {
            String enabled = all.path(kind).path(ALLOCATION).asText("all");
            if (!enabled.equals("all")) {
                found.add(Problem.warning(
                        ProblemCode.UNSAFE_SERVER_SETTING,
                        ALLOCATION + " is " + enabled
                                + " (must be all). The shards of a lost node would not be reallocated.",
                        "Run PUT _cluster/settings {\"" + kind + "\":{\"" + ALLOCATION + "\":null}} on this cluster."));
            }
        }
    }

    /** One problem for each index that loses acknowledged writes in a crash, though the checkpoint says that they are applied. */
    private List<Problem> forgetfulIndices() throws RestProblem {
        JsonNode all;
        try {
            all = ask(
                    "GET",
                    "/" + String.join(",", settings.aliases()) + "," + settings.checkpointIndex() + "/_settings/"
                            + DURABILITY + "?flat_settings=true&ignore_unavailable=true",
                    "");
        } catch (RestProblem e) {
            if (e.status() != FORBIDDEN) {
                throw e;
            }
            return List.of(Problem.warning(
                    ProblemCode.MISSING_PRIVILEGES,
                    "The agent may not read " + DURABILITY + " of its indices: " + e.getMessage() + ".",
                    "Grant the agent's role the privileges that elasticsearch.md lists."));
        }
        List<Problem> found = new ArrayList<>();
        all.properties().forEach(index -> {
            String now = index.getValue().path("settings").path(DURABILITY).asText("request");
            if (!now.equalsIgnoreCase("request")) {
                found.add(Problem.warning(
                        ProblemCode.UNSAFE_SERVER_SETTING,
                        DURABILITY + " of index " + index.getKey() + " is " + now
                                + " (must be request). A crash would lose acknowledged writes.",
                        "Run PUT " + index.getKey() + "/_settings {\"" + DURABILITY
                                + "\":\"request\"} on this cluster."));
            }
        });
        return List.copyOf(found);
    }

    /** The counts of each index behind the aliases, which can be compared with another cluster's. */
    private List<String> figuresOf(JsonNode aliases, List<Problem> found) {
        TreeSet<String> indices = Cluster.behind(settings.aliases(), aliases);
        if (indices.isEmpty()) {
            return List.of();
        }
        JsonNode stats;
        try {
            stats = ask(
                    "GET",
                    "/" + String.join(",", indices)
                            + "/_stats/docs?level=shards&filter_path=indices.*.primaries.docs.count,"
                            + "indices.*.shards.*.routing.primary,indices.*.shards.*.seq_no",
                    "");
        } catch (RestProblem e) {
            found.add(Problem.warning(
                    ProblemCode.ES_INDEX_STATS_UNAVAILABLE,
                    "The agent cannot read the statistics of the indices: " + e.getMessage() + ".",
                    "Check the cluster's health and the privileges of the agent's role."));
            return List.of();
        }
        String counted = " (counted at " + Instant.now().truncatedTo(ChronoUnit.SECONDS) + ")";
        List<String> sentences = new ArrayList<>();
        long furtherDocuments = 0;
        int further = 0;
        for (Map.Entry<String, JsonNode> index : stats.path("indices").properties()) {
            long documents = index.getValue().at("/primaries/docs/count").asLong();
            if (sentences.size() >= MOST_FIGURES) {
                further++;
                furtherDocuments += documents;
                continue;
            }
            long operations = 0;
            long notEverywhere = 0;
            for (JsonNode copies : index.getValue().path("shards")) {
                for (JsonNode copy : copies) {
                    if (copy.at("/routing/primary").asBoolean()) {
                        long newest = copy.at("/seq_no/max_seq_no").asLong(-1);
                        operations += newest + 1;
                        notEverywhere +=
                                newest - copy.at("/seq_no/global_checkpoint").asLong(newest);
                    }
                }
            }
            sentences.add("index " + index.getKey() + ": " + documents + " documents that its last refresh has shown, "
                    + operations + " operations by sequence numbers, " + notEverywhere
                    + " of them not in all copies yet" + counted);
        }
        if (further > 0) {
            sentences.add(further + " further indices: " + furtherDocuments + " documents" + counted);
        }
        return sentences;
    }

    private String shardsWithoutNode() throws RestProblem {
        List<String> found = new ArrayList<>();
        JsonNode all;
        try {
            all = ask("GET", "/_cat/shards?format=json&h=index,shard,prirep,state,unassigned.reason", "");
        } catch (RestProblem e) {
            if (e.kind() != RestProblem.Kind.TOO_LONG) {
                throw e;
            }
            LOG.debug("there are too many shards to name those without a node", e);
            return "";
        }
        for (JsonNode shard : all) {
            if (shard.path("prirep").asText().equals("p")
                    && shard.path("state").asText().equals("UNASSIGNED")) {
                found.add("shard " + shard.path("shard").asText() + " of "
                        + shard.path("index").asText() + ", "
                        + shard.path("unassigned.reason").asText());
            }
        }
        String more = found.size() > MOST_SHARDS ? " and " + (found.size() - MOST_SHARDS) + " more" : "";
        return found.isEmpty()
                ? ""
                : ": " + String.join("; ", found.subList(0, Math.min(MOST_SHARDS, found.size()))) + more;
    }

    private String diskWithLeastRoom() throws RestProblem {
        String found = "";
        double least = 1;
        JsonNode stats = ask("GET", "/_nodes/stats/fs?timeout=1s&filter_path=nodes.*.name,nodes.*.fs.data", "");
        for (JsonNode node : stats.path("nodes")) {
            for (JsonNode disk : node.path("fs").path("data")) {
                long total = disk.path("total_in_bytes").asLong(0);
                long left = disk.path("available_in_bytes").asLong(0);
                if (total > 0 && (double) left / total <= least) {
                    least = (double) left / total;
                    found = String.format(
                            Locale.ROOT,
                            "; fullest is that of node %s, %s: %d MB of %d MB left",
                            node.path("name").asText(),
                            disk.path("path").asText(),
                            left >> 20,
                            total >> 20);
                }
            }
        }
        return found;
    }

    private List<String> partitionsThere(List<Problem> found) {
        try {
            JsonNode hits = ask(
                    "GET",
                    "/" + settings.checkpointIndex() + "/_search?preference=_local&size=" + MOST_PARTITIONS
                            + "&_source=false&filter_path=hits.hits._id",
                    "");
            List<String> ids = new ArrayList<>();
            hits.at("/hits/hits").forEach(hit -> ids.add(hit.path("_id").toString()));
            return List.copyOf(ids);
        } catch (RestProblem e) {
            found.add(Problem.warning(
                    ProblemCode.ES_CHECKPOINT_UNREADABLE,
                    "The agent cannot read the stream's checkpoints from " + settings.checkpointIndex() + ": "
                            + e.getMessage() + ".",
                    "Check that the index exists and that the agent's role may read it."));
            return partitions;
        }
    }

    /**
     * Brings the cluster up after all nodes were down at once: closes it first, then lets its shards come up. Called on the observing
     * thread of the elected node's agent, and only after adoption.
     *
     * @param inService true if shards are already active: no agent has seen the cluster before, or nothing held them back. The cluster
     *     isn't closed then
     */
    void bringUp(Cluster now, boolean inService) {
        long nanos = System.nanoTime();
        // The agents' own order is taken back below, where nothing can be written yet.
        boolean possible = now.stopped().isEmpty() && !(inService && now.readOnly());
        if (!possible || nanos - nextBringUpNanos < 0) {
            return;
        }
        boolean begun = run("bringing the cluster up", () -> {
            JsonNode stored = ask(
                    "GET",
                    "/_cluster/settings?include_defaults=true&filter_path=*." + Cluster.INITIAL_RECOVERIES
                            + ",transient." + Cluster.INCARNATION,
                    "");
            if (!setting(stored, "transient", Cluster.INCARNATION).isMissingNode()) {
                // The probe was older than the previous attempt, and the cluster may have been promoted since.
                return;
            }
            if (!inService) {
                if (now.readOnly()) {
                    // Under it nothing else could be changed, and nothing can be written while no shard is there.
                    put("/_cluster/settings", Orders.readOnly(false));
                }
                Orders.setAliases(settings, rest, false, System.nanoTime() + REQUEST_NANOS);
                turnAwayWhoWaits(now);
            }
            put(
                    "/_cluster/settings",
                    "{\"transient\":{\"" + Cluster.INCARNATION + "\":\"" + now.electedProcess() + "\""
                            + recoveries(stored) + "}}");
            LOG.info(
                    "{}",
                    inService
                            ? "the cluster is known from now on"
                            : "the cluster's shards may come up, closed to clients");
        });
        if (begun) {
            nextBringUpNanos = nanos + RETRY_NANOS;
        }
    }

    /**
     * Rejects the writes that wait for a shard; once refused, they are gone. They found their index through an alias that was open then,
     * and would be admitted as soon as the shard is there.
     */
    private void turnAwayWhoWaits(Cluster now) throws RestProblem {
        TreeSet<String> indices = Cluster.behind(settings.aliases(), ask("GET", aliasPath(settings), ""));
        // An operator's block must stay.
        indices.removeAll(now.blocked().keySet());
        blockedByAgent.addAll(indices);
        if (blockedByAgent.isEmpty()) {
            return;
        }
        String all = String.join(",", blockedByAgent);
        put("/" + all + "/_block/write", "");
        put("/" + all + "/_settings", "{\"index.blocks.write\":null}");
        blockedByAgent.clear();
    }

    /** The JSON member, with a leading comma, that lets primary shards start; empty if the operator's own setting does that already. */
    private static String recoveries(JsonNode stored) {
        int persistent =
                setting(stored, "persistent", Cluster.INITIAL_RECOVERIES).asInt(0);
        if (setting(stored, "transient", Cluster.INITIAL_RECOVERIES).asInt(persistent) > 0) {
            return "";
        }
        // Stored even if this node's own value would do: the next elected node may have 0 in its file.
        int own = setting(stored, "defaults", Cluster.INITIAL_RECOVERIES).asInt(0);
        return ",\"" + Cluster.INITIAL_RECOVERIES + "\":" + (own > 0 ? own : USUAL_RECOVERIES);
    }

    private static JsonNode setting(JsonNode stored, String kind, String name) {
        return stored.at("/" + kind + "/" + name.replace('.', '/'));
    }

    private void put(String path, String body) throws RestProblem {
        Orders.put(settings, rest, path, body, System.nanoTime() + REQUEST_NANOS);
    }

    private JsonNode ask(String method, String path, String body) throws RestProblem {
        return rest.ask(settings.address(), method, path, body, System.nanoTime() + REQUEST_NANOS);
    }

    /** A task that consists of requests. */
    @FunctionalInterface
    private interface Work {
        void run() throws RestProblem;
    }

    /**
     * Starts the work on the upkeep thread.
     *
     * @return false if other work is under way
     */
    private boolean run(String what, Work work) {
        if (closed || !busy.compareAndSet(false, true)) {
            return false;
        }
        try {
            thread.execute(() -> {
                try {
                    work.run();
                } catch (RestProblem e) {
                    LOG.warn("{}: {}", what, e.getMessage());
                } catch (RuntimeException e) {
                    LOG.error("{}: a fault in the agent itself", what, e);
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
        compareNoMore();
        thread.shutdownNow();
    }
}
