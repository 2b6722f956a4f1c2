package org.haarbiter.sim;

import java.util.List;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;

/**
 * Lets two replicas exit together while commits wait for several acks, one of them after it has fallen behind. With one
 * ack, lets the primary exit with its sync replicas while the asynchronous ones are behind. These faults have their own
 * random stream.
 */
final class ReplicaExitFaults {
    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    ReplicaExitFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        world.eventQueue.schedule(random.millis(1_500, 5_000), () -> {
            if (!world.healed) {
                world.groups.forEach(this::killTwoReplicas);
                world.groups.forEach(this::leaveOnlyAsyncReplicas);
                start();
            }
        });
    }

    private void leaveOnlyAsyncReplicas(SimGroup group) {
        Group committed = world.committed(group);
        if (committed == null
                || committed.requiredAcks() != 1
                || committed.syncSet().equals(committed.replicas())) {
            return;
        }
        world.count("fault-sync-set-exits");
        List<Member> lagging = committed.replicas().stream()
                .filter(replica -> !committed.isInSyncSet(replica.name()))
                .toList();
        lagging.forEach(replica -> world.network.cut(committed.primary(), replica.name(), false));
        world.eventQueue.schedule(random.millis(20, 200), () -> {
            if (!world.healed) {
                committed.syncSet().forEach(replica -> faults.kill(group.server(replica.name())));
                faults.kill(group.server(committed.primary()));
            }
            lagging.forEach(replica -> world.network.heal(committed.primary(), replica.name()));
        });
    }

    private void killTwoReplicas(SimGroup group) {
        Group committed = world.committed(group);
        if (committed == null
                || committed.requiredAcks() < 2
                || committed.replicas().size() < 3) {
            return;
        }
        world.count("fault-two-replicas-exit");
        List<Member> replicas = committed.replicas();
        int index = random.nextInt(replicas.size());
        SimServer lagging = group.server(replicas.get(index).name());
        SimServer current =
                group.server(replicas.get((index + 1) % replicas.size()).name());
        world.network.cut(committed.primary(), lagging.name, true);
        world.eventQueue.schedule(random.millis(20, 400), () -> {
            if (!world.healed) {
                faults.kill(current);
                faults.kill(lagging);
            }
            world.network.heal(committed.primary(), lagging.name);
        });
    }
}
