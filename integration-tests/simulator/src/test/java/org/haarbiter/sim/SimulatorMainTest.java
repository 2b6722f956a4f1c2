package org.haarbiter.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.sim.SimulatorMain.Run;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SimulatorMainTest {
    /** The second offset is the end of the smallest range, and the third is as large as the ID of a nightly run. */
    @ParameterizedTest
    @ValueSource(longs = {0, 49_999_999, 21_345_678_901L})
    void eachRoundHasNewSeedsOfEveryRange(long offset) {
        List<Run> second = SimulatorMain.round(offset, 1);

        assertThat(second).doesNotHaveDuplicates().doesNotContainAnyElementsOf(SimulatorMain.round(offset, 0));
        assertThat(second.stream().map(run -> SeedRange.of(run.seed()))).contains(SeedRange.values());
    }
}
