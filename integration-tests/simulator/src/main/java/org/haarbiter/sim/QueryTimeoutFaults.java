package org.haarbiter.sim;

/**
 * Cancels the commits that wait on MariaDB servers, as a client's query timeout does. Such a commit succeeds without an
 * ack. Other faults rarely make commits wait shortly before a crash, so this class also stalls and kills primaries.
 */
final class QueryTimeoutFaults {
    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    QueryTimeoutFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        schedule(300, 2_500, this::cancelEverywhere);
        schedule(
                2_500,
                8_000,
                () -> world.groups.get(random.nextInt(world.groups.size())).servers.stream()
                        .filter(server -> server.writable)
                        .forEach(this::stall));
    }

    private void cancelEverywhere() {
        world.groups.forEach(group -> group.servers.forEach(SimServer::cancelCommits));
        schedule(300, 2_500, this::cancelEverywhere);
    }

    private void stall(SimServer primary) {
        world.count("fault-query-timeout");
        for (SimServer replica : primary.group.servers) {
            if (replica != primary) {
                world.network.cut(primary.name, replica.name, true);
                schedule(500, 3_000, () -> world.network.heal(primary.name, replica.name));
            }
        }
        schedule(100, 500, primary::cancelCommits);
        if (random.percent(60)) {
            schedule(300, 1_500, () -> faults.kill(primary));
        }
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
