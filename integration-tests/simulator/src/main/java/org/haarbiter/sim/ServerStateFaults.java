package org.haarbiter.sim;

/**
 * Shuts SQL servers down, and fills the disks of replicas. A primary is often cut off from its replicas first, so that
 * its shutdown finds stalled commits.
 */
final class ServerStateFaults {
    private final World world;
    private final SeededRandom random;

    ServerStateFaults(World world, SeededRandom random) {
        this.world = world;
        this.random = random;
    }

    void start() {
        schedule(2_500, 5_000, this::inject);
    }

    private void inject() {
        SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
        SimServer server = group.servers.get(random.nextInt(group.servers.size()));
        if (server.writable && random.percent(60)) {
            cutOff(server);
            schedule(50, 1_500, () -> shutDown(server));
        } else if (server.isReplicating() && !server.writable && random.percent(70)) {
            fillDisk(server);
        } else {
            shutDown(server);
        }
        schedule(1_000, 4_000, this::inject);
    }

    private void cutOff(SimServer primary) {
        for (SimServer replica : primary.group.servers) {
            if (replica != primary) {
                world.network.cut(primary.name, replica.name, true);
                schedule(1_500, 3_000, () -> world.network.heal(primary.name, replica.name));
            }
        }
    }

    /** Without a working agent, a shutdown is a documented loss. */
    private void shutDown(SimServer server) {
        SimAgent agent = server.group.agent(server.name);
        if (server.isResponsive() && agent.isUp() && !agent.isFrozen() && !world.awaitsAdoption()) {
            world.count("fault-shutdown");
            server.shutDown(random.millis(1, 300));
            agent.probeNow();
            world.supervise(server);
        }
    }

    private void fillDisk(SimServer replica) {
        world.count("fault-disk-full");
        world.eventQueue.log("the disk of " + replica.name + " is full");
        replica.setDiskFull(true);
        world.eventQueue.schedule(random.millis(500, 6_000), () -> {
            world.eventQueue.log("the disk of " + replica.name + " has space");
            replica.setDiskFull(false);
        });
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
