package org.haarbiter.trial;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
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

    /** The site has the leader and the primaries of several groups. */
    @Test
    void everyGroupTakesWritesAgainAfterTheLossOfASite() throws Exception {
        int groups = 6;
        Path work = Arena.newWorkDirectory("ha-arbiter-site-");
        System.out.println("evidence is kept in " + work + " if this fails");
        // Two at once. That the others wait for their turn can be over before anybody looks: MassFailureTest shows it.
        SiteLoss.Outcome outcome =
                SiteLoss.play(groups, work, "normal", "mass-failure: {switches-at-once-per-site: 2}\n");
        assertThat(outcome.written()).hasSize(groups);
        assertThat(outcome.namesServed()).isPositive();
        Arena.deleteWorkDirectory(work);
    }
}
