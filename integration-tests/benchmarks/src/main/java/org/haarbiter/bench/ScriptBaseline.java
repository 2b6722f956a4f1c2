package org.haarbiter.bench;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.haarbiter.agent.daemon.AgentSettings;
import org.haarbiter.agent.engine.Engine;
import org.haarbiter.agent.engine.EngineException;
import org.haarbiter.agent.engine.FollowRequest;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.PromoteRequest;
import org.haarbiter.common.model.position.Position;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.testkit.cluster.FailoverRun;
import org.haarbiter.testkit.cluster.HaSystem;
import org.haarbiter.testkit.cluster.TestCluster;
import org.haarbiter.testkit.server.DatabaseServer;
import org.haarbiter.testkit.workload.WriteWorkload;
import org.jspecify.annotations.Nullable;

/**
 * A minimal failover script for one group on one machine, used as a baseline. It keeps connections to all servers, and
 * fails over as soon as the primary's process exits. It has no quorum, leases, log or DNS updates, so two instances
 * would cause split brain. Its failover time is the lower bound set by the servers, clients and machine; any time above
 * that is the arbiter's overhead.
 */
final class ScriptBaseline implements HaSystem, AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final Duration PROBE_TIMEOUT = Duration.ofMillis(500);
    private static final long PROBE_INTERVAL_NANOS = 100_000_000;

    private final TestCluster cluster;
    private final TreeMap<String, Node> nodes = new TreeMap<>();
    private final SortedMap<String, Double> phases = new TreeMap<>();
    private volatile boolean closed;
    private volatile String primary;
    private volatile @Nullable String failure;
    private long epoch = 1_000;

    /** A server and its engine. Commands run on a dedicated thread, separate from the probes. */
    private static final class Node {
        final DatabaseServer server;
        final Engine engine;
        final ExecutorService executor = Executors.newSingleThreadExecutor(task -> {
            Thread thread = new Thread(task, "script");
            thread.setDaemon(true);
            return thread;
        });
        volatile @Nullable Observation observation;

        Node(DatabaseServer server, Engine engine) {
            this.server = server;
            this.engine = engine;
        }

        Position position(String text) {
            return engine.capabilities().protocol().parse(text);
        }
    }

    /** An operation to run on an engine. */
    private interface EngineCommand<T> {
        @Nullable
        T execute(Engine engine) throws EngineException;
    }

    private ScriptBaseline(TestCluster cluster, DatabaseServer primary) {
        this.cluster = cluster;
        this.primary = primary.name();
    }

    /** Stops the test cluster's arbiter, and starts the baseline script in its place. */
    static ScriptBaseline start(TestCluster cluster, DatabaseServer primary) throws IOException {
        cluster.stopArbiter();
        ScriptBaseline baseline = new ScriptBaseline(cluster, primary);
        for (DatabaseServer server : cluster.servers().group().servers()) {
            Path settings =
                    cluster.spec().workDir().resolve("agent-" + server.name()).resolve("ha-agent.yaml");
            Node node = new Node(server, AgentSettings.read(settings).server().open());
            node.engine.onExit((instance, evidence) -> baseline.onExit(node));
            baseline.nodes.put(server.name(), node);
        }
        Thread prober = new Thread(baseline::probeLoop, "script-poll");
        prober.setDaemon(true);
        prober.start();
        baseline.awaitRunning();
        Node primaryNode = baseline.node(primary.name());
        submit(primaryNode, engine -> {
                    engine.promote(
                            new PromoteRequest(baseline.epoch, "", baseline.requiredAcks()), () -> true, TIMEOUT);
                    return null;
                })
                .join();
        return baseline;
    }

    /** The number of required acks that an arbiter would use. */
    private int requiredAcks() {
        return Math.min(
                nodes.size() / 2, node(primary).engine.capabilities().protocol().maxRequiredAcks());
    }

    private Node node(String name) {
        Node node = nodes.get(name);
        if (node == null) {
            throw new IllegalArgumentException("no server '" + name + "'");
        }
        return node;
    }

    private void probeLoop() {
        while (!closed) {
            for (Node node : nodes.values()) {
                node.observation = node.engine.observe(PROBE_TIMEOUT);
            }
            LockSupport.parkNanos(PROBE_INTERVAL_NANOS);
        }
    }

    private void awaitRunning() throws IOException {
        await(
                "all servers are up",
                TIMEOUT,
                () -> nodes.values().stream().allMatch(node -> {
                    Observation observation = node.observation;
                    return observation != null && observation.state() == ServerState.RUNNING;
                }));
    }

    /** A condition that the script waits for. */
    private interface Condition {
        boolean isMet();
    }

    private void await(String description, Duration timeout, Condition condition) throws IOException {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (!condition.isMet()) {
            String problem = failure;
            if (problem != null || System.nanoTime() - deadline > 0) {
                throw new IOException("script: "
                        + (problem == null ? "timed out: " + description + "; " + describeStates() : problem));
            }
            LockSupport.parkNanos(1_000_000);
        }
    }

    private String describeStates() {
        return nodes.values().stream()
                .map(node -> node.server.name() + " " + node.observation)
                .collect(Collectors.joining("; "));
    }

    private static <T> CompletableFuture<@Nullable T> submit(Node node, EngineCommand<T> command) {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return command.execute(node.engine);
                    } catch (EngineException e) {
                        throw new CompletionException(e);
                    }
                },
                node.executor);
    }

    private void onExit(Node node) {
        if (!closed && node.server.name().equals(primary)) {
            CompletableFuture.runAsync(() -> failOver(node), Thread.ofPlatform()::start)
                    .exceptionally(problem -> {
                        failure = String.valueOf(problem.getMessage());
                        System.err.println("The script has failed: " + failure);
                        return null;
                    });
        }
    }

    private void failOver(Node oldPrimary) {
        long startNanos = System.nanoTime();
        List<Node> replicas =
                nodes.values().stream().filter(node -> node != oldPrimary).toList();
        List<CompletableFuture<@Nullable Observation>> seals = new ArrayList<>();
        for (Node replica : replicas) {
            seals.add(submit(replica, engine -> {
                Observation after = engine.seal(TIMEOUT);
                return after == null ? engine.observe(PROBE_TIMEOUT) : after;
            }));
        }
        Node best = replicas.get(0);
        String bestPosition = "";
        for (int i = 0; i < replicas.size(); i++) {
            Observation sealed = seals.get(i).join();
            Node replica = replicas.get(i);
            if (sealed != null && replica.position(sealed.received()).covers(replica.position(bestPosition))) {
                best = replica;
                bestPosition = sealed.received();
            }
        }
        long sealed = System.nanoTime();
        String targetPosition = bestPosition;
        Node chosen = best;
        epoch++;
        CompletableFuture<@Nullable Object> promotion = submit(chosen, engine -> {
            engine.promote(new PromoteRequest(epoch, targetPosition, requiredAcks()), () -> true, TIMEOUT);
            return null;
        });
        CompletableFuture<?>[] repointed = replicas.stream()
                .filter(replica -> replica != chosen)
                // The new source can reject a replica until it is promoted.
                .map(replica -> follow(replica, chosen)
                        .exceptionallyCompose(rejected -> promotion.thenCompose(done -> follow(replica, chosen))))
                .toArray(CompletableFuture<?>[]::new);
        promotion.join();
        phases.put("sealed", (sealed - startNanos) / 1e6);
        phases.put("promoted", (System.nanoTime() - sealed) / 1e6);
        primary = chosen.server.name();
        CompletableFuture.allOf(repointed).join();
    }

    private static CompletableFuture<@Nullable Object> follow(Node replica, Node source) {
        return submit(replica, engine -> {
            engine.follow(new FollowRequest(source.server.address(), true), TIMEOUT);
            return null;
        });
    }

    /** Restarts the failed server as a replica, and rebuilds it from the primary if it has errant transactions. */
    void heal(String failedServer) throws IOException {
        Node restarted = node(failedServer);
        Node primaryNode = node(primary);
        submit(primaryNode, engine -> {
                    engine.finishPromotion(TIMEOUT);
                    return null;
                })
                .join();
        restarted.observation = null;
        restarted.server.restart();
        restarted.server.awaitReady(TIMEOUT);
        awaitRunning();
        Observation restartedState = restarted.observation;
        Observation primaryState = primaryNode.observation;
        boolean consistent = restartedState != null
                && primaryState != null
                && restarted.position(primaryState.received()).covers(restarted.position(restartedState.received()));
        if (!consistent) {
            submit(restarted, engine -> {
                        engine.rebuild(primaryNode.server.address(), (stage, done, total) -> {}, TIMEOUT);
                        return null;
                    })
                    .join();
        }
        follow(restarted, primaryNode).join();
    }

    @Override
    public String label() {
        return "baseline script";
    }

    @Override
    public DatabaseServer awaitRecovered(Duration timeout) throws IOException {
        await(
                "the others replicate from " + primary,
                timeout,
                () -> nodes.values().stream().allMatch(node -> {
                    Observation observation = node.observation;
                    return observation != null
                            && (node.server.name().equals(primary)
                                    ? observation.writable()
                                    : observation.receiving()
                                            && node(primary).server.address().equals(observation.source()));
                }));
        return awaitSettled(timeout);
    }

    @Override
    public DatabaseServer awaitSettled(Duration timeout) throws IOException {
        await("the primary is writable", timeout, () -> node(primary).server.isAlive());
        return node(primary).server;
    }

    @Override
    public WriteWorkload.Target target(FailoverRun.Client client) {
        return cluster.servers().anyMemberTarget();
    }

    @Override
    public void switchOver() {
        throw new UnsupportedOperationException("the baseline script does not support switchovers");
    }

    @Override
    public SortedMap<String, Double> phases() {
        return new TreeMap<>(phases);
    }

    @Override
    public void close() {
        closed = true;
        for (Node node : nodes.values()) {
            node.executor.shutdownNow();
            node.engine.close();
        }
    }
}
