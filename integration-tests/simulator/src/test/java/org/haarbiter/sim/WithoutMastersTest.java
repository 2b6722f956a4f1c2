package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Objects;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.state.Group;
import org.haarbiter.master.core.state.policy.Durability;
import org.haarbiter.master.core.state.policy.Policy;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Losing all masters must not cause a database outage. Runs many seeds in which that is the only fault. */
@Tag("ci")
class WithoutMastersTest {
    private static final long SECOND = 1_000_000_000L;
    private static final long OUTAGE_NANOS = 10 * SECOND;

    /** Longer than any delay of the simulated network, and far shorter than a lease. */
    private static final long MAX_WRITE_GAP_NANOS = SECOND / 2;

    @ParameterizedTest
    @CsvSource({"MYSQL, LOSSLESS, 3", "MYSQL, AVAILABLE, 4", "MARIADB, LOSSLESS, 4", "MARIADB, AVAILABLE, 2"})
    void writesContinueUnderPeerLease(ReplicationProtocol kind, Durability durability, int members) {
        for (int seed = 1; seed <= 20; seed++) {
            World world = startWorld(seed, kind, durability, members, QuorumLossPolicy.PEER_LEASE);
            SimGroup group = world.groups.get(0);
            settle(world, group, true);
            world.masters.forEach(master -> master.stop("killed"));
            long switchCount = switchCount(world);
            long deadline = world.eventQueue.now() + OUTAGE_NANOS;
            while (world.eventQueue.now() < deadline) {
                run(world, world.eventQueue.now() + SECOND / 10);
                assertThat(world.invariants.unhealthyReason(group, world.eventQueue.now() - MAX_WRITE_GAP_NANOS))
                        .as("unhealthy reason, seed %s", seed)
                        .isNull();
            }
            world.masters.forEach(SimMaster::start);
            run(world, world.eventQueue.now() + 5 * SECOND);
            assertThat(world.invariants.unhealthyReason(group, world.eventQueue.now() - MAX_WRITE_GAP_NANOS))
                    .as("unhealthy reason after the masters return, seed %s", seed)
                    .isNull();
            assertThat(switchCount(world)).as("switches, seed %s", seed).isEqualTo(switchCount);
        }
    }

    @ParameterizedTest
    @CsvSource({"PEER_LEASE", "FENCE"})
    void primaryIsFencedIfPeerIsUnreachableOrPolicyIsFence(QuorumLossPolicy policy) {
        for (int seed = 1; seed <= 20; seed++) {
            World world = startWorld(seed, ReplicationProtocol.MYSQL, Durability.AVAILABLE, 3, policy);
            SimGroup group = world.groups.get(0);
            settle(world, group, policy == QuorumLossPolicy.PEER_LEASE);
            SimServer primary = primary(world, group);
            world.masters.forEach(master -> master.stop("killed"));
            if (policy == QuorumLossPolicy.PEER_LEASE) {
                SimServer partitionedPeer = group.servers.get(group.servers.get(0) == primary ? 1 : 0);
                world.network.cut(partitionedPeer.name, primary.name, false);
            }
            run(world, world.eventQueue.now() + 2 * SECOND);
            assertThat(primary.probe().writable()).as("seed %s", seed).isFalse();
            world.network.heal();
            run(world, world.eventQueue.now() + 3 * SECOND);
            assertThat(primary.probe().writable())
                    .as("it is writable again once all peers grant a lease, seed %s", seed)
                    .isEqualTo(policy == QuorumLossPolicy.PEER_LEASE);
        }
    }

    static World startWorld(
            int seed, ReplicationProtocol kind, Durability durability, int members, QuorumLossPolicy onQuorumLoss) {
        World world = new World(
                new World.Config(
                        3,
                        members,
                        kind,
                        durability == Durability.LOSSLESS ? Policy.LOSSLESS : Policy.AVAILABLE,
                        durability != Durability.LOSSLESS,
                        -1,
                        onQuorumLoss,
                        1,
                        false,
                        false,
                        false),
                new SeededRandom(seed).split("world"),
                false);
        world.healed = true;
        world.start();
        return world;
    }

    static void settle(World world, SimGroup group, boolean requirePeers) {
        long deadline = world.eventQueue.now() + 30 * SECOND;
        while (true) {
            run(world, world.eventQueue.now() + SECOND);
            Group committed = world.committed(group);
            boolean ready =
                    committed != null && (!requirePeers || !committed.peers().isEmpty());
            if (ready
                    && world.invariants.unhealthyReason(group, world.eventQueue.now() - MAX_WRITE_GAP_NANOS) == null) {
                return;
            }
            assertThat(world.eventQueue.now())
                    .as(
                            "converges: %s",
                            world.invariants.unhealthyReason(group, world.eventQueue.now() - MAX_WRITE_GAP_NANOS))
                    .isLessThan(deadline);
        }
    }

    static SimServer primary(World world, SimGroup group) {
        return group.server(Objects.requireNonNull(world.committed(group)).primary());
    }

    private static long switchCount(World world) {
        return Map.copyOf(world.counts).getOrDefault("SwitchStarted", 0L);
    }

    static void run(World world, long deadline) {
        while (world.eventQueue.step(deadline)) {
            // Each event checks the invariants it could break.
        }
    }
}
