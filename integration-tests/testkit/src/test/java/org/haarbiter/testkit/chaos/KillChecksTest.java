package org.haarbiter.testkit.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.haarbiter.common.api.EventView;
import org.haarbiter.testkit.chaos.ScheduledFault.Kind;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KillChecksTest {
    @ParameterizedTest
    @CsvSource({
        "fence-timeout, HANG, false, true",
        "fence-timeout, ISOLATE, true, false",
        "unacknowledged-commits, ISOLATE, true, true",
        "unacknowledged-commits, ISOLATE, false, false",
        "unacknowledged-commits, SHUTDOWN, false, true",
        "deadlock, HANG, true, false"
    })
    void killNeedsFaultThatFitsItsReason(String reason, Kind fault, boolean replaced, boolean justified) {
        EventView kill = new EventView(
                1, 1, "g", 1, "server-killed", "agent a", "a was killed", new TreeMap<>(Map.of("kill_reason", reason)));

        assertThat(KillChecks.check(kill, Set.of(fault), replaced).isEmpty()).isEqualTo(justified);
    }
}
