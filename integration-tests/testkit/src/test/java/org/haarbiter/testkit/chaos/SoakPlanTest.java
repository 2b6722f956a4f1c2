package org.haarbiter.testkit.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.haarbiter.testkit.chaos.EpisodeRunner.Cost;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SoakPlanTest {
    @Test
    void crashFollowsEveryTwentiethPause() {
        List<ScheduledFault> faults = SoakPlan.faults(1, 10);
        assertThat(faults).hasSize(210).isEqualTo(SoakPlan.faults(1, 10)).isNotEqualTo(SoakPlan.faults(2, 10));
        for (int i = 0; i < faults.size(); i++) {
            if (i % 21 == 20) {
                assertThat(faults.get(i)).hasToString("kill:primary@0+hold");
            } else {
                assertThat(faults.get(i).durationMillis()).isBetween(100L, 10_000L);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "false, pause:primary@0+9,   9000, 0, false, false, []",
        "false, pause:primary@0+9,    400, 1, false, false, [LOST]",
        "true,  pause:primary@0+9,   2500, 1, true,  false, []",
        "true,  pause:primary@0+1,   1000, 0, true,  false, [REBUILT]",
        "true,  pause:primary@0+1.9, 1900, 1, false, false, [LOST]",
        "true,  pause:replica1@0+9,    50, 1, false, false, [LOST]",
        "false, hang:primary@0+1,     400, 0, true,  false, [REBUILT]",
        "false, hang:primary@0+1,     400, 0, false, true,  [DELAYED]",
        "true,  kill:primary@0+hold,  100, 1, false, true,  []",
        "false, kill:primary@0+hold, 9000, 0, false, true,  [DELAYED]"
    })
    void judgesCost(
            boolean redis, String fault, double outage, int lost, boolean rebuilt, boolean cooldown, String expected) {
        assertThat(new SoakPlan(redis)
                                .record(
                                        ScheduledFault.parse(fault),
                                        new Cost(outage, lost, true, false, rebuilt, cooldown))
                                .stream()
                                .map(Violation::kind)
                                .toList())
                .hasToString(expected);
    }

    @Test
    void tableGroupsByLength() {
        SoakPlan plan = new SoakPlan(true);
        plan.record(ScheduledFault.parse("pause:primary@0+4.001"), new Cost(2_000, 3, true, true, false, false));
        plan.record(ScheduledFault.parse("pause:primary@0+10"), new Cost(3_000, 0, true, false, false, false));
        plan.record(ScheduledFault.parse("pause:primary@0+0.25"), new Cost(250, 0, false, false, false, false));
        assertThat(plan.table().lines().skip(2))
                .containsExactly(
                        "| host | 100 to 250 ms | 1 | 0.25 s | 0.25 s | 0 | 0 | 0 |",
                        "| host | 4000 to 10000 ms | 2 | 2.50 s | 3.00 s | 2 | 1 | 1 |");
    }
}
