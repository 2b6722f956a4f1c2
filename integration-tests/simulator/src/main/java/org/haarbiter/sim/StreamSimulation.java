package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import org.haarbiter.common.api.AdminCommand;

/**
 * Simulates a lossless group of two or three Elasticsearch clusters without an operator's help. Clients publish each
 * write to the stream, and then send it to every cluster. After random faults, writes must resume.
 */
final class StreamSimulation {
    static final String GROUP = "search";
    static final String BROKER = "broker";

    private static final long SECOND = 1_000_000_000L;
    private static final int FAULTS = 10;

    /** A write, by its place in the stream. Offsets start at 1. */
    record Message(int partition, int offset) {}

    final World world;
    private final SeededRandom random;
    private final TreeMap<String, SimSearchAgent> agents = new TreeMap<>();
    private final List<Message> acknowledged = new ArrayList<>();
    private final int[] ends = {1, 1};

    StreamSimulation(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
        world.sites.put(BROKER, "s" + (1 + random.nextInt(3)));
        for (int i = 2 + random.nextInt(2); i > 0; i--) {
            String name = "es" + i;
            world.sites.put(name, "s" + i);
            SimSearchCluster cluster = new SimSearchCluster(name, this, random.split(name));
            agents.put(name, new SimSearchAgent(cluster, this, random.split("agent-" + name)));
        }
    }

    SimSearchAgent agent(String member) {
        return Objects.requireNonNull(agents.get(member), member);
    }

    /** The newest offset of each partition. */
    List<Integer> ends() {
        return Arrays.stream(ends).boxed().toList();
    }

    /** Runs the simulation, and throws {@link InvariantChecker.Violation} at the first violation. */
    void run() {
        world.start();
        agents.values().forEach(agent -> agent.cluster.start());
        agent("es1").cluster.writable = true;
        agents.values().forEach(SimSearchAgent::start);
        write();
        world.runFor(4 * SECOND);
        for (int i = 0; i < FAULTS; i++) {
            injectFault();
            world.runFor(random.millis(10, 3_000));
        }
        world.network.heal();
        world.runFor(6 * SECOND);
        long before = world.ackedWrites;
        if (!world.runUntil(() -> world.ackedWrites > before, 40 * SECOND)) {
            throw world.invariants.violation(
                    "liveness", "no writes after all faults have healed: " + world.explain(GROUP));
        }
    }

    private void injectFault() {
        SimSearchAgent agent = agent("es" + (1 + random.nextInt(agents.size())));
        SimSearchCluster cluster = agent.cluster;
        switch (random.nextInt(10)) {
            case 0, 1 -> world.network.heal();
            case 2 -> {
                world.network.heal();
                world.partition(host -> Objects.equals(world.sites.get(cluster.name), world.sites.get(host)));
            }
            case 3 -> world.partition(cluster.name::equals);
            case 4 -> kill(cluster);
            case 5 -> {
                world.eventQueue.log(cluster.name + " hangs");
                cluster.freeze();
                world.eventQueue.schedule(random.millis(100, 4_000), cluster::thaw);
            }
            case 6 -> {
                if (agent.isUp()) {
                    agent.crash();
                    world.eventQueue.schedule(random.millis(100, 4_000), agent::start);
                }
            }
            case 7 -> {
                world.eventQueue.log("the consumer of " + cluster.name + " stalls");
                cluster.consumerStalledUntilNanos = world.eventQueue.now() + random.millis(500, 5_000);
            }
            case 8 -> {
                SimMaster leader = world.leader();
                if (leader != null) {
                    leader.stop("crash");
                    world.eventQueue.schedule(random.millis(100, 4_000), leader::start);
                }
            }
            default -> world.command(new AdminCommand.Switchover(GROUP, null, 0, 0, "operator", "test"));
        }
    }

    /** Kills a cluster, which its service manager restarts. */
    void kill(SimSearchCluster cluster) {
        if (cluster.isUp()) {
            world.eventQueue.log(cluster.name + " is killed");
            cluster.markExited();
            world.eventQueue.schedule(random.millis(100, 5_000), cluster::start);
        }
    }

    private void write() {
        world.eventQueue.schedule(random.millis(10, 40), this::write);
        int partition = random.nextInt(ends.length);
        Message message = new Message(partition, ++ends[partition]);
        List<String> writers = agents.keySet().stream()
                .filter(name -> agent(name).cluster.write(message))
                .toList();
        if (writers.size() > 1) {
            throw world.invariants.violation("1 single writer", writers + " accept writes");
        }
        if (!writers.isEmpty()) {
            world.ackedWrites++;
            acknowledged.add(message);
        }
    }

    /** Checks that a promoted cluster has every acknowledged write. */
    void onWritable(SimSearchCluster cluster) {
        world.count("writes-enabled");
        for (Message message : acknowledged) {
            if (!cluster.contains(message)) {
                throw world.invariants.violation(
                        "3 no acknowledged write is lost", cluster.name + " became writable without " + message);
            }
        }
    }
}
