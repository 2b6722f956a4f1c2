package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.probe.ProbeException;
import org.haarbiter.agent.engine.probe.ServerMonitor;
import org.haarbiter.agent.engine.probe.ServerProbe;
import org.haarbiter.agent.process.ExitHandler;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.common.http.HttpClientException;
import org.haarbiter.common.http.JsonHttpClient;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.haarbiter.common.model.text.ErrorText;
import org.jspecify.annotations.Nullable;

/** Probes a node and, if it is the elected node, its cluster. One thread probes; any thread may read the results. */
final class ElasticsearchProbe implements ServerProbe<ElasticsearchProbe.NodeProcess> {
    private static final Pattern JAVA = Pattern.compile("java");

    /**
     * A node that is not frozen may be collecting garbage or waiting for its disk, and gets this many probe timeouts.
     */
    private static final int WAITING_FACTOR = 4;

    private static final int CONNECT_TIMEOUT_MILLIS = 100;

    /** A hung request is retried after this time. */
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(10);

    /** The maximum interval between checkpoint writes by the stream's consumer. */
    static final long CONSUMER_TIMEOUT_MILLIS = 5_000;

    /** The responses of one probe. The last three are present only on the elected node. */
    private record Responses(
            @Nullable JsonNode local,
            ElasticsearchClusterState cluster,
            @Nullable JsonNode aliases,
            @Nullable JsonNode health,
            @Nullable JsonNode checkpoints) {}

    /** The node and its process. */
    record NodeProcess(ServerProcess process, String id, String name, String version) {}

    private final ElasticsearchSettings settings;
    private final JsonHttpClient client;
    private final ExitHandler exitHandler;
    private final ElasticsearchHousekeeper housekeeper;
    private final Checkpoints checkpoints = new Checkpoints();
    private final ServerMonitor<NodeProcess> monitor;

    private volatile @Nullable ElasticsearchClusterState cluster;

    /** The latest probe's {@code _alias} response; null while another node is elected. */
    private volatile @Nullable JsonNode aliases;

    /** The source from the last follow command; null if there has been none. */
    private volatile @Nullable HostPort source;

    private volatile boolean sendsAcks = true;
    private volatile boolean sealed;
    private volatile boolean adopted;
    private volatile boolean shardsHeld;

    // Confined to the probe thread.
    private @Nullable CompletableFuture<Responses> outstanding;
    private long sentNanos;

    private final ElectionMonitor election;

    /**
     * Substitutes for the incarnation before adoption, when the agent may not store one. The same value is stored
     * later, so adoption does not look like a restart.
     */
    private String provisionalIncarnation = "";

    /** True if the node has been in a cluster with an elected node since its process started. */
    private boolean joined;

    ElasticsearchProbe(
            ElasticsearchSettings settings,
            JsonHttpClient client,
            ExitHandler exitHandler,
            ElasticsearchHousekeeper housekeeper) {
        this.settings = settings;
        this.client = client;
        this.exitHandler = exitHandler;
        this.housekeeper = housekeeper;
        this.election = new ElectionMonitor(settings, client, housekeeper::addressOf);
        int waitingMillis = WAITING_FACTOR * settings.probeTimeoutMillis();
        this.monitor = new ServerMonitor<>(
                settings.address(), this, settings.probeTimeoutMillis(), waitingMillis, waitingMillis);
    }

    ServerMonitor<NodeProcess> monitor() {
        return monitor;
    }

    /** The cluster's state as last seen; null before the first probe. */
    @Nullable
    ElasticsearchClusterState cluster() {
        return cluster;
    }

    /** True if this node was the elected node at the last probe. */
    boolean isElected() {
        NodeProcess node = monitor.server();
        ElasticsearchClusterState state = cluster;
        return node != null && state != null && state.electedNodeId().equals(node.id());
    }

    @Nullable
    JsonNode aliases() {
        return aliases;
    }

    /** Allows probes to store the incarnation and to start the shards. */
    void markAdopted() {
        adopted = true;
    }

    void markReleased() {
        adopted = false;
        setSource(null, true);
    }

    /** True if the last probe found no active primary shard, and no agent had released them. */
    boolean shardsHeld() {
        return shardsHeld;
    }

    /** The stored incarnation, or the provisional one while it is valid; otherwise empty. */
    private String incarnation(ElasticsearchClusterState clusterState) {
        return clusterState.incarnation().isEmpty() && provisionalIncarnation.equals(clusterState.electedEphemeralId())
                ? provisionalIncarnation
                : clusterState.incarnation();
    }

    void setSource(@Nullable HostPort newSource, boolean acks) {
        source = newSource;
        sendsAcks = acks;
        sealed = false;
    }

    void markSealed() {
        sealed = true;
    }

    @Override
    public WatchedProcess process(NodeProcess node) {
        return node.process();
    }

    @Override
    public void send() {
        sentNanos = System.nanoTime();
        outstanding = sendRequests();
    }

    @Override
    public void awaitResponse(long deadlineNanos) throws ProbeException {
        CompletableFuture<Responses> future = Objects.requireNonNull(outstanding);
        try {
            JsonHttpClient.await(future, deadlineNanos, "the cluster probe");
        } catch (HttpClientException e) {
            // The failure of a completed request is left to read().
            if (!future.isDone()) {
                throw toProbeException(e);
            }
        }
    }

    @Override
    public Observation read(long deadlineNanos) throws ProbeException {
        CompletableFuture<Responses> future = Objects.requireNonNull(outstanding);
        Responses responses;
        try {
            responses = JsonHttpClient.await(future, deadlineNanos, "the cluster probe");
        } catch (HttpClientException e) {
            if (e.kind() == HttpClientException.Kind.TIMEOUT && future.isCompletedExceptionally()) {
                send();
            }
            throw toProbeException(e);
        }
        if (responses.local() != null) {
            attachProcess(responses.local());
        }
        return toObservation(responses);
    }

    private CompletableFuture<Responses> sendRequests() {
        NodeProcess known = monitor.server();
        CompletableFuture<@Nullable JsonNode> local =
                known == null || known.process().exitReason() != null
                        ? get("/_nodes/_local?filter_path=nodes.*.name,nodes.*.version,nodes.*.jvm.pid")
                        : CompletableFuture.completedFuture(null);
        ElasticsearchClusterState before = cluster;
        CompletableFuture<ElasticsearchClusterState> stateFuture =
                local.thenCompose(identity -> get(ElasticsearchClusterState.path(settings.checkpointIndex()))
                        .thenCombine(
                                get(ElasticsearchClusterState.SETTINGS_PATH)
                                        .handle((clusterSettings, failure) -> failure == null ? clusterSettings : null),
                                (state, clusterSettings) ->
                                        ElasticsearchClusterState.of(state, clusterSettings, before)));
        return local.thenCombine(stateFuture, (identity, clusterState) -> {
                    String id = identity == null ? known == null ? "" : known.id() : idOf(identity);
                    return clusterState.electedNodeId().equals(id) && !id.isEmpty()
                            ? queryCluster(identity, clusterState)
                            : CompletableFuture.completedFuture(
                                    new Responses(identity, clusterState, null, null, null));
                })
                .thenCompose(responses -> responses);
    }

    private CompletableFuture<Responses> queryCluster(
            @Nullable JsonNode identity, ElasticsearchClusterState clusterState) {
        CompletableFuture<JsonNode> aliases = get(ElasticsearchHousekeeper.aliasPath(settings));
        CompletableFuture<JsonNode> health = get("/_cluster/health?local=true&timeout=0s&filter_path=status,"
                + "unassigned_primary_shards,active_primary_shards,number_of_nodes");
        String ids = housekeeper.partitions();
        CompletableFuture<@Nullable JsonNode> documents = ids.isEmpty()
                ? CompletableFuture.completedFuture(null)
                // If the shard is unavailable, as after a full restart, the response lists the documents that cannot be
                // read.
                : client.send(
                                settings.address(),
                                "POST",
                                Checkpoints.path(settings),
                                Checkpoints.requestBody(ids),
                                // Only this request may involve another node, whose hang must not count against this
                                // one.
                                Duration.ofMillis(settings.probeTimeoutMillis() / 2))
                        .handle((found, failure) -> failure == null ? found : null);
        return aliases.thenCombine(health, (a, h) -> new Responses(identity, clusterState, a, h, null))
                .thenCombine(
                        documents, (a, docs) -> new Responses(a.local(), a.cluster(), a.aliases(), a.health(), docs));
    }

    private CompletableFuture<JsonNode> get(String path) {
        return client.send(settings.address(), "GET", path, "", REQUEST_TIMEOUT);
    }

    private static String idOf(JsonNode local) {
        var ids = local.path("nodes").fieldNames();
        return ids.hasNext() ? ids.next() : "";
    }

    /** Identifies the process that responded. */
    private void attachProcess(JsonNode local) throws ProbeException {
        String id = idOf(local);
        JsonNode node = local.path("nodes").path(id);
        int pid = node.path("jvm").path("pid").asInt(0);
        try {
            ServerProcess process = ServerProcess.of(pid);
            // A pid from another namespace may belong to a local proxy or service manager that also listens on the
            // port.
            if (!ProcessTable.isRunning(pid, JAVA)
                    || !process.listensAt(settings.address().port(), "elasticsearch")) {
                process.close();
                throw lockedOut("process " + pid + ", which the node reports as its own, is not a JVM that listens at "
                        + settings.address() + " (check whether the node runs in a separate PID namespace)");
            }
            monitor.attach(new NodeProcess(
                    process,
                    id,
                    node.path("name").asText(id),
                    node.path("version").asText("")));
            source = null;
            sealed = false;
            joined = false;
            election.reset();
            housekeeper.stopComparison();
            exitHandler.watch(process);
        } catch (IOException e) {
            throw lockedOut("cannot identify the node's process: " + ErrorText.of(e));
        }
    }

    private Observation toObservation(Responses responses) {
        NodeProcess node = Objects.requireNonNull(monitor.server());
        ElasticsearchClusterState clusterState = responses.cluster();
        ElasticsearchClusterState before = cluster;
        String incarnationBefore = before == null ? "" : incarnation(before);
        boolean mayChange = adopted;
        if (!clusterState.incarnation().isEmpty()) {
            provisionalIncarnation = "";
        } else if (!mayChange) {
            provisionalIncarnation = clusterState.electedEphemeralId();
        }
        if (before != null && !incarnationBefore.equals(incarnation(clusterState))) {
            // A full cluster restart loses data that was not yet written to disk.
            housekeeper.stopComparison();
        }
        cluster = clusterState;
        aliases = responses.aliases();

        long nanos = System.nanoTime();
        housekeeper.onProbe(node, clusterState, mayChange);
        if (clusterState.electedNodeId().isEmpty()) {
            long masterlessMillis = election.onNoElectedNode(clusterState, nanos);
            String detail = "its cluster has had no elected node for " + masterlessMillis + " ms";
            ServerState state = election.hasFailed(clusterState, nanos) ? ServerState.HUNG : ServerState.RUNNING;
            // The cluster accepts no writes until the next election; the agent of the node elected then is responsible
            // for it.
            return observation(node, clusterState, joined ? state : ServerState.STARTING, detail, false, List.of());
        }
        election.reset();
        joined = true;
        JsonNode health = responses.health();
        JsonNode aliasResponse = responses.aliases();
        if (!clusterState.electedNodeId().equals(node.id()) || health == null || aliasResponse == null) {
            return observation(node, clusterState, ServerState.RUNNING, "", false, housekeeper.problems());
        }
        if (responses.checkpoints() != null) {
            checkpoints.update(responses.checkpoints().path("docs"), sentNanos, nanos);
        }
        TreeSet<String> writableAliases = ElasticsearchClusterState.writableAliases(aliasResponse);
        writableAliases.retainAll(settings.aliases());
        int primaries = health.path("active_primary_shards").asInt(0);
        // OpenSearch does not report this count.
        int missing = health.path("unassigned_primary_shards")
                .asInt(health.path("status").asText().equals("red") ? 1 : 0);
        boolean shardsOnHold = clusterState.incarnation().isEmpty() && primaries == 0;
        shardsHeld = shardsOnHold;
        if (mayChange && clusterState.recovered() && clusterState.incarnation().isEmpty()) {
            housekeeper.startShards(clusterState, primaries > 0);
        }
        ServerState state = ServerState.RUNNING;
        String detail = "";
        List<Problem> problems = new ArrayList<>(housekeeper.problems());
        boolean writable =
                !writableAliases.isEmpty() && !clusterState.readOnly() && clusterState.recovered() && !shardsOnHold;
        TreeSet<String> servedIndices = ElasticsearchClusterState.indicesOf(settings.aliases(), aliasResponse);
        // An incarnation cannot be stored in a cluster that an operator made read-only before any agent saw it.
        boolean identified = !incarnation(clusterState).isEmpty() || (clusterState.hasWriteBlock() && primaries > 0);
        if (!clusterState.recovered() || !identified) {
            state = ServerState.STARTING;
            detail = !clusterState.otherWriteBlock().isEmpty()
                    ? detail(writeBlockProblem(clusterState))
                    : primaries == 0
                            ? "its shards have not started yet"
                            : "its agent is storing the cluster's incarnation";
        } else {
            List<Problem> rejections = rejections(clusterState, aliasResponse, writable);
            List<String> causes = new ArrayList<>(describeUnassigned(shardsOnHold ? 0 : missing));
            // Under the arbiter's own block, neither Elasticsearch nor an operator can remove the other blocks, so the
            // cluster must be allowed to rejoin first.
            if (clusterState.readOnly()) {
                problems.addAll(rejections);
            } else {
                rejections.forEach(rejection -> causes.add(detail(rejection)));
            }
            detail = String.join("; ", causes);
            state = detail.isEmpty() ? ServerState.RUNNING : ServerState.BLOCKED;
        }
        if (shardsOnHold && !mayChange) {
            problems.add(Problem.warning(
                    ProblemCode.ES_SHARDS_NOT_STARTED,
                    "No primary shard is active, and the agent does not start them before the group is adopted.",
                    "Choose the primary with 'hactl promote', or raise " + ElasticsearchClusterState.INITIAL_RECOVERIES
                            + " with a transient cluster setting."));
        }
        monitor.recordWritable(writable);
        long checkpointAgeMillis = checkpoints.lastSeenMillis(nanos);
        if (!writable
                && !clusterState.readOnly()
                && (checkpointAgeMillis < 0 || checkpointAgeMillis > CONSUMER_TIMEOUT_MILLIS)) {
            problems.add(Problem.warning(
                    ProblemCode.ES_CHECKPOINT_STALE,
                    checkpointAgeMillis < 0
                            ? "The stream's consumer has written no checkpoint to " + settings.checkpointIndex() + "."
                            : "The stream's consumer has not written a checkpoint to " + settings.checkpointIndex()
                                    + " for " + checkpointAgeMillis + " ms (the limit is " + CONSUMER_TIMEOUT_MILLIS
                                    + " ms).",
                    "Start the consumer, or check its log."));
        }
        return observation(node, clusterState, state, detail, writable, problems)
                .withChecks(CheckResults.NONE
                        .withBlockers(housekeeper.blockers(writable))
                        .withRejectsReads(!Collections.disjoint(servedIndices, clusterState.unreadableIndices())));
    }

    private List<String> describeUnassigned(int shards) {
        String details = housekeeper.missingShards(shards > 0);
        return shards == 0
                ? List.of()
                : List.of(shards + " primary shard(s) are unassigned" + details
                        + " (see GET _cluster/allocation/explain)");
    }

    /** Formats a problem as the detail of the server's state. */
    private static String detail(Problem problem) {
        return problem.message() + " " + problem.remedy();
    }

    private static Problem writeBlockProblem(ElasticsearchClusterState clusterState) {
        return Problem.warning(
                ProblemCode.ES_INDEX_BLOCKED,
                "A cluster block rejects all writes: " + clusterState.otherWriteBlock() + ".",
                "Run PUT _cluster/settings with null for " + ElasticsearchClusterState.READ_ONLY_ALLOW_DELETE + ".");
    }

    /** The reasons why indices reject writes, other than missing shards and the agents' own write block. */
    private List<Problem> rejections(ElasticsearchClusterState clusterState, JsonNode aliasResponse, boolean writable) {
        TreeSet<String> managedIndices = ElasticsearchClusterState.indicesOf(settings.aliases(), aliasResponse);
        managedIndices.add(settings.checkpointIndex());
        List<Problem> rejections = new ArrayList<>();
        if (!clusterState.otherWriteBlock().isEmpty()) {
            rejections.add(writeBlockProblem(clusterState));
        }
        TreeSet<String> flooded = new TreeSet<>(clusterState.floodStageIndices());
        flooded.retainAll(managedIndices);
        String disk = housekeeper.fullestDisk(!flooded.isEmpty());
        if (!flooded.isEmpty()) {
            rejections.add(Problem.warning(
                    ProblemCode.DISK_FULL,
                    "A disk has passed the flood-stage watermark, so " + flooded + " reject writes" + disk + ".",
                    "Free space on that disk; Elasticsearch then accepts writes again."
                            + (writable ? " Meanwhile 'hactl promote' can move the clients to another cluster." : "")));
        }
        clusterState.blockedIndices().forEach((index, block) -> {
            // Lifecycle management blocks writes to the indices that it has rolled over.
            if (managedIndices.contains(index)
                    && (index.equals(settings.checkpointIndex())
                            || clusterState.unreadableIndices().contains(index)
                            || ElasticsearchOperations.writeIndices(settings.aliases(), aliasResponse)
                                    .contains(index))) {
                rejections.add(Problem.warning(
                        ProblemCode.ES_INDEX_BLOCKED,
                        "Index " + index + " has a block: " + block + ".",
                        "Run PUT " + index + "/_settings with null for that block under index.blocks."));
            }
        });
        return rejections;
    }

    private Observation observation(
            NodeProcess node,
            ElasticsearchClusterState clusterState,
            ServerState state,
            String detail,
            boolean writable,
            List<Problem> found) {
        List<Problem> problems = new ArrayList<>(found);
        Problem killProblem = node.process().killProblem();
        if (killProblem != null) {
            problems.add(killProblem);
        }
        long nanos = System.nanoTime();
        long checkpointAgeMillis = checkpoints.lastSeenMillis(nanos);
        boolean consumerAlive = checkpointAgeMillis >= 0 && checkpointAgeMillis <= CONSUMER_TIMEOUT_MILLIS;
        boolean reportsEnd = consumerAlive && !writable;
        String applied = checkpoints.applied();
        boolean receiving = source != null && !sealed;
        long term = clusterState.electedNodeId().equals(node.id()) ? Math.max(1, clusterState.term()) : 0;
        String incarnation = incarnation(clusterState);
        String clusterInstance = incarnation.isEmpty() ? "" : clusterState.uuid() + "/" + incarnation;
        return new Observation(
                new ServerStatus(
                        state,
                        detail,
                        node.process().instance() + "/" + incarnation,
                        clusterState.uuid(),
                        node.version(),
                        writable),
                new ReplicationStatus(
                        writable ? null : source,
                        receiving,
                        receiving && consumerAlive,
                        reportsEnd ? checkpoints.ends() : applied,
                        applied,
                        checkpoints.lagMillis(nanos),
                        // Without the end in the report, its age would vouch for a position that is short of it.
                        reportsEnd || checkpoints.pendingMessages() == 0 ? checkpoints.endAgeMillis(nanos) : -1),
                new AckStatus(-1, 0, 0),
                sendsAcks,
                problems,
                ObservedData.VALID,
                housekeeper.priority(),
                new ClusterNode(
                        node.name(),
                        term,
                        clusterInstance,
                        addresses(node, clusterState),
                        term > 0 ? housekeeper.indexStats() : List.of()),
                CheckResults.NONE,
                true,
                "",
                0,
                ReplicationThreads.NONE,
                false);
    }

    private TreeMap<String, HostPort> addresses(NodeProcess node, ElasticsearchClusterState clusterState) {
        TreeMap<String, HostPort> addresses = new TreeMap<>();
        clusterState.nodeNames().forEach((id, name) -> {
            HostPort address = housekeeper.addressOf(id);
            if (address != null) {
                addresses.put(name, address);
            }
        });
        addresses.put(node.name(), settings.address());
        return addresses;
    }

    private ProbeException toProbeException(HttpClientException e) {
        if (e.kind() == HttpClientException.Kind.TIMEOUT) {
            String message = "the node at " + settings.address() + " has not responded yet";
            // It may serve its clients meanwhile, and a rejection can take longer than the lease.
            return monitor.server() == null && isUnidentifiedNodeListening()
                    ? ProbeException.loginPending(message)
                    : ProbeException.timeout(message);
        }
        if (e.status() == 401 || e.status() == 403) {
            return lockedOut("the node denies access to the agent as " + settings.user() + " (" + e.getMessage()
                    + "): check user, password and privileges. After a restart of all nodes, only an account of the"
                    + " file realm with a role in roles.yml can log in (docs/how-to/elasticsearch.md)");
        }
        boolean unidentified = isUnidentifiedNodeListening();
        if (e.kind() == HttpClientException.Kind.CONNECTION_LOST) {
            String message = "cannot connect to " + settings.address() + ": " + e.getMessage()
                    + (unidentified && settings.ca() == null ? " (if the nodes use HTTPS, ca-file is missing)" : "");
            return unidentified ? lockedOut(message) : ProbeException.connectionLost(message);
        }
        String message = "the node returned an error: " + e.getMessage();
        return unidentified ? lockedOut(message) : ProbeException.rejected(null, message);
    }

    /** The failure for a node that runs, and may accept writes, but that this agent cannot fence. */
    private ProbeException lockedOut(String message) {
        return ProbeException.loginRejected(
                monitor.server() == null ? ServerState.INACCESSIBLE : ServerState.UNKNOWN, message);
    }

    /**
     * True if a process other than the known one accepts connections, such as a node that was restarted with another
     * certificate.
     */
    private boolean isUnidentifiedNodeListening() {
        NodeProcess known = monitor.server();
        if (known != null && !known.process().hasFullyExited()) {
            return false;
        }
        try (Socket socket = new Socket()) {
            socket.connect(
                    new InetSocketAddress(
                            settings.address().host(), settings.address().port()),
                    CONNECT_TIMEOUT_MILLIS);
            return true;
        } catch (IOException e) {
            // The probe's own failure describes the cause.
            return false;
        }
    }

    @Override
    public void disconnect() {
        outstanding = null;
    }

    @Override
    public void recheckProcess() {
        exitHandler.recheck();
    }

    @Override
    public long sourceLastSeenMillis(Observation last) {
        return last.sourceLastSeenMillis() < 0 ? -1 : checkpoints.endAgeMillis(System.nanoTime());
    }
}
