package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Runs the simulator with random faults. A failure prints the seed and the command that reproduces it. */
class SeedsTest {
    /** The profile {@code thorough}, which the full test tier uses, asks for 2,000. */
    private static final int SEEDS = Integer.getInteger("seeds", 200);

    @Test
    void everySeedKeepsInvariantsAndMakesProgress() throws InterruptedException {
        assertThat(SimulatorMain.runSeeds(1, 1, SEEDS, 0, System.out))
                .as("all %s seeds pass", SEEDS)
                .isTrue();
    }

    @Test
    void redisClusterWithLeasesKeepsInvariantsAndTakesOver() throws InterruptedException {
        assertThat(SimulatorMain.runSeeds(ShardSimulation.FIRST_SEED, 1, SEEDS / 10, 0, System.out))
                .isTrue();
    }

    @Test
    void automaticRebuildsKeepInvariantsAndRestoreRedundancy() throws InterruptedException {
        assertThat(SimulatorMain.runSeeds(RebuildFaults.FIRST_SEED, 1, SEEDS / 10, 0, System.out))
                .isTrue();
    }

    @Test
    void massFailuresAndGroupMovesKeepInvariants() throws InterruptedException {
        assertThat(SimulatorMain.runSeeds(1, 1, SEEDS / 20, 3, System.out))
                .as("small fleets")
                .isTrue();
        assertThat(SimulatorMain.runSeeds(1, 1, 1, SEEDS / 10, System.out))
                .as("a larger fleet")
                .isTrue();
    }
}
