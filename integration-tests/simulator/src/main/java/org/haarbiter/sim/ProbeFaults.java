package org.haarbiter.sim;

import java.util.List;
import org.haarbiter.agent.core.Step;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.state.Group;

/**
 * Makes probe responses late, missing or partial, while the server still replicates and executes commands. Faults start
 * at random times, and when a seal, promotion, fence or drain starts. They have their own random stream, and end when
 * all other faults heal.
 */
final class ProbeFaults {
    enum Kind {
        /** Most responses take longer than the probe timeout. */
        SLOW,
        /** No response arrives until the fault ends. */
        STALLED,
        /** A SQL server does not return its replication state in time. */
        PARTIAL,
        /**
         * The server rejects new connections: a SQL server's responses are partial, and a Redis server rejects the
         * probe's login.
         */
        CONNECTION_LIMIT
    }

    /** A probe fault on one server, which lasts until the given virtual time. */
    record Fault(Kind kind, long endNanos) {}

    private static final List<Kind> KINDS = List.of(Kind.values());

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    ProbeFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        for (SimGroup group : world.groups) {
            group.agents.forEach(agent -> agent.onStep = step -> injectAtStep(agent, step));
        }
        // Usually before the other faults start, while the group is still healthy.
        schedule(1_500, 2_200, this::injectAtRandom);
    }

    private void injectAtRandom() {
        SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
        SimServer server = group.servers.get(random.nextInt(group.servers.size()));
        Group committed = world.committed(group);
        if (committed == null
                || committed.primary().equals(server.name)
                || !server.isReplicating()
                || random.percent(15)) {
            inject(server, random.millis(100, 3_000));
        } else if (random.percent(55)) {
            staleReplicaPosition(server, group.server(committed.primary()));
        } else {
            stalePrimaryPosition(server, group.server(committed.primary()));
        }
        schedule(500, 3_000, this::injectAtRandom);
    }

    private void injectAtStep(SimAgent agent, Step step) {
        boolean critical = step instanceof Step.Seal
                || step instanceof Step.Promote
                || step instanceof Step.Fence
                || step instanceof Step.Drain;
        Fault current = agent.server.probeFault;
        boolean healthy = current == null || world.eventQueue.now() >= current.endNanos();
        if (critical && healthy && !world.healed && random.percent(step instanceof Step.Promote ? 40 : 15)) {
            inject(agent.server, random.millis(100, random.percent(70) ? 600 : 2_500));
            // The server may then read its state before the step, and respond after it.
            schedule(0, 1, agent::probeNow);
        }
    }

    /**
     * Makes a replica's last complete probe show it as disconnected, like a sealed replica. The replica then reconnects
     * and becomes the only one to acknowledge writes, and the primary is killed. A failover that trusts the stale
     * position loses those writes.
     */
    private void staleReplicaPosition(SimServer replica, SimServer primary) {
        world.eventQueue.log(
                "compound fault: " + replica.name + " acknowledges more than its probes show, and the primary dies");
        replica.loseConnection();
        replica.group.agent(replica.name).probeNow();
        schedule(3, 6, () -> inject(replica, random.millis(800, 2_400)));
        for (SimServer other : replica.group.servers) {
            if (other != replica && other != primary && random.percent(80)) {
                world.network.setDelay(primary.name, other.name, random.millis(200, 900));
            }
        }
        schedule(150, 600, () -> faults.kill(primary));
        schedule(
                900, 1_500, () -> replica.group.servers.forEach(other -> world.network.heal(primary.name, other.name)));
    }

    /**
     * A switchover to a lagging replica starts while the primary's probes show an old position, which that replica has
     * reached.
     */
    private void stalePrimaryPosition(SimServer replica, SimServer primary) {
        world.eventQueue.log("compound fault: " + primary.name + " commits more than its probes show, and is drained");
        inject(primary, random.millis(500, 2_000));
        schedule(0, 100, () -> world.network.setDelay(primary.name, replica.name, random.millis(50, 400)));
        schedule(
                100,
                300,
                () -> world.command(
                        new AdminCommand.Promote(primary.group.name, replica.name, false, 0, "operator", "test")));
        schedule(900, 1_500, () -> world.network.heal(primary.name, replica.name));
    }

    private void inject(SimServer server, long nanos) {
        Kind kind = KINDS.get(random.nextInt(KINDS.size()));
        world.count("fault-probe-" + kind);
        world.eventQueue.log("probes of " + server.name + ": " + kind + " for " + nanos / 1_000_000 + " ms");
        server.probeFault = new Fault(kind, world.eventQueue.now() + nanos);
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
