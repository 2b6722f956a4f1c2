package org.haarbiter.sim;

import java.util.List;

/**
 * Cuts the power of a host, of several, or of a whole group. Nothing reports the exit, no connection is closed, and no
 * stop hook runs. Without {@code sync_relay_log=1}, a replica also loses the end of its relay log, which it has
 * acknowledged.
 */
final class PowerLossFaults {
    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    PowerLossFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        schedule(2_000, 5_000, () -> {
            SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
            int percent = random.percent(25) ? 100 : 40;
            List<SimServer> hosts = group.servers.stream()
                    .filter(server -> random.percent(percent))
                    .toList();
            // Only what is not applied yet can be lost.
            hosts.forEach(server -> server.applyLagNanos = random.millis(1, 300));
            schedule(50, 300, () -> cutPower(group, hosts));
            start();
        });
    }

    private void cutPower(SimGroup group, List<SimServer> hosts) {
        if (world.committed(group) == null) {
            return;
        }
        for (SimServer server : hosts) {
            world.count("fault-power-loss");
            SimAgent agent = group.agent(server.name);
            faults.isolate(server.name, false);
            if (agent.isUp()) {
                agent.stop("its host has lost power");
            }
            server.crash("its host has lost power");
            List<Long> lost = server.loseUnsyncedWrites(1 + random.nextInt(20));
            if (!lost.isEmpty()) {
                world.count("unsynced-writes-lost");
                world.eventQueue.log(server.name + " has lost " + lost.size() + " unsynced writes");
            }
            schedule(300, 3_000, () -> {
                for (String other : world.sites.keySet()) {
                    world.network.heal(server.name, other);
                    world.network.heal(other, server.name);
                }
                world.bootIfDown(server);
                faults.startAgent(agent);
            });
        }
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
