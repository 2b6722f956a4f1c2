package org.haarbiter.testkit.server;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.testkit.Polling;
import org.haarbiter.testkit.ServerBinaries;
import org.jspecify.annotations.Nullable;

/**
 * A real Elasticsearch cluster. It is fenced after every full-cluster start: no primary shard is recovered from disk
 * until {@value #START_FENCE} is raised above 0. Until then, reads and writes fail.
 *
 * <p>Clients write through the alias {@value #WRITE_ALIAS}. The stream consumer writes to the newest index behind it.
 * While the alias has no write index, client writes are rejected but the consumer can still write.
 */
public final class ElasticsearchCluster implements DatabaseServer {

    /**
     * The setting that prevents primary shards from starting while it is 0. The value in the configuration file applies
     * until a cluster setting overrides it.
     */
    public static final String START_FENCE = "cluster.routing.allocation.node_initial_primaries_recoveries";

    /** The alias through which clients read and write. */
    public static final String WRITE_ALIAS = "app-writes";

    private static final String INDEX = "app-writes-1";

    private static final int POLL_MILLIS = 20;
    private static final int PROBE_TIMEOUT_MILLIS = 2_000;

    private final String name;
    private final Path directory;
    private final List<ElasticsearchNode> nodes;

    /** An action on one node. */
    private interface NodeAction {
        void apply(ElasticsearchNode node) throws IOException;
    }

    /**
     * Creates a single-host cluster without starting it. The nodes use consecutive HTTP ports, beginning with the port
     * in {@code spec}. Each node's transport port is 100 above its HTTP port.
     *
     * @param size the number of nodes, 1 to 99. A two-node cluster becomes unavailable when it loses its elected
     * master.
     */
    public ElasticsearchCluster(ServerSpec spec, int size) {
        this(spec, size, ServerBinaries.elasticsearch());
    }

    /** The same with this Elasticsearch or OpenSearch. */
    public ElasticsearchCluster(ServerSpec spec, int size, ServerBinaries.Program program) {
        this(spec.name(), spec.directory(), specs(spec, size), program);
    }

    /**
     * Creates a cluster whose nodes may be on separate hosts.
     *
     * @param directory the cluster's root directory
     * @param specs the node specifications; their settings are lines of {@code elasticsearch.yml}
     */
    public ElasticsearchCluster(String name, Path directory, List<ServerSpec> specs) {
        this(name, directory, specs, ServerBinaries.elasticsearch());
    }

    /** The same with this Elasticsearch or OpenSearch. */
    public ElasticsearchCluster(String name, Path directory, List<ServerSpec> specs, ServerBinaries.Program program) {
        this.name = name;
        this.directory = directory;
        this.nodes =
                specs.stream().map(spec -> new ElasticsearchNode(spec, program)).toList();
    }

    private static List<ServerSpec> specs(ServerSpec spec, int size) {
        if (size < 1 || size > 99) {
            throw new IllegalArgumentException(spec.name() + ": " + size + " nodes (must be 1 to 99)");
        }
        List<ServerSpec> specs = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            specs.add(new ServerSpec(
                    spec.name() + "-" + (i + 1),
                    new HostPort(spec.address().host(), spec.address().port() + i),
                    spec.serverId(),
                    spec.directory(),
                    spec.host(),
                    spec.base(),
                    spec.settings()));
        }
        return specs;
    }

    /** The cluster's nodes, whether they run or not. */
    public List<ElasticsearchNode> nodes() {
        return nodes;
    }

    @Override
    public String name() {
        return name;
    }

    /** The HTTP address of the first node. */
    @Override
    public HostPort address() {
        return firstNode().http();
    }

    private ElasticsearchNode firstNode() {
        return nodes.get(0);
    }

    @Override
    public Path socket() {
        throw new UnsupportedOperationException(name + ": Elasticsearch has no Unix socket");
    }

    /** The directory that holds the directories of the nodes. */
    @Override
    public Path dataDir() {
        return directory.toAbsolutePath();
    }

    /** The first node's log. */
    @Override
    public Path errorLog() {
        return firstNode().log();
    }

    @Override
    public long pid() {
        return firstNode().pid();
    }

    /** Whether any node's process exists. */
    @Override
    public boolean isAlive() {
        return nodes.stream().anyMatch(ElasticsearchNode::isAlive);
    }

    @Override
    public void start() throws IOException {
        forAllNodes(node -> {
            node.configure(name, nodes);
            node.start();
        });
    }

    @Override
    public void restart() throws IOException {
        killAndWait();
        start();
    }

    @Override
    public void startEmpty() throws IOException {
        killAndWait();
        forAllNodes(ElasticsearchNode::deleteData);
        start();
    }

    private void killAndWait() throws IOException {
        kill9();
        awaitExit(Duration.ofSeconds(60));
    }

    @Override
    public void kill9() {
        signal(ElasticsearchNode::kill9);
    }

    @Override
    public void terminate() {
        signal(ElasticsearchNode::terminate);
    }

    @Override
    public void freeze() {
        signal(ElasticsearchNode::freeze);
    }

    @Override
    public void thaw() {
        signal(ElasticsearchNode::thaw);
    }

    private void signal(NodeAction action) {
        try {
            forAllNodes(action);
        } catch (IOException e) {
            throw new IllegalStateException(name + ": a node can't be signalled", e);
        }
    }

    /** Runs an action on all nodes in parallel. A failure is thrown only after the action has finished on all nodes. */
    private void forAllNodes(NodeAction action) throws IOException {
        ExecutorService executor = Executors.newFixedThreadPool(nodes.size());
        try {
            List<Future<?>> futures = new ArrayList<>();
            for (ElasticsearchNode node : nodes) {
                futures.add(executor.submit(() -> {
                    action.apply(node);
                    return node;
                }));
            }
            IOException failure = null;
            for (Future<?> future : futures) {
                try {
                    future.get();
                } catch (ExecutionException e) {
                    failure = new IOException(name + ": a node fails: " + e.getCause(), e);
                }
            }
            if (failure != null) {
                throw failure;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for the nodes of " + name, e);
        } finally {
            executor.shutdown();
        }
    }

    /**
     * Waits until all nodes have joined an elected master and the status is not red. Red is accepted while the start
     * fence is in place.
     */
    @Override
    public void awaitReady(Duration timeout) throws IOException {
        await("ready", timeout, () -> {
            JsonNode health = health();
            return health.path("number_of_nodes").asInt() == nodes.size()
                    && isStateRecovered()
                    && (!"red".equals(health.path("status").asText()) || hasStartFence());
        });
    }

    /** Waits until the cluster status is green. */
    public void awaitGreen(Duration timeout) throws IOException {
        await("green", timeout, () -> "green".equals(health().path("status").asText()));
    }

    private JsonNode health() throws IOException {
        return probe("/_cluster/health?timeout=0s&master_timeout=1s");
    }

    /**
     * True if the cluster state has been recovered. Until then, global block 1 rejects requests for settings and
     * indexes.
     */
    private boolean isStateRecovered() throws IOException {
        return !probe("/_cluster/state/blocks?filter_path=blocks.global")
                .path("blocks")
                .path("global")
                .has("1");
    }

    private boolean hasStartFence() throws IOException {
        JsonNode settings = probe("/_cluster/settings?include_defaults=true&filter_path=*." + START_FENCE);
        for (String scope : List.of("transient", "persistent", "defaults")) {
            JsonNode value = settings.at("/" + scope + "/" + START_FENCE.replace('.', '/'));
            if (!value.isMissingNode()) {
                return value.asInt() == 0;
            }
        }
        return false;
    }

    private interface Condition {
        boolean isMet() throws IOException;
    }

    private void await(String description, Duration timeout, Condition condition) throws IOException {
        AtomicBoolean met = new AtomicBoolean();
        AtomicReference<@Nullable IOException> reason = new AtomicReference<>();
        boolean finished = Polling.becomesTrue(timeout, Duration.ofMillis(POLL_MILLIS), () -> {
            try {
                met.set(condition.isMet());
                reason.set(null);
            } catch (IOException e) {
                reason.set(e);
            }
            return met.get() || nodes.stream().noneMatch(ElasticsearchNode::isAlive);
        });
        if (met.get()) {
            return;
        }
        StringBuilder logs = new StringBuilder();
        for (ElasticsearchNode node : nodes) {
            logs.append(node.isAlive() ? "\n" : "\nexited: ")
                    .append(node)
                    .append(":\n")
                    .append(node.logTail());
        }
        throw new IOException(
                this + (finished ? " exited" : " is not " + description + " after " + timeout.toMillis() + " ms")
                        + ". The logs of its nodes end with:" + logs,
                reason.get());
    }

    /** Sends a GET and returns the body of the first successful response. Each node has 2 s to respond. */
    private JsonNode probe(String path) throws IOException {
        return probe("GET", path, "");
    }

    private JsonNode probe(String method, String path, String body) throws IOException {
        IOException lastError = new IOException(this + ": no node runs");
        for (ElasticsearchNode node : nodes) {
            if (node.isAlive()) {
                try {
                    ElasticsearchNode.Response response = node.request(method, path, body, PROBE_TIMEOUT_MILLIS);
                    if (response.isSuccess()) {
                        return response.body();
                    }
                    lastError = new IOException(node + ": " + method + " " + path + ": " + response);
                } catch (IOException e) {
                    lastError = e;
                }
            }
        }
        throw lastError;
    }

    /** The elected master node; throws if no responding node knows of one. */
    public ElasticsearchNode electedMaster() throws IOException {
        JsonNode state =
                probe("/_cluster/state/master_node,nodes?master_timeout=1s&filter_path=master_node,nodes.*.name");
        String elected = state.path("nodes")
                .path(state.path("master_node").asText())
                .path("name")
                .asText();
        return nodes.stream()
                .filter(node -> node.name().equals(elected))
                .findFirst()
                .orElseThrow(
                        () -> new IOException(this + " has elected '" + elected + "' (must be one of " + nodes + ")"));
    }

    @Override
    public void awaitExit(Duration timeout) throws IOException {
        forAllNodes(node -> node.awaitExit(timeout));
    }

    /** Sends a request to each running node in turn until one succeeds. Throws if none does. */
    public JsonNode execute(String method, String path, String body) throws IOException {
        IOException lastError = new IOException(this + ": no node runs");
        for (ElasticsearchNode node : nodes) {
            if (node.isAlive()) {
                try {
                    return node.execute(method, path, body);
                } catch (IOException e) {
                    lastError = e;
                }
            }
        }
        throw lastError;
    }

    /**
     * Creates the application index, with client writes disabled, and the checkpoint index. Skips an index that exists.
     */
    public void provision() throws IOException {
        int replicas = nodes.size() - 1;
        createIndex(INDEX, """
                {"settings": {"number_of_shards": 2, "number_of_replicas": %d},
                 "mappings": {"properties": {"n": {"type": "long"}}},
                 "aliases": {"%s": {"is_write_index": false}}}
                """.formatted(Math.min(1, replicas), WRITE_ALIAS));
        createIndex(MessageStream.CHECKPOINTS, """
                {"settings": {"number_of_shards": 1, "number_of_replicas": %d},
                 "mappings": {"dynamic": false}}
                """.formatted(replicas));
    }

    private void createIndex(String index, String body) throws IOException {
        if (probe("/_cluster/state/metadata/" + index
                        + "?filter_path=metadata.indices.*.state&allow_no_indices=true&ignore_unavailable=true")
                .isEmpty()) {
            // Do not wait for the shards: they cannot start while the cluster is fenced.
            execute("PUT", "/" + index + "?wait_for_active_shards=0", body);
        }
    }

    /** Lets primary shards start, and waits until they have. */
    public void liftStartFence(Duration timeout) throws IOException {
        execute("PUT", "/_cluster/settings", "{\"transient\": {\"" + START_FENCE + "\": 4}}");
        await("unfenced", timeout, this::primariesStarted);
    }

    /**
     * True if all primary shards have started. The cluster status does not show this, because a new index is yellow
     * even before its shards start.
     */
    private boolean primariesStarted() throws IOException {
        for (JsonNode shard : probe("/_cat/shards?format=json&h=prirep,state&master_timeout=1s")) {
            if ("p".equals(shard.path("prirep").asText())
                    && !"STARTED".equals(shard.path("state").asText())) {
                return false;
            }
        }
        return true;
    }

    /** Sets whether clients may write. The stream may write either way. */
    public void setWritable(boolean writable) throws IOException {
        setWritable(INDEX, WRITE_ALIAS, writable);
    }

    /** Sets whether clients may write to the given index through the given alias. */
    public void setWritable(String index, String alias, boolean writable) throws IOException {
        execute("POST", "/_aliases", """
                {"actions": [{"add": {"index": "%s", "alias": "%s", "is_write_index": %s}}]}
                """.formatted(index, alias, writable));
    }

    @Override
    public void provisionReplicaOf(DatabaseServer source) throws IOException {
        // The source is not needed, because the data arrives through the message stream.
        provision();
    }

    @Override
    public void enableWritesManually() throws IOException {
        provision();
        liftStartFence(Duration.ofSeconds(60));
        setWritable(true);
    }

    @Override
    public void replicateManually(DatabaseServer source) throws IOException {
        provision();
        liftStartFence(Duration.ofSeconds(60));
        setWritable(false);
    }

    @Override
    public void close() throws IOException {
        forAllNodes(ElasticsearchNode::close);
    }

    @Override
    public String toString() {
        return name + " at " + address();
    }
}
