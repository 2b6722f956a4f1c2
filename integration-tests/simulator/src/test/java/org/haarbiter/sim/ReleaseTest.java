package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.haarbiter.sim.WithoutMastersTest.run;

import org.haarbiter.common.api.AdminCommand;
import org.haarbiter.common.model.position.ReplicationProtocol;
import org.haarbiter.master.core.observed.QuorumLossPolicy;
import org.haarbiter.master.core.rules.goals.TransitionEffects;
import org.haarbiter.master.core.state.policy.Durability;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Injects a fault while a release ends the primary's lease. There must never be two writers, and exactly one in the
 * end.
 */
@Tag("ci")
class ReleaseTest {

    private static final long MILLISECOND = 1_000_000L;
    private static final long SECOND = 1_000 * MILLISECOND;

    @ParameterizedTest
    @CsvSource({"MYSQL, LOSSLESS, 3", "MYSQL, AVAILABLE, 3", "MARIADB, LOSSLESS, 2"})
    void endsWithOneWriter(ReplicationProtocol kind, Durability durability, int members) {
        for (int seed = 1; seed <= 24; seed++) {
            SeededRandom random = new SeededRandom(seed).split("release");
            World world = WithoutMastersTest.startWorld(seed, kind, durability, members, QuorumLossPolicy.PEER_LEASE);
            SimGroup group = world.groups.get(0);
            WithoutMastersTest.settle(world, group, true);
            SimServer primary = WithoutMastersTest.primary(world, group);
            releaseUntilDetaching(world, group);
            run(world, world.eventQueue.now() + (random.percent(30) ? 0 : random.millis(0, 300)));

            FaultInjector faults = new FaultInjector(world, random);
            switch (seed % 4) {
                case 0 -> world.masters.forEach(master -> faults.killMaster(master, 3 * SECOND));
                case 1 -> faults.restartAgent(group.agent(primary.name));
                default -> faults.isolate(primary.name, random.percent(50));
            }
            run(world, world.eventQueue.now() + 4 * SECOND);
            world.network.heal();
            run(world, world.eventQueue.now() + 5 * SECOND);

            assertThat(world.committed(group)).as("seed %s", seed).isNull();
            assertThat(world.invariants.latestState().runningTransition(group.name))
                    .as("seed %s", seed)
                    .isNull();
            assertThat(group.servers)
                    .as("seed %s", seed)
                    .filteredOn(server -> server.writable)
                    .containsExactly(primary);
            assertThat(primary.requiredAcks).as("seed %s", seed).isZero();
        }
    }

    private static void releaseUntilDetaching(World world, SimGroup group) {
        long deadline = world.eventQueue.now() + 20 * SECOND;
        while (!TransitionEffects.isDetaching(world.invariants.latestState(), group.name)) {
            assertThat(world.eventQueue.now())
                    .as(() -> world.explain(group.name))
                    .isLessThan(deadline);
            if (world.invariants.latestState().runningTransition(group.name) == null) {
                world.command(new AdminCommand.Release(group.name, false, "operator", "end of the trial"));
            }
            world.eventQueue.step(deadline);
        }
    }
}
