package org.haarbiter.sim;

import java.util.List;
import org.haarbiter.master.core.acts.Command;
import org.haarbiter.master.core.rules.Outcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.words.EpochStamp;

/**
 * Restores all masters to an earlier prefix of their log, or empties them. Often the primary of that time has been replaced meanwhile,
 * and returns before the other members. The masters are only restored where the agents' disks can reveal it (see docs/guarantees.md);
 * otherwise they just restart. These faults have their own random stream.
 */
final class MasterRestoreFaults {
    private final World world;
    private final Faults faults;
    private final Chance chance;

    MasterRestoreFaults(World world, Faults faults, Chance chance) {
        this.world = world;
        this.faults = faults;
        this.chance = chance;
    }

    void start() {
        later(2_200, 4_500, this::backUp);
    }

    private void backUp() {
        SimMaster leader = world.leader();
        SimGroup group = world.groups.get(chance.below(world.groups.size()));
        Group before = leader == null ? null : leader.arbiter().state().group(group.name);
        if (leader == null || before == null) {
            later(200, 600, this::backUp);
            return;
        }
        SimMaster.Backup backup = chance.percent(25) ? SimMaster.Backup.EMPTY : leader.backUp();
        SimServer primary = group.server(before.primary());
        boolean stale = chance.percent(50);
        if (stale) {
            isolate(primary);
        }
        if (chance.percent(stale ? 50 : 70)) {
            faults.kill(primary);
        }
        later(1_000, 3_500, () -> {
            world.mastersLost = true;
            world.masters.stream().filter(SimMaster::up).forEach(master -> master.stop("lost"));
            // No restore is faster than the end of the leases that the lost masters granted.
            later(2_500, 3_000, () -> restore(backup, primary, stale));
        });
    }

    private void isolate(SimServer server) {
        cutFromMasters(server);
        for (SimServer other : server.group.servers) {
            if (other != server) {
                cut(server.name, other.name);
            }
        }
    }

    private void cutFromMasters(SimServer server) {
        world.masters.forEach(master -> cut(server.name, master.name));
    }

    private void cut(String one, String other) {
        world.network.cut(one, other, true);
        world.network.cut(other, one, true);
    }

    private void restore(SimMaster.Backup backup, SimServer oldPrimary, boolean returnsFirst) {
        if (world.groups.stream().allMatch(group -> detectable(group, backup.state()))) {
            world.count(backup.state().groups().isEmpty() ? "fault-masters-emptied" : "fault-masters-restored");
            world.timeline.note("all masters are restored to index " + backup.index());
            world.restores++;
            world.masters.forEach(master -> master.restore(backup));
            world.truth.restored(backup.index());
        }
        if (returnsFirst) {
            oldPrimary.group.servers.stream()
                    .filter(server -> server != oldPrimary)
                    .forEach(this::cutFromMasters);
            for (SimMaster master : world.masters) {
                world.network.heal(oldPrimary.name, master.name);
                world.network.heal(master.name, oldPrimary.name);
            }
        }
        world.mastersLost = false;
        world.masters.forEach(faults::startMaster);
    }

    /** True if no agent got a decision that the backup lacks, or at most one agent missed the newest and cannot confirm the backup alone. */
    private boolean detectable(SimGroup group, ClusterState backup) {
        Group now = world.committed(group);
        Group then = backup.group(group.name);
        if (now == null
                || !now.policy().equals(then == null ? group.policy : then.policy())
                || backup.formerGroups().containsKey(group.name)) {
            return false;
        }
        EpochStamp newest = now.stamp();
        if (then != null && then.stamp().equals(newest)) {
            return true;
        }
        List<SimAgent> behind = group.agents.stream()
                .filter(agent -> !agent.stored().equals(newest))
                .toList();
        if (behind.size() != 1) {
            return behind.isEmpty();
        }
        SimServer server = behind.get(0).server;
        if (then == null) {
            return true;
        }
        return server.name.equals(then.primary())
                ? !server.writable && !then.followers().isEmpty()
                : then.followers().size() > 1;
    }

    /** Does what the runbook asks of an operator once everything is up: names the newest primary where needed, and repairs the DNS. */
    static void operate(World world, SimGroup group, boolean patient) {
        Group committed = world.committed(group);
        if (committed != null && world.dns.epoch(group.name) > committed.epoch()) {
            world.command(
                    new Command.RaiseEpoch(group.name, world.dns.epoch(group.name), "person", "after the restore"));
        }
        if (!patient && world.why(group).contains("LOG_OUTDATED holds")) {
            String primary = world.truth.newestPrimary(group);
            Outcome outcome =
                    world.command(new Command.Promote(group.name, primary, false, "person", "it was the primary"));
            if (outcome != null && outcome.entry() == null) {
                world.count("a-person-had-to-accept-loss");
                String any = group.servers.get(world.chance.below(group.servers.size())).name;
                world.command(new Command.Promote(
                        group.name, world.chance.percent(70) ? primary : any, true, "person", "it is the newest"));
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
