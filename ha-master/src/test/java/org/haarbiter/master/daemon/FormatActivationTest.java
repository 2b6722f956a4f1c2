package org.haarbiter.master.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.haarbiter.common.protocol.FormatVersion;
import org.junit.jupiter.api.Test;

class FormatActivationTest {
    private static FormatActivation leaderOf3(int active, int otherMaster, String... olderAgents) {
        return new FormatActivation(3, active, new TreeMap<>(Map.of("m2", 3, "m3", otherMaster)), List.of(olderAgents));
    }

    @Test
    void activatesOnlyWhatEveryMasterAndConnectedAgentSupports() {
        assertThat(leaderOf3(2, 3).rejection(3)).isNull();
        assertThat(leaderOf3(2, 2).rejection(3)).contains("master m3 has format version 2");
        assertThat(leaderOf3(2, FormatVersion.NONE).rejection(3)).contains("master m3 is unreachable");
        assertThat(leaderOf3(2, 3, "g/a", "g/b", "g/c", "g/d", "g/e", "g/f").rejection(3))
                .contains("6 agent(s) have format version 2 (g/a, g/b, g/c, g/d, g/e, ...)");
        assertThat(leaderOf3(2, 4).rejection(4)).contains("the leader does not support format version 4");
        assertThat(leaderOf3(3, 3).rejection(2)).contains("cannot be rolled back");
        assertThat(leaderOf3(FormatVersion.NONE, 3).rejection(3)).contains("retry");
    }

    @Test
    void newLogHasPreviousVersionUnlessEveryMasterSupportsTheLeaders() {
        assertThat(leaderOf3(FormatVersion.NONE, 3).initialVersion()).isEqualTo(3);
        assertThat(leaderOf3(FormatVersion.NONE, 2).initialVersion()).isEqualTo(2);
        assertThat(leaderOf3(FormatVersion.NONE, FormatVersion.NONE).initialVersion())
                .isEqualTo(2);
    }

    @Test
    void reportsAnUnfinishedUpgradeOnly() {
        assertThat(leaderOf3(3, FormatVersion.NONE).problem()).isNull();
        assertThat(leaderOf3(FormatVersion.NONE, 3).problem()).isNull();
        assertThat(String.valueOf(leaderOf3(2, 3).problem())).contains("Run 'hactl master activate-format 3");
        assertThat(String.valueOf(leaderOf3(2, 2).problem())).contains("master m3 has format version 2");
        assertThat(String.valueOf(leaderOf3(3, 3, "g/a").problem())).contains("is active, but 1 agent(s)", "g/a");
    }

    @Test
    void buildSupportsItsVersionAndThePreviousOne() {
        assertThat(List.of(0, 1, 2, 3, 4).stream().filter(version -> FormatVersion.supports(3, version)))
                .containsExactly(2, 3);
        assertThat(FormatVersion.supports(1, FormatVersion.NONE)).isFalse();
    }
}
