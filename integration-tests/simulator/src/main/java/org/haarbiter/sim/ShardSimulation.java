package org.haarbiter.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.goal.TargetRole;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/**
 * Simulates a Redis Cluster. Random partitions, crashes and switchovers occur, some right after an election. Then every
 * shard must recover, and the log must name its primary. Last, a primary restarts during a slot migration.
 */
final class ShardSimulation {

    static final String INTERFERENCE = "23 only an exited Redis Cluster primary is replaced by force";

    static final String RESHARDING =
            "27 a Redis Cluster primary with an open slot is not replaced before the node timeout";

    private static final long SECOND = 1_000_000_000L;
    private static final int FAULTS = 12;

    final World world;
    final List<SimClusterNode> nodes = new ArrayList<>();
    private final TreeMap<String, SimClusterAgent> agents = new TreeMap<>();
    private final TreeSet<String> writtenShards = new TreeSet<>();
    private final SeededRandom random;
    private final int shards;
    private boolean injecting;

    ShardSimulation(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
        this.shards = 3 + random.nextInt(3);
        int replicas = 1 + random.nextInt(2);
        for (int shard = 1; shard <= shards; shard++) {
            int primarySite = shard <= shards / 2 + 1 ? 0 : 1 + random.nextInt(2);
            int direction = 1 + random.nextInt(2);
            for (int i = 0; i <= replicas; i++) {
                String name = (char) ('a' + i) + String.valueOf(shard);
                String site = "s" + (1 + (primarySite + i * direction) % 3);
                SimClusterNode node = new SimClusterNode(name, "g" + shard, this, random.split(name));
                world.sites.put(name, site);
                nodes.add(node);
                agents.put(name, new SimClusterAgent(node, this, random.split("agent-" + name)));
            }
        }
        for (int shard = 1; shard <= shards; shard++) {
            for (SimClusterNode node : nodes) {
                node.configure(agent("a" + shard).node, shard);
            }
        }
    }

    SimClusterAgent agent(String member) {
        return Objects.requireNonNull(agents.get(member), member);
    }

    /** Runs the simulation, and throws {@link InvariantChecker.Violation} at the first violation. */
    void run() {
        world.start();
        nodes.forEach(SimClusterNode::start);
        agents.values().forEach(SimClusterAgent::start);
        write();
        awaitWrites("after the adoption");
        world.runFor(2 * SECOND);

        injecting = true;
        for (int i = 0; i < FAULTS; i++) {
            injectFault();
            world.runFor(random.millis(10, 5_000));
        }
        injecting = false;
        world.network.heal();
        world.runFor(9 * SECOND);
        awaitWrites("after all faults have healed");
        restartDuringMigration();
    }

    /** The slot is often opened after the last probe of the node that exits. */
    private void restartDuringMigration() {
        world.runFor(3 * SECOND);
        List<SimClusterNode> primaries =
                nodes.stream().filter(SimClusterNode::isPrimary).toList();
        int index = random.nextInt(primaries.size());
        SimClusterNode victim = primaries.get(index);
        SimClusterNode peer = primaries.get((index + 1) % primaries.size());
        victim.migrationPeer = peer;
        peer.migrationPeer = victim;
        if (random.percent(50)) {
            world.runFor(random.millis(1, 300));
        }
        world.eventQueue.log("node " + victim.name + " is killed during a migration with " + peer.name);
        victim.markExited();
        world.eventQueue.schedule(random.millis(100, 2_500), victim::start);
        SimMaster leader = world.leader();
        if (leader != null && random.percent(30)) {
            leader.stop("crash");
            world.eventQueue.schedule(random.millis(100, 1_000), leader::start);
        }
        world.runFor(3 * SECOND);
        awaitWrites("after a restart during a migration");
    }

    private void injectFault() {
        SimClusterNode node = nodes.get(random.nextInt(nodes.size()));
        String site = world.sites.get(node.name);
        switch (random.nextInt(10)) {
            case 0, 1 -> {
                world.network.heal();
                world.partition(host -> Objects.equals(site, world.sites.get(host)));
            }
            case 2 -> world.partition(node.name::equals);
            case 3 -> {
                // The masters' majority and Redis Cluster's may then be on different sides.
                world.network.heal();
                world.partition(host -> random.percent(50));
            }
            case 4 -> world.network.heal();
            case 5 ->
                nodes.stream()
                        .filter(other -> other.isPrimary() && random.percent(50))
                        .forEach(this::kill);
            case 6 -> {
                node.freeze();
                world.eventQueue.schedule(random.millis(100, 6_000), node::thaw);
            }
            case 7 -> {
                SimClusterAgent agent = agent(node.name);
                if (agent.isUp()) {
                    agent.crash();
                    world.eventQueue.schedule(random.millis(100, 6_000), agent::start);
                }
            }
            case 8 -> {
                SimMaster leader = world.leader();
                if (leader != null) {
                    leader.stop("crash");
                    world.eventQueue.schedule(random.millis(100, 4_000), leader::start);
                }
            }
            default -> world.command(new AdminCommand.Switchover(node.shard, null, 0, 0, "operator", "test"));
        }
    }

    /** Kills a node, which its service manager restarts. */
    private void kill(SimClusterNode node) {
        if (node.isUp()) {
            world.eventQueue.log("node " + node.name + " is killed");
            node.markExited();
            world.eventQueue.schedule(random.millis(100, 8_000), node::start);
        }
    }

    /** Often hides an election's outcome, before the winner has announced it. */
    void onElected(SimClusterNode node) {
        if (injecting && random.percent(30)) {
            if (random.percent(50)) {
                kill(node);
            } else {
                world.partition(node.name::equals);
            }
        }
    }

    /** Checks that an agent overrules Redis Cluster only for a primary whose logged process has exited. */
    void onElectionRequested(SimClusterNode candidate, TargetRole role) {
        Group group = Objects.requireNonNull(world.invariants.latestState().group(candidate.shard));
        SimClusterNode primary = agent(group.primary()).node;
        if (primary.migrationPeer != null) {
            throw world.invariants.violation(RESHARDING, candidate.name + " is told to replace " + primary.name);
        }
        boolean running = primary.isUp() && primary.instance().equals(group.primaryInstance());
        if (role == TargetRole.TAKE_OVER
                || (role == TargetRole.ELECT_FORCED && running && primary == candidate.primary())) {
            throw world.invariants.violation(
                    INTERFERENCE, candidate.name + " is told to " + role + " although " + primary.name + " is running");
        }
    }

    /** Clients write to every node. Only the writes of the logged primary count as progress. */
    private void write() {
        world.eventQueue.schedule(random.millis(10, 40), this::write);
        for (SimClusterNode node : nodes) {
            if (!node.write()) {
                continue;
            }
            Group group = world.invariants.latestState().group(node.shard);
            if (group == null || !group.primary().equals(node.name) || group.phase() instanceof Phase.Electing) {
                continue;
            }
            world.ackedWrites++;
            writtenShards.add(node.shard);
        }
    }

    private void awaitWrites(String when) {
        writtenShards.clear();
        if (!world.runUntil(() -> writtenShards.size() == shards, 60 * SECOND)) {
            List<String> stalled = nodes.stream()
                    .map(node -> node.shard)
                    .distinct()
                    .filter(shard -> !writtenShards.contains(shard))
                    .map(shard -> shard + ": " + world.explain(shard))
                    .toList();
            throw world.invariants.violation("progress", "no writes " + when + " in " + stalled);
        }
    }
}
