package org.haarbiter.sim;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.haarbiter.common.model.HostPort;

/**
 * An Elasticsearch cluster of one node, with the consumer that applies the stream to it. Its write block and its data
 * survive a restart, after which its aliases reject writes.
 */
final class SimSearchCluster extends SimProcess {
    /** The consumer's documents in the checkpoint index, with an offset for each partition. */
    record Checkpoint(List<Integer> applied, List<Integer> ends, long version) {}

    final HostPort address;

    /** True if the aliases have a write index. */
    boolean writable;

    /** True if {@code cluster.blocks.read_only} is set, which also stops the consumer. */
    boolean blocked;

    /** The consumer makes no progress until this time. */
    long consumerStalledUntilNanos;

    private final StreamSimulation simulation;
    private final SeededRandom random;
    private final Set<StreamSimulation.Message> written = new HashSet<>();
    private Checkpoint checkpoint;
    private int starts;

    SimSearchCluster(String name, StreamSimulation simulation, SeededRandom random) {
        super(name, simulation.world.eventQueue, random);
        this.address = new HostPort(name, 9200);
        this.simulation = simulation;
        this.random = random;
        this.checkpoint = new Checkpoint(simulation.ends(), simulation.ends(), 0);
    }

    void start() {
        markStarted();
        starts++;
        writable = false;
        consume();
    }

    String instance() {
        return name + "/" + starts;
    }

    Checkpoint checkpoint() {
        return checkpoint;
    }

    /** Queries the end of the stream, applies some of it, and writes the checkpoint a little later. */
    private void consume() {
        boolean connected = eventQueue.now() >= consumerStalledUntilNanos
                && !simulation.world.network.isCut(name, StreamSimulation.BROKER);
        List<Integer> ends = simulation.ends();
        schedule(random.millis(10, 200), () -> {
            if (connected && !blocked) {
                List<Integer> applied = IntStream.range(0, ends.size())
                        .mapToObj(
                                i -> Math.min(ends.get(i), checkpoint.applied().get(i) + random.nextInt(30)))
                        .toList();
                checkpoint = new Checkpoint(applied, ends, checkpoint.version() + 1);
            }
            consume();
        });
    }

    /** Handles a client's write through an alias; true if it is acknowledged. */
    boolean write(StreamSimulation.Message message) {
        return isUp() && !isFrozen() && writable && !blocked && written.add(message);
    }

    boolean contains(StreamSimulation.Message message) {
        return checkpoint.applied().get(message.partition()) >= message.offset() || written.contains(message);
    }
}
