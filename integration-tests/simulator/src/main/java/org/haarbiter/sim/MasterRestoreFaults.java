package org.haarbiter.sim;

import java.util.List;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.EpochStamp;
import org.haarbiter.master.core.rules.Rule;
import org.haarbiter.master.core.rules.verdict.CommandOutcome;
import org.haarbiter.master.core.state.ClusterState;
import org.haarbiter.master.core.state.Group;

/**
 * Restores all masters to an earlier prefix of their log, or wipes their state. Often the primary recorded in the
 * backup has since been replaced, and reconnects before the other members. The restore happens only if the agents'
 * persisted state makes it detectable (see docs/explanation/design-notes.md); otherwise the masters just restart. These
 * faults have their own random stream.
 */
final class MasterRestoreFaults {
    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    MasterRestoreFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        schedule(2_200, 4_500, this::backUp);
    }

    private void backUp() {
        SimMaster leader = world.leader();
        SimGroup group = world.groups.get(random.nextInt(world.groups.size()));
        Group before = leader == null ? null : leader.arbiter().state().group(group.name);
        if (leader == null || before == null) {
            schedule(200, 600, this::backUp);
            return;
        }
        SimMaster.Backup backup = random.percent(25) ? SimMaster.Backup.EMPTY : leader.backUp();
        SimServer primary = group.server(before.primary());
        boolean stale = random.percent(50);
        if (stale) {
            isolate(primary);
        }
        if (random.percent(stale ? 50 : 70)) {
            faults.kill(primary);
        }
        schedule(1_000, 3_500, () -> {
            world.mastersLost = true;
            world.masters.stream().filter(SimMaster::isUp).forEach(master -> master.stop("lost"));
            // Assume that a restore takes longer than any lease that the lost masters granted.
            schedule(2_500, 3_000, () -> restore(backup, primary, stale));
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

    private void cut(String first, String second) {
        world.network.cut(first, second, true);
        world.network.cut(second, first, true);
    }

    private void restore(SimMaster.Backup backup, SimServer oldPrimary, boolean returnsFirst) {
        if (world.groups.stream().allMatch(group -> isDetectable(group, backup.state()))) {
            world.count(backup.state().groups().isEmpty() ? "fault-masters-emptied" : "fault-masters-restored");
            world.eventQueue.log("all masters are restored to index " + backup.index());
            world.restores++;
            world.masters.forEach(master -> master.restore(backup));
            world.invariants.onRestored(backup.index());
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

    /**
     * True if the backup is current for the group, or if at most one agent missed the latest decision and that agent
     * alone cannot confirm the backup's state.
     */
    private boolean isDetectable(SimGroup group, ClusterState backup) {
        Group current = world.committed(group);
        Group backedUp = backup.group(group.name);
        if (current == null
                || !current.policy().equals(backedUp == null ? group.policy : backedUp.policy())
                || backup.tombstones().containsKey(group.name)) {
            return false;
        }
        EpochStamp latest = current.stamp();
        if (backedUp != null && backedUp.stamp().equals(latest)) {
            return true;
        }
        List<SimAgent> lagging = group.agents.stream()
                .filter(agent -> !agent.storedStamp().withSignature("").equals(latest))
                .toList();
        if (lagging.size() != 1) {
            return lagging.isEmpty();
        }
        SimServer server = lagging.get(0).server;
        if (backedUp == null) {
            return true;
        }
        return server.name.equals(backedUp.primary())
                ? !server.writable && !backedUp.replicas().isEmpty()
                : backedUp.replicas().size() > 1;
    }

    /**
     * Simulates an operator following the restore runbook: raises the epoch above the one in DNS, and promotes the
     * latest primary if the outdated log blocks the group.
     */
    static void runOperator(World world, SimGroup group, boolean waiting) {
        Group committed = world.committed(group);
        if (committed != null && world.dns.epoch(group.name) > committed.epoch()) {
            world.command(new AdminCommand.RaiseEpoch(
                    group.name, world.dns.epoch(group.name), "operator", "after the restore"));
        }
        if (!waiting && world.isBlockedBy(group, Rule.LOG_OUTDATED)) {
            String primary = world.invariants.latestPrimary(group);
            CommandOutcome outcome = world.command(
                    new AdminCommand.Promote(group.name, primary, false, 0, "operator", "it was the primary"));
            if (outcome != null && outcome.entry() == null) {
                world.count("operator-accepted-data-loss");
                String randomMember = group.servers.get(world.random.nextInt(group.servers.size())).name;
                world.command(new AdminCommand.Promote(
                        group.name,
                        world.random.percent(70) ? primary : randomMember,
                        true,
                        0,
                        "operator",
                        "it is the most advanced"));
            }
        }
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }
}
