package org.haarbiter.sim;

import java.util.List;
import java.util.Objects;
import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.master.core.observed.RebuildLimits;
import org.haarbiter.master.core.observed.ReceivedReport;
import org.haarbiter.master.core.rules.membership.RebuildRules;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.Member;
import org.haarbiter.master.core.state.MembershipStatus;
import org.jspecify.annotations.Nullable;

/**
 * Partitions the primaries of groups with automatic rebuilds, so that they diverge, and disturbs the rebuilds that
 * follow. These runs have their own range of seeds, and inject all other faults too.
 */
final class RebuildFaults {
    static final RebuildLimits LIMITS = new RebuildLimits(1, 10, 500, 2_000);

    private final World world;
    private final FaultInjector faults;
    private final SeededRandom random;

    RebuildFaults(World world, FaultInjector faults, SeededRandom random) {
        this.world = world;
        this.faults = faults;
        this.random = random;
    }

    void start() {
        schedule(2_500, 4_000, this::partitionPrimaries);
        for (SimGroup group : world.groups) {
            group.agents.forEach(agent -> agent.onRebuild = donor -> schedule(0, 400, () -> disturb(agent, donor)));
        }
    }

    private void partitionPrimaries() {
        schedule(4_000, 8_000, this::partitionPrimaries);
        for (SimGroup group : world.groups) {
            Group committed = world.committed(group);
            if (committed != null) {
                faults.isolate(committed.primary(), false);
            }
        }
        schedule(1_500, 2_500, faults::heal);
    }

    private void disturb(SimAgent agent, SimServer donor) {
        SimGroup group = donor.group;
        Group committed = world.committed(group);
        SimMaster leader = world.leader();
        if (committed == null || leader == null) {
            return;
        }
        switch (random.nextInt(10)) {
            case 0 -> faults.kill(donor);
            case 1 -> faults.kill(group.server(committed.primary()));
            case 2 -> faults.restartAgent(agent);
            case 3 -> faults.killMaster(leader, random.millis(100, 1_000));
            case 4 -> world.command(new AdminCommand.Pause(group.name, null, 1_000, "operator", "test"));
            case 5 -> world.command(new AdminCommand.Switchover(group.name, null, 0, 0, "operator", "test"));
            default -> world.count("rebuild-undisturbed");
        }
    }

    private void schedule(int fromMillis, int toMillis, Runnable action) {
        world.scheduleFault(random.millis(fromMillis, toMillis), action);
    }

    /** True if the operator leaves this member's rebuild to the leader. */
    static boolean isLeftToLeader(World world, Group group, Member member) {
        SimMaster leader = world.leader();
        return RebuildRules.isEnabled(group, member)
                && member.status() == MembershipStatus.OUT_OF_SYNC
                && (leader == null
                        || leader.arbiter().state().group(group.name()) == null
                        || RebuildRules.operatorReason(
                                        leader.arbiter()
                                                .snapshot(group.name(), leader.clock(), world.timestampMillis()),
                                        member)
                                == null);
    }

    /**
     * True if the server's GTIDs no longer identify its data. The log shows that, or else the server's return after a
     * promotion that did not know its position. Unlike a real server, it keeps its UUID in a rebuild.
     */
    static boolean mayHaveReusedGtids(World world, Group group, SimServer server) {
        SimMaster leader = world.leader();
        ReceivedReport lastReport =
                leader == null ? null : leader.arbiter().reportsOf(group.name()).get(server.name);
        return group.reusedBeyond(server.name) != null || (lastReport != null && lastReport.hasReusedGtids(group));
    }

    /**
     * The only operator's command in an unattended run. The leader must not erase a cancelled commit that the primary
     * lacks, nor errant transactions after a failover without a lossless proof. If every other member has such data,
     * commits wait until an operator rebuilds one of these members.
     */
    static void rebuildIfAllMayHaveOnlyCopies(World world, SimGroup simGroup) {
        Group group = world.committed(simGroup);
        SimMaster leader = world.leader();
        if (leader == null || group == null || !group.phase().isSteady()) {
            return;
        }
        SimServer primary = simGroup.server(group.primary());
        List<SimServer> others =
                simGroup.servers.stream().filter(server -> server != primary).toList();
        if (world.excuses(
                Exemption.MANUAL_REBUILD,
                others.stream()
                        .allMatch(server -> server.hasCancelledCommitsMissingFrom(primary)
                                || isErrantWithoutProof(world, group, server, primary)))) {
            leader.command(
                    new AdminCommand.Rebuild(group.name(), others.get(0).name, null, 0, "operator", "commits wait"));
        }
    }

    private static boolean isErrantWithoutProof(World world, Group group, SimServer server, SimServer primary) {
        return group.protocol().gtidBased()
                && world.invariants.hasSelectedWithoutProof(server.group)
                && !group.history().writerHistory().divergenceOf(server.name).proved()
                && (server.firstMissingFrom(primary) != 0 || mayHaveReusedGtids(world, group, server));
    }

    /** Names a member that the leader has yet to rebuild; null if there is none. */
    static @Nullable String pendingRebuild(World world, SimGroup simGroup) {
        Group group = Objects.requireNonNull(world.committed(simGroup));
        // An operator's rebuild from a replica with errant transactions never ends, and no other starts meanwhile.
        boolean operatorRebuilds = group.members().values().stream()
                .anyMatch(member -> member.donor() != null && member.autoRebuild() == null);
        return group.members().values().stream()
                .filter(member -> isLeftToLeader(world, group, member)
                        && !world.excuses(Exemption.MANUAL_REBUILD, operatorRebuilds))
                .map(member -> member.name() + " has not been rebuilt: " + member.autoRebuild())
                .findFirst()
                .orElse(null);
    }
}
