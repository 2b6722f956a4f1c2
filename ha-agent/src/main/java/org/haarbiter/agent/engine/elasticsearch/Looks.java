package org.haarbiter.agent.engine.elasticsearch;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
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
import org.haarbiter.agent.engine.probe.Question;
import org.haarbiter.agent.engine.probe.Unanswered;
import org.haarbiter.agent.engine.probe.Watched;
import org.haarbiter.agent.process.DeathWatch;
import org.haarbiter.agent.process.ProcessTable;
import org.haarbiter.agent.process.ServerProcess;
import org.haarbiter.agent.process.WatchedProcess;
import org.haarbiter.http.Rest;
import org.haarbiter.http.RestProblem;
import org.haarbiter.words.Acknowledgements;
import org.haarbiter.words.ClusterNode;
import org.haarbiter.words.Endpoint;
import org.haarbiter.words.Fitness;
import org.haarbiter.words.Problem;
import org.haarbiter.words.ProblemCode;
import org.haarbiter.words.ReplicationStatus;
import org.haarbiter.words.ServerState;
import org.haarbiter.words.ServerStatus;
import org.jspecify.annotations.Nullable;

/** Asks a node how it is, and the elected node also about its cluster. One thread probes; any thread may ask what was seen. */
final class Looks implements Question<Looks.Attached>, AutoCloseable {
    private static final Pattern JAVA = Pattern.compile("java");

    /** A request that hangs is asked again after so long. */
    private static final Duration REQUEST_LIMIT = Duration.ofSeconds(10);

    /** The stream's consumer has to give a sign of life at least this often. */
    static final long STREAM_PATIENCE_MILLIS = 5_000;

    /** The answers of one probe. Only the elected node gives the last three. */
    private record Answers(
            @Nullable JsonNode local,
            Cluster cluster,
            @Nullable JsonNode aliases,
            @Nullable JsonNode health,
            @Nullable JsonNode checkpoints) {}

    /** The process that serves the node. */
    record Attached(ServerProcess process, String id, String name, String version) {}

    private final ElasticsearchSettings settings;
    private final Rest rest;
    private final DeathWatch watch;
    private final Upkeep upkeep;
    private final Checkpoints checkpoints = new Checkpoints();
    private final Watched<Attached> watched;

    private volatile @Nullable Cluster cluster;

    /** The newest probe's answer to {@code _alias}; null while another node is elected. */
    private volatile @Nullable JsonNode aliases;

    /** The source that the cluster was told to follow; null if it hasn't been told yet. */
    private volatile @Nullable Endpoint source;

    private volatile boolean acknowledging = true;
    private volatile boolean sealed;
    private volatile boolean adopted;
    private volatile boolean shardsHeld;

    // Only the observing thread uses these.
    private @Nullable CompletableFuture<Answers> outstanding;

    private long masterlessNanos;

    /**
     * Stands in for the incarnation before adoption, when the agent may not store one. The same value is stored afterwards, so adoption
     * doesn't look like a restart.
     */
    private String provisionalIncarnation = "";

    /** The node has been part of a cluster with an elected node since its process began. */
    private boolean joined;

    Looks(ElasticsearchSettings settings, Rest rest, DeathWatch watch, Upkeep upkeep) {
        this.settings = settings;
        this.rest = rest;
        this.watch = watch;
        this.upkeep = upkeep;
        // A Java process always gets processor time, also while it hangs: that earns it no longer limit.
        this.watched = new Watched<>(settings.address(), this, settings.hungMillis(), settings.hungMillis());
    }

    Watched<Attached> watched() {
        return watched;
    }

    /** The cluster's state as last seen; null before the first probe. */
    @Nullable
    Cluster cluster() {
        return cluster;
    }

    /** This node is the elected one, as far as was last seen. */
    boolean elected() {
        Attached node = watched.server();
        Cluster seen = cluster;
        return node != null && seen != null && seen.elected().equals(node.id());
    }

    @Nullable
    JsonNode aliases() {
        return aliases;
    }

    /** Allows probes to store the incarnation and to start the shards. */
    void markAdopted() {
        adopted = true;
    }

    /** True if the last probe found no active primary shard, and no agent had released them. */
    boolean shardsHeld() {
        return shardsHeld;
    }

    /** The stored incarnation, or the provisional one while it is valid; otherwise empty. */
    private String incarnation(Cluster now) {
        return now.incarnation().isEmpty() && provisionalIncarnation.equals(now.electedProcess())
                ? provisionalIncarnation
                : now.incarnation();
    }

    void follows(@Nullable Endpoint now, boolean acknowledges) {
        source = now;
        acknowledging = acknowledges;
        sealed = false;
    }

    void sealed() {
        sealed = true;
    }

    @Override
    public WatchedProcess process(Attached node) {
        return node.process();
    }

    @Override
    public void send() {
        outstanding = begin();
    }

    @Override
    public Observation read(long deadlineNanos) throws Unanswered {
        CompletableFuture<Answers> asked = Objects.requireNonNull(outstanding);
        Answers answers;
        try {
            answers = Rest.await(asked, deadlineNanos, "a look at the cluster");
        } catch (RestProblem e) {
            if (e.kind() == RestProblem.Kind.NO_ANSWER && asked.isCompletedExceptionally()) {
                send();
            }
            throw unanswered(e);
        }
        if (answers.local() != null) {
            adopt(answers.local());
        }
        return seen(answers);
    }

    private CompletableFuture<Answers> begin() {
        Attached known = watched.server();
        CompletableFuture<@Nullable JsonNode> local =
                known == null || known.process().end() != null
                        ? get("/_nodes/_local?filter_path=nodes.*.name,nodes.*.version,nodes.*.jvm.pid")
                        : CompletableFuture.completedFuture(null);
        Cluster before = cluster;
        CompletableFuture<Cluster> whole = local.thenCompose(identity -> get(Cluster.path(settings.checkpointIndex()))
                .thenCombine(
                        get(Cluster.SETTINGS_PATH).handle((said, failure) -> failure == null ? said : null),
                        (state, said) -> Cluster.of(state, said, before)));
        return local.thenCombine(whole, (identity, now) -> {
                    String id = identity == null ? known == null ? "" : known.id() : idOf(identity);
                    return now.elected().equals(id) && !id.isEmpty()
                            ? ofCluster(identity, now)
                            : CompletableFuture.completedFuture(new Answers(identity, now, null, null, null));
                })
                .thenCompose(answers -> answers);
    }

    private CompletableFuture<Answers> ofCluster(@Nullable JsonNode identity, Cluster now) {
        CompletableFuture<JsonNode> aliases = get(Upkeep.aliasPath(settings));
        CompletableFuture<JsonNode> health = get("/_cluster/health?local=true&timeout=0s&filter_path=status,"
                + "unassigned_primary_shards,active_primary_shards,number_of_nodes");
        String ids = upkeep.partitions();
        CompletableFuture<@Nullable JsonNode> documents = ids.isEmpty()
                ? CompletableFuture.completedFuture(null)
                // Without its shard, as after a restart of all nodes, this says what it can't read.
                : rest.send(
                                settings.address(),
                                "POST",
                                Checkpoints.path(settings),
                                Checkpoints.request(ids),
                                // Only this may need another node: one that hangs says nothing about this one.
                                Duration.ofMillis(settings.hungMillis() / 2))
                        .handle((found, failure) -> failure == null ? found : null);
        return aliases.thenCombine(health, (a, h) -> new Answers(identity, now, a, h, null))
                .thenCombine(
                        documents, (a, docs) -> new Answers(a.local(), a.cluster(), a.aliases(), a.health(), docs));
    }

    private CompletableFuture<JsonNode> get(String path) {
        return rest.send(settings.address(), "GET", path, "", REQUEST_LIMIT);
    }

    private static String idOf(JsonNode local) {
        var ids = local.path("nodes").fieldNames();
        return ids.hasNext() ? ids.next() : "";
    }

    /** Finds the process that has answered. */
    private void adopt(JsonNode local) throws Unanswered {
        String id = idOf(local);
        JsonNode node = local.path("nodes").path(id);
        int pid = node.path("jvm").path("pid").asInt(0);
        try {
            ServerProcess process = ServerProcess.of(pid);
            // A pid from another namespace may be that of a proxy or service manager here, which listens at the port
            // too.
            if (!ProcessTable.runs(pid, JAVA)
                    || !process.listensAt(settings.address().port(), "elasticsearch")) {
                process.close();
                throw Unanswered.refused(
                        ServerState.UNKNOWN,
                        "process " + pid + ", which the node names as its own, is not a JVM that listens at "
                                + settings.address() + " (must be the node's: does it have process ids of its own?)");
            }
            watched.attach(new Attached(
                    process,
                    id,
                    node.path("name").asText(id),
                    node.path("version").asText("")));
            source = null;
            sealed = false;
            joined = false;
            masterlessNanos = 0;
            upkeep.compareNoMore();
            watch.watch(process);
        } catch (IOException e) {
            throw Unanswered.refused(ServerState.UNKNOWN, "the process of the node isn't known: " + e.getMessage());
        }
    }

    private Observation seen(Answers answers) {
        Attached node = Objects.requireNonNull(watched.server());
        Cluster now = answers.cluster();
        Cluster before = cluster;
        String incarnationBefore = before == null ? "" : incarnation(before);
        boolean mayChange = adopted;
        if (!now.incarnation().isEmpty()) {
            provisionalIncarnation = "";
        } else if (!mayChange) {
            provisionalIncarnation = now.electedProcess();
        }
        if (before != null && !incarnationBefore.equals(incarnation(now))) {
            // All its nodes were down at once: what they hadn't written to disk yet is gone.
            upkeep.compareNoMore();
        }
        cluster = now;
        aliases = answers.aliases();

        long nanos = System.nanoTime();
        upkeep.saw(node, now, mayChange);
        if (now.elected().isEmpty()) {
            masterlessNanos = masterlessNanos == 0 ? nanos : masterlessNanos;
            long without = (nanos - masterlessNanos) / 1_000_000;
            String detail = "its cluster has had no elected node for " + without + " ms";
            ServerState state = without < settings.electionMillis() ? ServerState.RUNNING : ServerState.HUNG;
            // It takes no writes then, and would again with the next one: that one's agent sees to it.
            return observation(node, now, joined ? state : ServerState.STARTING, detail, false, List.of());
        }
        masterlessNanos = 0;
        joined = true;
        JsonNode health = answers.health();
        JsonNode present = answers.aliases();
        if (!now.elected().equals(node.id()) || health == null || present == null) {
            return observation(node, now, ServerState.RUNNING, "", false, upkeep.problems());
        }
        if (answers.checkpoints() != null) {
            checkpoints.saw(answers.checkpoints().path("docs"), nanos);
        }
        TreeSet<String> open = Cluster.open(present);
        open.retainAll(settings.aliases());
        int primaries = health.path("active_primary_shards").asInt(0);
        // OpenSearch doesn't count them.
        int missing = health.path("unassigned_primary_shards")
                .asInt(health.path("status").asText().equals("red") ? 1 : 0);
        boolean held = now.incarnation().isEmpty() && primaries == 0;
        shardsHeld = held;
        if (mayChange && now.recovered() && now.incarnation().isEmpty()) {
            upkeep.bringUp(now, primaries > 0);
        }
        ServerState state = ServerState.RUNNING;
        String detail = "";
        List<Problem> problems = new ArrayList<>(upkeep.problems());
        boolean takesWrites = !open.isEmpty() && !now.readOnly() && now.recovered() && !held;
        TreeSet<String> served = Cluster.behind(settings.aliases(), present);
        // A cluster that somebody had made read-only before any agent knew it can't be given an incarnation.
        boolean known = !incarnation(now).isEmpty() || (now.unchangeable() && primaries > 0);
        if (!now.recovered() || !known) {
            state = ServerState.STARTING;
            detail = !now.stopped().isEmpty()
                    ? detail(stopped(now))
                    : primaries == 0 ? "its shards aren't there yet" : "its agent is making itself known";
        } else {
            List<Problem> refusals = refusals(now, served, takesWrites);
            List<String> troubles = new ArrayList<>(withoutNode(held ? 0 : missing));
            // Under the arbiter's own order neither Elasticsearch nor a person can take them back: it must be let in
            // first.
            if (now.readOnly()) {
                problems.addAll(refusals);
            } else {
                refusals.forEach(refusal -> troubles.add(detail(refusal)));
            }
            detail = String.join("; ", troubles);
            state = detail.isEmpty() ? ServerState.RUNNING : ServerState.REFUSING;
        }
        if (held && !mayChange) {
            problems.add(Problem.warning(
                    ProblemCode.ES_SHARDS_NOT_STARTED,
                    "No primary shard is active, and the agent does not start them before the group is adopted.",
                    "Name the primary with hactl promote, or raise " + Cluster.INITIAL_RECOVERIES
                            + " with a transient cluster setting."));
        }
        watched.told(takesWrites);
        long heard = checkpoints.heardMillis(nanos);
        if (!takesWrites && !now.readOnly() && (heard < 0 || heard > STREAM_PATIENCE_MILLIS)) {
            problems.add(Problem.warning(
                    ProblemCode.ES_CHECKPOINT_STALE,
                    heard < 0
                            ? "The stream's consumer has written no checkpoint to " + settings.checkpointIndex() + "."
                            : "The stream's consumer has not written a checkpoint to " + settings.checkpointIndex()
                                    + " for " + heard + " ms (the limit is " + STREAM_PATIENCE_MILLIS + " ms).",
                    "Start the consumer, or check its log."));
        }
        return observation(node, now, state, detail, takesWrites, problems)
                .withFitness(Fitness.UNKNOWN
                        .withObstacles(upkeep.obstacles(takesWrites))
                        .withRefusesReaders(!Collections.disjoint(served, now.unreadable())));
    }

    private List<String> withoutNode(int shards) {
        String which = upkeep.missingShards(shards > 0);
        return shards == 0
                ? List.of()
                : List.of(shards + " primary shard(s) are unassigned" + which
                        + " (GET _cluster/allocation/explain says why)");
    }

    /** A problem as the evidence for the server's state. */
    private static String detail(Problem problem) {
        return problem.message() + " " + problem.remedy();
    }

    private static Problem stopped(Cluster now) {
        return Problem.warning(
                ProblemCode.ES_INDEX_BLOCKED,
                "A cluster block rejects all writes: " + now.stopped() + ".",
                "Run PUT _cluster/settings with null for " + Cluster.READ_ONLY_ALLOW_DELETE + ".");
    }

    /** The reasons why indices refuse writes, other than missing shards and the agents' own write block. */
    private List<Problem> refusals(Cluster now, TreeSet<String> served, boolean open) {
        TreeSet<String> ours = new TreeSet<>(served);
        ours.add(settings.checkpointIndex());
        List<Problem> refusals = new ArrayList<>();
        if (!now.stopped().isEmpty()) {
            refusals.add(stopped(now));
        }
        TreeSet<String> flooded = new TreeSet<>(now.flooded());
        flooded.retainAll(ours);
        String disk = upkeep.fullestDisk(!flooded.isEmpty());
        if (!flooded.isEmpty()) {
            refusals.add(Problem.warning(
                    ProblemCode.DISK_FULL,
                    "A disk has passed the flood-stage watermark, so " + flooded + " reject writes" + disk + ".",
                    "Free space on that disk; Elasticsearch then accepts writes again."
                            + (open ? " Meanwhile hactl promote can move the clients to another cluster." : "")));
        }
        now.blocked().forEach((index, block) -> {
            if (ours.contains(index)) {
                refusals.add(Problem.warning(
                        ProblemCode.ES_INDEX_BLOCKED,
                        "Index " + index + " has a block: " + block + ".",
                        "Run PUT " + index + "/_settings with null for that block under index.blocks."));
            }
        });
        return refusals;
    }

    private Observation observation(
            Attached node, Cluster now, ServerState state, String detail, boolean writable, List<Problem> found) {
        List<Problem> problems = new ArrayList<>(found);
        Problem unkillable = node.process().killProblem();
        if (unkillable != null) {
            problems.add(unkillable);
        }
        long nanos = System.nanoTime();
        long heard = checkpoints.heardMillis(nanos);
        boolean fed = heard >= 0 && heard <= STREAM_PATIENCE_MILLIS;
        String applied = checkpoints.applied();
        boolean receiving = source != null && !sealed;
        long term = now.elected().equals(node.id()) ? Math.max(1, now.term()) : 0;
        String incarnation = incarnation(now);
        String whole = incarnation.isEmpty() ? "" : now.uuid() + "/" + incarnation;
        return new Observation(
                new ServerStatus(
                        state,
                        detail,
                        node.process().instance() + "/" + incarnation,
                        now.uuid(),
                        node.version(),
                        writable),
                new ReplicationStatus(
                        writable ? null : source,
                        receiving,
                        receiving && fed,
                        writable || !fed ? applied : checkpoints.ends(),
                        applied,
                        checkpoints.lagMillis(nanos),
                        checkpoints.askedMillis(nanos)),
                new Acknowledgements(-1, 0, 0),
                acknowledging,
                problems,
                false,
                upkeep.priority(),
                new ClusterNode(
                        node.name(), term, whole, addresses(node, now), term > 0 ? upkeep.figures() : List.of()),
                Fitness.UNKNOWN,
                true,
                false,
                0);
    }

    private TreeMap<String, Endpoint> addresses(Attached node, Cluster now) {
        TreeMap<String, Endpoint> addresses = new TreeMap<>();
        now.names().forEach((id, name) -> {
            Endpoint address = upkeep.addressOf(id);
            if (address != null) {
                addresses.put(name, address);
            }
        });
        addresses.put(node.name(), settings.address());
        return addresses;
    }

    private Unanswered unanswered(RestProblem e) {
        if (e.kind() == RestProblem.Kind.NO_ANSWER) {
            return Unanswered.silent("the node at " + settings.address() + " hasn't answered yet");
        }
        if (e.kind() == RestProblem.Kind.LOST) {
            boolean mayBeTls = settings.ca() == null && watched.server() == null;
            return Unanswered.lost("can't connect to " + settings.address() + ": " + e.getMessage()
                    + (mayBeTls ? " (where nodes speak HTTPS, ca-file is missing)" : ""));
        }
        return e.status() == 401 || e.status() == 403
                ? Unanswered.loginRefused(
                        ServerState.UNKNOWN,
                        "the node doesn't let the agent in as " + settings.user() + " (" + e.getMessage()
                                + "): check user, password and privileges (docs/elasticsearch.md)")
                : Unanswered.refused(null, "the node answers with an error: " + e.getMessage());
    }

    @Override
    public void drop() {
        outstanding = null;
    }

    @Override
    public void recheck() {
        watch.recheck();
    }

    @Override
    public long sourceHeardMillis(Observation last) {
        return checkpoints.askedMillis(System.nanoTime());
    }

    @Override
    public void close() {
        Attached known = watched.server();
        if (known != null) {
            known.process().close();
        }
    }
}
