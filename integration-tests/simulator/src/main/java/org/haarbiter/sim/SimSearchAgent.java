package org.haarbiter.sim;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.haarbiter.agent.core.Step;
import org.haarbiter.agent.engine.EngineCapabilities;
import org.haarbiter.agent.engine.Observation;
import org.haarbiter.agent.engine.ObservedData;
import org.haarbiter.agent.engine.ReplicationThreads;
import org.haarbiter.agent.engine.elasticsearch.Checkpoints;
import org.haarbiter.common.model.HostPort;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.common.model.report.AckStatus;
import org.haarbiter.common.model.report.CheckResults;
import org.haarbiter.common.model.report.ClusterNode;
import org.haarbiter.common.model.report.ReplicationStatus;
import org.haarbiter.common.model.report.ServerState;
import org.haarbiter.common.model.report.ServerStatus;
import org.jspecify.annotations.Nullable;

/**
 * The agent of a {@link SimSearchCluster}. It imitates {@code ElasticsearchEngine}, and shares its {@link Checkpoints}.
 */
final class SimSearchAgent extends SimPollingAgent {
    final SimSearchCluster cluster;
    private final StreamSimulation simulation;

    // What the engine keeps in memory.
    private String instance = "";
    private @Nullable HostPort source;
    private boolean sealed;
    private Checkpoints checkpoints = new Checkpoints();

    SimSearchAgent(SimSearchCluster cluster, StreamSimulation simulation, SeededRandom random) {
        super(
                StreamSimulation.GROUP,
                cluster,
                cluster.address,
                new EngineCapabilities("elasticsearch", ReplicationProtocol.STREAM, true),
                simulation::agent,
                simulation.world,
                random);
        this.cluster = cluster;
        this.simulation = simulation;
    }

    @Override
    void start() {
        instance = "";
        checkpoints = new Checkpoints();
        super.start();
    }

    @Override
    Observation observe() {
        if (!instance.equals(cluster.instance())) {
            instance = cluster.instance();
            source = null;
            sealed = false;
        }
        checkpoints.update(documents(cluster.checkpoint()), eventQueue.now(), eventQueue.now());
        boolean writable = cluster.writable && !cluster.blocked;
        boolean receiving = source != null && !sealed;
        String applied = checkpoints.applied();
        return new Observation(
                new ServerStatus(ServerState.RUNNING, "", instance, member, "8.19.0", writable),
                new ReplicationStatus(
                        writable ? null : source,
                        receiving,
                        receiving,
                        writable ? applied : checkpoints.ends(),
                        applied,
                        0,
                        !writable || applied.equals(checkpoints.ends())
                                ? checkpoints.endAgeMillis(eventQueue.now())
                                : -1),
                new AckStatus(-1, 0, 0),
                true,
                List.of(),
                ObservedData.VALID,
                Observation.DEFAULT_PRIORITY,
                new ClusterNode(member, 1, instance, new TreeMap<>(Map.of(member, cluster.address)), List.of()),
                CheckResults.NONE,
                true,
                "",
                0,
                ReplicationThreads.NONE,
                false);
    }

    private static JsonNode documents(SimSearchCluster.Checkpoint checkpoint) {
        ArrayNode docs = JsonNodeFactory.instance.arrayNode();
        for (int i = 0; i < checkpoint.applied().size(); i++) {
            docs.addObject()
                    .put("_id", "p" + i)
                    .put("found", true)
                    .put("_seq_no", checkpoint.version())
                    .putObject("_source")
                    .put("position", checkpoint.applied().get(i))
                    .put("end", checkpoint.ends().get(i));
        }
        return docs;
    }

    private static String format(List<Integer> offsets) {
        return IntStream.range(0, offsets.size())
                .mapToObj(i -> "p" + i + ":" + offsets.get(i))
                .collect(Collectors.joining(","));
    }

    @Override
    @Nullable
    String execute(Step step) {
        if (step instanceof Step.Drain) {
            cluster.writable = false;
        } else if (step instanceof Step.Seal seal) {
            sealed = true;
            cluster.blocked &= !seal.resumesStream();
        } else if (step instanceof Step.Follow follow) {
            cluster.writable = false;
            cluster.blocked = false;
            source = follow.request().source();
            sealed = false;
        } else if (step instanceof Step.Promote promote) {
            cluster.blocked = false;
            ReplicationProtocol kind = ReplicationProtocol.STREAM;
            if (!kind.parse(format(cluster.checkpoint().applied()))
                    .covers(kind.parse(promote.request().targetPosition()))) {
                return "the stream is not applied yet";
            }
            if (!hasLease(step)) {
                return "the lease has expired";
            }
            cluster.writable = true;
            source = null;
            sealed = false;
            simulation.onWritable(cluster);
        }
        return null;
    }

    @Override
    void fenceOrKill() {
        if (!cluster.isFrozen()) {
            cluster.writable = false;
            cluster.blocked = true;
        } else if (!cluster.blocked) {
            simulation.kill(cluster);
        }
    }
}
