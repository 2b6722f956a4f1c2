package org.haarbiter.sim;

import org.haarbiter.master.core.state.Group;
import org.haarbiter.words.ReplicaConnections.Connection;
import org.haarbiter.words.Sighting;

/**
 * Connects a replica without an agent to a SQL primary for a while. Most of them acknowledge commits, often while members are cut off
 * from the primary, and the primary or the masters often die shortly before or after the client leaves. These faults have their own
 * random stream.
 */
final class OutsiderFaults {
    /** An outsider acknowledges sooner than most members. */
    static final long ACK_DELAY_NANOS = 300_000;

    private static final String SEMI_SYNC_HOST = "semi-sync-outsider";

    /** One connection of a client that is no member. */
    record Outsider(int number, boolean semiSync) {
        Connection connection() {
            // Every other one is a binlog consumer that gives no identity.
            return new Connection(
                    number % 2 == 0 ? "" : "outsider-" + number, semiSync ? SEMI_SYNC_HOST : "asynchronous-outsider");
        }
    }

    private final World world;
    private final Faults faults;
    private final Chance chance;
    private int connections;

    OutsiderFaults(World world, Faults faults, Chance chance) {
        this.world = world;
        this.faults = faults;
        this.chance = chance;
    }

    /** True if the report lists an outsider that acknowledges. */
    static boolean showsSemiSyncOutsider(Sighting report) {
        return report.acknowledgements().replicas().connections().stream()
                .anyMatch(connection -> connection.address().equals(SEMI_SYNC_HOST));
    }

    void start() {
        world.identifiesReplicas = true;
        later(1_500, 5_000, this::connect);
    }

    private void connect() {
        later(3_000, 7_000, this::connect);
        SimGroup group = world.groups.get(chance.below(world.groups.size()));
        Group committed = world.committed(group);
        if (committed == null || !group.kind.ofTransactions()) {
            return;
        }
        SimServer primary = group.server(committed.primary());
        Outsider outsider = new Outsider(++connections, chance.percent(85));
        world.count(outsider.semiSync() ? "fault-semi-sync-outsider" : "fault-asynchronous-outsider");
        world.timeline.note(outsider + " connects to " + primary.name);
        primary.connectOutsider(outsider);
        if (chance.percent(70)) {
            cutOffReplicas(primary, chance.percent(70) ? 100 : 50);
        }
        int stayMillis = 20 + chance.below(1_500);
        // Also after the faults have ended: the group must then become ready again without an operator.
        world.timeline.after(stayMillis * 1_000_000L, () -> {
            world.timeline.note(outsider + " leaves " + primary.name);
            primary.disconnectOutsider();
        });
        if (chance.percent(30)) {
            later(
                    stayMillis,
                    stayMillis + 300,
                    () -> world.masters.forEach(master -> faults.killMaster(master, chance.millis(50, 400))));
        }
        if (chance.percent(70)) {
            later(stayMillis / 2, stayMillis + 2_500, () -> faults.kill(primary));
        }
    }

    /** Cuts the primary off from each replica with this probability, for up to four seconds. */
    private void cutOffReplicas(SimServer primary, int percent) {
        for (SimServer replica : primary.group.servers) {
            if (replica != primary && chance.percent(percent)) {
                world.network.cut(primary.name, replica.name, true);
                later(500, 4_000, () -> world.network.heal(primary.name, replica.name));
            }
        }
    }

    private void later(int fromMillis, int toMillis, Runnable action) {
        world.timeline.after(chance.millis(fromMillis, toMillis), () -> {
            if (!world.calm) {
                action.run();
            }
        });
    }
}
