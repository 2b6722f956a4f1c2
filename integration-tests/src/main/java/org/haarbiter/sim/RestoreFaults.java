package org.haarbiter.sim;

import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Phase;

/**
 * Restores the primary of a lossless group from an older snapshot, often while its replicas are down and the masters restart. The
 * snapshot is of the same epoch, so the agent's stored state gives no hint. These faults have their own random stream.
 */
final class RestoreFaults {
    private final World world;
    private final Faults faults;
    private final Chance chance;

    RestoreFaults(World world, Faults faults, Chance chance) {
        this.world = world;
        this.faults = faults;
        this.chance = chance;
    }

    void start() {
        later(1_500, 6_000, this::snapshot);
    }

    private void snapshot() {
        SimGroup group = world.groups.get(chance.below(world.groups.size()));
        Group before = world.committed(group);
        if (before != null) {
            SimServer primary = group.server(before.primary());
            int logLength = primary.logLength();
            later(100, 900, () -> restore(primary, before.epoch(), logLength));
        }
        later(2_000, 6_000, this::snapshot);
    }

    private void restore(SimServer primary, long epoch, int logLength) {
        Group now = world.truth.newest().group(primary.group.name);
        // A write that waited for no replica may exist on the primary alone, and no rule could save it.
        if (now == null
                || now.epoch() != epoch
                || !(now.phase() instanceof Phase.Steady)
                || !now.losslessByAcknowledgements()
                || !now.commitsWait()
                || !primary.writable
                || primary.meddled
                || primary.required < now.acknowledgers()) {
            return;
        }
        world.count("fault-restored");
        world.timeline.note(primary.name + " is restored from an older snapshot");
        boolean outage = chance.percent(60);
        for (SimServer server : primary.group.servers) {
            if (server == primary || outage) {
                faults.killAgent(server.group.agent(server.name), true);
                faults.kill(server);
            }
        }
        primary.restore(logLength);
        primary.group.restored = true;
        if (chance.percent(50)) {
            world.masters.forEach(master -> faults.killMaster(master, chance.millis(50, 400)));
        }
        later(10, 300, () -> {
            world.bootIfDown(primary);
            faults.startAgent(primary.group.agent(primary.name));
        });
    }

    private void later(int fromMillis, int toMillis, Runnable action) {
        world.timeline.after(chance.millis(fromMillis, toMillis), () -> {
            if (!world.calm) {
                action.run();
            }
        });
    }
}
