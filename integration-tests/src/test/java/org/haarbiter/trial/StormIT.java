package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The storms of the bench, in a fleet that a busy machine can carry. No time is judged. */
@Tag("servers")
class StormIT {
    @Test
    void aFleetGoesThroughUpgradeKillsAndALostSiteWithoutANeedlessSwitch() throws Exception {
        StormBench bench = new StormBench();
        bench.groups = 40;
        bench.storms = List.of(StormBench.Storm.UPGRADE, StormBench.Storm.KILLS, StormBench.Storm.SITE);

        assertThat(bench.call()).isZero();
    }
}
