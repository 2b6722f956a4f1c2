package org.haarbiter.sim;

import org.haarbiter.common.model.report.MemberReport;
import org.haarbiter.common.model.report.ReplicaConnections.Connection;
import org.haarbiter.master.core.state.Group;

/**
 * Temporarily connects unmanaged replicas (without an agent) to a SQL primary. Most are semi-sync and acknowledge
 * commits, often while the managed replicas are partitioned from the primary. The primary or the masters are often
 * killed around the time of the disconnect. These faults have their own random stream.
 */
final class ExternalReplicaFaults {
    /** The ack delay of an unmanaged replica, shorter than that of most members. */
    static final long ACK_DELAY_NANOS = 300_000;

    private static final String SEMI_SYNC_HOST = "unmanaged-sync-replica";

    /** One replication connection from outside the group. */
    record ExternalReplica(int number, boolean semiSync) {
        Connection connection() {
            // Every second connection is a binlog consumer that reports no server identity.
            return new Connection(
                    number % 2 == 0 ? "" : "unmanaged-" + number,
                    semiSync ? SEMI_SYNC_HOST : "unmanaged-async-replica");
        }
    }

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;
    private int connections;

    ExternalReplicaFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    /** True if the report lists an unmanaged semi-sync replica. */
    static boolean showsExternalSyncReplica(MemberReport report) {
        return report.ackStatus().replicas().connections().stream()
                .anyMatch(connection -> connection.address().equals(SEMI_SYNC_HOST));
    }

    void start() {
        world.identifiesReplicas = true;
        schedule(1_500, 5_000, this::connect);
    }

    private void connect() {
        schedule(3_000, 7_000, this::connect);
        SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
        Group committed = world.committed(group);
        if (committed == null || !group.kind.gtidBased()) {
            return;
        }
        SimServer primary = group.server(committed.primary());
        ExternalReplica external = new ExternalReplica(++connections, random.percent(85));
        world.count(external.semiSync() ? "fault-unmanaged-sync-replica" : "fault-unmanaged-async-replica");
        world.eventQueue.log(external + " connects to " + primary.name);
        primary.connectExternalReplica(external);
        if (random.percent(70)) {
            cutOffReplicas(primary, random.percent(70) ? 100 : 50);
        }
        int connectedMillis = 20 + random.nextInt(1_500);
        // Disconnect even after the faults have healed: the group must then recover without an operator.
        world.eventQueue.schedule(connectedMillis * 1_000_000L, () -> {
            world.eventQueue.log(external + " leaves " + primary.name);
            primary.disconnectExternalReplica();
        });
        if (random.percent(30)) {
            schedule(
                    connectedMillis,
                    connectedMillis + 300,
                    () -> world.masters.forEach(master -> faults.killMaster(master, random.millis(50, 400))));
        }
        if (random.percent(70)) {
            schedule(connectedMillis / 2, connectedMillis + 2_500, () -> faults.kill(primary));
        }
    }

    /** Partitions the primary from each replica with the given probability, for up to four seconds. */
    private void cutOffReplicas(SimServer primary, int percent) {
        for (SimServer replica : primary.group.servers) {
            if (replica != primary && random.percent(percent)) {
                world.network.cut(primary.name, replica.name, true);
                schedule(500, 4_000, () -> world.network.heal(primary.name, replica.name));
            }
        }
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
